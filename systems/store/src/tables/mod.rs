//! [`StoreTables`]: the tables as commands see them, read-only or writable.
//!
//! ```text
//! 50 KEYS           namespace u8 | scan position u64 | key   a value: value.rs, slots.rs, namespaces.rs
//! 51 NODES          object u64 | number u32                  a tree node, or a part of a long string
//! 52 TIMERS         kind u8 | time u64 | ...                 when keys and chunks expire: timers.rs
//! 53 GARBAGE        object u64                               its nodes can be deleted
//! 54 METADATA                                                single rows: metadata.rs, overhead.rs, import.rs,
//!                                                            memory_meter.rs
//! 55 SCRIPTS        SHA-1, 20 bytes                          the source of a script
//! 56 MESSAGES       number u64                               published messages, before format 15: pubsub.rs
//! 57 INVALIDATIONS  number u64                               changed keys: broadcast_log.rs, changes.rs
//! 58 REMOVALS       bucket u16                               the last entry that deleted a key of it: watch.rs
//! 59 FUNCTIONS                                               libraries of functions: script/library.rs
//! 60 NODE_REPORTS   kind u8 | node u64, or a channel          addresses and subscribers of nodes: node_reports/
//! 61 SCRIPT_USES                                              which script is evicted next: stored_scripts.rs
//! 62 CHUNKS         object u64 | number u32                  a part of a long request: chunks.rs
//! ```
//! Numbers in keys are big-endian.

mod nodes;

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{
    Budget, FatalError, FormatVersion, ReadView, TableId, Tables,
    tables::{KeyGroup, PagedScan, Savepoint, coding_cost},
};

use crate::{
    broadcast_log::BroadcastLog,
    dirty_nodes::DirtyNodes,
    memory_meter::MemoryMeter,
    metadata::StoreMetadata,
    node_reports::Audience,
    overhead::Overhead,
    pubsub::{MessagesMark, PublishedMessages},
    reply::Reply,
    value::Value,
};

pub(crate) const KEYS: TableId = TableId(50);
pub(crate) const NODES: TableId = TableId(51);
pub(crate) const TIMERS: TableId = TableId(52);
pub(crate) const GARBAGE: TableId = TableId(53);
pub(crate) const METADATA: TableId = TableId(54);
pub(crate) const SCRIPTS: TableId = TableId(55);
pub(crate) const MESSAGES: TableId = TableId(56);
pub(crate) const INVALIDATIONS: TableId = TableId(57);
pub(crate) const REMOVALS: TableId = TableId(58);
pub(crate) const FUNCTIONS: TableId = TableId(59);
pub(crate) const NODE_REPORTS: TableId = TableId(60);
pub(crate) const SCRIPT_USES: TableId = TableId(61);
pub(crate) const CHUNKS: TableId = TableId(62);

/// From this format on, garbage is deleted before keys are evicted.
const COLLECTS_GARBAGE_FIRST: FormatVersion = FormatVersion(4);

/// The work of deleting a key with its timer, measured in node deletions.
const NODES_PER_KEY: usize = 4;

/// The work of one tree search, measured in row reads.
const SEARCH_WORK: u64 = 4;

/// How many steps of a script count as one row.
pub(crate) const STEPS_PER_WORK: u64 = 16;

/// The amount of pattern matching, in name bytes times pattern bytes, that counts as one row of work.
const MATCHED_BYTES_PER_WORK: u64 = 1024;

/// The amount of pattern matching, in name bytes times pattern bytes, that costs one budget unit.
const MATCHED_BYTES_PER_UNIT: u64 = 64;

const READS_ONLY: &str = "a read-only command must not write";

/// The tables with the store's metadata.
#[derive(Debug)]
pub(crate) struct StoreTables<'t> {
    source: Source<'t>,
    /// The format version that the group writes. Unused if the tables are read-only.
    pub(crate) format: FormatVersion,
    dirty_nodes: DirtyNodes,
    pub(crate) metadata: StoreMetadata,
    /// `None` if the tables are read-only, and in formats that count the overhead as data.
    pub(crate) overhead: Option<Overhead>,
    /// The messages that this entry has published.
    pub(crate) messages: PublishedMessages,
    /// The node reports that were read for the last published message, cached until the reports change.
    pub(crate) audience: Option<Audience>,
    pub(crate) garbage_cursor: GarbageCursor,
    pub(crate) memory: MemoryMeter,
    /// By how many bytes the tables had grown before this entry.
    grown_before: i64,
}

