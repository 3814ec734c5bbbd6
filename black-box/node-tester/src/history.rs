//! [`Operation`]: a request of a client and how it ended. The checkers see nothing else.

use serde_json::Value;

/// One request. A history is a list of them in the order in which they began; an index into it names one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The index of the client. It is called `c1` if that is 0.
    pub client: usize,
    /// The index of the node that was asked.
    pub node: usize,
    /// The body of the request, without `msg_id`.
    pub request: Value,
    /// How it ended.
    pub outcome: Outcome,
    /// When it began.
    pub start: Moment,
    /// When it ended.
    pub end: Moment,
    /// True if it belongs to the final phase, after all faults have ended.
    pub is_final: bool,
    /// True if the node was down or paused at some time while the request was open.
    pub is_interrupted: bool,
}

impl Operation {
    /// The `type` of the request.
    #[must_use]
    pub fn kind(&self) -> &str {
        self.request["type"].as_str().unwrap_or_default()
    }
}

/// A point in a history. Many can have the same time, so only `order` says which came first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    /// The number of starts and ends of operations before this one.
    pub order: u64,
    /// The time since the run began.
    pub ns: u64,
}

/// How a request ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The body of a reply that is no error, without `msg_id` and `in_reply_to`. It may be malformed.
    Reply(Value),
    /// An error reply.
    Error {
        /// Its code. If it has none, this is 13, which leaves the outcome unknown.
        code: i64,
        /// Its text, or the empty string.
        text: String,
    },
    /// No reply came in time.
    Timeout,
}
