//! [`Command`]: a change of the queues, as it stands in the log.
//!
//! ```text
//! kind u8 | body
//!   1 Put        queue | attributes (attributes.rs) | payload | priority u32 | schedule
//!                lease ms (0, or 1 and u64) | retry (0, or 1 and it) | time to live ms (0, or 1 and u64)
//!   2 Take       queues | kinds | count u32 | lease ms (0, or 1 and u64) | connection (0, or 1 and it)
//!   3 TakeTask   task | lease ms (0, or 1 and u64) | connection (0, or 1 and it)
//!   4 Complete   task | claim | result
//!   5 Fail       task | claim | error
//!   6 Extend     task | claim | lease ms (0, or 1 and u64)
//!   7 Release    task | claim | priority (0, or 1 and u32) | delay ms u64
//!   8 Bury       task | claim | priority (0, or 1 and u32) | error
//!   9 Kick       queue | source u8 (1 any, 2 buried, 3 delayed) | count u32
//!  10 KickTask   task
//!  11 Delete     task | claim (0, or 1 and it)
//!  12 ReleaseConnection  connection
//!  13 ReleaseEarlierIncarnations  node u64 | incarnation u64
//!  14 Configure  queue | settings (0, or 1 and them)
//!  15 Pause      queue | for ms (0, or 1 and u64)
//!  16 Resume     queue
//!  17 Purge      queue | count u32
//!  18 PutIgnoringFailed  as 1 Put         from format 3 on, like all that follow
//!  19 SetClock   wall ms u64
//! schedule: 1 at once · 2 after ms u64 · 3 at u64, in cluster time
//! ```
//! Byte strings are prefixed with their length as a u32, and lists with their element count. The number of a kind is
//! never reused and a layout never changes: each addition gets a new number.

mod codec;

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{ClusterTime, Incarnation, NodeId};

use crate::{
    ERROR_BYTES_MAX, NAME_BYTES_MAX, PAYLOAD_BYTES_MAX, QUEUES_MAX,
    attributes::TaskAttributes,
    failure::Invalid,
    retry::Retry,
    settings::Settings,
    task::{ConnectionId, LeaseOwner, TaskId},
};

pub(crate) use codec::unknown_kind;

