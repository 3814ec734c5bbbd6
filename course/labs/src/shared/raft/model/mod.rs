//! [`Raft`]: the rules on the pages of the Raft labs, as a model of one node. The invariants have the others.
//!
//! Messages do not show everything: a timer may have fired, a candidate may have been ignored, and a power cut leaves
//! one of several states. So the model keeps every [`State`] in which a correct node could be. A received message may
//! split a state, and a sent message rules out the states that do not justify it. When no state is left, the model
//! reports the violation of the first state, which is the simplest interpretation.
//!
//! A node may queue its input. The states still process each message on arrival, and allow for the two effects of a
//! queue: a timer that is due soon may overtake the message, and the node may still send what was permitted before the
//! message arrived.
//!
//! In a random run, a program may exchange messages and fields of its own, such as pre-votes. The model cannot tell
//! what the node has learned from them. So if such a node later sends a peer something unexpected, the model stops
//! judging it. Until then it judges every reply whose outcome no such message can have brought. The invariants and the
//! linearizability checker always apply.
//!
//! ```text
//!   facts       what holds in every state, and what a violation cites
//!   state       what a received message changes, permits and makes due
//!   judge       whether a message to a peer is justified
//!   replies     whether one to a client is
//!   deadlines   whether one is overdue
//!   log         the entries that the node may have, in memory and on its disk
//!   clients     requests, and the results of a log
//!   durability  promises that are worth a power cut
//!   advice      what is unusual, but breaks no rule
//! ```

mod advice;
pub(super) mod clients;
mod deadlines;
mod durability;
mod facts;
mod judge;
mod log;
mod replies;
mod state;

use node_tester::{
    MILLISECOND_NS,
    explain::format_body,
    message::{Message, abbreviate, code},
    rulebook::{Model, Moment, RuleViolation},
    violation,
};

use self::{
    advice::Advice,
    clients::id_of,
    durability::DurabilityTracker,
    facts::Facts,
    judge::Judged,
    log::Log,
    state::{Debt, QUEUE_NS, Role, State},
};
use super::{
    messages::{Append, LogEnd, Op, Sent, has_own_content},
    promises::Promise,
    rules,
};

/// With more states than this, the model stops judging.
const STATES_MAX: usize = 200;
/// The longest period at which a node may poll its clock.
const POLL_NS_MAX: u64 = 100 * MILLISECOND_NS;
/// The number of fields in an `appended` that does not say which `append` it answers.
const APPENDED_FIELDS: usize = 4;

/// The lab whose rules apply, together with the rules of earlier labs. A program for a later lab obeys them too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Level {
    #[default]
    Vote,
    Log,
    Leaders,
    Disk,
    Clients,
}

/// The simplest interpretation of the node's state, from which peers choose their next step.
#[derive(Clone, Copy, Default)]
pub(crate) struct View {
    pub term: u64,
    pub is_leader: bool,
    pub end: LogEnd,
}

/// The model of one node.
pub(crate) struct Raft {
    facts: Facts,
    /// The possible states, with guessed states last; empty if the model has stopped judging.
    states: Vec<State>,
    durability: DurabilityTracker,
    advice: Advice,
    /// The time of the last turn, and of the last one that a timer has caused.
    turn_ns: u64,
    timer_ns: u64,
    /// If only a timer is due and the node has sent nothing yet: the number of its records before this turn.
    idle_records: Option<usize>,
    /// The message that the node is sending, as a promise.
    promise: Promise,
    /// The violation for a deadline that had already passed when this turn began.
    late: Option<RuleViolation>,
}

impl Raft {
    pub(crate) fn create(level: Level, at: &Moment) -> Option<Box<dyn Model>> {
        Some(Box::new(Self::new(Facts::new(level, at)?, at)))
    }

    /// The model for the lab `raft-snapshots`, which presents each snapshot to the model as an `append`.
    pub(crate) fn with_snapshots(at: &Moment) -> Option<Self> {
        let mut facts = Facts::new(Level::Clients, at)?;
        facts.ledger.has_snapshots = true;
        Some(Self::new(facts, at))
    }

    /// The node has got a snapshot that ends at this index. It may never apply those entries, and so owes no reply.
    pub(crate) fn excuse_replies(&mut self, last_index: usize) {
        self.change(|state, _| {
            state.settle(|debt| matches!(debt, Debt::Result(_, index) if *index <= last_index));
        });
    }

