//! Processes that end with their test.
//!
//! ```text
//! test ══ pipe ══▶ guard ┐
//!   └───▶ process        ├ one process group
//!           └─▶ children ┘
//! ```
//! The guard kills its group when the pipe closes: when the [`Process`] is dropped, also by a panic, and when the
//! test's own process dies of Ctrl-C or `kill -9`.

use std::{
    ffi::OsStr,
    fs,
    io::{BufRead, BufReader, Read},
    os::unix::process::CommandExt,
    process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus, Stdio},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread::{self, JoinHandle},
    time::Duration,
};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use crate::wait::{TIMEOUT, poll, wait_until};

/// It survives the signals that a process may send to its own group.
const GUARD: &str = "trap '' HUP INT QUIT TERM; read -r _; kill -KILL 0";

/// Variables that configure `archipel`. A developer's own values must not reach a test.
const SETTINGS: [&str; 11] = [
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
];

/// The number of lines that are shown when a test fails.
const LINES_SHOWN: usize = 25;

/// Returns a command that behaves the same however the tests were started: it has no standard input, none of the
/// developer's settings, and no ignored signals, which it would inherit under `nohup` or in a background job.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("env");
    command.arg("--default-signal").arg(program).stdin(Stdio::null());
    for variable in SETTINGS {
        command.env_remove(variable);
    }
    command
}

/// A started process. When this value is dropped, the process is killed with everything that it has started.
#[derive(Debug)]
pub struct Process {
    child: Child,
    guard: Child,
    description: String,
    /// The lines of a watched process, and the threads that read them.
    lines: Arc<Mutex<Lines>>,
    readers: Vec<JoinHandle<()>>,
}

#[derive(Debug, Default)]
struct Lines {
    all: Vec<String>,
    /// The number of lines that [`Process::wait_for_line`] has passed.
    consumed: usize,
}

