//! The sequence diagram of some steps, as JSON for `sequence.js`.
//!
//! Each node and service has a lane, and all clients share one lane. A step has a row for each distinct message that it
//! sends, so that every arrow begins at a label. An arrow ends at the row of the step that handles its message.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{
    sentences::describe_event,
    timeline::Timeline,
    view::{self, to_us},
};
use crate::{
    disk,
    history::Outcome,
    message::abbreviate,
    report::Report,
    trace::{Event, Fate, Party, SentMessage},
};

/// The maximum number of message rows for one step.
const GROUPS_MAX: usize = 8;
/// The maximum number of arrows that leave one row.
const GROUP_MESSAGES_MAX: usize = 32;
/// If the step at one end of an arrow is not shown, that end is drawn this many rows above the next shown row.
const HIDDEN_STEP_OFFSET: f64 = 0.6;

/// Where the messages of a run are sent and handled. This index is computed once for all diagrams of the run.
#[derive(Debug, Default)]
pub(super) struct Routes {
    /// The services that have a lane. Their lanes follow the lanes of the clients and the nodes.
    services: Vec<&'static str>,
    /// Maps each message to the step that handles it.
    handled_in: BTreeMap<usize, usize>,
    /// The messages that are sent in a step of their sender. The disk and a scene's clients have no steps, so their
    /// messages are not included.
    has_origin: BTreeSet<usize>,
}

impl Routes {
    pub(super) fn new(report: &Report) -> Self {
        let mut routes = Self::default();
        let mut replies = BTreeMap::new();
        let messages = &report.trace.messages;
        for (number, message) in messages.iter().enumerate() {
            match (message.to, message.fate) {
                (Party::Service(name), _) if !routes.services.contains(&name) => {
                    routes.services.push(name);
                }
                (Party::Client(client), Fate::Delivered(at_ns)) => {
                    replies.insert((client, at_ns), number);
                }
                _ => {}
            }
        }

        for (number, step) in report.trace.steps.iter().enumerate() {
            let input = match step.event {
                // A response step does not refer to its message, so the reply is found by client and time.
                Event::Response(index) => {
                    replies.get(&(report.history[index].client + 1, step.at_ns)).copied()
                }
                _ => step.event.input(),
            };
            routes.handled_in.extend(input.map(|input| (input, number)));
            let is_own = |sent: &usize| messages[*sent].from != Party::Service(disk::NAME);
            routes.has_origin.extend(step.sent.clone().filter(is_own));
        }
        routes
    }
}

struct Diagram<'a> {
    timeline: &'a Timeline,
    rows: Vec<Value>,
    /// Maps each step to the row at which its input arrives.
    arrivals: BTreeMap<usize, usize>,
    /// Maps each message to the row at which it leaves.
    departures: BTreeMap<usize, f64>,
}

/// The lanes, rows and arrows for these steps, which are in order.
pub(super) fn diagram(timeline: &Timeline, steps: &[usize]) -> Value {
    let mut diagram = Diagram {
        timeline,
        rows: Vec::new(),
        arrivals: BTreeMap::new(),
        departures: BTreeMap::new(),
    };
    for step in steps {
        diagram.add_step(*step);
    }

    let nodes = (0..timeline.report.options.node_count).map(|node| Party::Node(node).to_string());
    let services = timeline.routes.services.iter().map(|name| (*name).to_owned());
    let lanes: Value = ["clients".to_owned()].into_iter().chain(nodes).chain(services).collect();
    let arrows = diagram.departures.iter().map(|(number, row)| diagram.arrow(*number, *row));
    json!({ "lanes": lanes, "arrows": arrows.collect::<Value>(), "rows": diagram.rows })
}

