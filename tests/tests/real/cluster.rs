//! The harness's cluster, with HTTP clients and with links that can be cut.

use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
};

use fault_proxy::Network;
use harness::{CommandResult, free_port, run, wait_for, wait_until};
use serde_json::json;

use crate::real::client::Client;

/// Options for a shorter request timeout than by default, so that a client continues soon after its request was lost
/// with a node.
pub(crate) const SHORT_REQUEST_TIMEOUT: [&str; 2] = ["--request-timeout-ms", "1000"];

/// Timeouts that a busy machine does not reach.
const LONG_REQUEST_TIMEOUT: [&str; 2] = ["--request-timeout-ms", "30000"];
pub(crate) const LONG_ELECTION_TIMEOUT: [&str; 4] =
    ["--election-min-ms", "3000", "--election-max-ms", "4000"];

/// Runs `archipel` with these arguments to its end.
#[track_caller]
pub(crate) fn archipel(arguments: &[&str]) -> CommandResult {
    run(harness::archipel().args(arguments))
}

/// The nodes of one cluster, and the links between them if the test can cut these.
#[derive(Debug)]
pub(crate) struct Cluster {
    processes: harness::Cluster,
    network: Option<Network>,
}

impl Deref for Cluster {
    type Target = harness::Cluster;

    fn deref(&self) -> &Self::Target {
        &self.processes
    }
}

impl DerefMut for Cluster {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.processes
    }
}

impl Cluster {
    /// Creates nodes that reach each other directly and are not running.
    pub(crate) fn new(test: &str, count: usize) -> Self {
        let mut processes = harness::Cluster::new(test, count);
        processes.connect();
        Self { processes, network: None }
    }

    /// Like [`Cluster::new`], with links that can be cut or slowed down.
    pub(crate) fn with_network(test: &str, count: usize) -> Self {
        let mut processes = harness::Cluster::new(test, count);
        let ports: Vec<u16> = processes.nodes.iter().map(|node| node.peer_port).collect();
        let network = Network::per_link(&ports).expect("the system gives ports");
        processes.connect_through(|from, to| network.port(from, to));
        Self { processes, network: Some(network) }
    }

    /// Starts nodes with these options, and waits until they serve. On a busy machine, there may be an election or a
    /// timeout at any moment.
    pub(crate) fn start(test: &str, count: usize, options: &[&str]) -> Self {
        Self { processes: harness::Cluster::start(test, count, options), network: None }
    }

    /// Like [`Cluster::start`], with links that can be cut or slowed down.
    pub(crate) fn start_with_network(test: &str, count: usize, options: &[&str]) -> Self {
        let mut cluster = Self::with_network(test, count);
        cluster.add_options(options);
        cluster.start_all();
        cluster
    }

    /// Like [`Cluster::start`], for tests that are not about elections: see [`Cluster::start_all_steady`].
    pub(crate) fn start_steady(test: &str, count: usize, options: &[&str]) -> Self {
        let mut cluster = Self::new(test, count);
        cluster.start_all_steady(options);
        cluster
    }

    /// Starts the nodes with timeouts so long that the leader stays and requests do not time out.
    ///
    /// Only the first node has the default election timeout, so that the first election comes soon. It then transfers
    /// leadership to the second one. Its later pre-votes fail as long as the others have a leader.
    pub(crate) fn start_all_steady(&mut self, options: &[&str]) {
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
    pub(crate) fn transfer_leadership(&self, to: usize) {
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
    pub(crate) fn add_ports(&mut self, option: &str) -> Vec<u16> {
        let ports: Vec<u16> = self.nodes.iter().map(|_| free_port()).collect();
        for (node, port) in self.nodes.iter_mut().zip(&ports) {
            node.add_options(&[option, &format!("127.0.0.1:{port}")]);
        }
        ports
    }

    /// Returns a client of this node that repeats requests while there is no leader.
    pub(crate) fn client(&self, index: usize) -> Client {
        self.client_without_retries(index).with_retries()
    }

    /// Returns a client of this node that returns every response, also refusals.
    pub(crate) fn client_without_retries(&self, index: usize) -> Client {
        Client::new(self.nodes[index].client_port)
    }

    /// The links between the nodes.
    pub(crate) fn network(&self) -> &Network {
        self.network.as_ref().expect("the cluster was created with a network")
    }

    /// The value of a node's metric.
    pub(crate) fn metric(&self, index: usize, name: &str) -> u64 {
        let page = self.client(index).get("/metrics").unwrap().text();
        let value = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        value.and_then(|value| value.parse().ok()).unwrap_or_else(|| panic!("no {name} in {page}"))
    }

    /// Waits until the copies of all nodes have the same pairs, and returns these.
    #[track_caller]
    pub(crate) fn wait_until_replicas_agree(&self) -> BTreeMap<String, String> {
        wait_for("the same pairs on all nodes", || {
            let mut copies = (0..self.nodes.len()).map(|index| self.client(index).copy());
            let first = copies.next()??;
            copies.all(|copy| copy.as_ref() == Some(&first)).then_some(first)
        })
    }

    /// Waits until each node's own copy has `value` under `key`.
    #[track_caller]
    pub(crate) fn wait_until_replicated(&self, key: &str, value: &str) {
        for index in 0..self.nodes.len() {
            let mut client = self.client(index);
            wait_until("all nodes have the pair", || {
                let response = client.get(&format!("/kv/{key}?consistency=stale"));
                response.is_ok_and(|it| it.status == 200 && it.json()["value"] == value)
            });
        }
    }
}
