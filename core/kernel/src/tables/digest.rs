//! What each pair contributes to the digest and the size of the tables.

use xxhash_rust::xxh3::{Xxh3, xxh3_128};

/// Pairs of up to this size are hashed from a buffer on the stack, including the length of the key.
const SHORT_BYTES: usize = 512;

/// Most keys fit into a smaller buffer, which is faster to zero.
const TINY_BYTES: usize = 64;

/// The hash and the size of a pair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PairTotals {
    /// Its [`pair_hash`].
    pub(super) hash: u128,
    /// Its [`pair_bytes`].
    pub(super) bytes: i64,
}

impl PairTotals {
    /// The totals of a full key with this value.
    pub(super) fn of(key: &[u8], value: &[u8]) -> Self {
        Self { hash: pair_hash(key, value), bytes: pair_bytes(key, value).cast_signed() }
    }
}

/// The size of a pair for storage limits.
#[must_use]
pub const fn pair_bytes(key: &[u8], value: &[u8]) -> u64 {
    key.len() as u64 + value.len() as u64
}

/// The hash of a pair in the digest: XXH3-128 of the key's length, the key and the value.
#[must_use]
pub fn pair_hash(key: &[u8], value: &[u8]) -> u128 {
    let length = (key.len() as u64).to_le_bytes();
    let parts = [&length[..], key, value];
    let hash = hash_short::<TINY_BYTES>(parts).or_else(|| hash_short::<SHORT_BYTES>(parts));
    hash.unwrap_or_else(|| {
        let mut hasher = Xxh3::new();
        parts.into_iter().for_each(|part| hasher.update(part));
        hasher.digest128()
    })
}

/// The hash of the parts together, if they fit into a buffer of this size on the stack.
fn hash_short<const BYTES: usize>([length, key, value]: [&[u8]; 3]) -> Option<u128> {
    let key_end = length.len() + key.len();
    let end = length.len() + key.len() + value.len();
    (end <= BYTES).then(|| {
        let mut buffer = [0; BYTES];
        buffer[..length.len()].copy_from_slice(length);
        buffer[length.len()..key_end].copy_from_slice(key);
        buffer[key_end..end].copy_from_slice(value);
        xxh3_128(&buffer[..end])
    })
}