    fn new(facts: Facts, at: &Moment) -> Self {
        Self {
            states: vec![State::start((0, None), Log::default(), 0, &facts)],
            facts,
            durability: DurabilityTracker::default(),
            advice: Advice::default(),
            turn_ns: at.now_ns,
            timer_ns: at.now_ns,
            idle_records: None,
            promise: Promise::default(),
            late: None,
        }
    }

    pub(crate) const fn level(&self) -> Level {
        self.facts.level
    }

    pub(crate) fn view(&self) -> View {
        self.states.first().map_or_else(View::default, |state| View {
            term: state.term,
            is_leader: state.role == Role::Leader,
            end: state.log.shown_end(),
        })
    }

    /// True if a promise in the last turn seems to rest on records that are not flushed, or were never written.
    pub(crate) const fn is_before_flush(&self) -> bool {
        self.durability.is_before_flush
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
        self.states.sort_by_key(|state| state.is_guess);
        if self.states.len() > STATES_MAX {
            self.states.clear();
        }
    }

    fn change(&mut self, change: impl Fn(&mut State, &Facts)) {
        self.states.iter_mut().for_each(|state| change(state, &self.facts));
    }

    /// Adds the states in which a timer that is due within `ahead_ns` has already fired.
    fn guess_timeouts(&mut self, ahead_ns: u64) {
        self.advance(|state, facts| {
            let after = state.after_timer(ahead_ns, facts);
            [state].into_iter().chain(after).collect()
        });
    }

    /// Keeps the states that pass.
    fn require(
        &mut self,
        check: impl Fn(&mut State, &Facts) -> Judged,
    ) -> Result<(), RuleViolation> {
        let mut failed = Vec::new();
        let mut first = None;
        for mut state in std::mem::take(&mut self.states) {
            let Err(violation) = check(&mut state, &self.facts) else {
                self.states.push(state);
                continue;
            };
            first.get_or_insert_with(|| state.excused.clone().or(violation));
            failed.push(state);
        }
        match first.flatten() {
            Some(violation) if self.states.is_empty() => return Err(violation),
            Some(violation) if self.states.iter().all(|state| state.is_guess) => {
                // The message that will end the excuse is not the one that has broken the rule.
                let mut violation = violation.citing([self.facts.event]).caused_earlier();
                violation.sentence += self.facts.language.choose([
                    " This happened a little earlier. The check reports it only now, because until now an election \
                     timeout could have explained it.",
                    " Cela s'est produit un peu plus tôt. La vérification ne le signale que maintenant, car \
                     jusqu'ici l'expiration d'un délai d'élection pouvait l'expliquer.",
                ]);
                for state in &mut self.states {
                    state.excused.get_or_insert_with(|| violation.clone());
                }
            }
            None if self.states.is_empty() => self.states = failed,
            _ => {}
        }
        Ok(())
    }

    fn check_time(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.require(|state, facts| state.check_time(at.appended > at.durable, facts))
            .or_else(|violation| self.excuse_by_own_content(violation))
    }

    /// Stops judging instead of reporting a violation that messages of the program's own may explain. Nothing excuses a
    /// broken refusal, which is a promise to a client.
    fn excuse_by_own_content(&mut self, violation: RuleViolation) -> Result<(), RuleViolation> {
        if self.facts.own_content_event.is_none() || violation.rule == rules::REFUSAL {
            return Err(violation);
        }
        self.states.clear();
        Ok(())
    }

    fn peer_named(&self, name: &str) -> Option<usize> {
        self.facts.peers().find(|peer| self.facts.names[*peer] == name)
    }

    fn note_event(&mut self, at: &Moment, sent: &Sent) {
        self.facts.event = at.event;
        if let Some(term) = sent.term() {
            self.facts.term_events.entry(term).or_insert(at.event);
        }
    }
}

/// Received messages.
impl Raft {
    fn receive_request(&mut self, message: &Message) {
        let Facts { ledger, event, announced: (_, commit), is_scene, .. } = &mut self.facts;
        if let Some(id) = ledger.add_request(message, *event, *commit)
            && *is_scene
        {
            self.change(|state, facts| state.on_request(id.clone(), facts));
        }
    }

