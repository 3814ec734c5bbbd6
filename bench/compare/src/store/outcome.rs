//! The results, as a table that fits a terminal and as JSON.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{
    benchmark::{Load, Speed},
    server::{ServerKind, Usage},
};
use crate::summary::{self, Row};

/// The results of all servers.
#[derive(Debug, Default)]
pub(super) struct Outcome {
    /// By load, then by server, with a result for each round.
    speeds: BTreeMap<(usize, usize, String), BTreeMap<ServerKind, Vec<Speed>>>,
    /// After the new keys of the last round.
    usage: BTreeMap<ServerKind, Usage>,
}

/// The median of all rounds. Of an even number, the upper one.
fn median(speeds: &[Speed], value: impl Fn(&Speed) -> f64) -> f64 {
    let mut values: Vec<f64> = speeds.iter().map(value).collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or_default()
}

impl Outcome {
    pub(super) fn add(&mut self, kind: ServerKind, load: &Load, speed: Speed) {
        let load = (load.pipeline, load.clients, load.test.clone());
        self.speeds.entry(load).or_default().entry(kind).or_default().push(speed);
    }

    pub(super) fn set_usage(&mut self, kind: ServerKind, usage: Usage) {
        self.usage.insert(kind, usage);
    }

    /// One line for each load, with the rate of each server and its 99th percentile in milliseconds.
    pub(super) fn table(&self, keys: u64) -> String {
        let mut text = "requests a second / p99 in ms; ours as a part of Redis' rate\n".to_owned();
        text.push_str(&format!("{:<11}{:>8}{:>6}", "", "clients", "pipe"));
        let is_measured = |kind: &ServerKind| self.speeds.values().any(|it| it.contains_key(kind));
        let kinds: Vec<_> = ServerKind::ALL.into_iter().filter(is_measured).collect();
        for kind in &kinds {
            text.push_str(&format!("{:>17}", kind.name()));
        }
        text.push('\n');
        for ((pipeline, clients, test), speeds) in &self.speeds {
            text.push_str(&format!("{test:<11}{clients:>8}{pipeline:>6}"));
            for kind in &kinds {
                let cell = speeds.get(kind).map_or_else(String::new, |speeds| {
                    let (rate, p99) = (
                        median(speeds, |speed| speed.per_second),
                        median(speeds, |speed| speed.p99_ms),
                    );
                    format!("{rate:.0}/{p99:.1}")
                });
                text.push_str(&format!("{cell:>17}"));
            }
            let rate =
                |kind| speeds.get(&kind).map(|speeds| median(speeds, |speed| speed.per_second));
            for (ours, theirs) in
                [(ServerKind::One, ServerKind::Redis), (ServerKind::Three, ServerKind::Replica)]
            {
                if let (Some(ours), Some(theirs)) = (rate(ours), rate(theirs)) {
                    text.push_str(&format!("  {:.2}", ours / theirs));
                }
            }
            text.push('\n');
        }
        for (kind, usage) in &self.usage {
            let [memory, disk, written] =
                [usage.resident_bytes, usage.disk_bytes, usage.written_bytes].map(|it| it >> 20);
            text.push_str(&format!(
                "{} after {keys} new keys: {memory} MiB of memory, {disk} MiB on disk, {written} MiB written\n",
                kind.name()
            ));
        }
        text
    }

    /// The loads that were measured on a peer and on one node of ours.
    pub(super) fn rows(&self) -> Vec<Row> {
        let median_speed = |speeds: &Vec<Speed>| summary::Speed {
            per_second: median(speeds, |speed| speed.per_second),
            p99_ms: median(speeds, |speed| speed.p99_ms),
            cpu_us: median(speeds, |speed| speed.cpu_us),
        };
        let beside = |(kind, peer)| {
            self.speeds.iter().filter_map(move |((pipeline, clients, test), speeds)| {
                let load = match pipeline {
                    1 => summary::load_name(test, *clients),
                    _ => format!("{test}, {clients} x {pipeline}"),
                };
                let ours = median_speed(speeds.get(&ServerKind::One)?);
                Some(Row {
                    system: "store",
                    peer,
                    load,
                    ours,
                    theirs: median_speed(speeds.get(&kind)?),
                })
            })
        };
        let peers = [(ServerKind::Redis, "Redis"), (ServerKind::Valkey, "Valkey")];
        peers.into_iter().flat_map(beside).collect()
    }

    pub(super) fn json(&self) -> Value {
        let loads = self.speeds.iter().flat_map(|((pipeline, clients, test), speeds)| {
            speeds.iter().map(move |(kind, speeds)| {
                json!({
                    "server": kind.name(), "test": test, "clients": clients, "pipeline": pipeline,
                    "per_second": median(speeds, |speed| speed.per_second),
                    "p50_ms": median(speeds, |speed| speed.p50_ms), "p99_ms": median(speeds, |speed| speed.p99_ms),
                })
            })
        });
        let by_server = |bytes: fn(&Usage) -> u64| -> BTreeMap<_, _> {
            self.usage.iter().map(|(kind, usage)| (kind.name(), bytes(usage))).collect()
        };
        json!({
            "loads": loads.collect::<Vec<_>>(), "resident_bytes": by_server(|it| it.resident_bytes),
            "disk_bytes": by_server(|it| it.disk_bytes), "written_bytes": by_server(|it| it.written_bytes),
        })
    }
}
