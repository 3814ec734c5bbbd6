//! The model: a simple implementation of the queues, without tables, bytes or replicas. Tests compare the state machine
//! with it, and readers can use it as the specification. Every search is a scan of all tasks.

mod query;
mod time;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use bytes::Bytes;
use kernel::ClusterTime;

use crate::{
    attempt::{Attempt, AttemptEnd},
    command::{Command, KickSource, Put, Schedule, Take},
    failure::Failure,
    response::{Delivery, Response},
    settings::{Counts, Settings},
    task::{ConnectionId, LeaseOwner, State, Task, TaskId, add_ms},
};

/// All queues.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Model {
    /// Cluster time.
    pub now: ClusterTime,
    /// The wall-clock time, in milliseconds since 1970.
    pub wall_ms: u64,
    /// True if the group writes format 15: a new term sets the wall clock, and leases keep their remaining time.
    pub carries_time_over: bool,
    /// The start of the latest term that began before format 15.
    pub term_start: ClusterTime,
    /// The start of the latest term that began in format 15 or later.
    pub grace_start: ClusterTime,
    /// The id of the task that was put last.
    pub last_task: TaskId,
    /// The tasks.
    pub tasks: BTreeMap<TaskId, Item>,
    /// The queues.
    pub queues: BTreeMap<Bytes, Queue>,
    /// The totals of deleted queues.
    pub deleted_queue_counts: Counts,
    /// The latest task with each deduplication key of each queue.
    pub keys: BTreeMap<(Bytes, Bytes), TaskId>,
    /// How far the wall clock is ahead of cluster time, in nanoseconds; `None` until somebody has set it.
    pub wall_clock_offset_ns: Option<u64>,
    /// True if the next [`Command::SetClock`] also adds the delays that began before the clock was first set.
    pub has_early_delays: bool,
    /// The wall-clock delays, each with its end by the wall clock, its task, and its end in cluster time.
    pub wall_clock_delays: BTreeSet<(ClusterTime, TaskId, ClusterTime)>,
}

/// A task with everything that belongs to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// The task itself.
    pub task: Task,
    /// The payload.
    pub payload: Bytes,
    /// The result.
    pub result: Bytes,
    /// All deliveries that did not complete the task.
    pub attempts: Vec<Attempt>,
}

/// A queue without its tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Queue {
    /// The settings, if the queue does not use the defaults.
    pub settings: Option<Settings>,
    /// When the pause ends.
    pub paused_until: Option<ClusterTime>,
    /// When the queue is deleted if it is still empty.
    pub idle_check_at: Option<ClusterTime>,
    /// The position of the next dead letter.
    pub next_buried_position: u64,
    /// The lifetime totals. Existing tasks are counted on demand.
    pub lifetime_counts: Counts,
}

impl Model {
    /// Executes a command.
    pub fn apply(&mut self, command: &Command) -> Response {
        if let Err(invalid) = command.check() {
            return Response::Invalid(invalid);
        }
        self.tick();
        let result = match command {
            Command::Put(put) => Ok(self.put(put, |_| true)),
            Command::PutIgnoringFailed(put) => Ok(self.put(put, |state| !state.has_failed())),
            Command::SetClock { wall_ms } => {
                let offset_ns = (wall_ms * 1_000_000).saturating_sub(self.now.0);
                let known_ns =
                    if self.carries_time_over { self.wall_clock_offset_ns } else { None };
                self.set_offset(offset_ns.max(known_ns.unwrap_or(0)));
                Ok(Response::Done)
            }
            Command::Take(take) => Ok(self.take(take)),
            Command::TakeTask { task, lease_ms, holder } => {
                self.take_one(*task, *lease_ms, *holder)
            }
            Command::Delete { task, claim } => self.delete(*task, *claim),
            Command::KickTask { task } => self.kick_one(*task),
            Command::Kick { queue, source, count } => Ok(self.kick(queue, *source, *count)),
            Command::Purge { queue, count } => Ok(self.purge(queue, *count)),
            Command::ReleaseConnection { holder } => {
                Ok(self.release_connections(|other| other == *holder))
            }
            Command::ReleaseEarlierIncarnations { node, incarnation } => Ok(self
                .release_connections(|other| {
                    other.node == *node && other.incarnation < *incarnation
                })),
            Command::Configure { queue, settings } => {
                self.queues.entry(queue.clone()).or_default().settings = *settings;
                self.schedule_idle_check(queue);
                Ok(Response::Done)
            }
            Command::Pause { queue, for_ms } => {
                let until = for_ms.map_or(ClusterTime(u64::MAX), |for_ms| add_ms(self.now, for_ms));
                let paused = self.queues.entry(queue.clone()).or_default();
                paused.paused_until = Some(until).filter(|until| *until > self.now);
                paused.lifetime_counts.pauses += 1;
                self.schedule_idle_check(queue);
                Ok(Response::Done)
            }
            Command::Resume { queue } => {
                if let Some(paused) = self.queues.get_mut(queue) {
                    paused.paused_until = None;
                }
                self.schedule_idle_check(queue);
                Ok(Response::Done)
            }
            other => self.apply_lease_command(other),
        };
        result.unwrap_or_else(Response::Failed)
    }

