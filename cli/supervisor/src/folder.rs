//! The folder of a cluster. `cluster.toml` describes the cluster, and a lock file keeps a second `archipel up` out.

use std::{
    collections::BTreeMap,
    fs::{self, File, TryLockError},
    io::{self, Write},
    path::{Path, PathBuf},
};

use command::exit::{CommandError, CommandResult};
use controls::LOCK_FILE;
use node::{
    PEER_PORT_OFFSET,
    system::{self, System},
};
use toml::{Table, Value};

use crate::options::UpOptions;

const CLUSTER_FILE: &str = "cluster.toml";
/// The highest port for the first node that still leaves enough ports for the other nodes.
const LAST_FIRST_PORT: u16 = 65_000;
const HEADER: &str =
    "# Written by `archipel up`. The nodes' data is in the folders beside this file.\n";

/// The ports of the first node. Each further node uses the next ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClusterPorts {
    /// For clients over HTTP.
    pub(crate) client: u16,
    /// For the other nodes.
    pub(crate) peer: u16,
    /// For clients of the system's native protocol, if it has one.
    pub(crate) native: Option<u16>,
}

impl ClusterPorts {
    /// The given ports, and the defaults that follow from the port for clients.
    fn new(system: System, client: u16, peer: Option<u16>, native: Option<u16>) -> Self {
        let peer = peer.unwrap_or_else(|| client.saturating_add(PEER_PORT_OFFSET));
        let default = system.native_port_for(client).filter(|port| *port <= LAST_FIRST_PORT);
        let has_native = system.spec().native_protocol.is_some();
        let native = if has_native { native.or(default) } else { None };
        Self { client, peer, native }
    }

    /// The ports of a node; the first one has the index 0.
    pub(crate) fn of_node(self, index: u16) -> Self {
        let Self { client, peer, native } = self;
        Self { client: client + index, peer: peer + index, native: native.map(|port| port + index) }
    }

    /// Each port, with a description of who connects to it.
    pub(crate) fn with_users(self) -> impl Iterator<Item = (u16, &'static str)> {
        let native = self.native.map(|port| (port, "clients of beanstalkd, Redis or IRC"));
        [(self.client, "clients"), (self.peer, "the other nodes")].into_iter().chain(native)
    }
}

/// The locked folder of a cluster.
#[derive(Debug)]
pub(crate) struct ClusterFolder {
    path: PathBuf,
    token: String,
    system: System,
    nodes: u16,
    /// The replication factor N of the leaderless store, if it was chosen.
    replicas: Option<u8>,
    ports: ClusterPorts,
    /// Nodes that have had data. If the folder of one of them is empty, its data is lost.
    initialized: Vec<String>,
    /// Nodes that have lost their data and are joining the cluster again as new members.
    joining: Vec<String>,
    lock: File,
}

impl ClusterFolder {
    /// Opens the folder, or creates a new one. `cluster.toml` is only written by [`ClusterFolder::save`].
    pub(crate) fn open(options: &UpOptions) -> CommandResult<Self> {
        let path = options.dir.clone();
        let folder_error = |error: io::Error| {
            CommandError::usage(format!(
                "The folder {} cannot be used: {error}. Choose another folder with --dir.",
                path.display()
            ))
        };
        host_io::create_private_folder(&path).map_err(folder_error)?;
        let lock = lock(&path)?;
        let file = path.join(CLUSTER_FILE);
        let folder = match fs::read_to_string(&file) {
            Ok(text) => Self::read(&path, &text, lock)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Self::new(options, lock)?,
            Err(error) => return Err(folder_error(error)),
        };
        folder.check_options(options)?;
        // A folder from an earlier version may be readable by everybody, so its permissions are tightened.
        host_io::make_private(&path).map_err(folder_error)?;
        Ok(folder)
    }

