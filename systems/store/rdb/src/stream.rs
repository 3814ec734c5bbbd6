//! [`Stream`]: a stream with its consumer groups.
//!
//! ```text
//! object     { id of the first entry | listpack } ...
//!            length | last id | first id | greatest deleted id | entries ever added
//!            { group | last delivered id | entries read
//!              { id | time of delivery | deliveries } ...
//!              { consumer | last seen | last active | { id } ... } ...
//!              { id that was released } ... } ...
//!            duration | size | { producer | { its id | id } ... } ... | ids ever added | duplicates
//! listpack   entries | deleted | names | { name } ... | 0            the names of the first entry
//!            { flags | id, as differences | ... | number of items } ...
//! ```
//! An entry with the same field names as the first entry stores only its values. The first id and two other fields were
//! added in Redis 7.0, `last active` in 7.2, idempotent producers in 8.6, and entries released by `XNACK` in 8.8.
//! Released entries belong to no consumer; here they are assigned to a consumer with an empty name, which is how
//! `XPENDING` shows them.

use alloc::{collections::BTreeMap, vec::Vec};

use bytes::Bytes;

use crate::{
    Error, Value,
    cursor::Cursor,
    decode::{Decoder, STREAM_1, STREAM_2, STREAM_3, STREAM_4, STREAM_5},
    encode::{Encoder, Listpack},
    packed,
};

/// Flags of an entry in a listpack.
const DELETED: i64 = 1;
const SAME_NAMES: i64 = 1 << 1;

/// The maximum number of entries in a listpack.
const LISTPACK_ENTRIES_MAX: usize = 100;

/// The size in bytes after which a new listpack begins.
const LISTPACK_BYTES_MAX: usize = 4096;

const WRONG: Error = Error::Malformed("the entries of a stream are incomplete or out of order");
const WRONG_PENDING: Error =
    Error::Malformed("a pending entry of a consumer group does not belong to exactly one consumer");

/// The id of an entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct StreamId {
    /// A time in milliseconds.
    pub ms: u64,
    /// The number among the entries of that millisecond.
    pub sequence: u64,
}

/// An entry of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamEntry {
    /// Its id.
    pub id: StreamId,
    /// Alternating field names and values.
    pub fields: Vec<Bytes>,
}

/// A stream.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stream {
    /// The entries, by their ids.
    pub entries: Vec<StreamEntry>,
    /// The largest id that was ever used.
    pub last_id: StreamId,
    /// The largest id of the deleted entries.
    pub max_deleted_id: StreamId,
    /// How many entries were ever added.
    pub entries_added: u64,
    /// The consumer groups.
    pub groups: Vec<Group>,
    /// True if Redis has kept ids by which `XADD IDMP` detects duplicates. They are neither decoded nor encoded.
    pub has_idempotent_producers: bool,
}

/// A consumer group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// Its name.
    pub name: Bytes,
    /// The last entry that was delivered.
    pub last_id: StreamId,
    /// How many entries were read; `None` if that is unknown.
    pub entries_read: Option<u64>,
    /// Its consumers.
    pub consumers: Vec<Consumer>,
    /// Delivered entries that are not acknowledged, by their ids.
    pub pending: Vec<Pending>,
}

/// A consumer of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Consumer {
    /// Its name.
    pub name: Bytes,
    /// When it last asked for entries, in milliseconds since 1970.
    pub seen_ms: u64,
    /// When it last got an entry, in milliseconds since 1970; `None` if never, or if the source does not say.
    pub active_ms: Option<u64>,
}

/// An entry that was delivered and not acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Pending {
    /// The id of the entry.
    pub id: StreamId,
    /// The index of its consumer in the group.
    pub consumer: usize,
    /// When it was last delivered, in milliseconds since 1970.
    pub delivered_ms: u64,
    /// How often it was delivered.
    pub deliveries: u64,
}

impl StreamId {
    fn from_bytes(bytes: [u8; 16]) -> Self {
        let (ms, sequence) = bytes.split_first_chunk().expect("an id has two halves");
        let sequence = *sequence.first_chunk().expect("an id has two halves");
        Self { ms: u64::from_be_bytes(*ms), sequence: u64::from_be_bytes(sequence) }
    }

