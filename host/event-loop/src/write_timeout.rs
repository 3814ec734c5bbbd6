//! [`WriteTimeout`]: closes the connection of a client that reads nothing, on systems whose kernel does not do so.
//!
//! Linux closes such a connection itself, and more precisely: the kernel sees each byte that the client accepts,
//! whereas a blocked write resumes only when a third of the send buffer is free.

use std::{
    io::{self, ErrorKind, IoSlice},
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use host_io::DETECTS_STALLED_READERS;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::{Instant, Sleep, sleep_until},
};

/// Measures for how long writes have been blocked.
#[derive(Debug, Default)]
pub(crate) struct WriteTimer {
    timeout: Option<Duration>,
    /// When the write was first blocked, and the sleep that wakes its task.
    blocked: Option<(Instant, Pin<Box<Sleep>>)>,
}

impl WriteTimer {
    /// Sets the timeout, also for a write that is blocked now.
    pub(crate) fn set_timeout(&mut self, timeout: Duration) {
        self.timeout = (!DETECTS_STALLED_READERS).then_some(timeout);
    }

    /// Passes on the result of a write, or an error if writes have been blocked for too long.
    pub(crate) fn check<T>(
        &mut self,
        context: &mut Context<'_>,
        written: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let (Poll::Pending, Some(timeout)) = (&written, self.timeout) else {
            self.blocked = None;
            return written;
        };
        let (since, sleep) = self.blocked.get_or_insert_with(|| {
            let now = Instant::now();
            (now, Box::pin(sleep_until(now + timeout)))
        });
        sleep.as_mut().reset(*since + timeout);
        ready!(sleep.as_mut().poll(context));
        Poll::Ready(Err(ErrorKind::TimedOut.into()))
    }
}

/// A stream whose writes fail if they are blocked for too long.
#[derive(Debug)]
pub struct WriteTimeout<S> {
    inner: S,
    timer: WriteTimer,
}

impl<S> WriteTimeout<S> {
    /// Wraps a stream that has got the same timeout from [`set_idle_timeouts`](crate::stream::set_idle_timeouts).
    pub fn new(inner: S, timeout: Duration) -> Self {
        let mut timer = WriteTimer::default();
        timer.set_timeout(timeout);
        Self { inner, timer }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for WriteTimeout<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for WriteTimeout<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.inner).poll_write(context, bytes);
        self.timer.check(context, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.inner).poll_write_vectored(context, pieces);
        self.timer.check(context, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.inner).poll_flush(context);
        self.timer.check(context, flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let closed = Pin::new(&mut self.inner).poll_shutdown(context);
        self.timer.check(context, closed)
    }
}

#[cfg(test)]
mod tests {
    use std::{io::ErrorKind, time::Duration};

    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

    use super::{WriteTimeout, WriteTimer};

    /// A connection that buffers four bytes, with the timer that systems other than Linux use.
    fn connect(timeout: Duration) -> (DuplexStream, WriteTimeout<DuplexStream>) {
        let (client, inner) = duplex(4);
        let timer = WriteTimer { timeout: Some(timeout), blocked: None };
        (client, WriteTimeout { inner, timer })
    }

    #[tokio::test]
    async fn a_write_fails_if_the_client_reads_nothing() {
        let (_client, mut server) = connect(Duration::from_millis(1));
        assert_eq!(server.write_all(&[0; 5]).await.unwrap_err().kind(), ErrorKind::TimedOut);
    }

    #[tokio::test]
    async fn the_write_timer_is_cleared_when_the_client_reads() {
        let (mut client, mut server) = connect(Duration::from_secs(3600));
        let mut received = [0; 100];
        let (written, read) =
            tokio::join!(server.write_all(&[1; 100]), client.read_exact(&mut received));
        assert!(written.is_ok() && read.is_ok());
        assert!(server.timer.blocked.is_none());
    }
}
