//! [`Raft`]: the rules on the pages of the Raft labs, as a model of one node.
//!
//! Messages do not show everything: a timer may have fired, a candidate may have been ignored, and a power cut leaves
//! one of several states. So the model keeps every [`State`] in which a correct node could be. A received message may
//! split a state, and a sent one rules out those that do not justify it. When none is left, the violation is that of the
//! first, which is the plainest reading.
//!
//! ```text
//!   state     what a received message changes, permits and makes due
//!   judge     whether a sent message is justified
//!   deadlines whether one is overdue
//!   log       the entries that the node may have, in memory and on its disk
//!   clients   requests, and the results of a log
//!   haste     promises that are worth a power cut
//! ```

pub(super) mod clients;
mod deadlines;
mod haste;
mod judge;
mod log;
mod state;

use std::collections::BTreeMap;

use tester::{
    MILLISECOND_NS,
    explain::format_body,
    language::Language,
    message::{Message, abbreviate, code},
    rulebook::{Model, Moment, RuleViolation},
    violation,
};

use self::{
    clients::{Ledger, id_of, is_same},
    haste::Haste,
    log::Log,
    state::{ANSWER_NS, FLUSHES_NS, Role, State, TIMEOUT_MAX_NS},
};
use super::{
    messages::{Append, LogEnd, Op, Sent},
    rules,
};

/// With more states than this, the model stops judging.
const STATES_MAX: usize = 200;
/// The longest period with which a node may look at its clock.
const POLL_NS_MAX: u64 = 100 * MILLISECOND_NS;
/// For so long after a restart, a wrong term or log is put down to the disk.
const RECOVERY_NS: u64 = 500 * MILLISECOND_NS;

/// The lab whose rules hold, with those of the labs before it. A program of a later lab keeps them too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Level {
    Vote,
    Log,
    Leaders,
    Disk,
    Clients,
}

/// What one peer has answered in a term that the node leads.
#[derive(Default)]
struct Progress {
    acknowledged: usize,
    acknowledged_ns: u64,
    answered_ns: u64,
    /// The `prev_index` of the last `append` to it.
    previous: usize,
    /// After a rejection: the index below which the leader must not go back.
    floor: usize,
}

/// What holds in every state.
struct Facts {
    level: Level,
    language: Language,
    names: Vec<String>,
    /// The index of the node.
    own: usize,
    is_scene: bool,
    /// In a random run, a node may be paused between two turns. There, this clock counts at most 10 ms of each gap.
    now_ns: u64,
    uses_disk: bool,
    /// How often the node looks at its clock, if it has timers that do nothing.
    poll_ns: u64,
    /// The latest term in which an `append` has come, and when the first and the last one did.
    followed: (u64, u64, u64),
    started_ns: u64,
    /// By term and peer.
    progress: BTreeMap<(u64, usize), Progress>,
    ledger: Ledger,
}

impl Facts {
    fn name(&self) -> &str {
        &self.names[self.own]
    }

    fn peers(&self) -> impl Iterator<Item = usize> + use<> {
        let own = self.own;
        (0..self.names.len()).filter(move |node| *node != own)
    }

    /// How much earlier or later than the rules say a timer may fire.
    const fn tolerance_ns(&self) -> u64 {
        self.poll_ns + 5 * MILLISECOND_NS
    }

    fn of_term(&self, term: u64) -> impl Iterator<Item = &Progress> {
        self.progress.range((term, 0)..(term + 1, 0)).map(|(_, progress)| progress)
    }

    /// The highest index that this many peers have acknowledged in the term.
    fn acknowledged_by(&self, term: u64, peer_count: usize) -> usize {
        let mut indexes: Vec<usize> = self.of_term(term).map(|peer| peer.acknowledged).collect();
        indexes.sort_unstable();
        indexes.iter().rev().nth(peer_count.saturating_sub(1)).copied().unwrap_or(0)
    }

    /// True if no majority has answered the last two heartbeats.
    fn lacks_majority(&self, term: u64) -> bool {
        let is_recent = |peer: &&Progress| peer.answered_ns + 90 * MILLISECOND_NS > self.now_ns;
        !self.is_scene || self.of_term(term).filter(is_recent).count() < self.names.len() / 2
    }

    fn had_leader_lately(&self) -> bool {
        let last_ns = self.followed.2.max(self.started_ns);
        !self.is_scene || self.now_ns <= last_ns + TIMEOUT_MAX_NS + self.tolerance_ns()
    }