    fn receive_append(&mut self, from: usize, append: &Append) {
        let Facts { followed: (term, first_ns, _), now_ns, event, .. } = self.facts;
        if append.term >= term {
            let first_ns = if append.term == term { first_ns } else { now_ns };
            self.facts.followed = (append.term, first_ns, now_ns);
            self.facts.last_append_event = Some(event);
        }
        self.facts.ledger.add_entries(append, event);
        self.advance(|state, facts| state.on_append(from, append, facts));
        let Some(State { log, commit, .. }) = self.states.first() else { return };
        for entry in (commit + 1..=append.commit).map_while(|index| log.at(index)) {
            self.facts.ledger.unconfirmed.insert(entry.index, (entry, event));
        }
    }

    /// `acknowledged` is the acknowledged index, if the reply reports success.
    fn receive_appended(
        &mut self,
        from: usize,
        message: &Message,
        term: u64,
        acknowledged: Option<usize>,
    ) {
        let Facts { now_ns, event, announced: (led_term, _), .. } = self.facts;
        let progress = self.facts.progress.entry((term, from)).or_default();
        progress.answered_ns = now_ns;
        if acknowledged > progress.acknowledged.map(|(index, _)| index) {
            progress.acknowledged = acknowledged.map(|index| (index, event));
        }
        // An answer may be a delayed duplicate, unless it carries a custom field or acknowledges a new entry.
        let is_marked =
            message.body.as_object().is_some_and(|fields| fields.len() > APPENDED_FIELDS);
        let sent =
            acknowledged.and_then(|index| self.facts.ledger.event_of(LogEnd { term, index }));
        if let Some(since) = is_marked.then_some(event).or(sent)
            && term == led_term
        {
            let latest = self.facts.confirmations.entry(from).or_default();
            *latest = since.max(*latest);
        }
        self.change(|state, facts| state.on_appended(term, facts));
    }
}

/// Sent messages.
impl Raft {
    /// Checks an `op` that the node passes on. It must contain a request that the node has received.
    fn check_op(&self, op: &Op) -> Result<(), RuleViolation> {
        let Facts { ledger, level, .. } = &self.facts;
        if ledger.was_forwarded(op) {
            return Ok(());
        }
        let request = ledger.requests.get(&id_of(op));
        let violation = if !ledger.is_own(op, self.facts.name()) {
            let op = abbreviate(&op.to_json(), 200);
            violation!(
                self.facts,
                if *level == Level::Clients { rules::FORWARD } else { rules::FORMAT },
                "You sent the invalid `op` {op}. For a request that you received, `request` must be its whole body, \
                 `client` its sender, and `node` your name. An `op` from a `forward` must stay unchanged.",
                "Vous avez transmis l'`op` invalide {op}. Pour une requête que vous avez reçue, `request` doit être \
                 son corps entier, `client` son expéditeur et `node` votre nom. Une `op` reçue dans un `forward` \
                 doit rester inchangée."
            )
        } else if let Some(refusal) =
            request.filter(|request| !request.is_repeated).and_then(|request| request.refused)
            && *level >= Level::Leaders
        {
            let client = &op.client;
            let request = format_body(&op.request);
            violation!(
                self.facts,
                rules::REFUSAL,
                "You passed on the request {request} of {client}, although you had refused it.",
                "Vous avez transmis la requête {request} de {client}, alors que vous l'aviez refusée."
            )
            .citing([refusal])
        } else {
            return Ok(());
        };
        Err(violation.citing(request.map(|request| request.event)))
    }

    fn send_reply(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let client = &message.dest;
        let reply = &message.body;
        let is_client = !at.names.contains(client);
        let Some(id) = message.in_reply_to().map(|msg_id| (client.clone(), msg_id)) else {
            let body = abbreviate(reply, 120);
            let violation = violation!(
                at,
                rules::SERVE,
                "You sent {body} to {client}, but a reply needs the `msg_id` of its request as `in_reply_to`.",
                "Vous avez envoyé {body} à {client}, mais une réponse doit reprendre dans `in_reply_to` le `msg_id` de \
                 sa requête."
            );
            return if is_client && at.is_scene() { Err(violation) } else { Ok(()) };
        };
        if !is_client && !self.facts.ledger.requests.contains_key(&id) {
            return Ok(());
        }
        if !self.facts.may_have_been_told_outcome(&id) {
            self.require(|state, facts| state.send_reply(&id, reply, facts))?;
        }
        if let Some(entry) = self.facts.ledger.places(&id).first() {
            self.promise_own_copy(entry.index);
        }
        if let Some(request) = self.facts.ledger.requests.get_mut(&id) {
            request.is_waiting = false;
            if reply["code"] == code::TEMPORARILY_UNAVAILABLE {
                request.refused = Some(at.event);
            }
        }
        Ok(())
    }

