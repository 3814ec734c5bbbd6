//! The records of a snapshot, as a Redis server sends it to its replicas or saves it as `dump.rdb`.

use alloc::{format, string::String};
use core::ops::Range;

use bytes::Bytes;

use crate::{
    Dialect, Encoder, Error, compression,
    cursor::{Cursor, StoredString},
    decode::{self, MODULES},
    stream::skip_producers,
    version::{REDIS_5, REDIS_7_0, REDIS_7_4, VALKEY_9},
};

const VALKEY_SLOT_IMPORT: u8 = 243;
const EXPIRES_MS: u8 = 252;
const SIZES: u8 = 251;
const DATABASE: u8 = 254;
const END: u8 = 255;

const UNKNOWN_TYPE: Error = Error::Unsupported("types that neither Redis 8.8 nor Valkey 9.1 has");

/// `REDIS` or `VALKEY`, then the digits of the version.
pub const HEADER_BYTES: usize = 9;

/// The checksum after the last record.
pub const CHECKSUM_BYTES: usize = 8;

/// A record of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// The keys that follow are in this database.
    Database(u64),
    /// A library of functions: its source.
    Function(Bytes),
    /// A key with its object, which is not decoded.
    Key {
        /// Its name.
        name: Bytes,
        /// When it expires, in milliseconds since 1970.
        expires_ms: Option<u64>,
        /// The byte range of the object. A payload consists of the type and the object, but here the type precedes the
        /// key's name, so it is not part of the range.
        object: Range<usize>,
        /// The type.
        kind: u8,
    },
    /// The number of keys in the database, for progress reporting.
    Sizes {
        /// The number of keys.
        keys: u64,
    },
    /// Data of a module that belongs to no key, such as a search index: the id for [`module_name`].
    Module(u64),
    /// A record that does not affect the data.
    Other,
    /// The end: the checksum follows.
    End,
}

/// The beginning of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// The version of the format.
    pub version: u16,
}

impl Header {
    /// For strings, lists, sets, sorted sets and plain hashes.
    pub const REDIS_5: Self = Self { version: REDIS_5 };
    /// Adds functions, and streams with their counters.
    pub const REDIS_7_0: Self = Self { version: REDIS_7_0 };
    /// Adds expiring hash fields, in the encoding of Redis.
    pub const REDIS_7_4: Self = Self { version: REDIS_7_4 };
    /// Adds expiring hash fields, in the encoding of Valkey.
    pub const VALKEY_9: Self = Self { version: VALKEY_9 };

    /// Reads the first bytes of a snapshot of any version; `None` if they are something else.
    #[must_use]
    pub fn parse(start: &[u8]) -> Option<Self> {
        let start = start.get(..HEADER_BYTES)?;
        let digits = start.strip_prefix(b"REDIS").or_else(|| start.strip_prefix(b"VALKEY"))?;
        let header = Self { version: str::from_utf8(digits).ok()?.parse().ok()? };
        (header.version > 0 && Encoder::of_snapshot(header).bytes == start).then_some(header)
    }

    /// The dialect, which determines what the snapshot's value types mean.
    #[must_use]
    pub const fn dialect(self) -> Dialect {
        if self.version >= VALKEY_9 { Dialect::Valkey } else { Dialect::Redis }
    }

    /// True if a checksum follows the last record, which is the case since Redis 2.6.
    #[must_use]
    pub const fn has_checksum(self) -> bool {
        self.version >= 5
    }
}

impl Encoder {
    /// Begins a snapshot: libraries of functions follow, then databases.
    #[must_use]
    pub fn of_snapshot(header: Header) -> Self {
        let text = match header.dialect() {
            Dialect::Valkey => format!("VALKEY{:03}", header.version),
            _ => format!("REDIS{:04}", header.version),
        };
        Self { bytes: text.into_bytes() }
    }

    /// Begins a database with approximately `keys` keys.
    pub fn database(&mut self, number: u8, keys: u64) {
        self.bytes.push(DATABASE);
        self.length(number.into());
        self.bytes.push(SIZES);
        self.length(keys);
        self.length(0);
    }

    /// Begins a key. `value` holds the start of its payload; the caller writes the rest.
    pub fn key(&mut self, name: &[u8], expires_ms: Option<u64>, value: &Self) {
        if let Some(ms) = expires_ms {
            self.bytes.push(EXPIRES_MS);
            self.time(ms);
        }
        self.bytes.push(value.bytes[0]);
        self.string(name);
        self.bytes.extend_from_slice(&value.bytes[1..]);
    }

