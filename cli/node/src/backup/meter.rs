//! [`Meter`]: shows how many bytes of a backup were read or written.

use std::time::{Duration, Instant};

use command::progress::Progress;

/// How often the line in a terminal is updated.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(200);

/// How often a progress line is written when the output goes to a log, as in a scheduled job.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

const MB: u64 = 1_000_000;

/// The progress of one pass over a backup, on standard error.
pub struct Meter {
    progress: Progress,
    verb: &'static str,
    bytes: u64,
    /// The expected size; 0 if it is unknown.
    pub total_bytes: u64,
    shown_at: Instant,
}

impl Meter {
    /// Begins a pass, which is shown with a verb such as "Checking".
    pub fn new(verb: &'static str, total_bytes: u64) -> Self {
        let progress = Progress::new(false);
        progress.show(&format!("{verb} the backup"));
        Self { progress, verb, bytes: 0, total_bytes, shown_at: Instant::now() }
    }

    /// Like [`Meter::add`], for a file that is read several times: the count wraps around at the end of the file.
    pub fn add_wrapping(&mut self, bytes: usize) {
        self.bytes %= self.total_bytes.max(1);
        self.add(bytes);
    }

    /// Counts bytes, and shows the progress if that is due.
    pub fn add(&mut self, bytes: usize) {
        self.bytes += bytes as u64;
        let is_terminal = self.progress.is_shown();
        if self.shown_at.elapsed() < if is_terminal { TERMINAL_INTERVAL } else { LOG_INTERVAL } {
            return;
        }
        self.shown_at = Instant::now();
        let total = (self.bytes <= self.total_bytes)
            .then(|| format!(" of about {}", self.total_bytes / MB));
        let line = format!(
            "{} the backup: {}{} MB",
            self.verb,
            self.bytes / MB,
            total.unwrap_or_default()
        );
        if is_terminal { self.progress.show(&line) } else { eprintln!("{line}") }
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        self.progress.clear();
    }
}
