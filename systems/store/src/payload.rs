//! Converts values to and from the payloads of `DUMP`, which are in Redis' own format ([`rdb`]).
//!
//! A payload is decoded completely before anything is stored, so a damaged one changes nothing.

use alloc::vec::Vec;
use core::ops::ControlFlow;

use bytes::Bytes;
use rdb::Encoder;

use crate::{
    VALUE_BYTES_MAX,
    hashes::Hash,
    memory_meter::ITEM_OVERHEAD_BYTES,
    slots::{hash_prefix, member},
    sorted_sets::{build_order, decode_ordered},
    stream_groups::{PendingEntry, StreamGroups},
    streams::{Stream, StreamId, pack, unpack},
    strings::StringValue,
    tables::StoreTables,
    tree::{Direction, NewItem, Tree, TreeError},
    value::{Expiry, SortedSet, Value},
};

/// The most memory that a decoded payload may take, in bytes. Small items take more memory than bytes in the payload.
const DECODED_BYTES_MAX: usize = 256 << 20;

/// How many bytes of a decoded value a unit of the budget allows.
const DECODED_BYTES_PER_UNIT: usize = 16;

/// How many items are added to a tree at once.
const ITEMS_PER_SPLICE: usize = 512;

/// How many bytes of a payload count as much work as a row.
const BYTES_PER_WORK: u64 = 256;

/// Why a payload cannot be stored.
#[derive(Debug)]
pub(crate) enum PayloadError {
    Invalid(rdb::Error),
    Tables(TreeError),
}

impl<E: Into<TreeError>> From<E> for PayloadError {
    fn from(error: E) -> Self {
        Self::Tables(error.into())
    }
}

/// A name that occurs twice, or a collection without items.
const MALFORMED: PayloadError = PayloadError::Invalid(rdb::Error::Malformed(
    "a collection is empty or contains the same name twice",
));

/// The payload for a value, without its footer. `None` if it is longer than a value may be.
pub(crate) fn encode(
    tables: &StoreTables<'_>,
    value: &Value,
) -> Result<Option<Vec<u8>>, TreeError> {
    let bytes = match value {
        Value::String(string) => {
            let mut encoder = Encoder::of_string();
            encoder.string(&string.all(tables)?);
            encoder.bytes
        }
        Value::List(tree) => {
            encode_tree(tables, tree, Encoder::of_list(), |encoder, _, item| encoder.string(item))?
        }
        Value::Set(tree) => encode_tree(tables, tree, Encoder::of_set(), |encoder, key, _| {
            encoder.string(member(key));
        })?,
        Value::Hash(hash) => encode_hash(tables, hash)?,
        Value::SortedSet(set) => {
            let encoder = Encoder::of_sorted_set();
            encode_tree(tables, &set.order, encoder, |encoder, key, _| {
                let (score, member) = decode_ordered(key);
                encoder.string(member);
                encoder.score(score);
            })?
        }
        Value::Stream(stream) => match encode_stream(tables, stream)? {
            Some(bytes) => bytes,
            None => return Ok(None),
        },
    };
    Ok((bytes.len() as u64 <= VALUE_BYTES_MAX).then_some(bytes))
}

/// Encodes items until the payload is too long.
fn encode_tree(
    tables: &StoreTables<'_>,
    tree: &Tree,
    mut encoder: Encoder,
    put: impl Fn(&mut Encoder, &[u8], &[u8]),
) -> Result<Vec<u8>, TreeError> {
    encoder.length(tree.len());
    tree.walk(tables, 0..tree.len(), Direction::Forward, |item| {
        put(&mut encoder, item.key, item.value);
        continue_below_limit(encoder.bytes.len())
    })?;
    Ok(encoder.bytes)
}

fn encode_hash(tables: &StoreTables<'_>, hash: &Hash) -> Result<Vec<u8>, TreeError> {
    let layout = hash
        .first_deadline_ms(&tables.metadata)
        .map_or(rdb::HashLayout::Plain, |earliest_ms| rdb::HashLayout::Redis { earliest_ms });
    let mut encoder = Encoder::of_hash(layout);
    let mut result = Ok(());
    encoder.length(hash.len());
    hash.walk(tables, &mut |key, value| {
        result = hash.expiry(tables, member(key)).map(|expiry| {
            encoder.field(
                layout,
                member(key),
                value,
                expiry.map(|expiry| expiry.wall_ms(&tables.metadata)),
            );
        });
        if result.is_ok() {
            continue_below_limit(encoder.bytes.len())
        } else {
            ControlFlow::Break(())
        }
    })?;
    result.map(|()| encoder.bytes)
}

