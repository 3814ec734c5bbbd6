//! [`Queue`]: a client of the work queue for producers and workers.

use std::{collections::BTreeMap, time::Duration};

use api::queue::{Enqueued, ExtendLease, FailTask, ReleaseTask, Stats};
use api::to_json;
use serde_json::{Value, value::RawValue};
use tokio::time::sleep;

use crate::{
    cluster::Cluster,
    error::Error,
    request::{Request, encode},
    task::{NewTask, Task, ms},
    worker::Worker,
};

/// How many times a lease is extended within its own duration.
const EXTENSIONS_PER_LEASE: u32 = 3;

/// Shorter leases are extended as if they lasted this long, so that a wrong response cannot cause a busy loop.
const LEASE_MIN: Duration = Duration::from_millis(30);

/// The work queue of a cluster. Clones share their connections.
#[derive(Clone, Debug)]
pub struct Queue {
    cluster: Cluster,
}

/// The result of a put.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PutOutcome {
    /// The id of the task.
    pub id: String,
    /// False if there already was a task with the same deduplication key, so that none was added.
    pub is_new: bool,
}

/// Which tasks a worker takes, and on what terms.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TakeOptions {
    /// The queues; `default` if the list is empty.
    pub queues: Vec<String>,
    /// The types; any type if the list is empty.
    pub kinds: Vec<String>,
    /// How long the lease lasts unless it is extended; `None` for the task's own setting.
    pub lease: Option<Duration>,
    /// How long to wait for a task, in whole seconds, at most 300. If the node hangs, the next one is asked a second
    /// later.
    pub wait: Duration,
}

impl Default for TakeOptions {
    fn default() -> Self {
        Self { queues: Vec::new(), kinds: Vec::new(), lease: None, wait: Duration::from_secs(5) }
    }
}

impl Queue {
    /// The work queue of the nodes in a text, which is parsed by [`Cluster::at`]. Nothing is sent yet.
    ///
    /// # Errors
    /// [`Error::Invalid`] if one of them is not an address.
    pub fn at(nodes: &str) -> Result<Self, Error> {
        Ok(Self::new(Cluster::at(nodes)?))
    }

    /// The work queue of a cluster.
    #[must_use]
    pub const fn new(cluster: Cluster) -> Self {
        Self { cluster }
    }

    /// Returns a worker that takes tasks from this queue.
    #[must_use]
    pub fn worker(&self) -> Worker {
        Worker::new(self.clone())
    }

    /// Puts a task and returns its id. The task is then stored on a majority of the nodes.
    ///
    /// # Errors
    /// `full` if the queue has reached its limit; [`Error`] tells whether the task may have been put.
    pub async fn put(&self, task: &NewTask) -> Result<String, Error> {
        Ok(self.put_once(task).await?.id)
    }

    /// As [`Queue::put`], and tells whether the task is new or its deduplication key was in use.
    ///
    /// # Errors
    /// As [`Queue::put`].
    pub async fn put_once(&self, task: &NewTask) -> Result<PutOutcome, Error> {
        let body = task.to_json();
        let reply = self.cluster.send(&Request::post("/task", &body)).await?.error_for_status()?;
        let Enqueued { task_id, duplicate, .. } = api::read(&reply.body);
        Ok(PutOutcome { id: task_id, is_new: !duplicate })
    }

    /// Takes a task; returns `None` if none was ready in time.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if no node gives a definite response. Other errors are permanent.
    pub async fn take(&self, options: &TakeOptions) -> Result<Option<Task>, Error> {
        let (task, json) = self.dequeue(options, "").await?;
        Ok((!task.is_null()).then(|| Task::from_json(task, &json)))
    }

    /// Takes up to `count` tasks with one request: those that are ready, or else the first that becomes ready in time.
    ///
    /// # Errors
    /// As [`Queue::take`].
    pub async fn take_up_to(&self, count: u32, options: &TakeOptions) -> Result<Vec<Task>, Error> {
        let (mut body, json) = self.dequeue(options, &format!("&count={count}")).await?;
        let Value::Array(tasks) = body["tasks"].take() else {
            return Ok(Vec::new());
        };
        let json_by_name: BTreeMap<String, Vec<&RawValue>> =
            serde_json::from_slice(&json).unwrap_or_default();
        let json_of_tasks = json_by_name.into_values().flatten();
        Ok(tasks
            .into_iter()
            .zip(json_of_tasks)
            .map(|(task, json)| Task::from_json(task, json.get()))
            .collect())
    }

    /// Returns the response of `GET /dequeue` as a value, null if there is no task, and as the original JSON.
    async fn dequeue(
        &self,
        options: &TakeOptions,
        extra_query: &str,
    ) -> Result<(Value, Vec<u8>), Error> {
        let path = options.path() + extra_query;
        let wait = Duration::from_secs(options.wait.as_secs());
        let (reply, json) = self.cluster.send_with_retries(&Request::get(&path), wait).await?;
        Ok((reply.error_for_status()?.body, json))
    }

