//! [`State`]: one state in which the node may be, and how the rules change it for each received message.

use std::collections::BTreeSet;

use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    rulebook::{Rule, RuleViolation},
};

use super::{
    Level,
    clients::{RequestId, id_of},
    facts::Facts,
    log::{Ballot, Log, Stored},
};
use crate::shared::raft::{
    messages::{Append, LogEnd},
    rules,
};

/// The bounds of an election timeout.
pub(super) const TIMEOUT_MIN_NS: u64 = 150 * MILLISECOND_NS;
pub(super) const TIMEOUT_MAX_NS: u64 = 300 * MILLISECOND_NS;
/// An answer that takes as long as an election timeout counts as missing.
pub(super) const ANSWER_NS: u64 = TIMEOUT_MIN_NS;
/// How long a message may wait for flushes, even in a program that batches its flushes.
pub(super) const FLUSHES_NS: u64 = 45 * MILLISECOND_NS;
/// How long a message may wait in the node's inbox, during a flush or until a short timer.
pub(super) const QUEUE_NS: u64 = 45 * MILLISECOND_NS;
/// A node that polls its clock every 50 ms may send a heartbeat only on every second poll.
const HEARTBEAT_GAP_NS: u64 = 130 * MILLISECOND_NS;
/// How long a program may take to start in real time.
const START_NS: u64 = 10 * SECOND_NS;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// A follower, with the index of its leader if it has one.
    Follower(Option<usize>),
    /// A candidate, with the nodes that have voted for it.
    Candidate(BTreeSet<usize>),
    Leader,
}

/// A message that the node may send for a limited time. The message may be waiting for a flush while the node's state
/// changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Permit {
    Grant {
        to: usize,
        term: u64,
    },
    /// A refused vote, with the rule that granting the vote would break.
    Refusal {
        to: usize,
        term: u64,
        rule: Rule,
    },
    /// An acknowledgement of this log's entries up to the index. `previous` is the preceding entry that the last
    /// `append` required.
    Acknowledgement {
        to: usize,
        term: u64,
        index: usize,
        previous: LogEnd,
        log: Log,
    },
    /// A rejected `append`, with the rule that accepting it would break.
    Rejection {
        to: usize,
        term: u64,
        rule: Rule,
        previous: LogEnd,
    },
    /// `RequestVote` and `Append` stay permitted after the node leaves the role that sends them.
    RequestVote(u64),
    Append(u64),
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
    /// The node must reply to the request in some way, or forward it.
    Reaction(RequestId),
    /// The reply for the entry at this index.
    Result(RequestId, usize),
}

impl Debt {
    /// The deadline, if the debt begins now.
    pub(super) fn due_ns(&self, facts: &Facts) -> u64 {
        let allowed_ns = match *self {
            Self::Heartbeat(peer) if facts.is_real_time => {
                // A busy machine may delay one heartbeat, but hardly two in a row.
                let progress = facts.progress.get(&(facts.announced.0, peer));
                let sent_ns = progress.and_then(|progress| progress.sent_ns);
                let was_late = sent_ns.is_some_and(|ns| ns + TIMEOUT_MIN_NS < facts.now_ns);
                return facts.now_ns + TIMEOUT_MIN_NS + if was_late { 0 } else { facts.slack_ns() };
            }
            Self::Heartbeat(_) => HEARTBEAT_GAP_NS,
            Self::FirstAppend(_) => FLUSHES_NS + facts.poll_ns,
            Self::Commit(_) => ANSWER_NS + HEARTBEAT_GAP_NS,
            _ => ANSWER_NS,
        };
        facts.now_ns + allowed_ns + facts.slack_ns()
    }
}

/// A permit or a debt, with the time at which it ends and the event that has caused it.
#[derive(Clone, Debug)]
pub(super) struct Pending<T> {
    pub item: T,
    pub until_ns: u64,
    pub event: usize,
}

/// The times between which the election timer fires.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Timer {
    pub earliest_ns: u64,
    pub latest_ns: u64,
    /// A node may restart its timer only after a flush. Until this time the previous timeout may still end.
    pub previous_until_ns: u64,
    /// The rule and the event that set the earliest time at which the timer may fire.
    pub cause: Option<(Rule, usize)>,
    /// True if the node's last campaign has ended with an `append` of the same term.
    pub follows_lost_election: bool,
    /// The event that set the latest time at which the timer may fire.
    pub event: usize,
}

