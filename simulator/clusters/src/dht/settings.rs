//! Settings of the hash table. It is larger and slower than a Raft cluster.

use engine::Settings;
use kernel::Rng;

const MILLISECOND: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MILLISECOND;
const MINUTE: u64 = 60 * SECOND;

/// Adapts the settings of a Raft cluster to the hash table. The links stay as they were drawn.
pub(crate) fn adjust(settings: &mut Settings, is_fault_free: bool) {
    let mut rng = Rng::new(settings.seed ^ 0x6f70_656e);
    settings.spares = 0;
    settings.progress_ns_max = 3 * MINUTE;
    if is_fault_free {
        settings.nodes = 16;
        settings.clients.keys = 3;
        return;
    }
    settings.nodes = rng.between(10, 50);
    settings.chaos_ns = rng.between(30, 150) * MINUTE;
    settings.fault_every_ns = rng.between(2, 20) * MINUTE;
    settings.clients.keys = rng.between(1, 6);
    settings.clients.think_ns = rng.between(10, 120) * SECOND;
}

/// How long it takes until all initial nodes have joined, in nanoseconds.
pub(super) const fn startup_ns(settings: &Settings, is_fault_free: bool) -> u64 {
    settings.nodes * if is_fault_free { 250 * MILLISECOND } else { 2 * SECOND }
}
