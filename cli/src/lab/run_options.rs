//! [`RunOptions`]: the options of `maelstrom test` and ours, which `test` and `play` share, and the way back from the
//! options of a run to its command line.

use std::collections::BTreeSet;

use clap::Args;
use command::{
    duration::{MILLISECOND, SECOND, parse_ns},
    exit::{CommandError, CommandResult},
};
use lab_check::Setup;
use labs::{parse_availability, parse_concurrency, parse_nemeses, workload_named, workloads};
use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    action::Action,
    options::{ConsistencyModel, LatencyDistribution, Nemesis, Options, Selection, Topology},
    run::Run,
    workloads::WorkloadKind,
};
use process_runner::{Program, TimeWish};

use super::program_options::{ProgramOptions, choose_time, split_words};

const NODE_COUNT: usize = 5;
const FAULTS: &str = "Faults";
const WORKLOAD: &str = "Details of workloads";
const REPEAT: &str = "Repeating a run";

/// The actions that one item of `--actions` stands for. clap would read `Vec<Vec<_>>` as groups of values.
type ActionItem = Vec<Action>;

/// What decides a run.
#[derive(Args, Clone, Debug)]
pub(crate) struct RunOptions {
    #[arg(short, long, value_name = "NAME", default_value = "lin-kv", value_parser = workload_named)]
    #[arg(help = workload_help())]
    workload: WorkloadKind,
    #[command(flatten)]
    program: ProgramOptions,
    /// The number of nodes, which are called n0, n1, ... Default: 5.
    #[arg(long, value_name = "N")]
    node_count: Option<usize>,
    /// The number of nodes, or a list of names as in Maelstrom (the names are only counted). --node-count
    /// overrides this option.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', hide = true)]
    nodes: Vec<String>,
    /// Run another program as one node, such as n1="node raft.ts". It runs with your permissions.
    #[arg(long, value_name = "NAME=COMMAND")]
    node: Vec<String>,
    /// The number of clients, or a multiple of the node count, such as 2n.
    #[arg(long, value_name = "N", default_value = "1n")]
    concurrency: String,
    /// The number of requests per second from all clients together; 0 sends no requests.
    #[arg(long, value_name = "N", default_value_t = 5.0)]
    rate: f64,
    /// How long clients send requests; a number without a unit means seconds. Default: 60s for `test`, 10s for `play`.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration::<SECOND>)]
    time_limit: Option<u64>,
    /// Run in real time, like Maelstrom. Such a run cannot be repeated.
    #[arg(long)]
    real_time: bool,
    /// Run in virtual time. The program must end each of its turns with `idle`: see
    /// `archipel docs maelstrom-reference`.
    #[arg(long, conflicts_with = "real_time")]
    takes_turns: bool,

    /// The kinds of faults: partition, one-way, loss, duplicate, reorder, pause, clock, power-cut, or all.
    #[arg(long, value_name = "KIND,...", value_delimiter = ',', help_heading = FAULTS, value_parser = parse_nemesis)]
    nemesis: Vec<BTreeSet<Nemesis>>,
    /// The mean duration of a fault, and of the time until the next fault; a number without a unit means seconds.
    #[arg(long, value_name = "DURATION", default_value = "10", help_heading = FAULTS)]
    #[arg(value_parser = parse_duration::<SECOND>)]
    nemesis_interval: u64,
    /// Aim faults at individual messages, to provoke at most this many short races between the nodes.
    #[arg(long, visible_alias = "contests", value_name = "N", default_value_t = 0, help_heading = FAULTS)]
    races: u64,
    /// The mean latency between nodes, and to the lab's services such as lin-kv; a number without a unit means
    /// milliseconds.
    #[arg(long, value_name = "DURATION", default_value = "0", help_heading = FAULTS)]
    #[arg(value_parser = parse_duration::<MILLISECOND>)]
    latency: u64,
    /// The distribution of the latency: constant, uniform or exponential.
    #[arg(long, value_name = "NAME", default_value = "constant", help_heading = FAULTS)]
    latency_dist: LatencyDistribution,

