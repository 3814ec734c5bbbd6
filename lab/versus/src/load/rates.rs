//! Measures the rate and the latency of puts, reads and renewals.

use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd::etcdserverpb::{PutRequest, RangeRequest, kv_client::KvClient};
use hdrhistogram::Histogram;
use tokio::task::JoinSet;
use tonic::{Status, transport::Channel};

use super::{VALUE_BYTES, connect, renewals::RenewedLease};
use crate::plan::Plan;

/// The number of keys that are written and read in turn.
const KEYS: usize = 10_000;
/// Connections and caches warm up before the measurement.
const WARM_UP: Duration = Duration::from_secs(1);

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
}

/// The result of a measurement.
#[derive(Clone, Debug)]
pub(crate) struct Measurement {
    pub(crate) requests: u64,
    /// The requests including those of the warm-up, which use CPU time too.
    pub(crate) all_requests: u64,
    pub(crate) errors: u64,
    pub(crate) duration: Duration,
    /// Microseconds from request to response.
    pub(crate) latency_us: Histogram<u64>,
}

impl Measurement {
    fn new() -> Self {
        let latency_us = Histogram::new(3).expect("three digits are allowed");
        Self { requests: 0, all_requests: 0, errors: 0, duration: Duration::ZERO, latency_us }
    }

    fn record(&mut self, latency: Duration) {
        self.requests += 1;
        let latency_us =
            u64::try_from(latency.as_micros()).expect("no request takes thousands of years");
        self.latency_us.record(latency_us).expect("a histogram that grows takes every value");
    }

    /// Adds the results of another client or round.
    pub(crate) fn add(&mut self, other: &Self) {
        self.requests += other.requests;
        self.all_requests += other.all_requests;
        self.errors += other.errors;
        self.latency_us.add(&other.latency_us).expect("a histogram that grows takes every value");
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
    let start = Instant::now() + WARM_UP;
    let mut clients = JoinSet::new();
    for number in 0..load.clients {
        let first = number / plan.clients_per_connection % groups * members;
        let group = &channels[first..first + members];
        let client = LoadClient {
            members: group.iter().cloned().map(KvClient::new).collect(),
            lease_member: group[number % members].clone(),
            lease: None,
            kind: load.kind,
            next: number * 7919,
            value: Bytes::from(vec![b'v'; VALUE_BYTES]),
        };
        clients.spawn(client.run_requests(start, start + plan.duration));
    }
    let mut total = Measurement::new();
    while let Some(result) = clients.join_next().await {
        total.add(&result.map_err(|error| format!("a client ended: {error}"))?);
    }
    total.duration = plan.duration;
    if total.requests == 0 {
        return Err(format!(
            "no request of {load:?} succeeded, {} ended with errors",
            total.errors
        ));
    }
    Ok(total)
}

/// A client. It uses the members in turn, as etcd's own client does.
struct LoadClient {
    members: Vec<KvClient<Channel>>,
    /// The member at which the client renews its lease. The first renewal grants it.
    lease_member: Channel,
    lease: Option<RenewedLease>,
    kind: LoadKind,
    next: usize,
    value: Bytes,
}

impl LoadClient {
    /// Sends requests until `until`, and counts those that are sent after `from`.
    async fn run_requests(mut self, from: Instant, until: Instant) -> Measurement {
        let mut measured = Measurement::new();
        loop {
            let sent_at = Instant::now();
            if sent_at >= until {
                return measured;
            }
            let result = self.send_request().await;
            measured.all_requests += 1;
            if sent_at < from {
                continue;
            }
            match result {
                Ok(()) => measured.record(sent_at.elapsed()),
                Err(_) => measured.errors += 1,
            }
        }
    }

    async fn send_request(&mut self) -> Result<(), Status> {
        self.next = self.next.wrapping_add(1);
        let key = key((self.next % KEYS) as u64);
        let member = self.next % self.members.len();
        let kv = &mut self.members[member];
        match self.kind {
            LoadKind::Puts => {
                let put = PutRequest { key, value: self.value.clone(), ..PutRequest::default() };
                kv.put(put).await.map(drop)
            }
            LoadKind::Reads => {
                let range = RangeRequest { key, ..RangeRequest::default() };
                kv.range(range).await.map(drop)
            }
            LoadKind::Renewals => match &mut self.lease {
                Some(lease) => lease.renew().await,
                None => {
                    self.lease = Some(RenewedLease::grant(self.lease_member.clone()).await?);
                    Ok(())
                }
            },
        }
    }
}

/// The key with this number.
pub(super) fn key(number: u64) -> Bytes {
    Bytes::from(format!("key/{number:08}"))
}
