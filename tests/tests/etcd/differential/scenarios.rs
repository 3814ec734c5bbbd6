//! Short handwritten scripts for cases that take too long or too much memory for random operations.

use bytes::Bytes;
use etcd_messages::etcdserverpb::{
    DeleteRangeRequest, PutRequest, RangeRequest, WatchCreateRequest,
};

use super::{
    operation::Operation,
    report::{Plan, run},
};
use crate::etcd::servers::Program;

/// Several such values exceed the maximum message size; one does not.
const LARGE_BYTES: usize = 700_000;

fn put(key: &str, value: Bytes, lease: i64) -> Operation {
    let key = Bytes::from(key.to_owned());
    Operation::Put(PutRequest { key, value, lease, ..PutRequest::default() })
}

fn everything() -> (Bytes, Bytes) {
    (Bytes::from_static(b"\0"), Bytes::from_static(b"\0"))
}

/// Runs a scenario on etcd and on the program under test.
fn play(scenario: &[Operation]) {
    let second = Program::under_test();
    if let Err(difference) = run(Plan { second, members: 1, flaw: None }, scenario) {
        panic!("{difference}");
    }
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn keys_are_deleted_when_their_lease_expires() {
    let (key, range_end) = everything();
    let all = || {
        Operation::Range(RangeRequest {
            key: key.clone(),
            range_end: range_end.clone(),
            ..RangeRequest::default()
        })
    };
    play(&[
        Operation::Grant { lease: 2, ttl_s: 600 },
        Operation::Grant { lease: 1, ttl_s: 5 },
        put("c", Bytes::from_static(b"1"), 1),
        put("a", Bytes::from_static(b"1"), 1),
        put("b", Bytes::from_static(b"1"), 2),
        put("d", Bytes::from_static(b"1"), 1),
        put("d", Bytes::from_static(b"2"), 2),
        Operation::WaitForExpiry { lease: 1 },
        all(),
        Operation::KeepAlive { lease: 1 },
        Operation::TimeToLive { lease: 1, keys: true },
        Operation::TimeToLive { lease: 2, keys: true },
        Operation::Leases,
        Operation::Checkpoint,
    ]);
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn large_deletions_arrive_in_fragments_if_the_watch_allows_it() {
    let (key, range_end) = everything();
    let watch = |fragment, watch_id| Operation::Watch {
        stream: 0,
        create: WatchCreateRequest {
            key: key.clone(),
            range_end: range_end.clone(),
            prev_kv: true,
            fragment,
            watch_id,
            ..WatchCreateRequest::default()
        },
    };
    let large = |letter: u8| Bytes::from(vec![letter; LARGE_BYTES]);
    play(&[
        watch(true, 1),
        put("a", large(b'a'), 0),
        put("b", large(b'b'), 0),
        put("c", large(b'c'), 0),
        Operation::Checkpoint,
        Operation::DeleteRange(DeleteRangeRequest {
            key: Bytes::from_static(b"a"),
            range_end: Bytes::from_static(b"d"),
            prev_kv: false,
        }),
        Operation::Checkpoint,
    ]);
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn requests_that_are_too_large_are_refused() {
    play(&[
        put("a", Bytes::from(vec![b'a'; 1_600_000]), 0),
        put("a", Bytes::from(vec![b'a'; 2_200_000]), 0),
        put("a", Bytes::from(vec![b'a'; 1_500_000]), 0),
        Operation::Checkpoint,
    ]);
}
