//! [`StopSignals`]: the signals that ask a command to stop. All of them mean the same, whoever sends them.
//!
//! ```text
//!   SIGINT    Ctrl-C in a terminal
//!   SIGTERM   kill, systemd, Docker, Kubernetes
//!   SIGHUP    the terminal was closed
//! ```
//! By default these signals end a process, unless it is PID 1 of a container: see [`stop_in_container`].

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

use std::{
    process,
    sync::{
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    thread,
};

#[cfg(unix)]
use self::unix::Signals;
#[cfg(windows)]
use self::windows::Signals;
use crate::exit::{CommandError, CommandResult, Exit};

/// True once a command handles the signals itself.
static IS_HANDLED: AtomicBool = AtomicBool::new(false);

/// A signal that asks to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopSignal {
    /// SIGINT.
    Interrupt,
    /// SIGTERM.
    Terminate,
    /// SIGHUP.
    HangUp,
}

impl StopSignal {
    /// The signal's display name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Interrupt => "Ctrl-C",
            Self::Terminate => "SIGTERM",
            Self::HangUp => "SIGHUP (the terminal was closed)",
        }
    }

    /// The exit code that a shell reports for a process that this signal has ended.
    pub const fn exit_code(self) -> i32 {
        match self {
            Self::HangUp => 128 + 1,
            Self::Interrupt => 128 + 2,
            Self::Terminate => 128 + 15,
        }
    }
}

/// Makes the stop signals end a command that does not handle them, if it is PID 1 of a container. The kernel would
/// otherwise discard them, so neither Ctrl-C nor `docker stop` could end `archipel learn`.
pub fn stop_in_container() {
    if process::id() != 1 {
        return;
    }
    let (subscribed, wait) = mpsc::channel::<()>();
    thread::spawn(|| {
        crate::block_on::<Exit>(async {
            let mut signals = StopSignals::subscribe()?;
            drop(subscribed);
            loop {
                let signal = signals.next().await;
                if !IS_HANDLED.load(Ordering::Relaxed) {
                    process::exit(signal.exit_code());
                }
            }
        })
    });
    // The command starts only once the thread is listening, so that a signal sent after its first output is not lost.
    let _ = wait.recv();
}

/// Receives the signals that ask to stop. While such a value exists, they do not end the process.
#[derive(Debug)]
pub struct StopSignals(Signals);

impl StopSignals {
    /// Begins to listen.
    pub fn listen() -> CommandResult<Self> {
        IS_HANDLED.store(true, Ordering::Relaxed);
        Self::subscribe()
    }

    fn subscribe() -> CommandResult<Self> {
        Signals::subscribe().map(Self).map_err(|error| {
            CommandError::new(Exit::InternalError, format!("Signals cannot be received: {error}."))
        })
    }

    /// Waits for the next signal.
    pub async fn next(&mut self) -> StopSignal {
        self.0.next().await
    }
}
