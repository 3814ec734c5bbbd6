//! etcd's v3 API: gRPC, on the same port as HTTP/1.1.
//!
//! ```text
//! connection ─▶ http2 ─▶ server ─┬▶ methods ─▶ kv  lease  watch  cluster  maintenance  auth  election  health
//!            └─────────▶ gateway ┘             └ convert: etcd's messages ◀─▶ the store's   errors: in etcd's words
//! ```
//! Like every server it contains no rules: a request becomes a command or a query of the store, and its response a
//! message.

mod auth;
mod auto_compaction;
mod call_metrics;
mod cluster;
mod compression;
mod convert;
mod deadline;
mod election;
mod errors;
mod gateway;
mod health;
mod http2;
mod import;
mod kv;
mod lease;
mod maintenance;
mod methods;
mod metrics;
mod require_leader;
mod reserved;
mod returned_items;
mod server;
mod snapshot;
mod streaming;
mod unary;
mod version;
mod watch;

pub use http2::fuzzing;

use std::{io, sync::Arc};

use ::etcd_messages::etcdserverpb::ResponseHeader;
use ::kv::{Command, Failure, Query, Response as KvResponse};
use http_body_util::BodyExt;
use kernel::{ReadView, Session, Wire};
use raft::Request;
use service::{RetryBudget, SharedReads};
use tonic::Status;

use framework::{
    BoxFuture, ClientInfo, HostClock, NodeServer, SharedPortProtocol, StreamedBody,
    access::{self, Token},
    consistency::local_view,
    handshake::AcceptedConnection,
};
use http::{Request as HttpRequest, Response};
use hyper::body::Incoming;
use system_access::kv::{AUTH_RETRIES_MAX, KvServer, is_auth_outdated, quota};
use tokio::sync::watch::{Receiver, Sender};

use deadline::Deadline;
pub use import::{EtcdSnapshot, SnapshotSummary, archive_format};
pub use metrics::write as write_metrics;
pub use snapshot::save_snapshot;
pub use version::ROUTES;

/// The version of etcd whose API is served. From 3.5.13 on, clients rely on progress notifications of watches.
pub(crate) const VERSION: &str = "3.5.21";

/// The version of the cluster's data, in etcd's numbering.
pub(crate) const CLUSTER_VERSION: &str = "3.5.0";

/// The largest request, in bytes.
pub(crate) const REQUEST_BYTES_MAX: usize = 1_572_864;

/// The largest message that is received, in bytes. etcd returns a different error for messages between the request
/// limit and this limit.
pub(crate) const MESSAGE_BYTES_MAX: usize = REQUEST_BYTES_MAX + (512 << 10);

/// The services of one node. Cheap to clone.
#[derive(Clone, Debug)]
pub struct EtcdService {
    node_server: Arc<NodeServer>,
    watch_hub: Arc<kv_service::WatchHub>,
    reads: SharedReads,
    renewals: Arc<kv_service::Renewals>,
    elections: kv_service::Elections,
    /// `None` if the node's memory has no limit.
    returned_items: Option<returned_items::ReturnedItems>,
    /// Sends repeated notifications while this node cannot keep its streams up to date.
    outages: Sender<require_leader::Outage>,
    /// The token of the request, which identifies the user.
    token: Option<Token>,
    /// The connected client. Its certificate identifies the user of requests without a token.
    client: Arc<ClientInfo>,
    /// True if the request must fail when there is no leader.
    requires_leader: bool,
    /// True if the client honours the time to live in a renewal response, which may then be less than the lease's full
    /// length.
    accepts_time_left: bool,
    /// When the client gives up on the request.
    deadline: Deadline,
    /// The session of the request, if it has an idempotency key. With a session, a retried request takes effect once.
    /// gRPC clients have no sessions.
    session: Option<Session>,
}

impl EtcdService {
    /// The services of the node behind `server`. Must be called within a tokio runtime.
    #[must_use]
    pub fn new(server: &KvServer) -> Self {
        let node_server = &server.server;
        let watch_hub = server.system.watch_hub(server);
        node_server.traffic.calls.register(methods::METHODS.iter().map(|method| method.path));
        if let Some(retention) = node_server.limits.history_retention {
            auto_compaction::start(node_server.node.clone(), retention);
        }
        let node = framework::local_node(&node_server.node);
        Self {
            node_server: Arc::new(node_server.clone()),
            watch_hub: Arc::clone(watch_hub),
            renewals: kv_service::Renewals::new(&node),
            reads: SharedReads::new(&node),
            elections: kv_service::Elections::new(watch_hub),
            returned_items: node_server
                .limits
                .response_bytes_max
                .map(returned_items::ReturnedItems::new),
            outages: require_leader::report_outages(node_server.clone()),
            token: None,
            client: Arc::default(),
            requires_leader: false,
            accepts_time_left: true,
            deadline: Deadline::default(),
            session: None,
        }
    }

