//! Runs steps side by side. Each is a process of its own, with the priority of its lane. Its output goes to a file
//! below `target/ci`, and is printed when it has ended.
//!
//! If one of the first steps does not pass, the run ends with them. After any other failure it continues, so that one
//! run reports everything.

use std::{
    env,
    fs::{self, File},
    io,
    path::Path,
    process::{Command, ExitStatus, Stdio},
    sync::mpsc,
    thread,
    time::Instant,
};

use super::{
    NOT_RUN,
    failures::failed_tests,
    steps::{Lane, Step, TEST, TOOLS},
    summary::{Outcome, Report},
};
use crate::once;

/// Runs these steps, and returns their reports in the order in which they ended. `tests` is the command of the step
/// `test`.
///
/// # Errors
/// If the folder for their output cannot be created.
pub(super) fn run(
    root: &Path,
    steps: &[&'static Step],
    tests: &[&str],
) -> Result<Vec<Report>, String> {
    let folder = crate::target_folder(root).join("ci");
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let log = |step: &Step| folder.join(format!("{}.log", step.name));
    println!("The output of running steps is in {}.", folder.display());
    let start = Instant::now();
    let mut schedule = Schedule::new(steps);
    let mut reports = Vec::new();
    let (sender, receiver) = mpsc::channel();
    thread::scope(|scope| {
        loop {
            while let Some(step) = schedule.begin_next() {
                let began = start.elapsed();
                println!("== {} begins after {} s", step.name, began.as_secs());
                let (sender, log, folder) = (sender.clone(), log(step), &folder);
                scope.spawn(move || {
                    let status = command(step, steps, tests)
                        .and_then(|command| execute(command, root, folder, &log));
                    sender.send((step, began, status)).expect("the schedule waits for every step");
                });
            }
            if schedule.running.is_empty() {
                break;
            }
            let (step, began, status) = receiver.recv().expect("the schedule has a sender");
            let output = fs::read(log(step)).unwrap_or_default();
            let output = String::from_utf8_lossy(&output);
            let outcome = outcome(status, &output);
            println!("\n== {}: {}\n{output}== {}: {outcome}", step.name, step.holds, step.name);
            schedule.end(step, outcome == Outcome::Passed);
            reports.push(Report { name: step.name, outcome, began, ended: start.elapsed() });
        }
    });
    let now = start.elapsed();
    let skipped = |step: &&Step| Report {
        name: step.name,
        outcome: Outcome::Skipped,
        began: now,
        ended: now,
    };
    reports.extend(schedule.waiting.iter().map(skipped));
    Ok(reports)
}

/// The command that runs `step` as one of `steps`.
fn command(step: &Step, steps: &[&Step], tests: &[&str]) -> io::Result<Command> {
    let mut command = Command::new("nice");
    command.args(["-n", step.lane.niceness()]);
    let names: Vec<&str> = steps.iter().map(|step| step.name).collect();
    match step.name {
        TEST => {
            crate::without_package_variables(&mut command);
            command.args(tests)
        }
        TOOLS => command.arg(env::current_exe()?).args(["ci", "--install", &names.join(",")]),
        name => command.arg(env::current_exe()?).args(["ci", "--only", name]),
    };
    Ok(command)
}

fn execute(mut command: Command, root: &Path, folder: &Path, log: &Path) -> io::Result<ExitStatus> {
    let log = File::create(log)?;
    command.env(once::RUN_FOLDER, folder).current_dir(root);
    command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).status()
}

fn outcome(status: io::Result<ExitStatus>, output: &str) -> Outcome {
    match status {
        Ok(status) if status.success() => Outcome::Passed,
        Ok(status) if status.code() == Some(NOT_RUN) => Outcome::NotRun,
        Ok(_) => Outcome::Failed(failed_tests(output)),
        Err(error) => {
            println!("A step did not start: {error}");
            Outcome::Failed([].into())
        }
    }
}

/// The steps that have not ended.
struct Schedule {
    waiting: Vec<&'static Step>,
    running: Vec<&'static Step>,
    has_first_failed: bool,
}

impl Schedule {
    fn new(steps: &[&'static Step]) -> Self {
        Self { waiting: steps.to_vec(), running: Vec::new(), has_first_failed: false }
    }

    /// The first step that waits for no other, and whose lane has room.
    fn begin_next(&mut self) -> Option<&'static Step> {
        let unfinished = || self.waiting.iter().chain(&self.running);
        let have_first_passed =
            !self.has_first_failed && unfinished().all(|step| step.lane != Lane::First);
        let can_begin = |step: &&Step| {
            let in_lane = self.running.iter().filter(|other| other.lane == step.lane).count();
            (have_first_passed || step.lane == Lane::First || step.name == TOOLS)
                && unfinished().all(|other| !step.after.contains(&other.name))
                && in_lane < Lane::WIDTH
        };
        let step = self.waiting.remove(self.waiting.iter().position(can_begin)?);
        self.running.push(step);
        Some(step)
    }

    fn end(&mut self, step: &Step, has_passed: bool) {
        self.running.retain(|other| other.name != step.name);
        self.has_first_failed |= step.lane == Lane::First && !has_passed;
    }
}

#[cfg(test)]
mod tests {
    use super::{Lane, Schedule, Step};
    use crate::ci::steps::Level;

    /// Ends one running step after the other, and returns their names in that order.
    fn run(steps: &[&'static Step], failing: &str) -> Vec<&'static str> {
        let mut schedule = Schedule::new(steps);
        let mut ended = Vec::new();
        loop {
            while let Some(step) = schedule.begin_next() {
                let is_present = |name: &&&str| steps.iter().any(|other| other.name == **name);
                assert!(step.after.iter().filter(is_present).all(|name| ended.contains(name)));
                let in_lane = schedule.running.iter().filter(|other| other.lane == step.lane);
                assert!(in_lane.count() <= Lane::WIDTH, "{}", step.name);
            }
            let Some(&step) = schedule.running.first() else { return ended };
            schedule.end(step, step.name != failing);
            ended.push(step.name);
        }
    }

    fn sorted(mut names: Vec<&str>) -> Vec<&str> {
        names.sort_unstable();
        names
    }

    #[test]
    fn every_step_runs_once_after_those_that_it_names_and_within_its_lane() {
        for steps in [Level::Quick.steps(), Level::Full.steps()] {
            let names = sorted(steps.iter().map(|step| step.name).collect());
            assert_eq!(sorted(run(&steps, "")), names);
            assert_eq!(sorted(run(&steps, "test")), names);
        }
    }

    #[test]
    fn linters_come_first_and_a_finding_of_theirs_ends_the_run() {
        let first = ["format", "lints", "scripts", "tidy", "tools"];
        for steps in [Level::Quick.steps(), Level::Full.steps()] {
            assert_eq!(sorted(run(&steps, "")[..first.len()].to_vec()), first);
            assert_eq!(sorted(run(&steps, "format")), first);
        }
    }
}
