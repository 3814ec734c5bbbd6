//! [`Range`]: reads a range of keys at the current or an earlier revision, like etcd's `Range`.
//!
//! ```text
//! keys | limit u32 | revision u64 | order u8 | sorted by u8 | flags u8: 1 keys only, 2 count only
//! modified: least u64, greatest u64 | created: least u64, greatest u64        0 is no bound
//! ```

use alloc::vec::Vec;
use core::cmp::Ordering;

use bytes::Bytes;
use kernel::{DecodeError, FatalError, Reader, Wire, Writer};

use crate::{
    failure::Failure,
    held_memory::{HeldMemory, item_bytes},
    item::Item,
    keys::KeyRange,
    store::{self, ITEMS, ItemMeta, ReadTables, history, items},
};

const KEYS_ONLY: u8 = 1;
const COUNT_ONLY: u8 = 2;

/// A sorted range with a limit collects at least this many items more before it sorts them and drops the last ones.
const UNSORTED_ITEMS_MIN: usize = 1024;

/// Which items to return, and in which order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Range {
    /// The keys.
    pub keys: KeyRange,
    /// The maximum number of items; 0 for no limit.
    pub limit: u32,
    /// The revision to read; 0 for the current one.
    pub revision: u64,
    /// The sort order.
    pub order: Order,
    /// The field to sort by.
    pub sort_by: SortBy,
    /// True to leave out the values.
    pub keys_only: bool,
    /// True to return only the number of keys.
    pub count_only: bool,
    /// Bounds for the revision that last changed an item.
    pub modified: RevisionBounds,
    /// Bounds for the revision that created an item.
    pub created: RevisionBounds,
}

impl Range {
    /// True if the range is a single key.
    #[must_use]
    pub const fn is_single_key(&self) -> bool {
        matches!(self.keys, KeyRange::One(_))
    }

    /// The most items that the range returns.
    #[must_use]
    pub const fn limit(&self) -> usize {
        match self.limit {
            _ if self.count_only => 0,
            _ if self.is_single_key() => 1,
            0 => usize::MAX,
            limit => limit as usize,
        }
    }

    /// Reads all these keys at the current revision, in the order of the keys.
    #[must_use]
    pub const fn of(keys: KeyRange) -> Self {
        Self {
            keys,
            limit: 0,
            revision: 0,
            order: Order::Any,
            sort_by: SortBy::Key,
            keys_only: false,
            count_only: false,
            modified: RevisionBounds { least: 0, greatest: 0 },
            created: RevisionBounds { least: 0, greatest: 0 },
        }
    }
}

/// A sort order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Order {
    /// The client did not ask for an order.
    #[default]
    Any,
    /// The smallest first.
    Ascending,
    /// The largest first.
    Descending,
}

impl Order {
    const fn apply(self, ascending: Ordering) -> Ordering {
        match self {
            Self::Any | Self::Ascending => ascending,
            Self::Descending => ascending.reverse(),
        }
    }
}

/// The field to sort by.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SortBy {
    /// The key.
    #[default]
    Key,
    /// The version.
    Version,
    /// The revision that created the item.
    Created,
    /// The revision that last changed the item.
    Modified,
    /// The value.
    Value,
}

/// An inclusive range of revisions; 0 means no bound.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RevisionBounds {
    /// The lower bound.
    pub least: u64,
    /// The upper bound.
    pub greatest: u64,
}

impl RevisionBounds {
    const fn contains(self, revision: u64) -> bool {
        revision >= self.least && (self.greatest == 0 || revision <= self.greatest)
    }

    const fn is_none(self) -> bool {
        self.least == 0 && self.greatest == 0
    }
}

/// The result of a [`Range`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RangeResult {
    /// The items.
    pub items: Vec<Item>,
    /// The number of keys in the range, regardless of the limit.
    pub count: u64,
    /// True if the limit has cut off some items.
    pub more: bool,
}

/// Checks that the revision has been reached and is not compacted.
pub(crate) fn check_revision(
    view: &impl ReadTables,
    range: &Range,
) -> Result<Option<Failure>, FatalError> {
    if range.revision == 0 {
        return Ok(None);
    }
    if range.revision > store::revision(view)? {
        return Ok(Some(Failure::FutureRevision));
    }
    let is_compacted =
        store::compact_revision(view)?.is_some_and(|compacted| range.revision < compacted);
    Ok(is_compacted.then_some(Failure::Compacted))
}

