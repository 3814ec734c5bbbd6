//! [`Dynamo`]: a node of the store, and the files that handle its inputs.
//!
//! ```text
//!   request ─▶ coordinate.rs     asks the replicas of the key, and responds when enough of them have
//!              listing.rs        the same for a page of keys
//!              forward.rs        chooses the node that makes a change
//!              removal.rs        reads a quorum before a removal without a context
//!   message ─▶ serve.rs          reads and stores objects for other nodes
//!              members.rs        gossip about members and their heartbeats
//!              links.rs          pings, which show the members that this node reaches itself
//!              anti_entropy.rs   compares partitions with another replica, from the top of the Merkle tree
//!              cluster.rs        the steps by which nodes join and leave
//!   timeout ─▶ hand_off.rs       sends away what this node stores in place of others, and copies keys that move
//!              purge.rs          removes tombstones that nobody needs
//!   all     ─▶ local_log.rs      commands for the own tables
//!              checkpoint.rs     detects that this node runs on an old copy of its disk
//!              notebook.rs       the format that all members read
//!              space.rs          a nearly full disk, which takes only deletions
//! ```
//! A node reads its tables by [`Effect::Query`], whose result is another input. What it does with the result is in
//! `Question`.

mod anti_entropy;
mod checkpoint;
mod cluster;
mod coordinate;
mod forward;
mod hand_off;
mod links;
mod listing;
mod local_log;
mod members;
#[cfg(test)]
mod membership_tests;
mod notebook;
mod numbers;
mod operation;
mod purge;
mod removal;
mod serve;
mod space;
mod status;
#[cfg(test)]
mod tests;
mod transfer;

use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    format,
    vec::Vec,
};
use core::time::Duration;

use bytes::Bytes;
use kernel::{
    DiskSpace, Effect, Effects, Entry, EntryId, FatalError, Index, Input, Instant, LogDiskStatus,
    Membership, Node, NodeId, PeerId, PersistNumber, QueryId, Refusal, Rng, Ticket, Wire,
};

use self::{
    checkpoint::Checkpoints,
    coordinate::PendingChange,
    hand_off::HandOff,
    listing::Listing,
    local_log::LocalLog,
    members::Members,
    notebook::Notebook,
    numbers::Numbers,
    operation::Operation,
    purge::{Purge, Review},
    transfer::Transfers,
};
pub use self::{
    links::Contact,
    members::{GOSSIP_EVERY, SUSPECT_AFTER},
    operation::{TIMEOUT, WIDEN_AFTER},
    status::{MemberStatus, Movement, RepairCounts, Status},
};
use crate::{
    cluster_state::ClusterState,
    key::{Key, Leaf, Partition},
    layout::Layout,
    message::{Message, OperationId},
    query::{Query, QueryResult},
    request::{Request, Response},
    version_vector::{Actor, RowNumber},
};

/// How often a node compares its partitions with those of another one.
pub const COMPARE_EVERY: Duration = Duration::from_secs(1);

/// No message arrives later than this after it was sent.
const MESSAGE_LIFETIME: Duration = Duration::from_secs(30);

/// The most requests at a time.
const OPERATIONS_MAX: usize = 10_000;

/// What a node needs to start.
#[derive(Clone, Debug)]
pub struct Boot {
    /// The node and its incarnation.
    pub me: PeerId,
    /// The seed of its random numbers.
    pub seed: u64,
    /// The current time.
    pub now: Instant,
    /// The members with which the cluster began. A node that joins an existing cluster gets some members of it, without
    /// itself: [`AdminRequest::Join`](crate::AdminRequest::Join) adds it.
    pub membership: Membership,
    /// The entry before the first one in the log.
    pub base: EntryId,
    /// The entries in the log.
    pub entries: Vec<Entry>,
    /// The last entry that the durable tables contain.
    pub applied: Index,
    /// N: how many nodes store each key.
    pub replicas: usize,
}

