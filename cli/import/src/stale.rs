//! [`StaleKeys`]: the keys that must be copied again in full, and the commands that read such a key.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
};

use bytes::Bytes;
use resp::Reply;
use tokio::sync::Notify;

use crate::{change::Change, ledger::Key, target::Args, value::SourceValue};

/// The reply of `PEXPIRETIME` and `PTTL` for a key that does not exist.
const NO_SUCH_KEY: i64 = -2;

/// A queue of stale keys, which are copied in rounds. A round covers the keys that were added before it began.
#[derive(Debug, Default)]
pub(crate) struct StaleKeys {
    waiting: RefCell<BTreeSet<Key>>,
    /// The keys of the current round that are not copied yet.
    current: RefCell<BTreeSet<Key>>,
    /// How many rounds have begun.
    rounds: Cell<u64>,
    changed: Notify,
}

impl StaleKeys {
    pub(crate) fn add(&self, key: Key) {
        self.waiting.borrow_mut().insert(key);
        self.changed.notify_waiters();
    }

    pub(crate) fn contains(&self, key: &Key) -> bool {
        self.waiting.borrow().contains(key) || self.current.borrow().contains(key)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.borrow().is_empty() && self.current.borrow().is_empty()
    }

    /// Returns up to `count` keys to copy next, all from one database. They stay stale until [`Self::remove`] is
    /// called.
    pub(crate) fn next(&self, count: usize) -> Vec<Key> {
        let mut current = self.current.borrow_mut();
        if current.is_empty() && !self.waiting.borrow().is_empty() {
            *current = self.waiting.take();
            self.rounds.set(self.rounds.get() + 1);
        }
        let database = current.first().map(|key| key.0);
        current.iter().take_while(|key| Some(key.0) == database).take(count).cloned().collect()
    }

    /// True if no round is in progress.
    pub(crate) fn is_between_rounds(&self) -> bool {
        self.current.borrow().is_empty()
    }

    /// Marks a key as copied in this round. If the key has been added again meanwhile, the next round copies it again.
    pub(crate) fn remove(&self, key: &Key) {
        self.current.borrow_mut().remove(key);
        self.changed.notify_waiters();
    }

    /// Waits until there is a stale key.
    pub(crate) async fn wait_for_any(&self) {
        self.wait_until(|| !self.is_empty()).await;
    }

    /// Waits until the keys that are stale now are copied, however often they change meanwhile.
    pub(crate) async fn wait_until_copied(&self) {
        // Wait for the current round to finish, and for the next one too if keys are already waiting for it.
        let round = self.rounds.get() + u64::from(!self.waiting.borrow().is_empty());
        self.wait_until(|| self.rounds.get() >= round + u64::from(!self.is_between_rounds())).await;
    }

    async fn wait_until(&self, condition: impl Fn() -> bool) {
        loop {
            let changed = self.changed.notified();
            if condition() {
                return;
            }
            changed.await;
        }
    }
}

/// The commands that read a key's value and expiry. `PTTL` is the fallback for Redis 6, which lacks `PEXPIRETIME`.
pub(crate) fn reads(name: &Bytes) -> [Args; 3] {
    ["dump", "pexpiretime", "pttl"].map(|command| vec![command.into(), name.clone()])
}

/// Turns the replies to [`reads`] into a `RESTORE` or `DEL`. The error explains why the key cannot be copied.
pub(crate) fn copy_of(key: &Key, [payload, date, ttl]: &[Reply; 3]) -> Result<Change, String> {
    let (database, name) = key.clone();
    let (payload, time, is_date) = match (payload, date, ttl) {
        // The key does not exist, or it expired after its payload was read.
        (Reply::Nothing, ..)
        | (_, Reply::Integer(NO_SUCH_KEY), _)
        | (_, Reply::Error(_), Reply::Integer(NO_SUCH_KEY)) => {
            return Ok(Change { database, command: vec!["del".into(), name] });
        }
        (Reply::Bytes(payload), Reply::Integer(date), _) => (payload, *date, true),
        (Reply::Bytes(payload), _, Reply::Integer(ttl)) => (payload, *ttl, false),
        _ => {
            return Err(payload
                .error()
                .or_else(|| ttl.error())
                .unwrap_or("an unexpected reply")
                .to_owned());
        }
    };

    // For `RESTORE`, 0 means that the key does not expire.
    let time = Bytes::from(if time < 0 { 0 } else { time.max(1) }.to_string());
    let payload = SourceValue::of_payload(payload)?.payload()?;
    let mut command = vec!["restore".into(), name, time, payload, "replace".into()];
    if is_date {
        command.push("absttl".into());
    }
    Ok(Change { database, command })
}
