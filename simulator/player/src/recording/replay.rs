//! [`RecordedCluster`]: replays the recordings for the player, one event at a time.

use std::collections::BTreeMap;

use clusters::{RaftNode, catch_panic, trace::Lane};
use engine::{Finding, SendOutcome, TraceEvent};
use kernel::{Effect, Input, Instant, Node, NodeId, PeerId};
use raft::{
    Message, MessageBody, Request,
    print::{Printer, message_kind},
};
use replica::DurabilityGate;

use super::{
    NodeRecording, RecordedMember, Recording,
    links::LinkLosses,
    messages,
    numbers::MemberNumbers,
    schedule::{Event, Fate, Schedule},
    short_printer_for,
};
use crate::{
    explanation::{Explanation, Importance, Sentence},
    observed_cluster::{EventLog, LoggedEvent, ObservedNode, answer},
    player::{Playable, Wording},
    sentences,
    timeline::{FaultyLink, LOST_MESSAGE_NS, MessageInFlight, ProcessState},
};

/// The most events that readers can see. Earlier events are replayed but not shown. An idle three-node cluster produces
/// 200 events per second.
const EVENTS_MAX: usize = 150_000;

/// Routine events, such as heartbeats, are kept only within this many of the latest events.
const ROUTINE_EVENTS_MAX: usize = 15_000;

/// The most steps that are kept before the latest `ROUTINE_EVENTS_MAX` events. Beyond this limit, only turning points
/// are kept.
const EARLIER_STEPS_MAX: usize = 15_000;

/// How many requests of clients an event describes.
const REQUESTS_MAX: usize = 5;

/// The last entries of a log that are shown when a recording begins.
const LOG_TAIL_LEN: usize = 40;

/// The nodes of a recording, as far as they have been replayed.
pub(crate) struct RecordedCluster {
    recordings: Vec<NodeRecording>,
    nodes: Vec<ReplayedNode>,
    schedule: Schedule,
    /// The position of the next event.
    next: usize,
    now_ns: u64,
    numbers: MemberNumbers,
    printer: Printer,
    event_log: EventLog,
    messages: u64,
    link_losses: LinkLosses,
    /// When the timeline begins, in nanoseconds since 1970.
    pub(crate) began_ns: u64,
    pub(crate) members: Vec<RecordedMember>,
}

/// A node that handles its recorded inputs.
struct ReplayedNode {
    node: ObservedNode,
    /// What the node logs about itself.
    event_log: EventLog,
    /// The messages that wait for a write.
    gate: DurabilityGate<(NodeId, Message)>,
    /// How many messages have left the node.
    sent: usize,
    /// The time of the node's last replayed input; initially the time of its first input.
    now: Instant,
    has_begun: bool,
}

impl ReplayedNode {
    fn new(recording: &NodeRecording) -> Self {
        let now = recording.inputs.first().map_or(Instant(0), |(now, _)| *now);
        let mut gate = DurabilityGate::new();
        drop(gate.open(recording.raft.finished_write()));
        let raft = RaftNode::Correct(recording.raft.clone());
        let node = ObservedNode::new(raft, now, EventLog::disabled());
        Self { node, event_log: EventLog::enabled(), gate, sent: 0, now, has_begun: false }
    }
}

impl RecordedCluster {
    /// Replays what is too old to be shown.
    pub(crate) fn new(recording: Recording, event_log: EventLog) -> Self {
        let Recording { system, nodes: recordings, missing } = recording;
        let messages: Vec<_> = recordings.iter().map(messages::find).collect();
        let mut names: BTreeMap<NodeId, String> = BTreeMap::new();
        for (id, name) in messages.iter().flat_map(|messages| &messages.names) {
            let known = names.entry(*id).or_default();
            if known.is_empty() {
                known.clone_from(name);
            }
        }
        names.extend(missing.iter().map(|missing| (missing.node, missing.name.clone())));
        names.extend(recordings.iter().map(|node| (node.me.node, node.name.clone())));
        let numbers = MemberNumbers::new(&names);
        let schedule = Schedule::new(&recordings, &messages);
        let member = |(id, name): (&NodeId, &String)| {
            let recorded = recordings.iter().position(|recording| recording.me.node == *id);
            let reach = recorded.and_then(|node| {
                let (begins_ns, ends_ns) = schedule.reaches[node]?;
                Some((begins_ns, ends_ns, messages[node].inputs))
            });
            let missing = missing.iter().find(|missing| missing.node == *id);
            let missing_because = missing.map(|missing| missing.reason.clone());
            RecordedMember { number: numbers.of(*id), name: name.clone(), reach, missing_because }
        };
        let mut members: Vec<RecordedMember> = names.iter().map(member).collect();
        members.sort_by_key(|member| member.number);
        let first_times = recordings.iter().filter_map(|recording| {
            Some(recording.started_ns.saturating_add(recording.inputs.first()?.0.0))
        });
        let mut cluster = Self {
            began_ns: first_times.min().unwrap_or_default(),
            nodes: recordings.iter().map(ReplayedNode::new).collect(),
            recordings,
            schedule,
            next: 0,
            now_ns: 0,
            numbers,
            printer: short_printer_for(&system),
            event_log: EventLog::disabled(),
            messages: 0,
            link_losses: LinkLosses::default(),
            members,
        };
        cluster.skip_old_events();
        cluster.event_log = event_log;
        cluster.show_beginning();
        cluster
    }

