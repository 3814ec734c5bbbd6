//! [`FaultLog`]: the faults of a trial, and what its power cuts have done to the nodes' files.

use std::{collections::BTreeSet, time::Duration};

use crate::{Fault, FaultKind, Loss, PowerCut, disk::Reach, fault_kind::Repair};

pub(super) struct FaultLog {
    /// All faults, in the order of their injection. A fault whose nodes are repaired at different times has several
    /// records with the same beginning.
    pub(super) all: Vec<Fault>,
    pub(super) reach: Reach,
    /// Remarks about files that a power cut left unchanged.
    pub(super) notes: BTreeSet<String>,
    /// The random letters that all keys, tasks and messages of the trial contain.
    tag: String,
}

/// The power cut from which a node has not recovered.
pub(super) struct FailedRestart {
    pub(super) cut_at: Duration,
    /// What the node lost, each with the node's index.
    pub(super) losses: Vec<(usize, Loss)>,
    /// True if this was the node's first power cut, and it damaged a file that had never been flushed.
    pub(super) has_lost_first_files: bool,
}

impl FaultLog {
    pub(super) fn new(tag: String) -> Self {
        Self { all: Vec::new(), reach: Reach::default(), notes: BTreeSet::new(), tag }
    }

    pub(super) fn add(&mut self, fault: Fault) -> &mut Fault {
        self.all.push(fault);
        self.all.last_mut().expect("a fault was just added")
    }

    pub(super) fn active(&self) -> impl DoubleEndedIterator<Item = &Fault> {
        self.all.iter().filter(|fault| fault.ended.is_none())
    }

    /// Returns the active fault that makes this node unreachable for its peers, if there is one.
    pub(super) fn outage_of(&self, node: usize) -> Option<&Fault> {
        self.active()
            .rfind(|fault| fault.nodes.contains(&node) && fault.kind.definition().outage.is_some())
    }

    /// The nodes with an active fault that needs this repair.
    pub(super) fn nodes_awaiting(&self, repair: Repair) -> Vec<usize> {
        let faults = self.active().filter(|fault| fault.kind.definition().repair == repair);
        faults.flat_map(|fault| fault.nodes.iter().copied()).collect()
    }

    /// Ends the active faults that `is_chosen` accepts. Returns false if there are none.
    pub(super) fn end(&mut self, now: Duration, is_chosen: impl Fn(&Fault) -> bool) -> bool {
        let mut has_ended_any = false;
        for fault in self.all.iter_mut().filter(|fault| fault.ended.is_none() && is_chosen(fault)) {
            fault.ended = Some(now);
            has_ended_any = true;
        }
        has_ended_any
    }

    /// Ends the faults with this kind of repair for these nodes. A fault that also hit other nodes is split, and stays
    /// active for those.
    pub(super) fn end_for(&mut self, now: Duration, repair: Repair, nodes: &[usize]) {
        for index in (0..self.all.len()).rev() {
            let fault = &mut self.all[index];
            if fault.ended.is_some() || fault.kind.definition().repair != repair {
                continue;
            }
            let (repaired, others): (Vec<usize>, Vec<usize>) =
                fault.nodes.iter().partition(|node| nodes.contains(node));
            if repaired.is_empty() {
                continue;
            }

            let rest = Fault { nodes: others, losses: Vec::new(), ..fault.clone() };
            fault.nodes = repaired;
            fault.ended = Some(now);
            if !rest.nodes.is_empty() {
                self.all.insert(index + 1, rest);
            }
        }
    }

    /// Checks whether a power cut could reach the trial's data.
    pub(super) fn inspect(&mut self, cut: &PowerCut) {
        self.reach.inspect(cut, &self.tag);
    }

    /// Adds what a node has lost to the power cut that was just recorded.
    pub(super) fn add_losses(&mut self, node: usize, cut: PowerCut) {
        let fault = self.all.last_mut().expect("the power cut was just recorded");
        fault.losses.extend(cut.losses.into_iter().map(|loss| (node, loss)));
        self.notes.extend(cut.notes);
    }

    /// Returns the node's last power cut, if it came after `recovered_at`.
    pub(super) fn failed_restart(
        &self,
        node: usize,
        recovered_at: Duration,
    ) -> Option<FailedRestart> {
        let cuts = || self.all.iter().filter(|fault| fault.kind == FaultKind::PowerCut);
        let own_cuts = || cuts().filter(|cut| cut.nodes.contains(&node));
        let cut_at = own_cuts().next_back()?.began;
        if recovered_at > cut_at {
            return None;
        }

        let losses = cuts().filter(|cut| cut.began == cut_at).flat_map(|cut| &cut.losses);
        let losses: Vec<_> = losses.filter(|(owner, _)| *owner == node).cloned().collect();
        let has_lost_first_files =
            own_cuts().count() == 1 && losses.iter().any(|(_, loss)| loss.flushed.is_none());
        Some(FailedRestart { cut_at, losses, has_lost_first_files })
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Fault, FaultKind, FaultLog, Repair};

    #[test]
    fn a_restart_ends_a_kill_only_for_its_own_nodes() {
        let mut log = FaultLog::new(String::new());
        log.add(Fault::example(FaultKind::Kill, &[0], 1));
        log.add(Fault::example(FaultKind::KillAll, &[1, 2], 2));
        log.add(Fault::example(FaultKind::Partition, &[1], 3));
        log.end_for(Duration::from_secs(4), Repair::Restart, &[1]);

        let records: Vec<_> =
            log.all.iter().map(|fault| (&fault.nodes[..], fault.ended.is_some())).collect();
        assert_eq!(records, [(&[0][..], false), (&[1], true), (&[2], false), (&[1], false)]);
    }
}
