//! [`TraceEvent`]: what happens in a simulation, for traces, pages and tests.

use alloc::{rc::Rc, string::String, vec::Vec};
use core::{cell::RefCell, fmt};

use kernel::{Index, NodeId, PeerId, Role, Session, Term};
use log::LogIntegrity;

use crate::{finding::Finding, scripted_action::ScriptedAction};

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
/// [`SimulatedSystem`](crate::SimulatedSystem). Observers only display them: whatever an observer decides by has a
/// field of its own.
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
        /// Whether the end of the log was intact.
        integrity: LogIntegrity,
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
        /// What happens, for observers that treat some faults differently from others.
        change: FaultChange,
        /// Details for readers.
        details: FaultDetails,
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
        operation: InvokedOperation,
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

/// What happens in a [`TraceEvent::FaultBegins`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultChange {
    /// An action is performed on a node, on links or on a message.
    Action(ScriptedAction),
    /// A client reads the tables of a node as they are, however stale.
    StaleRead {
        /// The client.
        client: usize,
        /// The node.
        node: NodeId,
        /// The call and its response, as text.
        result: String,
    },
    /// A random fault pauses the process of this node.
    Pause(NodeId),
    /// The operator starts this node in place of a lost one.
    Replacement(NodeId),
    /// The operator sends the next membership change of a repair to this node.
    Repair(NodeId),
    /// Any other fault.
    Other,
}

/// The details of a fault. They are displayed as `to 3; random fault 7`, and may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultDetails {
    /// What the fault does.
    pub text: String,
    /// The number of the latest random fault, with which a rerun can skip it.
    pub random_fault: Option<u64>,
}

impl From<String> for FaultDetails {
    fn from(text: String) -> Self {
        Self { text, random_fault: None }
    }
}

impl fmt::Display for FaultDetails {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)?;
        let Some(number) = self.random_fault else { return Ok(()) };
        let separator = if self.text.is_empty() { "" } else { "; " };
        write!(formatter, "{separator}random fault {number}")
    }
}

/// An operation that a client begins. It is displayed as `key0 write 1 (client 7 serial 3)`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvokedOperation {
    /// The call.
    pub text: String,
    /// The session and the serial number that make a retry safe, if the client uses them.
    pub session: Option<Session>,
}

impl From<String> for InvokedOperation {
    fn from(text: String) -> Self {
        Self { text, session: None }
    }
}

impl fmt::Display for InvokedOperation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)?;
        let Some(session) = self.session else { return Ok(()) };
        write!(formatter, " (client {} serial {})", session.client, session.serial)
    }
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
