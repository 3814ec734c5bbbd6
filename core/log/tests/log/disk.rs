//! A disk with a cache. Each sector that was not flushed may survive a power cut or not.

use std::collections::BTreeMap;

use kernel::{Bytes, Rng};
use log::{
    DiskOperation, Identity, Limits, ReadRange, Recovered, Recovery, RecoveryError, SegmentNumber,
};

pub const SECTOR: usize = 512;

#[derive(Clone, Default)]
pub struct Disk {
    pub files: BTreeMap<SegmentNumber, File>,
}

#[derive(Clone)]
pub struct File {
    pub durable: Vec<u8>,
    cache: BTreeMap<usize, Cached>,
}

#[derive(Clone)]
struct Cached {
    bytes: Vec<u8>,
    is_dirty: bool,
}

impl File {
    pub fn readable_bytes(&self) -> Vec<u8> {
        let mut bytes = self.durable.clone();
        for (sector, cached) in &self.cache {
            bytes[sector * SECTOR..][..SECTOR].copy_from_slice(&cached.bytes);
        }
        bytes
    }

    /// The cached sectors that differ from the durable ones.
    pub fn dirty(&self) -> Vec<usize> {
        let differs = |sector: usize, cached: &Cached| {
            cached.is_dirty && self.durable[sector * SECTOR..][..SECTOR] != cached.bytes
        };
        self.cache
            .iter()
            .filter(|(sector, cached)| differs(**sector, cached))
            .map(|(s, _)| *s)
            .collect()
    }

    pub fn write_back(&mut self, sector: usize) {
        let bytes = self.cache[&sector].bytes.clone();
        self.durable[sector * SECTOR..][..SECTOR].copy_from_slice(&bytes);
    }

    pub fn drop_cache(&mut self) {
        self.cache.clear();
    }
}

impl Disk {
    pub fn execute(&mut self, operations: &[DiskOperation]) {
        for operation in operations {
            self.execute_one(operation, usize::MAX, true);
        }
    }

    /// Executes an operation, limiting a write to its first `sectors_max` sectors. A failed flush still marks the
    /// cached sectors as clean, as the kernel does.
    pub fn execute_one(&mut self, operation: &DiskOperation, sectors_max: usize, flushes: bool) {
        match operation {
            DiskOperation::Create { segment, bytes_len } => {
                let durable = vec![0; *bytes_len as usize];
                self.files.insert(*segment, File { durable, cache: BTreeMap::new() });
            }
            DiskOperation::Write { segment, offset, bytes } => {
                let file = self.files.get_mut(segment).expect("the file was created");
                let first = *offset as usize / SECTOR;
                assert_eq!((*offset as usize % SECTOR, bytes.len() % SECTOR), (0, 0));
                assert!(*offset as usize + bytes.len() <= file.durable.len());
                for (index, sector) in bytes.chunks(SECTOR).take(sectors_max).enumerate() {
                    let cached = Cached { bytes: sector.to_vec(), is_dirty: true };
                    file.cache.insert(first + index, cached);
                }
            }
            DiskOperation::Flush { segment } => {
                let file = self.files.get_mut(segment).expect("the file was created");
                for (sector, cached) in &mut file.cache {
                    if cached.is_dirty && flushes {
                        file.durable[sector * SECTOR..][..SECTOR].copy_from_slice(&cached.bytes);
                    }
                    cached.is_dirty = false;
                }
            }
            DiskOperation::Remove { segment } => {
                self.files.remove(segment).expect("the file is there");
            }
        }
    }

    /// Cuts the power: each unflushed sector is new or old, or garbage if `garbles`.
    pub fn cut_power(&mut self, rng: &mut Rng, garbles: bool) {
        let all_or_some = rng.below(3);
        for file in self.files.values_mut() {
            for sector in file.dirty() {
                match all_or_some {
                    0 => {}
                    1 => file.write_back(sector),
                    _ if garbles && rng.ratio(1, 4) => {
                        for byte in &mut file.durable[sector * SECTOR..][..SECTOR] {
                            *byte = rng.next() as u8;
                        }
                    }
                    _ if rng.ratio(1, 2) => file.write_back(sector),
                    _ => {}
                }
            }
            file.drop_cache();
        }
    }

    pub fn recovery(&self, identity: Identity, limits: Limits) -> Result<Recovery, RecoveryError> {
        let segments: Vec<_> = self.files.keys().copied().collect();
        let mut recovery = Recovery::new(identity, limits, &segments)?;
        while let Some(segment) = recovery.next_segment() {
            let _ = recovery.feed(segment, Bytes::from(self.files[&segment].readable_bytes()));
        }
        Ok(recovery)
    }

    pub fn recover(&self, identity: Identity, limits: Limits) -> Result<Recovered, RecoveryError> {
        self.recovery(identity, limits)?.finish()
    }

    pub fn read(&self, range: ReadRange) -> Bytes {
        let bytes = self.files[&range.segment].readable_bytes();
        Bytes::copy_from_slice(&bytes[range.offset as usize..][..range.bytes_len as usize])
    }

    pub fn flip(&mut self, segment: SegmentNumber, bit: usize) {
        self.durable_bytes(segment)[bit / 8] ^= 1 << (bit % 8);
    }

    /// The durable bytes of a file, after its cache was dropped.
    pub fn durable_bytes(&mut self, segment: SegmentNumber) -> &mut Vec<u8> {
        let file = self.files.get_mut(&segment).expect("the file is there");
        file.drop_cache();
        &mut file.durable
    }
}
