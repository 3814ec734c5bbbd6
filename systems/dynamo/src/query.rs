//! [`Query`]: what a node asks its own tables.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{
    DecodeError, FatalError, ReadView, Reader, Wire, Writer,
    tables::{prefix_end, successor},
};

use crate::{
    command::{put_hash, put_hashes, put_pairs, take_hashes, take_pairs},
    key::{Key, Leaf, Partition},
    object::Object,
    scan::{Page, Scan},
    store,
    version_vector::RowNumber,
};

/// The maximum total size of the objects in a response, in bytes. A response always contains at least one object,
/// however large.
const OBJECTS_BYTES_MAX: usize = 256 << 10;

/// The most keys of a leaf, and the most objects, in a response.
const KEYS_MAX: usize = 1_000;

/// Tombstones are counted up to this number, so that counting takes little time.
pub const TOMBSTONES_COUNTED_MAX: usize = 100_000;

/// A query on this node's tables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Query {
    /// These objects.
    Objects(Vec<Key>),
    /// The hashes of all partitions that are not empty.
    Partitions,
    /// The hashes of all leaves of a partition that are not empty.
    Leaves(Partition),
    /// The keys in some leaves, with the hashes of their objects.
    Keys(Partition, Vec<Leaf>),
    /// The first objects in a partition after a key.
    ObjectsAfter(Partition, Option<Key>),
    /// The node's stored cluster state.
    ClusterState,
    /// The hashes of these objects.
    Hashes(Vec<Key>),
    /// The first tombstones in some partitions, with their hashes.
    Tombstones(Vec<Partition>),
    /// For each bucket in which the last write wins, how many writes this node has discarded.
    Discarded,
    /// The key's object after the change with this number.
    Changed(Key, RowNumber),
    /// The next objects with a prefix.
    Scan(Scan),
    /// How many tombstones there are, up to [`TOMBSTONES_COUNTED_MAX`].
    TombstoneCount,
    /// The first tombstones in some partitions, then the first objects that can be pruned, with their review hashes.
    Purgeable(Vec<Partition>),
    /// The hashes by which members compare these objects before they remove or prune them.
    ReviewHashes(Vec<Key>),
    /// The keys in this list whose objects are overgrown, each returned with the hash 0.
    Overgrown(Vec<Key>),
}

/// The response to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QueryResult {
    /// The objects that exist. Some may be missing because the response would be too long.
    Objects(Vec<(Key, Object)>),
    /// Hashes of partitions or leaves, by their number.
    Hashes(Vec<(u8, u128)>),
    /// Keys with the hashes of their objects.
    Keys(Vec<(Key, u128)>),
    /// What [`Command::SetClusterState`](crate::Command::SetClusterState) has stored.
    ClusterState(Option<Bytes>),
    /// Numbers of writes by bucket.
    Counts(Vec<(Bytes, u64)>),
    /// The change was not made, because its object would be too large.
    Refused,
    /// What a scan has found.
    Page(Page),
    /// A number of rows.
    Count(u64),
}

impl Query {
    pub(crate) fn respond(&self, view: &ReadView) -> Result<QueryResult, FatalError> {
        Ok(match self {
            Self::Objects(keys) => {
                let mut objects = Vec::new();
                let mut bytes = 0;
                for key in keys {
                    if bytes >= OBJECTS_BYTES_MAX {
                        break;
                    }
                    if let Some(row) = store::get(view, key)? {
                        bytes += key.name.len() + row.object.to_bytes().len();
                        objects.push((key.clone(), row.object));
                    }
                }
                QueryResult::Objects(objects)
            }
            Self::Partitions => QueryResult::Hashes(store::partition_hashes(view)?),
            Self::Leaves(partition) => QueryResult::Hashes(store::leaf_hashes(view, *partition)?),
            Self::Keys(partition, leaves) => {
                let mut keys = Vec::new();
                for leaf in leaves {
                    keys.extend(store::hashes_in(view, *partition, *leaf, KEYS_MAX)?);
                }
                QueryResult::Keys(keys)
            }
            Self::ObjectsAfter(partition, after) => {
                objects_after(view, *partition, after.as_ref())?
            }
            Self::ClusterState => QueryResult::ClusterState(store::cluster_state(view)?),
            Self::Hashes(keys) => QueryResult::Keys(hashes(view, keys, store::hash)?),
            Self::Tombstones(partitions) => QueryResult::Keys(tombstones(view, partitions)?),
            Self::Scan(scan) => QueryResult::Page(scan.read(view)?),
            Self::TombstoneCount => QueryResult::Count(count_tombstones(view)?),
            Self::Purgeable(partitions) => QueryResult::Keys(purgeable(view, partitions)?),
            Self::ReviewHashes(keys) => QueryResult::Keys(hashes(view, keys, store::review_hash)?),
            Self::Overgrown(keys) => QueryResult::Keys(overgrown(view, keys)?),
            Self::Discarded => QueryResult::Counts(store::discarded(view)?),
            Self::Changed(_, change) if store::is_refused(view, *change)? => QueryResult::Refused,
            Self::Changed(key, _) => {
                let row = store::get(view, key)?;
                QueryResult::Objects(row.map(|row| (key.clone(), row.object)).into_iter().collect())
            }
        })
    }
}

