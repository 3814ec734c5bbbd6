//! The results as a table and as JSON.

use clusters::dht::{Experiment, ExperimentResult};
use command::table::Table;
use serde_json::{Value, json};

/// An experiment with its results.
pub(super) type Row = (Experiment, ExperimentResult);

/// How many bits of the distance a hop resolves: each node returns eight others, of which the nearest is used.
const BITS_PER_HOP: f64 = 3.0;

/// Returns a table with a row for each experiment.
pub(super) fn table(rows: &[Row]) -> Table {
    let mut table = Table::new(&[
        "nodes",
        "hostile",
        "paths",
        "gets",
        "found",
        "hops",
        "log2(n)/3",
        "datagrams per get",
        "p50",
        "p99",
        "datagrams per node and second",
    ]);
    for (experiment, measured) in rows {
        table.add_row(vec![
            experiment.nodes.to_string(),
            format!("{} %", experiment.hostile_percent),
            experiment.paths.to_string(),
            measured.gets.to_string(),
            format!("{:.2} %", found_percent(measured)),
            format!("{:.1}", mean(measured.hops.mean_hundredths())),
            format!("{:.1}", expected_hops(experiment)),
            format!("{:.0}", mean(measured.datagrams.mean_hundredths())),
            format!("{} ms", measured.latency_ms.percentile(50)),
            format!("{} ms", measured.latency_ms.percentile(99)),
            format!("{:.1}", measured.datagrams_per_node_hour as f64 / 3600.0),
        ]);
    }
    table
}

/// Returns the results with their parameters as JSON.
pub(super) fn json(rows: &[Row]) -> Value {
    let row = |(experiment, measured): &Row| {
        json!({
            "seed": experiment.seed,
            "nodes": experiment.nodes,
            "churn_percent": experiment.churn_percent,
            "loss_percent": experiment.loss_percent,
            "hostile_percent": experiment.hostile_percent,
            "paths": experiment.paths,
            "minutes": experiment.minutes,
            "gets": measured.gets,
            "found": measured.found,
            "hops_mean": mean(measured.hops.mean_hundredths()),
            "hops_expected": expected_hops(experiment),
            "datagrams_mean": mean(measured.datagrams.mean_hundredths()),
            "latency_ms_50": measured.latency_ms.percentile(50),
            "latency_ms_99": measured.latency_ms.percentile(99),
            "datagrams_a_node_hour": measured.datagrams_per_node_hour,
            "hash": format!("{:016x}", measured.hash),
        })
    };
    Value::Array(rows.iter().map(row).collect())
}

/// The percentage of lookups that found the value.
pub(super) fn found_percent(measured: &ExperimentResult) -> f64 {
    measured.found as f64 * 100.0 / measured.gets.max(1) as f64
}

/// The number of hops that theory predicts.
pub(super) fn expected_hops(experiment: &Experiment) -> f64 {
    (experiment.nodes as f64).log2() / BITS_PER_HOP
}

/// Converts a mean from hundredths.
pub(super) fn mean(hundredths: u64) -> f64 {
    hundredths as f64 / 100.0
}
