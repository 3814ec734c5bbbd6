//! [`Ledger`]: tells the keys that clients have written on the store from those that the import has written.
//!
//! The store has a revision for each key: the log entry that wrote it last. The ledger has the revision in which the
//! import left the key. If they differ, a client has written it. Consumer groups change without a new revision, so a
//! stream also has a hash of its groups.
//!
//! The ledger is in memory. An import that continues has only [`OwnRevisions`], which are stored with the position.

use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    fmt,
    hash::{BuildHasher, RandomState},
};

use bytes::Bytes;
use resp::Reply;

/// A database and a name in it.
pub(crate) type Key = (u64, Bytes);

/// Stands for the revision of a key that a client has written.
const BY_CLIENT: u64 = u64::MAX;

/// How many ranges of revisions are stored with each transaction.
const RANGES_MAX: usize = 128;

/// How many items of a group in `XINFO GROUPS` all versions of Redis have: up to the last delivered id.
const GROUP_ITEMS: usize = 8;

/// What the store has under a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeyState {
    /// 0 if the key does not exist.
    pub(crate) revision: u64,
    /// When it expires, in milliseconds since 1970; 0 for never.
    pub(crate) expires_ms: u64,
    /// The hash of the consumer groups of a stream; 0 if it has none.
    pub(crate) groups: Option<u64>,
}

/// Who has changed a key last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Author {
    /// The import, or nobody since it began.
    Import,
    Client,
    /// The import has written the key, and it is gone: a client has deleted it, or the store.
    Remover,
}

/// The revisions in which no client has written a key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct OwnRevisions {
    /// All revisions up to this one.
    through: u64,
    /// The first and the last revision of later transactions that follow each other.
    ranges: VecDeque<(u64, u64)>,
    /// True once a client is known to write.
    has_clients: bool,
}

/// The keys as the import has left them.
#[derive(Debug, Default)]
pub(crate) struct Ledger {
    hasher: RandomState,
    /// For each database, the revisions by the hashes of the names, which take less memory than the names.
    revisions: BTreeMap<u64, HashMap<u64, u64>>,
    /// In the same way, the dates of the keys that expire.
    dates: BTreeMap<u64, HashMap<u64, u64>>,
    streams: BTreeMap<Key, u64>,
    /// Decides about keys that are not in `revisions`.
    inherited: OwnRevisions,
    /// What an import that continues this one inherits.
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
        // A key of a forgotten revision is taken for a client's, so that it is not overwritten.
        if self.ranges.len() > RANGES_MAX {
            self.ranges.pop_front();
        }
    }

    /// True if revisions will soon be forgotten, which [`Self::confirm`] could prevent.
    pub(crate) fn needs_confirmation(&self) -> bool {
        !self.has_clients && self.ranges.len() >= RANGES_MAX / 2
    }

    /// Records that no key has a client's write from this revision or an earlier one.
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

    fn revision(&self, (database, name): &Key) -> Option<u64> {
        self.revisions.get(database)?.get(&self.hasher.hash_one(name)).copied()
    }

    /// True if the key is known from this run.
    pub(crate) fn contains(&self, key: &Key) -> bool {
        self.revision(key).is_some()
    }

    pub(crate) fn is_by_client(&self, key: &Key) -> bool {
        self.revision(key) == Some(BY_CLIENT)
    }

    pub(crate) fn is_stream(&self, key: &Key) -> bool {
        self.streams.contains_key(key)
    }

    /// True if the import has left the key with a date of expiry that has come.
    pub(crate) fn is_due(&self, (database, name): &Key, now_ms: u64) -> bool {
        let date =
            self.dates.get(database).and_then(|dates| dates.get(&self.hasher.hash_one(name)));
        date.is_some_and(|date| *date <= now_ms)
    }

    /// Who has changed a key that now has this state.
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
            // A name may be a slice of a large buffer, which it would keep in memory.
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

    /// The streams that have consumer groups, each with their hash.
    pub(crate) fn groups(&self) -> Vec<(Key, u64)> {
        let with_groups = self.streams.iter().filter(|(_, hash)| **hash != 0);
        with_groups.map(|(key, hash)| (key.clone(), *hash)).collect()
    }

    /// Hashes a reply to `XINFO GROUPS`, in any order of the groups; `None` if the key is no stream.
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
    fn a_key_that_is_not_as_the_import_left_it_has_another_author() {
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
    fn forgotten_revisions_are_those_of_clients_until_they_are_confirmed() {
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
