//! [`WaitQueues`]: the consumers that wait for a task at this node, in the order of their arrival.
//!
//! ```text
//!   join ─▶ idle ──take──▶ taking ──a task──▶ removed with the task
//!            │  ▲            │  └──leave──▶ leaving ──the take ends──▶ removed
//!            │  └──no task───┘
//!            └──leave──▶ removed
//! ```
//! A consumer keeps its position while a take for it is in flight, and a queue takes no more tasks than are ready.
//! Consumers of several nodes may race for one task. A queue that got fewer tasks than it tried to take has lost such a
//! race, and waits before its next take; the delay is different on each node. So a lasting race costs few log entries,
//! and without a race a task is taken at once.
//!
//! Consumers with different filters may want the same task. Takes are started and submitted in the order of arrival,
//! and none is started for a task that the take of an earlier consumer may get.
//!
//! Only filters that are due are checked. A filter is due if an entry affects it, if it has a new or unserved consumer,
//! or if it matched ready tasks at its last check.
//!
//! If a task was put at this node, the next consumer tries to take it without reading the tables first. Usually it is
//! still there; if not, that costs one log entry.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use kernel::ClusterTime;
use queue::{ConnectionId, Delivery, ReadyChange};
use tokio::sync::oneshot;

use crate::filters::{FilterIndex, TakeFilter};

/// The most tasks in a take.
const TAKE_MAX: usize = queue::TASKS_PER_ENTRY_MAX as usize;

/// The maximum number of queues for which local puts are counted.
const COUNTED_QUEUES_MAX: usize = 1024;

/// The lease that a consumer wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseOptions {
    /// The lease duration in milliseconds; defaults to the task's own setting.
    pub lease_ms: Option<u64>,
    /// The connection to which the task is leased, for protocols in which connections hold tasks.
    pub holder: Option<ConnectionId>,
}

/// A task that was taken for a consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimedDelivery {
    /// The task and its lease.
    pub task: Delivery,
    /// The cluster time of the take.
    pub cluster_time: ClusterTime,
}

impl TimedDelivery {
    /// How long the lease lasts from the moment of the take, in milliseconds.
    #[must_use]
    pub const fn lease_ms(&self) -> u64 {
        self.task.deadline.0.saturating_sub(self.cluster_time.0) / 1_000_000
    }
}

/// A take for one or more waiting consumers.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct BatchedTake {
    pub(super) filter: Arc<TakeFilter>,
    pub(super) lease_options: LeaseOptions,
    /// The numbers of the consumers, in the order in which they are served.
    pub(super) numbers: Vec<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Idle,
    Taking,
    Leaving,
}

#[derive(Debug)]
struct Waiter {
    number: u64,
    lease_options: LeaseOptions,
    stage: Stage,
    sender: oneshot::Sender<TimedDelivery>,
}

#[derive(Debug, Default)]
struct WaitQueue {
    /// Sorted by number.
    waiters: VecDeque<Waiter>,
    /// The numbers of the consumers for which a take is in flight.
    taking: BTreeSet<u64>,
    /// True if the last take got fewer tasks than it tried to: another node was faster.
    lost_race: bool,
    /// The end of the delay after a lost race.
    hesitates_until: Option<Instant>,
}

/// What to do about the tasks that are ready.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct TakeDecision {
    /// The takes to submit now, in this order.
    pub(super) takes: Vec<BatchedTake>,
    /// True if a wait queue has started its delay after a lost race. It takes tasks afterwards, if they are still
    /// ready.
    pub(super) has_begun_delay: bool,
}

/// The waiting consumers, grouped by what they wait for.
#[derive(Debug, Default)]
pub(super) struct WaitQueues {
    joined: u64,
    by_filter: BTreeMap<Arc<TakeFilter>, WaitQueue>,
    /// All filters, and those with a take in flight.
    waiting: FilterIndex,
    taking: FilterIndex,
    /// The filters whose ready tasks must be counted.
    due: BTreeSet<Arc<TakeFilter>>,
    /// How many tasks were put at this node and not taken here, by queue. Other nodes may have taken them.
    local_puts: BTreeMap<Bytes, usize>,
}

