//! Decodes an object into a [`Value`].

use alloc::{format, vec::Vec};

use bytes::Bytes;

use crate::{
    Dialect, Error, Value, compression,
    cursor::{Cursor, StoredString},
    hash, packed, snapshot, stream,
};

pub(crate) const STRING: u8 = 0;
pub(crate) const LIST: u8 = 1;
pub(crate) const SET: u8 = 2;
pub(crate) const SORTED_SET_TEXT: u8 = 3;
pub(crate) const HASH: u8 = 4;
pub(crate) const SORTED_SET: u8 = 5;
pub(crate) const HASH_ZIPMAP: u8 = 9;
pub(crate) const LIST_ZIPLIST: u8 = 10;
pub(crate) const SET_INTSET: u8 = 11;
pub(crate) const SORTED_SET_ZIPLIST: u8 = 12;
pub(crate) const HASH_ZIPLIST: u8 = 13;
pub(crate) const LIST_ZIPLISTS: u8 = 14;
pub(crate) const STREAM_1: u8 = 15;
pub(crate) const HASH_LISTPACK: u8 = 16;
pub(crate) const SORTED_SET_LISTPACK: u8 = 17;
pub(crate) const LIST_LISTPACKS: u8 = 18;
pub(crate) const STREAM_2: u8 = 19;
pub(crate) const SET_LISTPACK: u8 = 20;
pub(crate) const STREAM_3: u8 = 21;
pub(crate) const HASH_EXPIRING_PREVIEW: u8 = 22;
pub(crate) const HASH_PACKED_EXPIRING_PREVIEW: u8 = 23;
pub(crate) const HASH_EXPIRING: u8 = 24;
pub(crate) const HASH_PACKED_EXPIRING: u8 = 25;
pub(crate) const STREAM_4: u8 = 26;
pub(crate) const STREAM_5: u8 = 27;
pub(crate) const ARRAY: u8 = 28;
pub(crate) const VALKEY_HASH_EXPIRING: u8 = 22;

/// The opcode with which Redis introduces the metadata that modules have attached to a key.
pub(crate) const KEY_METADATA: u8 = 243;

/// The opcode that introduces a function library.
pub(crate) const FUNCTION: u8 = 245;

/// The memory that an item needs besides its bytes.
const ITEM_OVERHEAD_BYTES: usize = size_of::<Bytes>();

pub(crate) const MODULES: Error = Error::Unsupported("values of modules");
const EXPIRING_FIELDS: Error = Error::Unsupported("hashes whose fields expire (Redis 7.4)");
const ODD: Error = Error::Malformed("a field or member lacks its value or score");

/// Reads an object and counts the memory of what it decodes.
pub(crate) struct Decoder<'b> {
    pub(crate) bytes: &'b Bytes,
    pub(crate) cursor: Cursor<'b>,
    /// How many more bytes the value may take.
    bytes_left: usize,
}

/// Decodes an object: the type, then what `DUMP` writes for it, without a footer. The value may take up to `bytes_max`
/// bytes of memory.
///
/// # Errors
/// Why it cannot be decoded.
pub fn decode(object: &Bytes, dialect: Dialect, bytes_max: usize) -> Result<Value, Error> {
    let mut decoder =
        Decoder { bytes: object, cursor: Cursor::new(object, 0), bytes_left: bytes_max };
    let mut kind = decoder.cursor.byte()?;
    if (dialect, kind) == (Dialect::Redis, KEY_METADATA) {
        snapshot::skip_key_metadata(&mut decoder.cursor)?;
        kind = decoder.cursor.byte()?;
    }
    let value = match (dialect, kind) {
        (Dialect::Redis, HASH_EXPIRING_PREVIEW..=HASH_PACKED_EXPIRING) => {
            Value::Hash(hash::decode_redis(&mut decoder, kind)?)
        }
        (Dialect::Redis, STREAM_4 | STREAM_5) => Value::Stream(stream::decode(&mut decoder, kind)?),
        (Dialect::Redis, ARRAY) => return Err(Error::Unsupported("arrays")),
        (Dialect::Valkey, VALKEY_HASH_EXPIRING) => Value::Hash(hash::decode_valkey(&mut decoder)?),
        (Dialect::Shared, HASH_EXPIRING_PREVIEW..=HASH_PACKED_EXPIRING) => {
            return Err(EXPIRING_FIELDS);
        }
        _ => decoder.object(kind)?,
    };
    if decoder.cursor.remaining() > 0 {
        return Err(Error::Malformed("unexpected bytes follow the value"));
    }
    Ok(value)
}

/// Decodes the sources of libraries of functions, which may take up to `bytes_max` bytes together.
///
/// # Errors
/// Why they cannot be decoded.
pub fn decode_libraries(content: &Bytes, bytes_max: usize) -> Result<Vec<Bytes>, Error> {
    let mut decoder =
        Decoder { bytes: content, cursor: Cursor::new(content, 0), bytes_left: bytes_max };
    let mut sources = Vec::new();
    while decoder.cursor.remaining() > 0 {
        if decoder.cursor.byte()? != FUNCTION {
            return Err(Error::Malformed(
                "a function payload contains something other than functions",
            ));
        }
        sources.push(decoder.string()?);
    }
    Ok(sources)
}

