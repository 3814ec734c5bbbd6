//! [`yield_if_due`]: lets a flush of the tables give way to the threads that serve requests.
//!
//! Despite its low priority, the scheduler would let the flush use its whole time slice while requests wait for the
//! processor. But a thread that yields loses the rest of its slice, so on a busy machine it would hardly run at all.
//! Therefore it runs longer after a long wait.

use std::{
    cell::Cell,
    thread,
    time::{Duration, Instant},
};

/// The shortest time between two yields.
const RUN_TIME_MIN: Duration = Duration::from_micros(100);

/// Yields take at most this many times as long as the work between them.
const WAIT_TO_RUN_MAX: u32 = 4;

/// Most calls come after a single pair, for which reading the clock would be a large part of the work.
const CALLS_PER_CLOCK_READ: u8 = 8;

thread_local! {
    static CALLS: Cell<u8> = const { Cell::new(0) };
    static NEXT_YIELD: Cell<Option<Instant>> = const { Cell::new(None) };
    static IS_HURRIED: Cell<bool> = const { Cell::new(false) };
}

/// Stops or resumes the yields of this thread.
pub(super) fn set_hurried(is_hurried: bool) {
    IS_HURRIED.set(is_hurried);
}

/// Yields the processor if this thread has run long enough since the last time.
pub(super) fn yield_if_due() {
    CALLS.set((CALLS.get() + 1) % CALLS_PER_CLOCK_READ);
    if CALLS.get() != 0 || IS_HURRIED.get() {
        return;
    }
    let start = Instant::now();
    if NEXT_YIELD.get().is_some_and(|next| start < next) {
        return;
    }
    thread::yield_now();
    let end = Instant::now();
    NEXT_YIELD.set(Some(end + ((end - start) / WAIT_TO_RUN_MAX).max(RUN_TIME_MIN)));
}
