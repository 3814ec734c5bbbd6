//! Runs one seed, or a file of the regression corpus.

use std::{fs, io, path::Path};

use clusters::{Bug, FinishedRun, Scenario};
use command::exit::{CommandError, CommandResult, Exit};
use framework::text_encoding;

use super::{
    command, exit,
    failure::ReportedFailure,
    files::{self, ObservedRun},
    json,
    options::SimOptions,
    print_line, print_mutant, summary,
};

/// Runs one seed and prints the result.
pub(super) fn run_seed(options: &SimOptions) -> CommandResult {
    run(options, options.scenario.scenario()?)
}

/// Runs the scenario of a file from the regression corpus.
pub(super) fn run_bug(options: &SimOptions, path: &Path) -> CommandResult {
    let invalid = |reason: &dyn std::fmt::Display| {
        CommandError::usage(format!("{} is not a regression test: {reason}.", path.display()))
    };
    let bytes = fs::read(path).map_err(|error| invalid(&error))?;
    let text = text_encoding::decode_lines(bytes).map_err(|error| invalid(&error))?;
    let bug = Bug::parse(&text).map_err(|malformed| invalid(&malformed))?;
    if !options.json {
        print_line(format_args!(
            "{}\nfixed: {}",
            bug.description,
            if bug.is_fixed { "yes" } else { "no" }
        ));
        print_line(format_args!("run:    {}\n", command(&bug.scenario)));
    }
    let exercised = bug.scenario.run(None).all_counters();
    for need in bug.missing_counters(&exercised).map_err(|malformed| invalid(&malformed))? {
        eprintln!(
            "archipel: This run has no {need}, so it cannot reproduce the bug. The simulator has changed since \
             the file was written, so the seed now gives another run."
        );
    }
    run(options, bug.scenario)
}

fn run(options: &SimOptions, scenario: Scenario) -> CommandResult {
    let finished = if options.trace || options.page.is_some() {
        run_observed(options, &scenario)?
    } else {
        let outcome = scenario.run(None);
        FinishedRun { scenario, outcome }
    };
    let kind = finished.outcome.bug.as_ref().map(|found| found.kind);
    let hash = finished.outcome.hash;
    let exercised = finished.outcome.all_counters();
    if options.json {
        let reported = match kind {
            Some(_) => Some(ReportedFailure::create(options, finished.clone())?),
            None => None,
        };
        print_line(json::seed(&finished, reported.as_ref()));
    } else {
        if !options.trace || options.stats {
            summary::print(&finished.outcome.counters, options.stats.then_some(exercised));
        }
        print_mutant(&finished.scenario);
        print_line(format_args!("seed {}, event hash {hash:016x}", finished.scenario.seed));
        match kind {
            Some(_) => drop(ReportedFailure::create(options, finished)?),
            None => print_line("No failure was found."),
        }
    }
    Ok(kind.map_or(Exit::Success, exit))
}

/// Runs the scenario with the requested trace and page.
fn run_observed(options: &SimOptions, scenario: &Scenario) -> CommandResult<FinishedRun> {
    let mut run = ObservedRun::new(options.page.is_some());
    if options.trace {
        run.observers.push(files::trace_writer(io::stdout()));
    }
    let finished = run.run(scenario);
    if let Some(path) = &options.page {
        run.page_moment_ns =
            options.page_at.map(|at| u64::try_from(at.as_nanos()).unwrap_or(u64::MAX));
        run.write_page(path, &finished)?;
        if !options.json {
            eprintln!("The page was written to {}.", path.display());
        }
    }
    Ok(finished)
}
