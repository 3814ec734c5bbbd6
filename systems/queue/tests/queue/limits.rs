//! An entry does a bounded amount of work, and the state is correct even while the remaining work is pending.

use bytes::Bytes;
use kernel::{DiskSpace, EntryKind, FormatVersion, Growth, StateMachine, Wire};
use queue::{
    Command, Counts, Failure, Invalid, LeaseOwner, NAME_BYTES_MAX, PAYLOAD_BYTES_MAX, Put,
    QUEUES_MAX, Query, QueueMachine, Response, Retry, Schedule, TASKS_PER_ENTRY_MAX, Take,
    TaskAttributes,
};

use crate::{
    commands::{connection, put, take},
    store::Store,
};

fn filled_store(count: u32) -> Store {
    let mut store = Store::new();
    for _ in 0..count {
        let retry = Some(Retry::UNLIMITED);
        store.apply(&Command::Put(Put { retry, lease_ms: Some(1000), ..put("q") }));
    }
    store
}

fn counts(store: &Store) -> Counts {
    match store.query(&Query::Totals) {
        Response::Totals { counts, .. } => counts,
        other => panic!("totals are counts: {other:?}"),
    }
}

/// A thousand leases expire together, and it takes several entries to end them. Meanwhile, none of the old leases can
/// be used, and each task is delivered only once.
#[test]
fn leases_that_expire_together_end_over_several_entries() {
    let mut store = filled_store(1000);
    let mut taken = Vec::new();
    for _ in 0..4 {
        taken.extend(store.take(take("q", TASKS_PER_ENTRY_MAX)));
    }
    assert_eq!(taken.len(), 1000);
    store.wait_ms(1000);
    let expired = taken[999].clone();
    assert_eq!(
        store.complete(expired.task, expired.token),
        Response::Failed(Failure::NotLeaseOwner)
    );
    let reserved = counts(&store).reserved;
    assert!((900..1000).contains(&reserved), "{reserved} are still to be ended");
    store.check();
    let again = store.take(take("q", TASKS_PER_ENTRY_MAX));
    assert!(again.iter().all(|taken| taken.token == 2), "each is handed out again once");
    let mut ticks = 0;
    while store.deadline().is_some_and(|deadline| deadline <= store.now) {
        store.apply_entry(EntryKind::Tick, &[]).expect("a tick may not fail");
        ticks += 1;
    }
    assert!((3..10).contains(&ticks), "{ticks} ticks");
    assert_eq!(counts(&store).reserved, again.len() as u64);
    assert_eq!(counts(&store).timeouts, 1000);
    store.check();
}

#[test]
fn a_lost_connection_releases_many_tasks_over_several_entries() {
    let mut store = filled_store(600);
    for _ in 0..3 {
        store.take(Take { holder: Some(connection(7)), ..take("q", TASKS_PER_ENTRY_MAX) });
    }
    store.take(Take { holder: Some(connection(8)), ..take("q", TASKS_PER_ENTRY_MAX) });
    let lost = store.apply(&Command::ReleaseConnection { holder: connection(7) });
    assert_eq!(lost, Response::Count { count: TASKS_PER_ENTRY_MAX, more: true });
    store.check();
    store.run_ticks();
    assert_eq!(counts(&store).ready, 600);
    assert_eq!(counts(&store).failures, 600);
    store.check();
}

#[test]
fn a_purge_deletes_a_bounded_number_of_tasks() {
    let mut store = filled_store(300);
    for _ in 0..2 {
        for taken in store.take(take("q", TASKS_PER_ENTRY_MAX)) {
            let claim = LeaseOwner::Token(taken.token);
            store.apply(&Command::Bury {
                task: taken.task,
                claim,
                priority: None,
                error: Bytes::new(),
            });
        }
    }
    assert_eq!(counts(&store).buried, 300);
    let purge = Command::Purge { queue: "q".into(), count: u32::MAX };
    assert_eq!(store.apply(&purge), Response::Count { count: TASKS_PER_ENTRY_MAX, more: true });
    assert_eq!(store.apply(&purge), Response::Count { count: 44, more: false });
    store.check();
}

#[test]
fn a_take_hands_out_a_bounded_number_of_bytes() {
    let mut store = Store::new();
    for _ in 0..3 {
        let payload = Bytes::from(vec![0; PAYLOAD_BYTES_MAX / 2]);
        store.apply(&Command::Put(Put { payload, ..put("q") }));
    }
    assert_eq!(store.take(take("q", 10)).len(), 2);
    assert_eq!(store.take(take("q", 10)).len(), 1);
}

