//! A flush in steps, for a disk that has no space for it in one transaction.
//!
//! redb copies each page that a transaction changes, and frees the old one afterwards. So deleting a few keys of every
//! page needs the space of all tables once more. Instead, the writes are first stored as a journal, which takes only
//! their own size. Each step then moves some of them into place, and reuses the pages that earlier steps have freed.
//!
//! ```text
//! 255 u8 | 0 u8 | full key  ->  2 u8 | bitmap of a DeletionSpan            since format 15
//! 255 u8 | full key         ->  1 u8 | value, or in format 14 also 0 u8 for a deletion
//! 255 u8 | 255 u8           ->  TablesMeta after the flush
//! ```
//! No table has the number 0, so the spans come first: they free space, and no pair is inserted among their keys.
//!
//! These are ordinary pairs after the last table, so each step leaves a generation that matches its digest. It is not
//! the state after any entry, though: only the flush's own writes on top of it are. [`TablesDatabase::open`] completes
//! the steps that a crash has interrupted.

use std::sync::Arc;

use kernel::{
    DurableView, FatalError, FormatVersion, TableId, Tables, TablesMeta, Wire,
    format::FORMATS,
    tables::{Flush, Write, full_key, pair_bytes, successor},
};
use redb::ReadableTable;

use crate::{
    DatabaseFile, ShrinkTrigger, TablesDatabase, catch_panics::catch_panics,
    deletion_span::DeletionSpan, fatal_error, read_transaction::Trees,
};

/// The first format with journals. Earlier versions would mistake a generation with a journal for the state before the
/// flush.
const JOURNAL_SINCE: FormatVersion = FormatVersion(14);

/// Since this format, the deletions in a journal are spans.
const SPANS_SINCE: FormatVersion = FormatVersion(15);

const JOURNAL: TableId = TableId(u8::MAX);
const META_ROW: &[u8] = &[u8::MAX];

/// The size of redb's pages in bytes.
const PAGE_BYTES: u64 = crate::page_format::PAGE_BYTES as u64;

/// What a write takes in a page besides its key and value, in bytes.
const ROW_OVERHEAD_BYTES: u64 = 10;

/// The disk space that a step is assumed to need for each byte of the pairs whose pages it copies.
const SPACE_PER_BYTE: u64 = 4;

/// The disk space in bytes that one step may use while a generation is being opened.
const OPENING_STEP_BYTES: u64 = 4 << 20;

/// The disk space in bytes that one transaction may need for `writes` writes with a total size of `bytes`, in a file of
/// `file_bytes`. Each write may copy a page, and redb rounds the pages of a large value up to a power of two.
#[must_use]
pub fn transaction_space(writes: usize, bytes: u64, file_bytes: u64) -> u64 {
    2 * bytes + file_bytes.min(writes as u64 * PAGE_BYTES)
}

/// The journal of a flush, before it is stored. It is valid until another flush changes the tables.
#[derive(Debug)]
pub struct Journal<'f> {
    flush: &'f Flush,
    /// `None` in a format without spans.
    spans: Option<Vec<DeletionSpan>>,
    /// The space in bytes that its new pairs may leave unused in pages, also after packing.
    pub padding_bytes: u64,
}

impl Journal<'_> {
    /// The disk space in bytes that the journal may need, and its pairs once they are in place.
    #[must_use]
    pub fn space_bytes(&self) -> u64 {
        let spans = self.spans.iter().flatten().map(DeletionSpan::row_bytes);
        let writes = self.writes().map(|write| {
            pair_bytes(write.key(), write.value().unwrap_or_default()) + ROW_OVERHEAD_BYTES
        });
        2 * spans.chain(writes).sum::<u64>() + self.padding_bytes
    }

    /// The writes that are stored as one row each, rather than in a span.
    fn writes(&self) -> impl Iterator<Item = &Write> {
        self.flush.changes.iter().filter(|write| self.spans.is_none() || write.value().is_some())
    }
}

