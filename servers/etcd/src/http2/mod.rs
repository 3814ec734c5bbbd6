//! An HTTP/2 connection whose most frequent calls bypass hyper.
//!
//! ```text
//!                    ┌─ a short request of a direct method ─▶ calls ──┐
//! client ─▶ router ──┤                                                ├─▶ sender ─▶ client
//!                    └─ all other frames ─▶ pipe ─▶ hyper ─▶ pipe ────┘
//! ```
//! Hyper needs a task, a stream state and a body channel for each call, which costs more than a read from the store. A
//! direct call needs none of these, and all responses that are ready go out in one write. Hyper still handles the
//! handshake, pings, streams, long requests, and every invalid request. Clients cannot tell which of the two paths has
//! responded.
//!
//! Only this file performs I/O.

mod authority;
mod calls;
mod fields;
mod frame;
pub mod fuzzing;
mod hpack;
mod router;
mod sender;
#[cfg(test)]
mod tests;

use std::{
    future::poll_fn,
    io,
    pin::{Pin, pin},
    task::{Context, Poll},
    time::Duration,
};

use bytes::{Buf, BytesMut};
use framework::method_metrics::ByteCounters;
use hyper::server::conn::http2::Builder;
use hyper_util::rt::TokioExecutor;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, duplex},
    time::{Instant, Interval, MissedTickBehavior, Sleep, interval_at, sleep, timeout},
};

use calls::Calls;
pub(crate) use calls::{DirectService, ResponseFuture};
pub(crate) use fields::TOO_LARGE_HEADER;
use frame::{ConnectionError, HEAD_BYTES};
pub(crate) use hpack::HEADER_LIST_BYTES_MAX;
use router::Router;
use sender::Sender;

/// The maximum number of requests per connection that are in flight in hyper. Clients hold back further requests until
/// one ends.
const STREAMS_MAX: u32 = 4096;

/// The capacity of each direction of the pipe, in bytes.
const PIPE_BYTES: usize = 64 << 10;

/// A buffer for reading grows by this many bytes when it is nearly full.
const READ_BYTES: usize = 16 << 10;

/// How long a request waits for its body before it goes to hyper. Many clients write the headers separately.
const BODY_WAIT: Duration = Duration::from_millis(2);

/// The client timeout is divided into this many periods, and is checked after each period.
const PERIODS: u32 = 20;

/// The two ends of the pipe: one for [`serve`], and one for hyper to serve.
pub(crate) fn pipe() -> (DuplexStream, DuplexStream) {
    duplex(PIPE_BYTES)
}

/// The settings that hyper needs behind the pipe.
pub(crate) fn hyper_builder() -> Builder<TokioExecutor> {
    let mut builder = Builder::new(TokioExecutor::new());
    // Calls that expire are reset by the client or the server, and any number of them may expire at once. Hyper would
    // mistake that for an attack, and close the connection with its watches. Instead, the router drops calls that are
    // reset before they start, and limits the resets that can be queued for a client.
    builder.max_pending_accept_reset_streams(usize::MAX).max_local_error_reset_streams(None);
    // Hyper refuses a header list whose size equals its limit.
    builder
        .max_header_list_size(HEADER_LIST_BYTES_MAX as u32 + 1)
        .max_concurrent_streams(STREAMS_MAX);
    builder
}

/// Serves a client until it disconnects or hyper ends the connection. A client is disconnected if it sends no first
/// frame or accepts no response within `client_timeout`.
pub(crate) async fn serve<C: AsyncRead + AsyncWrite + Unpin>(
    client: C,
    hyper: DuplexStream,
    service: impl DirectService,
    byte_counters: &ByteCounters,
    client_timeout: Duration,
) {
    let period = client_timeout / PERIODS;
    let mut timer = interval_at(Instant::now() + period, period);
    timer.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut connection = Connection {
        client,
        hyper: Some(hyper),
        router: Router::default(),
        sender: Sender::default(),
        calls: Calls::new(service),
        byte_counters,
        body_timer: (0, Box::pin(sleep(BODY_WAIT))),
        timer,
        periods_waited: 0,
    };
    poll_fn(|context| connection.poll(context)).await;
    let Connection { mut client, sender, .. } = connection;
    let finish = async {
        client.write_all(&sender.to_client).await?;
        client.shutdown().await
    };
    // The client may have disconnected or stopped reading.
    let _ = timeout(period, finish).await;
}

struct Connection<'a, C, S> {
    client: C,
    /// `None` once hyper has ended.
    hyper: Option<DuplexStream>,
    router: Router,
    sender: Sender,
    calls: Calls<S>,
    byte_counters: &'a ByteCounters,
    /// The last stream that has waited for its body, and the end of that wait.
    body_timer: (u32, Pin<Box<Sleep>>),
    timer: Interval,
    /// How many periods the connection has waited for its first frame, or to finish after hyper has ended.
    periods_waited: u32,
}

