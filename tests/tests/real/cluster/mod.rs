//! Clusters of real processes on this machine.

mod machine_lock;
mod node;
mod run;

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process, thread,
    time::{Duration, Instant},
};

pub(crate) use archipel_tests::{free_port, free_ports, program};
pub(crate) use machine_lock::MachineLock;
pub(crate) use node::Node;
pub(crate) use run::{CommandResult, archipel, run_to_completion};
use serde_json::Value;

use crate::{client::Client, network::Network};

/// Options for a shorter request timeout than by default, so that a client continues soon after its request was lost
/// with a node.
pub(crate) const SHORT_REQUEST_TIMEOUT: [&str; 2] = ["--request-timeout-ms", "1000"];

/// The longest wait for anything that should happen soon.
pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(30);

/// The folder of one test. It is removed at the end unless the test failed.
#[derive(Debug)]
pub(crate) struct Folder {
    pub(crate) path: PathBuf,
}

impl Folder {
    /// An empty folder.
    pub(crate) fn new(test: &str) -> Self {
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{test}-{}", process::id()));
        let _ = fs::remove_dir_all(&path);
        fs::create_dir_all(&path).expect("the target folder can be written");
        Self { path }
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("The folder {} is kept.", self.path.display());
        } else {
            let _ = fs::remove_dir_all(&self.path);
        }
    }
}

/// The nodes of one cluster. They stop when this value is dropped, which also prints their last log lines if the test
/// failed.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) nodes: Vec<Node>,
    /// The links between the nodes, if the test can cut them.
    pub(crate) network: Option<Network>,
    pub(crate) folder: Folder,
    _machine_lock: MachineLock,
}

impl Cluster {
    /// Starts `count` nodes for `test`, and waits until they serve.
    pub(crate) fn start(test: &str, count: usize) -> Self {
        let mut cluster = Self::new(test, count, MachineLock::shared());
        cluster.set_peer_addresses(None);
        cluster.start_all();
        cluster
    }

    /// Like [`Cluster::start_with_options`], but no other test runs at the same time, so that measured times are
    /// meaningful.
    pub(crate) fn start_exclusively(test: &str, count: usize, options: &[&str]) -> Self {
        let mut cluster = Self::new(test, count, MachineLock::exclusive());
        cluster.set_peer_addresses(None);
        cluster.add_options(options);
        cluster.start_all();
        cluster
    }

    /// Like [`Cluster::start`], with additional options for `archipel node`.
    pub(crate) fn start_with_options(test: &str, count: usize, options: &[&str]) -> Self {
        let mut cluster = Self::new(test, count, MachineLock::shared());
        cluster.set_peer_addresses(None);
        cluster.add_options(options);
        cluster.start_all();
        cluster
    }

    /// Adds options for `archipel node` to all nodes.
    pub(crate) fn add_options(&mut self, options: &[&str]) {
        for node in &mut self.nodes {
            node.options.extend(options.iter().copied().map(String::from));
        }
    }

    /// Like [`Cluster::start_with_options`], with a network in which each link between two nodes can be cut.
    pub(crate) fn start_with_network(test: &str, count: usize, options: &[&str]) -> Self {
        let mut cluster = Self::new(test, count, MachineLock::shared());
        cluster.add_options(options);
        cluster.add_network();
        cluster.start_all();
        cluster
    }

    /// Lets the nodes reach each other through links that can be cut or slowed down.
    pub(crate) fn add_network(&mut self) {
        let ports: Vec<u16> = self.nodes.iter().map(|node| node.peer_port).collect();
        let network = Network::new(&ports);
        self.set_peer_addresses(Some(&network));
        self.network = Some(network);
    }

    /// Creates nodes that do not know each other yet and are not running.
    pub(crate) fn new(test: &str, count: usize, machine_lock: MachineLock) -> Self {
        let folder = Folder::new(test);
        let name = |number| format!("node{number}");
        let nodes = (1..=count).map(|number| Node::new(&folder.path, &name(number))).collect();
        Self { nodes, network: None, folder, _machine_lock: machine_lock }
    }

    /// Sets the addresses at which each node reaches the others: directly, or through the links of `network`.
    pub(crate) fn set_peer_addresses(&mut self, network: Option<&Network>) {
        let addresses: Vec<(String, u16, u16)> = self
            .nodes
            .iter()
            .map(|node| (node.name.clone(), node.client_port, node.peer_port))
            .collect();
        for (own, node) in self.nodes.iter_mut().enumerate() {
            let others = addresses.iter().enumerate().filter(|(other, _)| *other != own);
            let peers: Vec<String> = others
                .map(|(other, (name, client_port, peer_port))| {
                    let port = network.map_or(*peer_port, |network| network.port(own, other));
                    format!("{name}=127.0.0.1:{client_port}/{port}")
                })
                .collect();
            if !peers.is_empty() {
                node.options.extend([String::from("--peers"), peers.join(",")]);
            }
        }
    }

