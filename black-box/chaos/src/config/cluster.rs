//! [`ClusterConfig`]: how the nodes are prepared and started, and how they find each other.

use std::{
    collections::BTreeMap,
    path::{Component, Path, PathBuf},
};

use toml::{Spanned, Value};

use super::{
    Checked, Mistake, check_placeholders, choose,
    file::{Any, File, Node, Text},
    mistake_at, number, words,
};
use crate::{disk::DiskFault, intercept::redirect_obstacle, socket_table, template};

/// The fixed placeholders in a node's configuration. Named ports and the names of nodes add more.
const NODE_PLACEHOLDERS: [&str; 11] = [
    "name",
    "number",
    "index",
    "port",
    "peer_port",
    "address",
    "announced_port",
    "folder",
    "here",
    "peers",
    "cluster",
];
/// The placeholders that describe a node to one of its peers.
const PEER_PLACEHOLDERS: [&str; 8] =
    ["name", "number", "index", "address", "port", "peer_port", "client_port", "folder"];
pub(crate) const NODES_MAX: u16 = 9;
const NAMED_PORTS_MAX: usize = 6;

/// How the nodes' connections pass through proxies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Proxy {
    PerLink,
    PerNode,
    /// The nodes use their real addresses, and `connect` is intercepted.
    Redirected,
}

/// How one node is started. All strings may contain placeholders.
#[derive(Clone, Debug, Default)]
pub struct NodeConfig {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// Additional environment variables.
    pub env: BTreeMap<String, String>,
    /// The base folder for relative program paths, and the default working folder.
    pub folder: PathBuf,
    /// The working folder, if it differs from `folder`.
    pub working_folder: Option<String>,
    /// Additional programs that are started, paused and killed together with the node.
    pub sidecars: Vec<Vec<String>>,
    /// The files to create in the node's data folder before its first start, by relative path.
    pub files: BTreeMap<String, String>,
    /// The commands that run once before the node's first start, after `files` have been written.
    pub prepare: Vec<Vec<String>>,
}

/// The nodes, and how they find each other.
#[derive(Clone, Debug)]
pub struct ClusterConfig {
    pub(crate) nodes: Vec<NodeConfig>,
    /// Client ports for the first nodes. These ports are used only if all of them are free.
    pub preferred_ports: Vec<u16>,
    pub(crate) peer: String,
    pub(crate) separator: String,
    /// True if connections are redirected where the system allows it.
    pub(crate) intercepts: bool,
    /// The proxy layout to use when connections are not intercepted.
    proxy: Proxy,
    pub(crate) disk_faults: Vec<DiskFault>,
    /// True if every node gets a separate peer port, even if its configuration does not use `{peer_port}`.
    pub(crate) has_peer_port: bool,
    /// The names of each node's additional ports, which are proxied like the peer port.
    pub(crate) ports: Vec<String>,
    /// The commands that run once, after all nodes have started for the first time.
    pub(crate) init: Vec<Vec<String>>,
}

/// The name of the node with this index.
#[must_use]
pub fn node_name(index: usize) -> String {
    format!("n{}", index + 1)
}

impl NodeConfig {
    /// The placeholders used in the node's commands, environment and files.
    pub(crate) fn placeholders(&self) -> impl Iterator<Item = &str> {
        let commands = [&self.command].into_iter().chain(&self.sidecars).chain(&self.prepare);
        let texts = commands.flatten().chain(self.env.values()).chain(self.files.values());
        texts.flat_map(|text| template::placeholders(text))
    }

    pub(crate) fn uses(&self, placeholder: &str) -> bool {
        self.placeholders().any(|name| name == placeholder)
    }
}

impl ClusterConfig {
    /// Creates a configuration for these nodes, with one proxy per link.
    ///
    /// # Panics
    /// If there are more than nine nodes.
    #[must_use]
    pub fn new(nodes: Vec<NodeConfig>) -> Self {
        assert!(nodes.len() <= NODES_MAX.into(), "each node has ports of its own");
        Self {
            nodes,
            preferred_ports: Vec::new(),
            peer: "{address}".to_owned(),
            separator: ",".to_owned(),
            intercepts: false,
            proxy: Proxy::PerLink,
            disk_faults: Vec::new(),
            has_peer_port: false,
            ports: Vec::new(),
            init: Vec::new(),
        }
    }

