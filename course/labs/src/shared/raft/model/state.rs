//! [`State`]: one state in which the node may be, and what the rules make of the messages that it receives.

use std::collections::BTreeSet;

use tester::{MILLISECOND_NS, rulebook::Rule};

use super::{
    Facts, Level,
    clients::{RequestId, id_of},
    log::{Ballot, Log, Stored},
};
use crate::shared::raft::{
    messages::{Append, LogEnd},
    rules,
};

/// The bounds of an election timeout.
pub(super) const TIMEOUT_MIN_NS: u64 = 150 * MILLISECOND_NS;
pub(super) const TIMEOUT_MAX_NS: u64 = 300 * MILLISECOND_NS;
/// An answer that takes as long as an election timeout is missing.
pub(super) const ANSWER_NS: u64 = TIMEOUT_MIN_NS;
/// How long a message may wait for flushes, also in a program that collects them for a while.
pub(super) const FLUSHES_NS: u64 = 45 * MILLISECOND_NS;
/// A node that looks at its clock every 50 ms may send a heartbeat only every second time.
pub(super) const HEARTBEAT_GAP_NS: u64 = 130 * MILLISECOND_NS;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// With the index of its leader, if it has one.
    Follower(Option<usize>),
    /// With the nodes that have voted for it.
    Candidate(BTreeSet<usize>),
    Leader,
}

/// A message that the node may send for a while. It may wait for a flush, during which the state changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Permit {
    Grant {
        to: usize,
        term: u64,
    },
    /// With the rule that a vote would break.
    Refusal {
        to: usize,
        term: u64,
        rule: Rule,
    },
    /// For the entries of this log up to the index.
    Acknowledgement {
        to: usize,
        term: u64,
        index: usize,
        log: Log,
    },
    /// With the rule that a success would break.
    Rejection {
        to: usize,
        term: u64,
        rule: Rule,
    },
    /// These three outlast the role that they belong to.
    RequestVote(u64),
    Append(u64),
    Forward(usize),
}

/// A message that the node must send in time, unless its term or its role changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Debt {
    RequestVote(usize),
    Grant(usize),
    Acknowledgement(usize, usize),
    Rejection(usize),
    FirstAppend(usize),
    Heartbeat(usize),
    /// An `append` with at least this `commit`.
    Commit(usize),
    Forward(RequestId),
    /// Any reply, or a `forward`.
    Reaction(RequestId),
    Result(RequestId),
}

/// The times between which the election timer fires.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Timer {
    pub earliest_ns: u64,
    pub latest_ns: u64,
    /// A node may restart its timer only after a flush. Until this time the previous timeout may still end.
    pub previous_until_ns: u64,
    /// The rule by which it has last restarted.
    pub cause: Option<Rule>,
}

#[derive(Clone, Debug)]
pub(super) struct State {
    pub term: u64,
    pub vote: Option<usize>,
    pub role: Role,
    pub log: Log,
    /// The highest index that the node may take for committed.
    pub commit: usize,
    pub stored: Stored,
    pub timer: Timer,
    /// Each with the time at which it ends.
    pub permits: Vec<(Permit, u64)>,
    pub debts: Vec<(Debt, u64)>,
}

impl State {
    /// A node that starts has heard from no leader, so it may campaign at once.
    pub(super) fn start(ballot: Ballot, log: Log, commit: usize, now_ns: u64) -> Self {
        Self {
            term: ballot.0,
            vote: ballot.1,
            role: Role::Follower(None),
            commit: commit.min(log.terms().len()),
            stored: Stored::new(ballot, log.clone()),
            log,
            timer: Timer { latest_ns: now_ns + TIMEOUT_MAX_NS, ..Timer::default() },
            permits: Vec::new(),
            debts: Vec::new(),
        }
    }

