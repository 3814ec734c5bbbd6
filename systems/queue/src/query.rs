//! [`Query`]: a read that does not go through the log. It sees the tables at one moment and can run on any thread.
//!
//! ```text
//! kind u8 | body
//!   1 Get     task u64
//!   2 Peek    queue | state u8 (1 ready, 2 delayed, 3 buried)
//!   3 DeadLetters  queue | from position u64 | limit u32
//!   4 Queue   queue
//!   5 Queues  after (0, or 1 and the name) | limit u32
//!   6 Totals
//!   7 Held    holder
//!   8 Ready   queues | kinds
//! ```
//! A query sees the state after the last applied entry. A lease that has expired since then is shown as reserved until
//! the next tick, which follows at once. A delay ends by the wall clock or in cluster time, and a query returns the
//! earlier of the two.

use alloc::{boxed::Box, vec::Vec};

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, FatalError, ReadView, Reader, Wire, Writer};

use crate::{
    HELD_MAX, PAGE_BYTES_MAX, PAGE_TASKS_MAX, QUEUES_MAX, TASKS_PER_ENTRY_MAX,
    command::check_queue,
    failure::Invalid,
    numbers::{put_names, take_names},
    response::{HeldTask, QueueStats, Response, TaskDetails},
    settings::Counts,
    state_machine::ready_queues,
    store::{
        attempts, each_row, held_tasks,
        queues::{self, DELETED_QUEUES, QUEUES},
        ready::ReadyQueue,
        tasks, timers, waiting,
    },
    task::{ConnectionId, State, TaskId, add_ms, put_optional_bytes, take_optional_bytes},
};

/// How many priorities are searched for the oldest ready task.
const PRIORITIES_MAX: usize = 64;

/// How many timers are searched to tell when a delay ends.
const TIMERS_SEARCHED_MAX: usize = 1000;

/// A read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Query {
    /// Reads a task: [`Response::Found`] or [`Response::Missing`].
    Get {
        /// The task.
        task: TaskId,
    },
    /// Reads the first task in this state, which is the next to leave it: `Found` or `Missing`.
    Peek {
        /// The queue.
        queue: Bytes,
        /// The state.
        state: WaitingState,
    },
    /// Lists the dead letters of a queue, in the order in which they were buried: [`Response::Page`].
    DeadLetters {
        /// The queue.
        queue: Bytes,
        /// The first position; 0 for the first page, otherwise the last position of the previous page plus 1.
        from: u64,
        /// The maximum number of tasks; [`PAGE_TASKS_MAX`] if it is 0 or larger than that.
        limit: u32,
    },
    /// Reads the statistics and settings of a queue: [`Response::Queue`], or `Missing` if it is empty and has no
    /// settings of its own.
    Queue {
        /// The queue.
        queue: Bytes,
    },
    /// Lists the names of all queues: [`Response::Names`].
    Queues {
        /// Only names above this one are returned: the last name of the previous page.
        after: Option<Bytes>,
        /// The maximum number of names; [`PAGE_TASKS_MAX`] if it is 0 or larger than that.
        limit: u32,
    },
    /// Sums the statistics of all queues: [`Response::Totals`]. The cost grows with the number of queues.
    Totals,
    /// Lists the tasks that are leased to a connection, up to [`HELD_MAX`]: [`Response::Held`].
    Held {
        /// The connection.
        holder: ConnectionId,
    },
    /// Counts the tasks that a take from these queues would find: [`Response::Ready`].
    Ready {
        /// The queues.
        queues: Vec<Bytes>,
        /// Only tasks of these types; if the list is empty, all tasks.
        kinds: Vec<Bytes>,
    },
}

/// A state in which a task waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitingState {
    /// Ready.
    Ready,
    /// Delayed.
    Delayed,
    /// Buried, as a dead letter.
    Buried,
}