impl<C: AsyncRead + AsyncWrite + Unpin, S: DirectService> Connection<'_, C, S> {
    /// Ready when the connection has to be closed.
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        while self.timer.poll_tick(context).is_ready() {
            let is_waiting = !self.router.has_frame || self.hyper.is_none();
            self.periods_waited = if is_waiting { self.periods_waited + 1 } else { 0 };
            if self.periods_waited.max(self.sender.count_stall()) >= PERIODS {
                return Poll::Ready(());
            }
        }
        loop {
            match self.step(context) {
                Err(_) => return Poll::Ready(()),
                // Without a `GOAWAY`, hyper has given up on the client.
                Ok(_)
                    if self.hyper.is_none()
                        && (self.sender.is_idle() || !self.sender.is_closing) =>
                {
                    return Poll::Ready(());
                }
                Ok(true) => {}
                Ok(false) => return Poll::Pending,
            }
        }
    }

    /// Moves data once in each direction. True if there may be more to move.
    fn step(&mut self, context: &mut Context<'_>) -> io::Result<bool> {
        let mut received = 0;
        if self.router.has_room() {
            received = read(&mut self.client, &mut self.router.received, context)?;
            self.byte_counters.add_received(received);
        }
        if let Err(error) = self.route(context) {
            self.sender.close(error);
            return Err(io::ErrorKind::InvalidData.into());
        }
        self.calls.poll(&mut self.sender, context);
        let piped = self.exchange_with_hyper(context);
        let sent = write(&mut self.client, &mut self.sender.to_client, context)?;
        self.byte_counters.add_sent(sent);
        Ok(received + piped + sent > 0)
    }

    fn route(&mut self, context: &mut Context<'_>) -> Result<(), ConnectionError> {
        while let Some(stream) = self.router.route(&mut self.sender, &mut self.calls)? {
            let (timed_stream, timer) = &mut self.body_timer;
            if std::mem::replace(timed_stream, stream) != stream {
                timer.as_mut().reset(Instant::now() + BODY_WAIT);
            }
            if timer.as_mut().poll(context).is_pending() {
                break;
            }
            self.router.late_stream = stream;
        }
        Ok(())
    }

    /// Returns how many bytes went through the pipe.
    fn exchange_with_hyper(&mut self, context: &mut Context<'_>) -> usize {
        let mut piped = 0;
        if let Some(hyper) = self.hyper.as_mut()
            && self.sender.has_room()
        {
            match read(hyper, &mut self.sender.from_hyper, context) {
                Ok(bytes) => piped = bytes,
                Err(_) => self.hyper = None,
            }
            // If the pipe was not full, hyper has written all its responses. Otherwise, the bytes read may have
            // consisted only of reset frames.
            let answered = if piped < PIPE_BYTES { usize::MAX } else { piped / (HEAD_BYTES + 4) };
            self.router.unanswered_frames = self.router.unanswered_frames.saturating_sub(answered);
        }
        let to_hyper = &mut self.router.to_hyper;
        self.sender.send(to_hyper);
        // Output that hyper wrote before it ended is still read.
        let written = self.hyper.as_mut().and_then(|hyper| write(hyper, to_hyper, context).ok());
        piped + written.unwrap_or_else(|| std::mem::take(to_hyper).len())
    }
}

/// Appends what can be read now, up to about the capacity of the pipe, and returns its length. The end of the stream is
/// an error.
fn read(
    stream: &mut (impl AsyncRead + Unpin),
    bytes: &mut BytesMut,
    context: &mut Context<'_>,
) -> io::Result<usize> {
    let mut length = 0;
    while length < PIPE_BYTES {
        if bytes.capacity() - bytes.len() < READ_BYTES / 4 {
            bytes.reserve(READ_BYTES);
        }
        match pin!(stream.read_buf(bytes)).poll(context)? {
            Poll::Ready(0) if length == 0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            Poll::Ready(0) | Poll::Pending => break,
            Poll::Ready(count) => length += count,
        }
    }
    Ok(length)
}

/// Removes what can be written now, and returns its length.
fn write(
    stream: &mut (impl AsyncWrite + Unpin),
    bytes: &mut BytesMut,
    context: &mut Context<'_>,
) -> io::Result<usize> {
    let mut written = 0;
    if !bytes.is_empty()
        && let Poll::Ready(count) = Pin::new(&mut *stream).poll_write(context, bytes)?
    {
        bytes.advance(count);
        written = count;
    }
    // TLS may have buffered some bytes. If they cannot be sent now, the task is woken when they can.
    let _ = Pin::new(stream).poll_flush(context)?;
    Ok(written)
}
