//! Membership changes (§6, thesis §4).
//!
//! A configuration is in force as soon as it is in the log, and no longer if its entry is truncated. A change of one
//! vote needs one entry. A larger change needs two: first a joint configuration, in which majorities of both the old
//! and the new voters must agree, and once that is committed, the new one.

use alloc::{
    collections::{BTreeSet, VecDeque},
    format, vec,
};

use kernel::{Entry, EntryKind, Index, Membership, NodeId, Origin, Refusal, Wire};

use crate::{
    image::image,
    leader::{LeaderState, NewEntry},
    message::MessageBody,
    node::Raft,
    progress::Progress,
    request::MembershipChange,
};

/// The configurations in the log, oldest first; at least one.
#[derive(Clone, Debug)]
pub(crate) struct MembershipHistory {
    configurations: VecDeque<(Index, Membership)>,
    has_changed: bool,
}

impl MembershipHistory {
    /// A history that starts with the configuration as of the log's base.
    pub(crate) fn new(base: Index, membership: Membership) -> Self {
        membership.check();
        Self { configurations: VecDeque::from([(base, membership)]), has_changed: false }
    }

    /// The configuration in force.
    pub(crate) fn current(&self) -> &Membership {
        &self.configurations.back().expect("the list of configurations is never empty").1
    }

    /// The index of the configuration in force.
    pub(crate) fn index(&self) -> Index {
        self.configurations.back().expect("the list of configurations is never empty").0
    }

    /// The configuration as of `index`.
    pub(crate) fn as_of(&self, index: Index) -> &Membership {
        let at = self.configurations.iter().rev().find(|(since, _)| *since <= index);
        &at.expect("the log's base has a configuration").1
    }

    pub(crate) fn append(&mut self, entry: &Entry) {
        if entry.kind() == EntryKind::Configuration {
            let membership = Membership::from_bytes(entry.data().clone())
                .expect("a configuration entry with a matching checksum is well-formed");
            membership.check();
            assert!(entry.index() > self.index(), "configurations are in the order of the log");
            // The first configuration entry contains the founders' addresses as its leader knew them. Each founder
            // keeps the addresses that it was configured with instead.
            let founders = self.current();
            let matches_founders =
                self.index() == Index(0) && founders.has_same_members(&membership);
            let membership = if matches_founders { founders.clone() } else { membership };
            self.configurations.push_back((entry.index(), membership));
            self.has_changed = true;
        }
    }

    pub(crate) fn truncate(&mut self, from: Index) {
        while self.configurations.pop_back_if(|(index, _)| *index >= from).is_some() {
            self.has_changed = true;
        }
        assert!(!self.configurations.is_empty(), "the log's base has a configuration");
    }

    pub(crate) fn compact(&mut self, base: Index) {
        while self.configurations.get(1).is_some_and(|(index, _)| *index <= base) {
            self.configurations.pop_front();
        }
        assert!(self.configurations[0].0 <= base, "the log's base has a configuration");
    }

    pub(crate) fn reset(&mut self, base: Index, membership: Membership) {
        membership.check();
        *self = Self::new(base, membership);
        self.has_changed = true;
    }

    /// True once after each change of the configuration in force.
    pub(crate) const fn take_change(&mut self) -> bool {
        core::mem::replace(&mut self.has_changed, false)
    }
}

impl Raft {
    /// Appends a membership change to the log, or refuses it.
    pub(crate) fn propose_change(&mut self, origin: Origin, change: &MembershipChange) {
        match self.plan_change(change) {
            Ok(next) => {
                if origin.peer == self.me {
                    self.tickets.mark_proposed(origin.ticket);
                }
                // A request for a joint change gets its response from the second configuration entry, not from the
                // joint one.
                let entry_origin = (!next.is_joint()).then_some(origin);
                if next.is_joint()
                    && let Some(leader_state) = self.leader_state_mut()
                {
                    leader_state.change_origin = Some(origin);
                }
                self.append_configuration(&next, entry_origin);
            }
            Err(refusal) => self.refuse(origin, refusal),
        }
    }

    pub(crate) fn append_configuration(&mut self, next: &Membership, origin: Option<Origin>) {
        next.check();
        let new_entry = NewEntry { origin, ..NewEntry::of(EntryKind::Configuration) };
        let entry = self.make_entry(new_entry, &next.to_bytes(), self.log.last().index.next());
        self.append(None, vec![entry]);
        self.schedule_work();
    }

    /// True if no change can be made now. Only one change at a time is allowed, and none before an entry of this term
    /// is committed, because a change of an earlier leader may still be undone (thesis §4.1, B58).
    pub(crate) fn has_pending_change(&self, leader_state: &LeaderState) -> bool {
        self.history.index() > self.hard_state.commit
            || self.membership().is_joint()
            || self.hard_state.commit < leader_state.first_index
    }

    /// The configuration after `change`, or why it is refused.
    fn plan_change(&self, change: &MembershipChange) -> Result<Membership, Refusal> {
        let leader_state = self.leader_state().ok_or(Refusal::LeadershipLost)?;
        if self.disk_full {
            return Err(Refusal::DiskFull);
        }
        if self.has_pending_change(leader_state) {
            return Err(Refusal::ChangeInProgress);
        }
        let next = apply_change(self.membership(), change)?;
        for newcomer in next.voters.difference(&self.membership().voters) {
            self.check_caught_up(*newcomer)?;
        }
        // A quorum of the new voters must be active. Otherwise nothing could be committed any more, not even a change
        // that undoes this one.
        if !self.hears_from_quorum(&next) {
            return Err(Refusal::TooFewVoters);
        }
        Ok(next)
    }

