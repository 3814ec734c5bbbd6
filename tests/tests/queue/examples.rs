//! The example producers and workers of all languages run at once and share their tasks, and one worker is killed.

use std::{path::Path, process::Command, time::Duration};

use harness::{Cluster, Process, Signal, command, example, run, wait_for_within, wait_until};
use serde_json::{Value, json};

use super::{email, get, put, start};
use crate::support::{report::report, scripts::script};

/// The number of workers for each language.
const WORKERS: usize = 2;

/// The number of tasks for each producer.
const TASKS: usize = 12;

/// A task takes about two seconds, and some are retried.
const WORK_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Language {
    Rust,
    Python,
    TypeScript,
}

impl Language {
    const ALL: [Self; 3] = [Self::Rust, Self::Python, Self::TypeScript];

    /// The command that runs one of the examples.
    fn example(self, name: &str, cluster: &Cluster) -> Command {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/queue").join(name);
        let mut command = match self {
            Self::Rust => command(example(name)),
            Self::Python => script(&path.with_extension("py")),
            Self::TypeScript => script(&path.with_extension("ts")),
        };
        command.env("QUEUE_URL", cluster.addresses());
        command
    }

    fn start_worker(self, cluster: &Cluster, number: usize) -> Process {
        Process::watch(
            self.example("worker", cluster).env("WORKER_ID", format!("{self:?}-{number}")),
        )
    }
}

#[test]
#[ignore = "needs Python and Node: `cargo xtask ci --only real` or `--only interop` runs it"]
fn producers_and_workers_of_all_languages_share_their_tasks() {
    let cluster = start("queue-examples");
    let languages = Language::ALL;
    for language in languages {
        let text = run(&mut language.example("producer", &cluster)).success();
        assert_eq!(text.matches("is in the queue").count(), TASKS, "{language:?}: {text}");
    }
    wait_until("a worker is killed while it has a task", || {
        Language::Rust.start_worker(&cluster, 0).wait_for_line("has task");
        cluster.client(0).get("/stats").unwrap().json()["processing"] != 0
    });
    let start_workers = |number| languages.map(|language| language.start_worker(&cluster, number));
    let _workers: Vec<_> = (1..=WORKERS).map(start_workers).collect();
    let tasks = wait_until_all_have_ended(&cluster, languages.len() * TASKS);
    let count = |status: &str| tasks.iter().filter(|task| task["status"] == status).count();
    let is_late = |task: &&Value| task["timeouts"] != 0;
    assert!(
        tasks.iter().any(|task| is_late(&task)),
        "the task of the killed worker was not missed"
    );
    report(&format!(
        "examples in {languages:?}: {} tasks completed, {} dead letters, {} leases of a killed worker",
        count("completed"),
        count("failed"),
        tasks.iter().filter(is_late).count(),
    ));
}

/// A worker that is asked to stop finishes its task first. So no lease has to expire, and no attempt is lost.
#[test]
#[ignore = "needs Python and Node: `cargo xtask ci --only real` runs it"]
fn workers_of_all_languages_finish_their_task_before_they_stop() {
    let cluster = start("queue-examples-stop");
    let mut client = cluster.client(0);
    for language in Language::ALL {
        for signal in [Signal::INT, Signal::TERM] {
            let id = put(&mut client, &email(json!({ "to": "ada@example.org" })));
            let mut worker = language.start_worker(&cluster, 1);
            wait_until("a worker with the task", || get(&mut client, &id)["deliveries"] != 0);
            worker.signal(signal);
            let status = worker.wait();
            assert!(status.success(), "{language:?}, {signal:?}: {status}");
            let task = get(&mut client, &id);
            assert_ne!(task["status"], "processing", "{language:?}, {signal:?}: {task}");
            // The task is deleted because its attempt may have failed, and the next worker would then get it.
            assert_eq!(client.delete(&format!("/task/{id}")).unwrap().status, 200);
        }
    }
}

/// Waits until every task is completed with a result, or is a dead letter with its history.
fn wait_until_all_have_ended(cluster: &Cluster, count: usize) -> Vec<Value> {
    let mut client = cluster.client(0);
    let wait_for_task = |id: usize| {
        let what = format!("the end of task {id}");
        wait_for_within(WORK_TIMEOUT, &what, || {
            Some(get(&mut client, &id.to_string())).filter(has_ended)
        })
    };
    (1..=count).map(wait_for_task).collect()
}

fn has_ended(task: &Value) -> bool {
    match task["status"].as_str() {
        Some("completed") => {
            assert!(task["result"].is_object(), "{task}");
            true
        }
        Some("failed") => {
            assert_eq!(task["attempts"].as_array().map(Vec::len), Some(3), "{task}");
            assert_ne!(task["error"], json!(null), "{task}");
            true
        }
        _ => false,
    }
}
