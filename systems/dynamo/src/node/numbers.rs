//! [`Numbers`]: the numbers of operations, rows and rounds, which a node never uses twice.
//!
//! ```text
//!   incarnation, 24 bits | count, 40 bits
//! ```
//! Each purpose has its own counter. So row numbers, which are stored, last for 2^39 changes by one process: 17 years
//! at 1,000 per second. Operation ids are used up faster, but operations end within seconds, so it is harmless if their
//! count carries into the incarnation bits.

use kernel::{Incarnation, Rng};

/// Generates increasing numbers. A later incarnation generates higher numbers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Numbers {
    last: u64,
}

impl Numbers {
    pub(super) const fn new(incarnation: Incarnation) -> Self {
        Self { last: incarnation.0 << 40 }
    }

    /// Starts at a random count. A folder that is restored from a copy reuses incarnation numbers, and a reused actor
    /// would replace the updates of the original actor.
    pub(super) fn from_random_count(incarnation: Incarnation, seed: u64) -> Self {
        Self { last: Self::new(incarnation).last + Rng::new(seed).fork().below(1 << 39) }
    }

    pub(super) const fn next(&mut self) -> u64 {
        self.skip(1);
        self.last
    }

    pub(super) const fn skip(&mut self, count: u64) {
        self.last += count;
    }
}

#[cfg(test)]
mod tests {
    use kernel::Incarnation;

    use super::Numbers;

    #[test]
    fn numbers_rise_beyond_32_bits_and_stay_below_those_of_the_next_incarnation() {
        let mut numbers = Numbers::new(Incarnation(3));
        numbers.skip(u64::from(u32::MAX) - 1);
        let given = [numbers.next(), numbers.next(), numbers.next()];
        assert!(given.is_sorted_by(|a, b| a < b));
        assert!(given[2] < Numbers::new(Incarnation(4)).next());
    }
}
