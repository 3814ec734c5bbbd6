//! Carries out the planned faults, and the actions of a reader.

use std::collections::BTreeSet;

use kernel::Rng;

use super::{Phase, Planned, Run};
use crate::{
    SECOND_NS,
    action::{ActionKind, NodeAction},
    fault::Fault,
    trace::{Event, Fate, Party},
};

/// How long a power cut waits for the worst moment.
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
            // A missing flush shows only if the power fails in the few milliseconds after a reply.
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

    /// A rare type is chosen as often as a frequent one. Before the first message, the losses are random.
    fn choose_type_loss(&self, seed: u64) -> Fault {
        let on_links = self.trace.messages.iter().filter(
            |it| matches!((it.from, it.to), (Party::Node(from), Party::Node(to)) if from != to),
        );
        let kinds: BTreeSet<&str> = on_links.map(|it| &*it.kind).collect();
        Rng::new(seed)
            .pick(&Vec::from_iter(kinds))
            .map_or(Fault::Loss(40), |kind| Fault::TypeLoss((*kind).to_owned()))
    }

    /// Lets an armed power cut happen now, if it concerns this node.
    pub(super) fn trigger_kill(&mut self, node: usize) {
        let concerns_node = |index: &usize| match &self.faults[*index].fault {
            Fault::PowerCut(nodes) => nodes.contains(&node),
            _ => false,
        };
        if let Some(index) = self.armed_kill.filter(concerns_node) {
            self.plan(self.now_ns, Planned::Kill(index));
        }
    }

    pub(super) fn cut_power(&mut self, index: usize) {
        if self.armed_kill.take_if(|armed| *armed == index).is_none() {
            return;
        }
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

    /// After the time limit the cluster must be left alone, or a correct program could fail its final requests.
    pub(super) fn perform(&mut self, action: ActionKind) {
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
                if let Some(message) =
                    self.trace.messages.get_mut(number).filter(|sent| sent.is_droppable())
                {
                    message.fate = Fate::Lost;
                }
            }
        }
    }
}
