//! [`PageRecorder`]: the observer that records what the page of a run shows.

use std::{
    borrow::Cow,
    collections::{BTreeMap, VecDeque},
};

use engine::{Observer, OperationResult, SendOutcome, TraceEvent};
use kernel::{NodeId, Role, Term};

use crate::trace::{Lane, TraceFormatter, TraceLine};

/// The maximum size of the trace on a page, in bytes. For a longer run, the page shows only the end.
const TRACE_BYTES_MAX: usize = 3_000_000;

/// The approximate size of an event or a message on the page, without its text.
const ITEM_BYTES: usize = 40;

/// An observer that makes a page of a run.
///
/// Role changes, faults and operations are recorded for the whole run. Messages and lines of the trace are recorded
/// only for its end, as far as they fit on a page of about four megabytes.
#[derive(Debug, Default)]
pub struct PageRecorder {
    /// Messages and lines after this time are not recorded.
    pub(super) until_ns: Option<u64>,
    lines: TraceFormatter,
    pub(super) seed: u64,
    pub(super) nodes: Vec<NodeId>,
    pub(super) clients: usize,
    pub(super) role_changes: BTreeMap<NodeId, Vec<RoleChange>>,
    pub(super) faults: Vec<FaultSpan>,
    pub(super) operations: Vec<ClientOperation>,
    /// The operation in flight of each client.
    open_operations: BTreeMap<usize, usize>,
    pub(super) events: VecDeque<RecordedEvent>,
    /// How many events were dropped.
    pub(super) dropped_events: usize,
    pub(super) messages: VecDeque<SentMessage>,
    /// Messages that arrived a second time.
    pub(super) duplicates: VecDeque<SentMessage>,
    trace_bytes: usize,
    pub(super) healed_ns: Option<u64>,
    /// The finding, and its time.
    pub(super) finding: Option<(u64, String)>,
    /// The time of the last event.
    pub(super) end_ns: u64,
}

/// The state of a node from a certain time on.
#[derive(Clone, Debug)]
pub(super) struct RoleChange {
    pub(super) at_ns: u64,
    pub(super) state: NodeState,
    pub(super) term: Term,
    pub(super) leader: Option<NodeId>,
}

/// The state of a node, which its colour shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NodeState {
    Down,
    Starting,
    Runs(Role),
}

#[derive(Debug)]
pub(super) struct FaultSpan {
    pub(super) number: u64,
    pub(super) begin_ns: u64,
    pub(super) end_ns: Option<u64>,
    pub(super) kind: &'static str,
    pub(super) nodes: Vec<NodeId>,
    pub(super) text: String,
}

#[derive(Debug)]
pub(super) struct ClientOperation {
    pub(super) client: usize,
    pub(super) begin_ns: u64,
    pub(super) text: String,
    /// When each request of the operation was sent, and to which node.
    pub(super) requests: Vec<(u64, Option<NodeId>)>,
    /// When the operation ended, with its result and response.
    pub(super) end: Option<(u64, OperationResult, String)>,
}

/// A line of the trace, with its details.
#[derive(Debug)]
pub(super) struct RecordedEvent {
    pub(super) at_ns: u64,
    pub(super) lane: Lane,
    pub(super) text: String,
}

/// An event as the page shows it.
#[derive(Clone, Debug)]
pub(super) struct VisibleEvent<'a> {
    pub(super) at_ns: u64,
    pub(super) lane: Lane,
    pub(super) text: Cow<'a, str>,
}

impl<'a> VisibleEvent<'a> {
    fn of(event: &'a RecordedEvent) -> Self {
        Self { at_ns: event.at_ns, lane: event.lane, text: Cow::Borrowed(&event.text) }
    }
}

#[derive(Clone, Debug)]
pub(super) struct SentMessage {
    pub(super) number: u64,
    pub(super) left_ns: u64,
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) kind: &'static str,
    pub(super) fate: SendOutcome,
    pub(super) text: String,
    /// The event that sent the message. `None` if the message was held back until a write was persisted.
    pub(super) sent_in: Option<usize>,
    pub(super) arrival: Option<Arrival>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Arrival {
    pub(super) at_ns: u64,
    /// The event in the trace.
    pub(super) event: usize,
    pub(super) is_received: bool,
}

impl PageRecorder {
    /// A recorder for a whole run.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// A recorder that stops recording messages and lines of the trace at `at_ns`.
    #[must_use]
    pub fn until(at_ns: u64) -> Self {
        Self { until_ns: Some(at_ns), ..Self::default() }
    }

    /// Checks whether the interesting part of the run was dropped. Then the run must be repeated with a recorder that
    /// stops at the returned time, in nanoseconds. The interesting part is at `wanted_ns`, else at the violation that
    /// was found, else at the last election of a leader before the faults ended.
    #[must_use]
    pub fn rerun_until_ns(&self, wanted_ns: Option<u64>) -> Option<u64> {
        const AROUND_NS: u64 = 500_000_000;
        let found_ns = self.finding.as_ref().map(|(was_ns, _)| *was_ns);
        let at_ns = wanted_ns.or(found_ns).or_else(|| self.last_leader_ns())?;
        let is_missing =
            self.dropped_events > 0 && at_ns.saturating_sub(AROUND_NS) < self.since_ns();
        (is_missing && self.until_ns.is_none()).then_some(at_ns + AROUND_NS)
    }

