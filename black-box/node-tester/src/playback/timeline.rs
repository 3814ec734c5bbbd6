//! [`Timeline`]: the state of nodes, links and clients at every step of a run, computed from its trace.

use std::{collections::BTreeMap, sync::Arc};

use super::sequence::Routes;
use crate::{
    MILLISECOND_NS,
    action::{ActionKind, LinkAction, NodeAction},
    fault::Fault,
    language::Language,
    report::Report,
    run::Network,
    trace::{Event, Fate, SentMessage, Step},
};

/// How interesting a step is. The player skips steps below the level that the user has chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Importance {
    /// The step only repeats earlier messages, such as heartbeats.
    Routine,
    Notable,
    /// Faults, and the steps that show the failure.
    TurningPoint,
}

/// A value that changes during a run. Each entry holds the step of a change and the new value.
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
        let count = self.0.partition_point(|(since, _)| *since <= step);
        self.0[..count].iter().rev().map(|(_, value)| value)
    }

    pub(super) fn at(&self, step: usize) -> Option<&T> {
        self.back_from(step).next()
    }
}

#[derive(Debug)]
pub(super) struct Timeline {
    pub(super) report: Arc<Report>,
    /// The language of the page.
    pub(super) language: Language,
    /// The sentences that relate steps to the failure, from [`Report::marks`].
    pub(super) marks: BTreeMap<usize, String>,
    pub(super) routes: Routes,
    pub(super) importance: Vec<Importance>,
    /// For each node: "up", "down" or "paused".
    pub(super) processes: Vec<Track<&'static str>>,
    /// For each node, the step in which it last sent `show`; `None` after a start or a crash.
    pub(super) shown: Vec<Track<Option<usize>>>,
    /// For each client, the index of its latest operation, and whether that operation has ended.
    pub(super) clients: Vec<Track<(usize, bool)>>,
    pub(super) links: Track<Vec<(usize, usize, LinkAction)>>,
    /// For each message, the time by which it and all earlier messages have arrived. This allows a binary search for
    /// the messages in flight.
    pub(super) landed_ns: Vec<u64>,
}

impl Timeline {
    pub(super) fn new(report: Arc<Report>, language: Language) -> Self {
        let nodes = report.options.node_count;
        let mut timeline = Self {
            language,
            marks: report.marks(language),
            routes: Routes::new(&report),
            importance: Vec::new(),
            processes: vec![Track::new(); nodes],
            shown: vec![Track::new(); nodes],
            clients: vec![Track::new(); report.options.concurrency],
            links: Track::new(),
            landed_ns: Vec::new(),
            report: Arc::clone(&report),
        };

        // Replaying the faults on a network gives the state of the links at each step.
        let mut network = Network::new(&report.options, 0);
        let is_routine = report.trace.routine_steps();
        for message in &report.trace.messages {
            let landed_ns = timeline.landed_ns.last().copied().unwrap_or_default();
            timeline.landed_ns.push(landed_ns.max(timeline.flight_end_ns(message)));
        }

        for (number, step) in report.trace.steps.iter().enumerate() {
            timeline.follow_nodes(number, step);
            timeline.follow_links(number, &step.event, &mut network);
            let importance = match step.event {
                Event::Request(operation) | Event::Response(operation) => {
                    let has_ended = matches!(step.event, Event::Response(_));
                    timeline.clients[report.history[operation].client]
                        .set(number, (operation, has_ended));
                    let is_cited = has_ended && report.remark(operation).is_some();
                    if is_cited { Importance::TurningPoint } else { Importance::Notable }
                }
                Event::Turn(..) if is_routine[number] => Importance::Routine,
                Event::Turn(..) | Event::Start(_) | Event::Service(_) | Event::Crash(..) => {
                    Importance::Notable
                }
                _ => Importance::TurningPoint,
            };
            let is_marked = timeline.marks.contains_key(&number);
            timeline.importance.push(if is_marked { Importance::TurningPoint } else { importance });
        }
        timeline
    }

    /// The time until which a message is drawn in flight. A message that never arrives is drawn for the mean latency.
    pub(super) fn flight_end_ns(&self, message: &SentMessage) -> u64 {
        match message.fate {
            Fate::Delivered(at_ns) | Fate::Missed(at_ns) => at_ns,
            _ => message.sent_ns + self.report.options.latency_ns.max(MILLISECOND_NS),
        }
    }

    fn follow_nodes(&mut self, number: usize, step: &Step) {
        let mut change = |node: usize, from: &str, to| {
            if self.processes[node].at(number) == Some(&from) {
                self.processes[node].set(number, to);
            }
        };
        match step.event {
            Event::Start(node) | Event::Crash(node, _) => {
                let state = if step.event == Event::Start(node) { "up" } else { "down" };
                self.processes[node].set(number, state);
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
                }
            }
            _ => {}
        }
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
        let faulty = pairs.filter_map(|(from, to)| Some((from, to, network.link_fault(from, to)?)));
        self.links.set(number, faulty.collect());
    }
}
