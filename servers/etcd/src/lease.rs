//! The service Lease: granting, renewing and revoking leases.

use std::future::ready;

use ::etcd_messages::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    LeaseLeasesRequest, LeaseLeasesResponse, LeaseRevokeRequest, LeaseRevokeResponse, LeaseStatus,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
};
use ::kv::{
    Command, KEEP_ALIVE_MANY_FORMAT, KEEP_ALIVE_MANY_MAX, LeaseId, Query, Response as KvResponse,
};
use event_loop::sleep_until_deadline;
use kv_service::RenewalOutcome;
use service::RetryBudget;
use system_access::kv::random_lease_id;
use tokio::{
    sync::mpsc,
    time::{Duration, Instant},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Status, Streaming};

use super::{Deadline, EtcdService, errors, streaming::Responses, unexpected_response};

/// The maximum number of responses queued for a client.
const RESPONSES_WAITING_MAX: usize = 16;

/// How long the renewals of a client with many leases are collected for a batch.
const BATCH_WINDOW: Duration = Duration::from_millis(100);

/// How long a batch of renewals is retried, as a multiple of the request timeout.
const RETRIED_TIMEOUTS: u32 = 3;

impl EtcdService {
    pub(crate) async fn lease_grant(
        &self,
        request: LeaseGrantRequest,
    ) -> Result<LeaseGrantResponse, Status> {
        let LeaseGrantRequest { ttl, id } = request;
        let lease = if id == 0 { random_lease_id() } else { LeaseId(id) };
        let (lease, seconds, revision) = self.grant(lease, ttl).await?;
        Ok(LeaseGrantResponse {
            header: self.header(revision),
            id: lease.0,
            ttl: seconds,
            error: String::new(),
        })
    }

    pub(crate) async fn lease_revoke(
        &self,
        request: LeaseRevokeRequest,
    ) -> Result<LeaseRevokeResponse, Status> {
        let lease = LeaseId(request.id);
        match self.execute(Command::Revoke { lease }).await? {
            KvResponse::Revision(revision) => {
                Ok(LeaseRevokeResponse { header: self.header(revision) })
            }
            response => Err(unexpected_response(&response)),
        }
    }

    pub(crate) fn lease_keep_alive(
        &self,
        request: Streaming<LeaseKeepAliveRequest>,
    ) -> Responses<LeaseKeepAliveResponse> {
        let (responses, outgoing) = mpsc::channel(RESPONSES_WAITING_MAX);
        let etcd = self.clone();
        tokio::spawn(async move {
            tokio::select! {
                () = etcd.serve_keep_alive(request, &responses) => {}
                status = etcd.wait_for_outage() => drop(responses.send(Err(status)).await),
            }
        });
        Box::pin(ReceiverStream::new(outgoing))
    }

    pub(crate) async fn lease_time_to_live(
        &self,
        request: LeaseTimeToLiveRequest,
    ) -> Result<LeaseTimeToLiveResponse, Status> {
        let LeaseTimeToLiveRequest { id, keys: with_keys } = request;
        let command = Command::TimeLeft { lease: LeaseId(id), with_keys };
        match self.execute(command).await? {
            KvResponse::TimeLeft { seconds, granted, keys, revision } => {
                Ok(LeaseTimeToLiveResponse {
                    header: self.header(revision),
                    id,
                    ttl: seconds,
                    granted_ttl: granted.cast_signed(),
                    keys,
                })
            }
            response => Err(unexpected_response(&response)),
        }
    }

    pub(crate) async fn lease_leases(
        &self,
        _: LeaseLeasesRequest,
    ) -> Result<LeaseLeasesResponse, Status> {
        match self.run_query(Query::Leases, false).await? {
            KvResponse::Leases { revision, leases } => Ok(LeaseLeasesResponse {
                header: self.header(revision),
                leases: leases.into_iter().map(|lease| LeaseStatus { id: lease.0 }).collect(),
            }),
            response => Err(unexpected_response(&response)),
        }
    }

    /// Grants a lease. Returns its id, its time to live in seconds, and the store's revision.
    pub(super) async fn grant(
        &self,
        lease: LeaseId,
        ttl: i64,
    ) -> Result<(LeaseId, i64, u64), Status> {
        let command = Command::Grant { lease, seconds: u64::try_from(ttl).unwrap_or(0) };
        match self.execute(command).await? {
            KvResponse::Granted { lease, seconds, revision } => {
                Ok((lease, seconds.cast_signed(), revision))
            }
            response => Err(unexpected_response(&response)),
        }
    }

    /// Responds to each request of a stream, until the client disconnects or a renewal fails. Requests that arrive
    /// together are renewed as a batch.
    async fn serve_keep_alive(
        &self,
        mut requests: Streaming<LeaseKeepAliveRequest>,
        responses: &mpsc::Sender<Result<LeaseKeepAliveResponse, Status>>,
    ) {
        // The first request was already counted against the rate limit when the stream was opened.
        let mut is_first = true;
        let mut is_batching = false;
        let mut leases = Vec::new();
        loop {
            let renewed = tokio::select! {
                gathered = self.collect_requests(&mut requests, &mut leases, is_batching, &mut is_first) => {
                    match gathered {
                        Ok(true) if leases.is_empty() => return,
                        Err(status) if leases.is_empty() => Err(status),
                        // Renew the collected leases first. If the stream has ended or failed, the next read reports
                        // that again.
                        _ => self.respond_to_renewals(&mut leases).await,
                    }
                }
                () = responses.closed() => return,
            };
            match renewed {
                Ok(renewed) => {
                    is_batching = renewed.len() > 1 && leases.is_empty();
                    for response in renewed {
                        if responses.send(Ok(response)).await.is_err() {
                            return;
                        }
                    }
                }
                Err(status) => return drop(responses.send(Err(status)).await),
            }
        }
    }

