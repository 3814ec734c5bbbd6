//! Random nodes are repeatedly killed and restarted under load.

use std::{sync::Arc, thread, time::Duration};

use harness::{Cluster, SHORT_REQUEST_TIMEOUT, http::Client};
use kernel::Rng;

use crate::support::{
    load::{Load, read_everything, wait_for_writes},
    recorder::Recorder,
    report::{number, report, seed},
};

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn no_acknowledged_write_is_lost_and_no_read_is_stale_after_kills() {
    let kills = number("ARCHIPEL_KILLS", 12);
    let seed = seed();
    let mut random = Rng::new(seed);
    let mut cluster =
        Cluster::start("kills", 3, &[&SHORT_REQUEST_TIMEOUT[..], &["--segment-mib", "8"]].concat());
    let recorder = Arc::new(Recorder::new());
    let load = Load::start(&recorder, &cluster.client_ports(), 8);
    let ballast = start_ballast(&cluster.client_ports());
    let mut killed = 0;
    while killed < kills {
        wait_for_writes(&recorder, 10 + random.below(60));
        if random.ratio(1, 6) {
            pause_node(&cluster, &mut random);
            continue;
        }
        let victims = choose_victims(&mut random);
        for victim in &victims {
            cluster.nodes[*victim].kill();
            killed += 1;
        }
        // Sleep: the length of the fault is part of the input.
        thread::sleep(Duration::from_millis(random.below(500)));
        for victim in victims {
            cluster.nodes[victim].start();
        }
    }
    cluster.wait_until_ready();
    wait_for_writes(&recorder, 20);
    load.stop();
    ballast.stop();
    read_everything(&recorder, &cluster.client_ports());
    cluster.wait_until_replicas_agree();
    let tally = recorder.judge(&cluster.folder);
    report(&format!("{killed} kills from seed {seed}: {tally:?}"));
}

/// Writes large values to one key, so that log segments are created and deleted and the tables are flushed while nodes
/// are killed.
fn start_ballast(ports: &[u16]) -> Load {
    let mut clients: Vec<Client> = ports.iter().map(|port| Client::new(*port)).collect();
    let value = "x".repeat(200_000);
    let write = move || {
        let _ = clients[0].put("ballast", &value);
        clients.rotate_left(1);
    };
    Load::repeat(Duration::from_millis(20), [write])
}

/// Mostly one node, sometimes two, sometimes all.
fn choose_victims(random: &mut Rng) -> Vec<usize> {
    let first = usize::try_from(random.below(3)).expect("below 3");
    let count = match random.below(10) {
        0..6 => 1,
        6..9 => 2,
        _ => 3,
    };
    (0..count).map(|step| (first + step) % 3).collect()
}

/// Pauses a node for a while. It then resumes as if no time had passed.
fn pause_node(cluster: &Cluster, random: &mut Rng) {
    let node = &cluster.nodes[usize::try_from(random.below(3)).expect("below 3")];
    node.pause();
    // Sleep: the length of the fault is part of the input.
    thread::sleep(Duration::from_millis(random.below(800)));
    node.resume();
}
