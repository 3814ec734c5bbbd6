//! [`OverlayFile`]: a file that is only read. What is written to it stays in memory (copy-on-write).
//!
//! redb writes to every file that it opens, and repairs one that was not closed cleanly. A rescued disk is mounted
//! read-only, and must stay as it is.

use std::{collections::BTreeMap, fs::File, io, ops::Range, sync::Mutex};

use ::storage::StorageBackend;

use crate::{file_system::FileExt, mailbox::lock};

const BLOCK_BYTES: usize = 4096;

/// A file, and the changes to it.
#[derive(Debug)]
pub(super) struct OverlayFile(Mutex<Overlay>);

#[derive(Debug)]
struct Overlay {
    file: File,
    /// The length that readers see.
    length: u64,
    /// The length of the prefix of the file that has never been truncated. Beyond it, unwritten bytes are zeros.
    file_length: u64,
    /// The changed blocks by their offsets.
    blocks: BTreeMap<u64, Vec<u8>>,
}

impl OverlayFile {
    pub(super) fn new(file: File) -> io::Result<Self> {
        let length = file.metadata()?.len();
        Ok(Self(Mutex::new(Overlay { file, length, file_length: length, blocks: BTreeMap::new() })))
    }
}

impl Overlay {
    /// Reads bytes as if no block had been changed.
    fn read_file(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let available = usize::try_from(self.file_length.saturating_sub(offset));
        let (stored, zeros) = out.split_at_mut(available.unwrap_or(usize::MAX).min(out.len()));
        zeros.fill(0);
        self.file.read_exact_at(stored, offset)
    }
}

/// The offset of the block that contains a byte, and the byte's position in it.
fn locate(offset: u64) -> (u64, usize) {
    let position = offset % BLOCK_BYTES as u64;
    (offset - position, usize::try_from(position).expect("it is below the size of a block"))
}

/// Splits `count` bytes at `offset` by blocks: the block's offset, the range in the block, the range in the bytes.
fn pieces(offset: u64, count: usize) -> impl Iterator<Item = (u64, Range<usize>, Range<usize>)> {
    let mut done = 0;
    std::iter::from_fn(move || {
        let (block, position) = locate(offset + done as u64);
        let start = done;
        let length = (BLOCK_BYTES - position).min(count - done);
        done += length;
        (length > 0).then_some((block, position..position + length, start..done))
    })
}

impl StorageBackend for OverlayFile {
    fn len(&self) -> io::Result<u64> {
        Ok(lock(&self.0).length)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let overlay = lock(&self.0);
        if offset.saturating_add(out.len() as u64) > overlay.length {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        overlay.read_file(offset, out)?;
        for (block, in_block, in_out) in pieces(offset, out.len()) {
            if let Some(bytes) = overlay.blocks.get(&block) {
                out[in_out].copy_from_slice(&bytes[in_block]);
            }
        }
        Ok(())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        let mut overlay = lock(&self.0);
        overlay.length = length;
        overlay.file_length = overlay.file_length.min(length);
        overlay.blocks.retain(|block, _| *block < length);
        let (last, position) = locate(length);
        if let Some(bytes) = overlay.blocks.get_mut(&last) {
            bytes[position..].fill(0);
        }
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        let mut overlay = lock(&self.0);
        for (block, in_block, in_data) in pieces(offset, data.len()) {
            let mut bytes = overlay.blocks.remove(&block).unwrap_or_default();
            if bytes.is_empty() {
                bytes.resize(BLOCK_BYTES, 0);
                overlay.read_file(block, &mut bytes)?;
            }
            bytes[in_block].copy_from_slice(&data[in_data]);
            overlay.blocks.insert(block, bytes);
        }
        overlay.length = overlay.length.max(offset + data.len() as u64);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};

    use ::storage::StorageBackend;

    use super::OverlayFile;
    use crate::scratch::scratch;

    #[test]
    fn an_overlay_behaves_like_a_file_and_leaves_the_underlying_file_unchanged() {
        let path = scratch("overlay").join("file");
        let original: Vec<u8> = (1..=251).cycle().take(10_000).collect();
        fs::write(&path, &original).unwrap();
        let overlay = OverlayFile::new(File::open(&path).unwrap()).unwrap();
        let mut model = original.clone();
        for (offset, count, length) in
            [(0, 320, 10_000), (4000, 5000, 4100), (9000, 10, 20_000), (1, 1, 4096), (0, 1, 9000)]
        {
            overlay.write(offset as u64, &vec![255; count]).unwrap();
            model.resize(model.len().max(offset + count), 0);
            model[offset..offset + count].fill(255);
            overlay.set_len(length as u64).unwrap();
            model.resize(length, 0);
            let mut read = vec![7; length - 3];
            overlay.read(3, &mut read).unwrap();
            assert_eq!(read, model[3..]);
            assert!(overlay.read(4, &mut read).is_err());
        }
        assert_eq!(fs::read(&path).unwrap(), original);
    }
}