fn tombstones(view: &ReadView, partitions: &[Partition]) -> Result<Vec<(Key, u128)>, FatalError> {
    let mut found = Vec::new();
    let mut bytes = 0;
    for partition in partitions {
        for tombstone in store::tombstones_in(view, *partition, KEYS_MAX)? {
            if bytes >= OBJECTS_BYTES_MAX {
                return Ok(found);
            }
            bytes += tombstone.0.name.len() + size_of::<u128>();
            found.push(tombstone);
        }
    }
    Ok(found)
}

/// True if a result of [`Query::Purgeable`] is so large that it may have left out some keys.
pub(crate) fn is_full_batch(found: &[(Key, u128)]) -> bool {
    let bytes: usize = found.iter().map(|(key, _)| key.name.len() + size_of::<u128>()).sum();
    bytes >= OBJECTS_BYTES_MAX
}

fn count_tombstones(view: &ReadView) -> Result<u64, FatalError> {
    let mut from = Bytes::new();
    let mut count = 0;
    while count < TOMBSTONES_COUNTED_MAX {
        let rows = view.scan(store::TOMBSTONES, &from, None, KEYS_MAX)?;
        let Some((last, _)) = rows.last() else { break };
        from = successor(last);
        count += rows.len();
    }
    Ok(count as u64)
}

fn purgeable(view: &ReadView, partitions: &[Partition]) -> Result<Vec<(Key, u128)>, FatalError> {
    let mut found = tombstones(view, partitions)?;
    let mut bytes = 0;
    for partition in partitions {
        for prunable in store::prunable_in(view, *partition, KEYS_MAX)? {
            if bytes >= OBJECTS_BYTES_MAX {
                return Ok(found);
            }
            bytes += prunable.0.name.len() + size_of::<u128>();
            found.push(prunable);
        }
    }
    Ok(found)
}

fn overgrown(view: &ReadView, keys: &[Key]) -> Result<Vec<(Key, u128)>, FatalError> {
    let mut found = Vec::new();
    for key in keys {
        if store::is_overgrown(view, key)? {
            found.push((key.clone(), 0));
        }
    }
    Ok(found)
}

fn hashes(
    view: &ReadView,
    keys: &[Key],
    hash: fn(&Key, &Object) -> u128,
) -> Result<Vec<(Key, u128)>, FatalError> {
    let mut hashes = Vec::new();
    for key in keys {
        if let Some(row) = store::get(view, key)? {
            hashes.push((key.clone(), hash(key, &row.object)));
        }
    }
    Ok(hashes)
}

fn objects_after(
    view: &ReadView,
    partition: Partition,
    after: Option<&Key>,
) -> Result<QueryResult, FatalError> {
    let start = || Bytes::copy_from_slice(&[partition.0]);
    let mut from = after.map_or_else(start, |key| successor(&store::place_of(key).2));
    let to = prefix_end(&[partition.0]);
    let mut objects = Vec::new();
    let mut bytes = 0;
    while bytes < OBJECTS_BYTES_MAX && objects.len() < KEYS_MAX {
        let rows = view.scan(store::OBJECTS, &from, to.as_deref(), 1)?;
        let Some((place, row)) = rows.into_iter().next() else { break };
        bytes += place.len() + row.len();
        from = successor(&place);
        objects.push((store::key_at(&place)?, store::Row::read(row)?.object));
    }
    Ok(QueryResult::Objects(objects))
}