#[derive(Clone, Debug)]
pub(super) struct State {
    pub term: u64,
    pub vote: Option<usize>,
    pub role: Role,
    pub log: Log,
    /// The highest index that the node may consider committed.
    pub commit: usize,
    pub stored: Stored,
    pub timer: Timer,
    pub permits: Vec<Pending<Permit>>,
    pub debts: Vec<Pending<Debt>>,
    /// True if this state assumes a timeout that no message has confirmed yet.
    pub is_guess: bool,
    /// A violation that only the assumed timeout excuses. It is reported if the guess proves wrong.
    pub excused: Option<RuleViolation>,
}

impl State {
    /// A node that starts has heard from no leader, so it may campaign at once.
    pub(super) fn start(ballot: Ballot, log: Log, commit: usize, facts: &Facts) -> Self {
        let latest_ns =
            facts.now_ns + TIMEOUT_MAX_NS + if facts.is_real_time { START_NS } else { 0 };
        Self {
            term: ballot.0,
            vote: ballot.1,
            role: Role::Follower(None),
            commit: commit.min(log.terms().len()),
            stored: Stored::new(ballot, log.clone()),
            log,
            timer: Timer { latest_ns, event: facts.event, ..Timer::default() },
            permits: Vec::new(),
            debts: Vec::new(),
            is_guess: false,
            excused: None,
        }
    }

    /// Merges `other` into this state if they differ only in their history and their times. The merged state allows
    /// whatever either state allowed.
    pub(super) fn absorb(&mut self, other: &Self) -> bool {
        let is_same = (self.term, self.vote, self.commit) == (other.term, other.vote, other.commit)
            && (self.is_guess, &self.role, &self.log) == (other.is_guess, &other.role, &other.log)
            && self.stored.logs == other.stored.logs
            && self
                .debts
                .iter()
                .map(|debt| &debt.item)
                .eq(other.debts.iter().map(|debt| &debt.item));
        if is_same {
            for permit in &other.permits {
                match self.permits.iter_mut().find(|own| own.item == permit.item) {
                    Some(own) => own.until_ns = own.until_ns.max(permit.until_ns),
                    // Insert at the front, because violations are explained by the last permits.
                    None => self.permits.insert(0, permit.clone()),
                }
            }
            for (own, other) in self.debts.iter_mut().zip(&other.debts) {
                own.until_ns = own.until_ns.max(other.until_ns);
            }
            self.stored.merge_ballots(&other.stored);
            let own = &mut self.timer;
            let other = other.timer;
            own.earliest_ns = own.earliest_ns.min(other.earliest_ns);
            own.latest_ns = own.latest_ns.max(other.latest_ns);
            own.previous_until_ns = own.previous_until_ns.max(other.previous_until_ns);
        }
        is_same
    }

    fn permit(&mut self, item: Permit, facts: &Facts) {
        let is_answer = !matches!(item, Permit::RequestVote(_) | Permit::Append(_));
        let duration_ns = FLUSHES_NS + if is_answer { ANSWER_NS } else { 20 * MILLISECOND_NS };
        let until_ns = facts.now_ns + duration_ns + facts.poll_ns + facts.slack_ns();
        self.permits.retain(|other| other.item != item);
        self.permits.push(Pending { item, until_ns, event: facts.event });
    }

    pub(super) fn owe(&mut self, item: Debt, facts: &Facts) {
        if !self.owes(&item) {
            self.debts.push(Pending { until_ns: item.due_ns(facts), item, event: facts.event });
        }
    }

    pub(super) fn owes(&self, debt: &Debt) -> bool {
        self.debts.iter().any(|owed| owed.item == *debt)
    }

    pub(super) fn settle(&mut self, is_paid: impl Fn(&Debt) -> bool) {
        self.debts.retain(|debt| !is_paid(&debt.item));
    }

    fn set_ballot(&mut self, term: u64, vote: Option<usize>) {
        self.term = term;
        self.vote = vote;
        self.stored.write_ballot((term, vote));
    }

    fn restart_timer(&mut self, cause: Rule, facts: &Facts) {
        let Timer { earliest_ns, previous_until_ns, .. } = &mut self.timer;
        if facts.uses_disk && *earliest_ns <= facts.now_ns + FLUSHES_NS {
            *previous_until_ns = facts.now_ns + FLUSHES_NS;
        }
        *earliest_ns = facts.now_ns + TIMEOUT_MIN_NS;
        self.timer.cause = Some((cause, facts.event));
        self.timer.event = facts.event;
        self.timer.latest_ns = facts.now_ns + TIMEOUT_MAX_NS;
    }