    pub(super) fn of(file: &File, folder: &Path) -> Checked<Self> {
        let count = number(file.nodes.as_ref(), 3, 1..=NODES_MAX)?.into();
        let names: Vec<String> = (0..count).map(node_name).collect();
        if let Some(name) = file.node.keys().find(|name| !names.contains(name.get_ref())) {
            return Err(mistake_at(
                name,
                format!("There is no node {name}. The nodes are {}.", names.join(", ")),
            ));
        }

        let mut config = Self::new(vec![NodeConfig::default(); count]);
        config.read_ports(&file.ports)?;
        if let Some(peer) = &file.peer {
            check_placeholders(peer.get_ref(), peer.span(), &config.placeholders_of_peer())?;
            config.has_peer_port |=
                template::placeholders(peer.get_ref()).any(|name| name == "peer_port");
            config.peer.clone_from(peer.get_ref());
        }

        let allowed = config.placeholders_of_node();
        let default = Node::default();
        for (node, name) in config.nodes.iter_mut().zip(&names) {
            let own = file.node.iter().find(|(key, _)| key.get_ref() == name);
            *node = read_node(file, own.map_or(&default, |(_, own)| own), folder, &allowed)?;
        }

        let proxies = [("link", Proxy::PerLink), ("node", Proxy::PerNode)];
        Ok(Self {
            separator: file.separator.clone().map_or(config.separator, Spanned::into_inner),
            proxy: choose(file.proxy.as_ref(), &proxies)?,
            intercepts: count > 1 && file.intercept.unwrap_or(true),
            disk_faults: file
                .disk_faults
                .iter()
                .map(|name| choose(Some(name), &DiskFault::ALL))
                .collect::<Checked<_>>()?,
            init: commands(file.init.as_ref(), &allowed)?,
            ..config
        })
    }

    /// How the connections pass through proxies on this system.
    pub(crate) fn layout(&self) -> Proxy {
        if self.intercepts && redirect_obstacle().is_none() {
            Proxy::Redirected
        } else {
            self.proxy
        }
    }

    /// True if the proxies can tell which node has opened a connection.
    pub(crate) fn can_tell_senders(&self) -> bool {
        self.layout() != Proxy::PerNode || socket_table::is_available()
    }

    /// Explains what a partition can hide if it does not drop all packets.
    pub(crate) fn blind_spot_of_partitions(&self) -> Option<&'static str> {
        if !fault_proxy::can_drop_packets() {
            return Some(
                "This system cannot drop packets, so the partitions only held data back, and TCP did not notice them. \
                 That can hide a split brain in a server that relies on keepalive, TCP_USER_TIMEOUT or a connect \
                 timeout. Test such a server on Linux.",
            );
        }
        (self.layout() == Proxy::PerNode).then_some(
            "With proxy = \"node\" and without interception, new connections succeeded during the partitions. That \
             can hide a split brain in a server that relies on a connect timeout.",
        )
    }

    /// Explains why interception is unavailable, if the configuration asks for it.
    pub(crate) fn interception_notice(&self) -> Option<String> {
        if !self.intercepts {
            return None;
        }
        Some(format!(
            "Interception of connections is unavailable: {}. Faults affect only TCP connections to the addresses that \
             the nodes are given, and do not affect UDP.",
            redirect_obstacle()?
        ))
    }

    fn read_ports(&mut self, names: &[Text]) -> Checked<()> {
        for written in names {
            let name = written.get_ref();
            let is_word = name.starts_with(|character: char| character.is_ascii_lowercase())
                && name
                    .chars()
                    .all(|character| character.is_ascii_alphanumeric() || character == '_');

            // These names would produce placeholders that already exist, such as `{client_port}`.
            let is_taken = ["client", "announced"].contains(&name.as_str())
                || name.ends_with("_announced")
                || self.ports.contains(name);
            if name == "peer" {
                self.has_peer_port = true;
            } else if !is_word || is_taken || self.ports.len() == NAMED_PORTS_MAX {
                let advice = format!(
                    "List at most {NAMED_PORTS_MAX} different names in lowercase, other than \"client\" and \
                     \"announced\", as in ports = [\"bus\"]."
                );
                return Err(mistake_at(written, advice));
            } else {
                self.ports.push(name.clone());
            }
        }
        Ok(())
    }

    fn with_named_ports(&self, fixed: &[&str], endings: &[&str]) -> Vec<String> {
        let named = self
            .ports
            .iter()
            .flat_map(|name| endings.iter().map(move |ending| format!("{name}_{ending}")));
        fixed.iter().map(|name| (*name).to_owned()).chain(named).collect()
    }

    fn placeholders_of_peer(&self) -> Vec<String> {
        self.with_named_ports(&PEER_PLACEHOLDERS, &["port", "address"])
    }

    /// Returns every placeholder that a node's configuration may use. Dotted names such as `{n2.port}` come last.
    pub(super) fn placeholders_of_node(&self) -> Vec<String> {
        let mut all =
            self.with_named_ports(&NODE_PLACEHOLDERS, &["port", "address", "announced_port"]);
        let names = || (0..self.nodes.len()).map(node_name);
        all.extend(names());
        for name in names() {
            all.extend(self.placeholders_of_peer().iter().map(|detail| format!("{name}.{detail}")));
        }
        all
    }

    /// False if the node has one port for both clients and peers.
    pub(crate) fn has_peer_port(&self, node: usize) -> bool {
        self.has_peer_port || self.nodes[node].uses("peer_port")
    }

    /// True if a node might bind its client port twice: once as `{port}`, and once for its peers, because the node's
    /// own entry in `{cluster}` contains the same port.
    pub(crate) fn may_bind_port_twice(&self) -> bool {
        let is_ambiguous = |(index, node): (usize, &NodeConfig)| {
            let has_own_entry =
                ["cluster", "address", &node_name(index)].iter().any(|name| node.uses(name));
            !self.has_peer_port(index) && node.uses("port") && has_own_entry
        };
        self.nodes.iter().enumerate().any(is_ambiguous)
    }
}

