//! [`StalenessProbe`]: a key whose value is a growing number, so that a reader can tell how stale it is.

use std::{
    cell::RefCell,
    time::{Duration, Instant},
};

use client::{Cluster, Connection, Request, Response, encode};
use command::{
    exit::{CommandError, CommandResult, Exit},
    status,
};
use load::{ClosedLoop, Measurement};
use serde_json::Value;
use tokio::time::sleep;

/// The pause between two writes.
const WRITE_PAUSE: Duration = Duration::from_millis(2);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The leader, and a follower if there is one; otherwise the leader again.
#[derive(Clone, Debug)]
pub(super) struct NodePair {
    pub(super) leader: NodeAddress,
    pub(super) follower: NodeAddress,
}

/// The name and address of a node.
#[derive(Clone, Debug)]
pub(super) struct NodeAddress {
    pub(super) name: String,
    pub(super) address: String,
}

/// A key that one client writes, with the time at which each write was acknowledged.
#[derive(Debug)]
pub(super) struct StalenessProbe {
    pub(super) key: String,
    written_at: RefCell<Vec<Instant>>,
}

/// The latency of reads or writes, and the staleness of reads.
#[derive(Clone, Debug)]
pub(super) struct ReadStatistics {
    pub(super) measured: Measurement,
    /// How many reads returned a value that had been replaced.
    pub(super) stale: u64,
    /// The maximum staleness: the longest time since a returned value was overwritten.
    pub(super) age_max: Duration,
}

impl NodePair {
    /// Finds the leader and a follower in a cluster that runs the Redis-compatible store.
    pub(super) async fn find(cluster: &Cluster) -> CommandResult<Self> {
        let mut leader = None;
        let mut follower = None;
        for address in cluster.addresses() {
            let status = status::request_status(cluster, address).await;
            if status.is_null() {
                continue;
            }
            let api::node::NodeStatus { system, node, role, isolation, .. } = api::read(&status);
            if system != "store" {
                return Err(CommandError::usage(format!(
                    "{address} runs the system {}. Start the store with `archipel up --system redis`, or give the \
                     addresses of its nodes with --cluster.",
                    if system.is_empty() { "kv" } else { &system }
                )));
            }
            if isolation.is_some() {
                continue;
            }
            let name = node.name;
            let slot = if role == "leader" { &mut leader } else { &mut follower };
            slot.get_or_insert(NodeAddress { name, address: address.clone() });
        }
        let leader: NodeAddress = leader.ok_or_else(|| {
            let message = format!(
                "None of {} is the leader. Start a cluster with `archipel up --system redis`, or give the addresses \
                 of all its nodes with --cluster.",
                cluster.addresses().join(", ")
            );
            CommandError::new(Exit::Unavailable, message)
        })?;
        let follower = follower.unwrap_or_else(|| leader.clone());
        Ok(Self { leader, follower })
    }
}

/// Connects to a node.
pub(super) async fn connect(cluster: &Cluster, node: &NodeAddress) -> CommandResult<Connection> {
    let opened = Connection::open(&node.address, cluster.connect_options(), CONNECT_TIMEOUT).await;
    opened.map_err(|error| {
        let message =
            format!("{} cannot be reached: {}.", node.name, client::describe_io_error(&error));
        CommandError::new(Exit::Unavailable, message)
    })
}

/// Sends a request over a connection. An unsuccessful response is an error.
pub(super) async fn exchange(
    connection: &mut Connection,
    cluster: &Cluster,
    node: &NodeAddress,
    request: &Request<'_>,
    headers: &str,
) -> CommandResult<Response> {
    let mut bytes = Vec::new();
    let mut response = Response::default();
    request.write(&(headers.to_owned() + cluster.connect_options().headers()), &mut bytes);
    let result = connection.exchange(&bytes, &mut response).await;
    let reason = match result {
        Ok(()) if response.status < 300 => return Ok(response),
        Ok(()) => String::from_utf8_lossy(&response.body).trim_end().to_owned(),
        Err(error) => client::describe_io_error(&error),
    };
    Err(CommandError::new(
        Exit::Unavailable,
        format!("The request to {} failed: {reason}", node.name),
    ))
}

impl StalenessProbe {
    /// Creates a probe with a random key.
    pub(super) fn new() -> Self {
        let key = format!("level-{:08x}", host_io::random_u64() >> 32);
        Self { key, written_at: RefCell::default() }
    }

    /// Writes increasing numbers forever.
    pub(super) async fn write_continuously(
        &self,
        cluster: &Cluster,
        leader: &NodeAddress,
    ) -> CommandResult<()> {
        let mut connection = connect(cluster, leader).await?;
        loop {
            self.write(&mut connection, cluster, leader).await?;
            sleep(WRITE_PAUSE).await;
        }
    }

    /// Writes the next number.
    pub(super) async fn write(
        &self,
        connection: &mut Connection,
        cluster: &Cluster,
        node: &NodeAddress,
    ) -> CommandResult<()> {
        let number = self.written_at.borrow().len().to_string();
        let path = format!("/key/{}", encode(&self.key));
        let request = Request { method: "PUT", path: &path, body: &number };
        exchange(connection, cluster, node, &request, "").await?;
        self.written_at.borrow_mut().push(Instant::now());
        Ok(())
    }

    /// Measures the requests of one client. A read returns the number that it has found, and a write returns null.
    pub(super) async fn measure(
        &self,
        duration: Duration,
        mut request: impl AsyncFnMut() -> CommandResult<Value>,
    ) -> CommandResult<ReadStatistics> {
        let load = ClosedLoop::start(Duration::ZERO, duration);
        let mut stale = 0;
        let mut age_max = Duration::ZERO;
        while let Some(sent_at) = load.next_request() {
            let number = request().await?;
            load.record(sent_at, true);
            if let Some(age) = self.age(&number, sent_at) {
                stale += 1;
                age_max = age_max.max(age);
            }
            // The writer runs on the same thread, and needs its turn.
            tokio::task::yield_now().await;
        }
        Ok(ReadStatistics { measured: load.measurement(), stale, age_max })
    }

    /// Returns how long before the read was sent `number` had been overwritten; `None` if it was still current.
    fn age(&self, number: &Value, sent_at: Instant) -> Option<Duration> {
        let number = usize::try_from(number.as_u64()?).ok()?;
        let replaced = *self.written_at.borrow().get(number + 1)?;
        (replaced < sent_at).then(|| sent_at - replaced)
    }

    /// Removes the key.
    pub(super) async fn remove(&self, cluster: &Cluster) {
        let path = format!("/key/{}", encode(&self.key));
        // An error is ignored: the key is small, and no other client uses it.
        let _ = cluster.send(&Request { method: "DELETE", path: &path, body: "" }).await;
    }
}

impl ReadStatistics {
    pub(super) fn quantile(&self, part: f64) -> Duration {
        Duration::from_micros(self.measured.latencies.value_at_quantile(part))
    }
}

/// Formats a duration in microseconds or milliseconds.
pub(super) fn format_duration(duration: Duration) -> String {
    match duration.as_micros() {
        us @ 0..1000 => format!("{us} µs"),
        us @ 1000..10_000 => format!("{:.1} ms", us as f64 / 1000.0),
        us => format!("{} ms", us / 1000),
    }
}
