//! A client of the benchmark. It is a closed loop: each request is sent when the previous one has its response.

use std::{io, sync::Arc, time::Duration};

use client::{ConnectOptions, Connection, Request, Response};
use kernel::Rng;
use load::ClosedLoop;
use tokio::time::{sleep, timeout};

use super::kv::Operation;

/// The longest wait for a response, after which the client reconnects.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause before a reconnect.
const RECONNECT_PAUSE: Duration = Duration::from_millis(50);

/// The keys and values of the benchmark.
#[derive(Clone, Debug)]
pub(super) struct Workload {
    /// The prefix of all keys.
    pub(super) prefix: String,
    pub(super) keys: u32,
    pub(super) value: String,
    pub(super) entry: ConnectOptions,
}

/// One client.
pub(super) struct Client {
    pub(super) address: String,
    pub(super) operation: Operation,
    pub(super) rng: Rng,
    pub(super) workload: Arc<Workload>,
    pub(super) load: ClosedLoop,
}

impl Client {
    /// Sends requests until the end of the step.
    pub(super) async fn run(mut self) {
        while self.load.next_request().is_some() {
            if self.send_requests().await.is_err() && self.load.next_request().is_some() {
                // A broken connection counts as an error even during the warm-up.
                self.load.record(self.load.measure_from, false);
                sleep(RECONNECT_PAUSE).await;
            }
        }
    }

    /// Sends requests over one connection until it breaks or the step ends.
    async fn send_requests(&mut self) -> io::Result<()> {
        let mut connection =
            Connection::open(&self.address, &self.workload.entry, REQUEST_TIMEOUT).await?;
        let mut request = Vec::new();
        let mut response = Response::default();
        loop {
            self.next_request(&mut request);
            let Some(sent_at) = self.load.next_request() else { return Ok(()) };
            let exchange = connection.exchange(&request, &mut response);
            timeout(REQUEST_TIMEOUT, exchange).await.map_err(|_| io::ErrorKind::TimedOut)??;
            self.load.record(sent_at, response.status == 200);
        }
    }

    fn next_request(&mut self, bytes: &mut Vec<u8>) {
        let key = self.rng.below(u64::from(self.workload.keys));
        let is_put = match self.operation {
            Operation::Put => true,
            Operation::Get | Operation::Stale => false,
            Operation::Mixed => self.rng.ratio(1, 10),
        };
        if is_put {
            encode_put(key, &self.workload, bytes);
            return;
        }
        let stale = if self.operation == Operation::Stale { "?consistency=stale" } else { "" };
        let path = format!("/kv/{}{key:06}{stale}", self.workload.prefix);
        Request::get(&path).write(self.workload.entry.headers(), bytes);
    }
}

/// Encodes a request that writes key number `key`.
pub(super) fn encode_put(key: u64, workload: &Workload, bytes: &mut Vec<u8>) {
    let Workload { prefix, value, .. } = workload;
    let body = format!("{{\"key\":\"{prefix}{key:06}\",\"value\":\"{value}\"}}");
    Request::post("/kv", &body).write(workload.entry.headers(), bytes);
}