const fn continue_below_limit(length: usize) -> ControlFlow<()> {
    if length as u64 > VALUE_BYTES_MAX { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}

fn encode_stream(tables: &StoreTables<'_>, stream: &Stream) -> Result<Option<Vec<u8>>, TreeError> {
    let mut entries = Vec::new();
    let mut length = 0;
    let mut held = Ok(());
    stream.entries.walk(tables, 0..stream.entries.len(), Direction::Forward, |item| {
        let fields: Vec<Bytes> =
            unpack(item.value).into_iter().map(Bytes::copy_from_slice).collect();
        held =
            tables.hold_list(item.value.len() + (1 + fields.len()) * ITEM_OVERHEAD_BYTES as usize);
        entries.push(rdb::StreamEntry { id: StreamId::of_key(item.key).into(), fields });
        length += item.value.len();
        if held.is_ok() { continue_below_limit(length) } else { ControlFlow::Break(()) }
    })?;
    held?;
    if length as u64 > VALUE_BYTES_MAX {
        return Ok(None);
    }
    Ok(Some(rdb::encode_stream(&rdb::Stream {
        entries,
        last_id: stream.last_id.into(),
        max_deleted_id: stream.max_deleted_id.into(),
        entries_added: stream.entries_added,
        groups: encode_groups(tables, &stream.groups)?,
        has_idempotent_producers: false,
    })))
}

fn encode_groups(
    tables: &StoreTables<'_>,
    groups: &StreamGroups,
) -> Result<Vec<rdb::Group>, TreeError> {
    let mut encoded = Vec::new();
    for (name, group) in groups.groups(tables)? {
        let mut consumers = Vec::new();
        let mut pending = Vec::new();
        for (name, consumer) in groups.consumers(tables, &group)? {
            for id in groups.pending_from(tables, &consumer, StreamId::default(), u64::MAX)? {
                let entry = groups.pending_entry(tables, &group, id)?.ok_or(TreeError::Damaged)?;
                tables.hold_list(2 * size_of::<rdb::Pending>())?;
                pending.push(rdb::Pending {
                    id: id.into(),
                    consumer: consumers.len(),
                    delivered_ms: entry.delivered_ms,
                    deliveries: entry.deliveries,
                });
            }
            consumers.push(rdb::Consumer { name, seen_ms: consumer.seen_ms, active_ms: None });
        }
        pending.sort_unstable_by_key(|entry| entry.id);
        let last_id = group.last_id.into();
        let entries_read = group.entries_read;
        encoded.push(rdb::Group { name, last_id, entries_read, consumers, pending });
    }
    Ok(encoded)
}

/// The content of a payload, if all members can read its version and its checksum is correct.
pub(crate) fn unseal(tables: &StoreTables<'_>, payload: &Bytes) -> Option<(Bytes, rdb::Dialect)> {
    rdb::unseal(
        payload,
        if tables.follows_redis_7_4() { rdb::Versions::Redis8 } else { rdb::Versions::Redis7 },
    )
}

/// Stores the value of a payload, whose footer was removed.
pub(crate) fn decode(
    tables: &mut StoreTables<'_>,
    payload: &Bytes,
    dialect: rdb::Dialect,
) -> Result<Value, PayloadError> {
    tables.add_work(payload.len() as u64 / BYTES_PER_WORK)?;
    // A short payload can decompress to a long value.
    let bytes_max = DECODED_BYTES_MAX.min(tables.budget().bytes_left(DECODED_BYTES_PER_UNIT));
    let decoded = rdb::decode(payload, dialect, bytes_max);
    if decoded.is_err() {
        tables.budget().reserve(u64::MAX)?;
    }
    Ok(match decoded.map_err(PayloadError::Invalid)? {
        rdb::Value::String(bytes) => Value::String(StringValue::new(tables, &bytes)?),
        rdb::Value::List(items) => {
            let items = items.iter().map(|item| (Vec::new(), item));
            Value::List(build_tree(tables, items)?)
        }
        rdb::Value::Set(members) => {
            let members = sort(members, |member| member)?;
            let nothing = Bytes::new();
            let items = members.iter().map(|(hash, name)| (tree_key(*hash, name), &nothing));
            Value::Set(build_tree(tables, items)?)
        }
        rdb::Value::Hash(pairs) => {
            let pairs = sort(pairs, |field| &field.name)?;
            let item = |(hash, field): &'_ ([u8; 4], rdb::HashField)| {
                (tree_key(*hash, &field.name), field.value.clone())
            };
            let mut hash = Hash::new(build_tree(tables, pairs.iter().map(item))?);
            for (_, field) in &pairs {
                if let Some(ms) = field.expires_ms {
                    hash.set_expiry(tables, &field.name, Some(Expiry::Wall { ms }))?;
                }
            }
            Value::Hash(hash)
        }
        rdb::Value::SortedSet(members) => {
            let members = sort(members, |(member, _)| member)?;
            let item = |(hash, (member, score)): &'_ ([u8; 4], (Bytes, f64))| {
                // `-0` becomes `0`.
                let score = if *score == 0.0 { 0.0 } else { *score };
                (tree_key(*hash, member), score.to_bits().to_be_bytes())
            };
            let members = build_tree(tables, members.iter().map(item))?;
            let order = build_order(&members, tables)?;
            Value::SortedSet(SortedSet { members, order })
        }
        rdb::Value::Stream(stream) => Value::Stream(decode_stream(tables, &stream)?),
    })
}

