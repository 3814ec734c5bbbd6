//! Sends the same requests to two servers and compares every reply.
//!
//! ```text
//!   seed ── draw ──▶ steps ──▶ endpoint A ──▶ replies ─┐
//!                      │                               ├─▶ run: the same, but for numbers and times?
//!                      └─────▶ endpoint B ──▶ replies ─┘      │ not the same
//!                                                             ▼
//!                      shrink: fewer steps, on fresh servers, that still differ
//! ```

mod draw;
mod endpoint;
mod reply;
mod run;
mod scenarios;
mod tests;

/// The number of connections to each server.
const CONNECTIONS: usize = 3;

/// One step of a script. `#3` stands for the third job that was inserted.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    /// Send this over a connection and read this many replies.
    Send { connection: usize, text: String, replies: usize },
    /// Send a blocking request without reading its reply.
    Begin { connection: usize, text: String },
    /// Read the reply to the blocking request.
    End { connection: usize },
    /// Close a connection and open another one in its place.
    Close { connection: usize },
    /// Wait until a job that this connection has inserted or reserved is ready.
    UntilReady { connection: usize, job: &'static str },
    /// Steps that wait for a timer of this many milliseconds, and must not end sooner.
    Lasting { ms: u64, steps: Vec<Self> },
    /// Steps whose replies are predictable only if they finish within this many milliseconds.
    Within { ms: u64, steps: Vec<Self> },
}

/// A request with one reply.
fn send(connection: usize, text: impl Into<String>) -> Step {
    Step::Send { connection, text: text.into(), replies: 1 }
}
