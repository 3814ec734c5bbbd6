//! [`Clock`]: the time against which certificates are checked.

use std::time::{SystemTime, UNIX_EPOCH};

use rustls::{pki_types::UnixTime, time_provider::TimeProvider};

/// A wall clock for rustls, whose default clock panics if the time is before 1970. With this clock, such a time only
/// means that no certificate is valid yet.
#[derive(Debug)]
pub(crate) struct Clock(pub(crate) fn() -> SystemTime);

impl TimeProvider for Clock {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(self.0().duration_since(UNIX_EPOCH).unwrap_or_default()))
    }
}
