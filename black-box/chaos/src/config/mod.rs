//! [`Config`]: reads and checks `cluster.toml`, so that a mistake is reported with its line before a node starts.

mod client;
mod cluster;
mod file;
mod question;
mod scripts;
mod warnings;

use std::{
    ops::{Range, RangeInclusive},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use history_checker::Consistency;
use toml::{Spanned, Value};

pub use self::cluster::{ClusterConfig, NodeConfig, node_name};
use self::file::{Any, File, Text};
pub use self::scripts::is_script_name;
pub(crate) use self::{
    client::{ClientConfig, Meaning, Pattern, Protocol},
    cluster::{NODES_MAX, Proxy},
    question::{Question, Topic},
};
use crate::{FaultKind, Scenario, Script, template, workloads::WorkloadKind};

/// A starter `cluster.toml`.
pub const EXAMPLE: &str = include_str!("example.toml");

const DEFAULT_RECOVERY_S: u64 = 8;
/// The default failover timeout. Redis Sentinel and Patroni need 30 s with their default settings.
const DEFAULT_FAILOVER_S: u64 = 60;

/// A mistake in the file, or a warning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError {
    /// The line number, starting at 1.
    pub line: usize,
    /// What is wrong, and what to write instead.
    pub message: String,
}

/// A mistake and its position in the text.
struct Mistake(Range<usize>, String);

type Checked<T> = Result<T, Mistake>;

/// A server, and how to test it.
#[derive(Clone, Debug)]
pub struct Config {
    /// The working folder of adapters.
    pub(crate) folder: PathBuf,
    pub(crate) cluster: ClusterConfig,
    /// True if the configuration is known to be correct, so a failure to serve requests is the nodes' fault.
    pub(crate) is_trusted: bool,
    pub(crate) workload: WorkloadKind,
    pub(crate) model: Consistency,
    pub(crate) lease: Duration,
    pub(crate) timeout: Duration,
    pub(crate) recovery: Duration,
    pub(crate) is_recovery_written: bool,
    /// How long to wait for another node to take over from the leader. `None` if the cluster never fails over.
    pub(crate) failover: Option<Duration>,
    pub(crate) ready: Option<Question>,
    pub(crate) leader: Option<Question>,
    /// Requests per second, per node.
    pub(crate) rate: u32,
    pub(crate) faults: Vec<FaultKind>,
    /// The faults that the file itself asks for, as opposed to the defaults.
    pub(crate) listed_faults: Vec<FaultKind>,
    pub(crate) client: ClientConfig,
    scripts: Vec<Arc<Script>>,
    warnings: Vec<ConfigError>,
}

impl Config {
    /// Parses the text of a `cluster.toml` that is located in `folder`.
    ///
    /// # Errors
    /// Returns the first mistake in the text.
    pub fn parse(text: &str, folder: &Path) -> Result<Self, ConfigError> {
        Self::read(text, folder, None)
    }

    /// Parses a configuration that describes only the workload and the client, for the given cluster. The configuration
    /// is trusted: a node that does not start, or does not serve despite getting CPU time, causes a violation.
    ///
    /// # Errors
    /// Returns the first mistake in the text.
    pub fn for_cluster(text: &str, cluster: ClusterConfig) -> Result<Self, ConfigError> {
        Self::read(text, Path::new("."), Some(cluster))
    }

    fn read(
        text: &str,
        folder: &Path,
        cluster: Option<ClusterConfig>,
    ) -> Result<Self, ConfigError> {
        let locate = |Mistake(span, message)| {
            let line =
                text.as_bytes()[..span.start].iter().filter(|byte| **byte == b'\n').count() + 1;
            ConfigError { line, message }
        };
        let file: File = toml::from_str(text).map_err(|error| locate(explain(&error, text)))?;
        let config = Self::of(&file, folder, cluster).map_err(locate)?;
        let warnings =
            file.client.iter().flat_map(|client| warnings::find(&file, client.get_ref(), &config));
        Ok(Self { warnings: warnings.map(locate).collect(), ..config })
    }

    /// Warnings about keys that have no effect.
    #[must_use]
    pub fn warnings(&self) -> &[ConfigError] {
        &self.warnings
    }

    /// Explains why this system cannot intercept the nodes' connections, and how that limits the faults.
    #[must_use]
    pub fn interception_notice(&self) -> Option<String> {
        self.cluster.interception_notice()
    }

    /// The number of nodes.
    #[must_use]
    pub const fn node_count(&self) -> usize {
        self.cluster.nodes.len()
    }

