//! [`Scheduler`]: decides which task of an event loop runs next.
//!
//! In each turn the woken tasks run first, then the tasks with readable sockets, in order of arrival. No connection
//! starves, because there are no new responses to wake tasks unless requests are read. Work that exceeds the budget
//! waits for the next turn.

use std::{
    collections::VecDeque,
    mem,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Mutex},
    task::{Context, Poll, Wake, Waker},
    time::{Duration, Instant},
};

use host_io::{Reactor, ReadySocket};
use kernel::Budget;
use tokio::runtime;

use super::{
    Connection, EventLoop, Inbox, Task,
    context::{self, Readiness, RunningTask},
};

/// The minimum time between two scans for expired deadlines, because each scan visits all tasks.
const TIMER_RESOLUTION: Duration = Duration::from_millis(5);

/// Under load no turn may ever be quiet, so a task waits at most this long for one.
const QUIET_WAIT_MAX: Duration = Duration::from_millis(1);

/// The budget cost of polling a task once.
const POLL_COST: u64 = 4;

/// The tasks of a loop.
pub(super) struct Scheduler {
    event_loop: EventLoop,
    reactor: Reactor,
    runtime: runtime::Handle,
    /// Indexed by task number. Numbers are reused, which at worst causes a spurious poll.
    tasks: Vec<Option<ScheduledTask>>,
    free_numbers: Vec<usize>,
    readable: VecDeque<usize>,
    /// How many tasks wait for their socket to become readable.
    awaiting_input: usize,
    /// When to search for expired deadlines.
    next_deadline: Option<Instant>,
    quiet_deadline: Option<Instant>,
}

struct ScheduledTask {
    future: Task,
    waker: Waker,
    connection: Option<Connection>,
    state: RunningTask,
}

struct TaskWaker {
    event_loop: EventLoop,
    number: usize,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        let is_queued = context::with_current(|context| {
            let is_own_loop = context.inbox.as_ptr() == Arc::as_ptr(&self.event_loop.inbox);
            context.woken.extend(is_own_loop.then_some(self.number));
            is_own_loop
        });
        if is_queued != Some(true) {
            self.event_loop.inbox().woken.push(self.number);
            self.event_loop.waker.wake_by_ref();
        }
    }
}

impl Scheduler {
    pub(super) fn start(number: usize, inbox: &Arc<Mutex<Inbox>>, reactor: Reactor) -> Task {
        let scheduler = Self {
            event_loop: EventLoop { inbox: Arc::clone(inbox), waker: reactor.waker.clone() },
            reactor,
            runtime: runtime::Handle::current(),
            tasks: Vec::new(),
            free_numbers: Vec::new(),
            readable: VecDeque::new(),
            next_deadline: None,
            quiet_deadline: None,
            awaiting_input: 0,
        };
        Box::pin(scheduler.run(number))
    }

    /// Runs tasks until the loop is stopped.
    async fn run(mut self, number: usize) {
        let inbox = Arc::downgrade(&self.event_loop.inbox);
        context::with(|context| {
            context.number = number;
            context.inbox = inbox;
        });
        let mut ready = Vec::new();
        let mut timeout = None;
        let runtime = self.runtime.clone();
        loop {
            let budget = self.reactor.next_turn(timeout, &mut ready).await;
            ready.drain(..).for_each(|socket| self.mark_readable(socket));
            if !self.read_inbox() {
                return;
            }
            let now = Instant::now();
            let _runtime = runtime.enter();
            self.wake_expired(now);
            context::with(|context| {
                context.now = Some(now);
                context.budget = budget.clone();
            });
            let has_work = self.run_turn(now, &budget);
            context::with(|context| {
                context.now = None;
                context.has_submitted = false;
            });
            let next_turn = if has_work { Some(now) } else { self.next_deadline };
            timeout = next_turn.map(|at| at.saturating_duration_since(now));
        }
    }

    fn mark_readable(&mut self, ReadySocket { number, is_read_closed }: ReadySocket) {
        let Some(Some(ScheduledTask { state, .. })) = self.tasks.get_mut(number) else { return };
        let readiness = if is_read_closed { Readiness::ReadClosed } else { Readiness::Readable };
        state.readiness = state.readiness.max(readiness);
        if mem::take(&mut state.awaits_input) {
            self.awaiting_input -= 1;
            self.readable.push_back(number);
        }
    }

    /// Returns false if the loop has to stop.
    fn read_inbox(&mut self) -> bool {
        let (arrived, is_stopping) = {
            let mut inbox = self.event_loop.inbox();
            context::with(|context| context.woken.extend(inbox.woken.drain(..)));
            (mem::take(&mut inbox.arrived), inbox.is_stopping)
        };
        for (task, connection) in arrived {
            self.add(task, Some(connection));
        }
        !is_stopping
    }

