//! Runs many seeds, until the time is up, all seeds have run or enough bugs are found.

use std::{
    collections::BTreeMap,
    time::{SystemTime, UNIX_EPOCH},
};

use clusters::{BugKind, FinishedRun, Search, SearchTotals};
use command::exit::{CommandResult, Exit};

use super::{
    exit, failure::ReportedFailure, json, options::SimOptions, print_line, print_mutant,
    progress::SearchProgress, summary,
};

/// The default number of seeds.
const DEFAULT_SEEDS: u64 = 1_000;

/// Runs the seeds and prints the results.
pub(super) fn run(options: &SimOptions) -> CommandResult {
    let search = search_options(options)?;
    if options.fresh && !options.json {
        print_line(format_args!("first seed {}", search.first_seed));
    }
    let mut found = Failures::new(options);
    let mut hashes = Hashes { next: search.first_seed, waiting: BTreeMap::new() };
    let mut progress = SearchProgress::new(options.json || options.hashes);
    let totals = search.run(|finished, totals| {
        progress.show(&search, totals);
        if let Some(finished) = finished {
            if options.hashes {
                hashes.print(finished);
            }
            found.add(finished);
        }
        !found.is_enough()
    });
    progress.done();
    if !options.json && !options.hashes {
        print(options, &search, &totals);
    }
    let reported = found.report()?;
    if options.json {
        print_line(json::search(&search, &totals, &reported));
    }
    Ok(reported
        .iter()
        .map(|failure| failure.kind())
        .min_by_key(|kind| severity(*kind))
        .map_or(Exit::Success, exit))
}

/// Returns the parameters of the search.
fn search_options(options: &SimOptions) -> CommandResult<Search> {
    let time_limit = options.search_time();
    let default_count = if time_limit.is_some() { u64::MAX } else { DEFAULT_SEEDS };
    Ok(Search {
        first_seed: if options.fresh { fresh_seed() } else { options.first },
        seed_count: options.seeds.unwrap_or(default_count),
        time_limit,
        jobs: options.jobs(),
        common: options.scenario.scenario()?,
        continues_after_bug: options.max_failures > 1,
    })
}

/// Returns a new seed from the clock's milliseconds. The value is multiplied so that the seed ranges of two searches do
/// not overlap.
fn fresh_seed() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    // The modulo leaves room for the following seeds, whatever the clock shows.
    u64::try_from(since.as_millis() % (1 << 46)).unwrap_or_default() * 100_000
}

fn print(options: &SimOptions, search: &Search, totals: &SearchTotals) {
    summary::print(&totals.counters, options.stats.then(|| totals.all_counters()));
    let last = search.first_seed + totals.seeds.saturating_sub(1);
    print_line(format_args!(
        "{} seeds, {} to {last}, in {}.{} s on {} threads: {}.",
        summary::grouped(totals.seeds),
        search.first_seed,
        totals.elapsed.as_secs(),
        totals.elapsed.subsec_millis() / 100,
        search.jobs,
        summary::speed(totals)
    ));
    print_mutant(&search.common);
    if totals.undecided_histories > 0 {
        print_line(format_args!(
            "{} histories could not be checked within the limits.",
            totals.undecided_histories
        ));
    }
    if totals.findings == 0 {
        print_line("No failure was found.");
    }
}

/// Orders the kinds of failures for the exit code; 0 is the most severe.
const fn severity(kind: BugKind) -> u8 {
    match kind {
        BugKind::Safety | BugKind::Assertion => 0,
        BugKind::Liveness => 1,
        BugKind::Simulator | BugKind::Endless => 2,
    }
}

/// The distinct failures, each with the lowest seed that triggers it.
struct Failures<'a> {
    options: &'a SimOptions,
    found: Vec<FinishedRun>,
}

impl<'a> Failures<'a> {
    const fn new(options: &'a SimOptions) -> Self {
        Self { options, found: Vec::new() }
    }

    fn add(&mut self, finished: &FinishedRun) {
        let Some(found) = &finished.outcome.bug else {
            return;
        };
        let is_same = |earlier: &&mut FinishedRun| {
            earlier.outcome.bug.as_ref().is_some_and(|earlier| earlier.is_same_bug(found))
        };
        match self.found.iter_mut().find(is_same) {
            None => self.found.push(finished.clone()),
            Some(earlier) if finished.scenario.seed < earlier.scenario.seed => {
                *earlier = finished.clone();
            }
            Some(_) => {}
        }
    }

    /// True if as many failures were found as requested. Always false for a limit of one, because the search then stops
    /// by itself once all lower seeds have finished.
    const fn is_enough(&self) -> bool {
        let max_failures = self.options.max_failures;
        max_failures > 1 && self.found.len() as u64 >= max_failures
    }

    /// Shrinks and prints the failures, and writes their files.
    fn report(mut self) -> CommandResult<Vec<ReportedFailure>> {
        self.found.sort_by_key(|finished| finished.scenario.seed);
        if self.options.max_failures == 1 {
            self.found.truncate(1);
        }
        self.found
            .into_iter()
            .map(|finished| ReportedFailure::create(self.options, finished))
            .collect()
    }
}

/// Prints the event hashes in the order of the seeds.
struct Hashes {
    next: u64,
    waiting: BTreeMap<u64, u64>,
}

impl Hashes {
    fn print(&mut self, finished: &FinishedRun) {
        self.waiting.insert(finished.scenario.seed, finished.outcome.hash);
        while let Some(hash) = self.waiting.remove(&self.next) {
            print_line(format_args!("{} {hash:016x}", self.next));
            self.next += 1;
        }
    }
}