    fn to_bytes(self) -> [u8; 16] {
        (u128::from(self.ms) << 64 | u128::from(self.sequence)).to_be_bytes()
    }
}

impl Stream {
    /// The number of entries added up to an id, if it can be determined. Redis 7 assumes this count for groups from
    /// earlier versions.
    fn entries_read(&self, id: StreamId) -> Option<u64> {
        let first = self.entries.first().map(|entry| entry.id);
        let length = self.entries.len() as u64;
        match first {
            _ if self.entries_added == 0 => Some(0),
            _ if id == self.last_id => Some(self.entries_added),
            Some(first) if self.max_deleted_id < first && id < first => {
                self.entries_added.checked_sub(length)
            }
            Some(first) if self.max_deleted_id < first && id == first => {
                self.entries_added.checked_sub(length).map(|before| before + 1)
            }
            _ => None,
        }
    }
}

fn read_id(decoder: &mut Decoder<'_>) -> Result<StreamId, Error> {
    Ok(StreamId { ms: decoder.cursor.length()?, sequence: decoder.cursor.length()? })
}

pub(crate) fn decode(decoder: &mut Decoder<'_>, kind: u8) -> Result<Stream, Error> {
    let mut stream = Stream::default();
    for _ in 0..decoder.item_count(2)? {
        let first = decoder.string()?;
        let first = StreamId::from_bytes(*first.first_chunk().ok_or(WRONG)?);
        let packed = decoder.string()?;
        let mut items = Vec::new();
        packed::listpack(&packed, &mut |item| {
            decoder.count(item.len())?;
            items.push(item);
            Ok(())
        })?;
        Entries { items: items.into_iter() }.read(decoder, first, &mut stream.entries)?;
    }
    let length = decoder.cursor.length()?;
    stream.last_id = read_id(decoder)?;
    let in_order = stream.entries.is_sorted_by(|one, other| one.id < other.id);
    let ends = stream.entries.last().is_none_or(|last| last.id <= stream.last_id);
    if length != stream.entries.len() as u64 || !in_order || !ends {
        return Err(WRONG);
    }
    stream.entries_added = length;
    if kind != STREAM_1 {
        let _first = read_id(decoder)?;
        stream.max_deleted_id = read_id(decoder)?;
        stream.entries_added = decoder.cursor.length()?;
    }
    for _ in 0..decoder.item_count(4)? {
        let mut group = read_group(decoder, kind)?;
        if kind == STREAM_1 {
            group.entries_read = stream.entries_read(group.last_id);
        }
        if stream.groups.iter().any(|other| other.name == group.name) {
            return Err(Error::Malformed("two consumer groups of a stream have the same name"));
        }
        stream.groups.push(group);
    }
    stream.has_idempotent_producers = kind >= STREAM_4 && skip_producers(&mut decoder.cursor)? > 0;
    Ok(stream)
}

/// Skips the idempotent producers and returns their count.
pub(crate) fn skip_producers(cursor: &mut Cursor<'_>) -> Result<u64, Error> {
    cursor.skip_lengths(2)?;
    let producers = cursor.length()?;
    for _ in 0..producers {
        cursor.string()?;
        for _ in 0..cursor.length()? {
            cursor.string()?;
            cursor.skip_lengths(2)?;
        }
    }
    cursor.skip_lengths(2)?;
    Ok(producers)
}

/// Reads the ids of a consumer's pending entries and assigns them to it. Returns their number.
fn read_assigned(
    decoder: &mut Decoder<'_>,
    pending: &mut BTreeMap<StreamId, Pending>,
    consumer: usize,
) -> Result<usize, Error> {
    let count = decoder.item_count(16)?;
    for _ in 0..count {
        let id = StreamId::from_bytes(decoder.cursor.array()?);
        let entry = pending.get_mut(&id).filter(|entry| entry.consumer == usize::MAX);
        entry.ok_or(WRONG_PENDING)?.consumer = consumer;
    }
    Ok(count)
}

