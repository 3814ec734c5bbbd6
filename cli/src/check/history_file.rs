//! Reads a history from a file of JSON lines, and writes one.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, BufRead, Read, Write},
    path::Path,
};

use ::history_checker::{Event, EventKind, History, OpInput, Process};
use command::exit::{CommandError, CommandResult, Exit};
use framework::text_encoding;

use parsers::history_line::{self, Lines};

/// The longest line of a history, in bytes.
const LINE_BYTES_MAX: u64 = 16 << 20;

/// A rough estimate of the memory for an event without its key and value, in bytes.
const EVENT_BYTES: u64 = 400;

/// A history with its name and line numbers.
#[derive(Debug)]
pub(super) struct RecordedHistory {
    /// The path as the user gave it.
    pub(super) name: String,
    pub(super) history: History,
    /// The line number of each event.
    pub(super) lines: Vec<usize>,
}

/// Reads a history from `path`, or from standard input if it is `-`. Fails if it needs more than `memory_bytes_max`.
pub(super) fn read(path: &Path, memory_bytes_max: u64) -> CommandResult<RecordedHistory> {
    if path.as_os_str() == "-" {
        return read_from(io::stdin(), "standard input", memory_bytes_max);
    }
    let name = path.display().to_string();
    let file = File::open(path)
        .map_err(|error| CommandError::usage(format!("{name} cannot be opened: {error}.")))?;
    read_from(file, &name, memory_bytes_max)
}

fn read_from(
    source: impl Read + 'static,
    name: &str,
    memory_bytes_max: u64,
) -> CommandResult<RecordedHistory> {
    let mut source = text_encoding::utf8_reader(source)
        .map_err(|error| CommandError::usage(format!("{name}, {error}.")))?;
    let mut recorded =
        RecordedHistory { name: name.to_owned(), history: History::default(), lines: Vec::new() };
    let mut lines = Lines::default();
    let mut memory_bytes = 0_u64;
    let mut number = 0;
    let mut time_ns = 0;
    let mut text = Vec::new();
    loop {
        text.clear();
        number += 1;
        let error_at_line = |reason: &str| {
            CommandError::usage(format!("{name}, line {number}: {}.", reason.trim_end_matches('.')))
        };
        let read_bytes = source.by_ref().take(LINE_BYTES_MAX + 1).read_until(b'\n', &mut text);
        if read_bytes
            .map_err(|error| error_at_line(&format!("the line cannot be read: {error}")))?
            == 0
        {
            if recorded.lines.is_empty() {
                return Err(CommandError::usage(format!(
                    "{name} contains no events. Write one JSON object per line: see `archipel check --help`."
                )));
            }
            return Ok(recorded);
        }
        if text.len() as u64 > LINE_BYTES_MAX {
            return Err(error_at_line("the line is longer than 16 MiB, the limit for an event"));
        }
        if number == 1 && !text.ends_with(b"\n") && text.contains(&b'\r') {
            // The file uses only carriage returns as line endings, so this first line is the whole file. Convert the
            // line endings and start over.
            let lines = text.iter().map(|byte| if *byte == b'\r' { b'\n' } else { *byte });
            source = Box::new(io::Cursor::new(lines.collect::<Vec<u8>>()));
            number = 0;
            continue;
        }
        let text = str::from_utf8(&text)
            .map_err(|_| {
                error_at_line("the line is not UTF-8 text; write other bytes as {\"hex\":\"00ff\"}")
            })?
            .trim();
        // Some programs write a JSON array with one event a line: ignore its brackets and commas.
        let text = if text.ends_with("},") { &text[..text.len() - 1] } else { text };
        if matches!(text, "" | "[" | "]") {
            continue;
        }
        // The text counts twice, because the event and its operation each store a copy.
        memory_bytes += 2 * text.len() as u64 + EVENT_BYTES;
        if memory_bytes > memory_bytes_max {
            return Err(too_large_error(name, recorded.lines.len(), memory_bytes_max));
        }
        let line = lines.read(text).map_err(|reason| error_at_line(&reason))?;
        let now_ns = line.time_ns.unwrap_or(time_ns);
        if now_ns < time_ns {
            return Err(error_at_line(&format!(
                "time goes backwards, from {time_ns} to {now_ns}; write the events in the order in which they \
                 happened"
            )));
        }
        time_ns = now_ns;
        let event = Event { time_ns, process: line.process, kind: line.kind };
        recorded.history.push(event).map_err(|error| error_at_line(&error.to_string()))?;
        recorded.lines.push(number);
    }
}

