//! Writes a read view as an RDB file, in the oldest version that holds its data.
//!
//! The header contains the version, so a first pass over the keys determines it. The output is streamed while a value
//! is read, so memory use does not grow with the size of a collection.

use alloc::vec::Vec;
use core::{mem, ops::ControlFlow};

use bytes::Bytes;
use kernel::{FatalError, ReadView};
use rdb::{Encoder, HashLayout, StreamEntry, snapshot::Header};

use crate::{
    keyspace::Keyspace,
    metadata::DATABASES,
    script::library::Library,
    slots::member,
    sorted_sets::decode_ordered,
    stream_groups::{Group, PendingCursor, StreamGroups},
    streams::{Stream, StreamId, unpack},
    tables::StoreTables,
    tree::{Direction, Tree, TreeError},
    value::{StoredValue, Value},
};

/// The size of an output chunk.
const CHUNK_BYTES: usize = 256 << 10;

/// The number of keys that are read at once.
const KEYS_PER_PAGE: usize = 128;

/// A listpack ends with the entry that brings it to this size.
const LISTPACK_BYTES: usize = 4096;

/// What an export contains.
#[derive(Clone, Copy, Debug, Default)]
pub struct ExportOptions {
    /// Hash fields that expire are in the encoding of Valkey instead of that of Redis.
    pub is_for_valkey: bool,
    /// The keys are left out.
    pub has_only_functions: bool,
}

/// Why an export is incomplete.
#[derive(Debug)]
pub enum ExportError {
    /// The receiver wants no more bytes.
    Cancelled,
    /// The tables cannot be read.
    Tables(FatalError),
}

impl<E: Into<FatalError>> From<E> for ExportError {
    fn from(error: E) -> Self {
        Self::Tables(error.into())
    }
}

type Exported = Result<(), ExportError>;

/// Passes the file to `send` in chunks. During the first pass the chunks are empty, and only give `send` a chance to
/// cancel the export.
///
/// # Errors
/// If the tables cannot be read, or `send` fails.
pub fn export(
    view: &ReadView,
    options: ExportOptions,
    send: &mut dyn FnMut(Vec<u8>) -> Exported,
) -> Exported {
    let mut tables = StoreTables::read_only(view)?;
    let libraries = Library::all(&mut tables)?;
    let keys = tables.metadata.keys;
    let databases =
        (0..DATABASES).zip(keys).filter(|(_, keys)| *keys > 0 && !options.has_only_functions);
    let mut header = if libraries.is_empty() { Header::REDIS_5 } else { Header::REDIS_7_0 };
    for (database, _) in databases.clone() {
        each_key(view, database, |_, stored| {
            header.version = header.version.max(required_header(&stored.value, options).version);
            send(Vec::new())
        })?;
    }
    let mut file = RdbWriter {
        tables: &tables,
        options,
        encoder: Encoder::of_snapshot(header),
        checksum: 0,
        send,
    };
    file.encoder
        .bytes
        .extend(rdb::encode_libraries(libraries.iter().map(|(_, library)| &library.source[..])));
    for (database, keys) in databases {
        file.encoder.database(database, keys);
        each_key(view, database, |name, stored| file.write_key(name, stored))?;
    }
    file.encoder.end_snapshot(file.checksum);
    (file.send)(file.encoder.bytes)
}

const fn required_header(value: &Value, options: ExportOptions) -> Header {
    match value {
        Value::Hash(hash) if hash.has_expiries() && options.is_for_valkey => Header::VALKEY_9,
        Value::Hash(hash) if hash.has_expiries() => Header::REDIS_7_4,
        Value::Stream(_) => Header::REDIS_7_0,
        _ => Header::REDIS_5,
    }
}

fn each_key(
    view: &ReadView,
    database: u8,
    mut visit: impl FnMut(&[u8], &StoredValue) -> Exported,
) -> Exported {
    let mut keyspace = Keyspace::read_only(view, database)?;
    let mut next = Some(0);
    while let Some(position) = next {
        next = keyspace
            .visit_keys(position, KEYS_PER_PAGE, 0, |_, name, stored| visit(&name, &stored))?;
    }
    Ok(())
}

struct RdbWriter<'w> {
    tables: &'w StoreTables<'w>,
    options: ExportOptions,
    encoder: Encoder,
    /// The checksum of the bytes sent so far.
    checksum: u64,
    send: &'w mut dyn FnMut(Vec<u8>) -> Exported,
}

