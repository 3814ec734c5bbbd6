//! The timers of the model, and the changes of state that several commands share.

use alloc::{collections::BTreeMap, vec::Vec};
use core::time::Duration;

use bytes::Bytes;
use kernel::ClusterTime;

use super::{Item, Model, Queue};
use crate::{
    attempt::{Attempt, AttemptEnd},
    settings::{Counts, Settings},
    task::{State, Task, TaskId, add_ms},
};

/// How long a queue must be empty before it is deleted, in milliseconds.
const IDLE_QUEUE_MS: u64 = 600_000;

/// The kinds of timers. Timers that are due at the same time fire in this order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    /// A delay or a retention ends.
    DelayOrRetention(TaskId),
    PauseEnds(Bytes),
    IdleCheck(Bytes),
    /// A lease ends, or a ready task expires.
    LeaseOrExpiry(TaskId),
    /// A delay ends by the wall clock.
    WallClockDelay,
}

impl Model {
    /// A new leader begins a term.
    pub fn begin_term(&mut self) {
        if self.carries_time_over {
            self.grace_start = self.now;
            self.set_offset(self.wall_ms * 1_000_000 - self.now.0);
        } else {
            self.term_start = self.now;
        }
    }

    /// Fires all timers that are due, in order.
    pub fn tick(&mut self) {
        while let Some((fires_at, timer)) =
            self.next_timer().filter(|(fires_at, _)| *fires_at <= self.now)
        {
            match timer {
                Timer::DelayOrRetention(id) | Timer::LeaseOrExpiry(id) => {
                    self.fire_task_timer(id, fires_at);
                }
                Timer::PauseEnds(name) => {
                    self.queue(&name).paused_until = None;
                    self.schedule_idle_check(&name);
                }
                Timer::IdleCheck(name) => self.remove_if_idle(&name),
                Timer::WallClockDelay => self.end_wall_clock_delay(),
            }
        }
    }

    fn next_timer(&self) -> Option<(ClusterTime, Timer)> {
        let of_task = |(id, task): (TaskId, &Task)| {
            let expires = task.expires.unwrap_or(ClusterTime(u64::MAX));
            match task.state {
                State::Ready => task.expires.map(|expires| (expires, Timer::LeaseOrExpiry(id))),
                State::Delayed { until } => Some((until.min(expires), Timer::DelayOrRetention(id))),
                State::Reserved { deadline, .. } => Some((deadline, Timer::LeaseOrExpiry(id))),
                State::Buried { .. } => None,
                State::Completed { delete_at, .. } | State::Expired { delete_at, .. } => {
                    Some((delete_at, Timer::DelayOrRetention(id)))
                }
            }
        };
        let tasks = self.tasks.iter().filter_map(|(id, item)| of_task((*id, &item.task)));
        let of_queue = |(name, queue): (&Bytes, &Queue)| {
            let pause = queue.paused_until.map(|time| (time, Timer::PauseEnds(name.clone())));
            let idle = queue.idle_check_at.map(|time| (time, Timer::IdleCheck(name.clone())));
            [pause, idle].into_iter().flatten().min()
        };
        let offset_ns = self.wall_clock_offset_ns.unwrap_or_default();
        let first_delay =
            self.wall_clock_delays.first().map(|(time, ..)| time.0.saturating_sub(offset_ns));
        let wall_clock_delay = first_delay.map(|time| (ClusterTime(time), Timer::WallClockDelay));
        tasks.chain(self.queues.iter().filter_map(of_queue)).chain(wall_clock_delay).min()
    }

    /// Sets the wall clock, and adds the delays that began before the clock was first set.
    pub(super) fn set_offset(&mut self, offset_ns: u64) {
        self.wall_clock_offset_ns = Some(offset_ns);
        if !core::mem::take(&mut self.has_early_delays) {
            return;
        }
        for (id, Item { task, .. }) in &self.tasks {
            if let State::Delayed { until } = task.state {
                let at_put_ns = task.wall_clock_offset_ns().min(offset_ns);
                let began_ns = if task.deliveries == 0 { at_put_ns } else { offset_ns };
                self.wall_clock_delays.insert((ClusterTime(until.0 + began_ns), *id, until));
            }
        }
    }

