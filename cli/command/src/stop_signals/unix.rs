//! The signals of Linux and macOS.

use std::{
    fs, io,
    process::{Command, Stdio},
};

use tokio::signal::unix::{Signal, SignalKind, signal};

use super::StopSignal;

#[derive(Debug)]
pub(super) struct Signals {
    interrupt: Signal,
    terminate: Signal,
    /// `None` if the process was started with this signal ignored, as under `nohup`.
    hang_up: Option<Signal>,
}

impl Signals {
    pub(super) fn subscribe() -> io::Result<Self> {
        let hang_up = (!ignores_hang_up()).then(|| signal(SignalKind::hangup())).transpose()?;
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hang_up,
        })
    }

    pub(super) async fn next(&mut self) -> StopSignal {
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

/// True if this process ignores SIGHUP. The container image has `/proc` but no shell, and macOS has a shell but no
/// `/proc`.
fn ignores_hang_up() -> bool {
    match fs::read_to_string("/proc/self/status") {
        Ok(status) => is_hang_up_ignored(&status),
        Err(_) => survives_hang_up(&mut Command::new("/bin/sh")),
    }
}

/// Reads the mask of ignored signals in `/proc/self/status`. Its lowest bit is signal 1, SIGHUP.
fn is_hang_up_ignored(status: &str) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .is_some_and(|mask| mask & 1 == 1)
}

/// A child inherits the ignored signals, so a shell can test for that by sending itself SIGHUP.
fn survives_hang_up(shell: &mut Command) -> bool {
    shell
        .args(["-c", "kill -s HUP $$"])
        .stdin(Stdio::null())
        .output()
        .is_ok_and(|output| output.status.success())
}

#[cfg(test)]
mod tests {
    use super::{Command, ignores_hang_up, is_hang_up_ignored, survives_hang_up};

    #[test]
    fn a_process_under_nohup_ignores_sighup() {
        assert!(is_hang_up_ignored("Name:\tarchipel\nSigIgn:\t0000000000001001\nSigCgt:\t0\n"));
        assert!(!is_hang_up_ignored("Name:\tarchipel\nSigIgn:\t0000000000001000\nSigCgt:\t1\n"));
        assert!(!is_hang_up_ignored(""));
    }

    #[test]
    fn the_shell_probe_detects_whether_sighup_is_ignored() {
        assert!(survives_hang_up(Command::new("nohup").arg("/bin/sh")));
        assert_eq!(survives_hang_up(&mut Command::new("/bin/sh")), ignores_hang_up());
    }
}
