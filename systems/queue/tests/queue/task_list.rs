//! Together, the pages of a list contain each task in the given queue and state exactly once.

use std::collections::BTreeSet;

use bytes::Bytes;
use kernel::{EntryKind, FormatVersion};
use queue::{Command, ListPosition, ListedState, Model, Put, Schedule, State, TaskId, list_tasks};

use crate::{
    commands::{put, take},
    generator::Generator,
    store::Store,
};

const SEEDS: u64 = 60;
const STEPS: u64 = 400;

const STATES: [ListedState; 6] = [
    ListedState::Ready,
    ListedState::Delayed,
    ListedState::Reserved,
    ListedState::Buried,
    ListedState::Completed,
    ListedState::Expired,
];

const fn listed_state(state: &State) -> ListedState {
    match state {
        State::Ready => ListedState::Ready,
        State::Delayed { .. } => ListedState::Delayed,
        State::Reserved { .. } => ListedState::Reserved,
        State::Buried { .. } => ListedState::Buried,
        State::Completed { .. } => ListedState::Completed,
        State::Expired { .. } => ListedState::Expired,
    }
}

/// Reads all pages. Returns the tasks and the number of pages.
fn read_all(store: &Store, queue: &Bytes, state: ListedState, limit: u32) -> (Vec<TaskId>, usize) {
    let view = store.read_view();
    let mut tasks = Vec::new();
    let mut from = ListPosition::default();
    for pages in 1.. {
        let page = list_tasks(&view, queue, state, from, limit).expect("the tables are intact");
        assert!(page.tasks.len() <= limit as usize);
        tasks.extend(page.tasks.iter().map(|details| details.id));
        match page.next {
            Some(next) => from = next,
            None => return (tasks, pages),
        }
    }
    unreachable!("a list ends");
}

#[test]
fn each_task_is_listed_once_in_its_state() {
    let mut listed = 0;
    for seed in 0..SEEDS {
        let mut generator = Generator::new(seed);
        let mut store = Store::of_format(FormatVersion::LATEST);
        let mut model =
            Model { wall_ms: store.wall_ms(), carries_time_over: true, ..Model::default() };
        model.has_early_delays = true;
        for _ in 0..STEPS {
            store.wait_ms(generator.rng.below(300));
            model.now = store.now;
            model.wall_ms = store.wall_ms();
            let command = generator.command(&model);
            model.apply(&command);
            store.apply(&command);
        }
        store.apply_entry(EntryKind::Tick, &[]).unwrap();
        store.run_ticks();
        model.tick();
        for queue in model.queues.keys() {
            for state in STATES {
                let of_queue = |id: &&TaskId| {
                    let task = &model.tasks[*id].task;
                    task.queue == *queue && listed_state(&task.state) == state
                };
                let expected: Vec<TaskId> = model.tasks.keys().filter(of_queue).copied().collect();
                let limit = u32::try_from(1 + generator.rng.below(4)).unwrap();
                let (mut found, _) = read_all(&store, queue, state, limit);
                found.sort();
                assert_eq!(found, expected, "seed {seed}, {queue:?}, {state:?}");
                listed += found.len();
            }
        }
    }
    assert!(listed > 500, "{listed} tasks");
}

/// The few leased tasks of a queue are found even though another queue contains many tasks with a time to live.
#[test]
fn a_page_searches_a_limited_number_of_tasks() {
    let mut store = Store::new();
    store.apply(&Command::Put(put("few")));
    for number in 0..12_000 {
        let schedule = if number % 2 == 0 { Schedule::AfterMs(50) } else { Schedule::AtOnce };
        store.apply(&Command::Put(Put { schedule, ttl_ms: Some(1000), ..put("many") }));
    }
    store.take(take("few", 1));
    let reads = store.reads();
    let (tasks, pages) = read_all(&store, &"few".into(), ListedState::Reserved, 10);
    assert_eq!((tasks.len(), pages), (1, 2));
    assert!(store.reads() - reads < 40_000);
    let (tasks, pages) = read_all(&store, &"many".into(), ListedState::Delayed, 1000);
    assert_eq!((tasks.iter().collect::<BTreeSet<_>>().len(), pages), (6000, 6));
}
