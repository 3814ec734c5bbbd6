//! [`Write`]: a new value for a key, or its deletion.

use alloc::vec::Vec;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_128;

use super::PairTotals;

/// The size of a pair's hash.
const HASH_BYTES: usize = size_of::<u128>();

/// Parts of up to this size are copied. Sharing allocates a reference count, and each later use of it is a cache miss.
const COPIED_BYTES_MAX: usize = 512;

/// A key with its new value, or a deleted key, in one allocation.
#[derive(Clone, Debug)]
pub struct Write {
    /// The pair's hash, followed by the key and the value. Storing the hash lets a value be replaced without reading
    /// it.
    row: Bytes,
    key_bytes: u32,
    is_deletion: bool,
    /// True for a hot row that was replaced. Its hash predates its edits.
    pub(super) was_hot: bool,
}

impl Write {
    /// Sets `key` to `value`.
    pub(super) fn put(key: &[u8], value: &[u8]) -> Self {
        let key_bytes = u32::try_from(key.len()).expect("a key is far below 4 GiB");
        // The input of `pair_hash` is laid out in the row, and its hash then overwrites the key's length.
        let mut row = Vec::with_capacity(HASH_BYTES + key.len() + value.len());
        row.extend_from_slice([0, u64::from(key_bytes)].map(u64::to_le_bytes).as_flattened());
        row.extend_from_slice(key);
        row.extend_from_slice(value);
        let hash = xxh3_128(&row[size_of::<u64>()..]);
        row[..HASH_BYTES].copy_from_slice(&hash.to_le_bytes());
        Self { row: row.into(), key_bytes, is_deletion: false, was_hot: false }
    }

    /// A copy of this write with its hot row's value. The hash is not updated, because the digest still contains the
    /// old hash.
    pub(super) fn with_hot_value(&self, value: &[u8]) -> Self {
        let row = [&self.row[..HASH_BYTES], self.key(), value].concat();
        Self { row: row.into(), was_hot: true, ..*self }
    }

    /// Deletes `key`.
    pub(super) fn deletion(key: &[u8]) -> Self {
        Self { is_deletion: true, ..Self::put(key, &[]) }
    }

    /// The full key: the number of the table, then the key.
    #[must_use]
    #[inline]
    pub fn key(&self) -> &[u8] {
        &self.pair()[..self.key_bytes as usize]
    }

    /// The new value; `None` if the key was deleted.
    #[must_use]
    #[inline]
    pub fn value(&self) -> Option<&[u8]> {
        (!self.is_deletion).then(|| &self.pair()[self.key_bytes as usize..])
    }

    /// The full key. A long one shares the memory of the write.
    #[must_use]
    pub fn shared_key(&self) -> Bytes {
        self.share(self.key())
    }

    /// The value. A long one shares the memory of the write.
    #[must_use]
    pub fn shared_value(&self) -> Option<Bytes> {
        self.value().map(|value| self.share(value))
    }

    /// What the pair contributes to the tables; `None` if the key was deleted.
    pub(super) fn totals(&self) -> Option<PairTotals> {
        (!self.is_deletion)
            .then(|| PairTotals { hash: self.hash(), bytes: self.bytes().cast_signed() })
    }

    pub(super) fn hash(&self) -> u128 {
        u128::from_le_bytes(*self.row.first_chunk().expect("a row begins with its hash"))
    }

    /// The key, then the value.
    #[must_use]
    #[inline]
    pub fn pair(&self) -> &[u8] {
        &self.row[HASH_BYTES..]
    }

    pub(super) fn bytes(&self) -> u64 {
        self.pair().len() as u64
    }

    fn share(&self, part: &[u8]) -> Bytes {
        if part.len() <= COPIED_BYTES_MAX {
            Bytes::copy_from_slice(part)
        } else {
            self.row.slice_ref(part)
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::{PairTotals, Write};

    #[test]
    fn a_write_returns_the_key_value_and_totals_that_it_was_created_with() {
        let bytes: Vec<u8> = (0..251).cycle().take(2100).collect();
        for length in 0..bytes.len() {
            let (key, value) = bytes[..length].split_at(length / 5);
            let write = Write::put(key, value);
            assert_eq!(write.totals(), Some(PairTotals::of(key, value)));
            assert_eq!((&write.shared_key()[..], &write.shared_value().unwrap()[..]), (key, value));
        }
        assert_eq!(Write::deletion(b"key").totals(), None);
    }
}