/// The purpose of a query on this node's tables, which determines how its result is handled.
#[derive(Clone, Debug)]
enum Question {
    /// The cluster state that the node stored before its restart.
    ClusterState,
    /// This node's part in an operation that it coordinates.
    Part(OperationId),
    /// Whether this node stores all updates in the context of a change.
    Seen(OperationId),
    /// An object for another node.
    Fetch(PeerId, OperationId),
    /// Objects for another node, which it lacks.
    Send(NodeId),
    /// This node's partition hashes, to compare them with another node's hashes or to start a comparison.
    Partitions(NodeId, Option<Vec<(Partition, u128)>>),
    /// This node's leaf hashes of a partition, to continue or to start a comparison.
    Leaves(NodeId, Partition, Option<Vec<(u8, u128)>>),
    /// This node's keys in some leaves, to continue or to start a comparison.
    Keys(NodeId, Partition, Vec<Leaf>, Option<Vec<(Key, u128)>>),
    /// The partitions that this node stores for others.
    Misplaced,
    /// A page of keys for a node, which may be this one.
    Scan(NodeId, OperationId),
    /// The next objects to hand off.
    HandOff,
    /// Which offered objects this node lacks.
    Offer(NodeId, OperationId, Vec<(Key, u128)>),
    /// Which offered keys are overgrown here.
    Overgrown(NodeId, OperationId),
    /// The tombstones that this node could remove.
    Tombstones,
    /// Whether this node has another version of tombstones that a node wants to remove.
    Review(NodeId, OperationId),
    /// The result of a client's [`Request::Query`].
    Client(Ticket),
}

/// A node of the store.
#[derive(Clone, Debug)]
pub struct Dynamo {
    me: PeerId,
    /// N: how many nodes store each key.
    replicas: usize,
    rng: Rng,
    members: Members,
    notebook: Notebook,
    checkpoints: Checkpoints,
    log: LocalLog,
    /// Entries that the tables have not applied before the restart.
    unapplied: Vec<Entry>,
    /// False until the node has read what it stored about the cluster.
    is_ready: bool,
    /// False until another member has sent gossip. This node may have been removed while it was away, or run on an old
    /// copy of its disk, and then must not serve anybody. Requests wait until then.
    has_contact: bool,
    waiting_requests: VecDeque<(Instant, Ticket, Request, u64)>,
    /// The number of the write that last stored the cluster state.
    state_written: PersistNumber,
    /// Administrators who wait until their decision is on the disk.
    unflushed_admin: VecDeque<(PersistNumber, Ticket)>,
    /// True once another member has confirmed that this node has left, or was removed.
    has_left: bool,
    questions: BTreeMap<QueryId, Question>,
    operations: BTreeMap<OperationId, Operation>,
    changes: BTreeMap<OperationId, PendingChange>,
    forwarded: BTreeMap<OperationId, (Ticket, PendingChange)>,
    /// Changes that other nodes have forwarded here, with their arrival times, so that a duplicate message does not
    /// apply a change twice.
    received: BTreeMap<(PeerId, OperationId), Instant>,
    /// Changes that wait for this node's disk. Once a change is durable, this node counts towards its quorum.
    unflushed: VecDeque<(PersistNumber, OperationId)>,
    /// When operations and forwarded requests need attention.
    timers: BTreeSet<(Instant, OperationId)>,
    listings: BTreeMap<OperationId, Listing>,
    repairs: RepairCounts,
    hand_off: Option<HandOff>,
    /// The partitions that were handed off to all reachable replicas, each with its hash at that time and these
    /// replicas.
    handed_off: BTreeMap<Partition, (u128, Vec<NodeId>)>,
    /// The partitions in which this node keeps objects of overgrown keys, and when it offers them again.
    kept: BTreeMap<Partition, Instant>,
    /// The partitions that this node has copied to their new replicas in the current layout.
    copied: BTreeSet<Partition>,
    purges: Vec<Purge>,
    purge_at: Instant,
    /// The tombstones that other nodes want to remove, by node and by the id of the review's first round.
    reviews: BTreeMap<(NodeId, OperationId), Review>,
    transfers: Transfers,
    operation_numbers: Numbers,
    row_numbers: Numbers,
    round_numbers: Numbers,
    gossip_at: Instant,
    compare_at: Instant,
    is_disk_full: bool,
    space: DiskSpace,
    /// The time of the last input, for code that is not passed the current time, such as the status.
    last_input_at: Instant,
}