fn read_group(decoder: &mut Decoder<'_>, kind: u8) -> Result<Group, Error> {
    let name = decoder.string()?;
    let last_id = read_id(decoder)?;
    let entries_read = match kind {
        STREAM_1 => None,
        // -1 stands for an unknown number.
        _ => Some(decoder.cursor.length()?).filter(|read| i64::try_from(*read).is_ok()),
    };
    let mut pending = BTreeMap::new();
    for _ in 0..decoder.item_count(25)? {
        decoder.count(size_of::<Pending>())?;
        let id = StreamId::from_bytes(decoder.cursor.array()?);
        let delivered_ms = u64::from_le_bytes(decoder.cursor.array()?);
        let deliveries = decoder.cursor.length()?;
        let entry = Pending { id, consumer: usize::MAX, delivered_ms, deliveries };
        if pending.insert(id, entry).is_some() {
            return Err(WRONG_PENDING);
        }
    }
    let mut consumers: Vec<Consumer> = Vec::new();
    for index in 0..decoder.item_count(10)? {
        let name = decoder.string()?;
        let seen_ms = u64::from_le_bytes(decoder.cursor.array()?);
        let active_ms = match kind {
            STREAM_3.. => Some(u64::from_le_bytes(decoder.cursor.array()?)),
            _ => None,
        };
        let active_ms = active_ms.filter(|ms| i64::try_from(*ms).is_ok());
        read_assigned(decoder, &mut pending, index)?;
        if consumers.iter().any(|other| other.name == name) {
            return Err(Error::Malformed("two consumers of a group have the same name"));
        }
        consumers.push(Consumer { name, seen_ms, active_ms });
    }
    if kind == STREAM_5 {
        let unnamed = consumers.iter().position(|consumer| consumer.name.is_empty());
        let released = read_assigned(decoder, &mut pending, unnamed.unwrap_or(consumers.len()))?;
        if released > 0 && unnamed.is_none() {
            consumers.push(Consumer::default());
        }
    }
    let pending: Vec<Pending> = pending.into_values().collect();
    if pending.iter().any(|entry| entry.consumer == usize::MAX) {
        return Err(WRONG_PENDING);
    }
    Ok(Group { name, last_id, entries_read, consumers, pending })
}

/// The items of a listpack with entries.
struct Entries<I> {
    items: I,
}

impl<I: Iterator<Item = Bytes>> Entries<I> {
    fn item(&mut self) -> Result<Bytes, Error> {
        self.items.next().ok_or(WRONG)
    }

    fn number(&mut self) -> Result<i64, Error> {
        let item = self.item()?;
        core::str::from_utf8(&item).ok().and_then(|text| text.parse().ok()).ok_or(WRONG)
    }

    fn strings(&mut self, count: i64) -> Result<Vec<Bytes>, Error> {
        (0..count).map(|_| self.item()).collect()
    }

    fn read(
        mut self,
        decoder: &mut Decoder<'_>,
        first: StreamId,
        entries: &mut Vec<StreamEntry>,
    ) -> Result<(), Error> {
        let present = self.number()?;
        let deleted = self.number()?;
        let count = self.number()?;
        let names = self.strings(count)?;
        self.item()?;
        let total = present.checked_add(deleted).ok_or(WRONG)?;
        for _ in 0..total {
            let flags = self.number()?;
            let ms = self.number()?;
            let sequence = self.number()?;
            let fields = if flags & SAME_NAMES != 0 {
                decoder.count(names.len() * size_of::<Bytes>())?;
                let values = self.strings(count)?;
                names.iter().cloned().zip(values).flat_map(<[Bytes; 2]>::from).collect()
            } else {
                let count = self.number()?;
                self.strings(count.checked_mul(2).ok_or(WRONG)?)?
            };
            self.item()?;
            if flags & DELETED == 0 {
                let ms = first.ms.wrapping_add_signed(ms);
                let sequence = first.sequence.wrapping_add_signed(sequence);
                entries.push(StreamEntry { id: StreamId { ms, sequence }, fields });
            }
        }
        if self.items.next().is_some() { Err(WRONG) } else { Ok(()) }
    }
}

