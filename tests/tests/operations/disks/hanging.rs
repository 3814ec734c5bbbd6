//! A hanging disk: a node's write calls do not return. Nodes with working disks are not affected.

use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use harness::{
    Cluster, Process, SHORT_REQUEST_TIMEOUT, command, holds_for, require_program, run, wait_until,
};
use serde_json::json;

use crate::{operations::disks::full::SmallDisk, support::report::report};

/// How long a disk hangs, which is several election timeouts.
const HANGS_FOR: Duration = Duration::from_secs(6);

/// A file system whose writes wait until this value is dropped.
pub(crate) struct Frozen(PathBuf);

impl Frozen {
    pub(crate) fn freeze(path: &Path) -> Self {
        run(command("fsfreeze").arg("--freeze").arg(path)).success();
        Self(path.to_owned())
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        run(command("fsfreeze").arg("--unfreeze").arg(&self.0));
    }
}

/// Writes through the nodes whose disks work, until a write is acknowledged after [`HANGS_FOR`]. Returns the longest
/// time without an acknowledged write.
fn write_beside_hanging_disk(cluster: &Cluster) -> Duration {
    let start = Instant::now();
    let mut last = start;
    let mut longest = Duration::ZERO;
    let mut number = 0;
    wait_until("writes are acknowledged while a disk hangs", || {
        number += 1;
        let response =
            cluster.client_without_retries(1 + number % 2).put(&format!("key{number}"), "value");
        if response.is_ok_and(|response| response.status == 200) {
            longest = longest.max(last.elapsed());
            last = Instant::now();
        }
        last > start + HANGS_FOR
    });
    longest
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_hanging_disk_makes_a_leader_step_down_but_is_harmless_on_a_follower() {
    hang_disk_of_first_node(|cluster| cluster.start_all_steady(&SHORT_REQUEST_TIMEOUT));
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_writes_continue_soon_after_the_disk_of_the_leader_hangs() {
    let pause = hang_disk_of_first_node(|cluster| cluster.start_all());
    assert!(pause < HANGS_FOR / 2, "no write for {pause:?}");
}

#[test]
#[ignore = "needs root and etcdctl: `cargo xtask ci --only real` runs it"]
fn etcdctl_keeps_its_lease_while_the_only_disk_hangs() {
    keep_leases_while_all_disks_hang(1);
}

#[test]
#[ignore = "needs root and etcdctl: `cargo xtask ci --only real` runs it"]
fn etcdctl_keeps_its_lease_at_each_node_while_all_disks_hang() {
    keep_leases_while_all_disks_hang(3);
}

/// The disks hang for longer than a lease lasts. The leases end once their holders are killed.
fn keep_leases_while_all_disks_hang(nodes: usize) {
    const TTL_S: u64 = 15;
    require_program("etcdctl");
    let mut cluster = Cluster::new("hanging-disks", nodes);
    let disk = SmallDisk::format(&mut cluster, "ext4", 1024);
    cluster.nodes.iter_mut().for_each(|node| node.folder = disk.path.join(&node.name));
    cluster.start_all_steady(&[]);
    cluster.wait_for_latest_format();
    let start_holder = |index: usize| {
        let id = (index + 1).to_string();
        cluster.client(index).post("/v3/lease/grant", &json!({ "ID": id, "TTL": TTL_S })).unwrap();
        let arguments =
            ["--endpoints", &cluster.nodes[index].address(), "lease", "keep-alive", &id];
        let holder = Process::watch(command("etcdctl").args(arguments));
        holder.wait_for_line("keepalived");
        holder
    };
    let mut holders: Vec<Process> = (0..nodes).map(start_holder).collect();
    let count_leases = || {
        let list = cluster.client(0).post("/v3/lease/leases", &json!({})).unwrap();
        assert_eq!(list.status, 200);
        list.json()["leases"].as_array().map_or(0, Vec::len)
    };

    let frozen = Frozen::freeze(&disk.path);
    holds_for(Duration::from_secs(TTL_S + 5), "no holder gives up", || {
        holders.iter_mut().all(|holder| holder.exit_status().is_none())
    });
    drop(frozen);
    holds_for(Duration::from_secs(1), "the leases last", || count_leases() == nodes);
    drop(holders);
    wait_until("the leases of dead holders end", || count_leases() == 0);
    cluster.kill_all();
}

/// Hangs the disk while its node is the leader, and again while it is a follower. Returns how long writes were
/// unavailable in the first case.
fn hang_disk_of_first_node(start: fn(&mut Cluster)) -> Duration {
    let mut cluster = Cluster::new("hanging-disk", 3);
    let disk = SmallDisk::format(&mut cluster, "ext4", 320);
    start(&mut cluster);
    let term = || cluster.status(1).unwrap()["term"].as_u64().unwrap();

    cluster.transfer_leadership(0);
    let frozen = Frozen::freeze(&disk.path);
    let pause = write_beside_hanging_disk(&cluster);
    let role = cluster.status(0).expect("the node responds")["role"].clone();
    assert_ne!(role, "leader", "its disk hangs");
    drop(frozen);
    cluster.wait_until_replicas_agree();

    let leader = cluster.wait_for_leader_among(&[1, 2]);
    let before = term();
    let frozen = Frozen::freeze(&disk.path);
    let pause_beside_follower = write_beside_hanging_disk(&cluster);
    assert_eq!((cluster.wait_for_leader_among(&[1, 2]), term()), (leader, before), "no election");
    drop(frozen);
    holds_for(Duration::from_secs(1), "the follower continues without an election", || {
        term() == before
    });
    cluster.wait_until_replicas_agree();
    report(&format!(
        "hanging disk: no write for {pause:?} with that of the leader, {pause_beside_follower:?} with a follower's"
    ));
    cluster.kill_all();
    pause
}
