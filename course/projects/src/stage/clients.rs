//! Clients that work at the same time.

use std::{
    panic,
    sync::{
        Barrier, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use super::{StageRun, Step};

impl StageRun<'_> {
    /// Runs so many clients, which start together. The transcript keeps the messages of the first one that fails.
    pub fn in_parallel<T: Send>(
        &self,
        count: usize,
        act: impl Fn(usize) -> Step<T> + Sync,
    ) -> Step<Vec<T>> {
        let start = Barrier::new(count);
        let failure = OnceLock::new();
        let client = |index| {
            start.wait();
            let result = act(index).map_err(|stop| failure.set(stop));
            if !matches!(result, Err(Ok(()))) {
                self.state().forget_messages_from(0);
            }
            result.ok()
        };
        let results = thread::scope(|scope| {
            let threads =
                Vec::from_iter((0..count).map(|index| scope.spawn(move || client(index))));
            threads.into_iter().filter_map(join).collect()
        });
        failure.into_inner().map_or(Ok(results), Err)
    }

    /// Takes two steps concurrently. The transcript has the messages of both.
    pub fn at_once<A, B: Send>(
        &self,
        first: impl FnOnce() -> Step<A>,
        second: impl FnOnce() -> Step<B> + Send,
    ) -> Step<(A, B)> {
        thread::scope(|scope| {
            let second = scope.spawn(second);
            let first = first();
            let second = join(second);
            Ok((first?, second?))
        })
    }

    /// Plays a script while so many clients repeat a request, which gets the numbers of its client and its round.
    /// Returns the results of the requests.
    pub fn under_load<T: Send>(
        &self,
        count: usize,
        request: impl Fn(usize, usize) -> Step<T> + Sync,
        script: impl FnOnce() -> Step,
    ) -> Step<Vec<T>> {
        let is_over = AtomicBool::new(false);
        let client = |index| -> Step<Vec<T>> {
            let rounds =
                (0..usize::MAX).take_while(|it| *it == 0 || !is_over.load(Ordering::Relaxed));
            rounds.map(|round| request(index, round)).collect()
        };
        let play = || {
            let result = script();
            is_over.store(true, Ordering::Relaxed);
            result
        };
        let ((), results) = self.at_once(play, || self.in_parallel(count, client))?;
        Ok(results.into_iter().flatten().collect())
    }
}

fn join<T>(thread: thread::ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|cause| panic::resume_unwind(cause))
}
