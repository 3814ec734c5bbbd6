//! The ordered tables that contain the state of every system: recent writes in memory over durable storage.
//!
//! ```text
//!   active   writes since the last freeze            in memory, a persistent tree; some are edited in place: edit.rs
//!   frozen   writes that are being flushed           in memory, until they are in the storage
//!   storage  everything older                        a file on a host; in the simulator a map or a file
//!   pinned   a copy of the small tables in storage   in memory, because almost every entry reads them
//! ```
//! Writes never wait for the storage. From time to time, the active writes are frozen and stored in the storage, in one
//! transaction with the [`TablesMeta`]. After a crash, the tables are those of the last finished flush, and the log
//! contains the entries since then.
//!
//! A [`ReadView`] shows the tables at one moment. It costs a few reference counts, and does not change.
//!
//! The work of an entry can be limited ([`Tables::begin_entry`]). Once the limit is exceeded, every operation returns
//! [`FatalError::TooMuchWork`], and the entry must be rolled back. The same happens when the [`Budget`] of the
//! thread is exhausted ([`Tables::set_budget`]).

mod budget;
mod digest;
mod edit;
mod hot_rows;
mod key;
mod last_read;
mod memtable;
mod merge;
mod paged_scan;
mod prefetch;
mod read_tables;
mod read_view;
mod result_size;
mod scan;
mod tree;
mod undo;
mod work;
mod write;
mod write_cursor;

use alloc::{sync::Arc, vec::Vec};
use core::fmt::Debug;

use bytes::Bytes;

use crate::{
    codec::{DecodeError, Reader, Wire, Writer},
    format::FormatVersion,
    ids::EntryId,
    membership::Membership,
    outcome::FatalError,
    time::ClusterTime,
};

pub use budget::{
    Budget, CODED_BYTES_PER_UNIT, COPIED_BYTES_PER_UNIT, TURN_WORK_MAX, coding_cost, copy_cost,
};
use digest::PairTotals;
pub use digest::{pair_bytes, pair_hash};
pub use hot_rows::{HOT_VALUE_BYTES_MAX, HotKey};
pub use key::{Key, KeyRef, head_of};
use last_read::LastRead;
pub use memtable::{Flush, MemTable};
pub use paged_scan::PagedScan;
pub use prefetch::{KeyGroup, PREFETCHED_KEYS_MAX, prefetch_rows};
pub use read_tables::{ReadTables, each_row};
pub use read_view::ReadView;
use undo::{Mark, Step, UndoLog};
pub use work::{MEMORY_LIMITED_SINCE, WORK_MAX};
use work::{Meter, write_cost};
pub use write::Write;
pub use write_cursor::WriteCursor;

/// The number of a table. Numbers below 16 belong to the replica, the others to its system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TableId(pub u8);

/// The metadata of the tables, which every flush stores in the same transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TablesMeta {
    /// The last applied entry.
    pub applied: EntryId,
    /// The cluster time of that entry.
    pub cluster_time: ClusterTime,
    /// The membership as of that entry. It rarely changes, and is shared.
    pub membership: Arc<Membership>,
    /// The sum of [`pair_hash`] over all pairs, modulo 2^128. Between flushes it lacks the edits of hot rows, which
    /// [`Tables::digest`] and [`ReadView::digest`] include.
    pub digest: u128,
}

/// A read-only view of the durable storage, for any thread. A full key is the number of the table, then the key.
pub trait DurableView: Send + Sync + Debug {
    /// The value of `key`.
    ///
    /// # Errors
    /// [`FatalError::Storage`] if it cannot be read, [`FatalError::Corrupt`] if it is damaged.
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError>;

    /// Calls `with` once with the value of `key`. A storage that has the value in memory need not copy it.
    ///
    /// # Errors
    /// As [`DurableView::get`].
    fn with_value(
        &self,
        key: &[u8],
        with: &mut dyn FnMut(Option<&[u8]>),
    ) -> Result<(), FatalError> {
        with(self.get(key)?.as_deref());
        Ok(())
    }

    /// The first `limit` pairs with `from <= key < to`, ascending.
    ///
    /// # Errors
    /// As [`DurableView::get`].
    fn scan(&self, from: &[u8], to: &[u8], limit: usize)
    -> Result<Vec<(Bytes, Bytes)>, FatalError>;

