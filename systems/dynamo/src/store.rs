//! The tables of a node.
//!
//! ```text
//! OBJECTS   partition u8, leaf u8, key        ─▶ actor (optional), object
//! HASHES    partition u8                      ─▶ the sum of the hashes of its objects
//!           partition u8, leaf u8             ─▶ the same for a leaf
//! CLUSTER                                     ─▶ what the node has received about the cluster
//! TOMBSTONES  as OBJECTS                      ─▶ the hash of the tombstone, to find those that can be removed
//! DISCARDED   bucket                          ─▶ how many writes this node has discarded, u64
//! REFUSED     number of a change, big-endian  ─▶ nothing; it would have made its object too large
//! PARTS       offset, big-endian              ─▶ a part of a long command whose last part is still to come
//! PRUNABLE    as OBJECTS                      ─▶ the hash of what can be pruned from the object
//! ```
//! The hashes form a Merkle tree with two levels. Replicas compare it from the top, and so find the keys that differ
//! without sending all keys. Each hash is a sum, so it is updated incrementally with each object, and does not depend
//! on the order in which objects arrived.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{
    DecodeError, FatalError, Reader, TableId, Tables, Wire, Writer,
    tables::{PagedScan, ReadTables, pair_hash, prefix_end},
};

use crate::{
    key::{Key, Leaf, Partition},
    message::Part,
    object::{OVERGROWN_BYTES, Object},
    version_vector::{Actor, RowNumber},
};

pub(crate) const OBJECTS: TableId = TableId(96);
const HASHES: TableId = TableId(97);
pub(crate) const CLUSTER: TableId = TableId(98);
pub(crate) const TOMBSTONES: TableId = TableId(99);
const DISCARDED: TableId = TableId(100);
pub(crate) const REFUSED: TableId = TableId(101);
const PARTS: TableId = TableId(108);
const PRUNABLE: TableId = TableId(109);

/// An object on this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    /// The actor that this node uses to change the object. It is not part of the hash, because it differs on each
    /// replica.
    pub(crate) actor: Option<Actor>,
    pub(crate) object: Object,
}

impl Row {
    /// Decodes a row of [`OBJECTS`].
    pub(crate) fn read(row: Bytes) -> Result<Self, FatalError> {
        let mut reader = Reader::new(row);
        let mut read = || -> Result<Self, DecodeError> {
            Ok(Self { actor: reader.take_option()?, object: Object::decode(&mut reader)? })
        };
        read().map_err(|error| {
            FatalError::Corrupt(alloc::format!("a stored object cannot be decoded: {error}"))
        })
    }
}

/// The partition and the leaf of a key, and where its row is in [`OBJECTS`].
pub(crate) fn place_of(key: &Key) -> (Partition, Leaf, Bytes) {
    let (partition, leaf) = key.place();
    let mut writer = Writer::default();
    writer.put_raw(&[partition.0, leaf.0]);
    key.encode(&mut writer);
    (partition, leaf, writer.into_bytes())
}

/// The key of a row of [`OBJECTS`].
pub(crate) fn key_at(place: &Bytes) -> Result<Key, FatalError> {
    let key = place.slice(2.min(place.len())..);
    Key::from_bytes(key).map_err(|error| {
        FatalError::Corrupt(alloc::format!("a stored key cannot be decoded: {error}"))
    })
}

/// The hash of an object with its key. It is equal on all replicas that have the same updates.
pub(crate) fn hash(key: &Key, object: &Object) -> u128 {
    pair_hash(&key.to_bytes(), &object.to_bytes())
}

/// The hash by which members compare an object before they remove it as a tombstone, or prune it.
pub(crate) fn review_hash(key: &Key, object: &Object) -> u128 {
    object.prunable_hash(key).unwrap_or_else(|| hash(key, object))
}

pub(crate) fn get(view: &impl ReadTables, key: &Key) -> Result<Option<Row>, FatalError> {
    view.get(OBJECTS, &place_of(key).2)?.map(Row::read).transpose()
}

/// True if the object of this key is overgrown.
pub(crate) fn is_overgrown(view: &impl ReadTables, key: &Key) -> Result<bool, FatalError> {
    Ok(view.get(OBJECTS, &place_of(key).2)?.is_some_and(|row| row.len() > OVERGROWN_BYTES))
}

