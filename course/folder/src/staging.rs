//! [`Staging`]: writes several files so that a full disk changes none of them.

use std::{
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
    process,
    sync::atomic::{AtomicU64, Ordering},
};

/// Files that have been fully written under temporary names. Unless they are committed, they are removed on drop,
/// together with the folders that were created for them.
#[derive(Debug, Default)]
pub(crate) struct Staging {
    /// The temporary and the final path of each.
    files: Vec<(PathBuf, PathBuf)>,
    folders: Vec<PathBuf>,
}

impl Staging {
    /// Creates a folder and those above it.
    pub(crate) fn add_folder(&mut self, folder: &Path) -> io::Result<()> {
        let is_missing = |path: &&Path| !path.as_os_str().is_empty() && !path.exists();
        self.folders.splice(..0, folder.ancestors().take_while(is_missing).map(Path::to_owned));
        fs::create_dir_all(folder)
    }

    /// Writes and flushes the content for a path. It gets the permissions of the file `like`, if that exists.
    pub(crate) fn add(
        &mut self,
        path: &Path,
        mut content: impl Read,
        like: &Path,
    ) -> io::Result<()> {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let temporary = path.with_file_name(format!(".{}-{number}.new", process::id()));
        self.add_folder(&path.with_file_name(""))?;
        // Remove any leftover file. In a container, an earlier process that was killed while saving may have had the
        // same process id.
        let _ = fs::remove_file(&temporary);
        let mut file = File::create_new(&temporary)?;
        self.files.push((temporary, path.to_owned()));
        io::copy(&mut content, &mut file)?;
        if let Ok(like) = like.metadata() {
            file.set_permissions(like.permissions())?;
        }
        file.sync_all()
    }

    /// Renames the files to their final names, in the order in which they were added.
    pub(crate) fn commit(mut self) -> io::Result<()> {
        self.files.iter().try_for_each(|(temporary, path)| fs::rename(temporary, path))?;
        self.files.clear();
        self.folders.clear();
        Ok(())
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        self.files.iter().for_each(|(temporary, _)| drop(fs::remove_file(temporary)));
        self.folders.iter().for_each(|folder| drop(fs::remove_dir(folder)));
    }
}

#[cfg(test)]
mod tests {
    use harness::Folder;

    use super::{Read, Staging, fs, io};

    struct FullDisk;

    impl Read for FullDisk {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(io::ErrorKind::StorageFull.into())
        }
    }

    #[test]
    fn a_failed_write_creates_and_changes_no_files_or_folders() {
        let folder = Folder::new("staging");
        let [old, new, last] = ["old", "a/b/new", "a/c/last"].map(|name| folder.join(name));
        fs::write(&old, "mine").unwrap();
        let mut staging = Staging::default();
        staging.add(&old, &b"changed"[..], &old).unwrap();
        staging.add(&new, &b"new"[..], &new).unwrap();
        staging.add(&last, b"half".chain(FullDisk), &last).unwrap_err();
        drop(staging);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
        assert_eq!(fs::read_to_string(old).unwrap(), "mine");
    }
}