    /// True if the node has had the time to note the leader of this term, and no reason to doubt that it is there.
    const fn has_steady_leader(&self, term: u64) -> bool {
        let (followed, first_ns, last_ns) = self.followed;
        followed == term
            && term > 0
            && self.now_ns >= first_ns + FLUSHES_NS
            && self.now_ns < last_ns + ANSWER_NS - FLUSHES_NS
    }
}

/// The plainest reading of the node's state, from which peers choose their next step.
#[derive(Clone, Copy, Default)]
pub(crate) struct View {
    pub term: u64,
    pub vote: Option<usize>,
    pub is_leader: bool,
    pub end: LogEnd,
}

/// The model of one node.
pub(crate) struct Raft {
    facts: Facts,
    /// It is empty if the model has stopped judging.
    states: Vec<State>,
    haste: Haste,
    /// The time of the last turn, and of the last one that a timer has caused.
    turn_ns: u64,
    timer_ns: u64,
    turns_since_start: u64,
    /// If only a timer is due and the node has sent nothing yet: the number of its records before this turn.
    idle_records: Option<usize>,
    /// The records that the last power cut has erased, if there was one.
    lost_records: Option<usize>,
    /// What the plainest state has failed to send. If the other states fail too before this time, that is the cause.
    overdue: Option<(RuleViolation, u64)>,
    /// What was overdue when this turn began.
    late: Option<RuleViolation>,
}

impl Raft {
    pub(crate) fn create(level: Level, at: &Moment) -> Option<Box<dyn Model>> {
        let facts = Facts {
            level,
            language: at.language,
            names: at.names.clone(),
            own: at.names.iter().position(|name| *name == at.name)?,
            is_scene: at.is_scene(),
            now_ns: at.now_ns,
            uses_disk: false,
            poll_ns: 0,
            followed: (0, 0, 0),
            started_ns: at.now_ns,
            progress: BTreeMap::new(),
            ledger: Ledger::default(),
        };
        Some(Box::new(Self {
            facts,
            states: vec![State::start((0, None), Log::default(), 0, at.now_ns)],
            haste: Haste::default(),
            turn_ns: at.now_ns,
            timer_ns: at.now_ns,
            turns_since_start: 0,
            idle_records: None,
            lost_records: None,
            overdue: None,
            late: None,
        }))
    }

    pub(crate) const fn level(&self) -> Level {
        self.facts.level
    }

    pub(crate) fn view(&self) -> View {
        self.states.first().map_or_else(View::default, |state| View {
            term: state.term,
            vote: state.vote,
            is_leader: state.role == Role::Leader,
            end: state.log.shown_end(),
        })
    }

    /// True if a promise in the last turn seems to rest on records that are not flushed, or were never written.
    pub(crate) const fn is_before_flush(&self) -> bool {
        self.haste.is_before_flush
    }

    fn set_clock(&mut self, at: &Moment) {
        let gap_ns = at.now_ns - std::mem::replace(&mut self.turn_ns, at.now_ns);
        self.facts.now_ns += if at.is_scene() { gap_ns } else { gap_ns.min(10 * MILLISECOND_NS) };
        self.facts.uses_disk |= at.appended > 0;
    }

    /// Replaces each state by those that may follow it.
    fn advance(&mut self, follow: impl Fn(State, &Facts) -> Vec<State>) {
        for state in std::mem::take(&mut self.states) {
            for next in follow(state, &self.facts) {
                if !self.states.iter_mut().any(|known| known.absorb(&next)) {
                    self.states.push(next);
                }
            }
        }
        if self.states.len() > STATES_MAX {
            self.states.clear();
        }
    }

    fn change(&mut self, change: impl Fn(&mut State, &Facts)) {
        self.states.iter_mut().for_each(|state| change(state, &self.facts));
    }

    fn fire_timers(&mut self) {
        self.advance(|state, facts| {
            let after = state.after_timer(facts);
            [state].into_iter().chain(after).collect()
        });
    }

    /// Keeps the states that pass.
    fn require(
        &mut self,
        check: impl Fn(&mut State, &Facts) -> Result<(), RuleViolation>,
    ) -> Result<(), RuleViolation> {
        let mut first = None;
        self.states.retain_mut(|state| {
            check(state, &self.facts).map_err(|violation| first.get_or_insert(violation)).is_ok()
        });
        let Some(violation) = first.filter(|_| self.states.is_empty()) else { return Ok(()) };
        let overdue = self.overdue.take().filter(|(_, until_ns)| self.facts.now_ns <= *until_ns);
        Err(overdue.map_or_else(|| self.blame_disk(violation), |(violation, _)| violation))
    }

