//! Compares the state machine with the model under random commands.

use kernel::{ClusterTime, EntryKind, FormatVersion};
use queue::{Model, Query};

use crate::{generator::Generator, store::Store};

const SEEDS: u64 = 300;
const STEPS: u64 = 400;

/// Ticks come late or not at all. The commands must have the same results as after a tick.
#[test]
fn state_machine_and_model_always_agree() {
    for seed in 0..SEEDS {
        let mut generator = Generator::new(seed);
        let mut store = Store::new();
        store.applies_twice = seed % 2 == 0;
        let mut model = Model { wall_ms: store.wall_ms(), ..Model::default() };
        // Some runs upgrade the group midway, so that the queue's wall clock is set late.
        let upgrade_at = generator.rng.below(2 * STEPS);
        for step in 0..STEPS {
            if step == upgrade_at {
                store.upgrade(FormatVersion(14));
                model.has_early_delays = true;
            }
            if step == upgrade_at + STEPS / 8 {
                store.upgrade(FormatVersion::LATEST);
                model.carries_time_over = true;
                store.apply_entry(EntryKind::Noop, &[]).expect("a new term may not fail");
                model.begin_term();
            }
            pass_time(&mut generator, &mut store, &mut model);
            if generator.rng.ratio(1, 3) {
                tick(&mut store, &mut model);
                let query = generator.query(&model);
                let response = model.query(&query);
                assert_eq!(store.query(&query), response, "seed {seed}, step {step}: {query:?}");
            } else {
                let command = generator.command(&model);
                let response = model.apply(&command);
                assert_eq!(
                    store.apply(&command),
                    response,
                    "seed {seed}, step {step}: {command:?}"
                );
            }
            if generator.rng.ratio(1, 50) {
                store.flush();
            }
            if generator.rng.ratio(1, 20) {
                store.check();
            }
        }
        tick(&mut store, &mut model);
        store.check();
        for task in model.tasks.keys() {
            let query = Query::Get { task: *task };
            assert_eq!(store.query(&query), model.query(&query), "seed {seed}");
        }
        assert_eq!(store.query(&Query::Totals), model.query(&Query::Totals), "seed {seed}");
    }
}

/// Advances the time. Now and then a new term begins, or so much time passes that empty queues are deleted.
fn pass_time(generator: &mut Generator, store: &mut Store, model: &mut Model) {
    let most_ns = if generator.rng.ratio(1, 100) { 900_000_000_000 } else { 700_000_000 };
    store.now = ClusterTime(store.now.0 + generator.rng.below(most_ns));
    model.now = store.now;
    model.wall_ms = store.wall_ms();
    if generator.rng.ratio(1, 40) {
        store.apply_entry(EntryKind::Noop, &[]).expect("a new term may not fail");
        model.begin_term();
    }
    if generator.rng.ratio(1, 4) {
        tick(store, model);
    }
}

/// Applies a tick to the store and the model, so that a query sees both at the same cluster time.
fn tick(store: &mut Store, model: &mut Model) {
    store.apply_entry(EntryKind::Tick, &[]).expect("a tick may not fail");
    store.run_ticks();
    model.tick();
}
