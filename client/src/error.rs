//! [`Error`]: why a request failed, by what the caller should do next.

use std::fmt;

/// Why a request failed or may have failed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Error {
    /// The request is invalid and was not sent.
    Invalid(String),
    /// Not done: no node responded, or there is no majority. Try again later.
    Unavailable(String),
    /// The outcome is unknown: the request may have taken effect, or may still do so.
    Unknown(String),
    /// The cluster refused the request.
    Refused {
        /// The HTTP status.
        status: u16,
        /// An error code for programs, such as `full` or `not_held`; `servers/framework/src/error.rs` lists them.
        code: String,
        /// A sentence for people.
        message: String,
    },
    /// The cluster refused the request, since another request with the same idempotency key had been carried out.
    KeyReused(String),
}

/// The error code of [`Error::KeyReused`].
const KEY_REUSED: &str = "serial_used";
/// Marks the message of an [`Error::Unavailable`] for which no node could be reached.
///
/// The message is the only compatible place for this fact. An extra field would break callers' patterns, and a new
/// variant would bypass their retries on `Unavailable`. Only [`Error::unreachable`] writes the marker, and only
/// [`Error::is_unreachable`] reads it, so rewording it here is safe.
const UNREACHABLE: &str = " Is the cluster running";

impl Error {
    /// Makes an error from a response that is a refusal.
    pub(crate) fn refused(status: u16, code: &str, message: String) -> Self {
        match code {
            KEY_REUSED => Self::KeyReused(message),
            _ => Self::Refused { status, code: code.to_owned(), message },
        }
    }

    /// Creates the error for a cluster with no reachable node.
    pub(crate) fn unreachable(message: String, addresses: &str) -> Self {
        Self::Unavailable(format!("{message}{UNREACHABLE}, and is it at {addresses}?"))
    }

    /// True for [`Error::Unavailable`] if no node could be reached. Otherwise a node has responded, but there is no
    /// majority.
    #[must_use]
    pub fn is_unreachable(&self) -> bool {
        matches!(self, Self::Unavailable(message) if message.contains(UNREACHABLE))
    }

    /// True if the cluster refused the request with this error code.
    #[must_use]
    pub fn is(&self, expected: &str) -> bool {
        match self {
            Self::Refused { code, .. } => code == expected,
            Self::KeyReused(_) => expected == KEY_REUSED,
            _ => false,
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Invalid(message)
        | Self::Unavailable(message)
        | Self::Unknown(message)
        | Self::KeyReused(message)
        | Self::Refused { message, .. }) = self;
        formatter.write_str(message)
    }
}

impl std::error::Error for Error {}

#[cfg(test)]
mod tests {
    use super::Error;

    #[test]
    fn a_reused_idempotency_key_has_its_own_error() {
        let reused = Error::refused(422, "serial_used", "Not done.".to_owned());
        assert_eq!(reused, Error::KeyReused("Not done.".to_owned()));
        assert!(reused.is("serial_used") && !reused.is("full"));
        let full = Error::refused(429, "full", "Not done.".to_owned());
        assert!(matches!(full, Error::Refused { status: 429, .. }) && full.is("full"));
    }
}
