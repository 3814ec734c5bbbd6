//! The statistics of this process for `INFO`, which needs a number for each field: 0 if the OS does not report it.

use framework::process_usage;

/// Memory in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Memory {
    pub(super) resident_bytes: u64,
    /// The peak resident memory.
    pub(super) peak_bytes: u64,
    /// The total memory of the machine.
    pub(super) total_bytes: u64,
}

/// The CPU time of this process in seconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct CpuTime {
    pub(super) system_s: f64,
    pub(super) user_s: f64,
}

pub(super) fn memory() -> Memory {
    Memory {
        resident_bytes: process_usage::resident_bytes().unwrap_or_default(),
        peak_bytes: process_usage::peak_bytes().unwrap_or_default(),
        total_bytes: process_usage::machine_bytes().unwrap_or_default(),
    }
}

pub(super) fn cpu_time() -> CpuTime {
    let time = process_usage::cpu_time().unwrap_or_default();
    CpuTime { user_s: time.user.as_secs_f64(), system_s: time.system.as_secs_f64() }
}
