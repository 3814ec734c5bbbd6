//! [`Distribution`]: many measured numbers of one kind.

/// A set of samples of one measurement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Distribution {
    /// Sorted.
    numbers: Vec<u64>,
}

impl Distribution {
    /// The mean in hundredths, or 0 if there are no samples.
    #[must_use]
    pub fn mean_hundredths(&self) -> u64 {
        let sum: u64 = self.numbers.iter().sum();
        (sum * 100).checked_div(self.numbers.len() as u64).unwrap_or_default()
    }

    /// The smallest sample that is greater than or equal to at least `percent` percent of all samples, or 0 if there
    /// are no samples.
    #[must_use]
    pub fn percentile(&self, percent: usize) -> u64 {
        let index = (self.numbers.len() * percent).div_ceil(100).saturating_sub(1);
        self.numbers.get(index).copied().unwrap_or_default()
    }
}

impl FromIterator<u64> for Distribution {
    fn from_iter<I: IntoIterator<Item = u64>>(numbers: I) -> Self {
        let mut numbers: Vec<u64> = numbers.into_iter().collect();
        numbers.sort_unstable();
        Self { numbers }
    }
}

#[cfg(test)]
mod tests {
    use super::Distribution;

    #[test]
    fn percentiles_and_the_mean_are_exact() {
        let distribution: Distribution = (1..=100).rev().collect();
        assert_eq!((distribution.mean_hundredths(), distribution.percentile(50)), (5_050, 50));
        assert_eq!((distribution.percentile(99), distribution.percentile(100)), (99, 100));
        assert_eq!(
            Distribution::default().percentile(50) + Distribution::default().mean_hundredths(),
            0
        );
    }
}