    fn wake_expired(&mut self, now: Instant) {
        if self.next_deadline.is_none_or(|at| now < at) {
            return;
        }
        for ScheduledTask { state, .. } in self.tasks.iter_mut().flatten() {
            if state.deadline.take_if(|at| *at <= now).is_some() {
                context::with(|context| context.woken.push_back(state.number));
            }
        }
        let earliest = self.tasks.iter().flatten().filter_map(|task| task.state.deadline).min();
        self.next_deadline = earliest.map(|at| at.max(now + TIMER_RESOLUTION));
    }

    /// Returns true if the next turn has to follow at once.
    fn run_turn(&mut self, now: Instant, budget: &Budget) -> bool {
        let mut is_quiet = true;
        while let Some(number) = self.next_task(budget) {
            is_quiet = false;
            self.poll(number);
        }
        // These tasks send what the other tasks have collected, so they run regardless of the remaining budget.
        while let Some(number) = context::with(|context| context.yielded.pop()) {
            self.poll(number);
        }
        is_quiet |= self.awaiting_input == 0 && self.readable.is_empty();
        if is_quiet || !budget.has_room() || self.quiet_deadline.is_some_and(|at| at <= now) {
            while let Some(number) = context::with(|context| context.awaiting_quiet.pop()) {
                self.poll(number);
            }
        }
        while let Some(number) = self.next_task(budget) {
            self.poll(number);
        }
        context::with(|context| {
            self.quiet_deadline = (!context.awaiting_quiet.is_empty())
                .then(|| *self.quiet_deadline.get_or_insert(now + QUIET_WAIT_MAX));
            let queued = self.readable.len() + context.woken.len() + context.yielded.len();
            queued > 0 || self.quiet_deadline.is_some()
        })
    }

    fn next_task(&mut self, budget: &Budget) -> Option<usize> {
        context::with(|context| {
            let may_read = context.woken.is_empty() && !context.has_submitted;
            let queue = if may_read { &mut self.readable } else { &mut context.woken };
            let number = queue.pop_front_if(|_| budget.has_room())?;
            if let Some(Some(task)) = self.tasks.get_mut(number) {
                task.state.may_read = may_read;
            }
            Some(number)
        })
    }

    fn poll(&mut self, number: usize) {
        let Some(Some(task)) = self.tasks.get_mut(number) else { return };
        self.awaiting_input -= usize::from(task.state.awaits_input);
        context::with(|context| {
            context.running = RunningTask { deadline: None, awaits_input: false, ..task.state };
            context.yielded.retain(|other| *other != number);
            context.awaiting_quiet.retain(|other| *other != number);
            context.budget.count(POLL_COST);
        });
        let poll = || task.future.as_mut().poll(&mut Context::from_waker(&task.waker));
        // A panic ends one task, as it does on tokio's threads.
        let has_ended = !matches!(catch_unwind(AssertUnwindSafe(poll)), Ok(Poll::Pending));
        task.state = context::with(|context| context.running);
        let state = &mut task.state;
        if has_ended {
            self.remove(number);
        } else if state.is_leaving {
            self.release(number);
        } else {
            self.next_deadline = self.next_deadline.into_iter().chain(state.deadline).min();
            if state.readiness != Readiness::Drained && mem::take(&mut state.awaits_input) {
                self.readable.push_back(number);
            }
            self.awaiting_input += usize::from(state.awaits_input);
        }
        while let Some(task) = context::with(|context| context.spawned.pop()) {
            self.add(task, None);
        }
    }

    fn add(&mut self, future: Task, connection: Option<Connection>) {
        let number = self.free_numbers.pop().unwrap_or(self.tasks.len());
        self.tasks.resize_with(self.tasks.len().max(number + 1), || None);
        context::with(|context| {
            context.connections += usize::from(connection.is_some());
            context.woken.push_back(number);
        });
        let register =
            |(socket, _): &Connection| self.reactor.register(socket.descriptor(), number);
        let is_registered = connection.iter().try_for_each(register).is_ok();
        let waker = Arc::new(TaskWaker { event_loop: self.event_loop.clone(), number }).into();
        let state = RunningTask { number, ..RunningTask::default() };
        self.tasks[number] = Some(ScheduledTask { future, waker, connection, state });
        if !is_registered {
            self.release(number);
        }
    }

    fn remove(&mut self, number: usize) -> Option<ScheduledTask> {
        let task = self.tasks[number].take()?;
        self.free_numbers.push(number);
        if let Some((socket, _)) = &task.connection {
            self.reactor.deregister(socket.descriptor());
            context::with(|context| context.connections = context.connections.saturating_sub(1));
        }
        Some(task)
    }

    /// Passes a task to tokio's threads.
    fn release(&mut self, number: usize) {
        let Some(ScheduledTask { future, connection, .. }) = self.remove(number) else { return };
        match connection {
            // The receiver is missing only if the runtime has stopped.
            Some((_, sender)) => drop(sender.send(future)),
            None => drop(self.runtime.spawn(future)),
        }
    }
}

impl Drop for Scheduler {
    /// No task is lost when the loop or its node ends, so each client still gets its response.
    fn drop(&mut self) {
        self.event_loop.inbox().is_stopping = true;
        self.read_inbox();
        (0..self.tasks.len()).for_each(|number| self.release(number));
    }
}
