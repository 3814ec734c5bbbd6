//! [`DiskFile`]: the records of the service `disk` in a file.
//!
//! ```text
//!   file     "archipel lab disk 1 " name of the node "\n" | frame | frame | ...
//!   frame    length u32 | CRC-32C of the frame's offset (u64), length and record, u32 | record: JSON text
//! ```
//! A frame without a record is a *mark*. It is written after a flush, and says that everything before it is durable.
//! A power cut can damage any frame after the last flush, so recovery discards the first invalid frame and all that
//! follow. If a mark follows, flushed data is damaged, and the file is refused.

use std::{
    fs::{self, File, TryLockError},
    io::{self, Write},
    path::{Path, PathBuf},
};

use host_io::FileExt;
use kernel::checksum::crc32c_of;
use node_tester::{language::Language, translate};

use crate::ServeError;

const MAGIC: &str = "archipel lab disk 1 ";
const FRAME_HEAD_BYTES: usize = 8;

/// The open and locked disk of one node.
#[derive(Debug)]
pub struct DiskFile {
    pub(crate) path: PathBuf,
    file: File,
    /// The offset of the first frame.
    start: usize,
    /// The offset of the next frame.
    end: usize,
    has_unflushed: bool,
    lock: File,
}

impl DiskFile {
    /// Opens the disk of `node` in `folder`, or creates it. Discards a torn tail.
    pub fn open(folder: &Path, node: &str, language: Language) -> Result<Self, ServeError> {
        let path = folder.join("disk");
        let failed = |error| ServeError::Folder { path: folder.to_owned(), error };
        host_io::create_private_folder(folder).map_err(failed)?;
        let lock = host_io::create_private_file(&folder.join("lock")).map_err(failed)?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => ServeError::FolderInUse(folder.to_owned()),
            TryLockError::Error(error) => failed(error),
        })?;
        let header = format!("{MAGIC}{node}\n");
        if !path.try_exists().map_err(failed)? {
            create(folder, &path, header.as_bytes()).map_err(failed)?;
        }
        let bytes = fs::read(&path).map_err(failed)?;
        if !bytes.starts_with(header.as_bytes()) {
            return Err(ServeError::OtherDisk { path, owner: owner(&bytes) });
        }
        let (records, end) = valid_records(&bytes, header.len());
        if (end..bytes.len()).any(|offset| is_mark(&bytes, offset)) {
            return Err(ServeError::Damaged { path, offset: end });
        }
        if end < bytes.len() {
            let count = records.len();
            let discarded = bytes.len() - end;
            let sentence = translate!(
                language,
                "The disk ends with {discarded} bytes of a write that was not finished. \
                 They are discarded; {count} records remain.",
                "Le disque se termine par {discarded} octets d'une écriture inachevée. Ils \
                 sont écartés ; il reste {count} enregistrements."
            );
            tracing::warn!("{sentence}");
        }
        let file = File::options().read(true).write(true).open(&path).map_err(failed)?;
        file.set_len(end as u64).map_err(failed)?;
        // After `kill -9`, records may be only in the page cache. Flush them, because the program assumes that
        // everything it loads is durable.
        let has_unflushed = end > header.len() && !is_mark(&bytes, end - FRAME_HEAD_BYTES);
        file.sync_all().map_err(failed)?;
        let mut disk = Self { path, file, start: header.len(), end, has_unflushed, lock };
        disk.flush().map_err(failed)?;
        Ok(disk)
    }

    /// Writes a record, which is JSON text. It is not durable yet.
    pub fn append(&mut self, record: &[u8]) -> io::Result<()> {
        assert!(!record.is_empty(), "only marks are empty");
        self.has_unflushed = true;
        self.write_frame(record)
    }

    /// Makes all records durable.
    pub fn flush(&mut self) -> io::Result<()> {
        if self.has_unflushed {
            self.file.sync_data()?;
            self.has_unflushed = false;
            self.write_frame(&[])?;
        }
        Ok(())
    }

    /// All records, as the text of a JSON array.
    pub fn load(&self) -> io::Result<Vec<u8>> {
        let bytes = self.read()?;
        Ok([b"[", &self.records_in(&bytes)?.join(&b',')[..], b"]"].concat())
    }

    /// Deletes all records but the last `keep`, by replacing the file. The remaining ones become durable.
    pub fn trim(&mut self, keep: usize) -> io::Result<()> {
        let old = self.read()?;
        let records = self.records_in(&old)?;
        let mut bytes = old[..self.start].to_vec();
        for record in &records[records.len().saturating_sub(keep)..] {
            bytes.extend(frame(bytes.len(), record));
        }
        bytes.extend(frame(bytes.len(), &[]));
        // Some file systems of Windows cannot replace an open file, so this closes it.
        self.file = self.lock.try_clone()?;
        create(self.path.parent().expect("the file is in a folder"), &self.path, &bytes)?;
        self.file = File::options().read(true).write(true).open(&self.path)?;
        self.end = bytes.len();
        self.has_unflushed = false;
        Ok(())
    }

    fn read(&self) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; self.end];
        self.file.read_exact_at(&mut bytes, 0)?;
        Ok(bytes)
    }

    fn records_in<'a>(&self, bytes: &'a [u8]) -> io::Result<Vec<&'a [u8]>> {
        let (records, end) = valid_records(bytes, self.start);
        if end != self.end {
            return Err(io::Error::other(format!("the record at byte {end} has changed")));
        }
        Ok(records)
    }

    fn write_frame(&mut self, record: &[u8]) -> io::Result<()> {
        let frame = frame(self.end, record);
        self.file.write_all_at(&frame, self.end as u64)?;
        self.end += frame.len();
        Ok(())
    }
}

