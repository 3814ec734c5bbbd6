//! The random runs of a manifest. Their keys are the options of `archipel lab test`, and have the same defaults.

use std::{collections::BTreeSet, str::FromStr, time::Duration};

use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    action::Action,
    options::{Nemesis, Options},
    run::Run,
    services,
    workloads::WorkloadKind,
};

use crate::{
    FolderError,
    document::{Field, Table},
    workload_named,
};

const KEYS: &[&str] = &[
    "workload",
    "node-count",
    "concurrency",
    "rate",
    "time-limit",
    "latency",
    "latency-dist",
    "nemesis",
    "nemesis-interval",
    "races",
    "contests",
    "services",
    "actions",
    "availability",
    "topology",
    "consistency-models",
    "key-count",
    "max-txn-length",
    "max-writes-per-key",
    "only-requests",
];

const NODE_COUNT_DEFAULT: usize = 5;

/// Keys with their values. If a key occurs twice, the later value wins.
type Settings = Vec<(String, String)>;

/// The kinds of random runs of a lab.
#[derive(Clone, Debug, Default)]
pub(crate) struct Runs {
    pub(crate) options: Vec<Options>,
    /// The settings in `[all-runs]`, and the complete settings of each run. A variant adds its own settings to them.
    shared: Settings,
    each: Vec<Settings>,
}

impl Runs {
    /// Reads `[all-runs]` and `[[runs]]`. A variant that has no runs of its own changes those of its original.
    pub(crate) fn read(
        manifest: &Table<'_>,
        original: Option<&Self>,
        is_of_course: bool,
    ) -> Result<Self, FolderError> {
        let mut original = original.cloned().unwrap_or_default();
        if is_of_course {
            // By default there are no services, because a service such as `lin-kv` would do the work that the lab is
            // about.
            original.shared.insert(0, ("services".to_owned(), String::new()));
        }
        let own = manifest.read("all-runs", read_settings)?.unwrap_or_default();
        let mut runs = Self { shared: [&original.shared[..], &own].concat(), ..Self::default() };
        match (manifest.get("runs"), manifest.get("all-runs")) {
            (Some(list), _) => {
                for field in list.items() {
                    runs.add([runs.shared.clone(), read_settings(field)?].concat(), field)?;
                }
            }
            (None, Some(field)) if original.each.is_empty() => {
                return Err(
                    field.error("`[all-runs]` has no effect without `[[runs]]`. Add that line.")
                );
            }
            (None, field) => {
                for settings in original.each {
                    runs.add([&settings[..], &own].concat(), field.unwrap_or(manifest.field))?;
                }
            }
        }
        // The first run of each kind uses all its nemeses, and is the run whose cost is measured. A teacher's own runs
        // get no other faults.
        let is_inherited = own.is_empty() && manifest.get("runs").is_none();
        let first_swarm_seed = if is_of_course {
            Some(runs.options.len() as u64 + 1)
        } else if is_inherited {
            original.options.first().and_then(|run| run.first_swarm_seed)
        } else {
            None
        };
        runs.options.iter_mut().for_each(|run| run.first_swarm_seed = first_swarm_seed);
        Ok(runs)
    }

    /// True if a run calls a power cut by its old name.
    pub(crate) fn mention_kill(&self) -> bool {
        self.each
            .iter()
            .flatten()
            .any(|(key, text)| matches!(key.as_str(), "nemesis" | "actions") && mentions_kill(text))
    }

    fn add(&mut self, settings: Settings, field: Field<'_>) -> Result<(), FolderError> {
        // The tester's errors name command-line options, so strip the dashes to get the manifest's keys.
        let options =
            to_options(&settings).map_err(|reason| field.error(reason.replace("--", "")))?;
        self.options.push(options);
        self.each.push(settings);
        Ok(())
    }
}

/// Reads a table and validates each value, so that an error points to the line of its key.
fn read_settings(field: Field<'_>) -> Result<Settings, FolderError> {
    let mut trial = Options::new(WorkloadKind::Echo, NODE_COUNT_DEFAULT);
    let read = |member: Field<'_>| {
        let key = member.key;
        let text = member.argument()?;
        set(&mut trial, key, &text)
            .map_err(|advice| member.error(format!("`{key}` cannot be `{text}`: {advice}.")))?;
        Ok((key.to_owned(), text))
    };
    field.table(KEYS)?.members.into_iter().map(read).collect()
}

fn to_options(settings: &Settings) -> Result<Options, String> {
    let last = |wanted: &str| settings.iter().rfind(|(key, _)| key == wanted).map(|(_, text)| text);
    let workload = workload_named(last("workload").ok_or("This run needs the key `workload`.")?)?;
    // The number of clients depends on the number of nodes, so read `node-count` first, wherever it appears.
    let node_count = last("node-count").map_or(Ok(NODE_COUNT_DEFAULT), |text| parse_count(text))?;
    let mut options = Options::new(workload, node_count);
    for (key, text) in settings.iter().filter(|(key, _)| key != "node-count") {
        set(&mut options, key, text)?;
    }
    Run::new(&options, 0)?;
    Ok(options)
}