    /// Allows the timer to restart now without requiring it, for cases that the rules leave open.
    fn allow_timer_restart(&mut self, facts: &Facts) {
        self.timer.latest_ns = facts.now_ns + TIMEOUT_MAX_NS;
    }

    /// Changes the node's role or leader, and cancels the obligations of the previous role.
    fn change_role(&mut self, role: Role, facts: &Facts) {
        let before = std::mem::replace(&mut self.role, role);
        match before {
            Role::Follower(_) => {}
            Role::Candidate(_) => {
                self.permit(Permit::RequestVote(self.term), facts);
                self.allow_timer_restart(facts);
            }
            Role::Leader => {
                self.permit(Permit::Append(self.term), facts);
                self.timer = Timer { event: facts.event, ..Timer::default() };
                self.allow_timer_restart(facts);
            }
        }
        self.debts.clear();
        self.is_guess = false;
        self.excused = None;
    }

    /// Implements the rule `step-down`.
    pub(super) fn adopt(&mut self, term: u64, facts: &Facts) {
        if term > self.term {
            self.change_role(Role::Follower(None), facts);
            self.set_ballot(term, None);
        }
    }

    /// True if the election timer may have fired, or may fire within this time.
    pub(super) fn may_campaign(&self, ahead_ns: u64, facts: &Facts) -> bool {
        let has_timed_out = facts.now_ns + ahead_ns + facts.tolerance_ns()
            >= self.timer.earliest_ns
            || facts.now_ns <= self.timer.previous_until_ns;
        self.role != Role::Leader && (has_timed_out || !facts.is_scene)
    }

    /// Implements the rule `campaign`.
    pub(super) fn campaign(&mut self, term: u64, facts: &Facts) {
        self.adopt(term, facts);
        self.set_ballot(self.term, Some(facts.own));
        self.role = Role::Candidate([facts.own].into());
        self.restart_timer(rules::CAMPAIGN, facts);
        self.timer.previous_until_ns = 0;
        self.timer.follows_lost_election = false;
        facts.peers().for_each(|peer| self.owe(Debt::RequestVote(peer), facts));
    }

    /// The node turns out to have campaigned, perhaps later than was guessed.
    pub(super) fn confirm_campaign(&mut self, facts: &Facts) {
        if std::mem::take(&mut self.is_guess) {
            self.excused = None;
            self.timer.event = facts.event;
            self.timer.cause = Some((rules::CAMPAIGN, facts.event));
            self.allow_timer_restart(facts);
        }
    }

    /// The state after a timer fires within `ahead_ns`, if the timer can change the state. Only a later message can
    /// reveal whether it fired.
    pub(super) fn after_timer(&self, ahead_ns: u64, facts: &Facts) -> Option<Self> {
        let is_unannounced = || facts.peers().all(|peer| self.owes(&Debt::RequestVote(peer)));
        // A leader that no majority answers may step down (thesis §6.2).
        let may_step_down = self.role == Role::Leader && facts.lacks_majority(self.term);
        if !may_step_down && (!self.may_campaign(ahead_ns, facts) || is_unannounced()) {
            return None;
        }
        let mut state = self.clone();
        if may_step_down {
            state.change_role(Role::Follower(None), facts);
        } else {
            state.campaign(self.term + 1, facts);
        }
        Some(Self { is_guess: true, excused: self.excused.clone(), ..state })
    }

