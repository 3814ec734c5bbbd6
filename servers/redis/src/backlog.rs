//! Sends replies to a client that may be sending a large pipeline, and that reads nothing until it has sent the whole
//! pipeline.
//!
//! Meanwhile the client's requests are buffered in memory, or the two sides would deadlock. If this backlog reaches its
//! limit and the client still reads nothing, the requests that are not executed yet are refused.

use std::{io, sync::atomic::Ordering, time::Duration};

use event_loop::Socket;
use framework::body::MemoryPermit;
use store::Reply;
use tokio::time::{Instant, sleep, timeout_at};

use super::{
    client::REPLY_BUFFER_BYTES,
    decoder::Decoder,
    limits::{ResourceUsage, SMALL_BYTES_MAX},
    placement::{self, Work},
    session::Session,
    transport::Transport,
};

/// The limit of the backlog without `--memory-mib`, in bytes.
const BACKLOG_BYTES_MAX: usize = 512 << 20;

/// How long a client with a full backlog may read nothing. A client that reads while it sends is only slowed down.
const STALL_MAX: Duration = Duration::from_secs(5);

/// A client that reads nothing gets more time whenever it has sent this many bytes.
const PROGRESS_BYTES: usize = 1 << 20;

/// A refused pipeline counts as ended once the client pauses for this long.
const PIPELINE_PAUSE: Duration = Duration::from_millis(200);

/// Why no more requests are read ahead.
enum BacklogEnd {
    /// The client has closed its side of the connection, but may still read.
    Closed,
    /// The error for the requests that wait.
    Refused(String),
}

/// A period during which replies cannot be sent. The OS closes the connection if the stall lasts too long.
pub(super) struct Stall {
    started_at: Instant,
    client_timeout: Duration,
    /// The bytes that have arrived since the last extension.
    received_bytes: usize,
    is_extended: bool,
}

impl Stall {
    fn begin(client_timeout: Duration) -> Self {
        Self { started_at: Instant::now(), client_timeout, received_bytes: 0, is_extended: false }
    }

    /// Counts received request bytes. Returns true if they extend the client's timeout.
    fn extend(&mut self, bytes: usize, socket: &Socket) -> bool {
        self.received_bytes += bytes;
        if self.received_bytes < PROGRESS_BYTES {
            return false;
        }
        // The OS counts from the moment the client's buffer filled up, which may be up to one timeout before the stall
        // began.
        socket.set_idle_timeouts(self.started_at.elapsed() + 2 * self.client_timeout);
        self.received_bytes = 0;
        self.is_extended = true;
        true
    }

    fn end(self, socket: &Socket) {
        if self.is_extended {
            socket.set_idle_timeouts(self.client_timeout);
        }
    }
}

/// Reads requests while the client reads no replies. Cancel safe.
async fn read_backlog(
    decoder: &mut Decoder,
    socket: &Socket,
    memory: &mut MemoryPermit,
    bytes_max: usize,
    stall: &mut Stall,
) -> BacklogEnd {
    placement::prepare_for(Work::Backpressure).await;
    // Wait for only half the timeout, so that the client gets the error before the OS closes the connection.
    let mut deadline = Instant::now() + stall.client_timeout / 2;
    loop {
        if decoder.received.len() > bytes_max {
            sleep(STALL_MAX.min(deadline.saturating_duration_since(Instant::now()))).await;
            return BacklogEnd::Refused(format!(
                "ERR Not executed: more than {} MiB of requests piled up while this client read no replies. Send \
                 smaller pipelines.",
                bytes_max >> 20
            ));
        }
        if timeout_at(deadline, memory.wait_to_grow(decoder.received.len())).await.is_err() {
            let text = "OOM Not executed: this node has no memory left for the requests of a pipeline \
                        (--memory-mib). Send smaller pipelines.";
            return BacklogEnd::Refused(text.to_owned());
        }
        decoder.received.reserve(SMALL_BYTES_MAX);
        let Ok(bytes @ 1..) = socket.read(&mut decoder.received).await else {
            return BacklogEnd::Closed;
        };
        if stall.extend(bytes, socket) {
            deadline = Instant::now() + stall.client_timeout / 2;
        }
    }
}

/// Writes all replies, and reads ahead meanwhile.
///
/// # Errors
/// If the connection fails, or if the backlog is refused. [`refuse_backlog`] then has to follow.
pub(super) async fn write_replies(
    session: &Session,
    usage: &mut ResourceUsage,
    reply: &mut Reply,
    transport: &mut Transport,
) -> io::Result<()> {
    let Transport { socket, decoder, backlog_error, .. } = transport;
    let limits = &session.server.node_server.limits;
    let bytes_max =
        limits.response_bytes_max.map_or(BACKLOG_BYTES_MAX, |bytes| bytes.max(64 << 20));
    let mut sent = 0;
    let mut reads_ahead = !session.must_authenticate();
    let mut stall = Stall::begin(limits.client_timeout);
    loop {
        let memory = &mut usage.requests;
        tokio::select! {
            biased;
            written = socket.write_all(&reply.bytes, &mut sent) => break written?,
            end = read_backlog(decoder, socket, memory, bytes_max, &mut stall), if reads_ahead => {
                reads_ahead = false;
                if let BacklogEnd::Refused(text) = end {
                    reply.bytes.drain(..sent);
                    *backlog_error = Some((text, stall));
                    return Err(io::Error::other("the backlog is refused"));
                }
            }
        }
    }
    stall.end(socket);
    session.server.stats.output_bytes.fetch_add(sent as u64, Ordering::Relaxed);
    Ok(())
}

/// Sends the remaining replies, and an error for each further request, until the client pauses. The connection has
/// to be closed afterwards, since a refused request may have been a part of a transaction, or `SELECT`.
pub(super) async fn refuse_backlog(
    usage: &mut ResourceUsage,
    reply: &mut Reply,
    text: &str,
    mut stall: Stall,
    unanswered: usize,
    transport: &mut Transport,
) -> io::Result<()> {
    let Transport { socket, decoder, .. } = transport;
    let mut refused = unanswered;
    let mut is_reading = true;
    loop {
        while is_reading {
            match decoder.next(false) {
                Ok(Some(_)) => refused += 1,
                Ok(None) => break,
                Err(_) => is_reading = false,
            }
        }
        decoder.discard_partial_request();
        usage.requests.shrink(decoder.received.len());
        // Hold back the last error until the end, or the client could assume that the connection is usable and send
        // more.
        while refused > usize::from(is_reading) && reply.bytes.len() < REPLY_BUFFER_BYTES {
            reply.error(text.as_bytes());
            refused -= 1;
        }
        let has_replies = !reply.bytes.is_empty();
        decoder.received.reserve(REPLY_BUFFER_BYTES);
        tokio::select! {
            biased;
            written = socket.write(&reply.bytes), if has_replies => match written? {
                0 => return Err(io::ErrorKind::WriteZero.into()),
                count => drop(reply.bytes.drain(..count)),
            },
            read = socket.read(&mut decoder.received), if is_reading => {
                let bytes = read?;
                stall.extend(bytes, socket);
                is_reading = bytes > 0;
            }
            () = sleep(PIPELINE_PAUSE), if is_reading && !has_replies => is_reading = false,
            else => return Ok(()),
        }
    }
}