    /// When a node became leader for the last time before the faults ended.
    fn last_leader_ns(&self) -> Option<u64> {
        let healed_ns = self.healed_ns.unwrap_or(u64::MAX);
        let is_leader = |change: &&RoleChange| {
            change.state == NodeState::Runs(Role::Leader) && change.at_ns < healed_ns
        };
        self.role_changes.values().flatten().filter(is_leader).map(|change| change.at_ns).max()
    }

    /// Renders the page. `finding` describes the finding. If it is `None`, the page shows the finding that the run
    /// itself recorded, which never covers a panic. `command` is the command that reruns the scenario.
    #[must_use]
    pub fn render(&self, title: &str, finding: Option<&str>, command: &str) -> String {
        let text = finding.or_else(|| self.finding.as_ref().map(|(_, what)| what.as_str()));
        super::document::render(self, title, text, command)
    }

    /// When the recorded messages and lines begin, in nanoseconds.
    pub(super) fn since_ns(&self) -> u64 {
        if self.dropped_events == 0 {
            0
        } else {
            self.events.front().map_or(0, |event| event.at_ns)
        }
    }

    /// The recorded events, including lines that were not complete when a panic ended the run.
    pub(super) fn visible_events(&self) -> Vec<VisibleEvent<'_>> {
        let mut visible: Vec<VisibleEvent<'_>> = self.events.iter().map(VisibleEvent::of).collect();
        for TraceLine { at_ns, is_detail, lane, text } in self.lines.pending_lines() {
            match visible.last_mut() {
                Some(last_event) if is_detail => {
                    last_event.text = Cow::Owned(format!("{}\n{text}", last_event.text));
                }
                _ => visible.push(VisibleEvent { at_ns, lane, text: Cow::Owned(text) }),
            }
        }
        visible
    }

    fn add_line(&mut self, line: TraceLine) {
        self.trace_bytes += line.text.len() + 1;
        match self.events.back_mut() {
            Some(event) if line.is_detail => {
                event.text.push('\n');
                event.text.push_str(&line.text);
            }
            _ => {
                self.trace_bytes += ITEM_BYTES;
                let TraceLine { at_ns, lane, text, .. } = line;
                self.events.push_back(RecordedEvent { at_ns, lane, text });
            }
        }
    }

    /// Drops the oldest events while there are too many.
    fn drop_oldest(&mut self) {
        while self.trace_bytes > TRACE_BYTES_MAX {
            let Some(event) = self.events.pop_front() else {
                return;
            };
            self.dropped_events += 1;
            self.trace_bytes -= event.text.len() + 1 + ITEM_BYTES;
            let since_ns = self.since_ns();
            while self.messages.front().is_some_and(|message| message.left_ns < since_ns) {
                let dropped = self.messages.pop_front();
                self.trace_bytes -= ITEM_BYTES + dropped.map_or(0, |message| message.text.len());
            }
            while self.duplicates.front().is_some_and(|message| message.left_ns < since_ns) {
                self.duplicates.pop_front();
                self.trace_bytes -= ITEM_BYTES;
            }
        }
    }

    fn last_event_number(&self) -> Option<usize> {
        (self.dropped_events + self.events.len()).checked_sub(1)
    }

    fn set_state(&mut self, at_ns: u64, node: NodeId, state: NodeState) {
        let role_changes = self.role_changes.entry(node).or_default();
        let (term, leader) = match (state, role_changes.last()) {
            (NodeState::Runs(_), Some(last)) => (last.term, None),
            _ => (Term(0), None),
        };
        role_changes.push(RoleChange { at_ns, state, term, leader });
    }

    fn change_role(&mut self, at_ns: u64, event: &TraceEvent) {
        let TraceEvent::RoleChanged { node, role, term, leader } = event else {
            return;
        };
        let change =
            RoleChange { at_ns, state: NodeState::Runs(*role), term: *term, leader: *leader };
        let role_changes = self.role_changes.entry(node.node).or_default();
        let is_same = |last: &&mut RoleChange| {
            (last.state, last.term, last.leader) == (change.state, change.term, change.leader)
        };
        match role_changes.last_mut() {
            Some(last) if is_same(&last) => {}
            // Changes at the time of the start belong to the initial state.
            Some(last) if last.at_ns == at_ns && last.state == change.state => *last = change,
            _ => role_changes.push(change),
        }
    }

    fn record_send(&mut self, at_ns: u64, event: &TraceEvent) {
        let TraceEvent::MessageSent { message, from, to, kind, text, fate, .. } = event else {
            return;
        };
        // The trace line for the send effect was just added, unless the message was held back until a write was
        // persisted.
        let sent_line = format!("→ {to} {text}");
        let has_line = |trace_event: &&RecordedEvent| {
            trace_event.at_ns == at_ns && trace_event.text.contains(&sent_line)
        };
        let sent_in = self.events.back().filter(has_line).and_then(|_| self.last_event_number());
        // For a message in flight, the trace line of its arrival contains the text.
        let text = if *fate == SendOutcome::InFlight { String::new() } else { text.clone() };
        self.trace_bytes += ITEM_BYTES + text.len();
        self.messages.push_back(SentMessage {
            number: *message,
            left_ns: at_ns,
            from: from.node,
            to: *to,
            kind,
            fate: *fate,
            text,
            sent_in,
            arrival: None,
        });
    }

    fn record_arrival(&mut self, at_ns: u64, message: u64, is_received: bool) {
        let Some(event) = self.last_event_number() else {
            return;
        };
        let index = self.messages.binary_search_by_key(&message, |sent| sent.number);
        let Some(sent) = index.ok().and_then(|index| self.messages.get_mut(index)) else {
            return;
        };
        let arrival = Some(Arrival { at_ns, event, is_received });
        if sent.arrival.is_none() {
            sent.arrival = arrival;
            return;
        }
        let duplicate = SentMessage { arrival, ..sent.clone() };
        self.duplicates.push_back(duplicate);
        self.trace_bytes += ITEM_BYTES;
    }

    fn record_fault(&mut self, at_ns: u64, event: &TraceEvent) {
        match event {
            TraceEvent::FaultBegins { fault, kind, nodes, details, .. } => {
                self.faults.push(FaultSpan {
                    number: *fault,
                    begin_ns: at_ns,
                    end_ns: None,
                    kind,
                    nodes: nodes.clone(),
                    text: details.to_string(),
                });
            }
            TraceEvent::FaultEnds { fault } => {
                let span = self.faults.iter_mut().rev().find(|span| span.number == *fault);
                if let Some(span) = span {
                    span.end_ns = Some(at_ns);
                }
            }
            _ => {}
        }
    }

    fn record_client_event(&mut self, at_ns: u64, event: &TraceEvent) {
        match event {
            TraceEvent::Invoked { client, operation } => {
                self.open_operations.insert(*client, self.operations.len());
                self.operations.push(ClientOperation {
                    client: *client,
                    begin_ns: at_ns,
                    text: crate::trace::without_padding(&operation.to_string()),
                    requests: Vec::new(),
                    end: None,
                });
            }
            TraceEvent::RequestSent { client, node } => {
                if let Some(index) = self.open_operations.get(client) {
                    self.operations[*index].requests.push((at_ns, *node));
                }
            }
            TraceEvent::OperationEnded { client, outcome, text } => {
                if let Some(index) = self.open_operations.remove(client) {
                    let text = crate::trace::without_padding(text);
                    self.operations[index].end = Some((at_ns, *outcome, text));
                }
            }
            _ => {}
        }
    }
}

