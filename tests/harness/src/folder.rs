//! Temporary folders.

use std::{
    fs,
    ops::Deref,
    path::{Path, PathBuf},
    process,
    sync::{
        OnceLock,
        atomic::{AtomicU32, Ordering},
    },
    thread,
};

/// The folder that contains all temporary folders.
fn parent() -> &'static Path {
    static PARENT: OnceLock<PathBuf> = OnceLock::new();
    PARENT.get_or_init(|| {
        // The open-file limit is raised here because every test that opens many files creates a folder first. 1024 is
        // the usual limit on Linux.
        #[cfg(unix)]
        crate::os::raise_open_files(1024);
        crate::os::temporary_folder()
    })
}

/// An empty folder that is unique to one test. It is removed when this value is dropped, unless the test has failed.
#[derive(Debug)]
pub struct Folder(PathBuf);

impl Folder {
    /// Creates a folder with `name` in its name.
    ///
    /// # Panics
    /// If the system's temporary folder cannot be written.
    #[must_use]
    pub fn new(name: &str) -> Self {
        static CREATED: AtomicU32 = AtomicU32::new(0);
        let number = CREATED.fetch_add(1, Ordering::Relaxed);
        let path = parent().join(format!("archipel-{name}-{}-{number}", process::id()));
        let _ = fs::remove_dir_all(&path);
        fs::create_dir_all(&path).expect("there is room for temporary files");
        Self(path)
    }

    /// The folder's path.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Deref for Folder {
    type Target = Path;

    fn deref(&self) -> &Path {
        &self.0
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("The folder {} is kept.", self.0.display());
        } else {
            let _ = fs::remove_dir_all(&self.0);
        }
    }
}
