//! The work limit of entries. It is the same on all replicas of a group, so that they refuse the same entries.

use kernel::{Entry, EntryKind, FormatVersion, Rng, tables::WORK_MAX};

/// From this format on, an entry that exceeds the limit is rolled back and refused.
pub(super) const LIMITED: FormatVersion = FormatVersion(6);

/// The small limits of tests are powers of two below 2 to this power.
const SMALL_LIMIT_BITS: u64 = 9;

/// The work limit of each entry.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct WorkLimit {
    /// For tests: one in this many commands gets a small limit.
    pub(super) small_one_in: Option<u64>,
}

impl WorkLimit {
    /// The limit of `entry` in a group that writes `format`.
    pub(super) fn for_entry(self, entry: &Entry, format: FormatVersion) -> u64 {
        // Ticks keep the usual limit, because timers must fire eventually.
        let small_one_in =
            if entry.kind() == EntryKind::Command { self.small_one_in } else { None };
        if let Some(one_in) = small_one_in {
            let mut rng = Rng::new(entry.id().index.0 ^ entry.id().term.0.rotate_left(32));
            if rng.ratio(1, one_in) {
                return 1 << rng.below(SMALL_LIMIT_BITS);
            }
        }
        if format < LIMITED { u64::MAX } else { WORK_MAX }
    }
}