    /// The built-in scenarios and those of the file, in the order in which they run.
    #[must_use]
    pub fn scenarios(&self) -> Vec<Scenario> {
        // The last built-in scenarios use all remaining time, so the file's own come before them.
        let mut all = Scenario::BUILT_IN.to_vec();
        let at = all.iter().take_while(|scenario| **scenario != Scenario::PowerCut).count();
        all.splice(at..at, self.scripts.iter().cloned().map(Scenario::Scripted));
        all
    }

    /// Names what the workload checks, such as "a work queue".
    #[must_use]
    pub fn guarantee(&self) -> String {
        match self.workload {
            WorkloadKind::Registers => format!("registers, model {}", self.model.name()),
            WorkloadKind::Queue => "a work queue".to_owned(),
            WorkloadKind::Room => "a room's ordered messages".to_owned(),
            WorkloadKind::Payments => "payments".to_owned(),
        }
    }

    /// How far a scenario may overrun the time limit. The allowance grows with `recovery`, because a user who
    /// configures a long recovery expects the test to wait for it.
    pub(crate) fn extra_time(&self) -> Duration {
        self.recovery.saturating_sub(Duration::from_secs(DEFAULT_RECOVERY_S)) * 2
    }

    fn of(file: &File, folder: &Path, cluster: Option<ClusterConfig>) -> Checked<Self> {
        let workload = choose(file.workload.as_ref(), &WorkloadKind::ALL)?;
        let models = Consistency::ALL.map(|model| (model.name(), model));
        if let Some(model) = file.model.as_ref()
            && workload != WorkloadKind::Registers
        {
            return Err(mistake_at(model, "Only the workload \"registers\" takes a `model`."));
        }
        if workload == WorkloadKind::Queue && file.lease.is_none() {
            let advice = "The queue workload needs a `lease`: how long a worker may keep a task, as in lease = \"2s\".";
            return Err(Mistake(
                file.workload.as_ref().map_or(0..0, Spanned::span),
                advice.to_owned(),
            ));
        }

        let mut faults: Vec<FaultKind> = match &file.faults {
            Some(names) => names.iter().map(fault_kind).collect::<Checked<_>>()?,
            None => {
                FaultKind::ALL.into_iter().filter(|kind| kind.definition().is_default).collect()
            }
        };

        // Disk faults only happen during power cuts, so listing any enables power cuts.
        if !file.disk_faults.is_empty() && !faults.contains(&FaultKind::PowerCut) {
            faults.push(FaultKind::PowerCut);
        }

        let is_listed = |kind: &FaultKind| file.faults.is_some() || !kind.definition().is_default;
        let listed_faults = faults.iter().copied().filter(is_listed).collect();

        let client = file.client.as_ref().ok_or_else(|| {
            Mistake(0..0, "Add a table [client] that says how to send requests.".to_owned())
        })?;
        let is_trusted = cluster.is_some();
        let cluster = cluster.map_or_else(|| ClusterConfig::of(file, folder), Ok)?;
        let allowed = cluster.placeholders_of_node();
        let ask = |table: &Option<_>| {
            table.as_ref().map(|table| Question::of(table, &allowed)).transpose()
        };
        let client = ClientConfig::of(client, workload, &question::requests(file))?;

        let failover = failover(file.failover.as_ref())?;
        let scripts = scripts::read(file, cluster.nodes.len(), failover.is_some())?;

        // etcd reports its leader, so it needs no `[leader]` table.
        let of_etcd = Question { is_built_in: true, ..Question::default() };
        Ok(Self {
            folder: folder.to_owned(),
            is_trusted,
            cluster,
            is_recovery_written: file.recovery.is_some(),
            failover,
            ready: ask(&file.ready)?,
            leader: ask(&file.leader)?
                .or_else(|| (client.protocol == Protocol::Etcd).then_some(of_etcd)),
            workload,
            model: choose(file.model.as_ref(), &models)?,
            lease: duration(file.lease.as_ref(), 0)?,
            timeout: duration(file.timeout.as_ref(), 2)?,
            recovery: duration(file.recovery.as_ref(), DEFAULT_RECOVERY_S)?,
            rate: number(file.rate.as_ref(), 30, 1..=200)?.into(),
            faults,
            listed_faults,
            client,
            scripts,
            warnings: Vec::new(),
        })
    }
}

