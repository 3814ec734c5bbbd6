//! Carries out the planned faults and the user's actions.

use std::collections::BTreeSet;

use kernel::Rng;

use super::{Phase, Planned, Run};
use crate::{
    SECOND_NS,
    action::{ActionKind, NodeAction},
    fault::Fault,
    trace::{Event, Fate, Party},
};

/// The longest time that a power cut waits for a node to send a message before flushing.
const KILL_DELAY_NS_MAX: u64 = SECOND_NS;

impl Run {
    pub(super) fn plan_faults(&mut self) {
        for index in 0..self.faults.len() {
            self.plan(self.now_ns + self.faults[index].start_ns, Planned::FaultStart(index));
            self.plan(self.now_ns + self.faults[index].end_ns, Planned::FaultEnd(index));
        }
    }

    pub(super) fn start_fault(&mut self, index: usize) {
        let mut planned = self.faults[index].clone();
        match planned.fault {
            Fault::TypeLoss(_) => planned.fault = self.choose_type_loss(planned.end_ns),
            // A missing flush shows only if the power fails in the few milliseconds after a reply. So arm the power
            // cut, and let such a reply trigger it.
            Fault::PowerCut(_) => {
                self.armed_kill = Some(index);
                let delay_ns = KILL_DELAY_NS_MAX.min((planned.end_ns - planned.start_ns) / 2);
                return self.plan(self.now_ns + delay_ns, Planned::Kill(index));
            }
            Fault::Pause(node) => self.set_paused(node, true),
            Fault::Skew(node, ms) => self.nodes[node].skew_ms = ms,
            _ => {}
        }
        self.trace.add_step(self.now_ns, Event::FaultStart(planned.fault.clone()));
        self.network.begin(planned.number, planned.fault);
    }

    /// Chooses a message type to drop, uniformly among the types sent so far. Falls back to random loss if nothing has
    /// been sent.
    fn choose_type_loss(&self, seed: u64) -> Fault {
        let on_links = self.trace.messages.iter().filter(
            |sent| matches!((sent.from, sent.to), (Party::Node(from), Party::Node(to)) if from != to),
        );
        let kinds: BTreeSet<&str> = on_links.map(|sent| &*sent.kind).collect();
        match Rng::new(seed).pick(&Vec::from_iter(kinds)) {
            Some(kind) => Fault::TypeLoss((*kind).to_owned()),
            None => Fault::Loss(40),
        }
    }

    /// Carries out the armed power cut now, if this node is among its targets.
    pub(super) fn trigger_kill(&mut self, node: usize) {
        if let Some(index) = self.armed_kill
            && let Fault::PowerCut(nodes) = &self.faults[index].fault
            && nodes.contains(&node)
        {
            self.plan(self.now_ns, Planned::Kill(index));
        }
    }

    pub(super) fn cut_power(&mut self, index: usize) {
        // The power cut may already have been triggered early, or cancelled by the time limit.
        if self.armed_kill != Some(index) {
            return;
        }
        self.armed_kill = None;

        let planned = self.faults[index].clone();
        self.trace.add_step(self.now_ns, Event::FaultStart(planned.fault.clone()));
        if let Fault::PowerCut(nodes) = &planned.fault {
            nodes.iter().for_each(|node| self.crash_node(*node));
        }
        self.network.begin(planned.number, planned.fault);
    }

    pub(super) fn end_fault(&mut self, index: usize) {
        let Some(fault) = self.network.faults.remove(&self.faults[index].number) else { return };
        self.trace.add_step(self.now_ns, Event::FaultEnd(fault.clone()));
        match fault {
            Fault::PowerCut(nodes) => nodes.into_iter().for_each(|node| self.start_node(node)),
            Fault::Pause(node) => self.set_paused(node, false),
            Fault::Skew(node, _) => self.nodes[node].skew_ms = 0,
            _ => {}
        }
    }

    pub(super) fn end_all_faults(&mut self) {
        self.armed_kill = None;
        self.trace.add_step(self.now_ns, Event::TimeLimit);
        (0..self.faults.len()).for_each(|index| self.end_fault(index));
        self.network.end_actions();
        for node in 0..self.nodes.len() {
            self.set_paused(node, false);
            self.start_node(node);
        }
    }

    /// Carries out a user's action.
    pub(super) fn perform(&mut self, action: ActionKind) {
        // After the time limit, a fault could make a correct program fail its final requests.
        if self.phase > Phase::Requests {
            return;
        }
        self.trace.add_step(self.now_ns, Event::Action(action));
        match action {
            ActionKind::Node(NodeAction::PowerCut, node) => self.crash_node(node),
            ActionKind::Node(NodeAction::Restart, node) => self.start_node(node),
            ActionKind::Node(NodeAction::Pause, node) => self.set_paused(node, true),
            ActionKind::Node(NodeAction::Resume, node) => self.set_paused(node, false),
            ActionKind::Links(action, links) => self.network.perform(action, links),
            ActionKind::Drop(number) => {
                if let Some(message) = self.trace.messages.get_mut(number)
                    && message.is_droppable()
                {
                    message.fate = Fate::Lost;
                }
            }
        }
    }
}
