//! [`Worker`]: takes tasks and processes several at a time.
//!
//! ```text
//!   slot ──▶ take, wait for a task ──▶ perform ──▶ complete or fail ──▶ take the next
//!                                        └ the lease is extended meanwhile
//! ```

use std::{fmt::Display, sync::Arc, time::Duration};

use serde_json::Value;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{sleep, timeout},
};

use crate::{
    error::Error,
    queue::{Queue, TakeOptions},
    task::Task,
};

/// The pause before the next attempt if no node responds.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// How long a stopping worker keeps waiting for a task that may already be in flight.
const LAST_TASK_TIMEOUT: Duration = Duration::from_millis(300);

/// Takes tasks from a queue and processes them.
#[derive(Clone, Debug)]
pub struct Worker {
    queue: Queue,
    options: TakeOptions,
    concurrency: usize,
}

impl Worker {
    pub(crate) fn new(queue: Queue) -> Self {
        Self { queue, options: TakeOptions::default(), concurrency: 1 }
    }

    /// Takes tasks from this queue too. Of several queues, the most urgent task comes first.
    #[must_use]
    pub fn from_queue(mut self, name: &str) -> Self {
        self.options.queues.push(name.to_owned());
        self
    }

    /// Takes tasks of this type too.
    #[must_use]
    pub fn of_type(mut self, kind: &str) -> Self {
        self.options.kinds.push(kind.to_owned());
        self
    }

    /// Sets how long a lease lasts. If the worker crashes, its tasks are available again after this time.
    #[must_use]
    pub fn lease(mut self, lease: Duration) -> Self {
        self.options.lease = Some(lease);
        self
    }

    /// Sets how many tasks are processed at a time.
    ///
    /// # Panics
    /// If `concurrency` is 0.
    #[must_use]
    pub fn concurrency(self, concurrency: usize) -> Self {
        assert!(concurrency > 0, "a worker processes at least one task at a time");
        Self { concurrency, ..self }
    }

    /// Processes tasks until `stop` completes, and then finishes the tasks in progress. `perform` returns a task's
    /// result, or why the attempt failed; a panic also counts as a failure. While no node responds, the worker waits.
    ///
    /// # Errors
    /// A permanent refusal, such as an invalid queue name.
    pub async fn run<P, F, E>(&self, stop: impl Future, perform: P) -> Result<(), Error>
    where
        P: Fn(Task) -> F + Send + Sync + 'static,
        F: Future<Output = Result<Value, E>> + Send + 'static,
        E: Display + Send + 'static,
    {
        let (stopping, stopped) = watch::channel(false);
        let perform = Arc::new(perform);
        let mut slots = JoinSet::new();
        for _ in 0..self.concurrency {
            let worker = self.clone();
            let perform = Arc::clone(&perform);
            let stopped = stopped.clone();
            slots.spawn(async move { worker.run_slot(stopped, &*perform).await });
        }
        let mut stop = std::pin::pin!(stop);
        let mut result = Ok(());
        loop {
            let slot = tokio::select! {
                slot = slots.join_next() => slot,
                _ = &mut stop, if !*stopping.borrow() => {
                    let _ = stopping.send(true);
                    continue;
                }
            };
            let Some(slot) = slot else {
                return result;
            };
            if let Err(error) = slot.expect("a slot neither panics nor is aborted") {
                let _ = stopping.send(true);
                result = Err(error);
            }
        }
    }

    async fn run_slot<P, F, E>(
        &self,
        mut stopped: watch::Receiver<bool>,
        perform: &P,
    ) -> Result<(), Error>
    where
        P: Fn(Task) -> F,
        F: Future<Output = Result<Value, E>> + Send + 'static,
        E: Display + Send + 'static,
    {
        while !*stopped.borrow() {
            let mut take = std::pin::pin!(self.queue.take(&self.options));
            let result = tokio::select! {
                result = &mut take => result,
                // A task may already be in flight, so wait briefly for it. After the timeout the request is cancelled,
                // which the node notices.
                () = wait_until_true(&mut stopped) => match timeout(LAST_TASK_TIMEOUT, take).await {
                    Ok(result) => result,
                    Err(_) => return Ok(()),
                },
            };
            match result {
                Ok(Some(task)) => self.process(&task, perform(task.clone())).await,
                Ok(None) => {}
                Err(Error::Unavailable(_) | Error::Unknown(_)) => sleep(RETRY_PAUSE).await,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Processes a task and reports the result. If the report does not arrive, the lease expires and the task is
    /// retried.
    async fn process<F, E>(&self, task: &Task, work: F)
    where
        F: Future<Output = Result<Value, E>> + Send + 'static,
        E: Display + Send + 'static,
    {
        // The work has a tokio task of its own: if it blocks its thread, the lease is still extended, and if it panics,
        // other tasks go on.
        let mut running = JoinSet::new();
        running.spawn(work);
        let Some(result) = self.queue.hold(task, running.join_next()).await else {
            return;
        };
        let _ = match result.expect("the set has one task") {
            Ok(Ok(output)) => self.queue.complete(task, &output).await,
            Ok(Err(error)) => self.queue.fail(task, &error.to_string()).await,
            Err(panic) => self.queue.fail(task, &format!("The worker failed: {panic}.")).await,
        };
    }
}

async fn wait_until_true(receiver: &mut watch::Receiver<bool>) {
    // An error means that the sender is dropped, which also means stop.
    let _ = receiver.wait_for(|is_true| *is_true).await;
}
