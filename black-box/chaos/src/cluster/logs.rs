//! [`Log`]: writes a node's output to a file, and prefixes each line with the time since the scenario began.

use std::{
    collections::VecDeque,
    fs::{self, File},
    io::{self, BufRead, BufReader, PipeWriter, Read, Write},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError, mpsc},
    thread,
    time::{Duration, Instant},
};

/// A log of this size is rotated to `NAME.log.old`, so that a node's output cannot fill the disk.
const FILE_BYTES_MAX: usize = 8 << 20;
/// Lines longer than this are split.
const LINE_BYTES_MAX: u64 = 4096;
/// How many of the latest lines are also kept in memory.
const RECENT_LINES_MAX: usize = 100;
/// How long to wait for the end of the output. A process that left its process group may keep the pipe open forever.
const END_WAIT_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct Writer {
    path: PathBuf,
    file: File,
    bytes: usize,
    began: Instant,
    /// The last lines that were printed since the last pipe was opened.
    recent: VecDeque<String>,
}

#[derive(Debug)]
pub(crate) struct Log {
    writer: Arc<Mutex<Writer>>,
    /// One channel for each pipe. The channel disconnects when the pipe has been read to its end.
    ends: Vec<mpsc::Receiver<()>>,
}

impl Writer {
    fn add_output(&mut self, text: &str) -> io::Result<()> {
        if self.recent.len() == RECENT_LINES_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(text.trim_end().to_owned());
        self.add(text)
    }

    fn add(&mut self, text: &str) -> io::Result<()> {
        if self.bytes > FILE_BYTES_MAX {
            fs::rename(&self.path, self.path.with_added_extension("old"))?;
            self.file = File::create(&self.path)?;
            self.bytes = 0;
        }
        let line = format!("{:7.3}  {}\n", self.began.elapsed().as_secs_f64(), text.trim_end());
        self.bytes += line.len();
        self.file.write_all(line.as_bytes())
    }
}

impl Log {
    pub(crate) fn create(folder: &Path, name: &str, began: Instant) -> io::Result<Self> {
        let path = folder.join(format!("{name}.log"));
        let _ = fs::remove_file(path.with_added_extension("old"));
        let writer =
            Writer { file: File::create(&path)?, path, bytes: 0, began, recent: VecDeque::new() };
        Ok(Self { writer: Arc::new(Mutex::new(writer)), ends: Vec::new() })
    }

    /// Adds a line from the tester, in brackets to distinguish it from the node's output.
    pub(crate) fn note(&self, text: &str) {
        let _ =
            self.writer.lock().unwrap_or_else(PoisonError::into_inner).add(&format!("[{text}]"));
    }

    pub(crate) fn recent_output(&self) -> Vec<String> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner).recent.clone().into()
    }

    /// Opens a pipe whose lines are appended to the log.
    pub(crate) fn open_pipe(&mut self) -> io::Result<PipeWriter> {
        let (reader, pipe) = io::pipe()?;
        let (is_open, end) = mpsc::channel();
        let writer = Arc::clone(&self.writer);
        writer.lock().unwrap_or_else(PoisonError::into_inner).recent.clear();
        thread::Builder::new().spawn(move || {
            let mut reader = BufReader::new(reader);
            let mut line = Vec::new();
            while reader
                .by_ref()
                .take(LINE_BYTES_MAX)
                .read_until(b'\n', &mut line)
                .is_ok_and(|bytes| bytes > 0)
            {
                // Write errors are ignored: the pipe must be drained even if the disk is full, or the node would block.
                let _ = writer
                    .lock()
                    .unwrap_or_else(PoisonError::into_inner)
                    .add_output(&String::from_utf8_lossy(&line));
                line.clear();
            }
            drop(is_open);
        })?;
        self.ends.push(end);
        Ok(pipe)
    }

    /// Waits until all output of the exited processes has been written to the file.
    pub(crate) fn wait_for_end(&mut self) {
        let until = Instant::now() + END_WAIT_MAX;
        for end in self.ends.drain(..) {
            let _ = end.recv_timeout(until.saturating_duration_since(Instant::now()));
        }
    }
}

/// A line that a node has printed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// When the line was printed, relative to the start of the scenario.
    pub time: Duration,
    /// The text without colour sequences and tabs. It is not escaped.
    pub text: String,
}

fn lines_of(folder: &Path, name: &str) -> impl Iterator<Item = String> + use<> {
    let files =
        [".log.old", ".log"].map(|ending| File::open(folder.join(format!("{name}{ending}"))));
    files.into_iter().flatten().flat_map(|file| BufReader::new(file).lines().map_while(Result::ok))
}

/// Splits a line into its time and its text. Returns `None` for the later lines of a note that has several.
fn split_time(line: &str) -> Option<(Duration, &str)> {
    let (seconds, text) = line.trim_start().split_once("  ")?;
    Some((Duration::try_from_secs_f64(seconds.parse().ok()?).ok()?, text))
}

/// Returns all lines that are kept of the named process's log.
#[must_use]
pub fn read_log(folder: &Path, name: &str) -> Vec<LogLine> {
    let mut time = Duration::ZERO;
    let read = |line: String| {
        let (own_time, text) = split_time(&line).unwrap_or((time, &line));
        time = own_time;
        LogLine { time, text: expand_tabs(&strip_colours(text)) }
    };
    lines_of(folder, name).map(read).collect()
}

/// Returns the last `count` lines that the named process printed up to the time `until`. Colour sequences are
/// removed, but the lines are not escaped.
#[must_use]
pub fn log_excerpt(folder: &Path, name: &str, until: Duration, count: usize) -> Vec<String> {
    let lines = lines_of(folder, name);
    let time = |line: &String| split_time(line).map(|(time, _)| time);
    let mut last = VecDeque::new();
    for line in lines.take_while(|line| time(line).is_none_or(|time| time <= until)) {
        last.push_back(line);
        if last.len() > count {
            last.pop_front();
        }
    }
    last.iter().map(|line| strip_colours(line)).collect()
}

/// Replaces tabs by spaces in output that is shown to the user, where an escaped tab would appear as `\t`.
#[must_use]
pub fn expand_tabs(output: &str) -> String {
    output.replace('\t', "    ")
}

/// Removes the ANSI sequences that set colours and text styles, such as `ESC [ 1;31 m`.
fn strip_colours(line: &str) -> String {
    const INTRODUCER: &str = "\x1b[";
    let is_parameter = |character| matches!(character, '0'..='9' | ';' | ':');
    let mut parts = line.split(INTRODUCER);
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        if let Some(text) = part.trim_start_matches(is_parameter).strip_prefix('m') {
            plain += text;
        } else {
            plain.extend([INTRODUCER, part]);
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::{expand_tabs, strip_colours};

    #[test]
    fn the_tabs_of_a_stack_trace_become_spaces() {
        assert_eq!(expand_tabs("\tat Main.run"), "    at Main.run");
    }

    #[test]
    fn colour_sequences_are_removed_and_all_other_text_stays() {
        assert_eq!(strip_colours("at \x1b[1;32mINFO\x1b[0m 5m\x1b[m"), "at INFO 5m");
        assert_eq!(strip_colours("\x1b[2Jmore\x1b[3"), "\x1b[2Jmore\x1b[3");
    }
}
