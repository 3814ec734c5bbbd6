//! `archipel queue` as people and scripts use it.

use std::fs;

use harness::{Cluster, CommandResult, Process, Signal, signal, wait_for, wait_until};
use serde_json::{Value, json};

use super::{email, get, put, start, waiting_consumers};
use crate::support::steady::run;

/// Runs `archipel queue` with these arguments against `cluster`.
fn queue(cluster: &Cluster, args: &[&str]) -> CommandResult {
    let addresses = cluster.addresses();
    run(&[&["queue"], args, &["--cluster", &addresses]].concat())
}

fn json_of(ended: &CommandResult) -> Value {
    assert_eq!(ended.code, Some(0), "{ended:?}");
    serde_json::from_str(&ended.stdout).unwrap()
}

/// Starts a worker.
fn worker(cluster: &Cluster, arguments: &[&str]) -> Process {
    let mut command = harness::archipel();
    command.args(["queue", "work", "--cluster", &cluster.addresses(), "--json"]).args(arguments);
    Process::watch(command.current_dir(cluster.folder.path()))
}

/// Starts a worker with this command, and waits until it runs. Returns the ids of its shell and of the shell's parent.
fn busy_worker(cluster: &Cluster, command: &str) -> (Process, [u32; 2]) {
    let worker = worker(cluster, &["--exec", &format!("echo $$ $PPID >ids; {command}")]);
    let file = cluster.folder.join("ids");
    let ids = wait_for("the command to run", || {
        let text = fs::read_to_string(&file).ok()?;
        let (shell, parent) = text.strip_suffix('\n')?.split_once(' ')?;
        Some([shell, parent].map(|id| id.parse().unwrap()))
    });
    fs::remove_file(file).unwrap();
    (worker, ids)
}

/// Asks a worker to stop, and waits until it has got the signal.
fn ask_to_stop(worker: &Process, signal: Signal) {
    worker.signal(signal);
    worker.wait_for_line("Stopping after the running commands have ended");
}

/// The signals that ask a process to stop: from a terminal, from systemd or Kubernetes, and when a terminal is closed.
const STOP_SIGNALS: [Signal; 3] = [Signal::INT, Signal::TERM, Signal::HUP];

