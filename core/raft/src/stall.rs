//! Stalls: cluster time stands still while the leader cannot commit, as it does without a leader. No renewal can be
//! acknowledged then, so no lease may run out.
//!
//! ```text
//!   idle ── append ──▶ waiting ── no commit for STALL_AFTER ──▶ stalled: the clock has stopped
//!     ▲                 │   ▲                                      │
//!     └─ all committed ─┘   └────────────── any commit ────────────┘
//! ```
//! Expiry dates must not be postponed by a stall, so a tick records the time of day again before the next command. A
//! replica without a wall clock cannot write that tick, and never stops its clock.
//!
//! Cluster time never runs faster than a leader's clock. So whatever fails later, a lease lasts at least as long as it
//! had left when the clock stopped. [`Request::ReadStall`](crate::Request::ReadStall) reads the stopped clock without
//! writing to disk.

use alloc::collections::VecDeque;
use core::time::Duration;

use kernel::{Bytes, ClusterTime, Index, Instant, NodeId, Origin, Refusal, Wire};

use crate::{
    image::image, message::ForwardOutcome, node::Raft, progress::Progress, quorum, request::Stall,
};

/// Cluster time stops once entries have waited this long without any commit.
pub const STALL_AFTER: Duration = Duration::from_millis(500);

/// While anything can expire, the state machine asks for a tick within this time.
const TICK_INTERVAL_MAX: Duration = Duration::from_secs(5);

/// Cluster time during one term.
#[derive(Clone, Debug)]
pub(crate) struct LeaderClock {
    /// Cluster time when the term began, and the leader's own clock at that moment.
    start: (ClusterTime, Instant),
    /// When the clock stops or has stopped. `None` while all entries are committed.
    stops_at: Option<Instant>,
    /// The length of the stalls that have ended.
    past_stalls: Duration,
    /// The last tick that logged the time of day after a stall, and the total length of all stalls up to that tick.
    logged: (Index, Duration),
    /// The total length of the stalls up to an earlier such tick, which has been applied.
    applied_stalls: Duration,
    /// When the disks of the other voters were last found to be stalled too.
    shared_stall_at: Instant,
    /// Responses that wait until a quorum has answered a heartbeat round.
    reads: VecDeque<StallRead>,
}

#[derive(Clone, Debug)]
struct StallRead {
    round: u64,
    origin: Origin,
    stall: Stall,
}

impl LeaderClock {
    pub(crate) const fn new(cluster_time: ClusterTime, now: Instant) -> Self {
        Self {
            start: (cluster_time, now),
            stops_at: None,
            past_stalls: Duration::ZERO,
            logged: (Index(0), Duration::ZERO),
            applied_stalls: Duration::ZERO,
            shared_stall_at: Instant(0),
            reads: VecDeque::new(),
        }
    }

    /// Cluster time at `now`.
    pub(crate) fn time(&self, now: Instant) -> ClusterTime {
        let (cluster_time, since) = self.start;
        cluster_time.after(now.since(since).saturating_sub(self.stalls(now)))
    }

    /// When the clock reaches `time`; `None` if it stops earlier.
    pub(crate) fn instant_of(&self, time: ClusterTime) -> Option<Instant> {
        let (cluster_time, since) = self.start;
        let running = Duration::from_nanos(time.0.saturating_sub(cluster_time.0));
        let at = since.after(running).after(self.past_stalls);
        self.stops_at.is_none_or(|stops_at| at <= stops_at).then_some(at)
    }

    /// An upper bound on how far stalls have made the state machine's time of day lag, once `applied` is applied.
    pub(crate) fn wall_lag(&self, now: Instant, applied: Index) -> Duration {
        self.stalls(now).saturating_sub(self.stalls_in_tables(applied))
    }

    fn stalls_in_tables(&self, applied: Index) -> Duration {
        let (tick, stalls) = self.logged;
        if applied >= tick { stalls } else { self.applied_stalls }
    }

    /// For how long the clock has stood still in this term.
    fn stalls(&self, now: Instant) -> Duration {
        self.past_stalls + self.stops_at.map_or(Duration::ZERO, |at| now.since(at))
    }
}

impl Raft {
    /// True if this replica leads, and its clock has stopped.
    pub(crate) fn is_stalled(&self) -> bool {
        let stops_at = self.leader_state().and_then(|leader_state| leader_state.clock.stops_at);
        stops_at.is_some_and(|at| at <= self.now)
    }

    /// Starts the stall timer if there are uncommitted entries and the timer is not running yet.
    pub(crate) fn start_stall_timer(&mut self) {
        let is_waiting = self.hard_state.commit < self.log.last().index && self.has_wall_clock();
        let stops_at = self.now.after(STALL_AFTER);
        if is_waiting && let Some(leader_state) = self.leader_state_mut() {
            leader_state.clock.stops_at.get_or_insert(stops_at);
        }
    }

