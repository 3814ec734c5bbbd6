//! [`Latencies`]: a histogram of how long requests take. Its buckets are narrow enough for the quantiles of one second.

use std::{
    array,
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

/// Each doubling of the duration is divided into this many buckets, so a quantile is at most a quarter too high.
const PER_DOUBLING: u32 = 4;
/// The number of buckets, for durations from 1 microsecond to 4 minutes. The last one also counts longer ones.
const BUCKETS: usize = 28 * PER_DOUBLING as usize;

/// A histogram of durations. Any thread can add to it.
#[derive(Debug)]
pub(crate) struct Latencies([AtomicU64; BUCKETS]);

/// The number of durations in each bucket at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LatencyCounts(Vec<u64>);

impl Default for Latencies {
    fn default() -> Self {
        Self(array::from_fn(|_| AtomicU64::new(0)))
    }
}

impl Latencies {
    /// Adds a duration.
    pub(crate) fn add(&self, took: Duration) {
        self.0[bucket(took)].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn counts(&self) -> LatencyCounts {
        LatencyCounts(self.0.iter().map(|count| count.load(Ordering::Relaxed)).collect())
    }
}

impl LatencyCounts {
    /// The durations that were added after `earlier`.
    #[must_use]
    pub fn since(&self, earlier: &Self) -> Self {
        let earlier = earlier.0.iter().copied().chain(std::iter::repeat(0));
        Self(self.0.iter().zip(earlier).map(|(count, earlier)| count - earlier).collect())
    }

    /// The duration in microseconds that `percent` percent of the requests did not exceed; `None` without requests.
    #[must_use]
    pub fn percentile_us(&self, percent: u64) -> Option<u64> {
        let rank = (self.0.iter().sum::<u64>() * percent).div_ceil(100).max(1);
        let mut count = 0;
        let reaches = |bucket_count: &u64| {
            count += bucket_count;
            count >= rank
        };
        self.0.iter().position(reaches).map(bound_us)
    }
}

/// The bucket of a duration: its highest bit and the two bits below it.
fn bucket(took: Duration) -> usize {
    let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX).max(1);
    let doublings = us.ilog2();
    let part = (us << 2 >> doublings) & 3;
    let bucket = u64::from(doublings * PER_DOUBLING) + part;
    usize::try_from(bucket).map_or(BUCKETS - 1, |bucket| bucket.min(BUCKETS - 1))
}

/// The longest duration of a bucket, in microseconds.
fn bound_us(bucket: usize) -> u64 {
    let doublings = bucket / PER_DOUBLING as usize;
    let part = bucket % PER_DOUBLING as usize;
    ((5 + part as u64) << doublings).div_ceil(4) - 1
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{BUCKETS, Latencies, bound_us, bucket};

    #[test]
    fn the_bound_of_a_bucket_is_the_longest_duration_in_it() {
        for us in (1..5000).chain([1 << 20, (1 << 20) + 1, 250_000_000]) {
            let bucket = bucket(Duration::from_micros(us));
            assert!(us <= bound_us(bucket) && bound_us(bucket) <= us + us / 4, "{us}");
        }
        assert_eq!(bucket(Duration::MAX), BUCKETS - 1);
    }

    #[test]
    fn percentiles_cover_only_the_requests_since_the_last_sample() {
        let latencies = Latencies::default();
        assert_eq!(latencies.counts().percentile_us(50), None);
        latencies.add(Duration::from_secs(9));
        let before = latencies.counts();
        for ms in 1..=100 {
            latencies.add(Duration::from_millis(ms));
        }
        let recent = latencies.counts().since(&before);
        assert!((50_000..=62_500).contains(&recent.percentile_us(50).unwrap()));
        assert!((99_000..=123_750).contains(&recent.percentile_us(99).unwrap()));
    }
}
