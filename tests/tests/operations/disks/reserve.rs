//! Nodes whose own data fills a small disk: deleting still works, frees space, and lets writes resume. The tests need
//! permission to mount a file system.

use std::{fs, os::unix::fs::MetadataExt, time::Duration};

use harness::{Cluster, http::Response, wait_until, wait_until_within};
use kernel::Rng;
use serde_json::json;

use crate::{
    operations::disks::full::{OPTIONS, SmallDisk},
    redis::resp::{Connection, Reply, encode, ok, text},
    support::{report::report, steady::run},
};

const MIB: u64 = 1 << 20;
pub(crate) const ROOM: &str = "archipel_disk_room_bytes";
/// On a nearly full disk, a write can wait for a whole flush. After 200,000 deletions, that takes a test build more
/// than ten seconds, and longer on a busy machine. These tests measure space, not time.
pub(crate) const FLUSH_WAIT_MAX: Duration = Duration::from_mins(10);

/// Nodes of one system, each with a small disk.
pub(crate) struct SmallCluster {
    /// The disks are unmounted first, so that the cluster can remove its folder.
    pub(crate) disks: Vec<SmallDisk>,
    pub(crate) cluster: Cluster,
    redis_ports: Vec<u16>,
}

impl SmallCluster {
    /// Starts a node on a disk of each size in MiB.
    pub(crate) fn start(system: &str, sizes: &[u64], options: &[&str]) -> Self {
        let mut cluster = Cluster::new(&format!("reserve-{system}"), sizes.len());
        let mount = |(index, mib): (usize, &u64)| SmallDisk::mount_for(&mut cluster, index, *mib);
        let disks = sizes.iter().enumerate().map(mount).collect();
        let redis_ports =
            if system == "store" { cluster.add_ports("--redis-address") } else { Vec::new() };
        let options = [&["--system", system], options].concat();
        if system == "dynamo" {
            cluster.add_options(&options);
            cluster.start_all();
        } else {
            let timeout_ms = FLUSH_WAIT_MAX.as_millis().to_string();
            cluster
                .start_all_steady(&[&options[..], &["--request-timeout-ms", &timeout_ms]].concat());
            cluster.wait_for_latest_format();
        }
        Self { disks, cluster, redis_ports }
    }

    pub(crate) fn restart(&mut self) {
        self.cluster.kill_all();
        self.cluster.start_all();
    }

    pub(crate) fn redis(&self, index: usize) -> Connection {
        Connection::open_with_timeout(self.redis_ports[index], FLUSH_WAIT_MAX).unwrap()
    }

    /// Fills the disk of a store. The node's ballast may still leave room for one segment, so the store then writes
    /// until that is used up too.
    fn leave_only_the_reserve(&self) {
        self.disks[0].fill();
        let mut redis = self.redis(0);
        let value = large_value();
        assert!((1000..3000).any(|number| !set(&mut redis, number..number + 1, &value)));
    }

    /// The disk space that the first node's tables use, in MiB.
    fn tables_mib(&self) -> u64 {
        let files = fs::read_dir(self.cluster.nodes[0].folder.join("tables")).unwrap();
        let blocks = files.filter_map(|file| Some(file.ok()?.metadata().ok()?.blocks()));
        blocks.sum::<u64>() * 512 / MIB
    }

    fn doctor(&self) -> String {
        run(&["doctor", "--cluster", &self.cluster.addresses()]).stdout
    }

    /// Waits until all nodes accept writes again. The metric changes as soon as the disk is measured, but a node
    /// refuses writes until it has handled that measurement.
    pub(crate) fn wait_for_room(&self) {
        for index in 0..self.disks.len() {
            wait_for_flushes("the node has room again", || self.cluster.metric(index, ROOM) > 0);
            wait_for_flushes("the refusal ends", || {
                self.cluster.status(index).is_some_and(|status| status["diskFull"] != true)
            });
        }
    }
}

impl Drop for SmallCluster {
    fn drop(&mut self) {
        self.cluster.kill_all();
    }
}

/// Waits for a condition that takes many flushes.
fn wait_for_flushes(what: &str, condition: impl FnMut() -> bool) {
    wait_until_within(FLUSH_WAIT_MAX, what, condition);
}

fn key(number: u64) -> String {
    format!("key:{number}")
}

/// Sets keys in one command. False if the disk is full.
fn set(redis: &mut Connection, numbers: impl Iterator<Item = u64>, value: &str) -> bool {
    let pairs = numbers.flat_map(|number| [key(number), value.to_owned()]);
    let args: Vec<String> = ["MSET".to_owned()].into_iter().chain(pairs).collect();
    match redis.execute(&args).unwrap() {
        Reply::Error(error) if error.starts_with("MISCONF") => false,
        reply => {
            assert_eq!(reply, ok());
            true
        }
    }
}

/// Adds keys until the store refuses them, and returns their number.
fn fill(redis: &mut Connection, value_bytes: usize) -> u64 {
    let value = "x".repeat(value_bytes);
    (0..1_000_000).step_by(100).find(|first| !set(redis, *first..first + 100, &value)).unwrap()
}

