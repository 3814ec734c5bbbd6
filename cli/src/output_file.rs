//! [`OutputFile`]: a private file that gets its name when it is complete, or a stream such as standard output.

use std::{
    fs::{self, File, TryLockError},
    io,
    os::fd::AsFd,
    path::{Path, PathBuf},
};

/// An incomplete file is deleted when this is dropped.
pub(crate) struct OutputFile {
    pub(crate) sink: File,
    pub(crate) path: PathBuf,
    /// The name of the file while it is being written; `None` for a stream.
    pub(crate) part: Option<PathBuf>,
}

impl OutputFile {
    /// True for `-`, a pipe or a device.
    pub(crate) fn is_stream(path: &Path) -> bool {
        path == "-"
            || path.exists() && (!path.is_file() || path.starts_with("/dev") && path.is_symlink())
    }

    /// Opens a file, or standard output for `-`. A pipe or a device is written directly, not replaced.
    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        let (sink, part) = if path == "-" {
            (io::stdout().as_fd().try_clone_to_owned()?.into(), None)
        } else if Self::is_stream(path) {
            (File::options().append(true).open(path)?, None)
        } else {
            let part = path.with_added_extension("part");
            let sink =
                host_io::private_options().write(true).create(true).truncate(false).open(&part)?;
            if matches!(sink.try_lock(), Err(TryLockError::WouldBlock)) {
                return Err(io::Error::other("another process is writing it"));
            }
            host_io::make_private(&part)?;
            sink.set_len(0)?;
            (sink, Some(part))
        };
        Ok(Self { sink, path: path.to_owned(), part })
    }

    /// Flushes the file and renames it to its final name.
    pub(crate) fn commit(&mut self) -> io::Result<()> {
        if let Some(part) = &self.part {
            self.sink.sync_all()?;
            rename_durably(part, &self.path)?;
        }
        self.part = None;
        Ok(())
    }
}

impl Drop for OutputFile {
    fn drop(&mut self) {
        if let Some(part) = &self.part {
            let _ = fs::remove_file(part);
        }
    }
}

/// Renames the file, and flushes its folder so that the new name survives a power cut.
fn rename_durably(path: &Path, file: &Path) -> io::Result<()> {
    fs::rename(path, file)?;
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty());
    File::open(folder.unwrap_or_else(|| Path::new(".")))?.sync_all()
}
