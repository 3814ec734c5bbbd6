//! [`Histogram`]: counts whole numbers by size, for Prometheus.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use framework::MetricsPage;

/// A histogram to which several threads add.
#[derive(Debug)]
pub(super) struct Histogram {
    /// The inclusive upper bounds of the buckets, ascending.
    bounds: &'static [u64],
    /// The count of each bucket, followed by the count of values above all bounds.
    counts: Vec<AtomicU64>,
    sum: AtomicU64,
}

impl Histogram {
    pub(super) fn new(bounds: &'static [u64]) -> Self {
        let counts = (0..=bounds.len()).map(|_| AtomicU64::new(0)).collect();
        Self { bounds, counts, sum: AtomicU64::new(0) }
    }

    pub(super) fn record(&self, number: u64) {
        self.counts[self.bounds.partition_point(|bound| *bound < number)].fetch_add(1, Relaxed);
        self.sum.fetch_add(number, Relaxed);
    }

    pub(super) fn write(&self, page: &mut MetricsPage, name: &str, help: &str) {
        page.describe(name, help, "histogram");
        let bounds = self.bounds.iter().map(u64::to_string).chain(["+Inf".to_owned()]);
        let mut total = 0;
        for (bound, count) in bounds.zip(&self.counts) {
            total += count.load(Relaxed);
            page.sample(&format!("{name}_bucket"), &[("le", &bound)], total);
        }
        page.sample(&format!("{name}_sum"), &[], self.sum.load(Relaxed));
        page.sample(&format!("{name}_count"), &[], total);
    }
}
