//! Measures the rate and the latency of puts, reads and renewals.

use std::time::Duration;

use bytes::Bytes;
use etcd_messages::etcdserverpb::{PutRequest, RangeRequest};
use kernel::Rng;
use load::{ClosedLoop, Measurement};
use tokio::task::JoinSet;
use tonic::transport::Channel;

use super::{VALUE_BYTES, connect, renewals::RenewedLease, unary::UnaryClient};
use crate::plan::Plan;

/// The number of distinct keys that most loads use.
const KEYS: u64 = 10_000;
/// Connections and caches warm up before the measurement.
const WARM_UP: Duration = Duration::from_millis(300);

/// What clients request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LoadKind {
    /// Puts of one key each.
    Puts,
    /// Linearizable ranges of one key each.
    Reads,
    /// Renewals of a lease, on one stream for each client.
    Renewals,
}

impl LoadKind {
    /// The name of one request.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Puts => "put",
            Self::Reads => "get",
            Self::Renewals => "renewal",
        }
    }
}

/// The load on a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Load {
    pub(crate) kind: LoadKind,
    /// The number of clients. Each waits for a response before its next request.
    pub(crate) clients: usize,
    /// The number of different keys, from which each request draws at random.
    pub(crate) keys: u64,
}

impl Load {
    /// A load on few keys.
    pub(crate) const fn new(kind: LoadKind, clients: usize) -> Self {
        Self { kind, clients, keys: KEYS }
    }
}

/// Puts a cluster under load.
///
/// # Errors
/// If a member cannot be reached, or no request succeeds.
pub(crate) async fn run(
    addresses: &[String],
    load: Load,
    plan: &Plan,
) -> Result<Measurement, String> {
    let members = addresses.len();
    let groups = load.clients.div_ceil(plan.clients_per_connection * members);
    let channels = connect(addresses, groups * members).await?;
    let path =
        if load.kind == LoadKind::Puts { "/etcdserverpb.KV/Put" } else { "/etcdserverpb.KV/Range" };
    let mut connections = Vec::new();
    for address in addresses.iter().cycle().take(groups * members) {
        let connection = UnaryClient::connect(address, path).await;
        connections.push(connection.map_err(|error| format!("{address}: {error}"))?);
    }
    let running = ClosedLoop::start(WARM_UP, plan.duration);
    let mut clients = JoinSet::new();
    for number in 0..load.clients {
        let first = number / plan.clients_per_connection % groups * members;
        let client = LoadClient {
            members: connections[first..first + members].to_vec(),
            lease_member: channels[first + number % members].clone(),
            lease: None,
            load,
            rng: Rng::new(number as u64),
            next: number,
            value: Bytes::from(vec![b'v'; VALUE_BYTES]),
        };
        clients.spawn(client.run_requests(running.clone()));
    }
    clients.join_all().await;
    let total = running.measurement();
    if total.latencies.is_empty() {
        return Err(format!(
            "no request of {load:?} succeeded, {} ended with errors",
            total.failed
        ));
    }
    Ok(total)
}

/// A client. It sends requests to the members round-robin, as etcd's own client does.
struct LoadClient {
    members: Vec<UnaryClient>,
    /// The member through which the client renews its lease. The lease is granted on the first renewal.
    lease_member: Channel,
    lease: Option<RenewedLease>,
    load: Load,
    rng: Rng,
    next: usize,
    value: Bytes,
}

impl LoadClient {
    async fn run_requests(mut self, load: ClosedLoop) {
        while let Some(sent_at) = load.next_request() {
            load.record(sent_at, self.send_request().await);
        }
    }

    /// True if the request has succeeded.
    async fn send_request(&mut self) -> bool {
        self.next = self.next.wrapping_add(1);
        let key = key(self.rng.below(self.load.keys));
        let member = self.next % self.members.len();
        let kv = &self.members[member];
        match self.load.kind {
            LoadKind::Puts => {
                let put = PutRequest { key, value: self.value.clone(), ..PutRequest::default() };
                kv.call(&put).await
            }
            LoadKind::Reads => {
                let range = RangeRequest { key, ..RangeRequest::default() };
                kv.call(&range).await
            }
            LoadKind::Renewals => match &mut self.lease {
                Some(lease) => lease.renew().await.is_ok(),
                None => {
                    self.lease = RenewedLease::grant(self.lease_member.clone()).await.ok();
                    self.lease.is_some()
                }
            },
        }
    }
}

/// The key with this number.
pub(super) fn key(number: u64) -> Bytes {
    Bytes::from(format!("key/{number:08}"))
}
