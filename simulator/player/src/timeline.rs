//! [`Timeline`]: the state of a cluster at every step. The page draws the past from it; nothing runs backwards.
//!
//! ```text
//!   event log ─ add_event ─▶ steps      visible events: time, explanations, lines of the trace
//!                            tracks     the state of each node, client and link, with the step at which it began
//!                            messages   when each was sent, and when it arrived
//! ```

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use clusters::{
    Caption, WrittenValue,
    trace::{Lane, TraceFormatter, without_padding},
};
use engine::{
    FaultChange, LogIntegrity, MessageAction, NodeAction, OperationResult, ScriptedAction,
    SendOutcome, TraceEvent,
};
use kernel::{Effect, Entry, EntryKind, Index, Input, NodeId, Record, Role, Session, Term};
use raft::PeerStatus;

use crate::{
    client_view::{ClientView, LastResult, OperationCaption, SentCall},
    explain,
    explanation::{Explanation, Importance},
    faults::{explain_any_fault, explain_change},
    hash_table,
    history::Requests,
    leaderless,
    observed_cluster::{HandledInput, LoggedEvent, ReplicaState},
    player::Wording,
    sentences,
    track::Track,
    violations::summarize_finding,
};

/// How many entries at the end of a log are stored for each step.
const LOG_TAIL_LEN: usize = 40;

/// How long a message that never arrives is drawn, in nanoseconds.
pub(crate) const LOST_MESSAGE_NS: u64 = 6_000_000;

/// All steps so far.
#[derive(Debug, Default)]
pub(crate) struct Timeline {
    pub(crate) steps: Vec<Step>,
    pub(crate) nodes: Vec<Track<Rc<NodeView>>>,
    pub(crate) clients: Vec<Track<Rc<ClientView>>>,
    pub(crate) faulty_links: Track<Vec<FaultyLink>>,
    pub(crate) messages: Vec<MessageInFlight>,
    pub(crate) requests: Requests,
    /// The position of the first message that may still be in flight.
    first_in_flight: usize,
    /// The position of each message that has not arrived, by its id.
    in_flight: BTreeMap<u64, usize>,
    /// The entry with which each node first applied a numbered request of a client.
    applied_requests: BTreeMap<(NodeId, Session), Index>,
    /// The node of each random pause that has not ended, by the id of its fault.
    random_pauses: BTreeMap<u64, NodeId>,
    trace: TraceFormatter,
    /// Events below this importance do not become steps. Later steps still show their consequences.
    pub(crate) least_importance: Importance,
}

/// One direction of a link, and its fault.
pub(crate) type FaultyLink = (NodeId, NodeId, &'static str);

/// A visible event.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) at_ns: u64,
    /// Its number among all events of the simulation.
    pub(crate) event: u64,
    /// The node or client to which it belongs.
    pub(crate) lane: Lane,
    pub(crate) explanations: Vec<Explanation>,
    pub(crate) trace_lines: Vec<String>,
    /// The position of the first message that may be in flight.
    pub(crate) first_in_flight: usize,
}

impl Step {
    pub(crate) fn importance(&self) -> Importance {
        let importances = self.explanations.iter().map(|one| one.sentence.importance);
        importances.max().unwrap_or(Importance::Routine)
    }

    /// The explanations whose importance is at least `min`.
    pub(crate) fn explanations_from(&self, min: Importance) -> impl Iterator<Item = &Explanation> {
        self.explanations.iter().filter(move |one| one.sentence.importance >= min)
    }
}

/// The state of a node's process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ProcessState {
    /// It was never started.
    #[default]
    Unused,
    Down,
    Starting,
    Up,
    Paused,
    /// The node cannot start because its log is too damaged.
    LogLost,
    /// It has no recording at this moment.
    Unrecorded,
    /// It has no recording, and no message from it arrives any more.
    Silent,
}

