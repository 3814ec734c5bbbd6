//! What the servers read besides running commands: the state of keys, and counters of the whole store.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, ReadView, tables::each_row};

use crate::{
    command::WatchedKey,
    idle_clock::IdleClock,
    keyspace::{Keyspace, Now},
    metadata::Settings,
    script::library::Library,
    stream_groups::Group,
    streams::{Stream, StreamId},
    tables::{SCRIPTS, StoreTables},
    value::{StoredValue, Value},
};

/// The minimum number of keys that are read at a time while filtering keys for a listing.
const KEYS_AT_ONCE_MIN: usize = 20;

/// For each key, the log entry that last wrote it; 0 if the key does not exist.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn key_revisions(
    view: &ReadView,
    database: u8,
    keys: &[Bytes],
) -> Result<Vec<WatchedKey>, FatalError> {
    let mut keyspace = Keyspace::read_only(view, database)?;
    let watched = |key: &Bytes| {
        let revision = keyspace.find(key)?.map_or(0, |stored| stored.revision);
        Ok(WatchedKey { database, key: key.clone(), revision })
    };
    keys.iter().map(watched).collect()
}

/// The number of items that can be popped from a key, and the entry that wrote it last; both 0 if it does not exist.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn key_status(view: &ReadView, database: u8, key: &Bytes) -> Result<(u64, u64), FatalError> {
    let mut keyspace = Keyspace::read_only(view, database)?;
    let found = keyspace.find(key)?;
    Ok(found.map_or((0, 0), |stored| (stored.value.item_count(), stored.revision)))
}

/// How many entries of a stream a consumer group has not read; `None` if the stream or the group does not exist.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn undelivered_entries(
    view: &ReadView,
    database: u8,
    key: &Bytes,
    group: &Bytes,
) -> Result<Option<u64>, FatalError> {
    let mut keyspace = Keyspace::read_only(view, database)?;
    let Some((stream, group)) = find_group(&mut keyspace, key, group)? else {
        return Ok(None);
    };
    let unread = stream.entries_after(&keyspace.tables, group.last_id, u64::MAX)?;
    Ok(Some(unread.end.saturating_sub(unread.start)))
}

/// The longest idle time among the pending entries that a group can claim, in milliseconds; `None` if there are none.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn longest_idle_ms(
    view: &ReadView,
    database: u8,
    key: &Bytes,
    group: &Bytes,
    now: ClusterTime,
) -> Result<Option<u64>, FatalError> {
    let mut keyspace = keyspace_at(view, database, now)?;
    let Some((stream, group)) = find_group(&mut keyspace, key, group)? else {
        return Ok(None);
    };
    let clock = IdleClock::of(&keyspace);
    let oldest = stream.idle_entries(&keyspace.tables, &group, clock, 0, 1)?;
    Ok(oldest.first().and_then(|(_, entry)| clock.idle_ms(entry.delivered_ms)))
}

fn find_group(
    keyspace: &mut Keyspace<'_>,
    key: &[u8],
    name: &[u8],
) -> Result<Option<(Stream, Group)>, FatalError> {
    let Some(Value::Stream(stream)) = keyspace.find(key)?.map(|stored| stored.value) else {
        return Ok(None);
    };
    Ok(stream.groups.find(&keyspace.tables, name)?.map(|group| (stream, group)))
}

/// The type of the value under a key, and the number of items that can be popped from it.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn key_items(
    view: &ReadView,
    database: u8,
    key: &[u8],
) -> Result<Option<(&'static str, u64)>, FatalError> {
    let found = Keyspace::read_only(view, database)?.find(key)?;
    Ok(found.map(|stored| (stored.value.type_name(), stored.value.item_count())))
}

/// A key as it appears in a key listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedKey {
    /// The key.
    pub key: Bytes,
    /// The type of its value, as `TYPE` names it.
    pub kind: &'static str,
    /// The length of a string in bytes, or the number of items.
    pub length: u64,
    /// When the key expires, in milliseconds from now; `None` if it does not.
    pub expires_in_ms: Option<u64>,
}

/// A page of keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyList {
    /// The keys, in the order of their hashes.
    pub keys: Vec<ListedKey>,
    /// Where the next page begins; `None` on the last one.
    pub next: Option<u64>,
    /// How many keys the database has.
    pub total: u64,
}

