//! [`QueueTimeline`]: a history sorted by task and queue, as the rules need it.

use alloc::{collections::BTreeMap, vec::Vec};

use super::{
    operations::{ConnectionId, Delivery, QueueInput, QueueOutput, TakenTask, Task},
    spans::{TimedOperation, timed},
};
use crate::operation::OpEnd;
use crate::queue::QueueHistory;

/// The operations of a history, grouped by what they act on.
pub(super) struct QueueTimeline<'a> {
    pub(super) operations: Vec<TimedOperation<'a>>,
    pub(super) tasks: BTreeMap<&'a [u8], TaskTimeline<'a>>,
    pub(super) queues: BTreeMap<&'a [u8], QueueOperations<'a>>,
    /// Releases of the tasks of ended connections.
    pub(super) connection_releases: Vec<TimedOperation<'a>>,
    /// The last cluster time in any response, in nanoseconds.
    pub(super) end_ns: u64,
    /// The number of takes without a response: nobody knows what they delivered.
    pub(super) unknown_takes: u64,
}

/// Operations on a queue as a whole.
#[derive(Default)]
pub(super) struct QueueOperations<'a> {
    pub(super) kicks: Vec<TimedOperation<'a>>,
    /// Pauses and resumes.
    pub(super) pauses: Vec<TimedOperation<'a>>,
    /// Reads of the dead letters.
    pub(super) dead_letter_reads: Vec<(TimedOperation<'a>, &'a [Vec<u8>])>,
}

/// What happened to one task.
#[derive(Default)]
pub(super) struct TaskTimeline<'a> {
    /// Its put, unless there was none or it was refused.
    pub(super) put: Option<(TimedOperation<'a>, &'a Task)>,
    /// Its deliveries that reached a client, by token.
    pub(super) deliveries: Vec<ObservedDelivery<'a>>,
    /// The requests for each delivery, by token.
    pub(super) requests: BTreeMap<u64, Vec<TimedOperation<'a>>>,
    /// Requests that name the task: deletions and kicks.
    pub(super) requests_by_name: Vec<TimedOperation<'a>>,
}

/// A delivery that reached a client.
#[derive(Clone, Copy)]
pub(super) struct ObservedDelivery<'a> {
    pub(super) take: TimedOperation<'a>,
    pub(super) taken: &'a TakenTask,
    pub(super) holder: Option<ConnectionId>,
}

impl ObservedDelivery<'_> {
    pub(super) const fn token(&self) -> u64 {
        self.taken.delivery.token
    }

    pub(super) const fn cluster_time_ns(&self) -> u64 {
        self.take.span.earliest_ns
    }
}

