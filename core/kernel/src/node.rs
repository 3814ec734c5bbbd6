//! [`Node`]: handles one input at a time and returns effects.

use alloc::vec::Vec;
use core::fmt::Debug;

use bytes::Bytes;

use crate::{
    codec::{DecodeError, Wire},
    entry::Entry,
    ids::{Generation, Index, NodeId, PeerId, PersistNumber, Term, Ticket},
    lineage::Lineage,
    membership::Membership,
    outcome::{FatalError, LogDiskStatus, Refusal},
    record::{Record, SnapshotMeta},
    space::DiskSpace,
    time::{ClusterTime, Instant},
};

/// A protocol as a state machine, such as consensus or a distributed hash table. Its effects depend on its inputs
/// alone.
///
/// The runtime of a node must:
/// 1. execute the effects of an input in order, before passing the next input;
/// 2. send a message only once the write `after` is durable (writes may be joined, but not reordered);
/// 3. report the result of each effect that has a matching input;
/// 4. pass [`Input::Timeout`] when [`Node::deadline`] is reached, after all inputs that have already arrived.
pub trait Node {
    /// The messages between nodes.
    type Message: Wire + Clone + Debug;
    /// The requests of clients.
    type Request: Clone + Debug;
    /// The node's status, for people and metrics.
    type Status: Clone + Debug;

    /// Handles one input and appends its effects. `now` never decreases. This cannot fail: invalid messages are
    /// ignored, and an impossible state leads to [`Effect::Stop`].
    fn handle(
        &mut self,
        now: Instant,
        input: Input<Self::Message, Self::Request>,
        effects: &mut Effects<Self::Message>,
    );

    /// When the node next needs [`Input::Timeout`].
    fn deadline(&self) -> Option<Instant>;

    /// The current status.
    fn status(&self) -> Self::Status;

    /// Asserts all invariants that the node can check by itself.
    fn check(&self);

    /// The approximate size of a request, in bytes. A host passes large requests to the node only a few at a time.
    fn request_bytes(_request: &Self::Request) -> u64 {
        0
    }

    /// While disk space is low, returns the space level and the request's command. Unless that level admits the
    /// command's [`growth`](crate::StateMachine::growth), the runtime refuses the request instead of passing it to the
    /// node.
    fn limited_command<'a>(&self, request: &'a Self::Request) -> Option<(DiskSpace, &'a Bytes)>;
}

/// A node whose whole state can be saved between two inputs, to run its last inputs again.
///
/// Only the build that made an image can read it, so its encoding may change at any time.
pub trait Image: Sized {
    /// The whole state of the node.
    fn image(&self) -> Bytes;

    /// Restores a node. It reacts to the same inputs with the same effects.
    ///
    /// # Errors
    /// [`DecodeError`] if the bytes are not an image, or come from a build whose node has different fields.
    fn from_image(image: Bytes) -> Result<Self, DecodeError>;
}

/// The effects of an input, in the order in which they must be executed.
pub type Effects<Message> = Vec<Effect<Message>>;

/// A read of log entries that is in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FetchId(pub u64);

/// A query of the node's own tables that is in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueryId(pub u64);

/// The result of reading log entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FetchOutcome {
    /// Consecutive entries that start with the first requested one. There is at least one, but perhaps not all.
    Entries(Vec<Entry>),
    /// The entries are no longer in the log.
    Compacted,
    /// The read failed, but can be retried.
    Failed,
}

/// An event that the host passes to the node: a message, a client request, a timeout, a finished write.
#[derive(Clone, Debug)]
pub enum Input<Message, Request> {
    /// A message has arrived.
    Message {
        /// The sender and its incarnation.
        from: PeerId,
        /// The message.
        message: Message,
    },
    /// A client of this process has sent a request. Each request ends exactly once.
    Request {
        /// The id of the request, never used twice in an incarnation.
        ticket: Ticket,
        /// The request.
        request: Request,
        /// The time of day in milliseconds since 1970, for display.
        wall_ms: u64,
    },
    /// The node's deadline is reached. The node now also does the work that earlier inputs have scheduled.
    Timeout,
    /// All writes up to a number are durable.
    Durable {
        /// The number of the last durable write.
        through: PersistNumber,
    },
    /// The state of the log's disk has changed.
    DiskStatus(LogDiskStatus),
    /// The state machine has applied entries, or flushed its tables.
    Applied {
        /// The last applied entry.
        index: Index,
        /// The last entry that the durable tables contain.
        durable: Index,
        /// The cluster time at which the state machine next has something to expire.
        next_deadline: Option<ClusterTime>,
    },
    /// A read of log entries has ended.
    Fetched {
        /// The id of the read.
        id: FetchId,
        /// Its result.
        outcome: FetchOutcome,
    },
    /// The result of a query.
    Queried {
        /// The id of the query.
        id: QueryId,
        /// What the state machine has answered.
        result: Bytes,
    },
    /// A complete snapshot was received. It is checked and durable, and can be installed.
    SnapshotReady {
        /// What the snapshot contains.
        meta: SnapshotMeta,
        /// The generation of the tables that contains it.
        generation: Generation,
        /// The lineage in these tables.
        lineage: Lineage,
    },
    /// The transfer of a snapshot to another member has ended.
    SnapshotSent {
        /// The receiver.
        to: NodeId,
        /// The last entry in the snapshot if the receiver has all of it; `None` if the transfer failed.
        delivered: Option<Index>,
    },
    /// The tables have been replaced by a snapshot.
    SnapshotInstalled {
        /// The last entry in the snapshot.
        index: Index,
    },
    /// A peer cannot be reached. Recent messages to it may be lost.
    Unreachable {
        /// The peer.
        peer: NodeId,
    },
    /// A reading of the wall clock. The host passes one before any other input, and again whenever the wall clock was
    /// set or has drifted from the monotonic clock. This input produces no effects.
    WallClock {
        /// The time of day at `Instant(0)`, in nanoseconds since 1970. It is implausible if the machine's clock is
        /// wrong.
        start_ns: u64,
    },
}

