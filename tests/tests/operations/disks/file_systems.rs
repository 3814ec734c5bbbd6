//! Small real file systems that become full at every step of a node's work: the node never stops by itself and loses
//! nothing.

use std::{collections::BTreeMap, thread, time::Duration};

use harness::{Cluster, command, run, wait_until};

use crate::{
    operations::disks::full::{OPTIONS, RETRY_LATER, SmallDisk, VALUE_BYTES, start_on_a_full_disk},
    support::report::report,
};

/// The free space while values of 1 MB are written, in MiB: too little for the log or for the tables.
const LEFT_MIB: [u64; 7] = [0, 3, 12, 20, 30, 45, 60];
/// Few enough keys for the disk, and enough for several flushes.
const KEYS: usize = 24;

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_full_ext4_stops_no_node() {
    fill_at_every_step("ext4");
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_full_btrfs_stops_no_node() {
    fill_at_every_step("btrfs");
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn an_exhausted_quota_is_handled_like_a_full_disk() {
    let mut cluster = Cluster::new("quota", 1);
    let disk = SmallDisk::format(&mut cluster, "btrfs", 512);
    let btrfs =
        |arguments: &[&str]| run(command("btrfs").args(arguments).arg(&disk.path)).success();
    btrfs(&["quota", "enable"]);
    btrfs(&["qgroup", "limit", "128M"]);
    cluster.add_options(&OPTIONS);
    cluster.start_all();
    let mut writer = Writer::default();
    let taken = (0..6 * KEYS).filter(|_| writer.write(&cluster)).count();
    assert!(cluster.nodes[0].exit_status().is_none(), "{}", cluster.nodes[0].last_lines());
    wait_until("the node reports a full disk", || {
        !writer.write(&cluster)
            && cluster.status(0).is_some_and(|status| status["diskFull"] == true)
    });
    writer.read(&cluster);
    btrfs(&["qgroup", "limit", "none"]);
    wait_until("writes without a quota", || writer.write(&cluster));
    writer.read(&cluster);
    report(&format!("quota: {taken} values were taken"));
    assert!(cluster.nodes[0].stop().success());
}

fn fill_at_every_step(kind: &str) {
    let mut cluster = Cluster::new(&format!("full-{kind}"), 1);
    let disk = SmallDisk::format(&mut cluster, kind, 320);
    cluster.add_options(&OPTIONS);
    disk.fill();
    run(&mut cluster.nodes[0].command()).expect(RETRY_LATER, "no free disk space");
    disk.make_room();
    cluster.start_all();

    assert_eq!(cluster.client(0).put("before", "1").unwrap().status, 200);
    let mut writer = Writer::default();
    for left in LEFT_MIB {
        disk.fill_except(left);
        let taken = (0..2 * KEYS).filter(|_| writer.write(&cluster)).count();
        report(&format!("full {kind}: with {left} MiB left {taken} values were taken"));
        assert!(cluster.nodes[0].exit_status().is_none(), "{}", cluster.nodes[0].last_lines());
        writer.read(&cluster);
        disk.make_room();
        // btrfs frees space with its next commit, and a busy one may need several.
        wait_until("writes, now that there is room", || {
            disk.release_deleted_blocks();
            writer.write(&cluster)
        });
    }

    disk.fill();
    for _ in 0..KEYS {
        writer.write(&cluster);
    }
    assert!(cluster.nodes[0].stop().success(), "{}", cluster.nodes[0].last_lines());
    let is_refused = start_on_a_full_disk(&mut cluster);
    disk.make_room();
    if is_refused {
        cluster.start_all();
    }
    wait_until("writes after a start", || writer.write(&cluster));
    cluster.nodes[0].kill();
    cluster.start_all();
    writer.read(&cluster);
    assert!(cluster.nodes[0].stop().success());
    let status = cluster.nodes[0].lines();
    assert!(!status.contains("panicked"), "{}", cluster.nodes[0].last_lines());
}

/// Writes large values and remembers which of them were acknowledged.
#[derive(Debug, Default)]
struct Writer {
    count: usize,
    acknowledged: BTreeMap<String, String>,
}

impl Writer {
    /// Writes the next value, and returns whether it was accepted.
    fn write(&mut self, cluster: &Cluster) -> bool {
        self.count += 1;
        let key = format!("key{}", self.count % KEYS);
        let value = format!("{} {}", self.count, "x".repeat(VALUE_BYTES));
        let status = cluster
            .client_without_retries(0)
            .put(&key, &value)
            .map_or(0, |response| response.status);
        match status {
            200 => drop(self.acknowledged.insert(key, value)),
            // The write was refused and has changed nothing.
            503 | 507 => {}
            _ => drop(self.acknowledged.remove(&key)),
        }
        if status != 200 {
            // Sleep: it sets the pace of refused writes, between which the node tries to find room.
            thread::sleep(Duration::from_millis(20));
        }
        status == 200
    }

    /// Checks that everything acknowledged is still there.
    #[track_caller]
    fn read(&self, cluster: &Cluster) {
        for (key, value) in &self.acknowledged {
            let response = cluster.client(0).get(&format!("/kv/{key}")).unwrap();
            let found = response.json();
            assert!(found["value"] == value.as_str(), "{key}: {}", response.status);
        }
    }
}
