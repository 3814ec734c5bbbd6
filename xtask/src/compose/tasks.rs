//! The walk-through of the course's chapter on queues: twelve tasks and three workers, one of which is killed.

use serde_json::Value;

use super::{
    cluster::{Cluster, ensure, wait_until},
    engine::run_program,
    exercises::Exercise,
};

/// The number of tasks from the producer.
const TASKS_PUT: usize = 12;
/// The number of attempts for each task.
const ATTEMPTS: usize = 3;

/// Workers fail one task in five, and one of them is killed.
pub(super) const TASKS: Exercise = Exercise {
    name: "chapter 3, a queue with a producer and three workers",
    shows: "worker-1 was killed while it had a task, and all twelve are done, or dead letters with their history",
    play: tasks,
};

/// The worker may end its task before the kill arrives. Then the producer puts further tasks.
fn tasks(cluster: &Cluster<'_>) -> Result<(), String> {
    let mut count = 0;
    wait_until("a lease of the killed worker has expired", || {
        if count > 0 {
            run_program("docker", ["start", "worker-1", "producer"])?;
        }
        count += TASKS_PUT;
        let tasks = kill_worker(cluster, count)?;
        Ok(tasks.iter().any(|task| task["timeouts"] != 0).then_some(()))
    })
}

/// Kills a worker, and returns the first `count` tasks when they have ended.
fn kill_worker(cluster: &Cluster<'_>, count: usize) -> Result<Vec<Value>, String> {
    wait_until("worker-1 has a task, or none is left", || {
        let last_line = run_program("docker", ["logs", "--tail", "1", "worker-1"])?;
        Ok((last_line.contains("has task") || ended(cluster, count)?.is_some()).then_some(()))
    })?;
    run_program("docker", ["kill", "worker-1"])?;
    let tasks = wait_until("all tasks have ended", || ended(cluster, count))?;
    for task in &tasks {
        let is_done = task["status"] == "completed" && task["result"].is_object();
        let attempts = task["attempts"].as_array().map_or(0, Vec::len);
        let is_dead = task["status"] == "failed" && attempts == ATTEMPTS;
        ensure(is_done || is_dead, || format!("this task is neither done nor failed: {task}"))?;
    }
    Ok(tasks)
}

/// All tasks, once none is left to do. Any node can list them.
fn ended(cluster: &Cluster<'_>, count: usize) -> Result<Option<Vec<Value>>, String> {
    let mut tasks = Vec::new();
    for id in (1..=count).rev() {
        let args = ["queue", "peek", &id.to_string(), "--json", "--cluster", "3000"];
        let output = cluster.execute(2, &args)?;
        let task: Value = serde_json::from_str(&output.text).unwrap_or_default();
        if !matches!(task["status"].as_str(), Some("completed" | "failed")) {
            return Ok(None);
        }
        tasks.push(task);
    }
    Ok(Some(tasks))
}
