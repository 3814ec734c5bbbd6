//! The tables of the queues.
//!
//! ```text
//! table          row key                           value
//! 32 counters    name                              u64
//! 33 settings    queue                             settings
//! 34 queues      queue                             numbers and pause
//! 35 tasks       task                              data and state
//! 36 payloads    task                              payload
//! 37 results     task                              result
//! 38 attempts    task, delivery                    how the delivery ended without completing the task
//! 39 ready       queue, priority, block of tasks   which tasks of the block are ready
//! 40 typed       queue, type, priority, block      the same for tasks of one type
//! 41 delayed     queue, time, task                 nothing: the task becomes ready then
//! 42 buried      queue, position                   task
//! 43 held        connection, task                  nothing: the task is leased to the connection
//! 44 keys        queue, deduplication key          task
//! 45 timers      kind, time, event                 nothing: the event happens then
//! ```
//! The rows of a task depend only on its state, and only `task_indexes.rs` adds and removes them. In a row key, the
//! name of a queue is preceded by its length in one byte, so that the rows of different queues cannot mix.
//!
//! Tasks are taken from the front of a queue, and until the next flush a scan has to skip every row that was deleted
//! there. Such tables therefore keep many tasks in a row (`ready.rs`), or store a lower bound at which a scan can start
//! (`timers.rs`, `queues.rs`).

pub(crate) mod attempts;
pub(crate) mod counters;
mod early_delays;
pub(crate) mod held_tasks;
pub(crate) mod queues;
pub(crate) mod ready;
mod task_indexes;
pub(crate) mod tasks;
pub(crate) mod timers;
pub(crate) mod waiting;

use alloc::vec::Vec;

use kernel::{DecodeError, FatalError};

use crate::task::TaskId;

pub(crate) use early_delays::add_timers as time_early_delays;
pub use early_delays::has_early_delays;
pub(crate) use kernel::tables::{ReadTables, each_row, prefix_end};
pub(crate) use task_indexes::{
    ForgetReason, forget, insert, remove_if_idle, replace, schedule_idle_check,
};

/// A name as the first part of a row key. Stored names have at most 200 bytes, so a read with a longer one finds
/// nothing.
pub(crate) fn name_key(name: &[u8]) -> Vec<u8> {
    let length = u8::try_from(name.len()).unwrap_or(u8::MAX);
    let mut key = Vec::with_capacity(48 + name.len());
    key.push(length);
    key.extend_from_slice(name);
    key
}

/// The number at the end of a row key.
pub(crate) fn last_number(key: &[u8]) -> Result<u64, FatalError> {
    let bytes =
        key.last_chunk().ok_or_else(|| corrupt(DecodeError("a key that ends in a number")))?;
    Ok(u64::from_be_bytes(*bytes))
}

/// The task id at the end of a row key.
pub(crate) fn last_task(key: &[u8]) -> Result<TaskId, FatalError> {
    last_number(key).map(TaskId)
}

/// The error for a row that cannot be decoded.
pub(crate) fn corrupt(malformed: DecodeError) -> FatalError {
    FatalError::Corrupt(alloc::format!("a row of the queues cannot be read: {malformed}"))
}