    /// Implements the rules `grant`, `up-to-date` and `old-term`.
    pub(super) fn on_request_vote(
        mut self,
        to: usize,
        term: u64,
        end: LogEnd,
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
            // The first answer granted the vote. A duplicate request may be granted or refused, and may reset the
            // timer.
            self.permit(Permit::Grant { to, term }, facts);
            self.allow_timer_restart(facts);
            vec![refuse(self, rules::ONE_VOTE)]
        } else if self.vote.is_some() {
            vec![refuse(self, rules::ONE_VOTE)]
        } else {
            let may_grant = end >= self.log.first_end() || facts.level < Level::Leaders;
            let refusing =
                (end < self.log.last_end()).then(|| refuse(self.clone(), rules::UP_TO_DATE));
            self.set_ballot(term, Some(to));
            self.allow_timer_restart(facts);
            self.timer.event = facts.event;
            self.permit(Permit::Grant { to, term }, facts);
            self.owe(Debt::Grant(to), facts);
            may_grant.then_some(self).into_iter().chain(refusing).collect()
        };
        states.into_iter().chain(ignoring).collect()
    }

    /// Implements the rule `win`.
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
            if facts.is_scene {
                for peer in facts.peers() {
                    self.owe(Debt::FirstAppend(peer), facts);
                }
            }
        }
    }

    /// Implements the rules `follow`, `match` and `old-term`.
    pub(super) fn on_append(mut self, to: usize, append: &Append, facts: &Facts) -> Vec<Self> {
        let Append { term, previous, .. } = *append;
        self.adopt(term, facts);
        if term < self.term {
            let rule = rules::OLD_TERM;
            self.permit(Permit::Rejection { to, term: self.term, rule, previous }, facts);
            return vec![self];
        }
        if self.role != Role::Follower(Some(to)) {
            self.timer.follows_lost_election =
                matches!(self.role, Role::Candidate(_)) && !self.is_guess;
            self.change_role(Role::Follower(Some(to)), facts);
        }
        self.restart_timer(rules::FOLLOW, facts);
        let rejecting =
            (!self.log.surely_has(previous)).then(|| self.clone().reject(to, previous, facts));
        let accepting = self.log.may_have(previous).then(|| self.accept(to, append, facts));
        accepting.into_iter().chain(rejecting).collect()
    }

    /// Implements the rule `reject`. A node may delete an entry that conflicts with `prev_term`, as the next `append`
    /// would.
    fn reject(mut self, to: usize, previous: LogEnd, facts: &Facts) -> Self {
        let before = previous.index.saturating_sub(1);
        if self.log.may_have(previous) {
            self.log.truncate(before);
        } else if self.log.at(previous.index).is_some() {
            self.log.doubt_after(before);
            self.stored.doubt_after(before, &self.log);
        }
        self.permit(Permit::Rejection { to, term: self.term, rule: rules::MATCH, previous }, facts);
        self.owe(Debt::Rejection(to), facts);
        self
    }

    /// Implements the rules `acknowledge`, `keep-entries` and `commit-limit`.
    fn accept(mut self, to: usize, append: &Append, facts: &Facts) -> Self {
        let term = self.term;
        let index = append.last_index();
        let previous = append.previous;
        self.log.store(previous, &append.entries);
        self.stored.write_log(&self.log);
        // One answer may acknowledge several `append` messages. With snapshots, it may also acknowledge the commit
        // index, because committed entries always match.
        let mut highest = if facts.ledger.has_snapshots { index.max(self.commit) } else { index };
        self.permits.retain(|permit| match &permit.item {
            Permit::Acknowledgement { term: of, index, .. } if *of == term => {
                highest = highest.max(*index);
                false
            }
            _ => true,
        });
        let log = self.log.clone();
        self.permit(Permit::Acknowledgement { to, term, index: highest, previous, log }, facts);
        self.owe(Debt::Acknowledgement(to, index), facts);
        self.commit = self.commit.min(self.log.terms().len());
        self.commit_through(append.commit.min(index), facts);
        self
    }

    /// Implements the rules `commit-majority` and `commit-own-term`.
    pub(super) fn on_appended(&mut self, term: u64, facts: &Facts) {
        self.adopt(term, facts);
        if self.role != Role::Leader {
            return;
        }
        let length = self.log.terms().len();
        let node_count = facts.names.len();
        let index = facts.acknowledged_by(self.term, node_count / 2).min(length);
        if self.log.at(index).is_some_and(|entry| entry.term == self.term) {
            if index > self.commit && facts.is_scene {
                self.owe(Debt::Commit(index), facts);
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

    /// Implements the rule `serve`: the node named in an `op` replies when it applies that entry.
    fn commit_through(&mut self, commit: usize, facts: &Facts) {
        if facts.is_scene {
            for index in self.commit + 1..=commit {
                let op = facts.ledger.op_at(&self.log, index).filter(|op| op.node == facts.name());
                let is_waiting = |id: &_| {
                    facts.ledger.requests.get(id).is_some_and(|request| request.is_waiting)
                };
                if let Some(id) = op.map(id_of).filter(is_waiting)
                    && !facts.ledger.is_superseded(&self.log, index)
                {
                    self.owe(Debt::Result(id, index), facts);
                }
            }
        }
        self.commit = self.commit.max(commit);
    }

    /// Implements the rule `forward`. A node without a leader may hold a request indefinitely. How soon a leader sends
    /// its entries depends on its followers, so the scenes judge that.
    pub(super) fn on_request(&mut self, id: RequestId, facts: &Facts) {
        if matches!(self.role, Role::Follower(Some(_))) && facts.has_steady_leader(self.term) {
            let debt = if facts.level == Level::Clients { Debt::Forward } else { Debt::Reaction };
            self.owe(debt(id), facts);
        }
    }
}
