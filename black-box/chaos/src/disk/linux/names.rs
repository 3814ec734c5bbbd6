//! [`UnflushedNames`]: the names that were created or renamed since their folder was last flushed.
//!
//! Dropping a record makes its change durable, which can never cause a false violation. The old and new names of a
//! rename are dropped together, because a rename is atomic.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    time::Duration,
};

/// The maximum number of recorded names. Each record may keep a file open.
const NAMES_MAX: usize = 64;

#[derive(Default)]
pub(super) struct UnflushedNames {
    /// The file that each path referred to at the folder's last flush. The open handle keeps a replaced file readable.
    pub(super) earlier: BTreeMap<PathBuf, Option<File>>,
    /// The folders between which files were moved. Flushing one of these folders counts as flushing all of them.
    joined_folders: BTreeSet<PathBuf>,
    /// The time of the oldest change.
    pub(super) since: Duration,
}

impl UnflushedNames {
    /// Records one new name, or both names of a rename, before the call is executed.
    pub(super) fn change(&mut self, paths: &[&Path], now: Duration) {
        if self.earlier.is_empty() || self.earlier.len() >= NAMES_MAX {
            *self = Self { since: now, ..Self::default() };
        }
        let folders: BTreeSet<_> = paths.iter().filter_map(|path| path.parent()).collect();
        if folders.len() > 1 {
            self.joined_folders.extend(folders.into_iter().map(Path::to_owned));
        }
        // Renaming a folder cannot be undone, and invalidates the recorded paths below it. So if a path cannot be
        // saved, all names count as flushed.
        if paths.iter().try_for_each(|path| self.save(path)).is_err() {
            self.flush_all();
        }
    }

    fn save(&mut self, path: &Path) -> io::Result<()> {
        let file = match fs::symlink_metadata(path) {
            Ok(metadata) if metadata.is_file() => Some(File::open(path)?),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            _ => return Err(ErrorKind::InvalidInput.into()),
        };
        self.earlier.entry(path.to_owned()).or_insert(file);
        Ok(())
    }

    pub(super) fn flush(&mut self, folder: PathBuf) {
        let flushed = if self.joined_folders.contains(&folder) {
            std::mem::take(&mut self.joined_folders)
        } else {
            [folder].into()
        };
        self.earlier
            .retain(|path, _| !path.parent().is_some_and(|parent| flushed.contains(parent)));
    }

    pub(super) fn flush_all(&mut self) {
        *self = Self::default();
    }
}
