//! The timeout for a request's head starts with its first byte, because clients may keep idle connections open.
//!
//! ```text
//! connection ─▶ CountingStream ─▶ HTTP/1.1 ◀─ HeadTimer: the timeout for a head
//!                     └───── bytes read ──────────┘
//! ```

use std::{
    io,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll},
    time::{Duration, Instant},
};

use hyper::rt::{Sleep, Timer};
use hyper_util::rt::TokioTimer;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A stream that counts the bytes that are read from it.
#[derive(Debug)]
pub struct CountingStream<S> {
    inner: S,
    bytes_read: Arc<AtomicU64>,
}

impl<S> CountingStream<S> {
    /// Starts to count at 0.
    pub fn new(inner: S) -> Self {
        Self { inner, bytes_read: Arc::default() }
    }

    /// The number of bytes read so far.
    pub fn bytes_read(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.bytes_read)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for CountingStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let filled_before = buffer.filled().len();
        let polled = Pin::new(&mut self.inner).poll_read(context, buffer);
        let count = buffer.filled().len() - filled_before;
        if count > 0 {
            self.bytes_read.fetch_add(count as u64, Ordering::Relaxed);
        }
        polled
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for CountingStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        pieces: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write_vectored(context, pieces)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }
}

/// A timer that starts when the next byte is read. On a new connection it starts at once.
#[derive(Debug)]
pub(crate) struct HeadTimer(pub(crate) Arc<AtomicU64>);

impl Timer for HeadTimer {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Sleep>> {
        let read_before = self.0.load(Ordering::Relaxed);
        let sleep = (read_before == 0).then(|| TokioTimer::new().sleep(duration));
        Box::pin(HeadSleep { bytes_read: Arc::clone(&self.0), read_before, duration, sleep })
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Sleep>> {
        self.sleep(deadline.saturating_duration_since(Instant::now()))
    }
}

/// A timeout that starts with the next byte read. Until then it registers no waker, because it is polled whenever data
/// has been read.
struct HeadSleep {
    bytes_read: Arc<AtomicU64>,
    read_before: u64,
    duration: Duration,
    sleep: Option<Pin<Box<dyn Sleep>>>,
}

impl Sleep for HeadSleep {}

impl Future for HeadSleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if self.sleep.is_none() && self.bytes_read.load(Ordering::Relaxed) == self.read_before {
            return Poll::Pending;
        }
        let duration = self.duration;
        self.sleep.get_or_insert_with(|| TokioTimer::new().sleep(duration)).as_mut().poll(context)
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, time::Duration};

    use hyper::rt::Timer;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt, duplex},
        time::timeout,
    };

    use super::{CountingStream, HeadTimer};

    const SHORT: Duration = Duration::from_millis(10);
    const LONG: Duration = Duration::from_secs(90);

    #[tokio::test]
    async fn the_timeout_starts_with_the_first_byte_of_a_request() {
        let (mut client, server) = duplex(64);
        let mut server = CountingStream::new(server);
        let timer = HeadTimer(server.bytes_read());
        // Sleep: the timer itself is under test.
        assert!(timeout(LONG, timer.sleep(SHORT)).await.is_ok(), "it has not sent anything");
        client.write_all(b"GET").await.unwrap();
        assert_eq!(server.read_buf(&mut Vec::new()).await.unwrap(), 3);
        // Sleep: the timer itself is under test.
        let mut next = timer.sleep(SHORT);
        assert!(timeout(5 * SHORT, &mut next).await.is_err(), "the connection is idle");
        client.write_all(b"G").await.unwrap();
        assert_eq!(server.read_buf(&mut Vec::new()).await.unwrap(), 1);
        assert!(timeout(LONG, next).await.is_ok(), "a request has begun");
        assert_eq!(Arc::strong_count(&timer.0), 2);
    }
}
