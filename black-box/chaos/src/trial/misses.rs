//! Detects faults that had no effect. A scenario with such a fault cannot pass, because it did not test what it was
//! meant to test.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use super::{Obstacle, Step, Stop, Trial, service::Health};
use crate::{
    Consistency, Effect, FaultKind, LeaderFault, Operation, Outcome, Scenario,
    config::{Protocol, Proxy, node_name},
    workloads::WorkloadKind,
};

/// How long to wait for traffic between nodes, which may only poll each other occasionally.
const SILENCE_MAX: Duration = Duration::from_secs(30);
const ADAPTER_ADVICE: &str = " An adapter must send each request only to its own node.";

impl Trial<'_> {
    /// Ends the trial as undecided unless there is evidence that its faults took effect.
    pub(super) fn require_effects(&mut self) -> Step {
        for (index, fault) in self.leader_faults.iter().enumerate() {
            if fault.kind == FaultKind::Partition
                && let Some(reason) = self.find_bypass(fault)
            {
                self.leader_faults[index].effect = Effect::Bypassed;
                return Err(Stop::Undecided(reason));
            }
        }

        let miss = self
            .find_missed_pause()
            .or_else(|| self.find_uncut_traffic())
            .or_else(|| self.find_ineffective_faults())
            .or_else(|| self.reach.doubt())
            .or_else(|| self.find_idle_follower())
            .or_else(|| self.find_unread_copy())
            .or_else(|| self.find_missing_takeover());
        match miss {
            Some(reason) => Err(Stop::Undecided(reason)),
            None => Ok(()),
        }
    }

    pub(super) fn has_traffic(&self) -> bool {
        (0..self.config.node_count()).any(|node| self.cluster.network.passed_bytes(node) > 0)
    }

    /// Waits for the first message between nodes, if the scenario will cut their links.
    pub(super) fn wait_for_traffic(&mut self) -> Step {
        let needs_traffic = matches!(self.scenario, Scenario::LeaderCutOff | Scenario::Random)
            && self.config.node_count() > 1
            && self.obstacle(FaultKind::Partition) == Some(Obstacle::NoTraffic);
        if needs_traffic && !self.config.is_trusted {
            (self.on_step)("waiting for traffic between the nodes");
            self.wait_until(Instant::now() + SILENCE_MAX, Self::has_traffic)?;
        }
        Ok(())
    }

    /// Keeps the current partition in place until it has blocked a message.
    pub(crate) fn wait_for_stopped_message(&mut self) -> Step {
        if !self.config.is_trusted && !self.is_cut_bypassed() {
            let has_stopped = |trial: &Self| trial.impact_of(FaultKind::Partition) > 0;
            self.wait_until(Instant::now() + SILENCE_MAX, has_stopped)?;
        }
        Ok(())
    }

    /// True if data is getting past the current partition, so waiting longer is pointless.
    pub(super) fn is_cut_bypassed(&self) -> bool {
        let Some(cut) =
            self.leader_faults.last().filter(|fault| fault.kind == FaultKind::Partition)
        else {
            return false;
        };
        self.cluster.bypass().is_some()
            || (!self.is_adapter()
                && self.find_crossing_of(cut, |write| write.node == cut.node).is_some())
    }

    pub(super) fn is_redirected(&self) -> bool {
        self.config.cluster.layout() == Proxy::Redirected
    }

    /// Returns advice for the user when partitions do not affect the traffic between the nodes.
    pub(super) fn advice_on_links(&self) -> String {
        let advice = match self.config.cluster.layout() {
            Proxy::Redirected => {
                "The nodes must talk to each other directly, and not through Unix sockets, shared files or another \
                 program. If they connect through io_uring or from a sandbox, add intercept = false."
            }
            Proxy::PerLink => {
                "The nodes must reach each other only at the addresses that they are given. If the nodes share \
                 addresses with each other, use proxy = \"node\", and make each node advertise its {address}."
            }
            Proxy::PerNode => {
                "The nodes must reach each other only at the addresses that they are given. Make each node \
                 advertise its {address}, and list further ports under `ports`."
            }
        };
        format!(
            "{advice} To test the other faults, leave \"partition\" and \"delay\" out of `faults`."
        )
    }

    fn find_uncut_traffic(&self) -> Option<String> {
        if !self.faults.iter().any(|fault| fault.kind == FaultKind::Partition) {
            return None;
        }
        self.describe_bypass()
    }

    pub(super) fn describe_bypass(&self) -> Option<String> {
        let bypass = self.cluster.bypass()?;
        Some(format!(
            "The links cannot be cut completely: {bypass}. Leave \"partition\" out of `faults`, or see \
             `archipel docs chaos-network`."
        ))
    }

    /// Returns a reason for an undecided verdict if partitions blocked nothing, or if no fault had any effect. Other
    /// ineffective faults only add a note, because some faults cannot affect some servers: a one-way stream has no
    /// responses to lose.
    fn find_ineffective_faults(&mut self) -> Option<String> {
        if self.config.is_trusted {
            return None;
        }
        let has_any_effect = self.faults.iter().any(|fault| fault.has_effect);
        for kind in FaultKind::ALL {
            let effects =
                self.faults.iter().filter(|fault| fault.kind == kind).map(|fault| fault.has_effect);

            // Skip a kind that was never injected, or that took effect at least once.
            if effects.max() != Some(false) {
                continue;
            }
            let text = format!(
                "The fault `{}` did not affect any message, so it tested nothing.",
                kind.name()
            );
            if kind == FaultKind::Partition {
                return Some(format!("{text} {}", self.advice_on_links()));
            }
            if !has_any_effect {
                return Some(text);
            }
            self.notes.insert(text);
        }
        None
    }

    fn is_adapter(&self) -> bool {
        self.config.client.protocol == Protocol::Adapter
    }

    /// If data got past a partition, returns an explanation with the requests that prove it.
    fn find_bypass(&self, cut: &LeaderFault) -> Option<String> {
        let crossing = self.find_crossing(cut)?;
        let is_bypassed = match cut.effect {
            // An adapter may find the new leader on its own, which only looks as if data crossed the partition.
            Effect::Takeover { .. } => !self.is_adapter(),
            // Without interception, a follower may forward requests to the leader's client port, which no partition
            // blocks. So this is a bypass only if no partition has led to a takeover.
            Effect::Unaffected => !self.has_takeover_after_cut(),
            Effect::NoTakeover | Effect::Bypassed | Effect::Interrupted => true,
        };
        if !is_bypassed {
            return None;
        }

        let mut text = format!(
            "The partition did not isolate {}, so it tested nothing. These requests were on different sides of it:",
            node_name(cut.node)
        );
        for operation in crossing {
            let time = operation.began.as_secs_f64();
            let node = node_name(operation.node);
            text += &format!("\n  {time:7.3}    at {node}, {}", operation.describe());
        }
        text += "\n";
        text += &self.describe_bypass().unwrap_or_else(|| self.advice_on_links());
        if self.is_adapter() {
            text += ADAPTER_ADVICE;
        }
        Some(text)
    }

    fn has_takeover_after_cut(&self) -> bool {
        let is_takeover = |fault: &LeaderFault| matches!(fault.effect, Effect::Takeover { .. });
        self.leader_faults
            .iter()
            .any(|fault| fault.kind == FaultKind::Partition && is_takeover(fault))
    }

    /// Returns the operations that ran entirely between `began` and `ended`.
    fn between(
        &self,
        began: Duration,
        ended: Option<Duration>,
    ) -> impl Iterator<Item = &Operation> {
        let operations = &self.recorder.operations;
        let ended = ended.unwrap_or(Duration::MAX);
        let later =
            operations[operations.partition_point(|operation| operation.began <= began)..].iter();
        later
            .take_while(move |operation| operation.began < ended)
            .filter(move |operation| operation.ended.is_some_and(|end| end < ended))
    }

    /// Finds a write that was acknowledged on one side of a partition, and a read that returned it on the other side.
    fn find_crossing(&self, cut: &LeaderFault) -> Option<[&Operation; 2]> {
        self.find_crossing_of(cut, |write| match cut.effect {
            // After a takeover, the old leader may forward requests to its successor's client port, so only the writes
            // that it acknowledged before the takeover count.
            Effect::Takeover { after, .. } => {
                write.node == cut.node && write.ended < Some(cut.began + after)
            }
            _ => true,
        })
    }

    fn find_crossing_of(
        &self,
        cut: &LeaderFault,
        is_chosen: impl Fn(&Operation) -> bool,
    ) -> Option<[&Operation; 2]> {
        let writes = self
            .between(cut.began, cut.ended)
            .filter(|write| write.is_acknowledged_write() && is_chosen(write));
        let writes: BTreeMap<&str, &Operation> =
            writes.filter_map(|write| Some((write.stored()?, write))).collect();
        self.between(cut.began, cut.ended).find_map(|read| {
            let mut sources = read.observed().filter_map(|value| writes.get(value));
            sources
                .find(|write| (write.node == cut.node) != (read.node == cut.node))
                .map(|write| [*write, read])
        })
    }

    fn find_missed_pause(&self) -> Option<String> {
        // A signal takes a moment to stop all threads.
        let grace = Duration::from_millis(100);
        // Reads of a chat room prove nothing, because they may return messages that were pushed before the pause.
        let needs_node = |operation: &&Operation| {
            self.config.workload != WorkloadKind::Room || operation.is_write()
        };
        self.faults.iter().filter(|fault| fault.kind == FaultKind::Pause).find_map(|pause| {
            let mut during = self.between(pause.began + grace, pause.ended).filter(needs_node);
            let served = during
                .find(|operation| pause.nodes.contains(&operation.node) && operation.result().is_some())?;
            Some(format!(
                "{} served a request while it was paused ({}), so the pause tested nothing. The server must run in \
                 the process that `command` starts, or in a descendant of that process.{}",
                node_name(served.node),
                served.describe(),
                if self.is_adapter() { ADAPTER_ADVICE } else { "" }
            ))
        })
    }

    /// Reports a missing failover if the cluster failed over in an earlier scenario, and is therefore known to support
    /// failover.
    fn find_missing_takeover(&self) -> Option<String> {
        let is_expected = self.pace.has_takeover()
            && self.config.failover.is_some()
            && self.scenario != Scenario::Random;
        let fault = self.leader_faults.last()?;
        if !is_expected || fault.effect != Effect::NoTakeover {
            return None;
        }
        Some(format!(
            "No node took over from {}, although failover worked in an earlier scenario. If failover needs more \
             time, raise `failover`. If the nodes only detect a failure when a connection closes, leave \
             \"partition\" out of `faults`.",
            node_name(fault.node)
        ))
    }

    /// Under eventual consistency, reports a node that never served a read. The replicas would seem to agree even if
    /// that node's replica were broken.
    fn find_unread_copy(&self) -> Option<String> {
        if self.config.model != Consistency::Eventual || self.config.is_trusted {
            return None;
        }
        for node in 0..self.config.node_count() {
            let mut reads = self
                .recorder
                .operations
                .iter()
                .filter(|read| read.asked == node && read.kind() == "read");
            let Some(last) = reads.clone().next_back() else { continue };
            if last.outcome == Outcome::Unknown && reads.all(|read| read.result().is_none()) {
                return Some(format!(
                    "{} has served no read, so there is no evidence that its replica converges. If this response is a \
                     refusal, list it under `not-done`:\n  {}",
                    node_name(node),
                    last.response
                ));
            }
        }
        None
    }

    /// Reports a follower whose requests all failed, if no failover has shown that the followers work.
    fn find_idle_follower(&self) -> Option<String> {
        let has_waited = self.leader_faults.iter().any(|fault| fault.effect == Effect::NoTakeover);
        if !has_waited || self.pace.has_takeover() || self.config.is_trusted {
            return None;
        }
        let operations = &self.recorder.operations;
        let has_served = |node| {
            operations
                .iter()
                .any(|operation| operation.node == node && operation.result().is_some())
        };
        let node = self
            .all_but(&[])
            .into_iter()
            .find(|node| !has_served(*node) && self.health(*node, 0) == Health::Fails)?;
        let last = operations
            .iter()
            .rfind(|operation| operation.asked == node && operation.is_answered)?;
        Some(format!(
            "{} has served no request and has not taken over, so there is no evidence that it works. If this \
             response is a refusal, list it under `not-done`:\n  {}",
            node_name(node),
            last.response
        ))
    }
}