/// Reserves the budget for changing an object. It is decoded, copied and encoded as a whole.
pub(crate) fn reserve_change(tables: &mut Tables, key: &Key) -> Result<(), FatalError> {
    if tables.budget().left().is_none() {
        return Ok(());
    }
    let row = tables.without_counting(|tables| tables.get(OBJECTS, &place_of(key).2))?;
    reserve_objects(tables, row.map_or(0, |row| row.len()))
}

/// Reserves the budget for objects of `bytes` bytes. A set may contain one member for every few bytes.
pub(crate) fn reserve_objects(tables: &Tables, bytes: usize) -> Result<(), FatalError> {
    tables.budget().reserve(bytes as u64 / 4)
}

/// Replaces an object, or removes it. `old` is what [`get`] has returned.
pub(crate) fn replace(
    tables: &mut Tables,
    key: &Key,
    old: Option<&Row>,
    new: Option<&Row>,
) -> Result<(), FatalError> {
    let (partition, leaf, place) = place_of(key);
    let hash_of = |row: Option<&Row>| row.map_or(0, |row| hash(key, &row.object));
    let new_hash = hash_of(new);
    let difference = new_hash.wrapping_sub(hash_of(old));
    if difference != 0 {
        add_to_hash(tables, &[partition.0], difference)?;
        add_to_hash(tables, &[partition.0, leaf.0], difference)?;
    }
    let is_tombstone = |row: Option<&Row>| row.is_some_and(|row| row.object.is_tombstone());
    if is_tombstone(new) {
        tables.put(TOMBSTONES, &place, &new_hash.to_le_bytes())?;
    } else if is_tombstone(old) {
        let was_there = tables.delete(TOMBSTONES, &place)?;
        assert!(was_there, "each tombstone is listed");
    }
    let prunable = |row: Option<&Row>| row.and_then(|row| row.object.prunable_hash(key));
    if let Some(hash) = prunable(new) {
        tables.put(PRUNABLE, &place, &hash.to_le_bytes())?;
    } else if prunable(old).is_some() {
        tables.delete(PRUNABLE, &place)?;
    }
    let Some(Row { actor, object }) = new else {
        let was_there = tables.delete(OBJECTS, &place)?;
        assert_eq!(was_there, old.is_some(), "an object leaves the Merkle tree with its row");
        return Ok(());
    };
    let mut writer = Writer::default();
    writer.put_option(actor.as_ref());
    object.encode(&mut writer);
    tables.put(OBJECTS, &place, writer.as_slice())
}

fn add_to_hash(tables: &mut Tables, at: &[u8], difference: u128) -> Result<(), FatalError> {
    let sum = read_hash(tables.get(HASHES, at)?.as_deref())?.wrapping_add(difference);
    if sum == 0 {
        return tables.delete(HASHES, at).map(drop);
    }
    tables.put(HASHES, at, &sum.to_le_bytes())
}

fn read_hash(row: Option<&[u8]>) -> Result<u128, FatalError> {
    let malformed = |_| FatalError::Corrupt("a stored hash is not 16 bytes long".into());
    row.map_or(Ok(0), |row| row.try_into().map(u128::from_le_bytes).map_err(malformed))
}

/// The hashes of all partitions that are not empty.
pub(crate) fn partition_hashes(view: &impl ReadTables) -> Result<Vec<(u8, u128)>, FatalError> {
    let mut hashes = Vec::new();
    let mut next = Some(0u8);
    while let Some(partition) = next {
        next = partition.checked_add(1);
        if let Some(hash) = view.get(HASHES, &[partition])? {
            hashes.push((partition, read_hash(Some(&hash))?));
        } else if let Some(from) = next {
            // One scan skips all empty partitions that follow.
            next = view.scan(HASHES, &[from], None, 1)?.first().map(|(at, _)| at[0]);
        }
    }
    Ok(hashes)
}