    /// Refuses to give a vote to a learner that has not yet acknowledged nearly all of the log, because it could delay
    /// every commit (B60). It may lack a few entries, or only entries that are younger than an election timeout. On a
    /// link with a long round trip, many entries are always in flight.
    fn check_caught_up(&self, newcomer: NodeId) -> Result<(), Refusal> {
        let progress =
            self.leader_state().and_then(|leader_state| leader_state.peers.get(&newcomer));
        let matched = progress.map_or(Index(0), |progress| progress.matched);
        let behind = self.log.last().index.0 - matched.0;
        let is_caught_up =
            behind <= self.config.promotion_lag_max || self.lacks_only_recent_entries(matched);
        if matched == Index(0) || !is_caught_up {
            return Err(Refusal::NotCaughtUp { behind });
        }
        Ok(())
    }

    /// True if the first entry that the member lacks was made within an election timeout.
    fn lacks_only_recent_entries(&self, matched: Index) -> bool {
        let next = self.log.cached_range(matched.next(), matched.next());
        let made = next.and_then(|mut entries| entries.next()).map(Entry::cluster_time);
        let now = self.leader_state().map(|leader_state| leader_state.cluster_time(self.now));
        made.zip(now).is_some_and(|(made, now)| made.after(self.config.election_timeout_max) >= now)
    }

    /// Continues after a commit: ends a joint configuration, or steps down if this leader is no longer a voter.
    pub(crate) fn on_configuration_committed(&mut self) {
        if self.history.index() > self.hard_state.commit || self.leader_state().is_none() {
            return;
        }
        if self.membership().is_joint() {
            let next = leave_joint(self.membership());
            let origin =
                self.leader_state_mut().and_then(|leader_state| leader_state.change_origin.take());
            self.append_configuration(&next, origin);
        } else if !self.membership().voters.contains(&self.me.node) {
            self.hand_over_leadership();
        }
    }

    /// Steps down after the configuration without this leader is committed. The other members learn the commit index,
    /// and the most up-to-date voter starts an election at once.
    fn hand_over_leadership(&mut self) {
        let successor = self.most_up_to_date_voter();
        self.replicate();
        if let Some(successor) = successor {
            self.send_after_persist(successor, MessageBody::TimeoutNow);
        }
        self.become_follower(None);
    }

    /// Adapts a leader's list of peers to the configuration in force.
    pub(crate) fn update_peers(&mut self) {
        let me = self.me.node;
        let now = self.now;
        let next = self.log.last().index.next();
        let members: BTreeSet<NodeId> = self.membership().members.keys().copied().collect();
        if let Some(leader_state) = self.leader_state_mut() {
            leader_state.peers.retain(|node, _| members.contains(node));
            for node in members.into_iter().filter(|node| *node != me) {
                leader_state.peers.entry(node).or_insert_with(|| Progress::new(next, now));
            }
        }
        // A smaller configuration may already have a quorum.
        self.advance_commit();
        self.finish_reads();
        self.schedule_work();
    }
}

/// The membership after `change`. It is joint if more than one vote changes.
fn apply_change(membership: &Membership, change: &MembershipChange) -> Result<Membership, Refusal> {
    let bad = |why: &str| Err(Refusal::InvalidChange(why.into()));
    let mut next = membership.clone();
    match change {
        MembershipChange::AddLearner { node, member } => {
            if membership.is_voter(*node) {
                return bad("the node is already a voter");
            }
            let is_namesake = |learner: &NodeId| {
                learner != node && membership.members[learner].name == member.name
            };
            if membership.learners.iter().any(is_namesake) {
                return bad("another learner has this name; remove it first");
            }
            next.learners.insert(*node);
            next.members.insert(*node, member.clone());
        }
        MembershipChange::Promote { node, replacing } => {
            if !next.learners.remove(node) {
                return bad("only a learner can be promoted; add the node first");
            }
            next.voters.insert(*node);
            if let Some(replaced) = replacing
                && !next.voters.remove(replaced)
            {
                return bad("the node to be replaced is not a voter");
            }
        }
        MembershipChange::Remove { node } => {
            if !next.learners.remove(node) && !next.voters.remove(node) {
                return bad("the node is not a member");
            }
        }
        MembershipChange::SetVoters(voters) => {
            if let Some(stranger) = voters.iter().find(|voter| !membership.contains(**voter)) {
                return Err(Refusal::InvalidChange(format!(
                    "{stranger} is not a member; add it first"
                )));
            }
            next.voters.clone_from(voters);
            next.learners.retain(|learner| !voters.contains(learner));
        }
    }

    if next.voters.is_empty() {
        return bad("the last voter cannot be removed");
    }
    if next == *membership {
        return bad("the membership is already as requested");
    }

    // If more than one vote changes, an old and a new majority need not overlap, so the configuration is joint.
    if next.voters.symmetric_difference(&membership.voters).count() > 1 {
        next.outgoing.clone_from(&membership.voters);
    }
    remove_non_members(&mut next);
    Ok(next)
}

/// The new configuration at the end of a joint change.
fn leave_joint(membership: &Membership) -> Membership {
    let mut next = membership.clone();
    next.outgoing.clear();
    remove_non_members(&mut next);
    next
}

fn remove_non_members(membership: &mut Membership) {
    let Membership { members, voters, outgoing, learners } = membership;
    members.retain(|node, _| {
        voters.contains(node) || outgoing.contains(node) || learners.contains(node)
    });
}

image!(struct MembershipHistory { configurations, has_changed });
