//! The load generator of the benchmarks. It is a closed loop: each client sends its next request when the previous one
//! has its response. Clients are tasks or threads, and bring their own protocol:
//!
//! ```text
//!   while let Some(sent_at) = load.next_request() {
//!       let response = send().await;
//!       load.record(sent_at, response.is_ok());
//!   }
//! ```

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use hdrhistogram::Histogram;

/// Latencies are capped at this value, in microseconds.
const LATENCY_US_MAX: u64 = 60_000_000;

/// A histogram for latencies in microseconds.
#[must_use]
pub fn empty_histogram() -> Histogram<u32> {
    Histogram::new_with_bounds(1, LATENCY_US_MAX, 3).expect("the bounds are valid")
}

/// A load that is running. Each client has a clone.
#[derive(Clone, Debug)]
pub struct ClosedLoop {
    /// Requests before this time only warm up connections and caches.
    pub measure_from: Instant,
    duration: Duration,
    measured: Arc<Mutex<Measurement>>,
}

impl ClosedLoop {
    /// Begins a load that is measured for `duration` after its warm-up.
    #[must_use]
    pub fn start(warm_up: Duration, duration: Duration) -> Self {
        let measured = Arc::new(Mutex::new(Measurement::new(duration)));
        Self { measure_from: Instant::now() + warm_up, duration, measured }
    }

    /// The time at which a client's next request begins; `None` once the load has ended.
    #[must_use]
    pub fn next_request(&self) -> Option<Instant> {
        Some(Instant::now())
            .filter(|now| now.saturating_duration_since(self.measure_from) < self.duration)
    }

    /// Counts a request that has just ended.
    pub fn record(&self, sent_at: Instant, is_success: bool) {
        let latency_us = u64::try_from(sent_at.elapsed().as_micros()).unwrap_or(u64::MAX);
        let mut measured = self.measured();
        measured.all_requests += 1;
        match is_success {
            _ if sent_at < self.measure_from => {}
            true => measured.latencies.saturating_record(latency_us),
            false => measured.failed += 1,
        }
    }

    /// The result of all clients so far.
    #[must_use]
    pub fn measurement(&self) -> Measurement {
        self.measured().clone()
    }

    fn measured(&self) -> MutexGuard<'_, Measurement> {
        self.measured.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The result of a load.
#[derive(Clone, Debug)]
pub struct Measurement {
    /// The latency of each successful request, in microseconds.
    pub latencies: Histogram<u32>,
    /// Requests without a successful response.
    pub failed: u64,
    /// The requests including those of the warm-up, which use CPU time too.
    pub all_requests: u64,
    /// How long the load was measured.
    pub duration: Duration,
}

impl Measurement {
    /// A result without requests.
    #[must_use]
    pub fn new(duration: Duration) -> Self {
        Self { latencies: empty_histogram(), failed: 0, all_requests: 0, duration }
    }

    /// Successful requests per second.
    #[must_use]
    pub fn per_second(&self) -> f64 {
        self.latencies.len() as f64 / self.duration.as_secs_f64()
    }

    /// A quantile of the latency, in milliseconds.
    #[must_use]
    pub fn latency_ms(&self, quantile: f64) -> f64 {
        self.latencies.value_at_quantile(quantile) as f64 / 1000.0
    }

    /// Adds the result of another round.
    pub fn add(&mut self, other: &Self) {
        self.latencies += &other.latencies;
        self.failed += other.failed;
        self.all_requests += other.all_requests;
        self.duration += other.duration;
    }
}

#[cfg(test)]
mod tests {
    use super::{ClosedLoop, Duration};

    #[test]
    fn only_requests_between_the_warm_up_and_the_end_are_measured() {
        let load = ClosedLoop::start(Duration::from_secs(3600), Duration::from_secs(2));
        for sent_at in [load.next_request().unwrap(), load.measure_from] {
            load.record(sent_at, true);
            load.record(sent_at, false);
        }
        let measured = load.measurement();
        assert_eq!((measured.per_second(), measured.failed, measured.all_requests), (0.5, 1, 4));
        assert_eq!(ClosedLoop::start(Duration::ZERO, Duration::ZERO).next_request(), None);
    }
}