impl WaitQueues {
    /// Adds a consumer. Returns its number, and the receiver of its task. The sender is dropped without a task only if
    /// the consumer leaves.
    pub(super) fn join(
        &mut self,
        filter: &Arc<TakeFilter>,
        lease_options: LeaseOptions,
    ) -> (u64, oneshot::Receiver<TimedDelivery>) {
        let (sender, receiver) = oneshot::channel();
        self.joined += 1;
        let number = self.joined;
        let wait_queue = self.by_filter.entry(Arc::clone(filter)).or_insert_with(|| {
            self.waiting.insert(filter);
            WaitQueue::default()
        });
        wait_queue.waiters.push_back(Waiter { number, lease_options, stage: Stage::Idle, sender });
        self.due.insert(Arc::clone(filter));
        (number, receiver)
    }

    /// Removes a consumer, or marks it for removal at the end of the take that is in flight for it.
    pub(super) fn leave(&mut self, filter: &Arc<TakeFilter>, number: u64) {
        let Some(wait_queue) = self.by_filter.get_mut(filter) else {
            return;
        };
        let Some(position) = wait_queue.position_of(number) else {
            return;
        };
        match wait_queue.waiters[position].stage {
            Stage::Idle => drop(wait_queue.waiters.remove(position)),
            Stage::Taking | Stage::Leaving => wait_queue.waiters[position].stage = Stage::Leaving,
        }
        self.forget_if_empty(filter);
    }

    /// Counts a ready task that was put at this node.
    pub(super) fn count_put(&mut self, queue: &Bytes) {
        let has_room = self.local_puts.len() < COUNTED_QUEUES_MAX;
        match self.local_puts.get_mut(queue) {
            Some(count) => *count += 1,
            None if has_room => {
                self.local_puts.insert(queue.clone(), 1);
            }
            None => {}
        }
    }

    /// Counts a task that was taken at this node.
    pub(super) fn count_taken(&mut self, queue: &Bytes) {
        if let Some(count) = self.local_puts.get_mut(queue) {
            *count -= 1;
            if *count == 0 {
                self.local_puts.remove(queue);
            }
        }
    }

    /// Begins takes for tasks that were put at this node, without reading the tables.
    pub(super) fn take_local_puts(&mut self, filter: &Arc<TakeFilter>) -> Vec<BatchedTake> {
        // The task types are not counted, so a filter with types matches nothing here.
        let queues = if filter.kinds.is_empty() { filter.queues.iter() } else { [].iter() };
        let ready_here: usize = queues.filter_map(|queue| self.local_puts.get(queue)).sum();
        let mut takes = Vec::new();
        // Skip this shortcut if another filter overlaps, because one of its consumers may have arrived first.
        if ready_here > 0 && self.waiting.rivals(filter).next().is_none() {
            let numbers = self.by_filter.get(filter).map(|queue| queue.next_in_line(ready_here));
            for number in numbers.into_iter().flatten() {
                self.start_take(filter, number, &mut takes);
            }
        }
        takes
    }

    /// True if some waiting consumer has no take in flight.
    pub(super) fn has_idle(&self) -> bool {
        self.by_filter.values().any(WaitQueue::has_idle)
    }

    /// Removes and returns the filters that are due after these changes. `None` means that the changes are unknown, so
    /// all filters are due.
    pub(super) fn take_due(
        &mut self,
        changes: Option<&[ReadyChange]>,
    ) -> BTreeSet<Arc<TakeFilter>> {
        let mut due = std::mem::take(&mut self.due);
        if changes.is_none() {
            due.extend(self.by_filter.keys().cloned());
        }
        for change in changes.unwrap_or_default() {
            match change {
                ReadyChange::Queue(queue) => due.extend(self.waiting.of_type(queue, None).cloned()),
                ReadyChange::Type(queue, kind) => {
                    due.extend(self.waiting.of_type(queue, Some(kind)).cloned());
                }
                ReadyChange::Resumed(queue) => due.extend(self.waiting.of_queue(queue).cloned()),
            }
        }
        due.retain(|filter| self.by_filter.get(filter).is_some_and(WaitQueue::has_idle));
        due
    }

