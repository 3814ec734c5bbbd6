//! [`MemoryPool`]: the memory for the requests of all clients, or for their responses.
//!
//! ```text
//!   part               size             accepts
//!   shared part        the budget       any message that fits
//!   first reserve      budget / 4       messages up to a 32nd of the budget: by default, any single value
//!   second reserve     budget / 8       messages up to 64 KiB
//!   oversize slot      no limit         one message at a time
//! ```
//! A message uses the first of these parts that has room, or else waits for all of them at once, in order of arrival.
//! The reserves keep small messages from waiting behind large ones. The oversize slot admits a message that exceeds the
//! budget, and prevents a deadlock among partially received requests that together fill the budget.

use std::{future::pending, sync::Arc};

use bytes::Bytes;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit},
    task::spawn_blocking,
};

/// The largest message of the second reserve, in bytes.
const SMALL_MESSAGE_BYTES_MAX: usize = 64 << 10;

/// The maximum number of concurrent long-running reads. It is limited because each may produce a long response.
const LONG_READS_MAX: usize = 2;

/// The maximum number of concurrent reads of a page, each of which may hold a few megabytes.
const PAGE_READS_MAX: usize = 16;

/// How much of a request may arrive while it waits for memory, in bytes: the flow-control window of an HTTP/2 stream.
pub const UNREAD_BYTES_MAX: u32 = 128 << 10;

/// The memory for the messages of one direction.
#[derive(Debug)]
pub struct MemoryPool {
    /// The shared part, then the reserves.
    parts: [Part; 3],
    oversize_slot: Arc<Semaphore>,
    /// One slot for each partially received request that waits for memory.
    waiting_slots: Semaphore,
    unread_bytes_max: u32,
    long_reads: Semaphore,
    page_reads: Arc<Semaphore>,
}

#[derive(Debug)]
struct Part {
    free_bytes: Arc<Semaphore>,
    message_bytes_max: usize,
}

impl MemoryPool {
    /// A pool with this budget in bytes. The reserves are in addition to it.
    #[must_use]
    pub fn new(budget: u32) -> Arc<Self> {
        let unread_bytes_max = budget / 2;
        let budget = budget as usize;
        let part = |bytes, message_bytes_max| Part {
            free_bytes: Arc::new(Semaphore::new(bytes)),
            message_bytes_max,
        };
        Arc::new(Self {
            parts: [
                part(budget, budget),
                part(budget / 4, budget / 32),
                part(budget / 8, SMALL_MESSAGE_BYTES_MAX.min(budget / 64)),
            ],
            oversize_slot: Arc::new(Semaphore::new(1)),
            waiting_slots: Semaphore::new((unread_bytes_max / UNREAD_BYTES_MAX) as usize),
            unread_bytes_max,
            long_reads: Semaphore::new(LONG_READS_MAX),
            page_reads: Arc::new(Semaphore::new(PAGE_READS_MAX)),
        })
    }

    /// Waits for a turn to run a long read, which takes memory before the size of its response is known.
    pub async fn begin_long_read(&self) -> SemaphorePermit<'_> {
        self.long_reads.acquire().await.expect("a pool is never closed")
    }

    /// Reads a page of about a megabyte on a blocking thread, because it may be on disk. A page has no permit before it
    /// is a response, so only a few are read at a time. The caller must build the response without waiting in between.
    pub async fn read_page<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        let turn =
            Arc::clone(&self.page_reads).acquire_owned().await.expect("a pool is never closed");
        // The thread owns the turn, because it continues if the request is cancelled.
        let (page, _turn) =
            spawn_blocking(move || (read(), turn)).await.expect("a read does not panic");
        page
    }

    /// The size up to which a long read may build its response without a permit, in bytes.
    #[must_use]
    pub const fn long_read_bytes(&self) -> usize {
        self.parts[0].message_bytes_max / LONG_READS_MAX
    }

    /// The maximum number of bytes that all waiting requests leave unread. The window of an HTTP/2 connection must be
    /// larger, or the waiting requests could block the requests whose memory they are waiting for.
    #[must_use]
    pub const fn unread_bytes_max(&self) -> u32 {
        self.unread_bytes_max
    }

    /// An empty permit for a message. Up to `small_bytes_max` it takes nothing from the pool.
    #[must_use]
    pub fn permit(self: &Arc<Self>, small_bytes_max: usize) -> MemoryPermit {
        let pool = Arc::clone(self);
        MemoryPermit { pool, small_bytes_max, announced_bytes: 0, share: None, oversize: None }
    }
}

/// A share of a [`MemoryPool`]. It grows with the received data, not with the announced size: a large announcement
/// costs a client nothing, and must not block others.
#[derive(Debug)]
pub struct MemoryPermit {
    pool: Arc<MemoryPool>,
    small_bytes_max: usize,
    announced_bytes: usize,
    /// The index of a part, and the bytes that are taken from it.
    share: Option<(usize, OwnedSemaphorePermit)>,
    /// Set while this message uses the oversize slot.
    oversize: Option<OwnedSemaphorePermit>,
}

