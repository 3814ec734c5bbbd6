//! [`Stopwatch`]: measures the CPU time of a thread.

use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// Measures the CPU time of the thread that started it, so that other processes do not matter. Where the system does
/// not report CPU time, it measures real time. Any thread can read it.
#[derive(Clone, Debug)]
pub(crate) struct Stopwatch {
    started: Instant,
    /// The file with the thread's CPU time, and that time at the start.
    thread: Option<(PathBuf, Duration)>,
}

impl Stopwatch {
    pub(crate) fn start() -> Self {
        let path = fs::read_link("/proc/thread-self")
            .map(|thread| Path::new("/proc").join(thread).join("schedstat"));
        let thread = path.ok().and_then(|path| cpu_time_of(&path).map(|cpu_time| (path, cpu_time)));
        Self { started: Instant::now(), thread }
    }

    pub(crate) fn elapsed(&self) -> Duration {
        let cpu_time = self
            .thread
            .as_ref()
            .and_then(|(path, before)| cpu_time_of(path).map(|now| now.saturating_sub(*before)));
        cpu_time.unwrap_or_else(|| self.started.elapsed())
    }
}

fn cpu_time_of(path: &Path) -> Option<Duration> {
    let text = fs::read_to_string(path).ok()?;
    text.split(' ').next()?.parse().ok().map(Duration::from_nanos)
}

#[cfg(test)]
mod tests {
    use super::Stopwatch;
    use std::{thread, time::Duration};

    #[test]
    fn sleeping_takes_no_cpu_time() {
        let stopwatch = Stopwatch::start();
        let nap = Duration::from_millis(200);
        // Sleep: the stopwatch must not count it.
        thread::sleep(nap);
        assert_eq!(stopwatch.elapsed() >= nap, stopwatch.thread.is_none());
    }
}
