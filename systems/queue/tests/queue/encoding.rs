//! The encoding of every type, as it is stored in existing logs. Lines may be added here, but never changed.

use std::fmt::{Debug, Write as _};

use bytes::Bytes;
use kernel::{ClusterTime, EntryKind, Incarnation, NodeId, Wire};
use queue::{
    Attempt, AttemptEnd, Command, ConnectionId, Counts, Delivery, Failure, HeldTask, Invalid,
    KickSource, LeaseOwner, Put, Query, QueueStats, Response, Retry, Schedule, Settings, State,
    Take, Task, TaskAttributes, TaskDetails, TaskId, WaitingState,
};

use crate::{
    commands::{put, take},
    store::Store,
};

fn assert_encoding<T: Wire + PartialEq + Debug>(value: &T, golden: &str) {
    let bytes = value.to_bytes();
    let mut hex = String::new();
    for byte in &bytes {
        let _ = write!(hex, "{byte:02x}");
    }
    assert_eq!(hex, golden.replace(' ', ""), "{value:?}");
    assert_eq!(T::from_bytes(bytes.clone()).as_ref(), Ok(value));
    for length in 0..bytes.len() {
        assert!(T::from_bytes(bytes.slice(..length)).is_err(), "{value:?} cut at {length}");
    }
}

const QUEUE: Bytes = Bytes::from_static(b"q");
const KIND: Bytes = Bytes::from_static(b"k");
const TEXT: Bytes = Bytes::from_static(b"tx");
const TASK: TaskId = TaskId(258);
const TOKEN: LeaseOwner = LeaseOwner::Token(3);
const HOLDER: ConnectionId =
    ConnectionId { node: NodeId(1), incarnation: Incarnation(2), connection: 3 };
const RETRY: Retry =
    Retry { attempts_max: 4, backoff_ms: 5, backoff_limit_ms: 6, jitter_percent: 7 };
const SETTINGS: Settings = Settings { length_max: 1, lease_ms: 2, retry: RETRY, retention_ms: 3 };
const COUNTS: Counts = Counts {
    ready: 1,
    urgent: 2,
    delayed: 3,
    reserved: 4,
    buried: 5,
    completed: 6,
    expired: 7,
    puts: 8,
    deliveries: 9,
    completions: 10,
    failures: 11,
    timeouts: 12,
    expirations: 13,
    deletions: 14,
    pauses: 15,
};

/// The encoding of `COUNTS`.
fn counts() -> String {
    (1..=15_u64).fold(String::new(), |mut hex, number| {
        let _ = write!(hex, "{number:02x}00000000000000");
        hex
    })
}

fn attributes() -> TaskAttributes {
    TaskAttributes { kind: KIND, key: Some(TEXT) }
}

fn task(state: State) -> Task {
    Task {
        queue: QUEUE,
        attributes: attributes(),
        priority: 1,
        created: ClusterTime(2),
        created_wall_ms: 12,
        delay_ms: 3,
        lease_ms: 4,
        retry: RETRY,
        expires: Some(ClusterTime(5)),
        deliveries: 6,
        failures: 7,
        timeouts: 8,
        releases: 9,
        buries: 10,
        kicks: 11,
        state,
    }
}

#[test]
fn the_encoding_of_puts_and_takes_is_stable() {
    let put = Put {
        queue: QUEUE,
        attributes: attributes(),
        payload: TEXT,
        priority: 1,
        schedule: Schedule::AfterMs(2),
        lease_ms: Some(3),
        retry: Some(RETRY),
        ttl_ms: Some(8),
    };
    assert_encoding(
        &Command::Put(put.clone()),
        "010100000071010000006b0102000000747802000000747801000000020200000000000000010300 \
         00000000000001040000000500000000000000060000000000000007010800000000000000",
    );
    let plain = Put {
        attributes: TaskAttributes::default(),
        schedule: Schedule::AtOnce,
        lease_ms: None,
        retry: None,
        ttl_ms: None,
        ..put
    };
    assert_encoding(
        &Command::Put(plain.clone()),
        "01010000007100000000000200000074780100000001000000",
    );
    assert_encoding(
        &Command::PutIgnoringFailed(plain.clone()),
        "12010000007100000000000200000074780100000001000000",
    );
    assert_encoding(
        &Command::Put(Put { schedule: Schedule::At(ClusterTime(9)), ..plain }),
        "010100000071000000000002000000747801000000030900000000000000000000",
    );
    let take = Take {
        queues: vec![QUEUE, TEXT],
        kinds: vec![KIND],
        count: 5,
        lease_ms: Some(6),
        holder: Some(HOLDER),
    };
    assert_encoding(
        &Command::Take(take.clone()),
        "0202000000010000007102000000747801000000010000006b050000000106000000000000000101 \
         0000000000000002000000000000000300000000000000",
    );
    let plain = Take { kinds: vec![], lease_ms: None, holder: None, ..take };
    assert_encoding(&Command::Take(plain), "0202000000010000007102000000747800000000050000000000");
    assert_encoding(
        &Command::TakeTask { task: TASK, lease_ms: Some(1), holder: None },
        "03020100000000000001010000000000000000",
    );
    assert_encoding(
        &Command::TakeTask { task: TASK, lease_ms: None, holder: Some(HOLDER) },
        "0302010000000000000001010000000000000002000000000000000300000000000000",
    );
}