fn frame(offset: usize, record: &[u8]) -> Vec<u8> {
    let length = u32::try_from(record.len()).expect("a line is far below 4 GiB").to_le_bytes();
    [&length, &checksum(offset, length, record), record].concat()
}

/// Creates the file under another name first, so that a crash cannot leave half of it.
fn create(folder: &Path, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let unfinished = path.with_extension("new");
    let mut file = host_io::create_private_file(&unfinished)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(unfinished, path)?;
    host_io::flush_folder(folder)
}

/// The node that the header names, if the file is a disk.
fn owner(bytes: &[u8]) -> Option<String> {
    let rest = bytes.strip_prefix(MAGIC.as_bytes())?;
    let length = rest.iter().take(100).position(|byte| *byte == b'\n')?;
    Some(String::from_utf8_lossy(&rest[..length]).into_owned())
}

/// The checksum covers the offset, so that a frame is valid only where it was written.
fn checksum(offset: usize, length: [u8; 4], record: &[u8]) -> [u8; 4] {
    crc32c_of(&[&(offset as u64).to_le_bytes(), &length, record]).to_le_bytes()
}

/// The record of the frame at `offset`, if there is a valid one.
fn record_at(bytes: &[u8], offset: usize) -> Option<&[u8]> {
    let (length, rest) = bytes.get(offset..)?.split_first_chunk()?;
    let (expected, rest) = rest.split_first_chunk()?;
    let record = rest.get(..usize::try_from(u32::from_le_bytes(*length)).ok()?)?;
    (checksum(offset, *length, record) == *expected).then_some(record)
}

fn is_mark(bytes: &[u8], offset: usize) -> bool {
    bytes[offset..].starts_with(&[0; 4]) && record_at(bytes, offset).is_some()
}

