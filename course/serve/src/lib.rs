//! Serves a program of the lab: peers over TCP, a real disk, HTTP and WebSocket. `docs/learn/lab-serve.md` is the
//! manual.
//!
//! ```text
//!   clients ◀─▶ http, websocket, page ◀─┐
//!                                       ├─▶ router ◀─▶ process ◀─ standard streams ─▶ the program
//!   peers   ◀─▶ greeting, peers ◀───────┘   │  ▲           │
//!                                    overview  └─ disk_thread ◀─▶ disk_file
//! ```
//! The program runs in real time, without a shim. Clients and peers are served once it has answered `init`. `presence`
//! and `task_board` track the requests to a chat and to a queue, whose programs see no sockets or pages. Under
//! `archipel lab up`, the router also reports each message through the `tracer`.

mod disk_file;
mod disk_thread;
mod error;
mod greeting;
mod http;
mod overview;
mod page;
mod peers;
mod presence;
mod process;
mod queue;
mod request;
mod router;
mod task_board;
mod tracer;
mod websocket;

use std::{
    collections::BTreeSet, net::SocketAddr, path::PathBuf, pin::pin, sync::Arc, time::Duration,
};

pub use disk_file::DiskFile;
pub use error::ServeError;
use framework::{
    Limits,
    memory::MemoryPool,
    origin::Origins,
    standalone::{Handler, StandaloneServer},
};
pub use greeting::Secret;
use labs::{Lab, Witness};
use node_tester::{disk, language::Language, message::LAB, translate};
pub use page::Page;
use process_runner::Program;
use tokio::{
    net::TcpListener,
    sync::{mpsc, oneshot, watch},
    task::{JoinSet, spawn_blocking},
};
pub use tracer::TraceConfig;

use overview::Overview;
use queue::{LineReceiver, line_queue};
use router::{Link, Router, SERVICES};
use task_board::TaskBoard;

/// The longest name of a node, in bytes.
const NAME_BYTES_MAX: usize = 64;

/// Another node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// Its name.
    pub name: String,
    /// The `host:port` at which it listens for other nodes.
    pub address: String,
}

/// What a node runs, and where.
#[derive(Debug)]
pub struct Config {
    /// The program. Its `explains_in` is also the language of the log, of errors and of the page.
    pub program: Program,
    /// The name of this node.
    pub name: String,
    /// The other nodes.
    pub peers: Vec<Peer>,
    /// The folder for the disk.
    pub folder: PathBuf,
    /// Where clients connect.
    pub client_address: SocketAddr,
    /// Where other nodes connect. A node without peers does not listen there.
    pub peer_address: SocketAddr,
    /// The secret shared with the peers. Without a secret, anybody who can reach the peer port can claim to be a peer.
    pub secret: Option<Secret>,
    /// The lab by whose rules the messages between nodes are judged.
    pub rules_of: Option<&'static Lab>,
    /// Its page.
    pub page: Page,
    /// The types of the requests that clients may send; empty for all.
    pub request_types: Vec<String>,
    /// The limits for clients.
    pub limits: Limits,
    /// The host names and the origins of pages that are allowed.
    pub origins: Origins,
    /// How long the program may take to answer `init`, or to resume reading when its input is full.
    pub program_timeout: Duration,
    /// Where the node reports its messages, if `archipel lab up` has started it.
    pub trace: Option<TraceConfig>,
}