    fn promise_ballot(&mut self, term: u64, vote: Option<usize>) {
        self.durability.promise_ballot((term, vote));
        let is_new = self.facts.term_promise.is_none_or(|(promised, promise)| {
            term > promised || (term == promised && self.facts.precedes_restart(promise))
        });
        if is_new {
            self.facts.term_promise = Some((term, self.promise));
        }
    }

    fn promise_entry(&mut self, term: u64, index: usize) {
        self.durability.promise_entry(index);
        let is_new = match (self.facts.log_promise, self.states.first()) {
            // After a restart, only a promise that covers the whole log proves that the node has loaded its log.
            (Some((_, promise)), Some(state)) if self.facts.precedes_restart(promise) => {
                index >= state.log.first_end().index
            }
            (promised, _) => promised.is_none_or(|(promised, _)| (term, index) > promised),
        };
        if is_new && index > 0 {
            self.facts.log_promise = Some(((term, index), self.promise));
        }
    }

    fn promise_own_copy(&mut self, index: usize) {
        if let Some(state) =
            self.states.first().filter(|state| state.needs_own_copy(index, &self.facts))
        {
            self.promise_entry(state.term, index);
        }
    }

    fn send_append(
        &mut self,
        at: &Moment,
        to: usize,
        append: &Append,
    ) -> Result<(), RuleViolation> {
        if append.term != self.facts.announced.0 {
            self.facts.leading_event = at.event;
        }
        self.advice.on_append(to, append.term, &self.facts);
        self.facts.announced = (append.term, append.commit);
        self.require(|state, facts| state.send_append(to, append, facts))?;
        self.facts.progress.entry((append.term, to)).or_default().sent_ns = Some(self.facts.now_ns);
        self.promise_ballot(append.term, Some(self.facts.own));
        self.promise_own_copy(append.commit);
        let new = append.places().filter(|(place, _)| self.facts.ledger.event_of(*place).is_none());
        new.filter_map(|(_, op)| op).try_for_each(|op| self.check_op(op))?;
        self.facts.ledger.add_entries(append, at.event);
        Ok(())
    }

    fn send_to_peer(
        &mut self,
        at: &Moment,
        to: usize,
        message: &Message,
        sent: Sent,
    ) -> Result<(), RuleViolation> {
        match sent {
            Sent::RequestVote { term, end } => {
                self.require(|state, facts| state.send_request_vote(to, term, end, facts))?;
                self.facts.campaign_event = Some(at.event);
            }
            Sent::Vote { term, is_granted: true } => {
                self.require(|state, facts| state.send_grant(to, term, facts))?;
                self.promise_ballot(term, Some(to));
            }
            Sent::Vote { term, .. } => {
                self.require(|state, facts| state.send_refusal(to, term, facts))?;
                self.promise_ballot(term, None);
            }
            Sent::Acknowledgement { term, index } => {
                self.require(|state, facts| state.send_acknowledgement(to, term, index, facts))?;
                self.promise_ballot(term, None);
                self.promise_entry(term, index);
            }
            Sent::Rejection { term, .. } => {
                self.require(|state, facts| state.send_rejection(to, term, facts))?;
                self.promise_ballot(term, None);
            }
            Sent::Append(append) => self.send_append(at, to, &append)?,
            Sent::Forward(op) => {
                self.check_op(&op)?;
                let id = id_of(&op);
                if let Some(request) = self.facts.ledger.requests.get_mut(&id) {
                    request.forwarded = Some(at.event);
                }
                self.change(|state, _| state.pass_on(to, &[Debt::Forward, Debt::Reaction], &id));
            }
            Sent::Request => {
                if let Some(id) = self.facts.ledger.add_relay(message, at.event) {
                    self.change(|state, _| state.pass_on(to, &[Debt::Reaction], &id));
                }
            }
            Sent::Reply(_) => self.send_reply(at, message)?,
            Sent::Other => {
                self.facts.extension = Some((abbreviate(&message.body["type"], 40), at.event));
            }
        }
        Ok(())
    }
}

