//! Concurrency limits that scale with the number of cores, so that the load per core is about the same on every
//! machine.

use std::thread;

/// The number of tests that share a core, if they mostly wait for processes.
const WAITING_TESTS_PER_CORE: usize = 4;

/// The number of cores, but at least two, because much of the work is waiting.
pub(crate) fn count() -> usize {
    thread::available_parallelism().map_or(1, usize::from).max(2)
}

/// The number of steps that run at a time in a lane. Each step also runs more tests at a time on a larger machine, so
/// both numbers grow with the square root of the cores.
pub(crate) fn steps_per_lane() -> usize {
    (2 * count()).isqrt()
}

/// The number of tests that a step runs at a time, if they mostly wait for processes.
pub(crate) fn waiting_tests() -> usize {
    WAITING_TESTS_PER_CORE * count() / steps_per_lane()
}

/// The number of browsers that run concurrently.
pub(crate) fn browsers() -> usize {
    waiting_tests() * 3 / 4
}