/// Runs a node until `stop` is ready. The program ends with it.
///
/// # Errors
/// A [`ServeError`] if the node cannot start, if the program ends or breaks the protocol, or if the disk fails.
pub async fn serve(config: Config, stop: impl Future<Output = ()>) -> Result<(), ServeError> {
    let language = config.program.explains_in;
    check_names(&config.name, &config.peers, language).map_err(ServeError::Names)?;
    let client_listener = listen(config.client_address)?;
    let peer_listener =
        (!config.peers.is_empty()).then(|| listen(config.peer_address)).transpose()?;
    let file = DiskFile::open(&config.folder, &config.name, language)?;

    let (input, lines) = line_queue();
    let (links, outgoing): (_, Vec<_>) = config.peers.iter().map(link_to).unzip();
    let memory = MemoryPool::new(config.limits.responses_bytes_max);
    let types = config.request_types.clone();
    let mut router = Router::new(&config.name, links, types, input, Arc::clone(&memory));
    router.secret.clone_from(&config.secret);
    let witness = config.rules_of.and_then(|lab| Witness::of(lab, &router.names, language));
    router.overview = Overview::new(witness, language).into();
    router.language = language;
    router.task_board = TaskBoard::load(&config.folder).into();
    if let Some(trace) = &config.trace {
        router.start_tracing(trace);
    }
    let router = Arc::new(router);
    let (disk_requests, requests) = mpsc::channel(disk_thread::REQUESTS_MAX);
    let disk_router = Arc::clone(&router);
    let disk = spawn_blocking(move || disk_thread::run(file, requests, &disk_router));
    let (stop_clients, clients_stop) = watch::channel(false);
    let mut peer_tasks = JoinSet::new();
    let mut http_task = None;

    let (ready, is_ready) = oneshot::channel();
    let open_ports = async {
        if is_ready.await.is_ok() {
            for (peer, queue) in outgoing {
                peer_tasks.spawn(peers::send_to(peer, queue, Arc::clone(&router)));
            }
            if let Some(listener) = peer_listener {
                peer_tasks.spawn(peers::receive_from_all(listener, Arc::clone(&router)));
            }
            let server = http_server(&config, &router, memory);
            http_task = Some(tokio::spawn(server.serve(client_listener, clients_stop)));
            let name = &config.name;
            let address = config.client_address;
            let sentence = translate!(
                language,
                "{name} is ready at http://{address}.",
                "{name} est prêt sur http://{address}."
            );
            tracing::info!("{sentence}");
        }
        std::future::pending().await
    };
    let result = tokio::select! {
        biased;
        () = pin!(stop) => Ok(()),
        result = process::run(&config, &router, lines, disk_requests, ready) => result,
        result = open_ports => result,
    };

    stop_clients.send_replace(true);
    router.disconnect_clients();
    peer_tasks.shutdown().await;
    if let Some(task) = http_task {
        task.await.expect("the server does not panic");
    }
    disk.await.expect("the disk's thread does not panic").and(result)
}

fn listen(address: SocketAddr) -> Result<TcpListener, ServeError> {
    framework::server::listen(&address.to_string())
        .map_err(|error| ServeError::Listen { address, error })
}

fn link_to(peer: &Peer) -> ((String, Link), (Peer, LineReceiver)) {
    let (queue, lines) = line_queue();
    ((peer.name.clone(), Link { queue, is_connected: false.into() }), (peer.clone(), lines))
}

fn http_server(config: &Config, router: &Arc<Router>, memory: Arc<MemoryPool>) -> StandaloneServer {
    let router = Arc::clone(router);
    let request_timeout = config.limits.request_timeout;
    let client_timeout = config.limits.client_timeout;
    let page = config.page.clone();
    let handler: Handler = Box::new(move |head, body, client| {
        if let Some(response) = page.respond(&head, router.language) {
            return Box::pin(std::future::ready(Ok(response)));
        }
        Box::pin(http::respond(
            Arc::clone(&router),
            head,
            body,
            client,
            request_timeout,
            client_timeout,
            Arc::clone(&memory),
        ))
    });
    StandaloneServer::new(config.limits.clone(), config.origins.clone(), handler)
}

fn check_names(own: &str, peers: &[Peer], language: Language) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    for name in peers.iter().map(|peer| peer.name.as_str()).chain([own]) {
        let is_plain =
            name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
        let problem = if !is_plain || name.len() > NAME_BYTES_MAX {
            [
                "a name must consist of at most 64 letters, digits, dots, hyphens and underscores",
                "un nom doit compter au plus 64 lettres, chiffres, points, tirets et tirets bas",
            ]
        } else if !name.starts_with(|first: char| first.is_ascii_alphanumeric()) {
            [
                "a name must begin with a letter or a digit",
                "un nom doit commencer par une lettre ou un chiffre",
            ]
        } else if name.starts_with('c') {
            [
                "names that begin with c belong to clients",
                "les noms qui commencent par c sont réservés aux clients",
            ]
        } else if name == LAB || name == disk::NAME || SERVICES.contains(&name) {
            ["that is the name of a service", "c'est le nom d'un service"]
        } else if !seen.insert(name) {
            ["another node has this name", "un autre nœud porte ce nom"]
        } else {
            continue;
        };
        let problem = language.choose(problem);
        return Err(translate!(
            language,
            "A node cannot be called {name:?}: {problem}. Use names such as n0, n1 and \
             n2.",
            "Un nœud ne peut pas s'appeler {name:?} : {problem}. Prenez des noms comme \
             n0, n1 et n2."
        ));
    }
    Ok(())
}
