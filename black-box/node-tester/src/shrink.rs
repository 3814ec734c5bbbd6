//! Shrinking: looks for a smaller run with the same failure, by leaving out requests, faults and races.
//!
//! Every attempt restarts the programs, so only a few dozen attempts are made. The limit is a count rather than a time,
//! so a seed gives the same story on every machine. The boldest guesses come first: only the cited requests, and no
//! faults. Delta debugging (Zeller and Hildebrandt 2002) follows.

use std::{collections::BTreeSet, fmt, str::FromStr};

use crate::{
    SECOND_NS,
    options::{Options, REQUESTS_PER_RACE, Selection},
    report::{Failure, Report},
    trace::Event,
};

/// The number of shrinking attempts in a lab's check. It is small because the learner waits for the result.
pub const ATTEMPTS: usize = 24;
/// The minimum cost of an attempt, in steps. A longer attempt is charged its actual number of steps.
const STEPS_PER_ATTEMPT: usize = 1_500;
/// The cost of starting a program, expressed in steps.
const STEPS_PER_START: usize = 200;
/// The work that an attempt may do beyond twice the work of the failed run, which may have ended early.
const WORK_MARGIN: u64 = 20_000;
/// If the cited races do not fail alone, up to this many earlier races are added to them, one at a time.
const COMPANIONS_MAX: usize = 6;

/// Failures that are not shrunk, because a smaller run would explain them no better, or might fail in this way only
/// because it is smaller.
const UNSHRINKABLE: [&str; 8] =
    ["compile", "availability", "never-succeeded", "hang", "flood", "memory", "fork", "no-init"];

/// The part of a run that remains after shrinking. It is written as `SECONDS/REQUESTS/FAULTS`, such as `2/3,7-9/0`.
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

    /// Restricts the options of a whole run to this part.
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
        parse().ok_or_else(|| {
            "expected a value such as 2/3,7-9/0; copy it from the output of a failed check"
                .to_owned()
        })
    }
}

/// The [`Run::work`](crate::run::Run::work) at which an attempt to shrink this run is abandoned. The limit is needed
/// because a program may start to flood once requests or faults are removed.
#[must_use]
pub const fn attempt_work_max(failed: &Report) -> u64 {
    2 * failed.work + WORK_MARGIN
}

/// No attempts are left, or the caller has given up.
struct Exhausted;

/// Searches for a smaller run that breaks the same rule as `failed`, in at most [`ATTEMPTS`] attempts. `run` runs the
/// same seed with the given options, or returns `None` to give up.
pub fn shrink(failed: Report, run: impl FnMut(&Options) -> Option<Report>) -> Report {
    shrink_within(ATTEMPTS, failed, run)
}

/// Like [`shrink`], with a custom number of attempts. A run with an explicit selection of requests is returned
/// unchanged. A shrunk run always has such a selection, so replaying it does not start another search.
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
    // Running out of attempts is not a failure: the best run so far is the result either way.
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

    /// The requests that the violation cites. After a misbehaviour, only the last request.
    fn cited_requests(&self) -> Vec<u64> {
        let Some(Failure::Violation(violation)) = &self.best.failure else {
            return self.requests().pop().into_iter().collect();
        };
        let cited = violation.evidence.iter().map(|(index, _)| index).chain(&violation.operations);
        let numbers = cited.filter_map(|index| self.best.requests[*index].number);
        numbers.collect::<BTreeSet<u64>>().into_iter().collect()
    }

    /// Tries to keep only the races that contain cited requests. This changes the programs' random numbers, which may
    /// hide the failure, so further attempts add one earlier race to vary them again.
    fn isolate_races(&mut self) -> Result<(), Exhausted> {
        let races = self.cited_requests().into_iter().map(|request| request / REQUESTS_PER_RACE);
        let mut cited: Vec<u64> = races.filter(|race| *race < self.best.options.races).collect();
        cited.dedup();
        let Some(&first) = cited.first() else { return Ok(()) };

        for companion in [None].into_iter().chain((0..first).map(Some).take(COMPANIONS_MAX)) {
            if self.try_faults(&[companion.as_slice(), &cited].concat())? {
                break;
            }
        }
        Ok(())
    }

    /// Tries to lower the time limit to the first whole second after the last cited request has ended.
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

    /// Tries to remove all items, then each half, each quarter, and so on, starting from the end.
    fn remove_chunks(
        &mut self,
        items: impl Fn(&Self) -> Vec<u64>,
        try_only: impl Fn(&mut Self, &[u64]) -> Result<bool, Exhausted>,
    ) -> Result<(), Exhausted> {
        let mut size = items(self).len();
        while size > 0 {
            for chunk in items(self).rchunks(size) {
                // A successful attempt changes the items, so they are fetched again for each chunk.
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

    /// Runs with these options, and keeps the run if it breaks the same rule. Returns whether the run was kept.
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
        // Stop shrinking if the program hangs, because one such attempt takes as long as all others together.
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
