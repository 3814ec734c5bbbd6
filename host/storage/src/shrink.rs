//! Shrinks a generation in its own file, for a disk that has no space for a copy.
//!
//! Deletions leave pages partly filled, and free pages in the middle of the file. Packing fills the pages again, and
//! compacting moves them to the start of the file and cuts off the rest. Neither changes a pair.

use std::{ops::Bound, sync::PoisonError};

use kernel::FatalError;
use redb::{CompactionError, ReadableTable, Table, TableDefinition, TableHandle};

use crate::{DatabaseFile, META, Slice, TablesDatabase, catch_panics::catch_panics, fatal_error};

/// Larger pairs have a page each, so packing gains nothing.
const PACKED_PAIR_BYTES_MAX: usize = 2048;

/// Where packing continues: the name of a B-tree, and a key.
#[derive(Clone, Debug, Default)]
pub struct PackPosition {
    tree: String,
    key: Vec<u8>,
}

impl<P: DatabaseFile> TablesDatabase<P> {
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
    let (mut pairs, mut pairs_bytes, mut next) = (Vec::new(), 0, None);
    for pair in tree.range::<&[u8]>(first..).map_err(fatal_error)? {
        let (key, value) = pair.map_err(fatal_error)?;
        let (key, value) = (key.value().to_vec(), value.value().to_vec());
        if pairs_bytes as u64 > bytes {
            next = Some(key);
            break;
        }
        pairs_bytes += key.len() + value.len();
        pairs.push((key, value));
    }
    if pairs_bytes >= pairs.len() * PACKED_PAIR_BYTES_MAX {
        return Ok(next);
    }
    let range = (Bound::Included(first), next.as_deref().map_or(Bound::Unbounded, Bound::Excluded));
    tree.retain_in::<&[u8], _>(range, |_, _| false).map_err(fatal_error)?;
    let mut gap = tree.lower_bound_mut(Bound::Included(first)).map_err(fatal_error)?;
    for (key, value) in &pairs {
        gap.insert_before(&key[..], &value[..]).map_err(fatal_error)?;
    }
    gap.close().map_err(fatal_error)?;
    Ok(next)
}