/// Lists a page of matching keys, starting at a scan position. The page ends once it holds `limit` keys or a few more,
/// or when about `searched_max` keys have been searched.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn list_keys(
    view: &ReadView,
    database: u8,
    mut position: u64,
    limit: usize,
    searched_max: usize,
    now: ClusterTime,
    is_wanted: impl Fn(&ListedKey) -> bool,
) -> Result<KeyList, FatalError> {
    let mut keyspace = keyspace_at(view, database, now)?;
    let now = keyspace.reported_now();
    let mut keys = Vec::new();
    let mut searched = 0;
    loop {
        let page_limit = (limit - keys.len()).max(KEYS_AT_ONCE_MIN);
        let next = keyspace.visit_keys(position, page_limit, 0, |_, key, stored| {
            keys.extend(Some(listed_key(now, key, &stored)).filter(&is_wanted));
            Ok::<_, FatalError>(())
        })?;
        searched += page_limit;
        match next {
            Some(next) if keys.len() < limit && searched < searched_max => position = next,
            next => return Ok(KeyList { keys, next, total: keyspace.len() }),
        }
    }
}

/// A key with its type, length and expiry; `None` if it does not exist.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn find_key(
    view: &ReadView,
    database: u8,
    key: &Bytes,
    now: ClusterTime,
) -> Result<Option<ListedKey>, FatalError> {
    let mut keyspace = keyspace_at(view, database, now)?;
    let found = keyspace.find(key)?;
    Ok(found.map(|stored| listed_key(keyspace.reported_now(), key.clone(), &stored)))
}

/// A database whose expiry times are reported as of `now`.
fn keyspace_at(
    view: &ReadView,
    database: u8,
    now: ClusterTime,
) -> Result<Keyspace<'_>, FatalError> {
    let mut keyspace = Keyspace::read_only(view, database)?;
    keyspace.reported_time = now.max(keyspace.now.cluster_time);
    Ok(keyspace)
}

fn listed_key(now: Now, key: Bytes, stored: &StoredValue) -> ListedKey {
    ListedKey {
        key,
        kind: stored.value.type_name(),
        length: stored.value.length(),
        expires_in_ms: stored.expires.map(|expiry| now.ms_until(expiry).max(0).unsigned_abs()),
    }
}

/// Counters and settings of the whole store, for `INFO`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreInfo {
    /// The number of keys in each database.
    pub keys: Vec<u64>,
    /// The size of the rows that count towards `maxmemory`, in bytes.
    pub used_bytes: u64,
    /// The settings.
    pub settings: Settings,
    /// The wall clock in milliseconds since 1970.
    pub wall_ms: u64,
    /// The number of keys that have expired.
    pub expired_keys: u64,
    /// The number of fields of hashes that have expired.
    pub expired_fields: u64,
    /// The number of keys that were evicted.
    pub evicted_keys: u64,
}

/// Counters and settings of the whole store.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn store_info(view: &ReadView) -> Result<StoreInfo, FatalError> {
    let metadata = StoreTables::read_only(view)?.metadata;
    let wall_ms = Now::new(view.meta().cluster_time, metadata.wall_ahead_ns).wall_ms;
    Ok(StoreInfo {
        keys: metadata.keys.to_vec(),
        used_bytes: metadata.used_bytes,
        settings: metadata.settings,
        wall_ms,
        expired_keys: metadata.removed_keys.0,
        expired_fields: metadata.expired_fields,
        evicted_keys: metadata.removed_keys.1,
    })
}

/// The number of stored scripts, and their size in bytes.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn cached_scripts(view: &ReadView) -> Result<(u64, u64), FatalError> {
    let mut count = 0;
    let mut bytes = 0;
    each_row(view, SCRIPTS, &[], None, |_, script| {
        count += 1;
        bytes += script.len() as u64;
        Ok::<_, FatalError>(())
    })?;
    Ok((count, bytes))
}

/// The number of libraries of functions, the number of their functions, and the size of their sources in bytes.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn stored_functions(view: &ReadView) -> Result<(u64, u64, u64), FatalError> {
    let libraries = Library::all(&mut StoreTables::read_only(view)?)?;
    let functions = libraries.iter().map(|(_, library)| library.functions.len() as u64).sum();
    let bytes = libraries.iter().map(|(_, library)| library.source.len() as u64).sum();
    Ok((libraries.len() as u64, functions, bytes))
}

/// The id of the last entry of a stream, as clients write it.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn last_stream_id(view: &ReadView, database: u8, key: &[u8]) -> Result<Bytes, FatalError> {
    let mut keyspace = Keyspace::read_only(view, database)?;
    let last = match keyspace.find(key)?.map(|stored| stored.value) {
        Some(Value::Stream(stream)) => stream.last_id,
        _ => StreamId::default(),
    };
    Ok(Bytes::from(last.to_text()))
}
