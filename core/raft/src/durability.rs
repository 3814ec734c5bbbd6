//! Which writes have reached the disk, and how far the log on disk matches the log in memory (ordering rules O1 and
//! O4).
//!
//! The durable end of the log is found by replaying the finished writes in order: a truncation lowers it, entries raise
//! it. Terms are not compared. Each write has its own number, so a write that a truncation has overtaken is never
//! mistaken for the one that replaced it (B25, B27).

use alloc::collections::VecDeque;

use kernel::{Index, Instant, PersistNumber};

use crate::image::image;

/// The writes of one replica that are in flight, and the effect of those that have finished.
#[derive(Clone, Debug)]
pub(crate) struct PersistProgress {
    /// The end of the log on disk after the last finished write.
    end: Index,
    issued: PersistNumber,
    finished: PersistNumber,
    in_flight: VecDeque<Write>,
}

/// How a write changes the end of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogChange {
    /// Entries from this index on are deleted before anything is appended.
    pub(crate) truncate_from: Option<Index>,
    /// The last entry after the write.
    pub(crate) ends_at: Option<Index>,
}

#[derive(Clone, Debug)]
struct Write {
    number: PersistNumber,
    change: LogChange,
    issued_at: Instant,
}

impl PersistProgress {
    /// A replica that starts with a log up to `end`.
    pub(crate) const fn new(end: Index) -> Self {
        Self {
            end,
            issued: PersistNumber::NONE,
            finished: PersistNumber::NONE,
            in_flight: VecDeque::new(),
        }
    }

    /// Records a new write and returns its number.
    pub(crate) fn issue(&mut self, change: LogChange, now: Instant) -> PersistNumber {
        assert_eq!(
            self.issued.0 - self.finished.0,
            self.in_flight.len() as u64,
            "each write is finished or in flight"
        );
        self.issued = self.issued.next();
        self.in_flight.push_back(Write { number: self.issued, change, issued_at: now });
        self.issued
    }

    /// Records that all writes up to `through` are durable.
    pub(crate) fn finish(&mut self, through: PersistNumber) {
        assert!(
            through <= self.issued,
            "only issued writes become durable: {through} of {}",
            self.issued
        );
        while let Some(write) = self.in_flight.pop_front_if(|write| write.number <= through) {
            if let Some(from) = write.change.truncate_from {
                self.end = self.end.min(from.previous());
            }
            if let Some(end) = write.change.ends_at {
                self.end = end;
            }
            self.finished = write.number;
        }
    }

    /// The number of the last write.
    pub(crate) const fn issued(&self) -> PersistNumber {
        self.issued
    }

    /// The number of the last durable write.
    pub(crate) const fn finished(&self) -> PersistNumber {
        self.finished
    }

    /// The last entry that is the same in memory and on disk.
    pub(crate) fn durable_index(&self) -> Index {
        let truncations = self.in_flight.iter().filter_map(|write| write.change.truncate_from);
        truncations.map(Index::previous).fold(self.end, Index::min)
    }

    /// When the oldest write in flight was issued.
    pub(crate) fn oldest_write_at(&self) -> Option<Instant> {
        self.in_flight.front().map(|write| write.issued_at)
    }
}

image!(struct PersistProgress { end, issued, finished, in_flight });

image!(struct Write { number, change, issued_at });

image!(struct LogChange { truncate_from, ends_at });

#[cfg(test)]
mod tests {
    use super::{LogChange, PersistProgress};
    use kernel::{Index, Instant, PersistNumber};

    const NOW: Instant = Instant(0);

    fn append(end: u64) -> LogChange {
        LogChange { truncate_from: None, ends_at: Some(Index(end)) }
    }

    fn replace(from: u64, end: u64) -> LogChange {
        LogChange { truncate_from: Some(Index(from)), ends_at: Some(Index(end)) }
    }

    #[test]
    fn a_finished_write_does_not_make_the_entries_that_replaced_it_durable() {
        let mut durability = PersistProgress::new(Index(4));
        durability.issue(append(6), NOW);
        durability.issue(replace(5, 5), NOW);
        durability.finish(PersistNumber(1));
        assert_eq!(
            durability.durable_index(),
            Index(4),
            "entries 5 and 6 on disk are not those in memory"
        );
        durability.finish(PersistNumber(2));
        assert_eq!(durability.durable_index(), Index(5));
    }

    #[test]
    fn writes_that_finish_together_are_replayed_in_order() {
        let mut durability = PersistProgress::new(Index(0));
        durability.issue(append(9), NOW);
        durability.issue(replace(3, 3), NOW);
        durability.issue(append(7), NOW);
        durability.finish(PersistNumber(3));
        assert_eq!(durability.durable_index(), Index(7));
    }
}
