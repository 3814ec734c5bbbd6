//! [`Budget`]: how much a thread may work before it must attend to something else, such as heartbeats.
//!
//! An entry's work limit (`work.rs`) decides whether the entry is refused, so it counts only work that is identical on
//! every replica. A budget only decides which thread runs something, so it counts everything that takes time on this
//! replica:
//!
//! ```text
//!                                  work limit    budget
//!   rows, responses, scripts          yes         yes
//!   deleted rows that a scan skips    no          yes
//!   what other replicas have cached   no          yes
//!   reads outside of entries          no          yes
//!   belongs to                        an entry    a turn of the thread, with all its entries and reads
//! ```
//! An operation that exhausts a budget has no effect, and is retried without a budget.

use alloc::{boxed::Box, sync::Arc};
use core::{
    fmt,
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
};

use crate::outcome::FatalError;

/// The budget of one turn of the consensus thread: a few milliseconds. Visiting a row in a scan costs 1.
pub const TURN_WORK_MAX: u64 = 40_000;

/// Copying or hashing this many bytes costs 1.
pub const COPIED_BYTES_PER_UNIT: usize = 256;

/// Encoding or decoding this many bytes of a request or a response costs 1.
pub const CODED_BYTES_PER_UNIT: usize = 64;

/// The cost of a search for a key.
pub(super) const SEARCH_COST: u64 = 4;

/// A budget with a deadline checks it after this much work.
const WORK_PER_CHECK: u64 = 256;

/// The work that a thread may still do in its turn. Clones share it, but only one thread uses them at a time. The
/// default has no limit and counts nothing.
#[derive(Clone, Debug, Default)]
pub struct Budget(Option<Arc<Limited>>);

struct Limited {
    limit: u64,
    used: AtomicU64,
    is_exhausted: AtomicBool,
    is_overdue: Box<dyn Fn() -> bool + Send + Sync>,
}

impl fmt::Debug for Limited {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:?} of {}", self.used, self.limit)
    }
}

impl Budget {
    /// A budget of `limit` units.
    #[must_use]
    pub fn new(limit: u64) -> Self {
        Self::with_deadline(limit, || false)
    }

    /// A budget that is also exhausted when `is_overdue` returns true. Counting work cannot detect that rows come from
    /// a slow disk.
    #[must_use]
    pub fn with_deadline(
        limit: u64,
        is_overdue: impl Fn() -> bool + Send + Sync + 'static,
    ) -> Self {
        let used = AtomicU64::new(0);
        let is_exhausted = AtomicBool::new(false);
        Self(Some(Arc::new(Limited {
            limit,
            used,
            is_exhausted,
            is_overdue: Box::new(is_overdue),
        })))
    }

    /// The work so far. The last step may have exceeded the limit.
    #[must_use]
    pub fn used(&self) -> u64 {
        self.0.as_ref().map_or(0, |budget| budget.used.load(Relaxed))
    }

    /// The work that is left; `None` without a limit.
    #[must_use]
    pub fn left(&self) -> Option<u64> {
        let limit = self.0.as_ref()?.limit;
        Some(if self.is_exhausted() { 0 } else { limit.saturating_sub(self.used()) })
    }

    /// How many bytes the remaining budget covers, at `bytes_per_unit` bytes per unit.
    #[must_use]
    pub fn bytes_left(&self, bytes_per_unit: usize) -> usize {
        let left = self.left().and_then(|left| usize::try_from(left).ok());
        left.map_or(usize::MAX, |left| left.saturating_mul(bytes_per_unit))
    }

    /// True if an operation exceeded the budget. Its result is then incomplete, even if it ignored the error.
    #[must_use]
    pub fn is_exhausted(&self) -> bool {
        self.0.as_ref().is_some_and(|budget| budget.is_exhausted.load(Relaxed))
    }

    /// True if another entry or request may begin, which requires half of the budget to be left. This keeps small ones
    /// from being interrupted and retried just because they come last.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.0.as_ref().is_none_or(|budget| {
            !self.is_exhausted() && self.used() <= budget.limit / 2 && !(budget.is_overdue)()
        })
    }

    /// Counts work that has been done, or that cannot be left to another thread.
    pub fn count(&self, work: u64) {
        let Some(budget) = &self.0 else {
            return;
        };
        let before = budget.used.load(Relaxed);
        let used = before.saturating_add(work);
        budget.used.store(used, Relaxed);
        let must_check = before / WORK_PER_CHECK != used / WORK_PER_CHECK;
        if used > budget.limit || must_check && (budget.is_overdue)() {
            budget.is_exhausted.store(true, Relaxed);
        }
    }

    /// Counts work that has been done.
    ///
    /// # Errors
    /// [`FatalError::TooMuchWork`] if the budget is exhausted.
    pub fn spend(&self, work: u64) -> Result<(), FatalError> {
        self.count(work);
        if self.is_exhausted() { Err(FatalError::TooMuchWork) } else { Ok(()) }
    }

    /// Counts work before it is done. If it does not fit, it uses up the rest of the budget and must not be done.
    ///
    /// # Errors
    /// [`FatalError::TooMuchWork`] if the budget is exhausted.
    #[inline]
    pub fn reserve(&self, work: u64) -> Result<(), FatalError> {
        if self.0.is_some() { self.reserve_limited(work) } else { Ok(()) }
    }

    fn reserve_limited(&self, work: u64) -> Result<(), FatalError> {
        match (&self.0, self.left()) {
            (Some(budget), Some(left)) if work > left => {
                self.count(left);
                budget.is_exhausted.store(true, Relaxed);
                Err(FatalError::TooMuchWork)
            }
            _ => self.spend(work),
        }
    }

    /// Counts the lookup of a row of `bytes` bytes.
    pub(super) fn read(&self, bytes: usize) -> Result<(), FatalError> {
        self.spend(SEARCH_COST + copy_cost(bytes))
    }
}

/// The cost of copying or hashing `bytes` bytes.
#[must_use]
pub const fn copy_cost(bytes: usize) -> u64 {
    (bytes / COPIED_BYTES_PER_UNIT) as u64
}

/// The cost of encoding or decoding `bytes` bytes.
#[must_use]
pub const fn coding_cost(bytes: usize) -> u64 {
    (bytes / CODED_BYTES_PER_UNIT) as u64
}
