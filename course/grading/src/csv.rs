//! Reads and writes CSV, as defined by RFC 4180 and written by spreadsheets.

use std::mem;

/// One row of a CSV file.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    /// The number of the line on which the record begins, counted from 1.
    pub(crate) line: usize,
    pub(crate) cells: Vec<String>,
}

/// Parses CSV with `\n` line endings, and drops empty records. The error is the line number of an unclosed quote.
pub(crate) fn parse(text: &str, separator: char) -> Result<Vec<Record>, usize> {
    let mut records = Vec::new();
    let mut cells = Vec::new();
    let mut cell = String::new();
    let mut line = 1;
    let mut first_line = 1;
    let mut is_quoted = false;

    // The extra line break ends the last record.
    let mut characters = text.chars().chain(['\n']).peekable();
    while let Some(character) = characters.next() {
        line += usize::from(character == '\n');
        match character {
            '"' if is_quoted && characters.next_if_eq(&'"').is_some() => cell.push('"'),
            '"' if is_quoted => is_quoted = false,
            '"' if cell.trim().is_empty() => {
                cell.clear();
                is_quoted = true;
            }
            '\n' if !is_quoted => {
                cells.push(mem::take(&mut cell));
                records.push(Record { line: first_line, cells: mem::take(&mut cells) });
                first_line = line;
            }
            _ if character == separator && !is_quoted => cells.push(mem::take(&mut cell)),
            _ => cell.push(character),
        }
    }

    records.retain(|record| record.cells.iter().any(|cell| !cell.trim().is_empty()));
    if is_quoted { Err(first_line) } else { Ok(records) }
}

/// Formats a comma-separated line, quoting only the cells that need it.
pub(crate) fn line(cells: &[String]) -> String {
    let cell = |cell: &String| {
        if cell.contains([',', ';', '"', '\n']) { quote(cell) } else { cell.clone() }
    };
    cells.iter().map(cell).collect::<Vec<_>>().join(",") + "\r\n"
}

pub(crate) fn quote(cell: &str) -> String {
    format!("\"{}\"", cell.replace('"', "\"\""))
}
