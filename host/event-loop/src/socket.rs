//! [`Socket`]: a connection that follows its task to an event loop and back.

use std::{
    future::poll_fn,
    io::{self, ErrorKind, Write},
    mem, net,
    pin::{Pin, pin},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Waker},
    time::Duration,
};

use bytes::BytesMut;
use kernel::tables::{COPIED_BYTES_PER_UNIT, copy_cost};
use rustix::{
    fd::{AsRawFd, RawFd},
    io::{Errno, ioctl_fionread},
    net::{RecvFlags, recv},
};
use tokio::{
    io::{AsyncReadExt, AsyncWrite, Interest},
    net::TcpStream,
};

use super::context::{self, LoopContext, Readiness};
use crate::{
    stream::{Stream, set_idle_timeouts, socket},
    write_timeout::WriteTimer,
};

/// How many bytes an event loop reads from a socket at a time.
pub const READ_BYTES_MAX: usize = 64 << 10;

/// Writes up to this size are allowed regardless of the remaining budget.
const SMALL_WRITE_BYTES: usize = 16 << 10;

/// The budget cost of a system call.
const SYSTEM_CALL_COST: u64 = 16;

/// Decoding this many bytes of requests costs one unit of budget: about 2 units per short argument.
const REQUEST_BYTES_PER_UNIT: usize = 8;

/// How often a socket with unread bytes is checked for having been closed.
const CLOSE_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A connection with or without TLS. Only its own task uses it, which may read and write at the same time.
#[derive(Clone, Debug)]
pub struct Socket(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    state: Mutex<State>,
    write_timer: Mutex<WriteTimer>,
}

#[derive(Debug)]
enum State {
    Tokio(Stream),
    Entering(TcpStream),
    Loop(net::TcpStream),
    /// Moving the socket between threads has failed, and its task is not polled again.
    Lost,
}

impl Socket {
    /// A socket on tokio's threads, without Nagle's algorithm.
    #[must_use]
    pub fn new(stream: Stream) -> Self {
        let _ = socket(&stream).set_nodelay(true);
        let state = Mutex::new(State::Tokio(stream));
        Self(Arc::new(Shared { state, write_timer: Mutex::default() }))
    }

    /// Continues on the event loop, unless the connection uses TLS. The task must await nothing else meanwhile.
    pub async fn enter_event_loop(&self) {
        let _ = self.change(|state| match state {
            State::Tokio(Stream::Left(stream)) => Ok(State::Entering(stream)),
            state => Ok(state),
        });
        if self.is_entering() {
            context::pause().await;
        }
    }

    /// Appends bytes to `buffer` and returns their number, which is 0 at the end of the stream. Cancel safe.
    pub fn read(&self, buffer: &mut BytesMut) -> impl Future<Output = io::Result<usize>> {
        poll_fn(move |task| {
            if context::with_current(must_wait_to_read) == Some(true) {
                return Poll::Pending;
            }
            match &mut *self.state() {
                State::Loop(stream) => context::with(|context| read_now(context, stream, buffer)),
                state => pin!(state.tokio_stream()?.read_buf(buffer)).poll(task),
            }
        })
    }

    /// Writes some of `bytes` and returns the number written. If the write is large, or if the client reads slowly, the
    /// task leaves the event loop. Cancel safe.
    pub fn write(&self, bytes: &[u8]) -> impl Future<Output = io::Result<usize>> {
        poll_fn(move |task| match &mut *self.state() {
            State::Loop(stream) => context::with(|context| write_now(context, stream, bytes)),
            state => {
                let written = state.tokio_stream()?.poll_write(task, bytes);
                self.write_timer().check(task, written)
            }
        })
    }

    /// Writes the bytes from `sent` on, and flushes them, because TLS could otherwise buffer the end of a long reply.
    /// Cancel safe.
    ///
    /// # Errors
    /// If the connection has failed.
    pub async fn write_all(&self, bytes: &[u8], sent: &mut usize) -> io::Result<()> {
        while *sent < bytes.len() {
            match self.write(&bytes[*sent..]).await? {
                0 => return Err(ErrorKind::WriteZero.into()),
                count => *sent += count,
            }
        }
        self.flush().await
    }

