//! Finds replicas that have not converged, on keys that the history checker cannot judge.
//!
//! A write of unknown outcome may take effect just before the last reads, so these reads alone prove nothing. But that
//! write does not explain replicas that each return the same wrong value from the start of the wait to its end.

use std::time::Duration;

use crate::Operation;

/// A node that returned one value for a key during the whole wait.
pub(super) struct SteadyReplica<'a> {
    pub(super) value: Option<&'a str>,
    /// The indexes of the first and the last of these reads.
    pub(super) reads: [usize; 2],
}

/// Returns the nodes whose value has not changed since `waited_from`. `reads` are the indexes of the review's reads of
/// one key, in order. A node that did not serve its last read is left out, because its value may have changed unseen.
pub(super) fn find_steady_replicas<'a>(
    operations: &'a [Operation],
    reads: &[usize],
    node_count: usize,
    waited_from: Duration,
) -> Vec<SteadyReplica<'a>> {
    let of_node = |node: usize| {
        let served_value = |index: usize| {
            let read = &operations[index];
            if read.node != node {
                return None;
            }
            Some(read.result()?["value"].as_str())
        };
        let newest_first = reads.iter().copied().rev();
        let mut asked = newest_first.filter(|index| operations[*index].asked == node);
        let last = asked.next()?;
        let value = served_value(last)?;
        let first = asked
            .filter(|index| served_value(*index).is_some())
            .take_while(|index| served_value(*index) == Some(value))
            .last()?;
        (operations[first].began <= waited_from)
            .then_some(SteadyReplica { value, reads: [first, last] })
    };
    (0..node_count).filter_map(of_node).collect()
}
