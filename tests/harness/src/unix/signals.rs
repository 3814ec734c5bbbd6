//! Sends signals, and makes sure that started programs do not ignore them.

use std::{
    process::{Command, ExitStatus},
    sync::OnceLock,
};

use rustix::process::{Pid, Signal, kill_process};

use super::{process_state::is_paused, without_starts};
use crate::{Process, wait_until};

const GNU_ENV: &[&str] = &["env", "--default-signal"];
/// A Perl command that resets ignored signals. The `env` of macOS cannot do that, and a shell cannot restore a signal
/// that was ignored when it started, but macOS comes with Perl.
const PERL: &[&str] = &[
    "env",
    // Perl would warn about a locale that is not installed.
    "PERL_BADLANG=0",
    "/usr/bin/perl",
    "-e",
    "$SIG{$_} = 'DEFAULT' for qw(HUP INT QUIT PIPE TERM TSTP); exec 'env', @ARGV or die $!",
];

/// A command prefix that resets ignored signals to their default action. The process id stays the same.
pub(crate) fn launcher() -> &'static [&'static str] {
    static LAUNCHER: OnceLock<&[&str]> = OnceLock::new();
    LAUNCHER.get_or_init(|| {
        let trial = without_starts(|| Command::new(GNU_ENV[0]).args(&GNU_ENV[1..]).output());
        if trial.is_ok_and(|output| output.status.success()) { GNU_ENV } else { PERL }
    })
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
    wait_until("the process is paused", || is_paused(process));
}

impl Process {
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
}

#[cfg(test)]
mod tests {
    use std::{os::unix::process::ExitStatusExt, process::Command};

    use super::{PERL, Signal, launcher};
    use crate::run;

    fn restores_hang_up(launcher: &[&str]) -> bool {
        let mut shell = Command::new("sh");
        shell.args(["-c", "trap '' HUP; exec \"$@\"", "sh"]).args(launcher);
        let ended = run(shell.args(["sh", "-c", "kill -HUP $$"]).env("LC_PAPER", "xx_XX"));
        assert_eq!(ended.stderr, "");
        ended.status.signal() == Some(Signal::HUP.as_raw())
    }

    #[test]
    fn ignored_signals_are_not_inherited() {
        assert!(restores_hang_up(launcher()) && !restores_hang_up(&[]));
    }

    #[test]
    #[ignore = "needs Perl: `cargo xtask ci --only models` runs it"]
    fn perl_restores_ignored_signals() {
        assert!(restores_hang_up(PERL));
    }
}