impl Query {
    /// Runs the query on a read view.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn respond(&self, view: &ReadView) -> Result<Response, FatalError> {
        if let Err(invalid) = self.check() {
            return Ok(Response::Invalid(invalid));
        }
        match self {
            Self::Get { task } => task_response(view, Some(*task)),
            Self::Peek { queue, state } => task_response(view, peek(view, queue, *state)?),
            Self::DeadLetters { queue, from, limit } => {
                dead_letters(view, queue, *from, page_limit(*limit))
            }
            Self::Queue { queue } => queue_stats(view, queue),
            Self::Queues { after, limit } => queue_names(view, after.as_ref(), page_limit(*limit)),
            Self::Totals => totals(view),
            Self::Held { holder } => tasks_of_connection(view, *holder),
            Self::Ready { queues, kinds } => {
                let mut count = 0;
                for ready_queue in ready_queues(view, view.meta().cluster_time, queues, kinds)? {
                    count += ready_queue.count(view, TASKS_PER_ENTRY_MAX - count)?;
                }
                Ok(Response::Ready(count))
            }
        }
    }

    fn check(&self) -> Result<(), Invalid> {
        match self {
            Self::Peek { queue, .. } | Self::DeadLetters { queue, .. } | Self::Queue { queue } => {
                check_queue(queue)
            }
            Self::Ready { queues, kinds } => {
                let count = queues.len().saturating_mul(kinds.len().max(1));
                queues.iter().chain(kinds).try_for_each(check_queue)?;
                if count > QUEUES_MAX { Err(Invalid::TooMany) } else { Ok(()) }
            }
            _ => Ok(()),
        }
    }
}

/// The effective page size, in tasks or names, when the client asks for `limit`.
pub(crate) fn page_limit(limit: u32) -> usize {
    let limit = if limit == 0 { PAGE_TASKS_MAX } else { limit.min(PAGE_TASKS_MAX) };
    usize::try_from(limit).expect("the limit of a page is small")
}

fn peek(
    view: &ReadView,
    queue: &Bytes,
    standing: WaitingState,
) -> Result<Option<TaskId>, FatalError> {
    match standing {
        WaitingState::Ready => Ok(ReadyQueue::of_queue(queue).first(view)?.map(|(_, task)| task)),
        WaitingState::Delayed => Ok(waiting::first_delayed(view, queue, 1)?.pop()),
        WaitingState::Buried => {
            Ok(waiting::buried_from(view, queue, 0, 1)?.pop().map(|(_, task)| task))
        }
    }
}

fn task_response(view: &ReadView, id: Option<TaskId>) -> Result<Response, FatalError> {
    let details = id.map(|id| details(view, id)).transpose()?.flatten();
    Ok(details.map_or(Response::Missing, |details| Response::Found(Box::new(details))))
}

/// A task with its payload, its result and its attempts.
pub(crate) fn details(view: &ReadView, id: TaskId) -> Result<Option<TaskDetails>, FatalError> {
    let Some(mut task) = tasks::find(view, id)? else {
        return Ok(None);
    };
    if let State::Delayed { until } = task.state
        && let Some(earlier) = timers::earlier_end(view, id, &task, until, TIMERS_SEARCHED_MAX)?
    {
        task.state = State::Delayed { until: earlier };
    }
    Ok(Some(TaskDetails {
        id,
        cluster_time: view.meta().cluster_time,
        task,
        payload: tasks::payload(view, id)?,
        result: tasks::result(view, id)?,
        attempts: attempts::of_task(view, id)?,
    }))
}

fn dead_letters(
    view: &ReadView,
    queue: &Bytes,
    from: u64,
    limit: usize,
) -> Result<Response, FatalError> {
    let mut tasks = Vec::new();
    let mut bytes = 0;
    // One more row than requested shows whether more tasks follow.
    for (_, id) in waiting::buried_from(view, queue, from, limit + 1)? {
        let details = details(view, id)?.expect("the task of a dead letter must exist");
        bytes += details.payload.len();
        if tasks.len() == limit || (bytes > PAGE_BYTES_MAX && !tasks.is_empty()) {
            return Ok(Response::Page { tasks, more: true });
        }
        tasks.push(details);
    }
    Ok(Response::Page { tasks, more: false })
}

fn queue_stats(view: &ReadView, name: &Bytes) -> Result<Response, FatalError> {
    let Some(queue) = queues::find(view, name)? else {
        return Ok(Response::Missing);
    };
    let cluster_time = view.meta().cluster_time;
    Ok(Response::Queue(QueueStats {
        queue: name.clone(),
        cluster_time,
        counts: queue.counts,
        settings: queues::settings(view, name)?,
        paused_until: if queue.is_paused(cluster_time) { queue.paused_until } else { None },
    }))
}

