//! [`TraceEvent`]: what happens in a simulation, for traces, pages and tests.

use alloc::{rc::Rc, string::String, vec::Vec};
use core::cell::RefCell;

use kernel::{Index, NodeId, PeerId, Role, Term};

use crate::finding::Finding;

/// Gets all trace events of a simulation, in order.
pub trait Observer {
    /// Called for each event. `at_ns` is its virtual time in nanoseconds since the simulation began. It never goes
    /// back, and many events can have the same time.
    fn observe(&mut self, at_ns: u64, event: &TraceEvent);

    /// Called before the simulation handles an event, with its number from 1. Most observers do not need it.
    fn begin_event(&mut self, _number: u64) {}
}

/// An observer that can still be read after the run.
impl<W: Observer> Observer for Rc<RefCell<W>> {
    fn observe(&mut self, at_ns: u64, event: &TraceEvent) {
        self.borrow_mut().observe(at_ns, event);
    }

    fn begin_event(&mut self, number: u64) {
        self.borrow_mut().begin_event(number);
    }
}

/// An event that observers see.
///
/// An input of a node ([`TraceEvent::MessageArrived`] or [`TraceEvent::InputHandled`]) is followed by its effects
/// ([`TraceEvent::EffectEmitted`]) and their immediate consequences. Texts are human-readable lines, formatted by the
/// [`SimulatedSystem`](crate::SimulatedSystem).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TraceEvent {
    /// The simulation begins. This is the first event.
    SimulationBegins {
        /// Its seed.
        seed: u64,
        /// The founding members of the cluster.
        founders: Vec<NodeId>,
        /// The computers that may join later.
        spares: Vec<NodeId>,
        /// The number of clients. They are numbered from 0.
        clients: usize,
    },
    /// A message leaves its sender.
    MessageSent {
        /// The id of the message.
        message: u64,
        /// The sender, with its incarnation.
        from: PeerId,
        /// The receiver.
        to: NodeId,
        /// Which part of the node sent it.
        layer: MessageSource,
        /// The name of its kind.
        kind: &'static str,
        /// Its content.
        text: String,
        /// Whether it will arrive.
        fate: SendOutcome,
    },
    /// A message arrives. A message that the network has duplicated arrives twice.
    MessageArrived {
        /// The id of the message.
        message: u64,
        /// The sender, with its incarnation.
        from: PeerId,
        /// The receiver.
        to: NodeId,
        /// Its content.
        text: String,
        /// False if the receiver is down.
        is_received: bool,
    },
    /// A node handles an input other than a message.
    InputHandled {
        /// The node.
        node: PeerId,
        /// A line that begins with the node.
        text: String,
        /// True if the input matters only if it has effects: time has passed, or something that the node requested is
        /// done.
        is_routine: bool,
    },
    /// An effect of a node. Permission to flush tables is left out, as in the golden scripts.
    EffectEmitted {
        /// The node.
        node: PeerId,
        /// The receiver, if it is a message.
        to: Option<NodeId>,
        /// A human-readable line.
        text: String,
    },
    /// A node's role, term or leader has changed.
    RoleChanged {
        /// The node.
        node: PeerId,
        /// Its role.
        role: Role,
        /// Its term.
        term: Term,
        /// The current leader, according to this node.
        leader: Option<NodeId>,
    },
    /// A node's state machine has applied all entries through this one.
    Applied {
        /// The node.
        node: NodeId,
        /// The entry's index.
        through: Index,
    },
    /// A computer has recovered its log and begins a new incarnation.
    Recovered {
        /// The node, with its new incarnation.
        node: PeerId,
        /// What the log contains.
        text: String,
    },
    /// A process has started.
    Started {
        /// The node, with its new incarnation.
        node: PeerId,
    },
    /// A process has crashed. Of the data that was not flushed, the disk keeps a random part.
    Crashed {
        /// The node.
        node: NodeId,
    },
    /// A computer's log is damaged beyond repair, so the replica is lost.
    ReplicaLost {
        /// The node.
        node: NodeId,
        /// What is damaged.
        text: String,
    },
    /// A fault begins, or a scripted action is performed.
    FaultBegins {
        /// The id of the fault, counted from 1.
        fault: u64,
        /// The name of its kind.
        kind: &'static str,
        /// The nodes that the fault affects.
        nodes: Vec<NodeId>,
        /// Details. It may be empty.
        text: String,
    },
    /// A fault ends.
    FaultEnds {
        /// The id of the fault.
        fault: u64,
    },
    /// A client begins an operation. Each client runs one operation at a time.
    Invoked {
        /// The client.
        client: usize,
        /// The operation.
        text: String,
    },
    /// A client sends a request, perhaps a retry.
    RequestSent {
        /// The client.
        client: usize,
        /// The node. `None` if no node is up.
        node: Option<NodeId>,
    },
    /// A client's attempt has failed, and it will retry.
    RetryPlanned {
        /// The client.
        client: usize,
    },
    /// A client's operation has ended.
    OperationEnded {
        /// The client.
        client: usize,
        /// The result.
        outcome: OperationResult,
        /// The response.
        text: String,
    },
    /// All faults have ended or soon will, and no new ones begin.
    Healed,
    /// A finding. This is the last event.
    FindingReported {
        /// The finding.
        finding: Finding,
        /// When the violation happened, in nanoseconds. That is earlier than now if it was found only at the end.
        violated_at_ns: u64,
    },
}

/// The part of a node that sends a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageSource {
    /// The consensus protocol, by an effect.
    Node,
    /// The sender or receiver of a snapshot.
    Snapshot,
}

/// What the network does with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendOutcome {
    /// The link is cut, so the message is dropped.
    Cut,
    /// The message is lost.
    Lost,
    /// The message will arrive.
    InFlight,
}

/// The result of a client's operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OperationResult {
    /// The operation succeeded, or a compare-and-set found an unexpected value.
    Done,
    /// It had no effect and never will.
    Refused,
    /// Its outcome is unknown.
    Unknown,
}
