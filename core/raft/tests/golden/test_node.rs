//! One node of the test cluster: the replica, its disk, its gate, its applier and its clock.

use std::collections::{BTreeSet, VecDeque};

use archipel_raft::{Boot, Config, Message, Raft};
use kernel::{
    EntryId, FetchId, Incarnation, Index, Instant, Node, NodeId, PeerId, PersistNumber, Record,
};

use crate::{applier::Applier, disk::Disk};

/// A component that works at once, or only when the script says so.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Component {
    /// Writes to the log.
    Disk,
    /// The state machine.
    Applier,
    /// Reads back from the log.
    Reader,
}

/// A read of the log that the script has not completed yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PendingFetch {
    pub(crate) id: FetchId,
    pub(crate) first: Index,
    pub(crate) last: Index,
    pub(crate) bytes_max: u64,
}

/// One node.
#[derive(Debug)]
pub(crate) struct TestNode {
    pub(crate) me: PeerId,
    pub(crate) clock: Instant,
    /// When the last message from a leader arrived.
    pub(crate) last_leader_contact: Instant,
    /// `None` while the node is down.
    pub(crate) raft: Option<Raft>,
    pub(crate) disk: Disk,
    pub(crate) applier: Applier,
    /// Messages that wait until a write is durable.
    pub(crate) gate: VecDeque<(PersistNumber, NodeId, Message)>,
    pub(crate) pending_fetches: VecDeque<PendingFetch>,
    pub(crate) slow_components: BTreeSet<Component>,
}

impl TestNode {
    pub(crate) fn new(node: NodeId, disk: Disk) -> Self {
        Self {
            me: PeerId { node, incarnation: Incarnation(0) },
            clock: Instant(0),
            last_leader_contact: Instant(0),
            raft: None,
            disk,
            applier: Applier::default(),
            gate: VecDeque::new(),
            pending_fetches: VecDeque::new(),
            slow_components: BTreeSet::new(),
        }
    }

    /// Starts the next incarnation with the contents of the disk.
    pub(crate) fn start(&mut self, config: &Config, uncertain_until: Option<EntryId>) {
        assert!(self.raft.is_none(), "only a stopped node starts");
        self.me.incarnation = Incarnation(self.me.incarnation.0 + 1);
        let contents = self.disk.durable_contents();
        let tables = self.disk.tables[&contents.generation].clone();
        let boot = Boot {
            me: self.me,
            seed: self.me.node.0 * 1000 + self.me.incarnation.0,
            hard_state: contents.hard,
            base: contents.base,
            base_cluster_time: contents.base_cluster_time,
            membership: contents.membership,
            entries: contents.entries,
            applied: tables.last.index,
            lineage: tables.lineage.clone(),
            uncertain_until,
        };
        self.applier = Applier::new(tables, contents.generation);
        self.raft = Some(Raft::new(config.clone(), boot, self.clock));
    }

    /// Cuts the power.
    pub(crate) fn crash(&mut self) {
        self.raft = None;
        self.disk.crash();
        self.gate.clear();
        self.pending_fetches.clear();
    }

    /// Loses the durable entries from `from` on, as a faulty disk would.
    pub(crate) fn lose_entries_from(&mut self, from: Index) {
        assert!(self.raft.is_none(), "the disk is only changed while the node is stopped");
        self.disk.write_offline(Record::Truncate(from));
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.raft.as_ref().and_then(Node::deadline)
    }

    /// Takes the messages that no longer have to wait.
    pub(crate) fn release_gated(&mut self) -> Vec<(NodeId, Message)> {
        let finished = self.disk.finished;
        let (released, held) = self.gate.drain(..).partition(|(after, ..)| *after <= finished);
        self.gate = held;
        let released: VecDeque<(PersistNumber, NodeId, Message)> = released;
        released.into_iter().map(|(_, to, message)| (to, message)).collect()
    }
}
