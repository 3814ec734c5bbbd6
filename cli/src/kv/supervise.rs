//! `archipel kv supervise`: runs the command of `archipel kv lock`, so that it never runs without the lock.
//!
//! ```text
//!   kv lock ─────▶ kv supervise ─────▶ the command ─────▶ its child processes
//!   holds the      on TERMINATE, sends SIGTERM to all of them
//!   lock           on KILL, or when `kv lock` has died, kills all of them
//! ```
//! All processes stay in the shell's process group, so the command can use the terminal, and Ctrl-C reaches it. So
//! the supervisor cannot kill a process group, and keeps track of its descendants instead.

use std::{
    convert::Infallible,
    fs, io,
    os::unix::process::CommandExt,
    process::{self, ExitStatus},
};

use clap::Args;
use command::{
    exit::{CommandError, CommandResult, Exit},
    stop_signals::{StopSignal, StopSignals},
};
use rustix::{
    process::{Pid, Signal, getpgrp, getpid, kill_process},
    termios::tcgetpgrp,
};
use supervisor::{descendants::Descendants, parent};
use tokio::{
    process::{Child, Command},
    signal::unix::{SignalKind, signal},
};

use crate::queue::own_executable;

/// Tells the supervisor to send SIGTERM to the command.
const TERMINATE: Signal = Signal::USR1;
/// Tells the supervisor to kill the command.
const KILL: Signal = Signal::USR2;

/// Run a command for as long as the parent process lives.
#[derive(Args, Debug)]
pub(crate) struct SuperviseOptions {
    /// The process id of the parent.
    parent: u32,
    /// Replace this process with the command instead of supervising it.
    #[arg(long)]
    exec: bool,
    /// The command and its arguments, after two dashes.
    #[arg(last = true)]
    command: Vec<String>,
}

/// The supervisor's process, as seen by `archipel kv lock`.
#[derive(Debug)]
pub(super) struct Supervised {
    supervisor: Child,
    descendants: Descendants,
}

impl Supervised {
    /// Starts the command with these environment variables.
    pub(super) fn start(command: &[String], variables: [(&str, String); 2]) -> io::Result<Self> {
        if process_table::running().is_none() {
            eprintln!(
                "archipel: The processes of this machine cannot be listed. If the lock is lost, the command is \
                 killed, but not its child processes. On Linux, mount /proc."
            );
        }
        let descendants = Descendants::track()?;
        let supervisor = supervisor_command(false, command).envs(variables).spawn()?;
        Ok(Self { supervisor, descendants })
    }

    /// Waits until the command has exited, and returns its exit code as a shell would. A stop request to this process
    /// also reaches the command.
    pub(super) async fn wait(&mut self) -> io::Result<i32> {
        let mut signals = StopSignals::listen().map_err(|error| io::Error::other(error.message))?;
        let _ignored = signal(SignalKind::quit())?;
        loop {
            tokio::select! {
                status = self.supervisor.wait() => {
                    let status = status?;
                    if status.code().is_none() {
                        // Somebody has killed the supervisor, so this process has to kill the orphaned descendants.
                        self.descendants.kill(None);
                    }
                    return Ok(exit_code(status));
                }
                signal = signals.next() => {
                    // Signals from a terminal also reach the command directly, but signals from `kill` do not.
                    if signal == StopSignal::Terminate || !is_in_foreground() {
                        self.send(TERMINATE);
                    }
                }
                never = self.descendants.follow() => match never {},
            }
        }
    }

    /// Kills the command and everything that it has started.
    pub(super) async fn kill(&mut self) {
        self.send(KILL);
        let _ = self.supervisor.wait().await;
        self.descendants.kill(None);
    }

    fn send(&self, signal: Signal) {
        if let Some(supervisor) = self.supervisor.id().and_then(pid) {
            let _ = kill_process(supervisor, signal);
        }
    }
}

/// Runs the command, and exits with its exit code.
pub(super) async fn run(options: &SuperviseOptions) -> CommandResult {
    let Err(error) = if options.exec { exec(options) } else { supervise(options).await };
    let program = options.command.first().map_or("", String::as_str);
    Err(CommandError::usage(format!("The command {program:?} cannot be started: {error}.")))
}

/// Replaces this process with the command, which Linux kills if the supervisor dies.
fn exec(options: &SuperviseOptions) -> io::Result<Infallible> {
    parent::die_with(options.parent)?;
    let (program, args) = options.command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    Err(process::Command::new(program).args(args).exec())
}

async fn supervise(options: &SuperviseOptions) -> io::Result<Infallible> {
    let mut terminate = signal(SignalKind::user_defined1())?;
    let mut kill = signal(SignalKind::user_defined2())?;
    let _ignored = (ignore_terminal_signals()?, signal(SignalKind::terminate())?);
    let mut descendants = Descendants::track()?;
    parent::when_ended(options.parent, || {
        let _ = kill_process(getpid(), KILL);
    })?;
    let mut child = supervisor_command(true, &options.command).spawn()?;
    let status = async {
        let mut is_terminating = false;
        loop {
            tokio::select! {
                status = child.wait() => {
                    // After SIGTERM a shell may exit before its children do, so wait for them too.
                    if is_terminating {
                        descendants.wait().await;
                    }
                    return status;
                }
                _ = terminate.recv() => {
                    is_terminating = true;
                    descendants.signal(child.id(), Signal::TERM);
                }
                never = descendants.follow() => match never {},
            }
        }
    };
    let exit_code = tokio::select! {
        status = status => exit_code(status?),
        _ = kill.recv() => {
            descendants.kill(child.id());
            128 + Signal::KILL.as_raw()
        }
    };
    process::exit(exit_code)
}

/// The command line that runs this program as a supervisor, or as the process that becomes the command.
fn supervisor_command(exec: bool, command: &[String]) -> Command {
    let mut supervisor = Command::new(own_executable());
    supervisor.args(["kv", "supervise", &process::id().to_string()]);
    supervisor.args(exec.then_some("--exec")).arg("--").args(command);
    supervisor
}

/// True if the terminal sends its signals to this process and to its children.
fn is_in_foreground() -> bool {
    let foreground = fs::File::open("/dev/tty").and_then(|terminal| Ok(tcgetpgrp(terminal)?));
    foreground.is_ok_and(|group| group == getpgrp())
}

/// Ignores the terminal's signals. The command receives them too, and decides what to do.
fn ignore_terminal_signals() -> io::Result<[tokio::signal::unix::Signal; 3]> {
    let [interrupt, quit, hangup] =
        [SignalKind::interrupt(), SignalKind::quit(), SignalKind::hangup()].map(signal);
    Ok([interrupt?, quit?, hangup?])
}

/// The exit code as a shell reports it: 128 plus the signal if the process was killed.
fn exit_code(status: ExitStatus) -> i32 {
    use std::os::unix::process::ExitStatusExt;

    status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(Exit::InternalError as i32))
}

fn pid(id: u32) -> Option<Pid> {
    i32::try_from(id).ok().and_then(Pid::from_raw)
}
