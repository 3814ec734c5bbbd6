//! [`History`]: the metrics of one node during the last quarter of an hour, with a sample for each second.

use std::collections::VecDeque;

use api::node::Metrics;

/// The number of samples that are kept.
const SAMPLES_MAX: usize = 15 * 60;

/// The metrics of one second. Metrics that the node does not report are `None`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sample {
    /// The second, since 1970. All nodes take their samples when a second begins, so they can be compared.
    pub(super) at_s: u64,
    /// The values in the order of [`Metrics::columns`].
    pub(super) values: [Option<u64>; Metrics::COLUMNS],
}

const _: () = assert!(size_of::<Sample>() * SAMPLES_MAX < 1 << 18, "a history needs little memory");

/// The samples of one node, the oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct History(VecDeque<Sample>);

impl History {
    pub(super) fn push(&mut self, sample: Sample) {
        // The clock may have been set back.
        while self.last_s() >= Some(sample.at_s) {
            self.0.pop_back();
        }
        if self.0.len() == SAMPLES_MAX {
            self.0.pop_front();
        }
        self.0.push_back(sample);
    }

    /// The second of the last sample.
    pub(super) fn last_s(&self) -> Option<u64> {
        self.0.back().map(|sample| sample.at_s)
    }

    /// The samples after this second: an array with the seconds, and one for each metric.
    pub(super) fn json(&self, after_s: u64) -> Metrics {
        let samples = || self.0.iter().filter(|sample| sample.at_s > after_s);
        let mut metrics =
            Metrics { at_s: samples().map(|sample| sample.at_s).collect(), ..Metrics::default() };
        for (index, column) in metrics.columns().into_iter().enumerate() {
            column.extend(samples().map(|sample| sample.values[index]));
        }
        metrics
    }

    /// Adds the samples of another node. It may run another version, which has fewer metrics or more.
    pub(super) fn extend(&mut self, mut metrics: Metrics) {
        let seconds = std::mem::take(&mut metrics.at_s);
        for (position, at_s) in seconds.into_iter().enumerate().take(SAMPLES_MAX) {
            let values = metrics.columns().map(|column| *column.get(position)?);
            self.push(Sample { at_s, values });
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{History, Metrics, SAMPLES_MAX, Sample};

    fn sample(at_s: u64) -> Sample {
        Sample { at_s, values: [Some(at_s * 2); Metrics::COLUMNS] }
    }

    #[test]
    fn a_history_keeps_the_last_quarter_of_an_hour() {
        let mut history = History::default();
        (1..=1000).for_each(|second| history.push(sample(second)));
        assert_eq!((history.0.len(), history.0[0].at_s), (SAMPLES_MAX, 101));
        // An hour is repeated when clocks are set back.
        history.push(sample(500));
        assert_eq!((history.0.len(), history.last_s()), (400, Some(500)));
    }

    #[test]
    fn a_copy_of_a_history_is_extended_with_the_samples_that_it_lacks() {
        let mut original = History::default();
        let mut copy = History::default();
        for second in 1..=5 {
            original.push(sample(second));
            copy.extend(original.json(copy.last_s().unwrap_or_default()));
        }
        assert_eq!(copy.0, original.0);
        copy.extend(api::read(&json!({ "atS": [9], "requests": [7], "new": [1] })));
        assert_eq!(copy.0[5].values[..2], [Some(7), None]);
        copy.extend(api::read(&json!(null)));
        assert_eq!(copy.0.len(), 6);
    }
}
