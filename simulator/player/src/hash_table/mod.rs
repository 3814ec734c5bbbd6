//! The hash table in the player. Its nodes have no log, term or leader, but routing tables and lookups.
//!
//! ```text
//!   Trial ─ take_turns ─▶ DhtNodeState before and after ─▶ sentences       node_state, explain
//!                                     └─▶ the picture: contacts, values, lookups
//! ```

mod explain;
mod node_state;

use std::{collections::BTreeMap, rc::Rc};

use clusters::{Scenario, dht::Trial};
use engine::{Finding, Observer};
use kernel::NodeId;
use raft::print::{self, Printer};

use crate::{
    observed_cluster::{EventLog, LoggedEvent},
    player::{Playable, ScenarioRun, Wording},
    sentences::hash_table as sentences,
    timeline::FaultyLink,
};
pub(crate) use node_state::DhtNodeState;

/// The simulation of a hash table, with the last state of each node.
pub(crate) struct HashTable {
    trial: Trial,
    nodes: BTreeMap<NodeId, Rc<DhtNodeState>>,
    event_log: EventLog,
}

impl HashTable {
    pub(crate) fn new(
        scenario: &Scenario,
        event_log: &EventLog,
        observer: Box<dyn Observer>,
    ) -> Self {
        let mut trial = Trial::new(scenario, Some(observer));
        if event_log.is_enabled() {
            trial.record_details(event_log.caption_listener());
        }
        for (node, id) in trial.upcoming_nodes() {
            event_log.push(|| {
                LoggedEvent::DhtNode(node, Rc::new(DhtNodeState::initial(id)), Vec::new())
            });
        }
        Self { trial, nodes: BTreeMap::new(), event_log: event_log.clone() }
    }

    /// Logs the inputs that nodes have handled since the last call.
    fn log_inputs(&mut self) {
        for handled in self.trial.take_handled_inputs() {
            let Some(node) = self.trial.node(handled.node) else {
                continue;
            };
            let after = Rc::new(DhtNodeState::from_node(handled.node, node, &self.trial));
            let before = self.nodes.insert(handled.node, Rc::clone(&after));
            // A restarted node has a new id, so its previous state is replaced by an empty one.
            let before = before.filter(|before| before.id == after.id);
            let before = before.unwrap_or_else(|| Rc::new(DhtNodeState::initial(after.id)));
            let explanations = explain::explain(&handled, &before, &after, &self.trial);
            self.event_log.push(|| LoggedEvent::DhtNode(handled.node, after, explanations));
        }
    }
}

impl ScenarioRun for HashTable {
    fn run(&mut self) -> (u64, Option<Finding>) {
        let finding = self.trial.run().err();
        (self.trial.hash(), finding)
    }
}

impl Playable for HashTable {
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
        // There is no log, so this printer never gets an entry.
        let printer = Printer { command: print::command_label };
        Wording {
            printer,
            written_value: |_| None,
            node_starts: &sentences::NODE_STARTS,
            node_stops: &sentences::NODE_DISAPPEARS,
        }
    }
}
