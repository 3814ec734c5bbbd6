//! Hash slots, and the order in which keys and members are stored: by slot, then by hash. So a cursor of `SCAN` stays
//! valid when keys are added and deleted, a random key can be found quickly, and the keys of a slot are neighbours.

use alloc::vec::Vec;

use kernel::tables::pair_hash;

/// The number of hash slots in Redis Cluster.
pub const SLOTS: u16 = 16384;

/// The hash slot of a key. If the key has a hash tag in braces, only that counts.
#[must_use]
pub fn slot(key: &[u8]) -> u16 {
    let tag = key.iter().position(|byte| *byte == b'{').and_then(|open| {
        let inside = &key[open + 1..];
        let close = inside.iter().position(|byte| *byte == b'}')?;
        Some(&inside[..close]).filter(|tag| !tag.is_empty())
    });
    crc16(tag.unwrap_or(key)) % SLOTS
}

/// CRC-16/XMODEM, four bytes at a time.
fn crc16(bytes: &[u8]) -> u16 {
    let look_up = |zeros: usize, byte: u8| TABLES[zeros][usize::from(byte)];
    let (words, rest) = bytes.as_chunks();
    let crc = words.iter().fold(0_u16, |crc, &[first, second, third, fourth]| {
        let [high, low] = crc.to_be_bytes();
        look_up(0, fourth) ^ look_up(1, third) ^ look_up(2, second ^ low) ^ look_up(3, first ^ high)
    });
    rest.iter().fold(crc, |crc, byte| look_up(0, byte ^ crc.to_be_bytes()[0]) ^ (crc << 8))
}

/// The CRC of each byte when it is followed by up to three zeros.
static TABLES: [[u16; 256]; 4] = {
    let mut tables = [[0; 256]; 4];
    let mut byte = 0;
    while byte < 256 {
        let mut crc = (byte as u16) << 8;
        let mut bit = 0;
        while bit < 32 {
            crc = if crc & 0x8000 == 0 { crc << 1 } else { (crc << 1) ^ 0x1021 };
            tables[bit / 8][byte] = crc;
            bit += 1;
        }
        byte += 1;
    }
    tables
};

/// The position of a key in the order of `SCAN`: its slot, then 48 bits of a hash.
#[must_use]
pub fn scan_position(key: &[u8]) -> u64 {
    u64::from(slot(key)) << 48 | (hash(key) & 0xffff_ffff_ffff)
}

/// The last position that a key can have.
pub(crate) const SCAN_POSITION_MAX: u64 = (SLOTS as u64) << 48 | 0xffff_ffff_ffff;

fn hash(key: &[u8]) -> u64 {
    u64::try_from(pair_hash(key, &[]) >> 64).expect("64 of 128 bits")
}

/// The first four bytes of a member's tree key.
pub(crate) fn hash_prefix(member: &[u8]) -> [u8; 4] {
    let [first, second, third, fourth, ..] = hash(member).to_be_bytes();
    [first, second, third, fourth]
}

/// The tree key of a member: 32 bits of a hash, then the member.
pub(crate) fn with_hash_prefix(member: &[u8]) -> Vec<u8> {
    let mut key = Vec::with_capacity(4 + member.len());
    key.extend_from_slice(&hash_prefix(member));
    key.extend_from_slice(member);
    key
}

/// The member of a tree key.
pub(crate) fn member(key: &[u8]) -> &[u8] {
    &key[4..]
}

#[cfg(test)]
mod tests {
    use super::{crc16, slot};

    #[test]
    fn hash_slots_match_what_clients_compute() {
        assert_eq!(crc16(b"123456789"), 0x31c3);
        assert_eq!(slot(b"{user1000}.following"), 3443);
        assert_eq!(slot(b"{user1000}.followers"), slot(b"user1000"));
        assert_ne!(slot(b"foo{}{bar}"), slot(b"bar"), "an empty tag is none");
    }
}