    fn skip_old_events(&mut self) {
        let first_shown = self.schedule.events.len().saturating_sub(EVENTS_MAX);
        while self.next < first_shown {
            self.handle_next();
        }
        for ReplayedNode { node, event_log, now, .. } in &mut self.nodes {
            node.log_to(event_log.clone(), *now);
        }
    }

    /// Shows the nodes whose recordings have begun. The others appear without a state.
    fn show_beginning(&self) {
        for member in &self.members {
            let event = LoggedEvent::Process(member.number, ProcessState::Unrecorded);
            self.event_log.push(|| event);
        }
        for (index, node) in self.nodes.iter().enumerate() {
            if node.has_begun {
                self.show_state(index);
            }
        }
        self.explain(Lane::Environment, Explanation::new(&sentences::RECORDING_BEGINS, &[]));
    }

    fn explain(&self, lane: Lane, explanation: Explanation) {
        self.event_log.push(|| LoggedEvent::Explained(lane, explanation));
    }

    /// Shows the current state of a node.
    fn show_state(&self, index: usize) {
        let node = &self.nodes[index].node;
        let mut state = node.state().clone();
        let entries = node.last_entries(LOG_TAIL_LEN);
        self.numbers.in_state(&mut state);
        let number = state.me.node;
        self.event_log.push(|| LoggedEvent::Started(state, entries));
        self.event_log.push(|| LoggedEvent::Process(number, ProcessState::Up));
    }

    fn handle_next(&mut self) {
        let (at_ns, event) = self.schedule.events[self.next];
        self.next += 1;
        self.now_ns = at_ns;
        match event {
            Event::Input(node, position) => self.handle_input(node, position),
            Event::UnrecordedSend(node, position) => self.show_unrecorded_send(node, position),
            Event::Silence(peer) => {
                self.change_process(peer.node, &sentences::NODE_IS_SILENT, ProcessState::Silent);
            }
            Event::Exit(peer) => {
                self.change_process(peer.node, &sentences::PROCESS_ENDS, ProcessState::Down);
            }
            Event::UnrecordedStart(peer) => {
                let sentence = &sentences::UNRECORDED_NODE_RESTARTS;
                self.change_process(peer.node, sentence, ProcessState::Unrecorded);
            }
            Event::End(node) => {
                let node = self.recordings[node].me.node;
                self.change_process(node, &sentences::RECORDING_ENDS, ProcessState::Unrecorded);
            }
        }
    }

    fn change_process(&self, node: NodeId, sentence: &'static Sentence, state: ProcessState) {
        let number = self.numbers.of(node);
        self.event_log.push(|| LoggedEvent::Process(number, state));
        self.explain(Lane::Node(number), Explanation::new(sentence, &[&number]));
    }

