//! [`Reactor`]: the sockets and the turns of a task that serves many clients. The consensus thread can run one such
//! task. Its requests reach the node without waking another thread, and so do the responses.
//!
//! ```text
//!   poll ─▶ the task reads requests and submits them ─▶ the node's inputs and effects ─▶ short entries are applied
//!    ▲                                                                                           │
//!    └────────────── the task writes responses ◀─────────────────────────────────────────────────┘
//! ```

use std::{
    fmt,
    future::poll_fn,
    io,
    panic::{AssertUnwindSafe, catch_unwind},
    pin::Pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    task::{self, Context, Wake, Waker},
    time::Duration,
};

use kernel::{Budget, FatalError, Instant};
#[cfg(unix)]
use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Registry, Token};
use rustix::fd::RawFd;

#[cfg(windows)]
use crate::source_fd::SourceFd;
use crate::{clock::Clock, mailbox::lock, running::broken_invariant, transport::WAKER, turn::Turn};

/// The tokens from this one on belong to the task's sockets.
const FIRST_TOKEN: usize = 1 << (usize::BITS - 1);

const EVENTS_MAX: usize = 1024;

/// A client's socket that has become readable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadySocket {
    /// The number with which it was registered.
    pub number: usize,
    /// True if the client has closed its side of the connection.
    pub is_read_closed: bool,
}

/// What a task and its thread pass to each other.
#[derive(Debug, Default)]
struct NextTurn {
    timeout: Option<Duration>,
    ready: Vec<ReadySocket>,
    /// `None` until the turn begins.
    budget: Option<Budget>,
}

/// Tells a task which of its sockets are ready, and how much it may work.
#[derive(Debug)]
pub struct Reactor {
    /// Gives the task another turn.
    pub waker: Waker,
    registry: Arc<Registry>,
    next: Arc<Mutex<NextTurn>>,
}

impl Reactor {
    /// Registers a socket for readiness events. An event is reported even if the socket is already readable.
    ///
    /// # Errors
    /// An error of the system.
    pub fn register(&self, socket: RawFd, number: usize) -> io::Result<()> {
        self.registry.register(
            &mut SourceFd(&socket),
            Token(FIRST_TOKEN + number),
            Interest::READABLE,
        )
    }

    /// Stops readiness events for a socket.
    pub fn deregister(&self, socket: RawFd) {
        // It does no harm if the socket is not registered.
        let _ = self.registry.deregister(&mut SourceFd(&socket));
    }

    /// Waits for a socket, the waker or the timeout, and adds the ready sockets to `ready`. The node may be unable to
    /// send heartbeats until the next call, so all work must be charged to the returned budget. Work that exceeds the
    /// budget waits or moves to another thread.
    pub async fn next_turn(
        &self,
        timeout: Option<Duration>,
        ready: &mut Vec<ReadySocket>,
    ) -> Budget {
        poll_fn(|_| {
            let mut next = lock(&self.next);
            next.timeout = timeout;
            ready.append(&mut next.ready);
            next.budget.take().map_or(task::Poll::Pending, task::Poll::Ready)
        })
        .await
    }
}

/// A task with a [`Reactor`], as its thread runs it.
pub(crate) struct ReactorTask {
    future: Pin<Box<dyn Future<Output = ()> + Send>>,
    waker: Waker,
    next: Arc<Mutex<NextTurn>>,
    /// When its timeout ends.
    pub(crate) deadline: Option<Instant>,
}

impl fmt::Debug for ReactorTask {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("ReactorTask").finish_non_exhaustive()
    }
}

