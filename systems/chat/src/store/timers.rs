//! The timers of the chat, sorted by deadline.
//!
//! ```text
//! deadline u64, big-endian | 1 u8 | room                    review the room: delete old messages, or the room itself
//! deadline                 | 2    | name                    release the nickname if its reservation has expired
//! deadline                 | 3    | node                    check whether the node still sends reports
//! deadline                 | 4    | node | before u64 | from  remove the users of the node's earlier generations
//! ```
//! A counter stores the earliest deadline. Scans begin there, so that they do not pass the rows of deleted timers.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{
    ClusterTime, DecodeError, FatalError, NodeId, Reader, TableId, Tables, Wire, Writer,
    tables::ReadTables,
};

use super::{corrupt, counters};

const TIMERS: TableId = TableId(73);

/// What a timer does when it fires.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TimerEvent {
    /// Reviews a room: deletes messages that are too old, or the room itself.
    ReviewRoom(Bytes),
    /// Releases a nickname if its reservation has expired.
    ReleaseNick(Bytes),
    /// Checks whether a node still sends reports.
    CheckNode(NodeId),
    /// Removes the users that a node reported in generations before `before_generation`, from the key `from` on.
    RemovePresence { node: NodeId, before_generation: u64, from: Bytes },
}

/// Adds a timer.
pub(crate) fn add(
    tables: &mut Tables,
    deadline: ClusterTime,
    event: &TimerEvent,
) -> Result<(), FatalError> {
    tables.put(TIMERS, &key(deadline, event), &[])?;
    if earliest_deadline(tables)?.is_none_or(|earliest| deadline < earliest) {
        set_earliest(tables, deadline)?;
    }
    Ok(())
}

/// Removes a timer.
pub(crate) fn remove(
    tables: &mut Tables,
    deadline: ClusterTime,
    event: &TimerEvent,
) -> Result<(), FatalError> {
    tables.delete(TIMERS, &key(deadline, event)).map(drop)
}

/// The deadline of the earliest timer, or an earlier time; nothing if there is no timer.
pub(crate) fn earliest_deadline(view: &impl ReadTables) -> Result<Option<ClusterTime>, FatalError> {
    // The counter stores the deadline plus one, because 0 means that it was never set.
    let stored = counters::get(view, counters::EARLIEST_TIMER)?;
    Ok(stored.checked_sub(1).map(ClusterTime))
}

fn set_earliest(tables: &mut Tables, deadline: ClusterTime) -> Result<(), FatalError> {
    counters::set(tables, counters::EARLIEST_TIMER, deadline.0.saturating_add(1))
}

/// Removes and returns the first timer whose deadline has passed. If there is none, the stored earliest deadline is
/// corrected.
pub(crate) fn take_due(
    tables: &mut Tables,
    cluster_time: ClusterTime,
) -> Result<Option<TimerEvent>, FatalError> {
    let Some(earliest) = earliest_deadline(tables)?.filter(|earliest| *earliest <= cluster_time)
    else {
        return Ok(None);
    };
    let first = tables.scan(TIMERS, &earliest.0.to_be_bytes(), None, 1)?.pop();
    let Some((key, _)) = first else {
        counters::set(tables, counters::EARLIEST_TIMER, 0)?;
        return Ok(None);
    };
    let (deadline, event) = decode_key(&key).map_err(corrupt)?;
    if deadline != earliest {
        set_earliest(tables, deadline)?;
    }
    if deadline > cluster_time {
        return Ok(None);
    }
    tables.delete(TIMERS, &key)?;
    Ok(Some(event))
}

fn key(deadline: ClusterTime, event: &TimerEvent) -> Vec<u8> {
    let mut key = deadline.0.to_be_bytes().to_vec();
    key.extend_from_slice(&event.to_bytes());
    key
}

fn decode_key(key: &Bytes) -> Result<(ClusterTime, TimerEvent), DecodeError> {
    let deadline = key.first_chunk().ok_or(DecodeError("a key that begins with a deadline"))?;
    Ok((ClusterTime(u64::from_be_bytes(*deadline)), TimerEvent::from_bytes(key.slice(8..))?))
}

impl Wire for TimerEvent {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::ReviewRoom(room) => {
                writer.put_u8(1);
                writer.put_raw(room);
            }
            Self::ReleaseNick(name) => {
                writer.put_u8(2);
                writer.put_raw(name);
            }
            Self::CheckNode(node) => {
                writer.put_u8(3);
                node.encode(writer);
            }
            Self::RemovePresence { node, before_generation, from } => {
                writer.put_u8(4);
                node.encode(writer);
                writer.put_u64(*before_generation);
                writer.put_raw(from);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::ReviewRoom(reader.take_rest()),
            2 => Self::ReleaseNick(reader.take_rest()),
            3 => Self::CheckNode(NodeId::decode(reader)?),
            4 => Self::RemovePresence {
                node: NodeId::decode(reader)?,
                before_generation: reader.take_u64()?,
                from: reader.take_rest(),
            },
            _ => return Err(DecodeError("a timer of kind 1 to 4")),
        })
    }
}