    /// If the other state differs only in its times, this one takes the more lenient of each and stands for both.
    pub(super) fn absorb(&mut self, other: &Self) -> bool {
        fn is_alike<T: PartialEq>(own: &[(T, u64)], other: &[(T, u64)]) -> bool {
            own.iter().map(|(item, _)| item).eq(other.iter().map(|(item, _)| item))
        }
        fn extend<T>(own: &mut [(T, u64)], other: &[(T, u64)]) {
            own.iter_mut().zip(other).for_each(|(own, other)| own.1 = own.1.max(other.1));
        }
        let is_same = (self.term, self.vote, self.commit) == (other.term, other.vote, other.commit)
            && (&self.role, &self.log, &self.stored) == (&other.role, &other.log, &other.stored)
            && is_alike(&self.permits, &other.permits)
            && is_alike(&self.debts, &other.debts);
        if is_same {
            extend(&mut self.permits, &other.permits);
            extend(&mut self.debts, &other.debts);
            let (own, other) = (&mut self.timer, other.timer);
            own.earliest_ns = own.earliest_ns.min(other.earliest_ns);
            own.latest_ns = own.latest_ns.max(other.latest_ns);
            own.previous_until_ns = own.previous_until_ns.max(other.previous_until_ns);
        }
        is_same
    }

    fn permit(&mut self, permit: Permit, facts: &Facts) {
        let is_answer =
            !matches!(permit, Permit::RequestVote(_) | Permit::Append(_) | Permit::Forward(_));
        let duration_ns = FLUSHES_NS + if is_answer { ANSWER_NS } else { 20 * MILLISECOND_NS };
        self.permits.retain(|(other, _)| *other != permit);
        self.permits.push((permit, facts.now_ns + duration_ns + facts.poll_ns));
    }

    pub(super) fn owe(&mut self, debt: Debt, due_ns: u64) {
        if !self.owes(&debt) {
            self.debts.push((debt, due_ns));
        }
    }

    pub(super) fn owes(&self, debt: &Debt) -> bool {
        self.debts.iter().any(|(owed, _)| owed == debt)
    }

    pub(super) fn settle(&mut self, is_paid: impl Fn(&Debt) -> bool) {
        self.debts.retain(|(debt, _)| !is_paid(debt));
    }

    fn set_ballot(&mut self, term: u64, vote: Option<usize>) {
        (self.term, self.vote) = (term, vote);
        self.stored.ballots.push((term, vote));
    }

    fn restart_timer(&mut self, cause: Rule, facts: &Facts) {
        let Timer { earliest_ns, previous_until_ns, .. } = &mut self.timer;
        if facts.uses_disk && *earliest_ns <= facts.now_ns + FLUSHES_NS {
            *previous_until_ns = facts.now_ns + FLUSHES_NS;
        }
        *earliest_ns = facts.now_ns + TIMEOUT_MIN_NS;
        self.timer.cause = Some(cause);
        self.timer.latest_ns = facts.now_ns + TIMEOUT_MAX_NS;
    }

    /// Leaves a role, or the leader. What the node had to do in it is no longer due.
    fn change_role(&mut self, role: Role, facts: &Facts) {
        let before = std::mem::replace(&mut self.role, role);
        // The rules do not say whether the timer restarts when a candidate or a leader steps down.
        match before {
            Role::Follower(None) => {}
            Role::Follower(Some(leader)) => self.permit(Permit::Forward(leader), facts),
            Role::Candidate(_) => {
                self.permit(Permit::RequestVote(self.term), facts);
                self.timer.latest_ns = facts.now_ns + TIMEOUT_MAX_NS;
            }
            Role::Leader => {
                self.permit(Permit::Append(self.term), facts);
                self.timer = Timer { latest_ns: facts.now_ns + TIMEOUT_MAX_NS, ..Timer::default() };
            }
        }
        let may_propose = self.role == Role::Leader;
        self.settle(|debt| may_propose || !matches!(debt, Debt::Reaction(_)));
    }

    /// `step-down`.
    pub(super) fn adopt(&mut self, term: u64, facts: &Facts) {
        if term > self.term {
            self.change_role(Role::Follower(None), facts);
            self.set_ballot(term, None);
        }
    }

    pub(super) fn may_campaign(&self, facts: &Facts) -> bool {
        let has_timed_out = facts.now_ns + facts.tolerance_ns() >= self.timer.earliest_ns
            || facts.now_ns <= self.timer.previous_until_ns;
        self.role != Role::Leader && (has_timed_out || !facts.is_scene)
    }

