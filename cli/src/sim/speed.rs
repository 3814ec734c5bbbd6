//! `archipel bench sim`: measures the speed of the simulator.

use std::time::Duration;

use clap::Args;
use clusters::speed::{Speed, measure};
use command::{
    duration::{self, HOUR, SECOND},
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
    table::Table,
};
use serde_json::{Value, json};

use super::{options::SimOptions, print_line};

/// How long each cluster size is measured.
const DURATION_PER_SIZE: Duration = Duration::from_secs(5);

/// Measure the speed of the simulator on one thread.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel bench sim
  archipel bench sim --nodes 3 --duration 1s --json")]
pub(crate) struct SimBenchOptions {
    /// The cluster sizes to measure.
    #[arg(long, alias = "node-count", value_name = "COUNT,...", value_delimiter = ',', default_value = "3,5,7",
        value_parser = clap::value_parser!(u64).range(1..))]
    nodes: Vec<u64>,
    /// How long each size is measured.
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = duration::parser(SECOND, 100..=HOUR))]
    duration: Duration,
    /// Print the results as JSON.
    #[arg(long)]
    json: bool,
}

/// Runs `archipel sim --bench`, the old name of the command.
pub(super) fn run(options: &SimOptions) -> CommandResult {
    bench(&SimBenchOptions {
        nodes: sizes(options)?,
        duration: DURATION_PER_SIZE,
        json: options.json,
    })
}

/// Runs the measurement and prints the results.
pub(crate) fn bench(options: &SimBenchOptions) -> CommandResult {
    let progress = Progress::new(options.json);
    let mut speeds = Vec::new();
    let sizes = &options.nodes;
    for (index, nodes) in sizes.iter().enumerate() {
        progress.show_step(index, sizes.len(), &format!("{nodes} nodes"));
        speeds.push(measure(*nodes, options.duration));
    }
    progress.clear();
    if options.json {
        print_line(Value::Array(speeds.iter().map(json).collect()));
    } else {
        print(&speeds);
    }
    Ok(Exit::Success)
}

/// The cluster sizes to measure.
fn sizes(options: &SimOptions) -> CommandResult<Vec<u64>> {
    let text = options.scenario.value("nodes").unwrap_or("3,5,7");
    let sizes: Result<Vec<u64>, _> = text.split(',').map(str::parse).collect();
    sizes.ok().filter(|sizes| !sizes.contains(&0)).ok_or_else(|| {
        CommandError::usage(format!("--nodes {text}: give numbers of nodes, as in --nodes 3,5,7."))
    })
}

fn print(speeds: &[Speed]) {
    print_line(format_args!(
        "Measured on one thread, in seconds of CPU time. Settings: heartbeat 50 ms, all kinds of faults, tables in \
         memory, messages not encoded, no trace."
    ));
    let mut table = Table::new(&[
        "nodes",
        "virtual seconds per second",
        "events per second",
        "events per virtual second",
        "operations per virtual second",
        "faults",
    ]);
    for speed in speeds {
        let operations = speed.operations_per_100_s();
        table.add_row(vec![
            speed.nodes.to_string(),
            speed.cluster_seconds_per_second().to_string(),
            speed.per_second(speed.counters.events).to_string(),
            events_a_cluster_second(speed).to_string(),
            format!("{}.{:02}", operations / 100, operations % 100),
            speed.counters.faults.to_string(),
        ]);
    }
    table.print();
}

fn json(speed: &Speed) -> Value {
    json!({
        "nodes": speed.nodes,
        "cluster_seconds_a_second": speed.cluster_seconds_per_second(),
        "events_a_second": speed.per_second(speed.counters.events),
        "events_a_cluster_second": events_a_cluster_second(speed),
        "worlds": speed.runs,
        "elapsed_ms": u64::try_from(speed.elapsed.as_millis()).unwrap_or(u64::MAX),
    })
}

fn events_a_cluster_second(speed: &Speed) -> u64 {
    speed.counters.events * 1_000 / speed.counters.virtual_ms.max(1)
}
