//! Large entries do a bounded amount of work: they stay far below the limit, or they are refused before they fill the
//! memory.

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, FormatVersion, Wire, tables::WORK_MAX};
use kv::{
    Command, Delete, Failure, KeyRange, LeaseId, Operation, Put, Query, Range, Response,
    Transaction,
};

use crate::store::Store;

const KEYS: u64 = 20_000;

fn filled_store(lease: LeaseId) -> Store {
    let mut store = Store::new();
    store.apply(&Command::Grant { lease: LeaseId(7), seconds: 10 });
    for number in 0..KEYS {
        let put = Put {
            key: Bytes::from(format!("key{number}")),
            value: Bytes::from(vec![b'v'; 200]),
            lease,
            return_previous: false,
            keep_value: false,
            keep_lease: false,
        };
        let success = vec![Operation::Put(put)];
        store.apply(&Command::Txn(Transaction { success, ..Transaction::default() }));
    }
    store
}

/// How many keys a command like the last one applied could change before it reaches the work limit.
fn keys_max(store: &Store) -> u64 {
    WORK_MAX / (store.tables.work() / KEYS + 1)
}

#[test]
fn ten_million_keys_can_be_deleted_at_once() {
    let mut store = filled_store(LeaseId::NONE);
    let delete = Delete { keys: KeyRange::with_prefix("key".into()), return_previous: false };
    let success = vec![Operation::Delete(delete)];
    store.apply(&Command::Txn(Transaction { success, ..Transaction::default() }));
    assert!(keys_max(&store) > 10_000_000, "only {} keys can be deleted", keys_max(&store));

    let mut store = filled_store(LeaseId(7));
    store.apply(&Command::Revoke { lease: LeaseId(7) });
    assert!(keys_max(&store) > 10_000_000, "a lease ends with {} keys only", keys_max(&store));
}

/// A transaction can read the same keys many times, so the size of its response counts as work.
#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn a_response_is_bounded() {
    let mut store = filled_store(LeaseId::NONE);
    store.upgrade(FormatVersion(13));
    let range = Range::of(KeyRange::with_prefix("key".into()));
    let success = vec![Operation::Range(range); 100];
    store.apply(&Command::Txn(Transaction { success, ..Transaction::default() }));
    let response_bytes = 100 * KEYS * 200;
    assert!(
        store.tables.work() > response_bytes / 2,
        "{} for {response_bytes} bytes",
        store.tables.work()
    );
}

#[test]
fn a_transaction_that_reads_the_same_keys_too_often_is_refused() {
    let mut store = Store::new();
    let put = Put {
        key: "key".into(),
        value: Bytes::from(vec![b'v'; 1 << 20]),
        lease: LeaseId::NONE,
        return_previous: false,
        keep_value: false,
        keep_lease: false,
    };
    let of = |success| Transaction { success, ..Transaction::default() };
    store.apply(&Command::Txn(of(vec![Operation::Put(put)])));
    let reads = |count| of(vec![Operation::Range(Range::of(KeyRange::One("key".into()))); count]);
    assert!(matches!(store.query(&Query::ReadTxn(reads(128))), Response::Txn { .. }));
    let nested = of(vec![Operation::Transaction(reads(64)); 64]);
    assert_eq!(
        store.query(&Query::ReadTxn(nested.clone())),
        Response::Failed(Failure::TooManyOperations)
    );
    assert_eq!(store.apply_bytes(&Command::Txn(nested).to_bytes()), Err(FatalError::TooMuchWork));
}

#[test]
fn a_renewal_does_not_scan_the_timers_of_earlier_renewals() {
    const LEASES: i64 = 1_000;
    let mut store = Store::new();
    for id in 1..=LEASES {
        store.wait_ms(1);
        store.apply(&Command::Grant { lease: LeaseId(id), seconds: 60 });
    }
    store.flush();
    for id in 1..=LEASES {
        store.wait_ms(1);
        let before = store.reads();
        store.apply(&Command::KeepAlive { lease: LeaseId(id) });
        assert_eq!(store.deadline(), Some(ClusterTime((60_001 + id.cast_unsigned()) * 1_000_000)));
        assert!(store.reads() - before < 30, "{} reads", store.reads() - before);
    }
    // The timer of a shorter lease fires before all the others.
    store.apply(&Command::Grant { lease: LeaseId(-1), seconds: 5 });
    assert_eq!(store.deadline(), Some(ClusterTime(7_000_000_000)));
}