    /// Completes a task with a result. Returns the task's new status, like all methods that end a lease.
    ///
    /// # Errors
    /// `not_held` if the lease has expired, or any other [`Error`].
    pub async fn complete(&self, task: &Task, result: &Value) -> Result<Value, Error> {
        self.complete_with(task, &result.to_string()).await
    }

    /// As [`Queue::complete`], for a result in JSON that is stored byte for byte.
    ///
    /// # Errors
    /// As [`Queue::complete`]; `not_json` if the result is not JSON.
    pub async fn complete_with(&self, task: &Task, result: &str) -> Result<Value, Error> {
        let lease = Value::from(task.token.as_str());
        self.update_lease("complete", task, format!("{{\"lease\":{lease},\"result\":{result}}}"))
            .await
    }

    /// Reports that an attempt has failed. The task is retried later, or becomes a dead letter.
    ///
    /// # Errors
    /// As [`Queue::complete`].
    pub async fn fail(&self, task: &Task, error: &str) -> Result<Value, Error> {
        let body = FailTask { lease: task.sent_lease(), error: Some(error.into()) };
        self.update_lease("fail", task, to_json(&body)).await
    }

    /// Gives a task back without counting a failed attempt.
    ///
    /// # Errors
    /// As [`Queue::complete`].
    pub async fn release(&self, task: &Task) -> Result<Value, Error> {
        let body = ReleaseTask { lease: task.sent_lease(), delay_ms: None, priority: None };
        self.update_lease("release", task, to_json(&body)).await
    }

    /// Extends the lease by its full duration from now.
    ///
    /// # Errors
    /// As [`Queue::complete`].
    pub async fn extend(&self, task: &Task) -> Result<(), Error> {
        let body = to_json(&ExtendLease { lease: task.sent_lease(), lease_ms: None });
        self.update_lease("extend", task, body).await.map(drop)
    }

    /// Works on a task and extends its lease meanwhile. Returns `None` if the lease was lost: the work is then
    /// cancelled, since another worker may have the task.
    pub async fn hold<T>(&self, task: &Task, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            output = work => Some(output),
            () = self.extend_until_lost(task) => None,
        }
    }

    async fn extend_until_lost(&self, task: &Task) {
        loop {
            sleep(task.lease.max(LEASE_MIN) / EXTENSIONS_PER_LEASE).await;
            // After any other error the lease may still be valid: only a definite refusal ends the work.
            if let Err(Error::Refused { status: 404 | 409, .. }) = self.extend(task).await {
                return;
            }
        }
    }

    async fn update_lease(&self, action: &str, task: &Task, body: String) -> Result<Value, Error> {
        let path = format!("/{action}/{}", task.id);
        Ok(self.cluster.send(&Request::post(&path, &body)).await?.error_for_status()?.body)
    }

    /// Counts the unfinished tasks of a queue.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if no node responds.
    pub async fn count_unfinished(&self, queue: &str) -> Result<u64, Error> {
        let path = format!("/stats?queue={}", encode(queue));
        let stats = self.cluster.send(&Request::get(&path)).await?.error_for_status()?.body;
        let Stats { pending, processing, .. } = api::read(&stats);
        Ok(pending + processing)
    }

    /// Returns all data of a task, as `GET /task/{id}` does: its status, attempts and result.
    ///
    /// # Errors
    /// `not_found` if there is no such task, or if it has been deleted.
    pub async fn peek(&self, id: &str) -> Result<Value, Error> {
        let path = format!("/task/{}", encode(id));
        Ok(self.cluster.send(&Request::get(&path)).await?.error_for_status()?.body)
    }
}

impl TakeOptions {
    fn path(&self) -> String {
        let mut path = format!("/dequeue?wait={}", self.wait.as_secs());
        for (name, values) in [("queue", &self.queues), ("type", &self.kinds)] {
            for value in values {
                path.push_str(&format!("&{name}={}", encode(value)));
            }
        }
        if let Some(lease) = self.lease {
            path.push_str(&format!("&leaseMs={}", ms(lease)));
        }
        path
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::TakeOptions;

    #[test]
    fn the_path_contains_queues_types_lease_and_wait() {
        let options = TakeOptions {
            queues: vec!["a b".to_owned(), "c".to_owned()],
            kinds: vec!["email".to_owned()],
            lease: Some(Duration::from_secs(2)),
            wait: Duration::ZERO,
        };
        let expected = "/dequeue?wait=0&queue=a%20b&queue=c&type=email&leaseMs=2000";
        assert_eq!(options.path(), expected);
        assert_eq!(TakeOptions::default().path(), "/dequeue?wait=5");
    }
}
