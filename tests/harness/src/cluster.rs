//! A cluster whose nodes the test starts and ends one by one.

use std::collections::BTreeMap;

use fault_proxy::Network;
use serde_json::{Value, json};

use crate::{
    folder::Folder,
    http::Client,
    node::Node,
    ports::free_port,
    status::metric,
    wait::{wait_for, wait_until},
};

/// Options for a shorter request timeout than the default, so that a client continues soon after its request was lost
/// in a node failure.
pub const SHORT_REQUEST_TIMEOUT: [&str; 2] = ["--request-timeout-ms", "1000"];

/// A request timeout that a busy machine does not reach.
const LONG_REQUEST_TIMEOUT: [&str; 2] = ["--request-timeout-ms", "30000"];
/// Options for election timeouts that a busy machine does not reach.
pub const LONG_ELECTION_TIMEOUT: [&str; 4] =
    ["--election-min-ms", "3000", "--election-max-ms", "4000"];

/// The nodes of one cluster, named `node1`, `node2` and so on. They are killed when this value is dropped.
#[derive(Debug)]
pub struct Cluster {
    /// The nodes. They are dropped before their folder.
    pub nodes: Vec<Node>,
    /// The folder with their data and log lines.
    pub folder: Folder,
    /// The links between the nodes, if the test can cut them.
    network: Option<Network>,
}

impl Cluster {
    /// Starts `count` nodes with these options for `archipel node`, and waits until they serve. On a busy machine,
    /// there may be an election or a timeout at any moment.
    #[must_use]
    #[track_caller]
    pub fn start(test: &str, count: usize, options: &[&str]) -> Self {
        let mut cluster = Self::new(test, count);
        cluster.add_options(options);
        cluster.start_all();
        cluster
    }

    /// Like [`Cluster::start`], with links that can be cut or slowed down.
    pub fn start_with_network(test: &str, count: usize, options: &[&str]) -> Self {
        let mut cluster = Self::with_network(test, count);
        cluster.add_options(options);
        cluster.start_all();
        cluster
    }

    /// Like [`Cluster::start`], for tests that are not about elections: see [`Cluster::start_all_steady`].
    pub fn start_steady(test: &str, count: usize, options: &[&str]) -> Self {
        let mut cluster = Self::new(test, count);
        cluster.start_all_steady(options);
        cluster
    }

    /// Creates nodes that reach each other directly and are not running.
    #[must_use]
    pub fn new(test: &str, count: usize) -> Self {
        let mut cluster = Self::unconnected(test, count);
        cluster.connect();
        cluster
    }

    /// Like [`Cluster::new`], with links that can be cut or slowed down.
    #[must_use]
    pub fn with_network(test: &str, count: usize) -> Self {
        let mut cluster = Self::unconnected(test, count);
        let ports: Vec<u16> = cluster.nodes.iter().map(|node| node.peer_port).collect();
        let network = Network::per_link(&ports).expect("the system gives ports");
        cluster.connect_through(|from, to| network.port(from, to));
        Self { network: Some(network), ..cluster }
    }

    /// Creates nodes that do not know each other yet and are not running.
    #[must_use]
    pub fn unconnected(test: &str, count: usize) -> Self {
        Self::with_names(test, (1..=count).map(|number| format!("node{number}")))
    }

    /// Like [`Cluster::unconnected`], with these names.
    #[must_use]
    pub fn with_names(test: &str, names: impl Iterator<Item = String>) -> Self {
        let folder = Folder::new(test);
        let nodes = names.map(|name| Node::new(&folder, &name)).collect();
        Self { nodes, folder, network: None }
    }

    /// Adds options for `archipel node` to all nodes.
    pub fn add_options(&mut self, options: &[&str]) {
        self.nodes.iter_mut().for_each(|node| node.add_options(options));
    }

    /// Gives each node the addresses of the others.
    pub fn connect(&mut self) {
        let ports: Vec<u16> = self.nodes.iter().map(|node| node.peer_port).collect();
        self.connect_through(|_, to| ports[to]);
    }

    /// Like [`Cluster::connect`], but `port(from, to)` returns the port at which node `from` reaches node `to`.
    fn connect_through(&mut self, port: impl Fn(usize, usize) -> u16) {
        for from in 0..self.nodes.len() {
            let others = self.nodes.iter().enumerate().filter(|(to, _)| *to != from);
            let peers: Vec<String> = others
                .map(|(to, node)| format!("{}={}/{}", node.name, node.address(), port(from, to)))
                .collect();
            if !peers.is_empty() {
                self.nodes[from].add_options(&["--peers", &peers.join(",")]);
            }
        }
    }

    /// Starts all nodes that are not running, and waits until all of them serve.
    #[track_caller]
    pub fn start_all(&mut self) {
        self.nodes.iter_mut().filter(|node| !node.is_started()).for_each(Node::start);
        self.wait_until_ready();
    }

    /// Sends `kill -9` to all nodes, as close together as possible.
    pub fn kill_all(&mut self) {
        let started = self.nodes.iter_mut().filter(|node| node.is_started());
        for node in started {
            if node.exit_status().is_none() {
                node.process().signal(crate::Signal::KILL);
            }
        }
        self.nodes.iter_mut().for_each(Node::kill);
    }

    /// Waits until linearizable reads work on each running node.
    #[track_caller]
    pub fn wait_until_ready(&mut self) {
        self.nodes.iter_mut().filter(|node| node.is_started()).for_each(Node::wait_until_ready);
    }