impl Dynamo {
    /// Starts a node with the data on its disk.
    ///
    /// # Panics
    /// If N is 0.
    #[must_use]
    pub fn new(boot: Boot) -> Self {
        assert!(boot.replicas > 0, "a key has a replica");
        let last = boot.entries.last().map_or(boot.base.index, |entry| entry.index());
        let unapplied = boot.entries.into_iter().filter(|entry| entry.index() > boot.applied);
        Self {
            me: boot.me,
            replicas: boot.replicas,
            rng: Rng::new(boot.seed),
            members: Members::new(boot.me, boot.now, &boot.membership, boot.replicas),
            notebook: Notebook::new(boot.me),
            checkpoints: Checkpoints::default(),
            log: LocalLog::new(boot.base.index, last, boot.membership),
            unapplied: unapplied.collect(),
            is_ready: false,
            has_contact: false,
            waiting_requests: VecDeque::new(),
            state_written: PersistNumber::NONE,
            unflushed_admin: VecDeque::new(),
            has_left: false,
            questions: BTreeMap::new(),
            operations: BTreeMap::new(),
            changes: BTreeMap::new(),
            forwarded: BTreeMap::new(),
            received: BTreeMap::new(),
            unflushed: VecDeque::new(),
            timers: BTreeSet::new(),
            listings: BTreeMap::new(),
            repairs: RepairCounts::default(),
            hand_off: None,
            handed_off: BTreeMap::new(),
            kept: BTreeMap::new(),
            copied: BTreeSet::new(),
            purges: Vec::new(),
            purge_at: boot.now,
            reviews: BTreeMap::new(),
            transfers: Transfers::default(),
            operation_numbers: Numbers::new(boot.me.incarnation),
            row_numbers: Numbers::from_random_count(boot.me.incarnation, boot.seed),
            round_numbers: Numbers::new(boot.me.incarnation),
            gossip_at: boot.now,
            compare_at: boot.now,
            is_disk_full: false,
            space: DiskSpace::Ample,
            last_input_at: boot.now,
        }
    }

    /// The layout of the ring on this node.
    #[must_use]
    pub const fn layout(&self) -> &Layout {
        &self.members.state().layout
    }

    /// Advances the counters as if the node had already handled `count` operations and changes, so that the simulator
    /// can test them near their limits.
    pub const fn skip_numbers(&mut self, count: u64) {
        self.operation_numbers.skip(count);
        self.row_numbers = Numbers::new(self.me.incarnation);
        self.row_numbers.skip(count);
    }

    const fn next_operation(&mut self) -> OperationId {
        OperationId(self.operation_numbers.next())
    }

    const fn next_actor(&mut self) -> Actor {
        Actor { node: self.me.node, row: RowNumber(self.row_numbers.next()) }
    }

    /// True if `node` is a replica of the partition.
    fn is_replica(&self, node: NodeId, partition: Partition) -> bool {
        self.members.placement().is_replica(node, partition)
    }

    /// Queries this node's tables. The result arrives later as an input.
    fn ask(&mut self, query: &Query, question: Question, effects: &mut Effects<Message>) {
        let id = QueryId(self.operation_numbers.next());
        self.questions.insert(id, question);
        effects.push(Effect::Query { id, query: query.to_bytes() });
    }

    /// Queries this node's tables for a client. No other node is involved, so this works even before any member has
    /// made contact.
    fn handle_query(&mut self, ticket: Ticket, query: &Query, effects: &mut Effects<Message>) {
        if self.is_ready {
            self.ask(query, Question::Client(ticket), effects);
        } else {
            effects.push(Effect::Refused { ticket, refusal: Refusal::Busy });
        }
    }

    fn handle_result(
        &mut self,
        now: Instant,
        id: QueryId,
        result: Bytes,
        effects: &mut Effects<Message>,
    ) {
        let Some(question) = self.questions.remove(&id) else { return };
        let result = match QueryResult::from_bytes(result) {
            Ok(result) => result,
            Err(error) => {
                let text = format!(
                    "the response of the tables to {question:?} cannot be decoded: {error}"
                );
                effects.push(Effect::Stop(FatalError::StateMachine(text)));
                return;
            }
        };
        match (question, result) {
            (Question::ClusterState, QueryResult::ClusterState(state)) => {
                self.start(now, state, effects);
            }
            (Question::Part(id), QueryResult::Refused) => self.refuse_large(now, id, effects),
            (Question::Part(id), QueryResult::Objects(objects)) => {
                self.take_own_part(now, id, objects.into_iter().next(), effects);
            }
            (Question::Seen(id), QueryResult::Objects(objects)) => {
                self.check_seen(now, id, objects.into_iter().next(), effects);
            }
            (Question::Fetch(from, id), QueryResult::Objects(objects)) => {
                let object = objects.into_iter().next().map(|(_, object)| object);
                send(effects, from.node, Message::Fetched(id, object));
            }
            (Question::Send(to), QueryResult::Objects(objects)) => {
                self.repairs.anti_entropy_objects += objects.len() as u64;
                send(effects, to, Message::Store(OperationId::default(), objects));
            }
            (Question::Partitions(with, theirs), QueryResult::Hashes(own)) => {
                self.compare_partitions(now, with, theirs, &own, effects);
            }
            (Question::Leaves(with, partition, theirs), QueryResult::Hashes(own)) => {
                self.compare_leaves(with, partition, theirs, own, effects);
            }
            (Question::Keys(with, partition, leaves, theirs), QueryResult::Keys(own)) => {
                self.compare_keys(with, partition, leaves, theirs, own, effects);
            }
            (Question::Scan(to, id), QueryResult::Page(page)) => {
                self.return_page(to, id, page, effects);
            }
            (Question::Misplaced, QueryResult::Hashes(own)) => {
                self.start_hand_off(now, &own, effects);
            }
            (Question::HandOff, QueryResult::Objects(objects)) => {
                self.continue_hand_off(now, objects, effects);
            }
            (Question::Offer(from, id, offered), QueryResult::Keys(own)) => {
                self.respond_to_offer(from, id, offered, &own, effects);
            }
            (Question::Overgrown(to, id), QueryResult::Keys(own)) => {
                hand_off::ask_to_keep(to, id, own, effects);
            }
            (Question::Tombstones, QueryResult::Keys(own)) => self.start_purge(now, own, effects),
            (Question::Review(from, id), QueryResult::Keys(own)) => {
                self.finish_review(now, from, id, &own, effects);
            }
            (Question::Client(ticket), result) => {
                effects.push(Effect::Response { ticket, response: result.to_bytes() });
            }
            (question, result) => panic!("the tables respond to {question:?} with {result:?}"),
        }
    }

