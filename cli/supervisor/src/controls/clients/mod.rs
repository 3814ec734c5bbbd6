//! Steady clients: one per node, each sending its node a few requests a second. They show what clients experience
//! during a fault. Their keys are removed at the end.

mod experience;
mod requests;

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use api::{controls, node::ErrorBody};
use client::{ConnectOptions, Connection, Response};
use serde_json::Value;
use tokio::{
    sync::watch,
    task::JoinHandle,
    time::{MissedTickBehavior, interval, sleep, timeout},
};

use super::ClusterState;
use experience::{Experience, Outcome};
use requests::{ClientRequest, Workload};

/// The interval between two requests of a client. It waits longer if a request takes longer.
const REQUEST_INTERVAL: Duration = Duration::from_millis(250);
/// How long a client waits for a response. A working node responds within 3 seconds.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The clients stop when nobody has polled their state for this long. A browser lets a hidden page poll only once a
/// minute.
const ATTENTION_MAX: Duration = Duration::from_secs(90);

/// The steady clients of one cluster, whether running or stopped.
pub(super) struct Clients {
    system: String,
    nodes: Vec<(String, u16)>,
    entry: ConnectOptions,
    running: Mutex<Option<Running>>,
}

/// The running clients.
struct Running {
    experiences: Vec<Arc<Mutex<Experience>>>,
    stop: watch::Sender<bool>,
    tasks: Vec<JoinHandle<()>>,
    /// When the clients' state was last polled.
    asked_at: Instant,
}

/// One client.
struct SteadyClient {
    /// This client's node, followed by the other nodes, which are only used to remove the client's keys.
    addresses: VecDeque<String>,
    entry: ConnectOptions,
    /// Complete header lines.
    headers: String,
    connection: Option<Connection>,
    workload: Workload,
    experience: Arc<Mutex<Experience>>,
}

impl Clients {
    /// Clients of the nodes at these ports.
    pub(super) fn new(cluster_state: &ClusterState, ports: &[u16], entry: ConnectOptions) -> Self {
        let nodes = cluster_state.names.iter().cloned().zip(ports.iter().copied()).collect();
        Self { system: cluster_state.system.clone(), nodes, entry, running: Mutex::default() }
    }

    /// Starts the clients, unless they are already running. `authorization` is what the page sends to the nodes, if it
    /// has logged in.
    pub(super) fn start(&self, authorization: Option<&str>) -> Result<(), String> {
        let headers = match authorization {
            Some(value) if value.chars().any(char::is_control) => {
                return Err(
                    "The credentials contain characters that are not allowed in an HTTP header."
                        .to_owned(),
                );
            }
            Some(value) => format!("authorization: {value}\r\n"),
            None => String::new(),
        };
        let mut running = self.running();
        if running.is_some() {
            return Ok(());
        }
        let (stop, stopped) = watch::channel(false);
        let mut experiences = Vec::new();
        let mut tasks = Vec::new();
        for (index, (name, _)) in self.nodes.iter().enumerate() {
            let mut addresses: VecDeque<_> =
                self.nodes.iter().map(|(_, port)| format!("127.0.0.1:{port}")).collect();
            addresses.rotate_left(index);
            let experience = Arc::default();
            experiences.push(Arc::clone(&experience));
            let client = SteadyClient {
                addresses,
                entry: self.entry.clone(),
                headers: headers.clone(),
                connection: None,
                workload: Workload::new(&self.system, name),
                experience,
            };
            tasks.push(tokio::spawn(client.run(stopped.clone())));
        }
        *running = Some(Running { experiences, stop, tasks, asked_at: Instant::now() });
        Ok(())
    }

    /// Stops the clients, and waits until they have removed their keys.
    pub(super) async fn stop(&self) {
        let Some(running) = self.running().take() else {
            return;
        };
        running.stop.send_replace(true);
        for task in running.tasks {
            let _ = task.await;
        }
    }

    /// What each client has experienced, if they run.
    pub(super) fn report(&self) -> Option<Vec<controls::SteadyClient>> {
        let mut running = self.running();
        let running = running.as_mut()?;
        running.asked_at = Instant::now();
        let all = self.nodes.iter().zip(&running.experiences);
        let all = all.map(|((name, _), experience)| controls::SteadyClient {
            node: name.clone(),
            experience: lock(experience).report(),
        });
        Some(all.collect())
    }

    /// Stops the clients when the page that shows them has been closed.
    pub(super) async fn stop_forgotten(&self) {
        loop {
            sleep(ATTENTION_MAX / 10).await;
            let asked_at = self.running().as_ref().map(|running| running.asked_at);
            if asked_at.is_some_and(|asked_at| asked_at.elapsed() > ATTENTION_MAX) {
                self.stop().await;
            }
        }
    }

    fn running(&self) -> MutexGuard<'_, Option<Running>> {
        lock(&self.running)
    }
}

impl SteadyClient {
    async fn run(mut self, mut stopped: watch::Receiver<bool>) {
        let mut ticks = interval(REQUEST_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = stopped.wait_for(|is_stopped| *is_stopped) => break,
                _ = ticks.tick() => {}
            }
            let request = self.workload.next();
            lock(&self.experience).send(request.name);
            let (outcome, body) = self.send(&request).await;
            if outcome == Outcome::Done {
                self.workload.record(&request, &body);
            }
            lock(&self.experience).complete(outcome);
        }
        self.remove_keys().await;
    }

    /// Removes what this client has written, through another node if its own node fails to.
    async fn remove_keys(&mut self) {
        let mut nodes_left = self.addresses.len();
        while let Some(request) = self.workload.next_removal() {
            let (outcome, body) = self.send(&request).await;
            if outcome == Outcome::Done {
                self.workload.record_removal(&request, &body);
                continue;
            }
            self.connection = None;
            self.addresses.rotate_left(1);
            nodes_left -= 1;
            // Without a majority the keys stay. The next client of this name uses and removes them.
            if nodes_left == 0 {
                return;
            }
        }
    }

    async fn send(&mut self, request: &ClientRequest) -> (Outcome, Value) {
        match timeout(REQUEST_TIMEOUT, self.exchange(request)).await {
            Ok(Ok(response)) => {
                let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
                let ErrorBody { error, code, .. } = api::read(&body);
                let reason =
                    if error.is_empty() { "The node gave no reason.".into() } else { error };
                let outcome = match response.status {
                    200..300 => Outcome::Done,
                    status if request.accepts(status) => Outcome::Done,
                    _ if code == "unknown" => Outcome::Unknown(reason),
                    _ => Outcome::Refused(reason),
                };
                (outcome, body)
            }
            Ok(Err(reason)) => {
                self.connection = None;
                (Outcome::Refused(reason), Value::Null)
            }
            Err(_) => {
                self.connection = None;
                let reason = format!("The node has not responded within {REQUEST_TIMEOUT:?}.");
                (Outcome::Unknown(reason), Value::Null)
            }
        }
    }

    async fn exchange(&mut self, request: &ClientRequest) -> Result<Response, String> {
        let mut bytes = Vec::new();
        let mut response = Response::default();
        request.as_request().write(&self.headers, &mut bytes);
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => Connection::open(&self.addresses[0], &self.entry, CONNECT_TIMEOUT)
                .await
                .map_err(|error| {
                    format!("The node cannot be reached: {}.", client::describe_io_error(&error))
                })?,
        };
        let exchange = connection.exchange(&bytes, &mut response).await;
        exchange.map_err(|error| format!("The connection broke: {error}."))?;
        self.connection = Some(connection);
        Ok(response)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
