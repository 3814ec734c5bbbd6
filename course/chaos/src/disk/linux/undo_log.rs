//! [`UndoLog`]: what each file contained before its unflushed writes. A file is identified by its inode, so its record
//! follows it through renames and hard links.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    fs::{self, File, Metadata},
    io::{self, ErrorKind},
    ops::Range,
    os::unix::fs::{FileExt, MetadataExt},
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

const PAGE_BYTES: u64 = 4096;
/// Linux writes data back after this time even without a flush (`vm.dirty_expire_centisecs`).
const WRITEBACK_TIME: Duration = Duration::from_secs(30);
/// How often old writes are looked for.
const WRITEBACK_INTERVAL: Duration = Duration::from_millis(100);
/// The most bytes that are saved for one node.
const SAVED_BYTES_MAX: u64 = 64 << 20;

/// The device, the inode, and the time of its creation, because the number of a deleted inode is soon used again.
pub(super) type FileId = (u64, u64, Option<SystemTime>);

pub(super) fn identify(file: &Metadata) -> FileId {
    (file.dev(), file.ino(), file.created().ok())
}

/// Why a power cut leaves a file as it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Exemption {
    Synchronous,
    Direct,
    Mapped,
    AsynchronousIo,
    OtherArchitecture,
    Inaccessible,
    TooLarge,
    LinkedOutside,
}

/// What is known about a file, besides its unflushed writes.
#[derive(Clone, Copy, Default)]
pub(super) struct FileState {
    pub(super) flushed: Option<Duration>,
    pub(super) unfinished_flush: Option<Duration>,
    pub(super) exemption: Option<Exemption>,
    is_mapped: bool,
}

/// How to undo the unflushed writes of a file.
pub(super) struct Undo {
    /// The time of the first.
    since: Duration,
    /// The smallest size that the file had before one of them. A truncation is durable at once.
    pub(super) size: u64,
    /// The earlier content of the overwritten pages, by their offsets.
    pages: BTreeMap<u64, Vec<u8>>,
    pub(super) rename: Option<Rename>,
}

/// A file that was never flushed has taken a name. ext4 commits such a rename only together with the data, so a power
/// cut brings the replaced file back.
pub(super) struct Rename {
    pub(super) path: PathBuf,
    folder: FileId,
    /// The durable content under that name, if there was any.
    pub(super) replaced: Option<Vec<u8>>,
    /// When that was flushed.
    pub(super) flushed: Option<Duration>,
}

impl Undo {
    /// The saved pages, as far as they lie within a file of this size.
    pub(super) fn pages_within(&self, size: u64) -> impl Iterator<Item = (u64, &[u8])> {
        self.pages
            .range(..size)
            .map(move |(&at, page)| (at, &page[..page.len().min((size - at) as usize)]))
    }

    fn saved_bytes(&self) -> u64 {
        let replaced = self.rename.as_ref().and_then(|it| it.replaced.as_ref());
        self.pages.len() as u64 * PAGE_BYTES + replaced.map_or(0, Vec::len) as u64
    }