    fn check_time(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        let is_flushing = at.appended > at.durable;
        if let [plainest, _, ..] = &mut self.states[..]
            && let Err(violation) = plainest.check_time(is_flushing, &self.facts)
        {
            let now_ns = self.facts.now_ns;
            self.overdue.take_if(|(_, until_ns)| *until_ns < now_ns);
            self.overdue.get_or_insert((violation, now_ns + ANSWER_NS));
        }
        self.require(|state, facts| state.check_time(is_flushing, facts))
    }

    /// Soon after a power cut, a node that contradicts itself has forgotten something.
    fn blame_disk(&self, violation: RuleViolation) -> RuleViolation {
        let Facts { now_ns, started_ns, .. } = self.facts;
        let Some(lost_records) = self.lost_records.filter(|_| now_ns < started_ns + RECOVERY_NS)
        else {
            return violation;
        };
        let rule = match violation.rule {
            rules::ONE_VOTE | rules::OLD_TERM | rules::STEP_DOWN => rules::DURABLE_VOTE,
            rules::MATCH
            | rules::ACKNOWLEDGE
            | rules::KEEP_ENTRIES
            | rules::LOG_MATCHING
            | rules::UP_TO_DATE => rules::DURABLE_LOG,
            _ => return violation,
        };
        let sentence = violation.sentence;
        if lost_records == 0 {
            return violation!(
                self.facts,
                rule,
                "{sentence} The power cut erased no record, so this was not on your disk, or you loaded it wrongly.",
                "{sentence} La coupure n'a rien effacé : cela n'était donc pas sur votre disque, ou a été mal rechargé."
            );
        }
        violation!(
            self.facts,
            rule,
            "{sentence} The power cut erased records that you had not flushed. Did a message leave before its flush?",
            "{sentence} La coupure a effacé des enregistrements sans `flush`. Un message est-il parti trop tôt ?"
        )
    }

    fn note_answer(&mut self, peer: usize, term: u64, acknowledged: Option<usize>) {
        let now_ns = self.facts.now_ns;
        let progress = self.facts.progress.entry((term, peer)).or_default();
        if let Some(index) = acknowledged.filter(|index| *index > progress.acknowledged) {
            (progress.acknowledged, progress.acknowledged_ns) = (index, now_ns);
        }
        // An `append` from before the last acknowledgement may still be waiting for a flush.
        let is_binding = acknowledged.is_none() && now_ns > progress.acknowledged_ns + FLUSHES_NS;
        progress.floor = if is_binding { progress.acknowledged } else { 0 };
        progress.answered_ns = now_ns;
        self.change(|state, facts| state.on_appended(term, facts));
    }

    /// `replicate`: after a rejection, a leader never goes back below `match_index`.
    fn check_retreat(&mut self, to: usize, append: &Append) -> Result<(), RuleViolation> {
        let Some(progress) = self.facts.progress.get_mut(&(append.term, to)) else { return Ok(()) };
        let (index, floor) = (append.previous.index, std::mem::take(&mut progress.floor));
        if index >= floor.min(std::mem::replace(&mut progress.previous, index)) {
            return Ok(());
        }
        let peer = &self.facts.names[to];
        Err(violation!(
            self.facts,
            rules::REPLICATE,
            "After a late rejection you sent {peer} `prev_index` {index}, although it had acknowledged index {floor}. \
             A leader never goes back below `match_index`.",
            "Après un rejet tardif, vous avez envoyé à {peer} `prev_index` {index}, alors qu'il avait acquitté \
             l'index {floor}. Un leader ne recule jamais en deçà de `match_index`."
        ))
    }

    /// An entry keeps its `op`, and a new one holds a request that the node has received.
    fn check_ops(&self, append: &Append) -> Result<(), RuleViolation> {
        let Facts { ledger, .. } = &self.facts;
        let describe = |op: Option<&Op>| abbreviate(&op.map(Op::to_json).unwrap_or_default(), 160);
        for (place @ LogEnd { term, index }, op) in append.places() {
            match (ledger.entry(place), op) {
                (None | Some(None), None) => {}
                (Some(Some(known)), Some(op)) if is_same(op, known) => {}
                (None, Some(op)) if ledger.was_forwarded(op) => {}
                (None, Some(op)) => self.check_own_op(op)?,
                (Some(known), _) => {
                    let (op, known) = (describe(op), describe(known));
                    return Err(self.blame_disk(violation!(
                        self.facts,
                        rules::LOG_MATCHING,
                        "You sent entry {index} of term {term} with the `op` {op}. Before, it had {known}.",
                        "Vous avez envoyé l'entrée {index} du mandat {term} avec l'`op` {op}. Elle avait {known}."
                    )));
                }
            }
        }
        Ok(())
    }

