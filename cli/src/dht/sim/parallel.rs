//! Runs several experiments in parallel, and shows their progress.

use std::{
    sync::{
        Mutex,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    thread,
    time::Duration,
};

use clusters::dht::{Experiment, ExperimentResult};
use command::progress::Progress;

/// How often the progress is updated.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// The state that the threads share.
struct Shared<'a> {
    experiments: &'a [Experiment],
    next: AtomicUsize,
    /// The progress of each experiment in percent.
    percents: Vec<AtomicU64>,
    measured: Mutex<Vec<Option<ExperimentResult>>>,
}

/// Runs all experiments on `jobs` threads. Returns their results in the same order.
pub(super) fn run(
    experiments: &[Experiment],
    jobs: usize,
    is_quiet: bool,
) -> Vec<ExperimentResult> {
    let shared = Shared {
        experiments,
        next: AtomicUsize::new(0),
        percents: experiments.iter().map(|_| AtomicU64::new(0)).collect(),
        measured: Mutex::new(vec![None; experiments.len()]),
    };
    let progress = Progress::new(is_quiet);
    thread::scope(|scope| {
        let workers: Vec<_> = (0..jobs).map(|_| scope.spawn(|| shared.run_experiments())).collect();
        while progress.is_shown() && workers.iter().any(|worker| !worker.is_finished()) {
            let percents = shared.percents.iter().map(|percent| percent.load(Ordering::Relaxed));
            let done = usize::try_from(percents.sum::<u64>()).unwrap_or(usize::MAX);
            progress.show_count(done, 100 * experiments.len(), "steps are done");
            thread::sleep(PROGRESS_INTERVAL);
        }
    });
    progress.clear();
    let measured = shared.measured.into_inner().expect("no thread has panicked");
    measured.into_iter().map(|result| result.expect("each experiment has run")).collect()
}

impl Shared<'_> {
    fn run_experiments(&self) {
        loop {
            let index = self.next.fetch_add(1, Ordering::Relaxed);
            let Some(experiment) = self.experiments.get(index) else {
                return;
            };
            let report_progress = |percent| self.percents[index].store(percent, Ordering::Relaxed);
            let measured = experiment.run(report_progress);
            self.measured.lock().expect("no thread has panicked")[index] = Some(measured);
        }
    }
}