    /// `campaign`.
    pub(super) fn campaign(&mut self, facts: &Facts) {
        self.adopt(self.term + 1, facts);
        self.set_ballot(self.term, Some(facts.own));
        self.role = Role::Candidate([facts.own].into());
        self.restart_timer(rules::CAMPAIGN, facts);
        self.timer.previous_until_ns = 0;
        facts.peers().for_each(|peer| self.owe(Debt::RequestVote(peer), facts.now_ns + ANSWER_NS));
    }

    /// The state after a timer, if that may have changed it. Only a later message can tell.
    pub(super) fn after_timer(&self, facts: &Facts) -> Option<Self> {
        let is_unannounced = facts.peers().all(|peer| self.owes(&Debt::RequestVote(peer)));
        if self.role == Role::Leader && facts.lacks_majority(self.term) {
            // A leader that no majority answers may step down (thesis §6.2).
            let mut state = self.clone();
            state.change_role(Role::Follower(None), facts);
            Some(state)
        } else if self.may_campaign(facts) && !is_unannounced {
            let mut state = self.clone();
            state.campaign(facts);
            Some(state)
        } else {
            None
        }
    }

    /// `grant`, `one-vote`, `up-to-date` and `old-term`.
    pub(super) fn on_request_vote(
        mut self,
        (to, term, end): (usize, u64, LogEnd),
        facts: &Facts,
    ) -> Vec<Self> {
        // A node that has a leader may ignore candidates (thesis §4.2.3).
        let has_leader = matches!(self.role, Role::Leader | Role::Follower(Some(_)));
        let ignoring = (has_leader || facts.had_leader_lately()).then(|| self.clone());
        self.adopt(term, facts);
        let refuse = |mut state: Self, rule| {
            state.permit(Permit::Refusal { to, term: state.term, rule }, facts);
            state
        };
        let states = if term < self.term {
            vec![refuse(self, rules::OLD_TERM)]
        } else if self.vote == Some(to) {
            // The first answer has granted the vote. A copy may get either, and may restart the timer.
            self.permit(Permit::Grant { to, term }, facts);
            self.timer.latest_ns = facts.now_ns + TIMEOUT_MAX_NS;
            vec![refuse(self, rules::ONE_VOTE)]
        } else if self.vote.is_some() {
            vec![refuse(self, rules::ONE_VOTE)]
        } else {
            let may_grant = end >= self.log.first_end() || facts.level < Level::Leaders;
            let refusing =
                (end < self.log.last_end()).then(|| refuse(self.clone(), rules::UP_TO_DATE));
            self.set_ballot(term, Some(to));
            self.restart_timer(rules::GRANT, facts);
            self.permit(Permit::Grant { to, term }, facts);
            self.owe(Debt::Grant(to), facts.now_ns + ANSWER_NS);
            may_grant.then_some(self).into_iter().chain(refusing).collect()
        };
        states.into_iter().chain(ignoring).collect()
    }

    /// `win` and `majority`.
    pub(super) fn on_vote(&mut self, voter: usize, term: u64, is_granted: bool, facts: &Facts) {
        self.adopt(term, facts);
        let Role::Candidate(votes) = &mut self.role else { return };
        if is_granted && term == self.term {
            votes.insert(voter);
        }
        if votes.len() > facts.names.len() / 2 {
            self.change_role(Role::Leader, facts);
            self.log.tail = Some(self.term);
            self.stored.write_log(&self.log);
            for peer in facts.peers().filter(|_| facts.is_scene) {
                self.owe(Debt::FirstAppend(peer), facts.now_ns + FLUSHES_NS + facts.poll_ns);
            }
        }
    }

    /// `follow`, `match` and `old-term`.
    pub(super) fn on_append(mut self, to: usize, append: &Append, facts: &Facts) -> Vec<Self> {
        let Append { term, previous, .. } = *append;
        self.adopt(term, facts);
        if term < self.term {
            self.permit(Permit::Rejection { to, term: self.term, rule: rules::OLD_TERM }, facts);
            return vec![self];
        }
        if self.role != Role::Follower(Some(to)) {
            self.change_role(Role::Follower(Some(to)), facts);
        }
        self.restart_timer(rules::FOLLOW, facts);
        let rejecting =
            (!self.log.surely_has(previous)).then(|| self.clone().reject(to, previous, facts));
        let accepting = self.log.may_have(previous).then(|| self.accept(to, append, facts));
        accepting.into_iter().chain(rejecting).collect()
    }

