//! Runs operations on one server.

use std::time::{Duration, Instant};

use etcd_messages::etcdserverpb::{
    CompactionRequest, HashKvRequest, LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest,
    LeaseLeasesRequest, LeaseRevokeRequest, LeaseTimeToLiveRequest, PutRequest, RangeRequest,
    kv_client::KvClient, lease_client::LeaseClient, maintenance_client::MaintenanceClient,
    watch_client::WatchClient,
};
use futures_util::future::join_all;
use harness::TIMEOUT;
use tokio::time::{sleep, timeout};
use tonic::{Code, Response, Status, transport::Channel};

use super::{
    operation::Operation,
    response::{self, ComparableResponse},
    stream::{MARK, STREAMS, Stream},
};

/// A server and its watch streams.
#[derive(Debug)]
pub(crate) struct Endpoint {
    kv: KvClient<Channel>,
    lease: LeaseClient<Channel>,
    maintenance: MaintenanceClient<Channel>,
    pub(crate) streams: Vec<Stream>,
    /// The newest compacted revision.
    compacted: i64,
}

impl Endpoint {
    /// Connects to a server, as in `http://127.0.0.1:2379`.
    pub(crate) async fn connect(address: &str) -> Self {
        let channel = Channel::from_shared(address.to_owned()).expect("an address is well formed");
        let channel = channel.connect_lazy();
        let mut streams = Vec::new();
        for _ in 0..STREAMS {
            streams.push(Stream::open(WatchClient::new(channel.clone())).await);
        }
        Self {
            kv: KvClient::new(channel.clone()),
            lease: LeaseClient::new(channel.clone()),
            maintenance: MaintenanceClient::new(channel),
            streams,
            compacted: 0,
        }
    }

    /// Runs an operation with real revisions.
    pub(crate) async fn perform(&mut self, operation: Operation) -> ComparableResponse {
        match timeout(3 * TIMEOUT, self.perform_without_timeout(operation)).await {
            Ok(response) => response,
            Err(_) => ComparableResponse::of_text(format!("no answer in {:?}", 3 * TIMEOUT)),
        }
    }

    async fn perform_without_timeout(&mut self, operation: Operation) -> ComparableResponse {
        match operation {
            Operation::Put(put) => {
                ComparableResponse::of(self.kv.put(put).await, |response| response.header.as_mut())
            }
            Operation::Range(range) => {
                ComparableResponse::of(self.kv.range(range).await, |response| {
                    response.header.as_mut()
                })
            }
            Operation::DeleteRange(delete) => {
                ComparableResponse::of(self.kv.delete_range(delete).await, |response| {
                    response.header.as_mut()
                })
            }
            Operation::Txn(txn) => {
                ComparableResponse::of(self.kv.txn(txn).await, |response| response.header.as_mut())
            }
            Operation::Compact { revision, physical } => self.compact(revision, physical).await,
            Operation::Watch { stream, create } => ComparableResponse::of_text(
                self.streams[stream].create(create, self.compacted).await,
            ),
            Operation::CancelWatch { stream, watch } => {
                // Both servers deliver past events within a moment, but not at the same time.
                self.sync().await;
                ComparableResponse::of_text(self.streams[stream].cancel(watch).await)
            }
            Operation::Progress { stream } => {
                self.sync().await;
                ComparableResponse::of_text(self.streams[stream].progress().await)
            }
            Operation::WaitForExpiry { lease } => self.wait_for_expiry(lease).await,
            Operation::Checkpoint => self.checkpoint().await,
            lease => self.perform_on_lease(lease).await,
        }
    }

    async fn perform_on_lease(&mut self, operation: Operation) -> ComparableResponse {
        match operation {
            Operation::Grant { lease, ttl_s } => {
                ComparableResponse::of(self.grant(lease, ttl_s).await, |response| {
                    response.header.as_mut()
                })
            }
            Operation::GrantAndRevoke { lease, ttl_s } => self.grant_and_revoke(lease, ttl_s).await,
            Operation::Revoke { lease } => {
                let revoked = self.lease.lease_revoke(LeaseRevokeRequest { id: lease }).await;
                ComparableResponse::of(revoked, |response| response.header.as_mut())
            }
            Operation::KeepAlive { lease } => self.keep_alive(lease).await,
            Operation::TimeToLive { lease, keys } => {
                let request = LeaseTimeToLiveRequest { id: lease, keys };
                let response = self.lease.lease_time_to_live(request).await;
                ComparableResponse::of(
                    response.map(|response| response.map(response::without_time)),
                    |response| response.header.as_mut(),
                )
            }
            Operation::Leases => {
                let response = self.lease.lease_leases(LeaseLeasesRequest {}).await;
                ComparableResponse::of(
                    response.map(|response| response.map(response::without_order)),
                    |response| response.header.as_mut(),
                )
            }
            other => unreachable!("{other:?} is done elsewhere"),
        }
    }

