//! [`Scheduler`]: carries out the races of a run, one after the other and in the same processes.
//!
//! ```text
//!   Moving ── the node is interrupted, answers, or takes too long ──▶ Holding ── perhaps a power cut ──▶ Moving
//!   Holding ── the race is over ──▶ Calm ── its requests have ended ──▶ Moving, in the next race
//! ```
//! The scheduler only looks at a message's `type` and at whether it is a reply, so it works with any protocol. It only
//! injects faults that the run's nemeses allow: `reorder` holds messages back, `loss`, `partition` and `one-way` drop
//! them, `duplicate` copies them, and `power-cut` crashes nodes.

use std::{collections::BTreeSet, iter, mem};

use super::{
    EventKey, Planned, Run,
    delivery::InFlight,
    race::{Backlog, Move, Race},
};
use crate::{
    MILLISECOND_NS,
    fault::Fault,
    history::Outcome,
    message::Message,
    options::{Nemesis, Options, REQUESTS_PER_RACE},
    trace::{Event, Fate, Party},
};

/// The maximum duration of a move or of the calm period after a race, excluding latencies. It allows for a few retries.
const WAIT_NS_MAX: u64 = 1_500 * MILLISECOND_NS;
/// Most programs retry an unanswered message within this time.
const RETRY_NS: u64 = 550 * MILLISECOND_NS;
const POLL_NS: u64 = 50 * MILLISECOND_NS;
/// The budget of turns per node and race, in a run that consists only of races. A program that polls thus gets fewer
/// races instead of a slower check.
const TURNS_MAX: u64 = 100;
/// The maximum number of steps for which a message's chain of causes is followed.
const CAUSES_MAX: usize = 32;

#[derive(Debug, Default)]
pub(super) struct Scheduler {
    seed: u64,
    /// The numbers of the races that have begun.
    pub(super) begun: Vec<u64>,
    race: Option<Race>,
    state: State,
    /// The messages that are held back, the oldest first.
    held: Vec<InFlight>,
    /// Messages from earlier races that are held back until all races are over.
    stragglers: Vec<InFlight>,
    /// The network fault that was last recorded in the trace.
    fault: Option<Fault>,
    /// The planned event for the scheduler's timer.
    timer: Option<EventKey>,
}

#[derive(Debug, Default)]
enum State {
    /// Before the first race and after the last one.
    #[default]
    Idle,
    Moving {
        /// The types of the messages that the node has sent in this move.
        kinds: Vec<String>,
        has_traffic: bool,
    },
    /// All messages are held back, except those that the interrupted node sends at `passes_at_ns`.
    Holding {
        passes_at_ns: Option<u64>,
    },
    Calm {
        until_ns: u64,
    },
}

/// What the scheduler does between two turns.
#[derive(Debug)]
pub(super) enum Cue {
    Timer,
    /// Records a fault in the trace.
    Tell(Fault),
    Crash(usize),
    /// A crash in which the node also loses what it has just sent to itself.
    Forget(usize),
}

impl Scheduler {
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, ..Self::default() }
    }

    /// True if the scheduler currently controls the delivery of messages between nodes.
    pub(super) const fn is_in_charge(&self) -> bool {
        matches!(self.state, State::Moving { .. } | State::Holding { .. })
    }

    fn race(&mut self) -> &mut Race {
        self.race.as_mut().expect("only an idle scheduler has no race")
    }

    fn current(&mut self) -> &mut Move {
        self.race().moves.last_mut().expect("a race begins with a move")
    }
}

fn may_lose(options: &Options) -> bool {
    let losses = [Nemesis::Loss, Nemesis::Partition, Nemesis::OneWay];
    losses.iter().any(|nemesis| options.nemeses.contains(nemesis))
}

impl Run {
    pub(super) fn plan_races(&mut self) {
        if self.options.races > 0 {
            self.wake_scheduler(MILLISECOND_NS);
        }
    }

    pub(super) fn follow_cue(&mut self, cue: Cue) {
        match (cue, &self.scheduler.state) {
            (Cue::Timer, State::Moving { .. }) => self.end_move(false),
            (Cue::Timer, State::Holding { .. }) => {
                if self.take_crash() {
                    let victim = self.scheduler.race().draw_victim();
                    self.restart_node(victim);
                }
                self.begin_move();
            }
            (Cue::Timer, State::Calm { until_ns }) if self.now_ns < *until_ns && self.is_busy() => {
                self.wake_scheduler(POLL_NS);
            }
            (Cue::Timer, _) => self.begin_race(),
            (_, State::Idle) => {}
            (Cue::Tell(fault), _) => self.tell_network(Some(fault)),
            (Cue::Crash(node), _) => self.restart_node(node),
            (Cue::Forget(node), _) => {
                self.drop_latest_messages_to_self(node);
                self.restart_node(node);
            }
        }
    }