    /// As [`DurableView::scan`], but may stop as soon as the keys and values have more than `bytes_max` bytes.
    ///
    /// # Errors
    /// As [`DurableView::get`].
    fn scan_within(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
        _bytes_max: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        self.scan(from, to, limit)
    }

    /// As [`Tables::prefetch`]. It performs no I/O.
    fn prefetch(&self, _group: &mut KeyGroup<'_>) {}

    /// As [`Tables::make_room`].
    fn make_room(&self, _bytes: u64) {}
}

/// The tables of a replica, owned by its applier.
#[derive(Debug)]
pub struct Tables {
    active: MemTable,
    frozen: Option<MemTable>,
    pinned: MemTable,
    storage: Arc<dyn DurableView>,
    /// Shared with read views until it changes.
    meta: Arc<TablesMeta>,
    /// See [`Tables::growth_bytes`].
    growth_bytes: i64,
    /// What the writes of the current entry have replaced.
    undo: UndoLog,
    work: Meter,
    budget: Budget,
    last_read: LastRead,
    hot_bytes_max: usize,
}

/// The state of the tables within an entry, to roll back to.
#[derive(Debug)]
pub struct Savepoint {
    mark: Mark,
    digest: u128,
    growth_bytes: i64,
}

impl Tables {
    /// Tables over `storage` with the metadata `meta`.
    #[must_use]
    pub fn new(storage: Arc<dyn DurableView>, meta: TablesMeta) -> Self {
        Self {
            active: MemTable::default(),
            frozen: None,
            pinned: MemTable::default(),
            storage,
            meta: Arc::new(meta),
            growth_bytes: 0,
            undo: UndoLog::default(),
            work: Meter::default(),
            budget: Budget::default(),
            last_read: LastRead::default(),
            hot_bytes_max: edit::DEFAULT_HOT_BYTES_MAX,
        }
    }

    /// Keeps a copy of these small tables in memory.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    pub fn pin(&mut self, tables: &[TableId]) -> Result<(), FatalError> {
        self.pinned = MemTable::default();
        for table in tables {
            self.pinned.add_table(table.0);
            let first = full_key(*table, &[]);
            let end = scan::table_end(*table);
            for (key, value) in self.storage.scan(&first, &end, usize::MAX)? {
                self.pinned.set(&key, Write::put(&key, &value));
            }
        }
        Ok(())
    }

    /// The metadata of the tables.
    #[must_use]
    pub fn meta(&self) -> &TablesMeta {
        &self.meta
    }

    /// The value of `key`.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read, or [`FatalError::TooMuchWork`]. This holds for all functions
    /// below.
    pub fn get(&self, table: TableId, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        let value =
            with_full_key(table, key, |full_key| match self.active.shared_value(full_key) {
                Some(value) => Ok(value),
                None => self.last_read.get(self.layers(), full_key),
            })?;
        self.count_read(key, value.as_ref().map_or(0, Bytes::len))?;
        Ok(value)
    }

