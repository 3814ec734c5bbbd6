//! [`Cluster`]: the processes of the nodes, and the proxies between them.

mod logs;
mod placeholders;
mod ports;
mod power;
mod senders;
mod task;

use std::{
    fs,
    io::{self, PipeWriter},
    path::{Path, PathBuf},
    process::{Command, ExitStatus, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use fault_proxy::Network;
use process_runner::{FairClock, Process, ScratchFolder, find_on_path};

pub use self::logs::{LogLine, expand_tabs, log_excerpt, read_log};
pub use self::power::Unflushed;
pub(crate) use self::{logs::Log, placeholders::identity, task::Task};
use self::{
    ports::{FOR_CLIENTS, FOR_PEERS, Ports},
    senders::Senders,
};
use crate::{
    config::{ClusterConfig, NodeConfig, Proxy, node_name},
    disk::Disk,
    intercept::{Router, Supervisor},
    template,
};

struct Node {
    /// The node's main process, followed by its sidecars. Empty while the node is down.
    processes: Vec<Process>,
    log: Log,
    /// Tracks unflushed writes. `None` unless power cuts are simulated.
    disk: Option<Arc<Disk>>,
    /// Intercepts system calls. `None` unless power cuts are simulated or connections are redirected.
    supervisor: Option<Supervisor>,
}

/// Where clients reach the nodes.
#[derive(Clone, Debug)]
pub struct Addresses {
    /// The client port of each node.
    pub ports: Vec<u16>,
    /// Every port that leads to a node, with that node's index. A redirect may point to any of these ports.
    pub(crate) aliases: Vec<(u16, usize)>,
}

impl Addresses {
    /// Resolves the `location` of a redirect sent by the node `from` to a node index and a path.
    #[must_use]
    pub fn resolve(&self, from: usize, location: &str) -> Option<(usize, String)> {
        if location.starts_with('/') {
            return Some((from, location.to_owned()));
        }
        let rest = location.trim_start_matches("http://");
        let (address, path) = rest.split_once('/').unwrap_or((rest, ""));
        Some((self.node_at(address)?, format!("/{path}")))
    }

    /// Returns the node that a `host:port` address leads to.
    pub(crate) fn node_at(&self, address: &str) -> Option<usize> {
        let (host, port) = address.rsplit_once(':')?;
        let (_, node) = self.aliases.iter().find(|(known, _)| port.parse() == Ok(*known))?;
        ["127.0.0.1", "localhost", "0.0.0.0", ""].contains(&host).then_some(*node)
    }
}

/// A cluster of local nodes. Their processes are killed when the cluster is dropped or the tester is killed.
pub struct Cluster {
    config: ClusterConfig,
    nodes: Vec<Node>,
    /// The proxies between the nodes.
    pub network: Network,
    /// Redirects the nodes' connections to the proxies. `None` unless connections are intercepted.
    router: Option<Arc<Router>>,
    clock: FairClock,
    senders: Senders,
    ports: Ports,
    data: ScratchFolder,
}

impl Cluster {
    /// Prepares a cluster without starting its nodes. Log timestamps are relative to `began`.
    ///
    /// # Errors
    /// If there are no free ports, or a folder cannot be written.
    pub fn new(config: ClusterConfig, logs: &Path, began: Instant) -> io::Result<Self> {
        let count = config.nodes.len();
        let data = ScratchFolder::for_data()?;
        let senders = Senders::default();
        let ports = Ports::reserve(config.ports.len(), &config.preferred_ports)?;

        let network = create_network(&config, &ports, &senders)?;
        let router = match config.layout() {
            Proxy::Redirected => Some(Arc::new(Router::new(&network)?)),
            Proxy::PerLink | Proxy::PerNode => None,
        };

        fs::create_dir_all(logs)?;
        let mut nodes = Vec::new();
        for name in (0..count).map(node_name) {
            fs::create_dir(data.path().join(&name))?;
            nodes.push(Node {
                processes: Vec::new(),
                log: Log::create(logs, &name, began)?,
                disk: None,
                supervisor: None,
            });
        }

        Ok(Self {
            config,
            nodes,
            network,
            router,
            clock: FairClock::default(),
            senders,
            ports,
            data,
        })
    }

    /// Where clients reach the nodes.
    #[must_use]
    pub fn addresses(&self) -> Addresses {
        let nodes = 0..self.nodes.len();
        let mut aliases = Vec::new();
        for to in nodes.clone() {
            let proxies = nodes.clone().map(|from| self.network.port(from, to));
            aliases.extend(proxies.chain(self.ports.all_of(to)).map(|port| (port, to)));
        }
        Addresses { ports: nodes.map(|node| self.ports.get(FOR_CLIENTS, node)).collect(), aliases }
    }

    /// The folder that a node keeps across restarts.
    #[must_use]
    pub fn data_folder(&self, node: usize) -> PathBuf {
        self.data.path().join(node_name(node))
    }

    /// Empties the data folder of a node that is down.
    ///
    /// # Errors
    /// If a file cannot be removed.
    pub fn erase_data(&self, node: usize) -> io::Result<()> {
        // Wait for the node to exit, because Windows cannot remove files that a process still has open.
        self.ports.wait_until_free(node);
        let folder = self.data_folder(node);
        if folder.exists() {
            fs::remove_dir_all(&folder)?;
        }
        fs::create_dir(folder)
    }

    /// Sets an environment variable for future starts of a node. The value may contain placeholders.
    pub fn set_env(&mut self, node: usize, name: &str, value: &str) {
        self.config.nodes[node].env.insert(name.to_owned(), value.to_owned());
    }

    /// The time on the nodes' [`FairClock`], which leaves out the time that they spent waiting for a CPU.
    #[must_use]
    pub const fn fair_time(&self) -> Duration {
        self.clock.time()
    }

    /// See [`FairClock::advance`].
    pub fn advance_clock(&mut self) {
        let processes: Vec<&Process> = self.nodes.iter().flat_map(|node| &node.processes).collect();
        self.clock.advance(&processes);
    }

    /// True if the node was started and is not known to have exited.
    #[must_use]
    pub fn is_up(&self, node: usize) -> bool {
        !self.nodes[node].processes.is_empty()
    }

    /// True if the node's client port accepts connections.
    #[must_use]
    pub fn is_listening(&self, node: usize) -> bool {
        ports::is_listening(self.ports.get(FOR_CLIENTS, node))
    }

    /// The id of the node's main process, or `None` if the node is down.
    #[must_use]
    pub fn process_id(&self, node: usize) -> Option<u32> {
        self.nodes[node].processes.first().map(Process::id)
    }

    /// The last lines that a node has printed since its last start. They are not escaped.
    #[must_use]
    pub fn recent_output(&self, node: usize) -> Vec<String> {
        self.nodes[node].log.recent_output()
    }

    /// Replaces a node's configuration for future starts. The new configuration must use the same ports.
    pub fn reconfigure(&mut self, node: usize, config: NodeConfig) {
        self.config.nodes[node] = config;
    }

    /// True if something still listens on the port of a node that was killed.
    pub(crate) fn has_survivor(&self, node: usize) -> bool {
        self.ports.wait_until_free(node);
        !self.ports.is_free(node) && self.is_listening(node)
    }

    /// Describes traffic between nodes that was seen, but could not be redirected.
    pub(crate) fn bypass(&self) -> Option<&str> {
        self.router.as_ref()?.bypass()
    }

    pub(crate) fn has_uncut_udp(&self) -> bool {
        self.router.as_ref().is_some_and(|router| router.has_uncut_udp())
    }

    /// Writes the configuration files of a node.
    pub(crate) fn write_files(&self, node: usize) -> Result<(), String> {
        for (name, text) in &self.config.nodes[node].files {
            let path = self.data_folder(node).join(name);
            let write = || {
                if let Some(folder) = path.parent() {
                    fs::create_dir_all(folder)?;
                }
                fs::write(&path, self.fill(node, text))
            };
            write().map_err(|error| format!("The file {name} cannot be written: {error}."))?;
        }
        Ok(())
    }

    /// Builds a command with a node's placeholder values, environment and working folder. Also returns the command
    /// line, for display.
    pub(crate) fn command(
        &self,
        node: usize,
        words: &[String],
    ) -> Result<(Command, String), String> {
        let own = &self.config.nodes[node];
        let words: Vec<String> = words.iter().map(|word| self.fill(node, word)).collect();
        let mut command = command(&words, &own.folder)?;
        if let Some(text) = &own.working_folder {
            let folder = own.folder.join(self.fill(node, text));
            if !folder.is_dir() {
                return Err(format!("The `working-folder` {} does not exist.", folder.display()));
            }
            command.env("PWD", &folder).current_dir(folder);
        }
        command
            .envs(own.env.iter().map(|(name, text)| (name, self.fill(node, text))))
            .stdin(Stdio::null());
        Ok((command, template::join_words(&words)))
    }

    /// Adds a line from the tester to a node's log.
    pub(crate) fn note(&self, node: usize, text: &str) {
        self.nodes[node].log.note(text);
    }

    /// Starts a node that is down.
    ///
    /// # Errors
    /// If one of the node's commands cannot be executed.
    pub fn start(&mut self, node: usize) -> Result<(), String> {
        self.ports.wait_until_free(node);
        let own = &self.config.nodes[node];
        let commands = [&own.command].into_iter().chain(&own.sidecars);
        let commands =
            commands.map(|words| self.command(node, words)).collect::<Result<Vec<_>, _>>()?;

        for (mut command, line) in commands {
            let Node { processes, log, disk, supervisor } = &mut self.nodes[node];
            let program = command.get_program().to_owned();
            // The operating system reports a missing folder with the same error as a missing program.
            if let Some(folder) = command.get_current_dir().filter(|folder| !folder.is_dir()) {
                return Err(format!("The folder {} no longer exists.", folder.display()));
            }
            log.note(&format!("starts: {line}"));
            let spawn = |output: PipeWriter| {
                command.stdout(output.try_clone()?).stderr(output);
                if supervisor.is_none() && (disk.is_some() || self.router.is_some()) {
                    *supervisor = Some(Supervisor::new(node, self.router.clone(), disk.clone())?);
                }
                match supervisor {
                    Some(supervisor) => supervisor.start(command),
                    None => Process::start_command(command),
                }
            };
            let process = log.open_pipe().and_then(spawn);
            let process = process
                .map_err(|error| format!("{} cannot be started: {error}.", program.display()))?;
            self.senders.add(process.id(), node);
            processes.push(process);
        }
        Ok(())
    }

    /// Kills these nodes at the same moment.
    pub fn kill(&mut self, nodes: &[usize]) {
        let mut processes: Vec<Process> = nodes
            .iter()
            .flat_map(|node| std::mem::take(&mut self.nodes[*node].processes))
            .collect();
        processes.iter_mut().for_each(Process::kill);
    }

    /// Pauses or resumes the processes of a node, on systems where [`Process::CAN_PAUSE`] is true.
    pub fn set_paused(&mut self, node: usize, is_paused: bool) {
        self.nodes[node].processes.iter_mut().for_each(|process| process.set_paused(is_paused));
    }

    /// Finds a node with a process that exited on its own. Kills the node's other processes, and waits for its
    /// remaining output.
    pub fn find_ended(&mut self) -> Option<(usize, ExitStatus)> {
        let (node, status) = self.nodes.iter_mut().enumerate().find_map(|(index, node)| {
            Some((index, node.processes.iter_mut().find_map(Process::exit_status)?))
        })?;
        self.kill(&[node]);
        self.nodes[node].log.wait_for_end();
        Some((node, status))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.kill(&(0..self.nodes.len()).collect::<Vec<_>>());
        self.nodes.iter_mut().for_each(|node| node.log.wait_for_end());
    }
}

/// Sets up the proxies for the nodes' peer ports and named ports.
fn create_network(config: &ClusterConfig, ports: &Ports, senders: &Senders) -> io::Result<Network> {
    let count = config.nodes.len();

    // Only traffic between nodes passes through proxies. Clients connect directly, even during a partition.
    let for_peers =
        |node| ports.get(if config.has_peer_port(node) { FOR_PEERS } else { FOR_CLIENTS }, node);
    let for_peers: Vec<u16> = (0..count).map(for_peers).collect();
    let mut network = match config.layout() {
        Proxy::Redirected => Network::on_demand(&for_peers),
        Proxy::PerLink => Network::per_link(&for_peers)?,
        Proxy::PerNode => {
            let senders = senders.clone();
            Network::per_node(&for_peers, move |stream| senders.find(stream))?
        }
    };
    for number in 1..=config.ports.len() {
        let named: Vec<u16> = (0..count).map(|node| ports.get(FOR_PEERS + number, node)).collect();
        network.add_proxies(&named)?;
    }
    Ok(network)
}

/// Builds a command that runs in `folder`. Fails if the program cannot be found.
pub(crate) fn command(words: &[String], folder: &Path) -> Result<Command, String> {
    let name = Path::new(&words[0]);
    let is_path = name.components().count() > 1;
    let given: PathBuf = if is_path { folder.join(name) } else { name.to_owned() };
    // For `archipel`, run the current executable. It may not be on the PATH, as under `cargo run` or
    // `python -m archipel`.
    let this_program =
        if name == Path::new("archipel") { std::env::current_exe().ok() } else { None };
    let program = this_program.or_else(|| find_on_path(&given)).ok_or_else(|| {
        let advice = match (is_path, folder.join(name).is_file()) {
            (true, true) => {
                "Make the file executable, or put its interpreter before it.".to_owned()
            }
            (true, false) => format!("Relative paths are resolved against {}.", folder.display()),
            (false, true) => format!("Write ./{0}, or put its interpreter before it.", words[0]),
            (false, false) => "Install it, or give its full path.".to_owned(),
        };
        format!("There is no program {}. {advice}", words[0])
    })?;

    let mut command = Command::new(program);
    // Without PYTHONUNBUFFERED, Python buffers its output, and a kill would discard the buffer.
    command.args(&words[1..]).current_dir(folder).env("PWD", folder).env("PYTHONUNBUFFERED", "1");
    Ok(command)
}
