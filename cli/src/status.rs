//! `archipel status`: the state of each node of a cluster.

use std::{
    collections::BTreeMap,
    io::{IsTerminal, stdout},
    time::Duration,
};

use api::node::Ready;
use clap::Args;
use client::{Cluster, Reply, Request};
use command::{
    cluster::ClusterOptions,
    exit::{CommandError, CommandResult, Exit},
    invocation::adapt,
    live_lines::LiveLines,
    status::{request_all, role},
    table::{Table, escape_line, print_json, terminal_width},
};
use framework::doctor::{LEADERLESS_ROLE, NodeReport};
use serde_json::{Value, json};
use tokio::time::interval;

/// How long a node may take to find out whether it is ready. This is longer than the node's own limit.
const READY_TIMEOUT: Duration = Duration::from_secs(3);

/// How often `--watch` refreshes.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);
/// The columns that are dropped on a narrow terminal, in the order in which they are dropped.
const OPTIONAL_COLUMNS: [&str; 4] = ["applied", "log", "commit", "term"];
const NO_LEADER: &str = "There is no leader. Check that a majority of the nodes is running, and try `archipel \
 doctor`.";
const NO_REPLICA: &str = "No node serves requests. Run `archipel doctor` to find the cause.";
const NO_RESPONSE: &str =
    "No node responds. Start the cluster, or give the addresses of its nodes with --cluster.";

/// Show the state of the cluster's nodes.
///
/// Shows the role, term and log position of the nodes in --cluster and of all members that these nodes list. The exit
/// code is 3 if there is no leader or, with --ready, if the node is not ready.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel status
  archipel status --watch
  archipel status --cluster 192.0.2.1:3000 --json
  archipel status --ready --cluster 127.0.0.1:3000")]
pub(crate) struct StatusOptions {
    /// Check only whether the first node in --cluster is ready: it can serve linearizable reads, and get writes
    /// committed. Use this for health checks of load balancers and process managers.
    #[arg(long)]
    ready: bool,
    /// Check only whether the first node in --cluster responds at all, even without a leader. Use this to find nodes
    /// that must be restarted.
    #[arg(long, conflicts_with = "ready")]
    live: bool,
    /// Refresh every second until Ctrl-C.
    #[arg(long, conflicts_with_all = ["live", "ready"])]
    watch: bool,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// Shows the status.
pub(crate) async fn run(options: &StatusOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    if options.ready {
        return ready(&cluster, options.cluster.json).await;
    }
    if options.live {
        return live(&cluster, options.cluster.json).await;
    }
    if options.watch {
        return watch(&cluster, options.cluster.json).await;
    }
    show(request_all(&cluster).await, options.cluster.json)
}

/// Shows the status every second: in place on a terminal, otherwise one table below the other.
async fn watch(cluster: &Cluster, json: bool) -> CommandResult {
    let mut live = LiveLines::default();
    let mut ticks = interval(WATCH_INTERVAL);
    loop {
        ticks.tick().await;
        let nodes = request_all(cluster).await;
        if json || !stdout().is_terminal() {
            let _ = show(nodes, json);
            continue;
        }
        let width = terminal_width();
        let mut lines = table(&nodes).without_columns_to_fit(width, &OPTIONAL_COLUMNS).lines(width);
        lines.extend(notes(&nodes));
        if live.show(&lines).is_err() {
            return Ok(Exit::Success);
        }
    }
}

/// Why there is no leader, as far as the nodes show it, and what to do.
fn why_no_leader(nodes: &[NodeReport]) -> &'static str {
    match nodes.iter().find(|node| node.responded()) {
        None => NO_RESPONSE,
        Some(node) if node.status.system == "dynamo" => NO_REPLICA,
        Some(_) => NO_LEADER,
    }
}

/// True if there is a leader, or a node of a system that has none.
fn is_serving(nodes: &[NodeReport]) -> bool {
    nodes.iter().any(|node| matches!(&*role(&node.status), "leader" | LEADERLESS_ROLE))
}

/// The lines below the table: why there is no leader, or else which nodes are out of contact with it.
fn notes(nodes: &[NodeReport]) -> Vec<String> {
    if !is_serving(nodes) {
        return vec![adapt(why_no_leader(nodes))];
    }
    let problem = |node: &NodeReport| Some(node.isolation()?.problem(&escape_line(node.name())));
    nodes.iter().filter_map(problem).collect()
}

fn show(nodes: Vec<NodeReport>, json: bool) -> CommandResult {
    let is_serving = is_serving(&nodes);
    if json {
        let nodes: Vec<Value> = nodes
            .into_iter()
            .map(|node| json!({ "address": node.address, "status": node.json }))
            .collect();
        print_json(&json!({ "nodes": nodes }));
    } else {
        table(&nodes).without_columns_to_fit(terminal_width(), &OPTIONAL_COLUMNS).print();
        for note in notes(&nodes) {
            eprintln!("{note}");
        }
    }
    Ok(if is_serving { Exit::Success } else { Exit::Unavailable })
}

/// Sends a health check to the first node. Returns its address and its response.
async fn probe<'a>(cluster: &'a Cluster, path: &str) -> CommandResult<(&'a str, Reply)> {
    let address = &cluster.addresses()[0];
    let reply = cluster.send_to(address, &Request::get(path), READY_TIMEOUT).await;
    let reply = reply.map_err(|error| {
        CommandError::new(
            Exit::Unavailable,
            format!("{address} does not respond ({error}). Is the node running?"),
        )
    })?;
    Ok((address, reply.error_for_status()?))
}

/// Checks whether the first node responds.
async fn live(cluster: &Cluster, json: bool) -> CommandResult {
    let (address, _) = probe(cluster, "/livez").await?;
    if json {
        print_json(&json!({ "live": true }));
    } else {
        println!("{address} is live.");
    }
    Ok(Exit::Success)
}

/// Checks whether the first node is ready.
async fn ready(cluster: &Cluster, json: bool) -> CommandResult {
    let (address, reply) = probe(cluster, "/ready").await?;
    if json {
        print_json(&reply.body);
    } else {
        match &api::read::<Ready>(&reply.body).leader {
            Some(leader) => {
                println!("{address} is ready; the leader is {}.", escape_line(leader));
            }
            None => println!("{address} is ready."),
        }
    }
    Ok(Exit::Success)
}

fn table(nodes: &[NodeReport]) -> Table {
    let mut table =
        Table::new(&["node", "role", "term", "commit", "applied", "log", "address", "process"]);
    // The name of an unresponsive node is taken from the other nodes' member lists.
    let members = nodes.iter().flat_map(NodeReport::members);
    let names = BTreeMap::from_iter(members.map(|member| (&*member.client_address, &*member.name)));
    for NodeReport { address, json, status, .. } in nodes {
        if json.is_null() {
            let mut row = vec!["-".to_owned(); 8];
            row[0] = (*names.get(&**address).unwrap_or(&"-")).to_owned();
            row[1] = "no response".to_owned();
            row[6].clone_from(address);
            table.add_row(row);
            continue;
        }
        let has_log =
            node::system::by_name(&status.system).ok().is_none_or(|system| system.has_leader());
        let number = |number: u64| if has_log { number.to_string() } else { "-".to_owned() };
        table.add_row(vec![
            status.node.name.clone(),
            role(status),
            number(status.term),
            number(status.commit),
            number(status.applied),
            number(status.log.last),
            address.clone(),
            status.node.process_id.to_string(),
        ]);
    }
    table
}
