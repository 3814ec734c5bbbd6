//! What a scenario has tested: the effects of its faults, and what each node did with its requests.

use std::{collections::BTreeMap, time::Duration};

use node_tester::language::Language;

use crate::{
    FaultKind, Outcome, Scenario, ScenarioReport, config::node_name, sentences::list_nodes,
};

/// How the cluster reacted to a fault on the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Other nodes accepted writes in the leader's place.
    Takeover {
        /// The new leader. `None` if every node accepts writes and there is no way to ask which node leads.
        successor: Option<usize>,
        /// The time from the fault to the first write that another node accepted.
        after: Duration,
    },
    /// The other nodes served without interruption, so the target was not the leader, or the cluster is leaderless.
    Unaffected,
    /// No node took over while the fault lasted.
    NoTakeover,
    /// The partition should have isolated the node, but data got through.
    Bypassed,
    /// The scenario ended before the effect could be observed.
    Interrupted,
}

/// A fault injected into the presumed leader.
#[derive(Clone, Debug)]
pub struct LeaderFault {
    /// The kind of fault.
    pub kind: FaultKind,
    /// The index of the presumed leader.
    pub node: usize,
    /// True if the leader was guessed: the node neither reported itself as the leader nor was the only node to accept
    /// writes.
    pub is_guess: bool,
    /// When the fault began, relative to the start of the scenario.
    pub began: Duration,
    /// When the fault was repaired.
    pub ended: Option<Duration>,
    /// How the cluster reacted.
    pub effect: Effect,
}

impl LeaderFault {
    pub(crate) const fn has_takeover(&self) -> bool {
        matches!(self.effect, Effect::Takeover { .. })
    }
}

/// The number of requests at one node, by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeOutcomes {
    /// Requests that the node served.
    pub done: usize,
    /// Requests that the node refused, or that never reached it.
    pub not_done: usize,
    /// Requests with an unknown outcome.
    pub unknown: usize,
    /// Requests that the node redirected. They are also counted at the target of the redirect.
    pub redirected: usize,
}

fn seconds(time: Duration) -> String {
    format!("{:.*} s", usize::from(time.as_secs() < 10), time.as_secs_f64())
}

fn names(nodes: &[usize]) -> String {
    list_nodes(nodes, Language::English)
}

impl ScenarioReport {
    /// The outcomes at the node with this index.
    #[must_use]
    pub fn outcomes_at(&self, node: usize) -> NodeOutcomes {
        let mut counts = NodeOutcomes::default();
        for operation in &self.operations {
            match operation.outcome {
                _ if operation.node != node => {
                    counts.redirected += usize::from(operation.asked == node);
                }
                Outcome::Done(_) => counts.done += 1,
                Outcome::NotDone => counts.not_done += 1,
                Outcome::Unknown => counts.unknown += 1,
            }
        }
        counts
    }

    /// Summarizes in one line what was tested, such as "n2 led, and was cut off for 14 s; n3 took over after 11 s".
    #[must_use]
    pub fn tested(&self) -> Option<String> {
        match &self.scenario {
            _ if self.operations.is_empty() => None,
            Scenario::NoFault => Some(self.describe_nodes()),
            _ if self.faults.is_empty() => None,
            Scenario::Random => Some(self.describe_random_faults()),
            Scenario::Scripted(_) if self.faults.len() > 1 || self.leader_faults.is_empty() => {
                Some(self.describe_random_faults())
            }
            Scenario::PowerCut | Scenario::PowerCutLater => Some(self.describe_power_cuts()),
            _ => self.describe_leader_faults().or_else(|| self.describe_restart()),
        }
    }

    fn duration_of(&self, fault: &LeaderFault) -> Duration {
        fault.ended.unwrap_or(self.time).saturating_sub(fault.began)
    }

    fn describe_fault(&self, fault: &LeaderFault) -> String {
        let state = fault.kind.definition().outage.expect("only an outage is aimed at the leader");
        format!("was {state} for {}", seconds(self.duration_of(fault)))
    }

    fn list_faults(&self, faults: &[LeaderFault]) -> String {
        let describe = |fault: &LeaderFault| {
            format!("{} {}", node_name(fault.node), self.describe_fault(fault))
        };
        faults.iter().map(describe).collect::<Vec<_>>().join(", then ")
    }

    fn describe_nodes(&self) -> String {
        let describe = |node| {
            let NodeOutcomes { done, not_done, unknown, redirected } = self.outcomes_at(node);
            // For a node that served nothing, report whether it mostly refused, redirected or failed its requests.
            let (count, verb) = if done > 0 {
                (done, "served")
            } else {
                (not_done, "refused").max((redirected, "redirected")).max((unknown, "failed"))
            };
            let unit = if node == 0 { " requests" } else { "" };
            format!("{} {verb} {count}{unit}", node_name(node))
        };
        (0..self.nodes.len()).map(describe).collect::<Vec<_>>().join(", ")
    }

