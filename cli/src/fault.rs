//! `archipel fault`: causes faults on a cluster that `archipel up` or `archipel lab up` runs on this machine.

use std::{
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use api::controls::{ControlledCluster, CutLink};
use clap::{Args, Subcommand};
use client::{ConnectOptions, Connection, Request, Response};
use command::{
    exit::{CommandError, CommandResult, Exit},
    table::{Table, escape_line, print_json},
};
use controls::{Access, AccessFile, Action, ActionKind, DEFAULT_FOLDER};
use process_runner::OWN_FOLDER;
use serde_json::Value;

/// How long `archipel up` may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Inject faults into `archipel up` or `archipel lab up`: kill or pause nodes, and partition the network.
///
/// The page of the cluster, whose address `archipel up` shows, offers the same faults. A restart of `archipel up` ends
/// all faults. Before the first link is cut, the nodes restart one after the other, unless the cluster was started with
/// `archipel up --forward-links`.
///
/// For `archipel lab up`, run this command in the folder of the lab or project. Its workers count as nodes, and `stop`
/// acts like `kill`.
///
/// `archipel docs faults` compares the faults of all commands.
#[derive(Debug, Subcommand)]
pub(crate) enum FaultCommand {
    /// Show the state of the nodes, and which links are cut.
    #[command(after_help = "\
Examples:
  archipel fault list
  archipel fault list --json")]
    List(Target),
    /// Shut a node down gracefully. It stays stopped until `archipel fault restart`.
    #[command(after_help = "\
Examples:
  archipel fault stop node2
  archipel fault stop node2 --dir ./other")]
    Stop(OneNode),
    /// Kill a node with SIGKILL. Its unflushed data survives. It stays stopped until `archipel fault restart`.
    #[command(after_help = "\
Examples:
  archipel fault kill node1
  archipel fault restart node1")]
    Kill(OneNode),
    /// Pause a node with SIGSTOP, until `archipel fault resume`.
    #[command(after_help = "\
Examples:
  archipel fault pause node1
  archipel fault resume node1")]
    Pause(OneNode),
    /// Resume a paused node.
    #[command(after_help = "\
Examples:
  archipel fault resume node1")]
    Resume(OneNode),
    /// Start a stopped or killed node again.
    #[command(after_help = "\
Examples:
  archipel fault restart node2")]
    Restart(OneNode),
    /// The old name of `restart` and `resume`: it does whichever the node needs.
    #[command(hide = true)]
    Start(OneNode),
    /// Partition the network: cut every link between two groups of nodes.
    #[command(after_help = "\
Examples:
  archipel fault partition node1,node2
  archipel fault partition node1,node2 node4,node5
  archipel fault heal")]
    Partition(PartitionOptions),
    /// Cut the link between two nodes. Their connections stay open, but nothing arrives, as in a broken network.
    #[command(after_help = "\
Examples:
  archipel fault cut node1 node2")]
    Cut(CutOptions),
    /// Cut one direction of a link: nothing that the first node sends reaches the second.
    #[command(after_help = "\
Examples:
  archipel fault one-way node1 node2")]
    OneWay(TwoNodes),
    /// Cut all links of a node. Clients still reach it.
    #[command(after_help = "\
Examples:
  archipel fault isolate node3
  archipel fault heal node3")]
    Isolate(OneNode),
    /// Close the connections between two nodes. The nodes reconnect immediately, unless the link is cut.
    #[command(after_help = "\
Examples:
  archipel fault reset node1 node2")]
    Reset(TwoNodes),
    /// Heal the link between two nodes, all links of one node, or all links.
    #[command(after_help = "\
Examples:
  archipel fault heal
  archipel fault heal node3
  archipel fault heal node1 node2")]
    Heal(HealOptions),
}

/// Which cluster, and how to print the result.
#[derive(Args, Debug)]
pub(crate) struct Target {
    /// The folder of the cluster, as for `archipel up`, or the folder of a lab or project.
    #[arg(long, value_name = "FOLDER", default_value = DEFAULT_FOLDER)]
    dir: PathBuf,
    /// Print the state of the cluster as JSON.
    #[arg(long)]
    json: bool,
}

/// One node.
#[derive(Args, Debug)]
pub(crate) struct OneNode {
    /// The node's name.
    #[arg(value_name = "NODE")]
    node: String,
    #[command(flatten)]
    target: Target,
}

/// Two nodes.
#[derive(Args, Debug)]
pub(crate) struct TwoNodes {
    /// The names of the two nodes.
    #[arg(value_name = "NODE", num_args = 2, required = true)]
    nodes: Vec<String>,
    #[command(flatten)]
    target: Target,
}

/// Two nodes and a direction.
#[derive(Args, Debug)]
pub(crate) struct CutOptions {
    #[command(flatten)]
    nodes: TwoNodes,
    /// The same as `archipel fault one-way`.
    #[arg(long, hide = true)]
    one_way: bool,
}

/// The two sides of a partition.
#[derive(Args, Debug)]
pub(crate) struct PartitionOptions {
    /// The nodes on one side, separated by commas.
    #[arg(value_name = "NODES")]
    side: String,
    /// The nodes on the other side. Default: all other nodes.
    #[arg(value_name = "OTHER_NODES")]
    other_side: Option<String>,
    #[command(flatten)]
    target: Target,
}

/// Up to two nodes.
#[derive(Args, Debug)]
pub(crate) struct HealOptions {
    /// The names of up to two nodes. Default: all.
    #[arg(value_name = "NODE", num_args = 0..=2)]
    nodes: Vec<String>,
    #[command(flatten)]
    target: Target,
}

/// Runs `archipel fault`.
pub(crate) async fn run(command: &FaultCommand) -> CommandResult {
    let (kind, nodes, target) = match command {
        FaultCommand::List(target) => return list(target).await,
        FaultCommand::Partition(options) => return partition(options).await,
        FaultCommand::Stop(OneNode { node, target }) => (ActionKind::Stop, vec![node], target),
        FaultCommand::Kill(OneNode { node, target }) => (ActionKind::Kill, vec![node], target),
        FaultCommand::Pause(OneNode { node, target }) => (ActionKind::Pause, vec![node], target),
        FaultCommand::Resume(OneNode { node, target }) => (ActionKind::Resume, vec![node], target),
        FaultCommand::Restart(OneNode { node, target }) => {
            (ActionKind::Restart, vec![node], target)
        }
        FaultCommand::Start(OneNode { node, target }) => (ActionKind::Start, vec![node], target),
        FaultCommand::Isolate(OneNode { node, target }) => {
            (ActionKind::Isolate, vec![node], target)
        }
        FaultCommand::Cut(CutOptions { nodes: TwoNodes { nodes, target }, .. })
        | FaultCommand::OneWay(TwoNodes { nodes, target }) => {
            (ActionKind::Cut, nodes.iter().collect(), target)
        }
        FaultCommand::Reset(TwoNodes { nodes, target }) => {
            (ActionKind::Reset, nodes.iter().collect(), target)
        }
        FaultCommand::Heal(HealOptions { nodes, target }) => {
            (ActionKind::Heal, nodes.iter().collect(), target)
        }
    };
    let is_one_way = matches!(
        command,
        FaultCommand::OneWay(_) | FaultCommand::Cut(CutOptions { one_way: true, .. })
    );
    let action = Action { kind, nodes: nodes.into_iter().cloned().collect(), is_one_way };
    let state = target.send(&Request::post("/actions", &action.to_json())).await?;
    if target.json {
        print_json(&state);
    } else {
        let ControlledCluster { done, .. } = api::read(&state);
        println!("{}", escape_line(done.as_deref().unwrap_or("Done.")));
    }
    Ok(Exit::Success)
}

/// Cuts the links between the two sides, one after the other.
async fn partition(options: &PartitionOptions) -> CommandResult {
    let target = &options.target;
    let mut state = target.send(&Request::get("/")).await?;
    let cluster: ControlledCluster = api::read(&state);
    let names: Vec<&str> = cluster.nodes.iter().map(|node| node.name.as_str()).collect();
    let nodes_outside = |nodes: &[&str]| -> Vec<&str> {
        names.iter().copied().filter(|name| !nodes.contains(name)).collect()
    };

    // Both sides are checked first, so that a mistake does not leave half of a partition.
    let side = parse_side(&options.side, &names)?;
    let other_side = match &options.other_side {
        Some(list) => parse_side(list, &names)?,
        None => nodes_outside(&side),
    };
    if other_side.is_empty() || side.iter().any(|node| other_side.contains(node)) {
        let message = "One side of the partition is empty, or a node is on both sides. Name two separate groups of \
             nodes.";
        return Err(CommandError::new(Exit::Refused, message));
    }

    for one in &side {
        for other in &other_side {
            let nodes = vec![(*one).to_owned(), (*other).to_owned()];
            let cut = Action { kind: ActionKind::Cut, nodes, is_one_way: false };
            state = target.send(&Request::post("/actions", &cut.to_json())).await?;
        }
    }
    let mut done =
        format!("The network is partitioned: {} | {}.", side.join(", "), other_side.join(", "));
    let on_no_side = nodes_outside(&[side, other_side].concat());
    if !on_no_side.is_empty() {
        done = format!("{done} The links of {} are unchanged.", on_no_side.join(", "));
    }
    if target.json {
        state["done"] = done.into();
        print_json(&state);
    } else {
        println!("{}", escape_line(&done));
    }
    Ok(Exit::Success)
}

/// The nodes in a list such as `node1,node2`, in the order of the cluster's `names`.
fn parse_side<'a>(list: &str, names: &[&'a str]) -> CommandResult<Vec<&'a str>> {
    let given: Vec<&str> = list.split(',').map(str::trim).collect();
    if let Some(unknown) = given.iter().find(|node| !names.contains(node)) {
        let message = format!("There is no node {unknown:?}. Choose one of {}.", names.join(", "));
        return Err(CommandError::new(Exit::Refused, message));
    }
    Ok(names.iter().copied().filter(|name| given.contains(name)).collect())
}

