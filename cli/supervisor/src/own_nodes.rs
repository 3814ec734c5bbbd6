//! [`OwnNodes`]: five nodes of one system on this machine, whose links can be cut or slowed down.

use std::{
    collections::BTreeMap,
    env,
    fs::{self, File},
    io,
    net::TcpListener,
    path::{Path, PathBuf},
    process::{self, Child},
    time::{Duration, Instant},
};

use client::{Cluster, Request};
use command::{
    exit::{CommandError, CommandResult, Exit},
    status,
    stop_signals::StopSignals,
};
use fault_proxy::Link;
use node::PEER_PORT_OFFSET;
use serde_json::Value;
use tokio::time::sleep;

use crate::spawn_node;

/// The systems that are compared: one that needs a majority, and one that does not.
pub const SYSTEMS: [&str; 2] = ["store", "dynamo"];

/// The number of nodes.
pub const NODES: u16 = 5;

/// The first nodes are on the smaller side of a cut.
const SMALLER_SIDE: u16 = 2;

/// The longest wait for the nodes to start.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs a comparison with a folder for the data of its nodes. The folder is removed in the end, also after Ctrl-C.
pub async fn with_folder<T>(
    compare: impl AsyncFnOnce(&Path) -> CommandResult<T>,
) -> CommandResult<T> {
    let folder = env::temp_dir().join(format!("archipel-compare-{}", process::id()));
    host_io::create_private_folder(&folder).map_err(|error| {
        CommandError::usage(format!("The folder {} cannot be created: {error}.", folder.display()))
    })?;
    let mut stop_signals = StopSignals::listen()?;
    let results = tokio::select! {
        results = compare(&folder) => results,
        _ = stop_signals.next() => Err(CommandError::new(Exit::Refused, "Stopped.")),
    };
    let _ = fs::remove_dir_all(&folder);
    results
}

/// The results of all systems as one object.
pub fn by_system(results: impl Iterator<Item = Value>) -> Value {
    SYSTEMS.into_iter().zip(results).collect()
}

/// The nodes of one system. They end with this value.
pub struct OwnNodes {
    nodes: Vec<OwnNode>,
    /// The first node's port for clients. The others have the next ones.
    port: u16,
    /// The links that can be cut, by sender and receiver. Other nodes are connected directly.
    links: BTreeMap<(u16, u16), Link>,
}

/// A node and how to start it.
struct OwnNode {
    args: Vec<String>,
    log_file: PathBuf,
    process: Option<Child>,
}

impl OwnNodes {
    /// Starts the nodes, with their data in `folder`. `has_link` chooses the pairs whose links can be cut.
    pub async fn start(
        system: &str,
        folder: &Path,
        has_link: fn(u16, u16) -> bool,
    ) -> CommandResult<Self> {
        let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
        let are_free = |first: &u16| {
            (*first..first + NODES).all(|port| is_free(port) && is_free(port + PEER_PORT_OFFSET))
        };
        let port = (4901..30_000).step_by(10).find(are_free);
        let port =
            port.ok_or_else(|| CommandError::usage("There are no free ports for the nodes."))?;
        let mut own = Self { nodes: Vec::new(), port, links: BTreeMap::new() };
        let mut start = || {
            for node in 0..NODES {
                for peer in (0..NODES).filter(|peer| *peer != node && has_link(node, *peer)) {
                    own.links.insert((node, peer), Link::open(own.peer_port(peer))?);
                }
                let new = own.describe(system, node, folder);
                own.nodes.push(new);
                own.restart(node)?;
            }
            Ok(())
        };
        start().map_err(start_error)?;
        own.wait_until_ready().await?;
        Ok(own)
    }

    const fn peer_port(&self, node: u16) -> u16 {
        self.port + node + PEER_PORT_OFFSET
    }

    fn describe(&self, system: &str, node: u16, folder: &Path) -> OwnNode {
        let peer = |peer: u16| {
            let port =
                self.links.get(&(node, peer)).map_or_else(|| self.peer_port(peer), |it| it.port);
            format!("node{}={}/{port}", peer + 1, self.address(peer))
        };
        let peers: Vec<String> = (0..NODES).filter(|peer| *peer != node).map(peer).collect();
        let name = format!("{system}{}", node + 1);
        let args = vec![
            format!("--system={system}"),
            format!("--name=node{}", node + 1),
            format!("--port={}", self.port + node),
            format!("--dir={}", folder.join(&name).display()),
            format!("--peers={}", peers.join(",")),
        ];
        OwnNode { args, log_file: folder.join(format!("{name}.log")), process: None }
    }

    /// Starts a node that does not run.
    pub fn restart(&mut self, node: u16) -> io::Result<()> {
        let node = &mut self.nodes[usize::from(node)];
        node.process = Some(spawn_node(&node.args, File::create(&node.log_file)?)?);
        Ok(())
    }

    /// Kills a node, as a power cut would.
    pub fn kill(&mut self, node: u16) {
        self.nodes[usize::from(node)].kill();
    }

    async fn wait_until_ready(&self) -> CommandResult<()> {
        let (deadline, cluster) = (Instant::now() + START_TIMEOUT, self.cluster());
        for address in cluster.addresses() {
            let is_ready = async || {
                let reply = cluster.send_to(address, &Request::get("/ready"), START_TIMEOUT).await;
                reply.is_ok_and(|reply| reply.status == 200)
            };
            while !is_ready().await {
                if Instant::now() > deadline {
                    let message = format!("The node at {address} does not start.");
                    return Err(CommandError::new(Exit::Unavailable, message));
                }
                sleep(Duration::from_millis(50)).await;
            }
        }
        Ok(())
    }

    /// The address of a node for clients.
    pub fn address(&self, node: u16) -> String {
        format!("127.0.0.1:{}", self.port + node)
    }

    /// A client for all nodes.
    pub fn cluster(&self) -> Cluster {
        Cluster::new((0..NODES).map(|node| self.address(node)).collect())
    }

    /// A node of each side: the smaller and the larger one.
    pub fn sides(&self) -> [String; 2] {
        [0, SMALLER_SIDE].map(|node| self.address(node))
    }

    /// Cuts all links between the sides, or restores them.
    pub fn cut(&self, is_cut: bool) {
        self.links.values().for_each(|link| link.direction.set_cut(is_cut));
    }

    /// Delays all messages from and to a node.
    pub fn slow_down(&self, node: u16, delay: Duration) {
        let own = self.links.iter().filter(|((from, to), _)| *from == node || *to == node);
        own.for_each(|(_, link)| link.direction.set_delay(delay));
    }

    /// The leader, if the system has one.
    pub async fn leader(&self) -> Option<u16> {
        let cluster = self.cluster();
        for node in 0..NODES {
            let status = status::request_status(&cluster, &self.address(node)).await;
            if api::read::<api::node::NodeStatus>(&status).role == "leader" {
                return Some(node);
            }
        }
        None
    }
}

/// True if the nodes are on different sides of a cut.
pub const fn are_on_two_sides(one: u16, other: u16) -> bool {
    (one < SMALLER_SIDE) != (other < SMALLER_SIDE)
}

/// The error of a node that cannot be started.
pub fn start_error(error: io::Error) -> CommandError {
    CommandError::new(Exit::InternalError, format!("The nodes cannot be started: {error}."))
}

impl OwnNode {
    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

impl Drop for OwnNodes {
    fn drop(&mut self) {
        // Their data is deleted anyway.
        self.nodes.iter_mut().for_each(OwnNode::kill);
    }
}
