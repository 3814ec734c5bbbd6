//! The connections between nodes. Each node connects to every other node, and sends its messages as JSON lines.
//! `greeting` implements the handshake.

use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, Mutex, atomic::Ordering},
    time::Duration,
};

use framework::{connection::set_idle_timeouts, server::next_connection};
use node_tester::{message::Message, translate};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, BufReader, BufWriter},
    net::{TcpListener, TcpStream},
    sync::{Semaphore, oneshot},
    task::JoinSet,
    time::{MissedTickBehavior, interval, sleep, timeout},
};

use crate::{
    Peer, greeting,
    overview::REPORT_INTERVAL,
    queue::{LINE_BYTES_MAX, Line, LineReceiver, read_line},
    router::{Router, lock},
};

/// How long a peer may take to connect, to greet, or to acknowledge data.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// The number of connections that may be open without having greeted.
const STRANGERS_MAX: usize = 256;
/// A line grows a little when it is numbered and re-serialised.
const PEER_LINE_BYTES_MAX: usize = LINE_BYTES_MAX + 1024;

/// Sends the lines of `queue` to a peer, and reconnects for as long as the node runs.
pub(crate) async fn send_to(peer: Peer, mut queue: LineReceiver, router: Arc<Router>) {
    let Peer { name, address } = &peer;
    let is_connected = &router.links[name].is_connected;
    let language = router.language;
    let mut reported = String::new();
    loop {
        let connected = timeout(PEER_TIMEOUT, connect(&peer, &router)).await;
        let error = match connected.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok(stream) => {
                let sentence = translate!(
                    language,
                    "Connected to {name} at {address}.",
                    "Connecté à {name} sur {address}."
                );
                tracing::info!("{sentence}");
                reported.clear();
                is_connected.store(true, Ordering::Relaxed);
                let error = send_lines(stream, &mut queue, &router).await;
                is_connected.store(false, Ordering::Relaxed);
                error
            }
            Err(error) => error,
        };
        let advice = language.choose(advice(&error));
        let reason = format!("{}.{advice}", error.to_string().trim_end_matches('.'));
        if reason != reported {
            let sentence = translate!(
                language,
                "{name} at {address} is unreachable, so messages to it are dropped: \
                 {reason}",
                "{name} est injoignable sur {address}, et les messages pour lui sont perdus \
                 : {reason}"
            );
            tracing::warn!("{sentence}");
            reported = reason;
        }
        queue.clear();
        sleep(RETRY_INTERVAL).await;
    }
}

/// The likely cause of an error, as a sentence after a space, in English and French.
fn advice(error: &io::Error) -> [&'static str; 2] {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => [
            " No node runs there yet, or it listens on another port.",
            " Aucun nœud n'y tourne encore, ou il écoute sur un autre port.",
        ],
        io::ErrorKind::TimedOut
        | io::ErrorKind::HostUnreachable
        | io::ErrorKind::NetworkUnreachable => [
            " The address is wrong, that machine is off the network, or a firewall \
             blocks the port.",
            " L'adresse est fausse, cette machine est hors réseau, ou un pare-feu \
             bloque le port.",
        ],
        _ => ["", ""],
    }
}

async fn connect(peer: &Peer, router: &Router) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(&peer.address).await?;
    stream.set_nodelay(true)?;
    set_idle_timeouts(&stream, PEER_TIMEOUT);
    let mut stream = BufReader::new(stream);
    greeting::greet(&mut stream, &peer.name, router).await?;
    Ok(stream.into_inner())
}

/// Writes lines and reports until the connection fails.
async fn send_lines(mut stream: TcpStream, queue: &mut LineReceiver, router: &Router) -> io::Error {
    let (mut reader, writer) = stream.split();
    let mut writer = BufWriter::new(writer);
    let mut reports = interval(REPORT_INTERVAL);
    reports.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let write = async {
        loop {
            let line = tokio::select! {
                line = queue.next() => line,
                _ = reports.tick() => Some(router.report().into()),
            };
            let Some(line) = line else { return Ok(()) };
            writer.write_all(&line).await?;
            if queue.is_empty() {
                writer.flush().await?;
            }
        }
    };
    // The peer sends nothing on this connection. Reading detects a closed connection at once, rather than only after a
    // message has been lost.
    let mut byte = [0];
    let ended: io::Result<()> = tokio::select! {
        written = write => written,
        read = reader.read(&mut byte) => read.map(drop),
    };
    ended.err().unwrap_or_else(|| {
        io::Error::other(
            router.language.choose(["the connection has ended", "la connexion a pris fin"]),
        )
    })
}

/// Accepts the connections of peers, and routes their messages.
pub(crate) async fn receive_from_all(listener: TcpListener, router: Arc<Router>) {
    let strangers = Arc::new(Semaphore::new(STRANGERS_MAX));
    // Each peer has one connection. A new connection replaces the old connection's channel sender in this map, which
    // ends the old connection.
    let current = Arc::new(Mutex::new(BTreeMap::new()));
    let mut connections = JoinSet::new();
    loop {
        let stream = next_connection(&listener).await;
        while connections.try_join_next().is_some() {}
        let Ok(slot) = Arc::clone(&strangers).try_acquire_owned() else { continue };
        let router = Arc::clone(&router);
        let current = Arc::clone(&current);
        connections.spawn(async move {
            set_idle_timeouts(&stream, PEER_TIMEOUT);
            let mut stream = BufReader::new(stream);
            let Ok(Some(peer)) =
                timeout(PEER_TIMEOUT, greeting::answer(&mut stream, &router)).await
            else {
                return;
            };
            drop(slot);
            let (sender, replaced) = oneshot::channel::<()>();
            lock(&current).insert(peer.clone(), sender);
            let receive = async {
                while let Some((id, message)) = read_message(&mut stream).await {
                    router.route_from_peer(&peer, id, message);
                }
            };
            tokio::select! {
                () = receive => lock(&router.overview).record_disconnection(&peer),
                _ = replaced => {}
            }
        });
    }
}

/// The next message, with the number that its sender gave it.
async fn read_message(stream: &mut BufReader<TcpStream>) -> Option<(u64, Message)> {
    let Ok(Line::Whole(line)) = read_line(stream, PEER_LINE_BYTES_MAX).await else { return None };
    Some((leading_id(&line).unwrap_or_default(), Message::parse(&line).ok()?))
}

fn leading_id(line: &[u8]) -> Option<u64> {
    let digits = line.strip_prefix(br#"{"id":"#)?.split(|byte| *byte == b',').next()?;
    str::from_utf8(digits).ok()?.parse().ok()
}
