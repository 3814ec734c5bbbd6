//! [`UndoLog`]: what each file contained before its unflushed writes. A file is identified by its inode, so its record
//! follows it through renames and hard links.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    fs::{self, File, Metadata},
    io::{self, ErrorKind},
    ops::Range,
    os::unix::fs::{FileExt, MetadataExt},
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use super::names::UnflushedNames;
use crate::disk::{DiskFault, Moment};

const PAGE_BYTES: u64 = 4096;
/// Linux writes data back after this time even without a flush (`vm.dirty_expire_centisecs`).
const WRITEBACK_TIME: Duration = Duration::from_secs(30);
/// How often to check for writes that are older than [`WRITEBACK_TIME`].
const WRITEBACK_INTERVAL: Duration = Duration::from_millis(100);
/// The maximum size of one node's undo data.
const SAVED_BYTES_MAX: u64 = 64 << 20;
/// The maximum number of recorded files outside a node's folder.
const OUTSIDE_FILES_MAX: usize = 1024;

/// Identifies a file regardless of its name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileId {
    device: u64,
    inode: u64,
    /// The creation time is needed because the inode number of a deleted file is soon reused.
    created: Option<SystemTime>,
}

pub(super) fn identify(file: &Metadata) -> FileId {
    FileId { device: file.dev(), inode: file.ino(), created: file.created().ok() }
}

/// Why a power cut leaves a file unchanged. Only `Synchronous` means that the file is really durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Exemption {
    Synchronous,
    PartlySynchronous,
    Direct,
    Mapped,
    AsynchronousIo,
    OtherArchitecture,
    Inaccessible,
    TooLarge,
    LinkedOutside,
    Outside,
}

/// What is known about a file, besides its unflushed writes.
#[derive(Clone, Copy, Default)]
pub(super) struct FileState {
    pub(super) flushed: Option<Duration>,
    pub(super) unfinished_flush: Option<Duration>,
    pub(super) exemption: Option<Exemption>,
    is_mapped: bool,
    /// True if there was a buffered write since the last flush, even if that write cannot be undone.
    pub(super) is_dirty: bool,
    /// Whether the file was in the node's folder when it was first written. `None` if the node has not written the
    /// file.
    pub(super) is_inside: Option<bool>,
}

/// How to undo the unflushed writes of a file.
pub(super) struct Undo {
    /// The time of the first unflushed write.
    since: Duration,
    /// The byte range of the first unflushed write.
    pub(super) first_write: Range<u64>,
    /// The smallest size that the file had before any of the unflushed writes. Truncation counts as immediately
    /// durable.
    pub(super) size: u64,
    /// The earlier content of the overwritten pages, by their offsets.
    pages: BTreeMap<u64, Vec<u8>>,
    pub(super) rename: Option<Rename>,
}

/// The rename of a file that was never flushed. ext4 commits such a rename only together with the file's data, so a
/// power cut brings the replaced file back.
pub(super) struct Rename {
    pub(super) path: PathBuf,
    folder: FileId,
    /// The durable content of the file that the rename replaced, if there was such a file.
    pub(super) replaced: Option<Vec<u8>>,
    /// When the replaced file was last flushed.
    pub(super) flushed: Option<Duration>,
}

impl Undo {
    /// Returns the saved pages with their offsets, clipped to a file of `size` bytes.
    pub(super) fn pages_within(&self, size: u64) -> impl Iterator<Item = (u64, &[u8])> {
        self.pages
            .range(..size)
            .map(move |(&at, page)| (at, &page[..page.len().min((size - at) as usize)]))
    }

    fn saved_bytes(&self) -> u64 {
        let replaced = self.rename.as_ref().and_then(|rename| rename.replaced.as_ref());
        self.pages.len() as u64 * PAGE_BYTES + replaced.map_or(0, Vec::len) as u64
    }

    /// Saves the pages in `range` that are not saved yet. Fails if they need more than `room` bytes.
    fn save(&mut self, path: &Path, range: Range<u64>, mut room: u64) -> io::Result<()> {
        let file = File::open(path)?;
        for page_number in range.start / PAGE_BYTES..range.end.div_ceil(PAGE_BYTES) {
            let at = page_number * PAGE_BYTES;
            let Entry::Vacant(entry) = self.pages.entry(at) else { continue };
            room = room.checked_sub(PAGE_BYTES).ok_or(ErrorKind::FileTooLarge)?;
            let mut page = vec![0; PAGE_BYTES as usize];
            let length = file.read_at(&mut page, at)?;
            page.truncate(length);
            entry.insert(page);
        }
        Ok(())
    }
}

