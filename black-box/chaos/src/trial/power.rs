//! Injects power cuts. Some follow a stretch: a long series of writes that makes a server rotate its log or write a
//! snapshot.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

use node_tester::language::Language;

use super::{FINAL_RESERVE, Step, Stop, Trial, load::Mix};
use crate::{
    BrokenRule, FaultKind,
    disk::{Disk, Moment},
    node_name, sentences,
    workloads::WorkloadKind,
};

/// How long flushes stall before a power cut: long enough for a few writes, but shorter than most election timeouts.
const STALL_MS: u64 = 300;
/// The minimum length of the first stretch of writes, unless the run has a time limit.
const FIRST_STRETCH_MIN: Duration = Duration::from_secs(8);
/// File activity is ignored for this long at the beginning of a stretch, because it may be part of the node's startup.
const RUN_UP: Duration = Duration::from_millis(200);
/// Limits on the requests per stretch and per trial, which bound memory use and the time to read everything back.
const STRETCH_REQUESTS_MAX: usize = 20_000;
const REQUESTS_MAX: usize = 100_000;
/// How many power cuts target each [`Moment`]. Any remaining time goes to untargeted power cuts.
const CUTS_PER_MOMENT: usize = 2;

/// The time that the scenario spends outside its stretches of writes.
#[derive(Default)]
struct Costs {
    /// The duration of the slowest recovery from a power cut.
    recovery: Duration,
    /// The total duration of all reviews so far. The last review repeats their reads, so it takes about as long.
    reviews: Duration,
}

impl Costs {
    /// Returns the longest stretch that fits before `end`. It gets a third of the usable time, because its writes must
    /// also be read back twice.
    fn longest_stretch(&self, end: Instant) -> Duration {
        end.saturating_duration_since(Instant::now() + 2 * self.recovery + self.reviews) / 3
    }
}