/// Deletes one in `one_in` of the keys, in commands of 20,000 keys.
fn delete_some(redis: &mut Connection, count: u64, one_in: u64) {
    let mut rng = Rng::new(1);
    let keys: Vec<String> = (1..count).filter(|_| rng.ratio(1, one_in)).map(key).collect();
    for keys in keys.chunks(20_000) {
        let reply = redis.execute(&[&["DEL".to_owned()], keys].concat()).unwrap();
        assert_eq!(reply, Reply::Integer(keys.len().try_into().unwrap()));
    }
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_store_with_a_full_disk_can_delete_keys_and_restart_and_then_accepts_writes_again() {
    let mut nodes = SmallCluster::start("store", &[200], &[]);
    assert!(nodes.doctor().contains("has room for only"), "{}", nodes.doctor());
    let count = fill(&mut nodes.redis(0), 1000);
    let full_mib = nodes.tables_mib();
    report(&format!("200 MiB took {count} values of 1 kB, in tables of {full_mib} MiB"));
    assert!(count > 50_000, "{count}");
    assert_eq!(nodes.redis(0).execute(&["DEL", "key:1"]).unwrap(), Reply::Integer(1));

    // Another program fills the rest of the disk.
    nodes.disks[0].fill();
    nodes.restart();
    assert!(nodes.doctor().contains("is full"), "{}", nodes.doctor());
    let mut redis = nodes.redis(0);
    assert_eq!(redis.execute(&["GET", "key:0"]).unwrap(), text(&"x".repeat(1000)));
    assert!(!set(&mut redis, 0..1, "new"));
    assert_eq!(redis.execute(&["DEL", "key:2"]).unwrap(), Reply::Integer(1));
    assert_eq!(redis.execute(&["FLUSHALL"]).unwrap(), ok());
    wait_for_flushes("the tables return their space", || nodes.tables_mib() < full_mib / 4);
    nodes.wait_for_room();
    let new_count = fill(&mut redis, 1000);
    assert!(new_count > count / 3, "{new_count} values fit in place of {count}");
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn scattered_deletions_unblock_a_leader_whose_followers_have_smaller_disks() {
    let nodes = SmallCluster::start("store", &[100, 100, 300], &OPTIONS);
    nodes.cluster.transfer_leadership(2);
    let mut redis = nodes.redis(2);
    let count = fill(&mut redis, 250);
    report(&format!("100 MiB took {count} values of 250 bytes"));
    assert!(nodes.cluster.metric(2, ROOM) > 50 * MIB, "only the followers are full");
    delete_some(&mut redis, count, 2);
    nodes.wait_for_room();
    for index in 0..3 {
        wait_until("a write", || set(&mut nodes.redis(index), 0..1, "new"));
    }
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn deleting_a_quarter_of_the_keys_needs_no_second_copy_of_the_tables() {
    const KEYS: u64 = 800_000;
    let mut nodes = SmallCluster::start("store", &[480], &[]);
    let mut redis = nodes.redis(0);
    let value = "x".repeat(250);
    for first in (0..KEYS).step_by(1000) {
        assert!(set(&mut redis, first..first + 1000, &value), "key {first}");
    }
    let before_mib = nodes.tables_mib();
    delete_some(&mut redis, KEYS, 4);
    let mut most_mib = before_mib;
    for round in 0..1000 {
        assert!(set(&mut redis, 0..400, &value), "round {round}");
        most_mib = most_mib.max(nodes.tables_mib());
    }
    report(&format!("the tables had {before_mib} MiB, and at most {most_mib} MiB afterwards"));
    let size = redis.execute(&["DBSIZE"]).unwrap();
    nodes.disks[0].fill();
    nodes.restart();
    assert_eq!(nodes.redis(0).execute(&["DBSIZE"]).unwrap(), size);
    assert_eq!(nodes.redis(0).execute(&["GET", "key:0"]).unwrap(), text(&value));
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_backup_is_aborted_before_clients_are_refused() {
    let nodes = SmallCluster::start("store", &[200], &[]);
    let mut redis = nodes.redis(0);
    let mut client = nodes.cluster.client(0);
    let mut write = |first: u64, round: u64| {
        let value = round.to_string().repeat(10_000)[..10_000].to_owned();
        assert!(set(&mut redis, first..first + 20, &value), "round {round}, key {first}");
    };
    (0..3000).step_by(20).for_each(|first| write(first, 0));
    assert_eq!(client.request("PUT", "/backups/slow", &[], b"").unwrap().status, 200);
    for round in 1..30 {
        (0..1000).step_by(20).for_each(|first| write(first, round));
    }
    let parts = (0..100).map(|part| client.get(&format!("/backups/slow?part={part}")).unwrap());
    let ended = parts.into_iter().find(|part| part.status != 200).unwrap();
    assert_eq!(ended.error(), (507, "disk_full".to_owned()));
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_full_node_that_is_not_written_to_can_be_backed_up() {
    let nodes = SmallCluster::start("store", &[100], &OPTIONS);
    assert!(set(&mut nodes.redis(0), 0..100, "kept"));
    nodes.disks[0].fill();
    // The node's ballast may still leave room for one segment.
    wait_until("the disk is full", || nodes.cluster.metric(0, ROOM) <= 9 * MIB);
    let file = nodes.cluster.folder.join("full.backup").display().to_string();
    run(&["backup", &file, "--cluster", &nodes.cluster.addresses()]).success();
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn refusing_one_clients_write_does_not_block_another_clients_deletion() {
    let nodes = SmallCluster::start("store", &[100], &OPTIONS);
    nodes.leave_only_the_reserve();
    let mut clients: Vec<Connection> = (0..16).map(|_| nodes.redis(0)).collect();
    let commands = [encode(&["SET", "a", "b"]), encode(&["DEL", "a"])];
    for _ in 0..20 {
        for (client, command) in clients.iter_mut().zip(commands.iter().cycle()) {
            client.send_raw(command).unwrap();
        }
        for pair in clients.chunks_mut(2) {
            assert!(matches!(pair[0].read().unwrap(), Reply::Error(_)));
            assert_eq!(pair[1].read().unwrap(), Reply::Integer(0));
        }
    }
}

/// Writes until the disk is full, and returns the responses to the writes that were accepted.
fn fill_over_http(mut write: impl FnMut(usize) -> Response) -> Vec<Response> {
    let mut accepted = Vec::new();
    loop {
        let response = write(accepted.len());
        if response.status >= 300 {
            assert_eq!(response.error(), (507, "disk_full".to_owned()));
            assert!(accepted.len() > 100, "only {} writes were accepted", accepted.len());
            return accepted;
        }
        accepted.push(response);
    }
}

fn large_value() -> String {
    "x".repeat(60_000)
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_key_value_store_with_a_full_disk_can_delete_and_compact() {
    let mut nodes = SmallCluster::start("kv", &[100], &OPTIONS);
    let mut client = nodes.cluster.client(0);
    let count =
        fill_over_http(|number| client.put(&format!("k{number}"), &large_value()).unwrap()).len();
    nodes.restart();
    let mut client = nodes.cluster.client(0);
    assert_eq!(client.delete("/kv/k0").unwrap().status, 200);
    let deleted = client.delete("/kv?prefix=k").unwrap();
    let revision = json!({ "revision": deleted.header("x-revision").unwrap() });
    assert_eq!(client.post("/v3/kv/compaction", &revision).unwrap().status, 200);
    wait_for_flushes("the tables return their space", || nodes.tables_mib() < 10);
    nodes.wait_for_room();
    for number in 0..count / 2 {
        assert_eq!(client.put(&format!("k{number}"), &large_value()).unwrap().status, 200);
    }
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_queue_with_a_full_disk_can_complete_and_purge_tasks() {
    let nodes = SmallCluster::start("queue", &[100], &OPTIONS);
    let mut client = nodes.cluster.client(0);
    let task = json!({ "type": "email", "payload": large_value(), "maxRetries": 1 });
    for how in ["complete", "fail"] {
        fill_over_http(|_| client.post("/task", &task).unwrap());
        let settings = json!({ "retentionMs": 0 }).to_string();
        assert_eq!(
            client.request("PUT", "/queues/default", &[], settings.as_bytes()).unwrap().status,
            200
        );
        while let taken @ Response { status: 200, .. } = client.get("/dequeue").unwrap() {
            let taken = taken.json();
            let path = format!("/{how}/{}", taken["id"].as_str().unwrap());
            let ended = client.post(&path, &json!({ "lease": taken["lease"] })).unwrap();
            assert_eq!(ended.status, 200, "{}", ended.text);
        }
        assert_eq!(client.delete("/dead").unwrap().status, 200);
        wait_for_flushes("the tables return their space", || nodes.tables_mib() < 16);
        nodes.wait_for_room();
    }
    assert_eq!(client.post("/task", &task).unwrap().status, 202);
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_leaderless_store_with_full_disks_can_delete_on_all_replicas() {
    let nodes = SmallCluster::start("dynamo", &[90, 90, 90], &OPTIONS);
    let mut client = nodes.cluster.client(0);
    let body = json!({ "value": large_value() }).to_string();
    let mut put =
        |number| client.request("PUT", &format!("/key/k{number}"), &[], body.as_bytes()).unwrap();
    let count = (0..2000).find(|number| put(*number).status != 200).unwrap();
    assert!(count > 100, "{count}");
    // The last node with free space still accepts writes, which then fail to reach a quorum.
    let count = (count..4000).find(|number| put(*number).status == 507).unwrap();
    let mut client = nodes.cluster.client(1);
    for number in 0..count {
        let deleted = client.delete(&format!("/key/k{number}?w=3")).unwrap();
        assert_eq!(deleted.status, 200, "{}", deleted.text);
    }
    nodes.wait_for_room();
    wait_until("a write", || put(0).status == 200);
}