#[test]
fn the_encoding_of_lease_commands_is_stable() {
    let task = TASK;
    let claim = TOKEN;
    assert_encoding(
        &Command::Complete { task, claim, result: TEXT },
        "040201000000000000010300000000000000020000007478",
    );
    assert_encoding(
        &Command::Complete { task, claim: LeaseOwner::Connection(HOLDER), result: TEXT },
        "04020100000000000002010000000000000002000000000000000300000000000000020000007478",
    );
    assert_encoding(
        &Command::Fail { task, claim, error: TEXT },
        "050201000000000000010300000000000000020000007478",
    );
    assert_encoding(
        &Command::Extend { task, claim, lease_ms: Some(1) },
        "060201000000000000010300000000000000010100000000000000",
    );
    assert_encoding(
        &Command::Extend { task, claim, lease_ms: None },
        "06020100000000000001030000000000000000",
    );
    assert_encoding(
        &Command::Release { task, claim, priority: Some(1), delay_ms: 2 },
        "07020100000000000001030000000000000001010000000200000000000000",
    );
    assert_encoding(
        &Command::Release { task, claim, priority: None, delay_ms: 2 },
        "070201000000000000010300000000000000000200000000000000",
    );
    assert_encoding(
        &Command::Bury { task, claim, priority: Some(1), error: TEXT },
        "0802010000000000000103000000000000000101000000020000007478",
    );
    assert_encoding(
        &Command::Bury { task, claim, priority: None, error: TEXT },
        "08020100000000000001030000000000000000020000007478",
    );
}

#[test]
fn the_encoding_of_other_commands_is_stable() {
    let kick = |source| Command::Kick { queue: QUEUE, source, count: 2 };
    assert_encoding(&kick(KickSource::Any), "0901000000710102000000");
    assert_encoding(&kick(KickSource::Buried), "0901000000710202000000");
    assert_encoding(&kick(KickSource::Delayed), "0901000000710302000000");
    assert_encoding(&Command::KickTask { task: TASK }, "0a0201000000000000");
    assert_encoding(&Command::Delete { task: TASK, claim: None }, "0b020100000000000000");
    assert_encoding(
        &Command::Delete { task: TASK, claim: Some(TOKEN) },
        "0b020100000000000001010300000000000000",
    );
    assert_encoding(
        &Command::ReleaseConnection { holder: HOLDER },
        "0c010000000000000002000000000000000300000000000000",
    );
    assert_encoding(
        &Command::ReleaseEarlierIncarnations { node: NodeId(1), incarnation: Incarnation(2) },
        "0d01000000000000000200000000000000",
    );
    assert_encoding(
        &Command::Configure { queue: QUEUE, settings: Some(SETTINGS) },
        "0e010000007101010000000000000002000000000000000400000005000000000000000600000000 \
         000000070300000000000000",
    );
    assert_encoding(&Command::Configure { queue: QUEUE, settings: None }, "0e010000007100");
    assert_encoding(
        &Command::Pause { queue: QUEUE, for_ms: Some(1) },
        "0f0100000071010100000000000000",
    );
    assert_encoding(&Command::Pause { queue: QUEUE, for_ms: None }, "0f010000007100");
    assert_encoding(&Command::Resume { queue: QUEUE }, "100100000071");
    assert_encoding(&Command::Purge { queue: QUEUE, count: 2 }, "11010000007102000000");
    assert_encoding(&Command::SetClock { wall_ms: 2 }, "130200000000000000");
}

