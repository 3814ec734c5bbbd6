//! [`MemoryMeter`]: keeps a short request from filling the memory of every replica.
//!
//! A `SETRANGE` of a few bytes can write 64 MiB, and an `MGET` can return one value a million times. So each entry or
//! read gets a memory allowance. The allowance grows with the input, so that large data can still be copied, combined
//! and returned:
//!
//! ```text
//!   allowance   256 MiB + 3 × the stored rows that it reads, each counted once
//!   taken       its writes + its replies + what the running command or script holds
//! ```
//! Both numbers are the same on every replica. An entry that exceeds its allowance is rolled back and refused; a read
//! gets an error.
//!
//! If nodes have a memory limit, a *ceiling* applies too. An entry gets the [lowest one](kernel::memory_ceiling) of
//! all members, and a read gets its own node's. Unlike the allowance, the ceiling also counts rows that replace others
//! of the same size, and the items that the running command has copied.

use alloc::{sync::Arc, vec::Vec};
use core::{
    cell::{Cell, RefCell},
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use kernel::{
    CeilingRow, FatalError, FormatVersion, MemoryCeiling, TableId,
    tables::{MEMORY_LIMITED_SINCE, pair_hash},
};

use crate::{
    context::{CommandContext, CommandResult, refuse},
    reply::Reply,
    tables::{METADATA, StoreTables},
};

/// Where the ceilings of the members are stored.
pub const CEILINGS: CeilingRow =
    CeilingRow { table: METADATA, key: b"ceilings", since: FormatVersion(21) };

/// From this format on, [`StoreTables::hold_list`] counts against the ceiling of an entry.
const COUNTS_LISTS: FormatVersion = FormatVersion(22);

/// The allowance of a request without any input, in bytes. A script cannot receive a longer reply.
pub(crate) const BASE_BYTES: u64 = 256 << 20;

/// How many bytes of allowance each byte of input adds. A result can be larger than its input: a sorted set stores each
/// member of a set twice.
const BYTES_PER_INPUT_BYTE: u64 = 3;

/// The first rows of a request, up to this many bytes, add nothing to its allowance. So most requests need no Bloom
/// filter.
const UNFILTERED_BYTES: u64 = 16 << 20;

/// The size of the Bloom filter of rows, in bits. A false positive only means that a row adds no allowance.
const FILTER_BITS: usize = 1 << 26;

/// A replaced row stays in memory in case of a rollback. That memory is counted only for rows larger than this.
const LARGE_ROW_BYTES: u64 = 128 << 10;

/// The memory that a written row takes besides its bytes: its slots in the memtable, in the undo log and in a flush.
const ROW_OVERHEAD_BYTES: u64 = 160;

/// The memory that a copied item takes besides its bytes: its allocation, and its slots in a vector and a map.
pub(crate) const ITEM_OVERHEAD_BYTES: u64 = 96;

/// A request asks the node's caches to make room each time that it has read, written or copied so many bytes.
const ROOM_STEP_BYTES: u64 = 4 << 20;

pub(crate) const ABOVE_CEILING: &str =
    "OOM This command needs too much of this node's memory (--memory-mib). Ask for less at a time.";

const EXCESSIVE_READ: &str =
    "OOM This command needs far more memory than the data that it reads. Ask for less at a time.";

const EXCESSIVE_REPLY: &[u8] =
    b"ERR The command was executed, but its reply is far longer than the data that it has read.";

/// The allowance in bytes. A [`Reply`] shares it, because it grows while a command reads and replies.
#[derive(Clone, Debug)]
pub(crate) struct Allowance(Arc<AtomicU64>);

impl Allowance {
    pub(crate) fn bytes(&self) -> u64 {
        self.0.load(Relaxed)
    }

    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

/// Counts the memory of an entry or a read.
#[derive(Debug)]
pub(crate) struct MemoryMeter {
    /// False for a tick, and for an entry that replicas of earlier versions may apply. Only replies are limited then.
    pub(crate) is_limited: bool,
    pub(crate) allowance: Allowance,
    /// The bytes of all rows that were read or written.
    passed_bytes: Cell<u64>,
    /// The Bloom filter of the rows that were read or written; empty until it is needed.
    filter: RefCell<Vec<u8>>,
    /// What stays in memory until the entry ends, besides the growth of the tables.
    kept_bytes: u64,
    /// The large rows that were replaced or deleted.
    replaced_bytes: u64,
    /// Replies, and what the running command holds.
    pub(crate) held_bytes: Cell<u64>,
    /// The ceiling; `u64::MAX` if there is none.
    ceiling_bytes: u64,
    /// When `passed_bytes` and `copied_bytes` together exceed this, the caches must make room again.
    room_until_bytes: Cell<u64>,
    /// The items that the running command has copied.
    copied_bytes: Cell<u64>,
    /// True if the running command has run into the ceiling.
    has_hit_ceiling: Cell<bool>,
}

impl MemoryMeter {
    pub(crate) fn new(is_limited: bool) -> Self {
        Self {
            is_limited,
            allowance: Allowance(Arc::new(AtomicU64::new(BASE_BYTES))),
            passed_bytes: Cell::new(0),
            filter: RefCell::default(),
            kept_bytes: 0,
            replaced_bytes: 0,
            held_bytes: Cell::new(0),
            ceiling_bytes: u64::MAX,
            room_until_bytes: Cell::new(ROOM_STEP_BYTES),
            copied_bytes: Cell::new(0),
            has_hit_ceiling: Cell::new(false),
        }
    }

    pub(crate) const fn set_ceiling(&mut self, bytes: u64) {
        self.ceiling_bytes = bytes;
    }

    /// If the request has advanced by another step: the memory that it may allocate before the next one, in bytes.
    #[inline]
    pub(crate) fn take_needed_room(&self) -> Option<u64> {
        let advanced_bytes = self.passed_bytes.get() + self.copied_bytes.get();
        let beyond_bytes = advanced_bytes.checked_sub(self.room_until_bytes.get())?;
        self.room_until_bytes.set(advanced_bytes + ROOM_STEP_BYTES);
        Some(beyond_bytes + 2 * ROOM_STEP_BYTES)
    }

    /// How much memory the values of a script may take, in bytes. They come on top of the script's writes and reply.
    pub(crate) fn script_bytes_max(&self) -> u64 {
        BASE_BYTES.min(self.ceiling_bytes / 2)
    }

    /// Stops counting an item of `bytes` bytes that the command has copied and dropped again.
    pub(crate) fn release_copy(&self, bytes: usize) {
        self.copied_bytes
            .update(|copied| copied.saturating_sub(bytes as u64 + ITEM_OVERHEAD_BYTES));
    }

    /// Raises the allowance for a row that was read, unless the request has read or written it before.
    #[inline]
    pub(crate) fn count_read(&self, table: TableId, key: &[u8], value: &[u8]) {
        let bytes = (key.len() + value.len()) as u64;
        if self.is_new_row(table, key, bytes) {
            self.allowance.0.fetch_add(bytes * BYTES_PER_INPUT_BYTE, Relaxed);
        }
    }

    /// Notes a row that is written, so that reading it does not count as input.
    #[inline]
    pub(crate) fn count_write(&self, table: TableId, key: &[u8], bytes: u64) {
        self.is_new_row(table, key, bytes);
    }

    /// Counts a row that was replaced or deleted.
    pub(crate) const fn count_replaced(&mut self, bytes: u64) {
        if bytes > LARGE_ROW_BYTES {
            self.replaced_bytes += bytes;
        }
    }

    /// Counts memory that is needed until the entry ends. The next write checks it.
    pub(crate) const fn keep(&mut self, bytes: u64) {
        self.kept_bytes += bytes;
    }

    /// True if more bytes fit into the allowance, after the entry has changed the size of the tables by `grown_bytes`.
    #[inline]
    pub(crate) fn has_room(&self, bytes: u64, grown_bytes: i64) -> bool {
        let taken =
            bytes.saturating_add(self.kept_bytes + self.replaced_bytes + self.held_bytes.get());
        !self.is_limited || taken.saturating_add_signed(grown_bytes) <= self.allowance.bytes()
    }

    /// The bytes that count against the ceiling, after the entry has written `rows` rows of `written_bytes` in total.
    #[inline]
    pub(crate) const fn ceiling_usage(&self, rows: u64, written_bytes: u64) -> u64 {
        let of_writes = written_bytes + rows * ROW_OVERHEAD_BYTES + self.kept_bytes;
        of_writes + self.held_bytes.get() + self.copied_bytes.get()
    }

    #[inline]
    fn is_new_row(&self, table: TableId, key: &[u8], bytes: u64) -> bool {
        self.passed_bytes.set(self.passed_bytes.get() + bytes);
        self.passed_bytes.get() > UNFILTERED_BYTES && self.add_to_filter(table, key)
    }

    #[cold]
    fn add_to_filter(&self, table: TableId, key: &[u8]) -> bool {
        let mut filter = self.filter.borrow_mut();
        filter.resize(FILTER_BITS / 8, 0);
        let bit = pair_hash(key, &[table.0]) % FILTER_BITS as u128;
        let bit = usize::try_from(bit).expect("it is a position in the filter");
        let byte = &mut filter[bit / 8];
        let mask = 1 << (bit % 8);
        core::mem::replace(byte, *byte | mask) & mask == 0
    }
}

impl StoreTables<'_> {
    /// Replaces the ceiling of a member.
    pub(crate) fn store_ceiling(&mut self, ceiling: MemoryCeiling) -> Result<(), FatalError> {
        match CEILINGS.value_after(ceiling, self.writable())? {
            Some(value) => self.put(CEILINGS.table, CEILINGS.key, &value),
            None => self.delete(CEILINGS.table, CEILINGS.key).map(drop),
        }
    }

    /// Limits the entry to the lowest ceiling of the members.
    pub(crate) fn apply_lowest_ceiling(&mut self) -> Result<(), FatalError> {
        // Earlier versions do not read this row, and all replicas must count the same work.
        if let Some(bytes) = self.uncounted(|tables| CEILINGS.lowest(tables))? {
            self.memory.set_ceiling(bytes);
        }
        Ok(())
    }

    /// Counts the copy of an item of `bytes` bytes, which the running command keeps. Only a ceiling limits such copies,
    /// because they are no larger than the data.
    #[inline]
    pub(crate) fn hold_copy(&self, bytes: usize) -> Result<(), FatalError> {
        if self.memory.ceiling_bytes == u64::MAX {
            return Ok(());
        }
        self.memory.copied_bytes.update(|copied| copied + bytes as u64 + ITEM_OVERHEAD_BYTES);
        self.require_room(0)
    }

    /// Counts `bytes` more of a list or a buffer that the running command keeps. As for [`StoreTables::hold_copy`],
    /// only a ceiling limits them.
    #[inline]
    pub(crate) fn hold_list(&self, bytes: usize) -> Result<(), FatalError> {
        let is_counted = self.memory.ceiling_bytes != u64::MAX
            && (self.is_read_only() || self.writes_format(COUNTS_LISTS));
        if !is_counted {
            return Ok(());
        }
        self.memory.copied_bytes.update(|copied| copied + bytes as u64);
        self.require_room(0)
    }

    /// Stops counting `bytes` of a list that the command has dropped again.
    pub(crate) fn release_list(&self, bytes: usize) {
        if self.is_read_only() || self.writes_format(COUNTS_LISTS) {
            self.memory.copied_bytes.update(|copied| copied.saturating_sub(bytes as u64));
        }
    }

    /// Fails unless `bytes` more fit below the ceiling.
    #[inline]
    pub(crate) fn require_below_ceiling(&self, bytes: u64) -> Result<(), FatalError> {
        if self.ceiling_usage().saturating_add(bytes) <= self.memory.ceiling_bytes {
            return Ok(());
        }
        self.memory.has_hit_ceiling.set(true);
        Err(self.too_much_memory())
    }

    /// Keeps the reply of the running command below the ceiling of an entry. The reply of a read has its own limit.
    pub(crate) fn limit_reply_to_ceiling(&self, reply: &mut Reply) {
        if !self.is_read_only() {
            let room_bytes = self.memory.ceiling_bytes.saturating_sub(self.ceiling_usage());
            let room_bytes = usize::try_from(room_bytes).unwrap_or(usize::MAX);
            reply.bytes_max = reply.bytes_max.min(reply.bytes.len().saturating_add(room_bytes));
        }
    }

    /// True if the running command is a read that has run into the ceiling.
    pub(crate) const fn has_refused_read(&self) -> bool {
        self.is_read_only() && self.memory.has_hit_ceiling.get()
    }

    /// Counts memory that the running command is about to allocate. It stays counted until the command ends.
    pub(crate) fn hold(&self, bytes: usize) -> Result<(), FatalError> {
        self.require_room(bytes as u64)?;
        self.memory.held_bytes.update(|held| held + bytes as u64);
        Ok(())
    }

    /// True if a command may be aborted as soon as its reply exceeds the limit. In earlier formats the command must run
    /// to completion.
    fn limits_replies(&self) -> bool {
        self.is_read_only() || self.writes_format(MEMORY_LIMITED_SINCE)
    }

    /// Ends the reply of a command and releases all other memory that the command held. `held_bytes` is the amount held
    /// before the command.
    pub(crate) fn end_reply(&self, reply: &mut Reply, held_bytes: u64) -> Result<(), FatalError> {
        self.memory.held_bytes.set(held_bytes);
        self.memory.copied_bytes.set(0);
        self.memory.has_hit_ceiling.set(false);
        match (reply.end_command(), self.is_read_only()) {
            (Some(_), true) => {}
            (None, true) => reply.error(EXCESSIVE_READ.as_bytes()),
            (Some(bytes), false) if self.limits_replies() => return self.hold(bytes),
            (None, false) if self.limits_replies() => return Err(self.too_much_memory()),
            (Some(_), false) => {}
            (None, false) => reply.error(EXCESSIVE_REPLY),
        }
        Ok(())
    }
}

impl CommandContext<'_, '_> {
    /// Counts memory that the command is about to allocate, or aborts the command if it does not fit. This is for
    /// allocations that can far exceed the arguments and the data, because the same data is named many times.
    pub(crate) fn hold(&self, bytes: usize) -> CommandResult {
        let tables = &self.keyspace.tables;
        match tables.hold(bytes) {
            Err(_) if tables.has_refused_read() => refuse(ABOVE_CEILING),
            Err(_) if tables.is_read_only() => refuse(EXCESSIVE_READ),
            held => Ok(held?),
        }
    }

    /// Ends a command whose reply is too long already. Its memory is limited anyway, but a loop that returns the same
    /// data many times could go on for hours.
    pub(crate) fn check_reply(&self) -> CommandResult {
        let tables = &self.keyspace.tables;
        match self.reply.is_excessive() && tables.limits_replies() || self.reply.is_truncated {
            false => Ok(()),
            true if tables.is_read_only() => refuse(EXCESSIVE_READ),
            true => Err(tables.too_much_memory().into()),
        }
    }
}
