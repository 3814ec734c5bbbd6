//! [`Search`]: runs many scenarios on several threads, until it has found enough or has run them all.
//!
//! ```text
//!   worker ─┐
//!   worker ─┼─ results ─▶ search ─▶ on_progress: each finished run, and `None` at regular intervals
//!   worker ─┘
//! ```
//! A run that does not end cannot be stopped. Its thread is abandoned.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicU64, Ordering},
        mpsc::{self, RecvTimeoutError, Sender},
    },
    thread,
    time::{Duration, Instant},
};

use engine::{Counters, Tally};

use crate::{BugKind, FoundBug, RunOutcome, Scenario, stopwatch::Stopwatch};

/// A run that takes more CPU time than this is considered endless.
pub const RUN_TIMEOUT: Duration = Duration::from_secs(120);

/// How often `on_progress` is called while no run ends.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// Which scenarios to run, and how.
#[derive(Clone, Debug)]
pub struct Search {
    /// The first seed.
    pub first_seed: u64,
    /// The number of seeds.
    pub seed_count: u64,
    /// After this time no further run is started.
    pub time_limit: Option<Duration>,
    /// The number of threads, at least one.
    pub jobs: usize,
    /// The settings that all scenarios share. Its own seed is ignored.
    pub common: Scenario,
    /// Continues after a bug was found. Otherwise only lower seeds are still run, so that the first bug does not depend
    /// on the number of threads.
    pub continues_after_bug: bool,
}

/// A finished run.
#[derive(Clone, Debug)]
pub struct FinishedRun {
    /// The scenario.
    pub scenario: Scenario,
    /// Its outcome.
    pub outcome: RunOutcome,
}

/// The totals of all finished runs.
#[derive(Clone, Debug, Default)]
pub struct SearchTotals {
    /// The number of finished runs.
    pub seeds: u64,
    /// The event counters, summed over all runs.
    pub counters: Counters,
    /// Further counters by name, which only this system has.
    pub system_counters: BTreeMap<&'static str, u64>,
    /// The number of histories whose check reached a limit.
    pub undecided_histories: u64,
    /// The number of runs that found a bug.
    pub findings: u64,
    /// The elapsed time.
    pub elapsed: Duration,
}

impl Search {
    /// Runs the seeds `first` to `first + count - 1` on `jobs` threads until one finds a bug.
    #[must_use]
    pub fn of_seeds(first_seed: u64, seed_count: u64, jobs: usize) -> Self {
        Self {
            first_seed,
            seed_count,
            time_limit: None,
            jobs,
            common: Scenario::default(),
            continues_after_bug: false,
        }
    }

    /// Runs the search. `on_progress` gets each finished run, in the order in which they end, and `None` at regular
    /// intervals. The search ends when it returns false.
    ///
    /// # Panics
    /// If a thread cannot be started.
    pub fn run(
        &self,
        mut on_progress: impl FnMut(Option<&FinishedRun>, &SearchTotals) -> bool,
    ) -> SearchTotals {
        let started = Instant::now();
        let (sender, results) = mpsc::channel();
        let shared = Arc::new(Shared::new(self, started));
        for worker in 0..self.jobs.max(1) {
            let shared = Arc::clone(&shared);
            let sender = sender.clone();
            thread::spawn(move || shared.run_seeds(worker, &sender));
        }
        drop(sender);
        let mut totals = SearchTotals::default();
        loop {
            let received = results.recv_timeout(PROGRESS_INTERVAL);
            totals.elapsed = started.elapsed();
            let finished_run = match received {
                Ok(finished_run) => Some(finished_run),
                Err(RecvTimeoutError::Disconnected) => return totals,
                Err(RecvTimeoutError::Timeout) => shared.find_endless_run(),
            };
            if let Some(finished_run) = &finished_run {
                totals.add(&finished_run.outcome);
            }
            if !on_progress(finished_run.as_ref(), &totals) {
                shared.end.store(0, Ordering::Relaxed);
            }
            let bug = finished_run.and_then(|finished_run| finished_run.outcome.bug);
            if bug.is_some_and(|bug| bug.kind == BugKind::Endless) {
                return totals;
            }
        }
    }
}

impl SearchTotals {
    /// All counters by name.
    #[must_use]
    pub fn all_counters(&self) -> Tally {
        let tally = self.system_counters.iter().map(|(name, count)| (*name, *count));
        self.counters.each().into_iter().chain(tally).collect()
    }

    /// Adds the counters of a run.
    pub fn add(&mut self, outcome: &RunOutcome) {
        self.seeds += 1;
        self.counters.add(&outcome.counters);
        for (name, count) in &outcome.system_counters {
            *self.system_counters.entry(name).or_default() += count;
        }
        self.undecided_histories += u64::from(outcome.is_undecided);
        self.findings += u64::from(outcome.bug.is_some());
    }
}

/// The state that all threads share.
struct Shared {
    common: Scenario,
    next: AtomicU64,
    /// The first seed that is not run.
    end: AtomicU64,
    goes_on: bool,
    deadline: Option<Instant>,
    /// For each thread, its seed and the CPU time spent on it.
    runs_in_flight: Mutex<Vec<Option<(u64, Stopwatch)>>>,
}

impl Shared {
    fn new(search: &Search, started: Instant) -> Self {
        Self {
            common: search.common.clone(),
            next: AtomicU64::new(search.first_seed),
            end: AtomicU64::new(search.first_seed.saturating_add(search.seed_count)),
            goes_on: search.continues_after_bug,
            deadline: search.time_limit.map(|at_most| started + at_most),
            runs_in_flight: Mutex::new(vec![None; search.jobs.max(1)]),
        }
    }

    fn run_seeds(&self, worker: usize, results: &Sender<FinishedRun>) {
        while let Some(seed) = self.next_seed() {
            let scenario = self.common.with_seed(seed);
            self.runs_in_flight()[worker] = Some((seed, Stopwatch::start()));
            let outcome = scenario.run(None);
            self.runs_in_flight()[worker] = None;
            if outcome.bug.is_some() && !self.goes_on {
                self.end.fetch_min(seed, Ordering::Relaxed);
            }
            if results.send(FinishedRun { scenario, outcome }).is_err() {
                // The receiver is gone: the search has ended because another thread's run is endless.
                return;
            }
        }
    }

    fn next_seed(&self) -> Option<u64> {
        let is_time_up = self.deadline.is_some_and(|deadline| Instant::now() >= deadline);
        let seed = self.next.fetch_add(1, Ordering::Relaxed);
        (!is_time_up && seed < self.end.load(Ordering::Relaxed)).then_some(seed)
    }

    fn runs_in_flight(&self) -> MutexGuard<'_, Vec<Option<(u64, Stopwatch)>>> {
        self.runs_in_flight.lock().expect("no thread panics while it holds the lock")
    }

    /// Finds a run that has exceeded its time.
    fn find_endless_run(&self) -> Option<FinishedRun> {
        let runs = self.runs_in_flight();
        let mut running = runs.iter().flatten();
        let (seed, _) = running.find(|(_, stopwatch)| stopwatch.elapsed() > RUN_TIMEOUT)?;
        let description = format!("seed {seed} has not ended after {} s", RUN_TIMEOUT.as_secs());
        Some(FinishedRun {
            scenario: self.common.with_seed(*seed),
            outcome: RunOutcome::unfinished(FoundBug { kind: BugKind::Endless, description }),
        })
    }
}