/// A change of the queues. The documentation of each command names its [`Response`](crate::Response) after the colon. A
/// command about a task that does not exist returns [`NotFound`](crate::Failure::NotFound).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Puts a task: [`Response::Put`](crate::Response::Put), or [`QueueFull`](crate::Failure::QueueFull).
    Put(Put),
    /// Like `Put`, but a dead or expired task with the same deduplication key does not block the new one.
    PutIgnoringFailed(Put),
    /// Tells the queues the wall-clock time: `Done`. From now on, delays also end by this clock, because cluster time
    /// stands still while there is no leader.
    SetClock {
        /// The time in milliseconds since 1970.
        wall_ms: u64,
    },
    /// Delivers ready tasks, those with the lowest priority number first, then the oldest:
    /// [`Response::Delivered`](crate::Response::Delivered).
    Take(Take),
    /// Delivers one task that is ready, delayed or buried, even if its queue is paused: `Delivered`, or
    /// [`WrongState`](crate::Failure::WrongState).
    TakeTask {
        /// The task.
        task: TaskId,
        /// The length of the lease, in milliseconds; `None` to use the task's lease length.
        lease_ms: Option<u64>,
        /// The connection that will own the lease; `None` if the token proves ownership.
        holder: Option<ConnectionId>,
    },
    /// Completes a task: [`Response::NewState`](crate::Response::NewState), or
    /// [`NotLeaseOwner`](crate::Failure::NotLeaseOwner).
    Complete {
        /// The task.
        task: TaskId,
        /// The proof that the caller owns the lease.
        claim: LeaseOwner,
        /// The result of the task.
        result: Bytes,
    },
    /// Reports a failed attempt: `NewState`, or `NotLeaseOwner`. The task is retried later, or becomes a dead letter.
    Fail {
        /// The task.
        task: TaskId,
        /// The proof that the caller owns the lease.
        claim: LeaseOwner,
        /// The error message.
        error: Bytes,
    },
    /// Extends the lease: `NewState`, or `NotLeaseOwner`.
    Extend {
        /// The task.
        task: TaskId,
        /// The proof that the caller owns the lease.
        claim: LeaseOwner,
        /// The new length of the lease from now on, in milliseconds; `None` for the same as before.
        lease_ms: Option<u64>,
    },
    /// Returns the task to the queue without a failed attempt: `NewState`, or `NotLeaseOwner`.
    Release {
        /// The task.
        task: TaskId,
        /// The proof that the caller owns the lease.
        claim: LeaseOwner,
        /// The new priority; `None` to keep it.
        priority: Option<u32>,
        /// The delay before the task is ready, in milliseconds.
        delay_ms: u64,
    },
    /// Turns the task into a dead letter: `NewState`, or `NotLeaseOwner`.
    Bury {
        /// The task.
        task: TaskId,
        /// The proof that the caller owns the lease.
        claim: LeaseOwner,
        /// The new priority; `None` to keep it.
        priority: Option<u32>,
        /// The reason.
        error: Bytes,
    },
    /// Makes dead letters or delayed tasks of a queue ready: [`Response::Kicked`](crate::Response::Kicked). To kick
    /// more tasks than one entry allows, repeat the command with the source given in the response.
    Kick {
        /// The queue.
        queue: Bytes,
        /// Which tasks to kick.
        source: KickSource,
        /// The maximum number of tasks, up to [`TASKS_PER_ENTRY_MAX`](crate::TASKS_PER_ENTRY_MAX).
        count: u32,
    },
    /// Makes a dead letter or a delayed task ready: `NewState`, or `WrongState`.
    KickTask {
        /// The task.
        task: TaskId,
    },
    /// Deletes a task: [`Response::Done`](crate::Response::Done), or [`Reserved`](crate::Failure::Reserved) if it is
    /// reserved and there is no proof of ownership, or `NotLeaseOwner` if the proof is wrong.
    Delete {
        /// The task.
        task: TaskId,
        /// The proof that the caller owns the lease, if the task is reserved. If the caller is a connection, completed
        /// and expired tasks are treated as missing.
        claim: Option<LeaseOwner>,
    },
    /// Releases all tasks that are leased to a closed connection: [`Response::Count`](crate::Response::Count). Tasks
    /// beyond the limit of one entry are released by the next ticks. All of the connection's takes must have finished
    /// first: a task that is delivered to it later is blocked until its lease expires.
    ReleaseConnection {
        /// The connection.
        holder: ConnectionId,
    },
    /// Releases the tasks of all connections of a node's earlier incarnations: `Count`.
    ReleaseEarlierIncarnations {
        /// The node.
        node: NodeId,
        /// The current incarnation.
        incarnation: Incarnation,
    },
    /// Sets the settings of a queue: `Done`. They apply to tasks that are put and taken from now on.
    Configure {
        /// The queue.
        queue: Bytes,
        /// The settings; `None` for the defaults.
        settings: Option<Settings>,
    },
    /// Pauses a queue, so that nothing can be taken from it: `Done`.
    Pause {
        /// The queue.
        queue: Bytes,
        /// The length of the pause, in milliseconds; `None` to pause until the queue is resumed.
        for_ms: Option<u64>,
    },
    /// Ends the pause of a queue: `Done`.
    Resume {
        /// The queue.
        queue: Bytes,
    },
    /// Deletes the oldest dead letters of a queue: `Count`.
    Purge {
        /// The queue.
        queue: Bytes,
        /// The maximum number of tasks, up to [`TASKS_PER_ENTRY_MAX`](crate::TASKS_PER_ENTRY_MAX).
        count: u32,
    },
}

/// A task to put.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Put {
    /// The queue, which is created if it does not exist.
    pub queue: Bytes,
    /// The task's immutable attributes, such as its type. If the queue already contains a task with the same
    /// deduplication key, the new task is not added.
    pub attributes: TaskAttributes,
    /// The payload.
    pub payload: Bytes,
    /// The priority; tasks with a lower number are delivered first.
    pub priority: u32,
    /// When it becomes ready.
    pub schedule: Schedule,
    /// The length of a lease, in milliseconds; `None` to use the queue's setting.
    pub lease_ms: Option<u64>,
    /// How failed attempts are retried; `None` for the settings of the queue.
    pub retry: Option<Retry>,
    /// The time to live, in milliseconds; `None` for no limit. After that, the task expires.
    pub ttl_ms: Option<u64>,
}