/// Builds a node's configuration. Keys in the node's `own` table override the top-level keys of the file.
fn read_node(file: &File, own: &Node, folder: &Path, allowed: &[String]) -> Checked<NodeConfig> {
    let command = own.command.as_ref().or(file.command.as_ref()).ok_or_else(|| {
        Mistake(0..0, "Add the `command` that starts a node, before the first [table].".to_owned())
    })?;
    let checked = |text: &Text| {
        check_placeholders(text.get_ref(), text.span(), allowed).map(|()| text.get_ref().clone())
    };
    let mut node = NodeConfig {
        command: words(command, allowed)?,
        folder: folder.to_owned(),
        working_folder: file.working_folder.as_ref().map(checked).transpose()?,
        sidecars: commands(own.sidecars.as_ref().or(file.sidecars.as_ref()), allowed)?,
        prepare: commands(own.prepare.as_ref().or(file.prepare.as_ref()), allowed)?,
        ..NodeConfig::default()
    };

    for (key, value) in file.env.iter().chain(&own.env) {
        let text =
            value.get_ref().as_str().map_or_else(|| value.get_ref().to_string(), str::to_owned);
        node.env.insert(key.clone(), checked(&Text::new(value.span(), text))?);
    }

    for (path, content) in file.files.iter().chain(&own.files) {
        let is_inside =
            Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
        if !is_inside || path.is_empty() || path.contains('{') {
            let advice = "A file name must be a relative path within the node's {folder}, as in \"conf/server.conf\".";
            return Err(mistake_at(content, advice));
        }
        let text = content.get_ref().as_str().ok_or_else(|| {
            let advice = "The file's content is not a string. Put both its name and its content in quotes, as in \
                          \"server.conf\" = '''content'''.";
            mistake_at(content, advice)
        })?;
        node.files.insert(path.clone(), checked(&Text::new(content.span(), text.to_owned()))?);
    }

    if !["port", "address", "cluster"].into_iter().any(|name| node.uses(name)) {
        return Err(mistake_at(
            command,
            "Nothing tells the node which port to listen on. Use the placeholder {port} in `command`, `env` or \
             `files`.",
        ));
    }
    Ok(node)
}

/// Parses a single command or a list of commands.
fn commands(written: Option<&Any>, allowed: &[String]) -> Checked<Vec<Vec<String>>> {
    let Some(written) = written else { return Ok(Vec::new()) };
    let Value::Array(items) = written.get_ref() else { return Ok(vec![words(written, allowed)?]) };
    let read = |item: &Value| {
        let command = words(&Any::new(written.span(), item.clone()), allowed)?;
        if command[0].starts_with('-') {
            return Err(mistake_at(
                written,
                "An item of this list starts with \"-\", but each item must be a whole command.",
            ));
        }
        Ok(command)
    };
    items.iter().map(read).collect()
}
