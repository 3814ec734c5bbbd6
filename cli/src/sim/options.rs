//! The options of `archipel sim`.

use std::{path::PathBuf, time::Duration};

use clap::Args;
use command::duration::parse_ns;
use engine::Fault;

use super::scenario_options::ScenarioOptions;

/// Search for bugs in simulated clusters with random faults.
///
/// This is deterministic simulation testing. Each cluster runs in one process and in virtual time, while messages are
/// lost, disks fail, clocks jump and the power fails. At the end, the history of the clients is checked.
///
/// The seed decides all random choices, so the same seed gives the same run, event for event. Without --seed, many
/// seeds are run until one fails. For each failure, the command that repeats it is printed, the scenario is shrunk, and
/// three files are written: a trace, a page that shows the run, and the clients' history for `archipel check`.
#[derive(Args, Debug)]
#[command(after_help = after_help())]
pub(crate) struct SimOptions {
    /// How many seeds to run. Default: 1000, or as many as fit into --search-time.
    #[arg(long, value_name = "COUNT", conflicts_with = "seed")]
    pub(super) seeds: Option<u64>,
    /// The first seed.
    #[arg(long, value_name = "SEED", default_value_t = 0, conflicts_with = "seed")]
    pub(super) first: u64,
    /// Choose the first seed from the clock, so that the seeds are new.
    #[arg(long, conflicts_with_all = ["first", "seed"])]
    pub(super) fresh: bool,
    /// Stop starting new seeds after this much real time.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration,
        conflicts_with_all = ["seed", "minutes", "page", "bug", "bench"])]
    search_time: Option<Duration>,
    #[arg(long, hide = true, value_name = "MINUTES", conflicts_with = "seed")]
    minutes: Option<u64>,
    /// The number of threads. Default: one for each CPU.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..=1024))]
    pub(super) jobs: Option<u64>,
    /// Continue until this many distinct failures have been found.
    #[arg(long, alias = "findings-max", value_name = "COUNT", default_value_t = 1,
        value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) max_failures: u64,
    /// Print the trace of the seed, one event per line.
    #[arg(long)]
    pub(super) trace: bool,
    /// Write a page that shows the run of --seed or --bug: the roles of the nodes, the faults and every message.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seeds", "minutes", "fresh", "bench"])]
    pub(super) page: Option<PathBuf>,
    /// The virtual time around which the page shows every message. Default: the time of the failure, or else of the
    /// last election while faults were injected.
    #[arg(long, value_name = "DURATION", value_parser = parse_moment, requires = "page")]
    pub(super) page_at: Option<Duration>,
    /// Print all counters: the faults of each kind, their effects, and the operations of the clients.
    #[arg(long, conflicts_with = "hashes")]
    pub(super) stats: bool,
    /// Print the event hash of each seed. Equal hashes mean equal runs.
    #[arg(long, conflicts_with = "json")]
    pub(super) hashes: bool,
    /// Print the results as JSON.
    #[arg(long)]
    pub(super) json: bool,
    /// Do not shrink the scenario of a failure.
    #[arg(long)]
    pub(super) no_shrink: bool,
    /// Roughly how long to shrink a scenario. A second counts as 100,000 simulated events, so every machine gets the
    /// same result.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "1m")]
    shrink_time: Duration,
    #[arg(long, hide = true, value_name = "SECONDS", conflicts_with = "shrink_time")]
    shrink_seconds: Option<u64>,
    /// The folder for the files about a failure.
    #[arg(long, value_name = "FOLDER", default_value = "./archipel-findings")]
    pub(super) out: PathBuf,
    /// Run the scenario in a file that --save-regressions has written.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seed", "seeds", "minutes", "fresh", "first"])]
    pub(super) bug: Option<PathBuf>,
    /// Save each new failure as a regression test, a file in this folder.
    #[arg(long, alias = "file-bugs", value_name = "FOLDER")]
    pub(super) save_regressions: Option<PathBuf>,
    /// The same as `archipel bench sim`.
    #[arg(long, hide = true, conflicts_with_all = ["seed", "bug", "seeds", "minutes"])]
    pub(super) bench: bool,
    /// What the seed would otherwise decide.
    #[command(flatten)]
    pub(super) scenario: ScenarioOptions,
}

impl SimOptions {
    /// The number of threads.
    pub(super) fn jobs(&self) -> usize {
        let processors = || std::thread::available_parallelism().map_or(1, usize::from);
        self.jobs.and_then(|jobs| usize::try_from(jobs).ok()).unwrap_or_else(processors)
    }

    /// How long to shrink a scenario; `None` if that is turned off.
    pub(super) fn shrink_time(&self) -> Option<Duration> {
        (!self.no_shrink).then(|| self.shrink_seconds.map_or(self.shrink_time, Duration::from_secs))
    }

    /// The time after which no new seeds are started, if there is a limit.
    pub(super) fn search_time(&self) -> Option<Duration> {
        let of_minutes = |minutes: u64| Duration::from_secs(minutes.saturating_mul(60));
        self.search_time.or_else(|| self.minutes.map(of_minutes))
    }
}

fn parse_duration(text: &str) -> Result<Duration, String> {
    parse_ns(text, None).map(Duration::from_nanos)
}

/// Parses a moment of virtual time. A plain number is milliseconds, as in a trace.
fn parse_moment(text: &str) -> Result<Duration, String> {
    text.parse().map(Duration::from_millis).or_else(|_| parse_duration(text))
}

fn after_help() -> String {
    let faults = Fault::ALL.map(clusters::fault_name).join(", ");
    format!(
        "\
A DURATION is written like 250us, 500ms, 10m or 2h, and a RATE like 0.02 or 2%.

A FAULT is one of: {faults}. `archipel docs glossary` explains them.

Exit codes:
  0   no run failed
  2   the command is invalid
  10  a safety violation: a guarantee is broken or an assertion failed
  11  a liveness violation: a cluster makes no progress
  12  the simulator itself is wrong, or a run took over 120 s of CPU time

Examples:
  archipel sim
  archipel sim --fresh --search-time 10m
  archipel sim --seeds 5000 --nodes 5 --without membership-change,transfer
  archipel sim --system redis --services --seeds 100
  archipel sim --seed 17 --stats
  archipel sim --seed 17 --trace
  archipel sim --seed 17 --page seed17.html --page-at 4.2s
  archipel sim --seed 7 --no-faults --actions 2500:power-cut:1"
    )
}
