//! [`SessionPool`]: idempotency keys for the commands that a node itself repeats when their outcome is unknown.
//!
//! The cluster stores an idempotency key for an hour, so per-connection keys would pile up. Instead, a request borrows
//! one slot of the sessions table, and the next request overwrites the slot with a higher serial. A late copy of the
//! first request then counts as forgotten, and is not executed.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use kernel::{ClientId, Session};
use replica::{
    RequestError,
    sessions::{WINDOW, pooled_client},
};

/// The idempotency keys of one process. It is cheap to clone.
#[derive(Clone, Debug)]
pub struct SessionPool {
    first_client: u64,
    slots: Arc<Mutex<Slots>>,
}

#[derive(Debug, Default)]
struct Slots {
    count: u64,
    /// The number and the next serial of each free slot. The lowest slot is reused first, so that extra slots from a
    /// burst can expire.
    free: BinaryHeap<Reverse<(u64, u64)>>,
}

/// The idempotency key of one request. Keep it for as long as the request may be retried.
#[derive(Debug)]
pub struct PooledSession {
    pool: SessionPool,
    slot: u64,
    serial: u64,
}

impl SessionPool {
    /// A pool whose clients are numbered from `first_client`, which should be random. A node's id and incarnation would
    /// not do: they occur again in a cluster that was restored from a backup, with the stored responses.
    #[must_use]
    pub fn new(first_client: u64) -> Self {
        Self { first_client, slots: Arc::default() }
    }

    /// Returns an idempotency key that no other request has used.
    #[must_use]
    pub fn take(&self) -> PooledSession {
        let mut slots = self.slots();
        let Reverse((slot, serial)) = slots.free.pop().unwrap_or_else(|| {
            let slot = slots.count;
            slots.count += 1;
            Reverse((slot, slot % WINDOW))
        });
        PooledSession { pool: self.clone(), slot, serial }
    }

    fn slots(&self) -> MutexGuard<'_, Slots> {
        self.slots.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl PooledSession {
    /// The key for each attempt of the request.
    #[must_use]
    pub fn session(&self) -> Session {
        let client = pooled_client(self.pool.first_client.wrapping_add(self.slot / WINDOW));
        Session::new(client, self.serial)
    }
}

impl Drop for PooledSession {
    fn drop(&mut self) {
        self.pool.slots().free.push(Reverse((self.slot, self.serial + WINDOW)));
    }
}

/// Pooled idempotency keys for a client that numbers its requests, but can retry them only on the same connection.
#[derive(Debug)]
pub struct ConnectionSessions {
    pool: SessionPool,
    client: Option<ClientId>,
    /// The client's latest serials with their keys, indexed by serial modulo the window size, as the cluster would
    /// store them.
    window: BTreeMap<u64, (u64, PooledSession)>,
}

impl ConnectionSessions {
    /// The keys of a new connection.
    #[must_use]
    pub const fn new(pool: SessionPool) -> Self {
        Self { pool, client: None, window: BTreeMap::new() }
    }

    /// The pooled key to use instead of the client's key. Only keys with the connection's first client id are replaced,
    /// which bounds the connection's share of the pool.
    ///
    /// # Errors
    /// [`RequestError::Forgotten`] if the serial is too old to be recognised.
    pub fn replace(&mut self, session: Session) -> Result<Session, RequestError> {
        if *self.client.get_or_insert(session.client) != session.client {
            return Ok(session);
        }
        let take = || (session.serial, self.pool.take());
        let (serial, key) = self.window.entry(session.serial % WINDOW).or_insert_with(take);
        if *serial > session.serial {
            return Err(RequestError::Forgotten);
        }
        if *serial != session.serial {
            (*serial, *key) = take();
        }
        Ok(Session { fingerprint: session.fingerprint, ..key.session() })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use kernel::Rng;

    use super::{
        ClientId, ConnectionSessions, PooledSession, RequestError, Session, SessionPool, WINDOW,
    };

    #[test]
    fn a_connection_gets_the_same_key_for_the_same_serial_and_returns_its_slots() {
        let pool = SessionPool::new(0);
        let sent =
            |client, serial| Session { client: ClientId(client), serial, fingerprint: Some(7) };
        for _ in 0..10 {
            let mut connection = ConnectionSessions::new(pool.clone());
            let [first, second, repeated, later] =
                [1, 2, 1, 1 + WINDOW].map(|serial| connection.replace(sent(1, serial)).unwrap());
            assert_eq!((repeated, repeated.fingerprint), (first, Some(7)));
            assert!(first != second && first != later);
            assert_eq!(connection.replace(sent(1, 1)), Err(RequestError::Forgotten));
            assert_eq!(connection.replace(sent(2, 2)), Ok(sent(2, 2)));
        }
        assert_eq!(pool.slots().count, 3);
    }

    #[test]
    fn a_session_row_is_reused_only_after_its_request_ends_and_with_a_higher_serial() {
        const IN_FLIGHT: usize = 100;
        let row = |key: &PooledSession| (key.session().client, key.session().serial % WINDOW);
        let pool = SessionPool::new(u64::MAX);
        let mut rng = Rng::new(1);
        let mut in_flight = Vec::new();
        let mut serials = BTreeMap::new();
        for _ in 0..100 {
            while in_flight.len() < IN_FLIGHT {
                let key = pool.take();
                assert!(in_flight.iter().all(|other| row(other) != row(&key)));
                let serial = key.session().serial;
                assert!(serials.insert(row(&key), serial) < Some(serial));
                in_flight.push(key);
            }
            in_flight.retain(|_| rng.ratio(1, 2));
        }
        assert_eq!(serials.len(), IN_FLIGHT);
        drop(in_flight);
        assert_eq!(pool.take().slot, 0);
    }
}
