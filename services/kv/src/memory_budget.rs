//! [`MemoryBudget`]: the memory for changes that wait for watching clients.
//!
//! Small changes need no permit, unless a page of them is large. The hub keeps one copy of a large change for all
//! watches that want it. If there is no memory for that, their streams read it themselves, after the changes before it,
//! and each waits for memory. A client that reads nothing while others wait is soon disconnected by its server.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A change or a response up to this size needs no permit, in bytes.
const SMALL_BYTES_MAX: usize = 16 << 10;

/// The memory for one page that an unsynced watch reads, in bytes. The last change of a page may be large, and takes
/// space both as it was read and encoded.
pub(super) const READ_BYTES: u32 = 4 << 20;

/// A share of the memory budget, released on drop.
pub type Permit = OwnedSemaphorePermit;

/// The memory budget currently has no room for a change.
pub(super) struct OverBudget;

/// The memory limits for all watches of a node.
#[derive(Debug)]
pub(super) struct MemoryBudget {
    change_memory: Arc<Semaphore>,
    response_memory: Arc<Semaphore>,
    bytes: u32,
}

impl MemoryBudget {
    /// Half of the memory is for changes in the hub, and half for responses.
    pub(super) fn new(bytes: u32) -> Self {
        let bytes = (bytes / 2).max(READ_BYTES);
        let half = || Arc::new(Semaphore::new(bytes as usize));
        Self { change_memory: half(), response_memory: half(), bytes }
    }

    /// Reserves memory for a change in the hub. Small ones need none, as long as `unreserved_bytes`, which adds them up
    /// for one page, is small too.
    pub(super) fn try_reserve_change(
        &self,
        bytes: usize,
        unreserved_bytes: &mut usize,
    ) -> Result<Option<Permit>, OverBudget> {
        if bytes <= SMALL_BYTES_MAX && *unreserved_bytes + bytes <= READ_BYTES as usize {
            *unreserved_bytes += bytes;
            return Ok(None);
        }
        let permit = Arc::clone(&self.change_memory).try_acquire_many_owned(self.capped(bytes));
        permit.map(Some).map_err(|_| OverBudget)
    }

    /// Waits to reserve memory for a response. Small responses need no permit.
    pub(super) async fn reserve_response(&self, bytes: usize) -> Option<Permit> {
        if bytes <= SMALL_BYTES_MAX { None } else { Some(self.wait(self.capped(bytes)).await) }
    }

    /// Waits to reserve memory for a page of up to `bytes` bytes that an unsynced watch reads.
    pub(super) async fn reserve_page(&self, bytes: usize) -> Permit {
        self.wait(self.capped(bytes)).await
    }

    /// Returns the unused part of a page's memory, once its size is known.
    pub(super) fn shrink_to(mut permit: Permit, bytes: usize) -> Option<Permit> {
        let needed = bytes.min(permit.num_permits());
        if bytes <= SMALL_BYTES_MAX { None } else { permit.split(needed) }
    }

    /// True if a client may have to wait for memory.
    pub(super) fn is_short(&self) -> bool {
        let is_short = |memory: &Semaphore| memory.available_permits() < READ_BYTES as usize;
        is_short(&self.change_memory) || is_short(&self.response_memory)
    }

    /// Caps a reservation at the size of the whole budget.
    fn capped(&self, bytes: usize) -> u32 {
        u32::try_from(bytes).unwrap_or(u32::MAX).min(self.bytes)
    }

    async fn wait(&self, bytes: u32) -> Permit {
        let permit = Arc::clone(&self.response_memory).acquire_many_owned(bytes).await;
        permit.expect("the semaphore is never closed")
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::{MemoryBudget, READ_BYTES};

    #[tokio::test]
    async fn large_changes_wait_for_memory_and_small_ones_never_do() {
        let memory = MemoryBudget::new(0);
        let large = READ_BYTES as usize;
        let change = memory.try_reserve_change(2 * large, &mut 0).ok().flatten();
        assert!(
            change.is_some() && memory.try_reserve_change(large, &mut 0).is_err(),
            "there is memory for one"
        );
        let response = memory.reserve_response(3 * large).await;
        assert!(response.is_some() && memory.is_short(), "responses have their own memory");
        let short = Duration::from_millis(10);
        assert!(timeout(short, memory.reserve_page(large)).await.is_err());
        assert!(
            memory.reserve_response(1).await.is_none()
                && memory.try_reserve_change(1, &mut 0).is_ok()
        );
        drop((change, response));
        assert!(memory.try_reserve_change(large, &mut 0).is_ok());
        let permit = memory.reserve_page(large).await;
        assert!(MemoryBudget::shrink_to(permit, 1).is_none() && !memory.is_short());
    }
}
