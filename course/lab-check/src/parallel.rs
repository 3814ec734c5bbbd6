//! Runs numbered tasks in parallel, and returns their results in order, as a single thread would.

use std::{
    collections::BTreeMap,
    sync::{
        atomic::{AtomicU64, Ordering},
        mpsc,
    },
    thread,
};

/// One of the tasks.
#[derive(Clone, Copy)]
pub(crate) struct Task<'a> {
    pub(crate) number: u64,
    /// The number of tasks whose results may still be taken.
    needed: &'a AtomicU64,
}

impl Task<'_> {
    /// False once this task's result is no longer needed, so that the task can be abandoned.
    pub(crate) fn is_needed(self) -> bool {
        self.number < self.needed.load(Ordering::Relaxed)
    }

    /// Cancels all later tasks, so that this task's result is the last.
    pub(crate) fn cancel_later_tasks(self) {
        self.needed.fetch_min(self.number + 1, Ordering::Relaxed);
    }
}

/// Calls `work` for the tasks `0..count` in `jobs` threads. When `take` returns, the remaining tasks are cancelled.
pub(crate) fn in_order<R: Send, T>(
    count: u64,
    jobs: u64,
    work: impl Fn(Task<'_>) -> R + Sync,
    take: impl FnOnce(&mut dyn Iterator<Item = R>) -> T,
) -> T {
    let begun = &AtomicU64::new(0);
    let needed = &AtomicU64::new(count);
    let work = &work;
    thread::scope(|scope| {
        let (sender, receiver) = mpsc::channel();
        for _ in 0..jobs.min(count) {
            let sender = sender.clone();
            scope.spawn(move || {
                loop {
                    let task = Task { number: begun.fetch_add(1, Ordering::Relaxed), needed };
                    if !task.is_needed() || sender.send((task.number, work(task))).is_err() {
                        break;
                    }
                }
            });
        }
        drop(sender);
        let mut finished = BTreeMap::new();
        let numbers = (0..count).take_while(|number| Task { number: *number, needed }.is_needed());
        let taken = take(&mut numbers.map(|number| {
            loop {
                if let Some(result) = finished.remove(&number) {
                    break result;
                }
                finished.extend([receiver.recv().expect("a task does not panic")]);
            }
        }));
        needed.store(0, Ordering::Relaxed);
        taken
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::{Task, in_order, thread};

    #[test]
    fn a_slow_task_blocks_no_other_thread_and_its_result_stays_in_order() {
        let both_ends = Barrier::new(2);
        let work = |task: Task<'_>| {
            if matches!(task.number, 0 | 4) {
                both_ends.wait();
            }
            task.number
        };
        assert_eq!(in_order(5, 2, work, |all| all.collect::<Vec<_>>()), [0, 1, 2, 3, 4]);
    }

    #[test]
    fn tasks_whose_results_are_not_taken_are_cancelled() {
        let work = |task: Task<'_>, last| {
            if Some(task.number) == last {
                task.cancel_later_tasks();
            }
            while task.number > 1 && task.is_needed() {
                thread::yield_now();
            }
        };
        assert_eq!(in_order(9, 3, |task| work(task, Some(1)), |all| all.count()), 2);
        assert_eq!(in_order(9, 3, |task| work(task, None), |all| all.take(2).count()), 2);
    }
}
