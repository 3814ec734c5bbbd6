//! [`Cluster`]: sends requests to the nodes of a cluster, and to the next node if one fails.

use std::{
    fmt, io,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use tokio::time::timeout;

use crate::{
    address::address,
    attempts::Attempts,
    connect_options::ConnectOptions,
    connection::{Connection, Response},
    error::Error,
    request::{Reply, Request},
    session::{IdleSessions, Session, random_u64},
};

/// This header tells a node that the request does not come from a web page: browsers do not let a page set headers
/// whose name begins with `sec-`. A node without TLS and users then responds whatever the `host` header says.
pub(crate) const PROGRAM_HEADER: (&str, &str) = ("sec-program", "archipel");

/// The default time for which a request is retried.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest time that a node may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long to wait for each of the other nodes after an isolated node has responded.
const SECOND_OPINION_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum number of idle connections in the pool.
const IDLE_CONNECTIONS_MAX: usize = 256;

/// The nodes of a cluster. Clones share their connections.
#[derive(Clone, Debug)]
pub struct Cluster {
    addresses: Arc<[String]>,
    connect_options: ConnectOptions,
    timeout: Duration,
    /// Called if a request takes longer than usual.
    notify: Option<fn(&str)>,
    pool: Arc<Pool>,
}

#[derive(Debug, Default)]
struct Pool {
    idle: Mutex<Vec<Connection>>,
    sessions: IdleSessions,
    /// The index of the node that is tried first: the last one that responded.
    preferred: AtomicUsize,
}

/// Why a node did not respond.
#[derive(Debug)]
pub enum SendError {
    /// The request was not sent.
    NotSent(String),
    /// The request was sent, but no response came.
    Lost(String),
}

impl fmt::Display for SendError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::NotSent(reason) | Self::Lost(reason)) = self;
        formatter.write_str(reason)
    }
}

/// Like [`SendError`], but also distinguishes a TLS refusal, which a retry does not fix.
pub(crate) enum ExchangeError {
    Tls(String),
    Other(SendError),
}

impl ExchangeError {
    /// Uses `other` unless this is a TLS error. With TLS 1.3, a client only learns that it was refused when it reads.
    fn of(error: &io::Error, other: fn(String) -> SendError) -> Self {
        tls::describe_error(error).map_or_else(|| Self::Other(other(error.to_string())), Self::Tls)
    }
}

impl From<ExchangeError> for SendError {
    fn from(error: ExchangeError) -> Self {
        match error {
            ExchangeError::Tls(reason) => Self::NotSent(reason),
            ExchangeError::Other(error) => error,
        }
    }
}

impl Cluster {
    /// A cluster with nodes at these addresses, `host:port`. The first one is tried first.
    ///
    /// # Panics
    /// If there are no addresses.
    #[must_use]
    pub fn new(addresses: Vec<String>) -> Self {
        assert!(!addresses.is_empty(), "a cluster has at least one node");
        Self {
            addresses: addresses.into(),
            connect_options: ConnectOptions::default(),
            timeout: DEFAULT_TIMEOUT,
            notify: None,
            pool: Arc::default(),
        }
    }

    /// A cluster with the nodes in `text`, separated by commas: `host:port`, a URL, a host without a port, or a port of
    /// this machine. The node that is tried first is random, so that clients with the same text spread over the nodes.
    ///
    /// # Errors
    /// [`Error::Invalid`] if one of them is not an address.
    pub fn at(text: &str) -> Result<Self, Error> {
        let cluster = Self::new(text.split(',').map(address).collect::<Result<_, _>>()?);
        let index = random_u64() % cluster.addresses.len() as u64;
        let index = usize::try_from(index).expect("it is less than the number of addresses");
        cluster.prefer(index);
        Ok(cluster)
    }

    /// Returns the cluster with another TLS configuration and login. It shares no connections with the original.
    #[must_use]
    pub fn with_connect_options(self, connect_options: ConnectOptions) -> Self {
        let preferred = self.preferred().into();
        Self { connect_options, pool: Arc::new(Pool { preferred, ..Pool::default() }), ..self }
    }

