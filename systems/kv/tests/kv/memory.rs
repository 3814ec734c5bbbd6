//! All replicas refuse what does not fit into the memory of the smallest member, and a read holds only what it needs.

use bytes::Bytes;
use kernel::{
    AppliedResponses, DiskId, Entry, EntryHead, EntryId, EntryKind, FatalError, Member, Membership,
    MemoryCeiling, NodeId, Rng, Term, Wire, apply_with_limit, tables::WORK_MAX,
};
use kv::{
    Command, Delete, Failure, KeyRange, LeaseId, Operation, Order, Put, Query, Range, Response,
    SortBy,
    events::{events_since, revision},
};

use crate::store::Store;

/// Enough to delete about 130 short keys.
const CEILING_BYTES: u64 = 100_000;

const LEASE: LeaseId = LeaseId(7);

fn limited_store() -> Store {
    let mut store = Store::new();
    let member = Member {
        name: String::new(),
        peer_address: String::new(),
        client_address: String::new(),
        disk: DiskId::default(),
    };
    store.tables.set_membership(Membership::of_voters([(NodeId(1), member)].into()));
    announce(&mut store, Some(CEILING_BYTES));
    store
}

fn announce(store: &mut Store, bytes: Option<u64>) {
    store.apply(&Command::Ceiling(MemoryCeiling { node: NodeId(1), bytes }));
}

fn put(key: impl Into<Bytes>, value: impl Into<Bytes>, lease: LeaseId) -> Command {
    let put = Put {
        key: key.into(),
        value: value.into(),
        lease,
        return_previous: false,
        keep_value: false,
        keep_lease: false,
    };
    Command::Txn(Operation::Put(put).into_transaction())
}

fn fill(store: &mut Store, prefix: &str, count: u64, value_bytes: usize, lease: LeaseId) {
    for number in 0..count {
        store.apply(&put(format!("{prefix}{number:04}"), vec![b'v'; value_bytes], lease));
    }
}

fn all_of(prefix: &'static str) -> Range {
    Range::of(KeyRange::with_prefix(prefix.into()))
}

fn count(store: &Store, prefix: &'static str) -> u64 {
    match store.query(&Query::Range(Range { count_only: true, ..all_of(prefix) })) {
        Response::Range { found, .. } => found.count,
        other => panic!("{other:?}"),
    }
}

fn delete(prefix: &'static str, return_previous: bool) -> Command {
    let delete = Delete { keys: KeyRange::with_prefix(prefix.into()), return_previous };
    Command::Txn(Operation::Delete(delete).into_transaction())
}

/// Applies a command as a replica does, and returns false if the command was refused.
fn is_applied(store: &mut Store, command: &Command) -> bool {
    let head = EntryHead {
        id: EntryId::new(Term(1), store.tables.meta().applied.index.next()),
        kind: EntryKind::Command,
        cluster_time: store.now,
        wall_ms: 0,
        origin: None,
        session: None,
    };
    let entry = Entry::new(head, &command.to_bytes());
    let digest = store.tables.digest();
    let replica = &mut store.0;
    let results = (&mut replica.tables, &mut AppliedResponses::default());
    let is_applied = apply_with_limit(&mut replica.machine, &entry, WORK_MAX, results)
        .expect("the tables are whole");
    assert!(is_applied || store.tables.digest() == digest, "a refused command changes nothing");
    is_applied
}

#[test]
fn a_deletion_above_the_ceiling_is_refused_but_its_parts_are_not() {
    let store = &mut limited_store();
    fill(store, "a/", 100, 2000, LeaseId::NONE);
    fill(store, "a0", 100, 2000, LeaseId::NONE);
    assert!(!is_applied(store, &delete("a", false)));
    assert!(!is_applied(store, &delete("a/", true)), "the previous values count");
    assert!(is_applied(store, &delete("a/", false)));

    announce(store, None);
    assert!(is_applied(store, &delete("a", true)));
    assert_eq!(count(store, "a"), 0);
}

#[test]
fn a_write_is_refused_if_its_response_exceeds_the_ceiling() {
    let store = &mut limited_store();
    store.apply(&Command::Grant { lease: LEASE, seconds: 10 });
    fill(store, "a", 2000, 100, LEASE);
    let read = |range| Command::Txn(Operation::Range(range).into_transaction());
    assert!(!is_applied(store, &read(all_of("a"))));
    assert!(is_applied(store, &read(Range { limit: 100, ..all_of("a") })));
    assert!(!is_applied(store, &Command::TimeLeft { lease: LEASE, with_keys: true }));
    assert!(is_applied(store, &Command::TimeLeft { lease: LEASE, with_keys: false }));
    assert!(!is_applied(store, &Command::Revoke { lease: LEASE }));
}

