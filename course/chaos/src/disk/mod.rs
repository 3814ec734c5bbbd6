//! [`Disk`]: a node's folder, which loses its unflushed writes in a power cut.
//!
//! ```text
//!   the node's write, fsync, rename ─▶ seccomp ─▶ calls ─▶ UndoLog ─ power cut ─▶ rollback ─▶ PowerCut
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

pub(crate) use self::os::Disk;
pub use self::os::power_cut_obstacle;

/// What a power cut has taken from one file. Times count from the start of the scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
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
}
