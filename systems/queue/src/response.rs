//! [`Response`]: the result of a command or a query.
//!
//! ```text
//! kind u8 | body
//!   1 Put        task u64 | is duplicate u8
//!   2 Delivered  cluster time u64 | tasks, each: task u64 | token u64 | due u64 | queue | kind | priority u32
//!                failures u32 | payload
//!   3 NewState   state
//!   4 Done
//!   5 Kicked     source u8 | count u32
//!   6 Count      count u32 | more u8
//!   7 Invalid    reason u8      8 Failed  reason u8      (failure.rs)
//!   9 Found      details
//!  10 Missing
//!  11 Page       details | more u8
//!  12 Queue      queue | cluster time u64 | counts | settings | paused until (0, or 1 and u64)
//!  13 Names      queues | more u8
//!  14 Totals     cluster time u64 | counts
//!  15 Held       cluster time u64 | each: task u64 | due u64
//!  17 Ready      count u32
//! details: task u64 | cluster time u64 | task | payload | result | attempts
//! ```

use alloc::{boxed::Box, vec::Vec};

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, Reader, Wire, Writer};

use crate::{
    attempt::Attempt,
    command::KickSource,
    failure::{Failure, Invalid},
    numbers::{put_names, take_names},
    settings::{Counts, Settings},
    task::{State, Task, TaskId, take_flag},
};

/// The result of a command or a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// The task exists now.
    Put {
        /// Its id.
        task: TaskId,
        /// True if it already existed with the same deduplication key. Then nothing was changed.
        is_duplicate: bool,
    },
    /// The delivered tasks; empty if no task was ready.
    Delivered {
        /// The cluster time of the delivery.
        cluster_time: ClusterTime,
        /// The deliveries.
        tasks: Vec<Delivery>,
    },
    /// The command was executed, and this is the new state of the task.
    NewState(State),
    /// The command was executed.
    Done,
    /// Tasks were made ready.
    Kicked {
        /// Whether the kicked tasks were buried or delayed.
        source: KickSource,
        /// The number of tasks.
        count: u32,
    },
    /// The command was executed for several tasks.
    Count {
        /// The number of tasks.
        count: u32,
        /// True if there are more tasks, for which this entry had no room.
        more: bool,
    },
    /// The request exceeds a limit. Nothing has changed.
    Invalid(Invalid),
    /// The command was refused. Nothing has changed.
    Failed(Failure),
    /// A task.
    Found(Box<TaskDetails>),
    /// There is no such task, or no such queue.
    Missing,
    /// A page of tasks.
    Page {
        /// The tasks.
        tasks: Vec<TaskDetails>,
        /// True if more follow.
        more: bool,
    },
    /// The numbers and settings of a queue.
    Queue(QueueStats),
    /// The names of queues, in byte order.
    Names {
        /// The names.
        names: Vec<Bytes>,
        /// True if more follow.
        more: bool,
    },
    /// The combined statistics of all queues, including deleted queues.
    Totals {
        /// The cluster time of the view.
        cluster_time: ClusterTime,
        /// The numbers.
        counts: Counts,
    },
    /// The tasks that are leased to a connection.
    Held {
        /// The cluster time of the view.
        cluster_time: ClusterTime,
        /// The tasks, with the ends of their leases.
        tasks: Vec<HeldTask>,
    },
    /// The number of tasks that a take would find, up to [`TASKS_PER_ENTRY_MAX`](crate::TASKS_PER_ENTRY_MAX).
    Ready(u32),
}

/// A delivered task, with its lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The task's id.
    pub task: TaskId,
    /// The fencing token of the lease, which grows with each delivery of the task.
    pub token: u64,
    /// When the lease ends, unless it is extended.
    pub deadline: ClusterTime,
    /// The queue.
    pub queue: Bytes,
    /// The type; empty if it has none.
    pub kind: Bytes,
    /// The priority; tasks with a lower number are delivered first.
    pub priority: u32,
    /// The number of failed attempts before this one.
    pub failures: u32,
    /// The payload.
    pub payload: Bytes,
}

/// All data of a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskDetails {
    /// Its id.
    pub id: TaskId,
    /// The cluster time of the view.
    pub cluster_time: ClusterTime,
    /// The task itself.
    pub task: Task,
    /// The payload.
    pub payload: Bytes,
    /// The result; empty before the task is completed.
    pub result: Bytes,
    /// The latest deliveries that did not complete the task, oldest first.
    pub attempts: Vec<Attempt>,
}

/// The numbers and settings of a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueStats {
    /// Its name.
    pub queue: Bytes,
    /// The cluster time of the view.
    pub cluster_time: ClusterTime,
    /// The numbers.
    pub counts: Counts,
    /// The settings.
    pub settings: Settings,
    /// When the pause ends; the maximum time if only [`Command::Resume`](crate::Command::Resume) ends it.
    pub paused_until: Option<ClusterTime>,
}

/// A task that is leased to a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldTask {
    /// The task's id.
    pub task: TaskId,
    /// When its lease ends.
    pub deadline: ClusterTime,
}

