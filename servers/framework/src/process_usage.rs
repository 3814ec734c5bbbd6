//! The memory, the processor time and the open files of this process. A figure is `None` if the system does not report
//! it, as on Linux without `/proc`.

use std::{fs, time::Duration};

pub use system::{cpu_time, machine_bytes, peak_bytes, resident_bytes};

/// The processor time that this process has used.
#[derive(Clone, Copy, Debug, Default)]
pub struct CpuTime {
    /// In its own code.
    pub user: Duration,
    /// In the kernel.
    pub system: Duration,
}

/// The number of open files.
pub(crate) fn open_files() -> Option<u64> {
    fs::read_dir(system::OPEN_FILES).ok().map(|files| files.count() as u64)
}

#[cfg(not(target_os = "macos"))]
mod system {
    use std::{fs, time::Duration};

    use super::CpuTime;

    pub(super) const OPEN_FILES: &str = "/proc/self/fd";

    /// The unit of times in `/proc`.
    const TICK_MS: u64 = 10;

    /// The resident memory of this process.
    pub fn resident_bytes() -> Option<u64> {
        read_size("/proc/self/status", "VmRSS:")
    }

    /// The most memory that was resident.
    pub fn peak_bytes() -> Option<u64> {
        read_size("/proc/self/status", "VmHWM:")
    }

    /// The memory of the machine.
    pub fn machine_bytes() -> Option<u64> {
        read_size("/proc/meminfo", "MemTotal:")
    }

    /// The processor time since the start.
    pub fn cpu_time() -> Option<CpuTime> {
        let stat = fs::read_to_string("/proc/self/stat").ok()?;
        // The name of the program is in parentheses, and may contain spaces.
        let mut fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11);
        let mut time =
            || Some(Duration::from_millis(fields.next()?.parse::<u64>().ok()? * TICK_MS));
        Some(CpuTime { user: time()?, system: time()? })
    }

    /// Reads a line such as `VmRSS:  1234 kB`.
    fn read_size(path: &str, name: &str) -> Option<u64> {
        let text = fs::read_to_string(path).ok()?;
        let line = text.lines().find_map(|line| line.strip_prefix(name))?;
        Some(line.split_whitespace().next()?.parse::<u64>().ok()? << 10)
    }
}

#[cfg(target_os = "macos")]
mod system {
    use std::time::Duration;

    use nix::sys::{
        resource::{UsageWho, getrusage},
        time::{TimeVal, TimeValLike},
    };

    use super::CpuTime;

    pub(super) const OPEN_FILES: &str = "/dev/fd";

    /// The resident memory of this process.
    pub fn resident_bytes() -> Option<u64> {
        memory_stats::memory_stats().map(|memory| memory.physical_mem as u64)
    }

    /// The most memory that was resident.
    pub fn peak_bytes() -> Option<u64> {
        getrusage(UsageWho::RUSAGE_SELF).ok()?.max_rss().try_into().ok()
    }

    /// The memory of the machine, which is not read on macOS.
    pub const fn machine_bytes() -> Option<u64> {
        None
    }

    /// The processor time since the start.
    pub fn cpu_time() -> Option<CpuTime> {
        let usage = getrusage(UsageWho::RUSAGE_SELF).ok()?;
        let duration =
            |time: TimeVal| Duration::from_micros(time.num_microseconds().unsigned_abs());
        Some(CpuTime { user: duration(usage.user_time()), system: duration(usage.system_time()) })
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::{cpu_time, open_files, peak_bytes, resident_bytes};

    #[test]
    fn the_processor_time_increases_with_work() {
        let total = || cpu_time().map(|time| time.user + time.system).unwrap();
        let (before, started_at) = (total(), Instant::now());
        while started_at.elapsed() < Duration::from_secs(10) && total() == before {}
        assert!(total() > before);
    }

    #[test]
    fn memory_is_reported_in_bytes() {
        assert!(resident_bytes().unwrap() > 1 << 20);
        assert!(peak_bytes().unwrap() > 1 << 20);
        assert!(open_files().unwrap() >= 3);
    }
}