/// Reads the range. [`check_revision`] must have accepted its revision.
pub(crate) fn read(
    view: &impl ReadTables,
    range: &Range,
    memory: &mut HeldMemory<'_>,
) -> Result<RangeResult, FatalError> {
    let mut collector = RangeCollector { range, metas: Vec::new(), count: 0 };
    let add = |key, meta| collector.add(key, meta, memory);
    if range.revision == 0 || range.revision == store::revision(view)? {
        for_each_meta(view, &range.keys, add)?;
    } else {
        for_each_meta_at(view, &range.keys, range.revision, add)?;
    }
    let RangeCollector { mut metas, count, .. } = collector;
    if range.count_only {
        return Ok(RangeResult { count, ..RangeResult::default() });
    }

    match range.sort_by {
        SortBy::Value => sort_by_value(view, &mut metas, range.order, memory)?,
        _ => sort_by_metadata(&mut metas, range),
    }
    let limit = range.limit();
    let more = metas.len() > limit;
    drop_after(limit, &mut metas, memory);

    let with_value = |(key, meta): (Bytes, ItemMeta)| {
        let value = if range.keys_only { Bytes::new() } else { meta.value(view)? };
        memory.hold(value.len())?;
        view.add_response_bytes(key.len() + value.len())?;
        Ok(meta.item(key, value))
    };
    let items = metas.into_iter().map(with_value).collect::<Result<_, FatalError>>()?;
    Ok(RangeResult { items, count, more })
}

/// How many items must be collected. As in etcd, an explicit order and revision bounds apply to all items, whereas the
/// default order sorts only the first items, whatever the sort field is.
fn fetch_limit(range: &Range) -> usize {
    let needs_all = range.order != Order::Any
        || !range.modified.is_none()
        || !range.created.is_none()
        || range.limit == 0;
    match (range.count_only, needs_all) {
        (true, _) => 0,
        (false, true) => usize::MAX,
        (false, false) => usize::try_from(range.limit).expect("a u32 fits into a usize") + 1,
    }
}

/// Counts all items, and collects those that may be returned.
struct RangeCollector<'a> {
    range: &'a Range,
    metas: Vec<(Bytes, ItemMeta)>,
    count: u64,
}

impl RangeCollector<'_> {
    fn add(
        &mut self,
        key: Bytes,
        meta: ItemMeta,
        memory: &mut HeldMemory<'_>,
    ) -> Result<(), FatalError> {
        let range = self.range;
        self.count += 1;
        let is_within_bounds = range.modified.contains(meta.mod_revision)
            && range.created.contains(meta.create_revision);
        if !is_within_bounds || self.metas.len() >= fetch_limit(range) {
            return Ok(());
        }
        memory.hold(item_bytes(&key))?;
        self.metas.push((key, meta));

        // The first few of millions of keys must not need memory for all. One more shows that the limit has cut some
        // off.
        let needed = range.limit().saturating_add(1);
        let is_time_to_drop = self.metas.len() / 2 >= needed.max(UNSORTED_ITEMS_MIN);
        if is_time_to_drop && range.sort_by != SortBy::Value {
            sort_by_metadata(&mut self.metas, range);
            drop_after(needed, &mut self.metas, memory);
        }
        Ok(())
    }
}

fn drop_after(count: usize, metas: &mut Vec<(Bytes, ItemMeta)>, memory: &mut HeldMemory<'_>) {
    for (key, _) in metas.drain(count.min(metas.len())..) {
        memory.release(item_bytes(&key));
    }
}

/// As [`for_each_meta`], at an earlier revision. It merges the keys that exist now with the keys in the history index,
/// which include all deleted ones.
fn for_each_meta_at(
    view: &impl ReadTables,
    keys: &KeyRange,
    revision: u64,
    mut visit: impl FnMut(Bytes, ItemMeta) -> Result<(), FatalError>,
) -> Result<(), FatalError> {
    let mut indexed = IndexedKeys::new(view, keys)?;
    for_each_meta(view, keys, |key, current| {
        while let Some(earlier) = indexed.next_if(view, |indexed| *indexed < key)? {
            if let Some(meta) = history::item_at(view, &earlier, revision)? {
                visit(earlier, meta)?;
            }
        }
        let found = match current.mod_revision <= revision {
            true => Some(current),
            false => history::item_at(view, &key, revision)?,
        };
        // A key that is not found is looked up again as an indexed one, which is a part of an entry's counted work.
        let Some(meta) = found else { return Ok(()) };
        indexed.next_if(view, |indexed| *indexed == key)?;
        visit(key, meta)
    })?;
    while let Some(later) = indexed.next_if(view, |_| true)? {
        if let Some(meta) = history::item_at(view, &later, revision)? {
            visit(later, meta)?;
        }
    }
    Ok(())
}

/// The keys of a range that have rows in the history index, in order.
struct IndexedKeys {
    next: Option<Bytes>,
    end: Option<Vec<u8>>,
}

impl IndexedKeys {
    fn new(view: &impl ReadTables, keys: &KeyRange) -> Result<Self, FatalError> {
        let end = keys.end().map(|end| history::escape(&end));
        let next = history::first_key(view, &history::escape(keys.first()), end.as_deref())?;
        Ok(Self { next, end })
    }

