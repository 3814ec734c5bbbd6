//! Prolongs the last partition of `leader-cut-off`. A split brain needs the isolated node to go on alone, which it may
//! do only when its own failure detector fires.

use std::time::{Duration, Instant};

use super::{
    Step, Testbed, Trial, crossings, faults, schedule::RESERVE, takeover::CONVINCING_TAKEOVER_MIN,
};
use crate::{Effect, LeaderFault, config::node_name};

/// How long a node of a leaderless cluster is cut off at least. What it serves earlier may be due to a lease.
const LEADERLESS_CUT_MIN: Duration = Duration::from_secs(5);
/// How long both sides get to contradict each other once the isolated node serves.
const SPLIT_BRAIN_TIME: Duration = Duration::from_millis(600);
/// How long to wait for traffic between nodes, which may only poll each other occasionally.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(30);

pub(crate) fn prolong(trial: &mut Trial<'_>) -> Step {
    let Trial { bed, takeovers, .. } = trial;
    let Some(cut) = takeovers.faults.last() else { return Ok(()) };
    if bed.config.is_trusted || crossings::is_cut_bypassed(bed) {
        return Ok(());
    }

    match cut.effect {
        Effect::Takeover { successor, after } => {
            outlast_takeover(bed, cut, successor.is_some(), after)?;
        }
        Effect::Unaffected => outlast_failure_detectors(bed, cut)?,
        Effect::NoTakeover | Effect::Bypassed | Effect::Interrupted => {}
    }
    wait_for_stopped_message(bed)
}

/// Gives a deposed leader time to notice the partition, which it may do later than its successor.
fn outlast_takeover(
    bed: &mut Testbed<'_>,
    cut: &LeaderFault,
    is_successor_known: bool,
    after: Duration,
) -> Step {
    let is_convincing = is_successor_known || after >= CONVINCING_TAKEOVER_MIN;
    let share_of_run = bed.schedule.time / if is_convincing { 20 } else { 5 };
    let extra = share_of_run.max(after / 2).min(bed.config.failover.unwrap_or_default());

    // Under a time limit, leave enough for TCP's backoff, the repair and the review.
    let time_left = bed.deadline().saturating_duration_since(Instant::now());
    let spare_time =
        time_left.saturating_sub(RESERVE + bed.config.recovery + bed.config.lease + after) / 2;
    let until = bed.began + cut.began + after + extra.min(spare_time);
    wait_for_lone_write(bed, cut.node, until)
}

/// Holds the partition of a leaderless cluster until the isolated node serves, or `failover` has passed.
fn outlast_failure_detectors(bed: &mut Testbed<'_>, cut: &LeaderFault) -> Step {
    bed.hold_until(Instant::now() + LEADERLESS_CUT_MIN, Testbed::is_history_full)?;
    let Some(failover) = bed.config.failover else { return Ok(()) };
    if crossings::is_cut_bypassed(bed) {
        return Ok(());
    }
    wait_for_lone_write(bed, cut.node, bed.began + cut.began + failover)
}

/// Waits until the isolated node acknowledges a new write, and then compares the two sides.
fn wait_for_lone_write(bed: &mut Testbed<'_>, node: usize, until: Instant) -> Step {
    bed.announce(&format!("waiting to see whether {} goes on alone", node_name(node)));
    let mut first = bed.recorder.operations.len();
    while Instant::now() < until && !bed.watch.should_end_faults() {
        bed.wait_until(until.min(Instant::now() + SPLIT_BRAIN_TIME / 2), |_| false)?;
        let recent = &bed.recorder.operations[first..];
        if recent.iter().any(|write| write.node == node && write.is_acknowledged_write()) {
            bed.wait_until(Instant::now() + SPLIT_BRAIN_TIME / 2, |_| false)?;
            crossings::read_across_cuts(bed);
            return bed.wait_until(Instant::now() + SPLIT_BRAIN_TIME / 2, |_| false).map(drop);
        }
        first += recent.iter().take_while(|operation| operation.ended.is_some()).count();
    }
    Ok(())
}

/// Keeps the partition in place until it has blocked a message, unless an earlier one has.
fn wait_for_stopped_message(bed: &mut Testbed<'_>) -> Step {
    let has_stopped = |bed: &Testbed<'_>| {
        bed.faults.all.iter().any(|cut| cut.has_effect)
            || bed.faults.active().any(|cut| faults::has_effect(bed, cut))
    };
    if !crossings::is_cut_bypassed(bed) {
        bed.hold_until(Instant::now() + SILENCE_MAX, has_stopped)?;
    }
    Ok(())
}
