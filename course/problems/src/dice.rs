//! [`Dice`]: the random choices of a problem. A seed gives the same choices on every machine.

use std::ops::RangeInclusive;

use kernel::Rng;

/// Draws small numbers, items and subsets.
#[derive(Debug)]
pub(crate) struct Dice(Rng);

impl Dice {
    pub(crate) const fn new(seed: u64) -> Self {
        Self(Rng::new(seed))
    }

    pub(crate) fn roll(&mut self, range: RangeInclusive<usize>) -> usize {
        let number = self.0.between(*range.start() as u64, *range.end() as u64);
        usize::try_from(number).expect("the number is in a range of usize")
    }

    /// True once in so many times.
    pub(crate) fn one_in(&mut self, times: u64) -> bool {
        self.0.ratio(1, times)
    }

    pub(crate) fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        *self.0.pick(items).expect("there is something to pick from")
    }

    pub(crate) fn shuffled<T>(&mut self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut items: Vec<T> = items.into_iter().collect();
        for last in (1..items.len()).rev() {
            items.swap(last, self.roll(0..=last));
        }
        items
    }

    /// So many of the items, in ascending order.
    pub(crate) fn subset(
        &mut self,
        items: impl IntoIterator<Item = usize>,
        count: usize,
    ) -> Vec<usize> {
        let mut chosen = self.shuffled(items);
        chosen.truncate(count);
        chosen.sort_unstable();
        chosen
    }

    /// Rejection sampling: repeats `attempt` until it gives a result.
    pub(crate) fn until<T>(&mut self, mut attempt: impl FnMut(&mut Self) -> Option<T>) -> T {
        loop {
            if let Some(result) = attempt(self) {
                return result;
            }
        }
    }
}
