//! [`Timeline`]: the state of nodes, links and clients at every step of a run, computed from its trace.

use std::{collections::BTreeMap, sync::Arc};

use crate::{
    MILLISECOND_NS,
    action::{ActionKind, LinkAction, NodeAction},
    fault::Fault,
    report::{Failure, Report},
    run::Network,
    trace::{Event, Fate, Party, SentMessage, Step},
};

/// At which steps a reader stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Importance {
    /// Only messages like the last ones, such as heartbeats.
    Routine,
    Notable,
    /// Faults, and the operations that show a violation.
    TurningPoint,
}

/// The values of something, each with the step from which it holds.
#[derive(Clone, Debug)]
pub(super) struct Track<T>(Vec<(usize, T)>);

impl<T> Track<T> {
    const fn new() -> Self {
        Self(Vec::new())
    }

    fn set(&mut self, step: usize, value: T) {
        self.0.push((step, value));
    }

    /// The values up to a step, the latest first.
    pub(super) fn back_from(&self, step: usize) -> impl Iterator<Item = &T> {
        self.0[..self.0.partition_point(|(since, _)| *since <= step)]
            .iter()
            .rev()
            .map(|(_, value)| value)
    }

    pub(super) fn at(&self, step: usize) -> Option<&T> {
        self.back_from(step).next()
    }
}

#[derive(Debug)]
pub(super) struct Timeline {
    pub(super) report: Arc<Report>,
    pub(super) importance: Vec<Importance>,
    /// For each node: "up", "down" or "paused".
    pub(super) processes: Vec<Track<&'static str>>,
    /// For each node, the step that showed its state; `None` after a start or a crash.
    pub(super) shown: Vec<Track<Option<usize>>>,
    /// For each client, its latest operation, and whether that has ended.
    pub(super) clients: Vec<Track<(usize, bool)>>,
    pub(super) links: Track<Vec<(usize, usize, LinkAction)>>,
    /// For each message, the latest end of the flights up to it. All before the first later one have arrived.
    pub(super) landed_ns: Vec<u64>,
}

impl Timeline {
    pub(super) fn new(report: Arc<Report>) -> Self {
        let nodes = report.options.node_count;
        let mut timeline = Self {
            importance: Vec::new(),
            processes: vec![Track::new(); nodes],
            shown: vec![Track::new(); nodes],
            clients: vec![Track::new(); report.options.concurrency],
            links: Track::new(),
            landed_ns: Vec::new(),
            report: Arc::clone(&report),
        };
        let (mut network, mut last_texts) = (Network::new(&report.options, 0), BTreeMap::new());
        let mut is_new = Vec::new();
        for message in &report.trace.messages {
            let text = message.text();
            is_new.push(
                last_texts.insert((message.from, message.to, &message.kind), text.clone())
                    != Some(text),
            );
            let landed_ns = timeline.landed_ns.last().copied().unwrap_or_default();
            timeline.landed_ns.push(landed_ns.max(timeline.flight_end_ns(message)));
        }
        for (number, step) in report.trace.steps.iter().enumerate() {
            let shows_news = timeline.follow_nodes(number, step);
            timeline.follow_links(number, &step.event, &mut network);
            let importance = match step.event {
                Event::Request(operation) | Event::Response(operation) => {
                    let has_ended = matches!(step.event, Event::Response(_));
                    timeline.clients[report.history[operation].client]
                        .set(number, (operation, has_ended));
                    let is_cited = has_ended && timeline.remark(operation).is_some();
                    if is_cited { Importance::TurningPoint } else { Importance::Notable }
                }
                Event::Turn(_, input) => {
                    let is_news = |message: usize| {
                        is_new[message]
                            || matches!(report.trace.messages[message].from, Party::Client(_))
                    };
                    let has_news = shows_news
                        || !step.log.is_empty()
                        || input.into_iter().chain(step.sent.clone()).any(is_news);
                    if has_news { Importance::Notable } else { Importance::Routine }
                }
                Event::Start(_) | Event::Service(_) | Event::Crash(..) => Importance::Notable,
                _ => Importance::TurningPoint,
            };
            timeline.importance.push(importance);
        }
        timeline
    }

    /// What the violation says about an operation, if it cites it.
    pub(super) fn remark(&self, operation: usize) -> Option<&str> {
        let Some(Failure::Violation(violation)) = &self.report.failure else { return None };
        violation
            .evidence
            .iter()
            .find(|(index, _)| *index == operation)
            .map(|(_, remark)| remark.as_str())
    }

    /// Until when a message is drawn. One that never arrives is drawn for the usual latency.
    pub(super) fn flight_end_ns(&self, message: &SentMessage) -> u64 {
        match message.fate {
            Fate::Delivered(at_ns) | Fate::Missed(at_ns) => at_ns,
            _ => message.sent_ns + self.report.options.latency_ns.max(MILLISECOND_NS),
        }
    }

    /// True if a node shows another state than before.
    fn follow_nodes(&mut self, number: usize, step: &Step) -> bool {
        let mut change = |node: usize, from: &str, to| {
            if self.processes[node].at(number) == Some(&from) {
                self.processes[node].set(number, to);
            }
        };
        match step.event {
            Event::Start(node) | Event::Crash(node, _) => {
                self.processes[node]
                    .set(number, if step.event == Event::Start(node) { "up" } else { "down" });
                self.shown[node].set(number, None);
            }
            Event::FaultStart(Fault::Pause(node))
            | Event::Action(ActionKind::Node(NodeAction::Pause, node)) => {
                change(node, "up", "paused");
            }
            Event::FaultEnd(Fault::Pause(node))
            | Event::Action(ActionKind::Node(NodeAction::Resume, node)) => {
                change(node, "paused", "up");
            }
            Event::TimeLimit => (0..self.shown.len()).for_each(|node| change(node, "paused", "up")),
            Event::Turn(node, _) if step.shown.is_some() => {
                let before = self.shown[node].at(number).copied().flatten();
                if before.is_none_or(|before| self.report.trace.steps[before].shown != step.shown) {
                    self.shown[node].set(number, Some(number));
                    return true;
                }
            }
            _ => {}
        }
        false
    }

    fn follow_links(&mut self, number: usize, event: &Event, network: &mut Network) {
        match event {
            Event::FaultStart(fault) => network.begin(number as u64, fault.clone()),
            Event::FaultEnd(fault) => network.faults.retain(|_, other| other != fault),
            Event::Action(ActionKind::Links(action, links)) => network.perform(*action, *links),
            Event::TimeLimit => network.end_actions(),
            _ => return,
        }
        let count = self.processes.len();
        let pairs = (0..count).flat_map(|from| (0..count).map(move |to| (from, to)));
        self.links.set(
            number,
            pairs
                .filter_map(|(from, to)| Some((from, to, network.link_fault(from, to)?)))
                .collect(),
        );
    }
}
