//! [`shrink`]: finds a smaller scenario that shows the same bug, with fewer nodes, clients, faults and events.
//!
//! The search is greedy: it tries each [`Step`] on the smallest scenario so far, and repeats this until no step helps.
//! Each change of a scenario also changes its random events. So a step often fails although the bug does not need what
//! it removes. Later rounds therefore try each step with several seeds for the random events.
//!
//! The effort is counted in simulated events, so a scenario shrinks to the same result on every machine.

mod decision;
mod step;

use std::{
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::Duration,
};

use engine::Counters;

use crate::{FoundBug, RunOutcome, Scenario, search::RUN_TIMEOUT, stopwatch::Stopwatch};
use decision::Decision;
use step::Step;

/// The number of events that count as one millisecond of effort. This is roughly the speed of an optimized build.
const EVENTS_PER_MS: u128 = 100;

/// How many seeds for the random events are tried with each step.
const SEEDS_PER_STEP: u64 = 12;

/// The result of shrinking.
#[derive(Clone, Debug)]
pub struct ShrinkResult {
    /// The smallest scenario.
    pub scenario: Scenario,
    /// Its outcome.
    pub outcome: RunOutcome,
    /// The number of scenarios that were run.
    pub tries: u64,
    /// True if no step makes the scenario smaller; false if the search ended before it had tried all steps.
    pub is_minimal: bool,
}

/// The size of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunSize {
    /// Computers, including spares.
    pub computers: u64,
    /// Clients.
    pub clients: u64,
    /// Faults that were injected.
    pub faults: u64,
    /// The number of operations that clients began. For a run that keeps no history, the number of operations that
    /// finished.
    pub operations: u64,
    /// Events.
    pub events: u64,
    /// The virtual time at the end, in milliseconds.
    pub virtual_ms: u64,
}

impl RunSize {
    /// The size of the run of `scenario` with this `outcome`.
    #[must_use]
    pub fn of(scenario: &Scenario, outcome: &RunOutcome) -> Self {
        let settings = scenario.settings();
        let Counters { reads, writes, refused, unknown, .. } = outcome.counters;
        let operations = match outcome.history.operations() {
            0 => reads + writes + refused + unknown,
            begun => begun,
        };
        Self {
            computers: settings.nodes + settings.spares,
            clients: settings.clients.count,
            faults: outcome.counters.faults,
            operations,
            events: outcome.counters.events,
            virtual_ms: outcome.counters.virtual_ms,
        }
    }

    /// How hard the run is to understand. A cluster of half the size is preferred even if its run takes up to twice as
    /// long.
    const fn complexity(&self, complications: u64) -> u64 {
        self.events * (self.computers + self.clients + self.faults + complications)
    }
}

/// Shrinks `scenario`, whose run had this `outcome`. The `effort` is converted to a number of events at a fixed rate.
/// `on_smaller` gets each smaller scenario.
///
/// # Panics
/// If the outcome has no bug.
pub fn shrink(
    scenario: &Scenario,
    outcome: &RunOutcome,
    effort: Duration,
    mut on_smaller: impl FnMut(&Scenario, &RunOutcome),
) -> ShrinkResult {
    let wanted_bug = outcome.bug.clone().expect("the outcome has a bug");
    let mut shrinker = Shrinker {
        wanted_bug,
        smallest: (scenario.clone(), outcome.clone()),
        tries: 0,
        events_left: effort.as_millis() * EVENTS_PER_MS,
        on_smaller: &mut on_smaller,
    };
    while shrinker.try_steps() || shrinker.try_steps_with_other_seeds() {}
    let is_minimal = shrinker.events_left > 0;
    shrinker.undo_irrelevant_decisions();
    let (scenario, outcome) = shrinker.smallest;
    ShrinkResult { scenario, outcome, tries: shrinker.tries, is_minimal }
}

struct Shrinker<'a> {
    wanted_bug: FoundBug,
    smallest: (Scenario, RunOutcome),
    tries: u64,
    events_left: u128,
    on_smaller: &'a mut dyn FnMut(&Scenario, &RunOutcome),
}

