//! [`HashingQueue`]: the order in which waiting passwords are checked.
//!
//! Each check takes at least a twentieth of a second of processor time, on purpose, and consensus needs processors too.
//! So only a few run at once. Clients that send hundreds of wrong passwords must not block others:
//!
//! ```text
//! first   the fewest recent failures of this user from this address, then of the address alone
//! then    the latest arrival: the earlier ones have probably timed out, or belong to a flood
//! ```

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::{sync::oneshot, time::Instant};

/// Number of passwords that are checked at once.
const PARALLEL_MAX: usize = 2;

/// Number of logins that may wait. Beyond it, those with the lowest priority are refused.
const WAITING_MAX: usize = 512;

/// How long a failed login counts.
const FAILURE_LIFETIME: Duration = Duration::from_secs(60);

/// Number of failures that are remembered.
const FAILURES_MAX: usize = 8192;

/// A login attempt.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Login {
    /// The client's address.
    pub address: Option<IpAddr>,
    /// The user's name.
    pub user: String,
}

/// Too many logins are waiting, and the others have failed less often.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooManyLogins;

/// The queue of waiting logins.
#[derive(Debug, Default)]
pub(super) struct HashingQueue(Mutex<QueueState>);

/// A permit to compute a hash, which is released when it is dropped.
#[derive(Debug)]
pub(super) struct HashingSlot(Option<Arc<HashingQueue>>);

#[derive(Debug, Default)]
struct QueueState {
    in_flight: usize,
    waiters: Vec<Waiter>,
    /// Number of logins that have ever waited.
    arrivals: u64,
    /// Failed logins by address and user, and by address alone.
    failures: BTreeMap<(Option<IpAddr>, Option<u64>), Failures>,
}

#[derive(Debug)]
struct Waiter {
    login: Login,
    number: u64,
    slot: oneshot::Sender<HashingSlot>,
}

#[derive(Clone, Copy, Debug)]
struct Failures {
    count: u32,
    last: Instant,
}

impl HashingQueue {
    /// Waits until the password of `login` may be checked.
    pub(super) async fn take(self: &Arc<Self>, login: Login) -> Result<HashingSlot, TooManyLogins> {
        let slot = {
            let mut state = self.state();
            if state.in_flight < PARALLEL_MAX {
                state.in_flight += 1;
                return Ok(HashingSlot(Some(Arc::clone(self))));
            }
            state.arrivals += 1;
            let (sender, slot) = oneshot::channel();
            let number = state.arrivals;
            state.waiters.push(Waiter { login, number, slot: sender });
            if state.waiters.len() > WAITING_MAX {
                state.drop_last();
            }
            slot
        };
        slot.await.map_err(|_| TooManyLogins)
    }

    /// Records that `login` had a wrong password.
    pub(super) fn record_failure(&self, login: &Login) {
        self.state().add_failure(login, Instant::now());
    }

    fn state(&self) -> MutexGuard<'_, QueueState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for HashingSlot {
    fn drop(&mut self) {
        let Some(queue) = self.0.take() else {
            return;
        };
        let mut state = queue.state();
        while let Some(next) = state.pop_next() {
            match next.slot.send(Self(Some(Arc::clone(&queue)))) {
                Ok(()) => return,
                // That caller has given up, so the slot goes to the next one.
                Err(mut slot) => slot.0 = None,
            }
        }
        state.in_flight -= 1;
    }
}

impl QueueState {
    fn pop_next(&mut self) -> Option<Waiter> {
        let indexes = 0..self.waiters.len();
        let index = indexes.min_by_key(|index| self.priority(&self.waiters[*index]))?;
        Some(self.waiters.swap_remove(index))
    }

    fn drop_last(&mut self) {
        let indexes = 0..self.waiters.len();
        if let Some(index) = indexes.max_by_key(|index| self.priority(&self.waiters[*index])) {
            self.waiters.swap_remove(index);
        }
    }