    /// Ends a snapshot. `checksum` covers the bytes that were already taken out of the encoder.
    pub fn end_snapshot(&mut self, checksum: u64) {
        self.bytes.push(END);
        let checksum = crate::crc64(checksum, &self.bytes);
        self.bytes.extend(checksum.to_le_bytes());
    }
}

/// The name of a module's type, such as `ReJSON-RL`. Its id has six bits for each letter, then ten for a version.
#[must_use]
pub fn module_name(id: u64) -> String {
    const LETTERS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    (0..9).map(|index| char::from(LETTERS[(id >> (58 - 6 * index) & 63) as usize])).collect()
}

/// The module type id, if `content` is the content of a payload that holds a module value.
#[must_use]
pub fn module_of(content: &[u8]) -> Option<u64> {
    Cursor::new(content.strip_prefix(&[7])?, 0).length().ok()
}

/// Reads a record from the beginning of `bytes`, and returns its length.
///
/// # Errors
/// [`Error::Incomplete`] if more bytes are needed.
pub fn next_record(bytes: &[u8], dialect: Dialect) -> Result<(Record, usize), Error> {
    let mut cursor = Cursor::new(bytes, 0);
    let mut expires_ms = None;
    loop {
        let record = match cursor.byte()? {
            // The idle time or the access frequency of the next key.
            248 => {
                cursor.length()?;
                continue;
            }
            249 => {
                cursor.byte()?;
                continue;
            }
            EXPIRES_MS => {
                expires_ms = Some(u64::from_le_bytes(cursor.array()?));
                continue;
            }
            253 => {
                expires_ms = Some(u64::from(u32::from_le_bytes(cursor.array()?)) * 1000);
                continue;
            }
            VALKEY_SLOT_IMPORT if dialect == Dialect::Valkey => {
                return Err(Error::Unsupported("snapshots of a node that is receiving slots"));
            }
            decode::KEY_METADATA => {
                skip_key_metadata(&mut cursor)?;
                continue;
            }
            // The size of a slot.
            244 => {
                cursor.skip_lengths(3)?;
                Record::Other
            }
            decode::FUNCTION => Record::Function(read_string(bytes, &mut cursor)?),
            246 => return Err(Error::Unsupported("functions of a preview of Redis 7")),
            247 => {
                let id = cursor.length()?;
                skip_module_values(&mut cursor)?;
                Record::Module(id)
            }
            250 => {
                cursor.string()?;
                cursor.string()?;
                Record::Other
            }
            SIZES => {
                let keys = cursor.length()?;
                cursor.length()?;
                Record::Sizes { keys }
            }
            DATABASE => Record::Database(cursor.length()?),
            END => Record::End,
            kind => {
                let name = read_string(bytes, &mut cursor)?;
                let start = cursor.offset;
                if dialect == Dialect::Valkey && kind >= decode::VALKEY_HASH_EXPIRING {
                    skip_valkey_object(&mut cursor, kind)?;
                } else {
                    skip_object(&mut cursor, kind)?;
                }
                Record::Key { name, expires_ms, object: start..cursor.offset, kind }
            }
        };
        return Ok((record, cursor.offset));
    }
}

fn read_string(bytes: &[u8], cursor: &mut Cursor<'_>) -> Result<Bytes, Error> {
    Ok(match cursor.string()? {
        StoredString::Plain(range) => Bytes::copy_from_slice(&bytes[range]),
        StoredString::Number(number) => Bytes::from(format!("{number}")),
        StoredString::Compressed { packed, length } => {
            Bytes::from(compression::decompress(&bytes[packed], length)?)
        }
    })
}

/// Skips an object of a Valkey-specific type.
fn skip_valkey_object(cursor: &mut Cursor<'_>, kind: u8) -> Result<(), Error> {
    if kind != decode::VALKEY_HASH_EXPIRING {
        return Err(UNKNOWN_TYPE);
    }
    for _ in 0..cursor.length()? {
        cursor.string()?;
        cursor.string()?;
        cursor.take(8)?;
    }
    Ok(())
}