    /// Executes the commands of a lease's owner.
    fn apply_lease_command(&mut self, command: &Command) -> Result<Response, Failure> {
        let (id, claim) = match command {
            Command::Complete { task, claim, .. }
            | Command::Fail { task, claim, .. }
            | Command::Extend { task, claim, .. }
            | Command::Release { task, claim, .. }
            | Command::Bury { task, claim, .. } => (*task, *claim),
            other => panic!("only commands of a lease's owner get here: {other:?}"),
        };
        let now = self.now;
        let item = self.tasks.get(&id).ok_or(Failure::NotFound)?;
        if !is_leased_to(&item.task, claim) {
            return Err(Failure::NotLeaseOwner);
        }
        match command {
            Command::Complete { result, .. } => return Ok(self.complete(id, result)),
            Command::Fail { error, .. } => self.fail(id, now, AttemptEnd::Failed, error),
            Command::Extend { lease_ms: requested_ms, .. } => {
                let task = self.task(id);
                if let State::Reserved { deadline, lease_ms, grace_ns, .. } = &mut task.state {
                    *grace_ns = 0;
                    *lease_ms = requested_ms.unwrap_or(*lease_ms).max(1);
                    *deadline = add_ms(now, *lease_ms);
                }
            }
            Command::Release { priority, delay_ms, .. } => {
                self.record_attempt(id, now, AttemptEnd::Released, &Bytes::new());
                let task = self.task(id);
                task.releases = task.releases.saturating_add(1);
                task.priority = priority.unwrap_or(task.priority);
                task.delay_ms = *delay_ms;
                self.delay(id, now);
            }
            Command::Bury { priority, error, .. } => {
                self.record_attempt(id, now, AttemptEnd::Buried, error);
                let task = self.task(id);
                task.priority = priority.unwrap_or(task.priority);
                self.bury(id);
            }
            other => panic!("only commands of a lease's owner get here: {other:?}"),
        }
        Ok(Response::NewState(self.task(id).state))
    }

    fn put(&mut self, put: &Put, blocks: impl Fn(State) -> bool) -> Response {
        let key = put.attributes.key.clone().map(|key| (put.queue.clone(), key));
        if let Some(task) = key.as_ref().and_then(|key| self.keys.get(key))
            && blocks(self.tasks[task].task.state)
        {
            return Response::Put { task: *task, is_duplicate: true };
        }
        let settings = self.settings(&put.queue);
        let length = self.counts(&put.queue).length();
        if settings.length_max > 0 && length >= settings.length_max {
            return Response::Failed(Failure::QueueFull);
        }
        let delay_ms = match put.schedule {
            Schedule::AtOnce => 0,
            Schedule::AfterMs(wait_ms) => wait_ms,
            Schedule::At(at) => at.0.saturating_sub(self.now.0).div_ceil(1_000_000),
        };
        let task = Task {
            queue: put.queue.clone(),
            attributes: put.attributes.clone(),
            priority: put.priority,
            created: self.now,
            created_wall_ms: self.wall_ms,
            delay_ms,
            lease_ms: put.lease_ms.unwrap_or(settings.lease_ms).max(1),
            retry: put.retry.unwrap_or(settings.retry),
            expires: put.ttl_ms.map(|live_ms| add_ms(self.now, live_ms.max(1))),
            deliveries: 0,
            failures: 0,
            timeouts: 0,
            releases: 0,
            buries: 0,
            kicks: 0,
            state: State::Ready,
        };
        self.last_task.0 += 1;
        self.queues.entry(put.queue.clone()).or_default().lifetime_counts.puts += 1;
        let payload = put.payload.clone();
        let item = Item { task, payload, result: Bytes::new(), attempts: Vec::new() };
        self.tasks.insert(self.last_task, item);
        self.keys.extend(key.map(|key| (key, self.last_task)));
        self.delay(self.last_task, self.now);
        Response::Put { task: self.last_task, is_duplicate: false }
    }

