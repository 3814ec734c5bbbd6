//! Third-party programs, each in its own process, with a cluster of three nodes.

use std::{path::Path, process::Command, time::Duration};

use harness::{command, foreign, require_program, run, run_within};

use crate::redis::servers::Server;

/// The timeout for a program that hangs. These programs take many seconds even on an idle machine.
pub(crate) const PROGRAM_TIMEOUT: Duration = Duration::from_secs(480);

/// Returns a command for a client script, with the libraries of a folder.
pub(crate) fn python(libraries: &str, script: &str) -> Command {
    let mut python = command(foreign(&format!("{libraries}/bin/python")));
    python.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("foreign/python").join(script));
    python
}

/// Runs a client script with the ports of all nodes as arguments.
fn run_script(libraries: &str, script: &str) {
    let mut python = python(libraries, script);
    let server = Server::archipel(3);
    run_within(PROGRAM_TIMEOUT, python.args(server.ports.iter().map(u16::to_string))).success();
}

#[test]
#[ignore = "needs redis-py: `cargo xtask ci --only foreign` or `--only interop` runs it"]
fn the_python_package_redis_works() {
    run_script("python-redis", "redis_calls.py");
}

#[test]
#[ignore = "needs Celery: `cargo xtask ci --only foreign` or `--only faults` runs it"]
fn celery_does_all_tasks_while_the_leader_is_killed() {
    run_script("python-redis", "celery_calls.py");
}

#[test]
#[ignore = "needs taskiq: `cargo xtask ci --only foreign` runs it"]
fn taskiq_does_all_tasks_although_a_worker_dies() {
    run_script("python-taskiq", "taskiq_calls.py");
}

#[test]
#[ignore = "needs redis-cli: `cargo xtask ci --only foreign` runs it"]
fn redis_cli_and_redis_benchmark_work() {
    require_program("redis-cli");
    require_program("redis-benchmark");
    let server = Server::archipel(3);
    let ports: Vec<String> = server.ports.iter().map(u16::to_string).collect();
    let cli = |port: usize, args: &[&str]| {
        run(command("redis-cli").args(["-p", &ports[port]]).args(args)).success().trim().to_owned()
    };
    assert_eq!(cli(0, &["set", "a", "1"]), "OK");
    assert_eq!(cli(1, &["-3", "get", "a"]), "1");
    assert_eq!(cli(2, &["--scan", "--pattern", "a*"]), "a");
    assert!(cli(0, &["info", "server"]).contains("redis_version:7"));
    let benchmark = ["-n", "2000", "-c", "20", "-r", "1000", "-d", "32", "-P", "4", "--csv"];
    let result = run_within(
        PROGRAM_TIMEOUT,
        command("redis-benchmark").args(["-p", &ports[1]]).args(benchmark),
    );
    let output = result.stderr.clone() + &result.success();
    assert!(output.contains("MSET") && !output.to_lowercase().contains("error"), "{output}");
}