impl ProcessState {
    /// Its name in the page.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Unused => "unused",
            Self::Down => "down",
            Self::Starting => "starting",
            Self::Paused => "paused",
            Self::LogLost => "gone",
            Self::Unrecorded => "unrecorded",
            Self::Silent => "silent",
            Self::Up => "up",
        }
    }
}

/// A node as the page draws it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeView {
    pub(crate) state: ProcessState,
    pub(crate) role: Role,
    pub(crate) term: Term,
    pub(crate) vote: Option<NodeId>,
    pub(crate) leader: Option<NodeId>,
    pub(crate) commit: Index,
    pub(crate) applied: Index,
    pub(crate) durable: Index,
    pub(crate) is_log_uncertain: bool,
    /// When its election timeout expires, unless it hears from a leader; nothing for the leader.
    pub(crate) election_at_ns: Option<u64>,
    /// The leader's view of each other member's replication progress; empty if this node is not the leader.
    pub(crate) progress: BTreeMap<NodeId, PeerStatus>,
    /// The end of its log.
    pub(crate) log: Rc<Vec<EntryView>>,
    /// The state of a DHT node. Of the fields above, only the process state applies to such a node.
    pub(crate) dht: Option<Rc<hash_table::DhtNodeState>>,
    /// The state of a node of the leaderless store. As for a DHT node, the Raft fields above do not apply.
    pub(crate) store: Option<Rc<leaderless::StoreNodeState>>,
}

/// A log entry as the page draws it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EntryView {
    pub(crate) index: Index,
    pub(crate) term: Term,
    pub(crate) kind: EntryKind,
    pub(crate) text: Rc<str>,
    /// What its command writes, if it is a plain write of the key/value store.
    pub(crate) write: Option<Rc<WrittenValue>>,
}

/// A message on its way from one node to another.
#[derive(Clone, Debug)]
pub(crate) struct MessageInFlight {
    pub(crate) id: u64,
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) kind: &'static str,
    pub(crate) text: String,
    pub(crate) sent_ns: u64,
    /// When it arrived, or was drawn for the last time; nothing if that is not known yet.
    pub(crate) end_ns: Option<u64>,
    pub(crate) fate: SendOutcome,
    /// For a response that accepts or rejects a request, whether it accepts; `None` for other messages.
    pub(crate) answer: Option<bool>,
}

impl Timeline {
    /// Adds an event of the simulation, and the link faults after it. Returns the nodes whose tables may have changed.
    pub(crate) fn add_event(
        &mut self,
        now_ns: u64,
        event: u64,
        logged_events: Vec<LoggedEvent>,
        faulty_links: Vec<FaultyLink>,
        wording: Wording,
    ) -> BTreeSet<NodeId> {
        let step = self.steps.len();
        let mut changed_nodes = BTreeSet::new();
        let mut new_step = NewStep::new(step, now_ns, wording);
        for logged_event in logged_events {
            match logged_event {
                LoggedEvent::Trace(at_ns, event) => {
                    self.add_trace_event(at_ns, &event, &mut new_step);
                }
                LoggedEvent::Started(replica, entries) => {
                    changed_nodes.insert(replica.me.node);
                    self.start_node(&replica, &entries, &new_step);
                }
                LoggedEvent::Handled(handled) => {
                    if handled.before.applied < handled.after.applied {
                        changed_nodes.insert(handled.after.me.node);
                    }
                    self.add_input(&handled, &mut new_step);
                }
                LoggedEvent::Process(node, state) => self.set_process(node, state, &new_step),
                LoggedEvent::Sent(message) => self.messages.push(message),
                LoggedEvent::Explained(lane, explanation) => {
                    new_step.lane.get_or_insert(lane);
                    new_step.explanations.push(explanation);
                }
                #[cfg(test)]
                LoggedEvent::Booted(_) => {}
                LoggedEvent::MessageDescribed(answer) => new_step.answer = answer,
                LoggedEvent::CallMade(call) => new_step.call = Some(call),
                LoggedEvent::ResponseDecoded(response) => new_step.response = Some(response),
                LoggedEvent::OperationDetailed(details) => self.requests.add_details(details),
                LoggedEvent::DhtNode(node, state, explanations) => {
                    self.update_node(node, step, |view| view.dht = Some(state));
                    new_step.explain(node, explanations);
                }
                LoggedEvent::StoreNode(node, state, explanations) => {
                    self.update_node(node, step, |view| view.store = Some(state));
                    new_step.explain(node, explanations);
                }
            }
        }
        new_step.trace_lines.extend(self.trace.end_event().into_iter().map(|line| line.text));
        self.faulty_links.set(step, faulty_links);
        self.skip_ended_messages(now_ns);
        if new_step.explanations.is_empty() && new_step.trace_lines.is_empty() {
            return changed_nodes;
        }
        let NewStep { mut explanations, trace_lines, lane, has_timer_fired, .. } = new_step;
        let lane = lane.unwrap_or(Lane::Environment);
        if let (true, Lane::Node(node)) = (explanations.is_empty(), lane) {
            let sentence =
                if has_timer_fired { &sentences::TIMER_FIRES } else { &sentences::HANDLES_EVENT };
            explanations.push(Explanation::new(sentence, &[&node]));
        }
        let first_in_flight = self.first_in_flight;
        let step = Step { at_ns: now_ns, event, lane, explanations, trace_lines, first_in_flight };
        if step.importance() >= self.least_importance {
            self.steps.push(step);
        }
        changed_nodes
    }

