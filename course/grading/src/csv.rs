//! Reads and writes CSV, as RFC 4180 and spreadsheets have it.

use std::mem;

/// The number of the line in which a record begins, and its cells.
pub(crate) type Record = (usize, Vec<String>);

/// The records of a text whose lines end with `\n`, without the empty ones. The error is the line of a quote that is
/// not closed.
pub(crate) fn parse(text: &str, separator: char) -> Result<Vec<Record>, usize> {
    let mut records = Vec::new();
    let mut cells = Vec::new();
    let mut cell = String::new();
    let mut line = 1;
    let mut first_line = 1;
    let mut is_quoted = false;
    let mut characters = text.chars().chain(['\n']).peekable();
    while let Some(character) = characters.next() {
        line += usize::from(character == '\n');
        match character {
            '"' if is_quoted && characters.next_if_eq(&'"').is_some() => cell.push('"'),
            '"' if is_quoted => is_quoted = false,
            '"' if cell.trim().is_empty() => (cell, is_quoted) = (String::new(), true),
            '\n' if !is_quoted => {
                cells.push(mem::take(&mut cell));
                records.push((mem::replace(&mut first_line, line), mem::take(&mut cells)));
            }
            _ if character == separator && !is_quoted => cells.push(mem::take(&mut cell)),
            _ => cell.push(character),
        }
    }
    records.retain(|(_, cells): &Record| cells.iter().any(|cell| !cell.trim().is_empty()));
    if is_quoted { Err(first_line) } else { Ok(records) }
}

/// A line with commas. Only the cells that need quotes get them.
pub(crate) fn line(cells: &[String]) -> String {
    let cell = |cell: &String| {
        if cell.contains([',', ';', '"', '\n']) { quote(cell) } else { cell.clone() }
    };
    cells.iter().map(cell).collect::<Vec<_>>().join(",") + "\r\n"
}

pub(crate) fn quote(cell: &str) -> String {
    format!("\"{}\"", cell.replace('"', "\"\""))
}