    /// `reject`. A node may delete an entry that conflicts with `prev_term`, as the next `append` would.
    fn reject(mut self, to: usize, previous: LogEnd, facts: &Facts) -> Self {
        let before = previous.index.saturating_sub(1);
        if self.log.may_have(previous) {
            self.log.truncate(before);
        } else if self.log.at(previous.index).is_some() {
            self.log.doubt_after(before);
            self.stored.doubt_after(before, &self.log);
        }
        self.permit(Permit::Rejection { to, term: self.term, rule: rules::MATCH }, facts);
        self.owe(Debt::Rejection(to), facts.now_ns + ANSWER_NS);
        self
    }

    /// `acknowledge`, `keep-entries` and `commit-limit`.
    fn accept(mut self, to: usize, append: &Append, facts: &Facts) -> Self {
        let (term, index) = (self.term, append.previous.index + append.entries.len());
        self.log.store(append.previous, &append.entries);
        self.stored.write_log(&self.log);
        // One answer may stand for several.
        let mut highest = index;
        self.permits.retain(|(permit, _)| match permit {
            Permit::Acknowledgement { term: of, index, .. } if *of == term => {
                highest = highest.max(*index);
                false
            }
            _ => true,
        });
        let log = self.log.clone();
        self.permit(Permit::Acknowledgement { to, term, index: highest, log }, facts);
        self.owe(Debt::Acknowledgement(to, index), facts.now_ns + ANSWER_NS);
        self.commit = self.commit.min(self.log.terms().len());
        self.commit_through(append.commit.min(index), facts);
        self
    }

    /// `commit-majority` and `commit-own-term`.
    pub(super) fn on_appended(&mut self, term: u64, facts: &Facts) {
        self.adopt(term, facts);
        if self.role != Role::Leader {
            return;
        }
        let (length, node_count) = (self.log.terms().len(), facts.names.len());
        let index = facts.acknowledged_by(self.term, node_count / 2).min(length);
        if self.log.at(index).is_some_and(|entry| entry.term == self.term) {
            if index > self.commit && facts.is_scene {
                self.owe(Debt::Commit(index), facts.now_ns + ANSWER_NS + HEARTBEAT_GAP_NS);
            }
            self.commit_through(index, facts);
        } else if facts.level < Level::Leaders {
            self.commit = self.commit.max(index);
        } else {
            // No leader can replace an entry that all nodes have, whatever its term is (§5.4.2).
            let on_all = facts.acknowledged_by(self.term, node_count - 1).min(length);
            self.commit = self.commit.max(on_all);
        }
    }

    /// `serve`: the node named in an `op` replies when it applies that entry.
    fn commit_through(&mut self, commit: usize, facts: &Facts) {
        for index in (self.commit + 1..=commit).filter(|_| facts.is_scene) {
            let op = facts.ledger.op_at(&self.log, index).filter(|op| op.node == facts.name());
            let is_waiting = |id: &_| facts.ledger.requests.get(id).is_some_and(|it| it.is_waiting);
            if let Some(id) = op.map(id_of).filter(is_waiting) {
                self.owe(Debt::Result(id), facts.now_ns + ANSWER_NS);
            }
        }
        self.commit = self.commit.max(commit);
    }

    /// `forward`. How soon a leader sends its entries depends on its followers, so the scenes judge that.
    pub(super) fn on_request(&mut self, id: RequestId, facts: &Facts) {
        let must_forward = facts.level == Level::Clients && facts.has_steady_leader(self.term);
        let debt = match self.role {
            Role::Leader => return,
            Role::Follower(Some(_)) if must_forward => Debt::Forward(id),
            _ => Debt::Reaction(id),
        };
        self.owe(debt, facts.now_ns + ANSWER_NS);
    }
}