impl Process {
    /// Starts a process with the standard streams that the command has.
    ///
    /// # Panics
    /// If it cannot be started.
    #[track_caller]
    pub fn start(command: &mut Command) -> Self {
        let mut guard = Command::new("sh");
        guard.args(["-c", GUARD]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        let guard = guard.process_group(0).spawn().expect("there is a shell");
        let description = describe(command);
        let child = match command.process_group(guard.id().cast_signed()).spawn() {
            Ok(child) => child,
            Err(error) => panic!("`{description}` did not start: {error}"),
        };
        Self { child, guard, description, lines: Arc::default(), readers: Vec::new() }
    }

    /// Starts a process and collects the lines of its standard output and error. The last ones are shown if the test
    /// fails.
    ///
    /// # Panics
    /// If it cannot be started.
    #[track_caller]
    pub fn watch(command: &mut Command) -> Self {
        let mut process = Self::start(command.stdout(Stdio::piped()).stderr(Stdio::piped()));
        let (stdout, stderr) = (process.take_stdout(), process.take_stderr());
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
    /// If the command had none.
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
    /// If the output ends without one, or after [`TIMEOUT`].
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

    /// Sends a signal to the process, but not to its children.
    pub fn signal(&self, number: Signal) {
        signal(self.id(), number);
    }

    /// Pauses the process (`SIGSTOP`). Its connections stay open.
    pub fn pause(&self) {
        pause(self.id());
    }

    /// Resumes the process (`SIGCONT`).
    pub fn resume(&self) {
        self.signal(Signal::CONT);
    }

    /// Asks the process to stop, like a service manager (`SIGTERM`), and waits for its end.
    #[track_caller]
    pub fn stop(&mut self) -> ExitStatus {
        if self.exit_status().is_none() {
            self.signal(Signal::TERM);
        }
        self.wait()
    }

    /// Kills the process with `kill -9` and waits for its end. Its children live until this value is dropped.
    pub fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Children may have process groups of their own.
        let children =
            if self.exit_status().is_none() { descendants(self.id()) } else { Vec::new() };
        let _ = kill_process_group(Pid::from_child(&self.guard), Signal::KILL);
        self.kill();
        for child in &children {
            signal(*child, Signal::KILL);
        }
        let _ = self.guard.wait();
        // Until they have ended, they hold their ports and write to their folders.
        poll(TIMEOUT, || children.iter().all(|child| !is_running(*child)).then_some(()));
        if thread::panicking() && !self.readers.is_empty() {
            eprintln!("---- {}\n{}", self.description, last_lines(&self.output()));
        }
    }
}

/// Sends a signal to a process, unless it has ended.
pub fn signal(process: u32, number: Signal) {
    let pid = Pid::from_raw(process.cast_signed()).expect("a process id is not zero");
    let _ = kill_process(pid, number);
}

/// Pauses a process, and waits until all its threads have stopped. On a busy machine the signal reaches one thread
/// first, and the others continue to respond for a while.
#[track_caller]
pub fn pause(process: u32) {
    signal(process, Signal::STOP);
    wait_until("the process is paused", || thread_states(process).all(|state| state == "T"));
}

/// Whether a process exists and has not ended. One that has ended stays in the process table until its parent reads
/// its status.
#[must_use]
pub fn is_running(process: u32) -> bool {
    thread_states(process).any(|state| state != "Z" && state != "X")
}

fn thread_states(process: u32) -> impl Iterator<Item = String> {
    let threads = numbered_entries(&format!("/proc/{process}/task"));
    threads.filter_map(move |thread| stat_field(&format!("{process}/task/{thread}"), 0))
}

/// The children of a process, their children, and so on.
fn descendants(process: u32) -> Vec<u32> {
    let with_parent = |child: u32| Some((child, stat_field(&child.to_string(), 1)?.parse().ok()?));
    let parents: Vec<(u32, u32)> = numbered_entries("/proc").filter_map(with_parent).collect();
    let mut found = Vec::new();
    let mut unvisited = vec![process];
    while let Some(next) = unvisited.pop() {
        let children =
            parents.iter().filter(|(_, parent)| *parent == next).map(|(child, _)| *child);
        found.extend(children.clone());
        unvisited.extend(children);
    }
    found
}

fn numbered_entries(folder: &str) -> impl Iterator<Item = u32> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// A field of `/proc/TASK/stat`, counted from the one after the name: the state is 0, the parent 1.
fn stat_field(task: &str, index: usize) -> Option<String> {
    let stat = fs::read_to_string(format!("/proc/{task}/stat")).ok()?;
    Some(stat.rsplit_once(") ")?.1.split(' ').nth(index)?.to_owned())
}

/// The command as a person would type it.
pub(crate) fn describe(command: &Command) -> String {
    let words: Vec<_> = [command.get_program()].into_iter().chain(command.get_args()).collect();
    let words: Vec<_> = words.iter().map(|word| word.to_string_lossy()).collect();
    words.join(" ").trim_start_matches("env --default-signal ").to_owned()
}

/// The end of a log, for the output of a failed test.
pub(crate) fn last_lines(log: &str) -> String {
    let lines: Vec<&str> = log.lines().collect();
    lines[lines.len().saturating_sub(LINES_SHOWN)..].join("\n")
}

/// A failed test does not invalidate the lines.
fn lock(lines: &Mutex<Lines>) -> MutexGuard<'_, Lines> {
    lines.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::{os::unix::process::ExitStatusExt, process::Command};

    use rustix::process::Signal;

    use super::{Process, command, is_running};
    use crate::{run, wait_until};

    /// Starts a shell script that prints the id of a child.
    fn start(script: &str) -> (Process, u32) {
        let process = Process::watch(command("sh").args(["-c", script]));
        let child = process.wait_for_line("").parse().expect("it prints a process id");
        (process, child)
    }

    #[test]
    fn a_child_with_a_session_of_its_own_ends_with_its_parent() {
        let (process, child) = start("setsid sh -c 'echo $$; exec tail -f /dev/null' & wait");
        assert!(is_running(child));
        drop(process);
        assert!(!is_running(child));
    }

    #[test]
    fn an_orphan_ends_when_the_test_dies() {
        let (mut process, orphan) = start("tail -f /dev/null & echo $!");
        assert!(process.wait().success() && is_running(orphan));
        // This is all that the guard notices of `kill -9`.
        drop(process.guard.stdin.take());
        wait_until("the orphan has ended", || !is_running(orphan));
    }

    #[test]
    fn ignored_signals_are_not_inherited() {
        let mut hang_up = command("sh");
        hang_up.args(["-c", "kill -HUP $$"]);
        let mut nohup = Command::new("nohup");
        nohup.arg(hang_up.get_program()).args(hang_up.get_args());
        assert_eq!(run(&mut nohup).status.signal(), Some(Signal::HUP.as_raw()));
    }

    #[test]
    #[should_panic(expected = "has printed no line with \"first\"")]
    fn each_line_is_found_once() {
        let process = Process::watch(command("echo").arg("first\nsecond"));
        assert_eq!(process.wait_for_line("sec"), "second");
        process.wait_for_line("first");
    }
}