/// The hashes of all leaves of a partition that are not empty.
pub(crate) fn leaf_hashes(
    view: &impl ReadTables,
    partition: Partition,
) -> Result<Vec<(u8, u128)>, FatalError> {
    let from = [partition.0, 0];
    let to = prefix_end(&[partition.0]);
    let rows = view.scan(HASHES, &from, to.as_deref(), usize::MAX)?;
    let leaves = rows.iter().map(|(at, hash)| {
        let leaf = at.last().copied().unwrap_or_default();
        Ok((leaf, read_hash(Some(hash))?))
    });
    leaves.collect()
}

/// The first keys in a leaf, with the hashes of their objects.
pub(crate) fn hashes_in(
    view: &impl ReadTables,
    partition: Partition,
    leaf: Leaf,
    limit: usize,
) -> Result<Vec<(Key, u128)>, FatalError> {
    let from = [partition.0, leaf.0];
    let mut scan = PagedScan::new(OBJECTS, &from, prefix_end(&from).as_deref(), limit);
    let mut hashes = Vec::new();
    while let Some(rows) = view.next_page(&mut scan)? {
        for (place, row) in rows {
            let key = key_at(&place)?;
            let hash = hash(&key, &Row::read(row)?.object);
            hashes.push((key, hash));
        }
    }
    Ok(hashes)
}

/// The first tombstones in a partition, with their hashes.
pub(crate) fn tombstones_in(
    view: &impl ReadTables,
    partition: Partition,
    limit: usize,
) -> Result<Vec<(Key, u128)>, FatalError> {
    listed_in(view, TOMBSTONES, partition, limit)
}

/// The first objects in a partition that can be pruned, with the hashes of what would be removed.
pub(crate) fn prunable_in(
    view: &impl ReadTables,
    partition: Partition,
    limit: usize,
) -> Result<Vec<(Key, u128)>, FatalError> {
    listed_in(view, PRUNABLE, partition, limit)
}

fn listed_in(
    view: &impl ReadTables,
    table: TableId,
    partition: Partition,
    limit: usize,
) -> Result<Vec<(Key, u128)>, FatalError> {
    let from = [partition.0];
    let rows = view.scan(table, &from, prefix_end(&from).as_deref(), limit)?;
    rows.iter().map(|(place, hash)| Ok((key_at(place)?, read_hash(Some(hash))?))).collect()
}

/// Stores a part of a long command. Returns the command if the part is its last one.
pub(crate) fn add_part(tables: &mut Tables, part: &Part) -> Result<Option<Bytes>, FatalError> {
    let mut command = Vec::new();
    // When a first part arrives, parts may be left over from a command whose end was lost in a crash.
    if part.offset == 0 || part.is_last {
        for (offset, bytes) in tables.scan(PARTS, &[], None, usize::MAX)? {
            command.extend_from_slice(&bytes);
            tables.delete(PARTS, &offset)?;
        }
    }
    if !part.is_last {
        tables.put(PARTS, &part.offset.to_be_bytes(), &part.bytes)?;
        return Ok(None);
    }
    if command.len() as u64 != part.offset {
        return Err(FatalError::Corrupt("a part of a long command is missing".into()));
    }
    command.extend_from_slice(&part.bytes);
    Ok(Some(command.into()))
}

pub(crate) fn cluster_state(view: &impl ReadTables) -> Result<Option<Bytes>, FatalError> {
    view.get(CLUSTER, &[])
}

pub(crate) fn set_cluster_state(tables: &mut Tables, state: &[u8]) -> Result<(), FatalError> {
    tables.put(CLUSTER, &[], state)
}

/// Adds to the number of writes that were discarded in a bucket.
pub(crate) fn add_discarded(
    tables: &mut Tables,
    bucket: &[u8],
    count: u64,
) -> Result<(), FatalError> {
    if count == 0 {
        return Ok(());
    }
    let sum = read_count(tables.get(DISCARDED, bucket)?.as_deref())? + count;
    tables.put(DISCARDED, bucket, &sum.to_le_bytes())
}

/// For each bucket the number of writes that this node has discarded.
pub(crate) fn discarded(view: &impl ReadTables) -> Result<Vec<(Bytes, u64)>, FatalError> {
    let rows = view.scan(DISCARDED, &[], None, usize::MAX)?;
    rows.into_iter().map(|(bucket, count)| Ok((bucket, read_count(Some(&count))?))).collect()
}

