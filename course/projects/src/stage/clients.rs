//! Runs several clients of a stage concurrently.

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
    /// Runs `count` clients, which start together and get their index as an argument. The transcript keeps only the
    /// messages of the first client that fails.
    pub fn in_parallel<T: Send>(
        &self,
        count: usize,
        act: impl Fn(usize) -> Step<T> + Sync,
    ) -> Step<Vec<T>> {
        let start = Barrier::new(count);
        let failure = OnceLock::new();
        let client = |index| {
            start.wait();
            let (value, is_first_failure) = match act(index) {
                Ok(value) => (Some(value), false),
                Err(stop) => (None, failure.set(stop).is_ok()),
            };
            if !is_first_failure {
                self.state().forget_messages_from(0);
            }
            value
        };

        let results = on_threads(count, &client);
        failure.into_inner().map_or(Ok(results), Err)
    }

    /// Runs two functions concurrently. The transcript keeps the messages of both.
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

    /// Runs `script` while `count` clients call `request(client, round)` in a loop, each at least once. Returns the
    /// results of all requests.
    pub fn under_load<T: Send>(
        &self,
        count: usize,
        request: impl Fn(usize, usize) -> Step<T> + Sync,
        script: impl FnOnce() -> Step,
    ) -> Step<Vec<T>> {
        let is_over = AtomicBool::new(false);
        let client = |index| -> Step<Vec<T>> {
            let mut results = Vec::new();
            while results.is_empty() || !is_over.load(Ordering::Relaxed) {
                let round = results.len();
                results.push(request(index, round)?);
            }
            Ok(results)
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

/// Runs each client on a thread of its own, and collects the values. `client` is a trait object, so that the code for
/// threads is not compiled again for each stage.
fn on_threads<T: Send>(count: usize, client: &(dyn Fn(usize) -> Option<T> + Sync)) -> Vec<T> {
    thread::scope(|scope| {
        // All threads must be spawned before the first is joined, because they wait for each other.
        let threads = Vec::from_iter((0..count).map(|index| scope.spawn(move || client(index))));
        threads.into_iter().filter_map(join).collect()
    })
}

fn join<T>(thread: thread::ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|cause| panic::resume_unwind(cause))
}
