//! Temporary folders. They are in memory where there is room, because each node begins by writing 32 MiB of zeros, and
//! the tests start hundreds of nodes. `TMPDIR` names another place; CI sets it for the long tests.

use std::{
    env, fs,
    ops::Deref,
    path::{Path, PathBuf},
    process,
    sync::{
        OnceLock,
        atomic::{AtomicU32, Ordering},
    },
    thread,
};

use rustix::fs::{StatVfsMountFlags, statvfs};

const MEMORY: &str = "/dev/shm";
/// The free space that [`MEMORY`] needs for the tests that run at one time.
const MEMORY_BYTES_MIN: u64 = 4 << 30;

/// The folder that contains all temporary folders.
fn parent() -> &'static Path {
    static PARENT: OnceLock<PathBuf> = OnceLock::new();
    PARENT.get_or_init(|| {
        // Some tests write programs and run them.
        let is_usable = statvfs(MEMORY).is_ok_and(|memory| {
            memory.f_bavail * memory.f_frsize >= MEMORY_BYTES_MIN
                && !memory.f_flag.intersects(StatVfsMountFlags::NOEXEC | StatVfsMountFlags::RDONLY)
        });
        if is_usable && env::var_os("TMPDIR").is_none() { MEMORY.into() } else { env::temp_dir() }
    })
}

/// An empty folder that no other test has. It is removed when this value is dropped, unless the test has failed.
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
