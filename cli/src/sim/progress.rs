//! The progress of a search, on the terminal or as occasional lines on standard error.

use std::{
    io::{IsTerminal, stderr},
    time::Duration,
};

use clusters::{Search, SearchTotals};
use command::progress::Progress;

use super::summary;

/// How often a line is written if standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// Shows the progress of a search.
#[derive(Debug)]
pub(super) struct SearchProgress {
    line: Progress,
    is_quiet: bool,
    last_line: Duration,
}

impl SearchProgress {
    pub(super) fn new(is_quiet: bool) -> Self {
        Self { line: Progress::new(is_quiet), is_quiet, last_line: Duration::ZERO }
    }

    /// Updates the progress, after some time or after a seed.
    pub(super) fn show(&mut self, search: &Search, totals: &SearchTotals) {
        let failures = match totals.findings {
            0 => "nothing found".to_owned(),
            count => format!("{count} failures"),
        };
        let text = format!("{} seeds, {}; {failures}", totals.seeds, summary::speed(totals));
        if stderr().is_terminal() {
            let (done, all) = completed(search, totals);
            self.line.show_step(done, all, &text);
        } else if !self.is_quiet && totals.elapsed >= self.last_line + LINE_INTERVAL {
            self.last_line = totals.elapsed;
            eprintln!("{:>5} s: {text}", totals.elapsed.as_secs());
        }
    }

    /// Clears the progress line.
    pub(super) fn done(&self) {
        self.line.clear();
    }
}

/// The completed part and the total: seeds, or seconds if the time is limited.
fn completed(search: &Search, totals: &SearchTotals) -> (usize, usize) {
    let (done, all) = match search.time_limit {
        Some(at_most) => (totals.elapsed.as_secs(), at_most.as_secs()),
        None => (totals.seeds, search.seed_count),
    };
    let number = |number: u64| usize::try_from(number).unwrap_or(usize::MAX / 100);
    (number(done.min(all.saturating_sub(1))), number(all.max(1)))
}
