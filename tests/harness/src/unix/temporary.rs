//! The location of temporary folders. They are kept in memory if there is room, because each node begins by writing
//! many megabytes of zeros, and the tests start hundreds of nodes. `TMPDIR` overrides the location; CI sets it for the
//! long tests.

use std::{
    env,
    path::{Path, PathBuf},
};

use rustix::fs::{StatVfsMountFlags, statvfs};

const MEMORY: &str = "/dev/shm";
/// The free space that [`MEMORY`] needs for the tests that run at one time.
const MEMORY_BYTES_MIN: u64 = 4 << 30;

#[cfg(target_os = "linux")]
const NO_PROGRAMS: StatVfsMountFlags = StatVfsMountFlags::NOEXEC;
#[cfg(not(target_os = "linux"))]
const NO_PROGRAMS: StatVfsMountFlags = StatVfsMountFlags::empty();

pub(crate) fn is_in_memory(folder: &Path) -> bool {
    folder.starts_with(MEMORY)
}

pub(crate) fn temporary_folder() -> PathBuf {
    // The folder must allow execution, because some tests write programs and run them.
    let is_usable = statvfs(MEMORY).is_ok_and(|memory| {
        memory.f_bavail * memory.f_frsize >= MEMORY_BYTES_MIN
            && !memory.f_flag.intersects(StatVfsMountFlags::RDONLY | NO_PROGRAMS)
    });
    let folder =
        if is_usable && env::var_os("TMPDIR").is_none() { MEMORY.into() } else { env::temp_dir() };
    // On macOS the path contains a symbolic link. It is resolved here, because programs print the resolved path.
    folder.canonicalize().expect("the system's temporary folder exists")
}
