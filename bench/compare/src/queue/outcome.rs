//! The results, as a table and as JSON.

use std::time::Duration;

use load::Measurement;
use serde_json::{Value, json};

use super::{engine::EngineKind, plan::Plan};
use crate::{
    speed::{Sample, Speed},
    table::{Table, number},
};

/// The backlog that is compared with the large one.
const SMALL_BACKLOG: u64 = 1000;

/// The number of connections, and how many tasks are in the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Load {
    pub(crate) connections: usize,
    pub(crate) backlog: u64,
}

impl Load {
    /// The loads on a queue without other tasks.
    pub(crate) fn without_backlog() -> impl Iterator<Item = Self> {
        [1, 16, 64].into_iter().map(|connections| Self { connections, backlog: 0 })
    }

    /// The loads on a queue with a small and a large backlog.
    pub(crate) fn with_backlogs(large_backlog: u64) -> impl Iterator<Item = Self> {
        [SMALL_BACKLOG.min(large_backlog), large_backlog]
            .into_iter()
            .map(|backlog| Self { connections: 16, backlog })
    }

    fn name(self) -> String {
        match (self.connections, self.backlog) {
            (1, 0) => "1 connection".to_owned(),
            (connections, 0) => format!("{connections} connections"),
            (connections, backlog) => format!("{connections}, backlog {backlog}"),
        }
    }
}

/// The work that was done under a load.
#[derive(Clone, Debug)]
pub(crate) struct Work {
    /// Each task counts as one request.
    pub(crate) tasks: Measurement,
    /// How often the disk was flushed, by any process.
    pub(crate) flushes: u64,
    /// The CPU time of the queue's processes.
    pub(crate) cpu_time: Duration,
}

/// The result of one load on one queue, over all rounds.
#[derive(Clone, Debug)]
struct Measured {
    load: Load,
    work: Work,
}

impl Measured {
    fn rate(&self) -> f64 {
        self.work.tasks.per_second()
    }

    fn latency_ms(&self, quantile: f64) -> f64 {
        self.work.tasks.latency_ms(quantile)
    }

    fn flushes_per_task(&self) -> f64 {
        self.work.flushes as f64 / self.work.tasks.latencies.len().max(1) as f64
    }
}

/// The results of all queues.
#[derive(Clone, Debug)]
pub(crate) struct Outcome {
    kinds: Vec<EngineKind>,
    measured: Vec<Vec<Measured>>,
}

impl Outcome {
    pub(crate) fn new(plan: &Plan) -> Self {
        let measured = vec![Vec::new(); plan.contestants.len()];
        Self { kinds: plan.contestants.clone(), measured }
    }

    /// Adds the work of a queue under a load.
    pub(crate) fn add(&mut self, index: usize, load: Load, work: &Work) {
        let loads = &mut self.measured[index];
        match loads.iter_mut().find(|previous| previous.load == load) {
            Some(Measured { work: previous, .. }) => {
                previous.tasks.add(&work.tasks);
                previous.flushes += work.flushes;
                previous.cpu_time += work.cpu_time;
            }
            None => loads.push(Measured { load, work: work.clone() }),
        }
    }

    /// All loads of the first queue.
    pub(crate) fn samples(&self) -> Vec<Sample> {
        let speed = |measured: &Measured| Speed {
            per_second: measured.rate(),
            p50_ms: measured.latency_ms(0.5),
            p99_ms: measured.latency_ms(0.99),
            cpu_us: measured.work.cpu_time.as_secs_f64() * 1e6
                / measured.work.tasks.latencies.len().max(1) as f64,
        };
        let sample = |measured: &Measured| {
            Sample::new("put, take, complete", measured.load.connections, speed(measured))
        };
        self.measured[0].iter().map(sample).collect()
    }

    /// One row for each measure, one column for each queue.
    pub(crate) fn table(&self) -> Table {
        let names = self.kinds.iter().map(|kind| kind.name());
        let mut table = Table::new(["tasks put, taken and completed"].into_iter().chain(names));
        for (index, first) in self.measured.first().into_iter().flatten().enumerate() {
            let mut add = |name: &str, value: fn(&Measured) -> f64| {
                let values = self.measured.iter().map(|loads| number(value(&loads[index])));
                table.add([name.to_owned()].into_iter().chain(values));
            };
            add(&format!("{} /s", first.load.name()), Measured::rate);
            add("    p50, ms", |one| one.latency_ms(0.5));
            add("    p99, ms", |one| one.latency_ms(0.99));
            add("    flushes a task", Measured::flushes_per_task);
        }
        table
    }

    pub(crate) fn json(&self) -> Value {
        let measure = |measured: &Measured| {
            json!({
                "connections": measured.load.connections, "backlog": measured.load.backlog,
                "tasks_per_second": measured.rate(),
                "p50_ms": measured.latency_ms(0.5), "p99_ms": measured.latency_ms(0.99),
                "flushes_per_task": measured.flushes_per_task(),
            })
        };
        let engines = self.kinds.iter().zip(&self.measured).map(|(kind, loads)| {
            json!({
                "engine": kind.name(), "settings": kind.settings(),
                "loads": loads.iter().map(measure).collect::<Vec<_>>(),
            })
        });
        Value::Array(engines.collect())
    }
}
