//! [`Service`]: a cluster of the demo, and how requests are forwarded to it.

use std::time::Duration;

use api::node::NodeStatus;
use client::{ConnectOptions, Connection, Request, Response};
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{Instant, sleep, timeout};

/// How long a request is retried on other nodes. This is longer than an election takes.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The longest wait for a response. It is longer than a node's own timeout.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
const STATUS_TIMEOUT: Duration = Duration::from_millis(300);

/// A service with its nodes.
#[derive(Clone, Debug)]
pub(super) struct Service {
    pub(super) name: &'static str,
    pub(super) addresses: Vec<String>,
}

/// A request to forward.
#[derive(Clone, Debug)]
pub(super) struct ForwardedRequest {
    pub(super) method: String,
    pub(super) path: String,
    /// Complete header lines.
    pub(super) headers: String,
    pub(super) body: String,
}

impl ForwardedRequest {
    pub(super) fn new(method: &str, path: &str, body: String) -> Self {
        Self { method: method.to_owned(), path: path.to_owned(), headers: String::new(), body }
    }

    pub(super) fn with_headers(self, headers: &str) -> Self {
        Self { headers: headers.to_owned(), ..self }
    }
}

impl Service {
    /// A service with `nodes` nodes, at the ports from `port` on.
    pub(super) fn new(name: &'static str, port: u16, nodes: u16) -> Self {
        let addresses = (port..port + nodes).map(|port| format!("127.0.0.1:{port}")).collect();
        Self { name, addresses }
    }

    /// Sends a request to one node after the other until one can serve it. Returns `None` if a response was lost or if
    /// no node could be reached.
    pub(super) async fn send(&self, request: &ForwardedRequest) -> Option<Response> {
        let started = Instant::now();
        loop {
            for address in &self.addresses {
                let opened =
                    Connection::open(address, &ConnectOptions::default(), CONNECT_TIMEOUT).await;
                let Ok(connection) = opened else {
                    continue;
                };
                let response = exchange(connection, address, request, RESPONSE_TIMEOUT).await?;
                if response.status != 503 || started.elapsed() > REQUEST_TIMEOUT {
                    return Some(response);
                }
            }
            if started.elapsed() > REQUEST_TIMEOUT {
                return None;
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// The status of each node; `None` for those that do not respond.
    pub(super) async fn statuses(&self) -> Vec<Option<NodeStatus>> {
        let mut statuses = Vec::new();
        let request = ForwardedRequest::new("GET", "/status", String::new());
        for address in &self.addresses {
            let opened =
                Connection::open(address, &ConnectOptions::default(), STATUS_TIMEOUT).await;
            let response = match opened {
                Ok(connection) => exchange(connection, address, &request, STATUS_TIMEOUT).await,
                Err(_) => None,
            };
            statuses
                .push(response.and_then(|response| serde_json::from_slice(&response.body).ok()));
        }
        statuses
    }

    /// Kills the leader, or all processes of the service, without a clean shutdown. Returns a sentence that names them.
    pub(super) async fn kill(&self, all: bool) -> String {
        let mut killed = Vec::new();
        for NodeStatus { node, role, .. } in self.statuses().await.into_iter().flatten() {
            let process = i32::try_from(node.process_id).ok();
            let is_target = all || role == "leader";
            if let Some(process) = process.and_then(Pid::from_raw)
                && is_target
                && kill_process(process, Signal::KILL).is_ok()
            {
                killed.push(node.name);
            }
        }
        let killed = if killed.is_empty() { "no node".to_owned() } else { killed.join(", ") };
        format!("Killed {killed} of the {}.", self.name)
    }
}

async fn exchange(
    mut connection: Connection,
    address: &str,
    request: &ForwardedRequest,
    wait: Duration,
) -> Option<Response> {
    let ForwardedRequest { method, path, headers, body } = request;
    let mut bytes = Vec::new();
    let mut response = Response::default();
    Request { method, path, body }.write_to(address, headers, &mut bytes);
    timeout(wait, connection.exchange(&bytes, &mut response)).await.ok()?.ok()?;
    Some(response)
}
