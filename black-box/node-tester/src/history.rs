//! [`Operation`]: a client's request and its outcome. Checkers judge a run by its operations alone.

use serde_json::Value;

/// One request and its outcome. A history lists operations by start time, and identifies them by their indexes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The index of the client. The client with index 0 is named `c1`.
    pub client: usize,
    /// The index of the node that was asked.
    pub node: usize,
    /// The body of the request, without `msg_id`.
    pub request: Value,
    /// How the request ended.
    pub outcome: Outcome,
    /// When the client sent the request.
    pub start: Moment,
    /// When the client got the reply or timed out.
    pub end: Moment,
    /// True if the request was sent in the final phase, after all faults had ended.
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

/// A point in a history. Several points can share a timestamp, so only `order` says which came first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    /// How many starts and ends of operations precede this point.
    pub order: u64,
    /// The time since the run began.
    pub ns: u64,
}

/// How a request ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The body of a reply other than an error, without `msg_id` and `in_reply_to`. The body may be malformed.
    Reply(Value),
    /// An error reply.
    Error {
        /// The error code. An invalid code is recorded as 13, which means that the outcome is unknown.
        code: i64,
        /// The error text, or the empty string.
        text: String,
    },
    /// No reply came in time.
    Timeout,
}
