//! The leaderless store in the player. Each node has its own log, which no other node follows, so the page shows which
//! nodes store a key and which values each of them holds.
//!
//! ```text
//!   Trial ─ take_handled_inputs ─▶ StoreNodeState before and after ─▶ sentences       node_state, explain
//!                                            └─▶ the picture: replicas, siblings, hints
//! ```

mod explain;
mod node_state;

use std::{collections::BTreeMap, rc::Rc};

use clusters::{Scenario, dynamo::Trial};
use engine::{Finding, Observer};
use kernel::{Input, NodeId};
use raft::print::{self, Printer};

use crate::{
    observed_cluster::{EventLog, LoggedEvent},
    player::{Playable, ScenarioRun, Wording},
    sentences::{NODE_CRASHES, leaderless as sentences},
    timeline::FaultyLink,
};
pub(crate) use node_state::StoreNodeState;

/// The simulation of the store, with the last state of each node.
pub(crate) struct LeaderlessStore {
    trial: Trial,
    nodes: BTreeMap<NodeId, Rc<StoreNodeState>>,
    /// The index of the most recently requested key, which is the key that the picture shows.
    shown_key: usize,
    event_log: EventLog,
}

impl LeaderlessStore {
    pub(crate) fn new(
        scenario: &Scenario,
        event_log: &EventLog,
        observer: Box<dyn Observer>,
    ) -> Self {
        let mut trial = Trial::new(scenario, Some(observer));
        if event_log.is_enabled() {
            trial.record_details(event_log.caption_listener());
        }
        Self { trial, nodes: BTreeMap::new(), shown_key: 0, event_log: event_log.clone() }
    }

    /// Logs the inputs that nodes have handled since the last call.
    fn log_inputs(&mut self) {
        let inputs = self.trial.take_handled_inputs();
        let keys = inputs.iter().filter_map(|handled| match &handled.input {
            Input::Request { request, .. } => request.key(),
            _ => None,
        });
        let position =
            keys.last().and_then(|key| self.trial.keys().iter().position(|known| known == key));
        let is_other_key = position.is_some_and(|position| position != self.shown_key);
        self.shown_key = position.unwrap_or(self.shown_key);
        for handled in inputs {
            let Some(after) = self.read_state(handled.node) else { continue };
            let before = self.nodes.insert(handled.node, Rc::clone(&after)).unwrap_or_default();
            let explanations = explain::explain(&handled, &before, &after);
            self.event_log.push(|| LoggedEvent::StoreNode(handled.node, after, explanations));
        }
        if is_other_key {
            for node in self.nodes.keys().copied().collect::<Vec<_>>() {
                let Some(state) = self.read_state(node) else { continue };
                self.event_log.push(|| LoggedEvent::StoreNode(node, state, Vec::new()));
            }
        }
    }

    fn read_state(&mut self, node: NodeId) -> Option<Rc<StoreNodeState>> {
        let view = self.trial.read_view(node)?;
        let status = kernel::Node::status(self.trial.node(node)?);
        let has_values = |node: NodeId, position: usize, values: &[u64]| {
            let key = self.nodes.get(&node).and_then(|state| state.keys.get(position));
            key.is_some_and(|key| values.iter().all(|value| key.values.contains(value)))
        };
        let keys = self.trial.keys();
        Some(Rc::new(StoreNodeState::new(&status, &view, keys, self.shown_key, has_values)))
    }
}

impl ScenarioRun for LeaderlessStore {
    fn run(&mut self) -> (u64, Option<Finding>) {
        let finding = self.trial.run().err();
        (self.trial.hash(), finding)
    }
}

impl Playable for LeaderlessStore {
    fn step(&mut self) -> Result<(), Finding> {
        let result = self.trial.step();
        self.log_inputs();
        result
    }

    fn now_ns(&self) -> u64 {
        self.trial.now_ns()
    }

    fn end_ns(&self) -> u64 {
        self.trial.end_ns()
    }

    fn events(&self) -> u64 {
        self.trial.counters().events
    }

    fn faulty_links(&self) -> Vec<FaultyLink> {
        self.trial.link_faults().collect()
    }

    fn wording(&self) -> Wording {
        // No entry of a log is shown, so this printer never gets one.
        let printer = Printer { command: print::command_label };
        Wording {
            printer,
            written_value: |_| None,
            node_starts: &sentences::NODE_STARTS,
            node_stops: &NODE_CRASHES,
        }
    }
}
