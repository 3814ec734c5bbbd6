//! The queries of the model.

use alloc::{boxed::Box, vec::Vec};

use bytes::Bytes;
use kernel::ClusterTime;

use super::Model;
use crate::{
    failure::Invalid,
    query::{Query, WaitingState, page_limit},
    response::{HeldTask, QueueStats, Response, TaskDetails},
    task::{State, Task, TaskId},
};

/// How many attempts of a task are returned.
const ATTEMPTS_KEPT: usize = 8;

impl Model {
    /// Runs a query.
    #[must_use]
    pub fn query(&self, query: &Query) -> Response {
        if let Some(invalid) = check_query(query) {
            return Response::Invalid(invalid);
        }
        match query {
            Query::Get { task } => self.task_response(Some(*task)),
            Query::Peek { queue, state } => self.task_response(match state {
                WaitingState::Ready => {
                    let of_queue = |id: &&TaskId| self.tasks[*id].task.queue == *queue;
                    let is_ready = |id: &&TaskId| self.tasks[*id].task.state == State::Ready;
                    let ready = self.tasks.keys().filter(of_queue).filter(is_ready);
                    ready.min_by_key(|id| (self.tasks[*id].task.priority, **id)).copied()
                }
                WaitingState::Delayed => self.delayed(queue).first().copied(),
                WaitingState::Buried => self.buried(queue).first().copied(),
            }),
            Query::DeadLetters { queue, from, limit } => {
                self.dead_letters(queue, *from, page_limit(*limit))
            }
            Query::Queue { queue } => match self.queues.get(queue) {
                None => Response::Missing,
                Some(stored) => Response::Queue(QueueStats {
                    queue: queue.clone(),
                    cluster_time: self.now,
                    counts: self.counts(queue),
                    settings: self.settings(queue),
                    paused_until: stored.paused_until.filter(|until| *until > self.now),
                }),
            },
            Query::Queues { after, limit } => {
                let names = self.queues.keys().filter(|name| Some(*name) > after.as_ref());
                let mut names: Vec<Bytes> = names.cloned().collect();
                let more = names.len() > page_limit(*limit);
                names.truncate(page_limit(*limit));
                Response::Names { names, more }
            }
            Query::Totals => {
                let mut counts = self.deleted_queue_counts;
                self.queues.keys().for_each(|name| counts.add(&self.counts(name)));
                Response::Totals { cluster_time: self.now, counts }
            }
            Query::Held { holder } => {
                let held_tasks = self.tasks.iter().filter_map(|(id, item)| match item.task.state {
                    State::Reserved { holder: Some(other), deadline, .. } if other == *holder => {
                        Some(HeldTask { task: *id, deadline })
                    }
                    _ => None,
                });
                Response::Held {
                    cluster_time: self.now,
                    tasks: held_tasks.take(crate::HELD_MAX).collect(),
                }
            }
            Query::Ready { queues, kinds } => {
                let count =
                    self.ready(queues, kinds).take(crate::TASKS_PER_ENTRY_MAX as usize).count();
                Response::Ready(
                    u32::try_from(count).expect("the number is at most TASKS_PER_ENTRY_MAX"),
                )
            }
        }
    }

    fn task_response(&self, id: Option<TaskId>) -> Response {
        let details = id.and_then(|id| self.details(id));
        details.map_or(Response::Missing, |details| Response::Found(Box::new(details)))
    }

    fn details(&self, id: TaskId) -> Option<TaskDetails> {
        let item = self.tasks.get(&id)?;
        let first_shown = item.attempts.len().saturating_sub(ATTEMPTS_KEPT);
        Some(TaskDetails {
            id,
            cluster_time: self.now,
            task: Task { state: self.state_for_people(id, &item.task), ..item.task.clone() },
            payload: item.payload.clone(),
            result: item.result.clone(),
            attempts: item.attempts[first_shown..].to_vec(),
        })
    }

    /// The state of a task. A delay may end by the wall clock before it ends in cluster time.
    fn state_for_people(&self, id: TaskId, task: &Task) -> State {
        let (State::Delayed { until }, Some(offset_ns)) = (task.state, self.wall_clock_offset_ns)
        else {
            return task.state;
        };
        let ends = task.earlier_ends(until, offset_ns);
        let mut timers = self.wall_clock_delays.iter();
        let timer = timers.find(|(end, other, other_until)| {
            ends.contains(end) && (*other, *other_until) == (id, until)
        });
        let earlier = timer.map(|(end, ..)| ClusterTime(end.0.saturating_sub(offset_ns)));
        State::Delayed { until: earlier.unwrap_or(until) }
    }

    fn dead_letters(&self, queue: &Bytes, from: u64, limit: usize) -> Response {
        let is_on_page = |details: &TaskDetails| match details.task.state {
            State::Buried { position } => position >= from,
            _ => false,
        };
        let details = self.buried(queue).into_iter().filter_map(|id| self.details(id));
        let mut tasks = Vec::new();
        let mut bytes = 0;
        for details in details.filter(is_on_page) {
            bytes += details.payload.len();
            if tasks.len() == limit || (bytes > crate::PAGE_BYTES_MAX && !tasks.is_empty()) {
                return Response::Page { tasks, more: true };
            }
            tasks.push(details);
        }
        Response::Page { tasks, more: false }
    }
}

fn check_query(query: &Query) -> Option<Invalid> {
    let is_name = |name: &Bytes| (1..=crate::NAME_BYTES_MAX).contains(&name.len());
    match query {
        Query::Peek { queue, .. } | Query::DeadLetters { queue, .. } | Query::Queue { queue } => {
            (!is_name(queue)).then_some(Invalid::QueueName)
        }
        Query::Ready { queues, kinds } => {
            if !queues.iter().chain(kinds).all(is_name) {
                Some(Invalid::QueueName)
            } else {
                (queues.len() * kinds.len().max(1) > crate::QUEUES_MAX).then_some(Invalid::TooMany)
            }
        }
        _ => None,
    }
}