    /// The node passes on this `op`, which must be that of one of its own clients.
    fn check_own_op(&self, op: &Op) -> Result<(), RuleViolation> {
        let Facts { ledger, level, .. } = &self.facts;
        if !ledger.is_own(op, self.facts.name()) {
            let op = abbreviate(&op.to_json(), 200);
            return Err(violation!(
                self.facts,
                if *level == Level::Clients { rules::FORWARD } else { rules::FORMAT },
                "You passed on the `op` {op}. It is not the whole request of one of your clients with you as `node`, \
                 and only a leader passes on the `op` of another node, unchanged.",
                "Vous avez transmis l'`op` {op}. Ce n'est pas la requête entière d'un de vos clients avec vous pour \
                 `node`, et seul un leader transmet l'`op` d'un autre nœud, sans la modifier."
            ));
        }
        let request = &ledger.requests[&id_of(op)];
        if request.is_refused && !request.is_repeated && *level >= Level::Leaders {
            let (client, request) = (&op.client, format_body(&op.request));
            return Err(violation!(
                self.facts,
                rules::REFUSAL,
                "You passed on the request {request} of {client}, although you had refused it.",
                "Vous avez transmis la requête {request} de {client}, alors que vous l'aviez refusée."
            ));
        }
        Ok(())
    }

    fn send_reply(&mut self, message: &Message) -> Result<(), RuleViolation> {
        // A client ignores a message that answers none of its requests.
        let Some(msg_id) = message.in_reply_to() else { return Ok(()) };
        let (id, reply) = ((message.dest.clone(), msg_id), &message.body);
        self.require(|state, facts| state.send_reply(&id, reply, facts))?;
        if let Some(entry) = self.facts.ledger.places(&id).first() {
            self.promise_own_copy(entry.index);
        }
        if let Some(request) = self.facts.ledger.requests.get_mut(&id) {
            request.is_waiting = false;
            request.results += usize::from(reply["type"] != "error");
            request.is_refused |= reply["code"] == code::TEMPORARILY_UNAVAILABLE;
        }
        Ok(())
    }

    fn promise_own_copy(&mut self, index: usize) {
        if self.states.first().is_some_and(|state| state.needs_own_copy(index, &self.facts)) {
            self.haste.promise_entry(index);
        }
    }

    fn send_to_peer(&mut self, to: usize, sent: Sent) -> Result<(), RuleViolation> {
        match sent {
            Sent::RequestVote { term, end } => {
                self.require(|state, facts| state.send_request_vote((to, term, end), facts))
            }
            Sent::Vote { term, is_granted: true } => {
                self.haste.promise_ballot((term, Some(to)));
                self.require(|state, facts| state.send_grant(to, term, facts))
            }
            Sent::Vote { term, .. } => {
                self.haste.promise_ballot((term, None));
                self.require(|state, facts| state.send_refusal(to, term, facts))
            }
            Sent::Acknowledgement { term, index } => {
                self.haste.promise_ballot((term, None));
                self.haste.promise_entry(index);
                self.require(|state, facts| state.send_acknowledgement((to, term, index), facts))
            }
            Sent::Rejection { term, .. } => {
                self.haste.promise_ballot((term, None));
                self.require(|state, facts| state.send_rejection(to, term, facts))
            }
            Sent::Append(append) => {
                self.require(|state, facts| state.send_append(to, &append, facts))?;
                self.haste.promise_ballot((append.term, Some(self.facts.own)));
                self.promise_own_copy(append.commit);
                self.check_ops(&append)?;
                self.facts.ledger.add_entries(&append);
                self.check_retreat(to, &append)
            }
            Sent::Forward(op) => {
                self.check_own_op(&op)?;
                self.facts
                    .ledger
                    .requests
                    .entry(id_of(&op))
                    .and_modify(|it| it.is_forwarded = true);
                self.require(|state, facts| state.send_forward(to, &op, facts))
            }
            Sent::Reply(_) | Sent::Other => Ok(()),
        }
    }

    fn peer_named(&self, name: &str) -> Option<usize> {
        self.facts.peers().find(|peer| self.facts.names[*peer] == name)
    }
}

