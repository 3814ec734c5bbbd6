//! The walk-through of the course's chapter on queues: twelve tasks and three workers, one of which is killed.

use serde_json::Value;

use super::{
    cluster::{Cluster, ensure, wait_for, wait_until},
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

/// The worker may finish its task before the kill arrives. Only in that case does the producer put more tasks for
/// another attempt.
fn tasks(cluster: &Cluster<'_>) -> Result<(), String> {
    let mut count = 0;
    wait_for("worker-1 is killed while it has a task", || {
        if count > 0 {
            run_program("docker", ["start", "worker-1", "producer"])?;
        }
        count += TASKS_PUT;
        let tasks = kill_worker(cluster, count)?;
        let Some(attempt) = interrupted_attempt(&last_line()?, &tasks)? else {
            return Ok(None);
        };
        ensure(attempt["end"] == "timed out", || {
            format!("the lease of the killed worker has not expired: {attempt}")
        })?;
        Ok(Some(()))
    })
}

/// The last line that worker-1 has printed.
fn last_line() -> Result<String, String> {
    run_program("docker", ["logs", "--tail", "1", "worker-1"])
}

/// The attempt that worker-1 has begun according to its last line, unless the worker finished that attempt itself. The
/// worker prints a line before it completes a task, but not before it reports a failure.
fn interrupted_attempt<'a>(line: &str, tasks: &'a [Value]) -> Result<Option<&'a Value>, String> {
    let Some(rest) = line.strip_prefix("worker-1 has task ") else {
        return Ok(None);
    };
    let find = || {
        let (id, failures) = rest.strip_suffix(" times.")?.split_once(", which has failed ")?;
        let attempts = tasks.iter().find(|task| task["id"] == id)?["attempts"].as_array()?;
        attempts.iter().filter(|attempt| attempt["end"] != "released").nth(failures.parse().ok()?)
    };
    let attempt =
        find().ok_or_else(|| format!("no task has this attempt in its history: {line}"))?;
    Ok(Some(attempt).filter(|attempt| attempt["error"] != "a random error of worker-1"))
}

/// Kills a worker, and returns the first `count` tasks when they have ended.
fn kill_worker(cluster: &Cluster<'_>, count: usize) -> Result<Vec<Value>, String> {
    wait_until("worker-1 has a task, or none is left", || {
        Ok(last_line()?.contains("has task") || ended(cluster, count)?.is_some())
    })?;
    run_program("docker", ["kill", "worker-1"])?;
    let tasks = wait_for("all tasks have ended", || ended(cluster, count))?;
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::interrupted_attempt;

    #[test]
    fn an_attempt_counts_as_interrupted_only_if_its_worker_never_finished_it() {
        let failed = json!({ "end": "failed", "error": "a random error of worker-1" });
        let timed_out = json!({ "end": "timed out", "error": "" });
        let tasks = [json!({ "id": "7", "attempts": [failed, { "end": "released" }, timed_out] })];
        let after = |failures: u32| {
            let line = format!("worker-1 has task 7, which has failed {failures} times.");
            interrupted_attempt(&line, &tasks)
        };
        assert_eq!((after(0), after(1)), (Ok(None), Ok(Some(&timed_out))));
        assert!(after(2).is_err());
        assert_eq!(interrupted_attempt("worker-1 has done task 7.", &tasks), Ok(None));
    }
}