    /// Collects the leases of all requests that have arrived, at least one. If the client renews many leases, waits
    /// briefly for more requests, unless the client is above its rate limit. Returns true if the stream has ended.
    async fn collect_requests(
        &self,
        requests: &mut Streaming<LeaseKeepAliveRequest>,
        leases: &mut Vec<LeaseId>,
        is_batching: bool,
        is_first: &mut bool,
    ) -> Result<bool, Status> {
        let mut deadline = None;
        while leases.len() < KEEP_ALIVE_MANY_MAX {
            let request = tokio::select! {
                biased;
                request = requests.message() => request?,
                // Return without a timer: even one that is already due would delay the renewal until the next
                // millisecond.
                () = ready(()), if !is_batching && !leases.is_empty() => return Ok(false),
                () = sleep_until_deadline(deadline) => return Ok(false),
            };
            let Some(request) = request else {
                return Ok(true);
            };
            leases.push(LeaseId(request.id));
            if !std::mem::take(is_first) && self.client.throttle().await {
                return Ok(false);
            }
            deadline.get_or_insert_with(|| Instant::now() + BATCH_WINDOW);
        }
        Ok(false)
    }

    /// Renews leases. While the log is stalled, the responses report the time that remains without the renewal. Leases
    /// that get no response then stay in `leases`, so that they do not hold up the stream's other leases.
    async fn respond_to_renewals(
        &self,
        leases: &mut Vec<LeaseId>,
    ) -> Result<Vec<LeaseKeepAliveResponse>, Status> {
        let requested = std::mem::take(leases);
        if !self.accepts_time_left {
            return self.keep_alive_many(&requested).await;
        }
        let etcd = self.clone();
        let batch = requested.clone();
        let renewal = async move { etcd.keep_alive_many(&batch).await };
        let stalled = match self.renewals.unless_stalled(renewal).await {
            RenewalOutcome::Finished(result) => return result,
            RenewalOutcome::Stalled(stalled) => stalled,
        };
        let caller = self.caller_at(&stalled.view)?;
        let mut responses = Vec::new();
        for lease in requested {
            let left = stalled.time_left(caller.as_ref(), lease);
            match left.map_err(|error| errors::fatal_error(&error))? {
                Some(left) => {
                    responses.push(self.keep_alive_response(lease, left.seconds, left.revision));
                }
                None => leases.push(lease),
            }
        }
        Ok(responses)
    }

    /// Renews leases with one command, if all members support it and the caller may renew all of them.
    async fn keep_alive_many(
        &self,
        leases: &[LeaseId],
    ) -> Result<Vec<LeaseKeepAliveResponse>, Status> {
        if leases.len() > 1 && self.node_server.written_format() >= KEEP_ALIVE_MANY_FORMAT {
            let budget =
                RetryBudget::from(RETRIED_TIMEOUTS * self.node_server.limits.request_timeout);
            let command = Command::KeepAliveMany { leases: leases.to_vec() };
            // The batch need not be dropped at its stream's deadline, so the node may hold it until there is a leader.
            let etcd = Self { deadline: Deadline::default(), ..self.clone() };
            match etcd.execute_with(command, None, budget.idempotent(true)).await {
                Ok(KvResponse::KeptAlive { revision, seconds }) => {
                    let renewed = leases.iter().zip(seconds);
                    let renewed = renewed.map(|(lease, seconds)| {
                        self.keep_alive_response(*lease, seconds, revision)
                    });
                    return Ok(renewed.collect());
                }
                Ok(response) => return Err(unexpected_response(&response)),
                Err(status) if is_permission_error(&status) => {}
                // Do not fall back to single renewals: they would take longer than the leases last.
                Err(status) => return Err(status),
            }
        }
        // If the caller may not renew all leases, separate renewals show which lease is refused.
        let mut renewed = Vec::with_capacity(leases.len());
        for lease in leases {
            renewed.push(self.keep_alive(*lease).await?);
        }
        Ok(renewed)
    }

    fn keep_alive_response(
        &self,
        lease: LeaseId,
        seconds: u64,
        revision: u64,
    ) -> LeaseKeepAliveResponse {
        let header = self.header(revision);
        LeaseKeepAliveResponse { header, id: lease.0, ttl: seconds.cast_signed() }
    }

    async fn keep_alive(&self, lease: LeaseId) -> Result<LeaseKeepAliveResponse, Status> {
        let budget = self.node_server.retry_budget();
        if self.node_server.written_format() >= KEEP_ALIVE_MANY_FORMAT
            && self.node_server.node.status().leader.is_some()
            && host_io::current_trace_context().is_none()
            && self.caller().await?.is_none()
            && let Some(renewal) =
                self.renewals.renew(lease, budget).await.map_err(errors::write_error)?
        {
            return Ok(self.keep_alive_response(lease, renewal.seconds, renewal.revision));
        }
        match self.execute(Command::KeepAlive { lease }).await? {
            KvResponse::Granted { lease, seconds, revision } => {
                Ok(self.keep_alive_response(lease, seconds, revision))
            }
            response => Err(unexpected_response(&response)),
        }
    }
}

fn is_permission_error(status: &Status) -> bool {
    matches!(status.code(), Code::PermissionDenied | Code::Unauthenticated | Code::InvalidArgument)
}

/// The lease has expired or was revoked.
pub(super) fn not_found() -> Status {
    errors::store_error(::kv::Failure::LeaseNotFound)
}