/// Writes `history` to `out`, one event a line, in the format that `archipel check` reads.
///
/// # Errors
/// I/O errors of `out`, which may then contain a part of the history.
pub(crate) fn write(history: &History, mut out: impl Write) -> io::Result<()> {
    let mut inputs: BTreeMap<Process, &OpInput> = BTreeMap::new();
    for event in history.events() {
        if let EventKind::Invoke { op, .. } = &event.kind {
            inputs.insert(event.process, op);
        }
        writeln!(out, "{}", history_line::text(event, inputs.get(&event.process).copied()))?;
    }
    out.flush()
}

fn too_large_error(name: &str, events: usize, memory_bytes_max: u64) -> CommandError {
    let mib = memory_bytes_max >> 20;
    CommandError::new(
        Exit::Unknown,
        format!(
            "Unknown: the first {events} events of {name} need more than the {mib} MiB that are allowed. Raise the \
             limit with --max-memory-mib, or check a part of the history."
        ),
    )
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use command::exit::{CommandResult, Exit};

    use super::{RecordedHistory, read_from, write};

    const READ: &str = "{\"process\":1,\"type\":\"invoke\",\"f\":\"read\",\"time\":5}\n";

    fn read(bytes: impl AsRef<[u8]>) -> CommandResult<RecordedHistory> {
        read_from(Cursor::new(bytes.as_ref().to_vec()), "h.jsonl", 1 << 20)
    }

    /// Spreadsheets and Windows editors save files like this, and some programs write a JSON array.
    #[test]
    fn the_encoding_the_line_ends_and_a_json_array_make_no_difference() {
        let response = "{\"process\":1,\"type\":\"ok\",\"value\":\"ü\",\"time\":6}\n";
        let expected_text = [READ, response].concat();
        let windows = expected_text.replace('\n', "\r\n");
        let utf16 =
            ["\u{feff}", &windows].concat().encode_utf16().flat_map(u16::to_le_bytes).collect();
        let list = format!("[\n{}]\n", expected_text.replace('\n', ",\n"));
        let expected = read(&expected_text).unwrap().history;
        let carriage_returns = expected_text.replace('\n', "\r").into_bytes();
        let windows = ["\u{feff}", &windows].concat().into_bytes();
        for variant in [windows, utf16, list.into_bytes(), carriage_returns] {
            assert_eq!(read(variant).unwrap().history.events(), expected.events());
        }
    }

    fn message(text: &str) -> String {
        read(text).unwrap_err().message
    }

    #[test]
    fn each_event_has_its_line_number() {
        let text = format!("\n{READ}\n{{\"process\":1,\"type\":\"fail\"}}");
        let recorded = read(&text).unwrap();
        assert_eq!(recorded.lines, [2, 4]);
        assert_eq!(recorded.history.operations().len(), 1);
    }

    #[test]
    fn an_error_names_the_line() {
        assert_eq!(
            message(&format!("{READ}{READ}")),
            "h.jsonl, line 2: process 1 begins an operation before its last one has ended; give each client \
             that runs at the same time its own number."
        );
        let earlier = READ.replace("\"time\":5", "\"time\":4").replace(":1,", ":2,");
        assert_eq!(
            message(&format!("{READ}{earlier}")),
            "h.jsonl, line 2: time goes backwards, from 5 to 4; write the events in the order in which they happened."
        );
        let invalid = read(b"\xff\n").unwrap_err();
        assert_eq!(
            invalid.message,
            "h.jsonl, line 1: the line is not UTF-8 text; write other bytes as {\"hex\":\"00ff\"}."
        );
        assert!(message("\n\n").starts_with("h.jsonl contains no events."));
    }

    #[test]
    fn a_written_history_is_read_back() {
        let text = READ.to_owned() + "{\"process\":1,\"type\":\"ok\",\"value\":7,\"time\":6}\n";
        let recorded = read(&text).unwrap();
        let mut written = Vec::new();
        write(&recorded.history, &mut written).unwrap();
        let read_back = read(written).unwrap();
        assert_eq!(read_back.history.events(), recorded.history.events());
        assert_eq!(read_back.lines, [1, 2]);
    }

    #[test]
    fn a_history_that_needs_too_much_memory_is_undecided() {
        let error = read_from(Cursor::new(READ), "h.jsonl", 100).unwrap_err();
        assert_eq!(error.exit, Exit::Unknown);
    }
}
