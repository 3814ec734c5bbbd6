//! A cluster whose nodes the test starts and ends one by one.

use serde_json::Value;

use crate::{
    folder::Folder,
    node::Node,
    wait::{wait_for, wait_until},
};

/// The nodes of one cluster, named `node1`, `node2` and so on. They are killed when this value is dropped.
#[derive(Debug)]
pub struct Cluster {
    /// The nodes. They are dropped before their folder.
    pub nodes: Vec<Node>,
    /// The folder with their data and log lines.
    pub folder: Folder,
}

impl Cluster {
    /// Starts `count` nodes with these options for `archipel node`, and waits until they serve.
    #[must_use]
    #[track_caller]
    pub fn start(test: &str, count: usize, options: &[&str]) -> Self {
        let mut cluster = Self::new(test, count);
        cluster.connect();
        cluster.add_options(options);
        cluster.start_all();
        cluster
    }

    /// Creates nodes that do not know each other yet and are not running.
    #[must_use]
    pub fn new(test: &str, count: usize) -> Self {
        let folder = Folder::new(test);
        let nodes = (1..=count).map(|number| Node::new(&folder, &format!("node{number}")));
        Self { nodes: nodes.collect(), folder }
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

    /// Like [`Cluster::connect`], with the port at which the node with the first index reaches that with the second.
    pub fn connect_through(&mut self, port: impl Fn(usize, usize) -> u16) {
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

    /// Waits until one of these nodes is the leader, and returns its index. An old leader that has not noticed its
    /// successor has the lower term.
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
}
