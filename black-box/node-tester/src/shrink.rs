//! Shrinking: looks for a smaller run with the same failure, by leaving out requests, faults and races.
//!
//! Every attempt starts the programs again, so there are only a few dozen. They are counted, and no clock is read:
//! one seed tells one story on every machine. The guesses that remove most come first: only what the failure cites,
//! and no faults. Delta debugging (Zeller and Hildebrandt 2002) follows.

use std::{collections::BTreeSet, fmt, str::FromStr};

use crate::{
    SECOND_NS,
    options::{Options, REQUESTS_PER_RACE, Selection},
    report::{Failure, Report},
    trace::Event,
};

/// The attempts in the check of a lab, where a learner waits for them after every failed run.
pub const ATTEMPTS: usize = 24;
/// A longer attempt counts once for each so many steps.
const STEPS_PER_ATTEMPT: usize = 1_500;
/// Starting a program takes about as long as so many steps.
const STEPS_PER_START: usize = 200;
/// What an attempt may need beyond twice the work of the failed run, which may have ended early.
const WORK_MARGIN: u64 = 20_000;
/// How many others a cited race is tried with, if it does not fail alone.
const COMPANIONS_MAX: usize = 6;

/// Failures that a smaller run would not explain better, or that fewer requests would cause by themselves.
const UNSHRINKABLE: [&str; 8] =
    ["compile", "availability", "never-succeeded", "hang", "flood", "memory", "fork", "no-init"];

/// What shrinking has left of a run. Its text has the time limit in seconds, the requests and the faults: `2/3,7-9/0`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    time_limit_ns: u64,
    requests: Selection,
    faults: Selection,
}

impl Part {
    /// The part that these options select.
    #[must_use]
    pub fn of(options: &Options) -> Self {
        let Options { time_limit_ns, requests, faults, .. } = options.clone();
        Self { time_limit_ns, requests, faults }
    }

    /// The options of this part of a run.
    #[must_use]
    pub fn apply(&self, whole: Options) -> Options {
        let Self { time_limit_ns, requests, faults } = self.clone();
        Options { time_limit_ns: time_limit_ns.min(whole.time_limit_ns), requests, faults, ..whole }
    }
}

impl fmt::Display for Part {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.time_limit_ns.div_ceil(SECOND_NS);
        write!(formatter, "{seconds}/{}/{}", self.requests, self.faults)
    }
}

impl FromStr for Part {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let [seconds, requests, faults] = text.split('/').collect::<Vec<_>>()[..] else {
                return None;
            };
            Some(Self {
                time_limit_ns: u64::from(seconds.parse::<u32>().ok()?) * SECOND_NS,
                requests: requests.parse().ok()?,
                faults: faults.parse().ok()?,
            })
        };
        parse().ok_or_else(|| "copy it from a failed check; it looks like 2/3,7-9/0".to_owned())
    }
}

/// The [`Run::work`](crate::run::Run::work) at which an attempt to shrink this run is given up. With fewer requests or
/// faults, a program may flood.
#[must_use]
pub const fn attempt_work_max(failed: &Report) -> u64 {
    2 * failed.work + WORK_MARGIN
}

/// No attempts are left, or the caller has given up.
struct Exhausted;

/// Returns the smallest run that [`ATTEMPTS`] find, and that fails by the same rule as `failed`. `run` runs the same
/// seed with other options, or returns `None` to give up.
pub fn shrink(failed: Report, run: impl FnMut(&Options) -> Option<Report>) -> Report {
    shrink_within(ATTEMPTS, failed, run)
}