    /// Sends what TLS has buffered. Cancel safe.
    pub fn flush(&self) -> impl Future<Output = io::Result<()>> {
        poll_fn(|task: &mut Context<'_>| match context::is_current() {
            true => Poll::Ready(Ok(())),
            false => {
                let flushed = self.state().tokio_stream()?.poll_flush(task);
                self.write_timer().check(task, flushed)
            }
        })
    }

    /// Closes this side of the connection.
    ///
    /// # Errors
    /// If the connection has failed.
    pub async fn shutdown(&self) -> io::Result<()> {
        context::leave().await;
        poll_fn(|task| self.state().tokio_stream()?.poll_shutdown(task)).await
    }

    /// True if the system has received bytes that are not read yet.
    #[must_use]
    pub fn has_unread_bytes(&self) -> bool {
        match &*self.state() {
            State::Tokio(stream) => ioctl_fionread(socket(stream)).is_ok_and(|bytes| bytes > 0),
            State::Loop(stream) => ioctl_fionread(stream).is_ok_and(|bytes| bytes > 0),
            State::Entering(_) | State::Lost => false,
        }
    }

    /// Waits until the client has closed its side of the connection, without reading the bytes before that end. The
    /// task leaves the event loop. Cancel safe.
    pub async fn wait_for_read_closed(&self) {
        context::leave().await;
        // Unread bytes keep the socket ready, so there is no event to wait for.
        while !self.is_read_closed() {
            tokio::time::sleep(CLOSE_POLL_INTERVAL).await;
        }
    }

    fn is_read_closed(&self) -> bool {
        let State::Tokio(stream) = &*self.state() else {
            return false;
        };
        let readiness = pin!(socket(stream).ready(Interest::READABLE));
        match readiness.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(Ok(ready)) => ready.is_read_closed(),
            Poll::Ready(Err(_)) => true,
            Poll::Pending => false,
        }
    }

    /// Ends the connection if the client reads nothing for this long.
    pub fn set_idle_timeouts(&self, timeout: Duration) {
        self.write_timer().set_timeout(timeout);
        match &*self.state() {
            State::Tokio(stream) => set_idle_timeouts(socket(stream), timeout),
            State::Loop(stream) => set_idle_timeouts(stream, timeout),
            State::Entering(_) | State::Lost => {}
        }
    }

    pub(super) fn is_entering(&self) -> bool {
        matches!(*self.state(), State::Entering(_))
    }

    /// Deregisters the socket from tokio, or each request would also wake one of tokio's threads.
    pub(super) fn detach_from_tokio(&self) -> io::Result<()> {
        self.change(|state| match state {
            State::Entering(stream) => stream.into_std().map(State::Loop),
            state => Ok(state),
        })
    }

    pub(super) fn attach_to_tokio(&self) -> io::Result<()> {
        self.change(|state| match state {
            State::Loop(stream) => TcpStream::from_std(stream).map(Stream::Left).map(State::Tokio),
            state => Ok(state),
        })
    }

    pub(super) fn descriptor(&self) -> RawFd {
        let State::Loop(stream) = &*self.state() else {
            unreachable!("a loop has only sockets that are detached from tokio");
        };
        stream.as_raw_fd()
    }

    fn change(&self, next: impl FnOnce(State) -> io::Result<State>) -> io::Result<()> {
        let mut state = self.state();
        *state = next(mem::replace(&mut state, State::Lost))?;
        Ok(())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write_timer(&self) -> MutexGuard<'_, WriteTimer> {
        self.0.write_timer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn tokio_stream(&mut self) -> io::Result<Pin<&mut Stream>> {
        match self {
            Self::Tokio(stream) => Ok(Pin::new(stream)),
            _ => Err(ErrorKind::NotConnected.into()),
        }
    }
}

fn must_wait_to_read(context: &mut LoopContext) -> bool {
    let must_wait = context.running.readiness == Readiness::Drained || !context.running.may_read;
    context.running.awaits_input = must_wait;
    must_wait
}

fn read_now(
    context: &mut LoopContext,
    stream: &net::TcpStream,
    buffer: &mut BytesMut,
) -> Poll<io::Result<usize>> {
    let LoopContext { read_buffer, running, budget, .. } = context;
    read_buffer.resize(READ_BYTES_MAX, 0);
    running.may_read = false;
    let count = match recv(stream, &mut read_buffer[..], RecvFlags::empty()) {
        Err(Errno::WOULDBLOCK) => {
            running.readiness = Readiness::Drained;
            running.awaits_input = true;
            return Poll::Pending;
        }
        result => result?.0,
    };
    // A short read means that the socket is drained, which saves the system call that would report this.
    if (1..READ_BYTES_MAX).contains(&count) && running.readiness == Readiness::Readable {
        running.readiness = Readiness::Drained;
    }
    budget.count(SYSTEM_CALL_COST + (count / REQUEST_BYTES_PER_UNIT) as u64);
    buffer.extend_from_slice(&read_buffer[..count]);
    Poll::Ready(Ok(count))
}

fn write_now(
    context: &mut LoopContext,
    mut stream: &net::TcpStream,
    bytes: &[u8],
) -> Poll<io::Result<usize>> {
    if bytes.len() <= context.budget.bytes_left(COPIED_BYTES_PER_UNIT).max(SMALL_WRITE_BYTES) {
        context.budget.count(SYSTEM_CALL_COST + copy_cost(bytes.len()));
        match stream.write(bytes) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            result => return Poll::Ready(result),
        }
    }
    context.running.is_leaving = true;
    Poll::Pending
}