    /// Returns the cluster with other addresses, `host:port`. The first one is tried first.
    ///
    /// # Panics
    /// If there are no addresses.
    #[must_use]
    pub fn with_addresses(self, addresses: Vec<String>) -> Self {
        assert!(!addresses.is_empty(), "a cluster has at least one node");
        Self { addresses: addresses.into(), pool: Arc::default(), ..self }
    }

    /// Returns the cluster with another timeout for requests; the default is ten seconds.
    #[must_use]
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Returns the cluster with a callback for slow requests. It gets a sentence, at most once for each request, if no
    /// node can be reached or if the request takes longer than an election.
    #[must_use]
    pub fn on_slow_request(self, notify: fn(&str)) -> Self {
        Self { notify: Some(notify), ..self }
    }

    /// The addresses of the nodes, `host:port`.
    #[must_use]
    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }

    /// The TLS configuration and the login.
    #[must_use]
    pub const fn connect_options(&self) -> &ConnectOptions {
        &self.connect_options
    }

    /// The timeout of a request.
    #[must_use]
    pub const fn timeout(&self) -> Duration {
        self.timeout
    }

    /// Sends a request to one node after the other until one gives a definite response. If a node is silent for a
    /// second, the next node is tried in parallel. All requests but `GET` carry an idempotency key, so they take effect
    /// once, however often they are sent. If the cluster has no room for the key, the request is sent without one, and
    /// is not retried once its outcome is unknown.
    ///
    /// The response to `GET /status` or `GET /members` comes from a node that is in contact with the leader, if such a
    /// node responds. Otherwise it has the field `isolation`.
    ///
    /// # Errors
    /// [`Error::Unavailable`] or [`Error::Unknown`]. A definite refusal is a response: see [`Reply::error_for_status`].
    pub async fn send(&self, request: &Request<'_>) -> Result<Reply, Error> {
        Ok(self.send_with_retries(request, Duration::ZERO).await?.0)
    }

    /// As [`Cluster::send`], and also returns the bytes of the body, since a [`Value`](serde_json::Value) cannot
    /// represent every number exactly.
    ///
    /// # Errors
    /// As [`Cluster::send`].
    pub async fn send_raw(&self, request: &Request<'_>) -> Result<(Reply, Vec<u8>), Error> {
        self.send_with_retries(request, Duration::ZERO).await
    }

    /// As [`Cluster::send`], for long polling: a node may take `wait` longer to respond.
    ///
    /// # Errors
    /// As [`Cluster::send`].
    pub async fn send_long_poll(
        &self,
        request: &Request<'_>,
        wait: Duration,
    ) -> Result<Reply, Error> {
        Ok(self.send_with_retries(request, wait).await?.0)
    }

    pub(crate) async fn send_with_retries(
        &self,
        request: &Request<'_>,
        wait: Duration,
    ) -> Result<(Reply, Vec<u8>), Error> {
        let session = (!request.is_read()).then(|| self.pool.sessions.take());
        let headers = session.as_ref().map_or_else(String::new, Session::headers);
        let result = Attempts::new(self, request, &headers, wait).run().await;
        session.into_iter().for_each(|session| self.pool.sessions.put_back(session));
        let response = result?;
        if is_from_isolated_node(request, &response.0) {
            return Ok(self.ask_other_nodes(request).await.unwrap_or(response));
        }
        Ok(response)
    }

    /// Sends a read once to each node except the last responder, until it finds a node that is in contact with the
    /// leader.
    async fn ask_other_nodes(&self, request: &Request<'_>) -> Option<(Reply, Vec<u8>)> {
        let isolated = self.preferred();
        for (node, address) in self.addresses.iter().enumerate() {
            if node != isolated
                && let Ok((reply, body)) =
                    self.send_raw_to(address, request, SECOND_OPINION_TIMEOUT).await
                && reply.status == 200
                && !is_from_isolated_node(request, &reply)
            {
                self.prefer(node);
                return Some((reply, body));
            }
        }
        None
    }

    /// The node to try first: the last one that responded.
    pub(crate) fn preferred(&self) -> usize {
        self.pool.preferred.load(Ordering::Relaxed)
    }

    /// Makes a node the first to try, because it has responded.
    pub(crate) fn prefer(&self, node: usize) {
        self.pool.preferred.store(node, Ordering::Relaxed);
    }

    /// The callback for slow requests.
    pub(crate) const fn notify(&self) -> Option<fn(&str)> {
        self.notify
    }

    /// Sends a request only to the node at `address`. It has no idempotency key, so only a `GET` is ever sent twice.
    ///
    /// # Errors
    /// [`SendError`] tells whether the request was sent.
    pub async fn send_to(
        &self,
        address: &str,
        request: &Request<'_>,
        wait: Duration,
    ) -> Result<Reply, SendError> {
        Ok(self.send_raw_to(address, request, wait).await?.0)
    }

    /// As [`Cluster::send_to`], for a request that may safely take effect twice. If an idle connection fails, the
    /// request is sent again on a new one.
    ///
    /// # Errors
    /// [`SendError`] tells whether the last copy was sent.
    pub async fn send_idempotent_to(
        &self,
        address: &str,
        request: &Request<'_>,
        wait: Duration,
    ) -> Result<Reply, SendError> {
        Ok(self.exchange(address, &self.encode(address, request, ""), wait, || true).await?.0)
    }

    /// As [`Cluster::send_to`], and also returns the bytes of the body, which need not be JSON.
    ///
    /// # Errors
    /// As [`Cluster::send_to`].
    pub async fn send_raw_to(
        &self,
        address: &str,
        request: &Request<'_>,
        wait: Duration,
    ) -> Result<(Reply, Vec<u8>), SendError> {
        let bytes = self.encode(address, request, "");
        Ok(self.exchange(address, &bytes, wait, || request.is_read()).await?)
    }

    pub(crate) fn encode(&self, address: &str, request: &Request<'_>, headers: &str) -> Vec<u8> {
        let mut bytes = Vec::new();
        let headers = [
            PROGRAM_HEADER.0,
            ": ",
            PROGRAM_HEADER.1,
            "\r\n",
            self.connect_options.headers(),
            headers,
        ]
        .concat();
        request.write_to(address, &headers, &mut bytes);
        bytes
    }

    /// Sends a request. If an idle connection fails, `may_resend` decides whether it is sent again on a new one.
    pub(crate) async fn exchange(
        &self,
        address: &str,
        request: &[u8],
        wait: Duration,
        may_resend: impl FnOnce() -> bool,
    ) -> Result<(Reply, Vec<u8>), ExchangeError> {
        let mut response = Response::default();
        let mut is_sent = false;
        let exchange = timeout(wait, async {
            // The node may just have closed an idle connection, so a failure here does not mean that the node is down.
            if let Some(mut connection) = self.pool.take(address) {
                is_sent = true;
                let Err(error) = connection.exchange(request, &mut response).await else {
                    return Ok(connection);
                };
                if !may_resend() {
                    return Err(ExchangeError::Other(SendError::Lost(error.to_string())));
                }
            }
            let opened = Connection::open(address, &self.connect_options, CONNECT_TIMEOUT).await;
            let mut connection =
                opened.map_err(|error| ExchangeError::of(&error, SendError::NotSent))?;
            is_sent = true;
            let exchange = connection.exchange(request, &mut response).await;
            exchange
                .map(|()| connection)
                .map_err(|error| ExchangeError::of(&error, SendError::Lost))
        });
        let Ok(connection) = exchange.await else {
            let error = if is_sent { SendError::Lost } else { SendError::NotSent };
            return Err(ExchangeError::Other(error("timed out".to_owned())));
        };
        let connection = connection?;
        if !response.will_close {
            self.pool.put_back(connection);
        }
        let body = serde_json::from_slice(&response.body).unwrap_or_default();
        let reply = Reply { status: response.status, revision: response.revision, body };
        Ok((reply, response.body))
    }
}