    fn end_wall_clock_delay(&mut self) {
        let (_, id, until) = self.wall_clock_delays.pop_first().expect("a wall-clock delay is due");
        if let Some(item) = self.tasks.get_mut(&id)
            && item.task.state == (State::Delayed { until })
        {
            item.task.state = State::Ready;
        }
    }

    fn fire_task_timer(&mut self, id: TaskId, fires_at: ClusterTime) {
        let now = self.now;
        let term_start = self.term_start;
        let grace_start = self.grace_start;
        let task = self.task(id);
        match &mut task.state {
            State::Reserved { deadline, lease_ms, grace_ns, .. } => {
                let restarted = add_ms(term_start, (*lease_ms).min(crate::TERM_GRACE_MS));
                let due = restarted.max(ClusterTime(fires_at.0 - *grace_ns));
                let end = kernel::lease::end(due, Duration::from_millis(*lease_ms), grace_start);
                if end > now {
                    *deadline = end;
                    *grace_ns = end.0 - due.0;
                } else {
                    self.fail(id, end, AttemptEnd::TimedOut, &Bytes::new());
                }
            }
            State::Completed { .. } | State::Expired { .. } => self.forget(id),
            _ if task.expires == Some(fires_at) => self.expire(id, fires_at),
            state => *state = State::Ready,
        }
    }

    fn expire(&mut self, id: TaskId, at: ClusterTime) {
        let queue = self.task(id).queue.clone();
        let delete_at = add_ms(at, self.settings(&queue).retention_ms);
        self.task(id).state = State::Expired { at, delete_at };
        self.lifetime_counts(&queue).expirations += 1;
    }

    /// Ends the current attempt of a task as failed.
    pub(super) fn fail(&mut self, id: TaskId, at: ClusterTime, how: AttemptEnd, error: &Bytes) {
        self.record_attempt(id, at, how, error);
        let task = self.task(id);
        task.failures = task.failures.saturating_add(1);
        let timed_out = how == AttemptEnd::TimedOut;
        task.timeouts = task.timeouts.saturating_add(u32::from(timed_out));
        let queue = task.queue.clone();
        let retry = task.retry;
        let failures = task.failures;
        let counts = self.lifetime_counts(&queue);
        counts.failures += 1;
        counts.timeouts += u64::from(timed_out);
        if retry.attempts_max > 0 && failures >= retry.attempts_max {
            self.bury(id);
        } else {
            self.task(id).delay_ms = retry.next_delay_ms(id, failures);
            self.delay(id, at);
        }
    }

    /// Starts the delay of a task.
    pub(super) fn delay(&mut self, id: TaskId, at: ClusterTime) {
        let task = self.task(id);
        if task.expires.is_some_and(|expires| expires <= at) {
            self.expire(id, at);
        } else if task.delay_ms == 0 {
            task.state = State::Ready;
        } else {
            let until = add_ms(at, task.delay_ms);
            task.state = State::Delayed { until };
            let fires_at = self
                .wall_clock_offset_ns
                .map(|offset_ns| ClusterTime(until.0.saturating_add(offset_ns)));
            self.wall_clock_delays.extend(fires_at.map(|time| (time, id, until)));
        }
    }

    pub(super) fn bury(&mut self, id: TaskId) {
        let name = self.task(id).queue.clone();
        let queue = self.queue(&name);
        let position = queue.next_buried_position;
        queue.next_buried_position += 1;
        let task = self.task(id);
        task.buries = task.buries.saturating_add(1);
        task.state = State::Buried { position };
    }

