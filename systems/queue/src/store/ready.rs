//! The ready tasks of each queue, and of each type in a queue.
//!
//! ```text
//! queue | priority u32 | block u64          both numbers are big-endian
//! queue | type | priority u32 | block u64   for tasks with a type
//!   ─▶ 64 bytes: bit n is set if task 512 * block + n is ready
//! ```
//! The first row of a queue has the task that is delivered next: the one with the lowest priority number, then the
//! oldest. Many tasks share a row, so that a busy queue leaves few deleted rows at its front.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, FatalError, TableId, Tables, tables::successor};

use super::{ReadTables, corrupt, name_key, prefix_end};
use crate::task::{Task, TaskId};

/// The ready tasks of each queue.
pub(crate) const READY: TableId = TableId(39);
/// The ready tasks of each type in each queue.
pub(crate) const TYPED: TableId = TableId(40);

/// How many tasks share a row.
const BLOCK: u64 = 512;

const BLOCK_BYTES: usize = 64;

/// The ready tasks of a queue, or of one type in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReadyQueue {
    table: TableId,
    prefix: Vec<u8>,
    end: Option<Vec<u8>>,
}

impl ReadyQueue {
    /// All tasks of a queue.
    pub(crate) fn of_queue(queue: &[u8]) -> Self {
        Self::new(READY, name_key(queue))
    }

    /// The tasks of a type in a queue.
    pub(crate) fn of_type(queue: &[u8], kind: &[u8]) -> Self {
        Self::new(TYPED, [name_key(queue), name_key(kind)].concat())
    }

    fn new(table: TableId, prefix: Vec<u8>) -> Self {
        let end = prefix_end(&prefix);
        Self { table, prefix, end }
    }

    /// The priority and the id of the task that is delivered next.
    pub(crate) fn first(
        &self,
        view: &impl ReadTables,
    ) -> Result<Option<(u32, TaskId)>, FatalError> {
        let rows = view.scan(self.table, &self.prefix, self.end.as_deref(), 1)?;
        let Some((key, row)) = rows.into_iter().next() else {
            return Ok(None);
        };
        let (priority, block) = decode_key(&key)?;
        let lowest = tasks_of(block, &row)?.next();
        let task = lowest.expect("a row of ready tasks may not be empty");
        Ok(Some((priority, task)))
    }

    /// The next task of each priority, for the `limit` most urgent priorities.
    pub(crate) fn first_of_priorities(
        &self,
        view: &impl ReadTables,
        limit: usize,
    ) -> Result<Vec<TaskId>, FatalError> {
        let mut first_tasks = Vec::new();
        let mut from = self.prefix.clone();
        while first_tasks.len() < limit {
            let rows = view.scan(self.table, &from, self.end.as_deref(), 1)?;
            let Some((key, row)) = rows.into_iter().next() else {
                break;
            };
            let (priority, block) = decode_key(&key)?;
            first_tasks.extend(tasks_of(block, &row)?.next());
            let Some(next) = priority.checked_add(1) else {
                break;
            };
            from = self.row_key(next, 0);
        }
        Ok(first_tasks)
    }

    /// The number of ready tasks, counted up to `limit`.
    pub(crate) fn count(&self, view: &impl ReadTables, limit: u32) -> Result<u32, FatalError> {
        let mut count = 0;
        let mut from = Bytes::copy_from_slice(&self.prefix);
        while count < limit {
            // One row usually has enough tasks.
            let rows = view.scan(self.table, &from, self.end.as_deref(), 1)?;
            let Some((key, row)) = rows.into_iter().next() else {
                return Ok(count);
            };
            count += row.iter().map(|byte| byte.count_ones()).sum::<u32>();
            from = successor(&key);
        }
        Ok(limit)
    }

    fn row_key(&self, priority: u32, block: u64) -> Vec<u8> {
        let mut key = self.prefix.clone();
        key.extend_from_slice(&priority.to_be_bytes());
        key.extend_from_slice(&block.to_be_bytes());
        key
    }

