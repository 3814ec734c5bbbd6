//! [`Config`]: reads and checks `cluster.toml`, so that a mistake is reported with its line before a node starts.

mod client;
mod file;

use std::{
    collections::BTreeMap,
    ops::{Range, RangeInclusive},
    path::{Path, PathBuf},
    time::Duration,
};

use checker::Consistency;
use toml::{Spanned, Value};

pub(crate) use self::client::{ClientConfig, Meaning, Pattern, Protocol};
use self::file::{Any, File, Text};
use crate::{FaultKind, template, workloads::WorkloadKind};

/// A file to begin with.
pub const EXAMPLE: &str = include_str!("example.toml");

/// The placeholders in a node's command and environment, besides the names of the nodes.
const OF_NODE: &[&str] =
    &["name", "number", "index", "port", "peer_port", "address", "folder", "peers", "cluster"];
/// Those in the text for one peer.
const OF_PEER: &[&str] = &["name", "number", "index", "address", "port", "client_port"];
pub(crate) const NODES_MAX: u16 = 9;
const DEFAULT_RECOVERY_S: u64 = 8;

/// A mistake in the file.
#[derive(Debug, PartialEq, Eq)]
pub struct ConfigError {
    /// Its line, from 1.
    pub line: usize,
    /// What is wrong, and what to write instead.
    pub message: String,
}

/// A mistake and its position in the text.
struct Mistake(Range<usize>, String);

type Checked<T> = Result<T, Mistake>;

/// How the nodes' connections pass through proxies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Proxy {
    PerLink,
    PerNode,
}

/// How one node is started. Words and values have placeholders.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// What is added to its environment.
    pub env: BTreeMap<String, String>,
    /// Where it runs.
    pub folder: PathBuf,
}

/// The nodes, and how they find each other.
#[derive(Clone, Debug)]
pub struct ClusterConfig {
    pub(crate) nodes: Vec<NodeConfig>,
    pub(crate) peer: String,
    pub(crate) separator: String,
    pub(crate) proxy: Proxy,
}

impl ClusterConfig {
    /// These nodes, with a proxy for each link.
    ///
    /// # Panics
    /// If there are more than nine.
    #[must_use]
    pub fn new(nodes: Vec<NodeConfig>) -> Self {
        assert!(nodes.len() <= NODES_MAX.into(), "each node has ports of its own");
        Self {
            nodes,
            peer: "{address}".to_owned(),
            separator: ",".to_owned(),
            proxy: Proxy::PerLink,
        }
    }

    fn of(file: &File, folder: &Path) -> Checked<Self> {
        let default = Self::new(read_nodes(file, folder)?);
        let proxies = [("link", Proxy::PerLink), ("node", Proxy::PerNode)];
        Ok(Self {
            nodes: default.nodes,
            peer: file.peer.clone().map_or(default.peer, Spanned::into_inner),
            separator: file.separator.clone().unwrap_or(default.separator),
            proxy: choose(file.proxy.as_ref(), &proxies)?,
        })
    }
}

/// A server, and how to test it.
#[derive(Clone, Debug)]
pub struct Config {
    /// Where an adapter runs.
    pub(crate) folder: PathBuf,
    pub(crate) cluster: ClusterConfig,
    /// True if the configuration is known to be right, so that the nodes are to blame if they do not serve.
    pub(crate) is_trusted: bool,
    pub(crate) workload: WorkloadKind,
    pub(crate) model: Consistency,
    pub(crate) lease: Duration,
    pub(crate) timeout: Duration,
    pub(crate) recovery: Duration,
    /// Requests a second, for each node.
    pub(crate) rate: u32,
    pub(crate) faults: Vec<FaultKind>,
    pub(crate) client: ClientConfig,
}

impl Config {
    /// Reads the text of a file in `folder`.
    ///
    /// # Errors
    /// The first mistake.
    pub fn parse(text: &str, folder: &Path) -> Result<Self, ConfigError> {
        Self::read(text, folder, None)
    }