    fn take(&mut self, take: &Take) -> Response {
        let mut tasks = Vec::new();
        let mut bytes = 0;
        while tasks.len() < take.count.min(crate::TASKS_PER_ENTRY_MAX) as usize {
            let Some(id) = self.next_ready(&take.queues, &take.kinds) else {
                break;
            };
            bytes += self.tasks[&id].payload.len();
            if !tasks.is_empty() && bytes > crate::TAKE_BYTES_MAX {
                break;
            }
            tasks.push(self.deliver(id, take.lease_ms, take.holder));
        }
        Response::Delivered { cluster_time: self.now, tasks }
    }

    fn next_ready(&self, queues: &[Bytes], kinds: &[Bytes]) -> Option<TaskId> {
        let ready = self.ready(queues, kinds);
        ready.min_by_key(|(id, item)| (item.task.priority, **id)).map(|(id, _)| *id)
    }

    fn ready(&self, queues: &[Bytes], kinds: &[Bytes]) -> impl Iterator<Item = (&TaskId, &Item)> {
        let is_available = move |queue: &Bytes| {
            let paused = self.queues.get(queue).and_then(|queue| queue.paused_until);
            queues.contains(queue) && paused.is_none_or(|until| until <= self.now)
        };
        let is_eligible = move |task: &Task| {
            let has_kind = kinds.is_empty() || kinds.contains(&task.attributes.kind);
            task.state == State::Ready && has_kind && is_available(&task.queue)
        };
        self.tasks.iter().filter(move |(_, item)| is_eligible(&item.task))
    }

    fn take_one(
        &mut self,
        id: TaskId,
        lease_ms: Option<u64>,
        holder: Option<ConnectionId>,
    ) -> Result<Response, Failure> {
        let item = self.tasks.get(&id).ok_or(Failure::NotFound)?;
        if item.task.state.is_reserved() {
            return Err(Failure::Reserved);
        }
        if item.task.state.is_final() {
            return Err(Failure::WrongState);
        }
        let delivery = self.deliver(id, lease_ms, holder);
        Ok(Response::Delivered { cluster_time: self.now, tasks: Vec::from([delivery]) })
    }

    fn deliver(
        &mut self,
        id: TaskId,
        lease_ms: Option<u64>,
        holder: Option<ConnectionId>,
    ) -> Delivery {
        let since = self.now;
        let item = self.tasks.get_mut(&id).expect("the task must exist");
        let task = &mut item.task;
        let payload = item.payload.clone();
        let lease_ms = lease_ms.unwrap_or(task.lease_ms).max(1);
        let deadline = add_ms(since, lease_ms);
        task.deliveries += 1;
        task.state = State::Reserved { since, deadline, lease_ms, holder, grace_ns: 0 };
        let task = task.clone();
        self.lifetime_counts(&task.queue).deliveries += 1;
        Delivery {
            task: id,
            token: task.deliveries,
            deadline,
            queue: task.queue,
            kind: task.attributes.kind,
            priority: task.priority,
            failures: task.failures,
            payload,
        }
    }

    fn complete(&mut self, id: TaskId, result: &Bytes) -> Response {
        let queue = self.task(id).queue.clone();
        let retention_ms = self.settings(&queue).retention_ms;
        let state = State::Completed { at: self.now, delete_at: add_ms(self.now, retention_ms) };
        self.lifetime_counts(&queue).completions += 1;
        let item = self.tasks.get_mut(&id).expect("the task must exist");
        item.task.state = state;
        item.result = result.clone();
        if retention_ms == 0 {
            self.forget(id);
        }
        Response::NewState(state)
    }