    fn handle_input(&mut self, index: usize, position: usize) {
        if position == 0 {
            self.begin_node(index);
        }
        let (now, input) = self.recordings[index].inputs[position].clone();
        if !matches!(input, Input::Request { .. }) {
            self.replay_input(index, now, input, true);
            return;
        }
        // Requests that arrive together are one event.
        let is_read =
            |input: &Input<_, _>| matches!(input, Input::Request { request: Request::Read, .. });
        let mut are_reads = is_read(&input);
        let mut requests = vec![self.describe_request(&input)];
        self.replay_input(index, now, input, true);
        while let Some((_, Event::Input(node, position))) = self.schedule.events.get(self.next)
            && *node == index
            && let (time, input @ Input::Request { .. }) = &self.recordings[index].inputs[*position]
            && *time == now
        {
            let input = input.clone();
            self.next += 1;
            let is_shown = requests.len() < REQUESTS_MAX;
            // More reads than can be shown are counted, like other requests.
            are_reads &= is_shown && is_read(&input);
            requests.push(if is_shown { self.describe_request(&input) } else { String::new() });
            self.replay_input(index, now, input, is_shown);
        }
        self.explain_requests(index, &requests, are_reads);
    }

    fn describe_request(&self, input: &Input<Message, Request>) -> String {
        match input {
            Input::Request { request, .. } if self.event_log.is_enabled() => {
                self.printer.request(request)
            }
            _ => String::new(),
        }
    }

    fn explain_requests(&self, index: usize, requests: &[String], are_reads: bool) {
        let number = self.numbers.of(self.recordings[index].me.node);
        let shown = requests[..requests.len().min(REQUESTS_MAX)].join(", ");
        let explanation = match requests.len() {
            _ if are_reads => Explanation::new(&sentences::RECEIVES_READS, &[&number]),
            1 => Explanation::new(&sentences::RECEIVES_REQUEST, &[&number, &shown]),
            count => {
                let shown = if count > REQUESTS_MAX { format!("{shown}, …") } else { shown };
                Explanation::new(&sentences::RECEIVES_REQUESTS, &[&number, &count, &shown])
            }
        };
        self.explain(Lane::Node(number), explanation);
    }

    /// Shows a node whose recording begins.
    fn begin_node(&self, index: usize) {
        let recording = &self.recordings[index];
        let number = self.numbers.of(recording.me.node);
        self.show_state(index);
        let has_started = recording.inputs_before == 0;
        let sentence =
            if has_started { &sentences::NODE_STARTS } else { &sentences::NODE_RECORDING_BEGINS };
        self.explain(Lane::Node(number), Explanation::new(sentence, &[&number]));
    }

    fn replay_input(
        &mut self,
        index: usize,
        now: Instant,
        input: Input<Message, Request>,
        is_traced: bool,
    ) {
        let me = self.recordings[index].me;
        if is_traced {
            self.trace_input(me, &input);
        }
        let replayed = &mut self.nodes[index];
        replayed.now = now;
        replayed.has_begun = true;
        let mut leaving = match &input {
            Input::Durable { through } => replayed.gate.open(*through),
            _ => Vec::new(),
        };
        let mut effects = Vec::new();
        let result = catch_panic(|| replayed.node.handle(now, input, &mut effects));
        for event in replayed.event_log.take() {
            if let LoggedEvent::Handled(mut handled) = event {
                self.numbers.in_handled_input(&mut handled);
                self.event_log.push(|| LoggedEvent::Handled(handled));
            }
        }
        for effect in effects {
            if is_traced {
                self.trace_effect(index, &effect);
            }
            if let Effect::Send { to, message, after } = effect {
                leaving.extend(self.nodes[index].gate.hold(after, (to, message)));
            }
        }
        for (to, message) in leaving {
            let fate = self.schedule.fates[index][self.nodes[index].sent];
            self.nodes[index].sent += 1;
            self.show_message(me.node, to, &message, fate);
        }
        if let Err(invariant) = result {
            let number = self.numbers.of(me.node);
            let explanation =
                Explanation::new(&sentences::NODE_BREAKS_INVARIANT, &[&number, &invariant]);
            self.explain(Lane::Node(number), explanation);
            self.event_log.push(|| LoggedEvent::Process(number, ProcessState::Down));
        }
    }

    fn trace_input(&self, me: PeerId, input: &Input<Message, Request>) {
        let is_routine =
            matches!(input, Input::Timeout | Input::Durable { .. } | Input::Applied { .. });
        self.event_log.push(|| {
            let text = self.numbers.in_text(self.printer.input(me.node, input));
            let node = self.numbers.peer(me);
            LoggedEvent::Trace(self.now_ns, TraceEvent::InputHandled { node, text, is_routine })
        });
    }

