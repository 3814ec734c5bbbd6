//! [`LiveLines`]: lines on a terminal that are redrawn in place when they change.

use std::io::{self, Write, stdout};

use crate::table::{terminal_height, terminal_width, truncate};

/// The lines that are on the terminal now.
#[derive(Debug, Default)]
pub struct LiveLines {
    current: Vec<String>,
    /// The width and height of the terminal when they were drawn.
    size: (usize, usize),
}

impl LiveLines {
    /// Replaces the lines on the terminal.
    ///
    /// # Errors
    /// If standard output is closed.
    pub fn show(&mut self, lines: &[String]) -> io::Result<()> {
        let size = (terminal_width(), terminal_height());
        let mut lines: Vec<String> = lines.iter().map(|line| truncate(line, size.0)).collect();
        // Lines that have scrolled off the terminal cannot be redrawn.
        lines.truncate(size.1.saturating_sub(1));
        if lines == self.current && size == self.size {
            return Ok(());
        }
        let codes = escape_codes(&lines, self.current.len(), size == self.size);
        self.current = lines;
        self.size = size;
        let mut out = stdout().lock();
        out.write_all(codes.as_bytes())?;
        out.flush()
    }
}

/// The text with escape codes that replaces `old_count` lines by `lines`.
fn escape_codes(lines: &[String], old_count: usize, is_same_size: bool) -> String {
    let mut codes = match old_count {
        0 => String::new(),
        // A resize has rewrapped the old lines, so it is unknown where they begin. Clear the whole screen instead.
        _ if !is_same_size => "\u{1b}[H\u{1b}[2J".to_owned(),
        old_count => format!("\u{1b}[{old_count}A"),
    };
    for line in lines {
        codes.push_str(&format!("\u{1b}[2K{line}\n"));
    }
    codes.push_str("\u{1b}[J");
    codes
}

/// Wraps a shell command to `width` characters, with a backslash at the end of each line that continues.
pub fn wrap_command(command: &str, width: usize) -> Vec<String> {
    const INDENT: &str = "    ";
    let mut lines = Vec::new();
    let mut line = String::new();
    for arg in split_args(command) {
        let length = line.chars().count() + 1 + arg.chars().count() + " \\".len();
        if !line.trim().is_empty() && length > width {
            lines.push(format!("{line} \\"));
            INDENT.clone_into(&mut line);
        } else if !line.is_empty() {
            line.push(' ');
        }
        line.push_str(arg);
    }
    lines.push(line);
    lines
}

/// Splits a command at spaces outside single quotes.
fn split_args(command: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    command.split(move |character| {
        is_quoted ^= character == '\'';
        character == ' ' && !is_quoted
    })
}

#[cfg(test)]
mod tests {
    use super::{escape_codes, wrap_command};

    #[test]
    fn a_long_command_is_wrapped_with_backslashes() {
        let command = "curl -X POST host/kv -d '{\"key\": \"a b\"}' --cacert file";
        assert_eq!(wrap_command(command, 99), [command]);
        assert_eq!(
            wrap_command(command, 30),
            ["curl -X POST host/kv -d \\", "    '{\"key\": \"a b\"}' \\", "    --cacert file"]
        );
    }

    #[test]
    fn after_a_resize_the_terminal_is_cleared() {
        let lines = ["a".to_owned()];
        assert!(escape_codes(&lines, 3, true).starts_with("\u{1b}[3A"));
        assert!(escape_codes(&lines, 3, false).starts_with("\u{1b}[H\u{1b}[2J"));
        assert_eq!(escape_codes(&lines, 0, true), "\u{1b}[2Ka\n\u{1b}[J");
    }
}
