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

use alloc::{sync::Arc, vec::Vec};
use core::{
    cell::{Cell, RefCell},
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use kernel::{
    FatalError, TableId,
    tables::{MEMORY_LIMITED_SINCE, pair_hash},
};

use crate::{
    context::{CommandContext, CommandResult, refuse},
    reply::Reply,
    tables::StoreTables,
};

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
    /// Replies, and what the running command holds.
    pub(crate) held_bytes: Cell<u64>,
}

impl MemoryMeter {
    pub(crate) fn new(is_limited: bool) -> Self {
        Self {
            is_limited,
            allowance: Allowance(Arc::new(AtomicU64::new(BASE_BYTES))),
            passed_bytes: Cell::new(0),
            filter: RefCell::default(),
            kept_bytes: 0,
            held_bytes: Cell::new(0),
        }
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
            self.keep(bytes);
        }
    }

    /// Counts memory that is needed until the entry ends. The next write checks it.
    pub(crate) const fn keep(&mut self, bytes: u64) {
        self.kept_bytes += bytes;
    }

    /// True if more bytes fit, after the entry has changed the size of the tables by `grown_bytes`.
    #[inline]
    pub(crate) fn has_room(&self, bytes: u64, grown_bytes: i64) -> bool {
        let taken = bytes.saturating_add(self.kept_bytes + self.held_bytes.get());
        !self.is_limited || taken.saturating_add_signed(grown_bytes) <= self.allowance.bytes()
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
