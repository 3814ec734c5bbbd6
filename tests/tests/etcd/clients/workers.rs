//! Clients that log in with a password once and then work for hours stay logged in while members restart and other
//! users are created and deleted. With etcd's own servers they lose their login in each of these cases.

use std::{thread, time::Duration};

use harness::{
    CommandResult, Process, TIMEOUT, command, foreign, require_program, run, wait_until,
};

use super::{etcdctl_command, libraries::script};
use crate::etcd::servers::Cluster;

/// The number of workers in the script.
const WORKERS: usize = 4;
const USER: &str = "celery";
const PASSWORD: &str = "long-secret";

#[test]
#[ignore = "needs python-etcd3: `cargo xtask ci --only foreign` runs it"]
fn workers_with_a_password_stay_logged_in() {
    work_for(Duration::from_secs(20));
}

#[test]
#[ignore = "takes minutes: `cargo xtask soak` runs it"]
fn soak_workers_with_a_password_stay_logged_in() {
    work_for(Duration::from_secs(600));
}

fn work_for(duration: Duration) {
    let python = foreign("python-etcd3/bin/python");
    // The gRPC library sends passwords and tokens only over TLS.
    let mut cluster = Cluster::start_inside_tls(&[]);
    for line in [
        "user add root:rootsown",
        "user grant-role root root",
        "role add worker",
        "role grant-permission worker --prefix readwrite work/",
        &format!("user add {USER}:{PASSWORD}"),
        &format!("user grant-role {USER} worker"),
        "auth enable",
    ] {
        manage(&cluster, line);
    }
    let mut workers = command(python);
    workers
        .arg(script("etcd3_workers.py"))
        .args([&duration.as_secs().to_string(), &cluster.cert_file("ca.crt")])
        .args([USER, PASSWORD])
        .args(cluster.client_ports().iter().map(u16::to_string));
    let mut workers = Process::watch(&mut workers);
    wait_until("each worker has logged in and written", || {
        let keys = manage(&cluster, "--user root:rootsown get work/ --prefix --keys-only");
        keys.matches("work/").count() == WORKERS
    });
    for index in 0..cluster.nodes.len() {
        // Sleep: it spreads the faults over the time for which the workers run.
        thread::sleep(duration / 8);
        cluster.kill_member(index);
        // A write that is forwarded to a dead leader fails, so a read first waits for the next leader.
        wait_until("the others serve", || {
            try_to_manage(&cluster, "--user root:rootsown get any").status.success()
        });
        manage(&cluster, &format!("--user root:rootsown user add other{index}:x"));
        cluster.start_member(index);
        cluster.wait_until_ready();
    }
    assert!(workers.wait_within(duration + TIMEOUT).success(), "a worker has failed");
    let printed = workers.wait_for_output();
    let writes: usize = printed.lines().last().and_then(|sum| sum.parse().ok()).expect(&printed);
    assert!(writes > WORKERS, "they continued to work: {printed}");
}

/// Runs an administrative `etcdctl` command that must succeed, and returns its output.
#[track_caller]
fn manage(cluster: &Cluster, args: &str) -> String {
    try_to_manage(cluster, args).success()
}

fn try_to_manage(cluster: &Cluster, args: &str) -> CommandResult {
    require_program("etcdctl");
    let mut etcdctl = etcdctl_command("etcdctl", &cluster.urls().join(","));
    run(etcdctl.args(["--cacert", &cluster.cert_file("ca.crt")]).args(args.split(' ')))
}
