//! [`ConnectionLimit`]: a counting semaphore for connections, which also bounds their threads and file descriptors.

use std::{
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

/// How often a waiting thread checks whether its link still exists.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(crate) struct ConnectionLimit {
    count_max: usize,
    count: Mutex<usize>,
    released: Condvar,
}

/// One slot of a [`ConnectionLimit`], which is released when the permit is dropped.
pub(crate) struct Permit(Arc<ConnectionLimit>);

impl ConnectionLimit {
    pub(crate) fn new(count_max: usize) -> Arc<Self> {
        Arc::new(Self { count_max, count: Mutex::new(0), released: Condvar::new() })
    }

    /// Waits until there is room for another connection. Returns `None` if the wait is canceled.
    pub(crate) fn acquire(self: &Arc<Self>, is_canceled: impl Fn() -> bool) -> Option<Permit> {
        let mut count = self.count();
        while *count == self.count_max {
            if is_canceled() {
                return None;
            }
            let waited = self.released.wait_timeout(count, POLL_INTERVAL);
            (count, _) = waited.unwrap_or_else(PoisonError::into_inner);
        }
        *count += 1;
        Some(Permit(Arc::clone(self)))
    }

    /// True at 90% of the limit or more. The margin keeps the result stable while individual connections are replaced.
    pub(crate) fn is_nearly_reached(&self) -> bool {
        *self.count() >= self.count_max - self.count_max / 10
    }

    fn count(&self) -> MutexGuard<'_, usize> {
        self.count.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *self.0.count() -= 1;
        self.0.released.notify_one();
    }
}
