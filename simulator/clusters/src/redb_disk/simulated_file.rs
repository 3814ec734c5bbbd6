//! A simulated file under the storage engine. A crash keeps, drops or tears each sector that was not flushed.
//!
//! ```text
//!   bytes             the current content
//!   flushed_sectors   the flushed content of each sector that was written since the last flush
//! ```
//! A handle belongs to one incarnation of the process. Once that process has ended, all operations on the handle fail,
//! so the engine cannot write anything when it is dropped.

use std::{
    collections::BTreeMap,
    fmt,
    io::{Error, ErrorKind},
    sync::{Arc, Mutex, MutexGuard},
};

use kernel::{FatalError, Rng};
use storage::{DatabaseFile, StorageBackend};

const SECTOR_BYTES: usize = 512;

/// The state that all files on one disk share.
#[derive(Debug, Default)]
pub(super) struct Device {
    /// The current incarnation of the process.
    incarnation: u64,
    /// A planned failure.
    failure: Option<Failure>,
    /// True if the last operation failed as planned.
    has_failed: bool,
}

/// Which kind of operation fails, and how many of that kind succeed before.
#[derive(Clone, Copy, Debug)]
pub(super) struct Failure {
    pub(super) kind: Operation,
    pub(super) after: u64,
}

/// The kinds of operations on a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operation {
    Read,
    Write,
    Flush,
}

impl Device {
    /// Plans a failure, or cancels it.
    pub(super) fn plan_failure(&mut self, failure: Option<Failure>) {
        self.failure = failure;
    }

    /// Cancels the planned failure and returns it.
    pub(super) fn take_planned_failure(&mut self) -> Option<Failure> {
        self.failure.take()
    }

    /// True if the last operation failed as planned.
    pub(super) fn take_failure(&mut self) -> bool {
        std::mem::take(&mut self.has_failed)
    }

    /// Ends the process. All its handles become invalid.
    pub(super) fn end_process(&mut self) {
        self.incarnation += 1;
    }

    /// True if an operation succeeds. Counts down to the planned failure.
    fn succeeds(&mut self, kind: Operation) -> bool {
        self.has_failed = match &mut self.failure {
            Some(failure) if failure.kind == kind && failure.after == 0 => {
                self.failure = None;
                true
            }
            Some(failure) if failure.kind == kind => {
                failure.after -= 1;
                false
            }
            _ => false,
        };
        !self.has_failed
    }
}

/// A file. It survives the end of a process.
#[derive(Clone)]
pub(super) struct SimulatedFile {
    device: Arc<Mutex<Device>>,
    content: Arc<Mutex<Content>>,
}

#[derive(Default)]
struct Content {
    bytes: Vec<u8>,
    flushed_sectors: BTreeMap<usize, [u8; SECTOR_BYTES]>,
    /// The length of the file at the last flush.
    flushed_len: usize,
    /// The number of changes since the file was created.
    changes: u64,
    /// The number of further changes before the process ends. The one after them is interrupted.
    changes_left: Option<u64>,
}

impl SimulatedFile {
    /// An empty file.
    pub(super) fn new(device: &Arc<Mutex<Device>>) -> Self {
        Self { device: Arc::clone(device), content: Arc::default() }
    }

    /// The number of changes so far: writes, flushes and new lengths.
    pub(super) fn changes(&self) -> u64 {
        lock(&self.content).changes
    }

    /// Lets the process end during a change, after `changes` further ones.
    pub(super) fn end_process_after(&self, changes: u64) {
        lock(&self.content).changes_left = Some(changes);
    }

    /// Simulates a power failure. Each unflushed sector keeps its old content, its new content, or a part of each.
    pub(super) fn crash(&self, rng: &mut Rng) {
        lock(&self.content).crash(rng);
    }

    /// The current content.
    #[cfg(test)]
    pub(super) fn bytes(&self) -> Vec<u8> {
        lock(&self.content).bytes.clone()
    }

    fn handle(&self) -> Handle {
        Handle { incarnation: lock(&self.device).incarnation, file: self.clone() }
    }
}

impl fmt::Debug for SimulatedFile {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a simulated file")
    }
}

