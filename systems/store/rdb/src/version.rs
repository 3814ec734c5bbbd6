//! The RDB format versions, and the payload footer that stores the version.
//!
//! ```text
//!    9  Redis 5 to 6.2                     12  Redis 7.4 to 8.4: hash fields that expire
//!   10  Redis 7.0: functions               13  Redis 8.6: idempotent producers of streams
//!   11  Redis 7.2, Valkey 7 and 8          14  Redis 8.8: arrays, XNACK
//!                                          80  Valkey 9: hash fields that expire
//! ```

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{crc64, decode::HASH_EXPIRING};

pub(crate) const REDIS_5: u16 = 9;
pub(crate) const REDIS_7_0: u16 = 10;
pub(crate) const REDIS_7_4: u16 = 12;
const REDIS_8_8: u16 = 14;
pub(crate) const VALKEY_9: u16 = 80;

/// The version and the checksum at the end of a payload, in bytes.
const FOOTER_BYTES: usize = 10;

/// The payloads that a reader accepts. A state machine needs a fixed set, so that all builds give the same result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Versions {
    /// Up to Redis 7.4, except for hashes whose fields expire.
    Redis7,
    /// Up to Redis 8.8 and Valkey 9.1.
    Redis8,
    /// Any version, including later releases. The encoding of a type never changes, so only values of new types cannot
    /// be decoded.
    Any,
}

/// Says what the types from 22 on mean, which Redis and Valkey assign independently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
    /// Only the types that Redis and Valkey share.
    Shared,
    /// The types of Redis.
    Redis,
    /// The types of Valkey.
    Valkey,
}

/// Appends the footer to a payload: the checksum and the RDB version of Redis 7.0, or of Redis 7.4 if the value
/// requires it.
#[must_use]
pub fn seal(mut payload: Vec<u8>) -> Vec<u8> {
    let version = if payload.first() == Some(&HASH_EXPIRING) { REDIS_7_4 } else { REDIS_7_0 };
    payload.extend_from_slice(&version.to_le_bytes());
    let checksum = crc64(0, &payload);
    payload.extend_from_slice(&checksum.to_le_bytes());
    payload
}

/// The content of a payload without its footer; `None` if the version or the checksum is wrong.
#[must_use]
pub fn unseal(payload: &Bytes, versions: Versions) -> Option<(Bytes, Dialect)> {
    let length = payload.len().checked_sub(FOOTER_BYTES)?;
    let (content, checksum) = payload.split_last_chunk::<8>()?;
    let dialect = match (versions, u16::from_le_bytes(*content.last_chunk()?)) {
        (Versions::Redis7, ..=REDIS_7_4) => Dialect::Shared,
        (Versions::Redis8, VALKEY_9) | (Versions::Any, VALKEY_9..) => Dialect::Valkey,
        (Versions::Redis8, ..=REDIS_8_8) | (Versions::Any, _) => Dialect::Redis,
        _ => return None,
    };
    (u64::from_le_bytes(*checksum) == crc64(0, content)).then(|| (payload.slice(..length), dialect))
}
