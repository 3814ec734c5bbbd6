//! Delays and waiting times when no node has run for a while: the wall clock goes on, and cluster time stands still.

use bytes::Bytes;
use kernel::{EntryKind, FormatVersion};
use queue::{
    Command, LeaseOwner, PRIORITY_LOW, PRIORITY_NORMAL, Put, Query, Response, Schedule, State,
    Take, TaskId, has_early_delays, oldest_ready,
};

use crate::store::Store;

const QUEUE: Bytes = Bytes::from_static(b"q");

fn put(schedule: Schedule, priority: u32) -> Command {
    Command::Put(Put {
        queue: QUEUE,
        attributes: queue::TaskAttributes::default(),
        payload: Bytes::new(),
        priority,
        schedule,
        lease_ms: None,
        retry: None,
        ttl_ms: None,
    })
}

/// Sets the wall clock as if the nodes had been down for `down_ms`.
fn set_clock(store: &mut Store, down_ms: u64) {
    let command = Command::SetClock { wall_ms: store.wall_ms() + down_ms };
    assert_eq!(store.apply(&command), Response::Done);
}

fn ready(store: &Store) -> u32 {
    match store.query(&Query::Ready { queues: vec![QUEUE], kinds: Vec::new() }) {
        Response::Ready(count) => count,
        other => panic!("{other:?}"),
    }
}

/// When a delayed task becomes ready, in milliseconds from now.
fn ready_in_ms(store: &Store, task: u64) -> u64 {
    let Response::Found(details) = store.query(&Query::Get { task: TaskId(task) }) else {
        panic!("the task exists");
    };
    let State::Delayed { until } = details.task.state else {
        panic!("the task is delayed: {:?}", details.task.state);
    };
    (until.0 - store.now.0) / 1_000_000
}

/// The wall clock was never set in the first release, and is not yet set in the first moments of a new cluster.
#[test]
fn a_delay_that_began_before_the_clock_was_set_ends_on_time_after_an_outage() {
    let mut store = Store::new();
    store.apply(&put(Schedule::AfterMs(60_000), PRIORITY_NORMAL));
    store.wait_ms(10_000);
    store.upgrade(FormatVersion::LATEST);
    assert!(has_early_delays(&store.read_view()).unwrap());
    // The nodes were down for 20 seconds during the upgrade, and for 25 more seconds after it.
    set_clock(&mut store, 20_000);
    assert!(!has_early_delays(&store.read_view()).unwrap());
    assert_eq!(ready_in_ms(&store, 1), 30_000);
    store.wait_ms(1000);
    set_clock(&mut store, 45_000);
    assert_eq!(ready_in_ms(&store, 1), 4000);
    store.wait_ms(3999);
    store.run_ticks();
    assert_eq!(ready(&store), 0);
    store.wait_ms(1);
    store.run_ticks();
    assert_eq!(ready(&store), 1);
    store.check();
}

#[test]
fn a_long_delay_leaves_no_timer_behind() {
    const DAY_MS: u64 = 86_400_000;
    let mut store = Store::of_format(FormatVersion::LATEST);
    set_clock(&mut store, 0);
    for delay_ms in [DAY_MS, 365 * DAY_MS] {
        store.apply(&put(Schedule::AfterMs(delay_ms), PRIORITY_NORMAL));
    }
    // Both timers of the first task are due in one tick.
    store.wait_ms(DAY_MS);
    store.run_ticks();
    assert_eq!(ready(&store), 1);
    // After an outage, the timer's time can no longer be derived from the current wall clock.
    set_clock(&mut store, 20_000);
    store.apply(&Command::Delete { task: TaskId(2), claim: None });
    assert_eq!(store.read_view().scan(kernel::TableId(45), &[], None, 9).unwrap(), []);
    store.check();
}

#[test]
fn many_early_delays_get_their_timers_in_batches() {
    const TASKS: u32 = 2500;
    let mut store = Store::new();
    for number in 0..TASKS {
        store.apply(&put(Schedule::AfterMs(u64::from(60_000 + number % 7)), PRIORITY_NORMAL));
    }
    store.upgrade(FormatVersion::LATEST);
    for has_more in [true, true, false] {
        set_clock(&mut store, 60_010);
        assert_eq!(has_early_delays(&store.read_view()).unwrap(), has_more);
    }
    store.run_ticks();
    let Response::Totals { counts, .. } = store.query(&Query::Totals) else {
        panic!("these are the totals");
    };
    assert_eq!((counts.ready, counts.delayed), (u64::from(TASKS), 0));
    store.check();
}

#[test]
fn the_time_until_a_retry_is_shown_correctly_after_an_outage() {
    let mut store = Store::of_format(FormatVersion::LATEST);
    set_clock(&mut store, 0);
    for _ in 0..3 {
        store.apply(&put(Schedule::AtOnce, PRIORITY_NORMAL));
    }
    let take =
        Take { queues: vec![QUEUE], kinds: Vec::new(), count: 3, lease_ms: None, holder: None };
    store.apply(&Command::Take(take));
    for (task, delay_ms) in [(1, 90_000), (2, 100_000), (3, 110_000)] {
        let claim = LeaseOwner::Token(1);
        store.apply(&Command::Release { task: TaskId(task), claim, priority: None, delay_ms });
    }
    store.wait_ms(10_000);
    assert_eq!(ready_in_ms(&store, 2), 90_000);
    set_clock(&mut store, 30_000);
    assert_eq!([1, 2, 3].map(|task| ready_in_ms(&store, task)), [50_000, 60_000, 70_000]);
}