    /// Decides for whom to take tasks, given how many are ready for each filter that was due. `delay` is this node's
    /// delay after a lost race.
    pub(super) fn decide(
        &mut self,
        ready: &[(Arc<TakeFilter>, usize)],
        delay: Duration,
        now: Instant,
    ) -> TakeDecision {
        let mut line = Vec::new();
        for (filter, count) in ready {
            let Some(wait_queue) = self.by_filter.get_mut(filter) else {
                continue;
            };
            let numbers = wait_queue.next_in_line(*count);
            if numbers.is_empty() {
                // Another node was faster, so the delay has served its purpose.
                wait_queue.hesitates_until = None;
            }
            line.extend(numbers.into_iter().map(|number| (number, filter, *count)));
            self.due.extend((*count > 0).then(|| Arc::clone(filter)));
        }
        line.sort_by_key(|(number, ..)| *number);
        let mut decision = TakeDecision::default();
        let mut delayed = Vec::new();
        for (number, filter, count) in line {
            let is_behind_delay =
                delayed.iter().any(|other: &&Arc<TakeFilter>| other.overlaps(filter));
            if is_behind_delay || count <= self.takes_ahead(filter, number) {
                continue;
            }
            let wait_queue = self.by_filter.get_mut(filter).expect("it was just found");
            if wait_queue.hesitates_until.is_none() && wait_queue.lost_race && !delay.is_zero() {
                wait_queue.hesitates_until = Some(now + delay);
                decision.has_begun_delay = true;
            }
            if wait_queue.hesitates_until.is_some_and(|until| now < until) {
                delayed.push(filter);
            } else {
                wait_queue.hesitates_until = None;
                wait_queue.lost_race = false;
                self.start_take(filter, number, &mut decision.takes);
            }
        }
        decision
    }

    /// How many takes in flight may get a task that this consumer wants: those of its own queue, and those of earlier
    /// consumers in other queues. Later ones do not count, or a busy queue could hold it back for ever.
    fn takes_ahead(&self, filter: &Arc<TakeFilter>, number: u64) -> usize {
        let rivals: BTreeSet<_> = self.taking.rivals(filter).collect();
        let earlier = |rival| self.by_filter[rival].taking.range(..number).count();
        self.by_filter[filter].taking.len() + rivals.into_iter().map(earlier).sum::<usize>()
    }

    /// Adds an idle consumer to `takes`. A consumer without a holder joins the previous take if the filter and lease
    /// options match.
    fn start_take(&mut self, filter: &Arc<TakeFilter>, number: u64, takes: &mut Vec<BatchedTake>) {
        let wait_queue = self.by_filter.get_mut(filter).expect("the consumer waits");
        if wait_queue.taking.is_empty() {
            self.taking.insert(filter);
        }
        wait_queue.taking.insert(number);
        let position = wait_queue.position_of(number).expect("the consumer waits");
        wait_queue.waiters[position].stage = Stage::Taking;
        let lease_options = wait_queue.waiters[position].lease_options;
        let before = takes.iter_mut().rev().find(|take| take.filter.overlaps(filter));
        match before.filter(|take| take.filter == *filter && take.lease_options == lease_options) {
            Some(take) if lease_options.holder.is_none() => take.numbers.push(number),
            _ => takes.push(BatchedTake {
                filter: Arc::clone(filter),
                lease_options,
                numbers: vec![number],
            }),
        }
    }

    /// How many consumers wait.
    pub(super) fn count(&self) -> usize {
        self.by_filter.values().map(|wait_queue| wait_queue.waiters.len()).sum()
    }

    /// Ends a take, and hands its tasks to the consumers in order. Returns tasks whose consumers have left.
    pub(super) fn finish_take(
        &mut self,
        filter: &Arc<TakeFilter>,
        numbers: &[u64],
        taken: Vec<TimedDelivery>,
    ) -> Vec<TimedDelivery> {
        let wait_queue =
            self.by_filter.get_mut(filter).expect("a queue stays while a take is in flight");
        wait_queue.lost_race = taken.len() < numbers.len();
        if wait_queue.lost_race {
            self.local_puts.retain(|name, _| !filter.queues.contains(name));
        }
        let mut unclaimed = Vec::new();
        let mut tasks = taken.into_iter();
        for number in numbers {
            wait_queue.taking.remove(number);
            let position = wait_queue
                .position_of(*number)
                .expect("a consumer stays while a take is in flight");
            let is_leaving = wait_queue.waiters[position].stage == Stage::Leaving;
            match tasks.next() {
                Some(task) => {
                    let waiter = wait_queue.waiters.remove(position).expect("it was just found");
                    unclaimed.extend(waiter.sender.send(task).err());
                }
                None if is_leaving => {
                    wait_queue.waiters.remove(position);
                }
                None => wait_queue.waiters[position].stage = Stage::Idle,
            }
        }
        if wait_queue.taking.is_empty() {
            self.taking.remove(filter);
        }
        self.due.insert(Arc::clone(filter));
        unclaimed.extend(tasks);
        self.forget_if_empty(filter);
        unclaimed
    }

