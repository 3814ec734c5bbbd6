//! The results of all steps.

use std::{fmt, time::Duration};

use super::steps::ADVISORIES;

/// How a step has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Passed,
    Failed,
    /// A requirement is missing.
    NotRun,
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Passed => "ok",
            Self::Failed => "FAILED",
            Self::NotRun => "NOT RUN",
        })
    }
}

/// A step that has ended. Its times count from the beginning of the run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Report {
    pub(super) name: &'static str,
    pub(super) outcome: Outcome,
    pub(super) began: Duration,
    pub(super) ended: Duration,
}

/// A line for each step, with times in minutes and seconds.
pub(super) fn table(reports: &[Report]) -> String {
    let time = |time: Duration| format!("{}:{:02}", time.as_secs() / 60, time.as_secs() % 60);
    let mut text = String::from("\nstep          began  ended   took  result\n");
    for Report { name, outcome, began, ended } in reports {
        let [began, ended, took] = [*began, *ended, ended.saturating_sub(*began)].map(time);
        text.push_str(&format!("{name:<12} {began:>6} {ended:>6} {took:>6}  {outcome}\n"));
    }
    text
}

/// A run passes if all steps have run and passed. Only the advisories may be left out.
///
/// # Errors
/// The other steps.
pub(super) fn verdict(reports: &[Report]) -> Result<(), String> {
    let is_accepted = |report: &Report| match report.outcome {
        Outcome::Passed => true,
        Outcome::Failed => false,
        Outcome::NotRun => report.name == ADVISORIES,
    };
    let names = reports.iter().filter(|report| !is_accepted(report)).map(|report| report.name);
    match names.collect::<Vec<&str>>().as_slice() {
        [] => Ok(()),
        names => Err(format!(
            "These steps did not pass: {}. `cargo xtask ci --only STEP` runs one of them.",
            names.join(", ")
        )),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{Outcome, Report, table, verdict};

    fn report(name: &'static str, outcome: Outcome) -> Report {
        Report { name, outcome, began: Duration::from_secs(5), ended: Duration::from_secs(130) }
    }

    #[test]
    fn a_step_that_could_not_run_fails_the_run_unless_it_needs_the_internet() {
        let passed = report("format", Outcome::Passed);
        assert_eq!(verdict(&[passed, report("advisories", Outcome::NotRun)]), Ok(()));
        assert!(verdict(&[passed, report("advisories", Outcome::Failed)]).is_err());
        let error = verdict(&[passed, report("compose", Outcome::NotRun)]).expect_err("it fails");
        assert!(error.starts_with("These steps did not pass: compose."), "{error}");
    }

    #[test]
    fn the_table_has_a_line_for_each_step() {
        let text = table(&[report("docs", Outcome::Failed)]);
        assert!(text.ends_with("\ndocs           0:05   2:10   2:05  FAILED\n"), "{text}");
    }
}