impl MemoryPermit {
    /// Records the final size of the message, so that the first bytes of a large message do not use a reserve.
    pub const fn announce(&mut self, bytes: usize) {
        self.announced_bytes = bytes;
    }

    /// Changes the size to `bytes`, and releases unused memory. Returns false and changes nothing if there is not
    /// enough memory.
    pub fn resize(&mut self, bytes: usize) -> bool {
        self.shrink(bytes);
        self.grow(bytes)
    }

    /// Releases the memory above `bytes`, and also the oversize slot if the share is large enough.
    pub fn shrink(&mut self, bytes: usize) {
        if bytes <= self.small_bytes_max {
            self.share = None;
            self.oversize = None;
        } else if let Some((_, permit)) = &mut self.share
            && let Some(unused) = permit.num_permits().checked_sub(bytes)
        {
            drop(permit.split(unused));
            self.oversize = None;
        }
    }

    /// Increases the size to at least `bytes`; false if there is not enough memory.
    pub fn grow(&mut self, bytes: usize) -> bool {
        let held_bytes = self.share.as_ref().map_or(0, |(_, permit)| permit.num_permits());
        if bytes <= self.small_bytes_max.max(held_bytes) || self.oversize.is_some() {
            return true;
        }
        let taken = (0..self.pool.parts.len()).find_map(|part| {
            let (free_bytes, missing) = self.missing_in(part, bytes)?;
            Some((part, free_bytes.try_acquire_many_owned(missing).ok()?))
        });
        match taken {
            Some((part, permit)) => self.add(part, permit),
            None => match Arc::clone(&self.pool.oversize_slot).try_acquire_owned() {
                Ok(slot) => self.oversize = Some(slot),
                Err(_) => return false,
            },
        }
        true
    }

    /// Increases the size to at least `bytes`, and waits for the memory if necessary. The caller limits the time.
    pub async fn wait_to_grow(&mut self, bytes: usize) {
        if !self.grow(bytes) {
            // Boxed, because few requests wait, but an inline future would enlarge every request's future.
            Box::pin(self.wait(bytes)).await;
        }
    }

    /// Like [`MemoryPermit::wait_to_grow`], for a request that is still arriving. Returns false if too many such
    /// requests are waiting.
    pub async fn wait_to_receive(&mut self, bytes: usize) -> bool {
        if self.grow(bytes) {
            return true;
        }
        let pool = Arc::clone(&self.pool);
        let Ok(_slot) = pool.waiting_slots.try_acquire() else {
            return false;
        };
        self.wait_to_grow(bytes).await;
        true
    }

    /// Waits for enough memory to retry a read whose response was `bytes` long. That response must be dropped first, or
    /// waiting reads would hold the memory that they are waiting for. The next response may be somewhat larger. Returns
    /// the size for which there is memory.
    pub async fn wait_to_repeat(&mut self, bytes: usize) -> usize {
        self.wait_with_margin(bytes, bytes / 16).await
    }

    /// Like [`MemoryPermit::wait_to_repeat`], for a read that was stopped when its response had reached `bytes`.
    pub async fn wait_to_get_further(&mut self, bytes: usize) {
        self.wait_with_margin(bytes, bytes).await;
    }

    async fn wait_with_margin(&mut self, bytes: usize, margin_bytes: usize) -> usize {
        self.resize(0);
        // Cap the margin, so that the response still qualifies for every part of the pool that it fits into.
        let limits = self.pool.parts.iter().map(|part| part.message_bytes_max);
        let wanted = limits.filter(|limit| *limit >= bytes).fold(bytes + margin_bytes, usize::min);
        self.wait_to_grow(wanted).await;
        wanted
    }

    /// Releases the share of a response that has outgrown it and is complete: the oversize slot covers all of it.
    pub fn release_outgrown_share(&mut self) {
        if self.oversize.is_some() {
            self.share = None;
        }
    }

    /// Attaches the permit to bytes. It is released with the last reference to them.
    #[must_use]
    pub fn attach_to(self, bytes: Bytes) -> Bytes {
        if self.share.is_none() && self.oversize.is_none() {
            return bytes;
        }
        Bytes::from_owner(BytesWithPermit { bytes, _permit: self })
    }

    async fn wait(&mut self, bytes: usize) {
        let take = |part| {
            let missing = self.missing_in(part, bytes);
            async move {
                let Some((free_bytes, missing)) = missing else {
                    return pending().await;
                };
                free_bytes.acquire_many_owned(missing).await.expect("a pool is never closed")
            }
        };
        let [shared, first_reserve, second_reserve] = [0, 1, 2].map(take);
        let slot = Arc::clone(&self.pool.oversize_slot).acquire_owned();
        tokio::select! {
            biased;
            permit = shared => self.add(0, permit),
            permit = first_reserve => self.add(1, permit),
            permit = second_reserve => self.add(2, permit),
            slot = slot => self.oversize = Some(slot.expect("a pool is never closed")),
        }
    }