/// Converts an error from the TOML parser, and adds advice for the common causes.
fn explain(error: &toml::de::Error, text: &str) -> Mistake {
    let span = error.span().unwrap_or_default();
    let start = text[..span.start].rfind('\n').map_or(0, |end| end + 1);
    let line = text[start..].lines().next().unwrap_or_default();
    let message = error.message().trim_end_matches('.').replace("unknown field", "unknown key");
    let advice = if error.message().starts_with("unknown field") {
        " Keys are spelled with hyphens, and a key belongs to the last [table] above it."
    } else if message.contains("expected a table [scenario.NAME]")
        || line.trim_start().starts_with("[[scenario")
    {
        " Each scenario is a table with a name of its own: [scenario.NAME], followed by steps = [\"kill n1\"]."
    } else if line.contains(['“', '”', '‘', '’', '«', '\u{a0}']) {
        " This line contains typographic quotes or a no-break space."
    } else if line.contains('\\') || line.contains("{\"") {
        " Use single quotes around a string that contains backslashes or double quotes."
    } else {
        ""
    };
    Mistake(span, format!("{message}.{advice}"))
}

fn mistake_at<T>(value: &Spanned<T>, message: impl Into<String>) -> Mistake {
    Mistake(value.span(), message.into())
}

/// Looks up a choice by name. The first choice is the default.
fn choose<T: Copy>(name: Option<&Text>, choices: &[(&str, T)]) -> Checked<T> {
    let Some(name) = name else { return Ok(choices[0].1) };
    let found = choices.iter().find(|(known, _)| known.eq_ignore_ascii_case(name.get_ref().trim()));
    found.map(|(_, choice)| *choice).ok_or_else(|| {
        let names: Vec<String> = choices.iter().map(|(known, _)| format!("{known:?}")).collect();
        mistake_at(name, format!("{:?} is not one of {}.", name.get_ref(), names.join(", ")))
    })
}

/// Parses an item of `faults`. For a fault that only other archipel commands support, the error suggests the closest
/// match.
fn fault_kind(name: &Text) -> Checked<FaultKind> {
    let nearest = match name.get_ref().trim() {
        "restart" => "\"kill\", after which the node is restarted",
        "resume" => "\"pause\", after which the node is resumed",
        "heal" => "\"partition\", which is healed after a while",
        "isolate" | "cut" => "\"partition\", which also isolates nodes and cuts single links",
        "one-way" => "\"partition\", which cuts both directions",
        _ => return choose(Some(name), &FaultKind::ALL.map(|kind| (kind.name(), kind))),
    };
    Err(mistake_at(
        name,
        format!("There is no fault {:?} here. The nearest fault is {nearest}.", name.get_ref()),
    ))
}

fn number(value: Option<&Spanned<i64>>, default: u16, range: RangeInclusive<u16>) -> Checked<u16> {
    let Some(value) = value else { return Ok(default) };
    let found = u16::try_from(*value.get_ref()).ok().filter(|found| range.contains(found));
    found.ok_or_else(|| {
        mistake_at(value, format!("Write a number from {} to {}.", range.start(), range.end()))
    })
}

fn duration(value: Option<&Any>, default_s: u64) -> Checked<Duration> {
    let Some(value) = value else { return Ok(Duration::from_secs(default_s)) };
    let duration = value.get_ref().as_str().and_then(|text| notation::duration::parse(text, None));
    let allowed = Duration::from_millis(10)..=Duration::from_secs(600);
    duration.filter(|duration| allowed.contains(duration)).ok_or_else(|| {
        mistake_at(
            value,
            "Write a duration from 10ms to 10m in quotes, such as \"500ms\" or \"2s\".",
        )
    })
}

fn failover(value: Option<&Any>) -> Checked<Option<Duration>> {
    if let Some(is_expected) = value.and_then(|value| value.get_ref().as_bool()) {
        return Ok(is_expected.then_some(Duration::from_secs(DEFAULT_FAILOVER_S)));
    }
    duration(value, DEFAULT_FAILOVER_S).map(Some).map_err(|Mistake(span, _)| {
        Mistake(
            span,
            "`failover` must be false, or the failover timeout in quotes, such as \"2m\"."
                .to_owned(),
        )
    })
}

