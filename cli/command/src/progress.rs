//! The progress of a long command, in one line of the terminal that is rewritten.

use std::io::{IsTerminal, Write, stderr};

/// The width of the progress bar, in characters.
const BAR_WIDTH: usize = 24;

/// A progress line on standard error.
#[derive(Debug)]
pub struct Progress {
    is_shown: bool,
}

impl Progress {
    /// The line is shown if standard error is a terminal and `quiet` is false.
    pub fn new(quiet: bool) -> Self {
        Self { is_shown: !quiet && stderr().is_terminal() }
    }

    /// True if the line is shown.
    pub const fn is_shown(&self) -> bool {
        self.is_shown
    }

    /// Shows a text.
    pub fn show(&self, what: &str) {
        if self.is_shown {
            let mut out = stderr().lock();
            let _ = write!(out, "\r\u{1b}[2K{what}");
            let _ = out.flush();
        }
    }

    /// Shows which of `total` steps is running.
    pub fn show_step(&self, completed: usize, total: usize, what: &str) {
        self.show(&format!("{} {} of {total}: {what}", bar(completed, total), completed + 1));
    }

    /// Shows how many of `total` items are done. `total` may be 0.
    pub fn show_count(&self, completed: usize, total: usize, what: &str) {
        self.show(&format!("{} {completed} of {total} {what}", bar(completed, total)));
    }

    /// Clears the line.
    pub fn clear(&self) {
        self.show("");
    }
}

fn bar(completed: usize, total: usize) -> String {
    let filled = (BAR_WIDTH * completed.min(total)).checked_div(total).unwrap_or_default();
    format!("[{}{}]", "#".repeat(filled), ".".repeat(BAR_WIDTH - filled))
}
