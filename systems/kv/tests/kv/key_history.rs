//! The history of a key lists all its changes that the store still retains.

use kv::{Event, events::events_since, key_changes};

use crate::{
    generator::{Generator, KEYS},
    store::Store,
};

const SEEDS: u64 = 60;
const STEPS: u64 = 600;

/// Random commands write, delete and compact. Whatever the page size, the history of a key lists its events in reverse
/// order.
#[test]
fn the_history_of_a_key_lists_its_events_newest_first() {
    let mut pages = 0;
    for seed in 0..SEEDS {
        let mut generator = Generator::new(seed);
        let mut store = Store::new();
        let model = kv::Model::default();
        for _ in 0..STEPS {
            store.apply(&generator.command(&model));
            if generator.rng.ratio(1, 50) {
                store.flush();
            }
        }
        store.run_ticks();
        let view = store.read_view();
        let compacted = kv::events::compact_revision(&view).unwrap().unwrap_or(0);
        let events = events_since(&view, 0, usize::MAX).unwrap().events;
        for key in KEYS {
            let of_key = |event: &&Event| event.item.key == key;
            let is_kept =
                |event: &&Event| !event.is_deletion || event.item.mod_revision > compacted;
            let expected: Vec<Event> =
                events.iter().filter(of_key).filter(is_kept).rev().cloned().collect();
            let mut found = Vec::new();
            let mut before = u64::MAX >> 1;
            loop {
                let limit = 1 + usize::try_from(generator.rng.below(5)).unwrap();
                let page = key_changes(&view, key, before, limit).unwrap();
                pages += 1;
                assert!(page.events.len() <= limit);
                found.extend(page.events);
                if !page.has_more {
                    break;
                }
                before = found.last().expect("a page before others has changes").item.mod_revision;
            }
            assert_eq!(found, expected, "seed {seed}, key {key:?}, compacted {compacted}");
        }
    }
    assert!(pages > 1000, "{pages} pages");
}
