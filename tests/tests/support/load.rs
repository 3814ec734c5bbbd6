//! Clients that write and read through all nodes at once, and record everything.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use harness::{
    http::{self, Client, RequestError},
    wait_until,
};
use history_checker::{EventKind, OpInput, OpOutput, Process};
use kernel::Rng;
use serde_json::{Value, json};

use crate::support::recorder::Recorder;

/// The pause of a client after each response. It gives enough load for faults to hit requests in flight, and histories
/// that are small enough to check.
const REST: Duration = Duration::from_millis(3);
/// Keys are replaced after this time, which keeps the history of each key short.
const EPOCH: Duration = Duration::from_millis(1500);
/// The number of keys in use at a time.
const KEYS: u64 = 5;
/// The number of keys that are never replaced.
const LASTING_KEYS: u64 = 2;

/// A client that sends requests to nodes.
pub(crate) trait HttpClient {
    /// Returns a client that uses the node with this index in `ports` first.
    fn of(ports: &[u16], index: usize) -> Self;

    /// Sends a request and returns its response.
    fn request(&mut self, method: &str, path: &str, body: &[u8]) -> http::Outcome;
}

impl HttpClient for Client {
    fn of(ports: &[u16], index: usize) -> Self {
        Self::new(ports[index % ports.len()])
    }

    fn request(&mut self, method: &str, path: &str, body: &[u8]) -> http::Outcome {
        Self::request(self, method, path, &[], body)
    }
}

/// Running clients, until they are stopped or this value is dropped.
#[derive(Debug)]
pub(crate) struct Load {
    stop: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Load {
    /// Starts `count` clients of the nodes at `ports`.
    pub(crate) fn start(recorder: &Arc<Recorder>, ports: &[u16], count: u64) -> Self {
        let clients = || ports.iter().map(|port| Client::new(*port)).collect();
        Self::start_with(recorder, count, clients)
    }

    /// Like [`Load::start`], with another type of client. Each worker has several and uses a random one for each
    /// request.
    pub(crate) fn start_with<C: HttpClient + Send + 'static>(
        recorder: &Arc<Recorder>,
        count: u64,
        clients: impl Fn() -> Vec<C>,
    ) -> Self {
        Self::repeat(
            REST,
            (0..count).map(|number| {
                let mut worker = Worker::new(recorder, clients(), number);
                move || worker.work()
            }),
        )
    }

    /// Runs each of these steps in a loop on its own thread, with a pause after each iteration.
    pub(crate) fn repeat(
        pause: Duration,
        steps: impl IntoIterator<Item = impl FnMut() + Send + 'static>,
    ) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let threads = steps.into_iter().map(|mut step| {
            let stop = Arc::clone(&stop);
            thread::spawn(move || {
                while !stop.load(Ordering::Relaxed) {
                    step();
                    // Sleep: it sets the pace of the load.
                    thread::sleep(pause);
                }
            })
        });
        Self { threads: threads.collect(), stop }
    }

    /// Waits until the clients have stopped.
    pub(crate) fn stop(mut self) {
        self.stop.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            thread.join().expect("a client does not panic");
        }
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
    }
}

/// Sets a flag when it is dropped. So scoped threads that run until the flag is set also stop if the test fails.
pub(crate) struct SetOnDrop<'a>(pub(crate) &'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Waits until `count` more writes were acknowledged, which shows that the cluster serves.
pub(crate) fn wait_for_writes(recorder: &Recorder, count: u64) {
    let target = recorder.writes() + count;
    wait_until("more acknowledged writes", || recorder.writes() >= target);
}

/// Reads every key of the history, each from the next node, and records the reads. A lost write shows up here.
pub(crate) fn read_everything(recorder: &Recorder, ports: &[u16]) {
    let mut clients: Vec<Client> = ports.iter().map(|port| Client::new(*port)).collect();
    let mut process = recorder.process();
    for (index, key) in recorder.keys().into_iter().enumerate() {
        let client = &mut clients[index % ports.len()];
        wait_until("an answer to a read", || {
            recorder.record_request(process, &key, OpInput::Read);
            let event = event_of(&OpInput::Read, client.get(&format!("/kv/{key}")));
            let is_answered = matches!(event, EventKind::Ok(_));
            process = recorder.record_result(process, event);
            is_answered
        });
    }
}

