//! [`StaleKeys`]: keys that have to be copied again as a whole, and how such a key is read.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
};

use bytes::Bytes;
use resp::Reply;
use tokio::sync::Notify;

use crate::{change::Change, ledger::Key, target::Args, value::SourceValue};

/// Keys that are copied in rounds. A round has the keys that were added before it began.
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

    /// Up to `count` keys of one database that are copied next. They stay stale until they are removed.
    pub(crate) fn next(&self, count: usize) -> Vec<Key> {
        let mut current = self.current.borrow_mut();
        if current.is_empty() && !self.waiting.borrow().is_empty() {
            *current = self.waiting.take();
            self.rounds.set(self.rounds.get() + 1);
        }
        let database = current.first().map(|key| key.0);
        current.iter().take_while(|key| Some(key.0) == database).take(count).cloned().collect()
    }

    /// True if the next keys begin a round.
    pub(crate) fn is_between_rounds(&self) -> bool {
        self.current.borrow().is_empty()
    }

    /// Ends the copy of a key. If it was added again since its round began, it is also in the next one.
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

/// The commands that read all of a key. Redis 6 has no `PEXPIRETIME`.
pub(crate) fn reads(name: &Bytes) -> [Args; 3] {
    ["dump", "pexpiretime", "pttl"].map(|command| vec![command.into(), name.clone()])
}

/// The change that gives a key the state in the replies to [`reads`]. The error is why there is none.
pub(crate) fn copy_of(key: &Key, [payload, date, ttl]: &[Reply; 3]) -> Result<Change, String> {
    let (database, name) = key.clone();
    let (payload, time, is_date) = match (payload, date, ttl) {
        // -2 says that the key has expired since its payload was read.
        (Reply::Nothing, ..)
        | (_, Reply::Integer(-2), _)
        | (_, Reply::Error(_), Reply::Integer(-2)) => {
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
    command.extend(is_date.then(|| Bytes::from("absttl")));
    Ok(Change { database, command })
}