    fn new(options: &UpOptions, lock: File) -> CommandResult<Self> {
        let path = options.dir.clone();
        let entries = fs::read_dir(&path).into_iter().flatten().flatten();
        let mut names = entries.map(|entry| entry.file_name()).filter(|name| name != LOCK_FILE);
        if let Some(foreign) = names.find(|name| !folder_listing::is_clutter(name)) {
            return Err(CommandError::usage(format!(
                "The folder {} contains no cluster, but it is not empty: it contains {}. Choose an empty or a new \
                 folder with --dir.",
                path.display(),
                foreign.display()
            )));
        }
        let nodes = options.nodes.as_deref().map_or(3, count);
        let token = format!("{:032x}", host_io::random_cluster_id().0);
        let system = options.system.unwrap_or_default();
        let port = options.port.unwrap_or(3001);
        let ports = ClusterPorts::new(system, port, options.peer_port, options.native_port);
        let replicas = options.replicas;
        Ok(Self {
            path,
            token,
            system,
            nodes,
            replicas,
            ports,
            initialized: Vec::new(),
            joining: Vec::new(),
            lock,
        })
    }

    fn read(path: &Path, text: &str, lock: File) -> CommandResult<Self> {
        let invalid_file = || {
            CommandError::usage(format!(
                "The file {} is damaged: it does not say which cluster this is. Restore it, or choose another folder \
                 with --dir.",
                path.join(CLUSTER_FILE).display()
            ))
        };
        let table: Table = text.parse().map_err(|_| invalid_file())?;
        let number = |name: &str| {
            let number = table.get(name).and_then(Value::as_integer);
            number.and_then(|number| u16::try_from(number).ok()).ok_or_else(invalid_file)
        };
        let token = table.get("token").and_then(Value::as_str).ok_or_else(invalid_file)?;
        // The folders of versions that had only the key/value store do not name a system.
        let system = table.get("system").map_or(Some(""), Value::as_str);
        let system = system::by_name(system.ok_or_else(invalid_file)?).map_err(|reason| {
            let file = path.join(CLUSTER_FILE);
            CommandError::usage(format!(
                "The cluster of {} cannot be started: {reason}.",
                file.display()
            ))
        })?;
        let names = |name: &str| -> CommandResult<_> {
            let names = table.get(name).and_then(Value::as_array).ok_or_else(invalid_file)?;
            Ok(names.iter().filter_map(Value::as_str).map(str::to_owned).collect())
        };
        // These keys are optional, because files from earlier versions lack them.
        let optional = |name: &str| table.contains_key(name).then(|| number(name)).transpose();
        let peer_port = optional("peer-port")?;
        let native_port = optional("native-port")?;
        let replicas = optional("replicas")?.map(u8::try_from).transpose();
        Ok(Self {
            path: path.to_owned(),
            token: token.to_owned(),
            system,
            nodes: number("nodes")?,
            replicas: replicas.map_err(|_| invalid_file())?,
            ports: ClusterPorts::new(system, number("port")?, peer_port, native_port),
            initialized: names("founded")?,
            joining: names("joining")?,
            lock,
        })
    }

    /// Checks that the options do not contradict `cluster.toml`.
    fn check_options(&self, options: &UpOptions) -> CommandResult<()> {
        let path = self.path.display();
        if options.system.is_some_and(|system| system != self.system) {
            return Err(CommandError::usage(format!(
                "The folder {path} contains a cluster of the system {0}. Start it with --system {0} or without \
                 --system, or choose another folder with --dir.",
                self.system
            )));
        }
        let nodes = options.nodes.as_deref().map(count);
        if nodes.is_some_and(|nodes| nodes != self.nodes) {
            return Err(CommandError::usage(format!(
                "The folder {path} contains a cluster of {} nodes. Start it with --nodes {0} or without --nodes, or \
                 choose another folder with --dir.",
                self.nodes
            )));
        }
        self.check_replicas(options.replicas)?;
        let ClusterPorts { client, peer, native } = self.ports;
        let ports = [
            ("--port", options.port, Some(client)),
            ("--peer-port", options.peer_port, Some(peer)),
            ("--protocol-port", options.native_port, native),
        ];
        for (option, given, port) in ports {
            let Some(port) = port else {
                if given.is_some() {
                    return Err(CommandError::usage(format!(
                        "The system {} has no separate port for beanstalkd, Redis or IRC clients. Leave {option} out.",
                        self.system
                    )));
                }
                continue;
            };
            if given.is_some_and(|given| given != port) {
                return Err(CommandError::usage(format!(
                    "The cluster in {path} uses the ports starting at {port}, and they cannot be changed. Start it \
                     with {option} {port} or without {option}, or choose another folder with --dir."
                )));
            }
        }
        self.check_ports_differ()
    }