    /// Reads a text that has only the workload and the client, for nodes that must follow its protocol. It is then a
    /// violation if one does not start, or if they do not serve although the machine lets them run.
    ///
    /// # Errors
    /// The first mistake.
    pub fn for_cluster(text: &str, cluster: ClusterConfig) -> Result<Self, ConfigError> {
        Self::read(text, Path::new("."), Some(cluster))
    }

    fn read(
        text: &str,
        folder: &Path,
        cluster: Option<ClusterConfig>,
    ) -> Result<Self, ConfigError> {
        let file = toml::from_str(text).map_err(|error| explain(&error, text));
        file.and_then(|file| Self::of(file, folder, cluster)).map_err(|Mistake(span, message)| {
            let line = text.as_bytes()[..span.start].iter().filter(|it| **it == b'\n').count() + 1;
            ConfigError { line, message }
        })
    }

    /// The number of nodes.
    #[must_use]
    pub const fn node_count(&self) -> usize {
        self.cluster.nodes.len()
    }

    /// What a run that passes has shown, as in "a work queue".
    #[must_use]
    pub fn guarantee(&self) -> String {
        match self.workload {
            WorkloadKind::Registers => format!("registers, model {}", self.model.name()),
            WorkloadKind::Queue => "a work queue".to_owned(),
            WorkloadKind::Room => "a room's ordered messages".to_owned(),
            WorkloadKind::Payments => "payments".to_owned(),
        }
    }

    /// By how much a scenario may exceed the time of the run. Whoever allows a slow recovery wants to wait for it.
    pub(crate) fn extra_time(&self) -> Duration {
        self.recovery.saturating_sub(Duration::from_secs(DEFAULT_RECOVERY_S)) * 2
    }

    fn of(file: File, folder: &Path, cluster: Option<ClusterConfig>) -> Checked<Self> {
        let workload = choose(file.workload.as_ref(), &WorkloadKind::ALL)?;
        let models = Consistency::ALL.map(|model| (model.name(), model));
        if let Some(model) = file.model.as_ref().filter(|_| workload != WorkloadKind::Registers) {
            return Err(at(model, "Only the workload \"registers\" has a `model`."));
        }
        if workload == WorkloadKind::Queue && file.lease.is_none() {
            let advice =
                "Add how long a worker keeps a task that it has taken, as in lease = \"2s\".";
            return Err(Mistake(file.workload.map_or(0..0, |it| it.span()), advice.to_owned()));
        }
        let kinds = FaultKind::ALL.map(|kind| (kind.name(), kind));
        let faults = match &file.faults {
            Some(names) => {
                names.iter().map(|it| choose(Some(it), &kinds)).collect::<Checked<_>>()?
            }
            None => FaultKind::ALL.to_vec(),
        };
        if let Some(peer) = &file.peer {
            check_placeholders(peer.get_ref(), peer.span(), OF_PEER)?;
        }
        let client = file.client.as_ref().ok_or_else(|| {
            Mistake(0..0, "Add a table [client] that says how to send requests.".to_owned())
        })?;
        Ok(Self {
            folder: folder.to_owned(),
            is_trusted: cluster.is_some(),
            cluster: cluster.map_or_else(|| ClusterConfig::of(&file, folder), Ok)?,
            workload,
            model: choose(file.model.as_ref(), &models)?,
            lease: duration(file.lease.as_ref(), 0)?,
            timeout: duration(file.timeout.as_ref(), 2)?,
            recovery: duration(file.recovery.as_ref(), DEFAULT_RECOVERY_S)?,
            rate: number(file.rate.as_ref(), 30, 1..=200)?.into(),
            faults,
            client: ClientConfig::of(client, workload)?,
        })
    }
}

/// The name of the node with this index.
#[must_use]
pub fn node_name(index: usize) -> String {
    format!("n{}", index + 1)
}