    fn forget_if_empty(&mut self, filter: &Arc<TakeFilter>) {
        if self.by_filter.get(filter).is_some_and(|wait_queue| wait_queue.waiters.is_empty()) {
            self.by_filter.remove(filter);
            self.waiting.remove(filter);
            self.due.remove(filter);
        }
    }
}

impl WaitQueue {
    fn has_idle(&self) -> bool {
        self.waiters.len() > self.taking.len()
    }

    /// The first idle consumers: one for each `ready` task that the takes in flight cannot get.
    fn next_in_line(&self, ready: usize) -> Vec<u64> {
        let idle = self.waiters.iter().filter(|waiter| waiter.stage == Stage::Idle);
        let count = ready.saturating_sub(self.taking.len()).min(TAKE_MAX);
        idle.take(count).map(|waiter| waiter.number).collect()
    }

    fn position_of(&self, number: u64) -> Option<usize> {
        let position = self.waiters.partition_point(|waiter| waiter.number < number);
        self.waiters.get(position).filter(|waiter| waiter.number == number).map(|_| position)
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::Arc,
        time::{Duration, Instant},
    };

    use bytes::Bytes;
    use kernel::ClusterTime;
    use queue::{ConnectionId, Delivery, TaskId};

    use super::{LeaseOptions, TakeFilter, TimedDelivery, WaitQueues};

    const NO_HOLDER: LeaseOptions = LeaseOptions { lease_ms: None, holder: None };

    fn filter() -> Arc<TakeFilter> {
        Arc::new(TakeFilter { queues: vec![Bytes::from_static(b"a")], kinds: Vec::new() })
    }

    fn delivery(number: u64) -> TimedDelivery {
        let task = Delivery {
            task: TaskId(number),
            token: 1,
            deadline: ClusterTime(0),
            queue: Bytes::from_static(b"a"),
            kind: Bytes::new(),
            priority: 0,
            failures: 0,
            payload: Bytes::new(),
        };
        TimedDelivery { task, cluster_time: ClusterTime(0) }
    }

    /// The numbers of the consumers for which tasks are taken at once.
    fn start_takes(
        wait_queues: &mut WaitQueues,
        filter: &Arc<TakeFilter>,
        ready: usize,
    ) -> Vec<Vec<u64>> {
        let decision =
            wait_queues.decide(&[(Arc::clone(filter), ready)], Duration::ZERO, Instant::now());
        decision.takes.into_iter().map(|take| take.numbers).collect()
    }

    #[test]
    fn waiters_are_served_in_order_and_keep_their_position_after_an_empty_take() {
        let mut wait_queues = WaitQueues::default();
        let filter = filter();
        let (first, mut got_first) = wait_queues.join(&filter, NO_HOLDER);
        let (second, mut got_second) = wait_queues.join(&filter, NO_HOLDER);
        assert_eq!(start_takes(&mut wait_queues, &filter, 1), [[first]]);
        assert_eq!(
            start_takes(&mut wait_queues, &filter, 1),
            [[0; 0]; 0],
            "a take for the only task is in flight"
        );
        assert!(wait_queues.finish_take(&filter, &[first], Vec::new()).is_empty());
        assert_eq!(start_takes(&mut wait_queues, &filter, 1), [[first]]);
        wait_queues.finish_take(&filter, &[first], vec![delivery(1)]);
        assert_eq!(got_first.try_recv().unwrap().task.task, TaskId(1));
        assert_eq!(start_takes(&mut wait_queues, &filter, 9), [[second]]);
        wait_queues.finish_take(&filter, &[second], vec![delivery(2)]);
        assert_eq!(got_second.try_recv().unwrap().task.task, TaskId(2));
        assert_eq!(wait_queues.count(), 0);
    }

    #[test]
    fn waiters_without_a_holder_share_one_take() {
        let mut wait_queues = WaitQueues::default();
        let filter = filter();
        let waiting: Vec<_> = (0..7).map(|_| wait_queues.join(&filter, NO_HOLDER)).collect();
        assert_eq!(start_takes(&mut wait_queues, &filter, 2), [[1, 2]]);
        assert_eq!(
            start_takes(&mut wait_queues, &filter, 5),
            [[3, 4, 5]],
            "takes for two of the five are in flight"
        );
        drop(waiting);
    }

