//! Records the requests and responses of producers and workers for the checker.

use std::{
    sync::{
        Mutex, OnceLock, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Instant,
};

use harness::http::{Outcome, RequestError};
use history_checker::{
    Process,
    queue::{
        Delivery, Event, Guarantees, OpEnd, QueueHistory, QueueInput, QueueOutput, Retry,
        TakenTask, Task, check_queue,
    },
};
use serde_json::{Value, json};

use crate::support::load::HttpClient;

const MILLISECOND: u64 = 1_000_000;

/// The default queue and priority of a task.
const QUEUE: &[u8] = b"default";
const PRIORITY: u32 = 65_536;

/// The history so far, shared by all clients.
#[derive(Debug, Default)]
pub(super) struct Recorder {
    started: OnceLock<Instant>,
    processes: AtomicU64,
    accepted: AtomicU64,
    history: Mutex<QueueHistory>,
}

/// A client that records its requests, one at a time.
pub(super) struct RecordedClient<'a, C> {
    recorder: &'a Recorder,
    process: Process,
    pub(super) client: C,
}

impl Recorder {
    pub(super) fn recorded_client<C: HttpClient>(&self, client: C) -> RecordedClient<'_, C> {
        self.started.get_or_init(Instant::now);
        RecordedClient { recorder: self, process: self.process(), client }
    }

    /// The number of accepted tasks so far.
    pub(super) fn accepted(&self) -> u64 {
        self.accepted.load(Ordering::Relaxed)
    }

    /// Checks that no task was lost, leased twice at a time, or delivered after its completion.
    #[track_caller]
    pub(super) fn judge(&self) -> usize {
        let history = self.history.lock().unwrap_or_else(PoisonError::into_inner);
        let promise = Guarantees {
            is_drained: true,
            clock_rest_ns: self.rests_ns(&history),
            ..Guarantees::default()
        };
        if let Some(breach) = check_queue(&history, &promise) {
            let operations = history.operations();
            let lines: Vec<String> = breach
                .operations
                .iter()
                .map(|index| format!("{index}: {:?}", operations[*index]))
                .collect();
            panic!("{breach:?}\n{}", lines.join("\n"));
        }
        history.operations().len()
    }

    /// How much further the wall clock has advanced than cluster time.
    fn rests_ns(&self, history: &QueueHistory) -> u64 {
        let times = history.operations().iter().filter_map(|operation| match &operation.end {
            OpEnd::Ok(_, response) => response.cluster_time_ns(),
            _ => None,
        });
        let cluster_times: Vec<u64> = times.collect();
        let first = cluster_times.iter().min();
        let last = cluster_times.iter().max();
        let passed = last.zip(first).map_or(0, |(last, first)| last - first);
        let started = self.started.get_or_init(Instant::now);
        u64::try_from(started.elapsed().as_nanos()).unwrap_or(u64::MAX).saturating_sub(passed)
    }

    fn process(&self) -> Process {
        Process(self.processes.fetch_add(1, Ordering::Relaxed))
    }

    fn push(&self, process: Process, event: Event) {
        let mut history = self.history.lock().unwrap_or_else(PoisonError::into_inner);
        history.push(process, event).expect("a client asks one thing at a time");
    }
}

