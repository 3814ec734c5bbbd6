//! [`WatchedStream`]: notices that an HTTP/1.1 client has closed its sending side while its request is handled.
//!
//! TCP does not show whether a half-closed client is still reading, as `nc -N` does, or has disconnected. Most requests
//! get their response anyway. But a disconnected client must not take a task or a lock, or keep a stream open forever,
//! so such requests are cancelled on half-close. Hyper can only make this choice for a whole connection.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    sync::{Mutex, MutexGuard, PoisonError},
    task::{Context, Poll},
};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::stream::{Stream, socket};

/// A connection that can be inspected while hyper uses it. Only one task locks it.
pub(crate) struct WatchedStream(Mutex<Stream>);

impl WatchedStream {
    pub(crate) const fn new(stream: Stream) -> Self {
        Self(Mutex::new(stream))
    }

    /// True if the client has closed its sending side, and all its bytes were read. If the socket has nothing to read,
    /// the task is woken when that changes.
    pub(crate) fn is_at_end(&self, context: &mut Context<'_>) -> bool {
        let mut byte = [0];
        let peeked = socket(&self.lock()).poll_peek(context, &mut ReadBuf::new(&mut byte));
        matches!(peeked, Poll::Ready(Ok(0) | Err(_)))
    }

    pub(crate) fn into_inner(self) -> Stream {
        self.0.into_inner().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, Stream> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AsyncRead for &WatchedStream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.lock()).poll_read(context, buffer)
    }
}

impl AsyncWrite for &WatchedStream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut *self.lock()).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut *self.lock()).poll_write_vectored(context, pieces)
    }

    fn is_write_vectored(&self) -> bool {
        self.lock().is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.lock()).poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.lock()).poll_shutdown(context)
    }
}