    fn describe_leader_faults(&self) -> Option<String> {
        let (last, earlier) = self.leader_faults.split_last()?;
        let name = node_name(last.node);
        let fault = self.describe_fault(last);
        let led = if last.is_guess { "seemed to lead" } else { "led" };
        let mut summary = match last.effect {
            Effect::Bypassed => {
                format!("the links of {name} were cut, but its traffic bypassed the partition")
            }
            Effect::Takeover { successor, after } => {
                let others: Vec<usize> =
                    (0..self.nodes.len()).filter(|node| *node != last.node).collect();
                let successor = match successor {
                    Some(node) => format!("{} took over", node_name(node)),
                    None => format!("{} served again", names(&others)),
                };
                format!("{name} {led}, and {fault}; {successor} after {}", seconds(after))
            }
            Effect::Unaffected => {
                let all = self.list_faults(&self.leader_faults);
                return Some(format!(
                    "{all}; the other nodes kept serving, so no leader was found"
                ));
            }
            Effect::NoTakeover if self.expects_failover => {
                format!("{name} {led}, and {fault}; no node took over")
            }
            Effect::NoTakeover => {
                format!(
                    "{name} {led}, and {fault}; no takeover was expected, because failover = false"
                )
            }
            Effect::Interrupted => format!("{name} {fault}; no node had taken over yet"),
        };
        if !earlier.is_empty() {
            summary += &format!("; earlier, {}", self.list_faults(earlier));
        }
        Some(summary)
    }

    fn describe_restart(&self) -> Option<String> {
        let kill = self.faults.last()?;
        let served_later = self
            .operations
            .iter()
            .filter(|operation| operation.began > kill.began && operation.result().is_some());
        let service = match served_later.filter_map(|operation| operation.ended).min() {
            Some(time) => {
                format!("requests were served again after {}", seconds(time - kill.began))
            }
            None => "no request was served afterwards".to_owned(),
        };
        let were = if kill.nodes.len() == 1 { "was" } else { "were" };
        Some(format!("{} {were} killed; {service}", names(&kill.nodes)))
    }

    fn describe_power_cuts(&self) -> String {
        let count = self.faults.len();
        let bytes: u64 =
            self.faults.iter().flat_map(|fault| &fault.losses).map(|(_, loss)| loss.bytes).sum();

        // Count the acknowledged writes between consecutive power cuts.
        let mut stretches = vec![0_usize; count + 1];
        for write in self.operations.iter().filter(|operation| operation.is_acknowledged_write()) {
            stretches[self.faults.partition_point(|cut| cut.began < write.began)] += 1;
        }
        let writes = stretches[..count].iter().max().unwrap_or(&0);
        format!(
            "power cuts: {count}, after up to {writes} writes in a row; unflushed bytes that were dropped: {bytes}"
        )
    }

    /// Counts the faults that had an effect, as in "3 kill, 1 kill of 2 nodes, 1 kill-all".
    fn count_faults(&self) -> String {
        let mut parts = Vec::new();
        for kind in FaultKind::ALL {
            // One fault may be split into several records that share their start time.
            let mut sizes: BTreeMap<Duration, usize> = BTreeMap::new();
            for fault in self.faults.iter().filter(|fault| fault.kind == kind && fault.has_effect) {
                *sizes.entry(fault.began).or_default() += fault.nodes.len();
            }
            let mut counts: BTreeMap<String, usize> = BTreeMap::new();
            for size in sizes.into_values() {
                let name = if kind == FaultKind::KillAll && size < self.nodes.len() {
                    format!("kill of {size} nodes")
                } else {
                    kind.name().to_owned()
                };
                *counts.entry(name).or_default() += 1;
            }
            parts.extend(counts.iter().map(|(name, count)| format!("{count} {name}")));
        }
        parts.join(", ")
    }

    fn describe_random_faults(&self) -> String {
        let faults = self.count_faults();
        let faults = if faults.is_empty() { "none with an effect" } else { &faults };
        let time = |fault: &LeaderFault| {
            if let Effect::Takeover { after, .. } = fault.effect { Some(after) } else { None }
        };
        let times: Vec<Duration> = self.leader_faults.iter().filter_map(time).collect();
        match (times.len(), times.iter().max()) {
            _ if self.leader_faults.is_empty() => format!("faults: {faults}"),
            (1, Some(time)) => format!("faults: {faults}; 1 takeover, after {}", seconds(*time)),
            (count, Some(time)) => {
                format!("faults: {faults}; {count} takeovers, each within {}", seconds(*time))
            }
            (_, None) => format!("faults: {faults}; no takeover"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::{Duration, Effect, FaultKind, LeaderFault, Scenario, ScenarioReport};
    use crate::Fault;

    #[test]
    fn the_summary_counts_a_kill_as_kill_all_only_if_it_hit_all_nodes() {
        let kill = |nodes: &[usize], began_s| Fault::example(FaultKind::KillAll, nodes, began_s);
        let mut report = ScenarioReport::not_run(Scenario::Random, "", 3, PathBuf::new());
        report.faults = vec![kill(&[0], 1), kill(&[1], 1), kill(&[0, 1], 2), kill(&[2], 2)];
        assert_eq!(report.count_faults(), "1 kill of 2 nodes, 1 kill-all");
    }

    #[test]
    fn the_summary_names_every_targeted_node_with_the_duration_of_its_fault() {
        let kill = |node, began_s, ended_s| LeaderFault {
            kind: FaultKind::Kill,
            node,
            is_guess: false,
            began: Duration::from_secs(began_s),
            ended: Some(Duration::from_secs(ended_s)),
            effect: Effect::Unaffected,
        };
        let mut report = ScenarioReport::not_run(Scenario::Failover, "", 2, PathBuf::new());
        report.leader_faults = vec![kill(0, 1, 2), kill(1, 3, 9)];
        assert_eq!(
            report.describe_leader_faults().unwrap(),
            "n1 was down for 1.0 s, then n2 was down for 6.0 s; the other nodes kept serving, so no leader was found"
        );

        report.leader_faults[1].effect =
            Effect::Takeover { successor: Some(0), after: Duration::from_secs(5) };
        assert_eq!(
            report.describe_leader_faults().unwrap(),
            "n2 led, and was down for 6.0 s; n1 took over after 5.0 s; earlier, n1 was down for 1.0 s"
        );
    }
}
