//! [`RequestError`]: why a request has no response.

use core::fmt;

use kernel::Refusal;

/// Why a request has no response.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RequestError {
    /// The request was not executed and will not be.
    Refused(Refusal),
    /// The outcome is unknown: the request may have been executed, or may still be.
    Unknown,
    /// The request is a retry whose original response is no longer stored in its session. It was not executed again.
    Forgotten,
    /// Another request had the same idempotency key, and only its response is stored. This one was not executed.
    KeyReused,
    /// The node has stopped. The request was not executed.
    Stopped,
}

impl fmt::Display for RequestError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused(refusal) => write!(formatter, "{refusal}"),
            Self::Unknown => formatter.write_str(
                "the outcome of the request is unknown; read before you try again",
            ),
            Self::Forgotten => formatter.write_str(
                "the request repeats one whose response is no longer stored; it was not executed again",
            ),
            Self::KeyReused => formatter.write_str(
                "another request has used the same idempotency key; this one was not executed",
            ),
            Self::Stopped => formatter.write_str("the node has stopped; use another one"),
        }
    }
}

impl core::error::Error for RequestError {}
