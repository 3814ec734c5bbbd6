//! `archipel queue guard`: runs the command of a task for a worker. If the worker is killed, the guard kills the
//! command and its children, because another worker gets the task.
//!
//! systemd sends SIGTERM to the guard and the command too when it stops a worker. The guard then waits until the
//! command has ended.

use std::{
    io,
    path::PathBuf,
    process::{Command, ExitStatus, exit},
};

use clap::Args;
use command::{
    exit::{CommandError, CommandResult, Exit},
    stop_signals::StopSignals,
};
use rustix::process::{Signal, getpgrp, kill_process_group};
use supervisor::{own_path, parent};

/// Run a command for as long as the parent process lives.
#[derive(Args, Debug)]
pub(crate) struct GuardOptions {
    /// The process id of the worker.
    worker: u32,
    /// The command for sh.
    command: String,
}

/// The path of this program, which on Linux works even after the file has been replaced by another version.
pub(crate) fn own_executable() -> PathBuf {
    let itself = PathBuf::from("/proc/self/exe");
    if itself.exists() { itself } else { own_path() }
}

/// The arguments that start a guard for `command`.
pub(super) fn args(command: &str) -> [String; 4] {
    let worker = std::process::id().to_string();
    ["queue", "guard", &worker, command].map(str::to_owned)
}

/// Runs the command, and exits with the same status.
pub(in crate::queue) fn run(options: &GuardOptions) -> CommandResult {
    let _signals = StopSignals::listen()?;
    match run_guarded(options) {
        Ok(status) => exit_like(status),
        Err(error) => Err(CommandError::usage(format!("sh cannot be started: {error}."))),
    }
}

fn run_guarded(options: &GuardOptions) -> io::Result<ExitStatus> {
    // This also kills the guard itself, which is in the same process group.
    parent::when_ended(options.worker, || {
        let _ = kill_process_group(getpgrp(), Signal::KILL);
    })?;
    Command::new("sh").args(["-c", &options.command]).status()
}

fn exit_like(status: ExitStatus) -> CommandResult {
    use std::os::unix::process::{CommandExt, ExitStatusExt};

    if let Some(signal) = status.signal() {
        // Re-raises the signal in a shell that replaces this process, because this process itself survives some
        // signals.
        let _ = Command::new("sh").args(["-c", &format!("kill -{signal} $$")]).exec();
    }
    exit(status.code().unwrap_or(Exit::InternalError as i32));
}
