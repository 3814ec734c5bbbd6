//! Notices when the parent of this process ends, even by SIGKILL.

use std::{io, os::unix::process::parent_id, thread, time::Duration};

/// How often to poll the parent's id on systems that provide no notification.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Calls `action` on another thread when the process `parent` has ended.
///
/// # Errors
/// If that is not the parent any more.
pub fn when_ended(parent: u32, action: impl FnOnce() + Send + 'static) -> io::Result<()> {
    check(parent)?;
    let watch = move || {
        #[cfg(target_os = "linux")]
        wait_for_notice(parent);
        while parent_id() == parent {
            thread::sleep(POLL_INTERVAL);
        }
        action();
    };
    thread::Builder::new().name("parent".to_owned()).spawn(watch).map(drop)
}

/// Asks Linux to kill this process when `parent` exits, even after an `exec`.
///
/// # Errors
/// If that is not the parent any more.
pub fn die_with(parent: u32) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?;
    check(parent)
}

fn check(parent: u32) -> io::Result<()> {
    if parent_id() == parent {
        Ok(())
    } else {
        Err(io::Error::other("the parent process has ended"))
    }
}

/// Waits until the parent has ended, without polling. Returns earlier if the system cannot do that.
#[cfg(target_os = "linux")]
fn wait_for_notice(parent: u32) {
    use rustix::{
        event::{PollFd, PollFlags, poll},
        io::retry_on_intr,
        process::{PidfdFlags, getppid, pidfd_open},
    };

    let process = getppid().and_then(|id| pidfd_open(id, PidfdFlags::empty()).ok());
    // Check the parent's id again: if the parent has exited in the meantime, `process` refers to a different process.
    if let Some(process) = process
        && parent_id() == parent
    {
        let _ = retry_on_intr(|| poll(&mut [PollFd::new(&process, PollFlags::IN)], None));
    }
}