    #[test]
    fn tasks_put_at_this_node_are_taken_without_a_read_until_a_race_is_lost() {
        let mut wait_queues = WaitQueues::default();
        let filter = filter();
        let waiting: Vec<_> = (0..4).map(|_| wait_queues.join(&filter, NO_HOLDER)).collect();
        assert!(wait_queues.take_local_puts(&filter).is_empty());
        let queue = &filter.queues[0];
        (0..3).for_each(|_| wait_queues.count_put(queue));
        wait_queues.count_taken(queue);
        assert_eq!(wait_queues.take_local_puts(&filter)[0].numbers, [1, 2]);
        assert!(wait_queues.take_local_puts(&filter).is_empty(), "takes for both are in flight");
        wait_queues.finish_take(&filter, &[1, 2], vec![delivery(1)]);
        assert!(
            wait_queues.take_local_puts(&filter).is_empty(),
            "another node has taken the other task"
        );
        drop(waiting);
    }

    #[test]
    fn a_queue_that_lost_a_race_waits_once_before_its_next_take() {
        let mut wait_queues = WaitQueues::default();
        let filter = filter();
        let (number, _task) = wait_queues.join(&filter, NO_HOLDER);
        let now = Instant::now();
        let delay = Duration::from_millis(2);
        // Returns how many takes start, and whether a delay starts.
        let decide = |wait_queues: &mut WaitQueues, ready, now| {
            let decision = wait_queues.decide(&[(Arc::clone(&filter), ready)], delay, now);
            (decision.takes.len(), decision.has_begun_delay)
        };
        assert_eq!(decide(&mut wait_queues, 1, now), (1, false));
        wait_queues.finish_take(&filter, &[number], Vec::new());
        assert_eq!(decide(&mut wait_queues, 1, now), (0, true));
        assert_eq!(decide(&mut wait_queues, 1, now + delay / 2), (0, false));
        assert_eq!(decide(&mut wait_queues, 0, now + delay / 2), (0, false));
        assert_eq!(decide(&mut wait_queues, 1, now + delay / 2), (0, true), "this is another task");
        assert_eq!(decide(&mut wait_queues, 1, now + 2 * delay), (1, false));
    }

    #[test]
    fn each_connection_has_a_take_of_its_own() {
        let mut wait_queues = WaitQueues::default();
        let filter = filter();
        let options = |connection| LeaseOptions {
            lease_ms: None,
            holder: Some(ConnectionId { connection, ..ConnectionId::default() }),
        };
        let waiting =
            [wait_queues.join(&filter, options(1)), wait_queues.join(&filter, options(2))];
        assert_eq!(start_takes(&mut wait_queues, &filter, 2), [[1], [2]]);
        drop(waiting);
    }

    #[test]
    fn a_task_for_a_waiter_that_disconnected_is_returned() {
        let mut wait_queues = WaitQueues::default();
        let filter = filter();
        let (number, receiver) = wait_queues.join(&filter, NO_HOLDER);
        start_takes(&mut wait_queues, &filter, 1);
        drop(receiver);
        wait_queues.leave(&filter, number);
        let unclaimed = wait_queues.finish_take(&filter, &[number], vec![delivery(1)]);
        assert_eq!(unclaimed.len(), 1);
        assert_eq!(wait_queues.count(), 0);
    }

    #[test]
    fn a_waiter_that_leaves_during_a_take_still_receives_its_task() {
        let mut wait_queues = WaitQueues::default();
        let filter = filter();
        let (number, mut receiver) = wait_queues.join(&filter, NO_HOLDER);
        start_takes(&mut wait_queues, &filter, 1);
        wait_queues.leave(&filter, number);
        assert!(wait_queues.finish_take(&filter, &[number], vec![delivery(1)]).is_empty());
        assert_eq!(receiver.try_recv().unwrap().task.task, TaskId(1));
    }

    #[test]
    fn a_waiter_that_leaves_while_idle_receives_nothing() {
        let mut wait_queues = WaitQueues::default();
        let filter = filter();
        let (number, mut receiver) = wait_queues.join(&filter, NO_HOLDER);
        wait_queues.leave(&filter, number);
        assert!(receiver.try_recv().is_err());
        assert!(start_takes(&mut wait_queues, &filter, 1).is_empty());
    }
}