    /// Drops the messages that a node has sent to itself at the current time.
    fn drop_latest_messages_to_self(&mut self, node: usize) {
        let own = Party::Node(node);
        let now_ns = self.now_ns;
        for sent in self.trace.messages.iter_mut().rev().take_while(|sent| sent.sent_ns == now_ns) {
            if sent.from == own && sent.to == own && sent.fate == Fate::InFlight {
                sent.fate = Fate::Lost;
            }
        }
    }

    fn wake_scheduler(&mut self, after_ns: u64) {
        if let Some(key) = self.scheduler.timer.take() {
            self.events.remove(&key);
        }
        let timer = self.plan_cancellable(self.now_ns + after_ns, Planned::Scheduler(Cue::Timer));
        self.scheduler.timer = Some(timer);
    }

    const fn wait_ns_max(&self) -> u64 {
        WAIT_NS_MAX + 10 * self.options.latency_ns
    }

    /// True if a request of the current race is open.
    fn is_busy(&self) -> bool {
        self.clients.open_operations().any(|operation| self.is_of_race(operation))
    }

    fn is_of_race(&self, operation: usize) -> bool {
        let race =
            self.clients.origins[operation].number.map(|request| request / REQUESTS_PER_RACE);
        self.scheduler.race.as_ref().is_some_and(|current| race == Some(current.number))
    }

    /// The number of the next selected race; `None` if the run should have no more races.
    fn next_race(&self) -> Option<u64> {
        let Options { races, node_count, rate, .. } = self.options;
        let first = self.scheduler.begun.last().map_or(0, |last| last + 1);
        let is_affordable =
            rate > 0.0 || self.usage.turns() < TURNS_MAX * races * node_count as u64;
        if !is_affordable || self.referee.found().is_some() {
            return None;
        }
        (first..races).find(|number| self.options.faults.contains(*number))
    }

    fn begin_race(&mut self) {
        let Options { races, node_count, rate, .. } = self.options;
        let Some(number) = self.next_race() else {
            // Without other requests, there is no reason to wait for the time limit.
            return if rate > 0.0 { self.end_races() } else { self.reach_time_limit() };
        };

        let may_crash = self.options.nemeses.contains(&Nemesis::PowerCut);
        let mut race = Race::new(number, races, self.scheduler.seed, node_count, may_crash);
        self.network.reseed(race.rng.next());
        self.scheduler.begun.push(number);
        if let Some(victim) = race.sudden_victim() {
            self.restart_node(victim);
        }
        self.scheduler.race = Some(race);
        self.begin_move();
    }

    fn begin_move(&mut self) {
        let race = self.scheduler.race();
        let request = race.number * REQUESTS_PER_RACE + race.moves.len() as u64;
        let Some(next) = race.add_move().cloned() else { return self.begin_calm() };
        let rng = race.rng.fork();

        self.scheduler.state = State::Moving { kinds: Vec::new(), has_traffic: false };
        self.tell_network(Some(Fault::Group(next.group.clone())));
        self.release_backlog(&next);
        self.wake_scheduler(self.wait_ns_max());
        self.begin_request_at(next.node, request, rng);
    }

    /// Delivers or drops the held messages that the move `next` lets through.
    fn release_backlog(&mut self, next: &Move) {
        let held = mem::take(&mut self.scheduler.held);
        let (mut backlog, rest): (Vec<_>, _) =
            held.into_iter().partition(|in_flight| self.is_within(next, in_flight));
        self.scheduler.held = rest;
        if next.backlog == Backlog::Shuffled {
            let rng = &mut self.scheduler.race().rng;
            backlog.sort_by_cached_key(|_| rng.next());
            self.scheduler.held.extend(backlog.split_off(backlog.len().div_ceil(2)));
        }

        let mut pairs = BTreeSet::new();
        for in_flight in backlog {
            let pair = (in_flight.from.min(in_flight.to), in_flight.from.max(in_flight.to));
            let arrives = match next.backlog {
                Backlog::InOrder | Backlog::Shuffled => true,
                Backlog::Oldest => pairs.insert(pair),
                Backlog::Lost => false,
            };
            self.release(in_flight, arrives);
        }
    }

