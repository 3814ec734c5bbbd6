//! The replica: which function handles which input, and when the next timeout is due.
//!
//! Some work is cheaper if it is done once for many inputs: appending requests, sending entries, confirming reads. An
//! input only schedules it, and the deadline is then now. The runtime first passes all inputs that have
//! already arrived, then the timeout, which does the scheduled work for all of them.

use alloc::{collections::BTreeMap, vec::Vec};

use kernel::{
    Bytes, ClusterTime, DiskSpace, Effect, Effects, Entry, EntryId, EntryKind, FatalError, FetchId,
    FetchOutcome, HardState, Index, Input, Instant, Lineage, LogDiskStatus, Membership, Node,
    NodeId, PeerId, PersistNumber, Record, Rng, Role, Term,
};

use crate::{
    clock::WallClock,
    commitment::ApplyPipeline,
    config::{Boot, Config},
    durability::{LogChange, PersistProgress},
    election::Votes,
    follower::FollowerState,
    image::image,
    leader::LeaderState,
    message::{Message, MessageBody},
    proposal::ProposalQueue,
    raft_log::RaftLog,
    read::PendingReads,
    reconfigure::MembershipHistory,
    request::Request,
    snapshot::PendingSnapshot,
    space::GroupSpace,
    status::Status,
    tickets::Tickets,
};

/// One replica of a group.
#[derive(Clone, Debug)]
pub struct Raft {
    pub(crate) me: PeerId,
    pub(crate) config: Config,
    pub(crate) rng: Rng,
    pub(crate) now: Instant,
    pub(crate) wall_clock: WallClock,
    pub(crate) role_state: RoleState,
    pub(crate) hard_state: HardState,
    /// The hard state that was last written; the write may still be in flight.
    pub(crate) persisted_hard_state: HardState,
    /// When the last write to the log was issued.
    pub(crate) persisted_at: Instant,
    pub(crate) log: RaftLog,
    /// The terms of the log, including compacted ones.
    pub(crate) lineage: Lineage,
    pub(crate) history: MembershipHistory,
    pub(crate) durability: PersistProgress,
    /// Committed entries that the state machine has not applied yet.
    pub(crate) pipeline: ApplyPipeline,
    /// The last entry that the state machine has applied.
    pub(crate) applied: Index,
    /// The last entry whose effect is in the durable tables.
    pub(crate) flushed: Index,
    /// The tables may be flushed up to this entry.
    pub(crate) flush_limit: Index,
    /// Cluster time at which the state machine next has something to expire.
    pub(crate) next_deadline: Option<ClusterTime>,
    pub(crate) pending_snapshot: Option<PendingSnapshot>,
    pub(crate) tickets: Tickets,
    pub(crate) proposal_queue: ProposalQueue,
    pub(crate) reads: PendingReads,
    pub(crate) fetches: BTreeMap<FetchId, FetchPurpose>,
    pub(crate) fetch_count: u64,
    pub(crate) space: GroupSpace,
    pub(crate) uncertain_until: Option<EntryId>,
    pub(crate) disk_full: bool,
    /// When the election timeout expires, unless a leader is heard from before.
    pub(crate) election_timeout_at: Instant,
    /// True if the next timeout has work to do, see the module's description.
    pub(crate) is_work_scheduled: bool,
    pub(crate) is_stopped: bool,
    /// The membership at the start has been reported.
    has_started: bool,
    reported_role: Option<(Role, Term, Option<NodeId>)>,
    effects: Effects<Message>,
}

/// The role of the replica and the state that belongs to it.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "a replica has only one")]
pub(crate) enum RoleState {
    Follower(FollowerState),
    PreCandidate(Votes),
    Candidate(Votes),
    Leader(LeaderState),
}

/// Why entries are read back from the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FetchPurpose {
    /// To send them to a member that is behind.
    Send {
        /// The member.
        to: NodeId,
        /// The first entry.
        first: Index,
    },
    /// To apply them.
    Apply {
        /// The first entry.
        first: Index,
    },
}

