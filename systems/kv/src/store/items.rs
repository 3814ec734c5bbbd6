//! The metadata of each existing key. Its value is stored with the change that put it.
//!
//! ```text
//! key ─▶ layout u8 = 4 | create revision u64 | mod revision u64 | sub-revision u32 | version u64 | lease i64
//! ```
//! Layouts 1 and 2, from builds before the first release, had the value here. With layout 3, the history had a row for
//! every change.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, FatalError, TableId};

use super::{ReadTables, changes, corrupt};
use crate::item::{Item, LeaseId};

/// The metadata of the existing keys.
pub(crate) const ITEMS: TableId = TableId(16);

const LAYOUT: u8 = 4;

/// The metadata of an item: everything except its key and its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ItemMeta {
    pub(crate) create_revision: u64,
    pub(crate) mod_revision: u64,
    /// The number of the change within its revision.
    pub(crate) sub_revision: u32,
    pub(crate) version: u64,
    pub(crate) lease: LeaseId,
}

impl ItemMeta {
    /// Builds the full item from this metadata, a key and a value.
    pub(crate) const fn item(self, key: Bytes, value: Bytes) -> Item {
        let Self { create_revision, mod_revision, version, lease, .. } = self;
        Item { key, value, create_revision, mod_revision, version, lease }
    }

    /// The revision key of the change that put the item.
    pub(crate) const fn revision_key(&self) -> changes::RevisionKey {
        (self.mod_revision, self.sub_revision)
    }

    /// Reads the item's value.
    pub(crate) fn value(&self, view: &impl ReadTables) -> Result<Bytes, FatalError> {
        let item = changes::at(view, self.revision_key())?.item;
        let (meta, value) = item.expect("an item must have a change that put it");
        assert_eq!(meta, *self, "an item must agree with its change");
        Ok(value)
    }
}

/// Encodes a row.
pub(crate) fn encode(meta: ItemMeta) -> Vec<u8> {
    let mut row = Vec::with_capacity(37);
    row.push(LAYOUT);
    row.extend_from_slice(&meta.create_revision.to_le_bytes());
    row.extend_from_slice(&meta.mod_revision.to_le_bytes());
    row.extend_from_slice(&meta.sub_revision.to_le_bytes());
    row.extend_from_slice(&meta.version.to_le_bytes());
    row.extend_from_slice(&meta.lease.0.to_le_bytes());
    row
}

/// Decodes a row.
pub(crate) fn decode(row: &[u8]) -> Result<ItemMeta, FatalError> {
    if row.first() != Some(&LAYOUT) {
        return Err(FatalError::Corrupt(
            "an item's row has a layout that this build cannot read; export the data with the \
             build that wrote it"
                .into(),
        ));
    }
    read(&row[1..]).ok_or_else(|| corrupt(DecodeError("36 bytes of item metadata")))
}

fn read(row: &[u8]) -> Option<ItemMeta> {
    let (create_revision, row) = row.split_first_chunk()?;
    let (mod_revision, row) = row.split_first_chunk()?;
    let (sub_revision, row) = row.split_first_chunk()?;
    let (version, lease) = row.split_first_chunk()?;
    Some(ItemMeta {
        create_revision: u64::from_le_bytes(*create_revision),
        mod_revision: u64::from_le_bytes(*mod_revision),
        sub_revision: u32::from_le_bytes(*sub_revision),
        version: u64::from_le_bytes(*version),
        lease: LeaseId(i64::from_le_bytes(lease.try_into().ok()?)),
    })
}

/// The metadata of `key`, if it exists.
pub(crate) fn find(view: &impl ReadTables, key: &[u8]) -> Result<Option<ItemMeta>, FatalError> {
    view.with_value(ITEMS, key, |row| row.map(decode).transpose())?
}
