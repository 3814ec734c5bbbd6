//! A rolling upgrade of a work queue from an earlier build to this one, while producers and workers run.

use std::sync::atomic::Ordering;

use super::{
    SYSTEM,
    under_kills::{during_work, wait_for_tasks},
};
use crate::{
    operations::upgrade::{FailoverClient, LOST_TAKES, start_old, upgrade},
    support::report::{report, seed},
};

/// The minimum number of tasks between two upgrade steps.
const TASKS: u64 = 100;

#[test]
#[ignore = "needs the program of an earlier build: `cargo xtask soak --upgrade` runs it"]
fn soak_an_upgrade_of_a_queue_loses_and_refuses_no_task() {
    let mut cluster = start_old("queue-upgrade", &SYSTEM);
    let seed = seed();
    let done = during_work::<FailoverClient>(&mut cluster, seed, |cluster, recorder| {
        upgrade(cluster, || wait_for_tasks(recorder, TASKS));
    });
    let lost_takes = LOST_TAKES.load(Ordering::Relaxed);
    report(&format!(
        "queue upgraded: {done}; no request failed, no task is lost or was held twice; takes whose node went: \
         {lost_takes}"
    ));
}
