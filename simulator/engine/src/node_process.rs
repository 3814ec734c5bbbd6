//! [`NodeProcess`]: a running process, which is a node with the parts that execute its effects, as on a host.

use alloc::{
    collections::{BTreeMap, VecDeque},
    vec::Vec,
};

use kernel::{
    Entry, FetchId, Generation, GroupId, Index, Instant, Lineage, Membership, NodeId, PeerId, Role,
    SnapshotMeta, Term, Ticket, tables::Flush,
};
use log::DiskOperation;
use replica::{
    Applier, DurabilityGate, Envelope, LastReadIndex, LogWriter, ReceiverEffect, SnapshotReceiver,
    SnapshotSender, SpaceGauge,
};

use crate::{
    computer::{MessageOf, RequestOf},
    external::ExternalResult,
    simulated_system::SimulatedSystem,
};

/// The single group that every log belongs to.
pub(crate) const GROUP: GroupId = GroupId(1);

pub(crate) struct NodeProcess<C: SimulatedSystem> {
    pub(crate) me: PeerId,
    pub(crate) node: C::Node,
    pub(crate) inputs: VecDeque<kernel::Input<MessageOf<C>, RequestOf<C>>>,
    /// True while the node handles its inputs.
    pub(crate) is_handling_inputs: bool,
    /// The virtual times for which timers are planned.
    pub(crate) timers_ns: Vec<u64>,

    pub(crate) log_writer: LogWriter,
    pub(crate) gate: DurabilityGate<(NodeId, Envelope<MessageOf<C>>)>,
    pub(crate) batch: Option<Vec<DiskOperation>>,
    /// A write has failed: the node must stop.
    pub(crate) is_poisoned: bool,
    pub(crate) background: Option<DiskOperation>,
    /// True if there was no room for a new file. Creating the file is retried after a while.
    pub(crate) awaits_room: bool,
    pub(crate) has_reported_full: bool,
    pub(crate) gauge: SpaceGauge,
    pub(crate) fetches: BTreeMap<FetchId, (Index, Index, u64)>,

    pub(crate) applier: Applier<C::Machine>,
    pub(crate) generation: Generation,
    pub(crate) applier_work: VecDeque<ApplierWork>,
    pub(crate) is_applier_planned: bool,
    /// A bit has flipped in an entry for the applier.
    pub(crate) has_flipped_bit: bool,
    /// The disk of the tables has failed. The applier does nothing more, and the process will end.
    pub(crate) has_failed_tables: bool,
    pub(crate) flush: Option<(Generation, Flush)>,

    pub(crate) senders: BTreeMap<NodeId, SnapshotSender>,
    pub(crate) streams_begun: u64,
    pub(crate) receiver: SnapshotReceiver,
    /// The generation in which a received snapshot is stored.
    pub(crate) receiving_generation: Generation,
    /// The snapshot that is being made durable, if there is one.
    pub(crate) receiving: Option<ReceivingSnapshot>,
    /// Messages that wait for the receiver.
    pub(crate) receiver_inbox: VecDeque<(PeerId, replica::SnapshotMessage)>,

    pub(crate) requests: BTreeMap<Ticket, PendingRequest>,
    pub(crate) external_results: Vec<(u64, ExternalResult)>,
    pub(crate) tickets_issued: u64,
    pub(crate) last_read_index: LastReadIndex,
    pub(crate) membership: Membership,
    pub(crate) role: Role,
    pub(crate) term: Term,
    pub(crate) leader: Option<NodeId>,
}

impl<C: SimulatedSystem> NodeProcess<C> {
    /// The applier's next work.
    pub(crate) fn next_work(&mut self) -> Option<ApplierWork> {
        if self.has_failed_tables { None } else { self.applier_work.pop_front() }
    }

    /// Begins a flush of all changes, so that a crash can interrupt it. Flushes are short and rare, so otherwise
    /// crashes would hardly ever hit a flush.
    pub(crate) fn begin_flush(&mut self) {
        if self.flush.is_none() {
            let generation = self.generation;
            self.flush = self.applier.flush(true).map(|flush| (generation, flush));
        }
    }
}

/// A received snapshot that is being made durable, and the receiver's remaining effects.
#[derive(Debug)]
pub(crate) struct ReceivingSnapshot {
    pub(crate) meta: SnapshotMeta,
    pub(crate) generation: Generation,
    pub(crate) lineage: Lineage,
    /// Its sender, and the number of the stream.
    pub(crate) source: (PeerId, u64),
    pub(crate) then: VecDeque<ReceiverEffect>,
}

/// Work for the applier.
#[derive(Debug)]
pub(crate) enum ApplierWork {
    Apply(Vec<Entry>),
    Read(Ticket, Index),
    AllowFlush(Index),
    Install(SnapshotMeta, Generation),
    Rebuild,
}

/// A request that awaits its response, classified by who sent it.
#[derive(Debug)]
pub(crate) enum PendingRequest {
    /// A client. If the request is a read, it has a query for the tables.
    Client {
        client: usize,
        query: Option<kernel::Bytes>,
        /// The number of entries committed when the client sent the request. A read must see all of them.
        committed: u64,
        /// When a read was sent, by the node's clock. `None` if its freshness does not depend on that.
        asked_at: Option<Instant>,
    },
    /// A request that is not part of the history.
    Unrecorded,
    /// Code outside the simulation, with its id for the request.
    External(u64),
    /// A random membership change.
    Change,
    /// The operator, which replaces a lost replica.
    Repair,
    /// A transfer of leadership, or another request of a trial. Only the result of the last one is stored.
    Trial,
}
