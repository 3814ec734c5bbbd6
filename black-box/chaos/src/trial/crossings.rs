//! Finds data that has crossed a partition: a write that was acknowledged on one side, and read on the other.

use std::{collections::BTreeMap, time::Duration};

use super::Testbed;
use crate::{Fault, Operation, config::Protocol};

/// How many writes from each side of a partition are read back on the other side.
const CROSSING_READS: usize = 4;

/// Reads the latest writes from each side of the active partitions on the other side. If a partition works, no read
/// finds them.
pub(super) fn read_across_cuts(bed: &mut Testbed<'_>) {
    let cuts: Vec<Fault> =
        bed.faults.active().filter(|fault| fault.is_isolation).cloned().collect();
    for cut in cuts {
        let others = bed.all_but(&cut.nodes);
        for (writers, readers) in [(&cut.nodes, &others), (&others, &cut.nodes)] {
            let newest_first = bed.recorder.operations.iter().rev();
            let writes = newest_first
                .take_while(|operation| operation.began > cut.began)
                .filter(|write| write.is_acknowledged_write() && writers.contains(&write.node));
            let reads: Vec<_> = writes
                .take(CROSSING_READS)
                .filter_map(|write| bed.workload.read_back(write))
                .collect();
            for &node in readers {
                for read in &reads {
                    bed.try_send(node, read.clone());
                }
            }
        }
    }
}

/// True if data is getting out of the latest active partition, so waiting longer is pointless.
pub(super) fn is_cut_bypassed(bed: &Testbed<'_>) -> bool {
    let Some(cut) = bed.faults.active().rfind(|fault| fault.is_isolation) else { return false };
    // An adapter may find the new leader on its own, which only looks as if data crossed the partition.
    let is_adapter = bed.config.client.protocol == Protocol::Adapter;
    let is_inside = |write: &Operation| cut.nodes.contains(&write.node);
    bed.cluster.bypass().is_some()
        || (!is_adapter && find(&bed.recorder.operations, cut, is_inside).is_some())
}

/// Finds a write that `is_chosen` accepts, and a read that returned it on the other side of the partition.
pub(super) fn find<'a>(
    operations: &'a [Operation],
    cut: &Fault,
    is_chosen: impl Fn(&Operation) -> bool,
) -> Option<[&'a Operation; 2]> {
    let during = || between(operations, cut.began, cut.ended);
    let writes = during().filter(|write| write.is_acknowledged_write() && is_chosen(write));
    let writes: BTreeMap<&str, &Operation> =
        writes.filter_map(|write| Some((write.stored()?, write))).collect();
    during().find_map(|read| {
        let mut sources = read.observed().filter_map(|value| writes.get(value));
        sources
            .find(|write| cut.nodes.contains(&write.node) != cut.nodes.contains(&read.node))
            .map(|write| [*write, read])
    })
}

/// Returns the operations that ran entirely between `began` and `ended`.
pub(super) fn between(
    operations: &[Operation],
    began: Duration,
    ended: Option<Duration>,
) -> impl Iterator<Item = &Operation> {
    let ended = ended.unwrap_or(Duration::MAX);
    let later =
        operations[operations.partition_point(|operation| operation.began <= began)..].iter();
    later
        .take_while(move |operation| operation.began < ended)
        .filter(move |operation| operation.ended.is_some_and(|end| end < ended))
}