    /// Calls `with` with the value of `key`, without copying the value.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    pub fn with_value<T>(
        &self,
        table: TableId,
        key: &[u8],
        with: impl FnOnce(Option<&[u8]>) -> T,
    ) -> Result<T, FatalError> {
        let (result, bytes) = with_full_key(table, key, |full_key| {
            self.layers().with_value(full_key, |value| (with(value), value.map_or(0, <[u8]>::len)))
        })?;
        self.count_read(key, bytes)?;
        Ok(result)
    }

    /// Prefetches the memory that lookups of these keys will need into the CPU cache.
    pub fn prefetch(&self, group: &mut KeyGroup<'_>) {
        self.layers().prefetch(group);
    }

    /// Counts the same work as [`Tables::get`] would for this row.
    ///
    /// # Errors
    /// [`FatalError::TooMuchWork`] beyond the limit.
    #[inline]
    pub fn count_read(&self, key: &[u8], value_bytes: usize) -> Result<(), FatalError> {
        let within_budget = self.budget.read(key.len() + value_bytes);
        self.work.read(value_bytes).and(within_budget)
    }

    /// Sets `key` to `value`.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read. The digest needs the old value.
    pub fn put(&mut self, table: TableId, key: &[u8], value: &[u8]) -> Result<(), FatalError> {
        self.work.write(value.len())?;
        self.budget.reserve(write_cost(key.len() + value.len()))?;
        with_full_key(table, key, |full_key| {
            let write = Write::put(full_key, value);
            let new = write.totals();
            let before = self.active.set(full_key, write);
            let old = self.totals_of(full_key, before.as_ref())?;
            self.undo.record(full_key, before, &self.active);
            self.count_replaced(old);
            self.replace_totals(new, old);
            self.work.count_result(full_key, Some(value.len()));
            Ok(())
        })
    }

    /// Sets `key`, which must not be in the table yet, to `value`. This is faster than [`Tables::put`], because the old
    /// value is not read. If this exceeds the work limit, the next operation fails.
    ///
    /// # Panics
    /// If the last writes contain the key.
    pub fn insert(&mut self, table: TableId, key: &[u8], value: &[u8]) {
        let _ = self.work.write(value.len());
        self.budget.count(write_cost(key.len() + value.len()));
        with_full_key(table, key, |full_key| {
            let write = Write::put(full_key, value);
            let new = write.totals();
            let before = self.active.set(full_key, write);
            let is_new = before.as_ref().is_none_or(|before| before.value().is_none());
            assert!(is_new, "an inserted key is not in the table yet");
            self.undo.record(full_key, before, &self.active);
            self.replace_totals(new, None);
            self.work.count_result(full_key, Some(value.len()));
        });
    }

    /// What a key contributes to the tables, given its active write. `None` if it does not exist.
    fn totals_of(
        &self,
        full_key: &[u8],
        active: Option<&Write>,
    ) -> Result<Option<PairTotals>, FatalError> {
        if let Some(write) = active {
            return Ok(write.totals());
        }
        let value = self.last_read.get(self.layers(), full_key)?;
        Ok(value.map(|value| PairTotals::of(full_key, &value)))
    }

    /// Counts the work of reading and hashing the pair that a write replaces.
    fn count_replaced(&self, old: Option<PairTotals>) {
        let bytes = old.map_or(0, |old| old.bytes.unsigned_abs());
        self.budget.count(bytes / COPIED_BYTES_PER_UNIT as u64);
    }

    /// Updates the digest and the size after a pair was replaced.
    fn replace_totals(&mut self, new: Option<PairTotals>, old: Option<PairTotals>) {
        let hash = |totals: PairTotals| totals.hash;
        let bytes = |totals: PairTotals| totals.bytes;
        let meta = Arc::make_mut(&mut self.meta);
        let digest = meta.digest.wrapping_add(new.map_or(0, hash));
        meta.digest = digest.wrapping_sub(old.map_or(0, hash));
        self.growth_bytes += new.map_or(0, bytes) - old.map_or(0, bytes);
    }

    /// The net growth of all keys and values since these tables were opened, in bytes. Negative if they have shrunk.
    #[must_use]
    pub const fn growth_bytes(&self) -> i64 {
        self.growth_bytes
    }

    /// Deletes `key`. Returns false if it did not exist.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    pub fn delete(&mut self, table: TableId, key: &[u8]) -> Result<bool, FatalError> {
        self.count_read(key, 0)?;
        with_full_key(table, key, |full_key| {
            let old = self.totals_of(full_key, self.active.get(full_key))?;
            if old.is_some() {
                self.work.write(0)?;
                self.count_replaced(old);
                self.budget.reserve(write_cost(key.len()))?;
                let before = self.active.set(full_key, Write::deletion(full_key));
                // Only the replaced write reflects the current size of a hot row.
                let old = before.as_ref().map_or(old, Write::totals);
                self.undo.record(full_key, before, &self.active);
                self.replace_totals(None, old);
                self.work.count_result(full_key, None);
            }
            Ok(old.is_some())
        })
    }

    /// The first `limit` pairs with `from <= key < to`, ascending. Without `to`, up to the end of the table. Rows that
    /// can be large need a [`PagedScan`].
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    pub fn scan(
        &self,
        table: TableId,
        from: &[u8],
        to: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        let limit = scan::Limit::of_rows(limit.min(self.work.rows_left()));
        let rows = scan::scan(self.layers(), table, from, to, limit, &self.budget)?;
        self.work.read(0)?;
        rows.iter().try_for_each(|(_, value)| self.work.read(value.len()))?;
        Ok(rows)
    }

    /// The next rows of a scan; `None` after the last ones.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    pub fn next_page(
        &self,
        scan: &mut PagedScan,
    ) -> Result<Option<Vec<(Bytes, Bytes)>>, FatalError> {
        if !scan.has_begun() {
            self.work.read(0)?;
        }
        let page = scan.read(self.layers(), self.work.rows_left(), &self.budget)?;
        page.iter().flatten().try_for_each(|(_, value)| self.work.read(value.len()))?;
        Ok(page)
    }

    /// A view of the tables as they are now.
    #[must_use]
    pub fn read_view(&self) -> ReadView {
        let active = self.active.clone();
        let frozen = self.frozen.clone();
        let pinned = self.pinned.clone();
        let storage = Arc::clone(&self.storage);
        let meta = Arc::clone(&self.meta);
        ReadView {
            active,
            frozen,
            pinned,
            storage,
            meta,
            budget: Budget::default(),
            reader_wall_ms: 0,
        }
    }

    /// Also charges all operations to this budget, until [`Tables::remove_work_limit`].
    pub fn set_budget(&mut self, budget: Budget) {
        self.budget = budget;
    }

    /// The thread's budget. A state machine charges it for slow operations that are not part of [`Tables::work`].
    /// Results must not depend on the budget, unless it ends up exhausted.
    #[must_use]
    pub const fn budget(&self) -> &Budget {
        &self.budget
    }

    /// Starts an entry with a work limit, in the units of [`Tables::work`]. Returns the savepoint to which the entry
    /// can be rolled back.
    pub fn begin_entry(&mut self, work_max: u64) -> Savepoint {
        self.undo.end();
        self.work = Meter::new(work_max);
        self.savepoint()
    }

    /// The work of the entry so far: 1 for each row read, 8 for each row written, more for long rows, and 1 for each
    /// two bytes of its response.
    #[must_use]
    pub const fn work(&self) -> u64 {
        self.work.used()
    }

    /// Tells the storage that the caller is about to allocate `bytes`, so that its caches can give way. This changes no
    /// result.
    pub fn make_room(&self, bytes: u64) {
        self.storage.make_room(bytes);
    }

    /// About how many bytes a flush has to write for the entry. Like its work, this is the same on every replica.
    #[must_use]
    pub const fn result_bytes(&self) -> u64 {
        self.work.result_bytes()
    }

    /// About how many different rows the entry has written. This is the same on every replica too.
    #[must_use]
    pub fn result_rows(&self) -> u64 {
        self.work.result_rows()
    }

    /// Adds work other than table operations, such as a long computation.
    ///
    /// # Errors
    /// [`FatalError::TooMuchWork`] beyond the limit.
    #[inline]
    pub fn add_work(&self, work: u64) -> Result<(), FatalError> {
        let within_budget = self.budget.reserve(work);
        self.work.add(work).and(within_budget)
    }

    /// Adds bytes of the response to the work. If a response can be much longer than its entry, its parts are counted
    /// as they are built, before they fill the memory.
    ///
    /// # Errors
    /// [`FatalError::TooMuchWork`] beyond the limit.
    pub fn add_response_bytes(&self, bytes: usize) -> Result<(), FatalError> {
        let within_budget = self.budget.spend(coding_cost(bytes));
        self.work.respond(bytes).and(within_budget)
    }

    /// How many more bytes may be added to the response.
    #[must_use]
    pub fn response_bytes_left(&self) -> usize {
        self.work.response_left()
    }

    /// True if a group that writes `format` refuses entries whose result takes far more memory than their input. In
    /// earlier formats, another member may have applied such an entry. A single-member group refuses it even then:
    /// there is no replica to diverge from, and the node would run out of memory at every start.
    #[must_use]
    pub fn limits_memory(&self, format: FormatVersion) -> bool {
        format >= MEMORY_LIMITED_SINCE || self.meta.membership.members.len() == 1
    }

    /// Marks the work limit as exceeded, so that the entry is rolled back and refused. Returns the error that aborts
    /// the entry.
    #[must_use]
    pub fn refuse_entry(&self) -> FatalError {
        self.add_work(u64::MAX).err().unwrap_or(FatalError::TooMuchWork)
    }

    /// Executes an operation without counting its work. This is for reads that only some replicas need, because others
    /// have the result in memory. Otherwise one replica could refuse an entry that another one applies. The budget
    /// still counts it.
    pub fn without_counting<T>(&mut self, operation: impl FnOnce(&mut Self) -> T) -> T {
        let work = core::mem::take(&mut self.work);
        let result = operation(self);
        self.work = work;
        result
    }

    /// The format that the group writes. Reading it does not count as work, because earlier builds may not read it.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn group_format(&mut self) -> Result<FormatVersion, FatalError> {
        self.without_counting(|tables| FormatVersion::of_group(tables))
    }

    /// Removes the work limit and the budget. Returns true if the entry has exceeded one of them and must be rolled
    /// back, even if its error was ignored.
    pub fn remove_work_limit(&mut self) -> bool {
        let is_exceeded = self.work.is_exceeded();
        self.work.remove_limit();
        core::mem::take(&mut self.budget).is_exhausted() || is_exceeded
    }

    /// The current state, to roll back a part of the entry.
    #[must_use]
    pub fn savepoint(&mut self) -> Savepoint {
        self.undo.begin();
        let mark = self.undo.mark(&self.active);
        Savepoint { mark, digest: self.meta.digest, growth_bytes: self.growth_bytes }
    }

    /// Undoes all writes since `savepoint`, which must be of the current entry. Later savepoints can no longer be used.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    pub fn rollback_to(&mut self, savepoint: Savepoint) -> Result<(), FatalError> {
        match savepoint.mark {
            Mark::Steps(position) => self.undo_steps(position)?,
            Mark::Layer(layer) => self.active = layer,
        }
        Arc::make_mut(&mut self.meta).digest = savepoint.digest;
        self.growth_bytes = savepoint.growth_bytes;
        Ok(())
    }

    fn undo_steps(&mut self, position: usize) -> Result<(), FatalError> {
        while let Some(step) = self.undo.pop(position) {
            match step {
                Step::Layer(layer) => self.active = layer,
                Step::Replaced(write) => {
                    self.active.set(&write.shared_key(), write);
                }
                Step::Edited { key, range, old } => self.active.edit(key, range, &old, |_| {}),
                // A write cannot be removed from the layer, so the older value is written again.
                Step::New(full_key) => {
                    let write = self.layers().with_value_below_active(&full_key, |value| {
                        value.map_or_else(
                            || Write::deletion(&full_key),
                            |value| Write::put(&full_key, value),
                        )
                    })?;
                    self.active.set(&full_key, write);
                }
            }
        }
        Ok(())
    }

    /// Records that the entry `applied`, made at `cluster_time`, has been applied.
    ///
    /// # Panics
    /// If it does not follow the last one.
    pub fn advance(&mut self, applied: EntryId, cluster_time: ClusterTime) {
        assert_eq!(applied.index, self.meta.applied.index.next(), "entries are applied in order");
        assert!(applied.term >= self.meta.applied.term, "terms do not decrease along the log");
        assert!(
            cluster_time >= self.meta.cluster_time,
            "cluster time does not decrease along the log"
        );
        self.undo.end();
        let meta = Arc::make_mut(&mut self.meta);
        meta.applied = applied;
        meta.cluster_time = cluster_time;
    }

    /// Sets the membership as of the last applied entry.
    pub fn set_membership(&mut self, membership: Membership) {
        Arc::make_mut(&mut self.meta).membership = Arc::new(membership);
    }

    /// The memory of the writes since the last freeze, in bytes.
    #[must_use]
    pub const fn active_bytes(&self) -> u64 {
        self.active.bytes()
    }

    /// True while a flush is in progress.
    #[must_use]
    pub const fn is_flushing(&self) -> bool {
        self.frozen.is_some()
    }

    /// Starts a flush: freezes the active writes and returns them, to be stored in the storage in one transaction.
    ///
    /// # Panics
    /// If a flush is in progress.
    pub fn start_flush(&mut self) -> Flush {
        assert!(self.frozen.is_none(), "only one flush is in progress at a time");
        self.undo.end();
        self.last_read.clear();
        self.write_back();
        let changes = core::mem::take(&mut self.active);
        self.frozen = Some(changes.clone());
        let meta = TablesMeta::clone(&self.meta);
        Flush { changes, meta, growth_bytes: self.growth_bytes, hashed_table: None }
    }

    /// Ends a flush. `storage` is the durable storage that contains it.
    ///
    /// # Panics
    /// If no flush is in progress.
    pub fn finish_flush(&mut self, storage: Arc<dyn DurableView>) {
        let flushed = self.frozen.take().expect("a flush is in progress");
        self.pinned.update_from(&flushed);
        self.storage = storage;
    }

    /// Cancels a flush of which nothing was stored. Its writes become active again, except those that were replaced
    /// since. So data that is deleted before the next flush never needs space in the storage.
    ///
    /// # Panics
    /// If no flush is in progress.
    pub fn cancel_flush(&mut self) {
        let older = self.frozen.take().expect("a flush is in progress");
        self.undo.end();
        self.last_read.clear();
        self.write_back();
        let newer = core::mem::replace(&mut self.active, older);
        for write in newer.iter() {
            self.active.set(write.key(), write.clone());
        }
    }

    /// The number of writes that are not being flushed.
    #[must_use]
    pub const fn active_writes(&self) -> usize {
        self.active.len()
    }

    /// Drops the view of the storage, and then replaces it with the view that `next` returns. The new view must contain
    /// the same pairs, except for the keys of a flush in progress.
    ///
    /// # Errors
    /// The error of `next`. The tables can no longer be read afterwards.
    pub fn replace_storage(
        &mut self,
        next: impl FnOnce() -> Result<Arc<dyn DurableView>, FatalError>,
    ) -> Result<(), FatalError> {
        self.storage = Arc::new(NoStorage);
        self.storage = next()?;
        Ok(())
    }

    const fn layers(&self) -> merge::Layers<'_> {
        let Self { active, frozen, pinned, storage, .. } = self;
        merge::Layers { active, frozen: frozen.as_ref(), pinned, storage }
    }
}

