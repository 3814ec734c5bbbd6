//! The Redis-compatible store for Redis clients. Every node accepts every command and forwards writes to the leader, so
//! the whole cluster looks like one Redis server.
//!
//! ```text
//!   bytes ─▶ Decoder ─▶ Client ─┬▶ pipeline     all that arrive together: one log entry, or one read view
//!                               ├▶ blocking     BLPOP and others, which wait in a queue
//!                               ├▶ pubsub       channels and published messages
//!                               ├▶ tracking     invalidations for client-side caching
//!                               ├▶ connection   HELLO, AUTH, ...; client_command: CLIENT
//!                               └▶ info, config, sentinel: commands about the node
//! ```
//! The task of a client that only uses keys runs on an [`EventLoop`]. Pipelined requests share a log entry,
//! and the store returns their replies as the bytes that the client reads.

mod acl;
mod admission;
mod all_disks;
mod arrivals;
mod backlog;
mod blocking;
mod client;
mod client_command;
mod clients;
mod command_info;
mod commands;
mod config;
mod connection;
mod cut_off;
mod decoder;
mod disconnect;
mod format;
pub mod fuzzing;
mod info;
mod latency;
mod level;
mod limits;
mod master;
mod parts;
mod permissions;
mod pipeline;
mod placement;
mod pubsub;
mod push;
mod reply_mode;
mod script_trace;
mod sentinel;
mod session;
mod slow_log;
mod stats;
mod supervision;
mod sync;
mod time_slice;
mod tracking;
mod transaction;
mod transport;
mod writes;

use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU16, AtomicU64, Ordering},
    },
    time::Instant,
};

use event_loop::{EventLoop, Socket};
use framework::{ClientInfo, handshake, server, stream::Stream};
use store_service::StoreService;
use system_access::store::StoreServer;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{mpsc, watch},
    time::timeout,
};

use arrivals::Arrivals;
use client::Client;
use clients::{ClientControl, ClientEntry};
use info::ExpiryCount;
use latency::LatencyMonitor;
use master::MasterNames;
use session::Session;
use slow_log::SlowLog;
use stats::Stats;
use supervision::Supervision;
use transport::Transport;

/// The error for a client above the connection limit.
const TOO_MANY_CLIENTS: &[u8] = b"-ERR max number of clients reached\r\n";

/// Serves Redis clients on `listener` until `stop` becomes true or its sender is dropped. `node_server` must belong to
/// a node of the store. The future is boxed, so that its code is generated in this crate, which is optimized for speed.
pub fn serve(
    listener: TcpListener,
    node_server: Arc<StoreServer>,
    stop: watch::Receiver<bool>,
) -> framework::BoxFuture<'static, ()> {
    Box::pin(accept_clients(listener, node_server, stop))
}

async fn accept_clients(
    listener: TcpListener,
    node_server: Arc<StoreServer>,
    stop: watch::Receiver<bool>,
) {
    let server = match Server::start(&node_server, &stop) {
        Ok(server) => server,
        Err(error) => {
            tracing::error!("Cannot serve Redis clients: {error}.");
            return;
        }
    };
    if let Ok(address) = listener.local_addr() {
        server.port.store(address.port(), Ordering::Relaxed);
        tokio::spawn(Arc::clone(&server).observe(address.port(), stop.clone()));
    }
    let converse = |stream, stop| Arc::clone(&server).serve(stream, stop);
    server::serve_separate_port(
        listener,
        Arc::clone(&node_server),
        stop,
        TOO_MANY_CLIENTS,
        converse,
    )
    .await;
}

