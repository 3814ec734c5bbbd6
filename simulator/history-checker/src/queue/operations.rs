//! The operations of a work queue, and their responses. Times are in nanoseconds of cluster time.

use alloc::{format, string::String, vec::Vec};
use core::fmt;

use crate::operation::OperationInput;

/// A task that a producer puts into a queue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Task {
    /// Its name. No name is used twice.
    pub name: Vec<u8>,
    /// The queue.
    pub queue: Vec<u8>,
    /// Its priority. Smaller numbers are delivered earlier.
    pub priority: u32,
    /// The task's deduplication key. While the queue remembers a task with this key, it accepts no other task with the
    /// same key.
    pub key: Option<Vec<u8>>,
    /// How long it waits before it can be taken.
    pub delay_ns: u64,
    /// Its time to live, if it has one.
    pub time_to_live_ns: Option<u64>,
    /// What happens after a failed attempt.
    pub retry: Retry,
    /// The minimum time for which the deduplication key is remembered after the task is completed.
    pub retention_ns: u64,
}

/// What happens after a failed attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retry {
    /// The number of attempts before the task becomes a dead letter. 0 for no limit.
    pub attempts_max: u64,
    /// How long the task waits after its first failure. Each wait is twice as long as the one before.
    pub backoff_ns: u64,
    /// The longest wait.
    pub backoff_limit_ns: u64,
    /// The maximum random jitter that is added to a wait, in percent.
    pub jitter_percent: u64,
}

impl Retry {
    /// The shortest and the longest wait after `failures` failed attempts, where `failures` is at least 1.
    #[must_use]
    pub fn wait_ns(&self, failures: u64) -> (u64, u64) {
        let doublings = failures.saturating_sub(1).min(63);
        let wait_ns = self.backoff_ns.saturating_mul(1 << doublings).min(self.backoff_limit_ns);
        (wait_ns, wait_ns.saturating_add(wait_ns.saturating_mul(self.jitter_percent) / 100))
    }

    /// True if a task becomes a dead letter after `failures` failed attempts.
    #[must_use]
    pub const fn is_over(&self, failures: u64) -> bool {
        self.attempts_max > 0 && failures >= self.attempts_max
    }
}

/// One delivery of a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The task's name.
    pub task: Vec<u8>,
    /// The number of the delivery, counted from 1 for each task.
    pub token: u64,
}

/// A connection that holds the tasks that it takes, as a client of beanstalkd does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConnectionId {
    /// The node.
    pub node: u64,
    /// The incarnation of the node: the number of the process.
    pub incarnation: u64,
    /// The connection number. Each take uses a new connection.
    pub connection: u64,
}

/// An operation on a work queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QueueInput {
    /// Puts a task into a queue.
    Put(Task),
    /// Takes tasks that are ready.
    Take {
        /// The queues.
        queues: Vec<Vec<u8>>,
        /// The most tasks to take.
        count: u64,
        /// The connection that holds the taken tasks, if any.
        holder: Option<ConnectionId>,
    },
    /// Completes the task of a delivery.
    Complete(Delivery),
    /// Reports a failed attempt.
    Fail(Delivery),
    /// Starts the lease of a delivery anew.
    Extend(Delivery),
    /// Returns a task to the queue. This does not count as a failed attempt.
    Release {
        /// The delivery.
        delivery: Delivery,
        /// How long the task then waits.
        delay_ns: u64,
    },
    /// Makes the task of a delivery a dead letter.
    Bury(Delivery),
    /// Deletes a task that nobody holds.
    Delete(Vec<u8>),
    /// Makes a dead letter or a delayed task ready.
    KickOne(Vec<u8>),
    /// Makes the dead letters of a queue ready, or its delayed tasks if it has no dead letters.
    Kick(Vec<u8>),
    /// Releases the tasks of a connection that has ended.
    ReleaseConnection(ConnectionId),
    /// Releases the tasks of all connections to earlier incarnations of a node.
    ReleaseConnectionsBefore {
        /// The node.
        node: u64,
        /// The incarnation that still runs.
        incarnation: u64,
    },
    /// Pauses a queue: nothing can be taken from it.
    Pause {
        /// The queue.
        queue: Vec<u8>,
        /// For how long. `None` until the queue is resumed.
        for_ns: Option<u64>,
    },
    /// Ends the pause of a queue.
    Resume(Vec<u8>),
    /// Changes the settings of a queue.
    Configure(Vec<u8>),
    /// Reads the dead letters of a queue.
    ListDeadLetters(Vec<u8>),
    /// Reads how many tasks are open.
    ReadStats,
}

