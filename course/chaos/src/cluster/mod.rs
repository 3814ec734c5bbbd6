//! [`Cluster`]: the processes of the nodes, and the proxies between them.

mod logs;
mod ports;
mod senders;

use std::{
    fs,
    io::{self, PipeWriter},
    path::{Path, PathBuf},
    process::{Command, ExitStatus, Stdio},
    time::{Duration, Instant},
};

use fault_proxy::Network;
use runner::{FairClock, Process, ScratchFolder, find_on_path};

pub use self::logs::log_excerpt;
pub(crate) use self::{logs::Log, senders::can_find_senders};
use self::{ports::Ports, senders::Senders};
use crate::{
    config::{ClusterConfig, Proxy, node_name},
    template,
};

struct Node {
    /// `None` while it is down.
    process: Option<Process>,
    log: Log,
}

/// Where clients reach the nodes.
#[derive(Clone, Debug)]
pub struct Addresses {
    /// The port for clients of each node.
    pub ports: Vec<u16>,
    /// All ports that lead to a node, with its index. A redirect may name any of them.
    pub(crate) aliases: Vec<(u16, usize)>,
}

impl Addresses {
    /// The node and the path that a redirect names, which the node `from` has sent.
    #[must_use]
    pub fn resolve(&self, from: usize, location: &str) -> Option<(usize, String)> {
        if location.starts_with('/') {
            return Some((from, location.to_owned()));
        }
        let rest = location.trim_start_matches("http://");
        let (address, path) = rest.split_once('/').unwrap_or((rest, ""));
        let (host, port) = address.rsplit_once(':')?;
        let (_, node) = self.aliases.iter().find(|(known, _)| port.parse() == Ok(*known))?;
        ["127.0.0.1", "localhost", "0.0.0.0", ""]
            .contains(&host)
            .then(|| (*node, format!("/{path}")))
    }
}

/// The processes end when this is dropped, and also if this process is killed.
pub struct Cluster {
    config: ClusterConfig,
    nodes: Vec<Node>,
    /// The proxies between the nodes.
    pub network: Network,
    clock: FairClock,
    senders: Senders,
    ports: Ports,
    data: ScratchFolder,
}

impl Cluster {
    /// Prepares a cluster whose nodes are all down. The times in their logs count from `began`.
    ///
    /// # Errors
    /// If there are no free ports, or a folder cannot be written.
    pub fn new(config: ClusterConfig, logs: &Path, began: Instant) -> io::Result<Self> {
        let (count, data, senders) =
            (config.nodes.len(), ScratchFolder::new()?, Senders::default());
        let ports = Ports::reserve()?;
        let for_peers: Vec<u16> = (0..count).map(|node| peer_port(&config, &ports, node)).collect();
        let network = match config.proxy {
            Proxy::PerLink => Network::per_link(&for_peers)?,
            Proxy::PerNode => {
                let senders = senders.clone();
                Network::per_node(&for_peers, move |stream| senders.find(stream))?
            }
        };
        fs::create_dir_all(logs)?;
        let mut nodes = Vec::new();
        for name in (0..count).map(node_name) {
            fs::create_dir(data.path().join(&name))?;
            nodes.push(Node { process: None, log: Log::create(logs, &name, began)? });
        }
        Ok(Self { config, nodes, network, clock: FairClock::default(), senders, ports, data })
    }

    /// Where clients reach the nodes.
    #[must_use]
    pub fn addresses(&self) -> Addresses {
        let nodes = 0..self.nodes.len();
        let mut aliases = Vec::new();
        for to in nodes.clone() {
            let proxies = nodes.clone().map(|from| self.network.port(from, to));
            let own = [self.ports.for_clients(to), self.ports.for_peers(to)];
            aliases.extend(proxies.chain(own).map(|port| (port, to)));
        }
        Addresses { ports: nodes.map(|node| self.ports.for_clients(node)).collect(), aliases }
    }

    /// The folder that a node keeps across restarts.
    #[must_use]
    pub fn data_folder(&self, node: usize) -> PathBuf {
        self.data.path().join(node_name(node))
    }

    /// Sets a variable for the next starts of a node. The value may have placeholders.
    pub fn set_env(&mut self, node: usize, name: &str, value: &str) {
        self.config.nodes[node].env.insert(name.to_owned(), value.to_owned());
    }

    /// The time on the nodes' [`FairClock`].
    #[must_use]
    pub const fn fair_time(&self) -> Duration {
        self.clock.time()
    }

    /// See [`FairClock::advance`].
    pub fn advance_clock(&mut self) {
        let processes: Vec<&Process> =
            self.nodes.iter().filter_map(|node| node.process.as_ref()).collect();
        self.clock.advance(&processes);
    }

    /// True if the node was started, and is not known to have ended.
    #[must_use]
    pub fn is_up(&self, node: usize) -> bool {
        self.nodes[node].process.is_some()
    }

