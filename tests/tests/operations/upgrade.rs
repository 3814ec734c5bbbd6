//! A rolling upgrade of a cluster from an earlier build to this one, while clients send requests. `cargo xtask soak
//! --upgrade` builds the earlier programs and runs this, and the modules `upgrade` of the other systems.

use std::{
    collections::BTreeSet,
    env,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use harness::{
    Cluster,
    http::{Client, Outcome, RequestError},
    program, wait_for, wait_until,
};
use serde_json::json;

use crate::{
    dynamo::carts::{Customers, total},
    support::{
        load::{HttpClient, Load, read_everything, wait_for_writes},
        recorder::Recorder,
        report::report,
        steady::run,
    },
};

/// The minimum number of writes between two upgrade steps.
pub(crate) const WRITES: u64 = 300;

#[test]
#[ignore = "needs the program of an earlier build: `cargo xtask soak --upgrade` runs it"]
fn soak_an_upgrade_of_a_store_loses_and_refuses_no_write() {
    let mut cluster = start_old("upgrade", &["--segment-mib", "8"]);
    let recorder = Arc::new(Recorder::new());
    let ports = cluster.client_ports();
    let load = Load::start_with(&recorder, 6, || vec![FailoverClient::of(&ports, 0)]);
    upgrade(&mut cluster, || wait_for_writes(&recorder, WRITES));
    load.stop();
    read_everything(&recorder, &ports);
    let pairs = cluster.wait_until_replicas_agree().len();
    let hashes = (0..ports.len()).map(|index| history_hash(&cluster, index));
    assert_eq!(hashes.collect::<BTreeSet<String>>().len(), 1, "all nodes have the same history");
    let tally = recorder.judge(&cluster.folder);
    assert_eq!(tally.unknown, 0, "some node always responds: {tally:?}");
    report(&format!(
        "store upgraded: {} reads and {} writes done, {} not, since the key was not as expected; no request failed, \
         no write is lost, and all nodes hold the same history and {pairs} pairs",
        tally.reads, tally.writes, tally.failed
    ));
}

#[test]
#[ignore = "needs the program of an earlier build: `cargo xtask soak --upgrade` runs it"]
fn soak_an_upgrade_of_a_leaderless_store_loses_no_item() {
    let mut cluster = start_old("dynamo-upgrade", &["--system", "dynamo"]);
    let customers = Customers::start("item", &cluster.client_ports(), 4);
    upgrade(&mut cluster, || customers.wait_for(WRITES as usize));
    let acknowledged = customers.stop();
    let found = total(&cluster, &acknowledged);
    report(&format!(
        "leaderless store upgraded: {} items were acknowledged, and the carts have {found}",
        acknowledged.len()
    ));
}

/// The hash over all revisions in a node's tables, with the last revision.
fn history_hash(cluster: &Cluster, index: usize) -> String {
    let response = cluster.client(index).post("/v3/maintenance/hashkv", &json!({})).unwrap();
    assert_eq!(response.status, 200, "{}", response.text);
    let body = response.json();
    format!("{} at {}", body["hash"], body["hash_revision"])
}

/// Starts a cluster of three nodes with the program in `ARCHIPEL_OLD`.
pub(crate) fn start_old(test: &str, options: &[&str]) -> Cluster {
    let mut cluster = create_old(test, options);
    cluster.start_all();
    cluster
}

/// Like [`start_old`], but the nodes are not running yet.
pub(crate) fn create_old(test: &str, options: &[&str]) -> Cluster {
    let old = env::var_os("ARCHIPEL_OLD").map(PathBuf::from);
    let old = old.expect("ARCHIPEL_OLD names the program of an earlier build");
    let mut cluster = Cluster::new(test, 3);
    cluster.add_options(options);
    for node in &mut cluster.nodes {
        node.program.clone_from(&old);
    }
    cluster
}

/// Follows docs/deploy/upgrade.md node by node. The first node is downgraded once, which is allowed until all nodes are
/// upgraded. Between two steps, `work` waits for the clients.
pub(crate) fn upgrade(cluster: &mut Cluster, work: impl Fn()) {
    let old = cluster.nodes[0].program.clone();
    let new = program().to_owned();
    let has_leader = wait_for("a status", || cluster.status(0))["system"] != "dynamo";
    for (index, program) in [(0, &new), (0, &old), (0, &new), (1, &new), (2, &new)] {
        work();
        if has_leader && cluster.wait_for_leader() == index {
            let address = cluster.nodes[index].address();
            let handed_over = run(&["leader", "transfer", "--cluster", &address]);
            assert_eq!(handed_over.code, Some(0), "{handed_over:?}");
        }
        let node = &mut cluster.nodes[index];
        assert!(node.stop().success(), "{}", node.last_lines());
        node.program.clone_from(program);
        node.start();
        cluster.wait_until_nodes_are_ready(&[index]);
        let all = cluster.addresses();
        wait_until("a doctor who finds nothing", || {
            run(&["doctor", "--cluster", &all]).code == Some(0)
        });
    }
    // Otherwise the last writes could all be in the old format.
    cluster.wait_for_latest_format();
    work();
}

/// How often a client lost its node while it took a task, over all clients.
pub(crate) static LOST_TAKES: AtomicU64 = AtomicU64::new(0);

/// A client that follows docs/deploy/upgrade.md: it knows all nodes, and uses the next one if its node is gone. None of
/// its requests may fail.
pub(crate) struct FailoverClient {
    clients: Vec<Client>,
    /// The index of the current node.
    current: usize,
    name: String,
    serial: u64,
}

impl HttpClient for FailoverClient {
    fn of(ports: &[u16], index: usize) -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let clients = ports.iter().map(|port| Client::new(*port)).collect();
        Self { clients, current: index, name: format!("patient{number}"), serial: 0 }
    }

    fn request(&mut self, method: &str, path: &str, body: &[u8]) -> Outcome {
        self.serial += 1;
        let serial = self.serial.to_string();
        // With a client id and a serial, a retried request takes effect only once.
        let session = [("X-Client-Id", self.name.as_str()), ("X-Serial", serial.as_str())];
        wait_for(&format!("a node that responds to {method} {path}"), || {
            let index = self.current % self.clients.len();
            let error = match self.clients[index].request(method, path, &session, body) {
                Ok(response) => {
                    assert!(response.status < 500, "{method} {path} failed: {}", response.text);
                    return Some(Ok(response));
                }
                Err(error) => error,
            };
            self.current += 1;
            // Taking a task has no such protection: the task may have been delivered, and returns when its lease
            // expires.
            if path.starts_with("/dequeue") && matches!(error, RequestError::Lost(_)) {
                LOST_TAKES.fetch_add(1, Ordering::Relaxed);
                return Some(Err(error));
            }
            None
        })
    }
}
