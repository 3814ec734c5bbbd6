//! Shrinks a generation in its own file, for a disk that has no space for a copy.
//!
//! Deletions leave pages partly filled, and free pages in the middle of the file. Packing fills the pages again, and
//! compacting moves them to the start of the file and cuts off the rest. Neither changes a pair.

use std::{ops::Bound, sync::PoisonError};

use kernel::FatalError;
use redb::{CompactionError, ReadableTable, Table, TableDefinition, TableHandle};

use crate::{
    DatabaseFile, META, Slice, TablesDatabase, catch_panics::catch_panics, fatal_error,
    pair_list::PairList,
};

/// Larger pairs have a page each, so packing gains nothing.
const PACKED_PAIR_BYTES_MAX: usize = 2048;

/// With fewer free bytes than this, the file is shrunk between the steps of a journal.
const STEPS_FREE_BYTES: u64 = 10 << 20;

/// The bytes of pairs that one transaction packs during such a shrink.
const PACK_STEP_BYTES: u64 = 512 << 10;

/// Free space for such a transaction, or for those of a compaction, in bytes.
const TRANSACTION_BYTES: u64 = 2 << 20;

/// Where packing continues: the name of a B-tree, and a key.
#[derive(Clone, Debug, Default)]
pub struct PackPosition {
    tree: String,
    key: Vec<u8>,
}

/// Decides when the steps of a journal pause for [`TablesDatabase::shrink`]. They can take far more space than their
/// data: a small pair may split a full page, and redb may extend the file although it has free pages.
#[derive(Debug, Default)]
pub struct ShrinkTrigger {
    /// The bytes that were free after the last attempt to shrink the file.
    left_bytes: Option<u64>,
}

impl ShrinkTrigger {
    /// True if so few bytes are free that the steps could get stuck, and fewer than after the last attempt.
    #[must_use]
    pub fn is_due(&self, free_bytes: u64) -> bool {
        free_bytes < STEPS_FREE_BYTES
            && self.left_bytes.is_none_or(|left_bytes| free_bytes + PACK_STEP_BYTES < left_bytes)
    }
}

impl<P: DatabaseFile> TablesDatabase<P> {
    /// Compacts the file, and also packs it if the steps of a journal need more space. False if that is impossible
    /// because there is a reader.
    ///
    /// # Errors
    /// As [`TablesDatabase::commit`].
    pub fn shrink(&self, trigger: &mut ShrinkTrigger) -> Result<bool, FatalError> {
        let free_bytes = || self.file().free_bytes();
        if !self.compact_if_it_fits()? {
            return Ok(false);
        }
        let mut position = (free_bytes() < STEPS_FREE_BYTES).then(PackPosition::default);
        while let Some(from) = position
            && free_bytes() >= 2 * TRANSACTION_BYTES
        {
            position = self.pack(&from, PACK_STEP_BYTES)?;
            if position.is_none() || free_bytes() < 2 * TRANSACTION_BYTES {
                self.compact_if_it_fits()?;
            }
        }
        trigger.left_bytes = Some(free_bytes());
        Ok(true)
    }

    /// As [`TablesDatabase::compact`], but does nothing if the disk has no space for the pages that would move.
    fn compact_if_it_fits(&self) -> Result<bool, FatalError> {
        let Some(spare_bytes) = self.file().free_bytes().checked_sub(TRANSACTION_BYTES) else {
            return Ok(true);
        };
        Ok(self.file().hole_bytes_before(self.allocated_bytes()?) > spare_bytes
            || self.compact()?)
    }

    /// Frees the pages that no reader needs, and returns the size of the others in bytes. Reads the whole file.
    ///
    /// # Errors
    /// As [`TablesDatabase::commit`].
    pub fn allocated_bytes(&self) -> Result<u64, FatalError> {
        catch_panics(self.file(), || {
            self.begin_write()?.into_inner().commit().map_err(fatal_error)?;
            let stats = self.begin_write()?.stats().map_err(fatal_error)?;
            Ok(stats.allocated_pages() * stats.page_size() as u64)
        })
    }

    /// Writes about `bytes` of pairs again, into full pages. Returns where to continue; `None` at the end.
    ///
    /// # Errors
    /// As [`TablesDatabase::commit`].
    pub fn pack(
        &self,
        from: &PackPosition,
        bytes: u64,
    ) -> Result<Option<PackPosition>, FatalError> {
        catch_panics(self.file(), || {
            let transaction = self.begin_write()?;
            let trees = transaction.list_tables().map_err(fatal_error)?;
            let names = trees.map(|tree| tree.name().to_owned());
            let Some(name) = names.filter(|name| name != META.name() && *name >= from.tree).min()
            else {
                return Ok(None);
            };
            let mut tree =
                transaction.open_table(TableDefinition::new(&name)).map_err(fatal_error)?;
            let first = if name == from.tree { &from.key[..] } else { &[] };
            let next = pack_pairs(&mut tree, first, bytes)?;
            drop(tree);
            transaction.into_inner().commit().map_err(fatal_error)?;
            Ok(Some(match next {
                Some(key) => PackPosition { tree: name, key },
                None => PackPosition { tree: name + "\0", key: Vec::new() },
            }))
        })
    }

    /// Returns the free pages to the file system. False if that is impossible because there is a reader. No reader can
    /// begin meanwhile.
    ///
    /// # Errors
    /// As [`TablesDatabase::commit`].
    pub fn compact(&self) -> Result<bool, FatalError> {
        catch_panics(self.file(), || {
            let compacted = self.database.write().unwrap_or_else(PoisonError::into_inner).compact();
            match compacted {
                Ok(_) => {}
                Err(CompactionError::TransactionInProgress) => return Ok(false),
                Err(error) => return Err(fatal_error(error)),
            }
            // A compaction does not save the state of the allocator, so a start after a crash would scan the file.
            self.begin_write()?.into_inner().commit().map_err(fatal_error)?;
            Ok(true)
        })
    }
}

/// Packs about `bytes` of pairs from the key `first` on. Returns the next key, if there is one.
fn pack_pairs(
    tree: &mut Table<'_, Slice, Slice>,
    first: &[u8],
    bytes: u64,
) -> Result<Option<Vec<u8>>, FatalError> {
    let mut pairs = PairList::default();
    let mut next = None;
    for pair in tree.range::<&[u8]>(first..).map_err(fatal_error)? {
        let (key, value) = pair.map_err(fatal_error)?;
        if pairs.bytes() as u64 > bytes {
            next = Some(key.value().to_vec());
            break;
        }
        pairs.push(key.value(), value.value());
    }
    if pairs.bytes() < pairs.len() * PACKED_PAIR_BYTES_MAX {
        let end = next.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
        pairs.replace(tree, (Bound::Included(first), end))?;
    }
    Ok(next)
}
