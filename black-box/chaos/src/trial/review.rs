//! The review after each repair: reads back what was written, and checks the history.

use std::time::{Duration, Instant};

use history_checker::Consistency;

use super::{Step, Stop, Testbed, service};
use crate::BrokenRule;

/// How many review rounds must pass without progress before missing data counts as lost.
const IDLE_ROUNDS_MIN: usize = 20;
/// How long a review waits for progress if a violation is certain already.
const LIMIT_AFTER_VIOLATION: Duration = Duration::from_secs(3);

/// Reads back what was written, and checks the history.
pub(super) fn review(bed: &mut Testbed<'_>, is_last: bool) -> Step {
    bed.announce("reading back what was written");
    bed.load.is_on = false;
    bed.watch.allow_review();
    if is_last {
        bed.wait_until(bed.deadline(), |bed| bed.recorder.open.is_empty())?;
    }
    bed.workload.begin_review(bed.recorder.operations.len(), is_last);
    let first = bed.recorder.operations.len();
    // Replicas converge and tasks are redelivered only after the nodes reconnect, so allow the full recovery time.
    let recovery = if bed.config.is_trusted { bed.config.recovery } else { service::limit(bed) };
    let has_violation = bed.watch.violation().is_some();
    let limit = if has_violation {
        LIMIT_AFTER_VIOLATION
    } else {
        recovery.max(2 * bed.schedule.pace.takeover()) + bed.config.lease
    };

    let began = Instant::now();
    let mut requests = bed.workload.review();
    // The timeout restarts whenever the review makes progress, so that slowness is not mistaken for data loss.
    let mut progress = bed.workload.progress();
    let mut progress_at = began;
    let mut idle_rounds = 0;
    // Each round reads every diverged key from every node, so the required rounds can outlast the limit.
    let idle_rounds_min =
        if bed.config.model == Consistency::Eventual { IDLE_ROUNDS_MIN } else { 0 };
    while !requests.is_empty()
        && (progress_at.elapsed() < limit || idle_rounds < idle_rounds_min)
        && began.elapsed() < 3 * limit
    {
        bed.send_all(requests)?;
        requests = bed.workload.review();
        idle_rounds += 1;
        if bed.workload.progress() != progress {
            progress = bed.workload.progress();
            progress_at = Instant::now();
            idle_rounds = 0;
        }
        bed.wait(if requests.is_empty() { 0 } else { 40 })?;
    }

    // Missing data counts as lost only if the cluster kept responding while the review asked for it repeatedly.
    let is_overdue = !requests.is_empty()
        && !has_violation
        && progress_at.elapsed() >= limit
        && idle_rounds >= IDLE_ROUNDS_MIN
        && bed.was_responsive_since(progress_at + limit / 2);
    let mut checked = bed.check(is_overdue.then(|| progress_at - bed.began));
    if is_overdue && let Err(Stop::Violated(violation)) = &mut checked {
        // Under eventual consistency the advice depends on the final reads, so the workload gives it.
        let advice = if violation.rule == BrokenRule::Model(Consistency::Eventual) {
            ""
        } else {
            "; if your server needs longer, raise `recovery`"
        };
        violation.summary += &format!(" The test waited {} s{advice}.", limit.as_secs());
    }
    checked?;

    if !requests.is_empty() {
        return Err(service::undecided(
            bed,
            bed.workload.describe_unfinished_review(),
            limit,
            first,
        ));
    }
    bed.load.is_on = true;
    Ok(())
}
