//! Injects faults into a trial's cluster and repairs them. Every injection and repair is recorded.

use std::time::Duration;

use fault_proxy::Impact;
use node_tester::language::Translated;

use super::{Step, Stop, Trial};
use crate::{
    Fault,
    FaultKind::{self, Delay, Kill, KillAll, LoseResponse, Partition, Pause, PowerCut},
    config::node_name,
    sentences,
};

/// The fault `lose-response` drops one in this many responses between nodes.
const LOSS_INTERVAL: u64 = 5;

impl Trial<'_> {
    pub(crate) fn all_but(&self, excluded: &[usize]) -> Vec<usize> {
        (0..self.config.node_count()).filter(|node| !excluded.contains(node)).collect()
    }

    /// Picks a random minority of the largest possible size, avoiding `excluded`. Picks at least one node if any is
    /// available.
    pub(crate) fn minority_without(&mut self, excluded: &[usize]) -> Vec<usize> {
        let mut nodes = self.all_but(excluded);
        while nodes.len() > ((self.config.node_count() - 1) / 2).max(1) {
            nodes.swap_remove(self.rng.below(nodes.len() as u64) as usize);
        }
        nodes
    }

    pub(super) fn record(&mut self, kind: FaultKind, nodes: &[usize], text: Translated) {
        (self.on_step)(&text.english);
        self.faults.push(Fault {
            kind,
            nodes: nodes.to_vec(),
            text,
            began: self.began.elapsed(),
            ended: None,
            // Kills always count as effective, because `require_killed` ends the trial if a node survives.
            has_effect: matches!(kind, Kill | KillAll | PowerCut),
            earlier_impact: self.impact_of(kind),
            losses: Vec::new(),
        });
    }

    /// Counts how often faults of this kind have blocked, delayed or dropped traffic so far.
    pub(super) fn impact_of(&self, kind: FaultKind) -> u64 {
        let network = &self.cluster.network;
        match kind {
            Partition => network.impact_count(Impact::Stopped),
            Delay => network.impact_count(Impact::Delayed),
            LoseResponse => network.impact_count(Impact::Lost) + self.recorder.lost_count(),
            Kill | KillAll | Pause | PowerCut => 0,
        }
    }

    /// Looks for evidence that the active faults have taken effect.
    pub(super) fn note_effects(&mut self) {
        for index in 0..self.faults.len() {
            let fault = &self.faults[index];
            if fault.ended.is_some() {
                continue;
            }

            // The proxies cannot see a pause, so a pause counts as effective once the paused node has failed to serve a
            // request.
            let has_effect = if fault.kind == Pause {
                let newest_first = self.recorder.operations.iter().rev();
                let mut during = newest_first.take_while(|request| request.began > fault.began);
                during.any(|request| {
                    fault.nodes.contains(&request.node) && request.result().is_none()
                })
            } else {
                self.impact_of(fault.kind) > fault.earlier_impact
            };
            self.faults[index].has_effect |= has_effect;
        }
    }

    /// Marks the active faults that match `is_chosen` as ended, and returns their nodes.
    fn end(&mut self, is_chosen: impl Fn(&Fault) -> bool) -> Vec<usize> {
        self.note_effects();
        let now = self.began.elapsed();
        let mut nodes = Vec::new();
        for fault in
            self.faults.iter_mut().filter(|fault| fault.ended.is_none() && is_chosen(fault))
        {
            fault.ended = Some(now);
            nodes.extend(&fault.nodes);
            for aimed in &mut self.leader_faults {
                if aimed.began == fault.began && fault.nodes.contains(&aimed.node) {
                    aimed.ended = Some(now);
                }
            }
        }
        nodes
    }

    pub(crate) fn kill(&mut self, nodes: &[usize]) {
        let kind = if nodes.len() == 1 { Kill } else { KillAll };
        self.record(kind, nodes, sentences::killed(nodes));
        self.cluster.kill(nodes);
        self.recorder.interrupt(nodes);
    }

    pub(super) fn require_killed(&self, node: usize) -> Step {
        if self.is_warm && !self.config.is_trusted && self.cluster.has_survivor(node) {
            return Err(Stop::Undecided(format!(
                "{} was killed, but its port still accepts connections, so the kill tested nothing. The server \
                 must run in the process that `command` starts, or in a descendant of that process.",
                node_name(node)
            )));
        }
        Ok(())
    }

    /// Starts each of these nodes that is down.
    pub(crate) fn restart(&mut self, nodes: &[usize]) -> Step {
        let is_started = |node: &usize| nodes.contains(node);
        let is_kill = |fault: &Fault| {
            matches!(fault.kind, Kill | KillAll | PowerCut) && fault.ended.is_none()
        };
        // If only some nodes of a kill are restarted, split its record so that the fault stays active for the others.
        if let Some(at) = self
            .faults
            .iter()
            .position(|fault| is_kill(fault) && !fault.nodes.iter().all(is_started))
        {
            let (started, down): (Vec<usize>, Vec<usize>) =
                self.faults[at].nodes.iter().partition(|node| is_started(node));
            let fault = Fault { nodes: down, losses: Vec::new(), ..self.faults[at].clone() };
            self.faults[at].nodes = started;
            self.faults.insert(at + 1, fault);
        }
        self.end(|fault| is_kill(fault) && fault.nodes.iter().all(is_started));

        for &node in nodes {
            if self.cluster.is_up(node) {
                continue;
            }
            self.require_killed(node)?;
            self.cluster.start(node).map_err(Stop::Misconfigured)?;
        }
        Ok(())
    }

    pub(crate) fn pause(&mut self, node: usize) {
        self.record(Pause, &[node], sentences::paused(&[node]));
        self.cluster.set_paused(node, true);
    }

    pub(crate) fn resume(&mut self) {
        for node in self.end(|fault| fault.kind == Pause) {
            self.cluster.set_paused(node, false);
        }
    }

    /// Partitions these nodes from the others, replacing any earlier partition.
    pub(crate) fn cut_off(&mut self, nodes: &[usize]) {
        let is_replacement = !self.end(|fault| fault.kind == Partition).is_empty();
        let text = sentences::cut_off(nodes, &self.all_but(nodes), is_replacement);
        self.record(Partition, nodes, text);
        self.cluster.network.partition(nodes);
    }

    pub(crate) fn cut_link(&mut self, one: usize, other: usize) {
        self.record(Partition, &[one, other], sentences::link_cut(one, other));
        self.cluster.network.cut(one, other);
        self.cluster.network.cut(other, one);
    }

    pub(crate) fn slow_down(&mut self, node: usize) {
        let ms = self.rng.between(40, 100);
        self.record(Delay, &[node], sentences::slowed_down(node, ms.into()));
        self.cluster.network.slow_down(node, Duration::from_millis(ms));
    }

    pub(crate) fn lose_responses(&mut self) {
        self.record(LoseResponse, &self.all_but(&[]), sentences::responses_lost());
        self.cluster.network.lose_responses(LOSS_INTERVAL);
    }

    pub(crate) fn heal(&mut self) {
        self.end(|fault| matches!(fault.kind, Partition | Delay | LoseResponse));
        self.cluster.network.heal();
    }
}
