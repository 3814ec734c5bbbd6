//! CPU time and memory of processes, and their use of disks, as Linux reports them.

use std::{fs, os::unix::fs::MetadataExt as _, path::Path, time::Duration};

/// The length of a clock tick in `/proc`. It is a hundredth of a second on all common systems.
const TICK: Duration = Duration::from_millis(10);

/// The index of the flushes in a disk's counters (Linux, `Documentation/block/stat.rst`).
const FLUSHES: usize = 15;

/// The CPU time of a process, in user and kernel mode.
pub(crate) fn cpu_time(pid: u32) -> Duration {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    TICK * ticks(&stat)
}

/// Adds fields 14 and 15. The second field is a name in brackets, which may contain spaces.
fn ticks(stat: &str) -> u32 {
    let fields = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    let times = fields.split_whitespace().skip(11).take(2);
    times.filter_map(|field| field.parse::<u32>().ok()).sum()
}

/// The resident memory of a process, in bytes.
pub(crate) fn resident_bytes(pid: u32) -> u64 {
    counter(pid, "status", "VmRSS:") * 1024
}

/// The bytes that a process has written to disks, with those of its children that have ended.
pub(crate) fn written_bytes(pid: u32) -> u64 {
    counter(pid, "io", "write_bytes:")
}

/// The number after `name` in a file about a process; 0 if there is none.
fn counter(pid: u32, file: &str, name: &str) -> u64 {
    let text = fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
    let line = text.lines().find_map(|line| line.strip_prefix(name));
    line.and_then(|line| line.split_whitespace().next()?.parse().ok()).unwrap_or_default()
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
    let (major, minor) = (device >> 8 & 0xfff, device & 0xff | device >> 12 & 0xfff00);
    let stat = fs::read_to_string(format!("/sys/dev/block/{major}:{minor}/stat")).ok()?;
    stat.split_whitespace().nth(FLUSHES)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::{cpu_time, resident_bytes, ticks};

    #[test]
    fn a_name_may_have_spaces_and_brackets() {
        let stat = "7 (a ) b) S 1 7 7 0 -1 4194560 100 0 0 0 30 12 0 0 20 0 1 0 100 1000 200";
        assert_eq!(ticks(stat), 42);
    }

    #[test]
    fn a_process_has_memory_and_a_missing_one_has_nothing() {
        assert!(resident_bytes(std::process::id()) > 0);
        assert_eq!(resident_bytes(u32::MAX), 0);
        assert!(cpu_time(u32::MAX).is_zero());
    }
}