impl Shrinker<'_> {
    /// Runs a candidate, and counts its events. An endless one counts as [`RUN_TIMEOUT`], and has no outcome.
    fn run(&mut self, scenario: &Scenario) -> Option<RunOutcome> {
        self.tries += 1;
        let outcome = run_unless_endless(scenario);
        let events = match &outcome {
            Some(outcome) => outcome.counters.events.into(),
            None => RUN_TIMEOUT.as_millis() * EVENTS_PER_MS,
        };
        self.events_left = self.events_left.saturating_sub(events);
        outcome
    }

    /// Tries each step. Returns true if one made the scenario smaller.
    fn try_steps(&mut self) -> bool {
        let mut is_smaller = false;
        for step in Step::all(&self.smallest.1) {
            while let Some(scenario) = self.apply_step(&step) {
                if !self.try_scenario(scenario, self.complexity()) {
                    break;
                }
                is_smaller = true;
            }
        }
        is_smaller
    }

    /// Tries each step, and also the unchanged scenario, with different event seeds. Returns true if the scenario
    /// became smaller.
    fn try_steps_with_other_seeds(&mut self) -> bool {
        let mut is_smaller = false;
        for step in Step::all(&self.smallest.1).into_iter().chain([Step::None]) {
            for seed in 1..=SEEDS_PER_STEP {
                let Some(scenario_after_step) = self.apply_step(&step) else {
                    break;
                };
                let reseeded = Scenario { event_seed: Some(seed), ..scenario_after_step };
                is_smaller |= self.try_scenario(reseeded, self.complexity().saturating_sub(1));
            }
        }
        is_smaller
    }

    /// Undoes overrides that made a difference only for earlier scenarios. All events stay the same.
    fn undo_irrelevant_decisions(&mut self) {
        for decision in Decision::all(&self.smallest.0) {
            let Some(simpler) = decision.undone_in(&self.smallest.0) else {
                continue;
            };
            if let Some(outcome) = self.run(&simpler)
                && outcome.hash == self.smallest.1.hash
                && outcome.bug == self.smallest.1.bug
            {
                self.smallest = (simpler, outcome);
            }
        }
    }

    fn complexity(&self) -> u64 {
        let (scenario, outcome) = &self.smallest;
        RunSize::of(scenario, outcome).complexity(step::count_complications(scenario))
    }

    fn apply_step(&self, step: &Step) -> Option<Scenario> {
        let (scenario, outcome) = &self.smallest;
        (self.events_left > 0).then(|| step.apply(scenario, outcome)).flatten()
    }

    /// Adopts the scenario if it shows the same bug and is not more complex than `complexity_max`.
    fn try_scenario(&mut self, scenario: Scenario, complexity_max: u64) -> bool {
        let Some(outcome) = self.run(&scenario) else {
            return false;
        };
        let is_found =
            outcome.bug.as_ref().is_some_and(|found| found.is_same_bug(&self.wanted_bug));
        let complexity =
            RunSize::of(&scenario, &outcome).complexity(step::count_complications(&scenario));
        if !is_found || complexity > complexity_max {
            return false;
        }
        (self.on_smaller)(&scenario, &outcome);
        self.smallest = (scenario, outcome);
        true
    }
}

/// Runs a scenario. Counting events cannot end a loop within one event, so the thread is abandoned after the CPU time
/// at which a search calls a run endless.
fn run_unless_endless(scenario: &Scenario) -> Option<RunOutcome> {
    let (start_sender, start) = mpsc::channel();
    let (outcome_sender, outcome) = mpsc::channel();
    let scenario = scenario.clone();
    thread::spawn(move || {
        drop(start_sender.send(Stopwatch::start()));
        // The receiver is gone if the run took too long.
        drop(outcome_sender.send(Box::new(scenario.run(None))));
    });
    let stopwatch = start.recv().ok()?;
    loop {
        match outcome.recv_timeout(Duration::from_secs(1)) {
            Err(RecvTimeoutError::Timeout) if stopwatch.elapsed() <= RUN_TIMEOUT => {}
            result => return result.ok().map(|outcome| *outcome),
        }
    }
}
