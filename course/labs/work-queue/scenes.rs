//! Scenes in which workers die or stall.

use node_tester::scenes::{Stage, Stop};

use super::workers::Workers;

scenes! {
    on Stage;
    "two-tasks", 1, two_tasks:
        "Two workers do two tasks.", "Deux workers font deux tâches.";
    "dead-worker", 1, dead_worker:
        "A worker takes a task and dies.", "Un worker prend une tâche et meurt.";
    "busy-worker", 1, busy_worker:
        "A worker needs most of its lease.", "Un worker utilise presque tout son bail.";
    "slow-worker", 1, slow_worker:
        "A worker reports completion after another worker has received its task.",
        "Un worker se manifeste alors qu'un autre a reçu sa tâche.";
    "late-worker", 1, late_worker:
        "A worker reports late, but nobody else has received its task.",
        "Un worker se manifeste en retard, mais personne d'autre n'a reçu sa tâche.";
    "poison-task", 1, poison_task:
        "A task kills every worker that takes it.", "Une tâche tue chaque worker qui la prend.";
    "idle-queue", 1, idle_queue:
        "The last lease ends, and no worker asks for a task.",
        "Le dernier bail expire, et aucun worker ne demande de tâche.";
    "third-attempt", 1, third_attempt:
        "The last attempt succeeds.", "La dernière tentative réussit.";
    "repeated-put", 1, repeated_put:
        "A producer puts the same task again.", "Un producteur redépose la même tâche.";
}

fn two_tasks(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    workers.put("invoice")?;
    let first = workers.take()?;
    let second = workers.take()?;
    workers.complete(&first)?;
    workers.complete(&second)?;
    workers.wait_for_expiry()?;
    workers.take().map(drop)
}

fn dead_worker(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    workers.take()?;
    workers.wait_for_expiry()?;
    let second = workers.take()?;
    workers.take()?;
    workers.complete(&second)
}

fn busy_worker(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    // A lease that counts from the `put` ends during this wait.
    workers.wait_for_expiry()?;
    let delivery = workers.take()?;
    workers.wait_within(&delivery)?;
    workers.take()?;
    workers.complete(&delivery)?;
    workers.wait_for_expiry()?;
    workers.take().map(drop)
}

fn slow_worker(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    let first = workers.take()?;
    workers.wait_for_expiry()?;
    workers.take()?;
    workers.complete(&first)?;
    // The refusal must have changed nothing.
    workers.take()?;
    workers.wait_for_expiry()?;
    workers.take().map(drop)
}

/// The queue may accept or refuse the report, but must then act accordingly.
fn late_worker(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    let delivery = workers.take()?;
    workers.wait_for_expiry()?;
    workers.complete(&delivery)?;
    workers.take().map(drop)
}

fn poison_task(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("poison")?;
    for _ in 0..3 {
        workers.take()?;
        workers.list_dead_letters()?;
        workers.wait_for_expiry()?;
    }
    workers.take()?;
    workers.list_dead_letters()?;
    workers.put("mail")?;
    workers.take().map(drop)
}

/// A queue that looks for dead letters only during a `take` fails to list this scene's dead letter.
fn idle_queue(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("poison")?;
    for _ in 0..3 {
        workers.take()?;
        workers.wait_for_expiry()?;
    }
    workers.list_dead_letters()
}

fn third_attempt(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    for _ in 0..2 {
        workers.take()?;
        workers.wait_for_expiry()?;
    }
    let third = workers.take()?;
    workers.take()?;
    workers.complete(&third)?;
    workers.wait_for_expiry()?;
    workers.list_dead_letters()
}

fn repeated_put(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut workers = Workers::new(stage);
    workers.put("mail")?;
    let delivery = workers.take()?;
    workers.put("mail")?;
    workers.take()?;
    workers.complete(&delivery)?;
    workers.put("mail")?;
    workers.take().map(drop)
}
