//! A flush in steps, for a disk that has no space for it in one transaction.
//!
//! redb copies each page that a transaction changes, and frees the old one afterwards. So deleting a few keys of every
//! page needs the space of all tables once more. Instead, the writes are first stored as a journal, which takes only
//! their own size. Each step then moves some of them into place, and reuses the pages that earlier steps have freed.
//!
//! ```text
//! 255 u8 | full key  ->  0 u8 for a deletion, or 1 u8 | value
//! 255 u8 | 255 u8    ->  TablesMeta after the flush
//! ```
//! These are ordinary pairs after the last table, so each step leaves a generation that matches its digest. It is not
//! the state after any entry, though: only the flush's own writes on top of it are. [`TablesDatabase::open`] completes
//! the steps that a crash has interrupted.

use std::sync::Arc;

use kernel::{
    FatalError, FormatVersion, TableId, Tables, TablesMeta, Wire,
    format::FORMATS,
    tables::{Flush, full_key},
};

use crate::{DatabaseFile, TablesDatabase};

/// Earlier versions would take a generation with a journal for the state before the flush.
const JOURNAL_SINCE: FormatVersion = FormatVersion(14);

const JOURNAL: TableId = TableId(u8::MAX);
const META_ROW: &[u8] = &[u8::MAX];

/// The size of redb's pages in bytes.
const PAGE_BYTES: u64 = 4096;

/// The space of a step while a generation is opened, in bytes.
const OPENING_STEP_BYTES: u64 = 4 << 20;

/// The disk space in bytes that so many writes of this size may need in one transaction, in a file of `file_bytes`.
/// Each may copy a page, and redb rounds the pages of a large value up to a power of two.
#[must_use]
pub fn transaction_space(writes: usize, bytes: u64, file_bytes: u64) -> u64 {
    2 * bytes + file_bytes.min(writes as u64 * PAGE_BYTES)
}

impl<P: DatabaseFile> TablesDatabase<P> {
    /// True if flushes may have steps: every version that accepts the format of these tables completes them.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn allows_steps(self: &Arc<Self>) -> Result<bool, FatalError> {
        let row = self.begin_read()?.get(&full_key(FORMATS, &[]))?;
        Ok(FormatVersion::from_row(row)? >= JOURNAL_SINCE)
    }

    /// Stores a flush as a journal. It is durable when this returns. No other flush may follow before
    /// [`TablesDatabase::commit_step`] has completed it.
    ///
    /// # Errors
    /// As [`TablesDatabase::commit`].
    pub fn commit_journal(self: &Arc<Self>, flush: &Flush) -> Result<(), FatalError> {
        let mut tables = Tables::new(self.begin_read()?, self.meta()?);
        for write in flush.changes.iter() {
            let row = write.value().map_or_else(|| vec![0], |value| [&[1], value].concat());
            tables.insert(JOURNAL, write.key(), &row);
        }
        tables.insert(JOURNAL, META_ROW, &flush.meta.to_bytes());
        self.commit_writes(tables, None)
    }

    /// Moves as many writes of the journal into place as fit into about `space_bytes`. False once it is complete.
    ///
    /// # Errors
    /// As [`TablesDatabase::commit`].
    pub fn commit_step(self: &Arc<Self>, space_bytes: u64) -> Result<bool, FatalError> {
        let to_usize = |number| usize::try_from(number).unwrap_or(usize::MAX);
        let (rows_max, bytes_max) = (1 + space_bytes / (2 * PAGE_BYTES), space_bytes / 4);
        let view = self.begin_read()?;
        let range = (&[JOURNAL.0][..], &[u8::MAX; 3][..]);
        let rows = view.scan_within(range, to_usize(rows_max), to_usize(bytes_max))?;
        if rows.is_empty() {
            return Ok(false);
        }
        let (mut tables, mut last_meta) = (Tables::new(view, self.meta()?), None);
        for (key, row) in rows {
            tables.delete(JOURNAL, &key[1..])?;
            match (&key[1..], &row[..]) {
                (META_ROW, _) => {
                    let meta = TablesMeta::from_bytes(row.clone());
                    last_meta = Some(meta.map_err(|_| self.digest_mismatch())?);
                }
                ([table, key @ ..], [0]) => _ = tables.delete(TableId(*table), key)?,
                ([table, key @ ..], [1, value @ ..]) => tables.put(TableId(*table), key, value)?,
                _ => return Err(self.digest_mismatch()),
            }
        }
        let has_more = last_meta.is_none();
        self.commit_writes(tables, last_meta)?;
        Ok(has_more)
    }

    /// Completes the journal of a generation that was just opened, if it has one.
    pub(crate) fn complete_journal(self: &Arc<Self>) -> Result<(), FatalError> {
        while self.commit_step(OPENING_STEP_BYTES)? {}
        // The tables in memory count their growth from here.
        let grown = std::mem::take(&mut *self.size.grown());
        if let Some(bytes) = self.size.with_growth(grown) {
            self.size.set(bytes);
        }
        Ok(())
    }

    fn commit_writes(
        &self,
        mut tables: Tables,
        meta: Option<TablesMeta>,
    ) -> Result<(), FatalError> {
        let mut flush = tables.start_flush();
        drop(tables);
        if let Some(meta) = meta {
            if meta.digest != flush.meta.digest {
                return Err(self.digest_mismatch());
            }
            flush.meta = meta;
        }
        flush.growth_bytes += *self.size.grown();
        self.commit(&flush)
    }
}
