//! The limit of open files, which all tests of a program share. In a terminal of macOS it is only 256.

use std::sync::Mutex;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises the limit to `count`, or as far as the hard limit allows.
pub(crate) fn raise_open_files(count: u64) {
    // Otherwise a thread could lower the limit that another one has just raised.
    static CHANGE: Mutex<()> = Mutex::new(());
    let _lock = CHANGE.lock();
    let limit = getrlimit(Resource::Nofile);
    let allowed = limit.maximum.unwrap_or(u64::MAX).min(count);
    if limit.current.is_some_and(|current| current < allowed) {
        let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(allowed), ..limit });
    }
}

/// Lets this process open `count` files. A test that calls this is marked `#[ignore]`.
///
/// # Panics
/// If the system's hard limit is lower than `count`.
#[track_caller]
pub fn require_open_files(count: u64) {
    raise_open_files(count);
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    assert!(limit >= count, "this test needs {count} open files, but the limit is {limit}");
}