impl Raft {
    /// A replica that starts or restarts with the state `boot`, which recovery has read from its disk.
    ///
    /// # Panics
    /// If the configuration is inconsistent, or `boot` contradicts itself: the tables are ahead of the log (B40), or
    /// the log does not follow its base.
    #[must_use]
    pub fn new(config: Config, boot: Boot, now: Instant) -> Self {
        config.check();
        let mut history = MembershipHistory::new(boot.base.index, boot.membership);
        for entry in &boot.entries {
            history.append(entry);
        }
        // The membership at the start is reported with the first input, once.
        history.take_change();
        // 64 cut points in the retained part of the log, but neither tiny nor huge intervals.
        let cut_interval_bytes = (config.retain_bytes / 64).clamp(2048, 1024 * 1024);
        let lineage = boot.lineage.with_log(boot.base, &boot.entries);
        let log = RaftLog::new(boot.base, boot.base_cluster_time, boot.entries, cut_interval_bytes);
        assert!(boot.applied >= boot.base.index, "the tables contain all compacted entries");
        assert!(boot.applied <= log.last().index, "the tables are never ahead of the log");
        let mut hard_state = boot.hard_state;
        hard_state.commit = hard_state.commit.max(boot.applied).min(log.last().index);
        assert!(
            log.last().term <= hard_state.term,
            "the log has no entry of a later term than the current one"
        );
        let mut raft = Self {
            me: boot.me,
            rng: Rng::new(boot.seed),
            now,
            wall_clock: WallClock::default(),
            role_state: RoleState::Follower(FollowerState::default()),
            persisted_hard_state: hard_state,
            persisted_at: Instant::default(),
            hard_state,
            durability: PersistProgress::new(log.last().index),
            log,
            lineage,
            history,
            pipeline: ApplyPipeline::new(boot.applied),
            applied: boot.applied,
            flushed: boot.applied,
            flush_limit: boot.applied,
            next_deadline: None,
            space: GroupSpace::default(),
            pending_snapshot: None,
            tickets: Tickets::default(),
            proposal_queue: ProposalQueue::default(),
            reads: PendingReads::default(),
            fetches: BTreeMap::new(),
            fetch_count: 0,
            uncertain_until: boot.uncertain_until,
            disk_full: false,
            election_timeout_at: now,
            is_work_scheduled: true,
            is_stopped: false,
            has_started: false,
            reported_role: None,
            effects: Vec::new(),
            config,
        };
        raft.reset_election_timer();
        raft.evict();
        raft
    }

    /// The current membership: the latest configuration in the log, committed or not (§6).
    #[must_use]
    pub fn membership(&self) -> &Membership {
        self.history.current()
    }

    /// The role of the replica.
    #[must_use]
    pub const fn role(&self) -> Role {
        match self.role_state {
            RoleState::Follower(_) => Role::Follower,
            RoleState::PreCandidate(_) => Role::PreCandidate,
            RoleState::Candidate(_) => Role::Candidate,
            RoleState::Leader(_) => Role::Leader,
        }
    }

    /// The leader, as far as the replica knows.
    #[must_use]
    pub const fn leader(&self) -> Option<NodeId> {
        match &self.role_state {
            RoleState::Follower(follower_state) => match follower_state.leader {
                Some(leader) => Some(leader.node),
                None => None,
            },
            RoleState::PreCandidate(_) | RoleState::Candidate(_) => None,
            RoleState::Leader(_) => Some(self.me.node),
        }
    }

    pub(crate) const fn leader_state(&self) -> Option<&LeaderState> {
        match &self.role_state {
            RoleState::Leader(leader_state) => Some(leader_state),
            _ => None,
        }
    }

    pub(crate) const fn leader_state_mut(&mut self) -> Option<&mut LeaderState> {
        match &mut self.role_state {
            RoleState::Leader(leader_state) => Some(leader_state),
            _ => None,
        }
    }

    pub(crate) fn emit(&mut self, effect: Effect<Message>) {
        self.effects.push(effect);
    }

    /// Sends a message at once.
    pub(crate) fn send(&mut self, to: NodeId, body: MessageBody) {
        self.send_after(to, body, PersistNumber::NONE);
    }

    /// Sends a message once everything that the replica has decided so far is durable (O2).
    pub(crate) fn send_after_persist(&mut self, to: NodeId, body: MessageBody) {
        let after = self.persist_hard_state();
        self.send_after(to, body, after);
    }

    fn send_after(&mut self, to: NodeId, body: MessageBody, after: PersistNumber) {
        assert!(to != self.me.node, "a node does not send to itself");
        let message = Message { term: self.hard_state.term, body };
        self.effects.push(Effect::Send { to, message, after });
    }

    /// Writes term and vote if they have changed. Returns the number of the last write.
    pub(crate) fn persist_hard_state(&mut self) -> PersistNumber {
        if (self.persisted_hard_state.term, self.persisted_hard_state.vote)
            != (self.hard_state.term, self.hard_state.vote)
        {
            self.persist(LogChange::default(), Vec::new());
        }
        self.durability.issued()
    }

