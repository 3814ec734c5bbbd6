//! Runs the steps side by side. Each is a process of its own, with the priority of its lane. Its output goes to a file
//! below `target/ci`, and is printed when it has ended.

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
    steps::{STEPS, Step, TEST},
    summary::{Outcome, Report},
};
use crate::once;

/// Runs all steps, and returns their reports in the order in which they ended.
///
/// # Errors
/// If the folder for their output cannot be created.
pub(super) fn run(root: &Path, tests: &[&str]) -> Result<Vec<Report>, String> {
    let folder = crate::target_folder(root).join("ci");
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let log = |step: &Step| folder.join(format!("{}.log", step.name));
    println!("The output of running steps is in {}.", folder.display());
    let start = Instant::now();
    let mut schedule = Schedule::default();
    let mut reports = Vec::new();
    let (sender, receiver) = mpsc::channel();
    thread::scope(|scope| {
        while reports.len() < STEPS.len() {
            while let Some(step) = schedule.begin_next() {
                println!("== {} begins after {} s", step.name, start.elapsed().as_secs());
                let (sender, log, folder) = (sender.clone(), log(step), &folder);
                scope.spawn(move || {
                    let began = start.elapsed();
                    let outcome = outcome(execute(root, step, tests, folder, &log));
                    let report = Report { name: step.name, outcome, began, ended: start.elapsed() };
                    sender.send((step, report)).expect("the schedule waits for every step");
                });
            }
            let (step, report) = receiver.recv().expect("the schedule has a sender");
            println!("\n== {}: {}", step.name, step.holds);
            print!("{}", String::from_utf8_lossy(&fs::read(log(step)).unwrap_or_default()));
            println!("== {}: {}", step.name, report.outcome);
            schedule.ended.push(step.name);
            reports.push(report);
        }
    });
    Ok(reports)
}

fn execute(
    root: &Path,
    step: &Step,
    tests: &[&str],
    folder: &Path,
    log: &Path,
) -> io::Result<ExitStatus> {
    let mut command = Command::new("nice");
    command.args(["-n", step.lane.niceness()]);
    if step.name == TEST {
        crate::without_package_variables(command.args(tests));
    } else {
        command.arg(env::current_exe()?).args(["ci", "--only", step.name]);
    }
    let log = File::create(log)?;
    command.env(once::RUN_FOLDER, folder).current_dir(root);
    command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).status()
}

fn outcome(status: io::Result<ExitStatus>) -> Outcome {
    match status {
        Ok(status) if status.success() => Outcome::Passed,
        Ok(status) if status.code() != Some(NOT_RUN) => Outcome::Failed,
        Ok(_) => Outcome::NotRun,
        Err(error) => {
            println!("A step did not start: {error}");
            Outcome::Failed
        }
    }
}

/// Which steps have begun and ended.
#[derive(Default)]
struct Schedule {
    begun: Vec<&'static str>,
    ended: Vec<&'static str>,
}

impl Schedule {
    /// The first step that waits for no other, and whose lane has room.
    fn begin_next(&mut self) -> Option<&'static Step> {
        let is_running =
            |step: &&Step| self.begun.contains(&step.name) && !self.ended.contains(&step.name);
        let can_begin = |step: &&Step| {
            let in_lane = STEPS.iter().filter(is_running).filter(|other| other.lane == step.lane);
            !self.begun.contains(&step.name)
                && step.after.iter().all(|name| self.ended.contains(name))
                && in_lane.count() < step.lane.width()
        };
        let step = STEPS.iter().find(can_begin)?;
        self.begun.push(step.name);
        Some(step)
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::VecDeque, iter};

    use super::{STEPS, Schedule, Step};

    #[test]
    fn every_step_runs_once_after_those_that_it_names_and_within_its_lane() {
        let mut schedule = Schedule::default();
        let mut running: VecDeque<&Step> = VecDeque::new();
        loop {
            running.extend(iter::from_fn(|| schedule.begin_next()));
            for step in &running {
                assert!(step.after.iter().all(|name| schedule.ended.contains(name)));
                let in_lane = running.iter().filter(|other| other.lane == step.lane).count();
                assert!(in_lane <= step.lane.width(), "{}", step.name);
            }
            let Some(step) = running.pop_front() else { break };
            schedule.ended.push(step.name);
        }
        let mut names: Vec<&str> = STEPS.iter().map(|step| step.name).collect();
        names.sort_unstable();
        schedule.ended.sort_unstable();
        assert_eq!(schedule.ended, names);
    }
}
