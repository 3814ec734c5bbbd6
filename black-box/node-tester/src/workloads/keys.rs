//! [`KeyPool`]: the keys of `kafka` and of transactions. A few are in use at a time, and each is replaced after some
//! writes, so that lists stay short.
//!
//! As in Elle, each active key is chosen half as often as the previous key. The active keys depend only on the
//! request's number, so a request keeps its keys when shrinking removes other requests.

use std::collections::BTreeMap;

use kernel::Rng;

use crate::options::Options;

const KEY_COUNT: usize = 10;
const WRITES_PER_KEY: usize = 16;

/// Chooses keys, and counts their writes.
pub(super) struct KeyPool {
    key_count: u64,
    writes_max: u64,
    /// The mean number of writes in four requests.
    writes_in_four_requests: u64,
    writes: BTreeMap<u64, u64>,
}

impl KeyPool {
    /// A pool for requests of 1 to `steps_max` steps, half of which are writes.
    pub(super) fn new(options: &Options, steps_max: u64) -> Self {
        Self {
            key_count: options.key_count.unwrap_or(KEY_COUNT) as u64,
            writes_max: options.max_writes_per_key.unwrap_or(WRITES_PER_KEY) as u64,
            writes_in_four_requests: steps_max + 1,
            writes: BTreeMap::new(),
        }
    }

    /// A key that is in use at the request with this number.
    pub(super) fn choose(&self, number: u64, rng: &mut Rng) -> u64 {
        // The number of trailing zeros is geometrically distributed: each value is half as likely as the previous one.
        let place = u64::from(rng.next().trailing_zeros().min(20)).min(self.key_count - 1);
        let rarity = 1 << (place + 1).min(self.key_count - 1);

        // A key is replaced after the number of requests in which it is expected to get `writes_max` writes.
        let period = (self.writes_max * rarity * 4).div_ceil(self.writes_in_four_requests);
        number / period * self.key_count.min(21) + place
    }

    /// Counts a write. Returns false if the key has already reached its maximum number of writes.
    pub(super) fn try_write(&mut self, key: u64) -> bool {
        let writes = self.writes.entry(key).or_default();
        *writes += 1;
        *writes <= self.writes_max
    }
}
