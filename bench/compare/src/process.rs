//! CPU time and memory of processes, and their use of disks, as Linux reports them.

use std::{fs, os::unix::fs::MetadataExt as _, path::Path, time::Duration};

use process_table::proc_fs;

/// The index of the flushes in a disk's counters (Linux, `Documentation/block/stat.rst`).
const FLUSHES: usize = 15;

/// The CPU time of a process, in user and kernel mode.
pub(crate) fn cpu_time(pid: u32) -> Duration {
    proc_fs::find(pid).unwrap_or_default().cpu_time
}

/// The resident memory of a process, in bytes.
pub(crate) fn resident_bytes(pid: u32) -> u64 {
    proc_fs::resident_bytes(pid).unwrap_or(0)
}

/// The peak resident memory of a process, in bytes.
pub(crate) fn peak_bytes(pid: u32) -> u64 {
    proc_fs::peak_bytes(pid).unwrap_or(0)
}

/// The bytes that a process has written to disks, with those of its children that have ended.
pub(crate) fn written_bytes(pid: u32) -> u64 {
    proc_fs::size_bytes(&format!("{pid}/io"), "write_bytes").unwrap_or(0)
}

/// The space that a file takes on its disk, or a folder with everything in it.
pub(crate) fn disk_bytes(path: &Path) -> u64 {
    let own = fs::metadata(path).map_or(0, |metadata| metadata.blocks() * 512);
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    own + entries.map(|entry| disk_bytes(&entry.path())).sum::<u64>()
}

/// How often the disk of a folder was flushed since the system started. `None` if the folder is not on a disk of its
/// own.
pub(crate) fn flushes(folder: &Path) -> Option<u64> {
    let device = fs::metadata(folder).ok()?.dev();
    let major = device >> 8 & 0xfff;
    let minor = device & 0xff | device >> 12 & 0xfff00;
    let stat = fs::read_to_string(format!("/sys/dev/block/{major}:{minor}/stat")).ok()?;
    stat.split_whitespace().nth(FLUSHES)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::{cpu_time, resident_bytes};

    #[test]
    fn usage_is_reported_for_a_running_process_but_not_for_a_missing_one() {
        assert!(resident_bytes(std::process::id()) > 0);
        assert_eq!(resident_bytes(u32::MAX), 0);
        assert!(cpu_time(u32::MAX).is_zero());
    }
}
