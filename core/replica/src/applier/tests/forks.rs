//! Random histories with a common beginning. Their lineages must show whether they have forked, after any restarts and
//! compactions, and also in a snapshot.

use alloc::vec::Vec;

use kernel::{
    ClusterTime, Entry, EntryHead, EntryId, EntryKind, FormatVersion, Generation, Index, Instant,
    Lineage, NodeId, Rng, Term,
};

use super::{Adder, applier, base_of, complete_flush, head, peer};
use crate::{Applier, ReceiverEffect, SenderEffect, SnapshotReceiver, SnapshotSender};

/// The entry before each log. Its term has begun before the tables recorded a lineage.
const BASE: EntryId = EntryId { term: Term(1), index: Index(1) };

fn last(log: &[Entry]) -> EntryId {
    log.last().map_or(BASE, Entry::id)
}

/// The head of the next entry. Its cluster time tells no histories apart.
fn next_head(log: &[Entry], term: Term) -> EntryHead {
    let index = last(log).index.next();
    EntryHead { id: EntryId::new(term, index), cluster_time: ClusterTime(0), ..head(index.0) }
}

/// Appends the first entry of a later term. Like a real leader's, it has a time of day of its own.
fn elect(log: &mut Vec<Entry>, rng: &mut Rng) {
    let head = next_head(log, Term(last(log).term.0 + rng.between(1, 2)));
    let noop = EntryHead { kind: EntryKind::Noop, wall_ms: rng.next(), origin: None, ..head };
    log.push(Entry::new(noop, &[]));
}

/// Appends `count` entries, some of which begin new terms.
fn extend(log: &mut Vec<Entry>, count: u64, rng: &mut Rng) {
    for _ in 0..count {
        if rng.ratio(1, 5) {
            elect(log, rng);
        } else {
            log.push(Entry::new(next_head(log, last(log).term), &[1, 1]));
        }
    }
}

/// Splits the log at a random entry.
fn split<'log>(log: &'log [Entry], rng: &mut Rng) -> (&'log [Entry], &'log [Entry]) {
    log.split_at(usize::try_from(rng.between(0, log.len() as u64)).unwrap())
}

/// An applier that has applied `log`, and has restarted on the way.
fn replica(format: FormatVersion, log: &[Entry], rng: &mut Rng) -> Applier<Adder> {
    let (flushed, later) = split(log, rng);
    let mut storage = base_of(format);
    storage.meta.applied = BASE;
    if !flushed.is_empty() {
        let mut before = applier(peer(1), &storage);
        before.apply(flushed, &mut Vec::new()).unwrap();
        before.allow_flush(before.applied().index);
        complete_flush(&mut before, &mut storage);
    }
    let mut replica = applier(peer(2), &storage);
    replica.apply(later, &mut Vec::new()).unwrap();
    replica
}

/// The lineage of a replica that has applied a part of `log`, and compacted a part of that.
fn lineage_at_start(log: &[Entry], rng: &mut Rng) -> Lineage {
    let (applied, _) = split(log, rng);
    let (compacted, _) = split(applied, rng);
    let lineage = replica(FormatVersion::LATEST, applied, rng).lineage().clone();
    lineage.with_log(last(compacted), &log[compacted.len()..])
}

/// The lineage that arrives with a snapshot of `log`.
fn lineage_in_snapshot(format: FormatVersion, log: &[Entry], rng: &mut Rng) -> Lineage {
    let view = replica(format, log, rng).read_view().unwrap();
    let mut sent = Vec::new();
    SnapshotSender::new(NodeId(2), 1, view).poll(Instant(0), &mut sent).unwrap();
    let [SenderEffect::Send { message, .. }] = &sent[..] else { panic!("one chunk is enough") };
    let mut received = Vec::new();
    SnapshotReceiver::new(Generation(0)).handle(peer(1), message, &mut received);
    let lineage = received.into_iter().find_map(|effect| match effect {
        ReceiverEffect::Finish { lineage, .. } => Some(lineage),
        _ => None,
    });
    lineage.expect("the snapshot is complete")
}

#[test]
fn a_fork_is_found_exactly_if_a_committed_entry_is_lost_or_a_term_is_used_twice() {
    let mut forks = 0;
    for seed in 0..2000 {
        let rng = &mut Rng::new(seed);
        let mut leaders_log = Vec::new();
        extend(&mut leaders_log, rng.below(12), rng);
        let shared = leaders_log.len();
        let mut own_log = leaders_log.clone();
        extend(&mut own_log, rng.below(6), rng);
        // A leader that lacks entries of its predecessor has a term of its own.
        elect(&mut leaders_log, rng);
        extend(&mut leaders_log, rng.below(12), rng);
        let (committed, _) = split(&own_log, rng);

        let begins_again = |own: &Entry| {
            own.kind() == EntryKind::Noop
                && leaders_log.iter().any(|other| other.term() == own.term())
        };
        let has_forked = committed.len() > shared || own_log[shared..].iter().any(begins_again);
        forks += u64::from(has_forked);
        let own = lineage_at_start(&own_log, rng);
        let in_snapshot = lineage_in_snapshot(FormatVersion::LATEST, &leaders_log, rng);
        assert_eq!(in_snapshot, lineage_at_start(&leaders_log, rng), "seed {seed}");
        assert_eq!(
            own.find_fork(last(committed), &in_snapshot).is_some(),
            has_forked,
            "seed {seed}"
        );
    }
    assert!((500..1500).contains(&forks), "{forks} forks");
}

#[test]
fn a_replica_that_has_missed_more_terms_than_a_lineage_keeps_has_not_forked() {
    let rng = &mut Rng::new(1);
    let mut log = Vec::new();
    (0..1010).for_each(|_| elect(&mut log, rng));
    let leaders = lineage_in_snapshot(FormatVersion::LATEST, &log, rng);
    assert_eq!(leaders, Lineage::default().with_log(log[9].id(), &log[10..]));
    for own_log in (0..15).map(|count| &log[..count]) {
        assert_eq!(lineage_at_start(own_log, rng).find_fork(last(own_log), &leaders), None);
    }
}

#[test]
fn an_older_format_records_no_lineage() {
    let rng = &mut Rng::new(1);
    let mut log = Vec::new();
    elect(&mut log, rng);
    assert_eq!(lineage_in_snapshot(FormatVersion(22), &log, rng), Lineage::default());
}