/// True if a node has described the cluster although it is fenced, removed or without a leader.
fn is_from_isolated_node(request: &Request<'_>, reply: &Reply) -> bool {
    matches!(request.path, "/status" | "/members") && reply.body["isolation"].is_string()
}

impl Pool {
    /// Takes an open idle connection to `address` from the pool.
    fn take(&self, address: &str) -> Option<Connection> {
        let mut idle = self.idle();
        while let Some(index) = idle.iter().rposition(|connection| connection.address == address) {
            let connection = idle.swap_remove(index);
            if connection.is_open() {
                return Some(connection);
            }
        }
        None
    }

    fn put_back(&self, connection: Connection) {
        let mut idle = self.idle();
        if idle.len() < IDLE_CONNECTIONS_MAX {
            idle.push(connection);
        }
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Connection>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Read, Write},
        net::{TcpListener, TcpStream},
        thread,
        time::{Duration, Instant},
    };

    use super::{Cluster, Reply, Request, SendError};

    const HOUR: Duration = Duration::from_secs(3600);
    const READ: Request<'static> = Request::get("/counter/visits");
    const ADDITION: Request<'static> = Request::post("/counter/visits", "");

    fn receive(stream: &mut TcpStream) {
        assert!(stream.read(&mut [0; 4096]).unwrap() > 0);
    }

    /// Accepts a connection, and responds to its first request.
    fn respond(listener: &TcpListener) -> TcpStream {
        let mut stream = listener.accept().unwrap().0;
        receive(&mut stream);
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").unwrap();
        stream
    }

    /// Returns a node's listener, its address, a client with an idle connection to it, and the node's end of that
    /// connection.
    async fn connected() -> (TcpListener, String, Cluster, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let cluster = Cluster::new(vec![address.clone()]);
        let node = thread::spawn(move || (respond(&listener), listener));
        cluster.send_to(&address, &READ, HOUR).await.unwrap();
        let (stream, listener) = node.join().unwrap();
        (listener, address, cluster, stream)
    }

    /// The node receives the request on an idle connection, and closes the connection. It responds only if the request
    /// is resent.
    async fn lose_response(
        send: impl AsyncFnOnce(&Cluster, &str) -> Result<Reply, SendError>,
    ) -> Result<Reply, SendError> {
        let (listener, address, cluster, mut stream) = connected().await;
        thread::spawn(move || {
            receive(&mut stream);
            drop(stream);
            respond(&listener);
        });
        send(&cluster, &address).await
    }

    #[tokio::test]
    async fn only_a_read_or_an_idempotent_request_is_sent_again_when_an_idle_connection_fails() {
        let write =
            lose_response(async |cluster, to| cluster.send_to(to, &ADDITION, HOUR).await).await;
        assert!(matches!(write, Err(SendError::Lost(_))), "{write:?}");
        lose_response(async |cluster, to| cluster.send_to(to, &READ, HOUR).await).await.unwrap();
        let token = Request::post("/tokens", "");
        lose_response(async |cluster, to| cluster.send_idempotent_to(to, &token, HOUR).await)
            .await
            .unwrap();
    }

    /// The runtime does not run between the two requests, so it has not noticed that the connection is closed.
    #[tokio::test]
    async fn a_write_is_not_sent_on_a_connection_that_the_node_has_closed() {
        let (listener, address, cluster, stream) = connected().await;
        drop(stream);
        let start = Instant::now();
        while cluster.pool.idle()[0].is_open() {
            assert!(
                start.elapsed() < Duration::from_secs(60),
                "the connection still counts as open"
            );
            thread::yield_now();
        }
        thread::spawn(move || respond(&listener));
        assert_eq!(cluster.send_to(&address, &ADDITION, HOUR).await.unwrap().status, 200);
    }
}