impl DatabaseFile for SimulatedFile {
    type Backend = Handle;

    fn create(&self) -> Result<Handle, FatalError> {
        Ok(self.handle())
    }

    fn open(&self) -> Result<Handle, FatalError> {
        Ok(self.handle())
    }

    fn after_commit(&self) -> Result<(), FatalError> {
        Ok(())
    }
}

/// A file that one incarnation of the process has open.
#[derive(Debug)]
pub(super) struct Handle {
    file: SimulatedFile,
    incarnation: u64,
}

impl Handle {
    /// Begins an operation: returns the file's content, or an error if the operation fails.
    fn begin(&self, kind: Operation) -> Result<MutexGuard<'_, Content>, Error> {
        let mut device = lock(&self.file.device);
        let content = lock(&self.file.content);
        if device.incarnation != self.incarnation || content.has_process_ended() {
            return Err(Error::other("the process has ended"));
        }
        if device.succeeds(kind) { Ok(content) } else { Err(Error::other("the disk fails")) }
    }
}

impl StorageBackend for Handle {
    fn len(&self) -> Result<u64, Error> {
        Ok(lock(&self.file.content).bytes.len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), Error> {
        let content = self.begin(Operation::Read)?;
        let start = to_usize(offset);
        let end = start + out.len();
        let bytes = content.bytes.get(start..end).ok_or(ErrorKind::UnexpectedEof)?;
        out.copy_from_slice(bytes);
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), Error> {
        let mut content = self.begin(Operation::Write)?;
        content.set_len(to_usize(len));
        content.count_change()
    }

    fn sync_data(&self) -> Result<(), Error> {
        let mut content = self.begin(Operation::Flush)?;
        content.count_change()?;
        content.flush();
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), Error> {
        let mut content = self.begin(Operation::Write)?;
        content.write(to_usize(offset), data);
        content.count_change()
    }
}

impl Content {
    fn has_process_ended(&self) -> bool {
        self.changes_left.is_some_and(|left| left == u64::MAX)
    }

    /// Counts a change. Fails if the process ends during it.
    fn count_change(&mut self) -> Result<(), Error> {
        self.changes += 1;
        match &mut self.changes_left {
            Some(0) => {
                self.changes_left = Some(u64::MAX);
                Err(Error::other("the process ends"))
            }
            Some(left) => {
                *left -= 1;
                Ok(())
            }
            None => Ok(()),
        }
    }

    fn flush(&mut self) {
        self.flushed_sectors.clear();
        self.flushed_len = self.bytes.len();
    }

    /// The current content of a sector. Beyond the end of the file it is zero.
    fn sector(&self, sector: usize) -> [u8; SECTOR_BYTES] {
        let mut bytes = [0; SECTOR_BYTES];
        let rest = self.bytes.get(sector * SECTOR_BYTES..).unwrap_or_default();
        let length = rest.len().min(SECTOR_BYTES);
        bytes[..length].copy_from_slice(&rest[..length]);
        bytes
    }

    fn save_sectors(&mut self, sectors: std::ops::Range<usize>) {
        for sector in sectors {
            if !self.flushed_sectors.contains_key(&sector) {
                self.flushed_sectors.insert(sector, self.sector(sector));
            }
        }
    }

    fn write(&mut self, start: usize, data: &[u8]) {
        let end = start + data.len();
        self.save_sectors(start / SECTOR_BYTES..end.div_ceil(SECTOR_BYTES));
        if self.bytes.len() < end {
            self.bytes.resize(end, 0);
        }
        self.bytes[start..end].copy_from_slice(data);
    }

    fn set_len(&mut self, len: usize) {
        if len < self.bytes.len() {
            self.save_sectors(len / SECTOR_BYTES..self.bytes.len().div_ceil(SECTOR_BYTES));
        }
        self.bytes.resize(len, 0);
    }