/// Skips an object.
fn skip_object(cursor: &mut Cursor<'_>, kind: u8) -> Result<(), Error> {
    let strings = |cursor: &mut Cursor<'_>, per_item: u64| {
        let count = cursor.length()?;
        (0..count.saturating_mul(per_item)).try_for_each(|_| cursor.string().map(drop))
    };
    match kind {
        decode::STRING
        | decode::HASH_ZIPMAP..=decode::HASH_ZIPLIST
        | decode::HASH_LISTPACK
        | decode::SORTED_SET_LISTPACK
        | decode::SET_LISTPACK => cursor.string().map(drop),
        decode::LIST | decode::SET | decode::LIST_ZIPLISTS => strings(cursor, 1),
        decode::HASH => strings(cursor, 2),
        decode::SORTED_SET | decode::SORTED_SET_TEXT => {
            for _ in 0..cursor.length()? {
                cursor.string()?;
                let length = match (kind, cursor.remaining()) {
                    (decode::SORTED_SET, _) => 8,
                    _ => match cursor.byte()? {
                        253.. => 0,
                        length => u64::from(length),
                    },
                };
                cursor.take(length)?;
            }
            Ok(())
        }
        decode::LIST_LISTPACKS => {
            for _ in 0..cursor.length()? {
                cursor.length()?;
                cursor.string()?;
            }
            Ok(())
        }
        decode::STREAM_1
        | decode::STREAM_2
        | decode::STREAM_3
        | decode::STREAM_4
        | decode::STREAM_5 => skip_stream(cursor, kind),
        decode::ARRAY => skip_array(cursor),
        6 => Err(MODULES),
        7 => {
            cursor.length()?;
            skip_module_values(cursor)
        }
        // Hashes whose fields expire, each with a time in front. Packed ones are a single string.
        decode::HASH_EXPIRING | decode::HASH_EXPIRING_PREVIEW => {
            cursor.take(if kind == decode::HASH_EXPIRING { 8 } else { 0 })?;
            for _ in 0..cursor.length()? {
                cursor.length()?;
                cursor.string()?;
                cursor.string()?;
            }
            Ok(())
        }
        decode::HASH_PACKED_EXPIRING | decode::HASH_PACKED_EXPIRING_PREVIEW => {
            cursor.take(if kind == decode::HASH_PACKED_EXPIRING { 8 } else { 0 })?;
            cursor.string().map(drop)
        }
        _ => Err(UNKNOWN_TYPE),
    }
}

fn skip_ids(cursor: &mut Cursor<'_>) -> Result<(), Error> {
    let count = cursor.length()?;
    cursor.take(count.saturating_mul(16)).map(drop)
}

fn skip_stream(cursor: &mut Cursor<'_>, kind: u8) -> Result<(), Error> {
    for _ in 0..cursor.length()? {
        cursor.string()?;
        cursor.string()?;
    }
    cursor.skip_lengths(if kind == decode::STREAM_1 { 3 } else { 8 })?;
    for _ in 0..cursor.length()? {
        cursor.string()?;
        cursor.skip_lengths(if kind == decode::STREAM_1 { 2 } else { 3 })?;
        for _ in 0..cursor.length()? {
            cursor.take(24)?;
            cursor.length()?;
        }
        for _ in 0..cursor.length()? {
            cursor.string()?;
            cursor.take(if kind >= decode::STREAM_3 { 16 } else { 8 })?;
            skip_ids(cursor)?;
        }
        if kind == decode::STREAM_5 {
            skip_ids(cursor)?;
        }
    }
    if kind >= decode::STREAM_4 {
        skip_producers(cursor)?;
    }
    Ok(())
}

/// Skips an array: its optional next index, then each item with its index and encoding.
fn skip_array(cursor: &mut Cursor<'_>) -> Result<(), Error> {
    let count = cursor.length()?;
    let has_next_index = cursor.length()? != 0;
    cursor.skip_lengths(has_next_index.into())?;
    for _ in 0..count {
        cursor.length()?;
        match cursor.length()? {
            0 | 3 => cursor.string().map(drop)?,
            1 | 2 => cursor.take(8).map(drop)?,
            _ => return Err(Error::Malformed("an array item has an unknown type")),
        }
    }
    Ok(())
}

/// Skips the metadata that modules have attached to a key. Each piece is a class followed by its values.
pub(crate) fn skip_key_metadata(cursor: &mut Cursor<'_>) -> Result<(), Error> {
    for _ in 0..cursor.length()? {
        cursor.take(4)?;
        skip_module_values(cursor)?;
    }
    Ok(())
}

/// Skips the values of a module. Each is preceded by its type, and 0 ends the list.
fn skip_module_values(cursor: &mut Cursor<'_>) -> Result<(), Error> {
    loop {
        match cursor.length()? {
            0 => return Ok(()),
            1 | 2 => cursor.length().map(drop)?,
            3 => cursor.take(4).map(drop)?,
            4 => cursor.take(8).map(drop)?,
            5 => cursor.string().map(drop)?,
            _ => return Err(Error::Malformed("a module value has an unknown type")),
        }
    }
}
