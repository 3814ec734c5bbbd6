//! Atomic visibility: who has seen one write of a transaction must see its other writes, or later ones.
//!
//! A list that lacks such a write shows a fractured read at once. A register that holds another value shows that this
//! value was written later. These dependencies decide read atomic exactly (Biswas and Enea 2019).

use std::collections::BTreeMap;

use super::{
    dependencies::{Dependency, Graph, Kind, Reason},
    isolation::{Cycles, Isolation},
    transaction::{Key, Read, Transactions},
};

/// For each transaction whose writes a reader has found, the first read that did.
type Seen<'a> = BTreeMap<usize, Reason<'a>>;

/// Adds the dependencies that follow from atomic visibility. False if there are none.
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
    edges.into_iter().for_each(|edge| graph[edge.from].push(edge));
    has_new
}

/// What follows if the read of `write` should have found that write, because `sight` shows another one of `writer`.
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
    match read.found.last().filter(|_| !has_lists) {
        Some(&found) => {
            let later = key.writes[&found].transaction;
            let reason =
                Reason { later_value: Some(found), seen: Some((sight.key, sight.value)), ..write };
            (later != writer)
                .then(|| edge(writer, Kind::WriteWrite, later, reason))
                .into_iter()
                .collect()
        }
        None => vec![
            edge(writer, Kind::WriteRead, read.transaction, sight),
            edge(read.transaction, Kind::ReadWrite, writer, write),
        ],
    }
}
