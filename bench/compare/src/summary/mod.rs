//! `archipel-compare all`: compares each system with its peer and with an earlier build, to reveal changes that slow a
//! system down. It prints its tables, each as soon as it is complete.
//!
//! ```text
//!   part ──▶ cases ──▶ rounds: the peer, ours, the earlier build ──▶ rows ──▶ tables, JSON
//! ```
//! Each turn starts a fresh server, and each round begins with a different contestant.

mod case;
mod row;
mod tables;

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::{
    options::{ListOption, SharedOptions, count, one_of},
    store::mix_names,
};
use case::Case;
use row::{Row, Side};

/// What to measure.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  archipel-compare all --only kv,mixes --mixes rq,sidekiq --rounds 3")]
pub(crate) struct Settings {
    /// Rounds of measurements
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = count::<u32>)]
    rounds: u32,
    /// How long each load lasts; redis-benchmark gets a number of requests for about that time
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = count::<u64>)]
    seconds: u64,
    /// The parts; the first two are long loads on many keys, pipelines are those of the store, mixes are the commands
    /// of applications, and waiters are writes beside idle clients
    #[arg(long = "only", list(), default_values = PARTS, value_parser = one_of(&PARTS, |name| name))]
    parts: Vec<&'static str>,
    /// The mixes to measure
    #[arg(long, list(), default_values = mix_names(), value_parser = one_of(&mix_names(), |name| name))]
    mixes: Vec<&'static str>,
    /// New keys for an empty server, after the pipelines; 0 leaves it out
    #[arg(long, value_name = "N", default_value_t = 2_000_000)]
    keys: u64,
    /// The number of keys for filled-store; filled-kv, which has three nodes, gets a quarter of them
    #[arg(long, value_name = "N", default_value_t = 2_000_000, value_parser = count::<u64>)]
    filled: u64,
    /// How long each load of these two parts lasts
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = count::<u64>)]
    filled_seconds: u64,
    /// Also measure an earlier program of ours, and fail if a rate has fallen by more than its range;
    /// `cargo xtask versus` also accepts a commit, which it builds
    #[arg(long, value_name = "FILE", value_parser = existing_file)]
    earlier: Option<PathBuf>,
    /// The program of etcd
    #[arg(long, value_name = "FILE", default_value = "etcd")]
    etcd: PathBuf,
    #[command(flatten)]
    shared: SharedOptions,
}

fn existing_file(path: &str) -> Result<PathBuf, &'static str> {
    Path::new(path).is_file().then(|| path.into()).ok_or("there is no such file")
}

const PARTS: [&str; 9] =
    ["filled-store", "filled-kv", "kv", "store", "queue", "chat", "pipelines", "mixes", "waiters"];

/// The parts that share a table.
const SHARED_TABLES: [&[&str]; 2] =
    [&["filled-store", "filled-kv"], &["kv", "store", "queue", "chat"]];

/// Measures what the arguments ask for. A case that fails does not keep the others from being printed.
///
/// # Errors
/// If a server cannot be measured, or a rate has fallen.
pub(crate) fn run(settings: &Settings) -> Result<(), String> {
    let mut all_rows = Vec::new();
    let mut errors = Vec::new();
    let share_table = |part: &&str, next: &&str| {
        SHARED_TABLES.iter().any(|parts| parts.contains(part) && parts.contains(next))
    };
    for parts in settings.parts.chunk_by(share_table) {
        let mut rows = Vec::new();
        for case in parts.iter().flat_map(|part| Case::of_part(part, settings)) {
            match measure(case, settings) {
                Ok(more) => rows.extend(more),
                Err(error) => errors.push(format!("{}: {error}", case.name())),
            }
        }
        if !settings.shared.json && !rows.is_empty() {
            for table in tables::of_part(parts[0], &rows, settings.keys) {
                println!("{table}");
            }
        }
        all_rows.extend(rows);
    }
    errors.extend(all_rows.iter().filter_map(Row::describe_fall));
    if settings.shared.json {
        println!("{}", all_rows.iter().flat_map(Row::json).collect::<Value>());
    } else if settings.earlier.is_some() && errors.is_empty() {
        println!("No rate has fallen by more than its range since the earlier build.");
    }
    if errors.is_empty() { Ok(()) } else { Err(errors.join("\n")) }
}

/// Measures all rounds of a case.
fn measure(case: Case, settings: &Settings) -> Result<Vec<Row>, String> {
    let mut rows = Vec::new();
    let mut sides = vec![Side::Peer, Side::Ours];
    sides.extend(settings.earlier.as_ref().map(|_| Side::Earlier));
    sides.extend(matches!(case, Case::Pipelines).then_some(Side::Valkey));
    for round in 1..=settings.rounds {
        for side in &sides {
            crate::report_round(round, settings.rounds, &format!("{}, {side:?}", case.name()));
            let samples = case.measure(*side, settings)?;
            rows.resize_with(samples.len(), || Row::new(case.system_and_peer()));
            rows.iter_mut().zip(samples).for_each(|(row, sample)| row.add(*side, sample));
        }
        sides.rotate_left(1);
    }
    Ok(rows)
}