/// Encodes a stream as the content of a payload.
#[must_use]
pub fn encode_stream(stream: &Stream) -> Vec<u8> {
    let mut encoder = Encoder::of_stream();
    let mut nodes = Vec::new();
    let mut rest = &stream.entries[..];
    while let Some(first) = rest.first() {
        let (listpack, count) = pack_entries(first, rest, LISTPACK_ENTRIES_MAX, LISTPACK_BYTES_MAX);
        nodes.push((first.id, listpack));
        rest = &rest[count..];
    }
    encoder.length(nodes.len() as u64);
    for (first, listpack) in nodes {
        encoder.plain_string(&first.to_bytes());
        encoder.plain_string(&listpack);
    }
    encoder.length(stream.entries.len() as u64);
    let first_id = stream.entries.first().map_or_else(StreamId::default, |entry| entry.id);
    for id in [stream.last_id, first_id, stream.max_deleted_id] {
        encoder.id(id);
    }
    encoder.length(stream.entries_added);
    encoder.length(stream.groups.len() as u64);
    stream.groups.iter().for_each(|group| put_group(&mut encoder, group));
    encoder.bytes
}

impl Encoder {
    /// Begins a stream: the number of its listpacks follows.
    #[must_use]
    pub fn of_stream() -> Self {
        Self::of(STREAM_2)
    }

    /// Writes at least one entry of a stream, all in one listpack.
    pub fn entries(&mut self, entries: &[StreamEntry]) {
        self.plain_string(&entries[0].id.to_bytes());
        self.plain_string(&pack_entries(&entries[0], entries, usize::MAX, usize::MAX).0);
    }

    /// Writes an id among the counters of a stream or a group.
    pub fn id(&mut self, id: StreamId) {
        self.length(id.ms);
        self.length(id.sequence);
    }

    /// Writes the id of a pending entry.
    pub fn pending_id(&mut self, id: StreamId) {
        self.bytes.extend_from_slice(&id.to_bytes());
    }
}

fn put_group(encoder: &mut Encoder, group: &Group) {
    encoder.string(&group.name);
    encoder.id(group.last_id);
    encoder.length(group.entries_read.unwrap_or(u64::MAX));
    encoder.length(group.pending.len() as u64);
    let mut ids = Vec::from_iter(group.consumers.iter().map(|_| Vec::new()));
    for entry in &group.pending {
        encoder.pending_id(entry.id);
        encoder.time(entry.delivered_ms);
        encoder.length(entry.deliveries);
        ids[entry.consumer].push(entry.id);
    }
    encoder.length(group.consumers.len() as u64);
    for (consumer, ids) in group.consumers.iter().zip(ids) {
        encoder.string(&consumer.name);
        encoder.time(consumer.seen_ms);
        encoder.length(ids.len() as u64);
        ids.iter().for_each(|id| encoder.pending_id(*id));
    }
}

/// Packs as many entries as fit into one listpack. Returns it with their number.
fn pack_entries(
    first: &StreamEntry,
    entries: &[StreamEntry],
    count_max: usize,
    bytes_max: usize,
) -> (Vec<u8>, usize) {
    let mut packed = Listpack::new();
    let names = |entry: &StreamEntry| entry.fields.iter().step_by(2).cloned().collect::<Vec<_>>();
    let first_names = names(first);
    let mut count = 0;
    let mut body = Listpack::new();
    for entry in entries {
        if count == count_max || body.bytes.len() > bytes_max {
            break;
        }
        let has_same_names = names(entry) == first_names;
        body.number(if has_same_names { SAME_NAMES } else { 0 });
        body.number(entry.id.ms.wrapping_sub(first.id.ms).cast_signed());
        body.number(entry.id.sequence.wrapping_sub(first.id.sequence).cast_signed());
        let pairs = (entry.fields.len() / 2) as u64;
        let items = if has_same_names {
            entry.fields.iter().skip(1).step_by(2).for_each(|value| body.string(value));
            pairs + 3
        } else {
            body.number(pairs.cast_signed());
            entry.fields.iter().for_each(|field| body.string(field));
            pairs * 2 + 4
        };
        body.number(items.cast_signed());
        count += 1;
    }
    packed.number((count as u64).cast_signed());
    packed.number(0);
    packed.number((first_names.len() as u64).cast_signed());
    first_names.iter().for_each(|name| packed.string(name));
    packed.number(0);
    packed.append(&body);
    (packed.finish(), count)
}

impl From<Stream> for Value {
    fn from(stream: Stream) -> Self {
        Self::Stream(stream)
    }
}
