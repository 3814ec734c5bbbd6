//! How leases behave across leader changes.

use kernel::{EntryKind, FormatVersion};
use kv::{Command, LeaseId, Response};

use crate::store::Store;

const LEASE: LeaseId = LeaseId(1);

fn with_lease(format: FormatVersion) -> Store {
    let mut store = Store::of_format(format);
    store.apply(&Command::Grant { lease: LEASE, seconds: 8 });
    store
}

/// Waits, begins a term, and returns the seconds that the lease has left; -1 if it has ended.
fn left_in_next_term(store: &mut Store, wait_ms: u64) -> i64 {
    store.wait_ms(wait_ms);
    store.run_ticks();
    store.apply_entry(EntryKind::Noop, &[]).expect("memory can be written");
    store.check();
    match store.apply(&Command::TimeLeft { lease: LEASE, with_keys: false }) {
        Response::TimeLeft { seconds, .. } => seconds,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_lease_ends_after_one_grace_period_however_often_the_leader_changes() {
    let mut store = with_lease(FormatVersion::LATEST);
    let left = [1000; 11].map(|ms| left_in_next_term(&mut store, ms));
    assert_eq!(left, [7, 6, 5, 4, 3, 3, 3, 3, 2, 1, -1]);
}

#[test]
fn a_renewal_in_the_grace_period_earns_another_grace_period() {
    for renewal in
        [Command::KeepAlive { lease: LEASE }, Command::KeepAliveMany { leases: vec![LEASE] }]
    {
        let mut store = with_lease(FormatVersion::LATEST);
        for _ in 0..3 {
            assert_eq!([7999, 2999].map(|ms| left_in_next_term(&mut store, ms)), [3, 0]);
            store.apply(&renewal);
        }
    }
}

#[test]
fn a_lease_gets_its_full_ttl_again_in_a_new_term_of_format_14_and_after_a_restore() {
    let mut store = with_lease(FormatVersion(14));
    assert_eq!(left_in_next_term(&mut store, 7000), 8);
    store.upgrade(FormatVersion::LATEST);
    assert_eq!(left_in_next_term(&mut store, 2000), 6);
    kv::backup::after_restore(&mut store.tables, 0).unwrap();
    assert_eq!(left_in_next_term(&mut store, 0), 8);
}