/// A task that was delivered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TakenTask {
    /// The delivery.
    pub delivery: Delivery,
    /// The task's number. Tasks that were put later have larger numbers.
    pub number: u64,
    /// Its priority.
    pub priority: u32,
    /// The number of failed attempts before.
    pub failures: u64,
    /// When the lease ends, unless it is extended.
    pub lease_end_ns: u64,
}

/// The response to an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QueueOutput {
    /// The task is in the queue.
    Accepted {
        /// The task's number.
        number: u64,
        /// True if a task with the same deduplication key already existed, so nothing was put.
        is_duplicate: bool,
    },
    /// These tasks were delivered.
    Taken {
        /// The cluster time of the operation.
        cluster_time_ns: u64,
        /// The tasks.
        tasks: Vec<TakenTask>,
    },
    /// The task is completed.
    Completed {
        /// The cluster time of the operation.
        cluster_time_ns: u64,
    },
    /// The task waits for another attempt.
    WaitsForRetry {
        /// When the task is ready again. `None` if it is ready now.
        until_ns: Option<u64>,
    },
    /// No further attempt follows: the task is a dead letter.
    Buried,
    /// No further attempt follows: the task has expired.
    Expired,
    /// The lease starts anew.
    Extended {
        /// When the renewed lease ends.
        lease_end_ns: u64,
    },
    /// Nothing was done: the delivery is no longer held, the task's state does not allow the operation, or the queue is
    /// full.
    Refused,
    /// The operation succeeded.
    Done,
    /// The operation succeeded, and affected this many tasks.
    Count(u64),
    /// The dead letters, in the order in which they were buried.
    DeadLetters(Vec<Vec<u8>>),
    /// The numbers of tasks.
    Stats {
        /// The cluster time of the operation.
        cluster_time_ns: u64,
        /// Tasks that are ready.
        ready: u64,
        /// Tasks that are ready, delayed or held.
        open: u64,
        /// Leases that have ever run out.
        timeouts: u64,
        /// Tasks that have ever expired.
        expired: u64,
    },
}

impl OperationInput for QueueInput {
    type Output = QueueOutput;

    fn fits(&self, response: &QueueOutput) -> bool {
        match self {
            Self::Put(_) => matches!(response, QueueOutput::Accepted { .. } | QueueOutput::Refused),
            Self::Take { .. } => matches!(response, QueueOutput::Taken { .. }),
            Self::Complete(_) => {
                matches!(response, QueueOutput::Completed { .. } | QueueOutput::Refused)
            }
            Self::Fail(_) | Self::Release { .. } => matches!(
                response,
                QueueOutput::WaitsForRetry { .. }
                    | QueueOutput::Buried
                    | QueueOutput::Expired
                    | QueueOutput::Refused
            ),
            Self::Extend(_) => {
                matches!(response, QueueOutput::Extended { .. } | QueueOutput::Refused)
            }
            Self::Bury(_) => matches!(response, QueueOutput::Buried | QueueOutput::Refused),
            Self::Delete(_) | Self::KickOne(_) => {
                matches!(response, QueueOutput::Done | QueueOutput::Refused)
            }
            Self::Kick(_) | Self::ReleaseConnection(_) | Self::ReleaseConnectionsBefore { .. } => {
                matches!(response, QueueOutput::Count(_))
            }
            Self::Pause { .. } | Self::Resume(_) | Self::Configure(_) => {
                matches!(response, QueueOutput::Done)
            }
            Self::ListDeadLetters(_) => matches!(response, QueueOutput::DeadLetters(_)),
            Self::ReadStats => matches!(response, QueueOutput::Stats { .. }),
        }
    }
}

impl QueueInput {
    /// True if the call changes nothing.
    #[must_use]
    pub const fn is_read(&self) -> bool {
        matches!(self, Self::ListDeadLetters(_) | Self::ReadStats)
    }

    /// The delivery that the operation refers to, for operations that only the holder of a delivery may request.
    #[must_use]
    pub const fn delivery(&self) -> Option<&Delivery> {
        match self {
            Self::Complete(delivery)
            | Self::Fail(delivery)
            | Self::Extend(delivery)
            | Self::Release { delivery, .. }
            | Self::Bury(delivery) => Some(delivery),
            _ => None,
        }
    }
}

