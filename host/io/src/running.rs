//! [`Running`]: a running host, its threads and how they end.

use std::{
    any::Any,
    io,
    net::SocketAddr,
    panic::{AssertUnwindSafe, catch_unwind},
    process,
    sync::{Arc, atomic::Ordering},
    thread::JoinHandle,
};

use kernel::{ClusterId, DiskId, FatalError, Node, PeerId};

use crate::{
    consensus_thread::{ConsensusThread, End},
    folder::{Folder, Layout},
    handle::Handle,
    identity::FolderIdentity,
    inbox::{Event, most_severe},
    last_inputs::FlightRecorder,
    shared::Shared,
    start::Hosted,
    threads,
};

/// A running host. Dropping this value does not stop the node; use [`Running::stop`].
#[derive(Debug)]
pub struct Running<N: Node> {
    shared: Arc<Shared<N>>,
    thread: JoinHandle<()>,
    identity: FolderIdentity,
    address: SocketAddr,
}

impl<N: Hosted> Running<N> {
    pub(crate) const fn new(
        shared: Arc<Shared<N>>,
        thread: JoinHandle<()>,
        identity: FolderIdentity,
        address: SocketAddr,
    ) -> Self {
        Self { shared, thread, identity, address }
    }

    /// A handle that sends requests to the node.
    #[must_use]
    pub fn handle(&self) -> Handle<N> {
        Handle::new(Arc::clone(&self.shared))
    }

    /// The node's id and its current incarnation.
    #[must_use]
    pub fn me(&self) -> PeerId {
        self.shared.me
    }

    /// The node's cluster.
    #[must_use]
    pub const fn cluster(&self) -> ClusterId {
        self.identity.cluster
    }

    /// The id of the data folder.
    #[must_use]
    pub const fn disk(&self) -> DiskId {
        self.identity.disk
    }

    /// The address on which the node listens for other nodes.
    #[must_use]
    pub const fn peer_address(&self) -> SocketAddr {
        self.address
    }

    /// Waits until the node has stopped and released its folder. Returns the error if there was one.
    #[must_use]
    pub fn join(self) -> Option<FatalError> {
        // The result is published even if the thread panicked at the very end.
        let _ = self.thread.join();
        let ended = self.shared.published.ended().borrow().clone();
        ended.flatten()
    }

    /// Stops the node cleanly and waits for that. Returns the error if there was one.
    #[must_use]
    pub fn stop(self) -> Option<FatalError> {
        self.handle().stop();
        self.join()
    }
}

/// The threads of a host. The consensus thread ends the others.
pub(crate) struct HostThreads<N: Node> {
    shared: Arc<Shared<N>>,
    threads: Vec<JoinHandle<()>>,
    /// Released last.
    folder: Folder,
}

impl<N: Hosted> HostThreads<N> {
    pub(crate) const fn new(shared: Arc<Shared<N>>, folder: Folder) -> Self {
        Self { shared, threads: Vec::new(), folder }
    }

    /// Starts a thread. If it panics, the node stops with an error.
    pub(crate) fn spawn(
        &mut self,
        name: &str,
        body: impl FnOnce() + Send + 'static,
    ) -> io::Result<()> {
        let shared = Arc::clone(&self.shared);
        let supervised = move || {
            if let Err(payload) = catch_unwind(AssertUnwindSafe(body)) {
                shared.inbox.push(Event::Fail(broken_invariant(&*payload)));
            }
        };
        self.threads.push(threads::spawn(name, Box::new(supervised))?);
        Ok(())
    }

    /// Starts the consensus thread, which ends all others when it ends.
    pub(crate) fn run_consensus(
        self,
        mut consensus: ConsensusThread<N>,
    ) -> io::Result<JoinHandle<()>> {
        let body = move || {
            let end = catch_unwind(AssertUnwindSafe(|| consensus.run()));
            let end = end.unwrap_or_else(|payload| End::Broken(broken_invariant(&*payload)));
            // From here on, the node must not send anything.
            let recorder = consensus.into_recorder();
            let ended = catch_unwind(AssertUnwindSafe(|| self.end(end, recorder.as_ref())));
            if ended.is_err() {
                // A node that cannot even stop would hang forever and look alive.
                process::abort();
            }
        };
        threads::spawn("consensus", Box::new(body))
    }

    fn end(self, end: End, recorder: Option<&FlightRecorder<N>>) {
        let Self { shared, threads, folder } = self;
        let is_broken = matches!(end, End::Broken(_));
        let mut error = match end {
            End::Stopped => None,
            End::Failed(error) | End::Broken(error) => Some(error),
        };
        if error.is_some() {
            shared.has_failed.store(true, Ordering::Release);
        }
        for (ticket, _) in shared.inbox.close().requests {
            shared.tickets.stopped(ticket);
        }
        // The log thread and the applier finish their work. The other threads end after them.
        shared.queues.log.close();
        shared.queues.applier.close();
        shared.queues.verify.close();
        shared.queues.resident.close();
        if error.is_some() {
            // After an error, threads may wait for one that has panicked.
            shared.queues.close();
        }
        for thread in threads.into_iter().rev() {
            // The thread itself has reported its panic.
            let _ = thread.join();
        }
        shared.queues.clear();
        shared.generations.clear();
        // A thread may have failed after the node was asked to stop, or while the tables were being closed.
        error = most_severe(error, shared.inbox.error());
        if let Some(error) = &error {
            shared.notices.send(&format!("Node {} stops: {error}.", shared.me.node));
            if is_broken && let (Some(recorder), Some(image)) = (recorder, N::IMAGE) {
                let written = recorder.copy().to_file(image, &error.to_string());
                shared.notices.send(&write_last_inputs(&shared.layout, shared.me, &written));
            }
        }
        drop(folder);
        shared.published.end(error);
        shared.tickets.end_all();
    }
}

/// Writes the last inputs to a file. Returns a notice that says where it is.
fn write_last_inputs(layout: &Layout, me: PeerId, file: &[u8]) -> String {
    let path = layout.last_inputs(me.incarnation.start_count());
    let file_path = path.display();
    match layout.replace(&path, file) {
        Ok(()) => {
            layout.remove_old_last_inputs();
            format!("Its last inputs were saved. `archipel replay {file_path}` repeats them.")
        }
        Err(error) => format!("Its last inputs cannot be saved to {file_path}: {error}."),
    }
}

/// Lowers the priority of a background thread, so that threads that serve requests run first.
pub fn lower_priority() {
    // Only Linux has a nice value for each thread.
    #[cfg(target_os = "linux")]
    {
        const NICE: i32 = 5;
        // Without permission the priority stays as it is, which does no harm.
        let _ = rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICE);
    }
}

pub(crate) fn broken_invariant(payload: &(dyn Any + Send)) -> FatalError {
    let text = payload.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| payload.downcast_ref::<&str>().copied());
    FatalError::StateMachine(format!(
        "an invariant of the node is broken: {}",
        text.unwrap_or("see the message above")
    ))
}
