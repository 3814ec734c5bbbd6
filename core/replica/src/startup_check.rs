//! Checks at every start that the durable tables of a replica match its recovered log.

use core::fmt;

use kernel::{EntryId, Index, TablesMeta};
use log::Recovered;

/// Why the tables and the log do not match. One of them has lost data, so the replica must not start from this disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TablesLogMismatch {
    /// The tables lack entries that the log no longer has.
    TablesBehind {
        /// The last entry that the tables contain.
        applied: Index,
        /// The entry just before the first entry of the log.
        base: Index,
    },
    /// The tables contain entries that the log has lost, although they were acknowledged (B40).
    TablesAhead {
        /// The last entry that the tables contain.
        applied: Index,
        /// The last entry of the log.
        last: Index,
    },
    /// The last entry in the tables is not the one that the log has at this index.
    TablesDiverged {
        /// The last entry that the tables contain.
        applied: EntryId,
    },
}

/// Checks that tables with the metadata `meta` match the log.
///
/// # Errors
/// The reason why the tables and the log do not match.
pub fn check_tables_match_log(
    recovered: &Recovered,
    meta: &TablesMeta,
) -> Result<(), TablesLogMismatch> {
    let applied = meta.applied;
    let base = recovered.base;
    let last = recovered.entries.last().map_or(base, kernel::Entry::id);
    if applied.index < base.index {
        return Err(TablesLogMismatch::TablesBehind { applied: applied.index, base: base.index });
    }
    if applied.index > last.index {
        return Err(TablesLogMismatch::TablesAhead { applied: applied.index, last: last.index });
    }
    let entries = recovered.entries.iter().map(kernel::Entry::id);
    let entry_at_applied =
        core::iter::once(base).chain(entries).find(|id| id.index == applied.index);
    if entry_at_applied == Some(applied) {
        Ok(())
    } else {
        Err(TablesLogMismatch::TablesDiverged { applied })
    }
}

impl TablesLogMismatch {
    /// True if the log has lost data, and not the tables.
    #[must_use]
    pub const fn has_log_lost_data(&self) -> bool {
        matches!(self, Self::TablesAhead { .. })
    }
}

impl fmt::Display for TablesLogMismatch {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TablesBehind { applied, base } => {
                write!(formatter, "it ends at index {applied}, and the log begins after {base}")
            }
            Self::TablesAhead { applied, last } => {
                write!(
                    formatter,
                    "it ends at index {last}, and the tables already hold index {applied}"
                )
            }
            Self::TablesDiverged { applied } => {
                write!(formatter, "it holds {applied}, which is not what the log has there")
            }
        }
    }
}

impl core::error::Error for TablesLogMismatch {}

#[cfg(test)]
mod tests {
    use super::{TablesLogMismatch, check_tables_match_log};
    use alloc::vec::Vec;
    use kernel::{
        Bytes, ClusterId, ClusterTime, DiskId, EntryId, GroupId, Index, Membership, NodeId,
        TablesMeta, Term,
    };
    use log::{DiskOperation, Identity, Limits, Log, Recovered, Recovery};

    /// A recovered empty log.
    fn recovered() -> Recovered {
        let identity = Identity { cluster: ClusterId(1), node: NodeId(1), disk: DiskId(1) };
        let limits = Limits { segment_bytes: 32 << 10, batch_bytes_max: 8 << 10 };
        let (_, operations) = Log::create(identity, limits, GroupId(1), Membership::default());
        let mut bytes = Vec::new();
        let mut segment = None;
        for operation in operations {
            match operation {
                DiskOperation::Create { segment: made, bytes_len } => {
                    segment.get_or_insert(made);
                    bytes.resize(usize::try_from(bytes_len).unwrap(), 0_u8);
                }
                DiskOperation::Write { segment: into, offset, bytes: new }
                    if Some(into) == segment =>
                {
                    let start = usize::try_from(offset).unwrap();
                    bytes[start..start + new.len()].copy_from_slice(&new);
                }
                _ => {}
            }
        }
        let segment = segment.expect("a log begins with a segment");
        let mut recovery = Recovery::new(identity, limits, &[segment]).unwrap();
        recovery.feed(segment, Bytes::from(bytes)).unwrap();
        recovery.finish().unwrap()
    }

    fn meta(index: u64, term: u64) -> TablesMeta {
        TablesMeta {
            applied: EntryId { term: Term(term), index: Index(index) },
            cluster_time: ClusterTime::default(),
            membership: alloc::sync::Arc::default(),
            digest: 0,
        }
    }

    #[test]
    fn tables_that_are_ahead_of_the_log_or_diverge_from_it_do_not_match() {
        let recovered = recovered();
        assert_eq!(check_tables_match_log(&recovered, &meta(0, 0)), Ok(()));
        let ahead = check_tables_match_log(&recovered, &meta(3, 1));
        assert_eq!(
            ahead,
            Err(TablesLogMismatch::TablesAhead { applied: Index(3), last: Index(0) })
        );
        assert!(ahead.is_err_and(|mismatch| mismatch.has_log_lost_data()));
        let apart = check_tables_match_log(&recovered, &meta(0, 1));
        assert!(matches!(apart, Err(TablesLogMismatch::TablesDiverged { .. })), "{apart:?}");
    }
}
