//! [`Marker`]: what a restore records in a data folder for the next start of its node.
//!
//! A marker is an empty folder. It is created atomically, and the host tolerates it in a data folder that contains no
//! node yet.

use std::{fs, io, path::Path};

/// The name of a marker.
#[derive(Clone, Copy)]
pub(super) struct Marker(&'static str);

/// A restore or an import has begun. This means nothing once the folder contains a node.
pub(super) const UNFINISHED: Marker = Marker("unfinished-restore");

/// The node must turn authentication on before it admits clients.
pub(super) const ENABLE_AUTH: Marker = Marker("enable-auth");

impl Marker {
    pub(super) fn is_in(self, folder: &Path) -> bool {
        folder.join(self.0).exists()
    }

    /// Creates the marker durably, and the data folder too if it is missing.
    pub(super) fn create(self, folder: &Path) -> io::Result<()> {
        host_io::create_private_folder(&folder.join(self.0))
    }

    pub(super) fn remove(self, folder: &Path) -> io::Result<()> {
        // A file manager may have left a file in it.
        if self.is_in(folder) { fs::remove_dir_all(folder.join(self.0)) } else { Ok(()) }
    }
}
