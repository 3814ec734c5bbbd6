//! [`Range`]: reads a range of keys at the current or an earlier revision, like etcd's `Range`.
//!
//! ```text
//! keys | limit u32 | revision u64 | order u8 | sorted by u8 | flags u8: 1 keys only, 2 count only
//! modified: least u64, greatest u64 | created: least u64, greatest u64        0 is no bound
//! ```

use alloc::{collections::BTreeMap, vec::Vec};
use core::cmp::Ordering;

use bytes::Bytes;
use kernel::{DecodeError, FatalError, Reader, Wire, Writer};

use crate::{
    failure::Failure,
    item::Item,
    keys::KeyRange,
    store::{self, ITEMS, ItemMeta, ReadTables, items},
};

const KEYS_ONLY: u8 = 1;
const COUNT_ONLY: u8 = 2;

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
pub(crate) fn read(view: &impl ReadTables, range: &Range) -> Result<RangeResult, FatalError> {
    let mut collector = RangeCollector { limit: fetch_limit(range), metas: Vec::new(), count: 0 };
    if range.revision == 0 || range.revision == store::revision(view)? {
        for_each_meta(view, &range.keys, |key, meta| collector.add(key, meta))?;
    } else {
        read_at_revision(view, &range.keys, range.revision, &mut collector)?;
    }
    let RangeCollector { mut metas, count, .. } = collector;
    if range.count_only {
        return Ok(RangeResult { count, ..RangeResult::default() });
    }
    metas.retain(|(_, meta)| {
        range.modified.contains(meta.mod_revision) && range.created.contains(meta.create_revision)
    });
    sort(view, &mut metas, range)?;
    let limit = usize::try_from(range.limit).expect("a u32 fits into a usize");
    let more = limit > 0 && metas.len() > limit;
    if more {
        metas.truncate(limit);
    }
    let with_value = |(key, meta): (Bytes, ItemMeta)| {
        let value = if range.keys_only { Bytes::new() } else { meta.value(view)? };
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

/// Counts all items and collects the first ones up to a limit.
struct RangeCollector {
    limit: usize,
    metas: Vec<(Bytes, ItemMeta)>,
    count: u64,
}

impl RangeCollector {
    fn add(&mut self, key: Bytes, meta: ItemMeta) {
        self.count += 1;
        if self.metas.len() < self.limit {
            self.metas.push((key, meta));
        }
    }
}

/// Finds the items at an earlier revision: first for the keys that exist now, then for the deleted keys.
fn read_at_revision(
    view: &impl ReadTables,
    keys: &KeyRange,
    revision: u64,
    collector: &mut RangeCollector,
) -> Result<(), FatalError> {
    let mut found = BTreeMap::new();
    let mut changed_since = Vec::new();
    for_each_meta(view, keys, |key, meta| {
        if meta.mod_revision <= revision {
            found.insert(key, meta);
        } else {
            changed_since.push(key);
        }
    })?;
    for key in changed_since {
        if let Some(meta) = store::history::item_at(view, &key, revision)? {
            found.insert(key, meta);
        }
    }
    let mut from = store::history::escape(keys.first());
    let end = keys.end().map(|end| store::history::escape(&end));
    while let Some(key) = store::history::first_key(view, &from, end.as_deref())? {
        from = store::history::HistoryRows::of(&key).end();
        if found.contains_key(&key) {
            continue;
        }
        if let Some(meta) = store::history::item_at(view, &key, revision)? {
            found.insert(key, meta);
        }
    }
    for (key, meta) in found {
        collector.add(key, meta);
    }
    Ok(())
}

/// Calls `visit` with the metadata of each of these keys that exists, in order.
pub(crate) fn for_each_meta(
    view: &impl ReadTables,
    keys: &KeyRange,
    mut visit: impl FnMut(Bytes, ItemMeta),
) -> Result<(), FatalError> {
    if let KeyRange::One(key) = keys {
        if let Some(meta) = items::find(view, key)? {
            visit(key.clone(), meta);
        }
        return Ok(());
    }
    let end = keys.end();
    store::each_row(view, ITEMS, keys.first(), end.as_deref(), |key, row| {
        visit(key, items::decode(&row)?);
        Ok(())
    })
}

fn sort(
    view: &impl ReadTables,
    metas: &mut Vec<(Bytes, ItemMeta)>,
    range: &Range,
) -> Result<(), FatalError> {
    let order = |ascending: Ordering| match range.order {
        Order::Any | Order::Ascending => ascending,
        Order::Descending => ascending.reverse(),
    };
    let number: fn(&ItemMeta) -> u64 = match range.sort_by {
        SortBy::Key => {
            metas.sort_by(|(a, _), (b, _)| order(a.cmp(b)));
            return Ok(());
        }
        SortBy::Value => return sort_by_value(view, metas, order),
        SortBy::Version => |meta| meta.version,
        SortBy::Created => |meta| meta.create_revision,
        SortBy::Modified => |meta| meta.mod_revision,
    };
    metas.sort_by(|(_, a), (_, b)| order(number(a).cmp(&number(b))));
    Ok(())
}

fn sort_by_value(
    view: &impl ReadTables,
    metas: &mut Vec<(Bytes, ItemMeta)>,
    order: impl Fn(Ordering) -> Ordering,
) -> Result<(), FatalError> {
    let with_value = |(key, meta): (Bytes, ItemMeta)| Ok((meta.value(view)?, (key, meta)));
    let mut valued = metas.drain(..).map(with_value).collect::<Result<Vec<_>, FatalError>>()?;
    valued.sort_by(|(a, _), (b, _)| order(a.cmp(b)));
    metas.extend(valued.into_iter().map(|(_, meta)| meta));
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