    /// Saves the pages of this range that are not saved yet, in at most `room` bytes.
    fn save(&mut self, path: &Path, range: Range<u64>, mut room: u64) -> io::Result<()> {
        let file = File::open(path)?;
        for at in
            (range.start / PAGE_BYTES..range.end.div_ceil(PAGE_BYTES)).map(|it| it * PAGE_BYTES)
        {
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
    files: BTreeMap<FileId, FileState>,
    pub(super) unflushed: BTreeMap<FileId, Undo>,
    /// Applies to all files.
    pub(super) exemption: Option<Exemption>,
    /// While this is true, a flush begins but has no effect.
    pub(super) is_stalled: bool,
    now: Duration,
    next_writeback: Duration,
}

impl UndoLog {
    pub(super) fn state(&self, id: FileId) -> FileState {
        self.files.get(&id).copied().unwrap_or_default()
    }

    /// Sets the time. Files whose first unflushed write is old are written back.
    pub(super) fn advance(&mut self, now: Duration) {
        self.now = now;
        if now >= self.next_writeback {
            self.next_writeback = now + WRITEBACK_INTERVAL;
            self.unflushed.retain(|_, undo| now < undo.since + WRITEBACK_TIME);
        }
    }

    /// Saves what a write is about to overwrite.
    pub(super) fn write(&mut self, path: &Path, file: &Metadata, range: Range<u64>) {
        let id = identify(file);
        if self.state(id).exemption.is_some() {
            return;
        }
        let room = if range.start < file.len() { self.room() } else { 0 };
        let first =
            Undo { since: self.now, size: file.len(), pages: BTreeMap::new(), rename: None };
        let undo = self.unflushed.entry(id).or_insert(first);
        undo.size = undo.size.min(file.len());
        let overwritten = range.start..range.end.min(undo.size);
        if !overwritten.is_empty()
            && let Err(error) = undo.save(path, overwritten, room)
        {
            self.exempt_after(file, &error);
        }
    }

    /// Saves what a rename is about to replace, if nothing of the new file is durable.
    pub(super) fn rename(&mut self, from: &Path, to: &Path) {
        let Ok(file) = fs::symlink_metadata(from) else { return };
        let id = identify(&file);
        let is_new = self.state(id).flushed.is_none();
        if !is_new || self.unflushed.get(&id).is_none_or(|undo| undo.size > 0) {
            return;
        }
        // Two renames in a row cannot be undone, so the file then counts as written back.
        let Some(undo) = self.unflushed.remove(&id).filter(|undo| undo.rename.is_none()) else {
            return;
        };
        match self.replace(to, undo) {
            Ok(undo) => drop(self.unflushed.insert(id, undo)),
            Err(error) => self.exempt_after(&file, &error),
        }
    }

    /// Adds the durable content at this path to the record of the file that replaces it.
    fn replace(&mut self, path: &Path, mut undo: Undo) -> io::Result<Undo> {
        let (folder, name) = path.parent().zip(path.file_name()).ok_or(ErrorKind::InvalidInput)?;
        let (path, folder) = (folder.canonicalize()?.join(name), identify(&folder.metadata()?));
        let mut rename = Rename { path, folder, replaced: None, flushed: None };
        let old = match fs::symlink_metadata(&rename.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Ok(Undo { rename: Some(rename), ..undo });
            }
            Ok(old) if !old.is_file() => return Err(ErrorKind::InvalidInput.into()),
            old => old?,
        };
        let earlier = self.unflushed.remove(&identify(&old));
        undo.since = earlier.as_ref().map_or(undo.since, |it| it.since.min(undo.since));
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
                (rename.replaced, rename.flushed) =
                    (Some(content), self.state(identify(&old)).flushed);
            }
        }
        Ok(Undo { rename: Some(rename), ..undo })
    }

    /// The flush of a folder makes the renames in it durable, but not the data of its files.
    pub(super) fn flush(&mut self, file: &Metadata) {
        let id = identify(file);
        if !file.is_dir() {
            self.flush_file(id);
        } else if !self.is_stalled {
            self.unflushed
                .values_mut()
                .for_each(|undo| drop(undo.rename.take_if(|it| it.folder == id)));
        }
    }

    /// `msync` also flushes what `write` has put into a mapped file. Which of them it means is not looked up.
    pub(super) fn flush_mapped(&mut self) {
        self.flush_where(|state| state.is_mapped);
    }

    pub(super) fn flush_all(&mut self) {
        self.flush_where(|_| true);
    }

    fn flush_where(&mut self, is_chosen: fn(FileState) -> bool) {
        let chosen = self.unflushed.keys().copied().filter(|id| is_chosen(self.state(*id)));
        for id in chosen.collect::<Vec<_>>() {
            self.flush_file(id);
        }
    }

    fn flush_file(&mut self, id: FileId) {
        let state = self.files.entry(id).or_default();
        if self.is_stalled {
            state.unfinished_flush.get_or_insert(self.now);
        } else {
            state.flushed = Some(self.now);
            self.unflushed.remove(&id);
        }
    }

    pub(super) fn map(&mut self, file: &Metadata) {
        self.files.entry(identify(file)).or_default().is_mapped = true;
    }

    /// The file loses nothing in the next power cut. It would not be enough to count a synchronous write as a flush:
    /// it is reported before it is executed, so undoing another thread's write could remove it.
    pub(super) fn exempt(&mut self, file: &Metadata, exemption: Exemption) {
        self.files.entry(identify(file)).or_default().exemption = Some(exemption);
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

    /// After a power cut, all that is left is durable.
    pub(super) fn reboot(&mut self) {
        self.unflushed.clear();
        (self.is_stalled, self.exemption) = (false, None);
        for state in self.files.values_mut() {
            *state = FileState { flushed: state.flushed, ..FileState::default() };
        }
    }
}