    /// Releases a held message. It is dropped if `arrives` is false and the run allows message loss, and delivered
    /// otherwise.
    fn release(&mut self, in_flight: InFlight, arrives: bool) {
        if arrives || !may_lose(&self.options) {
            self.plan(self.now_ns, Planned::Arrival(in_flight));
        } else {
            self.finish_message(&in_flight, Fate::Lost);
        }
    }

    /// True if a move lets this message through.
    fn is_within(&self, current: &Move, in_flight: &InFlight) -> bool {
        let is_member = |party| matches!(party, Party::Node(node) if current.group.contains(&node));
        is_member(in_flight.from)
            && is_member(in_flight.to)
            && (!current.is_solo || self.origin(in_flight.number) == Some(current.node))
    }

    /// The node at which a timer or a client request started the chain of causes of message `number`.
    fn origin(&self, number: usize) -> Option<usize> {
        let messages = &self.trace.messages;
        let chain = iter::successors(Some(&messages[number]), |sent| Some(&messages[sent.cause?]));
        let nodes = chain.take(CAUSES_MAX).filter_map(|sent| match (sent.from, sent.to) {
            (Party::Node(node), _) | (Party::Client(_), Party::Node(node)) => Some(node),
            _ => None,
        });
        nodes.last()
    }

    /// Delivers, holds back or duplicates a message between two nodes, according to the current move.
    pub(super) fn schedule(
        &mut self,
        from: Party,
        to: Party,
        message: Message,
        cause: Option<usize>,
        latency_ns: u64,
    ) {
        let is_of_mover = from == Party::Node(self.scheduler.current().node);
        if is_of_mover && message.in_reply_to().is_none() {
            self.count_kind(message.kind());
        }

        let may_copy =
            self.options.nemeses.contains(&Nemesis::Duplicate) && self.workload.may_copy(&message);
        let rng = &mut self.scheduler.race().rng;
        let is_copied = may_copy && rng.ratio(1, 10);
        let is_copy_late = is_copied && rng.ratio(1, 2);
        let copy = is_copied.then(|| message.clone());

        let in_flight = self.launch(from, to, message, cause);
        let is_open = match self.scheduler.state {
            State::Holding { passes_at_ns } => is_of_mover && passes_at_ns == Some(self.now_ns),
            _ => true,
        };
        let current = self.scheduler.current().clone();
        if !is_open || !self.is_within(&current, &in_flight) {
            return self.hold(in_flight, latency_ns);
        }

        if let State::Moving { has_traffic, .. } = &mut self.scheduler.state {
            *has_traffic = true;
        }
        let latency_ns = latency_ns + current.extra_latencies * self.options.latency_ns;
        self.plan(self.now_ns + latency_ns, Planned::Arrival(in_flight));

        let Some(copy) = copy else { return };
        let in_flight = self.launch(from, to, copy, cause);
        self.trace.messages[in_flight.number].is_copy = true;
        if is_copy_late {
            self.hold(in_flight, latency_ns);
        } else {
            self.plan(self.now_ns + latency_ns, Planned::Arrival(in_flight));
        }
    }

    /// Holds a message back. If the run forbids reordering, drops the message instead, or delivers it if loss is
    /// forbidden too.
    fn hold(&mut self, in_flight: InFlight, latency_ns: u64) {
        if self.options.nemeses.contains(&Nemesis::Reorder) {
            self.scheduler.held.push(in_flight);
        } else if may_lose(&self.options) {
            self.finish_message(&in_flight, Fate::Cut);
        } else {
            self.plan(self.now_ns + latency_ns, Planned::Arrival(in_flight));
        }
    }

    /// Records the type of a request that the moving node sends. A new type may change the group or interrupt the move.
    fn count_kind(&mut self, kind: &str) {
        let State::Moving { kinds, .. } = &mut self.scheduler.state else { return };
        if kinds.iter().any(|known| known == kind) {
            return;
        }
        kinds.push(kind.to_owned());
        let count = kinds.len();

        // The second type of message marks the second phase of the protocol.
        let current = self.scheduler.current();
        let later_group = if count == 2 { current.later_group.take() } else { None };
        if let Some(group) = &later_group {
            current.group.clone_from(group);
        }
        let current = current.clone();
        if later_group.as_ref().is_some_and(|group| group.len() == self.nodes.len()) {
            self.release_backlog(&current);
        }

        if let Some(interruption) = current.interruption
            && interruption.type_count == count
        {
            self.interrupt_move(current.node, kind, interruption.is_after);
        } else if let Some(group) = later_group {
            self.plan(self.now_ns, Planned::Scheduler(Cue::Tell(Fault::Group(group))));
        }
    }