#[derive(Default)]
pub(super) struct UndoLog {
    /// The node's folder, without symbolic links.
    pub(super) folder: PathBuf,
    /// The files that the node has written outside its folder.
    pub(super) outside: BTreeSet<PathBuf>,
    /// The unflushed changes to file names. `None` unless [`DiskFault::UnflushedFolder`] is enabled.
    pub(super) names: Option<UnflushedNames>,
    pub(super) tears_writes: bool,
    /// The crash-prone moments that the node has reached, such as a rename.
    pub(super) moments: BTreeSet<Moment>,
    /// The moment at which the node's flushes will begin to stall.
    pub(super) aim: Option<Moment>,
    files: BTreeMap<FileId, FileState>,
    pub(super) unflushed: BTreeMap<FileId, Undo>,
    /// An exemption that applies to all of the node's files.
    pub(super) exemption: Option<Exemption>,
    /// While this is true, flushes block and make nothing durable.
    pub(super) is_stalled: bool,
    now: Duration,
    next_writeback: Duration,
}

impl UndoLog {
    pub(super) fn new(folder: PathBuf, faults: &[DiskFault]) -> Self {
        Self {
            folder,
            names: faults.contains(&DiskFault::UnflushedFolder).then(UnflushedNames::default),
            tears_writes: faults.contains(&DiskFault::TornWrite),
            ..Self::default()
        }
    }

    /// Records that the node reached a moment. Returns true if it is the targeted moment, so that flushes begin to
    /// stall.
    pub(super) fn reach(&mut self, moment: Moment) -> bool {
        self.moments.insert(moment);
        let is_hit = !self.is_stalled && self.aim == Some(moment);
        self.is_stalled |= is_hit;
        is_hit
    }

    /// Records the location of a file that is being written. Returns true if the file is in the node's folder.
    pub(super) fn locate(&mut self, link: &Path, file: &Metadata) -> bool {
        let id = identify(file);
        if let Some(is_inside) = self.state(id).is_inside {
            return is_inside;
        }
        let Ok(path) = fs::read_link(link) else { return false };
        let is_inside = path.starts_with(&self.folder);
        self.files.entry(id).or_default().is_inside = Some(is_inside);
        self.note_if_outside(&path);
        is_inside
    }

    fn note_if_outside(&mut self, path: &Path) {
        let is_setting = path.starts_with("/proc") || path.starts_with("/sys");
        if !is_setting && !path.starts_with(&self.folder) && self.outside.len() < OUTSIDE_FILES_MAX
        {
            self.outside.insert(path.to_owned());
        }
    }

    pub(super) fn state(&self, id: FileId) -> FileState {
        self.files.get(&id).copied().unwrap_or_default()
    }

    /// Advances the clock, and treats writes older than [`WRITEBACK_TIME`] as durable.
    pub(super) fn advance(&mut self, now: Duration) {
        self.now = now;
        if now >= self.next_writeback {
            self.next_writeback = now + WRITEBACK_INTERVAL;
            self.unflushed.retain(|_, undo| now < undo.since + WRITEBACK_TIME);
            if let Some(names) = &mut self.names
                && now >= names.since + WRITEBACK_TIME
            {
                names.flush_all();
            }
        }
    }

    /// Saves what a write is about to overwrite.
    pub(super) fn write(&mut self, path: &Path, file: &Metadata, range: Range<u64>) {
        let id = identify(file);
        let state = self.files.entry(id).or_default();
        state.is_dirty = true;
        if state.exemption.is_some() {
            return;
        }

        let room = if range.start < file.len() { self.room() } else { 0 };
        let first = Undo {
            since: self.now,
            first_write: range.clone(),
            size: file.len(),
            pages: BTreeMap::new(),
            rename: None,
        };
        let undo = self.unflushed.entry(id).or_insert(first);
        undo.size = undo.size.min(file.len());

        // Appended bytes need no copy, because truncating the file undoes them.
        let overwritten = range.start..range.end.min(undo.size);
        if !overwritten.is_empty()
            && let Err(error) = undo.save(path, overwritten, room)
        {
            self.exempt_after(file, &error);
        }
    }

    /// Records an `open` with `O_CREAT`, if the file does not exist yet.
    pub(super) fn create(&mut self, path: &Path) {
        if let Some(names) = &mut self.names
            && path.starts_with(&self.folder)
            && fs::symlink_metadata(path).is_err()
        {
            names.change(&[path], self.now);
        }
    }

    pub(super) fn rename(&mut self, from: &Path, to: &Path) {
        self.outside.remove(from);
        self.note_if_outside(to);
        let Some(names) = &mut self.names else { return self.save_replaced(from, to) };
        match [from, to].map(|path| path.starts_with(&self.folder)) {
            [true, true] => names.change(&[from, to], self.now),
            [false, false] => {}
            // The rename crosses the boundary of the node's folder, so it cannot be undone as a whole.
            _ => names.flush_all(),
        }
    }

    /// Saves the file that a rename is about to replace, if the renamed file has no durable data yet.
    fn save_replaced(&mut self, from: &Path, to: &Path) {
        let Ok(file) = fs::symlink_metadata(from) else { return };
        let id = identify(&file);
        let is_new = self.state(id).flushed.is_none();
        if !is_new || self.unflushed.get(&id).is_none_or(|undo| undo.size > 0) {
            return;
        }
        // Two renames in a row cannot be undone, so a file that is renamed again counts as durable.
        let Some(undo) = self.unflushed.remove(&id).filter(|undo| undo.rename.is_none()) else {
            return;
        };
        match self.replace(to, undo) {
            Ok(undo) => drop(self.unflushed.insert(id, undo)),
            Err(error) => self.exempt_after(&file, &error),
        }
    }

