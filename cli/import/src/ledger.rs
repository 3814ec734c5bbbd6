//! [`Ledger`]: distinguishes the keys that clients have written on the store from the keys that the import wrote.
//!
//! Each key in the store has a revision, which identifies the log entry that last wrote it. The ledger records the
//! revision of the import's own last write. If the two revisions differ, a client has written the key. Consumer groups
//! change without a new revision, so the ledger also records a hash of each stream's groups.
//!
//! The ledger is kept in memory. A resumed import starts with only [`OwnRevisions`], which are saved in the bookmark.

use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    fmt,
    hash::{BuildHasher, RandomState},
};

use bytes::Bytes;
use resp::Reply;

/// A database number and a key name.
pub(crate) type Key = (u64, Bytes);

/// A sentinel revision that marks a key as written by a client.
const BY_CLIENT: u64 = u64::MAX;

/// How many ranges of revisions are stored with each transaction.
const RANGES_MAX: usize = 128;

/// The number of leading items per group in `XINFO GROUPS` that are the same in all Redis versions.
const GROUP_ITEMS: usize = 8;

/// The metadata of a key in the store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeyState {
    /// The revision of the last write, or 0 if the key does not exist.
    pub(crate) revision: u64,
    /// The expiry time in Unix milliseconds, or 0 if the key never expires.
    pub(crate) expires_ms: u64,
    /// The hash of the consumer groups of a stream; 0 if it has none.
    pub(crate) groups: Option<u64>,
}

/// Who last changed a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Author {
    /// The import wrote the key last, or the key has not changed since the import began.
    Import,
    Client,
    /// The import wrote the key, and it has since been deleted by a client, or has expired or been evicted.
    Remover,
}

/// The revisions in which no client has written a key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct OwnRevisions {
    /// All revisions up to and including this one are free of client writes.
    through: u64,
    /// Inclusive ranges of later revisions that belong to the import's transactions.
    ranges: VecDeque<(u64, u64)>,
    /// True once a client's write has been detected.
    has_clients: bool,
}

/// The state of each key after the import's last write to it.
#[derive(Debug, Default)]
pub(crate) struct Ledger {
    hasher: RandomState,
    /// The revisions, by database and hash of the key name. Hashes take less memory than names.
    revisions: BTreeMap<u64, HashMap<u64, u64>>,
    /// The expiry times, indexed like `revisions`.
    dates: BTreeMap<u64, HashMap<u64, u64>>,
    /// The hash of each stream's consumer groups.
    streams: BTreeMap<Key, u64>,
    /// Determines the author of keys that are not in `revisions`.
    inherited: OwnRevisions,
    /// The revisions that are saved in the bookmark, in case this import must be resumed.
    pub(crate) own: OwnRevisions,
    /// True if the import has written keys that are not in `revisions`.
    pub(crate) is_partial: bool,
}

impl OwnRevisions {
    pub(crate) fn through(revision: u64) -> Self {
        Self { through: revision, ..Self::default() }
    }

    fn contains(&self, revision: u64) -> bool {
        revision <= self.through
            || self.ranges.iter().any(|(first, last)| (*first..=*last).contains(&revision))
    }

    pub(crate) fn add(&mut self, revision: u64) {
        match self.ranges.back_mut() {
            _ if revision <= self.through => {}
            Some((_, last)) if revision <= *last + 1 => *last = revision.max(*last),
            _ => self.ranges.push_back((revision, revision)),
        }
        // Dropping a range is safe: its keys then count as written by clients, and are never overwritten.
        if self.ranges.len() > RANGES_MAX {
            self.ranges.pop_front();
        }
    }

    /// True if old ranges will soon be dropped, unless [`Self::confirm`] merges them first.
    pub(crate) fn needs_confirmation(&self) -> bool {
        !self.has_clients && self.ranges.len() >= RANGES_MAX / 2
    }

    /// Records that the keys last written at or before `revision` include none that a client wrote.
    pub(crate) fn confirm(&mut self, revision: u64) {
        if !self.has_clients {
            self.through = self.through.max(revision);
            self.ranges.retain(|(_, last)| *last > revision);
        }
    }

    /// Parses what [`fmt::Display`] writes.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split(',');
        let through = parts.next()?.parse().ok()?;
        let has_clients = parts.next()?.parse().ok()?;
        let range = |part: &str| {
            let (first, last) = part.split_once('-')?;
            Some((first.parse().ok()?, last.parse().ok()?))
        };
        Some(Self { through, has_clients, ranges: parts.map(range).collect::<Option<_>>()? })
    }
}

impl fmt::Display for OwnRevisions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{},{}", self.through, self.has_clients)?;
        self.ranges.iter().try_for_each(|(first, last)| write!(formatter, ",{first}-{last}"))
    }
}

impl Ledger {
    pub(crate) fn new(own: OwnRevisions, is_partial: bool) -> Self {
        Self { inherited: own.clone(), own, is_partial, ..Self::default() }
    }

    fn revision(&self, key: &Key) -> Option<u64> {
        let (database, name) = key;
        self.revisions.get(database)?.get(&self.hasher.hash_one(name)).copied()
    }

    /// True if this run of the import has recorded the key.
    pub(crate) fn contains(&self, key: &Key) -> bool {
        self.revision(key).is_some()
    }

