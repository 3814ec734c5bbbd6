//! [`shrink`]: finds a smaller scenario that shows the same bug, with fewer nodes, clients, faults and events.
//!
//! The search is greedy: it tries each [`Step`] on the smallest scenario so far, and repeats this until no step helps.
//! Each change of a scenario also changes its random events. So a step often fails although the bug does not need what
//! it removes. Later rounds therefore try each step with several seeds for the random events.

mod decision;
mod step;

use std::{
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use engine::Counters;

use crate::{FoundBug, RunOutcome, Scenario};
use decision::Decision;
use step::Step;

/// A candidate that does not end is abandoned after a sixth of the whole time, but not before this. So more time also
/// helps on a machine that is too busy to finish any candidate this soon.
const RUN_TIMEOUT_MIN: Duration = Duration::from_secs(10);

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
    /// True if no step makes it smaller, false if the time was up first.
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
    /// Operations that clients began. Of a run that keeps no history, those that ended.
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

    /// How hard it is to understand the run. A cluster of half the size may take twice as long.
    const fn complexity(&self, complications: u64) -> u64 {
        self.events * (self.computers + self.clients + self.faults + complications)
    }
}

/// Shrinks `scenario`, whose run had this `outcome`, for at most `at_most`. `on_smaller` gets each smaller scenario.
///
/// # Panics
/// If the outcome has no bug.
pub fn shrink(
    scenario: &Scenario,
    outcome: &RunOutcome,
    at_most: Duration,
    mut on_smaller: impl FnMut(&Scenario, &RunOutcome),
) -> ShrinkResult {
    let wanted_bug = outcome.bug.clone().expect("the outcome has a bug");
    let mut shrinker = Shrinker {
        wanted_bug,
        smallest: (scenario.clone(), outcome.clone()),
        tries: 0,
        deadline: Instant::now() + at_most,
        run_timeout: RUN_TIMEOUT_MIN.max(at_most / 6),
        on_smaller: &mut on_smaller,
    };
    while shrinker.try_steps() || shrinker.try_steps_with_other_seeds() {}
    shrinker.undo_irrelevant_decisions();
    let is_minimal = !shrinker.is_time_up();
    let (scenario, outcome) = shrinker.smallest;
    ShrinkResult { scenario, outcome, tries: shrinker.tries, is_minimal }
}

struct Shrinker<'a> {
    wanted_bug: FoundBug,
    smallest: (Scenario, RunOutcome),
    tries: u64,
    deadline: Instant,
    run_timeout: Duration,
    on_smaller: &'a mut dyn FnMut(&Scenario, &RunOutcome),
}

impl Shrinker<'_> {
    fn is_time_up(&self) -> bool {
        Instant::now() >= self.deadline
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

    /// Tries each step, and no step, with other random events. Returns true if one made the scenario smaller.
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
            self.tries += 1;
            if let Some(outcome) = run_within(&simpler, self.run_timeout)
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
        (!self.is_time_up()).then(|| step.apply(scenario, outcome)).flatten()
    }

    /// Adopts the scenario if it shows the same bug and is not more complex than `complexity_max`.
    fn try_scenario(&mut self, scenario: Scenario, complexity_max: u64) -> bool {
        self.tries += 1;
        let Some(outcome) = run_within(&scenario, self.run_timeout) else {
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

/// Runs a scenario. If it takes longer than `at_most`, returns `None` and abandons the thread.
fn run_within(scenario: &Scenario, at_most: Duration) -> Option<RunOutcome> {
    let (sender, outcome) = mpsc::channel();
    let scenario = scenario.clone();
    // The receiver is gone if the run took too long.
    thread::spawn(move || drop(sender.send(Box::new(scenario.run(None)))));
    outcome.recv_timeout(at_most).ok().map(|outcome| *outcome)
}