    /// Checks that `--replicas`, if it is given, fits the system and the cluster.
    fn check_replicas(&self, given: Option<u8>) -> CommandResult<()> {
        let Some(given) = given else { return Ok(()) };
        if self.system.has_leader() {
            return Err(CommandError::usage(format!(
                "The system {} stores all data on every node. Leave --replicas out, or choose --system dynamo.",
                self.system
            )));
        }
        let replicas = self.replicas.unwrap_or(http_dynamo::REPLICAS_DEFAULT);
        if given == replicas {
            return Ok(());
        }
        Err(CommandError::usage(format!(
            "The cluster in {} was created with --replicas {replicas}, and that cannot be changed. Leave --replicas \
             out, or choose another folder with --dir.",
            self.path.display()
        )))
    }

    /// Checks that no port has two uses.
    fn check_ports_differ(&self) -> CommandResult<()> {
        let mut users = BTreeMap::new();
        for (port, user) in (0..self.nodes).flat_map(|node| self.ports.of_node(node).with_users()) {
            if let Some(other) = users.insert(port, user) {
                return Err(CommandError::usage(format!(
                    "Port {port} would be used both for {other} and for {user}. Each of the {} nodes needs its own \
                     ports: choose different ports with --port, --peer-port and --protocol-port.",
                    self.nodes
                )));
            }
        }
        Ok(())
    }

    /// Replaces `cluster.toml` atomically.
    fn write(&self) -> io::Result<()> {
        let mut table = Table::new();
        table.insert("token".to_owned(), Value::from(self.token.as_str()));
        table.insert("system".to_owned(), Value::from(self.system.name()));
        table.insert("nodes".to_owned(), Value::from(u32::from(self.nodes)));
        if let Some(replicas) = self.replicas {
            table.insert("replicas".to_owned(), Value::from(replicas));
        }
        table.insert("port".to_owned(), Value::from(u32::from(self.ports.client)));
        table.insert("peer-port".to_owned(), Value::from(u32::from(self.ports.peer)));
        if let Some(port) = self.ports.native {
            table.insert("native-port".to_owned(), Value::from(u32::from(port)));
        }
        table.insert("founded".to_owned(), Value::from(self.initialized.clone()));
        table.insert("joining".to_owned(), Value::from(self.joining.clone()));
        let new = self.path.join("cluster.toml.new");
        let mut file = host_io::create_private_file(&new)?;
        file.write_all(format!("{HEADER}{table}").as_bytes())?;
        file.sync_all()?;
        fs::rename(&new, self.path.join(CLUSTER_FILE))?;
        File::open(&self.path)?.sync_all()
    }

    /// Records that `name` has data.
    pub(crate) fn record_initialized(&mut self, name: &str) -> CommandResult<()> {
        if self.is_initialized(name) {
            return Ok(());
        }
        self.initialized.push(name.to_owned());
        self.save()
    }

    /// Records whether `name` is joining the cluster again as a new member.
    pub(crate) fn record_joining(&mut self, name: &str, is_joining: bool) -> CommandResult<()> {
        if self.is_joining(name) == is_joining {
            return Ok(());
        }
        self.joining.retain(|other| other != name);
        if is_joining {
            self.joining.push(name.to_owned());
        }
        self.save()
    }

    /// Writes `cluster.toml`.
    pub(crate) fn save(&self) -> CommandResult<()> {
        self.write().map_err(|error| {
            let path = self.path.join(CLUSTER_FILE);
            CommandError::usage(format!("The file {} cannot be written: {error}.", path.display()))
        })
    }

