//! CRC-32C (Castagnoli), eight bytes at a time, without hardware and without `unsafe`.

const POLYNOMIAL: u32 = 0x82f6_3b78;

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
        self.0 = extend(self.0, piece);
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

/// The remainder of four bytes that are followed by so many zeros.
#[inline]
fn look_up(bytes: [u8; 4], zeros: usize) -> u32 {
    let of = |position: usize| TABLES[zeros + 3 - position][usize::from(bytes[position])];
    of(0) ^ of(1) ^ of(2) ^ of(3)
}

fn extend(mut remainder: u32, data: &[u8]) -> u32 {
    let (chunks, rest) = data.as_chunks::<8>();
    for chunk in chunks {
        // Only four of the bytes wait for the previous remainder.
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

#[cfg(test)]
mod tests {
    use super::{crc32c, crc32c_of};

    #[test]
    fn checksums_match_the_crc_catalogue_and_rfc_3720() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
        assert_eq!(crc32c(&[0; 32]), 0x8a91_36aa);
        assert_eq!(crc32c(&[0xff; 32]), 0x62a8_ab43);
    }

    #[test]
    fn pieces_have_the_checksum_of_the_whole() {
        assert_eq!(crc32c_of(&[b"1234", b"", b"56789"]), crc32c(b"123456789"));
    }
}
