//! [`Backups`]: nodes that are started from old copies of their disks.
//!
//! ```text
//!   disks are copied during the faults ─▶ keys are deleted ─▶ all tombstones are removed ─▶ the copies are restored
//!   ─▶ at first they only reach each other ─▶ those that report it are replaced ─▶ no deleted value has returned
//! ```

use dynamo::Status;
use engine::{DiskCopy, Finding, Settings};
use kernel::{Node, NodeId, Rng};

use super::{SECOND, trial::Trial};

/// One in this many runs with faults restores disks from backups.
const RESTORE_ONE_IN: u64 = 4;

/// How long restored nodes run partitioned from the rest, and then again after healing, before the operator inspects
/// them.
const RESTORED_NS: u64 = 4 * SECOND;

/// The copies of disks in a run.
#[derive(Debug)]
pub(super) struct Backups {
    rng: Rng,
    /// When disks are copied, in nanoseconds.
    copy_ns: Option<u64>,
    copies: Vec<(NodeId, DiskCopy)>,
    /// The nodes whose disks were restored.
    restored: Vec<NodeId>,
}

impl Backups {
    pub(super) fn new(settings: &Settings, has_faults: bool) -> Self {
        let mut rng = Rng::new(settings.seed ^ 0x6261_636b_7570);
        let has_copies = has_faults && rng.ratio(1, RESTORE_ONE_IN);
        let copy_ns = has_copies.then(|| rng.below(settings.chaos_ns));
        Self { rng, copy_ns, copies: Vec::new(), restored: Vec::new() }
    }

    /// True if disks were copied, and are restored at the end.
    pub(super) const fn has_copies(&self) -> bool {
        !self.copies.is_empty()
    }
}

impl Trial {
    /// Copies some disks when the copy is due. Fewer than N disks are copied, so each key keeps an up-to-date replica.
    pub(super) fn copy_disks(&mut self) {
        let now_ns = self.network.now_ns();
        if self.backups.copy_ns.take_if(|at_ns| *at_ns <= now_ns).is_none() {
            return;
        }
        let mut nodes = self.nodes.clone();
        let count = self.backups.rng.between(1, 2).min(u64::from(self.replicas) - 1);
        for _ in 0..count {
            let Some(node) = self.backups.rng.pick(&nodes).copied() else { return };
            nodes.retain(|other| *other != node);
            self.backups.copies.extend(self.network.copy_disk(node).map(|copy| (node, copy)));
        }
    }

    /// Asserts that a node that merely crashed does not report its disk as an old copy.
    pub(super) fn check_no_false_alarm(&self, status: &Status) {
        let node = status.me.node;
        let is_restored = self.backups.restored.contains(&node);
        assert!(!status.is_old_copy || is_restored, "node {node} takes its disk for an old copy");
    }

    /// Restarts nodes from the copies of their disks, and replaces the nodes that report an old copy. True if there
    /// were any copies.
    pub(super) fn restore_disks(&mut self) -> Result<bool, Finding> {
        for (node, copy) in std::mem::take(&mut self.backups.copies) {
            if self.nodes.contains(&node) {
                self.stop(node);
                self.report_fault("old copy of a disk", vec![node], String::new());
                self.network.restore_disk(node, copy);
                self.backups.restored.push(node);
            }
        }
        let restored = self.backups.restored.clone();
        if restored.is_empty() {
            return Ok(false);
        }
        let mut others = self.nodes.clone();
        others.retain(|node| !restored.contains(node));
        self.partition(&restored, &others);
        for _ in 0..2 {
            restored.iter().for_each(|node| self.stop(*node));
            self.start_all();
            self.run_without_clients(RESTORED_NS / 2)?;
        }
        self.heal_links();
        self.run_without_clients(RESTORED_NS)?;
        for node in restored {
            self.replace_if_old_copy(node, &others)?;
        }
        Ok(true)
    }

    fn replace_if_old_copy(&mut self, node: NodeId, others: &[NodeId]) -> Result<(), Finding> {
        let status = |trial: &Self, node: NodeId| trial.node(node).map(Node::status);
        if !status(self, node).is_some_and(|status| status.is_old_copy) {
            return Ok(());
        }
        let mut members = others
            .iter()
            .filter_map(|other| status(self, *other))
            .flat_map(|status| status.members);
        if !members.any(|member| member.node == node && member.is_old_copy) {
            let text = format!("no other node has noticed that node {node} runs on an old copy");
            return Err(Finding::liveness(text));
        }
        self.lose(node);
        self.network.remove(node);
        // The replicas were already equal, so losing this disk does not excuse any missing change.
        self.operator.lost.remove(&node);
        Ok(())
    }
}
