//! [`FaultKind`]: the kinds of faults, each with one [`Definition`]. The rest of the crate works from that definition.

use fault_proxy::Impact;

use crate::trial::{Step, Testbed, faults};

/// Declares [`FaultKind`] from one list, so that no kind can be missing from `ALL` or lack a definition.
macro_rules! fault_kinds {
    ($($(#[$doc:meta])* $kind:ident => $definition:ident,)*) => {
        /// A kind of fault.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum FaultKind {
            $($(#[$doc])* $kind,)*
        }

        impl FaultKind {
            /// All kinds of faults.
            pub const ALL: [Self; [$(Self::$kind),*].len()] = [$(Self::$kind),*];

            pub(crate) const fn definition(self) -> &'static Definition {
                match self {
                    $(Self::$kind => &$definition,)*
                }
            }
        }
    };
}

fault_kinds! {
    /// Kills one node, and restarts it later.
    Kill => KILL,
    /// Kills a majority of the nodes, or all.
    KillAll => KILL_ALL,
    /// Suspends a node's processes for a while.
    Pause => PAUSE,
    /// Blocks the traffic between some nodes.
    Partition => PARTITION,
    /// Delays the traffic to and from a node.
    Delay => DELAY,
    /// Delivers a request, but drops its response.
    LoseResponse => LOSE_RESPONSE,
    /// Kills some nodes or all, and undoes the writes that they have not flushed.
    PowerCut => POWER_CUT,
}

impl FaultKind {
    /// The fault's name in `cluster.toml`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.definition().name
    }
}

/// What the tester needs to know about a kind of fault.
pub(crate) struct Definition {
    /// The name in `faults`, in the steps of a scripted scenario, and in reports.
    pub(crate) name: &'static str,
    /// True if a file without `faults` gets this fault. A new fault is not a default, because it could change the
    /// verdicts of existing files.
    pub(crate) is_default: bool,
    /// True if a step names the nodes that the fault hits. Otherwise it hits all of them.
    pub(crate) takes_nodes: bool,
    pub(crate) requirement: Requirement,
    /// Injects the fault into these nodes, and records it.
    pub(crate) inject: fn(&mut Testbed<'_>, &[usize]) -> Step,
    pub(crate) repair: Repair,
    pub(crate) evidence: Evidence,
    /// The state of a node that the fault makes unreachable for its peers, as in "n1 was down". A takeover is expected
    /// only after such a fault.
    pub(crate) outage: Option<&'static str>,
}

/// What a fault needs from the system and the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Requirement {
    Nothing,
    /// Signals that stop and continue a process.
    Signals,
    /// Traffic between nodes that passes through the proxies.
    Proxies,
    /// Such traffic, or a workload whose clients repeat a request after losing its response.
    ProxiesOrRetries,
    /// The observation of the nodes' writes and flushes.
    Disks,
}

/// How a fault ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Repair {
    Restart,
    Resume,
    /// All links are restored at once.
    Heal,
}

/// What shows that a fault has had an effect.
#[derive(Clone, Copy)]
pub(crate) enum Evidence {
    /// The fault kills processes, and the trial ends if one of them survives.
    Certain,
    /// The node leaves a request unserved, and serves none.
    UnservedRequest,
    /// This count rises while the fault is active.
    Count(fn(&Testbed<'_>) -> u64),
}

const KILL: Definition = Definition {
    name: "kill",
    is_default: true,
    takes_nodes: true,
    requirement: Requirement::Nothing,
    inject: faults::kill,
    repair: Repair::Restart,
    evidence: Evidence::Certain,
    outage: Some("down"),
};

const KILL_ALL: Definition = Definition { name: "kill-all", takes_nodes: false, ..KILL };

const PAUSE: Definition = Definition {
    name: "pause",
    is_default: true,
    takes_nodes: true,
    requirement: Requirement::Signals,
    inject: faults::pause,
    repair: Repair::Resume,
    evidence: Evidence::UnservedRequest,
    outage: Some("paused"),
};

const PARTITION: Definition = Definition {
    name: "partition",
    is_default: true,
    takes_nodes: true,
    requirement: Requirement::Proxies,
    inject: faults::partition,
    repair: Repair::Heal,
    evidence: Evidence::Count(|bed| bed.cluster.network.impact_count(Impact::Stopped)),
    outage: Some("cut off"),
};

const DELAY: Definition = Definition {
    name: "delay",
    is_default: true,
    takes_nodes: true,
    requirement: Requirement::Proxies,
    inject: faults::delay,
    repair: Repair::Heal,
    evidence: Evidence::Count(|bed| bed.cluster.network.impact_count(Impact::Delayed)),
    outage: None,
};

const LOSE_RESPONSE: Definition = Definition {
    name: "lose-response",
    is_default: true,
    takes_nodes: false,
    requirement: Requirement::ProxiesOrRetries,
    inject: faults::lose_responses,
    repair: Repair::Heal,
    evidence: Evidence::Count(|bed| {
        bed.cluster.network.impact_count(Impact::Lost) + bed.recorder.lost_count()
    }),
    outage: None,
};

const POWER_CUT: Definition = Definition {
    name: "power-cut",
    is_default: false,
    takes_nodes: true,
    requirement: Requirement::Disks,
    inject: faults::cut_power,
    repair: Repair::Restart,
    evidence: Evidence::Certain,
    outage: Some("down"),
};

#[cfg(test)]
mod tests {
    use super::FaultKind;

    #[test]
    fn a_file_without_a_list_of_faults_keeps_its_faults() {
        let defaults = FaultKind::ALL.into_iter().filter(|kind| kind.definition().is_default);
        assert_eq!(
            defaults.map(FaultKind::name).collect::<Vec<_>>(),
            ["kill", "kill-all", "pause", "partition", "delay", "lose-response"]
        );
    }

    #[test]
    fn the_reference_lists_each_fault_under_faults_and_among_the_steps() {
        let reference = include_str!("../../../docs/test/chaos-reference.md");
        let key = reference.lines().find(|line| line.starts_with("| `faults` |")).unwrap();
        let (_, steps) = reference.split_once("| step |").unwrap();
        let (steps, _) = steps.split_once("\n\n").unwrap();
        for name in FaultKind::ALL.map(FaultKind::name) {
            assert!(key.contains(&format!("`\"{name}\"`")), "the key `faults` lacks {name}");
            assert!(steps.contains(&format!("`{name}")), "the table of steps lacks {name}");
        }
    }
}