    /// The share of requests that must succeed: total, or a fraction such as 0.9.
    #[arg(long, value_name = "SHARE", help_heading = WORKLOAD, value_parser = parse_availability)]
    availability: Option<f64>,
    /// The topology that the `broadcast` workload suggests to the nodes: grid, line, total, tree2, tree3 or tree4.
    #[arg(long, value_name = "NAME", default_value = "grid", help_heading = WORKLOAD)]
    topology: Topology,
    /// What transactions must guarantee, such as read-uncommitted, read-committed, snapshot-isolation or serializable.
    #[arg(long, value_name = "MODEL,...", value_delimiter = ',', help_heading = WORKLOAD)]
    #[arg(default_value = "strict-serializable", value_parser = |text: &str| text.trim().parse::<ConsistencyModel>())]
    consistency_models: Vec<ConsistencyModel>,
    /// The number of keys in use at a time.
    #[arg(long, value_name = "N", help_heading = WORKLOAD)]
    key_count: Option<usize>,
    /// The maximum number of operations in a transaction.
    #[arg(long, value_name = "N", default_value_t = 4, help_heading = WORKLOAD)]
    max_txn_length: usize,
    /// The number of writes after which a new key replaces an old one.
    #[arg(long, value_name = "N", help_heading = WORKLOAD)]
    max_writes_per_key: Option<usize>,

    /// The seed of all random choices. Default: a new random seed.
    #[arg(long, value_name = "N", help_heading = REPEAT)]
    seed: Option<u64>,
    /// Send only the requests with these numbers, such as 3,7-9. Shrinking prints this option.
    #[arg(long, value_name = "LIST", default_value = "all", help_heading = REPEAT)]
    only_requests: Selection,
    /// Inject only the faults with these numbers; `none` omits all faults.
    #[arg(long, value_name = "LIST", default_value = "all", help_heading = REPEAT)]
    only_faults: Selection,
    /// Inject faults at given times in milliseconds, in the format of `archipel lab play`:
    /// 500:power-cut:n1,900:restart:n1,1000:cut:n0-n2.
    #[arg(long, value_name = "LIST", value_delimiter = ',', help_heading = REPEAT, value_parser = Action::parse_item)]
    actions: Vec<ActionItem>,
}

impl RunOptions {
    /// Checks the options, finds the programs, and chooses between virtual and real time.
    pub(super) fn setup(&self, default_time_limit_s: u64) -> CommandResult<Setup> {
        let mut options = self.options(default_time_limit_s)?;
        Run::new(&options, 0).map_err(CommandError::usage)?;
        let mut programs = vec![self.program.program()?; options.node_count];
        for replacement in &self.node {
            let (node, program) = parse_node(replacement, options.node_count)
                .map_err(|reason| CommandError::usage(format!("--node {replacement}: {reason}")))?;
            programs[node] = program;
        }
        let wish = match (self.real_time, self.takes_turns) {
            (true, _) => TimeWish::RealTime,
            (_, true) => TimeWish::TakesTurns,
            _ => TimeWish::Automatic,
        };
        if self.takes_turns {
            process_runner::let_take_turns(&mut programs);
        }
        options.is_real_time = !choose_time(&programs, wish);
        if options.is_real_time && options.nemeses.remove(&Nemesis::Clock) {
            eprintln!(
                "The fault `clock` is left out, because the lab cannot set the clocks of programs in real time."
            );
        }
        // A short seed is easier to type.
        Ok(Setup {
            options,
            programs,
            seed: self.seed.unwrap_or_else(|| host_io::random_u64() % 1_000_000),
        })
    }

    fn options(&self, default_time_limit_s: u64) -> CommandResult<Options> {
        let node_count = self.node_count.unwrap_or_else(|| match self.nodes.as_slice() {
            [] => NODE_COUNT,
            [only] => only.trim().parse().unwrap_or(1),
            names => names.iter().filter(|name| !name.trim().is_empty()).count(),
        });
        let concurrency = parse_concurrency(&self.concurrency, node_count).ok_or_else(|| {
            CommandError::usage(
                "--concurrency takes a number, or a multiple of the node count, such as 2n.",
            )
        })?;
        Ok(Options {
            concurrency,
            rate: self.rate,
            has_bursts: true,
            time_limit_ns: self.time_limit.unwrap_or(default_time_limit_s * SECOND_NS),
            latency_ns: self.latency,
            latency_distribution: self.latency_dist,
            nemeses: self.nemesis.iter().flatten().copied().collect(),
            nemesis_interval_ns: self.nemesis_interval,
            races: self.races,
            topology: self.topology,
            availability: self.availability,
            consistency_models: self.consistency_models.clone(),
            key_count: self.key_count,
            max_txn_length: self.max_txn_length,
            max_writes_per_key: self.max_writes_per_key,
            requests: self.only_requests.clone(),
            faults: self.only_faults.clone(),
            actions: self.actions.concat(),
            ..Options::new(self.workload, node_count)
        })
    }