    /// Takes the next key if it meets a condition.
    fn next_if(
        &mut self,
        view: &impl ReadTables,
        is_wanted: impl FnOnce(&Bytes) -> bool,
    ) -> Result<Option<Bytes>, FatalError> {
        let Some(key) = self.next.take_if(|key| is_wanted(key)) else {
            return Ok(None);
        };
        let from = history::HistoryRows::of(&key).end();
        self.next = history::first_key(view, &from, self.end.as_deref())?;
        Ok(Some(key))
    }
}

/// Calls `visit` with the metadata of each of these keys that exists, in order.
pub(crate) fn for_each_meta(
    view: &impl ReadTables,
    keys: &KeyRange,
    mut visit: impl FnMut(Bytes, ItemMeta) -> Result<(), FatalError>,
) -> Result<(), FatalError> {
    if let KeyRange::One(key) = keys {
        return items::find(view, key)?.map_or(Ok(()), |meta| visit(key.clone(), meta));
    }
    let end = keys.end();
    store::each_row(view, ITEMS, keys.first(), end.as_deref(), |key, row| {
        visit(key, items::decode(&row)?)
    })
}

/// Sorts by any field but the value. Equal items keep their order.
fn sort_by_metadata(metas: &mut [(Bytes, ItemMeta)], range: &Range) {
    metas.sort_by(|(key, meta), (other_key, other)| {
        range.order.apply(match range.sort_by {
            SortBy::Key => key.cmp(other_key),
            SortBy::Version => meta.version.cmp(&other.version),
            SortBy::Created => meta.create_revision.cmp(&other.create_revision),
            SortBy::Modified => meta.mod_revision.cmp(&other.mod_revision),
            SortBy::Value => unreachable!("a value is no metadata"),
        })
    });
}

fn sort_by_value(
    view: &impl ReadTables,
    metas: &mut Vec<(Bytes, ItemMeta)>,
    order: Order,
    memory: &mut HeldMemory<'_>,
) -> Result<(), FatalError> {
    let mut valued = Vec::new();
    for (key, meta) in metas.drain(..) {
        let value = meta.value(view)?;
        memory.hold(value.len())?;
        valued.push((value, (key, meta)));
    }
    valued.sort_by(|(value, _), (other, _)| order.apply(value.cmp(other)));
    for (value, meta) in valued {
        memory.release(value.len());
        metas.push(meta);
    }
    Ok(())
}

impl Wire for Range {
    fn encode(&self, writer: &mut Writer) {
        self.keys.encode(writer);
        writer.put_u32(self.limit);
        writer.put_u64(self.revision);
        writer.put_u8(match self.order {
            Order::Any => 0,
            Order::Ascending => 1,
            Order::Descending => 2,
        });
        writer.put_u8(match self.sort_by {
            SortBy::Key => 0,
            SortBy::Version => 1,
            SortBy::Created => 2,
            SortBy::Modified => 3,
            SortBy::Value => 4,
        });
        let keys_only = if self.keys_only { KEYS_ONLY } else { 0 };
        let count_only = if self.count_only { COUNT_ONLY } else { 0 };
        writer.put_u8(keys_only | count_only);
        self.modified.encode(writer);
        self.created.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let keys = KeyRange::decode(reader)?;
        let limit = reader.take_u32()?;
        let revision = reader.take_u64()?;
        let order = match reader.take_u8()? {
            0 => Order::Any,
            1 => Order::Ascending,
            2 => Order::Descending,
            _ => return Err(DecodeError("an order from 0 to 2")),
        };
        let sort_by = match reader.take_u8()? {
            0 => SortBy::Key,
            1 => SortBy::Version,
            2 => SortBy::Created,
            3 => SortBy::Modified,
            4 => SortBy::Value,
            _ => return Err(DecodeError("a field to sort by from 0 to 4")),
        };
        let flags = reader.take_u8()?;
        if flags & !(KEYS_ONLY | COUNT_ONLY) != 0 {
            return Err(DecodeError("flags of a range that this build knows"));
        }
        Ok(Self {
            keys,
            limit,
            revision,
            order,
            sort_by,
            keys_only: flags & KEYS_ONLY != 0,
            count_only: flags & COUNT_ONLY != 0,
            modified: RevisionBounds::decode(reader)?,
            created: RevisionBounds::decode(reader)?,
        })
    }
}

impl Wire for RevisionBounds {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.least);
        writer.put_u64(self.greatest);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { least: reader.take_u64()?, greatest: reader.take_u64()? })
    }
}

impl Wire for RangeResult {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.count);
        writer.put_u8(u8::from(self.more));
        writer.put_list(&self.items);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let count = reader.take_u64()?;
        let more = crate::response::take_flag(reader)?;
        Ok(Self { items: reader.take_list()?, count, more })
    }
}