#[test]
fn a_command_over_a_limit_changes_nothing() {
    let mut store = Store::new();
    let long = |bytes: usize| Bytes::from(vec![b'x'; bytes]);
    let claim = LeaseOwner::Token(1);
    let task = queue::TaskId(1);
    let too_much = PAYLOAD_BYTES_MAX + 1;
    let put_with = |attributes| Command::Put(Put { attributes, ..put("q") });
    let kind = long(NAME_BYTES_MAX + 1);
    let key = Some(Bytes::new());
    let refused = [
        (Command::Put(Put { queue: Bytes::new(), ..put("q") }), Invalid::QueueName),
        (Command::Put(Put { queue: long(NAME_BYTES_MAX + 1), ..put("q") }), Invalid::QueueName),
        (put_with(TaskAttributes { kind, ..Default::default() }), Invalid::Kind),
        (put_with(TaskAttributes { key, ..Default::default() }), Invalid::Key),
        (Command::Put(Put { payload: long(too_much), ..put("q") }), Invalid::Payload),
        (Command::Complete { task, claim, result: long(too_much) }, Invalid::Result),
        (Command::Fail { task, claim, error: long(too_much) }, Invalid::Error),
        (Command::Take(Take { queues: vec![], ..take("q", 1) }), Invalid::TooMany),
        (
            Command::Take(Take { queues: vec!["q".into(); QUEUES_MAX + 1], ..take("q", 1) }),
            Invalid::TooMany,
        ),
        (Command::Take(Take { kinds: vec![Bytes::new()], ..take("q", 1) }), Invalid::Kind),
    ];
    for (command, invalid) in refused {
        assert_eq!(store.apply(&command), Response::Invalid(invalid), "{command:?}");
    }
    assert_eq!(store.query(&Query::Queue { queue: "q".into() }), Response::Missing);
    store.apply(&Command::Put(Put { queue: long(NAME_BYTES_MAX), ..put("q") }));
    store.check();
}

#[test]
fn a_nearly_spent_reserve_lets_workers_finish_but_refuses_long_results_and_new_leases() {
    let claim = LeaseOwner::Token(1);
    let task = queue::TaskId(1);
    let ends = |bytes: usize| {
        let text = || Bytes::from(vec![b'x'; bytes]);
        [
            Command::Complete { task, claim, result: text() },
            Command::Fail { task, claim, error: text() },
            Command::Bury { task, claim, priority: None, error: text() },
        ]
    };
    let admitted = |command: &Command| {
        let growth = QueueMachine::admission_growth(&command.to_bytes());
        [DiskSpace::Low, DiskSpace::Scarce].map(|space| space.admits(growth))
    };
    for command in ends(1024) {
        assert_eq!(admitted(&command), [true, true], "{command:?}");
        assert_eq!(
            QueueMachine::growth(&command.to_bytes()),
            Growth::Small,
            "as in older replicas"
        );
    }
    for command in ends(1025).into_iter().chain([Command::Take(take("q", 1))]) {
        assert_eq!(admitted(&command), [true, false], "{command:?}");
    }
    assert_eq!(admitted(&Command::Put(put("q"))), [false, false]);
}

/// A newer replica may support a command that this build does not, so this replica must stop. A malformed command of a
/// known kind is refused by every replica.
#[test]
fn malformed_bytes_are_refused_and_an_unknown_kind_is_fatal() {
    let mut store = Store::new();
    assert_eq!(store.apply_bytes(&[1, 2]), Ok(Response::Invalid(Invalid::Malformed)));
    assert_eq!(store.apply_bytes(&[]), Ok(Response::Invalid(Invalid::Malformed)));
    assert!(store.apply_bytes(&[20]).is_err());
    assert_eq!(store.query_bytes(Bytes::from_static(&[9])), Response::Invalid(Invalid::Malformed));
}

/// Each task uses its own queue, key and connection, ends a delay early, and fails more times than the stored attempts
/// cover.
#[test]
fn storage_stops_growing_under_a_steady_load_and_nothing_leaks() {
    let mut store = Store::of_format(FormatVersion::LATEST);
    let wall_ms = store.wall_ms();
    store.apply(&Command::SetClock { wall_ms });
    let mut sizes = Vec::new();
    for minute in 0..360 {
        let name = Bytes::from(format!("q{minute:03}"));
        let response = store.apply(&Command::Put(Put {
            queue: name.clone(),
            attributes: TaskAttributes { kind: name.clone(), key: Some(name.clone()) },
            schedule: Schedule::AfterMs(if minute % 3 == 0 { 86_400_000 } else { 600_000 }),
            retry: Some(Retry::UNLIMITED),
            ..put("")
        }));
        let Response::Put { task, .. } = response else { panic!("{response:?}") };
        let holder = Some(connection(minute));
        let claim = LeaseOwner::Connection(connection(minute));
        let end = match minute % 2 {
            0 => Command::Delete { task, claim: Some(claim) },
            _ => Command::Complete { task, claim, result: name.clone() },
        };
        let fail = Command::Fail { task, claim, error: name };
        for command in [&fail; 10].into_iter().chain([&end]) {
            store.apply(&Command::TakeTask { task, lease_ms: None, holder });
            assert!(matches!(store.apply(command), Response::Done | Response::NewState(_)));
        }
        store.wait_ms(60_000);
        store.run_ticks();
        sizes.push(store.tables.growth_bytes());
    }
    assert!(sizes[240..].iter().max() <= sizes[..240].iter().max(), "{sizes:?}");
    for _ in 0..2 {
        store.wait_ms(3_600_000);
        store.run_ticks();
    }
    assert!(store.tables.growth_bytes() < 500, "{}", store.tables.growth_bytes());
}
