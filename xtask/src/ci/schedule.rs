//! Runs steps side by side. Each is a process of its own, with the priority of its lane. Its output goes to a file
//! below `target/ci`, and is printed when it has ended.
//!
//! If one of the first steps does not pass, no later step runs. After any other failure the run continues, so that it
//! reports everything at once.

use std::{
    env,
    fs::{self, File},
    io,
    path::Path,
    process::{Command, ExitStatus, Stdio},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use super::{
    NOT_RUN,
    passed_steps::PassedSteps,
    results::failed_tests,
    steps::{Lane, Step, TEST, TOOLS},
    summary::{Outcome, Report},
};
use crate::{cores, once};

/// Runs these steps, and returns their reports in the order in which they ended. `tests` is the command of the step
/// `test`. Steps that have passed according to `passed_steps` are not repeated.
///
/// # Errors
/// If the folder for their output cannot be created.
pub(super) fn run(
    root: &Path,
    steps: &[&'static Step],
    tests: &[&str],
    passed_steps: Option<&PassedSteps>,
) -> Result<Vec<Report>, String> {
    let folder = crate::target_folder(root).join("ci");
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let log = |step: &Step| folder.join(format!("{}.log", step.name));
    println!("The output of running steps is in {}.", folder.display());
    // The path is looked up now, because Linux reports it as deleted once Cargo has rebuilt this program.
    let xtask =
        &env::current_exe().map_err(|error| format!("xtask cannot find its own file: {error}"))?;
    let start = Instant::now();
    // The step `tools` always runs: a third-party program may have been removed since the step passed, even though the
    // sources are unchanged.
    let has_passed = |step: &&Step| {
        step.name != TOOLS && passed_steps.is_some_and(|steps| steps.has_passed(step.name))
    };
    let (passed, steps): (Vec<&Step>, Vec<&Step>) = steps.iter().copied().partition(has_passed);
    let mut reports = Vec::new();
    for step in passed {
        println!("== {}: {}", step.name, Outcome::PassedEarlier);
        reports.push(Report::without_run(step.name, Outcome::PassedEarlier, Duration::ZERO));
    }
    let mut schedule = Schedule::new(&steps);
    let steps = &steps;
    let (sender, receiver) = mpsc::channel();
    thread::scope(|scope| {
        loop {
            while let Some(step) = schedule.begin_next() {
                let began = start.elapsed();
                println!("== {} begins after {} s", step.name, began.as_secs());
                let sender = sender.clone();
                let log = log(step);
                let folder = &folder;
                scope.spawn(move || {
                    let command = command(xtask, step, steps, tests, &log.with_extension("times"));
                    let status = execute(command, root, folder, &log);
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
            if let Some(passed_steps) = passed_steps
                && outcome == Outcome::Passed
                && let Err(reason) = passed_steps.record(step.name)
            {
                println!("The next run will repeat {}: {reason}", step.name);
            }
            let times = fs::read_to_string(log(step).with_extension("times")).unwrap_or_default();
            let ended = start.elapsed();
            let cpu = cpu_time(&times);
            reports.push(Report { name: step.name, outcome, began, ended, cpu });
        }
    });
    let skipped = |step: &&Step| Report::without_run(step.name, Outcome::Skipped, start.elapsed());
    reports.extend(schedule.waiting.iter().map(skipped));
    Ok(reports)
}

/// The command that runs `step` as one of `steps`, and writes its CPU time to the file `times`.
fn command(xtask: &Path, step: &Step, steps: &[&Step], tests: &[&str], times: &Path) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", r#""$@"; status=$?; times > "$0"; exit $status"#]).arg(times);
    command.args(["nice", "-n", step.lane.niceness()]);
    let names: Vec<&str> = steps.iter().map(|step| step.name).collect();
    match step.name {
        TEST => {
            crate::without_package_variables(&mut command);
            command.args(tests)
        }
        TOOLS => command.arg(xtask).args(["ci", "--install", &names.join(",")]),
        name => command.arg(xtask).args(["ci", "--only", name]),
    };
    command
}

fn execute(mut command: Command, root: &Path, folder: &Path, log: &Path) -> io::Result<ExitStatus> {
    let log = File::create(log)?;
    command.env(once::RUN_FOLDER, folder).current_dir(root);
    // rustc allocates with jemalloc, and is faster with transparent huge pages.
    command.env("MALLOC_CONF", "thp:always,metadata_thp:always");
    command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).status()
}

/// Adds up the output of the shell's `times`, whose words look like `1m2.5s`.
fn cpu_time(times: &str) -> Duration {
    let parse = |word: &str| {
        let (minutes, seconds) = word.strip_suffix('s')?.split_once('m')?;
        let seconds = Duration::try_from_secs_f64(seconds.parse().ok()?).ok()?;
        Some(Duration::from_mins(minutes.parse().ok()?) + seconds)
    };
    times.split_whitespace().filter_map(parse).sum()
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
                && in_lane < cores::steps_per_lane()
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
    use super::{Schedule, Step, cores, cpu_time};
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
                assert!(in_lane.count() <= cores::steps_per_lane(), "{}", step.name);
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
    fn every_step_runs_once_in_its_lane_after_its_prerequisites() {
        for steps in [Level::Quick.steps(), Level::Full.steps()] {
            let names = sorted(steps.iter().map(|step| step.name).collect());
            assert_eq!(sorted(run(&steps, "")), names);
            assert_eq!(sorted(run(&steps, "test")), names);
        }
    }

    #[test]
    fn cpu_time_includes_the_children_and_the_kernel() {
        assert_eq!(
            cpu_time("0m0.250000s 0m0.250000s\n2m3.000000s 0m1.500000s\n").as_millis(),
            125_000
        );
    }

    #[test]
    fn linters_run_first_and_a_lint_failure_ends_the_run() {
        let first = ["format", "lints", "tidy", "tools"];
        for steps in [Level::Quick.steps(), Level::Full.steps()] {
            assert_eq!(sorted(run(&steps, "")[..first.len()].to_vec()), first);
            assert_eq!(sorted(run(&steps, "format")), first);
        }
    }
}
