//! Runs seeds with one build until the first bug, and prints the result, one fact a line. `cargo xtask zoo` builds this
//! program once for each mutant.
//!
//! ```text
//! runner OPTIONS FIRST COUNT JOBS SECONDS SHRINK_SECONDS
//! ```
//! It runs the seeds FIRST to FIRST + COUNT - 1 with OPTIONS on JOBS threads, and starts no run after SECONDS.
//! The scenario that finds the bug is shrunk for SHRINK_SECONDS.

use std::{
    fmt::Write,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use clusters::{BugKind, FinishedRun, Scenario, Search, shrink, trace::TraceWriter};

/// Counts lines without storing them.
struct LineCounter(Arc<AtomicU64>);

impl Write for LineCounter {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        self.0.fetch_add(text.matches('\n').count() as u64, Ordering::Relaxed);
        Ok(())
    }
}

/// The number of lines in the trace of a scenario.
fn trace_lines(scenario: &Scenario) -> u64 {
    let lines = Arc::new(AtomicU64::new(0));
    let _ = scenario.run(Some(Box::new(TraceWriter::new(Box::new(LineCounter(Arc::clone(&lines)))))));
    lines.load(Ordering::Relaxed)
}

/// The run with the lowest seed that found a bug, or the number of runs if none did.
fn first_finding(search: &Search) -> Result<FinishedRun, u64> {
    let mut lowest: Option<FinishedRun> = None;
    let totals = search.run(|finished, _| {
        if let Some(finished) = finished
            && finished.outcome.bug.is_some()
            && lowest
                .as_ref()
                .is_none_or(|lowest_run| finished.scenario.seed < lowest_run.scenario.seed)
        {
            lowest = Some(finished.clone());
        }
        true
    });
    lowest.ok_or(totals.seeds)
}

fn main() {
    let mut args = std::env::args().skip(1);
    let parse = |options| format!("--seed 0 {options}").parse::<Scenario>().ok();
    let common = args.next().and_then(parse).expect("OPTIONS are those of a scenario");
    let number = |text: String| text.parse::<u64>().expect("all but OPTIONS are numbers");
    let numbers: Vec<u64> = args.map(number).collect();
    let &[first, count, jobs, seconds, shrink_s] = numbers.as_slice() else {
        panic!("runner takes OPTIONS FIRST COUNT JOBS SECONDS SHRINK_SECONDS");
    };
    let jobs = usize::try_from(jobs).expect("few threads");
    let time_limit = Some(Duration::from_secs(seconds));
    let search = Search { common, time_limit, ..Search::of_seeds(first, count, jobs) };
    let finished = match first_finding(&search) {
        Ok(finished) => finished,
        Err(seeds) => {
            println!("seeds {seeds}");
            return;
        }
    };
    let FinishedRun { scenario, outcome } = &finished;
    let found = outcome.bug.as_ref().expect("the run has found a bug");
    println!("seed {}", scenario.seed);
    println!("seeds {}", scenario.seed - first + 1);
    println!("kind {}", found.kind);
    println!("what {}", found.summary());
    if shrink_s > 0 && found.kind != BugKind::Endless {
        let smallest = shrink(scenario, outcome, Duration::from_secs(shrink_s), |_, _| {}).scenario;
        println!("lines {}", trace_lines(&smallest));
        println!("run {smallest}");
    }
}