    /// The additional memory that a message of `bytes` needs from a part of the pool; `None` if it is too large for
    /// that part.
    fn missing_in(&self, part: usize, bytes: usize) -> Option<(Arc<Semaphore>, u32)> {
        let Part { free_bytes, message_bytes_max } = &self.pool.parts[part];
        if bytes.max(self.announced_bytes) > *message_bytes_max {
            return None;
        }
        let held = self.share.as_ref().filter(|(held_part, _)| *held_part == part);
        let missing = bytes - held.map_or(0, |(_, permit)| permit.num_permits());
        Some((Arc::clone(free_bytes), u32::try_from(missing).ok()?))
    }

    /// Adds to the share, or moves it to another part.
    fn add(&mut self, part: usize, more: OwnedSemaphorePermit) {
        match &mut self.share {
            Some((held_part, permit)) if *held_part == part => permit.merge(more),
            share => *share = Some((part, more)),
        }
    }
}

struct BytesWithPermit {
    bytes: Bytes,
    _permit: MemoryPermit,
}

impl AsRef<[u8]> for BytesWithPermit {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use std::{
        pin::{Pin, pin},
        task::{Context, Poll, Waker},
    };

    use super::{Arc, MemoryPermit, MemoryPool, UNREAD_BYTES_MAX};

    /// Two requests may wait in a pool with this budget.
    const BUDGET: usize = 4 * UNREAD_BYTES_MAX as usize;

    fn pool() -> Arc<MemoryPool> {
        MemoryPool::new(BUDGET as u32)
    }

    fn holding(pool: &Arc<MemoryPool>, bytes: usize) -> MemoryPermit {
        let mut permit = pool.permit(10);
        assert!(permit.grow(bytes), "{bytes}");
        permit
    }

    fn poll<T>(future: Pin<&mut impl Future<Output = T>>) -> Poll<T> {
        future.poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn a_permit_acquires_and_releases_the_memory_that_its_message_needs() {
        let pool = pool();
        let used = || BUDGET - pool.parts[0].free_bytes.available_permits();
        let mut permit = pool.permit(10);
        assert!(permit.grow(10) && used() == 0, "small messages need none");
        assert!(permit.grow(30) && permit.grow(60) && permit.grow(50) && used() == 60);
        assert!(permit.resize(30) && used() == 30);
        let bytes = permit.attach_to("message".into());
        assert_eq!(used(), 30);
        drop(bytes);
        assert_eq!(used(), 0);
    }

    #[test]
    fn one_message_at_a_time_may_exceed_the_budget() {
        let pool = pool();
        let mut one = holding(&pool, 10 * BUDGET);
        let mut other = pool.permit(10);
        assert!(!other.resize(BUDGET + 1) && other.resize(BUDGET), "the others share the budget");
        assert!(one.resize(0) && other.resize(BUDGET + 1));
    }

    #[test]
    fn a_message_that_shrinks_to_its_share_frees_the_oversize_slot() {
        let pool = pool();
        let mut permit = holding(&pool, BUDGET / 2);
        assert!(permit.grow(2 * BUDGET));
        permit.shrink(BUDGET);
        assert!(!pool.permit(10).grow(2 * BUDGET));
        permit.shrink(BUDGET / 2);
        assert!(pool.permit(10).grow(2 * BUDGET));
    }

    #[test]
    fn larger_messages_leave_the_reserves_to_smaller_ones() {
        let pool = pool();
        let _large = [holding(&pool, BUDGET), holding(&pool, BUDGET)];
        let mut beginning = pool.permit(10);
        beginning.announce(BUDGET);
        assert!(!beginning.grow(100));
        let _medium = [(); 8].map(|()| holding(&pool, BUDGET / 32));
        assert!(!pool.permit(10).grow(BUDGET / 32));
        let _small = [(); 8].map(|()| holding(&pool, BUDGET / 64));
        assert!(!pool.permit(10).grow(100));
    }

    #[test]
    fn a_waiting_message_is_overtaken_only_by_messages_that_fit_into_a_reserve() {
        let pool = pool();
        let half = holding(&pool, BUDGET / 2);
        let _slot = holding(&pool, BUDGET);
        let mut permit = pool.permit(10);
        let mut waiting = pin!(permit.wait_to_repeat(BUDGET));
        assert!(poll(waiting.as_mut()).is_pending());
        assert!(!pool.permit(10).grow(BUDGET / 4) && pool.permit(10).grow(100));
        drop(half);
        assert!(poll(waiting).is_ready());
    }

    #[test]
    fn partially_received_requests_that_fill_the_budget_finish_one_after_the_other() {
        let pool = pool();
        let [mut first, mut second, mut third, mut fourth] =
            [(); 4].map(|()| holding(&pool, BUDGET / 4));
        assert_eq!(poll(pin!(first.wait_to_receive(BUDGET))), Poll::Ready(true));
        let mut second = pin!(second.wait_to_receive(BUDGET));
        let mut third = pin!(third.wait_to_receive(BUDGET));
        assert!(poll(second.as_mut()).is_pending() && poll(third.as_mut()).is_pending());
        assert_eq!(poll(pin!(fourth.wait_to_receive(BUDGET))), Poll::Ready(false));
        drop(first);
        assert_eq!((poll(second), poll(third)), (Poll::Ready(true), Poll::Pending));
    }
}