#[test]
fn the_encoding_of_queries_is_stable() {
    assert_encoding(&Query::Get { task: TASK }, "010201000000000000");
    let first = |state| Query::Peek { queue: QUEUE, state };
    assert_encoding(&first(WaitingState::Ready), "02010000007101");
    assert_encoding(&first(WaitingState::Delayed), "02010000007102");
    assert_encoding(&first(WaitingState::Buried), "02010000007103");
    assert_encoding(
        &Query::DeadLetters { queue: QUEUE, from: 1, limit: 2 },
        "030100000071010000000000000002000000",
    );
    assert_encoding(&Query::Queue { queue: QUEUE }, "040100000071");
    assert_encoding(&Query::Queues { after: Some(QUEUE), limit: 1 }, "0501010000007101000000");
    assert_encoding(&Query::Queues { after: None, limit: 1 }, "050001000000");
    assert_encoding(&Query::Totals, "06");
    assert_encoding(
        &Query::Held { holder: HOLDER },
        "07010000000000000002000000000000000300000000000000",
    );
    assert_encoding(
        &Query::Ready { queues: vec![QUEUE], kinds: vec![KIND, TEXT] },
        "0801000000010000007102000000010000006b020000007478",
    );
}

#[test]
fn the_encoding_of_command_responses_is_stable() {
    assert_encoding(&Response::Put { task: TASK, is_duplicate: true }, "01020100000000000001");
    let taken = Delivery {
        task: TASK,
        token: 1,
        deadline: ClusterTime(2),
        queue: QUEUE,
        kind: KIND,
        priority: 3,
        failures: 4,
        payload: TEXT,
    };
    assert_encoding(
        &Response::Delivered { cluster_time: ClusterTime(9), tasks: vec![taken] },
        "02090000000000000001000000020100000000000001000000000000000200000000000000010000 \
         0071010000006b0300000004000000020000007478",
    );
    assert_encoding(&Response::Done, "04");
    assert_encoding(&Response::Kicked { source: KickSource::Buried, count: 1 }, "050201000000");
    assert_encoding(&Response::Count { count: 1, more: true }, "060100000001");
    let invalid = [
        Invalid::Malformed,
        Invalid::QueueName,
        Invalid::Kind,
        Invalid::Key,
        Invalid::Payload,
        Invalid::Result,
        Invalid::Error,
        Invalid::TooMany,
    ];
    for (number, invalid) in (1..).zip(invalid) {
        assert_encoding(&Response::Invalid(invalid), &format!("07{number:02x}"));
    }
    let failures = [
        Failure::NotFound,
        Failure::NotLeaseOwner,
        Failure::QueueFull,
        Failure::Reserved,
        Failure::WrongState,
    ];
    for (number, failure) in (1..).zip(failures) {
        assert_encoding(&Response::Failed(failure), &format!("08{number:02x}"));
    }
}

/// A state is part of responses and of the rows of tasks.
#[test]
fn the_encoding_of_states_is_stable() {
    let at = ClusterTime(1);
    let delete_at = ClusterTime(2);
    let reserved = |holder| State::Reserved {
        since: at,
        deadline: delete_at,
        lease_ms: 3,
        holder,
        grace_ns: 0,
    };
    assert_encoding(&Response::NewState(State::Ready), "0301");
    assert_encoding(&Response::NewState(State::Delayed { until: at }), "03020100000000000000");
    assert_encoding(
        &Response::NewState(reserved(None)),
        "030301000000000000000200000000000000030000000000000000",
    );
    assert_encoding(
        &Response::NewState(reserved(Some(HOLDER))),
        "03030100000000000000020000000000000003000000000000000101000000000000000200000000 \
         0000000300000000000000",
    );
    assert_encoding(&Response::NewState(State::Buried { position: 1 }), "03040100000000000000");
    assert_encoding(
        &Response::NewState(State::Completed { at, delete_at }),
        "030501000000000000000200000000000000",
    );
    assert_encoding(
        &Response::NewState(State::Expired { at, delete_at }),
        "030601000000000000000200000000000000",
    );
}

fn attempt(outcome: AttemptEnd) -> Attempt {
    Attempt { delivery: 1, since: ClusterTime(2), ended: ClusterTime(3), outcome, error: TEXT }
}