    fn interrupt_move(&mut self, node: usize, kind: &str, is_after: bool) {
        self.end_move(is_after);

        // The node's turn is still being recorded, so the fault and the crash are planned as separate events.
        let fault = Fault::Interruption { node, kind: kind.chars().take(40).collect(), is_after };
        self.plan(self.now_ns, Planned::Scheduler(Cue::Tell(fault)));
        if self.scheduler.race().sudden_victim().is_some() && self.take_crash() {
            self.plan(self.now_ns, Planned::Scheduler(Cue::Forget(node)));
        }
    }

    fn end_move(&mut self, lets_last_pass: bool) {
        self.scheduler.state =
            State::Holding { passes_at_ns: lets_last_pass.then_some(self.now_ns) };
        let silence_ns = if self.scheduler.current().ends_with_silence { RETRY_NS } else { 0 };
        // Leave time for the messages in flight to arrive, and for their effects to be flushed.
        self.wake_scheduler(silence_ns + 2 * self.options.latency_ns + 10 * MILLISECOND_NS);
    }

    /// Notes that an operation has ended.
    pub(super) fn note_response(&mut self, index: usize) {
        let operation = &self.clients.history[index];
        if !self.is_of_race(index) || operation.outcome == Outcome::Timeout {
            return;
        }
        let node = operation.node;
        if matches!(operation.outcome, Outcome::Reply(_)) {
            self.scheduler.race().answered.insert(node);
        }

        let is_of_mover = node == self.scheduler.current().node;
        match self.scheduler.state {
            State::Moving { has_traffic: true, .. } if is_of_mover => self.end_move(false),
            // A node that replies without contacting its peers may still replicate in the background, so its move goes
            // on for a while.
            State::Moving { .. } if is_of_mover => self.wake_scheduler(RETRY_NS),
            _ => {}
        }
    }

    /// Called when a node sends a message before flushing. If this move has a power cut, it hits that node immediately.
    pub(super) fn note_message_before_flush(&mut self, node: usize) {
        if self.scheduler.is_in_charge() && self.take_crash() {
            self.plan(self.now_ns, Planned::Scheduler(Cue::Crash(node)));
        }
    }

    /// Claims the race's only power cut, if it is due in the current move.
    fn take_crash(&mut self) -> bool {
        let race = self.scheduler.race();
        let count = race.moves.len();
        race.crash_in.take_if(|index| *index + 1 == count).is_some()
    }

    fn restart_node(&mut self, node: usize) {
        if !self.nodes[node].accepts(Party::Node(node)) {
            return;
        }
        self.trace.add_step(self.now_ns, Event::FaultStart(Fault::PowerCut(vec![node])));
        self.crash_node(node);
        self.trace.add_step(self.now_ns, Event::FaultEnd(Fault::PowerCut(vec![node])));
        self.start_node(node);
    }

    fn begin_calm(&mut self) {
        self.scheduler.state = State::Calm { until_ns: self.now_ns + self.wait_ns_max() };
        self.tell_network(None);

        // Most held messages are dropped. A few arrive now, and a few after the last race.
        for in_flight in mem::take(&mut self.scheduler.held) {
            match self.scheduler.race().rng.below(32) {
                0 => self.scheduler.stragglers.push(in_flight),
                ticket => self.release(in_flight, ticket == 1),
            }
        }
        self.wake_scheduler(POLL_NS);
    }

    /// Stops controlling the network, and delivers all messages that are still held back.
    pub(super) fn end_races(&mut self) {
        self.tell_network(None);
        let scheduler = &mut self.scheduler;
        scheduler.state = State::Idle;
        scheduler.race = None;
        if let Some(key) = scheduler.timer.take() {
            self.events.remove(&key);
        }

        let held = mem::take(&mut scheduler.held);
        for in_flight in mem::take(&mut scheduler.stragglers).into_iter().chain(held) {
            self.release(in_flight, true);
        }
    }

    /// Records the current network fault in the trace. `None` means that all messages get through.
    fn tell_network(&mut self, fault: Option<Fault>) {
        if !may_lose(&self.options) && !self.options.nemeses.contains(&Nemesis::Reorder) {
            return;
        }
        let before = mem::replace(&mut self.scheduler.fault, fault.clone());
        if let Some(event) = fault.map(Event::FaultStart).or_else(|| before.map(Event::FaultEnd)) {
            self.trace.add_step(self.now_ns, event);
        }
    }
}