    /// Starts with the cluster state that the node stored before its restart.
    fn start(&mut self, now: Instant, stored: Option<Bytes>, effects: &mut Effects<Message>) {
        match stored.map(ClusterState::from_bytes).transpose() {
            Ok(state) => {
                let mut state = state.unwrap_or_default();
                self.notebook.recover(core::mem::take(&mut state.notes));
                self.members.merge(now, state);
                self.raise_common_format();
            }
            Err(error) => {
                let text = format!("the stored cluster state cannot be decoded: {error}");
                effects.push(Effect::Stop(FatalError::Corrupt(text)));
                return;
            }
        }
        self.is_ready = true;
        self.has_contact = self.members.nodes().all(|node| node == self.me.node);
        effects.push(Effect::MembershipChanged(self.members.membership()));
        self.serve_waiting_requests(now, effects);
    }

    /// True if clients are served.
    fn is_serving(&self) -> bool {
        let has_ring = self.members.state().layout.version > 0;
        self.is_ready && self.has_contact && has_ring && !self.is_excluded()
    }

    /// True if this node was removed, or runs on an old copy of its disk.
    fn is_excluded(&self) -> bool {
        self.members.is_removed(self.me.node) || self.checkpoints.is_old_copy
    }

    fn serve_waiting_requests(&mut self, now: Instant, effects: &mut Effects<Message>) {
        if self.is_serving() {
            for (_, ticket, request, wall_ms) in core::mem::take(&mut self.waiting_requests) {
                self.handle_request(now, ticket, request, wall_ms, effects);
            }
        }
    }

    /// Ends requests that have waited too long for another member.
    fn end_waiting_requests(&mut self, now: Instant, effects: &mut Effects<Message>) {
        let is_late = |(since, ..): &mut (Instant, _, _, _)| now.since(*since) >= TIMEOUT;
        while let Some((_, ticket, request, _)) = self.waiting_requests.pop_front_if(is_late) {
            let needed = match request {
                Request::Read { quorum, .. } | Request::Change { quorum, .. } => quorum.nodes,
                Request::List(_, needed) => needed,
                Request::Admin(_) | Request::Query(_) => 1,
            };
            let response = Response::TooFewNodes { needed, nodes: Vec::new() }.to_bytes();
            effects.push(Effect::Response { ticket, response });
        }
    }

    fn run_timers(&mut self, now: Instant, effects: &mut Effects<Message>) {
        if !self.unapplied.is_empty() {
            effects.push(Effect::Apply { entries: core::mem::take(&mut self.unapplied) });
        }
        if !self.is_ready {
            let is_asked = |question: &Question| matches!(question, Question::ClusterState);
            if !self.questions.values().any(is_asked) {
                self.ask(&Query::ClusterState, Question::ClusterState, effects);
            }
            return;
        }
        if self.gossip_at <= now {
            self.gossip_at = now.after(GOSSIP_EVERY);
            self.advance_layout(now, effects);
            self.run_checkpoints(now);
            self.write_notes(effects);
            if !self.has_left {
                self.spread_gossip(now, effects);
                self.ping_members(now, effects);
            }
            if self.members.forget_silent_removed(now) {
                effects.push(Effect::MembershipChanged(self.members.membership()));
            }
            self.end_waiting_requests(now, effects);
            self.continue_listings(now, effects);
        }
        if self.compare_at <= now {
            self.received.retain(|_, received_at| now.since(*received_at) < MESSAGE_LIFETIME);
            self.compare_at = now.after(COMPARE_EVERY);
            self.start_comparison(now, effects);
            self.look_for_misplaced(effects);
            self.run_purges(now, effects);
            self.transfers.expire(now);
        }
        self.end_silent_hand_off(now);
        while let Some((at, id)) = self.timers.first().copied().filter(|(at, _)| *at <= now) {
            self.timers.remove(&(at, id));
            self.handle_late(now, id, effects);
        }
    }
}