/// An action that the node requests from the host.
#[derive(Clone, Debug)]
pub enum Effect<Message> {
    /// Write these records to the log. Writes are ordered by their numbers, and several may be batched.
    Persist {
        /// The number that [`Input::Durable`] will report.
        number: PersistNumber,
        /// The records.
        records: Vec<Record>,
    },
    /// Send a message once the write `after` is durable. The message may be lost.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: Message,
        /// The write that must be durable first, or [`PersistNumber::NONE`].
        after: PersistNumber,
    },
    /// Apply these committed entries. They follow those of the last `Apply`.
    Apply {
        /// Consecutive entries.
        entries: Vec<Entry>,
    },
    /// The tables may be flushed up to an entry, because the log is durable that far.
    AllowFlush {
        /// The last entry that may be flushed.
        through: Index,
    },
    /// The request was executed.
    Response {
        /// The request.
        ticket: Ticket,
        /// The response for the client.
        response: Bytes,
    },
    /// The request was not executed, and never will be.
    Refused {
        /// The request.
        ticket: Ticket,
        /// The reason.
        refusal: Refusal,
    },
    /// The outcome of the request is unknown: it may or may not be executed.
    Unknown {
        /// The request.
        ticket: Ticket,
    },
    /// The request may read the tables once they contain all entries up to `index`.
    ReadReady {
        /// The request.
        ticket: Ticket,
        /// The last entry that the tables must contain.
        index: Index,
    },
    /// Read entries back from the log.
    Fetch {
        /// The id for [`Input::Fetched`].
        id: FetchId,
        /// The first entry.
        first: Index,
        /// The last entry.
        last: Index,
        /// The maximum total size of the entries to read, in bytes. A single larger entry is read on its own.
        bytes_max: u64,
    },
    /// Answer a query from the tables once they contain all entries of earlier effects, and none of later ones. This
    /// is for nodes whose decisions depend on their data. A replicated system never needs it: its state machine decides
    /// in `apply`.
    Query {
        /// The id for [`Input::Queried`].
        id: QueryId,
        /// The query, for [`StateMachine::query`](crate::StateMachine::query).
        query: Bytes,
    },
    /// Send a snapshot of the tables to a member that needs entries which are no longer in the log.
    SendSnapshot {
        /// The receiver.
        to: NodeId,
    },
    /// Replace the tables by a received snapshot.
    InstallSnapshot {
        /// What the snapshot contains.
        meta: SnapshotMeta,
        /// The generation of the tables that contains it.
        generation: Generation,
    },
    /// The membership has changed, and with it the nodes to connect to.
    MembershipChanged(Membership),
    /// The node's role, term or leader has changed.
    Role {
        /// The role.
        role: Role,
        /// The term.
        term: Term,
        /// The leader, as far as the node knows.
        leader: Option<NodeId>,
    },
    /// The node must stop. Messages that have not been sent yet must not be sent.
    Stop(FatalError),
}

/// The role of a replica in its group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Role {
    /// Follows a leader, or waits for one.
    #[default]
    Follower,
    /// Asks the voters whether it could win an election (thesis §9.6).
    PreCandidate,
    /// Requests votes.
    Candidate,
    /// Leads the group.
    Leader,
}

impl Role {
    /// The name of the role, as the status and the traces show it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Follower => "follower",
            Self::PreCandidate => "pre-candidate",
            Self::Candidate => "candidate",
            Self::Leader => "leader",
        }
    }
}
