//! Tasks of the work queue: [`NewTask`] for producers, [`Task`] for workers.

use std::{
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use api::Integer;
use api::queue::{Moment, Priority, PutTask, SentLease, TakenTask};
use serde_json::Value;

/// A task to put. Settings that are left out come from its queue.
#[derive(Clone, Debug)]
pub struct NewTask {
    body: PutTask,
}

impl NewTask {
    /// A task with a type, which workers can filter by, and any JSON as its payload.
    #[must_use]
    pub fn new(kind: &str, payload: impl Into<Value>) -> Self {
        Self {
            body: PutTask { r#type: kind.into(), payload: payload.into(), ..PutTask::default() },
        }
    }

    /// Puts it into this queue instead of `default`.
    #[must_use]
    pub fn queue(self, name: &str) -> Self {
        self.with(|body| body.queue = Some(name.into()))
    }

    /// Sets the priority: `high`, `normal`, `low` or a number. Tasks with lower numbers are served first.
    #[must_use]
    pub fn priority(self, priority: impl Into<Value>) -> Self {
        let value = priority.into();
        // Any other value is passed on as a name, so that the node refuses it and lists the valid priorities.
        let other = Priority::Name(value.to_string());
        self.with(|body| body.priority = serde_json::from_value(value).unwrap_or(Some(other)))
    }

    /// Delays the task by this time.
    #[must_use]
    pub fn delay(self, delay: Duration) -> Self {
        self.with(|body| body.delay_ms = Some(Integer(ms(delay))))
    }

    /// Delays the task until this time.
    #[must_use]
    pub fn execute_at(self, moment: SystemTime) -> Self {
        let wall_ms = ms(moment.duration_since(UNIX_EPOCH).unwrap_or_default());
        self.with(|body| body.execute_at = Some(Moment::Number(wall_ms)))
    }

    /// Sets how long the lease lasts if the worker does not choose.
    #[must_use]
    pub fn lease(self, lease: Duration) -> Self {
        self.with(|body| body.lease_ms = Some(Integer(ms(lease))))
    }

    /// Sets the time after which the task expires.
    #[must_use]
    pub fn time_to_live(self, ttl: Duration) -> Self {
        self.with(|body| body.ttl_ms = Some(Integer(ms(ttl))))
    }

    /// Sets the maximum number of attempts; `None` for no limit.
    #[must_use]
    pub fn attempts(self, count: Option<u32>) -> Self {
        self.with(|body| body.max_retries = Some(count))
    }

    /// Sets the backoff: the wait after the first failure, which doubles with each further one, up to `longest`.
    #[must_use]
    pub fn backoff(self, first: Duration, longest: Duration) -> Self {
        self.with(|body| body.backoff_ms = Some(Integer(ms(first))))
            .with(|body| body.backoff_limit_ms = Some(Integer(ms(longest))))
    }

    /// Sets the deduplication key: while the queue has a task with this key, no other one is added.
    #[must_use]
    pub fn key(self, key: &str) -> Self {
        self.with(|body| body.key = Some(key.into()))
    }

    fn with(mut self, set: impl FnOnce(&mut PutTask)) -> Self {
        set(&mut self.body);
        self
    }

    pub(crate) fn to_json(&self) -> String {
        api::to_json(&self.body)
    }
}

/// A task that this worker has leased.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Task {
    /// The id of the task.
    pub id: String,
    /// The task's type; `None` if a beanstalkd client put the task.
    pub kind: Option<String>,
    /// The payload.
    pub payload: Value,
    /// The queue from which it was taken.
    pub queue: String,
    /// How many attempts have failed.
    pub retries: u64,
    /// How long the lease lasts unless it is extended.
    pub lease: Duration,
    /// The fencing token of the lease.
    pub(crate) token: String,
    /// The original JSON of the task.
    json: Arc<[u8]>,
}

impl Task {
    /// Parses a task from the response of `GET /dequeue`.
    pub(crate) fn from_json(mut body: Value, json: impl AsRef<[u8]>) -> Self {
        let payload = body["payload"].take();
        let TakenTask { id, r#type: kind, queue, retries, lease_ms, lease: token, .. } =
            api::read(&body);
        let lease = Duration::from_millis(lease_ms);
        Self { id, kind, payload, queue, retries, lease, token, json: json.as_ref().into() }
    }

    pub(crate) fn sent_lease(&self) -> SentLease {
        SentLease::Token(self.token.clone())
    }

    /// Returns the payload as bytes, without loss: the text of a JSON string, other JSON exactly as it was put, and
    /// binary payloads of beanstalkd's clients.
    #[must_use]
    pub fn payload_bytes(&self) -> Vec<u8> {
        let task: TakenTask = serde_json::from_slice(&self.json).unwrap_or_default();
        let text = self.payload.as_str().unwrap_or_else(|| task.payload.0.get());
        api::exact_bytes(text, task.payload_base64.as_deref())
    }
}

pub(crate) fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{NewTask, Task};
    use serde_json::{Value, json};

    #[test]
    fn a_new_task_contains_only_the_fields_that_were_set() {
        let task = NewTask::new("email", json!({ "to": "ada" })).delay(Duration::from_secs(2));
        let fields: Value = serde_json::from_str(&task.attempts(None).to_json()).unwrap();
        let expected = json!({
            "type": "email", "payload": { "to": "ada" }, "delayMs": 2000, "maxRetries": null,
        });
        assert_eq!(fields, expected);
    }

    fn parse(text: &str) -> Task {
        Task::from_json(serde_json::from_str(text).unwrap(), text)
    }

    #[test]
    fn payload_bytes_returns_what_was_put() {
        let bytes = |fields: &str| parse(&format!("{{{fields}}}")).payload_bytes();
        assert_eq!(bytes(r#""payload": 1.10"#), b"1.10");
        assert_eq!(
            bytes(r#""payload":{"b" :1,  "a":18446744073709551616}"#),
            br#"{"b" :1,  "a":18446744073709551616}"#
        );
        assert_eq!(bytes(r#""payload":"1.10""#), b"1.10");
        assert_eq!(bytes(r#""payload":"\ufffd\u0000","payloadBase64":"/wA=""#), [255, 0]);
    }

    #[test]
    fn a_task_is_parsed_from_the_response_of_dequeue() {
        let task = parse(
            r#"{"id": "7", "type": null, "payload": [1], "queue": "default", "retries": 2, "lease": "3",
                "leaseMs": 1500}"#,
        );
        assert_eq!((task.id.as_str(), task.kind, task.retries), ("7", None, 2));
        assert_eq!((task.payload, task.lease), (json!([1]), Duration::from_millis(1500)));
    }
}
