//! Converts the outcome of a scene into the [`Report`] of a run, so that the player can show it.

use super::{Event, Outcome, Scene, Stop, stage::LATENCY_NS};
use crate::{
    disk,
    language::Language,
    message::Message,
    options::Options,
    report::{Failure, Report},
    trace::{self, Fate, Party, Trace},
    turn::Output,
    verdict::Violation,
    workloads::WorkloadKind,
};

impl Outcome {
    /// Converts the transcript into the report of a run, in which the scripted peers appear as nodes.
    #[must_use]
    pub fn to_report(&self, scene: &Scene, seed: u64, language: Language) -> Report {
        let mut recorder =
            Recorder { trace: Trace::default(), node: 0, node_count: scene.node_count };
        let first = self.transcript.iter().find_map(|(_, event)| match event {
            Event::Started(node) => Some(*node),
            _ => None,
        });
        // The scripted peers have no start event in the transcript.
        for peer in (0..scene.node_count).filter(|node| *node != first.unwrap_or_default()) {
            recorder.trace.add_step(0, trace::Event::Start(peer));
        }
        for (at_ns, event) in &self.transcript {
            recorder.record(*at_ns, event);
        }

        let failure = self.stop.as_ref().map(|stop| match stop {
            Stop::Misbehaviour(misbehaviour) => Failure::Misbehaviour((**misbehaviour).clone()),
            Stop::Broken(rule) => Failure::Violation(Violation {
                rule: rule.name,
                guarantee: language.choose(rule.text).to_owned(),
                summary: self.story.join("\n"),
                ..Violation::default()
            }),
        });

        // A scene has no workload. The player recognizes a scene by its concurrency of 0.
        let options = Options::new(WorkloadKind::Echo, scene.node_count);
        Report {
            options: Options { concurrency: 0, latency_ns: LATENCY_NS, language, ..options },
            seed,
            failure,
            undecided: None,
            figures: Vec::new(),
            notes: Vec::new(),
            history: Vec::new(),
            requests: Vec::new(),
            fault_numbers: Vec::new(),
            hash: recorder.trace.hash,
            began_ns: 0,
            duration_ns: recorder.last_ns() + LATENCY_NS,
            work: self.work as u64,
            blocked: None,
            trace: recorder.trace,
        }
    }
}

struct Recorder {
    trace: Trace,
    /// The index of the node under test.
    node: usize,
    node_count: usize,
}

impl Recorder {
    fn record(&mut self, at_ns: u64, event: &Event) {
        match event {
            Event::Told(sentence) => {
                self.trace.add_step(at_ns, trace::Event::Story(sentence.clone()));
            }
            Event::PowerCut(lost) => {
                self.trace.add_step(at_ns, trace::Event::Crash(self.node, *lost));
            }
            Event::Started(node) => {
                self.node = *node;
                self.trace.add_step(at_ns, trace::Event::Start(*node));
            }
            Event::Received(message) => self.record_arrival(at_ns, message),
            Event::Sent(message) => {
                self.continue_turn(at_ns);
                self.add_message(Party::Node(self.node), message, at_ns, at_ns + LATENCY_NS);
            }
            Event::Logged(line) => {
                self.continue_turn(at_ns);
                self.trace.add_output(&Output { log: vec![line.clone()], ..Output::default() });
            }
            Event::Shown(state) => {
                self.continue_turn(at_ns);
                self.trace.add_output(&Output { shown: Some(state.clone()), ..Output::default() });
            }
        }
    }

    fn record_arrival(&mut self, at_ns: u64, message: &Message) {
        let from = self.party(&message.src);
        let sent_ns = at_ns.saturating_sub(LATENCY_NS).max(self.last_ns());
        let number = self.trace.messages.len();
        let turn = trace::Event::Turn(self.node, Some(number));

        if let Party::Node(peer) = from {
            self.trace.add_step(sent_ns, trace::Event::Turn(peer, None));
            self.add_message(from, message, sent_ns, at_ns);
            self.trace.add_step(at_ns, turn);
        } else {
            // Clients and the disk have no steps of their own. So add their message to the receiving step, and exclude
            // it from the messages that this step sends.
            self.trace.add_step(at_ns, turn);
            self.add_message(from, message, sent_ns, at_ns);
            let step = self.trace.steps.last_mut().expect("a step was just added");
            step.sent.start = number + 1;
        }
    }

    /// Begins a turn for the node's timers, unless the last step is a turn of the node at this time.
    fn continue_turn(&mut self, at_ns: u64) {
        let is_open = self.trace.steps.last().is_some_and(|step| {
            step.at_ns == at_ns
                && matches!(step.event, trace::Event::Turn(node, _) if node == self.node)
        });
        if !is_open {
            self.trace.add_step(at_ns, trace::Event::Turn(self.node, None));
        }
    }

    fn add_message(&mut self, from: Party, message: &Message, sent_ns: u64, arrived_ns: u64) {
        let (number, _) =
            self.trace.add_message(from, self.party(&message.dest), message, sent_ns, None);
        self.trace.messages[number].fate = Fate::Delivered(arrived_ns);
    }

    fn party(&self, name: &str) -> Party {
        let number = |prefix| name.strip_prefix(prefix).and_then(|number| number.parse().ok());
        match number('n').filter(|node| *node < self.node_count) {
            Some(node) => Party::Node(node),
            None if name == disk::NAME => Party::Service(disk::NAME),
            None => Party::Client(number('c').unwrap_or_default()),
        }
    }

    fn last_ns(&self) -> u64 {
        self.trace.steps.last().map_or(0, |step| step.at_ns)
    }
}