impl Model for Raft {
    fn begin_turn(&mut self, at: &Moment) {
        self.set_clock(at);
        self.change(|state, facts| state.permits.retain(|(_, until_ns)| *until_ns >= facts.now_ns));
        // What this turn brings does not excuse a message that was due before it.
        self.late = self.check_time(at).err();
        self.haste.begin_turn();
        self.idle_records = at.is_timer_due.then_some(at.appended);
        self.turns_since_start += 1;
        // The first two turns are for `init` and for the records of the disk.
        if at.is_timer_due || self.turns_since_start <= 2 {
            self.fire_timers();
        }
    }

    fn receive(&mut self, at: &Moment, message: &Message) {
        self.idle_records = None;
        let Some(from) = self.peer_named(&message.src) else {
            let is_client = message.src.starts_with('c');
            let id = is_client.then(|| self.facts.ledger.add_request(message)).flatten();
            if let Some(id) = id.filter(|_| at.is_scene()) {
                self.change(|state, facts| state.on_request(id.clone(), facts));
            }
            return;
        };
        match Sent::parse(message, at.language) {
            Ok(Sent::RequestVote { term, end }) => {
                self.advance(|state, facts| state.on_request_vote((from, term, end), facts));
            }
            Ok(Sent::Vote { term, is_granted }) => {
                self.change(|state, facts| state.on_vote(from, term, is_granted, facts));
            }
            Ok(Sent::Append(append)) => {
                let ((term, first_ns, _), now_ns) = (self.facts.followed, self.facts.now_ns);
                if append.term >= term {
                    let first_ns = if append.term == term { first_ns } else { now_ns };
                    self.facts.followed = (append.term, first_ns, now_ns);
                }
                self.facts.ledger.add_entries(&append);
                self.advance(|state, facts| state.on_append(from, &append, facts));
            }
            Ok(Sent::Acknowledgement { term, index }) => self.note_answer(from, term, Some(index)),
            Ok(Sent::Rejection { term, .. }) => self.note_answer(from, term, None),
            Ok(Sent::Forward(op)) => self.facts.ledger.add_forwarded(op),
            Ok(Sent::Reply(_) | Sent::Other) => {}
            // Its sender is at fault, and no rule says what becomes of it.
            Err(_) => self.states.clear(),
        }
        self.haste.has_received = true;
        if at.is_timer_due {
            self.fire_timers();
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        self.late.take().map_or(Ok(()), Err)?;
        let sent = Sent::parse(message, at.language).map_err(|clause| {
            let (body, dest) = (abbreviate(&message.body, 240), &message.dest);
            violation!(
                at,
                rules::FORMAT,
                "You sent {body} to {dest}, but {clause}.",
                "Vous avez envoyé {body} à {dest}, mais {clause}."
            )
        })?;
        self.idle_records.take_if(|_| sent != Sent::Other);
        match (sent, self.peer_named(&message.dest)) {
            _ if self.states.is_empty() => Ok(()),
            (Sent::Reply(_), _) => self.send_reply(message),
            (sent, Some(to)) => self.send_to_peer(to, sent),
            (_, None) => Ok(()),
        }
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.set_clock(at);
        if self.idle_records.take() == Some(at.appended) {
            let period_ns = (at.now_ns - self.timer_ns).min(POLL_NS_MAX);
            self.facts.poll_ns = self.facts.poll_ns.max(period_ns);
        }
        if at.is_timer_due {
            self.timer_ns = at.now_ns;
        }
        if let Some(state) = self.states.first().filter(|_| at.is_scene()) {
            self.haste.end_turn(state, at);
        }
        self.late.take().map_or_else(|| self.check_time(at), Err)
    }

    fn restart(&mut self, at: &Moment) {
        self.set_clock(at);
        (self.lost_records, self.haste) = (Some(0), Haste::default());
        (self.facts.started_ns, self.facts.followed) = (self.facts.now_ns, (0, 0, 0));
        (self.turns_since_start, self.timer_ns) = (0, at.now_ns);
        self.facts
            .ledger
            .requests
            .values_mut()
            .for_each(|request| (request.is_waiting, request.results) = (false, 0));
        self.advance(|State { stored, commit, .. }, facts| {
            let start = |ballot, log: &Log| State::start(ballot, log.clone(), commit, facts.now_ns);
            let with_logs =
                |ballot: &_| stored.logs.iter().map(|log| start(*ballot, log)).collect::<Vec<_>>();
            stored.ballots.iter().flat_map(with_logs).collect()
        });
        if self.facts.level < Level::Disk {
            self.states.clear();
        }
    }
}
