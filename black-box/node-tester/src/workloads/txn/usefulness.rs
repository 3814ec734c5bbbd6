//! Detects programs that satisfy every rule by doing nothing. No isolation level forbids aborting a transaction, and
//! weak levels allow every read to return nothing.

use std::collections::BTreeMap;

use super::transaction::{Fate, Transactions};
use crate::{verdict::Verdict, workloads::replies::items};

/// After this many attempts without a success, faults or delays no longer excuse the failures.
const CONCLUSIVE_CHANCES: usize = 20;

/// Marks an anomaly-free history as undecided if it has tested nothing. Adds a note if the nodes seem not to replicate.
pub(super) fn check(transactions: &Transactions<'_>, verdict: &mut Verdict) {
    verdict.undecided = find_refused_kind(transactions);
    let [own_node, other_node] = count_reads(transactions);
    let chances = own_node.chances + other_node.chances;
    if own_node.finds + other_node.finds == 0 && chances >= CONCLUSIVE_CHANCES {
        verdict.undecided.get_or_insert_with(|| format!(
            "The program seems to store nothing: no transaction has read what another one wrote, although {chances} \
             reads began after a write of their key was acknowledged. The consistency model allows that, and so does \
             Maelstrom, but such a run tests nothing."
        ));
    } else if other_node.finds == 0 && other_node.chances >= CONCLUSIVE_CHANCES {
        verdict.notes.push(format!(
            "The nodes seem not to replicate: no node has returned a value that was written at another node, although \
             {} reads began after such a write was acknowledged. The consistency model allows that.",
            other_node.chances
        ));
    }
}

/// Reports if all transactions that write have failed, or all transactions that read.
fn find_refused_kind(transactions: &Transactions<'_>) -> Option<String> {
    [("writes", false), ("reads", true)].into_iter().find_map(|(verb, is_read)| {
        let has_step = |index: &usize| {
            let steps = items(&transactions.history[*index].request["txn"]);
            steps.iter().any(|step| step[2].is_null() == is_read)
        };
        let mut sent = (0..transactions.history.len()).filter(has_step);
        let count = sent.clone().count();
        let is_refused = sent.all(|index| transactions.fates[index] != Fate::Committed);
        (is_refused && count >= CONCLUSIVE_CHANCES).then(|| {
            format!("No transaction that {verb} has succeeded, although {count} were sent. Such a run tests nothing.")
        })
    })
}

#[derive(Clone, Copy, Default)]
struct ReadCounts {
    /// The number of reads that began after a write of their key had been acknowledged.
    chances: usize,
    /// The number of values that reads have found, counting only values that another transaction wrote.
    finds: usize,
}

/// Counts reads separately for writes made at the reader's own node and for writes made at other nodes.
fn count_reads(transactions: &Transactions<'_>) -> [ReadCounts; 2] {
    let history = transactions.history;
    let mut counts = [ReadCounts::default(); 2];
    for key in transactions.keys.values() {
        let mut first_writers: BTreeMap<usize, usize> = BTreeMap::new();
        for &writer in key.last_writes.keys() {
            if transactions.fates[writer] == Fate::Committed {
                first_writers.entry(history[writer].node).or_insert(writer);
            }
        }

        for read in &key.reads {
            let place =
                |writer: usize| usize::from(history[writer].node != history[read.transaction].node);
            let earlier = first_writers
                .values()
                .filter(|writer| transactions.precedes(**writer, read.transaction));
            if let Some(farthest) = earlier.map(|writer| place(*writer)).max() {
                counts[farthest].chances += 1;
            }
            for writer in read.found.iter().map(|value| key.writes[value].transaction) {
                counts[place(writer)].finds += usize::from(writer != read.transaction);
            }
        }
    }
    counts
}
