//! What the system reports of this process and the machine; zeros where it has no `/proc`.

use std::fs;

/// The CPU time in the files of `/proc` has this many units a second.
const TICKS_PER_SECOND: f64 = 100.0;

/// Memory in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Memory {
    pub(super) resident_bytes: u64,
    /// The most that was resident.
    pub(super) peak_bytes: u64,
    /// That of the machine.
    pub(super) total_bytes: u64,
}

/// The CPU time of this process in seconds.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CpuTime {
    pub(super) system_s: f64,
    pub(super) user_s: f64,
}

/// A field such as `VmRSS:  1234 kB`.
fn kib_field(text: &str, name: &str) -> u64 {
    let line = text.lines().find_map(|line| line.strip_prefix(name));
    let number = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    number.unwrap_or_default() << 10
}

pub(super) fn memory() -> Memory {
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    let (status, machine) = (read("/proc/self/status"), read("/proc/meminfo"));
    Memory {
        resident_bytes: kib_field(&status, "VmRSS:"),
        peak_bytes: kib_field(&status, "VmHWM:"),
        total_bytes: kib_field(&machine, "MemTotal:"),
    }
}

pub(super) fn cpu_time() -> CpuTime {
    let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let fields = stat.rsplit_once(") ").map_or("", |(_, fields)| fields);
    let seconds = |index| {
        let ticks = fields.split(' ').nth(index).and_then(|ticks| ticks.parse::<f64>().ok());
        ticks.unwrap_or_default() / TICKS_PER_SECOND
    };
    CpuTime { user_s: seconds(11), system_s: seconds(12) }
}

#[cfg(test)]
mod tests {
    use super::kib_field;

    #[test]
    fn a_field_is_read_in_bytes() {
        assert_eq!(kib_field("VmHWM:\t 20 kB\nVmRSS:\t  12 kB\n", "VmRSS:"), 12 << 10);
        assert_eq!(kib_field("", "VmRSS:"), 0);
    }
}
