//! Scenes in which the power fails at the moment when the queue has replied.

use node_tester::scenes::{Stage, Stop};

use crate::registry::work_queue::workers::Workers;

scenes! {
    on Stage;
    "crash-after-put", 1, crash_after_put:
        "The power fails right after you confirm a task.",
        "Le courant est coupé juste après la confirmation d'une tâche.";
    "crash-after-copy", 1, crash_after_copy:
        "A task arrives twice, and the power fails after your first reply.",
        "Une tâche arrive deux fois, et le courant est coupé après votre première réponse.";
    "crash-after-take", 1, crash_after_take:
        "The power fails while a worker has a task.", "Le courant est coupé pendant un bail.";
    "token-after-crash", 1, token_after_crash:
        "A worker from before the power cut reports too late.",
        "Un worker d'avant la coupure se manifeste trop tard.";
    "crash-after-complete", 1, crash_after_complete:
        "The power fails right after you accept a worker's report.",
        "Le courant est coupé juste après la fin d'une tâche.";
    "crash-at-every-attempt", 1, crash_at_every_attempt:
        "The power fails during each attempt at a task.", "Le courant est coupé à chaque tentative d'une tâche.";
}

fn crash_after_put(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    workers.stage.cut_power()?;
    workers.take().map(drop)
}

fn crash_after_copy(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put_twice("mail")?;
    workers.stage.cut_power()?;
    workers.take()?;
    workers.take().map(drop)
}

fn crash_after_take(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    let delivery = workers.take()?;
    workers.stage.cut_power()?;
    workers.take()?;
    workers.complete(&delivery)
}

fn token_after_crash(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    let first = workers.take()?;
    workers.stage.cut_power()?;
    workers.wait_for_expiry()?;
    workers.take()?;
    workers.complete(&first)
}

fn crash_after_complete(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    let delivery = workers.take()?;
    workers.complete(&delivery)?;
    workers.stage.cut_power()?;
    workers.wait_for_expiry()?;
    workers.take()?;
    workers.put("mail")?;
    workers.take().map(drop)
}

fn crash_at_every_attempt(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("poison")?;
    for _ in 0..3 {
        workers.take()?;
        workers.stage.cut_power()?;
        workers.wait_for_expiry()?;
    }
    workers.take()?;
    workers.list_dead_letters()
}
