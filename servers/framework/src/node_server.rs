//! [`CommonServer`]: the HTTP server of one node. [`NodeServer`] adds what needs a replicated log.

use std::{
    convert::Infallible,
    ops::Deref,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use http_body_util::Full;
use hyper::{Request, Response, StatusCode, body::Incoming, header::WARNING};
use kernel::{ClusterId, FormatVersion};
use tls::Credentials;
use tokio::{
    sync::{Semaphore, watch},
    time::{Instant, timeout_at},
};

use crate::{
    access::{self, Passwords},
    api_request::{ApiRequest, Query},
    backup::{BackupsInProgress, Downloads, LastBackup},
    body,
    client_info::ClientInfo,
    cluster_report::ClusterReports,
    cut_off::IsolatedSince,
    error::ApiError,
    exposure::Exposure,
    formats::Formats,
    handshake::RefusalLog,
    isolation::Isolation,
    limits::Limits,
    memory::{MemoryPermit, MemoryPool},
    method_metrics::{ByteCounters, MethodMetrics},
    node_handle::{NodeHandle, NodeKind},
    node_requests::linearizable_view,
    observe::storage_limits::LimitUsage,
    origin::Origins,
    outcome,
    pages::{self, CLUSTER_PATH, CLUSTER_POLICY, PLAY_PATH, PageFile, PageFolder, REPLAY_PATH},
    rate_limiter::RateLimiters,
    recording::ReplayService,
    response::ApiResponse,
    route::{RouteMatch, RouteMethod, document, find},
    system::{HttpApi, SystemService},
    trace_context::{self, from_headers},
};

/// The number of connections reserved for HTTP clients, in case another protocol uses all regular slots.
const RESERVED_CONNECTIONS: usize = 16;

/// The server of a node that replicates a log. Only [`CommonServer::of_replica`] creates one, so code that takes it
/// cannot run on a leaderless node.
#[derive(Clone, Debug)]
pub struct NodeServer {
    /// The node.
    pub node: NodeHandle,
    common: Arc<CommonServer>,
}

impl Deref for NodeServer {
    type Target = Arc<CommonServer>;

    fn deref(&self) -> &Self::Target {
        &self.common
    }
}

/// Serves a replica or a leaderless node over HTTP with JSON.
#[derive(Debug)]
pub struct CommonServer {
    /// The node.
    pub node: NodeKind,
    /// The node's cluster.
    pub cluster: ClusterId,
    /// The node's name, which is known even before the node is a member.
    pub name: String,
    /// The routes and metrics of its system.
    pub(crate) api: &'static HttpApi,
    /// The system's state for clients of this node.
    pub(crate) system: Arc<dyn SystemService>,
    pub(crate) formats: Arc<Formats>,
    /// Certificates, if clients use TLS.
    pub credentials: Option<Arc<Credentials>>,
    pub(crate) refusals: RefusalLog,
    /// Checks passwords and caches the results.
    pub passwords: Passwords,
    /// The hash of the password with which the name `root` may be registered.
    pub(crate) root_password_hash: Option<Bytes>,
    /// True if nobody may administer a chat or a shop while it has no `root`.
    pub(crate) is_root_required: bool,
    /// The ports at which other machines need no credentials.
    pub(crate) exposure: Exposure,
    /// Host names and origins that are allowed in addition to those of the cluster.
    pub(crate) origins: Origins,
    /// All limits.
    pub limits: Limits,
    pub(crate) started: Instant,
    /// Counters for connections and requests.
    pub traffic: Traffic,
    /// The memory for request bodies.
    pub request_memory: Arc<MemoryPool>,
    /// The memory for responses.
    pub response_memory: Arc<MemoryPool>,
    /// A slot for each connection, whatever its protocol.
    pub(crate) connection_slots: Arc<Semaphore>,
    /// Slots for HTTP clients while another protocol uses all regular slots, because health checks must always get a
    /// response.
    pub(crate) reserved_slots: Arc<Semaphore>,
    pub(crate) rate_limiters: RateLimiters,
    /// The `host:port` that clients should use for the system's other protocol, if one was configured.
    pub advertised: Option<String>,
    pub(crate) reports: ClusterReports,
    /// The last measurement of the system's own limits.
    pub(crate) system_limits: watch::Sender<Vec<LimitUsage>>,
    pub(crate) downloads: Downloads,
    /// The backups of all protocols that this node is delivering.
    pub backups_in_progress: BackupsInProgress,
    pub(crate) last_backup: LastBackup,
    pub(crate) data_folder: Option<PathBuf>,
    /// The OpenAPI document, once it was requested.
    openapi: OnceLock<Bytes>,
    /// Pages for browsers.
    pub(crate) pages: Vec<PageFolder>,
    /// Replays recordings for the page that shows them.
    pub(crate) replay_service: Option<Arc<dyn ReplayService>>,
    /// If authentication is required, false until it is known to be enabled.
    is_open: AtomicBool,
    /// The isolation to report while the node has no leader.
    pub(crate) leaderless_cause: Mutex<Isolation>,
    pub(crate) isolated_since: IsolatedSince,
    /// True if the leader's messages arrive, but it responds to none of this node's requests.
    pub(crate) is_leader_unreachable: AtomicBool,
    /// True if the cluster commits entries that this node's disk does not take.
    pub(crate) is_left_behind: AtomicBool,
}

/// Counters for connections and requests.
#[derive(Debug, Default)]
pub struct Traffic {
    /// Number of open connections.
    pub connections: AtomicU64,
    /// The number of open connections on the port of another protocol.
    pub other_connections: AtomicU64,
    /// Number of connections refused because of a limit or an invalid certificate.
    pub refused_connections: AtomicU64,
    /// Responses by class of status: 2xx and 3xx, 4xx, 5xx.
    pub responses: [AtomicU64; 3],
    /// Commands of another protocol that reach the node in batches, with one request per batch.
    pub batched_commands: AtomicU64,
    /// Calls by method, for protocols that have methods.
    pub calls: MethodMetrics,
    /// Bytes on the connections of that protocol.
    pub bytes: Arc<ByteCounters>,
}

impl CommonServer {
    /// Creates the server of `node`. Must be called within a tokio runtime.
    #[must_use]
    pub fn new(
        node: NodeKind,
        cluster: ClusterId,
        name: String,
        api: &'static HttpApi,
        system: Arc<dyn SystemService>,
        limits: Limits,
    ) -> Self {
        let request_memory = MemoryPool::new(limits.bodies_bytes_max);
        let response_memory = MemoryPool::new(limits.responses_bytes_max);
        let formats = Formats::follow(node.clone());
        system.adopt_limits(&limits);
        let connection_slots = Arc::new(Semaphore::new(limits.connections_max as usize));
        Self {
            node,
            cluster,
            name,
            api,
            system,
            formats,
            credentials: None,
            refusals: RefusalLog::default(),
            passwords: Passwords::new(),
            root_password_hash: None,
            is_root_required: false,
            exposure: Exposure::default(),
            origins: Origins::default(),
            limits,
            started: Instant::now(),
            traffic: Traffic::default(),
            request_memory,
            response_memory,
            connection_slots,
            reserved_slots: Arc::new(Semaphore::new(RESERVED_CONNECTIONS)),
            rate_limiters: RateLimiters::default(),
            advertised: None,
            reports: ClusterReports::default(),
            system_limits: watch::Sender::default(),
            downloads: Downloads::default(),
            backups_in_progress: BackupsInProgress::default(),
            last_backup: LastBackup::default(),
            data_folder: None,
            openapi: OnceLock::new(),
            pages: Vec::new(),
            replay_service: None,
            is_open: AtomicBool::new(true),
            leaderless_cause: Mutex::new(Isolation::NoLeader),
            isolated_since: IsolatedSince::default(),
            is_leader_unreachable: AtomicBool::new(false),
            is_left_behind: AtomicBool::new(false),
        }
    }

    /// This server with the handle of its node's log. `None` for a leaderless node.
    #[must_use]
    pub fn of_replica(self: &Arc<Self>) -> Option<NodeServer> {
        Some(NodeServer { node: self.node.replica()?.clone(), common: Arc::clone(self) })
    }

    /// A permit for the memory of a request. Requests of up to `small` bytes need none.
    #[must_use]
    pub fn request_memory_permit(&self, small: usize) -> MemoryPermit {
        self.request_memory.permit(small)
    }

    /// A permit for the memory of a response. Responses of up to `small` bytes need none.
    #[must_use]
    pub fn response_memory_permit(&self, small: usize) -> MemoryPermit {
        self.response_memory.permit(small)
    }

    /// Uses TLS for all clients if there are credentials.
    #[must_use]
    pub fn with_credentials(self, credentials: Option<Arc<Credentials>>) -> Self {
        Self { credentials, ..self }
    }

    /// Sets the hash of the password that is needed to register the name `root`.
    #[must_use]
    pub fn with_root_password(self, root_password_hash: Option<Bytes>) -> Self {
        Self { root_password_hash, ..self }
    }

    /// Lets only `root` administer a chat or a shop, even before that user exists.
    #[must_use]
    pub fn with_required_root(self, is_root_required: bool) -> Self {
        Self { is_root_required, ..self }
    }

    /// Sets the addresses for clients and for nodes at which other machines need no certificate.
    #[must_use]
    pub fn with_exposure(self, clients: Option<String>, peers: Option<String>) -> Self {
        Self { exposure: Exposure::new(clients, peers), ..self }
    }

    /// Sets the node's data folder, which stores the time of the last backup and the ids of the cluster's disks.
    #[must_use]
    pub fn with_data_folder(self, folder: &Path) -> Self {
        Self { last_backup: LastBackup::open(folder), data_folder: Some(folder.to_owned()), ..self }
    }

    /// Allows more host names and origins.
    #[must_use]
    pub fn with_origins(self, origins: Origins) -> Self {
        Self { origins, ..self }
    }

    /// Sets the `host:port` that clients should use for the system's other protocol.
    #[must_use]
    pub fn with_advertised(self, advertised: Option<String>) -> Self {
        Self { advertised, ..self }
    }

    /// Adds the page with the simulated cluster, if the program contains it.
    #[must_use]
    pub fn with_pages(mut self, files: Option<&'static [PageFile]>) -> Self {
        self.pages.extend(files.map(|files| PageFolder { path: PLAY_PATH, files, policy: None }));
        self
    }

    /// Adds the page for the running cluster.
    #[must_use]
    pub fn with_cluster_page(mut self, files: &'static [PageFile]) -> Self {
        let policy = Some(CLUSTER_POLICY);
        self.pages.push(PageFolder { path: CLUSTER_PATH, files, policy });
        self
    }

    /// Adds the page that replays the last inputs of all nodes.
    #[must_use]
    pub fn with_replay_page(
        mut self,
        files: &'static [PageFile],
        service: Arc<dyn ReplayService>,
    ) -> Self {
        self.pages.push(PageFolder { path: REPLAY_PATH, files, policy: None });
        Self { replay_service: Some(service), ..self }
    }

    /// The response with the OpenAPI document. It is generated only once, because that takes milliseconds.
    pub(crate) fn openapi(&self) -> ApiResponse {
        let generate = || ApiResponse::ok(&document(self.api)).into_bytes();
        ApiResponse::json_bytes(self.openapi.get_or_init(generate).clone())
    }

    /// True if the program contains the simulated cluster.
    pub(crate) fn has_play_page(&self) -> bool {
        self.pages.iter().any(|folder| folder.path == PLAY_PATH)
    }

    /// True if clients use TLS.
    #[must_use]
    pub const fn speaks_tls(&self) -> bool {
        self.credentials.is_some()
    }

    /// Serves only information about the node itself until [`CommonServer::open`] is called.
    #[must_use]
    pub fn closed(self) -> Self {
        Self { is_open: AtomicBool::new(false), ..self }
    }

    /// Begins to serve all requests.
    pub fn open(&self) {
        self.is_open.store(true, Ordering::Release);
    }

    /// The format that the cluster may write, as far as this node knows. Data in a new format may be written only once
    /// this method returns at least that format.
    #[must_use]
    pub fn written_format(&self) -> FormatVersion {
        self.formats.written()
    }

    /// True if authentication is on. Asks a majority, because the node's own data may be outdated.
    ///
    /// # Errors
    /// If there is no majority, or if the tables are damaged.
    pub async fn requires_login(&self) -> Result<bool, ApiError> {
        if let Some(node) = self.node.replica() {
            linearizable_view(node).await.map_err(outcome::read_error)?;
        }
        Ok(!access::has_root_access(self, None).await?)
    }

    /// The status of authentication according to this node's own data.
    ///
    /// # Errors
    /// If it cannot be read.
    pub async fn auth_status(&self) -> Result<access::AuthStatus, ApiError> {
        self.system.user_store().await?.auth_status()
    }

    /// True once all requests are served.
    pub fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Acquire)
    }

    /// Answers a request. Every request gets a response within a bounded time.
    pub async fn respond(
        self: &Arc<Self>,
        request: Request<Incoming>,
        client: Arc<ClientInfo>,
    ) -> Result<Response<Full<Bytes>>, Infallible> {
        let result = self.handle(request, client).await;
        let response =
            result.unwrap_or_else(|error| self.explain_isolation(error).into_api_response());
        self.traffic.count(response.status());
        Ok(response.into_response())
    }

    async fn handle(
        self: &Arc<Self>,
        request: Request<Incoming>,
        client: Arc<ClientInfo>,
    ) -> Result<ApiResponse, ApiError> {
        let (head, incoming) = request.into_parts();
        if let Some(file) = pages::find(&self.pages, &head) {
            return Ok(file);
        }
        let deadline = Instant::now() + self.limits.client_timeout;
        let route_match = find(self.api, &head.method, head.uri.path());
        let body = body::receive(&head.headers, incoming, deadline, &self.request_memory).await?;
        let RouteMatch { route, path_parameter } = route_match?.with_dots(&head.headers);
        if !self.is_open() && !route.action.is_node_info() {
            return Err(outcome::not_open());
        }
        let request = ApiRequest {
            route,
            path_parameter,
            query: Query::parse(head.uri.query().unwrap_or_default())?,
            headers: head.headers,
            body: body.bytes.clone(),
            client,
        };
        request.query.check_names((route.query)())?;
        request.session()?;
        let time_limit = self.limits.response_timeout + route.action.wait_time(&request)?;
        let result = self.execute(&request, Instant::now() + time_limit).await;
        // Errors get the warning too, because errors are what make a client retry.
        match request.ignored_key_warning() {
            Some(warning) => {
                Ok(result.unwrap_or_else(ApiError::into_api_response).header(WARNING, warning))
            }
            None => result,
        }
    }

    /// Executes a request, and reserves memory for a large response until the client has received it. If no memory is
    /// available, a read waits for memory and is retried, but the result of a write must be sent regardless.
    async fn execute(
        self: &Arc<Self>,
        request: &ApiRequest,
        deadline: Instant,
    ) -> Result<ApiResponse, ApiError> {
        let mut permit = self.response_memory_permit(body::SMALL_BYTES_MAX);
        loop {
            let response_future =
                trace_context::in_trace(from_headers(&request.headers), self.dispatch(request));
            let result = timeout_at(deadline, response_future).await;
            let is_write = request.route.method != RouteMethod::Get;
            let response = result.unwrap_or_else(|_| Err(outcome::timeout_error(is_write)))?;
            if response.has_permit {
                return Ok(response);
            }
            let length = response.length();
            if permit.resize(length) || !request.route.is_read_only {
                return Ok(response.holding(permit));
            }
            drop(response);
            let has_memory = timeout_at(deadline, permit.wait_to_repeat(length)).await;
            has_memory.map_err(|_| outcome::no_memory_for_response())?;
        }
    }

    async fn dispatch(self: &Arc<Self>, request: &ApiRequest) -> Result<ApiResponse, ApiError> {
        if request.route.action.requires_root() {
            access::require_root(self, request).await?;
        }
        if !request.route.is_read_only && request.route.action.depends_on_format() {
            self.learn_format().await.map_err(outcome::read_error)?;
        }
        request.route.action.respond(self, request).await
    }
}

impl Traffic {
    pub fn count(&self, status: StatusCode) {
        let class = match status.as_u16() {
            500.. => 2,
            400.. => 1,
            _ => 0,
        };
        self.responses[class].fetch_add(1, Ordering::Relaxed);
    }
}
