//! Runs seeds in parallel until one fails. The failing seed is run again, to see whether it is reproducible, and is
//! then shrunk.

use std::{
    sync::Mutex,
    time::{Duration, Instant},
};

use folder::CourseResult;
use node_tester::{
    SECOND_NS,
    explain::format_time,
    options::Options,
    report::{Failure, Report},
    run::Run,
    shrink::{attempt_work_max, shrink_within},
    trace::SentMessage,
};
use process_runner::{Lockstep, Program};

use crate::{
    OnStatus, Status, machine_failure,
    parallel::{self, Task},
};

/// How often a long run shows its progress.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);
/// A run of the course that exceeds both this message count and the rate below is too long to be rerun and shrunk
/// within seconds. The rate is per node, in virtual time.
const FLOOD_MESSAGES: u64 = 10_000;
const FLOOD_MESSAGES_PER_SECOND: u64 = 1_000;

/// The options of a run, with a program for each node.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The options.
    pub options: Options,
    /// The programs, in the order of the nodes.
    pub programs: Vec<Program>,
    /// The seed, or the first of several.
    pub seed: u64,
}

/// The result of all seeds.
#[derive(Debug)]
pub struct Outcome {
    /// The report of the first invalid run, or else of the first undecided run, or else of the first run.
    pub report: Report,
    /// The number of runs up to the first invalid one.
    pub runs: u64,
    /// Whether an invalid run was the same the second time; `None` if it was not run again.
    pub repetition: Option<Repetition>,
    /// A smaller run with the same failure.
    pub shrunk: Option<Report>,
}

/// How a second run of a seed compares with the first.
#[derive(Debug)]
pub enum Repetition {
    /// It has the same messages.
    Same,
    /// The first message that differs, in each of the two runs.
    Differs([String; 2]),
}

/// Runs programs, in virtual or in real time as the options of each run say.
#[derive(Debug)]
pub struct Runner {
    programs: Vec<Program>,
    lockstep: Option<Lockstep>,
}

impl Runner {
    /// Takes a program for each node.
    #[must_use]
    pub const fn new(programs: Vec<Program>) -> Self {
        Self { programs, lockstep: None }
    }

    /// Runs one seed to its end.
    ///
    /// # Errors
    /// If the options are wrong, or the machine cannot run the programs.
    pub fn run(&mut self, options: &Options, seed: u64) -> CourseResult<Report> {
        Ok(self.run_while(options, seed, |_| true)?.expect("nothing has stopped it"))
    }

    /// Runs one seed. In virtual time, it is given up as soon as `goes_on` returns false for it.
    fn run_while(
        &mut self,
        options: &Options,
        seed: u64,
        goes_on: impl FnMut(&Run) -> bool,
    ) -> CourseResult<Option<Report>> {
        let run = Run::new(options, seed)?;
        if options.is_real_time {
            return machine_failure::check_run(process_runner::run_in_real_time(
                run,
                &self.programs,
            ))
            .map(Some);
        }
        let nodes = match &mut self.lockstep {
            Some(nodes) => nodes,
            none => none.insert(Lockstep::new(self.programs.clone())?),
        };
        run.finish_while(nodes, goes_on).map(machine_failure::check_run).transpose()
    }
}

/// Which seeds run, and how.
#[derive(Clone, Copy, Debug)]
pub struct Search {
    /// The number of seeds.
    pub count: u64,
    /// The difference between consecutive seeds.
    pub step: u64,
    /// The number of threads.
    pub jobs: u64,
    /// The maximum number of attempts to shrink a failure; `None` disables shrinking.
    pub attempts: Option<usize>,
}

/// The reports of runs in the order of their seeds, up to the first invalid one.
pub(crate) type Reports<'a> = &'a mut dyn Iterator<Item = CourseResult<Report>>;

/// Runs the seeds of all searches side by side, for as long as `take` reads their reports.
pub(crate) fn run_together<T>(
    searches: &[(Search, Setup)],
    on_status: OnStatus<'_>,
    take: impl FnOnce(Reports<'_>) -> T,
) -> T {
    let total: u64 = searches.iter().map(|(search, _)| search.count).sum();
    let jobs = searches.iter().map(|(search, setup)| {
        search.jobs.min(process_runner::clusters_max(setup.options.node_count))
    });
    let progress = SeedProgress { total, on_status, has_failure: Mutex::new(false) };
    let work = |task: Task<'_>| {
        let mut index = 0;
        let mut number = task.number;
        while number >= searches[index].0.count {
            number -= searches[index].0.count;
            index += 1;
        }
        let (search, setup) = &searches[index];
        let seed = setup.seed.wrapping_add(number * search.step);
        let report = run_seed(setup, seed, task, if total == 1 { on_status } else { &|_| {} });
        if let Ok(Some(Report { failure: Some(failure), .. })) = &report
            && task.number > 0
            && task.is_needed()
        {
            progress.show_failure(seed, failure.rule());
        }
        report
    };
    let taken = parallel::in_order(total, jobs.min().unwrap_or(1), work, |reports| {
        take(&mut (0..total).map_while(|done| {
            progress.show_count(done);
            reports.next()?.transpose()
        }))
    });
    on_status(Status::Idle);
    taken
}

/// The progress line of seeds that run side by side.
struct SeedProgress<'a> {
    total: u64,
    on_status: OnStatus<'a>,
    /// It stays locked while a status is shown, so that a count never replaces a failure.
    has_failure: Mutex<bool>,
}