impl Node for Dynamo {
    type Message = Message;
    type Request = Request;
    type Status = Status;

    fn handle(
        &mut self,
        now: Instant,
        input: Input<Message, Request>,
        effects: &mut Effects<Message>,
    ) {
        self.last_input_at = now;
        let earlier_effects = effects.len();
        match input {
            Input::Message { from, message } => self.handle_message(now, from, message, effects),
            Input::Request { ticket, request: Request::Query(query), .. } => {
                self.handle_query(ticket, &query, effects);
            }
            Input::Request { ticket, .. }
                if self.operations.len().max(self.waiting_requests.len()) >= OPERATIONS_MAX =>
            {
                effects.push(Effect::Refused { ticket, refusal: Refusal::Busy });
            }
            Input::Request { ticket, .. } if self.is_excluded() => {
                effects.push(Effect::Refused { ticket, refusal: Refusal::Stopping });
            }
            Input::Request { ticket, request, wall_ms } if !self.is_serving() => {
                self.waiting_requests.push_back((now, ticket, request, wall_ms));
            }
            Input::Request { ticket, request, wall_ms } => {
                self.handle_request(now, ticket, request, wall_ms, effects);
            }
            Input::Timeout => self.run_timers(now, effects),
            Input::Durable { through } => {
                self.log.durable(through, effects);
                self.take_durable_parts(now, effects);
                self.confirm_admin(effects);
            }
            Input::Applied { durable, .. } => self.log.compact(durable, effects),
            Input::Queried { id, result } => self.handle_result(now, id, result, effects),
            Input::Unreachable { peer } => self.members.lose_contact(now, peer),
            Input::DiskStatus(LogDiskStatus::Failed) => {
                effects.push(Effect::Stop(FatalError::Storage("a write of the log failed".into())));
            }
            Input::DiskStatus(LogDiskStatus::Space(level)) => self.set_space(level, effects),
            Input::DiskStatus(LogDiskStatus::Full) => self.is_disk_full = true,
            Input::DiskStatus(LogDiskStatus::Available) => self.is_disk_full = false,
            // These inputs are only for nodes that replicate their log.
            Input::Fetched { .. }
            | Input::DiskStatus(LogDiskStatus::Limits(_))
            | Input::WallClock { .. }
            | Input::SnapshotReady { .. }
            | Input::SnapshotSent { .. }
            | Input::SnapshotInstalled { .. } => {}
        }
        self.split_long_messages(now, earlier_effects, effects);
        self.hold_back(now, earlier_effects, effects);
    }

    fn deadline(&self) -> Option<Instant> {
        if !self.is_ready {
            let has_asked = !self.questions.is_empty();
            return (!has_asked).then_some(self.gossip_at);
        }
        let timer = self.timers.first().map(|(at, _)| *at);
        let hand_off = self.hand_off.as_ref().map(HandOff::deadline);
        [Some(self.gossip_at), Some(self.compare_at), timer, hand_off].into_iter().flatten().min()
    }

    fn status(&self) -> Status {
        self.build_status()
    }

    fn check(&self) {
        assert!(self.operations.len() <= 2 * OPERATIONS_MAX, "the number of operations is bounded");
        for (id, operation) in &self.operations {
            let has_timer = self.timers.contains(&(operation.next_at, *id));
            assert!(has_timer, "operation {} ends in bounded time", id.0);
        }
    }

    /// The node refuses changes itself, because other replicas may have room for them.
    fn limited_command<'a>(&self, _: &'a Self::Request) -> Option<(DiskSpace, &'a Bytes)> {
        None
    }
}

/// Sends a message that does not depend on a write.
fn send(effects: &mut Effects<Message>, to: NodeId, message: Message) {
    effects.push(Effect::Send { to, message, after: PersistNumber::NONE });
}
