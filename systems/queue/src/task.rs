//! [`Task`]: the data of a task without its payload, and the types that belong to it.
//!
//! ```text
//! task: queue | attributes (attributes.rs) | priority u32 | created u64 | created wall ms u64
//!       delay ms u64 | lease ms u64 | retry | expires (0, or 1 and u64) | deliveries u64 | failures u32
//!       timeouts u32 | releases u32 | buries u32 | kicks u32 | state
//! state: 1 ready · 2 delayed, until u64 · 3 reserved, since u64, due u64, lease ms u64, holder (0, or 1 and it)
//!        4 buried, position u64 · 5 completed, at u64, deleted at u64 · 6 expired, at u64, deleted at u64
//!        7 reserved in a grace period, as 3, then grace ns u64; since format 15
//! ```
//! The row of a task has the same layout, preceded by a version number (`store/tasks.rs`).

use core::{fmt, ops::Range};

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, Incarnation, NodeId, Reader, Wire, Writer};

use crate::{attributes::TaskAttributes, retry::Retry};

/// The id of a task. Ids start at 1, are unique across all queues, and are never used again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TaskId(pub u64);

/// A connection that can own leases without a fencing token.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId {
    /// The node of the connection.
    pub node: NodeId,
    /// The incarnation of the node's process.
    pub incarnation: Incarnation,
    /// The number of the connection within this incarnation.
    pub connection: u64,
}

/// Proof that the caller owns the lease of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseOwner {
    /// The fencing token of the lease, as given in the delivery. The token of an earlier lease is refused.
    Token(u64),
    /// The connection to which the task was delivered.
    Connection(ConnectionId),
}

/// The data of a task without its payload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task {
    /// Its queue.
    pub queue: Bytes,
    /// The attributes that its producer set, such as its type.
    pub attributes: TaskAttributes,
    /// The priority; tasks with a lower number are delivered first.
    pub priority: u32,
    /// When it was put.
    pub created: ClusterTime,
    /// The wall-clock time of the put, in milliseconds since 1970. It is only for display.
    pub created_wall_ms: u64,
    /// The length of the latest delay, in milliseconds.
    pub delay_ms: u64,
    /// The length of a lease unless the take has its own, in milliseconds.
    pub lease_ms: u64,
    /// How failed attempts are retried.
    pub retry: Retry,
    /// When the task expires, unless it is reserved at that moment.
    pub expires: Option<ClusterTime>,
    /// The number of deliveries. It is the fencing token of the current lease, except for [an offset](crate::backup).
    pub deliveries: u64,
    /// The number of failed attempts since the put or the last kick.
    pub failures: u32,
    /// The number of expired leases.
    pub timeouts: u32,
    /// The number of releases.
    pub releases: u32,
    /// The number of times it was buried.
    pub buries: u32,
    /// The number of kicks.
    pub kicks: u32,
    /// Its state.
    pub state: State,
}

/// The state of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// It can be taken.
    Ready,
    /// It becomes ready later.
    Delayed {
        /// When it becomes ready.
        until: ClusterTime,
    },
    /// It is leased to a worker.
    Reserved {
        /// When it was delivered.
        since: ClusterTime,
        /// When the lease ends, unless a new term extends it.
        deadline: ClusterTime,
        /// The length of the lease, in milliseconds. It is used again when the lease is extended.
        lease_ms: u64,
        /// The connection that owns the lease; `None` if it is owned by its token.
        holder: Option<ConnectionId>,
        /// How far new terms have moved the deadline, in nanoseconds.
        grace_ns: u64,
    },
    /// It is a dead letter and stays one until somebody kicks or deletes it.
    Buried {
        /// Its position among the dead letters of the queue, in the order in which they were buried.
        position: u64,
    },
    /// It was completed.
    Completed {
        /// When.
        at: ClusterTime,
        /// When it is deleted.
        delete_at: ClusterTime,
    },
    /// It expired before a worker completed it.
    Expired {
        /// When.
        at: ClusterTime,
        /// When it is deleted.
        delete_at: ClusterTime,
    },
}

impl State {
    /// True if the task is completed or expired, and is only kept for its retention.
    #[must_use]
    pub const fn is_final(&self) -> bool {
        matches!(self, Self::Completed { .. } | Self::Expired { .. })
    }

    /// True if the task was not completed and will not be delivered again unless somebody kicks it.
    #[must_use]
    pub const fn has_failed(&self) -> bool {
        matches!(self, Self::Buried { .. } | Self::Expired { .. })
    }

    /// True if a worker has a lease on it.
    #[must_use]
    pub const fn is_reserved(&self) -> bool {
        matches!(self, Self::Reserved { .. })
    }
}

impl Task {
    /// How far the wall clock was ahead of cluster time when the task was put, in nanoseconds.
    pub(crate) const fn wall_clock_offset_ns(&self) -> u64 {
        self.created_wall_ms.saturating_mul(1_000_000).saturating_sub(self.created.0)
    }

    /// The range of wall-clock times at which this task's delay may end before its deadline in cluster time, `until`.
    /// When the delay began, the wall clock's offset from cluster time lay between roughly the offset at the put and
    /// the current offset, `offset_ns`.
    pub(crate) fn earlier_ends(&self, until: ClusterTime, offset_ns: u64) -> Range<ClusterTime> {
        const ADJUSTMENT_NS: u64 = 1_000_000_000;
        let first_ns = self.wall_clock_offset_ns().saturating_sub(ADJUSTMENT_NS).min(offset_ns);
        ClusterTime(until.0.saturating_add(first_ns))
            ..ClusterTime(until.0.saturating_add(offset_ns))
    }

