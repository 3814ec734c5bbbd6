//! [`Disk`]: a node's folder, which loses its unflushed writes in a power cut.
//!
//! ```text
//!   the node's write, fsync, rename ─▶ Supervisor ─▶ calls ─▶ UndoLog ─ power cut ─▶ rollback ─▶ PowerCut
//! ```
//! The node uses the real file system. Before each write, the bytes that it will overwrite are saved in an undo log. A
//! flush discards what was saved for its file, so its cost does not depend on the file's size.
//!
//! **Invariant:** whatever a power cut puts back was read from the file after its last flush began. So a write that is
//! overlooked survives, and only an overlooked flush could lose too much. Where there may be one, the data is kept.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
#[path = "linux/mod.rs"]
mod os;
#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
#[path = "unsupported.rs"]
mod os;
mod reach;

pub(crate) use self::{os::Disk, reach::Reach};

/// What a power cut does on request, besides dropping unflushed writes.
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
    /// One flush is slow. It does not cover the writes that arrive while it is in progress.
    SlowFlush,
    /// The first write to an empty file, which is new or was truncated.
    NewFile,
    BeforeRename,
    AfterRename,
}

/// How a file was damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LossKind {
    /// Its unflushed writes are gone.
    Writes,
    /// They are gone, except for the beginning of one.
    TornWrite,
    /// Its name is gone, or belongs to an earlier file again.
    Name,
}

/// What a power cut has taken from one file. Times count from the start of the scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// What has happened to it.
    pub kind: LossKind,
    /// Its path within the node's folder. It is not escaped.
    pub file: PathBuf,
    /// How many bytes were removed, or got their earlier value back.
    pub bytes: u64,
    /// When its last flush began, if it had one.
    pub flushed: Option<Duration>,
    /// When a flush began that had not returned yet.
    pub unfinished_flush: Option<Duration>,
}

/// What a power cut has done to one node.
#[derive(Debug, Default)]
pub struct PowerCut {
    /// The largest loss comes first.
    pub(crate) losses: Vec<Loss>,
    /// Sentences about the files that were left as they are, although they may have had unflushed writes.
    pub(crate) notes: BTreeSet<String>,
    /// The files whose writes were observed, so that they have lost whatever was not durable.
    observed: Vec<PathBuf>,
    spared: Vec<Spared>,
}

/// A file that a real power cut might have damaged, but this one could not.
#[derive(Debug)]
struct Spared {
    /// `None` stands for all files of the node.
    path: Option<PathBuf>,
    /// Its name and the reason.
    description: String,
}
