//! [`Script`]: a scenario that the file describes step by step, such as `isolate leader for 40s`.
//!
//! `config/scripts.rs` reads a script, and `trial/script.rs` plays it.

use std::time::Duration;

use crate::{FaultKind, fault_kind::Repair};

/// A table `[scenario.NAME]`.
#[derive(Debug, PartialEq, Eq)]
pub struct Script {
    pub(crate) name: String,
    pub(crate) steps: Vec<ScriptStep>,
    /// How often the steps are played. After each round, everything is repaired and read back.
    pub(crate) rounds: usize,
    /// False if a fault on the leader need not lead to a takeover.
    pub(crate) expects_failover: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ScriptStep {
    /// The step as the file has it.
    pub(crate) text: String,
    pub(crate) action: Action,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Inject {
        fault: ScriptedFault,
        targets: Vec<Target>,
        /// When the fault is repaired. `None` leaves that to a later step, or to the end of the round.
        duration: Option<Duration>,
    },
    /// Without targets, repairs all nodes that need it.
    Repair(Repair, Vec<Target>),
    /// Repairs everything, and waits until the cluster serves.
    Recover,
    Wait(Duration),
    WaitForTakeover,
    WaitForWrite,
}

/// A kind of fault, or one of the two special forms of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ScriptedFault {
    Plain(FaultKind),
    /// Each target is cut off from all other nodes.
    Isolate,
    /// The link between the two targets is cut.
    Cut,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Target {
    Node(usize),
    Leader,
    /// One node other than the leader, chosen at random.
    Follower,
    Followers,
    All,
}

impl ScriptedFault {
    pub(crate) const fn kind(self) -> FaultKind {
        match self {
            Self::Plain(kind) => kind,
            Self::Isolate | Self::Cut => FaultKind::Partition,
        }
    }

    /// True if the fault takes the leader, and only the leader, away from the other nodes.
    pub(crate) fn deposes_leader(self, targets: &[Target]) -> bool {
        targets == [Target::Leader] && self.kind().definition().outage.is_some()
    }
}

impl Script {
    /// The kinds of faults that the steps name.
    pub(crate) fn fault_kinds(&self) -> Vec<FaultKind> {
        let kind_of = |step: &ScriptStep| match step.action {
            Action::Inject { fault, .. } => Some(fault.kind()),
            _ => None,
        };
        self.steps.iter().filter_map(kind_of).collect()
    }
}
