//! `archipel dht up`.

use std::{
    net::{Ipv4Addr, SocketAddrV4},
    thread::sleep,
    time::{Duration, Instant},
};

use clap::Args;
use command::{
    exit::{CommandError, CommandResult, Exit},
    table::Table,
};
use dht::{Dht, Id, table::K};
use host_io::DatagramHost;
use kernel::Endpoint;
use torrent::join::{DEFAULT_PORT, JoinOptions, start_node};

use super::node::wait_for_stop;

/// Run many connected nodes in this process, each on its own port.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dht up --nodes 20
  archipel dht put hello --node 127.0.0.1:6885")]
pub(crate) struct UpOptions {
    /// The number of nodes.
    #[arg(long, alias = "node-count", default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..=500))]
    nodes: u16,
    /// The port of the first node. The others use the ports after it.
    #[arg(long, default_value_t = DEFAULT_PORT, value_parser = clap::value_parser!(u16).range(1..))]
    port: u16,
}

/// The longest wait for a node to find the others. It usually takes less time, and the node continues to search
/// afterwards.
const JOIN_TIMEOUT: Duration = Duration::from_secs(2);

struct RunningNode {
    host: DatagramHost<Dht>,
    endpoint: Endpoint,
    id: Id,
}

pub(super) fn run(options: &UpOptions) -> CommandResult {
    let nodes = start_all(options)?;
    println!(
        "{} nodes are up, the first at {}. Ctrl-C stops them.",
        nodes.len(),
        nodes[0].endpoint
    );
    wait_for_stop(|| nodes.iter().all(|node| node.host.is_running()))?;
    let are_all_running = nodes.iter().all(|node| node.host.is_running());
    print_nodes(&nodes);
    if !are_all_running {
        return Err(CommandError::new(
            Exit::InternalError,
            "A node has stopped: an invariant was violated.",
        ));
    }
    Ok(Exit::Success)
}

/// Starts the nodes. Each joins through the previous one.
fn start_all(options: &UpOptions) -> CommandResult<Vec<RunningNode>> {
    let mut nodes: Vec<RunningNode> = Vec::new();
    for number in 0..options.nodes {
        let port = options.port.checked_add(number).ok_or_else(|| {
            CommandError::usage(
                "There are not enough ports above the first one. Use a lower --port.",
            )
        })?;
        let previous =
            nodes.last().map(|node| SocketAddrV4::new(Ipv4Addr::LOCALHOST, node.endpoint.port));
        let join = JoinOptions { nodes: previous.into_iter().collect(), public: false };
        let bind = Endpoint { ip: [127, 0, 0, 1], port };
        let (host, endpoint, id) = start_node(bind, &join, false)?;
        let node = RunningNode { host, endpoint, id };
        wait_until_joined(&node, nodes.len());
        nodes.push(node);
    }
    Ok(nodes)
}

/// Waits until a node knows others. Otherwise the next one, which joins through it, would find only that node.
fn wait_until_joined(node: &RunningNode, other_nodes: usize) {
    let is_joining = || node.host.status().is_some_and(|status| status.nodes < other_nodes.min(K));
    let deadline = Instant::now() + JOIN_TIMEOUT;
    while is_joining() && Instant::now() < deadline {
        sleep(Duration::from_millis(1));
    }
}

/// Prints what each node knew and stored at the end.
fn print_nodes(nodes: &[RunningNode]) {
    let mut table = Table::new(&["port", "id", "known nodes", "values", "torrents"]);
    for node in nodes {
        let Some(status) = node.host.status() else {
            continue;
        };
        table.add_row(vec![
            node.endpoint.port.to_string(),
            node.id.to_string(),
            status.nodes.to_string(),
            status.items.to_string(),
            status.torrents.to_string(),
        ]);
    }
    table.print();
}
