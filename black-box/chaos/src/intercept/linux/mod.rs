//! Intercepts system calls with seccomp_unotify(2), which needs no privileges and works for static programs.
//!
//! A filter applies to the thread that installs it, and to all processes that the thread starts. Each supervisor
//! therefore has two threads: one installs the filter and starts the node's programs, and the other handles their
//! calls.

mod addresses;
mod call;
mod datagrams;
mod filter;
mod obstacles;
mod router;
#[cfg(test)]
mod tests;

use std::{
    io,
    os::fd::{AsRawFd, OwnedFd},
    process::Command,
    sync::{Arc, mpsc},
    thread,
};

use process_runner::Process;
use rustix::event::{PollFd, PollFlags, poll};
use seccompy::SeccompNotif;

pub use self::obstacles::power_cut_obstacle;
pub(crate) use self::{
    call::{Call, Response},
    filter::Condition,
    obstacles::redirect_obstacle,
    router::Router,
};
use crate::disk::Disk;

struct StartRequest {
    command: Command,
    started: mpsc::Sender<io::Result<Process>>,
}

/// Intercepts both the network calls and the disk calls of a node, because Linux allows only one seccomp listener per
/// process.
pub(crate) struct Supervisor {
    requests: mpsc::Sender<StartRequest>,
}

impl Supervisor {
    pub(crate) fn new(
        node: usize,
        router: Option<Arc<Router>>,
        disk: Option<Arc<Disk>>,
    ) -> io::Result<Self> {
        let mut calls = disk.as_deref().map(Disk::calls).unwrap_or_default();
        if router.is_some() {
            calls.extend(router::CALLS);
        }

        let (requests, requested) = mpsc::channel::<StartRequest>();
        let (installed, listener) = mpsc::channel();
        thread::Builder::new().spawn(move || {
            let _ = installed.send(filter::install(&calls));
            for StartRequest { command, started } in requested {
                let _ = started.send(Process::start_command(command));
            }
        })?;
        let listener = Arc::new(listener.recv().map_err(io::Error::other)??);

        let handle = move |call: &Call| {
            if let Some(router) = &router
                && let Some(response) = router.handle(node, call)
            {
                return response;
            }
            match &disk {
                Some(disk) => disk.handle(call),
                None => Response::Continue,
            }
        };
        thread::Builder::new().spawn(move || receive_calls(&listener, handle))?;
        Ok(Self { requests })
    }

    /// Starts a program, and intercepts the calls of the program and its descendants.
    pub(crate) fn start(&self, command: Command) -> io::Result<Process> {
        let (started, process) = mpsc::channel();
        let _ = self.requests.send(StartRequest { command, started });
        process.recv().map_err(io::Error::other)?
    }
}

/// Handles intercepted calls until all threads that use the filter have exited.
fn receive_calls(listener: &Arc<OwnedFd>, handle: impl Fn(&Call) -> Response) {
    loop {
        let mut polled = [PollFd::new(listener, PollFlags::IN)];
        let _ = poll(&mut polled, None);
        if polled[0].revents().contains(PollFlags::HUP) {
            return;
        }
        if polled[0].revents().contains(PollFlags::IN)
            && let Ok(notification) = seccompy::receive_notification(listener.as_raw_fd())
        {
            let call = Call { listener: listener.as_raw_fd(), notification };
            let response = handle(&call);
            respond(listener, call.notification, response);
        }
    }
}

fn respond(listener: &Arc<OwnedFd>, notification: SeccompNotif, response: Response) {
    let response = match response {
        Response::Continue => seccompy::continue_syscall(notification),
        Response::Return(value) => seccompy::return_syscall(notification, value as i64),
        Response::Fail(code) => seccompy::fail_syscall(notification, code as u16),
        Response::Stall => return,
        Response::SucceedAfter(delay) => {
            // Sleep on another thread, so that the node's other calls are still handled.
            let listener = Arc::clone(listener);
            let _ = thread::Builder::new().spawn(move || {
                thread::sleep(delay);
                respond(&listener, notification, Response::Return(0));
            });
            return;
        }
    };
    let _ = seccompy::send_response(listener.as_raw_fd(), response);
}