#[test]
fn tasks_are_put_shown_completed_and_retried() {
    let cluster = start("queue-shell");
    let id = json_of(&queue(&cluster, &["put", r#"{"n": 1}"#, "--type", "sum", "--json"]));
    assert_eq!(id["taskId"], "1");
    queue(&cluster, &["put", "bad", "--max-retries", "1", "--priority", "low"]);
    let once = queue(&cluster, &["put", "x", "--key", "k", "--queue", "other"]);
    assert!(once.stdout.contains("is in the queue other"), "{once:?}");
    let again = queue(&cluster, &["put", "x", "--key", "k", "--queue", "other"]);
    assert!(again.stdout.contains("no new task was added"), "{again:?}");

    let next = json_of(&queue(&cluster, &["peek", "--json"]));
    assert_eq!(next["payload"], json!({ "n": 1 }));
    let command = r#"p=$(cat)
        [ "$p" = bad ] && { echo "cannot $p" >&2; exit 7; }
        echo "$ARCHIPEL_TASK_TYPE $p""#;
    let worked = queue(&cluster, &["work", "--exec", command, "--drain", "--concurrency", "2"]);
    assert_eq!(worked.code, Some(1), "{worked:?}");
    assert!(worked.stdout.contains("1 completed, 1 failed."), "{worked:?}");
    assert!(worked.stderr.contains("Task 2: exit code 7: cannot bad."), "{worked:?}");
    assert_eq!(get(&mut cluster.client(1), "1")["result"], r#"sum {"n": 1}"#);

    let dead = json_of(&queue(&cluster, &["dead", "--json"]));
    assert_eq!(dead["tasks"][0]["error"], "exit code 7: cannot bad");
    let stats = queue(&cluster, &["stats"]);
    let rows: Vec<Vec<&str>> =
        stats.stdout.lines().map(|line| line.split_whitespace().collect()).collect();
    assert_eq!(rows[1], ["default", "0", "0", "0", "1", "1", "open"]);
    assert!(queue(&cluster, &["retry", "2"]).stdout.contains("Task 2 will be retried."));
    assert!(queue(&cluster, &["pause", "other"]).stdout.contains("is paused"));
    let idle = queue(&cluster, &["work", "--exec", "true", "--queue", "other", "--drain"]);
    assert!(idle.stdout.contains("0 completed, 0 failed."), "{idle:?}");
    assert!(queue(&cluster, &["resume", "other"]).stdout.contains("is no longer paused"));
    let done = queue(&cluster, &["work", "--exec", "true", "--queue", "other", "--drain"]);
    assert_eq!(done.code, Some(0), "{done:?}");
}

#[test]
fn missing_tasks_and_invalid_arguments_have_an_exit_code_and_a_message() {
    let cluster = start("queue-shell-wrong");
    queue(&cluster, &["peek", "99"]).expect(1, "There is no task 99");
    queue(&cluster, &["peek", "--queue", "nothing"]).expect(1, "No task of this queue is ready");
    queue(&cluster, &["retry", "99"]).expect(1, "There is no such task");
    queue(&cluster, &["put", "x", "--priority", "urgent"]).expect(2, "\"priority\"");
    queue(&cluster, &["put", "x", "--lines"]).expect(2, "x cannot be read");
    queue(&cluster, &["work", "--exec", "true", "--type", ""]).expect(2, "a type");
}

#[test]
fn a_worker_finishes_its_task_before_it_stops() {
    let cluster = start("queue-shell-stop");
    let mut client = cluster.client(0);
    let mut first = put(&mut client, &email(0));
    for (number, signal) in (1..).zip(STOP_SIGNALS) {
        let second = put(&mut client, &email(number));
        let command = format!("until [ -e end{number} ]; do sleep 0.05; done; echo done");
        let (mut worker, _) = busy_worker(&cluster, &command);
        ask_to_stop(&worker, signal);
        fs::write(cluster.folder.join(format!("end{number}")), "").unwrap();
        assert_eq!(worker.wait().code(), Some(0), "{signal:?}");
        assert_eq!(get(&mut client, &first)["result"], "done");
        assert_eq!(get(&mut client, &second)["deliveries"], 0, "it took no other");
        first = second;
    }
}

/// When systemd stops a worker, it sends SIGTERM to all processes of the service.
#[test]
fn a_task_loses_no_attempt_if_its_worker_and_its_command_are_terminated_together() {
    let cluster = start("queue-shell-service");
    let mut client = cluster.client(0);
    let id = put(&mut client, &email(1));
    let (mut worker, processes) = busy_worker(&cluster, "exec sleep 3600");
    worker.signal(Signal::TERM);
    processes.into_iter().for_each(|process| signal(process, Signal::TERM));
    assert_eq!(worker.wait().code(), Some(0));
    let task = get(&mut client, &id);
    assert_eq!((&task["status"], &task["retries"]), (&json!("pending"), &json!(0)));
}

#[test]
fn a_second_signal_makes_a_worker_release_its_task() {
    let cluster = start("queue-shell-abandon");
    let mut client = cluster.client(0);
    let id = put(&mut client, &email(1));
    let (mut worker, _) = busy_worker(&cluster, "sleep 3600");
    ask_to_stop(&worker, Signal::INT);
    worker.signal(Signal::INT);
    worker.wait();
    let task = get(&mut client, &id);
    assert_eq!((&task["status"], &task["retries"]), (&json!("pending"), &json!(0)));
}

#[test]
fn a_waiting_worker_stops_at_once_without_taking_a_task() {
    let cluster = start("queue-shell-idle");
    let mut client = cluster.client(0);
    let mut worker = worker(&cluster, &["--exec", "cat", "--concurrency", "3"]);
    let waiting = |index: usize| waiting_consumers(&cluster, index);
    wait_until("three in line", || (0..3).map(waiting).sum::<u64>() == 3);
    worker.signal(Signal::INT);
    assert_eq!(worker.wait().code(), Some(0));
    wait_until("no worker is waiting", || (0..3).map(waiting).sum::<u64>() == 0);
    let id = put(&mut client, &email(1));
    assert_eq!(get(&mut client, &id)["status"], "pending");
}
