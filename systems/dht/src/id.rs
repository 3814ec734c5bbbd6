//! Ids of 160 bits, and Kademlia's distance between them: exclusive or (Maymounkov and Mazières 2002, §2.1).

use core::fmt;

use kernel::checksum::crc32c;
use sha1::{Digest, Sha1};

/// The length of an id, in bits.
pub const ID_BITS: u32 = 160;

/// The id of a node or of a value. Both are points in the same space.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Id(pub [u8; 20]);

impl Id {
    /// The SHA-1 hash of the pieces, concatenated.
    #[must_use]
    pub fn hash(pieces: &[&[u8]]) -> Self {
        let mut hasher = Sha1::new();
        pieces.iter().for_each(|piece| hasher.update(piece));
        Self(hasher.finalize().into())
    }

    /// The distance between two ids. It is symmetric, and for each id there is exactly one other id at each distance.
    #[must_use]
    pub fn distance(self, other: Self) -> Distance {
        Distance(core::array::from_fn(|index| self.0[index] ^ other.0[index]))
    }

    /// The number of leading bits that are equal.
    #[must_use]
    pub fn shared_bits(self, other: Self) -> u32 {
        let distance = self.distance(other).0;
        let zeros = distance.iter().take_while(|byte| **byte == 0).count();
        let next = distance.get(zeros).map_or(0, |byte| byte.leading_zeros());
        u32::try_from(zeros).expect("there are 20 bytes") * 8 + next
    }

    /// Replaces the first bits of this id, so that it shares exactly `bits` leading bits with `other`: the result is an
    /// id in that bucket of the routing table.
    #[must_use]
    pub fn in_bucket(mut self, other: Self, bits: u32) -> Self {
        for bit in 0..=bits.min(ID_BITS - 1) {
            let byte = (bit / 8) as usize;
            let mask = 0x80 >> (bit % 8);
            let expected = other.0[byte] & mask ^ if bit == bits { mask } else { 0 };
            self.0[byte] = self.0[byte] & !mask | expected;
        }
        self
    }

    /// Replaces the first 21 bits by those that BEP 42 requires of a node at `ip`. The last byte selects one of eight
    /// possible prefixes.
    #[must_use]
    pub fn bound_to(mut self, ip: [u8; 4]) -> Self {
        let prefix = bound_prefix(ip, self.0[19]);
        self.0[0] = prefix[0];
        self.0[1] = prefix[1];
        self.0[2] = prefix[2] & 0xf8 | self.0[2] & 0x07;
        self
    }

    /// True if a node at `ip` may have this id (BEP 42).
    #[must_use]
    pub fn is_bound_to(self, ip: [u8; 4]) -> bool {
        self.bound_to(ip) == self
    }
}

/// The prefix that BEP 42 requires: the CRC-32C of the masked address and three random bits.
fn bound_prefix(ip: [u8; 4], random: u8) -> [u8; 4] {
    const MASK: [u8; 4] = [0x03, 0x0f, 0x3f, 0xff];
    let mut masked: [u8; 4] = core::array::from_fn(|index| ip[index] & MASK[index]);
    masked[0] |= (random & 7) << 5;
    crc32c(&masked).to_be_bytes()
}

impl fmt::Display for Id {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(formatter, "{byte:02x}"))
    }
}

impl fmt::Debug for Id {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

/// The distance between two ids, as a number of 160 bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Distance(pub [u8; 20]);

#[cfg(test)]
mod tests {
    use super::Id;

    #[test]
    fn the_examples_of_bep_42_hold() {
        let examples = [
            ([124, 31, 75, 21], 1, [0x5f, 0xbf, 0xbf]),
            ([21, 75, 31, 124], 86, [0x5a, 0x3c, 0xe9]),
            ([65, 23, 51, 170], 22, [0xa5, 0xd4, 0x32]),
            ([84, 124, 73, 14], 65, [0x1b, 0x03, 0x21]),
            ([43, 213, 53, 83], 90, [0xe5, 0x6f, 0x6c]),
        ];
        for (ip, last, expected) in examples {
            let mut id = Id([0; 20]);
            id.0[19] = last;
            let bound = id.bound_to(ip);
            assert_eq!(bound.0[..2], expected[..2]);
            assert_eq!(bound.0[2] & 0xf8, expected[2] & 0xf8);
            assert!(bound.is_bound_to(ip) && !id.is_bound_to(ip));
        }
    }

    #[test]
    fn an_id_generated_for_a_bucket_shares_exactly_that_many_bits_with_the_own_id() {
        let own = Id::hash(&[b"own"]);
        for bits in 0..160 {
            assert_eq!(Id::hash(&[b"any"]).in_bucket(own, bits).shared_bits(own), bits);
        }
        assert_eq!(own.shared_bits(own), 160);
    }
}
