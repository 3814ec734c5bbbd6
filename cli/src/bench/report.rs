//! The results of the key/value benchmark, as a table and as JSON.

use std::thread;

use command::table::Table;
use hdrhistogram::Histogram;
use load::{Measurement, empty_histogram};
use serde_json::{Value, json};

use super::{kv::Operation, processor::ProcessorTimes};

/// The results of all steps.
#[derive(Debug)]
pub(super) struct Report {
    disk: Histogram<u32>,
    /// The median of each measurement of the disk.
    disk_medians: Vec<u64>,
    value_bytes: u32,
    keys: u32,
    pub(super) rows: Vec<StepRow>,
}

/// The results of one step.
#[derive(Debug)]
pub(super) struct StepRow {
    pub(super) operation: Operation,
    pub(super) clients: u32,
    pub(super) measured: Measurement,
    pub(super) processor_times: ProcessorTimes,
}

impl Report {
    pub(super) fn new(value_bytes: u32, keys: u32) -> Self {
        let disk = empty_histogram();
        Self { disk, disk_medians: Vec::new(), value_bytes, keys, rows: Vec::new() }
    }

    /// Adds a measurement of the disk.
    pub(super) fn add_disk(&mut self, times: &Histogram<u32>) {
        self.disk.add(times).expect("all measurements of the disk have the same bounds");
        self.disk_medians.push(times.value_at_quantile(0.5));
    }

    /// True if the disk has been measured.
    pub(super) fn has_disk(&self) -> bool {
        !self.disk.is_empty()
    }

    pub(super) fn add(
        &mut self,
        operation: Operation,
        clients: u32,
        measured: Measurement,
        processor_times: ProcessorTimes,
    ) {
        self.rows.push(StepRow { operation, clients, measured, processor_times });
    }

    pub(super) const fn steps(&self) -> usize {
        self.rows.len()
    }

    /// Prints the table.
    pub(super) fn print(&self) {
        println!(
            "{} processors, {} keys, values of {} bytes, times in microseconds",
            processors(),
            self.keys,
            self.value_bytes
        );
        println!(
            "fdatasync of this disk: p50 {}, p99 {}, p99.9 {}",
            self.disk.value_at_quantile(0.5),
            self.disk.value_at_quantile(0.99),
            self.disk.value_at_quantile(0.999)
        );
        println!();
        let mut table = Table::new(&[
            "operation",
            "clients",
            "per second",
            "p50",
            "p99",
            "p99.9",
            "max",
            "failed",
            "CPU per request",
        ]);
        for row in &self.rows {
            table.add_row(row.cells());
        }
        table.print();
        if let Some(ratio) = self.put_to_disk() {
            println!();
            println!(
                "With one client, a put takes {ratio:.1} times as long as an fdatasync of this disk (p50)."
            );
            if !is_steady(&self.disk_medians) {
                println!(
                    "However, the disk's latency varied (p50 before and after: {:?}): repeat the measurement while \
                     nothing else uses the disk.",
                    self.disk_medians
                );
            }
        }
    }

    /// The results as JSON.
    pub(super) fn json(&self) -> Value {
        json!({
            "processors": processors(),
            "keys": self.keys,
            "valueBytes": self.value_bytes,
            "fdatasync": quantiles(&self.disk),
            "fdatasyncMedians": self.disk_medians,
            "fdatasyncWasSteady": is_steady(&self.disk_medians),
            "putToFdatasync": self.put_to_disk(),
            "steps": self.rows.iter().map(StepRow::json).collect::<Vec<Value>>(),
        })
    }

    /// The latency of a put with one client, divided by that of the disk.
    fn put_to_disk(&self) -> Option<f64> {
        let row =
            self.rows.iter().find(|row| row.clients == 1 && row.operation == Operation::Put)?;
        let disk = self.disk.value_at_quantile(0.5).max(1);
        Some(row.measured.latencies.value_at_quantile(0.5) as f64 / disk as f64)
    }
}

impl StepRow {
    /// Processor time of each node per successful request, in microseconds. It includes the warm-up, so it may be up to
    /// a tenth too high.
    fn processor_us_per_request(&self) -> Vec<(&str, f64)> {
        let answered = self.measured.latencies.len().max(1) as f64;
        let each = |microseconds: u64| microseconds as f64 / answered * 10.0 / 11.0;
        self.processor_times
            .iter()
            .map(|(name, microseconds)| (name.as_str(), each(*microseconds)))
            .collect()
    }

    fn cells(&self) -> Vec<String> {
        let at = |quantile| self.measured.latencies.value_at_quantile(quantile).to_string();
        let processor: Vec<String> = self
            .processor_us_per_request()
            .iter()
            .map(|(name, microseconds)| format!("{name} {microseconds:.0}"))
            .collect();
        vec![
            self.operation.name().to_owned(),
            self.clients.to_string(),
            format!("{:.0}", self.measured.per_second()),
            at(0.5),
            at(0.99),
            at(0.999),
            self.measured.latencies.max().to_string(),
            self.measured.failed.to_string(),
            if processor.is_empty() { "not measured".to_owned() } else { processor.join(", ") },
        ]
    }

    fn json(&self) -> Value {
        let processor: Value = self
            .processor_us_per_request()
            .iter()
            .map(|(name, microseconds)| (*name, Value::from(*microseconds)))
            .collect();
        json!({
            "operation": self.operation.name(),
            "clients": self.clients,
            "perSecond": self.measured.per_second(),
            "microseconds": quantiles(&self.measured.latencies),
            "failed": self.measured.failed,
            "processorMicrosecondsPerRequest": processor,
        })
    }
}

/// True if the measurements differ by at most a factor of 2, so that results can be compared with them.
fn is_steady(medians: &[u64]) -> bool {
    let least = medians.iter().min();
    let most = medians.iter().max();
    least.zip(most).is_none_or(|(least, most)| *most <= 2 * (*least).max(1))
}

fn quantiles(times: &Histogram<u32>) -> Value {
    json!({
        "count": times.len(),
        "mean": times.mean(),
        "p50": times.value_at_quantile(0.5),
        "p99": times.value_at_quantile(0.99),
        "p999": times.value_at_quantile(0.999),
        "max": times.max(),
    })
}

fn processors() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}

#[cfg(test)]
mod tests {
    use super::is_steady;

    #[test]
    fn a_disk_whose_latency_doubles_within_a_step_is_not_steady() {
        assert!(is_steady(&[]) && is_steady(&[30]) && is_steady(&[30, 60]) && is_steady(&[0, 2]));
        assert!(!is_steady(&[30, 61]) && !is_steady(&[900, 40]));
    }
}