/// Like [`shrink`], with this many attempts. A run whose requests are already chosen is returned as it is. The result
/// always names its requests, so its command repeats it without a new search.
pub fn shrink_within(
    attempts: usize,
    failed: Report,
    run: impl FnMut(&Options) -> Option<Report>,
) -> Report {
    let is_shrinkable = |failure: &Failure| !UNSHRINKABLE.contains(&failure.rule());
    if failed.options.requests != Selection::All
        || !failed.failure.as_ref().is_some_and(is_shrinkable)
    {
        return failed;
    }
    let steps_left = attempts * STEPS_PER_ATTEMPT;
    let mut shrinker = Shrinker { best: failed, run, steps_left, tried: Vec::new() };
    // Whether it ends by itself or not, the best run so far is the result.
    let _ = shrinker.shrink();
    if shrinker.best.options.requests == Selection::All {
        let all = shrinker.requests().last().map(|last| (0, *last));
        shrinker.best.options.requests = Selection::Only(all.into_iter().collect());
    }
    shrinker.best
}

struct Shrinker<F> {
    best: Report,
    run: F,
    steps_left: usize,
    tried: Vec<Part>,
}

impl<F: FnMut(&Options) -> Option<Report>> Shrinker<F> {
    fn shrink(&mut self) -> Result<(), Exhausted> {
        self.isolate_races()?;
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
        let cited = violation.evidence.iter().map(|(index, _)| index).chain(&violation.operations);
        let numbers = cited.filter_map(|index| self.best.requests[*index].number);
        numbers.collect::<BTreeSet<u64>>().into_iter().collect()
    }

    /// Tries the races of the cited requests alone. The programs then draw other random numbers, and the failure may
    /// depend on those. An earlier race changes them again.
    fn isolate_races(&mut self) -> Result<(), Exhausted> {
        let races = self.cited_requests().into_iter().map(|it| it / REQUESTS_PER_RACE);
        let mut cited: Vec<u64> = races.filter(|it| *it < self.best.options.races).collect();
        cited.dedup();
        let Some(&first) = cited.first() else { return Ok(()) };
        for companion in [None].into_iter().chain((0..first).map(Some).take(COMPANIONS_MAX)) {
            if self.try_faults(&[companion.as_slice(), &cited].concat())? {
                break;
            }
        }
        Ok(())
    }

    /// Ends the requests with the second in which the last cited one ends.
    fn shorten(&mut self) -> Result<(), Exhausted> {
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
            self.attempt(&Options { time_limit_ns, ..self.best.options.clone() })?;
        }
        Ok(())
    }

    /// Tries to leave out all items, then each half, each quarter, and so on, the later ones first.
    fn remove_chunks(
        &mut self,
        items: impl Fn(&Self) -> Vec<u64>,
        try_only: impl Fn(&mut Self, &[u64]) -> Result<bool, Exhausted>,
    ) -> Result<(), Exhausted> {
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

    fn try_requests(&mut self, numbers: &[u64]) -> Result<bool, Exhausted> {
        self.attempt(&Options { requests: Selection::of(numbers), ..self.best.options.clone() })
    }

    fn try_faults(&mut self, numbers: &[u64]) -> Result<bool, Exhausted> {
        self.attempt(&Options { faults: Selection::of(numbers), ..self.best.options.clone() })
    }

    fn attempt(&mut self, options: &Options) -> Result<bool, Exhausted> {
        let part = Part::of(options);
        if self.tried.contains(&part) {
            return Ok(false);
        }
        if self.steps_left == 0 {
            return Err(Exhausted);
        }
        self.tried.push(part);
        let report = (self.run)(options).ok_or(Exhausted)?;
        let steps = &report.trace.steps;
        let starts = steps.iter().filter(|step| matches!(step.event, Event::Start(_))).count();
        let cost =
            STEPS_PER_ATTEMPT.max(steps.len().max(report.work as usize) + starts * STEPS_PER_START);
        self.steps_left = self.steps_left.saturating_sub(cost);
        let rule = |report: &Report| report.failure.as_ref().map(Failure::rule);
        // One attempt with a program that hangs takes as long as all others together.
        if rule(&report) == Some("hang") {
            return Err(Exhausted);
        }
        let fails_alike = rule(&report) == rule(&self.best);
        if fails_alike {
            self.best = report;
        }
        Ok(fails_alike)
    }
}
