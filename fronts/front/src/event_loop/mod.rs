//! [`EventLoop`]: an executor that serves many connections on one thread, as Redis does. The first loop runs on the
//! thread of the node: a write there wakes one other thread, which has the log, and a read wakes none.
//!
//! ```text
//!   tokio's threads ── Socket::enter_event_loop ──▶ event loop
//!         ▲                                             │
//!         └───── leave, or a write that would block ────┘
//! ```
//! A connection has one task, which moves between the two together with its [`Socket`]. The loop knows no protocol: it
//! only decides when a task runs. The node sends no heartbeats meanwhile, so a task on a loop spends the [`budget`] of
//! the thread's turn, and calls [`leave`] before anything that may take long.

pub(crate) mod context;
mod scheduler;
mod socket;
#[cfg(test)]
mod tests;

use std::{
    fmt,
    future::poll_fn,
    io,
    num::NonZero,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Poll, Waker},
    thread,
};

use host::ReactorThread;
use tokio::sync::{oneshot, watch};

use crate::{BoxFuture, NodeHandle, server::wait_for_stop, supervise::supervise_thread};
pub use context::{budget, is_current, leave, sleep_until};
use scheduler::Scheduler;
pub use socket::{READ_BYTES_MAX, Socket};

/// The most event loops on any machine.
const EVENT_LOOPS_MAX: usize = 8;

type Task = BoxFuture<'static, ()>;

/// The socket of a task on a loop, and the way back for the task.
type Connection = (Socket, oneshot::Sender<Task>);

/// The handle of an event loop.
#[derive(Clone)]
pub struct EventLoop {
    inbox: Arc<Mutex<Inbox>>,
    waker: Waker,
}

/// What a loop is told outside of its turns.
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
    /// Starts event loops for half of the processors; the rest of the node needs the others. When `stop` becomes true,
    /// their tasks continue on tokio's threads.
    ///
    /// # Errors
    /// If the system cannot create a thread or a poll instance.
    pub fn start_all(node: &NodeHandle, stop: &watch::Receiver<bool>) -> io::Result<Vec<Self>> {
        let processors = thread::available_parallelism().map_or(1, NonZero::get);
        let start = |number| {
            let inbox = Arc::default();
            let task = |reactor| Scheduler::new(&inbox, reactor).run();
            let waker = if number == 0 {
                node.spawn(task)
            } else {
                let (thread, waker) = ReactorThread::new(task)?;
                supervise_thread(node, "an event loop for clients", "clients", || thread.run())?;
                waker
            };
            let event_loop = Self { inbox, waker };
            tokio::spawn(event_loop.clone().stop_after(stop.clone()));
            Ok(event_loop)
        };
        (0..(processors / 2).clamp(1, EVENT_LOOPS_MAX)).map(start).collect()
    }

    async fn stop_after(self, mut stop: watch::Receiver<bool>) {
        wait_for_stop(&mut stop).await;
        self.inbox().is_stopping = true;
        self.waker.wake();
    }

    /// Runs the task of a connection until it ends: in the calling task, and on this loop whenever it asks for that.
    ///
    /// # Errors
    /// If the system cannot move the socket.
    pub async fn run(&self, socket: &Socket, mut task: Task) -> io::Result<()> {
        loop {
            let has_ended = poll_fn(|context| match task.as_mut().poll(context) {
                Poll::Pending if !socket.is_entering() => Poll::Pending,
                state => Poll::Ready(state.is_ready()),
            });
            if has_ended.await {
                return Ok(());
            }
            socket.detach_from_tokio()?;
            let Ok(returned) = self.adopt(socket, task).await else { return Ok(()) };
            socket.attach_to_tokio()?;
            task = returned;
        }
    }

    /// Passes a task to the loop. It comes back when it leaves, unless it ends there.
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