impl Wire for Query {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Objects(keys) => {
                writer.put_u8(1);
                writer.put_list(keys);
            }
            Self::Partitions => writer.put_u8(2),
            Self::Leaves(partition) => {
                writer.put_u8(3);
                partition.encode(writer);
            }
            Self::Keys(partition, leaves) => {
                writer.put_u8(4);
                partition.encode(writer);
                writer.put_list(leaves);
            }
            Self::ObjectsAfter(partition, after) => {
                writer.put_u8(5);
                partition.encode(writer);
                writer.put_option(after.as_ref());
            }
            Self::ClusterState => writer.put_u8(6),
            Self::Hashes(keys) => {
                writer.put_u8(7);
                writer.put_list(keys);
            }
            Self::Tombstones(partitions) => {
                writer.put_u8(8);
                writer.put_list(partitions);
            }
            Self::Discarded => writer.put_u8(9),
            Self::Scan(scan) => {
                writer.put_u8(70);
                scan.encode(writer);
            }
            Self::TombstoneCount => writer.put_u8(71),
            Self::Changed(key, change) => {
                writer.put_u8(10);
                key.encode(writer);
                writer.put_u64(change.0);
            }
            Self::Purgeable(partitions) => {
                writer.put_u8(40);
                writer.put_list(partitions);
            }
            Self::ReviewHashes(keys) => {
                writer.put_u8(41);
                writer.put_list(keys);
            }
            Self::Overgrown(keys) => {
                writer.put_u8(42);
                writer.put_list(keys);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Objects(reader.take_list()?),
            2 => Self::Partitions,
            3 => Self::Leaves(Partition::decode(reader)?),
            4 => Self::Keys(Partition::decode(reader)?, reader.take_list()?),
            5 => Self::ObjectsAfter(Partition::decode(reader)?, reader.take_option()?),
            6 => Self::ClusterState,
            7 => Self::Hashes(reader.take_list()?),
            8 => Self::Tombstones(reader.take_list()?),
            9 => Self::Discarded,
            70 => Self::Scan(Scan::decode(reader)?),
            71 => Self::TombstoneCount,
            10 => Self::Changed(Key::decode(reader)?, RowNumber(reader.take_u64()?)),
            40 => Self::Purgeable(reader.take_list()?),
            41 => Self::ReviewHashes(reader.take_list()?),
            42 => Self::Overgrown(reader.take_list()?),
            _ => return Err(DecodeError("a known kind of query")),
        })
    }
}

impl Wire for QueryResult {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Objects(objects) => {
                writer.put_u8(1);
                put_pairs(objects, writer, Object::encode);
            }
            Self::Hashes(hashes) => {
                writer.put_u8(2);
                put_hashes(hashes, writer);
            }
            Self::Keys(keys) => {
                writer.put_u8(3);
                put_pairs(keys, writer, put_hash);
            }
            Self::ClusterState(state) => {
                writer.put_u8(4);
                writer.put_u8(u8::from(state.is_some()));
                writer.put_bytes(state.as_deref().unwrap_or_default());
            }
            Self::Counts(counts) => {
                writer.put_u8(5);
                writer.put_count(counts.len());
                for (bucket, count) in counts {
                    writer.put_bytes(bucket);
                    writer.put_u64(*count);
                }
            }
            Self::Refused => writer.put_u8(6),
            Self::Page(page) => {
                writer.put_u8(70);
                page.encode(writer);
            }
            Self::Count(count) => {
                writer.put_u8(71);
                writer.put_u64(*count);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Objects(take_pairs(reader, Object::decode)?),
            2 => Self::Hashes(take_hashes(reader)?),
            3 => Self::Keys(take_pairs(reader, Reader::take_u128)?),
            4 => {
                let is_some = reader.take_u8()? == 1;
                let state = reader.take_bytes()?;
                Self::ClusterState(is_some.then_some(state))
            }
            5 => {
                let counts = (0..reader.take_u32()?)
                    .map(|_| Ok((reader.take_bytes()?, reader.take_u64()?)))
                    .collect::<Result<_, DecodeError>>();
                Self::Counts(counts?)
            }
            6 => Self::Refused,
            70 => Self::Page(Page::decode(reader)?),
            71 => Self::Count(reader.take_u64()?),
            _ => return Err(DecodeError("a known kind of result")),
        })
    }
}
