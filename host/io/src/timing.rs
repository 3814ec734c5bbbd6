//! [`Timing`]: a histogram of durations with cumulative buckets, as Prometheus expects it.

use std::{
    array,
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

/// Number of buckets. Each upper bound is twice the one before, from 0.1 milliseconds to 13 seconds.
const BOUNDS: usize = 18;

/// A histogram of durations. Any thread can add to it.
#[derive(Debug)]
pub struct Timing {
    /// Durations per bucket. The last element counts those beyond all bounds.
    counts: [AtomicU64; BOUNDS + 1],
    sum_us: AtomicU64,
}

/// The values of a histogram at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Times {
    /// For each bucket its upper bound in microseconds, and how many durations were at most that long.
    pub within_us: Vec<(u64, u64)>,
    /// Number of durations.
    pub count: u64,
    /// The sum of all durations in microseconds.
    pub sum_us: u64,
}

impl Default for Timing {
    fn default() -> Self {
        Self { counts: array::from_fn(|_| AtomicU64::new(0)), sum_us: AtomicU64::new(0) }
    }
}

impl Timing {
    /// Adds a duration.
    pub fn add(&self, took: Duration) {
        let took_us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let bucket = (0..BOUNDS).find(|bucket| took_us <= bound_us(*bucket)).unwrap_or(BOUNDS);
        self.counts[bucket].fetch_add(1, Ordering::Relaxed);
        self.sum_us.fetch_add(took_us, Ordering::Relaxed);
    }

    /// The current values.
    pub fn times(&self) -> Times {
        let mut count = 0;
        let mut within_us = Vec::with_capacity(BOUNDS);
        for (bucket, bucket_count) in self.counts.iter().enumerate() {
            count += bucket_count.load(Ordering::Relaxed);
            if bucket < BOUNDS {
                within_us.push((bound_us(bucket), count));
            }
        }
        Times { within_us, count, sum_us: self.sum_us.load(Ordering::Relaxed) }
    }
}

const fn bound_us(bucket: usize) -> u64 {
    100 << bucket
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::Timing;

    #[test]
    fn each_bucket_counts_all_shorter_times() {
        let timing = Timing::default();
        for took_us in [0, 100, 101, 5000, 60_000_000] {
            timing.add(Duration::from_micros(took_us));
        }
        let times = timing.times();
        assert_eq!((times.count, times.sum_us), (5, 60_005_201));
        assert_eq!(times.within_us[..2], [(100, 2), (200, 3)]);
        assert_eq!(times.within_us.last(), Some(&(13_107_200, 4)));
    }
}