    /// The login with the smallest value comes first.
    fn priority(&self, waiter: &Waiter) -> (u32, u32, Reverse<u64>) {
        let [by_login, by_address] = keys(&waiter.login).map(|key| {
            self.failures
                .get(&key)
                .filter(|failures| failures.last.elapsed() < FAILURE_LIFETIME)
                .map_or(0, |failures| failures.count)
        });
        (by_login, by_address, Reverse(waiter.number))
    }

    fn add_failure(&mut self, login: &Login, now: Instant) {
        if self.failures.len() >= FAILURES_MAX {
            self.failures
                .retain(|_, failures| now.duration_since(failures.last) < FAILURE_LIFETIME);
        }
        for key in keys(login) {
            // When the table is full, failures still count for known addresses.
            if self.failures.len() < FAILURES_MAX || self.failures.contains_key(&key) {
                let failures = self.failures.entry(key).or_insert(Failures { count: 0, last: now });
                *failures = Failures { count: failures.count.saturating_add(1), last: now };
            }
        }
    }
}

/// The keys under which failures of a login are counted.
fn keys(login: &Login) -> [(Option<IpAddr>, Option<u64>); 2] {
    let user = xxhash_rust::xxh3::xxh3_64(login.user.as_bytes());
    [(login.address, Some(user)), (login.address, None)]
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, time::Duration};

    use tokio::{task::yield_now, time::timeout};

    use super::{HashingQueue, HashingSlot, Login, PARALLEL_MAX, TooManyLogins, WAITING_MAX};

    fn login(last: u8, user: &str) -> Login {
        Login { address: Some([10, 0, 0, last].into()), user: user.to_owned() }
    }

    /// Takes all slots, so that other logins must wait.
    async fn fill_slots(queue: &Arc<HashingQueue>) -> Vec<HashingSlot> {
        let mut in_flight = Vec::new();
        for _ in 0..PARALLEL_MAX {
            in_flight.push(queue.take(login(9, "busy")).await.unwrap());
        }
        in_flight
    }

    #[tokio::test]
    async fn logins_are_served_by_fewest_failures_and_then_newest_first() {
        let queue = Arc::new(HashingQueue::default());
        let in_flight = fill_slots(&queue).await;
        queue.record_failure(&login(1, "ann"));
        let (started, mut started_receiver) = tokio::sync::mpsc::unbounded_channel();
        for (last, user) in [(1, "ann"), (1, "bob"), (2, "ann"), (2, "eve"), (1, "ann")] {
            let queue = Arc::clone(&queue);
            let started = started.clone();
            tokio::spawn(async move {
                let slot = queue.take(login(last, user)).await.unwrap();
                started.send((last, user)).unwrap();
                drop(slot);
            });
            yield_now().await;
        }
        drop((in_flight, started));
        let mut arrivals = Vec::new();
        while let Some(login) = started_receiver.recv().await {
            arrivals.push(login);
        }
        assert_eq!(arrivals, [(2, "eve"), (2, "ann"), (1, "bob"), (1, "ann"), (1, "ann")]);
    }

    #[tokio::test]
    async fn a_cancelled_login_frees_its_slot() {
        let queue = Arc::new(HashingQueue::default());
        let in_flight = fill_slots(&queue).await;
        for _ in 0..3 {
            let waiting = queue.take(login(1, "ann"));
            assert!(timeout(Duration::from_millis(1), waiting).await.is_err());
        }
        drop(in_flight);
        assert_eq!(fill_slots(&queue).await.len(), PARALLEL_MAX);
        assert_eq!(queue.state().in_flight, 0);
    }

    #[tokio::test]
    async fn the_login_with_most_failures_is_dropped_from_a_full_queue() {
        let queue = Arc::new(HashingQueue::default());
        let _in_flight = fill_slots(&queue).await;
        queue.record_failure(&login(1, "ann"));
        let wait = |login: Login| {
            let queue = Arc::clone(&queue);
            tokio::spawn(async move { queue.take(login).await.map(drop) })
        };
        let failed = wait(login(1, "ann"));
        yield_now().await;
        for _ in 0..WAITING_MAX {
            wait(login(2, "bob"));
        }
        assert_eq!(failed.await.unwrap(), Err(TooManyLogins));
    }
}
