//! Sectors with checksums: 504 bytes of payload and 8 bytes of checksum.
//!
//! A disk writes each 512-byte sector as a whole or not at all, but several sectors in any order. So each sector has
//! its own checksum, which also covers the segment, the batch and the position within the batch. This tells three cases
//! apart without trusting any other byte of the file. A sector is **new** (the expected one), still **zero** (it was
//! never written), or **garbage** (damaged, or from another position).

use alloc::vec::Vec;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The unit that a disk writes as a whole or not at all.
pub(crate) const SECTOR_BYTES: usize = 512;

/// The payload of a sector.
pub(crate) const PAYLOAD_BYTES: usize = SECTOR_BYTES - 8;

/// The position of a sector.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SectorPosition {
    /// A number that differs for each segment, so that sectors of other files are not accepted.
    pub(crate) salt: u64,
    /// The number of the batch.
    pub(crate) batch: u64,
    /// The sector within the batch.
    pub(crate) position: u64,
}

/// The state of a sector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sector {
    /// The expected sector.
    New,
    /// Never written.
    Zero,
    /// Anything else.
    Garbage,
}

impl SectorPosition {
    fn checksum(&self, payload: &[u8]) -> u64 {
        let mut sector_id = [0; 24];
        sector_id[..8].copy_from_slice(&self.salt.to_le_bytes());
        sector_id[8..16].copy_from_slice(&self.batch.to_le_bytes());
        sector_id[16..].copy_from_slice(&self.position.to_le_bytes());
        // The checksum is never zero, so that an all-zero sector is not mistaken for a written sector.
        xxh3_64_with_seed(payload, xxh3_64(&sector_id)).max(1)
    }
}

/// Determines the state of `sector` at the position `expected`.
pub(crate) fn classify(sector: &[u8], expected: &SectorPosition) -> Sector {
    assert_eq!(sector.len(), SECTOR_BYTES, "every sector has the same size");
    let (payload, checksum) = sector.split_at(PAYLOAD_BYTES);
    if expected.checksum(payload).to_le_bytes() == checksum {
        Sector::New
    } else if is_zero(sector) {
        Sector::Zero
    } else {
        Sector::Garbage
    }
}

/// Encodes `payload` as the sectors of `batch`, padded with zeros.
pub(crate) fn write_sectors(payload: &[u8], salt: u64, batch: u64) -> Vec<u8> {
    let mut sectors = Vec::with_capacity(count(payload.len()) * SECTOR_BYTES);
    for (position, piece) in payload.chunks(PAYLOAD_BYTES).enumerate() {
        let start = sectors.len();
        sectors.extend_from_slice(piece);
        sectors.resize(start + PAYLOAD_BYTES, 0);
        let expected = SectorPosition { salt, batch, position: position as u64 };
        let checksum = expected.checksum(&sectors[start..]);
        sectors.extend_from_slice(&checksum.to_le_bytes());
    }
    sectors
}

/// The payload of intact sectors, with its padding.
pub(crate) fn read_payload(sectors: &[u8]) -> Vec<u8> {
    let mut payload = Vec::with_capacity(sectors.len());
    for sector in sectors.chunks(SECTOR_BYTES) {
        payload.extend_from_slice(&sector[..PAYLOAD_BYTES]);
    }
    payload
}

/// The number of sectors for a payload of `payload_bytes`.
pub(crate) const fn count(payload_bytes: usize) -> usize {
    payload_bytes.div_ceil(PAYLOAD_BYTES)
}

/// True if all bytes are zero.
pub(crate) fn is_zero(bytes: &[u8]) -> bool {
    let (chunks, rest) = bytes.as_chunks::<64>();
    chunks.iter().all(|chunk| *chunk == [0; 64]) && rest.iter().all(|byte| *byte == 0)
}

#[cfg(test)]
mod tests {
    use super::{
        SECTOR_BYTES, Sector, SectorPosition, classify, count, read_payload, write_sectors,
    };

    const SALT: u64 = 7;

    #[test]
    fn payloads_are_padded_and_can_be_read_back() {
        let payload = [3; 1000];
        let sectors = write_sectors(&payload, SALT, 9);
        assert_eq!(sectors.len(), count(1000) * SECTOR_BYTES);
        let gathered = read_payload(&sectors);
        assert_eq!(gathered[..1000], payload);
        assert!(gathered[1000..].iter().all(|byte| *byte == 0));
    }

    #[test]
    fn a_sector_is_garbage_unless_its_salt_batch_and_position_match() {
        let sectors = write_sectors(&[3; 1000], SALT, 9);
        let second = &sectors[SECTOR_BYTES..];
        assert_eq!(
            classify(second, &SectorPosition { salt: SALT, batch: 9, position: 1 }),
            Sector::New
        );
        for other in [
            SectorPosition { salt: SALT, batch: 9, position: 0 },
            SectorPosition { salt: SALT, batch: 8, position: 1 },
            SectorPosition { salt: SALT + 1, batch: 9, position: 1 },
        ] {
            assert_eq!(classify(second, &other), Sector::Garbage);
        }
    }

    #[test]
    fn a_written_payload_of_zeros_is_not_mistaken_for_a_zeroed_sector() {
        let expected = SectorPosition { salt: SALT, batch: 9, position: 0 };
        assert_eq!(classify(&[0; SECTOR_BYTES], &expected), Sector::Zero);
        assert_eq!(classify(&write_sectors(&[0; 10], SALT, 9), &expected), Sector::New);
    }
}
