//! [`Numbers`]: the numbers of operations, rows and rounds, which a node never uses twice.
//!
//! ```text
//!   incarnation, 24 bits | count, 40 bits
//! ```
//! Each purpose counts by itself, so the rows, whose numbers are stored, last for 2^40 changes that one process makes:
//! 35 years at 1,000 a second. Operations count faster, but end within seconds, so it does no harm if their count
//! carries into the incarnation.

use kernel::Incarnation;

/// Gives out rising numbers. Those of a later incarnation are higher.
#[derive(Clone, Copy, Debug)]
pub(super) struct Numbers {
    last: u64,
}

impl Numbers {
    pub(super) const fn new(incarnation: Incarnation) -> Self {
        Self { last: incarnation.0 << 40 }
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
