//! The program on a system without `/proc`, such as macOS. A mount namespace hides it here.

use std::{fs, process::Command};

use harness::{
    Folder, Process, Signal, Up, free_ports, is_running, program, require_program, wait_for,
    wait_until,
};

use crate::{commands::faults::isolate_leader, support::steady::start_node};

/// A command that runs the program with an empty `/proc`. Each wrapper program execs the next.
fn archipel_without_proc() -> Command {
    require_program("unshare");
    let mut command = harness::command("unshare");
    command.args(["--user", "--map-root-user", "--mount", "sh", "-c"]);
    command.arg(r#"mount -t tmpfs none /proc && exec "$0" "$@""#).arg(program());
    command
}

#[test]
#[ignore = "needs unshare and the right to create namespaces: `cargo xtask ci --only real` runs it"]
fn a_leader_is_isolated_without_proc() {
    let folder = Folder::new("no-proc");
    let port = free_ports(3);
    let mut command = archipel_without_proc();
    command.args(["up", "--port", &port.to_string(), "--dir"]).arg(folder.path());
    let process = Process::watch(&mut command);
    process.wait_for_line("All nodes are up");
    isolate_leader(&folder, &Up { process, port, nodes: 3 });
    let log = fs::read_to_string(folder.join("node1.log")).unwrap();
    assert!(log.contains("/proc cannot be read"), "{log}");
}

/// Kills a process, after its shell command has written a process id to a file. That process must end too.
fn check_command_ends(folder: &Folder, process: &Process) {
    let command: u32 = wait_for("the command runs", || {
        fs::read_to_string(folder.join("id")).ok()?.strip_suffix('\n')?.parse().ok()
    });
    assert!(is_running(command));
    process.signal(Signal::KILL);
    wait_until("the command has ended", || !is_running(command));
}

#[test]
#[ignore = "needs unshare and the right to create namespaces: `cargo xtask ci --only real` runs it"]
fn the_command_of_a_killed_lock_holder_ends_without_proc() {
    let (_node, port) = start_node("kv", &[]);
    let folder = Folder::new("no-proc-lock");
    let mut lock = archipel_without_proc();
    lock.args(["kv", "lock", "nightly", "--cluster", &port.to_string(), "--", "sh", "-c"]);
    let lock = Process::watch(lock.arg("echo $$ > id; exec sleep 300").current_dir(folder.path()));
    lock.wait_for_line("cannot be listed");
    check_command_ends(&folder, &lock);
}

#[test]
#[ignore = "needs unshare and the right to create namespaces: `cargo xtask ci --only real` runs it"]
fn the_command_of_a_killed_worker_ends_without_proc() {
    let (_node, port) = start_node("queue", &[]);
    let folder = Folder::new("no-proc-work");
    let cluster = ["--cluster", &port.to_string()];
    harness::run(archipel_without_proc().args(["queue", "put", "task"]).args(cluster)).success();
    let mut work = archipel_without_proc();
    work.args(["queue", "work", "--exec", "sleep 300 & echo $! > id; wait"]).args(cluster);
    check_command_ends(&folder, &Process::watch(work.current_dir(folder.path())));
}
