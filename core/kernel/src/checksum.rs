//! CRC-32C (Castagnoli), without special instructions and without `unsafe`.
//!
//! Tables give the remainder of eight bytes at a time. Long data is first reduced by a multiple of the polynomial that
//! has few terms (Russell, "Chorba", 2024). That needs only XOR, so the compiler can use vector instructions.

const POLYNOMIAL: u32 = 0x82f6_3b78;

/// x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of the polynomial, and so is its 64th power, in which each bit
/// position becomes a word position. So the remainder stays the same if a word is cleared and XORed into the words at
/// these distances after it.
const DISTANCES: [usize; 5] = [65, 155, 170, 195, DEGREE];
const DEGREE: usize = 209;

/// The number of words reduced at a time. No distance is shorter than this, so the words of a block do not depend on
/// each other.
const BLOCK_WORDS: usize = 64;

/// The reduced words that are kept on the stack, besides the last [`DEGREE`] ones.
const WINDOW_WORDS: usize = 16 * BLOCK_WORDS;

/// The minimum length for the reduction. For shorter data, the words that are left after it would take most of the
/// time.
const LONG_BYTES: usize = 8192;

static TABLES: [[u32; 256]; 8] = tables();

const fn tables() -> [[u32; 256]; 8] {
    let mut tables = [[0u32; 256]; 8];
    let mut byte = 0;
    while byte < 256 {
        let mut remainder = byte as u32;
        let mut bit = 0;
        while bit < 8 {
            let carry = remainder & 1;
            remainder = (remainder >> 1) ^ (POLYNOMIAL * carry);
            bit += 1;
        }
        tables[0][byte] = remainder;
        byte += 1;
    }
    let mut slice = 1;
    while slice < 8 {
        let mut byte = 0;
        while byte < 256 {
            let previous = tables[slice - 1][byte];
            tables[slice][byte] = (previous >> 8) ^ tables[0][(previous & 0xff) as usize];
            byte += 1;
        }
        slice += 1;
    }
    tables
}

/// Computes the CRC-32C of data that arrives in pieces.
#[derive(Clone, Copy, Debug)]
pub struct Crc32c(u32);

impl Default for Crc32c {
    fn default() -> Self {
        Self(!0)
    }
}

impl Crc32c {
    /// Adds the next piece.
    pub fn take(&mut self, piece: &[u8]) {
        let is_long = cfg!(target_pointer_width = "64") && piece.len() >= LONG_BYTES;
        self.0 = if is_long { extend_long(self.0, piece) } else { extend(self.0, piece) };
    }

    /// The CRC-32C of all pieces.
    #[must_use]
    pub const fn end(self) -> u32 {
        !self.0
    }
}

/// The CRC-32C of `data`.
#[must_use]
pub fn crc32c(data: &[u8]) -> u32 {
    crc32c_of(&[data])
}

/// The CRC-32C of the concatenation of `pieces`.
#[must_use]
pub fn crc32c_of(pieces: &[&[u8]]) -> u32 {
    let mut sum = Crc32c::default();
    pieces.iter().for_each(|piece| sum.take(piece));
    sum.end()
}

/// The remainder of four bytes followed by `zeros` zero bytes.
#[inline]
fn look_up(bytes: [u8; 4], zeros: usize) -> u32 {
    let of = |position: usize| TABLES[zeros + 3 - position][usize::from(bytes[position])];
    of(0) ^ of(1) ^ of(2) ^ of(3)
}

fn extend(mut remainder: u32, data: &[u8]) -> u32 {
    let (chunks, rest) = data.as_chunks::<8>();
    for chunk in chunks {
        // Only the first four bytes are combined with the previous remainder.
        let [first, second, third, fourth, later @ ..] = *chunk;
        let mixed = (u32::from_le_bytes([first, second, third, fourth]) ^ remainder).to_le_bytes();
        remainder = look_up(later, 0) ^ look_up(mixed, 4);
    }
    for byte in rest {
        let low = remainder.to_le_bytes()[0] ^ byte;
        remainder = (remainder >> 8) ^ TABLES[0][usize::from(low)];
    }
    remainder
}

/// As [`extend`], for at least [`LONG_BYTES`].
fn extend_long(remainder: u32, data: &[u8]) -> u32 {
    let (blocks, _) = data[..data.len() - 8 * DEGREE].as_chunks::<{ 8 * BLOCK_WORDS }>();
    let mut window = [0_u64; DEGREE + WINDOW_WORDS];
    let mut end = DEGREE;
    let mut carry = u64::from(remainder);
    for block in blocks {
        if end == window.len() {
            window.copy_within(WINDOW_WORDS.., 0);
            end = DEGREE;
        }
        let (earlier, next) = window[end - DEGREE..end + BLOCK_WORDS].split_at_mut(DEGREE);
        for (index, word) in block.as_chunks().0.iter().enumerate() {
            let added = DISTANCES.iter().fold(0, |sum, back| sum ^ earlier[DEGREE + index - back]);
            next[index] = u64::from_le_bytes(*word) ^ added;
        }
        next[0] ^= core::mem::take(&mut carry);
        end += BLOCK_WORDS;
    }
    let (last_words, rest) = data[8 * BLOCK_WORDS * blocks.len()..].split_at(8 * DEGREE);
    let mut reduced = [[0; 8]; DEGREE];
    for (index, word) in last_words.as_chunks().0.iter().enumerate() {
        let sources = DISTANCES.iter().filter(|back| **back > index);
        let added = sources.fold(0, |sum, back| sum ^ window[end + index - back]);
        reduced[index] = (u64::from_le_bytes(*word) ^ added).to_le_bytes();
    }
    extend(extend(0, reduced.as_flattened()), rest)
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::{LONG_BYTES, crc32c, crc32c_of, extend, extend_long};
    use crate::Rng;

    #[test]
    fn checksums_match_the_crc_catalogue_and_rfc_3720() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
        assert_eq!(crc32c(&[0; 32]), 0x8a91_36aa);
        assert_eq!(crc32c(&[0xff; 32]), 0x62a8_ab43);
    }

    #[test]
    fn the_fast_path_for_long_data_matches_the_lookup_tables() {
        let rng = &mut Rng::new(5);
        let data: Vec<u8> = (0..6000).flat_map(|_| rng.next().to_le_bytes()).collect();
        for length in (LONG_BYTES..LONG_BYTES + 600).chain((LONG_BYTES..data.len()).step_by(251)) {
            let before = crc32c(&length.to_le_bytes());
            let data = &data[data.len() - length..];
            assert_eq!(extend_long(before, data), extend(before, data), "{length} bytes");
        }
    }

    #[test]
    fn a_checksum_computed_in_pieces_equals_that_of_the_whole() {
        assert_eq!(crc32c_of(&[b"1234", b"", b"56789"]), crc32c(b"123456789"));
    }
}