async fn list(target: &Target) -> CommandResult {
    let state = target.send(&Request::get("/")).await?;
    if target.json {
        print_json(&state);
        return Ok(Exit::Success);
    }
    let state: ControlledCluster = api::read(&state);
    let mut table = Table::new(&["node", "state", "role", "address"]);
    for node in state.nodes {
        let role = node.role.unwrap_or_else(|| "-".to_owned());
        table.add_row(vec![node.name, node.state, role, node.address]);
    }
    table.print();
    for CutLink { from, to } in state.cut_links {
        println!("{}", escape_line(&format!("Cut: {from} → {to}")));
    }
    Ok(Exit::Success)
}

impl Target {
    /// Connects to the first running controls that it finds. By default, a lab in the current folder is tried first.
    async fn connect(&self) -> Option<(Access, Connection)> {
        let lab = if self.dir == Path::new(DEFAULT_FOLDER) { Path::new(".") } else { &self.dir };
        for access in [&lab.join(OWN_FOLDER), &self.dir]
            .map(|folder| AccessFile::read(folder))
            .into_iter()
            .flatten()
        {
            let address = format!("127.0.0.1:{}", access.port);
            let options = ConnectOptions::default();
            if let Ok(connection) = Connection::open(&address, &options, CONNECT_TIMEOUT).await {
                return Some((access, connection));
            }
        }
        None
    }