fn decode_stream(
    tables: &mut StoreTables<'_>,
    stream: &rdb::Stream,
) -> Result<Stream, PayloadError> {
    // Check the memory first: a payload stores field names once for many entries, but the tree repeats them in each
    // entry.
    let fields = stream.entries.iter().flat_map(|entry| &entry.fields);
    tables.require_room(fields.map(|field| field.len() as u64).sum())?;
    let item =
        |entry: &rdb::StreamEntry| (StreamId::from(entry.id).key().to_vec(), pack(&entry.fields));
    let entries = build_tree(tables, stream.entries.iter().map(item))?;
    let mut groups = StreamGroups::default();
    for group in &stream.groups {
        let created =
            groups.create(tables, &group.name, group.last_id.into(), group.entries_read)?;
        let mut consumers = Vec::new();
        for consumer in &group.consumers {
            // Payloads of Redis 7.0 contain only the seen time, not the active time.
            consumers.push(
                groups
                    .see_consumer(
                        tables,
                        &created,
                        &consumer.name,
                        consumer.seen_ms,
                        consumer.active_ms.or(Some(consumer.seen_ms)),
                    )?
                    .0,
            );
        }
        for entry in &group.pending {
            let mut new = PendingEntry::new(&consumers[entry.consumer], entry.delivered_ms);
            new.deliveries = entry.deliveries;
            groups.put_pending(tables, &created, entry.id.into(), None, new)?;
        }
    }
    Ok(Stream {
        entries,
        last_id: stream.last_id.into(),
        max_deleted_id: stream.max_deleted_id.into(),
        entries_added: stream.entries_added,
        groups,
    })
}

fn tree_key(hash: [u8; 4], name: &[u8]) -> Vec<u8> {
    [&hash[..], name].concat()
}

/// Sorts items in the order of their tree keys.
fn sort<T>(items: Vec<T>, name: fn(&T) -> &Bytes) -> Result<Vec<([u8; 4], T)>, PayloadError> {
    let mut items: Vec<_> =
        items.into_iter().map(|item| (hash_prefix(name(&item)), item)).collect();
    items.sort_unstable_by(|one, other| (one.0, name(&one.1)).cmp(&(other.0, name(&other.1))));
    let is_repeated = |pair: &[([u8; 4], T)]| name(&pair[0].1) == name(&pair[1].1);
    if items.windows(2).any(is_repeated) { Err(MALFORMED) } else { Ok(items) }
}

/// Builds a tree of items that are in order.
fn build_tree<V: AsRef<[u8]>>(
    tables: &mut StoreTables<'_>,
    mut items: impl Iterator<Item = (Vec<u8>, V)>,
) -> Result<Tree, PayloadError> {
    let mut tree = Tree::default();
    loop {
        let chunk: Vec<(Vec<u8>, V)> = items.by_ref().take(ITEMS_PER_SPLICE).collect();
        if chunk.is_empty() {
            return Ok(tree);
        }
        tables.add_work(chunk.len() as u64)?;
        let new: Vec<NewItem<'_>> =
            chunk.iter().map(|(key, value)| (&key[..], value.as_ref())).collect();
        let end = tree.len();
        tree.splice(tables, end..end, &new)?;
    }
}

impl From<rdb::StreamId> for StreamId {
    fn from(id: rdb::StreamId) -> Self {
        Self { ms: id.ms, sequence: id.sequence }
    }
}

impl From<StreamId> for rdb::StreamId {
    fn from(id: StreamId) -> Self {
        Self { ms: id.ms, sequence: id.sequence }
    }
}
