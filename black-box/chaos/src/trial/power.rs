//! The later part of the scenario `power-cut`, whose power cuts follow a stretch: a long series of writes that makes a
//! server rotate its log or write a snapshot.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

use super::{FINAL_RESERVE, Step, Stop, Testbed, Trial, faults, load::Mix, review::review};
use crate::{
    BrokenRule,
    disk::{Disk, Moment},
    workloads::WorkloadKind,
};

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

/// Drains the queue to detect lost tasks now, because a damaged queue may stop serving after its next power cut.
pub(crate) fn look_for_lost_tasks(trial: &mut Trial<'_>) -> Step {
    if trial.bed.config.workload == WorkloadKind::Queue && !trial.bed.config.is_trusted {
        review(&mut trial.bed, true)?;
    }
    Ok(())
}

/// Alternates stretches of writes with power cuts of all nodes, until time runs out. The first stretch reveals
/// which [`Moment`]s the server reaches, and later power cuts target those moments.
pub(crate) fn cut_power_after_stretches(trial: &mut Trial<'_>) -> Step {
    // Course projects skip the stretches, so that their checks stay short.
    if trial.bed.config.is_trusted {
        return Ok(());
    }
    let mut costs = Costs::default();
    recover_and_review(trial, &mut costs)?;
    let planned_end = trial.bed.schedule.planned_end - FINAL_RESERVE;
    let mut first_length = costs.longest_stretch(planned_end);
    if trial.bed.schedule.deadline.is_none() {
        first_length = first_length.max(FIRST_STRETCH_MIN);
    }

    let mut length = first_length;
    let mut aim = None;
    let mut cut_counts: BTreeMap<Moment, usize> = BTreeMap::new();
    while length >= 2 * RUN_UP && can_write_more(&trial.bed) {
        for moment in write_and_cut_power(trial, length, aim)? {
            cut_counts.entry(moment).or_default();
        }
        if let Some(moment) = aim {
            *cut_counts.entry(moment).or_default() += 1;
        }
        recover_and_review(trial, &mut costs)?;

        // Target the moment that has had the fewest power cuts.
        let open = cut_counts.iter().filter(|(_, count)| **count < CUTS_PER_MOMENT);
        let rarest = open.min_by_key(|(_, count)| **count);
        aim = rarest.map(|(moment, _)| *moment);
        length = match rarest {
            // If a moment has had no power cut yet, allow time for one even after the planned end.
            Some((_, 0)) => first_length.min(costs.longest_stretch(trial.bed.deadline())),
            _ => costs.longest_stretch(planned_end),
        };
    }

    let is_incomplete = first_length < 2 * RUN_UP || cut_counts.values().any(|count| *count == 0);
    if is_incomplete && can_write_more(&trial.bed) {
        trial
            .notes
            .insert("Some power cuts were skipped. Raise --time to include them.".to_owned());
    }
    Ok(())
}

fn can_write_more(bed: &Testbed<'_>) -> bool {
    !bed.faults.reach.is_hopeless()
        && !bed.is_history_full()
        && bed.recorder.operations.len() < REQUESTS_MAX
}

fn recover_and_review(trial: &mut Trial<'_>, costs: &mut Costs) -> Step {
    let restarted = trial.bed.faults.all.last().map_or(Duration::ZERO, |cut| cut.began);
    trial.recover()?;
    costs.recovery = costs.recovery.max(trial.bed.began.elapsed() - restarted);
    let began = Instant::now();
    let reviewed = review(&mut trial.bed, false);
    costs.reviews += began.elapsed();
    // A stale read may really be a lost write. Only a review of all keys shows whether the write is gone for good.
    if matches!(&reviewed, Err(Stop::Violated(found)) if found.rule == BrokenRule::StaleRead) {
        review(&mut trial.bed, true)?;
    }
    reviewed
}

/// Sends writes until a node reaches the moment `aim` or `length` has passed, and then cuts the power of all nodes.
/// Returns the moments that the nodes reached.
fn write_and_cut_power(
    trial: &mut Trial<'_>,
    length: Duration,
    aim: Option<Moment>,
) -> Step<BTreeSet<Moment>> {
    trial.bed.announce("sending a long series of writes");
    let until = Instant::now() + length;
    let requests_max = trial.bed.recorder.operations.len() + STRETCH_REQUESTS_MAX;
    trial.bed.load.mix = Mix::Bulk;
    trial.bed.wait_until(Instant::now() + RUN_UP, |_| false)?;
    for disk in trial.bed.cluster.disks() {
        // Discard the moments that the node reached while starting.
        disk.take_moments();
        if let Some(moment) = aim {
            disk.stall_at(moment);
        }
    }

    let is_hit = |bed: &Testbed<'_>| bed.cluster.disks().any(Disk::is_stalled);
    trial.bed.wait_until(until, |bed| {
        is_hit(bed) || bed.is_history_full() || bed.recorder.operations.len() >= requests_max
    })?;

    let hit = if is_hit(&trial.bed) { aim } else { None };
    let nodes = trial.bed.all_nodes();
    faults::cut_power_at(&mut trial.bed, &nodes, hit)?;
    trial.bed.load.mix = Mix::Usual;
    let moments = trial.bed.cluster.disks().flat_map(Disk::take_moments).collect();
    trial.restart(&nodes)?;
    trial.read_after_restart()?;
    Ok(moments)
}