fn read_nodes(file: &File, folder: &Path) -> Checked<Vec<NodeConfig>> {
    let count = number(file.nodes.as_ref(), 3, 1..=NODES_MAX)?;
    let names: Vec<String> = (0..count.into()).map(node_name).collect();
    if let Some(name) = file.node.keys().find(|name| !names.contains(name.get_ref())) {
        return Err(at(name, format!("The nodes are {}.", names.join(", "))));
    }
    let allowed: Vec<&str> =
        OF_NODE.iter().copied().chain(names.iter().map(String::as_str)).collect();
    let read = |name: &String| {
        let own = file.node.iter().find(|(key, _)| key.get_ref() == name).map(|(_, node)| node);
        let command = own.and_then(|own| own.command.as_ref()).or(file.command.as_ref());
        let command = command.ok_or_else(|| {
            Mistake(0..0, "Add the `command` that starts a node, above all tables.".to_owned())
        })?;
        let mut env = BTreeMap::new();
        for (key, value) in file.env.iter().chain(own.iter().flat_map(|own| &own.env)) {
            let text =
                value.get_ref().as_str().map_or_else(|| value.get_ref().to_string(), str::to_owned);
            check_placeholders(&text, value.span(), &allowed)?;
            env.insert(key.clone(), text);
        }
        let node =
            NodeConfig { command: words(command, &allowed)?, env, folder: folder.to_owned() };
        if !["port", "address", "cluster"].into_iter().any(|name| node.uses(name)) {
            return Err(at(command, "The command or its `env` must tell the node its {port}."));
        }
        Ok(node)
    };
    names.iter().map(read).collect()
}

impl NodeConfig {
    pub(crate) fn uses(&self, placeholder: &str) -> bool {
        let texts = self.command.iter().chain(self.env.values());
        texts.flat_map(|text| template::placeholders(text)).any(|name| name == placeholder)
    }
}

/// An error of the parser, with advice for the usual causes.
fn explain(error: &toml::de::Error, text: &str) -> Mistake {
    let span = error.span().unwrap_or_default();
    let start = text[..span.start].rfind('\n').map_or(0, |end| end + 1);
    let line = text[start..].lines().next().unwrap_or_default();
    let message = error.message().trim_end_matches('.').replace("unknown field", "unknown key");
    let advice = if message.starts_with("unknown key") {
        " Words are joined by hyphens, and a key belongs to the last [table] above it."
    } else if line.contains(['“', '”', '‘', '’', '«', '\u{a0}']) {
        " This line has typographic quotes or a no-break space."
    } else if line.contains('\\') || line.contains("{\"") {
        " Put a text with backslashes or double quotes between single quotes."
    } else {
        ""
    };
    Mistake(span, format!("{message}.{advice}"))
}

fn at<T>(value: &Spanned<T>, message: impl Into<String>) -> Mistake {
    Mistake(value.span(), message.into())
}

/// The choice with this name, or else the first one.
fn choose<T: Copy>(name: Option<&Text>, choices: &[(&str, T)]) -> Checked<T> {
    let Some(name) = name else { return Ok(choices[0].1) };
    let found = choices.iter().find(|(known, _)| known.eq_ignore_ascii_case(name.get_ref().trim()));
    found.map(|(_, choice)| *choice).ok_or_else(|| {
        let names: Vec<String> = choices.iter().map(|(known, _)| format!("{known:?}")).collect();
        at(name, format!("{:?} is not one of {}.", name.get_ref(), names.join(", ")))
    })
}

fn number(value: Option<&Spanned<i64>>, default: u16, range: RangeInclusive<u16>) -> Checked<u16> {
    let Some(value) = value else { return Ok(default) };
    let found = u16::try_from(*value.get_ref()).ok().filter(|found| range.contains(found));
    found.ok_or_else(|| {
        at(value, format!("Write a number from {} to {}.", range.start(), range.end()))
    })
}