impl<P: DatabaseFile> TablesDatabase<P> {
    /// True if a flush may be split into steps. This requires a format in which every version that can open the tables
    /// also completes an interrupted journal.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn allows_steps(self: &Arc<Self>) -> Result<bool, FatalError> {
        let row = self.begin_read()?.get(&full_key(FORMATS, &[]))?;
        Ok(FormatVersion::from_row(row)? >= JOURNAL_SINCE)
    }

    /// Makes the journal of a flush. Nothing is written yet.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn plan_journal<'f>(self: &Arc<Self>, flush: &'f Flush) -> Result<Journal<'f>, FatalError> {
        // Use the format as of the end of the flush, so that an upgrade helps a node whose flush does not fit.
        let key = full_key(FORMATS, &[]);
        let row = match flush.changes.writes_of(FORMATS).find(|write| *write.key() == key) {
            Some(write) => write.shared_value(),
            None => self.begin_read()?.get(&key)?,
        };
        let has_spans = FormatVersion::from_row(row)? >= SPANS_SINCE;
        let deleted = flush.changes.iter().filter(|write| write.value().is_none()).map(Write::key);
        catch_panics(self.file(), || {
            let trees = self.open_trees()?;
            let spans = has_spans.then(|| DeletionSpan::cover(&trees, deleted)).transpose()?;
            Ok(Journal { flush, spans, padding_bytes: padding_bytes(&trees, flush)? })
        })
    }

    /// Stores a journal. It is durable when this returns. No other flush may follow before
    /// [`TablesDatabase::commit_step`] has completed it.
    ///
    /// # Errors
    /// As [`TablesDatabase::commit`].
    pub fn commit_journal(self: &Arc<Self>, journal: &Journal<'_>) -> Result<(), FatalError> {
        let mut tables = Tables::new(self.begin_read()?, self.meta()?);
        for span in journal.spans.iter().flatten() {
            insert_span(&mut tables, span);
        }
        for write in journal.writes() {
            let row = write.value().map_or_else(|| vec![0], |value| [&[1], value].concat());
            tables.insert(JOURNAL, write.key(), &row);
        }
        tables.insert(JOURNAL, META_ROW, &journal.flush.meta.to_bytes());
        self.commit_writes(tables, None)
    }

    /// Moves as many writes of the journal into place as fit into about `space_bytes`. False once it is complete.
    ///
    /// # Errors
    /// As [`TablesDatabase::commit`].
    pub fn commit_step(self: &Arc<Self>, space_bytes: u64) -> Result<bool, FatalError> {
        let rows_max = 1 + space_bytes / (2 * PAGE_BYTES);
        let bytes_max = space_bytes / SPACE_PER_BYTE;
        let view = self.begin_read()?;
        let rows =
            view.scan_within(&[JOURNAL.0], &[u8::MAX; 3], to_usize(rows_max), to_usize(bytes_max))?;
        if rows.is_empty() {
            return Ok(false);
        }
        let mut tables = Tables::new(Arc::clone(&view), self.meta()?);
        let mut last_meta = None;
        let mut left_bytes = space_bytes;
        for (key, row) in rows {
            let mut used_bytes = 2 * PAGE_BYTES;
            tables.delete(JOURNAL, &key[1..])?;
            match (&key[1..], &row[..]) {
                (META_ROW, _) => {
                    let meta = TablesMeta::from_bytes(row.clone());
                    last_meta = Some(meta.map_err(|_| self.digest_mismatch())?);
                }
                ([0, from @ ..], [2, bitmap @ ..]) => {
                    let span = DeletionSpan::from_bitmap(from, bitmap);
                    used_bytes += self.delete_span(&*view, &mut tables, &span, left_bytes)?;
                }
                ([table, key @ ..], [0]) => _ = tables.delete(TableId(*table), key)?,
                ([table, key @ ..], [1, value @ ..]) => tables.put(TableId(*table), key, value)?,
                _ => return Err(self.digest_mismatch()),
            }
            left_bytes = left_bytes.saturating_sub(used_bytes);
            if left_bytes == 0 {
                break;
            }
        }
        let has_more = last_meta.is_none();
        self.commit_writes(tables, last_meta)?;
        Ok(has_more)
    }

    /// Deletes the pairs of a span, and returns the space that this may take. If that would exceed `space_bytes`, the
    /// rest of the span stays in the journal, and all of the space counts as used.
    fn delete_span(
        &self,
        view: &dyn DurableView,
        tables: &mut Tables,
        span: &DeletionSpan,
        space_bytes: u64,
    ) -> Result<u64, FatalError> {
        let bytes_max = space_bytes / SPACE_PER_BYTE;
        let pairs =
            view.scan_within(&span.from, &[JOURNAL.0], span.is_deleted.len(), to_usize(bytes_max))?;
        let (last, _) = pairs.last().ok_or_else(|| self.digest_mismatch())?;
        for ((key, _), _) in
            pairs.iter().zip(&span.is_deleted).filter(|(_, is_deleted)| **is_deleted)
        {
            tables.delete(TableId(key[0]), &key[1..])?;
        }
        if pairs.len() < span.is_deleted.len() {
            let is_deleted = span.is_deleted[pairs.len()..].to_vec();
            insert_span(tables, &DeletionSpan { from: successor(last).to_vec(), is_deleted });
            return Ok(space_bytes);
        }
        Ok(SPACE_PER_BYTE * pairs.iter().map(|(key, value)| pair_bytes(key, value)).sum::<u64>())
    }

    /// Completes the journal of a generation that was just opened, if it has one.
    pub(crate) fn complete_journal(self: &Arc<Self>) -> Result<(), FatalError> {
        let mut trigger = ShrinkTrigger::default();
        while self.commit_step(OPENING_STEP_BYTES)? {
            if trigger.is_due(self.file().free_bytes()) {
                self.shrink(&mut trigger)?;
            }
        }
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

/// A small pair between two large ones takes a page of its own. So for each place where a flush inserts pairs, the
/// estimate adds twice the size of the next stored pair, up to a page.
fn padding_bytes(trees: &Trees, flush: &Flush) -> Result<u64, FatalError> {
    let puts = flush.changes.iter().filter(|write| write.value().is_some());
    let mut keys = puts.map(Write::key).peekable();
    let mut bytes = 0;
    while let Some(key) = keys.next() {
        let next = ReadableTable::range::<&[u8]>(&trees.main, key..).map_err(fatal_error)?.next();
        let Some((next_key, value)) = next.transpose().map_err(fatal_error)? else { break };
        if next_key.value() != key {
            bytes += PAGE_BYTES.min(2 * pair_bytes(next_key.value(), value.value()));
        }
        while keys.next_if(|key| *key <= next_key.value()).is_some() {}
    }
    Ok(bytes)
}

fn insert_span(tables: &mut Tables, span: &DeletionSpan) {
    tables.insert(JOURNAL, &[&[0], &span.from[..]].concat(), &[vec![2], span.bitmap()].concat());
}

fn to_usize(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}