    /// Starts all nodes that are not running, and waits until all of them serve.
    pub(crate) fn start_all(&mut self) {
        for node in self.nodes.iter_mut().filter(|node| !node.is_started()) {
            node.start();
        }
        self.wait_until_ready();
    }

    /// Sends `kill -9` to all nodes, as close together as possible.
    pub(crate) fn kill_all(&mut self) {
        for node in &mut self.nodes {
            node.kill();
        }
    }

    /// Waits until linearizable reads work on each running node.
    pub(crate) fn wait_until_ready(&mut self) {
        let running = (0..self.nodes.len()).filter(|index| self.nodes[*index].is_started());
        self.wait_until_nodes_are_ready(&running.collect::<Vec<usize>>());
    }

    /// Waits until linearizable reads work on the nodes with these indexes.
    pub(crate) fn wait_until_nodes_are_ready(&mut self, indexes: &[usize]) {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        for index in indexes {
            let node = &mut self.nodes[*index];
            let mut client = node.client();
            while !client.get("/ready").is_ok_and(|response| response.status == 200) {
                if let Some(status) = node.exit_status() {
                    panic!("{} ended with {status}\n{}", node.name, node.last_lines());
                }
                assert!(
                    Instant::now() < deadline,
                    "{} is not ready within {WAIT_TIMEOUT:?}",
                    node.name
                );
                thread::sleep(Duration::from_millis(10));
            }
        }
    }

    /// Returns a client of this node that repeats requests while there is no leader.
    pub(crate) fn client(&self, index: usize) -> Client {
        self.nodes[index].client().with_retries()
    }

    /// Returns a client of this node that returns every response, also refusals.
    pub(crate) fn client_without_retries(&self, index: usize) -> Client {
        self.nodes[index].client()
    }

    /// The client ports of all nodes.
    pub(crate) fn client_ports(&self) -> Vec<u16> {
        self.nodes.iter().map(|node| node.client_port).collect()
    }

    /// The client addresses of all nodes, in the format of the command line.
    pub(crate) fn addresses(&self) -> String {
        let addresses: Vec<String> = self.nodes.iter().map(Node::address).collect();
        addresses.join(",")
    }

    /// The links between the nodes, in a cluster that was started with a network.
    pub(crate) fn network(&self) -> &Network {
        self.network.as_ref().expect("the cluster was started with a network")
    }

    /// Waits for a leader and returns its index.
    pub(crate) fn wait_for_leader(&self) -> usize {
        let all: Vec<usize> = (0..self.nodes.len()).collect();
        self.wait_for_leader_among(&all)
    }

    /// Waits until one of these nodes is the leader, and returns its index. An old leader that has not noticed its
    /// successor has the lower term.
    pub(crate) fn wait_for_leader_among(&self, indexes: &[usize]) -> usize {
        let found = wait_for("a leader", || {
            let leaders = indexes.iter().filter_map(|index| {
                let status = self.status(*index)?;
                (status["role"] == "leader").then(|| (status["term"].as_u64(), *index))
            });
            leaders.max()
        });
        found.1
    }

    /// The status that a node reports; nothing if it does not respond.
    pub(crate) fn status(&self, index: usize) -> Option<Value> {
        if !self.nodes[index].is_started() {
            return None;
        }
        let response = self.client(index).get("/status").ok()?;
        Some(response.json())
    }

    /// Waits until the copies of all nodes have the same pairs, and returns these.
    pub(crate) fn wait_until_replicas_agree(&self) -> BTreeMap<String, String> {
        wait_for("the same pairs on all nodes", || {
            let mut copies = (0..self.nodes.len()).map(|index| self.client(index).copy());
            let first = copies.next()??;
            copies.all(|copy| copy.as_ref() == Some(&first)).then_some(first)
        })
    }

    /// Waits until each node's own copy has `value` under `key`.
    pub(crate) fn wait_until_replicated(&self, key: &str, value: &str) {
        for index in 0..self.nodes.len() {
            let mut client = self.client(index);
            wait_for("a pair on all nodes", || {
                let response = client.get(&format!("/kv/{key}?consistency=stale")).ok()?;
                (response.status == 200 && response.json()["value"] == value).then_some(())
            });
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.kill_all();
        if thread::panicking() {
            for node in &self.nodes {
                eprintln!("{}", node.last_lines());
            }
        }
    }
}

/// Calls a function until it returns a value, or until a timeout.
pub(crate) fn wait_for<T>(what: &str, mut request: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(found) = request() {
            return found;
        }
        assert!(
            start.elapsed() < WAIT_TIMEOUT,
            "there is no such thing within {WAIT_TIMEOUT:?}: {what}"
        );
        thread::sleep(Duration::from_millis(5));
    }
}
