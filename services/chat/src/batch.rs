//! [`EventBatch`]: events of one room that wait in the queues of connections, and the memory that all batches share.
//!
//! The queue of a client that reads nothing keeps its batches alive. Once they have used up the memory, a new batch
//! goes only to connections whose queue is empty. The others read their rooms from the tables later.

use std::{ops::Deref, sync::Arc};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::events::RoomEvent;

/// A batch is complete at this size in bytes, because each connection may keep two batches beyond the shared memory.
pub(crate) const BATCH_BYTES_MAX: usize = 32 << 10;

/// Consecutive events of one room. All their recipients share the batch.
#[derive(Debug, Default)]
pub struct EventBatch {
    events: Vec<RoomEvent>,
    /// True if the memory for batches was used up when this batch was made.
    pub(crate) exceeds_memory: bool,
    _share: Option<OwnedSemaphorePermit>,
}

impl Deref for EventBatch {
    type Target = [RoomEvent];

    fn deref(&self) -> &[RoomEvent] {
        &self.events
    }
}

/// The memory for the batches of a node. By default it is unlimited.
#[derive(Debug, Default)]
pub(crate) struct BatchMemory(Option<Arc<Semaphore>>);

impl BatchMemory {
    pub(crate) fn new(bytes: usize) -> Self {
        Self(Some(Arc::new(Semaphore::new(bytes))))
    }

    /// Makes a batch, which keeps its share of the memory until the last connection has handled it.
    pub(crate) fn batch_of(&self, events: Vec<RoomEvent>) -> Arc<EventBatch> {
        let bytes: usize = events.iter().map(RoomEvent::memory_bytes).sum();
        let share = self.0.as_ref().and_then(|free_bytes| {
            Arc::clone(free_bytes).try_acquire_many_owned(u32::try_from(bytes).ok()?).ok()
        });
        let exceeds_memory = self.0.is_some() && share.is_none();
        Arc::new(EventBatch { events, exceeds_memory, _share: share })
    }
}
