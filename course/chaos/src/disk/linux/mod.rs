//! Observes a node's system calls with seccomp_unotify(2), which needs no privileges and works for static programs.
//!
//! A filter belongs to a thread, and to all processes that it starts. So each disk has two threads: one installs the
//! filter and starts the node's programs, and the other receives their calls.

mod calls;
mod filter;
mod rollback;
#[cfg(test)]
mod tests;
mod undo_log;

use std::{
    io,
    os::fd::{AsRawFd, OwnedFd},
    path::Path,
    process::Command,
    sync::{Arc, LazyLock, Mutex, MutexGuard, mpsc},
    thread,
    time::Instant,
};

use runner::Process;
use rustix::event::{PollFd, PollFlags, poll};

use self::{
    calls::Response,
    undo_log::{Exemption, UndoLog},
};
use super::PowerCut;

/// Why this system cannot simulate a power cut, if it cannot.
#[must_use]
pub fn power_cut_obstacle() -> Option<&'static str> {
    static IS_ALLOWED: LazyLock<bool> = LazyLock::new(|| {
        Path::new("/proc/self/fdinfo").exists() && Disk::new(Instant::now()).is_ok()
    });
    (!*IS_ALLOWED)
        .then_some("it needs Linux 5.19 or later, and permission to use seccomp's notifications")
}

/// It outlives the node's processes, as the page cache does: what a killed process has left unflushed can still be
/// lost.
pub(crate) struct Disk {
    log: Arc<Mutex<UndoLog>>,
    began: Instant,
    commands: mpsc::Sender<(Command, mpsc::Sender<io::Result<Process>>)>,
}

impl Disk {
    /// The times of flushes count from `began`.
    pub(crate) fn new(began: Instant) -> io::Result<Self> {
        let ((commands, requested), (installed, listener)) = (mpsc::channel(), mpsc::channel());
        let disk = Self { log: Arc::new(Mutex::new(UndoLog::default())), began, commands };
        thread::Builder::new().spawn(move || {
            let _ = installed.send(filter::install());
            for (command, started) in requested {
                let _ = started.send(Process::start_command(command));
            }
        })?;
        let (listener, log) = (listener.recv().map_err(io::Error::other)??, Arc::clone(&disk.log));
        thread::Builder::new().spawn(move || receive_calls(&listener, &log, began))?;
        Ok(disk)
    }

    /// Starts a program whose writes are observed, and those of its descendants.
    pub(crate) fn start(&self, command: Command) -> io::Result<Process> {
        let (started, process) = mpsc::channel();
        let _ = self.commands.send((command, started));
        process.recv().map_err(io::Error::other)?
    }

    /// No flush returns from now until the power cut, as on a slow disk.
    pub(crate) fn stall_flushes(&self) {
        lock(&self.log).is_stalled = true;
    }

    /// Undoes the unflushed writes in this folder. The node's processes must have ended.
    pub(crate) fn cut_power(&self, folder: &Path) -> io::Result<PowerCut> {
        let mut log = lock(&self.log);
        log.advance(self.began.elapsed());
        let cut = rollback::roll_back(folder, &log);
        log.reboot();
        cut
    }
}

fn lock(log: &Mutex<UndoLog>) -> MutexGuard<'_, UndoLog> {
    log.lock().expect("recording a call does not panic")
}

/// Returns when no thread has the filter any more.
fn receive_calls(listener: &OwnedFd, log: &Mutex<UndoLog>, began: Instant) {
    let descriptor = listener.as_raw_fd();
    loop {
        let mut polled = [PollFd::new(listener, PollFlags::IN)];
        let _ = poll(&mut polled, None);
        if polled[0].revents().contains(PollFlags::HUP) {
            return;
        }
        if !polled[0].revents().contains(PollFlags::IN) {
            continue;
        }
        let Ok(call) = seccompy::receive_notification(descriptor) else { continue };
        let mut log = lock(log);
        log.advance(began.elapsed());
        let response = calls::record(&call, &mut log).unwrap_or_else(|_| {
            // The call of a process that was killed meanwhile is never executed.
            if !matches!(seccompy::check_validity(descriptor, &call), Ok(false)) {
                log.exemption = Some(Exemption::Inaccessible);
            }
            Response::Continue
        });
        drop(log);
        let response = match response {
            Response::Continue => seccompy::continue_syscall(call),
            Response::Unsupported => seccompy::fail_syscall(call, libc::ENOSYS as u16),
            Response::Stall => continue,
        };
        let _ = seccompy::send_response(descriptor, response);
    }
}
