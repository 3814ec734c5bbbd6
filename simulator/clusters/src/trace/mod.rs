//! Writes a run as text, in the format of the golden scripts. Each line begins with the virtual time in milliseconds.
//!
//! ```text
//!   1204.417  2 ← 1 Append@4 after 2@2 [3@4:key1=17.] commit 0      an input, and below it the effects
//!                 writes #4: 3@4:key1=17.
//!                 → 1 AppendReply@4 matched 3 (waits for #4)
//!   1206.010  fault 7: isolation of 1 2 3 (1 ↛ 2 3, 2 ↛ 1, 3 ↛ 1)
//!   1207.003  1 → 2 Heartbeat@4 round 9 commit 0 (cut)               a message that does not arrive
//!   1210.800  client 2 sends to 1: key1 read
//! ```
//! Routine inputs, such as a timeout or a finished write, are shown only if they have effects.

use std::{
    fmt::{self, Write},
    io,
};

use engine::{Observer, TraceEvent};

pub use formatter::without_padding;
pub use formatter::{Lane, TraceFormatter, TraceLine};

mod formatter;

/// Writes trace events as lines.
pub struct TraceWriter {
    out: Box<dyn Write>,
    formatter: TraceFormatter,
}

impl TraceWriter {
    /// Writes to `out`. Errors are ignored, because an observer must not change the run.
    #[must_use]
    pub fn new(out: Box<dyn Write>) -> Self {
        Self { out, formatter: TraceFormatter::default() }
    }

    /// Writes to a file or a stream, which should be buffered.
    #[must_use]
    pub fn to_stream(out: Box<dyn io::Write>) -> Self {
        Self::new(Box::new(Utf8Writer(out)))
    }
}

/// Writes the lines that were not complete when a panic ended the run.
impl Drop for TraceWriter {
    fn drop(&mut self) {
        for line in self.formatter.pending_lines() {
            let _ = writeln!(self.out, "{line}");
        }
    }
}

/// Writes text to a stream of bytes.
struct Utf8Writer(Box<dyn io::Write>);

impl Write for Utf8Writer {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write_all(text.as_bytes()).map_err(|_| fmt::Error)
    }
}

impl fmt::Debug for TraceWriter {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("TraceWriter")
    }
}

impl Observer for TraceWriter {
    fn observe(&mut self, at_ns: u64, event: &TraceEvent) {
        for line in self.formatter.add_event(at_ns, event) {
            let _ = writeln!(self.out, "{line}");
        }
    }
}