    /// Saves the durable content of the file at `path` in `undo`, the record of the file that is about to replace it.
    fn replace(&mut self, path: &Path, mut undo: Undo) -> io::Result<Undo> {
        let folder = identify(&path.parent().ok_or(ErrorKind::InvalidInput)?.metadata()?);
        let mut rename = Rename { path: path.to_owned(), folder, replaced: None, flushed: None };
        let old = match fs::symlink_metadata(&rename.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Ok(Undo { rename: Some(rename), ..undo });
            }
            Ok(old) if !old.is_file() => return Err(ErrorKind::InvalidInput.into()),
            old => old?,
        };

        // The replaced file may have unflushed writes of its own, which must not become part of the saved content.
        let earlier = self.unflushed.remove(&identify(&old));
        undo.since = earlier.as_ref().map_or(undo.since, |earlier| earlier.since.min(undo.since));
        match earlier {
            Some(Undo { rename: Some(first), .. }) if first.path == rename.path => rename = first,
            _ if old.len() > self.room() => return Err(ErrorKind::FileTooLarge.into()),
            earlier => {
                let mut content = fs::read(&rename.path)?;
                if let Some(earlier) = earlier {
                    content.truncate(earlier.size as usize);
                    for (at, page) in earlier.pages_within(content.len() as u64) {
                        content[at as usize..][..page.len()].copy_from_slice(page);
                    }
                }
                rename.replaced = Some(content);
                rename.flushed = self.state(identify(&old)).flushed;
            }
        }
        Ok(Undo { rename: Some(rename), ..undo })
    }

    pub(super) fn flush(&mut self, file: &Metadata) {
        self.flush_file(identify(file));
    }

    /// The flush of a folder makes the names in it durable, but not the data of its files.
    pub(super) fn flush_folder(&mut self, path: PathBuf, folder: &Metadata) {
        if self.is_stalled {
            return;
        }
        for undo in self.unflushed.values_mut() {
            undo.rename.take_if(|rename| rename.folder == identify(folder));
        }
        if let Some(names) = &mut self.names {
            names.flush(path);
        }
    }

    /// Handles `msync`, which also flushes ordinary writes to a mapped file. For simplicity, all mapped files count as
    /// flushed.
    pub(super) fn flush_mapped(&mut self) {
        self.flush_where(|state| state.is_mapped);
    }

    pub(super) fn flush_all(&mut self) {
        self.flush_where(|_| true);
        if let Some(names) = &mut self.names
            && !self.is_stalled
        {
            names.flush_all();
        }
    }

    fn flush_where(&mut self, is_chosen: fn(FileState) -> bool) {
        let chosen = self.files.iter().filter(|(_, state)| state.is_dirty && is_chosen(**state));
        for id in chosen.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.flush_file(id);
        }
    }

    fn flush_file(&mut self, id: FileId) {
        let state = self.files.entry(id).or_default();
        if self.is_stalled {
            state.unfinished_flush.get_or_insert(self.now);
        } else {
            state.flushed = Some(self.now);
            state.is_dirty = false;
            self.unflushed.remove(&id);
        }
    }

    pub(super) fn map(&mut self, file: &Metadata) {
        self.files.entry(identify(file)).or_default().is_mapped = true;
    }

    /// Exempts a file from the next power cut. Counting a synchronous write as a flush would not be enough: the write
    /// is reported before it executes, so undoing another thread's write could erase it.
    pub(super) fn exempt(&mut self, file: &Metadata, exemption: Exemption) {
        let state = self.files.entry(identify(file)).or_default();
        // Keep the greater exemption. `Synchronous` is the smallest variant, so it never replaces an exemption that
        // casts doubt on the file's durability.
        state.exemption = state.exemption.max(Some(exemption));
        self.unflushed.remove(&identify(file));
    }

    fn exempt_after(&mut self, file: &Metadata, error: &io::Error) {
        match error.kind() {
            ErrorKind::FileTooLarge => self.exempt(file, Exemption::TooLarge),
            // The process was killed, or the folder does not exist. Either way, the call has no effect.
            ErrorKind::NotFound => {}
            _ => self.exempt(file, Exemption::Inaccessible),
        }
    }

    fn room(&self) -> u64 {
        SAVED_BYTES_MAX.saturating_sub(self.unflushed.values().map(Undo::saved_bytes).sum())
    }

    /// Resets the log after a power cut. All data that survived is now durable.
    pub(super) fn reboot(&mut self) {
        self.unflushed.clear();
        if let Some(names) = &mut self.names {
            names.flush_all();
        }
        self.is_stalled = false;
        self.aim = None;
        self.exemption = None;
        for state in self.files.values_mut() {
            *state = FileState {
                flushed: state.flushed,
                is_inside: state.is_inside,
                ..FileState::default()
            };
        }
    }
}