/// Parses a command, which is written either as one string or as a list of words.
fn words(command: &Any, allowed: &[impl AsRef<str>]) -> Checked<Vec<String>> {
    let words = match command.get_ref() {
        Value::String(text) => template::split_words(text),
        Value::Array(items) => items.iter().map(|item| item.as_str().map(str::to_owned)).collect(),
        _ => None,
    };
    let words = words.filter(|words| !words.is_empty()).ok_or_else(|| {
        mistake_at(
            command,
            "A command must be a non-empty string with balanced quotes, or a list of strings.",
        )
    })?;
    let is_for_shell = |word: &String| ["&&", "|", ">", "&", ";"].contains(&word.as_str());
    if words[0].contains('=') || (command.get_ref().is_str() && words.iter().any(is_for_shell)) {
        let advice = "No shell runs this command, so shell syntax does not work. Put variables in [env], and other \
            commands in `prepare`, `init` or `sidecars`.";
        return Err(mistake_at(command, advice));
    }
    words.iter().try_for_each(|word| check_placeholders(word, command.span(), allowed))?;
    Ok(words)
}

fn check_placeholders(text: &str, span: Range<usize>, allowed: &[impl AsRef<str>]) -> Checked<()> {
    let allowed = || allowed.iter().map(AsRef::as_ref);
    let Some(name) =
        template::placeholders(text).find(|name| !allowed().any(|known| known == *name))
    else {
        return Ok(());
    };
    // For a typo such as `{n2.prot}`, list only the placeholders that start with `n2.`.
    let node_of = |name: &str| name.split_once('.').map(|(node, _)| node.to_owned());
    let node = node_of(name).filter(|node| allowed().any(|known| known == node));
    let known: Vec<String> = allowed()
        .filter(|known| node_of(known) == node)
        .map(|known| format!("{{{known}}}"))
        .collect();
    Err(Mistake(
        span,
        format!("There is no placeholder {{{name}}} here, only {}.", known.join(", ")),
    ))
}

#[cfg(test)]
mod tests {
    use super::{Config, EXAMPLE, Path};

    #[test]
    fn durations_use_the_same_syntax_as_on_the_command_line() {
        for (text, ms) in [("1m30s", 90_000), ("1.5 min", 90_000), ("1e1ms", 10), ("10m", 600_000)]
        {
            let file = format!("recovery = {text:?}\n{EXAMPLE}");
            assert_eq!(Config::parse(&file, Path::new(".")).unwrap().recovery.as_millis(), ms);
        }
    }

    #[test]
    fn a_configuration_error_includes_its_line_number_and_advice() {
        assert_eq!(Config::parse(EXAMPLE, Path::new(".")).unwrap().node_count(), 3);
        for (old, new, advice) in [
            ("nodes = 3", "nodes = 30", "from 1 to 9"),
            ("nodes = 3", "node-count = 3", "unknown key `node-count`"),
            ("nodes = 3", "timeout = 3", "such as \"500ms\""),
            ("nodes = 3", "timeout = '10m1s'", "from 10ms to 10m"),
            ("nodes = 3", "workload = \"queue\"", "lease = "),
            ("nodes = 3", "faults = [\"crash\"]", "not one of \"kill\""),
            ("nodes = 3", "disk-faults = ['torn']", "not one of \"unflushed-folder\""),
            ("nodes = 3", "node.n4.env.A = 1", "The nodes are n1, n2, n3."),
            ("nodes = 3", "model = “causal”", "typographic quotes"),
            ("nodes = 3", "ports = ['client']", "different names"),
            ("nodes = 3", "files.'../a' = ''", "within the node's {folder}"),
            ("nodes = 3", "files.a = '{bus_port}'", "no placeholder {bus_port}"),
            ("nodes = 3", "prepare = ['initdb', '-D']", "a whole command"),
            ("nodes = 3", "init = 'a {n2.prot}'", "only {n2.name}"),
            ("nodes = 3", "leader = { match = 'a' }", "either a `request`"),
            ("nodes = 3", "ready.request = 'status'", "a method and a path"),
            ("--port {port}", "--port {prot}", "no placeholder {prot}"),
            ("--port {port}", "--port 80", "placeholder {port}"),
            ("\"python3", "\"A=1 python3", "No shell"),
            ("{key} {value}\"", "{key} {\"value\": {value}}\"", "single quotes"),
            ("{key} {value}\"", "{key}\"", "must contain {value}"),
            ("\"GET /kv", "\"GET http://example.com/kv", "a method and a path"),
            ("not-done = [503]", "not-done = [5030]", "a status"),
            ("not-done = [503]", "rate = 3", "last [table]"),
            ("not-done = [503]", "take = \"GET /\"", "do not use the request `take`"),
        ] {
            let error = Config::parse(&EXAMPLE.replace(old, new), Path::new(".")).unwrap_err();
            let line = EXAMPLE.lines().position(|line| line.contains(old)).unwrap() + 1;
            assert!(error.line == line && error.message.contains(advice), "{new}: {error:?}");
        }
    }
}