    /// True if `name` is joining the cluster again as a new member.
    pub(crate) fn is_joining(&self, name: &str) -> bool {
        self.joining.iter().any(|joining| joining == name)
    }

    /// True if `name` has had data.
    pub(crate) fn is_initialized(&self, name: &str) -> bool {
        self.initialized.iter().any(|initialized| initialized == name)
    }

    /// Renames the folder with the damaged data of `name`, and returns the new path.
    pub(crate) fn set_aside_data(&self, name: &str) -> io::Result<PathBuf> {
        let free = (1..).map(|number| self.path.join(format!("{name}.damaged-{number}")));
        let aside =
            free.into_iter().find(|path| !path.exists()).expect("there is always a free number");
        fs::rename(self.data_folder(name), &aside)?;
        File::open(&self.path)?.sync_all()?;
        Ok(aside)
    }

    /// The path of the folder.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The data folder of one node.
    pub(crate) fn data_folder(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// The cluster token that all nodes share.
    pub(crate) fn token(&self) -> &str {
        &self.token
    }

    /// The system that the cluster runs.
    pub(crate) const fn system(&self) -> System {
        self.system
    }

    /// The number of nodes.
    pub(crate) const fn nodes(&self) -> u16 {
        self.nodes
    }

    /// The number of nodes that store each key, if it was chosen.
    pub(crate) const fn replicas(&self) -> Option<u8> {
        self.replicas
    }

    /// The ports of the first node.
    pub(crate) const fn ports(&self) -> ClusterPorts {
        self.ports
    }
}

impl Drop for ClusterFolder {
    fn drop(&mut self) {
        // A child process that has been forked but has not executed its program yet shares the lock, so closing the
        // file may not be enough.
        let _ = self.lock.unlock();
    }
}

fn lock(path: &Path) -> CommandResult<File> {
    let file = path.join(LOCK_FILE);
    let lock_error = |error: io::Error| {
        CommandError::usage(format!(
            "The file {} cannot be used: {error}. Choose another folder with --dir.",
            file.display()
        ))
    };
    let lock = host_io::create_private_file(&file).map_err(lock_error)?;
    match lock.try_lock() {
        Ok(()) => Ok(lock),
        Err(TryLockError::WouldBlock) => Err(CommandError::usage(format!(
            "Another `archipel up` is running the cluster in {}. Stop it first, or start another cluster with --dir \
             and --port.",
            path.display()
        ))),
        Err(TryLockError::Error(error)) => Err(lock_error(error)),
    }
}

fn count(nodes: &str) -> u16 {
    nodes.parse().expect("clap allows 1, 3 and 5 only")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use harness::Folder;
    use node::system::{self, System};

    use super::{ClusterFolder, ClusterPorts};
    use crate::UpOptions;

    fn options(parent: &Folder, nodes: Option<&str>, port: Option<u16>) -> UpOptions {
        let dir = parent.join("cluster");
        let nodes = nodes.map(str::to_owned);
        UpOptions {
            system: None,
            nodes,
            replicas: None,
            dir,
            port,
            peer_port: None,
            native_port: None,
            tls: false,
            forward_links: false,
            controls: None,
            origins: node::OriginOptions::default(),
            node_options: Vec::new(),
        }
    }

    #[test]
    fn a_folder_keeps_its_token_node_count_and_port() {
        let parent = Folder::new("folder-same");
        let new = options(&parent, Some("5"), Some(3101));
        let mut first = ClusterFolder::open(&new).unwrap();
        first.record_initialized("node1").unwrap();
        let token = first.token().to_owned();
        drop(first);
        let reopened = ClusterFolder::open(&options(&parent, None, None)).unwrap();
        assert_eq!((reopened.nodes(), reopened.ports().client), (5, 3101));
        assert_eq!(reopened.token(), token);
        assert!(reopened.is_initialized("node1") && !reopened.is_initialized("node2"));
        drop(reopened);
        for (nodes, port) in [(Some("3"), None), (None, Some(3001))] {
            assert!(ClusterFolder::open(&options(&parent, nodes, port)).is_err());
        }
    }

    #[test]
    fn all_ports_can_be_chosen_and_are_remembered() {
        let parent = Folder::new("folder-ports");
        let mut options = options(&parent, None, Some(5001));
        options.system = Some(system::by_name("store").unwrap());
        options.native_port = Some(5003);
        let message = ClusterFolder::open(&options).unwrap_err().message;
        assert!(message.contains("Port 5003 would be used both for"), "{message}");
        options.peer_port = Some(5011);
        options.native_port = Some(5021);
        let ports = ClusterPorts { client: 5001, peer: 5011, native: Some(5021) };
        let first = ClusterFolder::open(&options).unwrap();
        first.save().unwrap();
        drop(first);
        options.port = None;
        options.peer_port = None;
        options.native_port = None;
        assert_eq!(ClusterFolder::open(&options).unwrap().ports(), ports);
        options.peer_port = Some(6001);
        let message = ClusterFolder::open(&options).unwrap_err().message;
        assert!(message.contains("--peer-port 5011"), "{message}");
        // A folder of an earlier version has only the port for clients.
        let file = options.dir.join("cluster.toml");
        let text = fs::read_to_string(&file).unwrap();
        let old = text.lines().filter(|line| !line.contains("-port")).collect::<Vec<_>>();
        fs::write(&file, old.join("\n")).unwrap();
        options.peer_port = None;
        let ports = ClusterPorts { client: 5001, peer: 6001, native: Some(8379) };
        assert_eq!(ClusterFolder::open(&options).unwrap().ports(), ports);
    }

    #[test]
    fn a_folder_remembers_its_system() {
        let parent = Folder::new("folder-system");
        let mut options = options(&parent, None, None);
        options.system = Some(system::by_name("queue").unwrap());
        let first = ClusterFolder::open(&options).unwrap();
        first.save().unwrap();
        drop(first);
        options.system = None;
        let reopened = ClusterFolder::open(&options).unwrap();
        assert_eq!(reopened.system(), system::by_name("queue").unwrap());
        drop(reopened);
        options.system = Some(System::default());
        let message = ClusterFolder::open(&options).unwrap_err().message;
        assert!(message.contains("contains a cluster of the system queue"), "{message}");
    }

    #[test]
    fn a_folder_remembers_its_number_of_replicas() {
        let parent = Folder::new("folder-replicas");
        let mut options = options(&parent, None, None);
        options.replicas = Some(5);
        let message = ClusterFolder::open(&options).unwrap_err().message;
        assert!(message.contains("choose --system dynamo"), "{message}");
        options.system = Some(system::by_name("dynamo").unwrap());
        ClusterFolder::open(&options).unwrap().save().unwrap();
        options.replicas = None;
        assert_eq!(ClusterFolder::open(&options).unwrap().replicas(), Some(5));
        options.replicas = Some(3);
        let message = ClusterFolder::open(&options).unwrap_err().message;
        assert!(message.contains("created with --replicas 5"), "{message}");
    }

    #[test]
    fn a_folder_is_used_by_one_process_at_a_time() {
        let parent = Folder::new("folder-twice");
        let options = options(&parent, None, None);
        let first = ClusterFolder::open(&options).unwrap();
        let message = ClusterFolder::open(&options).unwrap_err().message;
        assert!(message.contains("Another `archipel up` is running"), "{message}");
        drop(first);
    }

    #[test]
    fn a_folder_with_other_files_is_refused() {
        let parent = Folder::new("folder-other");
        let options = options(&parent, None, None);
        fs::create_dir_all(&options.dir).unwrap();
        fs::write(options.dir.join("thesis.tex"), "x").unwrap();
        let message = ClusterFolder::open(&options).unwrap_err().message;
        assert!(message.contains("thesis.tex"), "{message}");
    }
}