impl Observer for PageRecorder {
    fn observe(&mut self, at_ns: u64, event: &TraceEvent) {
        self.end_ns = at_ns;
        let is_recorded = self.until_ns.is_none_or(|until_ns| at_ns <= until_ns);
        if is_recorded {
            for line in self.lines.add_event(at_ns, event) {
                self.add_line(line);
            }
            self.drop_oldest();
        }
        match event {
            TraceEvent::SimulationBegins { seed, founders, spares, clients } => {
                self.seed = *seed;
                self.nodes = founders.iter().chain(spares).copied().collect();
                self.clients = *clients;
            }
            TraceEvent::MessageSent { .. } if is_recorded => self.record_send(at_ns, event),
            TraceEvent::MessageArrived { message, is_received, .. } if is_recorded => {
                self.record_arrival(at_ns, *message, *is_received);
            }
            TraceEvent::RoleChanged { .. } => self.change_role(at_ns, event),
            TraceEvent::Recovered { node, .. } => {
                self.set_state(at_ns, node.node, NodeState::Starting);
            }
            TraceEvent::Started { node } => {
                self.set_state(at_ns, node.node, NodeState::Runs(Role::Follower));
            }
            TraceEvent::Crashed { node } | TraceEvent::ReplicaLost { node, .. } => {
                self.set_state(at_ns, *node, NodeState::Down);
            }
            TraceEvent::FaultBegins { .. } | TraceEvent::FaultEnds { .. } => {
                self.record_fault(at_ns, event);
            }
            TraceEvent::Invoked { .. }
            | TraceEvent::RequestSent { .. }
            | TraceEvent::OperationEnded { .. } => {
                self.record_client_event(at_ns, event);
            }
            TraceEvent::Healed => self.healed_ns = Some(at_ns),
            TraceEvent::FindingReported { finding, violated_at_ns } => {
                self.finding = Some((*violated_at_ns, finding.to_string()));
            }
            TraceEvent::MessageSent { .. }
            | TraceEvent::MessageArrived { .. }
            | TraceEvent::InputHandled { .. }
            | TraceEvent::EffectEmitted { .. }
            | TraceEvent::Applied { .. }
            | TraceEvent::RetryPlanned { .. } => {}
        }
    }
}