    fn delete(&mut self, id: TaskId, claim: Option<LeaseOwner>) -> Result<Response, Failure> {
        let task = &self.tasks.get(&id).ok_or(Failure::NotFound)?.task;
        match claim {
            None if task.state.is_reserved() => return Err(Failure::Reserved),
            Some(LeaseOwner::Token(_)) if !task.state.is_reserved() => {
                return Err(Failure::NotLeaseOwner);
            }
            Some(LeaseOwner::Connection(_)) if task.state.is_final() => {
                return Err(Failure::NotFound);
            }
            Some(claim) if task.state.is_reserved() && !is_leased_to(task, claim) => {
                return Err(Failure::NotLeaseOwner);
            }
            _ => {}
        }
        let queue = task.queue.clone();
        self.lifetime_counts(&queue).deletions += 1;
        self.forget(id);
        Ok(Response::Done)
    }

    fn kick_one(&mut self, id: TaskId) -> Result<Response, Failure> {
        let task = &self.tasks.get(&id).ok_or(Failure::NotFound)?.task;
        match task.state {
            State::Buried { .. } | State::Delayed { .. } => self.make_ready(id),
            _ => return Err(Failure::WrongState),
        }
        Ok(Response::NewState(State::Ready))
    }

    fn kick(&mut self, queue: &Bytes, source: KickSource, count: u32) -> Response {
        let count = count.min(crate::TASKS_PER_ENTRY_MAX) as usize;
        let buried = self.buried(queue);
        let delayed = self.delayed(queue);
        let takes_buried = match source {
            KickSource::Any => !buried.is_empty(),
            KickSource::Buried => true,
            KickSource::Delayed => false,
        };
        let (source, ids) = if takes_buried {
            (KickSource::Buried, buried)
        } else {
            (KickSource::Delayed, delayed)
        };
        let mut kicked = 0;
        for id in ids.into_iter().take(count) {
            self.make_ready(id);
            kicked += 1;
        }
        Response::Kicked { source, count: kicked }
    }

    fn make_ready(&mut self, id: TaskId) {
        let task = self.task(id);
        task.kicks = task.kicks.saturating_add(1);
        if matches!(task.state, State::Buried { .. }) {
            task.failures = 0;
            task.expires = None;
        }
        task.state = State::Ready;
    }

    fn purge(&mut self, queue: &Bytes, count: u32) -> Response {
        let count = count.min(crate::TASKS_PER_ENTRY_MAX) as usize;
        let buried = self.buried(queue);
        let more = buried.len() > count;
        let mut deleted = 0;
        for id in buried.into_iter().take(count) {
            self.lifetime_counts(queue).deletions += 1;
            self.forget(id);
            deleted += 1;
        }
        Response::Count { count: deleted, more }
    }

    /// Releases all tasks of these connections at once. The state machine needs several entries for many tasks.
    fn release_connections(&mut self, is_lost: impl Fn(ConnectionId) -> bool) -> Response {
        let now = self.now;
        let holder_of = |item: &Item| match item.task.state {
            State::Reserved { holder: Some(holder), .. } => Some(holder),
            _ => None,
        };
        let held_tasks = self.tasks.iter().filter_map(|(id, item)| Some((holder_of(item)?, *id)));
        let mut lost: Vec<_> = held_tasks.filter(|(holder, _)| is_lost(*holder)).collect();
        lost.sort_unstable();
        for (_, id) in &lost {
            self.fail(*id, now, AttemptEnd::Lost, &Bytes::new());
        }
        let count = u32::try_from(lost.len()).expect("a model holds few tasks");
        Response::Count { count, more: false }
    }
}

/// True if `claim` proves ownership of the current lease.
fn is_leased_to(task: &Task, claim: LeaseOwner) -> bool {
    let State::Reserved { holder, .. } = task.state else {
        return false;
    };
    match claim {
        LeaseOwner::Token(token) => token == task.deliveries,
        LeaseOwner::Connection(connection) => Some(connection) == holder,
    }
}
