//! A member returns after a long absence, under load.

use std::time::Instant;

use harness::{Process, TIMEOUT, archipel, wait_for, wait_for_within};

use crate::support::steady::{start_cluster, status};

const WRITES: u64 = 100_000;

/// The most entries that a member may lag behind and still count as caught up.
const BEHIND_MAX: u64 = 2_000;

fn applied(port: u16) -> Option<u64> {
    status(port)["applied"].as_u64()
}

#[test]
#[ignore = "takes minutes: `cargo xtask soak` runs it"]
fn soak_a_member_catches_up_on_100_000_writes_under_load() {
    // With so little memory, the leader must read most of the missing entries from its log.
    let (cluster, leader) = start_cluster("kv", &["--memory-mib", "256"]);
    let before = wait_for("the leader responds", || applied(leader));
    cluster.nodes[2].pause();
    let mut command = archipel();
    command.args(["bench", "kv", "--operations", "put", "--clients", "64", "--value-bytes", "16"]);
    command.args(["--seconds", "600", "--cluster", &leader.to_string(), "--dir"]);
    let mut load = Process::watch(command.arg(cluster.folder.path()));
    let mut written = || {
        assert_eq!(load.exit_status(), None, "the clients write");
        applied(leader)
    };
    // All writes together take a long time on a slow machine, so the timeout applies per thousand writes.
    let mut missed = before;
    while missed < before + WRITES {
        let goal = missed + 1000;
        missed = wait_for("the majority serves", || written().filter(|written| *written >= goal));
    }
    let started_at = Instant::now();
    cluster.nodes[2].resume();
    wait_for_within(
        4 * TIMEOUT,
        "the member has caught up, and the clients went on writing",
        || {
            let reached = applied(leader + 2).filter(|reached| *reached > missed)?;
            written().filter(|written| *written <= reached + BEHIND_MAX)
        },
    );
    println!("It took {:.1} s.", started_at.elapsed().as_secs_f64());
}
