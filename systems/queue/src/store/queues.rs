//! The queues: their settings, statistics and pauses.
//!
//! ```text
//! queue ─▶ settings
//! queue ─▶ layout u8 = 1 | counts | next buried position u64 | first buried position u64
//!          paused until (0, or 1 and u64) | idle check at (0, or 1 and u64)
//! ```
//! A queue without a row has been empty for a while. The totals of deleted queues are added up in the row with the
//! empty name, which no queue can have.

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, FatalError, Reader, TableId, Tables, Wire, Writer};

use super::{ReadTables, corrupt};
use crate::settings::{Counts, Settings};

/// The settings of the queues that do not use the defaults.
pub(crate) const SETTINGS: TableId = TableId(33);
/// The state of each queue.
pub(crate) const QUEUES: TableId = TableId(34);

/// The row key for the totals of deleted queues.
pub(crate) const DELETED_QUEUES: &[u8] = b"";

const LAYOUT: u8 = 1;

/// The state of a queue, except for its settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Queue {
    /// The queue's task counts.
    pub(crate) counts: Counts,
    /// The position of the next dead letter.
    pub(crate) next_buried_position: u64,
    /// A lower bound for the positions of the existing dead letters.
    pub(crate) first_buried_position: u64,
    /// When the pause ends.
    pub(crate) paused_until: Option<ClusterTime>,
    /// When to check whether the queue is still empty.
    pub(crate) idle_check_at: Option<ClusterTime>,
}

/// The settings of a queue.
pub(crate) fn settings(view: &impl ReadTables, queue: &[u8]) -> Result<Settings, FatalError> {
    Ok(own_settings(view, queue)?.unwrap_or_default())
}

/// The settings of a queue, if it does not use the defaults.
pub(crate) fn own_settings(
    view: &impl ReadTables,
    queue: &[u8],
) -> Result<Option<Settings>, FatalError> {
    view.get(SETTINGS, queue)?.map(Settings::from_bytes).transpose().map_err(corrupt)
}

/// The state of a queue; `None` if it has no row.
pub(crate) fn find(view: &impl ReadTables, queue: &[u8]) -> Result<Option<Queue>, FatalError> {
    view.get(QUEUES, queue)?.map(decode).transpose()
}

/// The state of a queue, or that of an empty one if it has no row.
pub(crate) fn load(view: &impl ReadTables, queue: &[u8]) -> Result<Queue, FatalError> {
    Ok(find(view, queue)?.unwrap_or_default())
}

/// Writes the state of a queue.
pub(crate) fn save(tables: &mut Tables, name: &[u8], queue: &Queue) -> Result<(), FatalError> {
    tables.put(QUEUES, name, &queue.to_bytes())
}

/// Decodes a queue's row.
pub(crate) fn decode(row: Bytes) -> Result<Queue, FatalError> {
    Queue::from_bytes(row).map_err(corrupt)
}

impl Queue {
    /// True if the queue is paused at `cluster_time`.
    pub(crate) fn is_paused(&self, cluster_time: ClusterTime) -> bool {
        self.paused_until.is_some_and(|until| until > cluster_time)
    }
}

impl Wire for Queue {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(LAYOUT);
        self.counts.encode(writer);
        writer.put_u64(self.next_buried_position);
        writer.put_u64(self.first_buried_position);
        writer.put_option(self.paused_until.as_ref());
        writer.put_option(self.idle_check_at.as_ref());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        if reader.take_u8()? != LAYOUT {
            return Err(DecodeError("a queue of layout 1"));
        }
        Ok(Self {
            counts: Counts::decode(reader)?,
            next_buried_position: reader.take_u64()?,
            first_buried_position: reader.take_u64()?,
            paused_until: reader.take_option()?,
            idle_check_at: reader.take_option()?,
        })
    }
}
