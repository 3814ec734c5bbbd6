//! Runs the command that processes a task.

use std::{
    io::ErrorKind,
    os::unix::process::ExitStatusExt,
    process::{ExitStatus, Stdio},
};

use client::Task;
use command::exit::{CommandError, CommandResult};
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWriteExt},
    process::{Child, Command},
};

use super::guard;
use crate::queue::display::as_json;

/// The maximum output of a command, in bytes: the maximum size of a result, less its quotes.
const RESULT_BYTES_MAX: usize = 1 << 19;

/// How much of standard error is kept for the error message, in bytes.
const ERROR_BYTES_MAX: usize = 8 << 10;

/// How a command ended.
#[derive(Debug)]
pub(super) enum TaskOutcome {
    /// It succeeded with this result in JSON.
    Completed(String),
    /// It failed for this reason.
    Failed(String),
    /// The command was ended by a stop signal. The text is used as the failure reason unless the worker is being
    /// stopped too.
    Stopped(String),
}

/// A running command.
#[derive(Debug)]
pub(super) struct RunningCommand {
    child: Child,
    payload: Vec<u8>,
}

impl RunningCommand {
    /// Starts `command` for a task. If the task cannot be passed to any command, only this attempt fails, and the
    /// worker goes on with other tasks.
    pub(super) fn start(command: &str, task: &Task) -> CommandResult<Result<Self, TaskOutcome>> {
        let started = Command::new(guard::own_executable())
            .args(guard::args(command))
            .env("ARCHIPEL_TASK_ID", &task.id)
            .env("ARCHIPEL_TASK_TYPE", task.kind.as_deref().unwrap_or_default())
            .env("ARCHIPEL_TASK_QUEUE", &task.queue)
            .env("ARCHIPEL_TASK_RETRIES", task.retries.to_string())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            // The command gets its own process group, so that Ctrl-C reaches only the worker, which lets its commands
            // finish.
            .process_group(0)
            .spawn();
        match started {
            Ok(child) => Ok(Ok(Self { child, payload: task.payload_bytes() })),
            // The task's fields are passed in environment variables, which cannot contain zero bytes and have a length
            // limit.
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::InvalidInput | ErrorKind::ArgumentListTooLong
                ) =>
            {
                let message = "The task's type or queue cannot be passed to a command";
                Ok(Err(TaskOutcome::Failed(format!("{message}: {error}."))))
            }
            Err(error) => Err(CommandError::usage(format!("sh cannot be started: {error}."))),
        }
    }

    /// Writes the payload to standard input and waits until the command has ended.
    pub(super) async fn wait(&mut self) -> TaskOutcome {
        let mut stdin = self.child.stdin.take();
        let payload = std::mem::take(&mut self.payload);
        let stdout = self.child.stdout.take();
        let stderr = self.child.stderr.take();
        let feed = async move {
            if let Some(stdin) = &mut stdin {
                // A command may ignore its standard input.
                let _ = stdin.write_all(&payload).await;
            }
            drop(stdin);
        };
        let ((), output, errors, status) = tokio::join!(
            feed,
            read_output(stdout, RESULT_BYTES_MAX + 1),
            read_output(stderr, usize::MAX),
            self.child.wait(),
        );
        match status {
            Ok(status) if status.success() && output.len() > RESULT_BYTES_MAX => {
                TaskOutcome::Failed(format!(
                    "The output is larger than {RESULT_BYTES_MAX} bytes, the maximum for a result."
                ))
            }
            Ok(status) if status.success() => TaskOutcome::Completed(result(&output)),
            Ok(status) if is_stopped(status) => {
                TaskOutcome::Stopped(failure_reason(status, &errors))
            }
            Ok(status) => TaskOutcome::Failed(failure_reason(status, &errors)),
            Err(error) => {
                TaskOutcome::Failed(format!("The command's exit code is unknown: {error}."))
            }
        }
    }

    /// Kills the command with everything that it has started.
    pub(super) async fn kill(&mut self) {
        let group = self.child.id().and_then(|id| i32::try_from(id).ok()).and_then(Pid::from_raw);
        if let Some(group) = group {
            let _ = kill_process_group(group, Signal::KILL);
        }
        let _ = self.child.wait().await;
    }
}

/// Reads a pipe to its end, so that the command does not block, and keeps at most `bytes_max` bytes.
async fn read_output(pipe: Option<impl AsyncRead + Unpin>, bytes_max: usize) -> Vec<u8> {
    let mut output = Vec::new();
    let mut buffer = vec![0; 16 << 10];
    let Some(mut pipe) = pipe else {
        return output;
    };
    while let Ok(count @ 1..) = pipe.read(&mut buffer).await {
        output.extend_from_slice(&buffer[..count.min(bytes_max - output.len())]);
        // For standard error, keep the end: its last lines usually say why the command failed.
        if bytes_max == usize::MAX && output.len() > 2 * ERROR_BYTES_MAX {
            output.drain(..output.len() - ERROR_BYTES_MAX);
        }
    }
    output
}

/// The output as JSON, without its trailing newline; null if there was no output.
fn result(output: &[u8]) -> String {
    let text = String::from_utf8_lossy(output);
    let text = text.trim_end();
    if text.is_empty() {
        return Value::Null.to_string();
    }
    as_json(text)
}

/// True if a command was ended by a stop signal. If the signal ended a shell's last command, the shell reports an exit
/// code above 128.
fn is_stopped(status: ExitStatus) -> bool {
    let signal = status.signal().or_else(|| status.code()?.checked_sub(128));
    [Signal::HUP, Signal::INT, Signal::TERM].iter().any(|stop| signal == Some(stop.as_raw()))
}

fn failure_reason(status: ExitStatus, errors: &[u8]) -> String {
    let status_text = match (status.code(), status.signal()) {
        (Some(code), _) => format!("exit code {code}"),
        (None, Some(signal)) => format!("signal {signal}"),
        (None, None) => "unknown reason".to_owned(),
    };
    let errors = String::from_utf8_lossy(&errors[errors.len().saturating_sub(ERROR_BYTES_MAX)..]);
    match errors.trim_end() {
        "" => status_text,
        errors => format!("{status_text}: {errors}"),
    }
}

#[cfg(test)]
mod tests {
    use std::{os::unix::process::ExitStatusExt, process::ExitStatus};

    use super::{is_stopped, result};

    #[test]
    fn a_stopped_command_is_recognised_by_its_signal() {
        let with_code = |code: i32| ExitStatus::from_raw(code << 8);
        assert!(is_stopped(ExitStatus::from_raw(15)) && is_stopped(with_code(128 + 15)));
        for other in [with_code(0), with_code(1), with_code(15), with_code(128 + 9)] {
            assert!(!is_stopped(other), "{other}");
        }
    }

    #[test]
    fn command_output_becomes_a_json_result_or_else_a_string() {
        assert_eq!(result(b"{\"sent\": 1.10}\n"), "{\"sent\": 1.10}");
        assert_eq!(result(b"hello world\n"), "\"hello world\"");
        assert_eq!(result(b"\n"), "null");
        assert_eq!(result(b"7"), "7");
    }
}