impl SeedProgress<'_> {
    fn show_count(&self, done: u64) {
        let has_failure = self.has_failure.lock().expect("showing a status does not panic");
        if self.total > 1 && !*has_failure {
            (self.on_status)(Status::Count(done as usize, self.total as usize, "seeds"));
        }
    }

    /// Shows the failure on the progress line. Its story must wait for the earlier runs, so that it is the same on
    /// every machine, and with heavy traffic those runs are slow.
    fn show_failure(&self, seed: u64, rule: &str) {
        let mut has_failure = self.has_failure.lock().expect("showing a status does not panic");
        *has_failure = true;
        let text = format!("Seed {seed} breaks the rule `{rule}`. Finishing the runs before it …");
        (self.on_status)(Status::Text(&text));
    }
}

/// Returns `None` if the task was cancelled.
fn run_seed(
    setup: &Setup,
    seed: u64,
    task: Task<'_>,
    on_status: OnStatus<'_>,
) -> CourseResult<Option<Report>> {
    let seconds = setup.options.time_limit_ns.div_ceil(SECOND_NS);
    let mut shown_at = Instant::now();
    on_status(Status::Text(&format!("Sending requests for {seconds} seconds …")));
    let report = Runner::new(setup.programs.clone()).run_while(&setup.options, seed, |run| {
        if shown_at.elapsed() > PROGRESS_INTERVAL {
            shown_at = Instant::now();
            let now = (run.now_ns() / SECOND_NS).min(seconds);
            on_status(Status::Count(now as usize, seconds as usize, "seconds"));
        }
        task.is_needed()
    });
    if !matches!(report, Ok(Some(Report { failure: None, .. }))) {
        task.cancel_later_tasks();
    }
    report
}

impl Search {
    /// Runs the seeds, beginning with that of `setup`, and examines the first failure.
    ///
    /// # Errors
    /// As [`Runner::run`].
    pub fn run(self, setup: &Setup, on_status: OnStatus<'_>) -> CourseResult<Outcome> {
        run_together(&[(self, setup.clone())], on_status, |reports| {
            self.conclude(setup, reports, on_status)
        })
    }

    /// Takes the reports of its seeds, and examines the first failure.
    pub(crate) fn conclude(
        self,
        setup: &Setup,
        reports: Reports<'_>,
        on_status: OnStatus<'_>,
    ) -> CourseResult<Outcome> {
        let report = reports.next().expect("at least one seed has run")?;
        let mut outcome = Outcome { report, runs: 1, repetition: None, shrunk: None };
        let severity = |report: &Report| (report.failure.is_some(), report.undecided.is_some());
        for report in reports.take(self.count as usize - 1) {
            let report = report?;
            outcome.runs += 1;
            if severity(&report) > severity(&outcome.report) {
                outcome.report = report;
            }
        }
        // Do not rerun a program that hung or flooded: it would do so again, but would not hit its limit at the same
        // message.
        let is_by_limit =
            |failure: &Failure| matches!(failure.rule(), "hang" | "flood" | "memory" | "fork");
        if !setup.options.is_real_time
            && !has_flooded(&outcome.report)
            && outcome.report.failure.as_ref().is_some_and(|failure| !is_by_limit(failure))
        {
            examine(setup, &mut outcome, self.attempts, on_status)?;
        }
        Ok(outcome)
    }
}

/// True if a run of the course has flooded, although it may have broken another rule before it reached a limit.
fn has_flooded(report: &Report) -> bool {
    let node_ns = report.options.node_count as u64 * report.duration_ns;
    let by_rate = node_ns / (SECOND_NS / FLOOD_MESSAGES_PER_SECOND);
    report.options.first_swarm_seed.is_some()
        && report.trace.messages.len() as u64 > by_rate.max(FLOOD_MESSAGES)
}

fn examine(
    setup: &Setup,
    outcome: &mut Outcome,
    attempts: Option<usize>,
    on_status: OnStatus<'_>,
) -> CourseResult<()> {
    let first = &outcome.report;
    let mut runner = Runner::new(setup.programs.clone());
    on_status(Status::Text(&format!("Seed {} breaks a rule. Running it again …", first.seed)));
    let second = runner.run(&first.options, first.seed)?;
    if let Some(messages) = first.first_difference(&second) {
        let describe = |sent: &SentMessage| {
            format!("{}  {}", format_time(sent.sent_ns), sent.describe(first.options.language))
        };
        let texts =
            messages.map(|message| message.map_or_else(|| "no more messages".to_owned(), describe));
        outcome.repetition = Some(Repetition::Differs(texts));
        return Ok(());
    }
    outcome.repetition = Some(Repetition::Same);
    if let Some(attempts) = attempts {
        let mut attempt = 0;
        let work_max = attempt_work_max(first);
        let shrunk = shrink_within(attempts, second, |options| {
            attempt += 1;
            on_status(Status::Text(&format!(
                "Seed {} breaks a rule. Looking for a smaller run: attempt {attempt} of at most {attempts} …",
                first.seed
            )));
            runner.run_while(options, first.seed, |run| run.work() <= work_max).ok()?
        });
        outcome.shrunk = (shrunk.options != first.options).then_some(shrunk);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{Mutex, SeedProgress, Status};

    #[test]
    fn a_failure_stays_on_the_progress_line_while_earlier_runs_end() {
        let line = Mutex::new(String::new());
        let on_status = &|status: Status<'_>| *line.lock().unwrap() = format!("{status:?}");
        let progress = SeedProgress { total: 6, on_status, has_failure: Mutex::new(false) };
        progress.show_count(1);
        assert!(line.lock().unwrap().starts_with("Count(1, 6"));
        progress.show_failure(4, "flood");
        progress.show_count(2);
        assert!(line.lock().unwrap().contains("Seed 4 breaks the rule `flood`"));
    }
}