impl QueueOutput {
    /// The cluster time in the response, if it contains one.
    #[must_use]
    pub const fn cluster_time_ns(&self) -> Option<u64> {
        match self {
            Self::Taken { cluster_time_ns, .. }
            | Self::Completed { cluster_time_ns }
            | Self::Stats { cluster_time_ns, .. } => Some(*cluster_time_ns),
            _ => None,
        }
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn texts<'a>(names: impl IntoIterator<Item = &'a Vec<u8>>) -> String {
    let names: Vec<String> = names.into_iter().map(|name| text(name)).collect();
    names.join(" ")
}

fn ms(ns: u64) -> String {
    format!("{}.{:03}ms", ns / 1_000_000, ns / 1_000 % 1_000)
}

impl fmt::Display for Task {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {} priority {}", text(&self.queue), text(&self.name), self.priority)?;
        if let Some(key) = &self.key {
            write!(formatter, " key {}", text(key))?;
        }
        if self.delay_ns > 0 {
            write!(formatter, " in {}", ms(self.delay_ns))?;
        }
        if let Some(live_ns) = self.time_to_live_ns {
            write!(formatter, " for {}", ms(live_ns))?;
        }
        let Retry { attempts_max, backoff_ns, .. } = self.retry;
        write!(formatter, " tries {attempts_max} every {}", ms(backoff_ns))
    }
}

impl fmt::Display for Delivery {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}#{}", text(&self.task), self.token)
    }
}

impl fmt::Display for ConnectionId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}/{}", self.node, self.incarnation, self.connection)
    }
}

impl fmt::Display for QueueInput {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Put(task) => write!(formatter, "put {task}"),
            Self::Take { queues, count, holder } => {
                write!(formatter, "take {count} of {}", texts(queues))?;
                holder.map_or(Ok(()), |holder| write!(formatter, " as {holder}"))
            }
            Self::Complete(delivery) => write!(formatter, "complete {delivery}"),
            Self::Fail(delivery) => write!(formatter, "fail {delivery}"),
            Self::Extend(delivery) => write!(formatter, "extend {delivery}"),
            Self::Release { delivery, delay_ns } => {
                write!(formatter, "release {delivery} in {}", ms(*delay_ns))
            }
            Self::Bury(delivery) => write!(formatter, "bury {delivery}"),
            Self::Delete(task) => write!(formatter, "delete {}", text(task)),
            Self::KickOne(task) => write!(formatter, "kick {}", text(task)),
            Self::Kick(queue) => write!(formatter, "kick all of {}", text(queue)),
            Self::ReleaseConnection(holder) => write!(formatter, "let go {holder}"),
            Self::ReleaseConnectionsBefore { node, incarnation } => {
                write!(formatter, "let go before {node}.{incarnation}")
            }
            Self::Pause { queue, for_ns } => {
                write!(formatter, "pause {}", text(queue))?;
                for_ns.map_or(Ok(()), |for_ns| write!(formatter, " for {}", ms(for_ns)))
            }
            Self::Resume(queue) => write!(formatter, "resume {}", text(queue)),
            Self::Configure(queue) => write!(formatter, "configure {}", text(queue)),
            Self::ListDeadLetters(queue) => write!(formatter, "dead of {}", text(queue)),
            Self::ReadStats => formatter.write_str("look"),
        }
    }
}

impl fmt::Display for QueueOutput {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Accepted { number, is_duplicate: false } => write!(formatter, "task {number}"),
            Self::Accepted { number, is_duplicate: true } => {
                write!(formatter, "was there as task {number}")
            }
            Self::Taken { cluster_time_ns, tasks } => {
                write!(formatter, "at {}", ms(*cluster_time_ns))?;
                for TakenTask { delivery, number, priority, failures, lease_end_ns } in tasks {
                    write!(formatter, " {delivery} (task {number} priority {priority} ")?;
                    write!(formatter, "failed {failures} until {})", ms(*lease_end_ns))?;
                }
                if tasks.is_empty() { formatter.write_str(" nothing") } else { Ok(()) }
            }
            Self::Completed { cluster_time_ns } => {
                write!(formatter, "done at {}", ms(*cluster_time_ns))
            }
            Self::WaitsForRetry { until_ns: None } => formatter.write_str("ready"),
            Self::WaitsForRetry { until_ns: Some(until_ns) } => {
                write!(formatter, "waits until {}", ms(*until_ns))
            }
            Self::Buried => formatter.write_str("buried"),
            Self::Expired => formatter.write_str("expired"),
            Self::Extended { lease_end_ns: due_ns } => write!(formatter, "until {}", ms(*due_ns)),
            Self::Refused => formatter.write_str("not held"),
            Self::Done => formatter.write_str("done"),
            Self::Count(count) => write!(formatter, "{count} tasks"),
            Self::DeadLetters(names) => write!(formatter, "[{}]", texts(names)),
            Self::Stats { cluster_time_ns, ready, open, .. } => {
                write!(formatter, "{ready} ready of {open} at {}", ms(*cluster_time_ns))
            }
        }
    }
}