impl<C: HttpClient> RecordedClient<'_, C> {
    /// Puts a task with this name, which is retried without limit.
    pub(super) fn put(&mut self, name: &str) {
        let task = json!({
            "type": "t", "payload": name, "leaseMs": 1500, "maxRetries": null, "backoffMs": 10,
            "backoffLimitMs": 1000, "jitterPercent": 20,
        });
        let retry = Retry {
            attempts_max: 0,
            backoff_ns: 10 * MILLISECOND,
            backoff_limit_ns: 1000 * MILLISECOND,
            jitter_percent: 20,
        };
        let name = name.as_bytes().to_vec();
        let queue = QUEUE.to_vec();
        let call =
            QueueInput::Put(Task { name, queue, priority: PRIORITY, retry, ..Task::default() });
        let result = self.request(call, "POST", "/task", &task, |result| QueueOutput::Accepted {
            number: number(result, "taskId"),
            is_duplicate: false,
        });
        if result.is_some() {
            self.recorder.accepted.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Takes a task, and waits up to a second for one.
    pub(super) fn take(&mut self) -> Option<(String, Delivery)> {
        let call = QueueInput::Take { queues: vec![QUEUE.to_vec()], count: 1, holder: None };
        let taken = self.request(call, "GET", "/dequeue?wait=1", &Value::Null, |task| {
            let cluster_time_ns = number(task, "clusterTimeNs");
            QueueOutput::Taken { cluster_time_ns, tasks: vec![taken(task)] }
        })?;
        taken.is_object().then(|| (taken["id"].as_str().unwrap().to_owned(), delivery(&taken)))
    }

    /// Completes a task; true if that was accepted.
    pub(super) fn complete(&mut self, id: &str, delivery: &Delivery) -> bool {
        let call = QueueInput::Complete(delivery.clone());
        self.end_delivery("complete", id, call, delivery, |result| QueueOutput::Completed {
            cluster_time_ns: number(result, "clusterTimeNs"),
        })
    }

    pub(super) fn fail(&mut self, id: &str, delivery: &Delivery) -> bool {
        let call = QueueInput::Fail(delivery.clone());
        self.end_delivery("fail", id, call, delivery, |result| match result["status"].as_str() {
            Some("failed") => QueueOutput::Buried,
            _ => QueueOutput::WaitsForRetry { until_ns: Some(number(result, "readyNs")) },
        })
    }

    pub(super) fn extend(&mut self, id: &str, delivery: &Delivery) -> bool {
        let call = QueueInput::Extend(delivery.clone());
        self.end_delivery("extend", id, call, delivery, |result| QueueOutput::Extended {
            lease_end_ns: number(result, "dueNs"),
        })
    }

    fn end_delivery(
        &mut self,
        how: &str,
        id: &str,
        call: QueueInput,
        delivery: &Delivery,
        response: impl Fn(&Value) -> QueueOutput,
    ) -> bool {
        let body = json!({ "lease": delivery.token.to_string() });
        let result = self.request(call, "POST", &format!("/{how}/{id}"), &body, |result| {
            if result["code"] == "not_held" { QueueOutput::Refused } else { response(result) }
        });
        result.is_some_and(|result| result["code"].is_null())
    }

    /// Sends a request and records its result. Returns nothing if the request failed or its outcome is unknown.
    fn request(
        &mut self,
        call: QueueInput,
        method: &str,
        path: &str,
        body: &Value,
        response: impl Fn(&Value) -> QueueOutput,
    ) -> Option<Value> {
        self.recorder.push(self.process, Event::Invoke(call));
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let outcome = self.client.request(method, path, body.as_bytes());
        let result = read_outcome(outcome);
        let event = match &result {
            // An empty response is recorded as a failed operation: after a wait, it does not prove that the queue was
            // empty at any one moment.
            Ok(Value::Null) => Event::Fail,
            Ok(result) => Event::Ok(response(result)),
            Err(NoResult::NotDone) => Event::Fail,
            Err(NoResult::Unknown) => Event::Info,
        };
        let is_over = event == Event::Info;
        self.recorder.push(self.process, event);
        if is_over {
            self.process = self.recorder.process();
        }
        result.ok()
    }
}

/// Why a request has no result.
enum NoResult {
    NotDone,
    Unknown,
}

/// Reads the response; null if there was no task.
fn read_outcome(outcome: Outcome) -> Result<Value, NoResult> {
    match outcome {
        Ok(response) => match response.status {
            200 | 202 | 409 => Ok(response.json()),
            204 => Ok(Value::Null),
            503 => Err(NoResult::NotDone),
            504 => Err(NoResult::Unknown),
            _ => panic!("an answer that makes no sense here: {}", response.text),
        },
        Err(RequestError::NotSent(_)) => Err(NoResult::NotDone),
        Err(RequestError::Lost(_)) => Err(NoResult::Unknown),
    }
}

fn delivery(task: &Value) -> Delivery {
    let token = task["lease"].as_str().and_then(|token| token.parse().ok()).unwrap();
    Delivery { task: task["payload"].as_str().unwrap().as_bytes().to_vec(), token }
}

fn taken(task: &Value) -> TakenTask {
    TakenTask {
        delivery: delivery(task),
        number: number(task, "id"),
        priority: task["priority"].as_u64().unwrap().try_into().unwrap(),
        failures: task["retries"].as_u64().unwrap(),
        lease_end_ns: number(task, "dueNs"),
    }
}

/// Reads a number that is a string in the JSON.
fn number(result: &Value, name: &str) -> u64 {
    result[name].as_str().and_then(|text| text.parse().ok()).unwrap()
}
