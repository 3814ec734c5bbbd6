//! [`Services`]: Maelstrom's `lin-kv`, `seq-kv`, `lww-kv` and `lin-tso`, which nodes call like peers.

use crate::message::Message;

/// The names of the services.
pub const NAMES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// The state of all four.
#[derive(Debug)]
pub struct Services;

impl Services {
    /// Empty services, whose random choices follow from `seed`.
    #[must_use]
    pub const fn new(_seed: u64) -> Self {
        Self
    }

    /// Handles a request to one of [`NAMES`], and returns the reply.
    pub const fn handle(&mut self, _request: &Message) -> Option<Message> {
        None
    }
}
