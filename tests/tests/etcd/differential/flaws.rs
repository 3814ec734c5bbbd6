//! Faulty servers for testing the comparison: some operations are changed slightly on the second server. Each flaw must
//! be detected, otherwise the comparison would also miss such a bug of ours.

use etcd_messages::etcdserverpb::compare::{CompareResult, TargetUnion};

use super::operation::Operation;

/// One kind of fault.
pub(crate) struct Flaw {
    pub(crate) name: &'static str,
    /// Changes an operation for the second server.
    pub(crate) change: fn(Operation) -> Operation,
}

/// Examples of bugs that a server could have.
pub(crate) const FLAWS: &[Flaw] = &[
    Flaw { name: "a limit of three returns two keys", change: limits_too_much },
    Flaw { name: "a put ignores its lease", change: forgets_leases },
    Flaw { name: "greater is treated as greater or equal", change: compares_loosely },
    Flaw { name: "a watch for puts also delivers deletions", change: ignores_filters },
    Flaw { name: "a watch of a past revision starts one revision too late", change: starts_late },
    Flaw { name: "a compaction stops one revision too early", change: compacts_less },
];

fn limits_too_much(mut operation: Operation) -> Operation {
    if let Operation::Range(range) = &mut operation
        && range.limit == 3
    {
        range.limit = 2;
    }
    operation
}

fn forgets_leases(mut operation: Operation) -> Operation {
    if let Operation::Put(put) = &mut operation {
        put.lease = 0;
    }
    operation
}

/// Replaces "version greater than n" by "version at least n".
fn compares_loosely(mut operation: Operation) -> Operation {
    if let Operation::Txn(txn) = &mut operation {
        for compare in &mut txn.compare {
            if let Some(TargetUnion::Version(version)) = &mut compare.target_union
                && compare.result == CompareResult::Greater as i32
            {
                *version -= 1;
            }
        }
    }
    operation
}

fn ignores_filters(mut operation: Operation) -> Operation {
    if let Operation::Watch { create, .. } = &mut operation {
        create.filters.retain(|filter| *filter == 0);
    }
    operation
}

fn starts_late(mut operation: Operation) -> Operation {
    if let Operation::Watch { create, .. } = &mut operation
        && create.start_revision > 0
    {
        create.start_revision += 1;
    }
    operation
}

fn compacts_less(mut operation: Operation) -> Operation {
    if let Operation::Compact { revision, .. } = &mut operation {
        *revision -= 1;
    }
    operation
}

/// Whether the flaw changes this operation.
pub(crate) fn touches(flaw: &Flaw, operation: &Operation) -> bool {
    (flaw.change)(operation.clone()) != *operation
}