fn set(options: &mut Options, key: &str, text: &str) -> Result<(), String> {
    match key {
        "workload" => options.workload = workload_named(text)?,
        "node-count" => options.node_count = parse_count(text)?,
        "concurrency" => {
            options.concurrency = parse_concurrency(text, options.node_count)
                .ok_or("write a number, or a multiple of the nodes such as \"2n\"")?;
        }
        "rate" => options.rate = text.parse().map_err(|_| "write a number")?,
        "time-limit" => options.time_limit_ns = parse_duration(text, SECOND_NS)?,
        "latency" => options.latency_ns = parse_duration(text, MILLISECOND_NS)?,
        "latency-dist" => options.latency_distribution = text.parse()?,
        "nemesis" => {
            options.nemeses = parse_list(text, parse_nemeses)?.into_iter().flatten().collect();
        }
        "nemesis-interval" => options.nemesis_interval_ns = parse_duration(text, SECOND_NS)?,
        // Version 0.2.0 calls this key `contests`.
        "races" | "contests" => options.races = parse_count(text)? as u64,
        "services" => {
            options.services = parse_list(text, parse_service)?.into_iter().flatten().collect();
        }
        "actions" => options.actions = parse_list(text, Action::parse_item)?.concat(),
        "availability" => options.availability = Some(parse_availability(text)?),
        "topology" => options.topology = text.parse()?,
        "consistency-models" => options.consistency_models = parse_list(text, FromStr::from_str)?,
        "key-count" => options.key_count = Some(parse_count(text)?),
        "max-txn-length" => options.max_txn_length = parse_count(text)?,
        "max-writes-per-key" => options.max_writes_per_key = Some(parse_count(text)?),
        "only-requests" => options.requests = text.parse()?,
        _ => unreachable!("a run has only known keys"),
    }
    Ok(())
}

fn parse_count(text: &str) -> Result<usize, String> {
    text.parse().map_err(|_| "write a whole number".to_owned())
}

/// Parses the name of a service, or `none`.
fn parse_service(text: &str) -> Result<Option<&'static str>, String> {
    let known = services::NAMES.into_iter().find(|name| *name == text);
    if known.is_some() || text == "none" {
        return Ok(known);
    }
    Err(format!("choose among {}, or none; every node has a disk", services::NAMES.join(", ")))
}

fn parse_list<T>(text: &str, parse: fn(&str) -> Result<T, String>) -> Result<Vec<T>, String> {
    text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(parse).collect()
}

/// Parses a duration into nanoseconds. A plain number has the unit `plain_ns`.
fn parse_duration(text: &str, plain_ns: u64) -> Result<u64, String> {
    let duration = notation::duration::parse(text, Some(Duration::from_nanos(plain_ns)))
        .ok_or("write a duration, such as \"500ms\" or \"4s\"")?;
    Ok(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX))
}

/// Parses a number of clients, or a multiple of the nodes such as `2n`.
#[must_use]
pub fn parse_concurrency(text: &str, node_count: usize) -> Option<usize> {
    match text.strip_suffix('n') {
        Some(factor) => Some(usize::from_str(factor).ok()?.saturating_mul(node_count)),
        None => text.parse().ok(),
    }
}

/// Parses the share of requests that must succeed.
///
/// # Errors
/// What to write instead.
pub fn parse_availability(text: &str) -> Result<f64, String> {
    let share = if text == "total" { Some(1.0) } else { text.parse().ok() };
    share
        .filter(|share| (0.0..=1.0).contains(share))
        .ok_or_else(|| "write `total`, or a number from 0 to 1".into())
}

/// Parses a kind of fault, `all` or `none`.
///
/// # Errors
/// What to write instead.
pub fn parse_nemeses(text: &str) -> Result<BTreeSet<Nemesis>, String> {
    match text {
        "all" => Ok(Nemesis::ALL.iter().copied().collect()),
        "none" => Ok(BTreeSet::new()),
        _ => text.parse().map(|nemesis| BTreeSet::from([nemesis])).map_err(|choices| {
            match nearest_nemesis(text) {
                Some(nearest) => format!("there is no nemesis `{text}`. The nearest is {nearest}"),
                None => format!("{choices}, or all"),
            }
        }),
    }
}

/// The nemesis to suggest in place of a fault that only other commands support.
fn nearest_nemesis(name: &str) -> Option<&'static str> {
    Some(match name {
        "restart" => "`power-cut`, after which the nodes restart by themselves",
        "resume" => "`pause`, after which the node resumes by itself",
        "heal" => "`partition`, which heals by itself",
        "isolate" => "`partition`, which sometimes isolates one node",
        "cut" => "`partition`, which cuts several links at once",
        _ => return None,
    })
}

/// True if a list of nemeses or of actions calls a power cut by its old name, `kill`.
#[must_use]
pub fn mentions_kill(list: &str) -> bool {
    list.split([',', ':']).any(|word| word.trim() == "kill")
}
