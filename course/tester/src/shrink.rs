//! Shrinking: looks for a smaller run with the same failure, by leaving out requests and faults.
//!
//! Every attempt starts the programs again, so there is time for only a few dozen. The guesses that remove most come
//! first: only the requests that the failure cites, and no faults. Delta debugging (Zeller and Hildebrandt 2002)
//! follows.

use std::collections::BTreeSet;

use crate::{
    SECOND_NS,
    options::{Options, Selection},
    report::{Failure, Report},
};

/// Failures that a smaller run would not explain better, or that fewer requests would cause by themselves.
const UNSHRINKABLE: [&str; 7] =
    ["availability", "never-succeeded", "hang", "flood", "memory", "fork", "no-init"];

/// The caller has no more time.
struct OutOfTime;

/// Returns the smallest run found that fails by the same rule as `failed`. `run` runs the same seed with other options,
/// and returns `None` when the time for shrinking is over.
pub fn shrink(failed: Report, run: impl FnMut(&Options) -> Option<Report>) -> Report {
    let mut shrinker = Shrinker { best: failed, run };
    if shrinker.best.failure.as_ref().is_some_and(|failure| !UNSHRINKABLE.contains(&failure.rule()))
    {
        // Whether it ends by itself or not, the best run so far is the result.
        let _ = shrinker.shrink();
    }
    shrinker.best
}

struct Shrinker<F> {
    best: Report,
    run: F,
}

impl<F: FnMut(&Options) -> Option<Report>> Shrinker<F> {
    fn shrink(&mut self) -> Result<(), OutOfTime> {
        let cited = self.cited_requests();
        if cited.len() < self.requests().len() {
            self.try_requests(&cited)?;
        }
        self.shorten()?;
        self.remove_chunks(|shrinker| shrinker.best.fault_numbers.clone(), Self::try_faults)?;
        self.remove_chunks(Self::requests, Self::try_requests)?;
        self.shorten()
    }

    fn requests(&self) -> Vec<u64> {
        let numbers: BTreeSet<u64> =
            self.best.requests.iter().filter_map(|origin| origin.number).collect();
        numbers.into_iter().collect()
    }

    /// The requests that the violation cites, or the last one before a misbehaviour.
    fn cited_requests(&self) -> Vec<u64> {
        let Some(Failure::Violation(violation)) = &self.best.failure else {
            return self.requests().pop().into_iter().collect();
        };
        let numbers =
            violation.evidence.iter().filter_map(|(index, _)| self.best.requests[*index].number);
        numbers.collect::<BTreeSet<u64>>().into_iter().collect()
    }

    /// Ends the requests with the second in which the last cited one ends.
    fn shorten(&mut self) -> Result<(), OutOfTime> {
        let last = self.cited_requests().last().copied();
        let operations = self.best.history.iter().zip(&self.best.requests);
        let needed = operations.filter(|(_, origin)| {
            origin.number.is_some() && (last.is_none() || origin.number <= last)
        });
        let end_ns = needed
            .map(|(operation, _)| operation.end.ns - self.best.began_ns)
            .max()
            .unwrap_or_default();
        let time_limit_ns = (end_ns / SECOND_NS + 1) * SECOND_NS;
        if time_limit_ns < self.best.options.time_limit_ns {
            self.attempt(Options { time_limit_ns, ..self.best.options.clone() })?;
        }
        Ok(())
    }

    /// Tries to leave out all items, then each half, each quarter, and so on, the later ones first.
    fn remove_chunks(
        &mut self,
        items: impl Fn(&Self) -> Vec<u64>,
        try_only: impl Fn(&mut Self, &[u64]) -> Result<bool, OutOfTime>,
    ) -> Result<(), OutOfTime> {
        let mut size = items(self).len();
        while size > 0 {
            for chunk in items(self).rchunks(size) {
                let mut rest = items(self);
                let count = rest.len();
                rest.retain(|item| chunk.binary_search(item).is_err());
                if rest.len() < count {
                    try_only(self, &rest)?;
                }
            }
            size = if size == 1 { 0 } else { size.min(items(self).len()).div_ceil(2) };
        }
        Ok(())
    }

    fn try_requests(&mut self, numbers: &[u64]) -> Result<bool, OutOfTime> {
        self.attempt(Options { requests: Selection::of(numbers), ..self.best.options.clone() })
    }

    fn try_faults(&mut self, numbers: &[u64]) -> Result<bool, OutOfTime> {
        self.attempt(Options { faults: Selection::of(numbers), ..self.best.options.clone() })
    }

    fn attempt(&mut self, options: Options) -> Result<bool, OutOfTime> {
        let report = (self.run)(&options).ok_or(OutOfTime)?;
        let rule = |report: &Report| report.failure.as_ref().map(Failure::rule);
        let fails_alike = rule(&report) == rule(&self.best);
        if fails_alike {
            self.best = report;
        }
        Ok(fails_alike)
    }
}
