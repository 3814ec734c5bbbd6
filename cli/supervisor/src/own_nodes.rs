//! [`OwnNodes`]: the nodes of a benchmark on this machine, whose links can be cut or slowed down.

use std::{
    collections::BTreeMap,
    env,
    fs::{File, Permissions},
    io,
    net::TcpListener,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Child,
    time::{Duration, Instant},
};

use client::{Cluster, Reply, Request};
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

/// The number of nodes in a comparison of systems.
pub const NODES: u16 = 5;

/// The number of nodes on the minority side of a partition. They are the first nodes.
const SMALLER_SIDE: u16 = 2;

/// The longest wait for the nodes to start.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs a comparison with a folder for its nodes' data. The folder is removed afterwards, even after Ctrl-C.
pub async fn with_folder<T>(
    compare: impl AsyncFnOnce(&Path) -> CommandResult<T>,
) -> CommandResult<T> {
    let mut stop_signals = StopSignals::listen()?;
    let private = Permissions::from_mode(0o700);
    let folder = tempfile::Builder::new().prefix("archipel-bench-").permissions(private).tempdir();
    let folder = folder.map_err(|error| {
        CommandError::usage(format!(
            "No folder can be created in {}: {error}.",
            env::temp_dir().display()
        ))
    })?;
    tokio::select! {
        results = compare(folder.path()) => results,
        _ = stop_signals.next() => Err(CommandError::new(Exit::Refused, "Stopped.")),
    }
}

/// The results of all systems as one object.
pub fn by_system(results: impl Iterator<Item = Value>) -> Value {
    SYSTEMS.into_iter().zip(results).collect()
}

/// The nodes of one system. They are killed when this value is dropped.
pub struct OwnNodes {
    nodes: Vec<OwnNode>,
    count: u16,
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
    /// Starts [`NODES`] nodes, with their data in `folder`. `has_link` chooses the pairs whose links can be cut.
    pub async fn start(
        system: &str,
        folder: &Path,
        has_link: fn(u16, u16) -> bool,
    ) -> CommandResult<Self> {
        let own = Self::spawn(system, NODES, &[], folder, has_link)?;
        let cluster = own.cluster();
        for address in cluster.addresses() {
            let probe = async || {
                cluster.send_to(address, &Request::get("/ready"), START_TIMEOUT).await.ok()
            };
            wait_for_success(probe, &format!("The node at {address} did not start.")).await?;
        }
        Ok(own)
    }

    /// Starts three nodes of the store, which delay each message between them.
    pub async fn start_distant_store(folder: &Path, delay: Duration) -> CommandResult<Self> {
        let delay_ms = delay.as_millis();
        // A candidate receives the votes after twice the delay, so the election timeout must be well above that.
        let election_ms = 300 + 4 * delay_ms;
        let options = [
            format!("--simulated-latency={delay_ms}ms"),
            format!("--min-election-timeout={election_ms}ms"),
            format!("--max-election-timeout={}ms", 2 * election_ms),
        ];
        let own = Self::spawn("store", 3, &options, folder, |_, _| false)?;
        // With a long delay, `/ready` times out before the leader has responded, so the probe reads the keys instead.
        let cluster = own.cluster().with_timeout(START_TIMEOUT);
        let probe = async || cluster.send(&Request::get("/keys")).await.ok();
        wait_for_success(probe, "The nodes did not elect a leader.").await?;
        Ok(own)
    }

    fn spawn(
        system: &str,
        count: u16,
        options: &[String],
        folder: &Path,
        has_link: fn(u16, u16) -> bool,
    ) -> CommandResult<Self> {
        let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
        let are_free = |first: &u16| {
            (*first..first + count).all(|port| is_free(port) && is_free(port + PEER_PORT_OFFSET))
        };
        let port = (4901..30_000).step_by(10).find(are_free);
        let port =
            port.ok_or_else(|| CommandError::usage("There are no free ports for the nodes."))?;
        let mut own = Self { nodes: Vec::new(), count, port, links: BTreeMap::new() };
        let mut start = || {
            for node in 0..count {
                for peer in (0..count).filter(|peer| *peer != node && has_link(node, *peer)) {
                    own.links.insert((node, peer), Link::open(own.peer_port(peer))?);
                }
                let mut new = own.describe(system, node, folder);
                new.args.extend_from_slice(options);
                own.nodes.push(new);
                own.restart(node)?;
            }
            Ok(())
        };
        start().map_err(start_error)?;
        Ok(own)
    }

    const fn peer_port(&self, node: u16) -> u16 {
        self.port + node + PEER_PORT_OFFSET
    }

    fn describe(&self, system: &str, node: u16, folder: &Path) -> OwnNode {
        let peer = |peer: u16| {
            let port = self
                .links
                .get(&(node, peer))
                .map_or_else(|| self.peer_port(peer), |link| link.port);
            format!("node{}={}/{port}", peer + 1, self.address(peer))
        };
        let peers: Vec<String> = (0..self.count).filter(|peer| *peer != node).map(peer).collect();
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

    /// The address of a node for clients.
    pub fn address(&self, node: u16) -> String {
        format!("127.0.0.1:{}", self.port + node)
    }

    /// A client for all nodes.
    pub fn cluster(&self) -> Cluster {
        Cluster::new((0..self.count).map(|node| self.address(node)).collect())
    }

    /// One node from each side of the partition: the minority first, then the majority.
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
        for node in 0..self.count {
            let status = status::request_status(&cluster, &self.address(node)).await;
            if status::role(&api::read(&status)) == "leader" {
                return Some(node);
            }
        }
        None
    }
}

/// Repeats `probe` until its response has the status 200.
async fn wait_for_success(
    probe: impl AsyncFn() -> Option<Reply>,
    failure: &str,
) -> CommandResult<()> {
    let deadline = Instant::now() + START_TIMEOUT;
    while probe().await.is_none_or(|reply| reply.status != 200) {
        if Instant::now() > deadline {
            return Err(CommandError::new(Exit::Unavailable, failure));
        }
        sleep(Duration::from_millis(50)).await;
    }
    Ok(())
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