/// One simulated user, with a connection to each node.
struct Worker<C> {
    recorder: Arc<Recorder>,
    clients: Vec<C>,
    random: Rng,
    process: Process,
    start: Instant,
}

impl<C: HttpClient> Worker<C> {
    fn new(recorder: &Arc<Recorder>, clients: Vec<C>, number: u64) -> Self {
        Self {
            clients,
            random: Rng::new(number),
            process: recorder.process(),
            recorder: Arc::clone(recorder),
            start: Instant::now(),
        }
    }

    /// Sends one request to one node.
    fn work(&mut self) {
        let key = self.key();
        let call = self.call();
        let index = usize::try_from(self.random.below(self.clients.len() as u64));
        let client = &mut self.clients[index.expect("there are few nodes")];
        self.recorder.record_request(self.process, &key, call.clone());
        let path = format!("/kv/{key}");
        let mut post = |body: Value| client.request("POST", "/kv", body.to_string().as_bytes());
        let outcome = match &call {
            OpInput::Read => client.request("GET", &path, b""),
            OpInput::Write(value) => post(json!({ "key": key, "value": text(value) })),
            OpInput::CompareAndSet { expected, new } => {
                let expected = expected.as_deref().map(text);
                post(json!({ "key": key, "value": text(new), "expect": expected }))
            }
            OpInput::Delete => client.request("DELETE", &path, b""),
        };
        self.process = self.recorder.record_result(self.process, event_of(&call, outcome));
    }

    fn key(&mut self) -> String {
        let number = self.random.below(KEYS);
        if number < LASTING_KEYS {
            return format!("lasting-{number}");
        }
        let epoch = self.start.elapsed().as_millis() / EPOCH.as_millis();
        format!("epoch{epoch}-{number}")
    }

    fn call(&mut self) -> OpInput {
        match self.random.below(10) {
            0..4 => OpInput::Write(fresh_value()),
            4..5 => OpInput::CompareAndSet { expected: None, new: fresh_value() },
            5..6 => OpInput::Delete,
            _ => OpInput::Read,
        }
    }
}

/// Returns a value that nobody has written before.
fn fresh_value() -> Vec<u8> {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    format!("v{}", NEXT.fetch_add(1, Ordering::Relaxed)).into_bytes()
}

/// Converts a response or its absence into an event of the history.
fn event_of(call: &OpInput, outcome: http::Outcome) -> EventKind {
    let response = match outcome {
        Ok(response) => response,
        // A lost read has changed nothing.
        Err(RequestError::Lost(_)) if *call != OpInput::Read => return EventKind::Info,
        Err(RequestError::Lost(_) | RequestError::NotSent(_)) => return EventKind::Fail,
    };
    match (call, response.status) {
        (OpInput::Read, 200) => EventKind::Ok(OpOutput::Found(field(&response.json(), "value"))),
        (OpInput::Read, 404) => EventKind::Ok(OpOutput::Found(None)),
        (OpInput::Write(_) | OpInput::CompareAndSet { .. }, 200) => {
            EventKind::Ok(OpOutput::Written)
        }
        (OpInput::Delete, 200) => {
            EventKind::Ok(OpOutput::Deleted(response.json()["deleted"] == Value::Bool(true)))
        }
        // A mismatch is recorded as a failed operation, because its response contains the current revision and not the
        // value, which the checker would need.
        (OpInput::CompareAndSet { .. }, 409) | (_, 503 | 507) => EventKind::Fail,
        (_, 504) if *call != OpInput::Read => EventKind::Info,
        _ => panic!("an answer that no client should get to {call:?}: {}", response.text),
    }
}

fn field(body: &Value, name: &str) -> Option<Vec<u8>> {
    body[name].as_str().map(|value| value.as_bytes().to_vec())
}

fn text(value: &[u8]) -> &str {
    std::str::from_utf8(value).expect("values are made here, of letters and digits")
}