    /// The command that repeats a run of these programs with other options. Most defaults are left out.
    pub(super) fn command_line(&self, subcommand: &str, options: &Options, seed: u64) -> String {
        let mut words = vec![subcommand.to_owned()];
        let defaults = option_texts(&Options::new(options.workload, options.node_count));
        for ((name, text), (_, default)) in option_texts(options).into_iter().zip(defaults) {
            if text != default || matches!(name, "-w" | "--node-count" | "--time-limit") {
                words.extend([name.to_owned(), text]);
            }
        }
        words.extend(self.real_time.then(|| "--real-time".to_owned()));
        words.extend(self.takes_turns.then(|| "--takes-turns".to_owned()));
        words.extend(
            self.node.iter().flat_map(|replacement| ["--node".to_owned(), replacement.clone()]),
        );
        words.extend(["--seed".to_owned(), seed.to_string()]);
        self.program.command_line(&words)
    }
}

/// Each option with its value as text.
fn option_texts(options: &Options) -> [(&'static str, String); 19] {
    fn list<T: ToString>(items: impl IntoIterator<Item = T>) -> String {
        items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(",")
    }
    let duration = |ns: u64, unit_ns: u64| (ns as f64 / unit_ns as f64).to_string();
    [
        ("-w", options.workload.name().to_owned()),
        ("--node-count", options.node_count.to_string()),
        ("--concurrency", options.concurrency.to_string()),
        ("--time-limit", duration(options.time_limit_ns, SECOND_NS)),
        ("--rate", options.rate.to_string()),
        ("--latency", duration(options.latency_ns, MILLISECOND_NS)),
        ("--latency-dist", options.latency_distribution.name().to_owned()),
        ("--nemesis", list(options.nemeses.iter().map(|nemesis| nemesis.name()))),
        ("--nemesis-interval", duration(options.nemesis_interval_ns, SECOND_NS)),
        ("--races", options.races.to_string()),
        ("--topology", options.topology.name().to_owned()),
        ("--availability", list(options.availability)),
        ("--consistency-models", list(options.consistency_models.iter().map(|model| model.name()))),
        ("--key-count", list(options.key_count)),
        ("--max-txn-length", options.max_txn_length.to_string()),
        ("--max-writes-per-key", list(options.max_writes_per_key)),
        ("--only-requests", options.requests.to_string()),
        ("--only-faults", options.faults.to_string()),
        ("--actions", list(&options.actions)),
    ]
}

fn workload_help() -> String {
    let (of_maelstrom, of_labs): (Vec<_>, Vec<_>) =
        workloads().partition(|workload| WorkloadKind::OF_MAELSTROM.contains(workload));
    let list = |kinds: Vec<WorkloadKind>| {
        kinds.into_iter().map(WorkloadKind::name).collect::<Vec<_>>().join(", ")
    };
    format!(
        "What clients send. Maelstrom's workloads: {}. The labs' workloads: {}",
        list(of_maelstrom),
        list(of_labs)
    )
}

/// Parses one item of a list of faults. As in Maelstrom, it may have spaces around it, or be empty.
fn parse_nemesis(text: &str) -> Result<BTreeSet<Nemesis>, String> {
    match text.trim() {
        "" => Ok(BTreeSet::new()),
        name => parse_nemeses(name),
    }
}

/// Parses a duration into nanoseconds. A plain number is interpreted in `UNIT`.
fn parse_duration<const UNIT: u64>(text: &str) -> Result<u64, String> {
    parse_ns(text, Some(UNIT))
}

/// Parses `n1=COMMAND`.
fn parse_node(text: &str, node_count: usize) -> Result<(usize, Program), String> {
    let (name, command) =
        text.split_once('=').ok_or("write a name and a command, such as n1=./node.py.")?;
    let node = name
        .strip_prefix('n')
        .and_then(|number| number.parse().ok())
        .filter(|node| *node < node_count);
    let node = node.ok_or_else(|| {
        format!("there is no such node; the nodes are n0 to n{}.", node_count - 1)
    })?;
    Ok((node, Program::new(split_words(command).map_err(|reason| format!("{reason}."))?)?))
}
