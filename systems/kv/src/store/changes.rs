//! The changes of all revisions, with the values: the source for reads, watches, hashes and compaction.
//!
//! ```text
//! revision u64 | sub-revision u32, both big-endian ─▶ kind u8 | revision u64 | sub-revision u32 | key with its length
//!                                                     of a put: create revision u64 | version u64 | lease i64 | value
//! ```
//! The sub-revision orders the changes of one transaction, which share a revision. The kind is 2 for a put and 3 for a
//! deletion; 0 and 1, from builds before the first release, had no values. The revision and sub-revision in the value
//! of a row are those of the change that put the previous item, or 0 if the key did not exist. So neither compaction
//! nor a read of an old revision has to search for it.
//!
//! Rows are appended in order and never change. So a value is written to the disk about once, whatever its key is, and
//! the tables that are ordered by key stay small.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, FatalError, Reader, TableId, Writer};

use super::{ReadTables, corrupt, history, items::ItemMeta};
use crate::item::LeaseId;

/// The changes, by revision.
pub(crate) const CHANGES: TableId = TableId(18);

const MALFORMED: DecodeError =
    DecodeError("a change with a revision, a sub-revision, a kind and a key");

const PUT: u8 = 2;
const DELETION: u8 = 3;

/// The revision and the sub-revision of a change.
pub(crate) type RevisionKey = (u64, u32);

/// A change of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) revision: u64,
    pub(crate) sub_revision: u32,
    /// The change that put the previous item; `None` if the key did not exist.
    pub(crate) previous_change: Option<RevisionKey>,
    pub(crate) key: Bytes,
    /// The new item and its value; `None` if the change is a deletion.
    pub(crate) item: Option<(ItemMeta, Bytes)>,
}

impl Change {
    /// The revision and the sub-revision.
    pub(crate) const fn revision_key(&self) -> RevisionKey {
        (self.revision, self.sub_revision)
    }

    pub(crate) const fn is_deletion(&self) -> bool {
        self.item.is_none()
    }

    /// True if the item of this change is still the current one at `revision`.
    pub(crate) fn is_current_at(
        &self,
        view: &impl ReadTables,
        revision: u64,
    ) -> Result<bool, FatalError> {
        let current = history::item_at(view, &self.key, revision)?;
        Ok(current.is_some_and(|meta| meta.revision_key() == self.revision_key()))
    }
}

/// The key of a change's row, in which the numbers are big-endian.
pub(crate) fn row_key(revision: u64, sub_revision: u32) -> [u8; 12] {
    let mut key = [0; 12];
    key[..8].copy_from_slice(&revision.to_be_bytes());
    key[8..].copy_from_slice(&sub_revision.to_be_bytes());
    key
}

/// Reads the change with this revision key, which must exist.
pub(crate) fn at(
    view: &impl ReadTables,
    (revision, sub_revision): RevisionKey,
) -> Result<Change, FatalError> {
    let key = row_key(revision, sub_revision);
    let row = view.get(CHANGES, &key)?.expect("a change that is referred to must exist");
    read((revision, sub_revision), row).map_err(corrupt)
}

/// Encodes the row of a change. `current` is the item before the change and `item` the one after it; `None` means that
/// the key does not exist.
pub(crate) fn encode(
    current: Option<ItemMeta>,
    key: &[u8],
    item: Option<(ItemMeta, &[u8])>,
) -> Vec<u8> {
    let (revision, sub_revision) = current.map_or((0, 0), |meta| meta.revision_key());
    let mut writer =
        Writer::with_capacity(41 + key.len() + item.map_or(0, |(_, value)| value.len()));
    writer.put_u8(if item.is_some() { PUT } else { DELETION });
    writer.put_u64(revision);
    writer.put_u32(sub_revision);
    writer.put_bytes(key);
    if let Some((meta, value)) = item {
        writer.put_u64(meta.create_revision);
        writer.put_u64(meta.version);
        writer.put_u64(meta.lease.0.cast_unsigned());
        writer.put_raw(value);
    }
    writer.into_vec()
}

/// Decodes a row.
pub(crate) fn decode((key, row): &(Bytes, Bytes)) -> Result<Change, FatalError> {
    decode_key(key).and_then(|revision_key| read(revision_key, row.clone())).map_err(corrupt)
}

fn decode_key(key: &[u8]) -> Result<RevisionKey, DecodeError> {
    let (revision, sub_revision) = key.split_first_chunk().ok_or(MALFORMED)?;
    let sub_revision = sub_revision.try_into().map_err(|_| MALFORMED)?;
    Ok((u64::from_be_bytes(*revision), u32::from_be_bytes(sub_revision)))
}

fn read((revision, sub_revision): RevisionKey, row: Bytes) -> Result<Change, DecodeError> {
    let mut reader = Reader::new(row);
    let is_put = match reader.take_u8()? {
        PUT => true,
        DELETION => false,
        _ => return Err(MALFORMED),
    };
    let previous_change =
        Some((reader.take_u64()?, reader.take_u32()?)).filter(|(revision, _)| *revision != 0);
    let key = reader.take_bytes()?;
    let mut change = Change { revision, sub_revision, previous_change, key, item: None };
    if is_put {
        let create_revision = reader.take_u64()?;
        let version = reader.take_u64()?;
        let lease = LeaseId::from_bits(reader.take_u64()?);
        let meta =
            ItemMeta { create_revision, mod_revision: revision, sub_revision, version, lease };
        change.item = Some((meta, reader.take_rest()));
    }
    reader.finish().map(|()| change)
}
