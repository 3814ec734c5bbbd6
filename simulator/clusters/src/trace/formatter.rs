//! Formats trace events as lines. A line for an event may be followed by details: the effects of the event.

use std::{collections::BTreeMap, fmt, mem};

use engine::{MessageSource, SendOutcome, TraceEvent};
use kernel::{NodeId, PeerId};

/// The timeline to which a line belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// The timeline of a node.
    Node(NodeId),
    /// The timeline of a client.
    Client(usize),
    /// The timeline of the run as a whole.
    Environment,
}

/// A line of a trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceLine {
    /// When it happened, in nanoseconds of virtual time.
    pub at_ns: u64,
    /// True if this line is a detail of the preceding non-detail line.
    pub is_detail: bool,
    /// The timeline to which it belongs.
    pub lane: Lane,
    /// The text.
    pub text: String,
}

impl fmt::Display for TraceLine {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_detail {
            return write!(formatter, "{:>16}{}", "", self.text);
        }
        let microseconds = self.at_ns / 1_000;
        let whole = microseconds / 1_000;
        let part = microseconds % 1_000;
        write!(formatter, "{whole:>8}.{part:03}  {}", self.text)
    }
}

/// Formats trace events as lines.
#[derive(Debug, Default)]
pub struct TraceFormatter {
    /// A routine input of a node. It becomes a line only if it has effects.
    pending_input: Option<TraceLine>,
    /// The last message that a node sent, until it is known whether it will arrive.
    pending_send: Option<TraceLine>,
    /// The current operation of each client.
    operations: BTreeMap<usize, String>,
    faults: BTreeMap<u64, ActiveFault>,
    finished_lines: Vec<TraceLine>,
}

/// A fault that has not ended.
#[derive(Debug)]
struct ActiveFault {
    since_ns: u64,
    lane: Lane,
    description: String,
}

impl TraceFormatter {
    /// Adds an event and returns the lines that are complete. The line of an event may be complete only after the next
    /// event.
    #[must_use]
    pub fn add_event(&mut self, at_ns: u64, event: &TraceEvent) -> Vec<TraceLine> {
        match event {
            TraceEvent::MessageSent { .. } => self.format_send(at_ns, event),
            _ => {
                self.finished_lines.extend(self.pending_send.take());
                self.format_event(at_ns, event);
            }
        }
        mem::take(&mut self.finished_lines)
    }

    /// Ends an event and returns the remaining lines. A routine input without effects is dropped.
    #[must_use]
    pub fn end_event(&mut self) -> Vec<TraceLine> {
        self.pending_input = None;
        self.finished_lines.extend(self.pending_send.take());
        mem::take(&mut self.finished_lines)
    }

    /// The lines that are not complete yet. If the run ends here, they are its last lines.
    #[must_use]
    pub fn pending_lines(&self) -> Vec<TraceLine> {
        self.pending_input.iter().chain(&self.pending_send).cloned().collect()
    }

    fn format_event(&mut self, at_ns: u64, event: &TraceEvent) {
        match event {
            TraceEvent::InputHandled { node, text, is_routine } => {
                let lane = Lane::Node(node.node);
                if *is_routine {
                    self.pending_input =
                        Some(TraceLine { at_ns, is_detail: false, lane, text: text.clone() });
                } else {
                    self.push_line(at_ns, lane, text.clone());
                }
            }
            TraceEvent::EffectEmitted { node, to, text } => {
                self.push_detail(at_ns, Lane::Node(node.node), text.clone(), to.is_some());
            }
            TraceEvent::MessageArrived { from, to, text, is_received, .. } => {
                let down = if *is_received { "" } else { " (down)" };
                self.push_line(
                    at_ns,
                    Lane::Node(*to),
                    format!("{to} ← {} {text}{down}", from.node),
                );
            }
            TraceEvent::SimulationBegins { seed, founders, spares, clients } => {
                let founders = join_nodes(founders);
                let spares = join_nodes(spares);
                let spares =
                    if spares.is_empty() { spares } else { format!(", {spares} may join") };
                self.push_line(
                    at_ns,
                    Lane::Environment,
                    format!("seed {seed}: nodes {founders}{spares}, {clients} clients"),
                );
            }
            TraceEvent::Healed => {
                self.push_line(at_ns, Lane::Environment, "everything is healed".into());
            }
            TraceEvent::FindingReported { finding, .. } => {
                self.finished_lines.extend(self.pending_input.take());
                self.push_line(at_ns, Lane::Environment, finding.to_string());
            }
            TraceEvent::Recovered { .. }
            | TraceEvent::Started { .. }
            | TraceEvent::Crashed { .. }
            | TraceEvent::ReplicaLost { .. } => self.format_process_event(at_ns, event),
            TraceEvent::FaultBegins { .. } | TraceEvent::FaultEnds { .. } => {
                self.format_fault(at_ns, event);
            }
            TraceEvent::Invoked { .. }
            | TraceEvent::RequestSent { .. }
            | TraceEvent::RetryPlanned { .. }
            | TraceEvent::OperationEnded { .. } => self.format_client_event(at_ns, event),
            // The effects already have lines.
            TraceEvent::MessageSent { .. }
            | TraceEvent::RoleChanged { .. }
            | TraceEvent::Applied { .. } => {}
        }
    }