/// When a task becomes ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Schedule {
    /// Immediately.
    AtOnce,
    /// After this many milliseconds.
    AfterMs(u64),
    /// At this cluster time, or immediately if it has passed.
    At(ClusterTime),
}

/// What to take.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Take {
    /// The queues. The order does not matter.
    pub queues: Vec<Bytes>,
    /// Only tasks of these types; if the list is empty, all tasks.
    pub kinds: Vec<Bytes>,
    /// The maximum number of tasks. One entry delivers up to [`TASKS_PER_ENTRY_MAX`](crate::TASKS_PER_ENTRY_MAX) tasks
    /// and [`TAKE_BYTES_MAX`](crate::TAKE_BYTES_MAX) bytes.
    pub count: u32,
    /// The length of each lease, in milliseconds; `None` to use each task's lease length.
    pub lease_ms: Option<u64>,
    /// The connection that will own the leases; `None` if the tokens prove ownership.
    pub holder: Option<ConnectionId>,
}

/// Which tasks a kick makes ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KickSource {
    /// Dead letters, or delayed tasks if there are no dead letters, as in beanstalkd.
    Any,
    /// Dead letters, in the order in which they were buried.
    Buried,
    /// Delayed tasks, ordered by the time at which they become ready.
    Delayed,
}

impl Command {
    /// Checks the command against the limits. A server does this before it proposes the command, and the state machine
    /// does it again.
    ///
    /// # Errors
    /// The limit that is exceeded.
    pub fn check(&self) -> Result<(), Invalid> {
        match self {
            Self::Put(put) | Self::PutIgnoringFailed(put) => put.check(),
            Self::Take(take) => take.check(),
            Self::Complete { result, .. } => {
                at_most(result, PAYLOAD_BYTES_MAX).ok_or(Invalid::Result)
            }
            Self::Fail { error, .. } | Self::Bury { error, .. } => {
                at_most(error, ERROR_BYTES_MAX).ok_or(Invalid::Error)
            }
            Self::Kick { queue, .. }
            | Self::Configure { queue, .. }
            | Self::Pause { queue, .. }
            | Self::Resume { queue }
            | Self::Purge { queue, .. } => check_queue(queue),
            Self::TakeTask { .. }
            | Self::Extend { .. }
            | Self::Release { .. }
            | Self::KickTask { .. }
            | Self::Delete { .. }
            | Self::ReleaseConnection { .. }
            | Self::ReleaseEarlierIncarnations { .. }
            | Self::SetClock { .. } => Ok(()),
        }
    }
}

impl Put {
    fn check(&self) -> Result<(), Invalid> {
        check_queue(&self.queue)?;
        self.attributes.check()?;
        at_most(&self.payload, PAYLOAD_BYTES_MAX).ok_or(Invalid::Payload)
    }
}

impl Take {
    fn check(&self) -> Result<(), Invalid> {
        let sources = self.queues.len().saturating_mul(self.kinds.len().max(1));
        if sources == 0 || sources > QUEUES_MAX {
            return Err(Invalid::TooMany);
        }
        self.queues.iter().try_for_each(check_queue)?;
        let is_kind = |kind: &Bytes| !kind.is_empty() && kind.len() <= NAME_BYTES_MAX;
        if self.kinds.iter().all(is_kind) { Ok(()) } else { Err(Invalid::Kind) }
    }
}

/// Checks the length of a queue's name.
///
/// # Errors
/// If it is empty or too long.
pub fn check_queue(queue: &Bytes) -> Result<(), Invalid> {
    if queue.is_empty() { None } else { at_most(queue, NAME_BYTES_MAX) }.ok_or(Invalid::QueueName)
}

/// Returns `Some` if `bytes` is at most `bytes_max` long.
pub(crate) fn at_most(bytes: &Bytes, bytes_max: usize) -> Option<()> {
    if bytes.len() > bytes_max {
        return None;
    }
    Some(())
}
