//! The work queue for clients of beanstalkd. The tasks are the same as over HTTP; here they are jobs in tubes.
//!
//! ```text
//!   bytes ─▶ Decoder ─▶ client ─┬▶ proposals   put, delete, release, ...: many can be in flight at once
//!                               ├▶ reserve     takes a job at once, or waits for one
//!                               └▶ inspect     peek, stats, lists, kick, pause-tube
//! ```
//! Every node accepts every command and forwards it to the leader. A job is reserved for a connection: when the
//! connection closes, the job is ready again. An empty tube exists only at the nodes whose clients use or watch it, and
//! commands and clients are counted per node.

mod client;
mod connection_stats;
mod inspect;
mod placement;
mod proposals;
mod reserve;
mod stats;

use std::{io, pin::pin, sync::Arc, time::Instant};

use event_loop::{EventLoop, Socket};
use framework::{
    access::wait_for_change,
    handshake,
    server::{self, wait_for_stop},
    stream::Stream,
};
use queue_service::QueueService;
use service::SessionPool;
use system_access::queue::QueueServer;
use tls::Certificate;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{Mutex, watch},
    time::timeout,
};

use client::Client;
use connection_stats::ConnectionStats;

/// The tube that every client uses and watches at first.
const DEFAULT_TUBE: &[u8] = b"default";

/// Sent to a client above the connection limit. Of the protocol's errors, only this one asks the client to try again.
const OUT_OF_MEMORY: &[u8] = b"OUT_OF_MEMORY\r\n";

/// The maximum size of a job's body, in bytes. The same limit applies to every task.
const JOB_BYTES_MAX: u32 = 1 << 20;
const _: () = assert!(JOB_BYTES_MAX as usize == queue::PAYLOAD_BYTES_MAX);

/// Serves beanstalkd clients on `listener` until `stop` becomes true or its sender is dropped. The server must belong
/// to a work queue node.
pub async fn serve(
    listener: TcpListener,
    node_server: Arc<QueueServer>,
    stop: watch::Receiver<bool>,
) {
    let server = match Server::start(&node_server, &stop) {
        Ok(server) => server,
        Err(error) => {
            tracing::error!("Cannot serve beanstalkd clients: {error}.");
            return;
        }
    };
    let serve_connection = |stream, stop| Arc::clone(&server).serve(stream, stop);
    server::serve_separate_port(
        listener,
        Arc::clone(&node_server),
        stop,
        OUT_OF_MEMORY,
        serve_connection,
    )
    .await;
}

/// The beanstalkd server of one node.
#[derive(Debug)]
struct Server {
    node_server: Arc<QueueServer>,
    service: Arc<QueueService>,
    /// The protocol cannot ask for the outcome of a command, so the node retries commands with an idempotency key from
    /// this pool.
    sessions: SessionPool,
    /// The event loops that serve clients that only put, reserve and finish jobs.
    event_loops: Vec<EventLoop>,
    stats: ConnectionStats,
    started: Instant,
}

impl Server {
    fn start(
        node_server: &Arc<QueueServer>,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<Arc<Self>> {
        Ok(Arc::new(Self {
            node_server: Arc::clone(node_server),
            service: Arc::clone(&node_server.system.service),
            sessions: SessionPool::new(host_io::random_u64()),
            stats: ConnectionStats::default(),
            started: Instant::now(),
            event_loops: framework::start_event_loops(&node_server.node, stop)?,
        }))
    }

    /// Serves a connection until the client disconnects or `stop` becomes true.
    async fn serve(self: Arc<Self>, stream: TcpStream, stop: watch::Receiver<bool>) {
        let address = stream.peer_addr().ok();
        let rate_limiter =
            address.and_then(|address| self.node_server.rate_limiter_of(address.ip()));
        let Some((stream, certificate)) = self.accept(stream).await else {
            return;
        };
        let client =
            Client::new(Arc::clone(&self), address.map(|address| address.ip()), rate_limiter);
        let index = (client.connection_id.connection - 1) % self.event_loops.len() as u64;
        let event_loop =
            &self.event_loops[usize::try_from(index).expect("there are few event loops")];
        // The client must outlive its task, because the task is lost if its socket cannot be moved between threads.
        let client = Arc::new(Mutex::new(client));
        let (stop_client, client_stopped) = watch::channel(false);
        {
            let mut client = Arc::clone(&client).lock_owned().await;
            let socket = Socket::new(stream);
            let own_socket = socket.clone();
            let task =
                Box::pin(async move { drop(client.serve(&own_socket, client_stopped).await) });
            let mut connection = pin!(EventLoop::run(|| event_loop, &socket, task));
            // However the connection ended, its jobs are released below.
            tokio::select! {
                _ = &mut connection => {}
                () = self.wait_for_end(certificate.as_deref(), stop) => {
                    stop_client.send_replace(true);
                    let _ = connection.await;
                }
            }
        }
        client.lock().await.disconnect().await;
    }

    /// Waits until the node stops or the client loses its permission.
    async fn wait_for_end(
        &self,
        certificate: Option<&Certificate>,
        mut stop: watch::Receiver<bool>,
    ) {
        let users = self.node_server.system.users.as_ref();
        let mut changes = users.map(|users| users.changes());
        while self.is_allowed(certificate) {
            tokio::select! {
                () = wait_for_stop(&mut stop) => return,
                () = wait_for_change(changes.as_mut()) => {}
            }
        }
    }

    /// True if the client may use the queue. If the cluster has users, the client's certificate must identify it as
    /// root, because the protocol has no authentication and addresses jobs by their ids alone.
    fn is_allowed(&self, certificate: Option<&Certificate>) -> bool {
        let Some(users) = &self.node_server.system.users else {
            return true;
        };
        let name = certificate.and_then(|certificate| certificate.name.as_deref());
        let is_root = name.is_some_and(|name| users.is_root(name));
        if !is_root {
            self.node_server.log_refusal(match name {
                Some(name) => {
                    format!("A beanstalkd client was refused: {name} does not have the role root.")
                }
                None => {
                    "A beanstalkd client was refused: it presented no user certificate.".to_owned()
                }
            });
        }
        is_root
    }

    /// Accepts a connection, with its TLS handshake. A client without permission is disconnected, since the protocol
    /// has no error for it.
    async fn accept(&self, stream: TcpStream) -> Option<(Stream, Option<Arc<Certificate>>)> {
        let Some(credentials) = &self.node_server.credentials else {
            return self.is_allowed(None).then_some((Stream::Left(stream), None));
        };
        let accepting =
            Box::pin(handshake::accept_tls(stream, &self.node_server, credentials, b""));
        let accepted = timeout(self.node_server.limits.client_timeout, accepting).await.ok()??;
        let certificate = accepted.client.certificate.clone();
        self.is_allowed(certificate.as_deref()).then_some((accepted.stream, certificate))
    }
}
