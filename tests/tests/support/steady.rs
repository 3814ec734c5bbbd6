//! Nodes and clusters whose responses do not depend on the speed of the machine, and commands for them.

use std::{fs, path::Path};

use harness::{
    Cluster, CommandResult, Node, Process, Up, archipel, free_ports, is_ready, wait_for, wait_until,
};
use serde_json::Value;

use crate::operations::access::users::ROOT_PASSWORD;

/// Timeouts that no test reaches, for clients, for requests and for elections.
const CLIENT_TIMEOUT: &str = "--client-timeout-ms=3600000";
const REQUEST_TIMEOUT: &str = "--request-timeout-ms=600000";
const NO_ELECTIONS: [&str; 2] = ["--election-min-ms=600000", "--election-max-ms=600000"];

/// The systems with a non-HTTP protocol, each with that protocol's option and its port relative to the HTTP port.
const SECOND_PROTOCOLS: [(&str, &str, u16); 3] = [
    ("store", "--redis-address", 3378),
    ("chat", "--irc-address", 3666),
    ("queue", "--beanstalkd-address", 8299),
];

/// Runs the program to its end.
#[track_caller]
pub(crate) fn run(arguments: &[&str]) -> CommandResult {
    harness::run(archipel().args(arguments))
}

/// Runs a command that must succeed, and returns its output. It is retried only if an election or a timeout left it
/// without a definite outcome: the cluster was unavailable (exit code 3), or the outcome is unknown (4).
#[track_caller]
pub(crate) fn run_until_ok(arguments: &[&str]) -> String {
    wait_for(&format!("{arguments:?} succeeds"), || {
        let result = run(arguments);
        eprint!("{}", result.stderr);
        (!matches!(result.code, Some(3 | 4))).then(|| result.success())
    })
}

/// The status of a node; null if it does not respond.
pub(crate) fn status(port: u16) -> Value {
    harness::status(port).unwrap_or_default()
}

/// The id of a node's process.
#[track_caller]
pub(crate) fn process_id(port: u16) -> u32 {
    wait_for("the node responds", || status(port)["node"]["processId"].as_u64()?.try_into().ok())
}

/// Starts a cluster of one node, and returns it with its HTTP port.
#[track_caller]
pub(crate) fn start_node(system: &str, options: &[&str]) -> (Cluster, u16) {
    let (mut cluster, port) = new_cluster(system, 1, options);
    cluster.start_all();
    if system != "dynamo" {
        cluster.wait_for_latest_format();
    }
    (cluster, port)
}

/// Starts three nodes with consecutive HTTP ports, and returns them with the first port. The first node leads until
/// the test transfers its leadership. A users file must contain root.
#[track_caller]
pub(crate) fn start_cluster(system: &str, options: &[&str]) -> (Cluster, u16) {
    let (mut cluster, port) = new_cluster(system, 3, options);
    cluster.nodes[0].add_options(&NO_ELECTIONS);
    cluster.nodes[0].start();
    let mut transfer = archipel();
    transfer.args(["leader", "transfer", "--to", "node1", "--cluster", &(port + 1).to_string()]);
    if options.contains(&"--users") {
        transfer.args(["--user", "root"]).env("ARCHIPEL_PASSWORD", ROOT_PASSWORD);
    }
    let is_leading = || status(port)["role"] == "leader";
    wait_until("the first node leads, and no node starts elections", || {
        // The other two elect a leader, which hands over to the first node.
        restart_with(&mut cluster.nodes[1..], &[]);
        wait_until("another node is ready", || is_ready(port + 1));
        wait_until("the first node leads", || {
            harness::run(&mut transfer).status.success() && is_leading()
        });
        restart_with(&mut cluster.nodes[1..], &NO_ELECTIONS);
        // The other nodes may have started another election just before their restart.
        wait_until("all nodes are ready", || !is_leading() || (port..port + 3).all(is_ready));
        is_leading()
    });
    cluster.wait_for_latest_format();
    (cluster, port)
}

/// Starts `archipel up --tls`, and waits until each node has logged a leader. The output of `archipel up` is not
/// enough, because it omits nodes that respond more than 400 ms after the fastest node.
#[track_caller]
pub(crate) fn start_up_with_tls(system: &str, folder: &Path, nodes: u16, options: &[&str]) -> Up {
    let mut command = archipel();
    let port = free_ports(nodes);
    command.args(["up", "--tls", "--system", system, "--dir"]).arg(folder);
    command.args(["--nodes", &nodes.to_string(), "--port", &port.to_string(), "--"]);
    let process = Process::watch(command.args(options));
    let started = if system == "dynamo" { "is ready for clients" } else { "is now the leader" };
    for log in (1..=nodes).map(|number| folder.join(format!("node{number}.log"))) {
        wait_until(started, || fs::read_to_string(&log).is_ok_and(|lines| lines.contains(started)));
    }
    Up { process, port, nodes }
}

/// Gives a node the usual timeouts for requests and elections at its next start.
pub(crate) fn use_default_timeouts(node: &mut Node) {
    node.options.retain(|option| option != REQUEST_TIMEOUT && !NO_ELECTIONS.contains(&&**option));
}

fn restart_with(nodes: &mut [Node], election_options: &[&str]) {
    nodes.iter_mut().for_each(Node::kill);
    for node in nodes {
        node.options.retain(|option| !NO_ELECTIONS.contains(&&**option));
        node.add_options(election_options);
        node.start();
    }
}

/// Creates nodes with the ports that `archipel up` would give them.
pub(crate) fn new_cluster(system: &str, count: u16, options: &[&str]) -> (Cluster, u16) {
    let mut cluster = Cluster::unconnected(system, count.into());
    let first = free_ports(count);
    let second_protocol = SECOND_PROTOCOLS.iter().find(|(name, ..)| *name == system);
    for (node, port) in cluster.nodes.iter_mut().zip(first..) {
        node.client_port = port;
        if let Some((_, option, offset)) = second_protocol {
            node.add_options(&[option, &format!("127.0.0.1:{}", port + offset)]);
        }
    }
    cluster.connect();
    cluster.add_options(&[&["--system", system], options].concat());
    if !options.contains(&"--client-timeout-ms") {
        cluster.add_options(&[CLIENT_TIMEOUT]);
    }
    // The timeouts of the leaderless store are fixed.
    if system != "dynamo" {
        cluster.add_options(&[REQUEST_TIMEOUT]);
    }
    (cluster, first)
}
