//! Decides whether a read needs the leader, or can use the replica's own tables.
//!
//! ```text
//!   Linearizable  ask the leader for a read index, apply that entry, read
//!   MaxStaleness  the same, unless the last read index is recent enough
//!   AtLeast       apply that entry, read
//! ```
//! No clocks are compared. The age of the tables is counted from the moment at which their own node requested the last
//! read index.

use core::{
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use kernel::{Index, Instant};

/// How fresh the result of a read must be.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Freshness {
    /// Linearizable: the read sees everything that was committed when it was requested.
    #[default]
    Linearizable,
    /// Bounded staleness: the read sees everything that was committed this long before.
    MaxStaleness(Duration),
    /// The read sees this entry and all before it, such as the client's own writes.
    AtLeast(Index),
}

/// What a read must wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadPath {
    /// A read index from the leader.
    AskLeader,
    /// Until the replica has applied this entry.
    WaitForIndex(Index),
}

/// The time at which the replica requested the latest read index that it has since received and applied. Earlier
/// incarnations do not count, because a crash takes the tables back to the last flush.
#[derive(Debug, Default)]
pub struct LastReadIndex(AtomicU64);

impl LastReadIndex {
    /// Records that the tables contain everything that was committed at `requested_at`.
    pub fn record(&self, requested_at: Instant) {
        self.0.fetch_max(requested_at.0.max(1), Ordering::AcqRel);
    }

    /// What a read that starts now must wait for.
    #[must_use]
    pub fn read_path(&self, freshness: Freshness, now: Instant) -> ReadPath {
        let requested_at = Instant(self.0.load(Ordering::Acquire));
        match freshness {
            // Without a read index in this incarnation, the tables may be older than in the previous one.
            _ if requested_at == Instant(0) => ReadPath::AskLeader,
            Freshness::AtLeast(index) => ReadPath::WaitForIndex(index),
            Freshness::MaxStaleness(age) if now.since(requested_at) <= age => {
                ReadPath::WaitForIndex(Index(0))
            }
            Freshness::MaxStaleness(_) | Freshness::Linearizable => ReadPath::AskLeader,
        }
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use kernel::{Index, Instant};

    use super::{Freshness, LastReadIndex, ReadPath};

    #[test]
    fn the_leader_is_asked_only_if_the_tables_are_too_old() {
        let last_read_index = LastReadIndex::default();
        let within = Freshness::MaxStaleness(Duration::from_nanos(100));
        for freshness in [Freshness::Linearizable, within, Freshness::AtLeast(Index(7))] {
            assert_eq!(
                last_read_index.read_path(freshness, Instant(50)),
                ReadPath::AskLeader,
                "no read index was requested yet"
            );
        }
        last_read_index.record(Instant(1_000));
        last_read_index.record(Instant(900));
        assert_eq!(
            last_read_index.read_path(Freshness::Linearizable, Instant(1_000)),
            ReadPath::AskLeader
        );
        assert_eq!(
            last_read_index.read_path(within, Instant(1_100)),
            ReadPath::WaitForIndex(Index(0))
        );
        assert_eq!(last_read_index.read_path(within, Instant(1_101)), ReadPath::AskLeader);
        assert_eq!(
            last_read_index.read_path(Freshness::AtLeast(Index(7)), Instant(9_999)),
            ReadPath::WaitForIndex(Index(7))
        );
    }
}