    async fn wait_for_expiry(&mut self, lease: i64) -> ComparableResponse {
        while let Ok(listed) = self.lease.lease_leases(LeaseLeasesRequest {}).await {
            if listed.get_ref().leases.iter().all(|listed| listed.id != lease) {
                return ComparableResponse::of_text(String::from("the lease has expired"));
            }
            // Sleep: this is the polling interval.
            sleep(Duration::from_millis(100)).await;
        }
        ComparableResponse::of_text(String::from("the leases are not listed"))
    }

    /// Waits for all watches before a compaction: the previous value of an event is read when the event is sent.
    async fn compact(&mut self, revision: i64, physical: bool) -> ComparableResponse {
        self.sync().await;
        let compacted = self.kv.compact(CompactionRequest { revision, physical }).await;
        if compacted.is_ok() {
            self.compacted = revision;
        }
        ComparableResponse::of(compacted, |response| response.header.as_mut())
    }

    async fn grant(
        &mut self,
        lease: i64,
        ttl_s: i64,
    ) -> Result<Response<LeaseGrantResponse>, Status> {
        self.lease.lease_grant(LeaseGrantRequest { ttl: ttl_s, id: lease }).await
    }

    async fn grant_and_revoke(&mut self, lease: i64, ttl_s: i64) -> ComparableResponse {
        let start = Instant::now();
        let mut granted = self.grant(lease, ttl_s).await;
        if let Ok(response) = &mut granted {
            let given = response.get_mut();
            let revoke = LeaseRevokeRequest { id: given.id };
            if lease == 0 && given.id > 0 {
                given.id = 0;
            }
            // On a slow machine, a short lease may expire before it is revoked.
            let ttl = Duration::from_secs(given.ttl.unsigned_abs());
            if let Err(status) = self.lease.lease_revoke(revoke).await
                && (status.code() != Code::NotFound || start.elapsed() < ttl)
            {
                return ComparableResponse::of_text(format!(
                    "revoke: {}",
                    response::of_status(&status)
                ));
            }
        }
        ComparableResponse::of(granted, |response| response.header.as_mut())
    }

    async fn keep_alive(&mut self, lease: i64) -> ComparableResponse {
        let request = tokio_stream::once(LeaseKeepAliveRequest { id: lease });
        let mut responses = match self.lease.lease_keep_alive(request).await {
            Ok(responses) => responses.into_inner(),
            Err(status) => return ComparableResponse::of_text(response::of_status(&status)),
        };
        match responses.message().await.transpose() {
            Some(first) => ComparableResponse::of(first.map(Response::new), |response| {
                response.header.as_mut()
            }),
            None => ComparableResponse::of_text(String::from("the stream ended without an answer")),
        }
    }

    async fn checkpoint(&mut self) -> ComparableResponse {
        let revision = self.sync().await;
        // A linearizable read makes a lagging member catch up.
        let caught_up = RangeRequest { key: MARK.into(), ..RangeRequest::default() };
        if let Err(status) = self.kv.range(caught_up).await {
            return ComparableResponse::of_text(response::of_status(&status));
        }
        let mut hash = self.maintenance.hash_kv(HashKvRequest { revision }).await;
        if let Ok(response) = &mut hash {
            // This field was added in etcd 3.6, so older servers lack it.
            response.get_mut().hash_revision = 0;
        }
        ComparableResponse::of(hash, |response| response.header.as_mut())
    }

    /// Waits until all watches have delivered all events, and returns the newest revision.
    async fn sync(&mut self) -> i64 {
        if self.streams.iter().any(|stream| stream.has_past_watch) {
            let Some(revision) = self.put_mark().await else { return 0 };
            let catching_up = self.streams.iter_mut().map(|stream| stream.catch_up(revision));
            join_all(catching_up).await;
        }
        let Some(revision) = self.put_mark().await else { return 0 };
        for stream in &mut self.streams {
            stream.wait_until_synced(revision).await;
        }
        revision
    }

    /// Writes a marker, and returns its revision.
    async fn put_mark(&mut self) -> Option<i64> {
        let mark = PutRequest { key: MARK.into(), ..PutRequest::default() };
        Some(self.kv.put(mark).await.ok()?.into_inner().header?.revision)
    }
}
