//! Resolves a command name to candidate executables.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

/// The files for a command in these folders, the preferred one first. They need not exist.
pub(crate) fn candidates(name: &Path, folders: Vec<PathBuf>) -> Vec<PathBuf> {
    folders.into_iter().map(|folder| folder.join(name)).collect()
}

pub(crate) fn is_executable(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}
