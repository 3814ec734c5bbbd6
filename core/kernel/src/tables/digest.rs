//! What each pair contributes to the digest and the size of the tables.

use xxhash_rust::xxh3::{Xxh3, xxh3_128};

/// Pairs of up to this size are hashed from a buffer on the stack, including the length of the key.
const SHORT_BYTES: usize = 512;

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
    // Most pairs are short and fit into a buffer on the stack.
    let mut short = [0; SHORT_BYTES];
    let mut end = 0;
    for part in parts {
        let Some(target) = short.get_mut(end..end + part.len()) else {
            let mut hasher = Xxh3::new();
            parts.into_iter().for_each(|part| hasher.update(part));
            return hasher.digest128();
        };
        target.copy_from_slice(part);
        end += part.len();
    }
    xxh3_128(&short[..end])
}