    fn crash(&mut self, rng: &mut Rng) {
        // Some crashes lose everything, some nothing, most a part.
        let keep_ratios = [(0, 1), (1, 1), (1, 2), (1, 8), (7, 8)];
        let (numerator, denominator) = *rng.pick(&keep_ratios).expect("some odds");
        let flushed_sectors = std::mem::take(&mut self.flushed_sectors);
        let written_sectors: Vec<_> =
            flushed_sectors.keys().map(|sector| (*sector, self.sector(*sector))).collect();
        if rng.ratio(1, 2) {
            self.bytes.resize(self.flushed_len, 0);
        }
        for ((sector, new), old) in written_sectors.into_iter().zip(flushed_sectors.into_values()) {
            let bytes = if rng.ratio(numerator, denominator) { new } else { tear(old, new, rng) };
            let start = sector * SECTOR_BYTES;
            let end = self.bytes.len().min(start + SECTOR_BYTES);
            if start < end {
                self.bytes[start..end].copy_from_slice(&bytes[..end - start]);
            }
        }
        self.flush();
        self.changes_left = None;
    }
}

/// The old content of a sector, or in one of eight cases a part of the old and a part of the new content.
fn tear(old: [u8; SECTOR_BYTES], new: [u8; SECTOR_BYTES], rng: &mut Rng) -> [u8; SECTOR_BYTES] {
    if !rng.ratio(1, 8) {
        return old;
    }
    let cut = to_usize(rng.between(0, SECTOR_BYTES as u64));
    let (mut torn, end) = if rng.ratio(1, 2) { (old, new) } else { (new, old) };
    torn[cut..].copy_from_slice(&end[cut..]);
    torn
}

fn to_usize(number: u64) -> usize {
    usize::try_from(number).expect("a simulated file is small")
}

/// The simulator has one thread, so nobody else holds the lock or has panicked with it.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no thread panics while it holds the lock")
}

#[cfg(test)]
mod tests {
    use super::{Content, SECTOR_BYTES};
    use kernel::Rng;

    /// A file with two flushed sectors of ones. A third sector was then appended, and all three were overwritten with
    /// twos.
    fn written() -> Content {
        let mut content = Content::default();
        content.write(0, &[1; 2 * SECTOR_BYTES]);
        content.flush();
        content.set_len(3 * SECTOR_BYTES);
        content.write(0, &[2; 3 * SECTOR_BYTES]);
        content
    }

    #[test]
    fn a_crash_keeps_drops_or_tears_unflushed_sectors() {
        let mut kept = 0;
        let mut dropped = 0;
        let mut tear = 0;
        let mut shortened = 0;
        for seed in 0..400 {
            let mut content = written();
            content.crash(&mut Rng::new(seed));
            shortened += u64::from(content.bytes.len() == 2 * SECTOR_BYTES);
            for sector in content.bytes[..2 * SECTOR_BYTES].chunks(SECTOR_BYTES) {
                let new_bytes = sector.iter().filter(|byte| **byte == 2).count();
                assert!(sector.iter().all(|byte| [1, 2].contains(byte)), "seed {seed}");
                let counter = match new_bytes {
                    0 => &mut dropped,
                    SECTOR_BYTES => &mut kept,
                    _ => &mut tear,
                };
                *counter += 1;
            }
        }
        let counts = [kept, dropped, tear, shortened];
        assert!(counts.iter().all(|count| *count > 20), "kept, dropped, torn, short: {counts:?}");
    }

    #[test]
    fn flushed_data_survives_a_crash() {
        for seed in 0..50 {
            let mut content = written();
            content.flush();
            content.crash(&mut Rng::new(seed));
            assert_eq!(content.bytes, [2; 3 * SECTOR_BYTES]);
        }
    }

    #[test]
    fn a_crash_may_undo_a_truncation() {
        let mut lengths = [false; 2];
        for seed in 0..50 {
            let mut content = Content::default();
            content.write(0, &[1; 2 * SECTOR_BYTES]);
            content.flush();
            content.set_len(SECTOR_BYTES);
            content.crash(&mut Rng::new(seed));
            assert!(content.bytes[..SECTOR_BYTES] == [1; SECTOR_BYTES]);
            lengths[content.bytes.len() / SECTOR_BYTES - 1] = true;
        }
        assert_eq!(lengths, [true; 2]);
    }
}
