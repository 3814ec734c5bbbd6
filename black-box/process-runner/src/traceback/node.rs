//! Node's uncaught errors, and the stack that `--trace-sigint` writes.
//!
//! ```text
//!   file:///a/main.ts:9                         KEYBOARD_INTERRUPT: Script execution was interrupted by `SIGINT`
//!     a.b.c;                                        at pay (file:///a/main.ts:9:3)
//!         ^
//!                                                 x TypeScript enum is not supported in strip-only mode
//!   TypeError: Cannot read properties ...          ,-[2:1]
//!       at pay (file:///a/main.ts:9:7)           2 | enum Role { Leader }
//!                                                  : ^^^^^^^^^^^^^^^^^^^^
//! ```
//! The last form is how early versions of Node 22 report TypeScript that they cannot read. It names no file.

use std::path::{Path, PathBuf};

use super::Parsed;

const INTERRUPTION: &str = "KEYBOARD_INTERRUPT: ";
/// The number of lines that quote Node's own source when Node has rethrown the error.
const PREAMBLE_LINES: usize = 4;

pub(crate) fn parse(lines: &[&str]) -> Option<Parsed> {
    if let Some(start) = lines.iter().rposition(|line| line.contains(INTERRUPTION)) {
        return Some(Parsed { start, error: Vec::new(), places: frames(&lines[start..]) });
    }
    let header = lines.iter().rposition(|line| place(line).is_some())?;
    let is_preamble =
        |index: &usize| lines[*index].starts_with("node:") && place(lines[*index]).is_some();
    let start = header.checked_sub(PREAMBLE_LINES).filter(is_preamble).unwrap_or(header);
    let rest = &lines[header + 1..];
    if let Some((error, line)) = parse_diagnostic(rest) {
        return Some(Parsed { start, error: vec![error], places: vec![(PathBuf::new(), line)] });
    }
    let is_past_error = |line: &&str| {
        ["    at ", "(Use `node", "Node.js v"].iter().any(|mark| line.starts_with(mark))
    };
    let head = &rest[..rest.iter().position(is_past_error)?];
    // The quoted source ends with an empty line or a caret. What is thrown need not be an `Error`.
    let after_caret =
        || head.iter().rposition(|line| line.trim_start().starts_with('^')).map(|caret| caret + 1);
    let first = head
        .iter()
        .skip(1)
        .position(|line| names_error(line))
        .map(|index| index + 1)
        .or_else(after_caret)?;
    let error = head[first..]
        .iter()
        .filter(|line| !line.is_empty())
        .map(|line| (*line).to_owned())
        .collect();
    // A syntax error gives its location only in the first line.
    let places = frames(rest).into_iter().chain(place(lines[header])).collect();
    Some(Parsed { start, error, places })
}

/// True for `TypeError: ...` and `Error [ERR_CODE]: ...`.
fn names_error(line: &str) -> bool {
    line.split([':', ' '])
        .next()
        .is_some_and(|name| name.ends_with("Error") && name.chars().all(char::is_alphanumeric))
}

/// The error of a drawn diagnostic, and the number of the line that it marks.
fn parse_diagnostic(lines: &[&str]) -> Option<(String, usize)> {
    let drawing = lines.iter().position(|line| line.trim_start().starts_with(",-"))?;
    let (_, message) = lines[drawing.checked_sub(1)?].split_once("  x ")?;
    let number = |line: &&str| line.split_once('|')?.0.trim().parse().ok();
    let quoted =
        lines[drawing + 1..].iter().take_while(|line| !line.trim_start().starts_with([':', '`']));
    let marked = quoted.clone().find(|line| line.contains("| ,->")).and_then(number);
    Some((
        format!("SyntaxError: {message}"),
        marked.or_else(|| quoted.filter_map(number).last()).unwrap_or(0),
    ))
}

/// Parses the lines `at NAME (PLACE:COLUMN)` and `at PLACE:COLUMN`. The frames of an error's cause are indented
/// further.
fn frames(lines: &[&str]) -> Vec<(PathBuf, usize)> {
    let frame = |line: &&str| {
        let text = line.strip_prefix("    at ")?.trim_end_matches(" {");
        let text = text
            .strip_suffix(')')
            .and_then(|text| text.split_once(" ("))
            .map_or(text, |(_, place)| place);
        place(text.trim_start_matches("async ").rsplit_once(':')?.0)
    };
    lines.iter().filter_map(frame).collect()
}

/// `FILE:LINE`, where the file is a path, a URL or a part of Node.
fn place(text: &str) -> Option<(PathBuf, usize)> {
    let (file, line) = text.rsplit_once(':')?;
    let file = match file.strip_prefix("file://") {
        Some(path) => decode_url_path(path),
        None if Path::new(file).is_absolute() => file.into(),
        None if file.starts_with("node:") || file.starts_with("[eval]") => file.into(),
        None => return None,
    };
    Some((file, line.parse().ok()?))
}

fn decode_url_path(path: &str) -> PathBuf {
    let path = notation::percent::decode_lossy(path);
    // On Windows, a slash precedes the drive: `/C:/Users`.
    let with_drive = path.strip_prefix('/').filter(|rest| rest.get(1..3) == Some(":/"));
    with_drive.unwrap_or(&path).into()
}

#[cfg(test)]
mod tests {
    use super::{Parsed, parse, place};

    #[test]
    fn a_thrown_string_is_located_in_a_folder_with_an_accented_name() {
        let log = "mine\nfile:///mes%20t%C3%A2ches/main.ts:7\n  throw \"no\";\n  ^\nno\n\
                   (Use `node --trace-uncaught ...` to show where the exception was thrown)\n\nNode.js v24.16.0";
        let places = vec![("/mes tâches/main.ts".into(), 7)];
        let expected = Parsed { start: 1, error: vec!["no".to_owned()], places };
        assert_eq!(parse(&log.lines().collect::<Vec<_>>()), Some(expected));
        assert_eq!(place("file:///C:/a%20b/main.ts:7"), Some(("C:/a b/main.ts".into(), 7)));
    }
}