    /// Waits until linearizable reads work on the nodes with these indexes.
    #[track_caller]
    pub fn wait_until_nodes_are_ready(&mut self, indexes: &[usize]) {
        for index in indexes {
            self.nodes[*index].wait_until_ready();
        }
    }

    /// Waits until each running node writes the latest format that it reads. Members of a new cluster take a moment to
    /// announce which format they support, and behave like earlier versions until then.
    #[track_caller]
    pub fn wait_for_latest_format(&self) {
        let is_latest = |status: Value| {
            let format = &status["format"];
            format["writes"].is_u64() && format["writes"] == format["reads"]
        };
        let started = || self.nodes.iter().filter(|node| node.is_started());
        wait_until("all nodes write the latest format", || {
            started().all(|node| node.status().is_some_and(is_latest))
        });
    }

    /// Waits for a leader and returns its index.
    #[track_caller]
    pub fn wait_for_leader(&self) -> usize {
        self.wait_for_leader_among(&(0..self.nodes.len()).collect::<Vec<usize>>())
    }

    /// Waits until one of these nodes is the leader, and returns its index. A deposed leader may still report itself as
    /// the leader, so the highest term decides.
    #[track_caller]
    pub fn wait_for_leader_among(&self, indexes: &[usize]) -> usize {
        let term_as_leader = |index: &usize| {
            let status = self.status(*index)?;
            (status["role"] == "leader").then(|| (status["term"].as_u64(), *index))
        };
        wait_for("a leader", || indexes.iter().filter_map(term_as_leader).max()).1
    }

    /// The status that a node reports; nothing if it does not respond.
    #[must_use]
    pub fn status(&self, index: usize) -> Option<Value> {
        self.nodes[index].status()
    }

    /// The HTTP ports of all nodes.
    #[must_use]
    pub fn client_ports(&self) -> Vec<u16> {
        self.nodes.iter().map(|node| node.client_port).collect()
    }

    /// The HTTP addresses of all nodes, in the format of `--cluster`.
    #[must_use]
    pub fn addresses(&self) -> String {
        self.nodes.iter().map(Node::address).collect::<Vec<String>>().join(",")
    }

    /// Starts the nodes with timeouts so long that the leader stays and requests do not time out.
    ///
    /// Only the first node has the default election timeout, so that the first election comes soon. It then transfers
    /// leadership to the second one. Its later pre-votes fail as long as the others have a leader.
    pub fn start_all_steady(&mut self, options: &[&str]) {
        self.add_options(options);
        if !options.contains(&LONG_REQUEST_TIMEOUT[0]) {
            self.add_options(&LONG_REQUEST_TIMEOUT);
        }
        self.nodes[1..].iter_mut().for_each(|node| node.add_options(&LONG_ELECTION_TIMEOUT));
        self.start_all();
        if self.nodes.len() > 1 {
            self.transfer_leadership(1);
            self.wait_until_ready();
        }
    }

    /// Makes the node with this index the leader.
    pub fn transfer_leadership(&self, to: usize) {
        let body = json!({ "to": self.nodes[to].name });
        wait_until("leadership is transferred", || {
            let leader = self.wait_for_leader();
            if leader != to {
                let _ = self.client_without_retries(leader).post("/leader/transfer", &body);
            }
            leader == to
        });
    }

    /// Gives each node a port for another protocol with this option, and returns the ports.
    pub fn add_ports(&mut self, option: &str) -> Vec<u16> {
        let ports: Vec<u16> = self.nodes.iter().map(|_| free_port()).collect();
        for (node, port) in self.nodes.iter_mut().zip(&ports) {
            node.add_options(&[option, &format!("127.0.0.1:{port}")]);
        }
        ports
    }

    /// Returns a client of this node that retries requests while there is no leader.
    pub fn client(&self, index: usize) -> Client {
        self.client_without_retries(index).with_retries()
    }

    /// Returns a client of this node that never retries, so it also returns refusals.
    pub fn client_without_retries(&self, index: usize) -> Client {
        Client::new(self.nodes[index].client_port)
    }

    /// The links between the nodes.
    pub fn network(&self) -> &Network {
        self.network.as_ref().expect("the cluster was created with a network")
    }

    /// The value of a node's metric.
    pub fn metric(&self, index: usize, name: &str) -> u64 {
        let value = metric(self.nodes[index].client_port, name);
        value.unwrap_or_else(|| panic!("node {index} reports no {name}")) as u64
    }

    /// Waits until all replicas contain the same key/value pairs, and returns the pairs.
    #[track_caller]
    pub fn wait_until_replicas_agree(&self) -> BTreeMap<String, String> {
        wait_for("the same pairs on all nodes", || {
            let mut copies = (0..self.nodes.len()).map(|index| self.client(index).copy());
            let first = copies.next()??;
            copies.all(|copy| copy.as_ref() == Some(&first)).then_some(first)
        })
    }

    /// Waits until each node's local replica stores `value` under `key`.
    #[track_caller]
    pub fn wait_until_replicated(&self, key: &str, value: &str) {
        for index in 0..self.nodes.len() {
            let mut client = self.client(index);
            wait_until("all nodes have the pair", || {
                let response = client.get(&format!("/kv/{key}?consistency=stale"));
                response.is_ok_and(|response| {
                    response.status == 200 && response.json()["value"] == value
                })
            });
        }
    }
}