    fn skip_ended_messages(&mut self, now_ns: u64) {
        while self
            .messages
            .get(self.first_in_flight)
            .is_some_and(|message| message.end_ns.is_some_and(|end_ns| end_ns < now_ns))
        {
            self.first_in_flight += 1;
        }
    }

    /// The leader of the latest term at a step.
    pub(crate) fn leader_at(&self, step: usize) -> Option<NodeId> {
        let nodes = (1..).map(NodeId).zip(&self.nodes);
        let leaders = nodes.filter_map(|(id, track)| {
            let view = track.at(step)?;
            (view.role == Role::Leader && view.state != ProcessState::Down)
                .then_some((view.term, id))
        });
        leaders.max().map(|(_, id)| id)
    }

    /// Changes the state of a node from a step on.
    fn update_node(&mut self, node: NodeId, step: usize, update: impl FnOnce(&mut NodeView)) {
        let track = track_at(&mut self.nodes, index_of(node));
        let mut view = track.last().map_or_else(Default::default, |view| NodeView::clone(view));
        update(&mut view);
        track.set(step, Rc::new(view));
    }

    /// Changes the state of a process, and nothing else.
    fn set_process(&mut self, node: NodeId, state: ProcessState, new_step: &NewStep) {
        self.update_node(node, new_step.step, |view| {
            view.state = state;
            if state != ProcessState::Up {
                view.role = Role::Follower;
                view.leader = None;
            }
        });
    }

    fn start_node(&mut self, replica: &ReplicaState, entries: &[Entry], new_step: &NewStep) {
        let first = entries.len().saturating_sub(LOG_TAIL_LEN);
        let log: Vec<EntryView> =
            entries[first..].iter().map(|entry| new_step.entry_view(entry)).collect();
        self.update_node(replica.me.node, new_step.step, |view| {
            *view = NodeView {
                log: Rc::new(log),
                state: ProcessState::Starting,
                ..NodeView::default()
            };
            view.set_replica(replica, new_step.now_ns);
        });
    }