/// A placeholder for a view that was dropped.
#[derive(Debug)]
struct NoStorage;

impl DurableView for NoStorage {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>, FatalError> {
        Err(FatalError::ViewRevoked)
    }

    fn scan(&self, _: &[u8], _: &[u8], _: usize) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        Err(FatalError::ViewRevoked)
    }
}

/// The smallest key after `key`.
#[must_use]
pub fn successor(key: &[u8]) -> Bytes {
    let mut next = key.to_vec();
    next.push(0);
    Bytes::from(next)
}

/// The smallest key after all that start with `prefix`, if there is one.
#[must_use]
pub fn prefix_end(prefix: &[u8]) -> Option<Vec<u8>> {
    let position = prefix.iter().rposition(|byte| *byte != u8::MAX)?;
    let mut end = prefix[..=position].to_vec();
    end[position] += 1;
    Some(end)
}

/// The key in the storage: the number of the table, then the key.
#[must_use]
pub fn full_key(table: TableId, key: &[u8]) -> Bytes {
    let mut bytes = Vec::with_capacity(1 + key.len());
    bytes.push(table.0);
    bytes.extend_from_slice(key);
    Bytes::from(bytes)
}

/// Full keys of up to this length are built on the stack.
const SHORT_KEY_BYTES: usize = 96;

/// Calls `with` with the full key.
fn with_full_key<T>(table: TableId, key: &[u8], with: impl FnOnce(&[u8]) -> T) -> T {
    let mut short = [0; SHORT_KEY_BYTES];
    let Some(target) = short.get_mut(1..=key.len()) else {
        return with(&full_key(table, key));
    };
    target.copy_from_slice(key);
    short[0] = table.0;
    with(&short[..=key.len()])
}

impl Wire for TablesMeta {
    fn encode(&self, writer: &mut Writer) {
        self.applied.encode(writer);
        self.cluster_time.encode(writer);
        self.membership.encode(writer);
        writer.put_u128(self.digest);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            applied: EntryId::decode(reader)?,
            cluster_time: ClusterTime::decode(reader)?,
            membership: Arc::new(Membership::decode(reader)?),
            digest: reader.take_u128()?,
        })
    }
}