#[test]
fn the_oldest_ready_task_of_all_priorities_is_found() {
    let mut store = Store::new();
    let waited_ms = |store: &Store| {
        let since = oldest_ready(&store.read_view(), &QUEUE).unwrap()?;
        Some((store.now.0 - since.0) / 1_000_000)
    };
    assert_eq!(waited_ms(&store), None);
    store.apply(&put(Schedule::AfterMs(5000), PRIORITY_NORMAL));
    assert_eq!(waited_ms(&store), None);
    store.wait_ms(7000);
    store.run_ticks();
    assert_eq!(waited_ms(&store), Some(2000), "its delay does not count");
    store.apply(&put(Schedule::AtOnce, PRIORITY_LOW));
    store.apply(&put(Schedule::AtOnce, u32::MAX));
    store.wait_ms(1000);
    // Applies an entry, so that the view has the present time.
    store.apply(&put(Schedule::AtOnce, 0));
    assert_eq!(waited_ms(&store), Some(3000));
    store.apply(&Command::Delete { task: TaskId(1), claim: None });
    assert_eq!(waited_ms(&store), Some(1000));
}

const YEAR_MS: u64 = 365 * 86_400_000;

/// A log written by an earlier version can contain a wall-clock time that is centuries ahead.
#[test]
fn a_clock_that_is_centuries_ahead_neither_stops_the_queue_nor_ends_delays() {
    for format in [FormatVersion(13), FormatVersion(14)] {
        let mut store = Store::of_format(format);
        set_clock(&mut store, 0);
        store.apply(&put(Schedule::AfterMs(60_000), PRIORITY_NORMAL));
        for wall_ms in [store.wall_ms() + 600 * YEAR_MS, u64::MAX] {
            store.apply(&Command::SetClock { wall_ms });
            store.wait_ms(1000);
            store.run_ticks();
            store.apply(&put(Schedule::AfterMs(90_000), PRIORITY_NORMAL));
        }
        assert_eq!((ready(&store), ready_in_ms(&store, 1)), (0, 58_000));
        // The corrected clock shows that the nodes were down for a minute.
        set_clock(&mut store, 60_000);
        store.run_ticks();
        assert_eq!(ready(&store), 1);
        store.wait_ms(90_000);
        store.run_ticks();
        assert_eq!(ready(&store), 3);
        store.check();
    }
}

#[test]
fn a_delay_that_began_without_a_plausible_clock_does_not_end_when_the_clock_is_set() {
    let mut store = Store::of_format(FormatVersion::LATEST);
    let right_ms = std::mem::replace(&mut store.wall_start_ms, kernel::wall_clock::UNKNOWN_MS);
    store.apply(&put(Schedule::AfterMs(60_000), PRIORITY_NORMAL));
    store.wall_start_ms = right_ms;
    set_clock(&mut store, 0);
    store.run_ticks();
    assert_eq!((ready(&store), ready_in_ms(&store, 1)), (0, 60_000));
}

/// Begins a term as if the nodes had been down for `down_ms`.
fn begin_term(store: &mut Store, down_ms: u64) {
    store.wall_start_ms += down_ms;
    store.apply_entry(EntryKind::Noop, &[]).expect("memory can be written");
}

#[test]
fn the_first_entry_of_a_term_sets_the_clock_and_no_late_command_sets_it_back() {
    let mut store = Store::of_format(FormatVersion::LATEST);
    begin_term(&mut store, 0);
    let late = Command::SetClock { wall_ms: store.wall_ms() };
    store.apply(&put(Schedule::AfterMs(12_000), PRIORITY_NORMAL));
    begin_term(&mut store, 10_000);
    store.apply(&late);
    store.apply(&put(Schedule::AfterMs(8000), PRIORITY_NORMAL));
    begin_term(&mut store, 0);
    assert_eq!([1, 2].map(|task| ready_in_ms(&store, task)), [2000, 8000]);
}

#[test]
fn a_lease_ends_after_one_grace_period_however_often_the_leader_changes() {
    for (format, expected_s) in [(FormatVersion(14), None), (FormatVersion::LATEST, Some(11))] {
        let mut store = Store::of_format(format);
        store.apply(&put(Schedule::AtOnce, PRIORITY_NORMAL));
        let task = TaskId(1);
        store.apply(&Command::TakeTask { task, lease_ms: Some(8000), holder: None });
        let end_s = (1..=30).find(|_| {
            begin_term(&mut store, 300);
            store.wait_ms(1000);
            store.run_ticks();
            store.check();
            matches!(store.query(&Query::Get { task }), Response::Found(it) if it.task.timeouts > 0)
        });
        assert_eq!(end_s, expected_s);
    }
}
