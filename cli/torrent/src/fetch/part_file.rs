//! The incomplete download, `OUT.part`, with each piece at its offset.
//!
//! ```text
//!   as many bytes as the file has | "archipel fetches " id "\n"
//! ```
//! The last line identifies a partial download of this file. Other files with this name are not changed.

use std::{
    collections::BTreeSet,
    fs::{self, File, TryLockError},
    io::{self, ErrorKind},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
};

use command::{
    exit::{CommandError, CommandResult},
    progress::Progress,
};
use dht::swarm::{Fetch, FileId, Info};
use rustix::{
    fs::{CWD, RenameFlags, renameat_with},
    io::Errno,
};

use crate::hashing;

/// The incomplete download.
#[derive(Debug)]
pub(super) struct PartFile {
    file: File,
    path: PathBuf,
    origin: Origin,
}

/// Where the file comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Origin {
    /// It was created by this run.
    New,
    /// It was created by an earlier run.
    Resumed,
    /// The file lacks the identifying last line: either the download is complete and only needs to be renamed, or the
    /// file belongs to the user.
    Unknown,
}

impl PartFile {
    /// Creates the partial file, or opens the file of an interrupted download.
    pub(super) fn open(output: &Path, id: FileId, info: &Info) -> CommandResult<Self> {
        let path = output.with_added_extension("part");
        let marker = format!("archipel fetches {id}\n");
        let is_new = create_if_missing(&path, info.length, marker.as_bytes())
            .map_err(|error| write_error(&path, &error))?;
        let file = File::options().read(true).write(true).open(&path);
        let file = file.map_err(|error| write_error(&path, &error))?;
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => {
                let message = format!("Another process is writing to {}.", path.display());
                return Err(CommandError::usage(message));
            }
            Err(TryLockError::Error(error)) => return Err(write_error(&path, &error)),
            Ok(()) => {}
        }
        let origin = match detect_origin(&file, info.length, marker.as_bytes()) {
            Ok(Origin::Resumed) if is_new => Origin::New,
            Ok(origin) => origin,
            Err(error) => return Err(write_error(&path, &error)),
        };
        Ok(Self { file, path, origin })
    }

    /// Returns the pieces that the file already contains. They are found by their hashes, because an earlier run stores
    /// no list of them.
    pub(super) fn existing_pieces(
        &self,
        fetch: &Fetch,
        progress: &Progress,
    ) -> CommandResult<BTreeSet<u32>> {
        let info = fetch.info().expect("the description of the file is complete");
        let length = self.file.metadata().map_err(|error| write_error(&self.path, &error))?.len();
        if self.origin == Origin::Unknown && length != info.length {
            return Err(self.foreign_file_error());
        }
        let mut pieces = BTreeSet::new();
        if self.origin == Origin::New {
            return Ok(pieces);
        }
        for piece in 0..info.pieces() {
            progress.show_count(piece as usize, info.pieces() as usize, "pieces checked");
            let blocks = hashing::block_hashes(&self.file, info, piece);
            if fetch.is_piece(piece, blocks.map_err(|error| write_error(&self.path, &error))?) {
                pieces.insert(piece);
            } else if self.origin == Origin::Unknown {
                return Err(self.foreign_file_error());
            }
        }
        Ok(pieces)
    }

    pub(super) fn write(&self, offset: u64, bytes: &[u8]) -> CommandResult<()> {
        self.file.write_all_at(bytes, offset).map_err(|error| write_error(&self.path, &error))
    }

    /// Flushes the complete file and gives it its final name.
    pub(super) fn finish(&self, output: &Path, info: &Info) -> CommandResult<()> {
        let is_on_disk = self.file.set_len(info.length).and_then(|()| self.file.sync_all());
        let result = is_on_disk.and_then(|()| rename_durably(&self.path, output));
        result.map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => CommandError::usage(format!(
                "{} was created in the meantime and was left unchanged. The download is complete, and is saved as \
                 {}.",
                output.display(),
                self.path.display()
            )),
            _ => write_error(output, &error),
        })
    }

    fn foreign_file_error(&self) -> CommandError {
        CommandError::usage(format!(
            "{} already exists, and is not a partial download of this file. Move it away, or choose a different \
             name for OUT.",
            self.path.display()
        ))
    }
}