    /// The services for a connected client.
    fn for_client(self, client: Arc<ClientInfo>) -> Self {
        Self { client, ..self }
    }

    /// Executes a command through the log, on behalf of the caller.
    async fn execute(&self, command: Command) -> Result<KvResponse, Status> {
        self.execute_with(command, None, self.node_server.retry_budget()).await
    }

    /// Like [`EtcdService::execute`], with an explicit retry budget. In a session, a retried request takes effect once.
    async fn execute_with(
        &self,
        command: Command,
        mut session: Option<Session>,
        budget: RetryBudget,
    ) -> Result<KvResponse, Status> {
        if quota::is_exceeded(&self.node_server, &command).await {
            return Err(errors::store_error(Failure::NoSpace));
        }
        let mut attempts = 0..AUTH_RETRIES_MAX;
        loop {
            let caller = self.caller().await?;
            let user_session = session.map(|session| match &caller {
                Some(caller) => host_io::session_of_user(session, &caller.user),
                None => session,
            });
            let data = match caller {
                Some(_) => command.clone().by(caller).to_bytes(),
                None => command.to_bytes(),
            };
            let request = Request::Command { data, session: user_session };
            self.wait_for_leader().await?;
            let submit = || self.node_server.node.submit(request.clone());
            let response = budget.run(&HostClock, submit).await.map_err(errors::write_error)?;
            let response = KvResponse::from_bytes(response)
                .map_err(|_| errors::internal_error("a response cannot be decoded"))?;
            if !is_auth_outdated(&response) || attempts.next().is_none() {
                return into_result(response);
            }
            self.read_view(false).await?;
            session = session.map(access::session_after_refusal);
        }
    }

    /// A linearizable read view, or, if `serializable`, this node's own tables as far as it has applied the log.
    async fn read_view(&self, serializable: bool) -> Result<ReadView, Status> {
        let view = if serializable {
            local_view(&self.node_server.node).await
        } else if host_io::current_trace_context().is_some() {
            // A traced request reads on its own, because a shared read belongs to no trace.
            self.node_server.read().await
        } else {
            self.reads.read_with_others().await
        };
        view.map_err(errors::read_error)
    }

    /// Runs a query on behalf of the caller. A potentially slow query runs on a blocking thread.
    async fn run_query(&self, query: Query, serializable: bool) -> Result<KvResponse, Status> {
        let view = self.read_view(serializable).await?;
        let is_single_key = matches!(&query, Query::Range(range) if range.is_single_key());
        let query = query.by(self.caller_at(&view)?);
        let response = if is_single_key {
            query.respond(&view)
        } else {
            let response = tokio::task::spawn_blocking(move || query.respond(&view));
            response.await.expect("a read does not panic")
        };
        into_result(response.map_err(|error| errors::fatal_error(&error))?)
    }

    /// The header of a response.
    fn header(&self, revision: u64) -> Option<ResponseHeader> {
        let status = self.node_server.node.status();
        Some(ResponseHeader {
            cluster_id: self.cluster_id(),
            member_id: status.me.node.0,
            revision: revision.cast_signed(),
            raft_term: status.term.0,
        })
    }

    fn cluster_id(&self) -> u64 {
        // etcd's cluster ids have 64 bits, half of ours, and 0 means none.
        let low = u64::try_from(self.node_server.cluster.0 & u128::from(u64::MAX));
        low.expect("the mask leaves 64 bits").max(1)
    }
}

impl SharedPortProtocol for EtcdService {
    fn serves_path(&self, path: &str) -> bool {
        gateway::strip_prefix(path).is_some()
    }

    fn respond(
        &self,
        request: HttpRequest<Incoming>,
        client: &Arc<ClientInfo>,
    ) -> BoxFuture<'static, Response<StreamedBody>> {
        let etcd = self.clone().for_client(Arc::clone(client));
        Box::pin(async move {
            let response = etcd.respond_json(request).await;
            response.map(|body| StreamedBody::new(body.map_err(io::Error::other)))
        })
    }

    fn serve_http2(
        &self,
        connection: AcceptedConnection,
        stop: Receiver<bool>,
    ) -> BoxFuture<'static, ()> {
        let etcd = self.clone().for_client(connection.client);
        Box::pin(server::serve(connection.stream, etcd, stop))
    }
}

/// Turns refusals by the store into etcd's errors.
fn into_result(response: KvResponse) -> Result<KvResponse, Status> {
    match response {
        KvResponse::Failed(failure) => Err(errors::store_error(failure)),
        KvResponse::Invalid(invalid) => Err(Status::invalid_argument(invalid.to_string())),
        response => Ok(response),
    }
}

/// The store sent a response of the wrong kind, which is a bug.
fn unexpected_response(response: &KvResponse) -> Status {
    errors::internal_error(&format!("an unexpected response: {response:?}"))
}
