//! [`StopSignals`]: the signals that ask a command to stop. All of them mean the same, whoever sends them.
//!
//! ```text
//!   SIGINT    Ctrl-C in a terminal
//!   SIGTERM   kill, systemd, Docker, Kubernetes
//!   SIGHUP    the terminal was closed
//! ```
//! By default they end a process, unless it is the first one of a container: see [`stop_in_container`].

use std::{
    fs, process,
    sync::{
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    thread,
};

use tokio::signal::unix::{Signal, SignalKind, signal};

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
    /// Its name for people.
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

/// Lets the signals end a command that does not handle them, if it is the first process of a container. The system
/// would discard them: neither Ctrl-C nor `docker stop` could end `archipel learn`.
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
    // The command begins when the thread listens, so that a signal after its first output is not lost.
    let _ = wait.recv();
}

/// Receives the signals that ask to stop. While such a value exists, they do not end the process.
#[derive(Debug)]
pub struct StopSignals {
    interrupt: Signal,
    terminate: Signal,
    /// `None` if the process was started to ignore this signal, as `nohup` does.
    hang_up: Option<Signal>,
}

impl StopSignals {
    /// Begins to listen.
    pub fn listen() -> CommandResult<Self> {
        IS_HANDLED.store(true, Ordering::Relaxed);
        Self::subscribe()
    }

    fn subscribe() -> CommandResult<Self> {
        let listen = |kind| {
            signal(kind).map_err(|error| {
                let message = format!("Signals cannot be received: {error}.");
                CommandError::new(Exit::InternalError, message)
            })
        };
        let hang_up = (!ignores_hang_up()).then(|| listen(SignalKind::hangup())).transpose()?;
        Ok(Self {
            interrupt: listen(SignalKind::interrupt())?,
            terminate: listen(SignalKind::terminate())?,
            hang_up,
        })
    }

    /// Waits for the next signal.
    pub async fn next(&mut self) -> StopSignal {
        let hang_up = async {
            match &mut self.hang_up {
                Some(hang_up) => hang_up.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            _ = self.interrupt.recv() => StopSignal::Interrupt,
            _ = self.terminate.recv() => StopSignal::Terminate,
            _ = hang_up => StopSignal::HangUp,
        }
    }
}

/// True if this process ignores SIGHUP.
fn ignores_hang_up() -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    is_hang_up_ignored(&status)
}

/// Reads the mask of ignored signals in `/proc/self/status`. Its lowest bit is signal 1, SIGHUP.
fn is_hang_up_ignored(status: &str) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .is_some_and(|mask| mask & 1 == 1)
}

#[cfg(test)]
mod tests {
    use super::is_hang_up_ignored;

    #[test]
    fn a_process_under_nohup_ignores_the_end_of_its_terminal() {
        assert!(is_hang_up_ignored("Name:\tarchipel\nSigIgn:\t0000000000001001\nSigCgt:\t0\n"));
        assert!(!is_hang_up_ignored("Name:\tarchipel\nSigIgn:\t0000000000001000\nSigCgt:\t1\n"));
        assert!(!is_hang_up_ignored(""));
    }
}
