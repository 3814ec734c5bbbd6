//! The results, as tables and as JSON.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{
    benchmark::Load,
    crash::Crash,
    server::{ServerKind, Usage},
};
use crate::{
    speed::{Sample, Speed},
    table::{Table, number, ratio},
};

/// Pairs each archipel setup with the server that it is compared with.
const PAIRS: [(ServerKind, ServerKind); 2] =
    [(ServerKind::One, ServerKind::Redis), (ServerKind::Three, ServerKind::Replica)];

/// The results of all servers.
#[derive(Debug, Default)]
pub(super) struct Outcome {
    /// The loads of one test are adjacent. Each has a result for each server and round.
    speeds: Vec<(Load, BTreeMap<ServerKind, Vec<Speed>>)>,
    /// Measured after the first keys were written to an empty server.
    usage: BTreeMap<ServerKind, Usage>,
    /// One for each round.
    crashes: BTreeMap<ServerKind, Vec<Crash>>,
}

impl Outcome {
    pub(super) fn add(&mut self, kind: ServerKind, load: &Load, speed: Speed) {
        let index = self.speeds.iter().position(|(other, _)| other == load).unwrap_or_else(|| {
            let last_of_test = self.speeds.iter().rposition(|(other, _)| other.test == load.test);
            let index = last_of_test.map_or(self.speeds.len(), |last| last + 1);
            self.speeds.insert(index, (load.clone(), BTreeMap::new()));
            index
        });
        self.speeds[index].1.entry(kind).or_default().push(speed);
    }

    pub(super) fn set_usage(&mut self, kind: ServerKind, usage: Usage) {
        self.usage.insert(kind, usage);
    }

    pub(super) fn add_crash(&mut self, kind: ServerKind, crash: Crash) {
        self.crashes.entry(kind).or_default().push(crash);
    }

    /// For each server that was killed, the highest memory and the longest restart of all rounds.
    fn worst_crashes(&self) -> impl Iterator<Item = (ServerKind, Crash)> {
        self.crashes.iter().map(|(kind, crashes)| {
            let peak_bytes = crashes.iter().map(|crash| crash.peak_bytes).max().unwrap_or_default();
            let restart = crashes.iter().map(|crash| crash.restart).max().unwrap_or_default();
            (*kind, Crash { peak_bytes, restart })
        })
    }

    /// The results of `--crash`, if it was given.
    pub(super) fn crash_table(&self) -> Option<Table> {
        if self.crashes.is_empty() {
            return None;
        }
        let mut table = Table::new(["worst round", "peak memory, MiB", "restart after a kill, s"]);
        for (kind, crash) in self.worst_crashes() {
            let figures = [(crash.peak_bytes >> 20) as f64, crash.restart.as_secs_f64()];
            table.add([kind.name().to_owned()].into_iter().chain(figures.map(number)));
        }
        Some(table)
    }

    /// Each load, with the median of each server.
    fn medians(&self) -> impl Iterator<Item = (&Load, BTreeMap<ServerKind, Speed>)> {
        self.speeds.iter().map(|(load, speeds)| {
            (load, speeds.iter().map(|(kind, rounds)| (*kind, Speed::median(rounds))).collect())
        })
    }

    /// One row for each load, with the rate of each server and its 99th percentile in milliseconds.
    pub(super) fn table(&self) -> Table {
        let is_measured =
            |kind: &ServerKind| self.speeds.iter().any(|(_, speeds)| speeds.contains_key(kind));
        let kinds: Vec<_> = ServerKind::ALL.into_iter().filter(is_measured).collect();
        let pairs =
            || PAIRS.iter().filter(|(ours, theirs)| is_measured(ours) && is_measured(theirs));
        let mut headings = ["test", "clients", "at a time"].map(String::from).to_vec();
        headings.extend(kinds.iter().map(|kind| format!("{} /s (p99 ms)", kind.name())));
        headings
            .extend(pairs().map(|(ours, theirs)| format!("{} / {}", ours.name(), theirs.name())));
        let mut table = Table::new(headings);
        for (load, speeds) in self.medians() {
            let cell =
                |speed: &Speed| format!("{} ({})", number(speed.per_second), number(speed.p99_ms));
            let rate = |kind| speeds.get(kind).map_or(f64::NAN, |speed| speed.per_second);
            let mut row =
                vec![load.test.to_owned(), load.clients.to_string(), load.pipeline.to_string()];
            row.extend(
                kinds.iter().map(|kind| speeds.get(kind).map_or_else(|| number(None), cell)),
            );
            row.extend(pairs().map(|(ours, theirs)| ratio(rate(ours), rate(theirs))));
            table.add(row);
        }
        table
    }

    /// The resources that each server needed for its first keys, if they were measured.
    pub(super) fn usage_table(&self, title: &str) -> Option<Table> {
        let (_, speeds) = self.medians().find(|(load, _)| load.measures_usage())?;
        let mut table = Table::new([
            title,
            "per second",
            "p99, ms",
            "memory, MiB",
            "disk, MiB",
            "written, MiB",
        ]);
        for (kind, usage) in &self.usage {
            let [memory, disk, written] = usage.in_mib();
            let figures = [speeds[kind].per_second, speeds[kind].p99_ms, memory, disk, written];
            table.add([kind.name().to_owned()].into_iter().chain(figures.map(number)));
        }
        Some(table)
    }

    /// All loads of one server.
    pub(super) fn samples(&self, kind: ServerKind) -> Vec<Sample> {
        let sample = |(load, speeds): (&Load, BTreeMap<ServerKind, Speed>)| Sample {
            pipeline: load.pipeline,
            usage_mib: load.measures_usage().then(|| self.usage[&kind].in_mib()),
            ..Sample::new(load.test, load.clients, speeds[&kind])
        };
        self.medians().map(sample).collect()
    }

    pub(super) fn json(&self) -> Value {
        let loads = self.medians().flat_map(|(load, speeds)| {
            speeds.into_iter().map(move |(kind, speed)| {
                json!({
                    "server": kind.name(), "test": load.test, "clients": load.clients, "pipeline": load.pipeline,
                    "per_second": speed.per_second, "p50_ms": speed.p50_ms, "p99_ms": speed.p99_ms,
                    "cpu_us": speed.cpu_us,
                })
            })
        });
        let by_server = |bytes: fn(&Usage) -> u64| -> BTreeMap<_, _> {
            self.usage.iter().map(|(kind, usage)| (kind.name(), bytes(usage))).collect()
        };
        let crashes = self.worst_crashes().map(|(kind, crash)| {
            let restart_s = crash.restart.as_secs_f64();
            json!({ "server": kind.name(), "peak_bytes": crash.peak_bytes, "restart_s": restart_s })
        });
        json!({
            "crashes": crashes.collect::<Vec<_>>(),
            "loads": loads.collect::<Vec<_>>(), "resident_bytes": by_server(|usage| usage.resident_bytes),
            "disk_bytes": by_server(|usage| usage.disk_bytes), "written_bytes": by_server(|usage| usage.written_bytes),
        })
    }
}