impl RdbWriter<'_> {
    fn send_if_full(&mut self) -> Exported {
        if self.encoder.bytes.len() < CHUNK_BYTES {
            return Ok(());
        }
        self.checksum = rdb::crc64(self.checksum, &self.encoder.bytes);
        (self.send)(mem::take(&mut self.encoder.bytes))
    }

    fn write_key(&mut self, name: &[u8], stored: &StoredValue) -> Exported {
        let tables = self.tables;
        let length = stored.value.length();
        let expires_ms = stored.expires.map(|expiry| expiry.wall_ms(&tables.metadata));
        let mut begin = |mut value: Encoder| {
            value.length(length);
            self.encoder.key(name, expires_ms, &value);
        };
        match &stored.value {
            Value::String(string) => {
                begin(Encoder::of_string());
                for start in (0..length).step_by(CHUNK_BYTES) {
                    let part =
                        string.read(tables, start..length.min(start + CHUNK_BYTES as u64))?;
                    self.encoder.bytes.extend_from_slice(&part);
                    self.send_if_full()?;
                }
            }
            Value::List(items) => {
                begin(Encoder::of_list());
                self.each_item(items, |encoder, _, item| encoder.string(item))?;
            }
            Value::Set(members) => {
                begin(Encoder::of_set());
                self.each_item(members, |encoder, key, _| encoder.string(member(key)))?;
            }
            Value::SortedSet(set) => {
                begin(Encoder::of_sorted_set());
                self.each_item(&set.order, |encoder, key, _| {
                    let (score, member) = decode_ordered(key);
                    encoder.string(member);
                    encoder.score(score);
                })?;
            }
            Value::Hash(hash) => {
                let layout = match hash.first_deadline_ms(&tables.metadata) {
                    None => HashLayout::Plain,
                    Some(_) if self.options.is_for_valkey => HashLayout::Valkey,
                    Some(earliest_ms) => HashLayout::Redis { earliest_ms },
                };
                begin(Encoder::of_hash(layout));
                self.try_each_item(&hash.fields, |encoder, key, value| {
                    if !hash.hides(tables, member(key))? {
                        let expiry = hash.expiry(tables, member(key))?;
                        encoder.field(
                            layout,
                            member(key),
                            value,
                            expiry.map(|expiry| expiry.wall_ms(&tables.metadata)),
                        );
                    }
                    Ok(())
                })?;
            }
            Value::Stream(stream) => {
                self.encoder.key(name, expires_ms, &Encoder::of_stream());
                self.write_stream(stream)?;
            }
        }
        self.send_if_full()
    }

    fn each_item(
        &mut self,
        tree: &Tree,
        mut write: impl FnMut(&mut Encoder, &[u8], &[u8]),
    ) -> Exported {
        self.try_each_item(tree, |encoder, key, value| {
            write(encoder, key, value);
            Ok(())
        })
    }

    fn try_each_item(
        &mut self,
        tree: &Tree,
        mut write: impl FnMut(&mut Encoder, &[u8], &[u8]) -> Exported,
    ) -> Exported {
        let mut result = Ok(());
        tree.walk(self.tables, 0..tree.len(), Direction::Forward, |item| {
            result =
                write(&mut self.encoder, item.key, item.value).and_then(|()| self.send_if_full());
            if result.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        result
    }

    /// Visits the entries of a stream, with a flag that marks the last entry of each listpack.
    fn each_entry(
        &mut self,
        stream: &Stream,
        mut write: impl FnMut(&mut Encoder, StreamId, &[u8], bool),
    ) -> Exported {
        let mut bytes = 0;
        let mut left = stream.entries.len();
        self.each_item(&stream.entries, |encoder, key, fields| {
            bytes += key.len() + fields.len();
            left -= 1;
            let is_last = bytes >= LISTPACK_BYTES || left == 0;
            if is_last {
                bytes = 0;
            }
            write(encoder, StreamId::of_key(key), fields, is_last);
        })
    }

    fn write_stream(&mut self, stream: &Stream) -> Exported {
        let mut listpacks = 0;
        let mut first_id = None;
        let mut entries = Vec::new();
        self.each_entry(stream, |_, _, _, is_last| listpacks += u64::from(is_last))?;
        self.encoder.length(listpacks);
        self.each_entry(stream, |encoder, id, fields, is_last| {
            first_id.get_or_insert(id);
            let fields = unpack(fields).into_iter().map(Bytes::copy_from_slice).collect();
            entries.push(StreamEntry { id: id.into(), fields });
            if is_last {
                encoder.entries(&mem::take(&mut entries));
            }
        })?;
        self.encoder.length(stream.entries.len());
        for id in [stream.last_id, first_id.unwrap_or_default(), stream.max_deleted_id] {
            self.encoder.id(id.into());
        }
        self.encoder.length(stream.entries_added);
        let groups = stream.groups.groups(self.tables)?;
        self.encoder.length(groups.len() as u64);
        groups.iter().try_for_each(|(name, group)| self.write_group(&stream.groups, name, group))
    }

    fn write_group(&mut self, groups: &StreamGroups, name: &[u8], group: &Group) -> Exported {
        let tables = self.tables;
        self.encoder.string(name);
        self.encoder.id(group.last_id.into());
        self.encoder.length(group.entries_read.unwrap_or(u64::MAX));
        self.encoder.length(groups.count_pending(tables, group)?);
        let mut pending = PendingCursor::new(group, StreamId::default());
        while let Some(id) = pending.next(groups, tables)? {
            let entry = groups.pending_entry(tables, group, id)?.ok_or(TreeError::Damaged)?;
            self.encoder.pending_id(id.into());
            self.encoder.time(entry.delivered_ms);
            self.encoder.length(entry.deliveries);
            self.send_if_full()?;
        }
        let consumers = groups.consumers(tables, group)?;
        self.encoder.length(consumers.len() as u64);
        for (name, consumer) in consumers {
            self.encoder.string(&name);
            self.encoder.time(consumer.seen_ms);
            self.encoder.length(groups.count_pending(tables, &consumer)?);
            let mut pending = PendingCursor::new(&consumer, StreamId::default());
            while let Some(id) = pending.next(groups, tables)? {
                self.encoder.pending_id(id.into());
                self.send_if_full()?;
            }
        }
        Ok(())
    }
}
