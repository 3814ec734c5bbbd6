//! The cost of a command does not grow with the number of existing or deleted tasks.

use std::time::Instant;

use kernel::{EntryKind, tables::WORK_MAX};
use queue::{Command, PRIORITY_HIGH, Put, Response, Retry, Schedule};

use crate::{
    commands::{put, take},
    store::Store,
};

/// Each round puts a normal task and an urgent task, and takes two tasks. Normal tasks complete at once; urgent tasks
/// fail twice first.
fn run_rounds(store: &mut Store, count: u32) {
    let retry = Retry { attempts_max: 3, backoff_ms: 5, backoff_limit_ms: 5, jitter_percent: 0 };
    for _ in 0..count {
        store.wait_ms(3);
        store.apply(&Command::Put(put("q")));
        store.apply(&Command::Put(Put { priority: PRIORITY_HIGH, retry: Some(retry), ..put("q") }));
        for delivery in store.take(take("q", 2)) {
            let claim = queue::LeaseOwner::Token(delivery.token);
            let command = if delivery.priority == PRIORITY_HIGH && delivery.failures < 2 {
                Command::Fail { task: delivery.task, claim, error: "oh".into() }
            } else {
                Command::Complete { task: delivery.task, claim, result: "done".into() }
            };
            assert!(matches!(store.apply(&command), Response::NewState(_)));
        }
        store.run_ticks();
    }
}

fn filled_store(tasks: u32) -> Store {
    let mut store = Store::new();
    for number in 0..tasks {
        let schedule =
            if number % 10 == 0 { Schedule::AfterMs(86_400_000) } else { Schedule::AtOnce };
        store.apply(&Command::Put(Put { schedule, ..put("q") }));
    }
    store.flush();
    store
}

/// A round needs as many reads with a hundred tasks as with ten thousand.
#[test]
fn the_reads_per_round_do_not_depend_on_the_number_of_tasks() {
    let reads = [100, 10_000].map(|tasks| {
        let mut store = filled_store(tasks);
        let before = store.reads();
        run_rounds(&mut store, 200);
        store.reads() - before
    });
    let few = reads[0];
    let many = reads[1];
    assert!(many <= few + few / 10, "{few} reads with few tasks, {many} with many");
}

/// Even if many timers are due or many tasks are to be deleted, one entry does only a bounded part of the work.
#[test]
fn large_entries_stay_far_below_the_work_limit() {
    let mut store = Store::new();
    for _ in 0..5_000 {
        store.apply(&Command::Put(Put { schedule: Schedule::AfterMs(1000), ..put("q") }));
    }
    store.wait_ms(3_600_000);
    store.apply_entry(EntryKind::Tick, &[]).expect("a tick may not fail");
    let tick = store.tables.work();
    store.run_ticks();
    while let [delivery, ..] = &store.take(take("q", 1))[..] {
        let claim = queue::LeaseOwner::Token(delivery.token);
        store.apply(&Command::Bury {
            task: delivery.task,
            claim,
            priority: None,
            error: "".into(),
        });
    }
    store.apply(&Command::Purge { queue: "q".into(), count: 5_000 });
    let purge = store.tables.work();
    assert!(tick.max(purge) < WORK_MAX / 1000, "{tick} for a tick, {purge} for a purge");
}

/// A busy queue accumulates deleted rows at its front until the next flush, and they must not slow it down. This test
/// measures time, so it runs only on request: `cargo test --release -- --ignored`.
#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_rounds_do_not_slow_down_between_flushes() {
    for tasks in [1000, 100_000, 1_000_000] {
        let mut store = filled_store(tasks);
        for part in 0..4 {
            let began = Instant::now();
            run_rounds(&mut store, 10_000);
            let each_ns = began.elapsed().as_nanos() / 10_000;
            println!("{tasks} tasks, part {part}: {each_ns} ns a round of about 7 commands");
        }
    }
}