    /// True if everything that the replica has decided is durable.
    pub(crate) fn is_all_durable(&self) -> bool {
        (self.persisted_hard_state.term, self.persisted_hard_state.vote)
            == (self.hard_state.term, self.hard_state.vote)
            && self.durability.issued() == self.durability.finished()
    }

    /// Writes a change of the log, together with the hard state if that has changed.
    pub(crate) fn persist(&mut self, change: LogChange, mut records: Vec<Record>) -> PersistNumber {
        self.persisted_at = self.now;
        self.check_hard_state_change();
        if self.persisted_hard_state != self.hard_state {
            self.persisted_hard_state = self.hard_state;
            // The hard state comes first: if the records are split into several batches, the disk must not have
            // entries of a term that it does not know yet (B29).
            records.insert(0, Record::HardState(self.hard_state));
        }
        let number = self.durability.issue(change, self.now);
        self.effects.push(Effect::Persist { number, records });
        number
    }

    /// Deletes the entries from `truncate_from` on, appends `entries`, and writes both changes.
    pub(crate) fn append(&mut self, truncate_from: Option<Index>, entries: Vec<Entry>) {
        let mut records = Vec::with_capacity(3);
        if let Some(from) = truncate_from {
            assert!(from > self.hard_state.commit, "committed entries are never truncated");
            assert!(self.leader_state().is_none(), "a leader only appends to its log");
            self.log.truncate(from);
            self.history.truncate(from);
            self.lineage.truncate(from);
            records.push(Record::Truncate(from));
        }
        for entry in &entries {
            if matches!(entry.kind(), EntryKind::Configuration | EntryKind::Format) {
                self.forget_logged_limits();
            }
            self.wall_clock.note_entry(entry);
            self.history.append(entry);
            self.lineage.append(self.log.last(), entry);
            self.log.append(entry.clone());
        }
        if !entries.is_empty() {
            records.push(Record::Entries(entries));
        }
        assert!(
            self.log.last().term <= self.hard_state.term,
            "the log has no entry of a later term than the current one"
        );
        self.start_stall_timer();
        let ends_at = Some(self.log.last().index);
        self.persist(LogChange { truncate_from, ends_at }, records);
    }

    /// Stops the replica for good: it handles no more inputs.
    pub(crate) fn fail(&mut self, fault: FatalError) {
        self.is_stopped = true;
        self.effects.push(Effect::Stop(fault));
    }

    pub(crate) const fn schedule_work(&mut self) {
        self.is_work_scheduled = true;
    }

    /// Reads entries back from the log on disk.
    pub(crate) fn fetch(
        &mut self,
        purpose: FetchPurpose,
        first: Index,
        last: Index,
        bytes_max: u64,
    ) -> FetchId {
        assert!(
            self.log.base().index < first && first <= last && last <= self.log.last().index,
            "only entries of the log are read back"
        );
        self.fetch_count += 1;
        let id = FetchId(self.fetch_count);
        self.fetches.insert(id, purpose);
        self.emit(Effect::Fetch { id, first, last, bytes_max });
        id
    }

    fn on_fetched(&mut self, id: FetchId, outcome: FetchOutcome) {
        match self.fetches.remove(&id) {
            Some(FetchPurpose::Send { to, first }) => {
                self.on_fetched_to_send(id, to, first, outcome);
            }
            Some(FetchPurpose::Apply { first }) => self.on_fetched_to_apply(first, outcome),
            None => {}
        }
    }

    fn on_timeout(&mut self) {
        self.expire_tickets();
        match &self.role_state {
            RoleState::Leader(_) => self.run_leader_timers(),
            _ if self.now >= self.election_timeout_at => self.start_pre_vote(),
            _ => {}
        }
        self.retry_read_index();
        if core::mem::take(&mut self.is_work_scheduled) {
            self.run_scheduled_work();
        }
    }

    fn run_scheduled_work(&mut self) {
        self.propose_or_forward();
        self.confirm_reads();
        self.replicate();
        self.apply_committed();
    }

    fn on_log_disk_status(&mut self, status: LogDiskStatus) {
        match status {
            LogDiskStatus::Failed => {
                self.fail(FatalError::Storage("a write or a flush of the log failed".into()));
            }
            LogDiskStatus::Full => self.disk_full = true,
            LogDiskStatus::Available => self.disk_full = false,
            LogDiskStatus::Space(level) => self.space.own = level,
            LogDiskStatus::Limits(limits) => self.space.limits = Some(limits),
        }
        if self.space.own != DiskSpace::Ample && !self.is_stopped {
            self.compact();
        }
    }