    /// Records how the current delivery of a task ended.
    pub(super) fn record_attempt(
        &mut self,
        id: TaskId,
        ended: ClusterTime,
        outcome: AttemptEnd,
        error: &Bytes,
    ) {
        let item = self.tasks.get_mut(&id).expect("the task must exist");
        let State::Reserved { since, .. } = item.task.state else {
            panic!("only a reserved task has a current attempt");
        };
        let delivery = item.task.deliveries;
        let error = error.clone();
        item.attempts.push(Attempt { delivery, since, ended, outcome, error });
    }

    pub(super) fn forget(&mut self, id: TaskId) {
        let item = self.tasks.remove(&id).expect("the task must exist");
        self.keys.retain(|_, task| *task != id);
        self.schedule_idle_check(&item.task.queue);
    }

    pub(super) fn schedule_idle_check(&mut self, name: &Bytes) {
        let is_empty = self.tasks.values().all(|item| item.task.queue != *name);
        let check_at = add_ms(self.now, IDLE_QUEUE_MS);
        if let Some(queue) = self.queues.get_mut(name)
            && is_empty
        {
            queue.idle_check_at.get_or_insert(check_at);
        }
    }

    fn remove_if_idle(&mut self, name: &Bytes) {
        let is_empty = self.tasks.values().all(|item| item.task.queue != *name);
        let queue = self.queue(name);
        queue.idle_check_at = None;
        if is_empty && queue.settings.is_none() && queue.paused_until.is_none() {
            let lifetime_counts = queue.lifetime_counts;
            self.queues.remove(name);
            self.deleted_queue_counts.add(&lifetime_counts);
        }
    }

    /// Counts the tasks of a queue by state, and adds the totals.
    pub(super) fn counts(&self, name: &Bytes) -> Counts {
        let mut counts =
            self.queues.get(name).map_or_else(Counts::default, |queue| queue.lifetime_counts);
        for task in self.tasks.values().map(|item| &item.task).filter(|task| task.queue == *name) {
            match task.state {
                State::Ready => {
                    counts.ready += 1;
                    counts.urgent += u64::from(task.priority < crate::URGENT_BELOW);
                }
                State::Delayed { .. } => counts.delayed += 1,
                State::Reserved { .. } => counts.reserved += 1,
                State::Buried { .. } => counts.buried += 1,
                State::Completed { .. } => counts.completed += 1,
                State::Expired { .. } => counts.expired += 1,
            }
        }
        counts
    }

    /// The dead letters of a queue, in the order in which they were buried.
    pub(super) fn buried(&self, name: &Bytes) -> Vec<TaskId> {
        self.ordered(name, |state| match state {
            State::Buried { position } => Some(position),
            _ => None,
        })
    }

    /// The delayed tasks of a queue, ordered by the time at which they become ready.
    pub(super) fn delayed(&self, name: &Bytes) -> Vec<TaskId> {
        self.ordered(name, |state| match state {
            State::Delayed { until } => Some(until.0),
            _ => None,
        })
    }

    fn ordered(&self, name: &Bytes, rank: impl Fn(State) -> Option<u64>) -> Vec<TaskId> {
        let of_queue = self.tasks.iter().filter(|(_, item)| item.task.queue == *name);
        let ranked: BTreeMap<(u64, TaskId), ()> =
            of_queue.filter_map(|(id, item)| Some(((rank(item.task.state)?, *id), ()))).collect();
        ranked.into_keys().map(|(_, id)| id).collect()
    }

    pub(super) fn settings(&self, name: &Bytes) -> Settings {
        self.queues.get(name).and_then(|queue| queue.settings).unwrap_or_default()
    }

    pub(super) fn task(&mut self, id: TaskId) -> &mut Task {
        &mut self.tasks.get_mut(&id).expect("the task must exist").task
    }

    pub(super) fn lifetime_counts(&mut self, name: &Bytes) -> &mut Counts {
        &mut self.queue(name).lifetime_counts
    }

    fn queue(&mut self, name: &Bytes) -> &mut Queue {
        self.queues.get_mut(name).expect("a queue with tasks must exist")
    }
}
