//! Corruption: bits that flip on disk or in memory, files that vanish, and disks that are replaced by empty ones.
//!
//! Every run stays repairable: at any time at most one replica, the victim, has lost data that it once acknowledged.
//! The victim is damaged again only after it has recovered all its data.

use alloc::vec::Vec;

use kernel::{Entry, NodeId};

use crate::{
    log_disk::LogDisk, observer_feed::FaultDuration, simulated_system::SimulatedSystem,
    simulation::Simulation, trace_event::TraceEvent,
};

impl<C: SimulatedSystem> Simulation<C> {
    /// The victim, if it may lose data now.
    fn victim_at_risk(&self) -> Option<NodeId> {
        let victim = self.victim?;
        let computer = self.computers.get(victim)?;
        let leader = self.latest_leader().and_then(|leader| self.process(leader))?;
        let membership = &leader.membership;
        let may_go = membership.voters.len() >= 3 && membership.voters.contains(&victim);
        let is_whole = computer.was_started
            && !computer.is_lost
            && !computer.is_corrupted
            && self.oracle.is_repaired(victim);
        (may_go && is_whole && !membership.is_joint() && self.has_spare()).then_some(victim)
    }

    /// Flips a durable bit of the victim's log, or removes one of its files.
    pub(crate) fn corrupt_log(&mut self) {
        let Some(victim) = self.victim_at_risk() else {
            return;
        };
        let rng = &mut self.rngs.faults;
        let vanishes = rng.ratio(1, 8);
        let crashes = rng.ratio(2, 3);
        if vanishes || crashes {
            self.crash(victim);
            self.plan_start(victim);
        }
        let rng = &mut self.rngs.faults;
        let computer = &mut self.computers[victim];
        let disk = &mut computer.log_disk;
        let Some(damage) = (if vanishes { disk.lose_file(rng) } else { disk.flip_bit(rng) }) else {
            return;
        };
        computer.is_corrupted = true;
        self.counters.corrupted_disks += 1;
        self.trace_fault("bit rot", &[victim], FaultDuration::Momentary, format_args!("{damage}"));
    }

    /// Replaces the victim's disk by an empty one. The replica is lost.
    pub(crate) fn replace_disk(&mut self) {
        let Some(victim) = self.victim_at_risk() else {
            return;
        };
        self.trace_fault("disk wipe", &[victim], FaultDuration::Momentary, format_args!(""));
        self.counters.replaced_disks += 1;
        self.crash(victim);
        let computer = self.computer(victim);
        computer.log_disk = LogDisk::default();
        computer.is_lost = true;
        self.trace(|_| TraceEvent::ReplicaLost { node: victim, text: "its disk is empty".into() });
    }

    /// Passes entries from the node to the applier through memory, where sometimes a bit flips.
    pub(crate) fn flip_memory_bits(&mut self, node: NodeId, entries: Vec<Entry>) -> Vec<Entry> {
        if self.is_healed {
            return entries;
        }
        let Some(one_in) = self.settings.memory_flips_one_in else {
            return entries;
        };
        let rng = &mut self.rngs.threads;
        if !rng.ratio(1, one_in) {
            return entries;
        }
        let mut entries = entries;
        let index = usize::try_from(rng.below(entries.len() as u64)).expect("few entries");
        let bits = entries[index].frame().len() as u64 * 8;
        entries[index] = entries[index].with_flipped_bit(rng.below(bits));
        self.counters.memory_flips += 1;
        let text = format_args!("entry {}", entries[index].id());
        self.trace_fault("bit flips in memory", &[node], FaultDuration::Momentary, text);
        self.running_process(node).has_flipped_bit = true;
        entries
    }
}
