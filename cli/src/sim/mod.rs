//! `archipel sim`: runs simulated clusters with injected faults, and reports the bugs that it finds.
//!
//! ```text
//!   options ─▶ search ─▶ summary    runs many seeds                               progress
//!           │      └▶ failure       shrinks the scenario and writes files         files, bugs
//!           ├▶ single_run           runs one seed, or one regression test
//!           ├▶ speed                measures the simulator
//!           └▶ mutants              lists the known bugs that a scenario can contain
//! ```

mod bugs;
mod failure;
mod files;
mod json;
mod mutants;
mod options;
mod progress;
mod scenario_options;
mod search;
mod single_run;
mod speed;
mod summary;

pub(crate) use mutants::print_mutants;
pub(crate) use options::SimOptions;
pub(crate) use scenario_options::ScenarioOptions;
#[cfg(unix)]
pub(crate) use speed::{SimBenchOptions, bench};

use command::{
    exit::{CommandError, CommandResult, Exit},
    invocation::adapt,
};

/// Runs the command.
pub(crate) fn run(options: &SimOptions) -> CommandResult {
    if options.scenario.lists_mutants() {
        print_mutants();
        return Ok(Exit::Success);
    }
    if options.bench {
        return speed::run(options);
    }
    match (&options.bug, options.scenario.has("seed")) {
        (Some(path), _) => single_run::run_bug(options, path),
        (None, true) => single_run::run_seed(options),
        (None, false) if options.page.is_some() || options.trace => {
            Err(CommandError::usage("--page and --trace need a single run: add --seed or --bug."))
        }
        (None, false) => search::run(options),
    }
}

/// The exit code for a kind of failure.
const fn exit(kind: clusters::BugKind) -> Exit {
    match kind {
        clusters::BugKind::Safety | clusters::BugKind::Assertion => Exit::SafetyViolation,
        clusters::BugKind::Liveness => Exit::LivenessViolation,
        clusters::BugKind::Simulator | clusters::BugKind::Endless => Exit::SimulatorError,
    }
}

/// The command that reproduces a scenario.
fn command(scenario: &clusters::Scenario) -> String {
    adapt(&format!("archipel sim {scenario}"))
}

/// Describes the known bug in the code of a scenario, if it has one.
fn print_mutant(scenario: &clusters::Scenario) {
    if let Some(mutant) = scenario.mutant {
        print_line(format_args!("The code has the bug {}: {}", mutant.name, mutant.description[0]));
    }
}

/// Prints a line. A closed pipe is ignored, as after `| head`, so that the exit code still tells the result.
fn print_line(line: impl std::fmt::Display) {
    let written = std::io::Write::write_fmt(&mut std::io::stdout(), format_args!("{line}\n"));
    if let Some(error) =
        written.err().filter(|error| error.kind() != std::io::ErrorKind::BrokenPipe)
    {
        eprintln!("archipel: The output could not be written: {error}.");
        std::process::exit(Exit::OutputError as i32);
    }
}