impl Trial<'_> {
    /// Stalls the flushes of these nodes briefly, and then cuts their power. Without the stall, a node that
    /// acknowledges a write just before flushing it would be caught only if the power cut fell in that millisecond.
    pub(crate) fn cut_power(&mut self, nodes: &[usize]) -> Step {
        self.cut_power_at(nodes, None)
    }

    fn cut_power_at(&mut self, nodes: &[usize], moment: Option<Moment>) -> Step {
        nodes.iter().for_each(|node| self.cluster.stall_flushes(*node));
        self.wait(STALL_MS)?;
        self.record(FaultKind::PowerCut, nodes, sentences::power_cut_at(nodes, moment));
        self.cluster.kill(nodes);
        self.recorder.interrupt(nodes);
        nodes.iter().try_for_each(|node| self.require_killed(*node))?;

        for &node in nodes {
            let cut = self.cluster.cut_power(node).map_err(Stop::Undecided)?;
            if !self.config.is_trusted {
                self.reach.inspect(&cut, &self.tag);
            }
            let fault = self.faults.last_mut().expect("the power cut was just recorded");
            fault.losses.extend(cut.losses.into_iter().map(|loss| (node, loss)));
            self.notes.extend(cut.notes);
        }
        Ok(())
    }

    /// Drains the queue to detect lost tasks now, because a damaged queue may stop serving after its next power cut.
    pub(crate) fn look_for_lost_tasks(&mut self) -> Step {
        if self.config.workload == WorkloadKind::Queue && !self.config.is_trusted {
            self.review(true)?;
        }
        Ok(())
    }

    /// Alternates stretches of writes with power cuts of all nodes, until time runs out. The first stretch reveals
    /// which [`Moment`]s the server reaches, and later power cuts target those moments.
    pub(crate) fn cut_power_after_stretches(&mut self) -> Step {
        // Course projects skip the stretches, so that their checks stay short.
        if self.config.is_trusted {
            return Ok(());
        }
        let mut costs = Costs::default();
        self.recover_and_review(&mut costs)?;
        let planned_end = self.planned_end - FINAL_RESERVE;
        let mut first_length = costs.longest_stretch(planned_end);
        if !self.has_time_limit {
            first_length = first_length.max(FIRST_STRETCH_MIN);
        }

        let mut length = first_length;
        let mut aim = None;
        let mut cut_counts: BTreeMap<Moment, usize> = BTreeMap::new();
        while length >= 2 * RUN_UP && self.can_write_more() {
            for moment in self.write_and_cut_power(length, aim)? {
                cut_counts.entry(moment).or_default();
            }
            if let Some(moment) = aim {
                *cut_counts.entry(moment).or_default() += 1;
            }
            self.recover_and_review(&mut costs)?;

            // Target the moment that has had the fewest power cuts.
            let open = cut_counts.iter().filter(|(_, count)| **count < CUTS_PER_MOMENT);
            let rarest = open.min_by_key(|(_, count)| **count);
            aim = rarest.map(|(moment, _)| *moment);
            length = match rarest {
                // If a moment has had no power cut yet, allow time for one even after the planned end.
                Some((_, 0)) => first_length.min(costs.longest_stretch(self.deadline)),
                _ => costs.longest_stretch(planned_end),
            };
        }

        let is_incomplete =
            first_length < 2 * RUN_UP || cut_counts.values().any(|count| *count == 0);
        if is_incomplete && self.can_write_more() {
            self.notes
                .insert("Some power cuts were skipped. Raise --time to include them.".to_owned());
        }
        Ok(())
    }

    fn can_write_more(&self) -> bool {
        !self.reach.is_hopeless()
            && !self.is_history_full()
            && self.recorder.operations.len() < REQUESTS_MAX
    }

    fn recover_and_review(&mut self, costs: &mut Costs) -> Step {
        let restarted = self.faults.last().map_or(Duration::ZERO, |cut| cut.began);
        self.recover()?;
        costs.recovery = costs.recovery.max(self.began.elapsed() - restarted);
        let began = Instant::now();
        let reviewed = self.review(false);
        costs.reviews += began.elapsed();
        // A stale read may really be a lost write. Only a review of all keys shows whether the write is gone for good.
        if matches!(&reviewed, Err(Stop::Violated(found)) if found.rule == BrokenRule::StaleRead) {
            self.review(true)?;
        }
        reviewed
    }

    /// Sends writes until a node reaches the moment `aim` or `length` has passed, and then cuts the power of all nodes.
    /// Returns the moments that the nodes reached.
    fn write_and_cut_power(
        &mut self,
        length: Duration,
        aim: Option<Moment>,
    ) -> Step<BTreeSet<Moment>> {
        (self.on_step)("sending a long series of writes");
        let until = Instant::now() + length;
        let requests_max = self.recorder.operations.len() + STRETCH_REQUESTS_MAX;
        self.load.mix = Mix::Bulk;
        self.wait_until(Instant::now() + RUN_UP, |_| false)?;
        for disk in self.cluster.disks() {
            // Discard the moments that the node reached while starting.
            disk.take_moments();
            if let Some(moment) = aim {
                disk.stall_at(moment);
            }
        }

        let is_hit = |trial: &Self| trial.cluster.disks().any(Disk::is_stalled);
        self.wait_until(until, |trial| {
            is_hit(trial)
                || trial.is_history_full()
                || trial.recorder.operations.len() >= requests_max
        })?;

        let hit = if is_hit(self) { aim } else { None };
        self.cut_power_at(&self.all_but(&[]), hit)?;
        self.load.mix = Mix::Usual;
        let moments = self.cluster.disks().flat_map(Disk::take_moments).collect();
        self.restart(&self.all_but(&[]))?;
        self.read_without_writing()?;
        Ok(moments)
    }

    /// If the cluster has not recovered from this node's last power cut, describes that power cut and the files it
    /// damaged.
    pub(super) fn describe_failed_restart(&self, node: usize) -> Option<String> {
        let cuts = || self.faults.iter().filter(|fault| fault.kind == FaultKind::PowerCut);
        let time = cuts().rfind(|cut| cut.nodes.contains(&node))?.began;
        if self.recovered_at > time {
            return None;
        }
        // A power cut is split into several records if its nodes restart at different times.
        let losses = cuts().filter(|cut| cut.began == time).flat_map(|cut| &cut.losses);
        let losses: Vec<_> = losses.filter(|(owner, _)| *owner == node).cloned().collect();
        let damage = if losses.is_empty() {
            ", which changed none of its files.".to_owned()
        } else {
            format!(":\n  {}", sentences::losses(&losses, Language::English).join("\n  "))
        };
        let name = node_name(node);
        Some(format!(
            "\n{name} was restarting after the power cut at {:.3}{damage}",
            time.as_secs_f64()
        ))
    }
}