    fn trace_effect(&self, index: usize, effect: &Effect<Message>) {
        if matches!(effect, Effect::AllowFlush { .. }) {
            return;
        }
        self.event_log.push(|| {
            let durable = self.nodes[index].gate.durable();
            let text = self.numbers.in_text(self.printer.effect(effect, durable));
            let node = self.numbers.peer(self.recordings[index].me);
            // The page shows the message itself, so `to` is left out and the trace does not wait for the message's
            // fate.
            LoggedEvent::Trace(self.now_ns, TraceEvent::EffectEmitted { node, to: None, text })
        });
    }

    /// Shows a message that a node without a recording sends.
    fn show_unrecorded_send(&mut self, index: usize, position: usize) {
        let recording = &self.recordings[index];
        let to = recording.me.node;
        let (_, input) = &recording.inputs[position];
        let Input::Message { from, message } = input.clone() else {
            return;
        };
        let [sender, receiver] = [from.node, to].map(|node| self.numbers.of(node));
        let explanation =
            Explanation::new(&sentences::UNRECORDED_NODE_SENDS, &[&sender, &receiver]);
        self.explain(Lane::Node(sender), explanation);
        let arrives_ns = self.schedule.events[self.next..]
            .iter()
            .find(|(_, event)| *event == Event::Input(index, position))
            .map(|(at_ns, _)| *at_ns);
        let fate = Fate { outcome: SendOutcome::InFlight, arrives_ns };
        self.show_message(from.node, to, &message, fate);
    }

    fn show_message(&mut self, from: NodeId, to: NodeId, message: &Message, fate: Fate) {
        self.messages += 1;
        let is_lost = fate.outcome != SendOutcome::InFlight;
        // Only losses to a recorded node indicate a cut link. A node without a recording may simply be down.
        let mut nodes = self.recordings.iter().zip(&self.nodes);
        let is_recorded = nodes.any(|(recording, node)| recording.me.node == to && node.has_begun);
        // If the receiver's recording ends first, the fate of a message is unknown.
        if is_recorded && (is_lost || fate.arrives_ns.is_some()) {
            let link = (self.numbers.of(from), self.numbers.of(to));
            self.link_losses.record(link, self.now_ns, is_lost);
        }
        let kind = message_kind(message);
        // Skip old heartbeats, because their steps are not kept.
        let is_heartbeat = matches!(
            message.body,
            MessageBody::Heartbeat { .. } | MessageBody::HeartbeatReply { .. }
        );
        if is_heartbeat && !self.is_recent() {
            return;
        }
        let id = self.messages;
        let sent_ns = self.now_ns;
        let end_ns = if is_lost { Some(sent_ns + LOST_MESSAGE_NS) } else { fate.arrives_ns };
        self.event_log.push(|| {
            let text = self.numbers.in_text(self.printer.message(message));
            let from = self.numbers.of(from);
            let to = self.numbers.of(to);
            let fate = fate.outcome;
            let answer = answer(message);
            let message =
                MessageInFlight { id, from, to, kind, text, sent_ns, end_ns, fate, answer };
            LoggedEvent::Sent(message)
        });
    }

    /// True if even routine events are shown.
    const fn is_recent(&self) -> bool {
        self.next + ROUTINE_EVENTS_MAX > self.schedule.events.len()
    }

    fn last_ns(&self) -> u64 {
        self.schedule.events.last().map_or(1, |(at_ns, _)| at_ns + 1)
    }
}

impl Playable for RecordedCluster {
    fn step(&mut self) -> Result<(), Finding> {
        if self.next < self.schedule.events.len() {
            self.handle_next();
        }
        Ok(())
    }

    fn now_ns(&self) -> u64 {
        if self.next < self.schedule.events.len() { self.now_ns } else { self.last_ns() }
    }

    fn end_ns(&self) -> u64 {
        self.last_ns()
    }

    fn events(&self) -> u64 {
        self.next as u64
    }

    fn faulty_links(&self) -> Vec<FaultyLink> {
        self.link_losses.cut_links(self.now_ns)
    }

    fn wording(&self) -> Wording {
        Wording {
            printer: self.printer,
            written_value: |_| None,
            node_starts: &sentences::NODE_STARTS,
            node_stops: &sentences::NODE_CRASHES,
        }
    }

    fn least_importance(&self, steps: usize) -> Importance {
        match steps {
            _ if self.is_recent() => Importance::Routine,
            ..EARLIER_STEPS_MAX => Importance::Notable,
            _ => Importance::TurningPoint,
        }
    }
}
