//! [`Event`]: what the event loop of a simulation handles.

use bytes::Bytes;
use kernel::{FetchId, NodeId, PeerId, Ticket};
use replica::Envelope;

use crate::{network::Link, weights::Fault};

use alloc::vec::Vec;

/// A planned event.
#[derive(Debug)]
pub(crate) enum Event<M> {
    /// A message arrives.
    Deliver { message: u64, from: PeerId, to: NodeId, payload: Payload<M> },
    /// An event of one process. It is dropped if that process has ended.
    Process { peer: PeerId, event: ProcessEvent },
    /// It is a client's turn.
    Client { client: usize },
    /// A random fault begins.
    Fault,
    /// A certain fault begins at a node: a triggered one, or a part of a composite fault.
    PlannedFault { node: NodeId, fault: Fault },
    /// The operator checks the cluster.
    Operator,
    /// A fault ends, or a composite fault continues.
    FaultEnd(FaultEnd),
    /// The scripted action at this index is performed.
    Action(usize),
    /// A timer of external code fires.
    Wake,
}

/// A message on its way, as a value or as bytes.
#[derive(Clone, Debug)]
pub(crate) enum Payload<M> {
    Value(Envelope<M>),
    Bytes(Bytes),
}

/// An event of one process.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ProcessEvent {
    /// The new incarnation is durable, and the process starts.
    Started,
    /// The node's timer may have fired.
    Timer,
    /// Power fails while a batch is being written.
    PowerFailure,
    /// The current batch of the log is durable.
    Batch,
    /// The current file operation of the log is done.
    Background,
    /// The applier starts its work.
    Applier,
    /// The current flush of the tables is durable.
    Flush,
    /// Entries were read back from the log.
    Fetch(FetchId),
    /// A read has waited too long for the tables.
    ReadTimeout(Ticket),
    /// A peer turns out to be unreachable.
    Unreachable(NodeId),
    /// A snapshot sender's timer may have fired.
    SnapshotSender(NodeId),
    /// A received snapshot is durable.
    SnapshotPersisted,
}

/// The end of a fault, or the next step of a composite one.
#[derive(Debug)]
pub(crate) enum FaultEnd {
    /// The computer starts.
    StartComputer(NodeId),
    /// The paused process continues.
    ResumeProcess(NodeId),
    /// The links are no longer cut.
    RestoreLinks(Vec<Link>),
    /// Messages are no longer delayed on the links.
    EndLinkDelays(Vec<Link>),
    /// The disk is no longer full.
    FreeDisk(NodeId),
    /// The computer crashes.
    Crash(NodeId),
    /// The leader crashes as soon as the follower has entries on its disk that the leader's disk lacks, or at
    /// `until_ns`.
    CrashLeader { leader: NodeId, follower: NodeId, until_ns: u64 },
    /// Leadership is transferred to the node, which is isolated when it becomes the leader.
    TransferAndIsolate(NodeId),
    /// Leadership is transferred to the node.
    Transfer(NodeId),
}

impl<M> Event<M> {
    /// The node whose process handles the event, if one does.
    pub(crate) const fn target_process(&self) -> Option<NodeId> {
        match self {
            Self::Deliver { to, .. } => Some(*to),
            Self::Process { peer, .. } => Some(peer.node),
            Self::Client { .. }
            | Self::Fault
            | Self::PlannedFault { .. }
            | Self::Operator
            | Self::FaultEnd(_)
            | Self::Action(_)
            | Self::Wake => None,
        }
    }

    /// The event as two numbers for the event hash.
    pub(crate) const fn numbers(&self) -> (u64, u64) {
        match self {
            Self::Deliver { from, to, .. } => (1 + (from.node.0 << 8), to.0),
            Self::Process { peer, event } => (2 + ((event.number()) << 8), peer.node.0),
            Self::Client { client } => (3, *client as u64),
            Self::Fault => (4, 0),
            Self::FaultEnd(_) => (5, 0),
            Self::PlannedFault { node, .. } => (6, node.0),
            Self::Operator => (7, 0),
            Self::Action(index) => (8, *index as u64),
            Self::Wake => (9, 0),
        }
    }
}

impl ProcessEvent {
    const fn number(self) -> u64 {
        match self {
            Self::Started => 0,
            Self::Timer => 1,
            Self::Batch => 2,
            Self::Background => 3,
            Self::Applier => 4,
            Self::Flush => 5,
            Self::Fetch(_) => 6,
            Self::Unreachable(_) => 7,
            Self::SnapshotSender(_) => 8,
            Self::SnapshotPersisted => 9,
            Self::ReadTimeout(_) => 10,
            Self::PowerFailure => 11,
        }
    }
}