impl Model for Raft {
    fn begin_turn(&mut self, at: &Moment) {
        self.set_clock(at);
        self.change(|state, facts| state.permits.retain(|permit| permit.until_ns >= facts.now_ns));
        // Nothing that happens in this turn excuses a message that was already overdue.
        self.late = self.check_time(at).err();
        self.durability.begin_turn();
        self.advice.begin_turn(at.is_timer_due);
        self.idle_records = at.is_timer_due.then_some(at.appended);
        if at.is_timer_due {
            self.guess_timeouts(0);
        }
    }

    fn receive(&mut self, at: &Moment, message: &Message) {
        self.idle_records = None;
        // The sender of a malformed message is at fault, and no rule says how the receiver must handle it.
        let Ok(sent) = Sent::parse(message, at.language) else { return self.states.clear() };
        self.guess_timeouts(QUEUE_NS);
        self.note_event(at, &sent);
        self.facts.received_event = at.event;
        let Some(from) = self.peer_named(&message.src) else {
            if message.src.starts_with('c') {
                self.receive_request(message);
            }
            return;
        };
        self.advice.on_receive(from, &sent, &self.facts);
        if has_own_content(message) {
            self.facts.own_content_event = Some(at.event);
        }
        match sent {
            Sent::RequestVote { term, end } => {
                self.advance(|state, facts| state.on_request_vote(from, term, end, facts));
            }
            Sent::Vote { term, is_granted } => {
                self.facts.progress.entry((term, from)).or_default().answered_ns =
                    self.facts.now_ns;
                self.change(|state, facts| state.on_vote(from, term, is_granted, facts));
            }
            Sent::Append(append) => self.receive_append(from, &append),
            Sent::Acknowledgement { term, index } => {
                self.receive_appended(from, message, term, Some(index));
            }
            Sent::Rejection { term, .. } => self.receive_appended(from, message, term, None),
            Sent::Forward(op) => self.facts.ledger.add_forwarded(op),
            Sent::Request => self.receive_request(message),
            Sent::Reply(_) => self.facts.ledger.add_relayed_reply(message),
            Sent::Other => drop(self.facts.confirmations.insert(from, at.event)),
        }
        self.durability.has_received = true;
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        self.late.take().map(RuleViolation::caused_earlier).map_or(Ok(()), Err)?;
        let Ok(sent) = Sent::parse(message, at.language) else { return Ok(()) };
        self.note_event(at, &sent);
        self.advice.on_send(&sent, &self.facts);
        self.promise = Promise::new(at, message.kind());
        self.idle_records.take_if(|_| sent != Sent::Other);
        match self.peer_named(&message.dest) {
            _ if self.states.is_empty() => Ok(()),
            Some(to) => self
                .send_to_peer(at, to, message, sent)
                .or_else(|violation| self.excuse_by_own_content(violation)),
            None if message.dest.starts_with('c') => self.send_reply(at, message),
            None => Ok(()),
        }
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.set_clock(at);
        if self.idle_records.take() == Some(at.appended) && !at.is_real_time {
            let period_ns = (at.now_ns - self.timer_ns).min(POLL_NS_MAX);
            self.facts.poll_ns = self.facts.poll_ns.max(period_ns);
        }
        if at.is_timer_due {
            self.timer_ns = at.now_ns;
        }
        if let Some(state) = self.states.first()
            && at.is_scene()
        {
            self.durability.end_turn(state, at);
        }
        self.late.take().map_or_else(|| self.check_time(at), Err)
    }

    fn advice(&self) -> Vec<&'static str> {
        self.advice.sentences.iter().copied().collect()
    }

    fn restart(&mut self, at: &Moment) {
        // The node may have written the vote of a campaign that it never announced.
        self.guess_timeouts(0);
        self.set_clock(at);
        self.durability = DurabilityTracker::default();
        self.timer_ns = at.now_ns;
        let facts = &mut self.facts;
        facts.power_cuts.add(at);
        facts.started_ns = facts.now_ns;
        facts.followed = (0, 0, 0);
        facts.last_append_event = None;
        facts.ledger.unconfirmed.clear();
        facts.ledger.requests.values_mut().for_each(|request| request.is_waiting = false);
        self.advance(|State { stored, commit, .. }, facts| {
            let start = |ballot, log: &Log| State::start(ballot, log.clone(), commit, facts);
            let with_logs =
                |ballot: &_| stored.logs.iter().map(|log| start(*ballot, log)).collect::<Vec<_>>();
            stored.ballots.iter().flat_map(with_logs).collect()
        });
        if self.facts.level < Level::Disk {
            self.states.clear();
        }
    }
}
