//! The file `controls` in the folder of a running cluster. With it, `archipel fault` finds the controls.

use std::{
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
};

use super::Access;

const FILE: &str = "controls";

/// The file that `archipel up` and `archipel lab up` keep locked while they run in its folder.
pub const LOCK_FILE: &str = "up.lock";

/// The file, which is removed when this value is dropped.
#[derive(Debug)]
pub struct AccessFile(PathBuf);

impl AccessFile {
    /// Writes the file, so that only this user can read it.
    ///
    /// # Errors
    /// If the folder cannot be written.
    pub fn create(folder: &Path, access: &Access) -> io::Result<Self> {
        let path = folder.join(FILE);
        writeln!(host_io::create_private_file(&path)?, "{access}")?;
        Ok(Self(path))
    }

    /// The access to the controls of the cluster in `folder`; `None` if it is not running.
    pub fn read(folder: &Path) -> Option<Access> {
        let access = fs::read_to_string(folder.join(FILE)).ok()?.parse().ok()?;
        // The copy of a running cluster's folder contains the access to the original, but nobody holds its lock.
        let is_unlocked =
            File::open(folder.join(LOCK_FILE)).is_ok_and(|lock| lock.try_lock_shared().is_ok());
        if is_unlocked { None } else { Some(access) }
    }
}

impl Drop for AccessFile {
    fn drop(&mut self) {
        // An error is ignored: if the file is left behind, commands just report that the controls do not respond.
        let _ = fs::remove_file(&self.0);
    }
}
