//! The results of all contestants, and problems that make them invalid.

use std::time::Duration;

use load::Measurement;
use serde_json::{Value, json};

use crate::{
    contestant::ContestantKind,
    load::{Load, WatchResult},
};

/// The result of one load on one contestant, over all rounds.
#[derive(Clone, Debug)]
pub(crate) struct LoadResult {
    pub(crate) load: Load,
    pub(crate) measured: Measurement,
    /// The CPU time that each member has used.
    pub(crate) member_cpu_times: Vec<Duration>,
    /// The CPU time that this process has used for all clients.
    pub(crate) client_cpu_time: Duration,
}

impl LoadResult {
    /// Requests per second.
    pub(crate) fn rate(&self) -> f64 {
        self.measured.per_second()
    }

    /// A quantile of the latency, in milliseconds.
    pub(crate) fn latency_ms(&self, quantile: f64) -> f64 {
        self.measured.latency_ms(quantile)
    }

    /// The CPU time of all members per request, in microseconds.
    pub(crate) fn cpu_us_per_request(&self) -> f64 {
        let total: Duration = self.member_cpu_times.iter().sum();
        self.per_request_us(total)
    }

    /// The CPU time of the clients per request, in microseconds.
    pub(crate) fn client_cpu_us_per_request(&self) -> f64 {
        self.per_request_us(self.client_cpu_time)
    }

    fn per_request_us(&self, time: Duration) -> f64 {
        time.as_secs_f64() * 1e6 / self.measured.all_requests.max(1) as f64
    }

    fn add(&mut self, other: &Self) {
        self.measured.add(&other.measured);
        self.client_cpu_time += other.client_cpu_time;
        for (sum, more) in self.member_cpu_times.iter_mut().zip(&other.member_cpu_times) {
            *sum += *more;
        }
    }

    fn json(&self) -> Value {
        json!({
            "kind": format!("{:?}", self.load.kind).to_lowercase(),
            "clients": self.load.clients,
            "rate": self.rate(),
            "errors": self.measured.failed,
            "p50_ms": self.latency_ms(0.5),
            "p99_ms": self.latency_ms(0.99),
            "processor_us": self.cpu_us_per_request(),
            "client_processor_us": self.client_cpu_us_per_request(),
            "processor_ms_by_member":
                self.member_cpu_times.iter().map(|time| time.as_secs_f64() * 1e3).collect::<Vec<f64>>(),
        })
    }
}

/// The results of one contestant.
#[derive(Clone, Debug, Default)]
pub(crate) struct ContestantResult {
    pub(crate) loads: Vec<LoadResult>,
    /// The results of watchers, one for each round.
    pub(crate) watch_results: Vec<WatchResult>,
    /// How long it took to write all keys.
    pub(crate) fill: Option<Duration>,
    /// The resident memory of each member after all keys were written.
    pub(crate) resident_bytes: Vec<u64>,
    pub(crate) resident_bytes_after_restart: Vec<u64>,
    pub(crate) restart: Option<Duration>,
    /// Spurious elections that happened under load.
    pub(crate) elections: Vec<String>,
}

impl ContestantResult {
    /// Adds the result of a round. `index` is the index of its load.
    pub(crate) fn add(&mut self, index: usize, more: LoadResult) {
        match self.loads.get_mut(index) {
            Some(sum) => sum.add(&more),
            None => self.loads.push(more),
        }
    }

    /// Events per second that watchers received.
    pub(crate) fn events_rate(&self) -> Option<f64> {
        let duration: Duration = self.watch_results.iter().map(|result| result.duration).sum();
        let events: u64 = self.watch_results.iter().map(|result| result.events).sum();
        (events > 0).then(|| events as f64 / duration.as_secs_f64())
    }

    /// The memory of the member that uses most, in bytes.
    pub(crate) fn resident_bytes_max(&self) -> Option<u64> {
        self.resident_bytes.iter().copied().max()
    }

    fn json(&self) -> Value {
        json!({
            "loads": self.loads.iter().map(LoadResult::json).collect::<Vec<Value>>(),
            "watch_events_rate": self.events_rate(),
            "fill_s": self.fill.map(|time| time.as_secs_f64()),
            "resident_bytes": self.resident_bytes,
            "resident_bytes_after_restart": self.resident_bytes_after_restart,
            "restart_s": self.restart.map(|time| time.as_secs_f64()),
            "elections": self.elections,
        })
    }
}

/// The results of all contestants.
#[derive(Clone, Debug)]
pub(crate) struct Outcome {
    pub(crate) kinds: Vec<ContestantKind>,
    /// In the order of `kinds`.
    pub(crate) results: Vec<ContestantResult>,
}

impl Outcome {
    /// An outcome without results.
    pub(crate) fn new(kinds: &[ContestantKind]) -> Self {
        Self { kinds: kinds.to_vec(), results: vec![ContestantResult::default(); kinds.len()] }
    }

    /// The index of a contestant in the results, if it took part.
    pub(crate) fn index_of(&self, kind: ContestantKind) -> Option<usize> {
        self.kinds.iter().position(|other| *other == kind)
    }

    /// All results as JSON.
    pub(crate) fn json(&self) -> Value {
        let named = self.kinds.iter().zip(&self.results);
        named.map(|(kind, result)| (kind.name().to_owned(), result.json())).collect()
    }

    /// What makes the measurement invalid: elections and failed requests.
    pub(crate) fn problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        for (kind, result) in self.kinds.iter().zip(&self.results) {
            problems.extend(result.elections.iter().cloned());
            for load in result.loads.iter().filter(|load| load.measured.failed > 0) {
                let errors = load.measured.failed;
                problems.push(format!("{}: {errors} errors under {:?}", kind.name(), load.load));
            }
        }
        problems
    }
}