    /// True if `claim` proves ownership of the current lease. If the lease has expired, the caller must end it first.
    #[must_use]
    pub fn is_leased_to(&self, claim: LeaseOwner) -> bool {
        match (self.state, claim) {
            (State::Reserved { .. }, LeaseOwner::Token(token)) => self.deliveries == token,
            (State::Reserved { holder, .. }, LeaseOwner::Connection(connection)) => {
                holder == Some(connection)
            }
            _ => false,
        }
    }
}

/// Adds milliseconds to a cluster time.
pub(crate) const fn add_ms(cluster_time: ClusterTime, wait_ms: u64) -> ClusterTime {
    ClusterTime(cluster_time.0.saturating_add(wait_ms.saturating_mul(1_000_000)))
}

impl fmt::Display for TaskId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, formatter)
    }
}

impl Wire for TaskId {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.0);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self(reader.take_u64()?))
    }
}

impl Wire for ConnectionId {
    fn encode(&self, writer: &mut Writer) {
        self.node.encode(writer);
        self.incarnation.encode(writer);
        writer.put_u64(self.connection);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            node: NodeId::decode(reader)?,
            incarnation: Incarnation::decode(reader)?,
            connection: reader.take_u64()?,
        })
    }
}

impl Wire for LeaseOwner {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Token(token) => {
                writer.put_u8(1);
                writer.put_u64(*token);
            }
            Self::Connection(holder) => {
                writer.put_u8(2);
                holder.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            1 => Ok(Self::Token(reader.take_u64()?)),
            2 => Ok(Self::Connection(ConnectionId::decode(reader)?)),
            _ => Err(DecodeError("an owner of kind 1 or 2")),
        }
    }
}

impl Wire for State {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Ready => writer.put_u8(1),
            Self::Delayed { until } => {
                writer.put_u8(2);
                until.encode(writer);
            }
            Self::Reserved { since, deadline, lease_ms, holder, grace_ns } => {
                writer.put_u8(if *grace_ns == 0 { 3 } else { 7 });
                since.encode(writer);
                deadline.encode(writer);
                writer.put_u64(*lease_ms);
                writer.put_option(holder.as_ref());
                if *grace_ns > 0 {
                    writer.put_u64(*grace_ns);
                }
            }
            Self::Buried { position } => {
                writer.put_u8(4);
                writer.put_u64(*position);
            }
            Self::Completed { at, delete_at } => {
                writer.put_u8(5);
                at.encode(writer);
                delete_at.encode(writer);
            }
            Self::Expired { at, delete_at: gone } => {
                writer.put_u8(6);
                at.encode(writer);
                gone.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            1 => Ok(Self::Ready),
            2 => Ok(Self::Delayed { until: ClusterTime::decode(reader)? }),
            kind @ (3 | 7) => Ok(Self::Reserved {
                since: ClusterTime::decode(reader)?,
                deadline: ClusterTime::decode(reader)?,
                lease_ms: reader.take_u64()?,
                holder: reader.take_option()?,
                grace_ns: if kind == 7 { reader.take_u64()? } else { 0 },
            }),
            4 => Ok(Self::Buried { position: reader.take_u64()? }),
            5 => Ok(Self::Completed {
                at: ClusterTime::decode(reader)?,
                delete_at: ClusterTime::decode(reader)?,
            }),
            6 => Ok(Self::Expired {
                at: ClusterTime::decode(reader)?,
                delete_at: ClusterTime::decode(reader)?,
            }),
            _ => Err(DecodeError("a state of kind 1 to 7")),
        }
    }
}

impl Wire for Task {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.queue);
        self.attributes.encode(writer);
        writer.put_u32(self.priority);
        self.created.encode(writer);
        writer.put_u64(self.created_wall_ms);
        writer.put_u64(self.delay_ms);
        writer.put_u64(self.lease_ms);
        self.retry.encode(writer);
        writer.put_option(self.expires.as_ref());
        writer.put_u64(self.deliveries);
        for count in [self.failures, self.timeouts, self.releases, self.buries, self.kicks] {
            writer.put_u32(count);
        }
        self.state.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            queue: reader.take_bytes()?,
            attributes: TaskAttributes::decode(reader)?,
            priority: reader.take_u32()?,
            created: ClusterTime::decode(reader)?,
            created_wall_ms: reader.take_u64()?,
            delay_ms: reader.take_u64()?,
            lease_ms: reader.take_u64()?,
            retry: Retry::decode(reader)?,
            expires: reader.take_option()?,
            deliveries: reader.take_u64()?,
            failures: reader.take_u32()?,
            timeouts: reader.take_u32()?,
            releases: reader.take_u32()?,
            buries: reader.take_u32()?,
            kicks: reader.take_u32()?,
            state: State::decode(reader)?,
        })
    }
}

pub(crate) fn put_optional_bytes(bytes: Option<&Bytes>, writer: &mut Writer) {
    writer.put_u8(u8::from(bytes.is_some()));
    if let Some(bytes) = bytes {
        writer.put_bytes(bytes);
    }
}

pub(crate) fn take_optional_bytes(reader: &mut Reader) -> Result<Option<Bytes>, DecodeError> {
    if take_flag(reader)? { Ok(Some(reader.take_bytes()?)) } else { Ok(None) }
}

pub(crate) fn take_flag(reader: &mut Reader) -> Result<bool, DecodeError> {
    match reader.take_u8()? {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(DecodeError("0 or 1 for a flag")),
    }
}
