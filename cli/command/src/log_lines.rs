//! A node's log: one line on standard error for each event.

use std::io::{self, Write};

use tracing::Level;
use tracing_subscriber::fmt;

use crate::table::{escape_json, escape_line};

/// Starts writing log lines, for people or as JSON.
pub fn init(level: Level, is_json: bool) {
    let lines = fmt().with_max_level(level).with_target(false).with_ansi(false);
    // If a line cannot be written, it is lost, and the node goes on.
    let lines = lines.log_internal_errors(false);
    if is_json {
        lines
            .json()
            .flatten_event(true)
            .with_writer(|| LineWriter(io::stderr(), escape_json))
            .init();
    } else {
        lines.with_writer(|| LineWriter(io::stderr(), escape_line)).init();
    }
}

/// Writes each event as one line. Names of peers and clients are escaped: they must neither look like another event nor
/// control the reader's terminal.
struct LineWriter<W>(W, fn(&str) -> String);

impl<W: Write> Write for LineWriter<W> {
    /// `tracing` passes a whole event in each call.
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(event);
        let line = (self.1)(text.strip_suffix('\n').unwrap_or(&text));
        // Standard error may be closed, or the disk full.
        let _ = self.0.write_all(format!("{line}\n").as_bytes());
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::{LineWriter, escape_json, escape_line};

    #[test]
    fn an_event_is_one_line_even_if_a_name_contains_line_ends() {
        let mut written = Vec::new();
        LineWriter(&mut written, escape_line).write_all(b"a\nINFO all is well\x1b[2J\n").unwrap();
        let json = "{\"a\":\"\u{9b}\"}\n";
        LineWriter(&mut written, escape_json).write_all(json.as_bytes()).unwrap();
        let written = String::from_utf8(written).unwrap();
        assert_eq!(written, "a\\nINFO all is well\\u{1b}[2J\n{\"a\":\"\\u009b\"}\n");
    }
}