impl Diagram<'_> {
    fn lane(&self, party: Party) -> usize {
        match party {
            Party::Client(_) => 0,
            Party::Node(node) => 1 + node,
            Party::Service(name) => {
                let before =
                    self.timeline.routes.services.iter().take_while(|service| **service != name);
                1 + self.timeline.report.options.node_count + before.count()
            }
        }
    }

    /// Adds a row in the lane of `party`. Without a party, the row is a sentence that spans the diagram.
    fn add_row(&mut self, step: usize, party: Option<Party>, text: &str) {
        let at = to_us(self.timeline.report.trace.steps[step].at_ns);
        let lane = party.map(|party| self.lane(party));
        self.rows.push(json!({ "step": step, "at": at, "lane": lane, "text": text }));
    }

    fn add_messages(&mut self, step: usize, numbers: &[usize]) {
        let first = &self.timeline.report.trace.messages[numbers[0]];
        let text = match (first.from, first.to) {
            (client @ Party::Client(_), _) => format!("{client}: {}", first.text()),
            (_, client @ Party::Client(_)) => format!("→ {client}: {}", first.text()),
            _ => first.text(),
        };
        let row = self.rows.len() as f64;
        self.departures
            .extend(numbers.iter().take(GROUP_MESSAGES_MAX).map(|number| (*number, row)));
        self.add_row(step, Some(first.from), &text);
        let message = json!({ "kind": first.kind, "text": first.text() });
        self.rows.last_mut().expect("it was just added")["message"] = message;
    }

    fn add_step(&mut self, number: usize) {
        let timeline = self.timeline;
        let report = &timeline.report;
        let routes = &timeline.routes;
        let step = &report.trace.steps[number];
        let messages = &report.trace.messages;
        match step.event.input() {
            Some(input) if !routes.has_origin.contains(&input) => {
                self.add_messages(number, &[input]);
            }
            // If the sending step is not shown, the arrow begins between two rows.
            Some(input) => {
                self.departures.entry(input).or_insert(self.rows.len() as f64 - HIDDEN_STEP_OFFSET);
            }
            None => {}
        }

        let first_row = self.rows.len();
        self.arrivals.insert(number, first_row);
        let sent: Vec<usize> =
            step.sent.clone().filter(|sent| routes.has_origin.contains(sent)).collect();
        // The arrival gets its own row, so that its arrow does not overlap the arrow of the reply.
        if let Some(input) = step.event.input() {
            self.add_row(number, Some(messages[input].to), "");
        }

        let sentence = describe_event(report, number, timeline.language);
        let is_told = match step.event {
            Event::Turn(..) | Event::Service(_) | Event::Request(_) => false,
            Event::Start(_) => step.at_ns > 0,
            Event::Response(index) => {
                // All clients share one lane, so any client selects it.
                self.add_row(number, Some(Party::Client(0)), "");
                report.history[index].outcome == Outcome::Timeout || report.remark(index).is_some()
            }
            _ => true,
        };
        if is_told {
            self.add_row(number, None, &sentence);
        }

        let is_alike =
            |one: &usize, other: &usize| messages[*one].text() == messages[*other].text();
        for group in sent.chunk_by(is_alike).take(GROUPS_MAX) {
            self.add_messages(number, group);
        }

        // Every step needs at least one row.
        if self.rows.len() == first_row {
            let actor = match step.event {
                Event::Turn(node, _) | Event::Start(node) => Some(Party::Node(node)),
                _ => None,
            };
            self.add_row(number, actor, "");
        }

        if let Event::Turn(node, _) = step.event {
            self.rows[first_row]["state"] = changed_fields(timeline, node, number).into();
        }
        if let Some(mark) = timeline.marks.get(&number) {
            self.add_row(number, None, mark);
            self.rows.last_mut().expect("it was just added")["isFailure"] = true.into();
        }
    }

    /// The arrow for a message. It ends between two rows if the receiving step is hidden, and is horizontal if no step
    /// handles the message.
    fn arrow(&self, number: usize, start: f64) -> Value {
        let SentMessage { from, to, fate, .. } = self.timeline.report.trace.messages[number];
        let end = self.timeline.routes.handled_in.get(&number).map_or(start, |step| {
            match self.arrivals.range(step..).next() {
                Some((shown, row)) if shown == step => *row as f64,
                Some((_, row)) => *row as f64 - HIDDEN_STEP_OFFSET,
                None => self.rows.len() as f64,
            }
        });
        let is_lost = matches!(fate, Fate::Cut | Fate::Lost | Fate::Missed(_));
        json!({ "from": self.lane(from), "to": self.lane(to), "start": start, "end": end, "isLost": is_lost })
    }
}

/// The fields of the node's shown state that a step has changed, such as `role: "leader", term: 2`.
fn changed_fields(timeline: &Timeline, node: usize, step: usize) -> Option<String> {
    let (shown, before) = view::shown_state(timeline, node, step);
    let before = before?;
    let Some(fields) = shown.as_object() else { return Some(abbreviate(&shown, 60)) };
    let changed = fields.iter().filter(|(name, value)| before.get(name) != Some(value));
    let texts = changed.map(|(name, value)| format!("{name}:\u{a0}{}", abbreviate(value, 30)));
    Some(texts.take(GROUPS_MAX).collect::<Vec<_>>().join(", "))
}
