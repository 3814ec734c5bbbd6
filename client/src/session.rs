//! Idempotency keys: each request has a client id and a serial number, so that it takes effect once, however often it
//! is sent.
//!
//! A cluster stores the last responses of each client id. So a session has one request in flight at a time, and there
//! are as many sessions as there have been concurrent requests.

use std::{
    hash::{BuildHasher, RandomState},
    sync::{Mutex, PoisonError},
};

/// The increment between a session's serial numbers. A cluster keeps this many response slots per client, indexed by
/// the serial modulo this number. So a session always uses the same slot, and each response replaces the previous one.
const SERIAL_STEP: u64 = 32;

/// The idempotency key of one request.
#[derive(Debug)]
pub(crate) struct Session {
    client_id: String,
    serial: u64,
}

impl Session {
    /// The key as header lines of a request.
    pub(crate) fn headers(&self) -> String {
        format!("x-client-id: {}\r\nx-serial: {}\r\n", self.client_id, self.serial)
    }
}

/// Sessions without a request in flight.
#[derive(Debug, Default)]
pub(crate) struct IdleSessions {
    idle: Mutex<Vec<Session>>,
}

impl IdleSessions {
    /// Returns a session with an unused serial number.
    pub(crate) fn take(&self) -> Session {
        let idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
        idle.map_or_else(
            || Session { client_id: random_client_id(), serial: 1 },
            |last| Session { serial: last.serial + SERIAL_STEP, ..last },
        )
    }

    /// Makes a session available again after its request has ended.
    pub(crate) fn put_back(&self, session: Session) {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner).push(session);
    }
}

/// A client id that no other client has.
fn random_client_id() -> String {
    format!("{:016x}{:016x}", random_u64(), random_u64())
}

/// A random number. The standard library seeds its hash maps from the system's random source.
pub(crate) fn random_u64() -> u64 {
    RandomState::new().hash_one(std::process::id())
}

#[cfg(test)]
mod tests {
    use super::IdleSessions;

    #[test]
    fn concurrent_requests_use_different_sessions_and_later_ones_reuse_them() {
        let sessions = IdleSessions::default();
        let first = sessions.take();
        let second = sessions.take();
        assert_ne!(first.client_id, second.client_id);
        assert_eq!((first.client_id.len(), first.serial), (32, 1));
        let name = first.client_id.clone();
        sessions.put_back(first);
        let third = sessions.take();
        assert_eq!((third.client_id, third.serial), (name, 33));
    }
}