    pub(crate) fn is_by_client(&self, key: &Key) -> bool {
        self.revision(key) == Some(BY_CLIENT)
    }

    pub(crate) fn is_stream(&self, key: &Key) -> bool {
        self.streams.contains_key(key)
    }

    /// True if the expiry time that the import gave the key has passed.
    pub(crate) fn is_due(&self, key: &Key, now_ms: u64) -> bool {
        let (database, name) = key;
        let date =
            self.dates.get(database).and_then(|dates| dates.get(&self.hasher.hash_one(name)));
        date.is_some_and(|date| *date <= now_ms)
    }

    /// Determines who last changed a key, given its current state in the store.
    pub(crate) fn author(&self, key: &Key, state: KeyState) -> Author {
        let has_same_groups = self.streams.get(key).is_none_or(|hash| Some(*hash) == state.groups);
        match self.revision(key) {
            Some(BY_CLIENT) => Author::Client,
            Some(_) if state.revision == 0 => Author::Remover,
            Some(revision) if revision == state.revision && has_same_groups => Author::Import,
            None if self.inherited.contains(state.revision) => Author::Import,
            _ => Author::Client,
        }
    }

    /// Records the state in which the import has left a key.
    pub(crate) fn record(&mut self, key: &Key, state: KeyState) {
        if self.is_by_client(key) {
            return;
        }

        let revisions = self.revisions.entry(key.0).or_default();
        let hash = self.hasher.hash_one(&key.1);
        match state.revision {
            0 => revisions.remove(&hash),
            revision => revisions.insert(hash, revision),
        };

        let dates = self.dates.entry(key.0).or_default();
        match state.expires_ms {
            0 => dates.remove(&hash),
            date => dates.insert(hash, date),
        };

        match state.groups {
            // The name may be a slice of a large buffer. Copying it lets that buffer be freed.
            Some(groups) => self.streams.insert((key.0, Bytes::copy_from_slice(&key.1)), groups),
            None => self.streams.remove(key),
        };
    }

    /// Records that a key belongs to the clients from now on.
    pub(crate) fn record_client(&mut self, key: &Key) {
        self.revisions.entry(key.0).or_default().insert(self.hasher.hash_one(&key.1), BY_CLIENT);
        self.streams.remove(key);
        self.own.has_clients = true;
    }

    /// Records that the import has emptied a database.
    pub(crate) fn record_flush(&mut self, database: u64) {
        self.revisions.remove(&database);
        self.dates.remove(&database);
        self.streams.retain(|key, _| key.0 != database);
    }

    /// Records that the import has given all keys of a database a new revision.
    pub(crate) fn record_swap(&mut self, database: u64, revision: u64) {
        self.record_flush(database);
        self.inherited.ranges.push_back((revision, revision));
        self.is_partial = true;
    }

    /// The streams that have consumer groups, each with the hash of its groups.
    pub(crate) fn groups(&self) -> Vec<(Key, u64)> {
        let with_groups = self.streams.iter().filter(|(_, hash)| **hash != 0);
        with_groups.map(|(key, hash)| (key.clone(), *hash)).collect()
    }

    /// Hashes a reply to `XINFO GROUPS`, ignoring the order of the groups. Returns `None` if the key is not a stream.
    pub(crate) fn hash_groups(&self, reply: Reply) -> Option<u64> {
        let Reply::List(groups) = reply else {
            return None;
        };
        let hash = |group: Reply| {
            self.hasher.hash_one(group.items().into_iter().take(GROUP_ITEMS).collect::<Vec<_>>())
        };
        Some(groups.into_iter().map(hash).fold(0, u64::wrapping_add))
    }
}

#[cfg(test)]
mod tests {
    use super::{Author, KeyState, Ledger, OwnRevisions, RANGES_MAX};

    #[test]
    fn a_key_that_changed_after_it_was_copied_is_not_attributed_to_the_import() {
        let mut ledger = Ledger::new(OwnRevisions::through(10), false);
        let copied = (0, "a".into());
        let other = (1, "a".into());
        let state = |revision, groups| KeyState { revision, groups, expires_ms: 0 };
        ledger.record(&copied, state(20, Some(1)));
        for (key, state, author) in [
            (&copied, state(20, Some(1)), Author::Import),
            (&copied, state(21, Some(1)), Author::Client),
            (&copied, state(20, Some(2)), Author::Client),
            (&copied, state(0, None), Author::Remover),
            (&other, state(0, None), Author::Import),
            (&other, state(10, None), Author::Import),
            // A client's write can share the log entry of the import.
            (&other, state(20, None), Author::Client),
        ] {
            assert_eq!(ledger.author(key, state), author, "{key:?} {state:?}");
        }
    }

    #[test]
    fn revisions_dropped_from_the_ledger_count_as_client_writes_until_they_are_confirmed() {
        for has_clients in [false, true] {
            let mut own = OwnRevisions { has_clients, ..OwnRevisions::through(5) };
            (1..=RANGES_MAX as u64 + 1).for_each(|number| own.add(number * 10));
            assert!(!own.contains(7) && !own.contains(10));
            own.confirm(10);
            let own = OwnRevisions::parse(&own.to_string()).unwrap();
            let found = [5, 10, 15, 20].map(|revision| own.contains(revision));
            assert_eq!(found, [true, !has_clients, false, true]);
        }
    }
}
