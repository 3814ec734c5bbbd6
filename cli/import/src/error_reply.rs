//! [`ErrorReply`]: classifies a server's error replies, so that callers can match on a variant instead of the text.

use store::error_texts::{NOT_DONE, NOT_SUPPORTED, PAYLOAD_TOO_LONG};

/// An error reply from a server.
#[derive(Debug)]
pub struct ErrorReply {
    /// What the error means for the caller.
    pub kind: ErrorKind,
    /// The server's message.
    pub text: String,
}

/// The kinds of error reply that an import or export reacts to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The login is missing or wrong, or the user lacks a permission.
    AccessDenied,
    /// The request was not executed, and may succeed later or on another node.
    Unavailable,
    /// The node does not implement the command.
    Unsupported,
    /// The value is too large for `DUMP`.
    PayloadTooLong,
    /// Any other error.
    Other,
}

impl ErrorReply {
    pub(crate) fn parse(text: String) -> Self {
        Self { kind: ErrorKind::of(&text), text }
    }
}

impl ErrorKind {
    pub(crate) fn of(text: &str) -> Self {
        if ["NOAUTH", "WRONGPASS", "NOPERM"].iter().any(|code| text.starts_with(code)) {
            Self::AccessDenied
        } else if text.starts_with("LOADING") || text.starts_with(NOT_DONE) {
            Self::Unavailable
        } else if text.contains(NOT_SUPPORTED) {
            Self::Unsupported
        } else if text == PAYLOAD_TOO_LONG {
            Self::PayloadTooLong
        } else {
            Self::Other
        }
    }
}

#[cfg(test)]
mod tests {
    use super::ErrorKind;

    /// The test spells out the texts, so that it fails if someone rewords one of the shared constants.
    #[test]
    fn error_replies_of_released_versions_are_recognized() {
        for (text, kind) in [
            ("NOAUTH Authentication required.", ErrorKind::AccessDenied),
            ("LOADING This node has not yet applied what you have seen.", ErrorKind::Unavailable),
            ("ERR Not done: some nodes run an earlier version", ErrorKind::Unavailable),
            ("ERR 'sync' is not supported: ...", ErrorKind::Unsupported),
            (
                "ERR The value is too long for a payload, which has at most 64 MiB.",
                ErrorKind::PayloadTooLong,
            ),
            ("ERR syntax error", ErrorKind::Other),
        ] {
            assert_eq!(ErrorKind::of(text), kind, "{text}");
        }
    }
}
