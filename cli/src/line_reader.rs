//! Reads lines from a file or a pipe in a thread of its own, whatever the encoding and the line ends.

use std::{
    io::Read,
    sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel},
    thread,
    time::Duration,
};

use framework::text_encoding::{self, LineError};

/// How many lines are read ahead.
const AHEAD_MAX: usize = 1024;

/// Lines of a source that may be slow. Empty lines are left out.
pub(crate) struct LineReader {
    lines: Receiver<Result<(u64, String), LineError>>,
}

/// The result of waiting for a line.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum NextLine {
    /// A line and its number.
    Line(u64, String),
    /// A line that cannot be read.
    Invalid(LineError),
    /// No line arrived before the timeout.
    Timeout,
    /// There are no more lines.
    End,
}

impl LineReader {
    pub(crate) fn new(source: impl Read + Send + 'static) -> Self {
        let (sender, lines) = sync_channel(AHEAD_MAX);
        thread::spawn(move || {
            if let Err(error) = send_all(source, &sender) {
                // The receiver may have been dropped already.
                let _ = sender.send(Err(error));
            }
        });
        Self { lines }
    }

    /// Waits for the next line, at most for `timeout` if there is one.
    pub(crate) fn next(&self, timeout: Option<Duration>) -> NextLine {
        let next = match timeout {
            Some(timeout) => self.lines.recv_timeout(timeout),
            None => self.lines.recv().map_err(|_| RecvTimeoutError::Disconnected),
        };
        match next {
            Ok(Ok((number, text))) => NextLine::Line(number, text),
            Ok(Err(wrong)) => NextLine::Invalid(wrong),
            Err(RecvTimeoutError::Timeout) => NextLine::Timeout,
            Err(RecvTimeoutError::Disconnected) => NextLine::End,
        }
    }
}

/// Sends each line with its number until the receiver is dropped.
fn send_all(
    source: impl Read + 'static,
    sender: &SyncSender<Result<(u64, String), LineError>>,
) -> Result<(), LineError> {
    let mut source = text_encoding::utf8_reader(source)?;
    for number in 1.. {
        let mut line = Vec::new();
        let read = source.read_until(b'\n', &mut line).map_err(|error| LineError {
            line: number,
            reason: format!("cannot be read: {error}"),
        })?;
        if read == 0 {
            break;
        }
        let line =
            text_encoding::decode(line).map_err(|error| LineError { line: number, ..error })?;
        // If the text uses only carriage returns as line endings, all its lines were read at once.
        let lines = match number {
            1 => text_encoding::lines(&line).collect(),
            _ => vec![line.trim_end_matches(['\n', '\r'])],
        };
        for (number, line) in (number..).zip(lines) {
            if !line.trim().is_empty() && sender.send(Ok((number, line.to_owned()))).is_err() {
                return Ok(());
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{LineReader, NextLine};

    fn lines(bytes: &[u8]) -> Vec<NextLine> {
        let lines = LineReader::new(std::io::Cursor::new(bytes.to_vec()));
        let next = || Some(lines.next(None)).filter(|next| *next != NextLine::End);
        std::iter::from_fn(next).collect()
    }

    #[test]
    fn the_encoding_and_the_line_ends_make_no_difference() {
        let expected = lines("eins\nzwei ü\n\n{\"a\":1}".as_bytes());
        assert_eq!(expected.len(), 3);
        assert_eq!(expected[2], NextLine::Line(4, "{\"a\":1}".to_owned()));
        let text = "eins\r\nzwei ü\r\n\r\n{\"a\":1}\r\n";
        let utf16 = |to_bytes: fn(u16) -> [u8; 2], byte_order_mark: &str| -> Vec<u8> {
            [byte_order_mark, text].concat().encode_utf16().flat_map(to_bytes).collect()
        };
        let variants = [
            text.as_bytes().to_vec(),
            ["\u{feff}", text].concat().into_bytes(),
            utf16(u16::to_le_bytes, "\u{feff}"),
            utf16(u16::to_be_bytes, "\u{feff}"),
            utf16(u16::to_le_bytes, ""),
            text.replace("\r\n", "\r").into_bytes(),
            text.trim_end().replace("\r\n", "\r").into_bytes(),
        ];
        for bytes in variants {
            assert_eq!(lines(&bytes), expected, "{:?}", &bytes[..8]);
        }
    }

    #[test]
    fn a_carriage_return_within_a_line_stays() {
        let expected = ["50%\r100%", "a\rb"].map(str::to_owned);
        let expected = [(1, &expected[0]), (2, &expected[1])]
            .map(|(number, line)| NextLine::Line(number, line.clone()));
        assert_eq!(lines(b"50%\r100%\na\rb"), expected);
    }

    #[test]
    fn an_unreadable_line_is_reported_with_its_number() {
        let lines = lines(b"one\n\ntw\xf6\nthree\n");
        assert_eq!(lines.len(), 2);
        assert!(
            matches!(&lines[1], NextLine::Invalid(error) if error.line == 3 && error.reason.contains("UTF-8"))
        );
    }
}