/// The position before which all garbage has been deleted. It is kept between entries, because a scan from the
/// beginning would have to skip all rows that were deleted since the last flush.
#[derive(Clone, Debug, Default)]
pub(crate) struct GarbageCursor {
    object: Bytes,
    node: Bytes,
}

/// The state within an entry to which [`StoreTables::roll_back`] returns.
#[derive(Debug)]
pub(crate) struct StoreSavepoint {
    rows: Savepoint,
    metadata: StoreMetadata,
    overhead: Option<Overhead>,
    messages: MessagesMark,
}

#[derive(Debug)]
enum Source<'t> {
    Read(&'t ReadView),
    Write(&'t mut Tables),
}

impl<'t> StoreTables<'t> {
    /// Tables for commands that only read.
    pub(crate) fn read_only(view: &'t ReadView) -> Result<Self, FatalError> {
        let metadata = StoreMetadata::of(view)?;
        Ok(Self {
            format: FormatVersion::FIRST,
            source: Source::Read(view),
            memory: MemoryMeter::new(true),
            grown_before: 0,
            overhead: None,
            audience: None,
            messages: PublishedMessages::default(),
            dirty_nodes: DirtyNodes::default(),
            metadata,
            garbage_cursor: GarbageCursor::default(),
        })
    }

    pub(crate) fn read_write(tables: &'t mut Tables) -> Result<Self, FatalError> {
        let metadata = StoreMetadata::of(tables)?;
        let format = FormatVersion::of_group(tables)?;
        Ok(Self {
            format,
            memory: MemoryMeter::new(tables.limits_memory(format)),
            grown_before: tables.growth_bytes(),
            // Earlier versions do not read this row, and all replicas must count the same work.
            overhead: tables.without_counting(|tables| Overhead::of(tables))?,
            audience: None,
            messages: PublishedMessages::starting_at(BroadcastLog::Messages.retained(&metadata).1),
            source: Source::Write(tables),
            dirty_nodes: DirtyNodes::default(),
            metadata,
            garbage_cursor: GarbageCursor::default(),
        })
    }

    /// True if the group writes this format version, so all members know it.
    pub(crate) fn writes_format(&self, since: FormatVersion) -> bool {
        assert!(!self.is_read_only(), "{READS_ONLY}");
        self.format >= since
    }

    /// True if commands return the results of Redis 7.4 and later. This is always true for a read, because no other
    /// replica executes it.
    pub(crate) fn follows_redis_7_4(&self) -> bool {
        self.is_read_only() || self.writes_format(crate::FOLLOWS_REDIS_7_4)
    }

    /// True if commands publish the same keyspace events as in Redis, and touch the same keys for `WATCH`. This is
    /// always true for a read.
    pub(crate) fn notifies_as_redis(&self) -> bool {
        self.is_read_only() || self.writes_format(crate::NOTIFIES_AS_REDIS)
    }

    pub(crate) const fn is_read_only(&self) -> bool {
        matches!(self.source, Source::Read(_))
    }

    /// The view, if the tables are read-only.
    pub(crate) const fn read_view(&self) -> Option<&'t ReadView> {
        if let Source::Read(view) = self.source { Some(view) } else { None }
    }

    pub(crate) fn get(&self, table: TableId, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        let row = match &self.source {
            Source::Read(view) => view.get(table, key)?,
            Source::Write(tables)
                if table == KEYS && self.dirty_nodes.find_key_row(key).is_some() =>
            {
                tables.add_work(1)?;
                return Ok(self.dirty_nodes.find_key_row(key).cloned());
            }
            Source::Write(tables) => tables.get(table, key)?,
        };
        self.make_room();
        Ok(row.inspect(|row| self.memory.count_read(table, key, row)))
    }

    /// Reads a row without copying it. Not for keys and nodes, whose latest version may be in [`DirtyNodes`].
    pub(crate) fn with_value<T>(
        &self,
        table: TableId,
        key: &[u8],
        read: impl FnOnce(Option<&[u8]>) -> T,
    ) -> Result<T, FatalError> {
        assert!(table != KEYS && table != NODES, "keys and nodes may be cached");
        match &self.source {
            Source::Read(view) => view.with_value(table, key, read),
            Source::Write(tables) => tables.with_value(table, key, read),
        }
    }

    /// True if this key has a row after the entry, or if the row cannot be read. The lookup counts neither as work nor
    /// as input.
    pub(crate) fn may_have_key_row(&self, name: &[u8]) -> bool {
        let Source::Write(tables) = &self.source else { return true };
        self.dirty_nodes.find_key_row(name).is_some()
            || tables.read_view().with_value(KEYS, name, |row| row.is_some()).unwrap_or(true)
    }

    pub(crate) fn prefetch(&self, group: &mut KeyGroup<'_>) {
        match &self.source {
            Source::Read(view) => view.prefetch(group),
            Source::Write(tables) => tables.prefetch(group),
        }
    }

    pub(crate) fn scan(
        &mut self,
        table: TableId,
        from: &[u8],
        to: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        self.flush_dirty_nodes()?;
        let rows = match &self.source {
            Source::Read(view) => view.scan(table, from, to, limit)?,
            Source::Write(tables) => tables.scan(table, from, to, limit)?,
        };
        rows.iter().for_each(|(key, row)| self.memory.count_read(table, key, row));
        Ok(rows)
    }

    /// The next rows of a scan; `None` after the last ones.
    pub(crate) fn next_page(
        &mut self,
        scan: &mut PagedScan,
    ) -> Result<Option<Vec<(Bytes, Bytes)>>, FatalError> {
        if !scan.has_begun() {
            self.flush_dirty_nodes()?;
        }
        let page = match &self.source {
            Source::Read(view) => view.next_page(scan)?,
            Source::Write(tables) => tables.next_page(scan)?,
        };
        page.iter().flatten().for_each(|(key, row)| self.memory.count_read(scan.table(), key, row));
        Ok(page)
    }

    /// As [`StoreTables::scan`], but returns only the keys of the rows, because their values can be large.
    pub(crate) fn scan_keys(&mut self, mut scan: PagedScan) -> Result<Vec<Bytes>, FatalError> {
        let mut keys = Vec::new();
        while let Some(rows) = self.next_page(&mut scan)? {
            keys.extend(rows.into_iter().map(|(key, _)| key));
        }
        Ok(keys)
    }

    pub(crate) fn put(
        &mut self,
        table: TableId,
        key: &[u8],
        value: &[u8],
    ) -> Result<(), FatalError> {
        if table == KEYS {
            self.dirty_nodes.remove_key_row(key);
        }
        self.write_row(table, key, value)
    }

    fn write_row(&mut self, table: TableId, key: &[u8], value: &[u8]) -> Result<(), FatalError> {
        let bytes = self.count_write(table, key, value.len())?;
        self.replacing((table, key), bytes, |tables| tables.put(table, key, value))
    }

    /// Adds a timer that does not exist yet, without searching the disk for it.
    pub(crate) fn insert_timer(&mut self, timer: &[u8]) -> Result<(), FatalError> {
        self.count_write(TIMERS, timer, 0)?;
        self.writable().insert(TIMERS, timer, &[]);
        Ok(())
    }

    /// Counts the memory of a row that is about to be written, and returns its bytes.
    fn count_write(
        &self,
        table: TableId,
        key: &[u8],
        value_bytes: usize,
    ) -> Result<u64, FatalError> {
        let bytes = (key.len() + value_bytes) as u64;
        self.require_room(bytes)?;
        self.memory.count_write(table, key, bytes);
        Ok(bytes)
    }

    /// Executes a write that adds `bytes` to the tables, and counts the memory of the row that it replaces.
    fn replacing<T>(
        &mut self,
        row: (TableId, &[u8]),
        bytes: u64,
        write: impl FnOnce(&mut Tables) -> T,
    ) -> T {
        let (table, key) = row;
        if table == NODE_REPORTS {
            self.audience = None;
        }
        let tables = self.writable();
        let before = tables.growth_bytes();
        let result = write(tables);
        let grown = tables.growth_bytes() - before;
        self.memory.count_replaced(bytes.saturating_add_signed(-grown));
        if let Some(overhead) = &mut self.overhead {
            overhead.count(table, key, grown);
        }
        result
    }

    /// Fails unless `bytes` more bytes fit within the request's memory allowance.
    pub(crate) fn require_room(&self, bytes: u64) -> Result<(), FatalError> {
        self.require_below_ceiling(bytes)?;
        self.make_room();
        let grown = match &self.source {
            Source::Read(_) => 0,
            // Dirty nodes are excluded, because so far only the hot nodes among them have changed the tables.
            Source::Write(tables) => {
                tables.growth_bytes() - self.grown_before - self.dirty_nodes.grown_bytes
            }
        };
        if self.memory.has_room(bytes, grown) { Ok(()) } else { Err(self.too_much_memory()) }
    }

    /// The error that ends a request which takes too much memory. An entry is refused.
    pub(crate) fn too_much_memory(&self) -> FatalError {
        match &self.source {
            Source::Read(_) => FatalError::TooMuchWork,
            Source::Write(tables) => tables.refuse_entry(),
        }
    }

    pub(crate) fn delete(&mut self, table: TableId, key: &[u8]) -> Result<bool, FatalError> {
        let was_dirty = table == KEYS && self.dirty_nodes.remove_key_row(key);
        Ok(self.replacing((table, key), 0, |tables| tables.delete(table, key))? || was_dirty)
    }

    /// Changes the row of a key that is likely to change again soon.
    pub(crate) fn put_key(&mut self, name: &[u8], row: Bytes) -> Result<(), FatalError> {
        if let Some((_, cached)) = self.dirty_nodes.key.as_mut().filter(|(key, _)| key == name) {
            *cached = row;
            return Ok(());
        }
        let previous = self.dirty_nodes.key.replace((name.to_vec(), row));
        previous.map_or(Ok(()), |(name, row)| self.write_row(KEYS, &name, &row))
    }

    /// The thread's budget. Commands reserve part of it before slow operations that are not counted as the entry's
    /// work. Counting these as work would change which entries are refused.
    pub(crate) const fn budget(&self) -> &Budget {
        match &self.source {
            Source::Read(view) => view.budget(),
            Source::Write(tables) => tables.budget(),
        }
    }

    /// The bytes that count against the memory ceiling.
    #[inline]
    pub(crate) fn ceiling_usage(&self) -> u64 {
        match &self.source {
            Source::Read(_) => self.memory.ceiling_usage(0, 0),
            Source::Write(tables) => {
                self.memory.ceiling_usage(tables.result_rows(), tables.result_bytes())
            }
        }
    }

    /// Lets the node's caches give way as a long request advances. The node's own watch could come too late.
    #[inline]
    fn make_room(&self) {
        let Some(bytes) = self.memory.take_needed_room() else { return };
        match &self.source {
            Source::Read(view) => view.make_room(bytes),
            Source::Write(tables) => tables.make_room(bytes),
        }
    }

    /// The work of the entry so far.
    pub(crate) fn entry_work(&mut self) -> u64 {
        self.writable().work()
    }

    /// Adds work other than table operations.
    #[inline]
    pub(crate) fn add_work(&self, work: u64) -> Result<(), FatalError> {
        match &self.source {
            Source::Read(view) => view.budget().reserve(work),
            Source::Write(tables) => tables.add_work(work),
        }
    }

    /// Adds the work of a search or a change in a tree. Its root is in the row of its key, so there may be no other row
    /// to read.
    pub(crate) fn add_search(&self) -> Result<(), FatalError> {
        self.add_work(SEARCH_WORK)
    }

    /// Adds the work of comparing names of this many bytes with a pattern.
    pub(crate) fn add_matching(&self, pattern: &[u8], names: usize) -> Result<(), FatalError> {
        self.reserve_matching(pattern.len(), names)?;
        self.add_work((pattern.len() as u64).saturating_mul(names as u64) / MATCHED_BYTES_PER_WORK)
    }

    /// Reserves the budget for comparing names with patterns, given the bytes of both.
    pub(crate) fn reserve_matching(&self, patterns: usize, names: usize) -> Result<(), FatalError> {
        self.budget()
            .reserve((patterns as u64).saturating_mul(names as u64) / MATCHED_BYTES_PER_UNIT)
    }

    /// Adds the work of a script.
    pub(crate) fn add_steps(&self, steps: u64) -> Result<(), FatalError> {
        self.add_work(steps / STEPS_PER_WORK)
    }

    /// Sets the size limit for the reply of the next command. For a read, the caller has already set the reply's
    /// `bytes_max`.
    pub(crate) fn begin_reply(&self, reply: &mut Reply) {
        if let Source::Write(tables) = &self.source {
            reply.bytes_max = reply.bytes.len().saturating_add(tables.response_bytes_left());
        }
        self.limit_reply_to_ceiling(reply);
        reply.begin_command(&self.memory.allowance);
    }

    /// Counts the size of a command's reply as work. An error that replaces the reply does not count.
    pub(crate) fn add_reply(&self, reply: &mut Reply) -> Result<(), FatalError> {
        let bytes = reply.command_bytes();
        if !self.is_read_only() {
            reply.bytes_max = usize::MAX;
        }
        match &self.source {
            Source::Write(tables) if reply.is_truncated => tables.add_work(u64::MAX),
            Source::Write(tables) => tables.add_response_bytes(bytes),
            Source::Read(view) => view.budget().spend(coding_cost(bytes)),
        }
    }

    /// Runs an operation whose work does not count, such as one that replicas with a warm script cache skip.
    pub(crate) fn uncounted<T>(
        &mut self,
        operation: impl FnOnce(&mut Tables) -> Result<T, FatalError>,
    ) -> Result<T, FatalError> {
        self.writable().without_counting(operation)
    }

    /// By how many bytes the tables have grown, less the overhead. Only the difference of two results has a meaning.
    pub(crate) fn grown(&mut self) -> Result<i64, FatalError> {
        self.flush_dirty_nodes()?;
        let overhead = self.overhead.as_ref().map_or(0, |overhead| overhead.bytes.iter().sum());
        Ok(self.writable().growth_bytes().saturating_sub_unsigned(overhead))
    }

    /// Remembers the state, to which [`StoreTables::roll_back`] returns within the same entry.
    pub(crate) fn savepoint(&mut self) -> Result<StoreSavepoint, FatalError> {
        self.flush_dirty_nodes()?;
        Ok(StoreSavepoint {
            rows: self.writable().savepoint(),
            metadata: self.metadata.clone(),
            overhead: self.overhead,
            messages: self.messages.mark(),
        })
    }

    /// Undoes all writes and messages since a savepoint.
    pub(crate) fn roll_back(&mut self, savepoint: StoreSavepoint) -> Result<(), FatalError> {
        (self.dirty_nodes, self.garbage_cursor) = Default::default();
        self.metadata = savepoint.metadata;
        self.overhead = savepoint.overhead;
        self.messages.truncate(savepoint.messages);
        self.audience = None;
        self.writable().rollback_to(savepoint.rows)
    }

    pub(crate) fn writable(&mut self) -> &mut Tables {
        match &mut self.source {
            Source::Write(tables) => tables,
            Source::Read(_) => panic!("{READS_ONLY}"),
        }
    }

    /// A new object id, for nodes, parts or chunks.
    pub(crate) fn new_object(&mut self) -> u64 {
        assert!(!self.is_read_only(), "{READS_ONLY}");
        self.metadata.last_object += 1;
        self.metadata.last_object
    }

    /// A part of a long string.
    pub(crate) fn part(&self, object: u64, number: u32) -> Result<Bytes, FatalError> {
        let part = self.get(NODES, &node_key(object, number))?;
        Ok(part.expect("all parts of a string exist"))
    }

    pub(crate) fn put_part(
        &mut self,
        object: u64,
        number: u32,
        part: &[u8],
    ) -> Result<(), FatalError> {
        self.put(NODES, &node_key(object, number), part)
    }

    /// The size of an object's rows.
    pub(crate) fn object_bytes(&mut self, object: u64) -> Result<usize, FatalError> {
        let mut bytes = 0;
        let end = (object + 1).to_be_bytes();
        let mut scan = PagedScan::new(NODES, &node_key(object, 0), Some(&end), 64);
        loop {
            while let Some(nodes) = self.next_page(&mut scan)? {
                bytes += nodes.iter().map(|(name, node)| name.len() + node.len()).sum::<usize>();
            }
            if scan.is_at_end_of_range() {
                return Ok(bytes);
            }
            scan = PagedScan::new(NODES, scan.position(), Some(&end), 64);
        }
    }

    /// Marks an object as garbage: its nodes are deleted later, a few at a time.
    pub(crate) fn mark_garbage(&mut self, object: u64) -> Result<(), FatalError> {
        if object == 0 {
            return Ok(());
        }
        if self.with_value(GARBAGE, &object.to_be_bytes(), |row| row.is_none())? {
            self.metadata.garbage_objects += 1;
            if object.to_be_bytes()[..] < self.garbage_cursor.object[..] {
                self.garbage_cursor.object = Bytes::copy_from_slice(&object.to_be_bytes());
            }
            self.put(GARBAGE, &object.to_be_bytes(), &[])?;
        }
        Ok(())
    }

    /// Marks all objects of a value as garbage.
    pub(crate) fn mark_value_garbage(&mut self, value: &Value) -> Result<(), FatalError> {
        value.objects().into_iter().try_for_each(|object| self.mark_garbage(object))
    }

    /// Deletes up to `limit` nodes of garbage objects. If there are none, deletes keys of a dropped namespace.
    pub(crate) fn collect_garbage(&mut self, mut limit: usize) -> Result<(), FatalError> {
        if self.metadata.garbage_objects == 0 {
            return self.collect_dropped_keys(limit.div_ceil(NODES_PER_KEY));
        }
        while self.metadata.garbage_objects > 0 && limit > 0 {
            limit = limit.saturating_sub(self.collect_object(limit)?.max(1));
            if !self.collects_garbage_first() {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Deletes nodes of the first garbage object. Returns how many.
    fn collect_object(&mut self, limit: usize) -> Result<usize, FatalError> {
        let garbage = self.scan(GARBAGE, &self.garbage_cursor.object.clone(), None, 1)?;
        let (name, _) = garbage.first().expect("counted rows exist");
        self.garbage_cursor.object = name.clone();
        let end = kernel::tables::prefix_end(name);
        let from = if self.garbage_cursor.node.starts_with(name) {
            &self.garbage_cursor.node
        } else {
            name
        };
        let nodes = self.scan_keys(PagedScan::new(NODES, from, end.as_deref(), limit))?;
        for node in &nodes {
            assert!(node.starts_with(name), "only nodes of the garbage object are deleted");
            self.delete(NODES, node)?;
            self.garbage_cursor.node = node.clone();
        }
        if nodes.len() < limit {
            self.delete(GARBAGE, name)?;
            self.metadata.garbage_objects -= 1;
        }
        Ok(nodes.len())
    }

    /// True if garbage is deleted before keys are evicted.
    pub(crate) fn collects_garbage_first(&self) -> bool {
        self.writes_format(COLLECTS_GARBAGE_FIRST)
    }
}

pub(crate) fn node_key(object: u64, number: u32) -> [u8; 12] {
    let mut name = [0; 12];
    name[..8].copy_from_slice(&object.to_be_bytes());
    name[8..].copy_from_slice(&number.to_be_bytes());
    name
}
