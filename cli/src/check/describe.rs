//! Describes operations in words.

use ::history_checker::{Evidence, OpEnd, OpInput, OpOutput, Operation};
use command::table;

use super::history_file::RecordedHistory;

/// The maximum number of characters shown for a key or a value.
const CHARS_MAX: usize = 24;

/// A key or a value, shortened if it is long.
pub(super) fn shorten(bytes: &[u8]) -> String {
    table::truncate(&table::escape_line(&String::from_utf8_lossy(bytes)), CHARS_MAX)
}

/// An optional value.
pub(super) fn optional(value: Option<&Vec<u8>>) -> String {
    value.map_or_else(|| String::from("nothing"), |value| shorten(value))
}

/// Describes a key. In a single-key history, the key may be unnamed.
pub(super) fn key(key: &[u8]) -> String {
    if key.is_empty() { String::from("the key") } else { shorten(key) }
}

/// An operation with its result, without its process and lines.
pub(super) fn operation_text(operation: &Operation) -> String {
    let key = key(&operation.input.key);
    let output = match &operation.end {
        OpEnd::Ok(_, response) => Some(response),
        OpEnd::Failed(_) => return format!("{} failed", describe_input(operation, &key)),
        OpEnd::Unknown => None,
    };
    let input = describe_input(operation, &key);
    match output {
        None => format!("{input}, outcome unknown"),
        Some(OpOutput::Found(value)) => format!("{input} found {}", optional(value.as_ref())),
        Some(OpOutput::Mismatch) => format!("{input} found another value"),
        Some(OpOutput::Deleted(false)) => format!("{input} found nothing"),
        Some(OpOutput::Written | OpOutput::Deleted(true)) => input,
    }
}

fn describe_input(operation: &Operation, key: &str) -> String {
    match &operation.input.op {
        OpInput::Read => format!("read {key}"),
        OpInput::Write(value) => format!("write {key} = {}", shorten(value)),
        OpInput::CompareAndSet { expected, new } => {
            format!("set {key} from {} to {}", optional(expected.as_ref()), shorten(new))
        }
        OpInput::Delete => format!("delete {key}"),
    }
}

/// An operation in a few characters, for the timeline.
pub(super) fn label(operation: &Operation) -> String {
    let short = |value: Option<&Vec<u8>>| {
        value.map_or_else(|| String::from("–"), |value| table::truncate(&shorten(value), 9))
    };
    match (&operation.input.op, &operation.end) {
        (OpInput::Read, OpEnd::Ok(_, OpOutput::Found(value))) => {
            format!("r {}", short(value.as_ref()))
        }
        (OpInput::Read, _) => String::from("r ?"),
        (OpInput::Write(value), _) => format!("w {}", short(Some(value))),
        (OpInput::CompareAndSet { expected, new }, end) => {
            let arrow = if matches!(end, OpEnd::Ok(_, OpOutput::Mismatch)) { "↛" } else { "→" };
            format!("{}{arrow}{}", short(expected.as_ref()), short(Some(new)))
        }
        (OpInput::Delete, OpEnd::Ok(_, OpOutput::Deleted(false))) => String::from("del –"),
        (OpInput::Delete, _) => String::from("del"),
    }
}

/// The lines of an operation in the file: its invocation, and its response if there is one.
pub(super) fn line_numbers(
    recorded: &RecordedHistory,
    operation: &Operation,
) -> (usize, Option<usize>) {
    let end = match operation.end {
        OpEnd::Ok(at, _) | OpEnd::Failed(at) => Some(recorded.lines[at]),
        OpEnd::Unknown => None,
    };
    (recorded.lines[operation.invoked], end)
}

/// An operation with its process and lines.
pub(super) fn operation_with_lines(recorded: &RecordedHistory, operation: &Operation) -> String {
    let (invoke_line, response_line) = line_numbers(recorded, operation);
    let lines = match response_line {
        Some(response_line) => format!("lines {invoke_line} and {response_line}"),
        None => format!("line {invoke_line}"),
    };
    format!("process {}: {} ({lines})", operation.process.0, operation_text(operation))
}

/// Lists up to `count_max` of the operations that suffice to violate a model, one per line.
pub(super) fn evidence(
    recorded: &RecordedHistory,
    evidence: &Evidence,
    count_max: usize,
) -> Vec<String> {
    let operations = recorded.history.operations();
    let line = |index: &usize| {
        let text = operation_with_lines(recorded, &operations[*index]);
        let is_write_only = evidence.write_only.binary_search(index).is_ok();
        if is_write_only { text + ", counted as a plain write" } else { text }
    };
    evidence.operations.iter().take(count_max).map(line).collect()
}
