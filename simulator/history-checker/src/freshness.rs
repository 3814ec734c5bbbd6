//! [`FreshnessCheck`]: checks reads that may be stale. A session never reads older data than before, a read with
//! bounded staleness is not older than its bound, and every value that is read was once the current one.
//!
//! Changes and reads name the log entries that they saw, so nothing has to be searched.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};

/// A change that was acknowledged to a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The key.
    pub key: Vec<u8>,
    /// The log entry that made the change.
    pub entry: u64,
    /// When it was acknowledged, in nanoseconds of virtual time.
    pub acknowledged_ns: u64,
    /// The new value. `None` if the key was deleted.
    pub value: Option<Vec<u8>>,
}

/// The oldest state that a read may return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FreshnessBound {
    /// This log entry and all before it must be applied.
    Entry(u64),
    /// All changes that were acknowledged before this moment, in nanoseconds of virtual time, must be applied.
    AcknowledgedBefore(u64),
}

/// The result of a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedRead {
    /// The key.
    pub key: Vec<u8>,
    /// The oldest state that it may return.
    pub bound: FreshnessBound,
    /// The last log entry that was applied to the tables.
    pub applied_entry: u64,
    /// The log entry that last wrote the key. 0 if there was no such key.
    pub written_by: u64,
    /// The value.
    pub value: Option<Vec<u8>>,
}

/// All acknowledged changes and all reads.
#[derive(Clone, Debug, Default)]
pub struct FreshnessCheck {
    changes: BTreeMap<Vec<u8>, BTreeMap<u64, Change>>,
    /// For each time of an acknowledgement, the last entry acknowledged by then.
    acknowledged: BTreeMap<u64, u64>,
    /// Keys that may have been deleted: the outcome of a deletion is unknown.
    maybe_deleted: BTreeSet<Vec<u8>>,
    reads: Vec<ObservedRead>,
}

impl FreshnessCheck {
    /// Adds a change that was acknowledged.
    pub fn add_change(&mut self, change: Change) {
        let latest = self.acknowledged.last_key_value().map_or(0, |(_, entry)| *entry);
        self.acknowledged.insert(change.acknowledged_ns, latest.max(change.entry));
        self.changes.entry(change.key.clone()).or_default().insert(change.entry, change);
    }

    /// Notes that the outcome of a deletion of this key is unknown.
    pub fn add_unknown_deletion(&mut self, key: Vec<u8>) {
        self.maybe_deleted.insert(key);
    }

    /// Adds a read.
    pub fn add_read(&mut self, read: ObservedRead) {
        self.reads.push(read);
    }

    /// The number of reads.
    #[must_use]
    pub const fn read_count(&self) -> usize {
        self.reads.len()
    }

    /// Describes the first read that is too stale or returned an impossible value.
    #[must_use]
    pub fn find_violation(&self) -> Option<String> {
        self.reads.iter().find_map(|read| self.check_read(read))
    }

    fn check_read(&self, read: &ObservedRead) -> Option<String> {
        let key = String::from_utf8_lossy(&read.key);
        let entry_min = match read.bound {
            FreshnessBound::Entry(entry) => entry,
            FreshnessBound::AcknowledgedBefore(moment) => {
                self.acknowledged.range(..moment).next_back().map_or(0, |(_, entry)| *entry)
            }
        };
        if read.applied_entry < entry_min {
            let last = read.applied_entry;
            return Some(format!(
                "a read of {key} saw the state at entry {last}, but had to see the one at entry {entry_min}"
            ));
        }
        let (_, change) = self.changes.get(&read.key)?.range(..=read.applied_entry).next_back()?;
        let is_missing = read.written_by == 0;
        let is_explained = if is_missing {
            change.value.is_none() || self.maybe_deleted.contains(&read.key)
        } else if read.written_by == change.entry {
            read.value == change.value
        } else {
            // The read must have seen a later write, whose acknowledgement never arrived.
            read.written_by > change.entry
        };
        (!is_explained).then(|| {
            format!(
                "a read of {key} at entry {} returned what entry {} had written, but entry {} had changed it",
                read.applied_entry, read.written_by, change.entry
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Change, FreshnessBound, FreshnessCheck, ObservedRead};

    fn check_one_read(read: ObservedRead) -> Option<alloc::string::String> {
        let mut check = FreshnessCheck::default();
        for (entry, value) in [(3, Some(b"a".to_vec())), (7, Some(b"b".to_vec()))] {
            check.add_change(Change {
                key: b"k".to_vec(),
                entry,
                acknowledged_ns: entry * 100,
                value,
            });
        }
        check.add_read(read);
        check.find_violation()
    }

    fn read(
        bound: FreshnessBound,
        applied_entry: u64,
        written_by: u64,
        value: &str,
    ) -> ObservedRead {
        let value = (!value.is_empty()).then(|| value.as_bytes().to_vec());
        ObservedRead { key: b"k".to_vec(), bound, applied_entry, written_by, value }
    }

    #[test]
    fn an_old_value_may_be_read_within_the_bound() {
        assert_eq!(check_one_read(read(FreshnessBound::Entry(0), 5, 3, "a")), None);
        assert_eq!(check_one_read(read(FreshnessBound::Entry(3), 5, 3, "a")), None);
        assert_eq!(check_one_read(read(FreshnessBound::AcknowledgedBefore(700), 5, 3, "a")), None);
        assert_eq!(check_one_read(read(FreshnessBound::Entry(0), 9, 8, "unknown")), None);
        assert_eq!(check_one_read(read(FreshnessBound::Entry(0), 2, 0, "")), None);
    }

    #[test]
    fn a_read_that_is_too_old_or_impossible_is_reported() {
        assert!(
            check_one_read(read(FreshnessBound::Entry(6), 5, 3, "a"))
                .unwrap()
                .contains("had to see")
        );
        assert!(
            check_one_read(read(FreshnessBound::AcknowledgedBefore(701), 5, 3, "a"))
                .unwrap()
                .contains("had to see")
        );
        assert!(
            check_one_read(read(FreshnessBound::Entry(0), 7, 3, "a"))
                .unwrap()
                .contains("had changed it")
        );
        assert!(
            check_one_read(read(FreshnessBound::Entry(0), 5, 0, ""))
                .unwrap()
                .contains("had changed it")
        );
        assert!(check_one_read(read(FreshnessBound::Entry(0), 5, 3, "b")).is_some());
    }
}
