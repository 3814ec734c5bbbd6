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
use runner::OWN_FOLDER;
use serde_json::Value;

/// How long `archipel up` may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Inject faults into `archipel up` or `archipel lab up`: kill nodes and cut links.
///
/// The page of the cluster, whose address `archipel up` shows, can do the same. A restart of `archipel up` ends all
/// faults. Before the first link is cut, the nodes restart one after the other, unless the cluster was started with
/// `archipel up --forward-links`.
///
/// For `archipel lab up`, run this in the folder of the lab or project. Its workers count as nodes, and `stop` kills.
#[derive(Debug, Subcommand)]
pub(crate) enum FaultCommand {
    /// Show the state of the nodes, and which links are cut.
    #[command(after_help = "\
Examples:
  archipel fault list
  archipel fault list --json")]
    List(Target),
    /// Shut a node down gracefully. It stays stopped until `archipel fault start`.
    #[command(after_help = "\
Examples:
  archipel fault stop node2
  archipel fault stop node2 --dir ./other")]
    Stop(OneNode),
    /// Crash a node with SIGKILL. It stays stopped until `archipel fault start`.
    #[command(after_help = "\
Examples:
  archipel fault kill node1")]
    Kill(OneNode),
    /// Pause a node with SIGSTOP, until `archipel fault start`.
    #[command(after_help = "\
Examples:
  archipel fault pause node1
  archipel fault start node1")]
    Pause(OneNode),
    /// Start a stopped node again, or continue a paused one.
    #[command(after_help = "\
Examples:
  archipel fault start node2")]
    Start(OneNode),
    /// Cut the link between two nodes. Their connections stay open, but nothing arrives, as in a broken network.
    #[command(after_help = "\
Examples:
  archipel fault cut node1 node2
  archipel fault cut node1 node2 --one-way")]
    Cut(CutOptions),
    /// Cut all links of a node. Clients still reach it.
    #[command(after_help = "\
Examples:
  archipel fault isolate node3
  archipel fault heal node3")]
    Isolate(OneNode),
    /// Close the connections between two nodes. They connect again at once, unless the link is cut.
    #[command(after_help = "\
Examples:
  archipel fault reset node1 node2")]
    Reset(TwoNodes),
    /// Restore the link between two nodes, all links of one node, or all links.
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
    /// The folder of the cluster, as for `archipel up`, or that of a lab or project.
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
    /// Only stop what the first node sends to the second.
    #[arg(long)]
    one_way: bool,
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
        FaultCommand::Stop(OneNode { node, target }) => (ActionKind::Stop, vec![node], target),
        FaultCommand::Kill(OneNode { node, target }) => (ActionKind::Kill, vec![node], target),
        FaultCommand::Pause(OneNode { node, target }) => (ActionKind::Pause, vec![node], target),
        FaultCommand::Start(OneNode { node, target }) => (ActionKind::Start, vec![node], target),
        FaultCommand::Isolate(OneNode { node, target }) => {
            (ActionKind::Isolate, vec![node], target)
        }
        FaultCommand::Cut(CutOptions { nodes: TwoNodes { nodes, target }, .. }) => {
            (ActionKind::Cut, nodes.iter().collect(), target)
        }
        FaultCommand::Reset(TwoNodes { nodes, target }) => {
            (ActionKind::Reset, nodes.iter().collect(), target)
        }
        FaultCommand::Heal(HealOptions { nodes, target }) => {
            (ActionKind::Heal, nodes.iter().collect(), target)
        }
    };
    let is_one_way = matches!(command, FaultCommand::Cut(CutOptions { one_way: true, .. }));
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
    /// Connects to the first controls that run. By default, a lab in the current folder comes first.
    async fn connect(&self) -> Option<(Access, Connection)> {
        let lab = if self.dir == Path::new(DEFAULT_FOLDER) { Path::new(".") } else { &self.dir };
        for access in
            [&lab.join(OWN_FOLDER), &self.dir].map(|it| AccessFile::read(it)).into_iter().flatten()
        {
            let (address, options) =
                (format!("127.0.0.1:{}", access.port), ConnectOptions::default());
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
                    "No cluster of `archipel up` is running in {folder}. Start it, or name its folder with --dir. \
                     For `archipel lab up`, go into the folder of the lab or project."
                ),
            )
        };
        let (access, mut connection) = self.connect().await.ok_or_else(not_running)?;
        let address = format!("127.0.0.1:{}", access.port);
        let headers = format!("authorization: {}\r\n", access.authorization());
        let (mut bytes, mut response) = (Vec::new(), Response::default());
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
