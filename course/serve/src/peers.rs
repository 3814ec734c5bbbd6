//! The connections between nodes. Each node connects to every other one, and sends its messages as JSON lines.
//!
//! ```text
//!   n0 ── hello {node_ids} ──▶ n1
//!      ◀─ hello_ok, or error ─
//!      ── message, message, ... ──▶
//! ```
//! A connection that begins with anything else is closed, so a web page cannot send messages through a browser.

use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, Mutex, atomic::Ordering},
    time::Duration,
};

use framework::connection::set_idle_timeouts;
use serde_json::json;
use tester::message::{Message, abbreviate, code};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, BufReader, BufWriter},
    net::{TcpListener, TcpStream},
    sync::{Semaphore, oneshot},
    task::JoinSet,
    time::{sleep, timeout},
};

use crate::{
    Peer,
    queue::{LINE_BYTES_MAX, Line, LineReceiver, read_line},
    router::{Router, lock},
};

/// How long a peer may take to connect, to greet, or to acknowledge data.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
const HELLO_BYTES_MAX: usize = 16 << 10;
/// The number of connections that may be open without having greeted.
const STRANGERS_MAX: usize = 256;
/// A line grows a little when it is numbered and written again.
const PEER_LINE_BYTES_MAX: usize = LINE_BYTES_MAX + 1024;

/// Sends the lines of `queue` to a peer, and reconnects for as long as the node runs.
pub(crate) async fn send_to(peer: Peer, mut queue: LineReceiver, router: Arc<Router>) {
    let Peer { name, address } = &peer;
    let is_connected = &router.links[name].is_connected;
    let mut reported = String::new();
    loop {
        let connected = timeout(PEER_TIMEOUT, connect(&peer, &router)).await;
        let error = match connected.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok(stream) => {
                tracing::info!("Connected to {name} at {address}.");
                reported.clear();
                is_connected.store(true, Ordering::Relaxed);
                let error = send_lines(stream, &mut queue).await;
                is_connected.store(false, Ordering::Relaxed);
                error
            }
            Err(error) => error,
        };
        let reason = error.to_string();
        if reason != reported {
            tracing::warn!(
                "{name} at {address} is unreachable, so messages to it are dropped: {reason}."
            );
            reported = reason;
        }
        queue.clear();
        sleep(RETRY_INTERVAL).await;
    }
}

async fn connect(peer: &Peer, router: &Router) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect(&peer.address).await?;
    stream.set_nodelay(true)?;
    set_idle_timeouts(&stream, PEER_TIMEOUT);
    let hello = json!({ "type": "hello", "node_ids": router.names });
    stream.write_all(&router.line_of(&Message::new(&router.name, &peer.name, hello))).await?;
    match read_message(&mut BufReader::new(&mut stream), HELLO_BYTES_MAX).await {
        Some(reply) if reply.kind() == "hello_ok" => Ok(stream),
        Some(reply) => {
            Err(io::Error::other(format!("it says {}", abbreviate(&reply.body["text"], 300))))
        }
        None => Err(io::Error::other("it does not answer like a node of `archipel lab serve`")),
    }
}

/// Writes lines until the connection fails.
async fn send_lines(mut stream: TcpStream, queue: &mut LineReceiver) -> io::Error {
    let (mut reader, writer) = stream.split();
    let mut writer = BufWriter::new(writer);
    let write = async {
        while let Some(line) = queue.next().await {
            writer.write_all(&line).await?;
            if queue.is_empty() {
                writer.flush().await?;
            }
        }
        Ok(())
    };
    // The peer sends nothing here. Reading notices its end at once, and not only after a message has been lost.
    let ended = tokio::select! {
        written = write => written,
        _ = reader.read_u8() => Ok(()),
    };
    ended.err().unwrap_or_else(|| io::Error::other("the connection has ended"))
}

/// Accepts the connections of peers, and routes their messages.
pub(crate) async fn receive_from_all(listener: TcpListener, router: Arc<Router>) {
    let strangers = Arc::new(Semaphore::new(STRANGERS_MAX));
    // A peer has one connection. When a new one replaces its sender here, the old one ends.
    let current = Arc::new(Mutex::new(BTreeMap::new()));
    let mut connections = JoinSet::new();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            sleep(RETRY_INTERVAL).await;
            continue;
        };
        while connections.try_join_next().is_some() {}
        let Ok(slot) = Arc::clone(&strangers).try_acquire_owned() else { continue };
        let (router, current) = (Arc::clone(&router), Arc::clone(&current));
        connections.spawn(async move {
            set_idle_timeouts(&stream, PEER_TIMEOUT);
            let mut stream = BufReader::new(stream);
            let Ok(Some(peer)) = timeout(PEER_TIMEOUT, greet(&mut stream, &router)).await else {
                return;
            };
            drop(slot);
            let (sender, replaced) = oneshot::channel::<()>();
            lock(&current).insert(peer, sender);
            let receive = async {
                while let Some(message) = read_message(&mut stream, PEER_LINE_BYTES_MAX).await {
                    router.route_from_peer(&message);
                }
            };
            tokio::select! {
                () = receive => {}
                _ = replaced => {}
            }
        });
    }
}

/// Answers the first line of a connection. Returns the peer's name if it belongs to this cluster.
async fn greet(stream: &mut BufReader<TcpStream>, router: &Router) -> Option<String> {
    let hello = read_message(stream, HELLO_BYTES_MAX).await.filter(|it| it.kind() == "hello")?;
    let is_member = hello.dest == router.name
        && router.links.contains_key(&hello.src)
        && hello.body["node_ids"] == json!(router.names);
    let reply = if is_member {
        hello.reply(json!({ "type": "hello_ok" }))
    } else {
        let (name, names) = (&router.name, router.names.join(", "));
        let text = format!("This is {name} of the nodes {names}. Give all nodes the same --peers.");
        hello.error(code::MALFORMED_REQUEST, &text)
    };
    stream.write_all(&router.line_of(&reply)).await.ok()?;
    is_member.then_some(hello.src)
}

async fn read_message(
    reader: &mut (impl tokio::io::AsyncBufRead + Unpin),
    bytes_max: usize,
) -> Option<Message> {
    let Ok(Line::Whole(line)) = read_line(reader, bytes_max).await else { return None };
    Message::parse(&line).ok()
}