    /// Starts a node that is down.
    ///
    /// # Errors
    /// Why its command cannot be executed.
    pub fn start(&mut self, node: usize) -> Result<(), String> {
        self.ports.wait_until_free(node);
        let own = &self.config.nodes[node];
        let fill = |text: &String| {
            // A command that does not come from `cluster.toml` may have a path with braces.
            let value_of =
                |name: &str| self.value_of(node, name).or_else(|| Some(format!("{{{name}}}")));
            template::fill(text, value_of).expect("each placeholder has a value")
        };
        let words: Vec<String> = own.command.iter().map(fill).collect();
        let mut command = command(&words, &own.folder)?;
        command.envs(own.env.iter().map(|(name, text)| (name, fill(text)))).stdin(Stdio::null());
        let log = &mut self.nodes[node].log;
        log.note(&format!("starts: {}", words.join(" ")));
        let spawn = |output: PipeWriter| {
            command.stdout(output.try_clone()?).stderr(output);
            Process::start_command(command)
        };
        let process = log.open_pipe().and_then(spawn);
        let process =
            process.map_err(|error| format!("{} cannot be started: {error}.", words[0]))?;
        self.senders.add(process.id(), node);
        self.nodes[node].process = Some(process);
        Ok(())
    }

    /// Kills these nodes at the same moment.
    pub fn kill(&mut self, nodes: &[usize]) {
        let mut processes: Vec<Process> =
            nodes.iter().filter_map(|node| self.nodes[*node].process.take()).collect();
        processes.iter_mut().for_each(Process::kill);
    }

    pub(crate) fn set_paused(&mut self, node: usize, is_paused: bool) {
        if let Some(process) = &mut self.nodes[node].process {
            process.set_paused(is_paused);
        }
    }

    /// A node whose process has ended by itself. Its log is then complete.
    pub fn find_ended(&mut self) -> Option<(usize, ExitStatus)> {
        self.nodes.iter_mut().enumerate().find_map(|(index, node)| {
            let status = node.process.as_mut()?.exit_status()?;
            node.process = None;
            node.log.wait_for_end();
            Some((index, status))
        })
    }

    fn value_of(&self, node: usize, placeholder: &str) -> Option<String> {
        let nodes = 0..self.nodes.len();
        let list = |nodes: &mut dyn Iterator<Item = usize>| {
            nodes
                .map(|peer| self.describe_peer(node, peer))
                .collect::<Vec<_>>()
                .join(&self.config.separator)
        };
        Some(match placeholder {
            "port" => self.ports.for_clients(node).to_string(),
            "peer_port" => self.ports.for_peers(node).to_string(),
            "address" => self.address(node, node),
            "folder" => self.data_folder(node).display().to_string(),
            "peers" => list(&mut nodes.filter(|peer| *peer != node)),
            "cluster" => list(&mut { nodes }),
            _ => match nodes.clone().find(|peer| node_name(*peer) == placeholder) {
                Some(peer) => self.describe_peer(node, peer),
                None => identity(node, placeholder)?,
            },
        })
    }

    fn address(&self, from: usize, to: usize) -> String {
        format!("127.0.0.1:{}", self.network.port(from, to))
    }

    /// What the node `from` is told about the node `to`.
    fn describe_peer(&self, from: usize, to: usize) -> String {
        let value_of = |placeholder: &str| match placeholder {
            "address" => Some(self.address(from, to)),
            "port" => Some(self.network.port(from, to).to_string()),
            "client_port" => Some(self.ports.for_clients(to).to_string()),
            _ => identity(to, placeholder),
        };
        template::fill(&self.config.peer, value_of).expect("the placeholders are checked")
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.kill(&(0..self.nodes.len()).collect::<Vec<_>>());
        self.nodes.iter_mut().for_each(|node| node.log.wait_for_end());
    }
}

/// A node that is not told a second port has one for both clients and peers.
fn peer_port(config: &ClusterConfig, ports: &Ports, node: usize) -> u16 {
    if config.nodes[node].uses("peer_port") {
        ports.for_peers(node)
    } else {
        ports.for_clients(node)
    }
}

/// The value of a placeholder that says which node this is.
pub(crate) fn identity(node: usize, placeholder: &str) -> Option<String> {
    match placeholder {
        "name" => Some(node_name(node)),
        "number" => Some((node + 1).to_string()),
        "index" => Some(node.to_string()),
        _ => None,
    }
}

/// A command that runs in `folder`. The error says that there is no such program.
pub(crate) fn command(words: &[String], folder: &Path) -> Result<Command, String> {
    let name = Path::new(&words[0]);
    let is_path = name.components().count() > 1;
    let given: PathBuf = if is_path { folder.join(name) } else { name.to_owned() };
    // This program need not be on the path, as after `cargo run` or `python -m archipel`.
    let own = || std::env::current_exe().ok().filter(|_| name == Path::new("archipel"));
    let program = own().or_else(|| find_on_path(&given)).ok_or_else(|| {
        let advice = match (is_path, folder.join(name).is_file()) {
            (true, true) => "Make it executable, or name its interpreter before it.".to_owned(),
            (true, false) => format!("Its path counts from {}.", folder.display()),
            (false, true) => format!("Write ./{0}, or name its interpreter before it.", words[0]),
            (false, false) => "Install it, or write its path.".to_owned(),
        };
        format!("There is no program {}. {advice}", words[0])
    })?;
    let mut command = Command::new(program);
    // Otherwise Python keeps what it prints in a buffer, which a kill discards.
    command.args(&words[1..]).current_dir(folder).env("PWD", folder).env("PYTHONUNBUFFERED", "1");
    Ok(command)
}
