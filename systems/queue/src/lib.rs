//! The work queue as a replicated state machine. No task is lost, and no two workers have the same task while its lease
//! lasts.
//!
//! Named queues hold tasks. A task has a payload, a priority and perhaps a time at which it becomes ready. A worker
//! takes a task with a lease, and ends the lease by completing the task, reporting a failure or releasing it. The jobs
//! of beanstalkd are the same tasks: a tube is a queue, and a reserved job is leased to its connection.
//!
//! ```text
//!   Command    put, take, complete, fail, extend, release, bury, ...   goes through the log   state_machine/
//!   Query      a task, the first of a queue, dead letters, numbers     reads a ReadView       query.rs
//!   Response   the result of a command or a query                                             response.rs
//!
//!               take             complete
//!    Ready ──────────▶ Reserved ──────────▶ Completed ─▶ deleted
//!    ▲  ▲ ▲             │  │  └─ bury ─────▶ Buried     (a dead letter)
//!    │  │ └── release ──┘  │ fail, lease expired, connection lost
//!    │  └── Delayed ◀──────┴──▶ Buried       after the last attempt
//!    └── kick ── Buried, Delayed             Ready, Delayed ─▶ Expired   at the end of the time to live
//! ```
//! What the queue guarantees:
//!
//! 1. A task whose put was acknowledged exists until it is completed and its retention ends, until it is deleted, or
//!    until it expires.
//! 2. While a lease lasts, nobody else gets its task. A lease lasts until its deadline in cluster time. Only the
//!    cluster time of an entry decides, not when a tick is applied. After the deadline, all requests of the former
//!    owner are refused, even if nobody else has taken the task yet.
//! 3. Of the ready tasks, the one with the lowest priority number is delivered first, and of equal ones the oldest. A
//!    task keeps its age when it is delayed, retried or delivered.
//! 4. A failed attempt is followed by another one after a backoff that doubles each time. When all attempts have
//!    failed, the task becomes a dead letter. An expired lease and a lost connection are failed attempts too.
//! 5. A lease keeps its remaining time when the leader changes. If little is left, it gets a
//!    [grace period](kernel::lease), because its owner could not reach a leader before.
//! 6. One entry does a bounded amount of work. Timers that are due beyond that fire with the next tick.
//! 7. The cost of a command does not grow with the number of tasks, except for the logarithm of a lookup.
//! 8. Nothing that a client sends stops a replica, except a command of a kind that this build does not know.
//!
//! Consumers that wait for a task are not part of the state machine. Their node keeps them in memory, in order of
//! arrival. After applying entries, it runs [`Query::Ready`] for the consumers that are affected according to
//! [`ReadyChanges`], and proposes one [`Take`] for all of them when tasks are ready.
//!
//! The alternative is to store waiting consumers in the tables, so that a put can deliver its task at once. This saves
//! one entry when a worker is idle, but it has three disadvantages. Each poll that finds nothing costs an entry and two
//! rows. Tasks are delivered to workers of a node that has just died, and are blocked for a lease, exactly when the
//! cluster is in trouble. And the response belongs to somebody else's entry, so a retry within a session could not find
//! it.
//!
//! With consumers in memory, nothing is lost when the leader fails, and a node failure affects only that node's
//! consumers. The consumers of one node are served in order. Consumers on different nodes compete: a consumer that gets
//! no task keeps its place and continues to wait.
#![no_std]

extern crate alloc;

mod attempt;
mod attributes;
pub mod backup;
pub mod command;
mod failure;
mod growth;
pub mod model;
mod numbers;
pub mod protocol;
pub mod query;
mod ready_changes;
mod response;
mod retry;
mod settings;
pub mod state_machine;
mod store;
mod task;
mod task_list;

use kernel::FormatVersion;

pub use attempt::{Attempt, AttemptEnd};
pub use attributes::TaskAttributes;
pub use command::{Command, KickSource, Put, Schedule, Take};
pub use failure::{Failure, Invalid};
pub use model::Model;
pub use query::{Query, WaitingState, oldest_ready};
pub use ready_changes::{ReadyChange, ReadyChanges};
pub use response::{Delivery, HeldTask, QueueStats, Response, TaskDetails};
pub use retry::Retry;
pub use settings::{Counts, Settings};
pub use state_machine::QueueMachine;
pub use store::has_early_delays;
pub use task::{ConnectionId, LeaseOwner, State, Task, TaskId};
pub use task_list::{ListPosition, ListedState, TaskPage, list_tasks};

/// The maximum length of the name of a queue or a type, and of a deduplication key, in bytes.
pub const NAME_BYTES_MAX: usize = 200;

/// The maximum length of a payload and of a result, in bytes.
pub const PAYLOAD_BYTES_MAX: usize = 1 << 20;

/// The maximum length of an error, in bytes.
pub const ERROR_BYTES_MAX: usize = 16 << 10;

/// The maximum number of queues from which one command takes. With types, each pair of a queue and a type counts.
pub const QUEUES_MAX: usize = 1024;

/// The maximum number of tasks that one entry delivers, kicks or purges.
pub const TASKS_PER_ENTRY_MAX: u32 = 256;

/// The maximum size of all payloads that one entry delivers, in bytes. A single task is delivered however large it is.
pub const TAKE_BYTES_MAX: usize = 1 << 20;

/// The maximum number of tasks or names on a page.
pub const PAGE_TASKS_MAX: u32 = 1000;

/// The maximum size of all payloads on a page, in bytes. A page has at least one task, however large it is.
pub const PAGE_BYTES_MAX: usize = 1 << 20;

/// The maximum number of a connection's tasks that are listed.
pub const HELD_MAX: usize = 1000;

/// The first format in which all members support [`Command::PutIgnoringFailed`] and [`Command::SetClock`].
pub const SET_CLOCK_FORMAT: FormatVersion = FormatVersion(3);

/// The first format in which [`Command::SetClock`] also adds wall-clock timers for delays that began before the clock
/// was first set.
pub const TIMES_EARLY_DELAYS: FormatVersion = FormatVersion(7);

/// The first format in which a long delay that ends early cancels its wall-clock timer.
pub const CANCELS_LONG_DELAYS: FormatVersion = FormatVersion(16);

/// The minimum time that a lease lasts after the start of a new term, in milliseconds, in the formats before
/// [`kernel::lease::CARRIED_OVER_SINCE`].
pub const TERM_GRACE_MS: u64 = 10_000;

/// The priority named `high`.
pub const PRIORITY_HIGH: u32 = 512;

/// The priority named `normal`, which is the default of beanstalkd's clients.
pub const PRIORITY_NORMAL: u32 = 65_536;

/// The priority named `low`.
pub const PRIORITY_LOW: u32 = 1 << 24;

/// Tasks with a lower priority number than this count as urgent, as in beanstalkd.
pub const URGENT_BELOW: u32 = 1024;