fn duration(value: Option<&Any>, default_s: u64) -> Checked<Duration> {
    let Some(value) = value else { return Ok(Duration::from_secs(default_s)) };
    let text = value.get_ref().as_str().unwrap_or_default().trim();
    let in_unit = |(unit, seconds): (&str, f64)| {
        Some(text.strip_suffix(unit)?.trim().parse::<f64>().ok()? * seconds)
    };
    let seconds = [("ms", 0.001), ("s", 1.0), ("m", 60.0)].into_iter().find_map(in_unit);
    let seconds = seconds.filter(|seconds| (0.01..=600.0).contains(seconds));
    seconds.map(Duration::from_secs_f64).ok_or_else(|| {
        at(value, "Write a duration from 10ms to 10m in quotes, such as \"500ms\" or \"2s\".")
    })
}

/// A command, which is one text or a list of words.
fn words(command: &Any, allowed: &[&str]) -> Checked<Vec<String>> {
    let words = match command.get_ref() {
        Value::String(text) => template::split_words(text),
        Value::Array(items) => items.iter().map(|it| it.as_str().map(str::to_owned)).collect(),
        _ => None,
    };
    let words = words.filter(|words| !words.is_empty()).ok_or_else(|| {
        at(command, "Write a command as one text whose quotes are closed, or as a list of texts.")
    })?;
    let is_for_shell = |word: &String| ["&&", "|", ">", "&", ";"].contains(&word.as_str());
    if words[0].contains('=') || (command.get_ref().is_str() && words.iter().any(is_for_shell)) {
        let advice = "No shell runs this command. Put variables into [env], and several commands into a script.";
        return Err(at(command, advice));
    }
    words.iter().try_for_each(|word| check_placeholders(word, command.span(), allowed))?;
    Ok(words)
}

fn check_placeholders(text: &str, span: Range<usize>, allowed: &[&str]) -> Checked<()> {
    let Some(name) = template::placeholders(text).find(|name| !allowed.contains(name)) else {
        return Ok(());
    };
    let known: Vec<String> = allowed.iter().map(|name| format!("{{{name}}}")).collect();
    Err(Mistake(
        span,
        format!("There is no placeholder {{{name}}} here, only {}.", known.join(", ")),
    ))
}

#[cfg(test)]
mod tests {
    use super::{Config, EXAMPLE, Path};

    #[test]
    fn a_mistake_names_its_line() {
        assert_eq!(Config::parse(EXAMPLE, Path::new(".")).unwrap().node_count(), 3);
        for (old, new, advice) in [
            ("nodes = 3", "nodes = 30", "from 1 to 9"),
            ("nodes = 3", "node-count = 3", "unknown key `node-count`"),
            ("nodes = 3", "timeout = 3", "such as \"500ms\""),
            ("nodes = 3", "workload = \"queue\"", "lease = "),
            ("nodes = 3", "faults = [\"crash\"]", "not one of \"kill\""),
            ("nodes = 3", "node.n4.env.A = 1", "The nodes are n1, n2, n3."),
            ("nodes = 3", "model = “causal”", "typographic quotes"),
            ("--port {port}", "--port {prot}", "no placeholder {prot}"),
            ("--port {port}", "--port 80", "its {port}"),
            ("\"python3", "\"A=1 python3", "No shell"),
            ("{key} {value}\"", "{key} {\"value\": {value}}\"", "single quotes"),
            ("{key} {value}\"", "{key}\"", "needs {value}"),
            ("\"GET /kv", "\"GET http://example.com/kv", "a method and a path"),
            ("not-done = [503]", "not-done = [5030]", "a status"),
            ("not-done = [503]", "rate = 3", "last [table]"),
            ("not-done = [503]", "take = \"GET /\"", "has no request `take`"),
        ] {
            let error = Config::parse(&EXAMPLE.replace(old, new), Path::new(".")).unwrap_err();
            let line = EXAMPLE.lines().position(|line| line.contains(old)).unwrap() + 1;
            assert!(error.line == line && error.message.contains(advice), "{new}: {error:?}");
        }
    }
}