impl<'a> QueueTimeline<'a> {
    pub(super) fn of(history: &'a QueueHistory) -> Self {
        let operations = timed(history.operations(), history.events());
        let is_unknown_take = |timed: &&TimedOperation<'_>| {
            matches!(timed.operation.input, QueueInput::Take { .. })
                && timed.operation.end == OpEnd::Unknown
        };
        let mut timeline = QueueTimeline {
            end_ns: operations.iter().map(|timed| timed.span.earliest_ns).max().unwrap_or(0),
            unknown_takes: operations.iter().filter(is_unknown_take).count() as u64,
            operations: operations.clone(),
            tasks: BTreeMap::new(),
            queues: BTreeMap::new(),
            connection_releases: Vec::new(),
        };
        for timed in operations {
            if !matches!(timed.operation.end, OpEnd::Failed(_)) {
                timeline.add(timed);
            }
        }
        for task_timeline in timeline.tasks.values_mut() {
            task_timeline.deliveries.sort_by_key(ObservedDelivery::token);
        }
        timeline
    }

    fn add(&mut self, timed: TimedOperation<'a>) {
        let response = match &timed.operation.end {
            OpEnd::Ok(_, response) => Some(response),
            _ => None,
        };
        match &timed.operation.input {
            QueueInput::Put(task) => {
                if matches!(
                    response,
                    None | Some(QueueOutput::Accepted { is_duplicate: false, .. })
                ) {
                    self.task(&task.name).put = Some((timed, task));
                }
            }
            QueueInput::Take { holder, .. } => {
                let Some(QueueOutput::Taken { tasks, .. }) = response else {
                    return;
                };
                for taken in tasks {
                    let delivered = ObservedDelivery { take: timed, taken, holder: *holder };
                    self.task(&taken.delivery.task).deliveries.push(delivered);
                }
            }
            QueueInput::Delete(name) | QueueInput::KickOne(name) => {
                self.task(name).requests_by_name.push(timed);
            }
            QueueInput::Kick(queue) => self.queue(queue).kicks.push(timed),
            QueueInput::Pause { queue, .. } | QueueInput::Resume(queue) => {
                self.queue(queue).pauses.push(timed);
            }
            QueueInput::ListDeadLetters(queue) => {
                if let Some(QueueOutput::DeadLetters(names)) = response {
                    self.queue(queue).dead_letter_reads.push((timed, names));
                }
            }
            QueueInput::ReleaseConnection(_) | QueueInput::ReleaseConnectionsBefore { .. } => {
                self.connection_releases.push(timed);
            }
            QueueInput::Configure(_) | QueueInput::ReadStats => {}
            call => {
                let Delivery { task, token } =
                    call.delivery().expect("all other operations name a delivery");
                self.task(task).requests.entry(*token).or_default().push(timed);
            }
        }
    }

    fn task(&mut self, name: &'a [u8]) -> &mut TaskTimeline<'a> {
        self.tasks.entry(name).or_default()
    }

    fn queue(&mut self, name: &'a [u8]) -> &mut QueueOperations<'a> {
        self.queues.entry(name).or_default()
    }

    /// Operations that may have made the task ready although it was a dead letter or delayed.
    pub(super) fn kicks<'b>(
        &'b self,
        task_timeline: &'b TaskTimeline<'a>,
    ) -> impl Iterator<Item = &'b TimedOperation<'a>> {
        let queue = task_timeline.put.as_ref().and_then(|(_, task)| self.queues.get(&*task.queue));
        let kicks = queue.into_iter().flat_map(|queue| &queue.kicks);
        let by_name = task_timeline.requests_by_name.iter();
        let by_name =
            by_name.filter(|timed| matches!(timed.operation.input, QueueInput::KickOne(_)));
        kicks.chain(by_name).filter(|timed| timed.may_have_succeeded())
    }

    /// Operations that may have taken the task from its holder because a connection had ended.
    pub(super) fn releases_of<'b>(
        &'b self,
        delivery: &'b ObservedDelivery<'a>,
    ) -> impl Iterator<Item = &'b TimedOperation<'a>> {
        let holder = delivery.holder;
        let is_of_holder = move |timed: &&TimedOperation<'a>| match (&timed.operation.input, holder)
        {
            (QueueInput::ReleaseConnection(released), Some(holder)) => *released == holder,
            (QueueInput::ReleaseConnectionsBefore { node, incarnation }, Some(holder)) => {
                holder.node == *node && holder.incarnation < *incarnation
            }
            _ => false,
        };
        self.connection_releases
            .iter()
            .filter(is_of_holder)
            .filter(|timed| timed.may_have_succeeded())
    }
}

impl<'a> TaskTimeline<'a> {
    /// Pairs of consecutive deliveries, among the deliveries that reached a client.
    pub(super) fn pairs(
        &self,
    ) -> impl Iterator<Item = (&ObservedDelivery<'a>, &ObservedDelivery<'a>)> {
        self.deliveries.iter().zip(self.deliveries.iter().skip(1))
    }

    pub(super) fn requests_for(&self, token: u64) -> &[TimedOperation<'a>] {
        self.requests.get(&token).map_or(&[], Vec::as_slice)
    }

    /// The requests for a delivery that may have ended it.
    pub(super) fn endings_of(&self, token: u64) -> impl Iterator<Item = &TimedOperation<'a>> {
        let requests = self.requests_for(token).iter();
        let ends = requests.filter(|timed| !matches!(timed.operation.input, QueueInput::Extend(_)));
        ends.filter(|timed| timed.may_have_succeeded())
    }

    /// Deletions that may have succeeded.
    pub(super) fn deletions(&self) -> impl Iterator<Item = &TimedOperation<'a>> {
        let by_name = self.requests_by_name.iter();
        let deletions =
            by_name.filter(|timed| matches!(timed.operation.input, QueueInput::Delete(_)));
        deletions.filter(|timed| timed.may_have_succeeded())
    }

    /// Completions that may have succeeded.
    pub(super) fn completions(&self) -> impl Iterator<Item = &TimedOperation<'a>> {
        let requests = self.requests.values().flatten();
        let completions =
            requests.filter(|timed| matches!(timed.operation.input, QueueInput::Complete(_)));
        completions.filter(|timed| timed.may_have_succeeded())
    }
}