    fn add_input(&mut self, handled: &HandledInput, new_step: &mut NewStep) {
        let node = handled.after.me.node;
        new_step.lane.get_or_insert(Lane::Node(node));
        // A timeout to which the node does not react is not shown.
        let is_visible = |effect: &Effect<_>| !matches!(effect, Effect::AllowFlush { .. });
        new_step.has_timer_fired |=
            matches!(handled.input, Input::Timeout) && handled.effects.iter().any(is_visible);
        let describe_entry = |entry: &Entry| new_step.describe_entry(entry);
        let explanations = explain::explain(handled, &describe_entry);
        new_step.explanations.extend(explanations);
        self.explain_retries(handled, new_step);
        let records = handled.effects.iter().filter_map(|effect| match effect {
            Effect::Persist { records, .. } => Some(records),
            _ => None,
        });
        let records: Vec<&Record> = records.flatten().collect();
        self.update_node(node, new_step.step, |view| {
            view.set_replica(&handled.after, new_step.now_ns);
            for record in records {
                view.write_record(record, new_step);
            }
        });
    }

    /// Explains that a node applies a request again and recognizes it by its number.
    fn explain_retries(&mut self, handled: &HandledInput, new_step: &mut NewStep) {
        let node = handled.after.me.node;
        let applied = handled.effects.iter().filter_map(|effect| match effect {
            Effect::Apply { entries } => Some(entries),
            _ => None,
        });
        for entry in applied.flatten() {
            let Some(session) = entry.session() else { continue };
            let first =
                *self.applied_requests.entry((node, session)).or_insert_with(|| entry.index());
            if first < entry.index() {
                let values: [&dyn ToString; 3] = [&node, &entry.index(), &session.serial];
                new_step.explanations.push(Explanation::new(&sentences::RECOGNIZES_RETRY, &values));
            }
        }
    }

    fn add_trace_event(&mut self, at_ns: u64, event: &TraceEvent, new_step: &mut NewStep) {
        let lines = self.trace.add_event(at_ns, event);
        let answer = new_step.answer.take();
        if new_step.lane.is_none() {
            new_step.lane = lines.first().map(|line| line.lane);
        }
        new_step.trace_lines.extend(lines.into_iter().map(|line| line.text));
        match event {
            TraceEvent::SimulationBegins { founders, spares, clients, .. } => {
                let nodes = founders.len() + spares.len();
                new_step
                    .explanations
                    .push(Explanation::new(&sentences::CLUSTER_STARTS, &[&founders.len()]));
                self.nodes.resize_with(nodes, Track::default);
                self.clients.resize_with(*clients, Track::default);
                for node in founders {
                    self.update_node(*node, new_step.step, |view| view.state = ProcessState::Down);
                }
                for client in &mut self.clients {
                    client.set(new_step.step, Rc::default());
                }
            }
            TraceEvent::MessageSent { .. } | TraceEvent::MessageArrived { .. } => {
                self.add_message(at_ns, event, answer);
            }
            TraceEvent::Recovered { .. }
            | TraceEvent::Started { .. }
            | TraceEvent::Crashed { .. }
            | TraceEvent::ReplicaLost { .. } => self.add_process_event(event, new_step),
            TraceEvent::FaultBegins { fault, kind, nodes, change, details } => {
                if let FaultChange::Pause(node) = change {
                    self.random_pauses.insert(*fault, *node);
                }
                let explanation = self.add_fault(change, &details.text, new_step);
                let explanation =
                    explanation.unwrap_or_else(|| explain_any_fault(kind, nodes, &details.text));
                new_step.explanations.push(explanation);
            }
            TraceEvent::FaultEnds { fault } => {
                if let Some(node) = self.random_pauses.remove(fault) {
                    self.set_running_process(node, ProcessState::Up, new_step);
                }
            }
            TraceEvent::Invoked { .. }
            | TraceEvent::RequestSent { .. }
            | TraceEvent::OperationEnded { .. } => {
                self.add_client_event(event, new_step);
            }
            TraceEvent::FindingReported { finding, .. } => {
                let summary = summarize_finding(finding);
                let explanation = Explanation::new(&sentences::FINDING, &[]);
                new_step.explanations.push(explanation.with_captions(&[&summary]));
            }
            // These events are explained together with the handled input.
            TraceEvent::InputHandled { .. }
            | TraceEvent::EffectEmitted { .. }
            | TraceEvent::RoleChanged { .. }
            | TraceEvent::Applied { .. }
            | TraceEvent::RetryPlanned { .. }
            | TraceEvent::Healed => {}
        }
    }

