//! Runs seeds side by side until one fails. That one is run again, to see whether it repeats, and is then shrunk.

use std::{
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use folder::CourseResult;
use runner::{Lockstep, Program};
use tester::{
    SECOND_NS,
    explain::format_time,
    options::Options,
    report::{Failure, Report},
    run::Run,
    shrink::shrink_within,
    trace::SentMessage,
    turn::Nodes,
};

use crate::{OnStatus, Status, machine_failure};

/// How often a long run shows its progress.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// The options of a run, with a program for each node.
#[derive(Debug)]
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
    /// The first invalid run, or else the first undecided one, or else the first.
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

    /// Runs one seed. In virtual time, it is given up as soon as `goes_on` returns false for the time of the run.
    fn run_while(
        &mut self,
        options: &Options,
        seed: u64,
        mut goes_on: impl FnMut(u64) -> bool,
    ) -> CourseResult<Option<Report>> {
        let mut run = Run::new(options, seed)?;
        if options.is_real_time {
            return machine_failure::check_run(runner::run_in_real_time(run, &self.programs))
                .map(Some);
        }
        let nodes = match &mut self.lockstep {
            Some(nodes) => nodes,
            none => none.insert(Lockstep::new(self.programs.clone())?),
        };
        while run.step_with(nodes) {
            if !goes_on(run.now_ns()) {
                (0..options.node_count).for_each(|node| nodes.kill(node));
                return Ok(None);
            }
        }
        machine_failure::check_run(run.finish_with(nodes)).map(Some)
    }
}

/// Which seeds run, and how.
#[derive(Clone, Copy, Debug)]
pub struct Search {
    /// The number of seeds.
    pub count: u64,
    /// The distance between them.
    pub step: u64,
    /// The number of threads.
    pub jobs: u64,
    /// The attempts with which a failure is shrunk, if it is.
    pub attempts: Option<usize>,
}

/// The seeds that several threads share.
struct Seeds<'a> {
    step: u64,
    setup: &'a Setup,
    on_status: OnStatus<'a>,
    count: u64,
    /// The number of runs that were begun, and that have ended.
    begun: AtomicU64,
    ended: AtomicU64,
    /// The number of runs that count: all, or those up to the first invalid one.
    needed: AtomicU64,
    /// The run to show, and its rank: lower ones replace it.
    chosen: Mutex<Option<((u8, u64), Report)>>,
}

impl Seeds<'_> {
    fn work(&self) -> CourseResult<()> {
        let mut runner = Runner::new(self.setup.programs.clone());
        loop {
            let number = self.begun.fetch_add(1, Ordering::Relaxed);
            let is_needed = || number < self.needed.load(Ordering::Relaxed);
            if !is_needed() {
                return Ok(());
            }
            let (seed, mut shown_at) =
                (self.setup.seed.wrapping_add(number * self.step), Instant::now());
            self.show_progress(None);
            let goes_on = |now_ns| {
                if self.count == 1 && shown_at.elapsed() > PROGRESS_INTERVAL {
                    shown_at = Instant::now();
                    self.show_progress(Some(now_ns));
                }
                is_needed()
            };
            let report = runner.run_while(&self.setup.options, seed, goes_on);
            let Some(report) = report.inspect_err(|_| self.needed.store(0, Ordering::Relaxed))?
            else {
                return Ok(());
            };
            self.ended.fetch_add(1, Ordering::Relaxed);
            if report.failure.is_some() {
                self.needed.fetch_min(number + 1, Ordering::Relaxed);
            }
            let rank = (
                u8::from(report.failure.is_none()) * (1 + u8::from(report.undecided.is_none())),
                number,
            );
            let mut chosen = self.chosen.lock().unwrap_or_else(PoisonError::into_inner);
            if chosen.as_ref().is_none_or(|(other, _)| rank < *other) {
                *chosen = Some((rank, report));
            }
        }
    }

    fn show_progress(&self, now_ns: Option<u64>) {
        let seconds = self.setup.options.time_limit_ns.div_ceil(SECOND_NS);
        let text = format!("Sending requests for {seconds} seconds …");
        let ended = self.ended.load(Ordering::Relaxed) as usize;
        (self.on_status)(match now_ns.map(|now_ns| (now_ns / SECOND_NS).min(seconds)) {
            _ if self.count > 1 => Status::Count(ended, self.count as usize, "seeds"),
            Some(now) => Status::Count(now as usize, seconds as usize, "seconds"),
            None => Status::Text(&text),
        });
    }
}

impl Search {
    /// Runs the seeds, beginning with that of `setup`, and examines the first failure.
    ///
    /// # Errors
    /// As [`Runner::run`].
    pub fn run(self, setup: &Setup, on_status: OnStatus<'_>) -> CourseResult<Outcome> {
        let Self { count, step, jobs, attempts } = self;
        let jobs = jobs.min(runner::clusters_max(setup.options.node_count));
        let [begun, ended, needed] = [0, 0, count].map(AtomicU64::new);
        let search =
            Seeds { step, setup, on_status, count, begun, ended, needed, chosen: Mutex::new(None) };
        thread::scope(|scope| {
            let workers: Vec<_> =
                (0..jobs.min(count)).map(|_| scope.spawn(|| search.work())).collect();
            workers.into_iter().try_for_each(|worker| worker.join().expect("a run does not panic"))
        })
        .inspect_err(|_| on_status(Status::Idle))?;
        let chosen = search.chosen.into_inner().unwrap_or_else(PoisonError::into_inner);
        let (_, report) = chosen.expect("at least one seed has run");
        let mut outcome =
            Outcome { report, runs: search.needed.into_inner(), repetition: None, shrunk: None };
        // A program that hangs or floods would only do that again, and its limit is not reached at the same message.
        let is_by_limit =
            |failure: &Failure| matches!(failure.rule(), "hang" | "flood" | "memory" | "fork");
        if !setup.options.is_real_time
            && outcome.report.failure.as_ref().is_some_and(|failure| !is_by_limit(failure))
        {
            examine(setup, &mut outcome, attempts, on_status)?;
        }
        on_status(Status::Idle);
        Ok(outcome)
    }
}

fn examine(
    setup: &Setup,
    outcome: &mut Outcome,
    attempts: Option<usize>,
    on_status: OnStatus<'_>,
) -> CourseResult<()> {
    let (first, mut runner) = (&outcome.report, Runner::new(setup.programs.clone()));
    on_status(Status::Text(&format!("Seed {} is invalid. Running it again …", first.seed)));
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
        let shrunk = shrink_within(attempts, second, |options| {
            attempt += 1;
            on_status(Status::Text(&format!(
                "Seed {} is invalid. Looking for a smaller run: attempt {attempt} of at most {attempts} …",
                first.seed
            )));
            runner.run(options, first.seed).ok()
        });
        outcome.shrunk = (shrunk.options != first.options).then_some(shrunk);
    }
    Ok(())
}
