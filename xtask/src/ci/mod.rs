//! `cargo xtask ci`: everything that must pass before a change is merged. Every run has all steps, and each gets one
//! try. What gives other results each time belongs to `cargo xtask soak`.
//!
//! ```text
//!   steps      what is checked, and what must end before
//!   schedule   runs them side by side, so that the compiler uses the time in which tests wait
//!   summary    the table at the end, and the verdict
//!   workspace  the steps that are one call of Cargo
//! ```

mod schedule;
mod steps;
mod summary;
mod workspace;

use std::{path::Path, process};

use steps::{STEPS, Step};

/// The exit code of a step whose requirements are missing, as in Automake.
const NOT_RUN: i32 = 77;

/// Runs all steps, with `tests` as the command of the first one. Continues after a failure, so that one run reports
/// everything.
///
/// # Errors
/// The names of the steps that failed or could not run.
pub(crate) fn run_all(root: &Path, tests: &[&str]) -> Result<(), String> {
    let reports = schedule::run(root, tests)?;
    print!("{}", summary::table(&reports));
    summary::verdict(&reports)
}

/// Runs one step, after installing what it needs.
///
/// # Errors
/// Why it failed, or an unknown name.
pub(crate) fn run_one(root: &Path, name: &str) -> Result<(), String> {
    let step = find(name)?;
    if let Err(message) = (step.needs)(root) {
        eprintln!("{name} cannot run, because a requirement is missing:\n{message}");
        process::exit(NOT_RUN);
    }
    (step.run)(root)
}

/// Prints all steps.
pub(crate) fn list() {
    for step in STEPS {
        println!("{:<12} {}", step.name, step.holds);
    }
}

fn find(name: &str) -> Result<&'static Step, String> {
    STEPS.iter().find(|step| step.name == name).ok_or_else(|| {
        let names: Vec<&str> = STEPS.iter().map(|step| step.name).collect();
        format!("the step `{name}` does not exist; the steps are: {}", names.join(", "))
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::run_one;

    #[test]
    fn an_unknown_step_is_answered_with_those_there_are() {
        let error = run_one(Path::new("."), "formt").expect_err("there is no such step");
        assert!(error.contains("format, tidy"), "{error}");
    }
}
