//! Files and folders on Windows. They inherit the access of their folder, which is private below a user's profile.

use std::{
    fs::{self, File, OpenOptions},
    io,
    path::Path,
};

/// Where `fsck` puts what it finds, on a disk that Linux has used.
pub(crate) const LOST_AND_FOUND: &str = "lost+found";

/// Creates a folder and its missing parents.
///
/// # Errors
/// An error of the system.
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)
}

/// Creates an empty file, or replaces an existing one.
///
/// # Errors
/// An error of the system.
pub fn create_private_file(path: &Path) -> io::Result<File> {
    File::create(path)
}

/// Options that create files.
#[must_use]
pub fn private_options() -> OpenOptions {
    File::options()
}

/// A stub: only a node needs this, and nodes do not run on Windows.
///
/// # Errors
/// Always.
pub fn make_private(_: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
