//! With `--memory-mib`, a node keeps its data in memory, and reports when the data no longer fits.

use std::ops::Range;

use harness::{program, wait_for, wait_until};
use serde_json::Value;

use crate::redis::{
    resp::{Connection, Reply, encode, ok},
    servers::Server,
};

/// So many keys take 1 MiB.
const KEYS_PER_MIB: usize = 128;

fn value_of(number: usize) -> String {
    format!("{number:08}").repeat(1024)
}

/// Writes the keys of these megabytes, one pipeline for each.
pub(super) fn write(client: &mut Connection, mibs: Range<usize>) {
    for mib in mibs {
        let numbers = mib * KEYS_PER_MIB..(mib + 1) * KEYS_PER_MIB;
        let set = |number: usize| encode(&["set", &number.to_string(), &value_of(number)]);
        client.send_raw(&numbers.clone().flat_map(set).collect::<Vec<u8>>()).unwrap();
        for _ in numbers {
            assert_eq!(client.read().unwrap(), ok());
        }
    }
}

fn assert_values(client: &mut Connection, mibs: usize) {
    for number in (0..mibs * KEYS_PER_MIB).step_by(7) {
        let reply = client.execute(&["get", &number.to_string()]).unwrap();
        assert!(reply == Reply::Bulk(value_of(number)), "key {number}");
    }
}

/// Waits until the status of a node says that at least so much data is in its memory, and that all of it fits.
fn wait_until_resident(server: &mut Server, node: usize, mib: u64) {
    wait_until("the data is in memory", || {
        let memory = memory_of(server, node);
        memory["dataFits"] == true && memory["cachedBytes"].as_u64() >= Some(mib << 20)
    });
}

pub(super) fn memory_of(server: &mut Server, node: usize) -> Value {
    server.cluster().status(node).unwrap_or_default()["machine"]["memory"].take()
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn the_doctor_names_a_memory_limit_with_which_the_data_fits_again() {
    let mut server = Server::archipel_with(1, &["--memory-mib", "256"]);
    write(&mut server.open(0), 0..160);
    let recommended = wait_for("the status says that the data does not fit", || {
        memory_of(&mut server, 0)["recommendedMib"].as_u64()
    });
    assert_values(&mut server.open(0), 160);
    let addresses = server.cluster().addresses();
    let doctor = harness::run(harness::archipel().args(["doctor", "--cluster", &addresses]));
    assert!(doctor.stdout.contains("restart the node with --memory-mib"), "{doctor:?}");

    server.kill(0);
    let options = &mut server.cluster().nodes[0].options;
    let position = options.iter().position(|option| option == "--memory-mib").unwrap();
    options[position + 1] = recommended.to_string();
    server.restart_with(0, program());
    // The last writes are replayed from the log, and enter the cache only with the next flush.
    wait_until_resident(&mut server, 0, 140);
    assert_values(&mut server.open(0), 160);
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn writes_that_are_too_few_for_a_flush_enter_the_cache_when_the_writes_pause() {
    let mut server = Server::archipel_with(1, &["--memory-mib", "1024"]);
    write(&mut server.open(0), 0..8);
    // The pauses of a slow client can flush all but the last 3 MiB earlier.
    wait_until_resident(&mut server, 0, 5);
    assert_values(&mut server.open(0), 8);
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn a_node_that_installs_a_snapshot_loads_it_into_memory() {
    let options = ["--memory-mib", "512", "--retain-mib", "1", "--segment-mib", "8"];
    let mut server = Server::archipel_with(3, &options);
    write(&mut server.open(0), 0..15);
    server.kill(2);
    server.cluster().wait_for_leader_among(&[0, 1]);
    write(&mut server.open(0), 15..90);
    server.restart_with(2, program());
    wait_until("the node has received a snapshot", || {
        server.cluster().metric(2, "archipel_snapshots_received_total") > 0
    });
    wait_until_resident(&mut server, 2, 75);
    assert_values(&mut server.open(2), 90);
}