/// The time since which the oldest ready task has been ready, considering the next task of each priority. Low-priority
/// tasks may wait for a long time while others overtake them. `None` if no task is ready.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn oldest_ready(view: &ReadView, queue: &[u8]) -> Result<Option<ClusterTime>, FatalError> {
    let mut oldest = None;
    for id in ReadyQueue::of_queue(queue).first_of_priorities(view, PRIORITIES_MAX)? {
        let task = tasks::find(view, id)?.expect("a ready task must exist");
        let last_attempt = attempts::of_task(view, id)?.pop().map(|attempt| attempt.ended);
        let since = add_ms(last_attempt.unwrap_or(task.created), task.delay_ms);
        // The delay may have ended earlier by the wall clock.
        let since = since.min(view.meta().cluster_time);
        oldest = Some(oldest.map_or(since, |oldest: ClusterTime| oldest.min(since)));
    }
    Ok(oldest)
}

fn queue_names(
    view: &ReadView,
    after: Option<&Bytes>,
    limit: usize,
) -> Result<Response, FatalError> {
    // The row with the empty name is not a queue, so it is skipped.
    let from = [after.map_or(DELETED_QUEUES, |after| after), &[0]].concat();
    let rows = view.scan(QUEUES, &from, None, limit + 1)?;
    let more = rows.len() > limit;
    let names = rows.into_iter().take(limit).map(|(name, _)| name).collect();
    Ok(Response::Names { names, more })
}

fn totals(view: &ReadView) -> Result<Response, FatalError> {
    let mut counts = Counts::default();
    each_row(view, QUEUES, &[], None, |_, row| {
        counts.add(&queues::decode(row)?.counts);
        Ok(())
    })?;
    Ok(Response::Totals { cluster_time: view.meta().cluster_time, counts })
}

fn tasks_of_connection(view: &ReadView, holder: ConnectionId) -> Result<Response, FatalError> {
    let mut tasks = Vec::new();
    for id in held_tasks::find(view, &held_tasks::single_connection(holder), HELD_MAX)? {
        let task = tasks::find(view, id)?.expect("a leased task must exist");
        let State::Reserved { deadline, .. } = task.state else {
            panic!("a leased task must be reserved");
        };
        tasks.push(HeldTask { task: id, deadline });
    }
    Ok(Response::Held { cluster_time: view.meta().cluster_time, tasks })
}

impl Wire for Query {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Get { task } => {
                writer.put_u8(1);
                task.encode(writer);
            }
            Self::Peek { queue, state } => {
                writer.put_u8(2);
                writer.put_bytes(queue);
                state.encode(writer);
            }
            Self::DeadLetters { queue, from, limit } => {
                writer.put_u8(3);
                writer.put_bytes(queue);
                writer.put_u64(*from);
                writer.put_u32(*limit);
            }
            Self::Queue { queue } => {
                writer.put_u8(4);
                writer.put_bytes(queue);
            }
            Self::Queues { after, limit } => {
                writer.put_u8(5);
                put_optional_bytes(after.as_ref(), writer);
                writer.put_u32(*limit);
            }
            Self::Totals => writer.put_u8(6),
            Self::Held { holder } => {
                writer.put_u8(7);
                holder.encode(writer);
            }
            Self::Ready { queues, kinds } => {
                writer.put_u8(8);
                put_names(queues, writer);
                put_names(kinds, writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Get { task: TaskId::decode(reader)? },
            2 => Self::Peek { queue: reader.take_bytes()?, state: WaitingState::decode(reader)? },
            3 => Self::DeadLetters {
                queue: reader.take_bytes()?,
                from: reader.take_u64()?,
                limit: reader.take_u32()?,
            },
            4 => Self::Queue { queue: reader.take_bytes()? },
            5 => Self::Queues { after: take_optional_bytes(reader)?, limit: reader.take_u32()? },
            6 => Self::Totals,
            7 => Self::Held { holder: ConnectionId::decode(reader)? },
            8 => Self::Ready { queues: take_names(reader)?, kinds: take_names(reader)? },
            _ => return Err(DecodeError("a query of kind 1 to 8")),
        })
    }
}

impl Wire for WaitingState {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(match self {
            Self::Ready => 1,
            Self::Delayed => 2,
            Self::Buried => 3,
        });
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            1 => Ok(Self::Ready),
            2 => Ok(Self::Delayed),
            3 => Ok(Self::Buried),
            _ => Err(DecodeError("a state of kind 1 to 3")),
        }
    }
}