    fn add(&self, tables: &mut Tables, priority: u32, id: TaskId) -> Result<(), FatalError> {
        let key = self.row_key(priority, id.0 / BLOCK);
        let mut bits = match tables.get(self.table, &key)? {
            Some(row) => decode_bits(&row)?,
            None => [0; BLOCK_BYTES],
        };
        let (byte, mask) = bit(id);
        assert!(bits[byte] & mask == 0, "a ready task may not be added again");
        bits[byte] |= mask;
        tables.put(self.table, &key, &bits)
    }

    fn remove(&self, tables: &mut Tables, priority: u32, id: TaskId) -> Result<(), FatalError> {
        let key = self.row_key(priority, id.0 / BLOCK);
        let row = tables.get(self.table, &key)?.expect("a ready task must have a row");
        let mut bits = decode_bits(&row)?;
        let (byte, mask) = bit(id);
        assert!(bits[byte] & mask != 0, "a ready task must have its bit set");
        bits[byte] &= !mask;
        if bits == [0; BLOCK_BYTES] {
            tables.delete(self.table, &key).map(drop)
        } else {
            tables.put(self.table, &key, &bits)
        }
    }
}

/// Adds a task that has become ready.
pub(super) fn add(tables: &mut Tables, id: TaskId, task: &Task) -> Result<(), FatalError> {
    queues_of(task).try_for_each(|queue| queue.add(tables, task.priority, id))
}

/// Removes a task that is not ready any more.
pub(super) fn remove(tables: &mut Tables, id: TaskId, task: &Task) -> Result<(), FatalError> {
    queues_of(task).try_for_each(|queue| queue.remove(tables, task.priority, id))
}

fn queues_of(task: &Task) -> impl Iterator<Item = ReadyQueue> {
    let kind = &task.attributes.kind;
    let typed = (!kind.is_empty()).then(|| ReadyQueue::of_type(&task.queue, kind));
    core::iter::once(ReadyQueue::of_queue(&task.queue)).chain(typed)
}

/// The row key of a queue's ready task with this priority. An out-of-range priority sorts after all others.
pub(crate) fn row_key_of(queue: &[u8], priority: u64, id: TaskId) -> Vec<u8> {
    match u32::try_from(priority) {
        Ok(priority) => ReadyQueue::of_queue(queue).row_key(priority, id.0 / BLOCK),
        Err(_) => ReadyQueue::of_queue(queue).row_key(u32::MAX, u64::MAX),
    }
}

/// The priority and the block in a row key.
pub(crate) fn decode_key(key: &[u8]) -> Result<(u32, u64), FatalError> {
    let malformed = || corrupt(DecodeError("a priority and a block"));
    let (rest, block) = key.split_last_chunk().ok_or_else(malformed)?;
    let priority = rest.last_chunk().ok_or_else(malformed)?;
    Ok((u32::from_be_bytes(*priority), u64::from_be_bytes(*block)))
}

/// The queue and the type in a row key of [`TYPED`].
pub(crate) fn decode_queue_and_type(key: &Bytes) -> Result<(Bytes, Bytes), FatalError> {
    let mut rest = &**key;
    let mut take_name = || {
        let (length, tail) = rest.split_first()?;
        let (name, tail) = tail.split_at_checked(usize::from(*length))?;
        rest = tail;
        Some(key.slice_ref(name))
    };
    take_name().zip(take_name()).ok_or_else(|| corrupt(DecodeError("a queue and a type")))
}

/// The tasks in a row, ascending.
pub(crate) fn tasks_of(
    block: u64,
    row: &Bytes,
) -> Result<impl Iterator<Item = TaskId>, FatalError> {
    let bits = decode_bits(row)?;
    let is_set = move |index: &u64| {
        let (byte, mask) = bit(TaskId(*index));
        bits[byte] & mask != 0
    };
    Ok((0..BLOCK).filter(is_set).map(move |index| TaskId(block * BLOCK + index)))
}

fn decode_bits(row: &Bytes) -> Result<[u8; BLOCK_BYTES], FatalError> {
    (**row).try_into().map_err(|_| corrupt(DecodeError("the 64 bytes of a block")))
}

/// The position of a task's bit in its row: the byte and the mask.
fn bit(id: TaskId) -> (usize, u8) {
    let index = id.0 % BLOCK;
    let byte = usize::try_from(index / 8).expect("an index in a block is small");
    (byte, 1 << (index % 8))
}
