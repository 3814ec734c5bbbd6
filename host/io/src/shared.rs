//! State that the threads of a host share with each other and with handles.

use std::sync::{Arc, Mutex, Weak, atomic::AtomicBool};

use kernel::{FatalError, Index, Node, PeerId};
use log::DiskOperation;
use replica::LastReadIndex;
use tokio::sync::watch;

use crate::{
    applier_thread::ApplierWork,
    clock::Clock,
    config::{Limits, NoticeSink},
    database::{FileDatabase, FlushOutcome, FlushWork},
    folder::Layout,
    generations::Generations,
    inbox::Inbox,
    log_thread::LogWork,
    mailbox::{Mailbox, lock},
    metrics::Metrics,
    short_work::{ApplierSlot, DiskCall},
    snapshot_thread::SnapshotWork,
    space::Space,
    tickets::Tickets,
    traces::Traces,
    transport::{BootstrapStatus, LinkStatus, TransportStatus},
};

/// State that the threads of a host share.
#[derive(Debug)]
pub(crate) struct Shared<N: Node> {
    pub(crate) me: PeerId,
    pub(crate) clock: Clock,
    pub(crate) layout: Layout,
    pub(crate) limits: Limits,
    pub(crate) notices: NoticeSink,
    pub(crate) traces: Option<Traces>,
    pub(crate) inbox: Inbox<N>,
    /// Registers the sockets of the task on the consensus thread.
    pub(crate) registry: Arc<mio::Registry>,
    pub(crate) queues: ThreadQueues,
    pub(crate) tickets: Tickets,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) generations: Generations,
    /// The generation that the applier reads. After a snapshot, it changes before the current one of `generations`.
    pub(crate) applied_database: Mutex<Weak<FileDatabase>>,
    pub(crate) space: Space,
    pub(crate) published: PublishedState<N>,
    /// True once the node has failed. From then on, nothing becomes durable.
    pub(crate) has_failed: AtomicBool,
    /// True while a flush of the tables waits until the log is durable up to the same entry.
    pub(crate) has_held_flush: AtomicBool,
    /// The applier, for threads that do its short work themselves.
    pub(crate) applier: ApplierSlot,
    /// The call for which the log thread waits.
    pub(crate) log_disk: DiskCall,
    /// How fresh the tables are known to be.
    pub(crate) last_read_index: LastReadIndex,
    /// Held while a recording is encoded, so that there is one at a time.
    pub(crate) recording_turn: Arc<tokio::sync::Mutex<()>>,
}

/// The queues between threads. The consensus thread has its own [`Inbox`].
#[derive(Debug, Default)]
pub(crate) struct ThreadQueues {
    pub(crate) log: Mailbox<LogWork>,
    pub(crate) segments: Mailbox<DiskOperation>,
    pub(crate) applier: Mailbox<ApplierWork>,
    pub(crate) flushes: Mailbox<FlushWork>,
    pub(crate) flushed: Mailbox<FlushOutcome>,
    pub(crate) snapshots: Mailbox<SnapshotWork>,
    /// Never receives an item; closing it stops the verify thread.
    pub(crate) verify: Mailbox<()>,
    /// Never receives an item; closing it stops the resident thread.
    pub(crate) resident: Mailbox<()>,
}

impl ThreadQueues {
    /// Closes all queues, so that every thread ends.
    pub(crate) fn close(&self) {
        self.log.close();
        self.segments.close();
        self.applier.close();
        self.flushes.close();
        self.flushed.close();
        self.snapshots.close();
        self.verify.close();
        self.resident.close();
    }

    /// Drops items that no thread will take any more.
    pub(crate) fn clear(&self) {
        self.log.discard();
        self.segments.discard();
        self.applier.discard();
        self.flushes.discard();
        self.flushed.discard();
        self.snapshots.discard();
        self.verify.discard();
        self.resident.discard();
    }
}

/// State that the consensus thread publishes for handles.
#[derive(Debug)]
pub(crate) struct PublishedState<N: Node> {
    status: Mutex<Arc<N::Status>>,
    transport: Arc<Mutex<TransportStatus>>,
    /// `None` while the node runs, then its error or `Some(None)` after a clean stop.
    ended: watch::Sender<Option<Option<FatalError>>>,
    /// The last applied entry.
    applied: watch::Sender<Index>,
}

impl<N: Node> PublishedState<N> {
    pub(crate) fn new(status: N::Status, transport: Arc<Mutex<TransportStatus>>) -> Self {
        Self {
            status: Mutex::new(Arc::new(status)),
            transport,
            ended: watch::Sender::new(None),
            applied: watch::Sender::new(Index(0)),
        }
    }

    pub(crate) fn publish(&self, status: N::Status) {
        *lock(&self.status) = Arc::new(status);
    }

    pub(crate) fn status(&self) -> Arc<N::Status> {
        Arc::clone(&lock(&self.status))
    }

    pub(crate) fn links(&self) -> Vec<LinkStatus> {
        lock(&self.transport).links.clone()
    }

    pub(crate) fn bootstrap(&self) -> BootstrapStatus {
        lock(&self.transport).bootstrap.clone()
    }

    pub(crate) fn set_applied(&self, index: Index) {
        self.applied.send_replace(index);
    }

    pub(crate) fn applied(&self) -> watch::Receiver<Index> {
        self.applied.subscribe()
    }

    /// Publishes that the node has stopped, with its error if there was one.
    pub(crate) fn end(&self, error: Option<FatalError>) {
        self.ended.send_replace(Some(error));
    }

    pub(crate) fn ended(&self) -> watch::Receiver<Option<Option<FatalError>>> {
        self.ended.subscribe()
    }
}