/// The records from `offset` up to the first invalid frame, and the offset of that frame.
fn valid_records(bytes: &[u8], mut offset: usize) -> (Vec<&[u8]>, usize) {
    let mut records = Vec::new();
    while let Some(record) = record_at(bytes, offset) {
        offset += FRAME_HEAD_BYTES + record.len();
        if !record.is_empty() {
            records.push(record);
        }
    }
    (records, offset)
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use harness::Folder;

    use super::{DiskFile, FRAME_HEAD_BYTES, Language, ServeError};

    const RECORDS: [&str; 4] = [r#"{"a":1}"#, "2", r#""é""#, "[4]"];

    /// The bytes of a disk whose first two records are flushed, the end of its header, and the end of each record.
    fn example(folder: &Path) -> (Vec<u8>, usize, [usize; 4]) {
        let mut disk = DiskFile::open(folder, "n0", Language::English).unwrap();
        let ends = RECORDS.map(|record| {
            disk.append(record.as_bytes()).unwrap();
            let end = disk.end;
            if record == RECORDS[1] {
                disk.flush().unwrap();
            }
            end
        });
        (fs::read(&disk.path).unwrap(), disk.start, ends)
    }

    fn open_with(folder: &Path, bytes: &[u8]) -> Result<DiskFile, ServeError> {
        fs::write(folder.join("disk"), bytes).unwrap();
        DiskFile::open(folder, "n0", Language::English)
    }

    fn assert_holds(disk: &DiskFile, records: &[&str]) {
        let loaded = String::from_utf8(disk.load().unwrap()).unwrap();
        assert_eq!(loaded, format!("[{}]", records.join(",")));
    }

    #[test]
    fn a_tail_torn_at_any_byte_is_discarded_and_the_disk_stays_usable() {
        let folder = Folder::new("lab-torn");
        let (bytes, start, ends) = example(folder.path());
        for length in start..=bytes.len() {
            let kept = &RECORDS[..ends.iter().filter(|end| **end <= length).count()];
            let mut disk = open_with(folder.path(), &bytes[..length]).unwrap();
            assert_holds(&disk, kept);
            disk.append(b"5").unwrap();
            drop(disk);
            assert_holds(
                &DiskFile::open(folder.path(), "n0", Language::English).unwrap(),
                &[kept, &["5"]].concat(),
            );
        }
    }

    #[test]
    fn damage_to_flushed_records_is_an_error_but_a_damaged_unflushed_tail_is_truncated() {
        let folder = Folder::new("lab-damage");
        let (bytes, start, ends) = example(folder.path());
        for offset in start..bytes.len() {
            let mut damaged = bytes.clone();
            damaged[offset] ^= 0x10;
            let opened = open_with(folder.path(), &damaged);
            if offset < ends[1] {
                assert!(matches!(opened, Err(ServeError::Damaged { .. })), "{offset}");
                assert_eq!(fs::read(folder.path().join("disk")).unwrap(), damaged);
            } else {
                let kept = ends.iter().filter(|end| **end <= offset).count();
                assert_holds(&opened.unwrap(), &RECORDS[..kept]);
            }
        }
    }

    #[test]
    fn zeros_at_the_end_are_discarded_and_loaded_records_count_as_flushed() {
        let folder = Folder::new("lab-zeros");
        let (bytes, _, ends) = example(folder.path());
        assert_holds(
            &open_with(folder.path(), &[&bytes[..], &[0; 512]].concat()).unwrap(),
            &RECORDS,
        );
        let mut recovered = fs::read(folder.path().join("disk")).unwrap();
        assert_eq!(recovered.len(), ends[3] + FRAME_HEAD_BYTES);
        recovered[ends[3] - 1] ^= 1;
        assert!(matches!(open_with(folder.path(), &recovered), Err(ServeError::Damaged { .. })));
    }

    #[test]
    fn a_trim_keeps_the_last_records_even_after_an_interrupted_trim() {
        let folder = Folder::new("lab-trim");
        let (bytes, ..) = example(folder.path());
        for keep in 0..=5 {
            fs::write(folder.path().join("disk.new"), &bytes).unwrap();
            let mut disk = open_with(folder.path(), &bytes).unwrap();
            disk.trim(keep).unwrap();
            disk.append(b"5").unwrap();
            drop(disk);
            assert_holds(
                &DiskFile::open(folder.path(), "n0", Language::English).unwrap(),
                &[&RECORDS[RECORDS.len().saturating_sub(keep)..], &["5"]].concat(),
            );
        }
    }

    #[test]
    fn a_folder_is_restricted_to_one_process_and_one_node() {
        let folder = Folder::new("lab-lock");
        let open = |node| DiskFile::open(folder.path(), node, Language::English);
        let disk = open("n0").unwrap();
        assert!(matches!(open("n0"), Err(ServeError::FolderInUse(_))));
        drop(disk);
        assert!(open("n1").unwrap_err().to_string().contains("belongs to the node n0"));
        let other = open_with(folder.path(), b"notes").unwrap_err();
        assert!(matches!(other, ServeError::OtherDisk { owner: None, .. }));
    }
}
