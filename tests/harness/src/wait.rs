//! Waits for conditions. This is the only place where tests poll.

use std::{
    thread,
    time::{Duration, Instant},
};

/// The longest wait for anything that should happen soon. It does not test speed: even a busy machine stays far below
/// it.
pub const TIMEOUT: Duration = Duration::from_secs(90);

/// The pause between two attempts doubles up to this, so that long waits leave the processors to other tests.
const PAUSE_MAX: Duration = Duration::from_millis(40);

/// Calls `attempt` until it returns a value.
///
/// # Panics
/// After [`TIMEOUT`].
#[track_caller]
pub fn wait_for<T>(what: &str, attempt: impl FnMut() -> Option<T>) -> T {
    wait_for_within(TIMEOUT, what, attempt)
}

/// Calls `condition` until it holds.
///
/// # Panics
/// After [`TIMEOUT`].
#[track_caller]
pub fn wait_until(what: &str, condition: impl FnMut() -> bool) {
    wait_until_within(TIMEOUT, what, condition);
}

/// Like [`wait_until`], for something that takes long even on an idle machine.
///
/// # Panics
/// After `timeout`.
#[track_caller]
pub fn wait_until_within(timeout: Duration, what: &str, condition: impl FnMut() -> bool) {
    assert!(poll_until(timeout, condition), "waited {timeout:?} in vain: {what}");
}

/// Like [`wait_for`], for something that takes long even on an idle machine.
///
/// # Panics
/// After `timeout`.
#[track_caller]
pub fn wait_for_within<T>(timeout: Duration, what: &str, attempt: impl FnMut() -> Option<T>) -> T {
    let Some(found) = poll(timeout, attempt) else {
        panic!("waited {timeout:?} in vain: {what}");
    };
    found
}

/// Checks that something does not happen. A slow machine can hide a bug from this check, but cannot make it fail.
///
/// # Panics
/// As soon as `condition` does not hold.
#[track_caller]
pub fn holds_for(duration: Duration, what: &str, mut condition: impl FnMut() -> bool) {
    let is_broken = poll_until(duration, || !condition());
    assert!(!is_broken, "this did not hold for {duration:?}: {what}");
}

/// Calls `condition` until it holds. Returns false if `timeout` passes first.
pub(crate) fn poll_until(timeout: Duration, mut condition: impl FnMut() -> bool) -> bool {
    poll(timeout, || if condition() { Some(()) } else { None }).is_some()
}

/// Calls `attempt` until it returns a value. The last attempt begins after `timeout` has passed.
pub(crate) fn poll<T>(timeout: Duration, mut attempt: impl FnMut() -> Option<T>) -> Option<T> {
    let start = Instant::now();
    let mut pause = Duration::from_millis(1);
    loop {
        let is_last = start.elapsed() >= timeout;
        let found = attempt();
        if found.is_some() || is_last {
            return found;
        }
        thread::sleep(pause);
        pause = (pause * 2).min(PAUSE_MAX);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{holds_for, wait_for_within};

    #[test]
    #[should_panic(expected = "in vain: a miracle")]
    fn a_wait_that_times_out_names_its_condition() {
        wait_for_within(Duration::ZERO, "a miracle", || None::<()>);
    }

    #[test]
    #[should_panic(expected = "did not hold")]
    fn a_condition_that_stops_holding_fails_the_test() {
        let mut results = [true, true, false].into_iter();
        holds_for(Duration::MAX, "it is true", || results.next() == Some(true));
    }
}
