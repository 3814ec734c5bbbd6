//! `archipel-compare all`: all systems beside their peers and an earlier build, so that a change that slows one of them
//! is seen. It prints the tables of `docs/speed.md`, each as soon as it is complete.
//!
//! ```text
//!   part ──▶ cases ──▶ rounds: the peer, ours, the earlier build ──▶ rows ──▶ tables, JSON
//! ```
//! Each turn has a new server, and each round begins with another one.

mod case;
mod row;
mod tables;

use serde_json::Value;

use crate::options::Options;
use case::{Case, Settings};
use row::{Row, Side};

const HELP: &str = "\
archipel-compare all compares each system with its peer: the key/value store with etcd (three nodes each), the
replicated store with Redis and Valkey, the work queue with beanstalkd and the chat with ngircd (one node each). The
tables have the medians of the rounds, with their range.

  --rounds N           rounds of measurements (5)
  --seconds N          how long each load lasts (4); redis-benchmark gets a number of requests for about that time
  --only A,B           of kv, store, queue, chat, pipelines (of the store), mixes (the commands of applications) and
                       waiters (writes beside idle clients); all by default
  --mixes A,B          the mixes to measure, such as rq,sidekiq; all by default
  --keys N             new keys for an empty server, after the pipelines (2000000); 0 leaves it out
  --archipel FILE      our program (archipel)
  --earlier FILE       also measure an earlier program of ours, and fail if a rate has fallen by more than its range;
                       `cargo xtask versus` also accepts a commit, which it builds
  --etcd FILE          the program of etcd (etcd)
  --folder FOLDER      where the data goes (target/versus)
  --json               print the result as JSON";

const PARTS: [&str; 7] = ["kv", "store", "queue", "chat", "pipelines", "mixes", "waiters"];

/// The parts that share the table of all systems.
const SYSTEMS: [&str; 4] = ["kv", "store", "queue", "chat"];

/// Measures what the arguments ask for. A case that fails does not keep the others from being printed.
///
/// # Errors
/// If an argument is wrong, a server cannot be measured, or a rate has fallen.
pub(crate) fn run(args: &[String]) -> Result<(), String> {
    let options = Options::parse(HELP, args)?;
    let (parts, settings) =
        (options.choices("--only", &PARTS, |part| part)?, Settings::read(&options)?);
    let (mut all_rows, mut errors) = (Vec::new(), Vec::new());
    for parts in parts.chunk_by(|part, next| SYSTEMS.contains(part) && SYSTEMS.contains(next)) {
        let mut rows = Vec::new();
        for case in parts.iter().flat_map(|part| Case::of_part(part, &settings)) {
            match measure(case, &settings) {
                Ok(more) => rows.extend(more),
                Err(error) => errors.push(format!("{}: {error}", case.name())),
            }
        }
        if !options.has("--json") && !rows.is_empty() {
            for table in tables::of_part(parts[0], &rows, settings.keys) {
                println!("{table}");
            }
        }
        all_rows.extend(rows);
    }
    errors.extend(all_rows.iter().filter_map(Row::describe_fall));
    if options.has("--json") {
        println!("{}", all_rows.iter().flat_map(Row::json).collect::<Value>());
    } else if settings.earlier.is_some() && errors.is_empty() {
        println!("No rate has fallen by more than its range since the earlier build.");
    }
    if errors.is_empty() { Ok(()) } else { Err(errors.join("\n")) }
}

/// Measures all rounds of a case.
fn measure(case: Case, settings: &Settings<'_>) -> Result<Vec<Row>, String> {
    let (mut rows, mut sides) = (Vec::new(), vec![Side::Peer, Side::Ours]);
    sides.extend(settings.earlier.map(|_| Side::Earlier));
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