    fn add_message(&mut self, at_ns: u64, event: &TraceEvent, answer: Option<bool>) {
        match event {
            TraceEvent::MessageSent { message: id, from, to, kind, text, fate, .. } => {
                let end_ns = (*fate != SendOutcome::InFlight).then_some(at_ns + LOST_MESSAGE_NS);
                if end_ns.is_none() {
                    self.in_flight.insert(*id, self.messages.len());
                }
                let text = without_padding(text);
                let from = from.node;
                let sent_ns = at_ns;
                // A message to a node that is down is drawn as a lost one.
                let receiver = self.nodes.get(index_of(*to)).and_then(Track::last);
                let is_receiver_up = receiver.is_none_or(|view| view.state != ProcessState::Down);
                let (end_ns, fate) = match end_ns {
                    None if !is_receiver_up => (Some(at_ns + LOST_MESSAGE_NS), SendOutcome::Lost),
                    _ => (end_ns, *fate),
                };
                let id = *id;
                let to = *to;
                let message =
                    MessageInFlight { id, from, to, kind, text, sent_ns, end_ns, fate, answer };
                self.messages.push(message);
            }
            TraceEvent::MessageArrived { message: id, .. } => {
                // A duplicate that arrives later is not drawn.
                if let Some(position) = self.in_flight.remove(id) {
                    let message = &mut self.messages[position];
                    message.end_ns = Some(at_ns);
                    message.fate = SendOutcome::InFlight;
                }
            }
            _ => {}
        }
    }

    /// Marks messages in flight as lost.
    fn lose_messages(&mut self, now_ns: u64, is_lost: impl Fn(&MessageInFlight) -> bool) {
        for message in &mut self.messages[self.first_in_flight..] {
            if message.end_ns.is_none() && is_lost(message) {
                message.end_ns = Some(now_ns + LOST_MESSAGE_NS);
                message.fate = SendOutcome::Lost;
            }
        }
    }

    /// Adds the start or the end of a node's process.
    fn add_process_event(&mut self, event: &TraceEvent, new_step: &mut NewStep) {
        let (node, state, explanation) = match event {
            TraceEvent::Recovered { node, integrity, .. } => {
                let sentence = match integrity {
                    LogIntegrity::Intact => &sentences::READS_LOG,
                    LogIntegrity::Torn { .. } => &sentences::READS_TORN_LOG,
                    LogIntegrity::Uncertain { .. } => &sentences::READS_DAMAGED_LOG,
                };
                let explanation = Explanation::new(sentence, &[&node.node]);
                (node.node, ProcessState::Starting, explanation)
            }
            TraceEvent::Started { node } => {
                let explanation = Explanation::new(new_step.wording.node_starts, &[&node.node]);
                (node.node, ProcessState::Up, explanation)
            }
            TraceEvent::Crashed { node } => {
                let explanation = Explanation::new(new_step.wording.node_stops, &[node]);
                (*node, ProcessState::Down, explanation)
            }
            TraceEvent::ReplicaLost { node, .. } => {
                (*node, ProcessState::LogLost, Explanation::new(&sentences::LOG_LOST, &[node]))
            }
            _ => return,
        };
        new_step.lane.get_or_insert(Lane::Node(node));
        new_step.explanations.push(explanation);
        if matches!(state, ProcessState::Down | ProcessState::LogLost) {
            self.lose_messages(new_step.now_ns, |message| message.to == node);
        }
        self.update_node(node, new_step.step, |view| {
            view.state = state;
            if state == ProcessState::Down {
                view.role = Role::Follower;
                view.leader = None;
            }
        });
    }

