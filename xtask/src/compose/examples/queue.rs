//! The experiments of `examples/01-queue`.

use harness::{wait_for, wait_until};

use super::{RunningExample, ask};

pub(super) fn experiments(example: &RunningExample<'_>) {
    another_worker_finishes_the_task_of_a_killed_one(example);
    a_killed_queue_keeps_its_tasks(example);
    the_queue_grows_with_too_few_workers(example);
}

/// The number of tasks in a state, such as `waiting`.
fn count(example: &RunningExample<'_>, state: &str) -> usize {
    wait_for("the queue answers STATS", || {
        let counts = ask(&mut example.connect(0)?, b"STATS\n", "\n")?;
        let (_, rest) = counts.split_once(&format!("{state}="))?;
        rest.split_whitespace().next()?.parse().ok()
    })
}

fn log(example: &RunningExample<'_>, services: &str) -> String {
    example.inspect(&format!("docker compose logs --no-log-prefix {services}"))
}

/// The number and the text of the task that worker1 has begun and not finished.
fn unfinished_task(example: &RunningExample<'_>) -> Option<String> {
    Some(log(example, "worker1").lines().last()?.strip_prefix("🔥 ")?.to_owned())
}

fn another_worker_finishes_the_task_of_a_killed_one(example: &RunningExample<'_>) {
    // The worker may finish its task just before the kill.
    let task = wait_for("worker1 is killed in the middle of a task", || {
        unfinished_task(example)?;
        example.type_command("docker compose kill worker1");
        let task = unfinished_task(example);
        if task.is_none() {
            example.type_command("docker compose start worker1");
        }
        task
    });
    wait_until("another worker has finished the task", || {
        log(example, "worker2 worker3").contains(&format!("✅ {task}"))
    });
    example.type_command("docker compose start worker1");
}

fn a_killed_queue_keeps_its_tasks(example: &RunningExample<'_>) {
    let done = count(example, "done");
    example.type_command("docker compose kill queue");
    example.type_command("docker compose start queue");
    assert!(done > 0 && count(example, "done") >= done, "the queue has forgotten finished tasks");
}

fn the_queue_grows_with_too_few_workers(example: &RunningExample<'_>) {
    example.type_command("docker compose stop worker2 worker3");
    let waiting = count(example, "waiting");
    wait_until("the queue has grown", || count(example, "waiting") >= waiting + 5);
    example.type_command("docker compose start worker2 worker3");
}
