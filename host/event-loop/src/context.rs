//! What a task can ask of the event loop that runs it. All of it also works on tokio's threads.

use std::{
    cell::RefCell,
    collections::VecDeque,
    future::{pending, poll_fn},
    mem,
    sync::{Mutex, Weak},
    task::Poll,
    time::{Duration, Instant},
};

use kernel::Budget;

use super::{Inbox, Task};

/// The longest sleep, because some systems reject a poll timeout of several years.
const SLEEP_MAX: Duration = Duration::from_secs(3600);

thread_local! {
    static CURRENT: RefCell<LoopContext> = RefCell::default();
}

/// What the scheduler of this thread and its tasks pass to each other. A task is named by its number.
#[derive(Default)]
pub(super) struct LoopContext {
    pub(super) number: usize,
    /// Identifies the loop.
    pub(super) inbox: Weak<Mutex<Inbox>>,
    /// When the turn began; `None` between turns.
    pub(super) now: Option<Instant>,
    pub(super) budget: Budget,
    /// How many tasks have a socket.
    pub(super) connections: usize,
    /// Tasks that can continue, most of them with a response. They run before more requests are read.
    pub(super) woken: VecDeque<usize>,
    /// Tasks that continue at the end of the turn.
    pub(super) yielded: Vec<usize>,
    /// Tasks that continue in a turn that has no other work.
    pub(super) awaiting_quiet: Vec<usize>,
    pub(super) spawned: Vec<Task>,
    /// True if the node has been sent a write in this turn.
    pub(super) has_submitted: bool,
    pub(super) running: RunningTask,
    pub(super) read_buffer: Vec<u8>,
}

/// The task that is being polled, and what it waits for.
#[derive(Clone, Copy, Default)]
pub(super) struct RunningTask {
    pub(super) number: usize,
    pub(super) deadline: Option<Instant>,
    pub(super) readiness: Readiness,
    /// True if the task may read its socket. It may read once each time that it reaches the head of the queue of
    /// readable sockets.
    pub(super) may_read: bool,
    pub(super) awaits_input: bool,
    pub(super) is_leaving: bool,
}

/// Whether a socket may have something to read. The system reports only changes (edge-triggered).
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Readiness {
    #[default]
    Drained,
    Readable,
    /// The end of the stream follows the last bytes.
    ReadClosed,
}

#[inline]
pub(super) fn with<T>(action: impl FnOnce(&mut LoopContext) -> T) -> T {
    CURRENT.with_borrow_mut(action)
}

/// `None` if the caller is not a task on a loop, or if the thread is exiting: a waker may still be called then.
#[inline]
pub(super) fn with_current<T>(action: impl FnOnce(&mut LoopContext) -> T) -> Option<T> {
    let if_in_turn = |context: &RefCell<LoopContext>| {
        let mut context = context.borrow_mut();
        context.now.is_some().then(|| action(&mut context))
    };
    CURRENT.try_with(if_in_turn).ok()?
}

/// True if the calling task is on an event loop.
#[must_use]
pub fn is_current() -> bool {
    with_current(|_| ()).is_some()
}

/// The budget of the present turn, if the calling task is on an event loop.
#[must_use]
pub fn budget() -> Option<Budget> {
    with_current(|context| context.budget.clone())
}

/// Moves the calling task from the event loop to tokio's threads.
pub async fn leave() {
    let ask = || with_current(|context| context.running.is_leaving = true);
    poll_fn(|_| ask().map_or(Poll::Ready(()), |()| Poll::Pending)).await;
}

/// Waits until `deadline`. On a loop this registers no timer, so a timeout that does not expire costs almost nothing.
/// The future must be polled whenever its task is polled.
pub fn sleep_until(deadline: Instant) -> impl Future<Output = ()> {
    let mut timer = None;
    poll_fn(move |task| {
        let on_loop = with_current(|context| {
            let earliest = context.running.deadline.get_or_insert(deadline);
            *earliest = deadline.min(*earliest);
            if context.now >= Some(deadline) { Poll::Ready(()) } else { Poll::Pending }
        });
        let start_timer = || Box::pin(tokio::time::sleep_until(deadline.into()));
        on_loop.unwrap_or_else(|| timer.get_or_insert_with(start_timer).as_mut().poll(task))
    })
}

/// As [`sleep_until`], for a deadline that a client has chosen. Waits forever if it is `None`.
pub async fn sleep_until_deadline(deadline: Option<tokio::time::Instant>) {
    let Some(deadline) = deadline else { return pending().await };
    while let now = tokio::time::Instant::now()
        && now < deadline
    {
        sleep_until(deadline.min(now + SLEEP_MAX).into_std()).await;
    }
}

/// Lets the other tasks that are ready run first.
pub async fn yield_now() {
    match with_current(|context| context.yielded.push(context.running.number)) {
        Some(()) => pause().await,
        None => tokio::task::yield_now().await,
    }
}

/// Waits until a poll of the loop's sockets brings no more requests, or all connections wait for responses.
pub async fn wait_until_quiet() {
    if with_current(|context| context.awaiting_quiet.push(context.running.number)).is_some() {
        pause().await;
    }
}

/// Waits until the task is polled again.
pub(super) async fn pause() {
    let mut is_first = true;
    poll_fn(|_| if mem::take(&mut is_first) { Poll::Pending } else { Poll::Ready(()) }).await;
}

/// Spawns a task on the caller's loop, or returns the task if the caller is not on a loop.
pub fn try_spawn(task: Task) -> Option<Task> {
    let mut task = Some(task);
    with_current(|context| context.spawned.extend(task.take()));
    task
}

/// The number of the caller's loop, and how many connections it has.
#[must_use]
pub fn number_and_connections() -> Option<(usize, usize)> {
    with_current(|context| (context.number, context.connections))
}

/// Ends the turn early, so that the node flushes a write while the next requests are read.
pub fn note_submitted_write() {
    with_current(|context| context.has_submitted = true);
}