    /// Restarts the stall timer after a commit, and resumes the clock. So a long backlog or a slow link does not stop
    /// the clock as long as commits keep coming.
    pub(crate) fn reset_stall_timer(&mut self) {
        let now = self.now;
        if let Some(leader_state) = self.leader_state_mut() {
            leader_state.clock.past_stalls = leader_state.clock.stalls(now);
            leader_state.clock.stops_at = None;
        }
        self.start_stall_timer();
    }

    /// Appends a tick with the time of day, if the clock has stood still since the last one.
    pub(crate) fn log_stalled_time(&mut self) {
        let now = self.now;
        let applied = self.applied;
        let tick = self.log.last().index.next();
        let Some(leader_state) = self.leader_state_mut() else { return };
        let clock = &mut leader_state.clock;
        if clock.stalls(now) > clock.logged.1 {
            clock.applied_stalls = clock.stalls_in_tables(applied);
            clock.logged = (tick, clock.stalls(now));
            self.append_time_of_day();
        }
    }

    /// Records when the other voters could not elect a leader because their disks are stalled too: they have received
    /// the next entry but do not acknowledge it. In that case the leader does not step down, provided that a deadline
    /// is pending, because the holder of a lease may need to read the stopped clock.
    pub(crate) fn note_shared_stall(&mut self) {
        let Some(leader_state) = self.leader_state() else { return };
        if !self.is_stalled() {
            return;
        }
        let now = self.now;
        let commit = self.hard_state.commit;
        let is_stalled = |peer: &Progress| {
            (peer.matched..peer.received).contains(&commit)
                && now.since(peer.last_contact) <= self.config.election_timeout_max
        };
        let may_vote = |node| leader_state.peers.get(&node).is_some_and(|peer| !is_stalled(peer));
        let soon = leader_state.clock.time(now).after(TICK_INTERVAL_MAX);
        if self.next_deadline.is_some_and(|deadline| deadline <= soon)
            && !quorum::has_quorum(self.membership(), may_vote)
            && let Some(leader_state) = self.leader_state_mut()
        {
            leader_state.clock.shared_stall_at = now;
        }
    }

    /// Since when the leader has been waiting for its disk while other voters could have taken over.
    pub(crate) fn own_stall_start(&self) -> Option<Instant> {
        Some(self.durability.oldest_write_at()?.max(self.leader_state()?.clock.shared_stall_at))
    }

    /// Handles [`Request::ReadStall`](crate::Request::ReadStall). As for a read, the leader must have committed in its
    /// term, and a quorum must answer its next heartbeat. Otherwise a later leader could exist, whose clock is running.
    pub(crate) fn read_stall(&mut self, origin: Origin) {
        let now = self.now;
        let commit = self.hard_state.commit;
        let is_known = self.is_stalled() && self.log.term_at(commit) == Some(self.hard_state.term);
        let leader_state = if is_known { self.leader_state_mut() } else { None };
        let Some(leader_state) = leader_state else {
            return self.end_request(origin, ForwardOutcome::Done(Bytes::new()));
        };
        let stall = Stall { commit, cluster_time: leader_state.clock.time(now) };
        leader_state.clock.reads.push_back(StallRead {
            round: leader_state.round + 1,
            origin,
            stall,
        });
        self.finish_stall_reads();
    }

    /// Sends the responses that a quorum has confirmed.
    pub(crate) fn finish_stall_reads(&mut self) {
        while let Some(StallRead { origin, stall, .. }) = self.take_confirmed_stall_read() {
            self.end_request(origin, ForwardOutcome::Done(stall.to_bytes()));
        }
    }

    fn take_confirmed_stall_read(&mut self) -> Option<StallRead> {
        let leader_state = self.leader_state()?;
        let round = leader_state.clock.reads.front()?.round;
        let has_answered = |node: NodeId| {
            node == self.me.node
                || leader_state.peers.get(&node).is_some_and(|peer| peer.answered_round >= round)
        };
        let is_confirmed = quorum::has_quorum(self.membership(), has_answered);
        self.leader_state_mut()?.clock.reads.pop_front_if(|_| is_confirmed)
    }

    /// Refuses the pending stall reads after the leader has stepped down.
    pub(crate) fn refuse_stall_reads(&mut self, clock: LeaderClock) {
        for StallRead { origin, .. } in clock.reads {
            self.refuse(origin, Refusal::LeadershipLost);
        }
    }
}

image!(struct LeaderClock { start, stops_at, past_stalls, logged, applied_stalls, shared_stall_at, reads });

image!(struct StallRead { round, origin, stall });

image!(struct Stall { commit, cluster_time });
