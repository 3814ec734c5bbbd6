//! [`Key`]: a key that stores its first bytes inline, so that most comparisons need not follow a pointer.

use core::cmp::Ordering;

use bytes::Bytes;

/// The bytes that are compared first.
const HEAD_BYTES: usize = 16;

/// A key of an ordered map.
#[derive(Clone, Debug)]
pub struct Key {
    head: u128,
    bytes: Bytes,
}

impl Key {
    /// A key with the given bytes.
    #[must_use]
    pub fn new(bytes: Bytes) -> Self {
        Self { head: head_of(&bytes), bytes }
    }

    /// All bytes of the key.
    #[must_use]
    pub const fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// Compares the key with a borrowed one.
    #[must_use]
    pub fn compare(&self, other: &KeyRef<'_>) -> Ordering {
        self.as_key_ref().cmp(other)
    }

    fn as_key_ref(&self) -> KeyRef<'_> {
        KeyRef { head: self.head, bytes: &self.bytes }
    }
}

/// A borrowed key, for lookups. Keys with equal heads are compared by all their bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyRef<'a> {
    head: u128,
    bytes: &'a [u8],
}

impl<'a> KeyRef<'a> {
    /// A borrowed key with the given bytes.
    #[must_use]
    #[inline]
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { head: head_of(bytes), bytes }
    }
}

/// The first 16 bytes of a key as a number, padded with zeros. A greater key never has a smaller head.
#[must_use]
#[inline]
pub fn head_of(bytes: &[u8]) -> u128 {
    if let Some(head) = bytes.first_chunk() {
        return u128::from_be_bytes(*head);
    }
    // Copying the bytes into a buffer would need a function call, and reading that buffer back would stall the CPU.
    let unused_bits = 8 * (HEAD_BYTES - bytes.len());
    if let (Some(first), Some(last)) = (bytes.first_chunk(), bytes.last_chunk()) {
        let [first, last] = [first, last].map(|half| u128::from(u64::from_be_bytes(*half)));
        return first << u64::BITS | last << unused_bits;
    }
    let head = bytes.iter().rev().fold(0, |head, byte| head >> 8 | u64::from(*byte) << 56);
    u128::from(head) << u64::BITS
}

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        self.as_key_ref() == other.as_key_ref()
    }
}

impl Eq for Key {}

impl PartialOrd for Key {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Key {
    fn cmp(&self, other: &Self) -> Ordering {
        self.as_key_ref().cmp(&other.as_key_ref())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_have_the_order_of_their_bytes() {
        let texts = [
            "",
            "\0",
            "a",
            "a\0",
            "aa",
            "0123456",
            "01234567",
            "01234567\0",
            "0123456789abcdd",
            "0123456789abcde",
            "0123456789abcdef",
            "0123456789abcdef\0",
            "0123456789abcdefg",
        ];
        let keys: [Bytes; 13] = texts.map(|text| Bytes::from_static(text.as_bytes()));
        for left in &keys {
            for right in &keys {
                let expected = left.cmp(right);
                assert_eq!(Key::new(left.clone()).cmp(&Key::new(right.clone())), expected);
                assert_eq!(Key::new(left.clone()).compare(&KeyRef::new(right)), expected);
            }
        }
    }
}
