//! Processes that end with their test.

use std::{
    ffi::OsStr,
    io::{BufRead, BufReader, Read},
    process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus, Stdio},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread::{self, JoinHandle},
    time::Duration,
};

use crate::{
    os::{Group, launcher},
    wait::{TIMEOUT, poll, wait_until},
};

/// Variables that configure `archipel`, or the allocator of Redis. A developer's own values must not reach a test.
const SETTINGS: [&str; 14] = [
    "ARCHIPEL_NAME",
    "ARCHIPEL_PEERS",
    "ARCHIPEL_PORT",
    "ARCHIPEL_CLUSTER_TOKEN",
    "NODE_ID",
    "PEER_IDS",
    "PORT",
    "CLUSTER_TOKEN",
    "ARCHIPEL_CONFIG",
    "ARCHIPEL_CLUSTER",
    "ARCHIPEL_USER",
    "LC_ALL",
    "LC_MESSAGES",
    "MALLOC_CONF",
];

/// The number of lines that are shown when a test fails.
const LINES_SHOWN: usize = 25;

/// Returns a command that behaves the same however the tests were started: it has no standard input, none of the
/// developer's settings, and no ignored signals, which it would inherit under `nohup` or in a background job.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let words: Vec<&OsStr> = launcher().iter().map(OsStr::new).chain([program.as_ref()]).collect();
    let mut command = Command::new(words[0]);
    command.args(&words[1..]).stdin(Stdio::null()).env("LANG", "C.UTF-8");
    for variable in SETTINGS {
        command.env_remove(variable);
    }
    command
}

/// A started process. When this value is dropped, the process and all its descendants are killed.
#[derive(Debug)]
pub struct Process {
    child: Child,
    pub(crate) group: Group,
    description: String,
    /// The lines of a watched process, and the threads that read them.
    lines: Arc<Mutex<Lines>>,
    readers: Vec<JoinHandle<()>>,
}

#[derive(Debug, Default)]
struct Lines {
    all: Vec<String>,
    /// The number of lines that [`Process::wait_for_line`] has consumed.
    consumed: usize,
}

impl Process {
    /// Starts a process with the standard streams that are configured on the command.
    ///
    /// # Panics
    /// If it cannot be started.
    #[track_caller]
    pub fn start(command: &mut Command) -> Self {
        let description = describe(command);
        let (group, child) = match Group::start(command) {
            Ok(started) => started,
            Err(error) => panic!("`{description}` did not start: {error}"),
        };
        Self { child, group, description, lines: Arc::default(), readers: Vec::new() }
    }

    /// Starts a process and collects the lines of its standard output and error. The last ones are shown if the test
    /// fails.
    ///
    /// # Panics
    /// If it cannot be started.
    #[track_caller]
    pub fn watch(command: &mut Command) -> Self {
        let mut process = Self::start(command.stdout(Stdio::piped()).stderr(Stdio::piped()));
        let stdout = process.take_stdout();
        let stderr = process.take_stderr();
        process.readers = vec![process.collect(stdout), process.collect(stderr)];
        process
    }

    fn collect(&self, pipe: impl Read + Send + 'static) -> JoinHandle<()> {
        let lines = Arc::clone(&self.lines);
        thread::spawn(move || {
            for line in BufReader::new(pipe).split(b'\n').map_while(Result::ok) {
                lock(&lines).all.push(String::from_utf8_lossy(&line).into_owned());
            }
        })
    }

    /// The process id.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Takes the pipe to its standard input.
    ///
    /// # Panics
    /// If standard input was not piped.
    pub fn take_stdin(&mut self) -> ChildStdin {
        self.child.stdin.take().expect("standard input is piped")
    }

    /// Takes the pipe from its standard output.
    ///
    /// # Panics
    /// If the command had none, or the process is watched.
    pub fn take_stdout(&mut self) -> ChildStdout {
        self.child.stdout.take().expect("standard output is piped")
    }

    /// Takes the pipe from its standard error.
    ///
    /// # Panics
    /// If the command had none, or the process is watched.
    pub fn take_stderr(&mut self) -> ChildStderr {
        self.child.stderr.take().expect("standard error is piped")
    }

    /// All that a watched process has printed so far.
    #[must_use]
    pub fn output(&self) -> String {
        lock(&self.lines).all.iter().flat_map(|line| [line, "\n"]).collect()
    }

    /// Waits until a watched process prints a line with `text`, after the line that the last call returned.
    ///
    /// # Panics
    /// If the output ends without such a line, or after [`TIMEOUT`].
    #[track_caller]
    pub fn wait_for_line(&self, text: &str) -> String {
        let found = poll(TIMEOUT, || {
            let has_ended = self.has_closed_output();
            let Lines { all, consumed } = &mut *lock(&self.lines);
            let Some(offset) = all[*consumed..].iter().position(|line| line.contains(text)) else {
                return has_ended.then_some(None);
            };
            *consumed += offset + 1;
            Some(Some(all[*consumed - 1].clone()))
        });
        let Some(line) = found.flatten() else {
            panic!("`{}` has printed no line with {text:?}", self.description);
        };
        line
    }

    /// Waits until a watched process and its children have closed their output, and returns all of it.
    #[track_caller]
    pub fn wait_for_output(&self) -> String {
        wait_until(&format!("the output of `{}` ends", self.description), || {
            self.has_closed_output()
        });
        self.output()
    }

    fn has_closed_output(&self) -> bool {
        self.readers.iter().all(JoinHandle::is_finished)
    }

    /// The exit status, if the process has ended.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child can be waited for")
    }

    /// Waits until the process ends.
    ///
    /// # Panics
    /// After [`TIMEOUT`].
    #[track_caller]
    pub fn wait(&mut self) -> ExitStatus {
        self.wait_within(TIMEOUT)
    }

    /// Like [`Process::wait`], for a process that takes long even on an idle machine.
    ///
    /// # Panics
    /// After `timeout`.
    #[track_caller]
    pub fn wait_within(&mut self, timeout: Duration) -> ExitStatus {
        let Some(status) = poll(timeout, || self.exit_status()) else {
            panic!("`{}` has not ended within {timeout:?}", self.description);
        };
        status
    }

    /// Kills the process with `kill -9` and waits for its end. Its children live until this value is dropped.
    pub fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.group.kill(&mut self.child);
        if thread::panicking() && !self.readers.is_empty() {
            eprintln!("---- {}\n{}", self.description, last_lines(&self.output()));
        }
    }
}

/// The command as a person would type it.
pub(crate) fn describe(command: &Command) -> String {
    let words: Vec<_> = [command.get_program()].into_iter().chain(command.get_args()).collect();
    let words: Vec<_> = words.iter().map(|word| word.to_string_lossy()).collect();
    words.join(" ").trim_start_matches(&launcher().join(" ")).trim_start().to_owned()
}

/// The end of a log, for the output of a failed test.
pub(crate) fn last_lines(log: &str) -> String {
    let lines: Vec<&str> = log.lines().collect();
    lines[lines.len().saturating_sub(LINES_SHOWN)..].join("\n")
}

/// Locks the lines and ignores poisoning, because a failed test does not invalidate them.
fn lock(lines: &Mutex<Lines>) -> MutexGuard<'_, Lines> {
    lines.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::{Process, command};

    #[test]
    #[should_panic(expected = "has printed no line with \"first\"")]
    fn each_line_is_found_once() {
        let process = Process::watch(command("echo").arg("first\nsecond"));
        assert_eq!(process.wait_for_line("sec"), "second");
        process.wait_for_line("first");
    }
}
