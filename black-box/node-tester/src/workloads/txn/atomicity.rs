//! Atomic visibility: a reader that sees one write of a transaction must also see its other writes, or newer values.
//!
//! If such a write is missing from a list, the read is fractured. If a register holds a different value, that value
//! must have been written later. These dependencies are exactly what is needed to check read atomic (Biswas and Enea
//! 2019).

use std::collections::BTreeMap;

use super::{
    dependencies::{Dependency, Graph, Kind, Reason},
    isolation::{Cycles, Isolation},
    transaction::{Key, Read, Transactions},
};

/// Maps each transaction that a reader has observed to the first read that observed it.
type Seen<'a> = BTreeMap<usize, Reason<'a>>;

/// Adds the dependencies that follow from atomic visibility. Returns whether any were added.
pub(super) fn add_dependencies<'a>(
    transactions: &'a Transactions<'_>,
    isolation: Isolation,
    graph: &mut Graph<'a>,
) -> bool {
    let mut reads: Vec<Vec<(i64, &Key, &Read)>> = vec![Vec::new(); graph.len()];
    for (name, key) in &transactions.keys {
        key.reads.iter().for_each(|read| reads[read.transaction].push((*name, key, read)));
    }

    let mut edges = Vec::new();
    for reads in &mut reads {
        reads.sort_by_key(|(_, _, read)| read.step);
        let mut seen = Seen::new();
        for &(name, key, read) in reads.iter() {
            for &value in &read.found {
                seen.entry(key.writes[&value].transaction)
                    .or_insert_with(|| Reason::new(name, read, value));
            }
        }
        for &(name, key, read) in reads.iter() {
            // Monotonic atomic view only constrains the reads after the writer was first observed.
            let counts = |writer: usize, sight: &Reason<'_>| {
                writer != read.transaction
                    && (isolation.cycles > Cycles::Vanishing || sight.read.step < read.step)
            };
            for (writer, sight) in seen.iter().filter(|(writer, sight)| counts(**writer, sight)) {
                let Some(&value) = key.last_writes.get(writer) else { continue };
                let write = Reason::new(name, read, value);
                edges.extend(dependencies(transactions.has_lists, key, *writer, write, *sight));
            }
        }
    }

    let has_new = !edges.is_empty();
    for edge in edges {
        graph[edge.from].push(edge);
    }
    has_new
}

/// The dependencies that arise if the read `write.read` missed a write of `writer`, although the read in `sight`
/// observed another write of the same transaction.
fn dependencies<'a>(
    has_lists: bool,
    key: &Key,
    writer: usize,
    write: Reason<'a>,
    sight: Reason<'a>,
) -> Vec<Dependency<'a>> {
    let edge = |from, kind, to, reason| Dependency { from, to, kind, reason: Some(reason) };
    let read = write.read;
    if read.found.contains(&write.value) || !(has_lists || read.own.is_empty()) {
        return Vec::new();
    }

    match read.found.last() {
        Some(&found) if !has_lists => {
            let later = key.writes[&found].transaction;
            if later == writer {
                return Vec::new();
            }
            let reason =
                Reason { later_value: Some(found), seen: Some((sight.key, sight.value)), ..write };
            vec![edge(writer, Kind::WriteWrite, later, reason)]
        }
        _ => vec![
            edge(writer, Kind::WriteRead, read.transaction, sight),
            edge(read.transaction, Kind::ReadWrite, writer, write),
        ],
    }
}
