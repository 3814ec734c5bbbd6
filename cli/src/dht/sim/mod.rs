//! `archipel bench dht`: measures a hash table of thousands of nodes in virtual time.
//!
//! ```text
//!   options ─▶ experiments ─▶ parallel: on all processors ─▶ report: a table or JSON
//!                                                         └▶ plot: an SVG by number of nodes
//! ```

mod parallel;
mod plot;
mod report;

use std::{path::PathBuf, time::Duration};

use clap::{Args, value_parser};
use clusters::dht::Experiment;
use command::{
    duration::{self, MINUTE},
    exit::{CommandError, CommandResult, Exit},
};

use super::svg_file;

/// Measure lookups in a simulated DHT of thousands of nodes.
///
/// The nodes run the code of `archipel dht node` on a simulated internet. After they have joined, 200 values are
/// stored. Then random nodes look up random values, while other nodes disappear, datagrams are lost, and hostile nodes
/// refer queries only to other hostile nodes. The same seed gives the same results. Options that take a list give a row
/// for each number.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel bench dht
  archipel bench dht --nodes 10,100,1000,10000 --svg growth.svg
  archipel bench dht --hostile 20 --paths 1,2,4,8

Check small networks from many seeds:
  archipel sim --system dht")]
pub(crate) struct DhtSimOptions {
    /// The number of nodes, including hostile ones.
    #[arg(long, alias = "node-count", value_name = "LIST", default_value = "1000", value_delimiter = ',',
        value_parser = value_parser!(u64).range(5..=100_000))]
    nodes: Vec<u64>,
    /// The percentage of nodes that are replaced by new ones per hour.
    #[arg(long, value_name = "PERCENT", default_value_t = 20, value_parser = value_parser!(u64).range(..=1000))]
    churn: u64,
    /// The percentage of datagrams that are lost.
    #[arg(long, value_name = "PERCENT", default_value_t = 10, value_parser = value_parser!(u64).range(..=90))]
    loss: u64,
    /// The percentage of nodes that are hostile (Byzantine).
    #[arg(long, value_name = "LIST", default_value = "0", value_delimiter = ',',
        value_parser = value_parser!(u64).range(..=60))]
    hostile: Vec<u64>,
    /// How many disjoint paths a lookup uses.
    #[arg(long, value_name = "LIST", default_value = "2", value_delimiter = ',',
        value_parser = value_parser!(u64).range(1..=16))]
    paths: Vec<u64>,
    /// The duration of the lookup phase, in virtual time; rounded up to whole minutes.
    #[arg(
        long,
        alias = "minutes",
        value_name = "DURATION",
        default_value = "1h",
        value_parser = duration::parser(MINUTE, 1..=10_000 * MINUTE)
    )]
    duration: Duration,
    /// The number of lookups.
    #[arg(long, default_value_t = 10_000, value_parser = value_parser!(u64).range(1..=10_000_000))]
    gets: u64,
    /// The seed of all random choices.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How many simulations (rows of the table) run in parallel. Default: one for each CPU.
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u64).range(1..=1024))]
    jobs: Option<u64>,
    /// Print the results as JSON.
    #[arg(long)]
    json: bool,
    /// Write a plot of the results by number of nodes to this file, as SVG.
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
}

/// Runs the command.
pub(crate) fn run(options: &DhtSimOptions) -> CommandResult {
    if options.svg.is_some() && options.nodes.len() < 2 {
        return Err(CommandError::usage(
            "--svg plots the results by number of nodes: give several numbers, as in --nodes 10,100,1000.",
        ));
    }
    options.svg.as_deref().map_or(Ok(()), svg_file::check_writable)?;
    let experiments = experiments(options);
    let measured = parallel::run(&experiments, jobs(options), options.json);
    let rows: Vec<_> = experiments.into_iter().zip(measured).collect();
    if options.json {
        println!("{}", report::json(&rows));
    } else {
        report::table(&rows).print();
    }
    if let Some(path) = &options.svg {
        svg_file::write(path, &plot::draw(&rows))?;
    }
    Ok(Exit::Success)
}

/// Returns an experiment for each combination of the listed numbers.
fn experiments(options: &DhtSimOptions) -> Vec<Experiment> {
    let mut experiments = Vec::new();
    for nodes in &options.nodes {
        for hostile_percent in &options.hostile {
            for paths in &options.paths {
                experiments.push(Experiment {
                    seed: options.seed,
                    nodes: *nodes,
                    churn_percent: options.churn,
                    loss_percent: options.loss,
                    hostile_percent: *hostile_percent,
                    paths: *paths,
                    minutes: duration::to_ms(options.duration).div_ceil(MINUTE),
                    gets: options.gets,
                });
            }
        }
    }
    experiments
}

fn jobs(options: &DhtSimOptions) -> usize {
    let processors = || std::thread::available_parallelism().map_or(1, usize::from);
    options.jobs.and_then(|jobs| usize::try_from(jobs).ok()).unwrap_or_else(processors)
}
