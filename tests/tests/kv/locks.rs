//! `archipel kv lock`: nobody else gets the lock before its holder's command has ended.

use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

use harness::{Process, Signal, archipel, http::get, is_running, wait_for, wait_until};

use crate::support::steady::start_node;

/// Waits for a lock and runs a shell command while it is held.
fn lock(port: u16, command: &str) -> Process {
    let mut lock = archipel();
    lock.args(["kv", "lock", "nightly", "--cluster", &port.to_string(), "--", "sh", "-c", command]);
    Process::watch(&mut lock)
}

/// Reads the process ids that a command has written, one on each line.
fn written(file: &Path, count: usize) -> Vec<u32> {
    wait_for("the command has said who runs", || {
        let text = fs::read_to_string(file).ok()?;
        let processes: Vec<u32> = text.lines().map_while(|line| line.parse().ok()).collect();
        (processes.len() == count).then_some(processes)
    })
}

#[test]
fn a_lock_is_held_until_its_command_has_ended() {
    let (node, port) = start_node("kv", &[]);
    let file = node.folder.join("said");
    let say = |what: &str| format!("echo {what} >> {}", file.display());
    // The command's child process ends well after the command.
    let ends = format!(
        "trap '{}' TERM; (trap 'until grep -q is-asked {}; do sleep 0.1; done; sleep 0.5; {}; exit' TERM; {}; \
         while :; do sleep 0.1; done) & wait",
        say("first-is-asked"),
        file.display(),
        say("below-ends"),
        say("first-runs"),
    );
    let mut first = lock(port, &ends);
    let written_text = || fs::read_to_string(&file).unwrap_or_default();
    wait_until("the first one runs", || written_text().contains("first-runs"));
    let mut second = lock(port, &say("second-runs"));
    wait_until("the second one waits", || {
        get(port, "/kv?prefix=nightly/").body["items"]
            .as_array()
            .is_some_and(|keys| keys.len() == 2)
    });
    first.signal(Signal::TERM);
    assert!(second.wait().success());
    assert_eq!(written_text(), "first-runs\nfirst-is-asked\nbelow-ends\nsecond-runs\n");
    first.wait();
}

/// Kills the holder of a lock, and returns how long its command has outlived it.
fn kill_lock_holder() -> Duration {
    let (node, port) = start_node("kv", &[]);
    let file = node.folder.join("processes");
    // The last process is an orphan, except on macOS, where the lock holder misses a process that is orphaned so soon.
    let parent = if cfg!(target_os = "linux") { "exit" } else { "wait" };
    let command = format!(
        "trap '' TERM HUP; echo $$ >> {0}; sleep 300 & echo $! >> {0}; (sleep 300 & echo $! >> {0}; {parent}); wait",
        file.display()
    );
    let first = lock(port, &command);
    let processes = written(&file, 3);
    assert!(processes.iter().all(|process| is_running(*process)));
    let start = Instant::now();
    first.signal(Signal::KILL);
    wait_until("nothing runs without the lock", || !processes.iter().any(|id| is_running(*id)));
    start.elapsed()
}

#[test]
fn killing_the_lock_holder_kills_its_command() {
    kill_lock_holder();
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_the_command_of_a_killed_lock_holder_ends_before_its_lease() {
    let elapsed = kill_lock_holder();
    // Others get the lock after ten seconds at the earliest.
    assert!(elapsed < Duration::from_secs(8), "{elapsed:?}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_command_that_lost_its_lock_is_killed_with_its_children() {
    let (mut node, port) = start_node("kv", &[]);
    let file = node.folder.join("processes");
    let command =
        format!("trap '' TERM; echo $$ >> {0}; sleep 300 & echo $! >> {0}; wait", file.display());
    let mut first = lock(port, &command);
    let processes = written(&file, 2);
    node.kill_all();
    first.wait_for_line("The lock is lost");
    assert!(!processes.iter().any(|process| is_running(*process)), "something still runs");
    assert!(!first.wait().success());
}