    /// Sends a request to the controls of the running cluster.
    async fn send(&self, request: &Request<'_>) -> CommandResult<Value> {
        let folder = self.dir.display();
        let not_running = || {
            CommandError::new(
                Exit::Unavailable,
                format!(
                    "No cluster started by `archipel up` is running in {folder}. Start it, or name its folder with \
                     --dir. For `archipel lab up`, go into the folder of the running lab or project."
                ),
            )
        };
        let (access, mut connection) = self.connect().await.ok_or_else(not_running)?;
        let address = format!("127.0.0.1:{}", access.port);
        let headers = format!("authorization: {}\r\n", access.authorization());
        let mut bytes = Vec::new();
        let mut response = Response::default();
        request.write_to(&address, &headers, &mut bytes);
        let exchange = connection.exchange(&bytes, &mut response).await;
        exchange.map_err(|error: io::Error| {
            CommandError::new(
                Exit::Unknown,
                format!(
                    "`archipel up` did not respond: {error}. `archipel fault list` shows the state."
                ),
            )
        })?;
        let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        match (response.status, api::read::<api::controls::PageError>(&body).error) {
            (200, _) => Ok(body),
            (409, message) if !message.is_empty() => Err(CommandError::new(Exit::Refused, message)),
            _ => Err(not_running()),
        }
    }
}
