//! The command line: what to measure.

use std::{path::PathBuf, time::Duration};

use crate::{
    contestant::ContestantKind,
    options::{ListOption, SharedOptions, count, one_of, parse, seconds},
    outcome::LoadResult,
    rounds,
    speed::{Sample, Speed},
};

/// What to measure.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "Examples:
  archipel-compare --contestants etcd,archipel --seconds 3 --plot kv.svg
  archipel-compare all --only kv,queue")]
pub(crate) struct Plan {
    /// The servers; null does almost nothing
    #[arg(long, list(), default_values = ContestantKind::ALL.map(ContestantKind::name))]
    #[arg(value_parser = one_of(&ContestantKind::ALL, ContestantKind::name))]
    pub(crate) contestants: Vec<ContestantKind>,
    /// Rounds of measurements
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = count::<u32>)]
    pub(crate) rounds: u32,
    /// How long each load lasts
    #[arg(long = "seconds", value_name = "N", default_value = "10", value_parser = seconds)]
    pub(crate) duration: Duration,
    /// Members of a cluster
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = count::<u16>)]
    pub(crate) members: u16,
    /// Keys for memory and restart; 0 leaves both out
    #[arg(long, value_name = "N", default_value_t = 1_000_000)]
    pub(crate) keys: u64,
    /// Watchers of one key; 0 leaves them out
    #[arg(long, value_name = "N", default_value_t = 1000)]
    pub(crate) watchers: usize,
    /// Clients that share a connection to each member, as in etcd's own benchmarks
    #[arg(long = "share", value_name = "N", default_value_t = 10, value_parser = count::<usize>)]
    pub(crate) clients_per_connection: usize,
    /// The program of etcd
    #[arg(long, value_name = "FILE", default_value = "etcd")]
    pub(crate) etcd: PathBuf,
    /// Draw the result as an SVG file
    #[arg(long, value_name = "FILE")]
    pub(crate) plot: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) shared: SharedOptions,
}

/// Measures the cluster that the arguments name, for the table of all systems.
///
/// # Errors
/// If an argument is wrong or the cluster cannot be measured.
pub(crate) fn samples(args: &[String]) -> Result<Vec<Sample>, String> {
    let sample = |result: &LoadResult| {
        let speed = Speed::of(&result.measured, result.member_cpu_times.iter().sum());
        Sample::new(result.load.kind.name(), result.load.clients, speed)
    };
    Ok(rounds::run(&parse(args)?)?.results[0].loads.iter().map(sample).collect())
}
