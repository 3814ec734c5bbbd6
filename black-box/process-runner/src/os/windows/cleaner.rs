//! [`Cleaner`]: removes the folders of labs that were killed. Their nodes have ended with their job objects.

use std::{
    fs::{self, File},
    io,
    os::windows::fs::OpenOptionsExt,
    path::Path,
};

use crate::workspace::FOLDER_PREFIX;

/// A file in the folder that cannot be deleted while its lab runs.
const IN_USE: &str = "in-use";

/// Keeps the file [`IN_USE`] open.
#[derive(Debug)]
pub(crate) struct Cleaner(Option<File>);

impl Cleaner {
    /// Creates a folder in the user's temporary folder. If the lab is killed, the next lab to start removes it.
    pub(crate) fn create_folder(folder: &Path) -> io::Result<Self> {
        for other in folder.parent().into_iter().flat_map(fs::read_dir).flatten().flatten() {
            if other.file_name().to_string_lossy().starts_with(FOLDER_PREFIX)
                && fs::remove_file(other.path().join(IN_USE)).is_ok()
            {
                let _ = fs::remove_dir_all(other.path());
            }
        }
        fs::create_dir(folder)?;
        let in_use =
            File::options().write(true).create_new(true).share_mode(0).open(folder.join(IN_USE));
        Ok(Self(Some(in_use?)))
    }

    /// Allows the folder to be removed.
    pub(crate) fn finish(&mut self) {
        drop(self.0.take());
    }
}
