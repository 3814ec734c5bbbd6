//! [`EventLoop`]: an executor that serves many connections on one thread, as Redis does. The first loop runs on the
//! thread of the node: a write there wakes only the log thread, and a read wakes no other thread.
//!
//! ```text
//!   tokio's threads ── Socket::enter_event_loop ──▶ event loop
//!         ▲                                             │
//!         └───── leave, or a write that would block ────┘
//! ```
//! A connection has one task, which moves between a loop and tokio's threads together with its [`Socket`]. The loop is
//! protocol-agnostic: it only decides when a task runs. The node sends no heartbeats while a task runs, so a task on a
//! loop spends the [`budget`] of the thread's turn, and calls [`leave`] before anything that may take long.

mod context;
mod scheduler;
mod socket;
pub mod stream;
#[cfg(test)]
mod tests;
mod write_timeout;

use std::{
    fmt,
    future::poll_fn,
    io,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Poll, Waker},
};

use host_io::{Handle, Hosted, ReactorThread};
use tokio::sync::{oneshot, watch};

pub use context::{
    budget, is_current, leave, note_submitted_write, number_and_connections, sleep_until,
    sleep_until_deadline, try_spawn, wait_until_quiet, yield_now,
};
use scheduler::Scheduler;
pub use socket::{READ_BYTES_MAX, Socket};

/// A future that can move between threads.
pub type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The socket of a task on a loop, and the channel through which the task is handed back.
type Connection = (Socket, oneshot::Sender<Task>);

/// The handle of an event loop.
#[derive(Clone)]
pub struct EventLoop {
    inbox: Arc<Mutex<Inbox>>,
    waker: Waker,
}

/// What a loop receives between its turns.
#[derive(Default)]
struct Inbox {
    arrived: Vec<(Task, Connection)>,
    /// The numbers of tasks that can continue.
    woken: Vec<usize>,
    /// True if the loop accepts no more tasks.
    is_stopping: bool,
}

impl fmt::Debug for EventLoop {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("EventLoop").finish_non_exhaustive()
    }
}

impl EventLoop {
    /// Starts loop 0 on the thread of `node`. When `stop` becomes true, its tasks continue on tokio's threads.
    pub fn on_node<N: Hosted>(node: &Handle<N>, stop: watch::Receiver<bool>) -> Self {
        let inbox = Arc::default();
        let waker = node.spawn(|reactor| Scheduler::start(0, &inbox, reactor));
        Self { inbox, waker }.until(stop)
    }

    /// Creates another loop, whose thread the caller has to run.
    ///
    /// # Errors
    /// If the system cannot create a poll instance.
    pub fn with_thread(
        number: usize,
        stop: watch::Receiver<bool>,
    ) -> io::Result<(Self, ReactorThread)> {
        let inbox = Arc::default();
        let (thread, waker) =
            ReactorThread::new(|reactor| Scheduler::start(number, &inbox, reactor))?;
        Ok((Self { inbox, waker }.until(stop), thread))
    }

    fn until(self, mut stop: watch::Receiver<bool>) -> Self {
        let event_loop = self.clone();
        tokio::spawn(async move {
            let _ = stop.wait_for(|stop| *stop).await;
            event_loop.inbox().is_stopping = true;
            event_loop.waker.wake();
        });
        self
    }

    /// Runs a connection's task to completion. It runs in the calling task and, whenever it asks to enter a loop, on
    /// the loop that `choose` returns at that time.
    ///
    /// # Errors
    /// If the system cannot move the socket.
    pub async fn run<'l>(
        choose: impl Fn() -> &'l Self,
        socket: &Socket,
        mut task: Task,
    ) -> io::Result<()> {
        loop {
            let has_ended = poll_fn(|context| match task.as_mut().poll(context) {
                Poll::Pending if !socket.is_entering() => Poll::Pending,
                state => Poll::Ready(state.is_ready()),
            });
            if has_ended.await {
                return Ok(());
            }
            socket.detach_from_tokio()?;
            let Ok(returned) = choose().adopt(socket, task).await else { return Ok(()) };
            socket.attach_to_tokio()?;
            task = returned;
        }
    }

    /// Hands a task over to the loop. The receiver yields the task when it leaves the loop, unless it finishes there.
    fn adopt(&self, socket: &Socket, task: Task) -> oneshot::Receiver<Task> {
        let (sender, returned) = oneshot::channel();
        match &mut *self.inbox() {
            Inbox { is_stopping: true, .. } => drop(sender.send(task)),
            Inbox { arrived, .. } => arrived.push((task, (socket.clone(), sender))),
        }
        self.waker.wake_by_ref();
        returned
    }

    fn inbox(&self) -> MutexGuard<'_, Inbox> {
        self.inbox.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
