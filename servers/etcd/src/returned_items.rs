//! [`ReturnedItems`]: limits the memory for the responses of writes.
//!
//! A read waits for memory while it builds its response. A write cannot: its response is built when the log is applied,
//! and a request of a few bytes may return a megabyte for each item. So a write that can return items waits before it
//! is submitted:
//!
//! ```text
//!   a few items    for its turn among such writes, which it keeps until its response has a share of the memory
//!   more items     for as much memory as the longest response, which the memory ceiling of entries keeps it below
//! ```

use std::sync::Arc;

use framework::memory::MemoryPermit;
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::REQUEST_BYTES_MAX;

/// Admits the writes that can return items. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct ReturnedItems {
    /// One permit for each item that a write in flight can return.
    turns: Arc<Semaphore>,
    items_max: u32,
    response_bytes_max: usize,
}

/// An admitted write.
pub(crate) struct Admission<'a> {
    memory: MemoryPermit,
    _turn: Option<SemaphorePermit<'a>>,
}

impl ReturnedItems {
    /// The short responses in flight may together take half as much memory as the longest one.
    pub(crate) fn new(response_bytes_max: usize) -> Self {
        let items_max =
            u32::try_from(response_bytes_max / 2 / REQUEST_BYTES_MAX).unwrap_or(u32::MAX);
        Self { turns: Arc::new(Semaphore::new(items_max as usize)), items_max, response_bytes_max }
    }

    /// Waits until a write that can return `count` items may be submitted. `memory` is the empty permit of its
    /// response.
    pub(crate) async fn admit(&self, count: usize, mut memory: MemoryPermit) -> Admission<'_> {
        match u32::try_from(count) {
            Ok(count) if count <= self.items_max => {
                let turn =
                    self.turns.acquire_many(count).await.expect("the semaphore is never closed");
                Admission { memory, _turn: Some(turn) }
            }
            _ => {
                memory.wait_to_grow(self.response_bytes_max).await;
                Admission { memory, _turn: None }
            }
        }
    }
}

impl Admission<'_> {
    /// Waits until there is memory for the response, which has `bytes` bytes, and ends the write's turn.
    pub(crate) async fn into_permit(mut self, bytes: usize) -> MemoryPermit {
        self.memory.wait_to_grow(bytes).await;
        self.memory.shrink(bytes);
        self.memory
    }
}