#[test]
fn the_encoding_of_attempts_is_stable() {
    let ends = [
        AttemptEnd::Failed,
        AttemptEnd::TimedOut,
        AttemptEnd::Lost,
        AttemptEnd::Released,
        AttemptEnd::Buried,
    ];
    for (number, how) in (1..).zip(ends) {
        assert_encoding(
            &attempt(how),
            &format!(
                "0100000000000000 0200000000000000 0300000000000000 {number:02x} 02000000 7478"
            ),
        );
    }
}

#[test]
fn the_encoding_of_query_responses_is_stable() {
    let details = TaskDetails {
        id: TASK,
        cluster_time: ClusterTime(9),
        task: task(State::Ready),
        payload: TEXT,
        result: KIND,
        attempts: vec![attempt(AttemptEnd::Failed)],
    };
    assert_encoding(
        &Response::Found(Box::new(details.clone())),
        "09020100000000000009000000000000000100000071010000006b01020000007478010000000200 \
         0000000000000c000000000000000300000000000000040000000000000004000000050000000000 \
         00000600000000000000070105000000000000000600000000000000070000000800000009000000 \
         0a0000000b00000001020000007478010000006b0100000001000000000000000200000000000000 \
         030000000000000001020000007478",
    );
    assert_encoding(&Response::Missing, "0a");
    assert_encoding(
        &Response::Page { tasks: vec![details], more: false },
        "0b01000000020100000000000009000000000000000100000071010000006b010200000074780100 \
         000002000000000000000c0000000000000003000000000000000400000000000000040000000500 \
         00000000000006000000000000000701050000000000000006000000000000000700000008000000 \
         090000000a0000000b00000001020000007478010000006b01000000010000000000000002000000 \
         0000000003000000000000000102000000747800",
    );
    let queue = |paused_until| {
        let queue = QUEUE;
        let cluster_time = ClusterTime(9);
        let counts = COUNTS;
        let settings = SETTINGS;
        Response::Queue(QueueStats { queue, cluster_time, counts, settings, paused_until })
    };
    let settings = "0100000000000000 0200000000000000 04000000 0500000000000000 0600000000000000 07 0300000000000000";
    let head = "0c 01000000 71 0900000000000000";
    assert_encoding(&queue(None), &format!("{head} {} {settings} 00", counts()));
    assert_encoding(
        &queue(Some(ClusterTime(8))),
        &format!("{head} {} {settings} 01 0800000000000000", counts()),
    );
    assert_encoding(
        &Response::Names { names: vec![QUEUE, TEXT], more: true },
        "0d02000000010000007102000000747801",
    );
    let totals = Response::Totals { cluster_time: ClusterTime(9), counts: COUNTS };
    assert_encoding(&totals, &format!("0e 0900000000000000 {}", counts()));
    let held = HeldTask { task: TASK, deadline: ClusterTime(2) };
    assert_encoding(
        &Response::Held { cluster_time: ClusterTime(9), tasks: vec![held] },
        "0f09000000000000000100000002010000000000000200000000000000",
    );
    assert_encoding(&Response::Ready(2), "1102000000");
}

/// One digest for the rows of all tables, as they are stored in existing data folders. If it changes, the layout of
/// some row has changed, and existing data cannot be read any more.
#[test]
fn the_encoding_of_rows_is_stable() {
    let mut store = Store::new();
    let put = |schedule| {
        let attributes = TaskAttributes { kind: KIND, ..TaskAttributes::default() };
        Put { schedule, attributes, ttl_ms: Some(9), ..put("q") }
    };
    store.apply(&Command::Configure { queue: QUEUE, settings: Some(SETTINGS) });
    store.apply(&Command::Configure { queue: QUEUE, settings: None });
    store.apply(&Command::Configure { queue: TEXT, settings: Some(SETTINGS) });
    for _ in 0..4 {
        store.apply(&Command::Put(put(Schedule::AtOnce)));
    }
    store.apply(&Command::Put(Put { attributes: attributes(), ..put(Schedule::AfterMs(5)) }));
    let taken = store.take(Take { holder: Some(HOLDER), ..take("q", 3) });
    store.complete(taken[0].task, taken[0].token);
    let task = taken[1].task;
    let claim = LeaseOwner::Token(taken[1].token);
    store.apply(&Command::Bury { task, claim, priority: None, error: TEXT });
    store.apply(&Command::Pause { queue: QUEUE, for_ms: Some(1) });
    store.apply_entry(EntryKind::Noop, &[]).expect("a new term may not fail");
    store.check();
    assert_eq!(format!("{:032x}", store.tables.meta().digest), "12d178c162f104af8ef842b3f0cd0fbe");
}
