//! [`BlockingTasks`]: work of the transport that could block, such as DNS lookups and writing the file `peers`.

use std::{net::ToSocketAddrs, sync::Arc};

use kernel::Node;

use crate::{
    disk_files, inbox::Event, mailbox::Mailbox, shared::Shared, start::Hosted, threads,
    transport::BlockingTask,
};

/// Runs blocking tasks on a dedicated thread. The thread starts with the first task, because it is not needed if all
/// addresses are numeric and all peers are known.
pub(crate) struct BlockingTasks<N: Node> {
    shared: Arc<Shared<N>>,
    work: Arc<Mailbox<BlockingTask>>,
    is_running: bool,
}

impl<N: Hosted> BlockingTasks<N> {
    pub(crate) fn new(shared: Arc<Shared<N>>) -> Self {
        Self { shared, work: Arc::default(), is_running: false }
    }

    pub(crate) fn run(&mut self, task: BlockingTask) {
        self.work.push(task);
        if self.is_running {
            return;
        }
        let work = Arc::clone(&self.work);
        let shared = Arc::clone(&self.shared);
        let body = move || {
            let mut tasks = Vec::new();
            while work.take(&mut tasks) {
                for task in tasks.drain(..) {
                    execute(task, &shared);
                }
            }
        };
        // If the thread cannot be started, the next task tries again. Only a connection is delayed.
        self.is_running = threads::spawn("blocking", Box::new(body)).is_ok();
    }
}

impl<N: Node> Drop for BlockingTasks<N> {
    fn drop(&mut self) {
        self.work.close();
    }
}

fn execute<N: Node>(task: BlockingTask, shared: &Shared<N>) {
    match task {
        BlockingTask::Resolve { node, address } => {
            let addresses = address.to_socket_addrs().map(Iterator::collect).unwrap_or_default();
            shared.inbox.push(Event::Resolved { node, addresses });
        }
        BlockingTask::StoreDisks { file, text } => {
            if let Err(error) = disk_files::write(&shared.layout, file, &text) {
                shared.notices.send(&format!(
                    "Cannot write the file `{file}`: {error}. When this node stops, it forgets what it has learned \
                     about the disks of the other nodes."
                ));
            }
        }
    }
}
