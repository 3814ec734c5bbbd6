//! Faults that wait for a trigger: the next time that a node does something. Many bugs need a crash right after a node
//! has requested votes, or a cut just when it has become the leader. At random times that hardly ever happens.

use kernel::NodeId;

use crate::{
    event::Event, finding::Finding, observer_feed::FaultDuration,
    simulated_system::SimulatedSystem, simulation::Simulation, weights::Fault,
};

const MILLISECOND: u64 = 1_000_000;

/// The node action that triggers a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// The node becomes a candidate.
    BecomesCandidate,
    /// The node becomes the leader.
    BecomesLeader,
    /// The node writes to its log.
    WritesLog,
    /// The node commits an entry.
    Commits,
}

impl Trigger {
    /// The trigger as a verb phrase whose subject is the node.
    const fn name(self) -> &'static str {
        match self {
            Self::BecomesCandidate => "becomes a candidate",
            Self::BecomesLeader => "becomes the leader",
            Self::WritesLog => "writes to its log",
            Self::Commits => "commits",
        }
    }
}

/// A fault that waits for its trigger.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TriggeredFault {
    trigger: Trigger,
    /// How many occurrences of the trigger are skipped before the fault is injected.
    skips: u64,
    fault: Fault,
}

const TRIGGERS: [Trigger; 6] = [
    Trigger::BecomesCandidate,
    Trigger::BecomesCandidate,
    Trigger::BecomesLeader,
    Trigger::BecomesLeader,
    Trigger::WritesLog,
    Trigger::Commits,
];

const FAULTS: [Fault; 11] = [
    Fault::Crash,
    Fault::Crash,
    Fault::Crash,
    Fault::Pause,
    Fault::Isolate,
    Fault::OneWay,
    Fault::DiskStall,
    Fault::DelayNode,
    Fault::Transfer,
    Fault::Change,
    Fault::ChangeBurst,
];

impl<C: SimulatedSystem> Simulation<C> {
    /// Sets a random trigger for each node.
    pub(crate) fn arm_random_triggers(&mut self) {
        self.alive().into_iter().for_each(|node| self.arm_random_trigger(node));
    }

    /// Injects a fault as soon as the node does what the trigger says.
    pub(crate) fn arm_trigger(&mut self, node: NodeId, trigger: Trigger, fault: Fault) {
        self.computer(node).triggered_fault = Some(TriggeredFault { trigger, skips: 0, fault });
    }

    fn arm_random_trigger(&mut self, node: NodeId) {
        let rng = &mut self.rngs.faults;
        let trigger = *rng.pick(&TRIGGERS).expect("some triggers");
        let fault = match *rng.pick(&FAULTS).expect("some faults") {
            Fault::Change | Fault::ChangeBurst if !self.settings.changes_membership() => {
                Fault::Transfer
            }
            drawn => drawn,
        };
        let skips = if rng.ratio(1, 2) { 0 } else { rng.below(4) };
        let text = format_args!("{fault} when it {}, after {skips}", trigger.name());
        self.trace_fault("trigger set", &[node], FaultDuration::Momentary, text);
        self.computer(node).triggered_fault = Some(TriggeredFault { trigger, skips, fault });
    }

    /// Reports an action of a node. If the node's armed trigger matches the action, the fault is scheduled.
    pub(crate) fn fire_trigger(&mut self, node: NodeId, trigger: Trigger) {
        let Some(triggered) = &mut self.computer(node).triggered_fault else {
            return;
        };
        if triggered.trigger != trigger {
            return;
        }
        if triggered.skips > 0 {
            triggered.skips -= 1;
            return;
        }
        let fault = triggered.fault;
        self.computer(node).triggered_fault = None;
        self.counters.triggered_faults += 1;
        self.trace_fault(
            "triggered fault",
            &[node],
            FaultDuration::Momentary,
            format_args!("{fault}"),
        );
        let rng = &mut self.rngs.faults;
        let wait_ns = if rng.ratio(1, 2) { 0 } else { rng.below(3 * MILLISECOND) };
        self.events.plan(self.now_ns + wait_ns, Event::PlannedFault { node, fault });
    }

    /// Injects a fault that was triggered, or is a step of a composite one.
    pub(crate) fn planned_fault(&mut self, node: NodeId, fault: Fault) -> Result<(), Finding> {
        if self.is_healed || self.process(node).is_none() {
            return Ok(());
        }
        match fault {
            // Half of the time, responses to the node's last messages are delayed.
            Fault::Crash => {
                let delays_links = self.rngs.faults.ratio(1, 2);
                if delays_links {
                    self.inject(Fault::DelayNode, node)?;
                }
                self.crash(node);
                self.plan_start(node);
                Ok(())
            }
            // Half of the time, the current leader is isolated instead.
            Fault::Isolate => {
                let leader = match self.latest_leader() {
                    Some(leader) if self.rngs.faults.ratio(1, 2) => Some(leader),
                    _ => None,
                };
                self.inject(Fault::Isolate, leader.unwrap_or(node))
            }
            other => self.inject(other, node),
        }
    }
}