impl ReactorTask {
    pub(crate) fn new<F: Future<Output = ()> + Send + 'static>(
        registry: Arc<Registry>,
        waker: Waker,
        task: impl FnOnce(Reactor) -> F,
    ) -> Self {
        let next = Arc::default();
        let reactor = Reactor { waker: waker.clone(), registry, next: Arc::clone(&next) };
        Self { future: Box::pin(task(reactor)), waker, next, deadline: Some(Instant(0)) }
    }

    /// Gives the task a turn if it was woken, a socket is ready or its timeout has ended. Returns false once the task
    /// has ended.
    pub(crate) fn poll(
        &mut self,
        turn: &Turn,
        events: Option<&Events>,
        is_woken: bool,
    ) -> Result<bool, FatalError> {
        let mut next = lock(&self.next);
        next.ready.extend(events.into_iter().flatten().filter_map(|event| {
            let number = event.token().0.checked_sub(FIRST_TOKEN)?;
            Some(ReadySocket { number, is_read_closed: event.is_read_closed() })
        }));
        let is_due = events.is_some() && self.deadline.is_some_and(|at| at <= turn.start);
        if next.ready.is_empty() && !is_woken && !is_due {
            return Ok(true);
        }
        next.budget = Some(turn.budget.clone());
        drop(next);
        let poll =
            AssertUnwindSafe(|| self.future.as_mut().poll(&mut Context::from_waker(&self.waker)));
        let state = catch_unwind(poll).map_err(|payload| broken_invariant(&*payload))?;
        self.deadline = lock(&self.next).timeout.map(|timeout| turn.start.after(timeout));
        Ok(state.is_pending())
    }
}

/// A task with a [`Reactor`] that has a thread to itself.
#[derive(Debug)]
pub struct ReactorThread {
    task: ReactorTask,
    poll: Poll,
    waker: Arc<ThreadWaker>,
}

impl ReactorThread {
    /// Creates the task. Also returns its waker.
    ///
    /// # Errors
    /// If the system cannot create a poll instance.
    pub fn new<F: Future<Output = ()> + Send + 'static>(
        task: impl FnOnce(Reactor) -> F,
    ) -> io::Result<(Self, Waker)> {
        let poll = Poll::new()?;
        let waker = mio::Waker::new(poll.registry(), WAKER)?;
        let waker =
            Arc::new(ThreadWaker { waker, is_asleep: false.into(), is_woken: false.into() });
        let task =
            ReactorTask::new(poll.registry().try_clone()?.into(), Arc::clone(&waker).into(), task);
        Ok((Self { task, poll, waker: Arc::clone(&waker) }, waker.into()))
    }

    /// Runs the task on the calling thread until it ends.
    ///
    /// # Errors
    /// If the task panics, or the system cannot wait for sockets.
    pub fn run(mut self) -> Result<(), FatalError> {
        let clock = Clock::start();
        let mut events = Events::with_capacity(EVENTS_MAX);
        while self.task.poll(&Turn::begin(clock), Some(&events), true)? {
            self.waker.is_asleep.store(true, Ordering::SeqCst);
            let timeout = match self.waker.is_woken.swap(false, Ordering::SeqCst) {
                true => Some(Duration::ZERO),
                false => self.task.deadline.map(|deadline| deadline.since(clock.now())),
            };
            if let Err(error) = self.poll.poll(&mut events, timeout)
                && error.kind() != io::ErrorKind::Interrupted
            {
                return Err(FatalError::StateMachine(format!("cannot wait for clients: {error}")));
            }
            self.waker.is_asleep.store(false, Ordering::SeqCst);
        }
        Ok(())
    }
}

/// Wakes a [`ReactorThread`], with a system call only if it is asleep.
#[derive(Debug)]
struct ThreadWaker {
    waker: mio::Waker,
    is_asleep: AtomicBool,
    is_woken: AtomicBool,
}

impl Wake for ThreadWaker {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::SeqCst);
        if self.is_asleep.swap(false, Ordering::SeqCst) {
            self.waker.wake().expect("a poll instance accepts wake-ups");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{
        os::{fd::AsRawFd, unix::net::UnixStream},
        thread,
        time::Duration,
    };

    use super::{ReactorThread, ReadySocket};

    #[test]
    fn a_timeout_a_waker_and_a_socket_each_begin_a_turn() {
        let task = ReactorThread::new(|reactor| async move {
            let mut ready = Vec::new();
            let waker = reactor.waker.clone();
            reactor.next_turn(None, &mut ready).await;
            reactor.next_turn(Some(Duration::from_millis(1)), &mut ready).await;
            thread::spawn(|| waker.wake());
            reactor.next_turn(None, &mut ready).await;
            let (socket, _) = UnixStream::pair().unwrap();
            reactor.register(socket.as_raw_fd(), 7).unwrap();
            reactor.next_turn(None, &mut ready).await;
            assert_eq!(ready, [ReadySocket { number: 7, is_read_closed: true }]);
        });
        task.unwrap().0.run().unwrap();
    }
}