impl Decoder<'_> {
    fn object(&mut self, kind: u8) -> Result<Value, Error> {
        Ok(match kind {
            STRING => Value::String(self.string()?),
            LIST => Value::List(self.strings(1)?),
            SET => Value::Set(self.strings(1)?),
            HASH => Value::Hash(pairs(self.strings(2)?)?),
            SORTED_SET | SORTED_SET_TEXT => Value::SortedSet(self.members(kind)?),
            HASH_ZIPMAP => Value::Hash(pairs(self.packed(packed::zipmap)?)?),
            HASH_ZIPLIST => Value::Hash(pairs(self.packed(packed::ziplist)?)?),
            HASH_LISTPACK => Value::Hash(pairs(self.packed(packed::listpack)?)?),
            SET_INTSET => Value::Set(self.packed(packed::intset)?),
            SET_LISTPACK => Value::Set(self.packed(packed::listpack)?),
            SORTED_SET_ZIPLIST => Value::SortedSet(scores(self.packed(packed::ziplist)?)?),
            SORTED_SET_LISTPACK => Value::SortedSet(scores(self.packed(packed::listpack)?)?),
            LIST_ZIPLIST => Value::List(self.packed(packed::ziplist)?),
            LIST_ZIPLISTS | LIST_LISTPACKS => Value::List(self.quicklist(kind)?),
            STREAM_1 | STREAM_2 | STREAM_3 => Value::Stream(stream::decode(self, kind)?),
            6 | 7 => return Err(MODULES),
            _ => return Err(Error::Malformed("the value has an unknown type")),
        })
    }

    /// Counts the memory of an item.
    pub(crate) fn count(&mut self, length: usize) -> Result<(), Error> {
        let bytes = length.saturating_add(ITEM_OVERHEAD_BYTES);
        self.bytes_left = self.bytes_left.checked_sub(bytes).ok_or(Error::TooLarge)?;
        Ok(())
    }

    pub(crate) fn string(&mut self) -> Result<Bytes, Error> {
        match self.cursor.string()? {
            StoredString::Plain(range) => {
                self.count(range.len())?;
                Ok(self.bytes.slice(range))
            }
            StoredString::Number(number) => {
                self.count(0)?;
                Ok(Bytes::from(format!("{number}")))
            }
            StoredString::Compressed { packed, length } => {
                self.count(length)?;
                compression::decompress(&self.bytes[packed], length).map(Bytes::from)
            }
        }
    }

    /// Reads an item count. Each item takes at least `bytes_min` bytes.
    pub(crate) fn item_count(&mut self, bytes_min: usize) -> Result<usize, Error> {
        let count = usize::try_from(self.cursor.length()?).map_err(|_| Error::Incomplete)?;
        if count > self.cursor.remaining() / bytes_min { Err(Error::Incomplete) } else { Ok(count) }
    }

    /// Reads a length-prefixed list of items, each made of `per_item` strings.
    fn strings(&mut self, per_item: usize) -> Result<Vec<Bytes>, Error> {
        let count = self.item_count(per_item)?;
        (0..count * per_item).map(|_| self.string()).collect()
    }

    fn members(&mut self, kind: u8) -> Result<Vec<(Bytes, f64)>, Error> {
        let count = self.item_count(2)?;
        let mut members = Vec::new();
        for _ in 0..count {
            let member = self.string()?;
            let score = match kind {
                SORTED_SET => f64::from_le_bytes(self.cursor.array()?),
                _ => self.score_as_text()?,
            };
            members.push((member, checked(score)?));
        }
        Ok(members)
    }

    /// A score as text, as Redis 3 wrote it.
    fn score_as_text(&mut self) -> Result<f64, Error> {
        Ok(match self.cursor.byte()? {
            253 => f64::NAN,
            254 => f64::INFINITY,
            255 => f64::NEG_INFINITY,
            length => {
                let range = self.cursor.take(length.into())?;
                parse_score(&self.bytes[range])?
            }
        })
    }

    /// A string that contains a packed collection.
    pub(crate) fn packed(
        &mut self,
        items: fn(&Bytes, packed::Visit<'_>) -> Result<(), Error>,
    ) -> Result<Vec<Bytes>, Error> {
        let packed = self.string()?;
        let mut found = Vec::new();
        items(&packed, &mut |item| {
            self.count(item.len())?;
            found.push(item);
            Ok(())
        })?;
        Ok(found)
    }

    /// Reads a quicklist: a list stored as a sequence of packed lists. An item that is too long to be packed is stored
    /// on its own.
    fn quicklist(&mut self, kind: u8) -> Result<Vec<Bytes>, Error> {
        let mut items = Vec::new();
        for _ in 0..self.item_count(1)? {
            match if kind == LIST_LISTPACKS { self.cursor.length()? } else { 0 } {
                0 => items.append(&mut self.packed(packed::ziplist)?),
                1 => items.push(self.string()?),
                2 => items.append(&mut self.packed(packed::listpack)?),
                _ => return Err(Error::Malformed("a list node is neither plain nor packed")),
            }
        }
        Ok(items)
    }
}

/// Rejects a score that is NaN.
fn checked(score: f64) -> Result<f64, Error> {
    if score.is_nan() { Err(Error::Malformed("a score is not a number")) } else { Ok(score) }
}

fn parse_score(text: &[u8]) -> Result<f64, Error> {
    let score = core::str::from_utf8(text).ok().and_then(|text| text.parse().ok());
    checked(score.unwrap_or(f64::NAN))
}

fn pairs<T: From<(Bytes, Bytes)>>(items: Vec<Bytes>) -> Result<Vec<T>, Error> {
    let (pairs, rest) = items.as_chunks::<2>();
    if !rest.is_empty() {
        return Err(ODD);
    }
    Ok(pairs.iter().map(|[name, value]| (name.clone(), value.clone()).into()).collect())
}

fn scores(items: Vec<Bytes>) -> Result<Vec<(Bytes, f64)>, Error> {
    let score = |(member, score): (Bytes, Bytes)| Ok((member, parse_score(&score)?));
    pairs(items)?.into_iter().map(score).collect()
}
