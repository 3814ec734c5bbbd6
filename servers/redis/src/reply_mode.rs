//! [`ReplyMode`]: `CLIENT REPLY`, with which a client turns replies off.

use store::Reply;

use super::{client_command::SYNTAX, connection::equals_ignoring_case};

/// Which replies a client wants (`CLIENT REPLY`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplyMode {
    On,
    /// All replies except the next one.
    SkipNext,
    /// All replies except the reply to `CLIENT REPLY SKIP` itself and the next reply.
    SkipThisAndNext,
    Off,
}

impl ReplyMode {
    /// Advances the `CLIENT REPLY` mode by one request. Returns true if that request's reply is suppressed.
    pub(super) fn mutes_next_reply(&mut self) -> bool {
        let is_muted = *self != Self::On;
        *self = match *self {
            Self::SkipThisAndNext => Self::SkipNext,
            Self::On | Self::SkipNext => Self::On,
            Self::Off => Self::Off,
        };
        is_muted
    }

    pub(super) fn set(&mut self, reply: &mut Reply, value: &[u8]) -> Result<(), Vec<u8>> {
        match () {
            () if equals_ignoring_case(value, "on") => {
                *self = Self::On;
                reply.ok();
            }
            () if equals_ignoring_case(value, "off") => *self = Self::Off,
            // `CLIENT REPLY SKIP` has no reply itself.
            () if equals_ignoring_case(value, "skip") => {
                if *self != Self::Off {
                    *self = Self::SkipThisAndNext;
                }
            }
            () => return Err(SYNTAX.to_vec()),
        }
        Ok(())
    }
}
