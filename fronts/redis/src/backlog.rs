//! Sends replies to a client that may be sending a large pipeline, and reads nothing until it has sent all of it.
//!
//! Its requests wait in memory meanwhile: otherwise both sides would wait for each other. If that backlog reaches its
//! limit and the client still reads nothing, the requests that are not executed yet are refused.

use std::{io, sync::atomic::Ordering, time::Duration};

use front::{
    body::MemoryPermit,
    stream::{ReadHalf, WriteHalf},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    time::{Instant, sleep},
};

use super::{
    client::{Client, REPLY_BUFFER_BYTES},
    decoder::Decoder,
    limits::SMALL_BYTES_MAX,
};

/// The limit of the backlog without `--memory-mib`, in bytes.
const BACKLOG_BYTES_MAX: usize = 512 << 20;

/// For how long a client with a full backlog may read nothing. One that reads while it sends is only slowed down.
const STALL_MAX: Duration = Duration::from_secs(5);

/// How often a backlog asks for memory that other clients use.
const MEMORY_RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// After such a pause, a pipeline that is refused has ended.
const PIPELINE_PAUSE: Duration = Duration::from_millis(200);

/// Why no more requests are read ahead.
enum BacklogEnd {
    /// The client has closed its side of the connection, but may still read.
    Closed,
    /// The error for the requests that wait.
    Refused(String),
}

/// Reads requests while the client reads no replies. Cancel safe.
async fn read_backlog(
    (decoder, input): (&mut Decoder, &mut ReadHalf),
    memory: &mut MemoryPermit,
    bytes_max: usize,
    client_timeout: Duration,
) -> BacklogEnd {
    // The client must get the error before the system closes the connection.
    let deadline = Instant::now() + client_timeout / 2;
    loop {
        if decoder.received.len() > bytes_max {
            sleep(STALL_MAX.min(deadline.saturating_duration_since(Instant::now()))).await;
            return BacklogEnd::Refused(format!(
                "ERR Not executed: more than {} MiB of requests waited while this client read no replies. Send \
                 smaller pipelines.",
                bytes_max >> 20
            ));
        }
        while !memory.grow(decoder.received.len()) {
            if Instant::now() >= deadline {
                let text = "OOM Not executed: this node has no memory left for the requests of a pipeline \
                            (--memory-mib). Send smaller pipelines.";
                return BacklogEnd::Refused(text.to_owned());
            }
            sleep(MEMORY_RETRY_INTERVAL).await;
        }
        decoder.received.reserve(SMALL_BYTES_MAX);
        if let Ok(0) | Err(_) = input.read_buf(&mut decoder.received).await {
            return BacklogEnd::Closed;
        }
    }
}

impl Client {
    /// Writes all replies, and reads ahead meanwhile.
    ///
    /// # Errors
    /// If the connection fails, or if the backlog is refused. [`Client::refuse_backlog`] then has to follow.
    pub(super) async fn write_replies(
        &mut self,
        decoder: &mut Decoder,
        input: &mut ReadHalf,
        output: &mut WriteHalf,
    ) -> io::Result<()> {
        let limits = &self.server.front.limits;
        let bytes_max =
            limits.response_bytes_max.map_or(BACKLOG_BYTES_MAX, |bytes| bytes.max(64 << 20));
        let (mut sent, mut reads_ahead) = (0, !self.must_authenticate());
        while sent < self.reply.bytes.len() {
            let memory = &mut self.usage.requests;
            tokio::select! {
                biased;
                written = output.write(&self.reply.bytes[sent..]) => match written? {
                    0 => return Err(io::ErrorKind::WriteZero.into()),
                    count => sent += count,
                },
                end = read_backlog((decoder, input), memory, bytes_max, limits.client_timeout), if reads_ahead => {
                    reads_ahead = false;
                    if let BacklogEnd::Refused(text) = end {
                        self.reply.bytes.drain(..sent);
                        self.backlog_error = Some(text);
                        return Err(io::Error::other("the backlog is refused"));
                    }
                }
            }
        }
        self.server.stats.output_bytes.fetch_add(sent as u64, Ordering::Relaxed);
        Ok(())
    }

    /// Sends the remaining replies, and an error for each further request, until the client pauses. The connection has
    /// to be closed afterwards, since a refused request may have been a part of a transaction, or `SELECT`.
    pub(super) async fn refuse_backlog(
        &mut self,
        text: &str,
        decoder: &mut Decoder,
        (input, output): &mut (ReadHalf, WriteHalf),
    ) -> io::Result<()> {
        let mut refused =
            std::mem::take(&mut self.pipeline).calls.len() + usize::from(self.has_open_request);
        let mut is_reading = true;
        loop {
            while is_reading {
                match decoder.next(false) {
                    Ok(Some(_)) => refused += 1,
                    Ok(None) => break,
                    Err(_) => is_reading = false,
                }
            }
            is_reading &= self.usage.requests.resize(decoder.received.len());
            // The last error waits for the end, or a client could take the connection for usable and send more.
            while refused > usize::from(is_reading) && self.reply.bytes.len() < REPLY_BUFFER_BYTES {
                self.reply.error(text.as_bytes());
                refused -= 1;
            }
            let has_replies = !self.reply.bytes.is_empty();
            decoder.received.reserve(REPLY_BUFFER_BYTES);
            tokio::select! {
                biased;
                written = output.write(&self.reply.bytes), if has_replies => match written? {
                    0 => return Err(io::ErrorKind::WriteZero.into()),
                    count => drop(self.reply.bytes.drain(..count)),
                },
                read = input.read_buf(&mut decoder.received), if is_reading => is_reading = read? > 0,
                () = sleep(PIPELINE_PAUSE), if is_reading && !has_replies => is_reading = false,
                else => return Ok(()),
            }
        }
    }
}