    /// Formats a message that leaves its sender: just now by an effect, later after a write was persisted, or as a
    /// chunk of a snapshot.
    fn format_send(&mut self, at_ns: u64, event: &TraceEvent) {
        let TraceEvent::MessageSent {
            from: PeerId { node: from, .. }, to, layer, text, fate, ..
        } = event
        else {
            return;
        };
        let suffix = match fate {
            SendOutcome::InFlight => "",
            SendOutcome::Lost => " (lost)",
            SendOutcome::Cut => " (cut)",
        };
        let message = format!("→ {to} {text}");
        match self.pending_send.take() {
            Some(line) if line.text == message => {
                self.finished_lines.push(TraceLine { text: format!("{message}{suffix}"), ..line });
            }
            other => {
                self.finished_lines.extend(other);
                // The effect was shown earlier, so the message is shown again only if it does not arrive.
                if *layer == MessageSource::Snapshot || *fate != SendOutcome::InFlight {
                    self.push_line(at_ns, Lane::Node(*from), format!("{from} {message}{suffix}"));
                }
            }
        }
    }

    fn format_process_event(&mut self, at_ns: u64, event: &TraceEvent) {
        let (node, text) = match event {
            TraceEvent::Recovered { node, text, .. } => (
                node.node,
                format!("{} recovers as incarnation {}: {text}", node.node, node.incarnation),
            ),
            TraceEvent::Started { node } => (node.node, format!("{} starts", node.node)),
            TraceEvent::Crashed { node } => (*node, format!("{node} crashes")),
            TraceEvent::ReplicaLost { node, text } => (*node, format!("{node} is lost: {text}")),
            _ => return,
        };
        self.push_line(at_ns, Lane::Node(node), text);
    }

    fn format_fault(&mut self, at_ns: u64, event: &TraceEvent) {
        match event {
            TraceEvent::FaultBegins { fault, kind, nodes, details, .. } => {
                let text = details.to_string();
                let lane =
                    if let [node] = nodes[..] { Lane::Node(node) } else { Lane::Environment };
                let description = format!("fault {fault}: {kind} of {}", join_nodes(nodes));
                let details = if text.is_empty() { String::new() } else { format!(" ({text})") };
                self.push_line(at_ns, lane, format!("{description}{details}"));
                self.faults.insert(*fault, ActiveFault { since_ns: at_ns, lane, description });
            }
            TraceEvent::FaultEnds { fault } => {
                let started_fault = self
                    .faults
                    .remove(fault)
                    .filter(|started_fault| started_fault.since_ns < at_ns);
                if let Some(started_fault) = started_fault {
                    self.push_line(
                        at_ns,
                        started_fault.lane,
                        format!("{} ends", started_fault.description),
                    );
                }
            }
            _ => {}
        }
    }

    fn format_client_event(&mut self, at_ns: u64, event: &TraceEvent) {
        match event {
            TraceEvent::Invoked { client, operation } => {
                self.operations.insert(*client, without_padding(&operation.to_string()));
            }
            TraceEvent::RequestSent { client, node } => {
                let receiver = node.map_or_else(|| "no node".into(), |node| node.to_string());
                let operation = self.operations.get(client).map_or("", String::as_str);
                self.push_line(
                    at_ns,
                    Lane::Client(*client),
                    format!("client {client} sends to {receiver}: {operation}"),
                );
            }
            TraceEvent::RetryPlanned { client } => {
                self.push_detail(
                    at_ns,
                    Lane::Client(*client),
                    format!("client {client} will retry"),
                    false,
                );
            }
            TraceEvent::OperationEnded { client, text, .. } => {
                let operation = self.operations.remove(client).unwrap_or_default();
                self.push_detail(
                    at_ns,
                    Lane::Client(*client),
                    format!("client {client}: {operation}: {}", without_padding(text)),
                    false,
                );
            }
            _ => {}
        }
    }

    /// Adds a line for an event.
    fn push_line(&mut self, at_ns: u64, lane: Lane, text: String) {
        self.pending_input = None;
        self.finished_lines.push(TraceLine { at_ns, is_detail: false, lane, text });
    }

    /// Adds a detail to the last line. `may_change` is true if the next event may add to it.
    fn push_detail(&mut self, at_ns: u64, lane: Lane, text: String, may_change: bool) {
        self.finished_lines.extend(self.pending_input.take());
        let line = TraceLine { at_ns, is_detail: true, lane, text };
        if may_change {
            self.pending_send = Some(line);
        } else {
            self.finished_lines.push(line);
        }
    }
}

/// Removes the padding that simulated clients append to their values: `17.xxxxxxxx` becomes `17.`.
#[must_use]
pub fn without_padding(text: &str) -> String {
    let mut parts = text.split(".x");
    let mut shortened = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let rest = part.trim_start_matches('x');
        shortened.push('.');
        shortened.push_str(rest.strip_prefix('…').unwrap_or(rest));
    }
    shortened
}

fn join_nodes(nodes: &[NodeId]) -> String {
    nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}
