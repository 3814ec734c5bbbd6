//! Runs commands to their end and returns their output.

use std::{
    io::{Read, Write},
    process::{Command, ExitStatus, Stdio},
    thread::{self, JoinHandle},
    time::Duration,
};

use crate::{
    process::{Process, describe},
    wait::{TIMEOUT, poll, poll_until},
};

/// The exit status and output of a command.
#[derive(Debug)]
pub struct CommandResult {
    /// How it ended.
    pub status: ExitStatus,
    /// The exit code; nothing if a signal ended the process.
    pub code: Option<i32>,
    /// Its standard output.
    pub stdout: String,
    /// Its standard error.
    pub stderr: String,
}

/// Runs a command that should end by itself. Whatever it leaves running is killed.
///
/// # Panics
/// After [`TIMEOUT`].
#[track_caller]
pub fn run(command: &mut Command) -> CommandResult {
    run_to_end(TIMEOUT, command, None)
}

/// Like [`run`], with these bytes as standard input.
#[track_caller]
pub fn run_with_input(command: &mut Command, input: impl Into<Vec<u8>>) -> CommandResult {
    run_to_end(TIMEOUT, command.stdin(Stdio::piped()), Some(input.into()))
}

/// Like [`run`], for a command that takes long even on an idle machine.
#[track_caller]
pub fn run_within(timeout: Duration, command: &mut Command) -> CommandResult {
    run_to_end(timeout, command, None)
}

#[track_caller]
fn run_to_end(timeout: Duration, command: &mut Command, input: Option<Vec<u8>>) -> CommandResult {
    let mut process = Process::start(command.stdout(Stdio::piped()).stderr(Stdio::piped()));
    if let Some(input) = input {
        let mut stdin = process.take_stdin();
        // The command may exit without reading all of its input.
        thread::spawn(move || drop(stdin.write_all(&input)));
    }
    let readers = [collect(process.take_stdout()), collect(process.take_stderr())];
    let status = poll(timeout, || process.exit_status());
    drop(process);
    // A child that has left the process group may still hold the pipes open.
    let has_ended = poll_until(TIMEOUT, || readers.iter().all(JoinHandle::is_finished));
    assert!(has_ended, "`{}` has left a process behind", describe(command));
    let [stdout, stderr] = readers.map(|reader| reader.join().expect("reading does not panic"));
    let Some(status) = status else {
        panic!("`{}` has not ended within {timeout:?}:\n{stdout}\n{stderr}", describe(command));
    };
    CommandResult { status, code: status.code(), stdout, stderr }
}

fn collect(mut pipe: impl Read + Send + 'static) -> JoinHandle<String> {
    thread::spawn(move || {
        let mut bytes = Vec::new();
        let _ = pipe.read_to_end(&mut bytes);
        String::from_utf8_lossy(&bytes).into_owned()
    })
}

impl CommandResult {
    /// Returns the standard output of a command that must have succeeded.
    ///
    /// # Panics
    /// If it has failed.
    #[track_caller]
    pub fn success(self) -> String {
        assert!(self.status.success(), "{}\n{}\n{}", self.status, self.stdout, self.stderr);
        self.stdout
    }

    /// Checks the exit code, and that standard error contains this text and ends with a complete sentence.
    ///
    /// # Panics
    /// If any of these checks fails.
    #[track_caller]
    pub fn expect(&self, code: i32, text: &str) {
        assert_eq!(self.code, Some(code), "{self:?}");
        let sentence = self.stderr.lines().rfind(|line| !line.is_empty()).unwrap_or_default();
        let whole = self.stderr.replace('\n', " ");
        assert!(whole.contains(text), "{text:?} is not in {:?}", self.stderr);
        assert!(sentence.ends_with(['.', ';', ')']), "{sentence:?} is no sentence");
    }
}