#[test]
fn a_lease_that_is_too_large_ends_at_once_and_loses_its_keys_in_steps() {
    let store = &mut limited_store();
    store.apply(&Command::Grant { lease: LEASE, seconds: 10 });
    fill(store, "a", 500, 1, LEASE);
    store.wait_ms(10_000);
    store.apply_entry(EntryKind::Tick, &[]).unwrap();
    assert!((300..500).contains(&count(store, "a")), "{} keys are left", count(store, "a"));
    store.check();

    // A client must not believe that it still holds a lease which has lost keys.
    let renewal = store.apply(&Command::KeepAlive { lease: LEASE });
    assert!(matches!(renewal, Response::Granted { seconds: 0, .. }), "{renewal:?}");
    let renewal = store.apply(&Command::KeepAliveMany { leases: vec![LEASE] });
    assert!(
        matches!(&renewal, Response::KeptAlive { seconds, .. } if *seconds == [0]),
        "{renewal:?}"
    );
    let left = store.apply(&Command::TimeLeft { lease: LEASE, with_keys: false });
    assert!(matches!(left, Response::TimeLeft { seconds: -1, .. }), "{left:?}");
    assert_eq!(store.apply(&put("b", "", LEASE)), Response::Failed(Failure::LeaseNotFound));

    // A key that has left the lease meanwhile stays, and a new term does not delay the others.
    store.apply(&put("a0499", "", LeaseId::NONE));
    store.apply_entry(EntryKind::Noop, &[]).unwrap();
    store.run_ticks();
    assert_eq!(count(store, "a"), 1);
    assert!(
        matches!(store.query(&Query::Leases), Response::Leases { leases, .. } if leases.is_empty())
    );
    store.check();
}

#[test]
fn leases_that_expire_together_are_not_split_if_each_fits() {
    let store = &mut limited_store();
    for (id, prefix) in [(1, "a"), (2, "b"), (3, "c")] {
        store.apply(&Command::Grant { lease: LeaseId(id), seconds: 10 });
        fill(store, prefix, 100, 1, LeaseId(id));
    }
    let before = revision(&store.read_view()).unwrap();
    store.wait_ms(10_000);
    assert_eq!(store.run_ticks(), 3);
    assert_eq!(revision(&store.read_view()).unwrap(), before + 3);
    assert_eq!(["a", "b", "c"].map(|prefix| count(store, prefix)), [0; 3]);
}

#[test]
fn a_compaction_of_long_keys_takes_several_ticks_and_removes_all() {
    let store = &mut limited_store();
    let prefix = "k".repeat(20_000);
    for _ in 0..2 {
        fill(store, &prefix, 100, 1, LeaseId::NONE);
    }
    let current = revision(&store.read_view()).unwrap();
    store.apply(&Command::Compact { revision: current });
    let growth_bytes = store.tables.growth_bytes();
    store.wait_ms(10_000);
    assert!(store.run_ticks() > 1);
    assert!(growth_bytes - store.tables.growth_bytes() > 100 * 20_000);
    store.check();
}

#[test]
fn a_page_of_events_stays_short_when_small_values_are_followed_by_large_ones() {
    let store = &mut Store::new();
    fill(store, "a", 10, 1, LeaseId::NONE);
    fill(store, "b", 20, 300_000, LeaseId::NONE);
    let view = store.read_view();
    let mut next = 2;
    while next <= 31 {
        let page = events_since(&view, next, 512).unwrap();
        assert_eq!(page.events.len() as u64, page.next_revision - next);
        assert!((1..=14).contains(&page.events.len()));
        next = page.next_revision;
    }
}

#[test]
fn the_first_items_of_a_large_range_need_no_memory_for_the_others() {
    const KEYS: u64 = 6000;
    let mut rng = Rng::new(1);
    let mut store = Store::new();
    for _ in 0..2 * KEYS {
        let key = Bytes::from(format!("k{:04}", rng.below(KEYS)));
        store.apply(&match rng.below(10) {
            0 => Command::Delete { key, expect: kv::Expect::Any },
            _ => put(key, "v", LeaseId::NONE),
        });
    }

    let view = store.read_view();
    let read = |range, bytes_max| match Query::Range(range)
        .respond_within(&view, &mut |bytes| bytes < bytes_max)?
    {
        Response::Range { found, .. } => Ok(found),
        other => panic!("{other:?}"),
    };
    for sort_by in [SortBy::Key, SortBy::Version, SortBy::Created, SortBy::Modified] {
        for (order, revision) in [(Order::Ascending, 0), (Order::Descending, KEYS)] {
            let range = Range { sort_by, order, revision, ..all_of("k") };
            assert_eq!(read(range.clone(), 250_000), Err(FatalError::TooMuchWork));

            let all = read(range.clone(), usize::MAX).unwrap();
            let first = read(Range { limit: 500, ..range }, 250_000).unwrap();
            assert!(first.items == all.items[..500], "{sort_by:?}, {order:?}");
            assert!(first.more && first.count == all.count);
        }
    }
}