/// Records that a change was refused, for the node that coordinates it. That node reads it before the next entry.
pub(crate) fn add_refused(tables: &mut Tables, change: RowNumber) -> Result<(), FatalError> {
    clear(tables, REFUSED)?;
    tables.put(REFUSED, &change.0.to_be_bytes(), &[])
}

/// Deletes the last refusal, and the parts of a command whose end was lost in a crash.
pub(crate) fn delete_leftovers(tables: &mut Tables) -> Result<(), FatalError> {
    clear(tables, REFUSED)?;
    clear(tables, PARTS)
}

fn clear(tables: &mut Tables, table: TableId) -> Result<(), FatalError> {
    let rows = tables.scan(table, &[], None, usize::MAX)?;
    rows.iter().try_for_each(|(key, _)| tables.delete(table, key).map(drop))
}

/// True if this change was refused.
pub(crate) fn is_refused(view: &impl ReadTables, change: RowNumber) -> Result<bool, FatalError> {
    Ok(view.get(REFUSED, &change.0.to_be_bytes())?.is_some())
}

fn read_count(row: Option<&[u8]>) -> Result<u64, FatalError> {
    let malformed = |_| FatalError::Corrupt("a stored count is not 8 bytes long".into());
    row.map_or(Ok(0), |row| row.try_into().map(u64::from_le_bytes).map_err(malformed))
}

/// Asserts that every hash is the sum of its objects, and that all tombstones can be found.
pub(crate) fn check(view: &impl ReadTables) -> Result<(), FatalError> {
    for (partition, expected) in partition_hashes(view)? {
        let partition = Partition(partition);
        let mut sum = 0u128;
        for (leaf, expected) in leaf_hashes(view, partition)? {
            let keys = hashes_in(view, partition, Leaf(leaf), usize::MAX)?;
            check_tombstones(view, &keys)?;
            let hash = keys.iter().fold(0u128, |sum, (_, hash)| sum.wrapping_add(*hash));
            assert_eq!(hash, expected, "the hash of a leaf is the sum of its objects");
            sum = sum.wrapping_add(hash);
        }
        assert_eq!(sum, expected, "the hash of a partition is the sum of its leaves");
    }
    Ok(())
}

fn check_tombstones(view: &impl ReadTables, keys: &[(Key, u128)]) -> Result<(), FatalError> {
    for (key, hash) in keys {
        let is_tombstone = get(view, key)?.is_some_and(|row| row.object.is_tombstone());
        let listed = view.get(TOMBSTONES, &place_of(key).2)?;
        let listed = listed.map(|hash| read_hash(Some(&hash))).transpose()?;
        assert_eq!(listed, is_tombstone.then_some(*hash), "each tombstone is listed with its hash");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use alloc::{collections::BTreeMap, string::ToString};

    use kernel::tables::pair_bytes;
    use standalone::SingleReplica;

    use super::{HASHES, Key, Object, Row, replace};
    use crate::{state_machine::DynamoMachine, value::Kind};

    #[test]
    fn with_a_key_in_every_leaf_the_hashes_stay_small_and_are_deleted_with_the_keys() {
        let keys = (0..1_500_000)
            .map(|number: u32| Key { kind: Kind::Register, name: number.to_string().into() });
        let keys: BTreeMap<_, Key> = keys.map(|key| (key.place(), key)).collect();
        let tables = &mut SingleReplica::<DynamoMachine>::default().tables;
        let row = Row { actor: None, object: Object::new(Kind::Register) };
        keys.values().for_each(|key| replace(tables, key, None, Some(&row)).unwrap());
        let hashes = tables.scan(HASHES, &[], None, usize::MAX).unwrap();
        assert_eq!(hashes.len(), 256 + 256 * 256);
        assert!(hashes.iter().map(|(key, hash)| 1 + pair_bytes(key, hash)).sum::<u64>() < 2 << 20);
        keys.values().for_each(|key| replace(tables, key, Some(&row), None).unwrap());
        assert_eq!(tables.scan(HASHES, &[], None, 1).unwrap(), []);
    }
}