/// A node's server for Redis clients.
#[derive(Debug)]
struct Server {
    node_server: Arc<StoreServer>,
    service: Arc<StoreService>,
    /// The event loops that serve clients that only use keys.
    event_loops: Vec<EventLoop>,
    started: Instant,
    next_number: AtomicU64,
    arrivals: Arc<Arrivals>,
    stats: Stats,
    slow_log: SlowLog,
    latency: LatencyMonitor,
    /// The connected clients by number, as in `CLIENT LIST`.
    clients: Mutex<BTreeMap<u64, ClientEntry>>,
    supervision: Supervision,
    master_names: MasterNames,
    /// The port on which it listens.
    port: AtomicU16,
    expiry_count: Mutex<Option<ExpiryCount>>,
}

impl Server {
    fn start(
        node_server: &Arc<StoreServer>,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<Arc<Self>> {
        let service = Arc::clone(&node_server.system.service);
        Ok(Arc::new(Self {
            node_server: Arc::clone(node_server),
            event_loops: framework::start_event_loops(&node_server.node, stop)?,
            service,
            started: Instant::now(),
            next_number: AtomicU64::new(1),
            arrivals: Arc::default(),
            stats: Stats::default(),
            slow_log: SlowLog::default(),
            latency: LatencyMonitor::default(),
            clients: Mutex::default(),
            supervision: Supervision::default(),
            master_names: MasterNames::default(),
            port: AtomicU16::default(),
            expiry_count: Mutex::default(),
        }))
    }

    /// The event loop for a client. Consumers share the first one, which reads their pops in the order of arrival.
    fn event_loop(&self, number: u64, control: &ClientControl) -> &EventLoop {
        let number = if control.is_consumer.load(Ordering::Relaxed) { 0 } else { number };
        let index = number % self.event_loops.len() as u64;
        &self.event_loops[usize::try_from(index).expect("there are few event loops")]
    }

    fn clients(&self) -> MutexGuard<'_, BTreeMap<u64, ClientEntry>> {
        self.clients.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Serves a connection until the client disconnects or `stop` becomes true.
    async fn serve(self: Arc<Self>, stream: TcpStream, stop: watch::Receiver<bool>) {
        let peer = stream.peer_addr().ok();
        let address_text = |address: Option<SocketAddr>| {
            address.map(|address| address.to_string()).unwrap_or_default()
        };
        let address = address_text(peer);
        let local = address_text(stream.local_addr().ok());
        let Some((stream, client_info)) = self.accept(stream).await else {
            return;
        };
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        self.stats.connections.fetch_add(1, Ordering::Relaxed);
        let (sender, mail) = mpsc::unbounded_channel();
        let control = Arc::new(ClientControl::new(sender));
        self.clients().insert(number, ClientEntry::new(Arc::clone(&control), address, local));
        let session = Session::new(Arc::clone(&self), number, &client_info, Arc::clone(&control));
        let client = Client::new(session, &client_info, mail);
        let socket = Socket::new(stream);
        let transport = Transport::new(socket.clone(), stop);
        // After an error the client is disconnected as well.
        let task = Box::pin(async move { drop(client.run(transport).await) });
        let _ = EventLoop::run(|| self.event_loop(number, &control), &socket, task).await;
        self.supervision.remove_monitor(number);
        self.clients().remove(&number);
    }

    /// Accepts a client, with a TLS handshake if the node has a certificate.
    async fn accept(&self, stream: TcpStream) -> Option<(Stream, Arc<ClientInfo>)> {
        let Some(credentials) = &self.node_server.credentials else {
            let address = stream.peer_addr().ok().map(|address| address.ip());
            let rate_limiter =
                address.and_then(|address| self.node_server.rate_limiter_of(address));
            let client_info = ClientInfo { address, certificate: None, rate_limiter };
            return Some((Stream::Left(stream), Arc::new(client_info)));
        };
        let handshake = Box::pin(handshake::accept_tls(
            stream,
            &self.node_server,
            credentials,
            b"-ERR This port speaks TLS.\r\n",
        ));
        let connection =
            timeout(self.node_server.limits.client_timeout, handshake).await.ok()??;
        Some((connection.stream, connection.client))
    }
}
