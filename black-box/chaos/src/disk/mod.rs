//! [`Disk`]: a node's folder, which loses its unflushed writes in a power cut.
//!
//! ```text
//!   the node's write, fsync, rename ─▶ Supervisor ─▶ calls ─▶ UndoLog ─ power cut ─▶ rollback ─▶ PowerCut
//! ```
//! The node uses the real file system. Before each write, the bytes that it will overwrite are saved in an undo log. A
//! flush discards what was saved for its file, so its cost does not depend on the file's size.
//!
//! **Invariant:** all data that a power cut restores was read from the file after its last flush began. A missed write
//! therefore survives, and only a missed flush could drop too much. Whenever a flush may have been missed, the data is
//! kept.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
#[path = "linux/mod.rs"]
mod os;
#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
#[path = "unsupported.rs"]
mod os;
mod reach;

pub(crate) use self::{os::Disk, reach::Reach};

/// Optional damage that a power cut causes in addition to dropping unflushed writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskFault {
    /// A new or renamed file loses its name, unless its folder was flushed.
    UnflushedFolder,
    /// A part of the first unflushed write survives.
    TornWrite,
}

impl DiskFault {
    pub(crate) const ALL: [(&str, Self); 2] =
        [("unflushed-folder", Self::UnflushedFolder), ("torn-write", Self::TornWrite)];
}

/// A moment at which a power cut is most likely to do damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(
    not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))),
    allow(dead_code, reason = "only an observed disk reaches a moment")
)]
pub(crate) enum Moment {
    /// Just after a slow flush. Writes that arrived during that flush are not durable yet.
    SlowFlush,
    /// The first write to an empty file, which is new or was truncated.
    NewFile,
    BeforeRename,
    AfterRename,
}

/// How a file was damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LossKind {
    /// The file's unflushed writes were dropped.
    Writes,
    /// The file's unflushed writes were dropped, except for the beginning of the first write.
    TornWrite,
    /// The file's name was removed, or refers to an earlier file again.
    Name,
}

/// The data that one file lost in a power cut. Times are relative to the start of the scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// How the file was damaged.
    pub kind: LossKind,
    /// The file's path within the node's folder, unescaped.
    pub file: PathBuf,
    /// How many bytes were removed or reverted.
    pub bytes: u64,
    /// True if nothing is left of the file: it is empty, or gone.
    pub is_emptied: bool,
    /// When the file's last completed flush began, if the file was ever flushed.
    pub flushed: Option<Duration>,
    /// The start time of a flush that was still in progress at the power cut.
    pub unfinished_flush: Option<Duration>,
}

/// What a power cut has done to one node.
#[derive(Debug, Default)]
pub struct PowerCut {
    /// The damaged files, with the largest loss first.
    pub(crate) losses: Vec<Loss>,
    /// Notes about files that were left unchanged although they may have had unflushed writes.
    pub(crate) notes: BTreeSet<String>,
    /// The files whose writes were fully tracked, so all their unflushed data was dropped.
    observed: Vec<PathBuf>,
    spared: Vec<Spared>,
}

/// A file that a real power cut might have damaged, but that the simulation had to leave unchanged.
#[derive(Debug)]
struct Spared {
    /// The spared file, or `None` if all of the node's files were spared.
    path: Option<PathBuf>,
    /// The file's name, and the reason why it was spared.
    description: String,
}
