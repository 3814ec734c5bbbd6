//! How a command ends: with an exit code for scripts and, after an error, a message for people.

use std::{
    fmt,
    io::{self, Write},
    panic,
    process::{self, ExitCode},
};

use client::Error;

use crate::table::escape_line;

/// Begins the message that a failed command prints to standard error. `archipel up` and `archipel lab up` use it to
/// find that message in the output of a node.
pub const ERROR_PREFIX: &str = "archipel: ";

/// The table of exit codes in `archipel --help`.
pub const TABLE: &str = "\
Exit codes:
  0  success
  1  the key or task does not exist or is not as expected, tasks have failed,
     or a lab, a server or a history has failed its check
  2  the command, configuration or data folder is wrong; nothing was done
  3  not done: no node responded, or there is no majority; try again
  4  unknown: a write or a fault may or may not have happened, or the check of
     a lab, a server or a history could not decide
  5  not done: the cluster refused the request
  6  the data of this node is damaged; other nodes still hold a copy
  7  `archipel doctor` found a problem, but the cluster serves clients
  10 the simulator found a broken guarantee or a failed assertion
  11 the simulator found a cluster that makes no progress
  12 the simulator itself is wrong, or a run did not end
  70 a node stopped itself, because continuing could have broken a guarantee
  74 the output could not be written; the request itself may have succeeded
  75 a node could not start for a temporary reason: a full disk, a port or
     data folder in use, or an address that this machine does not have yet";

/// The exit code of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// Success.
    Success = 0,
    /// A key or task does not exist or is not as expected, or tasks have failed.
    Missing = 1,
    /// The command line, the configuration or the data folder is wrong.
    Usage = 2,
    /// Nothing was done, but a retry may succeed.
    Unavailable = 3,
    /// The outcome of a write is unknown, or a check could not decide.
    Unknown = 4,
    /// The cluster refused the request. The same request will be refused again.
    Refused = 5,
    /// The data of this node is damaged. The other nodes still have it.
    Damaged = 6,
    /// `archipel doctor` found a problem.
    ProblemsFound = 7,
    /// The simulator found a broken guarantee or a failed assertion (safety).
    SafetyViolation = 10,
    /// The simulator found a cluster that makes no progress (liveness).
    LivenessViolation = 11,
    /// The simulator itself is wrong, or a run did not end.
    SimulatorError = 12,
    /// A node stopped itself after a fatal error, or something else failed that should not.
    InternalError = 70,
    /// Standard output could not be written.
    OutputError = 74,
    /// The node could not start now, but may start later.
    TemporaryFailure = 75,
}

impl Exit {
    /// A program has broken a rule in a scene or a run of the lab. The exit code is the same as for [`Self::Missing`].
    pub const CHECK_FAILED: Self = Self::Missing;
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// The system's codes for a pipe without a reader: `ERROR_BROKEN_PIPE` and `ERROR_NO_DATA`, or `EPIPE`.
const CLOSED_PIPE_ERRORS: &[i32] = if cfg!(windows) { &[109, 232] } else { &[32] };

/// Exits quietly when the reader of standard output has closed the pipe, as in `archipel kv list | head`. If standard
/// output fails for another reason, prints an error and exits. Without this hook, `println!` would panic.
pub fn handle_closed_stdout() {
    let default_hook = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        // While the host reads damaged files, it catches panics and turns them into errors, so nothing is printed here.
        if host_io::catches_panics() {
            return;
        }
        let message = info.payload_as_str().unwrap_or_default();
        if let Some(reason) = message.strip_prefix("failed printing to stdout: ") {
            if CLOSED_PIPE_ERRORS.iter().any(|code| reason.ends_with(&format!("(os error {code})")))
            {
                process::exit(Exit::Success as i32);
            }
            let _ =
                writeln!(io::stderr(), "{ERROR_PREFIX}The output could not be written: {reason}.");
            process::exit(Exit::OutputError as i32);
        }
        default_hook(info);
    }));
}

/// Why a command failed.
#[derive(Debug)]
pub struct CommandError {
    /// The exit code of the process.
    pub exit: Exit,
    /// What is wrong and what to do next, in whole sentences.
    pub message: String,
}

impl CommandError {
    /// An error with this exit code and message.
    pub fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self { exit, message: message.into() }
    }

    /// An error of the operating system, which is permanent or temporary.
    pub fn from_io_error(error: &io::Error, message: impl Into<String>) -> Self {
        Self::new(
            if host_io::is_transient(error) { Exit::TemporaryFailure } else { Exit::Usage },
            message,
        )
    }

    /// The command line, the configuration or a folder is wrong.
    pub fn usage(message: impl Into<String>) -> Self {
        Self::new(Exit::Usage, message)
    }
}

/// Chooses the exit code for an error of the client library, and adds advice.
impl From<Error> for CommandError {
    fn from(error: Error) -> Self {
        let exit = match &error {
            Error::Invalid(_) => Exit::Usage,
            Error::Unknown(_) => Exit::Unknown,
            Error::KeyReused(_) => Exit::Refused,
            Error::Refused { status, code, .. } => match status {
                404 if code == "no_such_route" => {
                    let message = format!(
                        "{} This cluster runs a different system, or an older version: `archipel kv` is for the \
                         key/value store, `archipel queue` for the work queue, `archipel chat` for the chat.",
                        escape_line(&error.to_string())
                    );
                    return Self::usage(message);
                }
                404 => Exit::Missing,
                409 if code == "mismatch" => Exit::Missing,
                400 | 405 | 413 => Exit::Usage,
                429 | 503 => Exit::Unavailable,
                504 => Exit::Unknown,
                500 => Exit::InternalError,
                _ => Exit::Refused,
            },
            _ => {
                let advice = if error.is_unreachable() {
                    "Start a cluster with `archipel up`, or give the addresses of its nodes with --cluster."
                } else {
                    "Run `archipel doctor` to find the cause."
                };
                let message = format!("{} {advice}", escape_line(&error.to_string()));
                return Self::new(Exit::Unavailable, message);
            }
        };
        // A node's message may have several sentences, but they are printed in one line.
        Self::new(exit, escape_line(&error.to_string()))
    }
}

impl fmt::Display for CommandError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

/// The result of a command.
pub type CommandResult<T = Exit> = Result<T, CommandError>;