impl Wire for Response {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Put { task, is_duplicate } => {
                writer.put_u8(1);
                task.encode(writer);
                writer.put_u8(u8::from(*is_duplicate));
            }
            Self::Delivered { cluster_time, tasks } => {
                writer.put_u8(2);
                cluster_time.encode(writer);
                writer.put_list(tasks);
            }
            Self::NewState(state) => {
                writer.put_u8(3);
                state.encode(writer);
            }
            Self::Done => writer.put_u8(4),
            Self::Kicked { source, count } => {
                writer.put_u8(5);
                source.encode(writer);
                writer.put_u32(*count);
            }
            Self::Count { count, more } => {
                writer.put_u8(6);
                writer.put_u32(*count);
                writer.put_u8(u8::from(*more));
            }
            Self::Invalid(invalid) => {
                writer.put_u8(7);
                writer.put_u8(invalid.number());
            }
            Self::Failed(failure) => {
                writer.put_u8(8);
                writer.put_u8(failure.number());
            }
            other => other.encode_read(writer),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Put { task: TaskId::decode(reader)?, is_duplicate: take_flag(reader)? },
            2 => Self::Delivered {
                cluster_time: ClusterTime::decode(reader)?,
                tasks: reader.take_list()?,
            },
            3 => Self::NewState(State::decode(reader)?),
            4 => Self::Done,
            5 => Self::Kicked { source: KickSource::decode(reader)?, count: reader.take_u32()? },
            6 => Self::Count { count: reader.take_u32()?, more: take_flag(reader)? },
            7 => Self::Invalid(Invalid::from_number(reader.take_u8()?)?),
            8 => Self::Failed(Failure::from_number(reader.take_u8()?)?),
            9 => Self::Found(Box::new(TaskDetails::decode(reader)?)),
            10 => Self::Missing,
            11 => Self::Page { tasks: reader.take_list()?, more: take_flag(reader)? },
            12 => Self::Queue(QueueStats::decode(reader)?),
            13 => Self::Names { names: take_names(reader)?, more: take_flag(reader)? },
            14 => Self::Totals {
                cluster_time: ClusterTime::decode(reader)?,
                counts: Counts::decode(reader)?,
            },
            15 => Self::Held {
                cluster_time: ClusterTime::decode(reader)?,
                tasks: reader.take_list()?,
            },
            17 => Self::Ready(reader.take_u32()?),
            _ => return Err(DecodeError("a response of kind 1 to 15, or 17")),
        })
    }
}

impl Response {
    /// Encodes the responses that only queries return.
    fn encode_read(&self, writer: &mut Writer) {
        match self {
            Self::Found(details) => {
                writer.put_u8(9);
                details.encode(writer);
            }
            Self::Missing => writer.put_u8(10),
            Self::Page { tasks, more } => {
                writer.put_u8(11);
                writer.put_list(tasks);
                writer.put_u8(u8::from(*more));
            }
            Self::Queue(stats) => {
                writer.put_u8(12);
                stats.encode(writer);
            }
            Self::Names { names, more } => {
                writer.put_u8(13);
                put_names(names, writer);
                writer.put_u8(u8::from(*more));
            }
            Self::Totals { cluster_time, counts } => {
                writer.put_u8(14);
                cluster_time.encode(writer);
                counts.encode(writer);
            }
            Self::Held { cluster_time, tasks } => {
                writer.put_u8(15);
                cluster_time.encode(writer);
                writer.put_list(tasks);
            }
            Self::Ready(count) => {
                writer.put_u8(17);
                writer.put_u32(*count);
            }
            other => panic!("a response to a query: {other:?}"),
        }
    }
}

impl Wire for Delivery {
    fn encode(&self, writer: &mut Writer) {
        self.task.encode(writer);
        writer.put_u64(self.token);
        self.deadline.encode(writer);
        writer.put_bytes(&self.queue);
        writer.put_bytes(&self.kind);
        writer.put_u32(self.priority);
        writer.put_u32(self.failures);
        writer.put_bytes(&self.payload);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            task: TaskId::decode(reader)?,
            token: reader.take_u64()?,
            deadline: ClusterTime::decode(reader)?,
            queue: reader.take_bytes()?,
            kind: reader.take_bytes()?,
            priority: reader.take_u32()?,
            failures: reader.take_u32()?,
            payload: reader.take_bytes()?,
        })
    }
}

impl Wire for TaskDetails {
    fn encode(&self, writer: &mut Writer) {
        self.id.encode(writer);
        self.cluster_time.encode(writer);
        self.task.encode(writer);
        writer.put_bytes(&self.payload);
        writer.put_bytes(&self.result);
        writer.put_list(&self.attempts);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            id: TaskId::decode(reader)?,
            cluster_time: ClusterTime::decode(reader)?,
            task: Task::decode(reader)?,
            payload: reader.take_bytes()?,
            result: reader.take_bytes()?,
            attempts: reader.take_list()?,
        })
    }
}

impl Wire for QueueStats {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.queue);
        self.cluster_time.encode(writer);
        self.counts.encode(writer);
        self.settings.encode(writer);
        writer.put_option(self.paused_until.as_ref());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            queue: reader.take_bytes()?,
            cluster_time: ClusterTime::decode(reader)?,
            counts: Counts::decode(reader)?,
            settings: Settings::decode(reader)?,
            paused_until: reader.take_option()?,
        })
    }
}

impl Wire for HeldTask {
    fn encode(&self, writer: &mut Writer) {
        self.task.encode(writer);
        self.deadline.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { task: TaskId::decode(reader)?, deadline: ClusterTime::decode(reader)? })
    }
}
