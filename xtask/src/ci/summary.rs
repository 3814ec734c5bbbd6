//! The results of all steps.

use std::{collections::BTreeMap, fmt, time::Duration};

use super::steps::ADVISORIES;

/// How a step has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Passed,
    /// The step has passed in an earlier run on the same sources.
    PassedEarlier,
    /// The step has failed. Holds its failed tests, if any, each with the first lines of its panic.
    Failed(BTreeMap<String, Vec<String>>),
    /// A requirement is missing.
    NotRun,
    /// One of the first steps has failed, so this one did not begin.
    Skipped,
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Passed => "ok",
            Self::PassedEarlier => "ok in an earlier run",
            Self::Failed(_) => "FAILED",
            Self::NotRun => "NOT RUN",
            Self::Skipped => "skipped",
        })
    }
}

/// A step that has ended. Its times count from the beginning of the run.
#[derive(Clone, Debug)]
pub(super) struct Report {
    pub(super) name: &'static str,
    pub(super) outcome: Outcome,
    pub(super) began: Duration,
    pub(super) ended: Duration,
    /// The CPU time of its processes. Unlike the time that it took, this hardly depends on the other steps.
    pub(super) cpu: Duration,
}

impl Report {
    /// The report of a step that did not begin.
    pub(super) const fn without_run(name: &'static str, outcome: Outcome, now: Duration) -> Self {
        Self { name, outcome, began: now, ended: now, cpu: Duration::ZERO }
    }
}

/// A line for each step, with times in minutes and seconds.
pub(super) fn table(reports: &[Report]) -> String {
    let time = |time: Duration| format!("{}:{:02}", time.as_secs() / 60, time.as_secs() % 60);
    let mut text = String::from("\nstep          began  ended   took    CPU  result\n");
    for Report { name, outcome, began, ended, cpu } in reports {
        let [began, ended, took, cpu] =
            [*began, *ended, ended.saturating_sub(*began), *cpu].map(time);
        text.push_str(&format!("{name:<12} {began:>6} {ended:>6} {took:>6} {cpu:>6}  {outcome}\n"));
    }
    text
}

/// A run passes if all steps have run and passed. Only the advisories may be left out, on a machine without the
/// internet. On GitHub they must run, because a release follows.
///
/// # Errors
/// Each failure, with the command that reruns it alone.
pub(super) fn verdict(reports: &[Report], is_on_github: bool) -> Result<(), String> {
    let counts = |report: &&Report| {
        is_on_github || report.name != ADVISORIES || report.outcome != Outcome::NotRun
    };
    let failures: Vec<String> = reports.iter().filter(counts).flat_map(failures).collect();
    if failures.is_empty() { Ok(()) } else { Err(format!("\n{}", failures.join("\n"))) }
}

fn failures(Report { name, outcome, .. }: &Report) -> Vec<String> {
    let step = format!("cargo xtask ci --only {name}");
    let repeat_test = |(test, panic): (&String, &Vec<String>)| {
        // A doctest has spaces in its name and cannot be selected by it, so all doctests are repeated.
        let is_example = test.contains(' ');
        let command = if is_example { "cargo test --doc".into() } else { format!("{step} {test}") };
        // The panic is repeated here, because CI may keep only the end of a long output.
        let panic: String = panic.iter().flat_map(|line| ["\n  > ", line]).collect();
        format!("The test {test} has failed. Repeat it with:\n    {command}{panic}")
    };
    match outcome {
        Outcome::Passed | Outcome::PassedEarlier | Outcome::Skipped => Vec::new(),
        Outcome::NotRun => {
            vec![format!("The step {name} could not run. See why with:\n    {step}")]
        }
        Outcome::Failed(tests) if tests.is_empty() => {
            vec![format!("The step {name} has failed. Repeat it with:\n    {step}")]
        }
        Outcome::Failed(tests) => tests.iter().map(repeat_test).collect(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{Outcome, Report, table, verdict};

    fn report(name: &'static str, outcome: Outcome) -> Report {
        let [began, ended, cpu] = [5, 130, 61].map(Duration::from_secs);
        Report { name, outcome, began, ended, cpu }
    }

    fn failed(tests: &[&str]) -> Outcome {
        Outcome::Failed(
            tests.iter().map(|test| ((*test).to_owned(), vec!["no leader".to_owned()])).collect(),
        )
    }

    #[test]
    fn a_step_that_could_not_run_fails_the_run_unless_it_needs_the_internet() {
        let beside_format = |name, outcome| {
            verdict(&[report("format", Outcome::Passed), report(name, outcome)], false)
        };
        assert_eq!(beside_format("advisories", Outcome::NotRun), Ok(()));
        assert!(beside_format("advisories", failed(&[])).is_err());
        let error = beside_format("compose", Outcome::NotRun).expect_err("it fails");
        assert!(error.contains("The step compose could not run."), "{error}");
    }

    #[test]
    fn on_github_the_advisories_must_run() {
        let on_github = |outcome| verdict(&[report("advisories", outcome)], true);
        assert_eq!(on_github(Outcome::Passed), Ok(()));
        let error = on_github(Outcome::NotRun).expect_err("it fails");
        assert!(error.contains("The step advisories could not run."), "{error}");
    }

    #[test]
    fn a_failure_names_the_test_and_the_command_that_repeats_it() {
        let reports = [
            report("tidy", failed(&[])),
            report("real", failed(&["commands::up::starts"])),
            report("test", failed(&["client/src/lib.rs - (line 5)"])),
        ];
        let error = verdict(&reports, false).expect_err("it fails");
        let commands: Vec<&str> =
            error.lines().filter_map(|line| line.strip_prefix("    ")).collect();
        let expected = [
            "cargo xtask ci --only tidy",
            "cargo xtask ci --only real commands::up::starts",
            "cargo test --doc",
        ];
        assert_eq!(commands, expected);
        assert!(error.contains("commands::up::starts\n  > no leader\n"), "{error}");
    }

    #[test]
    fn the_table_has_a_line_for_each_step() {
        let text = table(&[report("docs", failed(&[]))]);
        assert!(text.ends_with("\ndocs           0:05   2:10   2:05   1:01  FAILED\n"), "{text}");
    }
}