    /// Applies what a fault or an action changes in the picture. Returns its explanation, if it has a special one.
    fn add_fault(
        &mut self,
        change: &FaultChange,
        details: &str,
        new_step: &mut NewStep,
    ) -> Option<Explanation> {
        match *change {
            FaultChange::Action(ScriptedAction::Message(MessageAction::Drop, id)) => {
                self.lose_messages(new_step.now_ns, |message| message.id == id);
            }
            FaultChange::Action(ScriptedAction::Node(NodeAction::Pause, node))
            | FaultChange::Pause(node) => {
                self.set_running_process(node, ProcessState::Paused, new_step);
            }
            FaultChange::Action(ScriptedAction::Node(NodeAction::Resume, node)) => {
                self.set_running_process(node, ProcessState::Up, new_step);
            }
            FaultChange::StaleRead { client, node, ref result } => {
                return self.add_stale_read(client, node, result, new_step);
            }
            _ => {}
        }
        explain_change(change, details, self)
    }

    /// Pauses or resumes a process, unless it is down or still starts.
    fn set_running_process(&mut self, node: NodeId, state: ProcessState, new_step: &NewStep) {
        self.update_node(node, new_step.step, |view| {
            if matches!(view.state, ProcessState::Up | ProcessState::Paused) {
                view.state = state;
            }
        });
    }

    /// Explains that a node has responded with a value that may be stale. The value becomes the client's last result,
    /// unless the client is still waiting for another response.
    fn add_stale_read(
        &mut self,
        client: usize,
        node: NodeId,
        result: &str,
        new_step: &mut NewStep,
    ) -> Option<Explanation> {
        let (SentCall { call, .. }, response) =
            new_step.call.take().zip(new_step.response.take())?;
        let explanation = Explanation::new(&sentences::ACTION_READ_STALE_VALUE, &[&node, &client])
            .with_captions(&[&call, &response]);
        let view = ClientView {
            operation: None,
            node: Some(node),
            last_result: Some(LastResult {
                text: clean_text(result),
                outcome: OperationResult::Done,
            }),
            caption: Some(OperationCaption { call, result: response }),
        };
        self.requests.begin(new_step.step, client, &view);
        self.requests.end(new_step.step, client, &view);
        let track = track_at(&mut self.clients, client);
        if track.last().is_none_or(|last| last.operation.is_none()) {
            track.set(new_step.step, Rc::new(ClientView { node: None, ..view }));
        }
        Some(explanation)
    }

    fn add_client_event(&mut self, event: &TraceEvent, new_step: &mut NewStep) {
        let (TraceEvent::Invoked { client, .. }
        | TraceEvent::RequestSent { client, .. }
        | TraceEvent::OperationEnded { client, .. }) = event
        else {
            return;
        };
        new_step.lane.get_or_insert(Lane::Client(*client));
        let track = track_at(&mut self.clients, *client);
        let mut view = track.last().map_or_else(Default::default, |view| ClientView::clone(view));
        match event {
            TraceEvent::Invoked { operation, .. } => {
                view.begin_operation(operation);
            }
            TraceEvent::RequestSent { node, .. } => {
                new_step.explanations.push(view.send_request(*client, *node, new_step.call.take()));
                self.requests.begin(new_step.step, *client, &view);
            }
            TraceEvent::OperationEnded { outcome, text, .. } => {
                let response = new_step.response.take();
                new_step.explanations.push(view.end_operation(*client, *outcome, text, response));
                self.requests.end(new_step.step, *client, &view);
            }
            _ => {}
        }
        track.set(new_step.step, Rc::new(view));
    }
}

/// A step that is being built.
struct NewStep {
    step: usize,
    now_ns: u64,
    wording: Wording,
    explanations: Vec<Explanation>,
    trace_lines: Vec<String>,
    lane: Option<Lane>,
    /// The call that a client is about to send.
    call: Option<SentCall>,
    /// The response that a client is about to get.
    response: Option<Caption>,
    /// The answer in the message that is about to be sent.
    answer: Option<bool>,
    /// True if a node has reacted to a timeout.
    has_timer_fired: bool,
}