    /// Ends the uncertainty about the end of the log once the disk holds the log up to the last entry that may have
    /// been lost.
    fn clear_uncertain_tail(&mut self) {
        let index = self.durability.durable_index();
        let end = self.log.term_at(index).map(|term| EntryId { term, index });
        if end.is_some_and(|end| self.uncertain_until.is_some_and(|until| until <= end)) {
            self.uncertain_until = None;
        }
    }

    fn on_durable(&mut self, through: PersistNumber) {
        self.durability.finish(through);
        self.clear_uncertain_tail();
        self.count_own_vote();
        self.install_if_durable();
        self.advance_commit();
        self.allow_flush();
    }

    /// Reports changes of the role and the membership after an input has been handled.
    fn report_changes(&mut self) {
        self.persist_hard_state();
        let reported_role = (self.role(), self.hard_state.term, self.leader());
        if self.reported_role != Some(reported_role) {
            self.reported_role = Some(reported_role);
            let (role, term, leader) = reported_role;
            self.emit(Effect::Role { role, term, leader });
        }
        while self.history.take_change() {
            let membership = self.membership().clone();
            self.emit(Effect::MembershipChanged(membership));
            self.update_peers();
        }
    }
}

impl Node for Raft {
    type Message = Message;
    type Request = Request;
    type Status = Status;

    fn handle(
        &mut self,
        now: Instant,
        input: Input<Message, Request>,
        effects: &mut Effects<Message>,
    ) {
        assert!(now >= self.now, "time does not go backwards");
        self.now = now;
        if self.is_stopped {
            return;
        }

        // The host learns the members with the first input that can have effects.
        let is_clock = matches!(input, Input::WallClock { .. });
        if !is_clock && !core::mem::replace(&mut self.has_started, true) {
            self.emit(Effect::MembershipChanged(self.membership().clone()));
        }

        match input {
            Input::Message { from, message } => self.on_message(from, message),
            Input::Request { ticket, request, wall_ms } => {
                self.on_request(ticket, request, wall_ms);
            }
            Input::Timeout => self.on_timeout(),
            Input::WallClock { start_ns } => return self.on_wall_clock(start_ns),
            Input::Durable { through } => self.on_durable(through),
            Input::DiskStatus(fault) => self.on_log_disk_status(fault),
            Input::Applied { index, durable, next_deadline } => {
                self.on_applied(index, durable, next_deadline);
            }
            Input::Fetched { id, outcome } => self.on_fetched(id, outcome),
            Input::SnapshotReady { meta, generation, lineage } => {
                self.on_snapshot_received(meta, generation, lineage);
            }
            Input::SnapshotSent { to, delivered } => self.on_snapshot_sent(to, delivered),
            Input::SnapshotInstalled { index } => self.on_snapshot_installed(index),
            Input::Unreachable { peer } => self.on_unreachable(peer),
            Input::Queried { .. } => unreachable!("consensus queries no tables"),
        }

        if !self.is_stopped {
            self.report_changes();
        }
        effects.append(&mut self.effects);
    }

    fn deadline(&self) -> Option<Instant> {
        if self.is_stopped {
            return None;
        }
        if self.is_work_scheduled {
            return Some(self.now);
        }
        let role_deadline = match &self.role_state {
            RoleState::Leader(leader_state) => {
                Some(leader_state.next_deadline(self.next_tick_at()))
            }
            _ => Some(self.election_timeout_at),
        };
        [role_deadline, self.tickets.next_deadline(), self.reads.retry_at()]
            .into_iter()
            .flatten()
            .min()
    }

    fn status(&self) -> Status {
        self.build_status()
    }

    fn check(&self) {
        self.check_invariants();
    }

    fn request_bytes(request: &Request) -> u64 {
        request.size()
    }

    fn limited_command<'a>(&self, request: &'a Request) -> Option<(DiskSpace, &'a Bytes)> {
        let Request::Command { data, .. } = request else { return None };
        let space = self.effective_space();
        (space >= DiskSpace::Low).then_some((space, data))
    }
}

image!(struct Raft {
    me, config, rng, now, role_state, hard_state, persisted_hard_state, log, history, durability, pipeline, applied,
    flushed, flush_limit, next_deadline, pending_snapshot, tickets, proposal_queue, reads, fetches, fetch_count,
    uncertain_until, disk_full, election_timeout_at, is_work_scheduled, is_stopped, has_started, reported_role,
    space, wall_clock, persisted_at, lineage,
} without { effects });

image!(enum RoleState {
    0 => Follower(follower_state),
    1 => PreCandidate(poll),
    2 => Candidate(poll),
    3 => Leader(leader_state),
});

image!(enum FetchPurpose {
    0 => Send { to, first },
    1 => Apply { first },
});
