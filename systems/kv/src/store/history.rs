//! Finds the item that a key had at an earlier revision.
//!
//! Every change links to the previous one of its key, so a search starts at a later change and follows these links. The
//! latest change of an existing key is known from its item. This table is a sparse index of other changes from which a
//! search can start:
//!
//! ```text
//! escaped key | revision u64, big-endian ─▶ sub-revision u32
//! ```
//! There is a row for each deletion, and one for every [`INDEX_INTERVAL`]th version of a key that has been replaced, so
//! that no search is long, however often a key is written. In an escaped key, a zero byte becomes 0 255, and 0 1 marks
//! the end. So the rows are in the order of the keys, and the rows of one key are adjacent, the oldest first.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, FatalError, TableId, Tables};

use super::{
    ReadTables,
    changes::{self, RevisionKey},
    corrupt,
    items::{self, ItemMeta},
};

/// The sparse index of changes, by key and revision.
pub(crate) const HISTORY: TableId = TableId(19);

/// The interval between the indexed versions of a key.
const INDEX_INTERVAL: u64 = 16;

/// The row keys of one key.
pub(crate) struct HistoryRows {
    prefix: Vec<u8>,
}

impl HistoryRows {
    pub(crate) fn of(key: &[u8]) -> Self {
        Self { prefix: escape(key) }
    }

    /// The row key for a revision.
    pub(crate) fn at(&self, revision: u64) -> Vec<u8> {
        let mut key = Vec::with_capacity(self.prefix.len() + 8);
        key.extend_from_slice(&self.prefix);
        key.extend_from_slice(&revision.to_be_bytes());
        key
    }

    /// The upper bound of all rows of the key.
    pub(crate) fn end(&self) -> Vec<u8> {
        let mut end = self.prefix.clone();
        *end.last_mut().expect("an escaped key must have an end mark") += 1;
        end
    }
}

/// Indexes the current version of `key` before another change replaces it, if that version belongs in the sparse index.
pub(crate) fn archive(tables: &mut Tables, key: &[u8], current: ItemMeta) {
    if is_indexed(current.version) {
        insert_row(tables, key, current.revision_key());
    }
}

/// Indexes a deletion of `key`.
pub(crate) fn add_deletion(tables: &mut Tables, key: &[u8], revision_key: RevisionKey) {
    insert_row(tables, key, revision_key);
}

fn insert_row(tables: &mut Tables, key: &[u8], (revision, sub_revision): RevisionKey) {
    tables.insert(HISTORY, &HistoryRows::of(key).at(revision), &sub_revision.to_le_bytes());
}

/// True if this version gets a row when it is replaced.
pub(crate) const fn is_indexed(version: u64) -> bool {
    version.is_multiple_of(INDEX_INTERVAL)
}

/// The item that `key` had at `revision`, which must not be compacted.
pub(crate) fn item_at(
    view: &impl ReadTables,
    key: &[u8],
    revision: u64,
) -> Result<Option<ItemMeta>, FatalError> {
    let current = items::find(view, key)?;
    if current.is_some_and(|meta| meta.mod_revision <= revision) {
        return Ok(current);
    }
    let newer =
        first_after(view, key, revision)?.or_else(|| current.map(|meta| meta.revision_key()));
    let mut next = newer;
    while let Some(revision_key) = next {
        let change = changes::at(view, revision_key)?;
        if change.revision <= revision {
            return Ok(change.item.map(|(meta, _)| meta));
        }
        next = change.previous_change;
    }
    Ok(None)
}

/// The first change of `key` after `revision` that is in the index.
pub(crate) fn first_after(
    view: &impl ReadTables,
    key: &[u8],
    revision: u64,
) -> Result<Option<RevisionKey>, FatalError> {
    let rows = HistoryRows::of(key);
    let found = view.scan(HISTORY, &rows.at(revision + 1), Some(&rows.end()), 1)?;
    found.first().map(|(row_key, row)| decode(row_key, row)).transpose()
}

/// The last change of `key` before `revision` that is in the index.
pub(crate) fn last_before(
    view: &impl ReadTables,
    key: &[u8],
    revision: u64,
) -> Result<Option<RevisionKey>, FatalError> {
    let rows = HistoryRows::of(key);
    let mut from = 0;
    let mut to = revision;
    let mut last = None;
    // Tables can only be scanned forwards, so the last row is found by binary search.
    while from < to {
        let middle = from + (to - from) / 2;
        let found = view.scan(HISTORY, &rows.at(middle), Some(&rows.at(revision)), 1)?;
        match found.first() {
            Some((row_key, row)) => {
                let change = decode(row_key, row)?;
                from = change.0 + 1;
                last = Some(change);
            }
            None => to = middle,
        }
    }
    Ok(last)
}

/// The first key with a row between two bounds, which are escaped keys.
pub(crate) fn first_key(
    view: &impl ReadTables,
    from: &[u8],
    to: Option<&[u8]>,
) -> Result<Option<Bytes>, FatalError> {
    let found = view.scan(HISTORY, from, to, 1)?;
    found.first().map(|(row_key, _)| key_of(row_key)).transpose()
}

/// Decodes a row.
pub(crate) fn decode(row_key: &[u8], row: &[u8]) -> Result<RevisionKey, FatalError> {
    let revision = row_key.last_chunk().ok_or_else(malformed)?;
    let sub_revision = row.try_into().map_err(|_| malformed())?;
    Ok((u64::from_be_bytes(*revision), u32::from_le_bytes(sub_revision)))
}

/// The key to which a row belongs.
pub(crate) fn key_of(row_key: &[u8]) -> Result<Bytes, FatalError> {
    let (escaped, _) = row_key.split_last_chunk::<8>().ok_or_else(malformed)?;
    unescape(escaped).ok_or_else(malformed)
}

fn malformed() -> FatalError {
    corrupt(DecodeError("a key and a revision in the history"))
}

/// Escapes a key so that no escaped key is the prefix of another.
pub(crate) fn escape(key: &[u8]) -> Vec<u8> {
    let mut escaped = Vec::with_capacity(key.len() + 2);
    for byte in key {
        escaped.push(*byte);
        if *byte == 0 {
            escaped.push(u8::MAX);
        }
    }
    escaped.extend_from_slice(&[0, 1]);
    escaped
}

fn unescape(escaped: &[u8]) -> Option<Bytes> {
    let mut key = Vec::with_capacity(escaped.len());
    let mut rest = escaped.strip_suffix(&[0, 1])?.iter();
    while let Some(byte) = rest.next() {
        key.push(*byte);
        if *byte == 0 && rest.next() != Some(&u8::MAX) {
            return None;
        }
    }
    Some(Bytes::from(key))
}

#[cfg(test)]
mod tests {
    use super::{escape, unescape};

    #[test]
    fn escaped_keys_keep_their_order_and_can_be_unescaped() {
        let keys: [&[u8]; 8] = [b"", b"\0", b"\0\0", b"\0\x01", b"\0\xff", b"a", b"a\0", b"ab"];
        for pair in keys.windows(2) {
            assert!(pair[0] < pair[1], "the test's own keys are in order");
            assert!(escape(pair[0]) < escape(pair[1]), "{pair:?}");
        }
        for key in keys {
            assert_eq!(unescape(&escape(key)).as_deref(), Some(key));
        }
    }
}
