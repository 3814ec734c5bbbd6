//! [`Group`]: a process group that ends with its test.
//!
//! ```text
//! test ══ pipe ══▶ guard ┐
//!   └───▶ process        ├ one process group
//!           └─▶ children ┘
//! ```
//! The guard kills its group when the pipe closes, which also happens when the test's own process dies of Ctrl-C or
//! `kill -9`.

use std::{
    io,
    os::unix::process::CommandExt,
    process::{Child, Command, Stdio},
    sync::Mutex,
};

use rustix::process::{Pid, Signal, kill_process_group};

use super::{is_running, process_state::descendants, signal};
use crate::wait::{TIMEOUT, poll_until};

/// The guard's shell script. It ignores the signals that a process may send to its own group.
const GUARD: &str = "trap '' HUP INT QUIT TERM; read -r _; kill -KILL 0";

/// A process and all its descendants.
#[derive(Debug)]
pub(crate) struct Group {
    guard: Child,
}

impl Group {
    pub(crate) fn start(command: &mut Command) -> io::Result<(Self, Child)> {
        let mut guard = Command::new("sh");
        guard.args(["-c", GUARD]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        without_starts(|| {
            let guard = guard.process_group(0).spawn()?;
            let child = command.process_group(guard.id().cast_signed()).spawn()?;
            Ok((Self { guard }, child))
        })
    }

    /// Kills the started process and all its descendants, and waits for them to exit.
    pub(crate) fn kill(&mut self, first: &mut Child) {
        // Children may have process groups of their own.
        let children =
            if matches!(first.try_wait(), Ok(None)) { descendants(first.id()) } else { Vec::new() };
        let _ = kill_process_group(Pid::from_child(&self.guard), Signal::KILL);
        let _ = first.kill();
        let _ = first.wait();
        for child in &children {
            signal(*child, Signal::KILL);
        }
        let _ = self.guard.wait();
        // The wait is needed because the children hold their ports and write to their folders until they have exited.
        poll_until(TIMEOUT, || children.iter().all(|child| !is_running(*child)));
    }
}

/// Creates pipes or sockets while no other thread starts a process. macOS needs a second call to mark them as
/// close-on-exec, and a process that starts in between would keep them open.
pub(crate) fn without_starts<T>(create: impl FnOnce() -> T) -> T {
    static STARTS: Mutex<()> = Mutex::new(());
    let _lock = cfg!(target_os = "macos").then(|| STARTS.lock());
    create()
}

#[cfg(test)]
mod tests {
    use crate::{Process, command, is_running, wait_until};

    /// Starts a shell script that prints the id of a child.
    fn start(script: &str) -> (Process, u32) {
        let process = Process::watch(command("sh").args(["-c", script]));
        let child = process.wait_for_line("").parse().expect("it prints a process id");
        (process, child)
    }

    #[test]
    fn a_child_with_a_session_of_its_own_ends_with_its_parent() {
        let code = "import os, signal; os.setsid(); print(os.getpid()); signal.pause()";
        let (process, child) = start(&format!("python3 -u -c '{code}' & wait"));
        assert!(is_running(child));
        drop(process);
        assert!(!is_running(child));
    }

    #[test]
    fn an_orphan_ends_when_the_test_dies() {
        let (mut process, orphan) = start("tail -f /dev/null & echo $!");
        assert!(process.wait().success() && is_running(orphan));
        // Simulates `kill -9` of the test, which the guard sees only as a closed pipe.
        drop(process.group.guard.stdin.take());
        wait_until("the orphan has ended", || !is_running(orphan));
    }
}
