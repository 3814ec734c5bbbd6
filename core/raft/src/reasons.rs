//! Diagnostics: the status of a replica, why it grants or refuses a vote, and why a leader steps down. Nothing here
//! affects a decision. The functions that give reasons are called before the input is handled, and the simulator
//! compares their results with what the replica then does.

use alloc::{collections::BTreeMap, vec::Vec};

use kernel::{Entry, Index, Instant, NodeId, PeerId, PersistNumber};

use crate::{
    follower::FollowerState,
    message::{Message, MessageBody},
    node::{Raft, RoleState},
    progress::Progress,
    quorum,
    status::{PeerStatus, Status, StepDownReason, VoteDecision},
};

impl Raft {
    pub(crate) fn build_status(&self) -> Status {
        let timeout = self.config.election_timeout_max;
        let peers = self.leader_state().map_or_else(BTreeMap::new, |leader_state| {
            let peer_status = |progress: &Progress| PeerStatus {
                matched: progress.matched,
                next: progress.next,
                state: progress.state_name(),
                recently_active: self.now.since(progress.last_contact) <= timeout,
            };
            leader_state
                .peers
                .iter()
                .map(|(node, progress)| (*node, peer_status(progress)))
                .collect()
        });

        Status {
            me: self.me,
            role: self.role(),
            term: self.hard_state.term,
            leader: self.leader(),
            commit: self.hard_state.commit,
            applied: self.applied,
            last: self.log.last().index,
            durable: self.durability.durable_index(),
            base: self.log.base().index,
            last_term: self.log.last().term,
            cluster_time: self.log.last_cluster_time(),
            clock_set_at: self.wall_clock.set_at,
            membership: self.membership().clone(),
            waiting: self.tickets.len(),
            uncertain: self.uncertain_until.is_some(),
            disk_full: self.disk_full || self.space.own >= kernel::DiskSpace::Low,
            peers,
        }
    }

    /// How the replica would respond to `message` at `now`. `None` if it is no vote or pre-vote request.
    #[must_use]
    pub fn vote_decision(
        &self,
        now: Instant,
        from: PeerId,
        message: &Message,
    ) -> Option<VoteDecision> {
        let (last, is_pre_vote, is_transfer) = match message.body {
            MessageBody::PreVote { last } => (last, true, false),
            MessageBody::Vote { last, transfer } => (last, false, transfer),
            _ => return None,
        };

        // The conditions are those of `election.rs`, in the order in which a request meets them.
        let term = self.hard_state.term;
        let own_last = self.log.last();
        let is_later = message.term > term;
        Some(if message.term < term {
            VoteDecision::EarlierTerm
        } else if (is_pre_vote || is_later && !is_transfer) && self.hears_from_leader_at(now) {
            VoteDecision::LeaderActive
        } else if self.uncertain_until.is_some() || self.pending_snapshot.is_some() {
            VoteDecision::LogUncertain
        } else if let Some(vote) =
            self.hard_state.vote.filter(|vote| !is_pre_vote && !is_later && *vote != from.node)
        {
            VoteDecision::AlreadyVoted(vote)
        } else if !is_pre_vote && !is_later && self.leader().is_some() {
            VoteDecision::FollowsLeader
        } else if last < own_last {
            VoteDecision::LogNotUpToDate { own_last, candidate_last: last }
        } else {
            VoteDecision::Granted
        })
    }

    fn hears_from_leader_at(&self, now: Instant) -> bool {
        match &self.role_state {
            RoleState::Leader(_) => true,
            RoleState::Follower(FollowerState {
                leader: Some(_),
                last_contact: Some(last_contact),
                ..
            }) => now.since(*last_contact) < self.config.election_timeout_min,
            _ => false,
        }
    }

    /// Why the leader would step down at `now`. `None` if it would not, or does not lead.
    #[must_use]
    pub fn step_down_reason(&self, now: Instant) -> Option<StepDownReason> {
        let leader_state =
            self.leader_state().filter(|leader_state| leader_state.heartbeat_at <= now)?;
        let has_contact = |node: NodeId| {
            let last_contact = leader_state.peers.get(&node).map(|progress| progress.last_contact);
            node == self.me.node
                || last_contact.is_some_and(|last_contact| {
                    now.since(last_contact) <= self.config.election_timeout_max
                })
        };
        if !quorum::has_quorum(self.membership(), has_contact) {
            return Some(StepDownReason::NoQuorum);
        }
        let write_duration = self.own_stall_start().map(|since| now.since(since));
        let is_stalled = write_duration
            .is_some_and(|write_duration| write_duration > self.config.disk_stall_timeout);
        (is_stalled && self.membership().voters.len() > 1).then_some(StepDownReason::DiskStalled)
    }

    /// The last entry that a quorum has although it is not committed. It is of an earlier term, and could still be
    /// overwritten (§5.4.2, figure 8).
    #[must_use]
    pub fn uncommitted_quorum_index(&self) -> Option<Index> {
        let leader_state = self.leader_state()?;
        let own_index = self.durability.durable_index();
        let matched = |node: NodeId| {
            let peer = leader_state.peers.get(&node).map(|progress| progress.matched);
            if node == self.me.node { own_index } else { peer.unwrap_or_default() }
        };
        let quorum_index = quorum::committed_index(self.membership(), matched);
        (quorum_index > self.hard_state.commit
            && self.log.term_at(quorum_index) != Some(self.hard_state.term))
        .then_some(quorum_index)
    }

    /// When the election timeout expires, unless a leader is heard from before.
    #[must_use]
    pub const fn election_timeout_at(&self) -> Instant {
        self.election_timeout_at
    }

    /// The number of the last write that is known to be durable.
    #[must_use]
    pub const fn finished_write(&self) -> PersistNumber {
        self.durability.finished()
    }

    /// The last entries of the log that are in memory, at most `count`.
    #[must_use]
    pub fn last_entries(&self, count: usize) -> Vec<Entry> {
        let last = self.log.last().index;
        let first = Index((last.0 + 1).saturating_sub(count as u64)).max(self.log.first_cached());
        self.log.cached(first, last, u64::MAX).unwrap_or_default()
    }

    /// The candidate that the replica has voted for in its term.
    #[must_use]
    pub const fn vote(&self) -> Option<NodeId> {
        self.hard_state.vote
    }
}
