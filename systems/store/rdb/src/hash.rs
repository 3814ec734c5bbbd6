//! Hashes, whose fields may expire.
//!
//! ```text
//! plain          count | { name | value } ...
//! Redis          earliest u64 | count | { deadline - earliest + 1, or 0 | name | value } ...
//! Redis, packed  earliest u64 | listpack of { name | value | deadline, or 0 } ...
//! Valkey         count | { name | value | deadline i64, or -1 } ...
//! ```
//! The previews of Redis 7.4 have no `earliest`, and store the deadlines themselves.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{
    Encoder, Error,
    decode::{
        Decoder, HASH, HASH_EXPIRING, HASH_EXPIRING_PREVIEW, HASH_PACKED_EXPIRING,
        VALKEY_HASH_EXPIRING,
    },
    encode::parse_number,
    packed,
};

const WRONG: Error = Error::Malformed("the expiry time of a hash field is missing or invalid");

/// A field of a hash.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct HashField {
    /// Its name.
    pub name: Bytes,
    /// Its value.
    pub value: Bytes,
    /// When it expires, in milliseconds since 1970.
    pub expires_ms: Option<u64>,
}

/// How a hash is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HashLayout {
    /// Without deadlines.
    Plain,
    /// With deadlines, for Redis 7.4 and later.
    Redis {
        /// The earliest deadline of its fields, in milliseconds since 1970.
        earliest_ms: u64,
    },
    /// With deadlines, for Valkey 9 and later.
    Valkey,
}

impl HashField {
    /// The latest deadline that Redis loads, in the year 10889.
    pub const EXPIRES_MS_MAX: u64 = (1 << 48) - 1;
}

impl From<(Bytes, Bytes)> for HashField {
    fn from((name, value): (Bytes, Bytes)) -> Self {
        Self { name, value, expires_ms: None }
    }
}

impl Encoder {
    /// Begins a hash: its size follows, then its fields.
    #[must_use]
    pub fn of_hash(layout: HashLayout) -> Self {
        match layout {
            HashLayout::Plain => Self::of(HASH),
            HashLayout::Valkey => Self::of(VALKEY_HASH_EXPIRING),
            HashLayout::Redis { earliest_ms } => {
                let mut encoder = Self::of(HASH_EXPIRING);
                encoder.bytes.extend(earliest_ms.min(HashField::EXPIRES_MS_MAX).to_le_bytes());
                encoder
            }
        }
    }

    /// Writes a field of a hash that began with this layout.
    pub fn field(
        &mut self,
        layout: HashLayout,
        name: &[u8],
        value: &[u8],
        expires_ms: Option<u64>,
    ) {
        if let HashLayout::Redis { earliest_ms } = layout {
            let offset =
                |ms: u64| ms.min(HashField::EXPIRES_MS_MAX).saturating_sub(earliest_ms) + 1;
            self.length(expires_ms.map_or(0, offset));
        }
        self.string(name);
        self.string(value);
        if layout == HashLayout::Valkey {
            self.bytes.extend(expires_ms.unwrap_or(u64::MAX).to_le_bytes());
        }
    }
}

pub(crate) fn decode_redis(decoder: &mut Decoder<'_>, kind: u8) -> Result<Vec<HashField>, Error> {
    let earliest_ms = match kind {
        HASH_EXPIRING | HASH_PACKED_EXPIRING => u64::from_le_bytes(decoder.cursor.array()?),
        _ => 1,
    };
    let deadline = |stored: u64, earliest_ms: u64| match stored.checked_sub(1) {
        None => Ok(None),
        Some(offset) => match earliest_ms.saturating_add(offset) {
            ms @ ..=HashField::EXPIRES_MS_MAX => Ok(Some(ms)),
            _ => Err(WRONG),
        },
    };
    if matches!(kind, HASH_EXPIRING | HASH_EXPIRING_PREVIEW) {
        let count = decoder.item_count(3)?;
        let field = |_| {
            let expires_ms = deadline(decoder.cursor.length()?, earliest_ms)?;
            Ok(HashField { name: decoder.string()?, value: decoder.string()?, expires_ms })
        };
        return (0..count).map(field).collect();
    }
    let items = decoder.packed(packed::listpack)?;
    let (fields, []) = items.as_chunks() else {
        return Err(WRONG);
    };
    let field = |[name, value, stored]: &[Bytes; 3]| {
        let expires_ms = deadline(parse_number(stored).ok_or(WRONG)?.cast_unsigned(), 1)?;
        Ok(HashField { name: name.clone(), value: value.clone(), expires_ms })
    };
    fields.iter().map(field).collect()
}

pub(crate) fn decode_valkey(decoder: &mut Decoder<'_>) -> Result<Vec<HashField>, Error> {
    let count = decoder.item_count(10)?;
    let field = |_| {
        let name = decoder.string()?;
        let value = decoder.string()?;
        let expires_ms = match i64::from_le_bytes(decoder.cursor.array()?) {
            -1 => None,
            ms => Some(u64::try_from(ms).map_err(|_| WRONG)?),
        };
        Ok(HashField { name, value, expires_ms })
    };
    (0..count).map(field).collect()
}

/// Encodes a hash as the content of a payload for Redis.
#[must_use]
pub fn encode_hash(fields: &[HashField]) -> Vec<u8> {
    let earliest = fields.iter().filter_map(|field| field.expires_ms).min();
    let layout =
        earliest.map_or(HashLayout::Plain, |earliest_ms| HashLayout::Redis { earliest_ms });
    let mut encoder = Encoder::of_hash(layout);
    encoder.length(fields.len() as u64);
    for field in fields {
        encoder.field(layout, &field.name, &field.value, field.expires_ms);
    }
    encoder.bytes
}
