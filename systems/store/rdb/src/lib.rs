//! Redis' format for stored values (RDB): the payloads of `DUMP` and `RESTORE`, and the snapshots that a Redis server
//! sends to its replicas.
//!
//! ```text
//!   snapshot   "REDIS0010" { opcode | database | function | key with its object } ... end | CRC-64
//!   payload    type u8 | object | version u16 | CRC-64       what DUMP returns for one key
//! ```
//! Redis stores small collections packed, in one of several encodings. All up to Redis 8.8 and Valkey 9.1 are read.
//! Values are written in the oldest encodings that hold them: Redis packs them again as it prefers.
//!
//! ```text
//!   decode.rs   object ─▶ Value      packed.rs   listpacks, ziplists, intsets, zipmaps
//!   encode.rs   Value ─▶ object      stream.rs   streams with their consumer groups
//!   version.rs  footers of payloads  hash.rs     hashes, whose fields may expire
//!   snapshot.rs  records of a snapshot; an object is not decoded, only measured
//! ```
//! Payloads are untrusted: lengths are checked against the remaining bytes, and the memory of the decoded value is
//! limited.
#![no_std]

extern crate alloc;

mod checksum;
mod compression;
mod cursor;
mod decode;
mod encode;
mod hash;
mod packed;
pub mod snapshot;
mod stream;
#[cfg(test)]
mod tests;
mod version;

use core::fmt;

use alloc::vec::Vec;
use bytes::Bytes;

pub use checksum::crc64;
pub use decode::{decode, decode_libraries};
pub use encode::{Encoder, encode_libraries};
pub use hash::{HashField, HashLayout, encode_hash};
pub use stream::{Consumer, Group, Pending, Stream, StreamEntry, StreamId, encode_stream};
pub use version::{Dialect, Versions, seal, unseal};

/// Why something cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Error {
    /// More bytes are needed.
    Incomplete,
    /// The data is inconsistent. The text describes the problem.
    Malformed(&'static str),
    /// Something valid that this build does not support.
    Unsupported(&'static str),
    /// The decoded value would need more memory than allowed.
    TooLarge,
}

impl fmt::Display for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Incomplete => formatter.write_str("it ends too early"),
            Self::Malformed(fault) => write!(formatter, "it is malformed: {fault}"),
            Self::Unsupported(what) => write!(formatter, "{what} are not supported"),
            Self::TooLarge => formatter.write_str("the value is too large"),
        }
    }
}

/// A decoded value. Names within a collection are distinct only if the payload is intact.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// A string.
    String(Bytes),
    /// The items of a list.
    List(Vec<Bytes>),
    /// The members of a set.
    Set(Vec<Bytes>),
    /// Fields with their values.
    Hash(Vec<HashField>),
    /// Members with their scores.
    SortedSet(Vec<(Bytes, f64)>),
    /// A stream.
    Stream(Stream),
}
