//! The HTTP server of the controls, on a thread of its own.
//!
//! ```text
//!   GET  /            the state of the cluster and its clients
//!   POST /actions     carries out an action, and returns the new state
//!   POST /clients     starts clients
//!   DELETE /clients   stops them
//! ```

use std::{
    io,
    net::{SocketAddrV4, TcpListener},
    path::Path,
    sync::Arc,
    thread,
    time::Duration,
};

use api::controls::{PageError, StartClients};
use bytes::Bytes;
use client::ConnectOptions;
use controls::{Sender, sender};
use framework::page_server;
use http_body_util::{BodyExt, Full, Limited};
use hyper::{
    Method, Request, Response, StatusCode,
    body::Incoming,
    header::{
        ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
        ACCESS_CONTROL_MAX_AGE, CACHE_CONTROL, CONTENT_TYPE, HeaderValue, VARY,
    },
};
use tokio::{
    sync::{mpsc, oneshot},
    time::timeout,
};

use super::{Access, AccessFile, Action, ClusterState, clients::Clients};

/// The maximum size of a request, in bytes.
const REQUEST_BYTES_MAX: usize = 64 << 10;
/// How long the clients may take to remove their keys when the cluster stops.
const CLIENTS_STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// An action that the supervisor carries out. It responds with a sentence: what it has done, or why that is impossible.
#[derive(Debug)]
pub(crate) struct ActionRequest {
    pub(crate) action: Action<usize>,
    pub(crate) response: oneshot::Sender<Result<String, String>>,
}

/// The running server, which stops when this value is dropped.
pub(crate) struct Controls {
    pub(crate) access: Access,
    pub(crate) cluster_state: Arc<ClusterState>,
    pub(crate) action_requests: mpsc::Receiver<ActionRequest>,
    clients: Arc<Clients>,
    _file: AccessFile,
    _stop: oneshot::Sender<()>,
}

/// The state shared by all requests.
struct Server {
    access: Access,
    /// The ports at which the nodes serve the page.
    client_ports: Vec<u16>,
    cluster_state: Arc<ClusterState>,
    action_requests: mpsc::Sender<ActionRequest>,
    clients: Arc<Clients>,
}

impl Controls {
    /// Serves the controls of the cluster in `folder` at `address`. `entry` is for clients of the nodes.
    ///
    /// # Errors
    /// If the port is in use, or the folder cannot be written.
    pub(crate) fn start(
        address: SocketAddrV4,
        folder: &Path,
        cluster_state: ClusterState,
        client_ports: Vec<u16>,
        entry: ConnectOptions,
    ) -> io::Result<Self> {
        let listener = TcpListener::bind(address)?;
        listener.set_nonblocking(true)?;
        let access = Access::new(listener.local_addr()?.port());
        let file = AccessFile::create(folder, &access)?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (stop, stopped) = oneshot::channel();
        let (request, action_requests) = mpsc::channel(1);
        let cluster_state = Arc::new(cluster_state);
        let clients = Arc::new(Clients::new(&cluster_state, &client_ports, entry));
        let server = Server {
            access: access.clone(),
            clients: Arc::clone(&clients),
            client_ports,
            cluster_state: Arc::clone(&cluster_state),
            action_requests: request,
        };
        thread::Builder::new().name("controls".to_owned()).spawn(move || {
            runtime.block_on(async {
                let clients = Arc::clone(&server.clients);
                tokio::spawn(async move { clients.stop_forgotten().await });
                tokio::spawn(serve(listener, Arc::new(server)));
                let _ = stopped.await;
            });
        })?;
        Ok(Self { access, cluster_state, action_requests, clients, _file: file, _stop: stop })
    }

    /// Stops the clients, which then remove their keys. Waits for that, but not for long.
    pub(crate) async fn stop_clients(&self) {
        let _ = timeout(CLIENTS_STOP_TIMEOUT, self.clients.stop()).await;
    }
}

async fn serve(listener: TcpListener, server: Arc<Server>) -> io::Result<()> {
    let listener = tokio::net::TcpListener::from_std(listener)?;
    page_server::serve(listener, server, |server, request| async move {
        Some(server.respond(request).await)
    })
    .await;
    Ok(())
}

impl Server {
    async fn respond(&self, request: Request<Incoming>) -> Response<Full<Bytes>> {
        let page = match sender(request.headers(), &self.client_ports) {
            Sender::Foreign => {
                let message = "Only the pages of this cluster may use its controls.";
                return respond(StatusCode::FORBIDDEN, PageError::json(message));
            }
            Sender::Program => None,
            Sender::OwnPage(origin) => Some(origin),
        };
        let mut response = if request.method() == Method::OPTIONS {
            preflight()
        } else if self.access.allows(request.headers()) {
            let (status, body) = self.handle(request).await;
            respond(status, body)
        } else {
            let message =
                "The token is missing or wrong. Open the address that `archipel up` shows.";
            respond(StatusCode::UNAUTHORIZED, PageError::json(message))
        };
        if let Some(origin) = page {
            response.headers_mut().insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        }
        response.headers_mut().insert(VARY, HeaderValue::from_static("origin"));
        response
    }

    async fn handle(&self, request: Request<Incoming>) -> (StatusCode, String) {
        let (head, body) = request.into_parts();
        let Ok(body) = Limited::new(body, REQUEST_BYTES_MAX).collect().await else {
            return (StatusCode::PAYLOAD_TOO_LARGE, PageError::json("The request is too long."));
        };
        let body = body.to_bytes();
        let done = match (head.method, head.uri.path()) {
            (Method::GET, "/") => Ok(None),
            (Method::POST, "/actions") => self.request_action(&body).await.map(Some),
            (Method::POST, "/clients") => {
                let StartClients { authorization } =
                    serde_json::from_slice(&body).unwrap_or_default();
                self.clients.start(authorization.as_deref()).map(|()| None)
            }
            (Method::DELETE, "/clients") => {
                self.clients.stop().await;
                Ok(None)
            }
            _ => return (StatusCode::NOT_FOUND, PageError::json("There is nothing at this path.")),
        };
        match done {
            Ok(done) => (
                StatusCode::OK,
                api::to_json(&self.cluster_state.to_json(done, self.clients.report())),
            ),
            Err(message) => (StatusCode::CONFLICT, PageError::json(&message)),
        }
    }

    /// Passes an action to the supervisor, waits until it is done, and returns the supervisor's response.
    async fn request_action(&self, body: &[u8]) -> Result<String, String> {
        let action = Action::parse(body, &self.cluster_state.names)?;
        let (response, done) = oneshot::channel();
        let stopping = || "The cluster is stopping.".to_owned();
        self.action_requests
            .send(ActionRequest { action, response })
            .await
            .map_err(|_| stopping())?;
        done.await.map_err(|_| stopping())?
    }
}

/// The response to a CORS preflight request.
fn preflight() -> Response<Full<Bytes>> {
    let mut response = respond(StatusCode::OK, "null".into());
    let allowed = [
        (ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, DELETE"),
        (ACCESS_CONTROL_ALLOW_HEADERS, "authorization, content-type"),
        (ACCESS_CONTROL_MAX_AGE, "600"),
    ];
    for (name, value) in allowed {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

fn respond(status: StatusCode, body: String) -> Response<Full<Bytes>> {
    Response::builder()
        .status(status)
        .header(CONTENT_TYPE, "application/json")
        .header(CACHE_CONTROL, "no-store")
        .body(Full::new(body.into()))
        .expect("these headers are plain text")
}
