//! The operator: replaces a lost replica by a new one, with a new id and an empty disk, which first joins as a learner.

use kernel::{Membership, NodeId};

use crate::{
    computer::Computer,
    event::Event,
    finding::Finding,
    node_process::PendingRequest,
    observer_feed::FaultDuration,
    simulated_system::{OperatorChange, SimulatedSystem},
    simulation::Simulation,
    trace_event::FaultChange,
};

/// The time between the operator's checks, in nanoseconds.
const ROUND_NS: u64 = 250_000_000;

impl<C: SimulatedSystem> Simulation<C> {
    pub(crate) fn plan_operator(&mut self) {
        self.events.plan(self.now_ns + ROUND_NS, Event::Operator);
    }

    /// Checks whether a replica is lost, and takes the next step to replace it.
    pub(crate) fn run_operator(&mut self) -> Result<(), Finding> {
        self.plan_operator();
        let Some((lost, membership)) = self.lost_member() else {
            self.choose_next_victim();
            return Ok(());
        };
        let Some(successor) = self.successor(&membership) else {
            // Scripted actions have damaged more replicas than there are spare computers.
            return match self.victim {
                Some(_) => Err(Finding::Simulator("there is no spare machine".into())),
                None => Ok(()),
            };
        };
        if !self.computer(successor).was_started {
            let text = format_args!("replaces {lost}");
            self.trace_random_change(
                FaultChange::Replacement(successor),
                "new machine",
                &[successor],
                FaultDuration::Momentary,
                text,
            );
            self.start(successor)?;
        }
        let change = next_step(&membership, lost, successor);
        let alive = self.alive();
        let Some(node) = self.rngs.processes.pick(&alive).copied() else {
            return Ok(());
        };
        self.trace_random_change(
            FaultChange::Repair(node),
            "repair",
            &[node],
            FaultDuration::Momentary,
            format_args!("{change}"),
        );
        let request = self.system.change_request(&change);
        self.send_request(node, request, PendingRequest::Repair)
    }

    /// Chooses another victim once the old one has been replaced.
    fn choose_next_victim(&mut self) {
        if !self.victim.is_some_and(|victim| self.computers[victim].is_lost) {
            return;
        }
        let leader = self.latest_leader().and_then(|leader| self.process(leader));
        let membership = leader.map(|leader| &leader.membership);
        if let Some(membership) = membership.filter(|membership| !membership.is_joint()) {
            self.victim = membership.voters.last().copied();
        }
    }

    /// True if there is a spare computer, so that another replica may be lost.
    pub(crate) fn has_spare(&self) -> bool {
        let founders = self.settings.nodes;
        self.computers.iter().any(|computer| {
            computer.node().0 > founders && !computer.was_started && !computer.is_lost
        })
    }

    /// A member that is lost, and the configuration that still contains it.
    pub(crate) fn lost_member(&self) -> Option<(NodeId, Membership)> {
        let leader = self.latest_leader().and_then(|leader| self.process(leader))?;
        let is_lost =
            |node: &&NodeId| self.computers.get(**node).is_some_and(|computer| computer.is_lost);
        let lost = leader.membership.members.keys().find(is_lost)?;
        Some((*lost, leader.membership.clone()))
    }

    /// The spare computer that replaces the lost member. It must not be a voter already, except during joint consensus.
    fn successor(&self, membership: &Membership) -> Option<NodeId> {
        let founders = self.settings.nodes;
        let is_free = |node: &NodeId| !membership.is_voter(*node) || membership.is_joint();
        let spares = self
            .computers
            .iter()
            .filter(|computer| computer.node().0 > founders && !computer.is_lost);
        spares.map(Computer::node).find(is_free)
    }
}

/// The next membership change.
fn next_step(membership: &Membership, lost: NodeId, successor: NodeId) -> OperatorChange {
    if !membership.contains(successor) {
        return OperatorChange::AddLearner(successor);
    }
    if membership.learners.contains(&successor) && membership.voters.contains(&lost) {
        return OperatorChange::Promote(successor, Some(lost));
    }
    OperatorChange::Remove(lost)
}
