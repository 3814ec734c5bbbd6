//! Text tables that fit the terminal, JSON output, and escaping for terminals.

use std::{
    io::{self, IsTerminal, Write},
    iter,
};

use serde_json::Value;
use terminal_size::terminal_size_of;

/// The number of spaces between columns.
const GAP: usize = 2;
/// The maximum width of a column. A longer cell is not cut, but only moves the rest of its own row.
const COLUMN_MAX: usize = 200;

/// A text table with a header.
#[derive(Debug)]
pub struct Table {
    rows: Vec<Vec<String>>,
}

impl Table {
    /// A table with this header.
    pub fn new(head: &[&str]) -> Self {
        Self { rows: vec![head.iter().map(|&name| name.to_owned()).collect()] }
    }

    /// Adds a row.
    pub fn add_row(&mut self, cells: Vec<String>) {
        assert_eq!(cells.len(), self.rows[0].len(), "every row has a cell for each column");
        // Names, addresses and keys come from users and may contain control characters.
        self.rows.push(cells.iter().map(|cell| escape_line(cell)).collect());
    }

    /// The lines of the table, cut to `width` characters.
    pub fn lines(&self, width: usize) -> Vec<String> {
        let columns = self.rows[0].len();
        let widths: Vec<usize> = (0..columns).map(|column| self.width_of(column)).collect();
        self.rows
            .iter()
            .map(|row| {
                let mut line = String::new();
                for (cell, width) in row.iter().zip(&widths) {
                    line.push_str(cell);
                    let missing = width.saturating_sub(cell.chars().count()) + GAP;
                    line.extend(iter::repeat_n(' ', missing));
                }
                truncate(line.trim_end(), width)
            })
            .collect()
    }

    fn width_of(&self, column: usize) -> usize {
        let widest = self.rows.iter().map(|row| row[column].chars().count()).max();
        widest.unwrap_or_default().min(COLUMN_MAX)
    }

    /// Drops columns in the order of `optional` until the table fits into `width`.
    pub fn without_columns_to_fit(mut self, width: usize, optional: &[&str]) -> Self {
        for name in optional {
            let columns = 0..self.rows[0].len();
            if columns.map(|column| self.width_of(column) + GAP).sum::<usize>()
                <= width.saturating_add(GAP)
            {
                break;
            }
            if let Some(index) = self.rows[0].iter().position(|head| head == name) {
                self.rows.iter_mut().for_each(|row| drop(row.remove(index)));
            }
        }
        self
    }

    /// Writes the table to standard output.
    pub fn print(&self) {
        for line in self.lines(terminal_width()) {
            println!("{line}");
        }
    }
}

/// The width of the terminal in characters; unlimited if standard output is not a terminal.
pub fn terminal_width() -> usize {
    let stdout = io::stdout();
    if !stdout.is_terminal() {
        return usize::MAX;
    }
    terminal_size_of(stdout).map_or(80, |(width, _)| width.0.into())
}

/// The height of the terminal in lines; unlimited if standard output is not a terminal.
pub fn terminal_height() -> usize {
    terminal_size_of(io::stdout()).map_or(usize::MAX, |(_, height)| height.0.into())
}

/// Cuts `text` to `width` characters, with an ellipsis at the end.
pub fn truncate(text: &str, width: usize) -> String {
    if text.chars().count() <= width {
        return text.to_owned();
    }
    let mut cut: String = text.chars().take(width.saturating_sub(1)).collect();
    cut.push('…');
    cut
}

/// Prints JSON as one line on standard output.
pub fn print_json(value: &impl api::Serialize) {
    println!("{}", escape_json(&api::to_json(value)));
}

/// Like [`print_json`], but returns false if standard output is closed, instead of ending the process.
pub fn try_print_json(value: &Value) -> bool {
    let line = escape_json(&value.to_string()) + "\n";
    let mut out = io::stdout().lock();
    out.write_all(line.as_bytes()).and_then(|()| out.flush()).is_ok()
}

/// Like [`print_json`], for a text that is JSON already.
pub fn print_raw_json(json: &str) {
    println!("{}", escape_json(json.trim()));
}

/// Escapes line ends and characters that would control the terminal, so that `text` is one harmless line.
pub fn escape_line(text: &str) -> String {
    escape_with(text, |character| character.escape_default().to_string())
}

/// Like [`escape_line`], but keeps line ends.
pub fn escape_lines(text: &str) -> String {
    text.lines().map(escape_line).collect::<Vec<_>>().join("\n")
}

/// Escapes characters in JSON that would control the terminal. The value stays the same.
pub fn escape_json(text: &str) -> String {
    // Characters below 0x7f are escaped inside JSON strings already; elsewhere they are white space.
    escape_with(text, |character| match u32::from(character) {
        code @ 0x7f.. => format!("\\u{code:04x}"),
        _ => character.to_string(),
    })
}

fn escape_with(text: &str, escape: impl Fn(char) -> String) -> String {
    let mut result = String::with_capacity(text.len());
    for character in text.chars() {
        if is_terminal_control(character) {
            result.push_str(&escape(character));
        } else {
            result.push(character);
        }
    }
    result
}

/// True for control characters, and for those that change the writing direction or end a line invisibly.
fn is_terminal_control(character: char) -> bool {
    character.is_control()
        || matches!(
            character,
            '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}'
        )
}

#[cfg(test)]
mod tests {
    use super::{Table, escape_json, escape_line, truncate};

    #[test]
    fn columns_are_as_wide_as_their_widest_cell() {
        let mut table = Table::new(&["node", "role"]);
        table.add_row(vec!["a-long-name".to_owned(), "leader".to_owned()]);
        assert_eq!(table.lines(80), ["node         role", "a-long-name  leader"]);
        assert_eq!(table.lines(8), ["node   …", "a-long-…"]);
        assert_eq!(
            table.without_columns_to_fit(12, &["term", "role"]).lines(12),
            ["node", "a-long-name"]
        );
    }

    #[test]
    fn a_long_cell_does_not_widen_the_other_rows_beyond_the_limit() {
        let mut table = Table::new(&["key", "value"]);
        table.add_row(vec!["k".repeat(70_000), "v".repeat(70_000)]);
        table.add_row(vec!["a".to_owned(), "b".to_owned()]);
        let lines = table.lines(usize::MAX);
        assert_eq!((lines[1].len(), lines[2].len()), (140_002, 203));
    }

    #[test]
    fn terminal_control_characters_are_escaped() {
        assert_eq!(escape_line("clé\u{1b}[2J\n"), "clé\\u{1b}[2J\\n");
        assert_eq!(escape_line("\u{202e}nwod"), "\\u{202e}nwod");
        assert_eq!(truncate("abc", 3), "abc");
        let mut table = Table::new(&["node"]);
        table.add_row(vec!["\u{9b}2J".to_owned()]);
        assert_eq!(table.lines(80)[1], "\\u{9b}2J");
    }

    #[test]
    fn escaped_json_has_the_same_value() {
        let value = serde_json::json!({ "name": "clé\u{1b}[2J\n\u{9b}2J\u{7f}\u{202e}" });
        let shown = escape_json(&format!("{value:#}\n"));
        assert!(
            shown
                .chars()
                .all(|character| character == '\n' || !super::is_terminal_control(character)),
            "{shown:?}"
        );
        assert_eq!(serde_json::from_str::<serde_json::Value>(&shown).unwrap(), value);
    }
}