impl NewStep {
    const fn new(step: usize, now_ns: u64, wording: Wording) -> Self {
        Self {
            step,
            now_ns,
            wording,
            explanations: Vec::new(),
            trace_lines: Vec::new(),
            lane: None,
            call: None,
            response: None,
            answer: None,
            has_timer_fired: false,
        }
    }

    /// Adds what a node has done.
    fn explain(&mut self, node: NodeId, explanations: Vec<Explanation>) {
        self.lane.get_or_insert(Lane::Node(node));
        self.explanations.extend(explanations);
    }

    fn describe_entry(&self, entry: &Entry) -> String {
        match entry.kind() {
            EntryKind::Command => {
                let text = clean_text(&(self.wording.printer.command)(entry.data()));
                let serial = entry.session().map(|session| format!(" #{}", session.serial));
                format!("{text}{}", serial.unwrap_or_default())
            }
            kind => explain::describe_kind(kind).to_owned(),
        }
    }

    fn entry_view(&self, entry: &Entry) -> EntryView {
        let is_command = entry.kind() == EntryKind::Command;
        let write = if is_command { (self.wording.written_value)(entry.data()) } else { None };
        EntryView {
            index: entry.index(),
            term: entry.term(),
            kind: entry.kind(),
            text: self.describe_entry(entry).into(),
            write: write.map(Rc::new),
        }
    }
}

impl NodeView {
    fn set_replica(&mut self, replica: &ReplicaState, now_ns: u64) {
        let ReplicaState {
            role,
            term,
            vote,
            leader,
            commit,
            applied,
            durable,
            is_log_uncertain,
            ..
        } = *replica;
        self.progress.clone_from(&replica.progress);
        self.role = role;
        self.term = term;
        self.vote = vote;
        self.leader = leader;
        self.election_at_ns =
            (role != Role::Leader).then_some(now_ns + replica.election_timeout_ns);
        self.commit = commit;
        self.applied = applied;
        self.durable = durable;
        self.is_log_uncertain = is_log_uncertain;
    }

    fn write_record(&mut self, record: &Record, new_step: &NewStep) {
        match record {
            Record::Entries(entries) => {
                let log = Rc::make_mut(&mut self.log);
                log.extend(entries.iter().map(|entry| new_step.entry_view(entry)));
                let excess = log.len().saturating_sub(LOG_TAIL_LEN);
                log.drain(..excess);
            }
            Record::Truncate(from) => {
                Rc::make_mut(&mut self.log).retain(|entry| entry.index < *from);
            }
            Record::Snapshot { .. } => self.log = Rc::default(),
            Record::HardState(_) | Record::Compact { .. } => {}
        }
    }
}

/// The track at an index. It is created if it is missing: nodes and clients of the hash table may join during the run.
fn track_at<T>(tracks: &mut Vec<Track<T>>, index: usize) -> &mut Track<T> {
    if tracks.len() <= index {
        tracks.resize_with(index + 1, Track::default);
    }
    &mut tracks[index]
}

/// Removes the padding and the dots that simulated clients append to their values: `key1=4 (if 2)` for `key1=4.xxx(if
/// 2.xxx)`.
pub(crate) fn clean_text(text: &str) -> String {
    let text = without_padding(text).replace(".(", " (");
    let mut parts = text.split('.');
    let mut cleaned = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        // A dot between digits belongs to a number.
        if part.starts_with(|first: char| first.is_ascii_digit()) {
            cleaned.push('.');
        }
        cleaned.push_str(part);
    }
    cleaned
}

/// The index of a node in [`Timeline::nodes`]. Nodes are numbered from 1.
pub(crate) fn index_of(node: NodeId) -> usize {
    usize::try_from(node.0).expect("a run has few nodes") - 1
}