/// Creates a partial file without any pieces. Returns false if a file of that name exists.
///
/// The file gets its name only after its last line is written. Otherwise a crash or a full disk would leave an empty
/// file, which the next run would take for one of the user's.
fn create_if_missing(path: &Path, length: u64, marker: &[u8]) -> io::Result<bool> {
    if path.try_exists()? {
        return Ok(false);
    }
    // Unlike `tempfile_in`, this gives the file the usual permissions, and keeps its hidden name out of errors.
    let draft = tempfile::Builder::new()
        .prefix(".archipel-fetch-")
        .make_in(folder_of(path), |draft| File::create_new(draft))?;
    draft.as_file().write_all_at(marker, length)?;
    draft.as_file().sync_all()?;
    match rename_durably(draft.path(), path) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(error),
    }
}

fn detect_origin(file: &File, length: u64, marker: &[u8]) -> io::Result<Origin> {
    let metadata = file.metadata()?;
    let mut end = vec![0; marker.len()];
    let has_expected_length = metadata.is_file() && metadata.len() == length + marker.len() as u64;
    let is_resumed =
        has_expected_length && file.read_exact_at(&mut end, length).map(|()| end == marker)?;
    Ok(if is_resumed { Origin::Resumed } else { Origin::Unknown })
}

/// Renames a file durably, and never replaces another one. No step leaves an incomplete file under the new name,
/// because that file would block the next run.
fn rename_durably(part: &Path, output: &Path) -> io::Result<()> {
    match fs::hard_link(part, output) {
        Ok(()) => fs::remove_file(part)?,
        Err(error) if error.kind() == ErrorKind::AlreadyExists => return Err(error),
        Err(_) => rename_without_hard_link(part, output)?,
    }
    File::open(folder_of(output))?.sync_all()
}

/// For file systems such as FAT, which have no hard links.
fn rename_without_hard_link(part: &Path, output: &Path) -> io::Result<()> {
    match renameat_with(CWD, part, CWD, output, RenameFlags::NOREPLACE) {
        Ok(()) => Ok(()),
        Err(Errno::EXIST) => Err(ErrorKind::AlreadyExists.into()),
        // Without that flag either, only a file that appears between these two calls can be replaced.
        Err(_) if output.symlink_metadata().is_ok() => Err(ErrorKind::AlreadyExists.into()),
        Err(_) => fs::rename(part, output),
    }
}

fn folder_of(path: &Path) -> &Path {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    folder.unwrap_or_else(|| Path::new("."))
}

fn write_error(path: &Path, error: &io::Error) -> CommandError {
    CommandError::usage(format!(
        "{} cannot be written: {error}. Fix the problem, and run the same command again to resume the download.",
        path.display()
    ))
}

#[cfg(test)]
mod tests {
    use std::{fs, io::ErrorKind};

    use super::rename_without_hard_link;

    #[test]
    fn without_hard_links_a_rename_replaces_nothing_and_leaves_no_placeholder() {
        let folder = tempfile::tempdir().unwrap();
        let [part, output, other] =
            ["part", "output", "other"].map(|name| folder.path().join(name));
        assert_eq!(
            rename_without_hard_link(&part, &output).unwrap_err().kind(),
            ErrorKind::NotFound
        );
        assert!(!output.exists(), "a rename that does not complete leaves nothing behind");

        fs::write(&part, "download").unwrap();
        fs::write(&other, "mine").unwrap();
        assert_eq!(
            rename_without_hard_link(&part, &other).unwrap_err().kind(),
            ErrorKind::AlreadyExists
        );
        rename_without_hard_link(&part, &output).unwrap();
        assert_eq!(
            [other, output].map(|file| fs::read_to_string(file).unwrap()),
            ["mine", "download"]
        );
    }
}
