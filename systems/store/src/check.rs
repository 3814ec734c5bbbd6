//! Asserts the invariants of the tables.

use alloc::collections::BTreeMap;

use kernel::{FatalError, ReadView, tables::each_row};

use crate::{
    broadcast_log::{BroadcastLog, INVALIDATIONS_BYTES_MAX, RETENTION_NS},
    keyspace::decode_row,
    node_reports::{REPORT_TIMEOUT_NS, has_subscriptions},
    overhead::{self, Overhead, OverheadKind, rows_bytes},
    tables::{CHUNKS, FUNCTIONS, GARBAGE, KEYS, NODES, StoreTables, TIMERS},
    timers,
    value::Value,
};

/// Stores with more keys are not checked, since that reads everything.
const KEYS_MAX: u64 = 5_000;

/// Asserts that the tree nodes of a value are consistent.
fn verify_value(tables: &StoreTables<'_>, value: &Value) -> Result<(), FatalError> {
    match value {
        Value::String(_) => Ok(()),
        Value::Hash(hash) => Ok(hash.verify(tables)?),
        Value::List(tree) | Value::Set(tree) => Ok(tree.verify(tables, |_| {})?),
        Value::Stream(stream) => {
            stream.entries.verify(tables, |_| {})?;
            Ok(stream.groups.verify(tables)?)
        }
        Value::SortedSet(set) => {
            let is_intact = !tables.has_repaired_all() || set.is_intact(tables)?;
            assert!(is_intact, "both trees of a sorted set have the same members");
            Ok(())
        }
    }
}

/// Asserts that counters, timers and tree nodes match the keys.
pub(crate) fn check(view: &ReadView) -> Result<(), FatalError> {
    let tables = StoreTables::read_only(view)?;
    if tables.metadata.keys.iter().sum::<u64>() > KEYS_MAX {
        return Ok(());
    }
    let namespaces = &tables.metadata.namespaces;
    let mut keys = [0; 16];
    let mut expiring = 0_u64;
    let mut objects = BTreeMap::new();
    each_row(view, KEYS, &[], None, |name, row| {
        let stored = decode_row(row)?;
        let key = &name[9..];
        assert_eq!(
            name[1..9],
            crate::slots::scan_position(key).to_be_bytes(),
            "a key has the right scan position"
        );
        assert!(!stored.value.is_empty(), "an empty collection is not stored");
        match namespaces.database_of(name[0]) {
            Some(database) => keys[usize::from(database)] += 1,
            None => {
                assert!(namespaces.dropped().contains(&name[0]), "an unused namespace is empty");
            }
        }
        let of_key = stored.expires.map(|expiry| timers::expiry_key(expiry, name[0], key));
        for timer in
            timers::field_timer_keys(stored.value.field_timers(), name[0], key).chain(of_key)
        {
            expiring += 1;
            assert!(tables.get(TIMERS, &timer)?.is_some(), "a key with an expiry has a timer");
        }
        verify_value(&tables, &stored.value)?;
        for object in stored.value.objects().into_iter().filter(|object| *object > 0) {
            assert!(objects.insert(object, true).is_none(), "an object belongs to one key");
        }
        Ok::<_, FatalError>(())
    })?;
    assert_eq!(keys, tables.metadata.keys, "the number of keys is right");
    let mut garbage = 0;
    each_row(view, GARBAGE, &[], None, |name, _| {
        garbage += 1;
        let object = u64::from_be_bytes(*name.first_chunk().expect("an object id has eight bytes"));
        assert!(objects.insert(object, false).is_none(), "the object of a key is not garbage");
        Ok::<_, FatalError>(())
    })?;
    assert_eq!(garbage, tables.metadata.garbage_objects, "the number of garbage objects is right");
    each_row(view, TIMERS, &[3], Some(&[4]), |timer, _| {
        let object = timer.last_chunk().expect("a chunk timer ends with the object");
        objects.insert(u64::from_be_bytes(*object), false);
        Ok::<_, FatalError>(())
    })?;
    for table in [NODES, CHUNKS] {
        each_row(view, table, &[], None, |name, _| {
            let object =
                u64::from_be_bytes(*name.first_chunk().expect("it begins with its object"));
            assert!(objects.contains_key(&object), "a node belongs to a key or will be deleted");
            Ok::<_, FatalError>(())
        })?;
    }
    check_timers(view, &tables, expiring)?;
    check_broadcast_logs(view, &tables)?;
    check_overhead(view, &tables)
}

/// Asserts that all timers are scheduled, and that `expiring` of them belong to keys.
fn check_timers(
    view: &ReadView,
    tables: &StoreTables<'_>,
    expiring: u64,
) -> Result<(), FatalError> {
    let mut timer_count = 0_u64;
    each_row(view, TIMERS, &[], None, |timer, _| {
        // Timers of chunks belong to no key.
        timer_count += u64::from(timer[0] != 3);
        let next_timer = tables.metadata.next_timers[usize::from(timer[0] - 1)];
        assert!(
            (1..=timers::time_of(&timer)).contains(&next_timer),
            "no timer is due before the recorded time"
        );
        Ok::<_, FatalError>(())
    })?;
    assert_eq!(timer_count, expiring, "each expiry timer belongs to a key");
    Ok(())
}

/// Asserts that only data counts towards `maxmemory`, and that temporary rows are deleted without further commands.
fn check_overhead(view: &ReadView, tables: &StoreTables<'_>) -> Result<(), FatalError> {
    let Some(overhead) = Overhead::of(view)? else {
        return Ok(());
    };
    let of_tables =
        [KEYS, NODES, TIMERS, GARBAGE, FUNCTIONS].map(|table| rows_bytes(view, table, &[]));
    let data_bytes = of_tables.into_iter().sum::<Result<u64, _>>()?
        - rows_bytes(view, TIMERS, &[timers::CHUNK_EXPIRY])?;
    let used_bytes = tables.metadata.used_bytes;
    assert_eq!(used_bytes, data_bytes, "only keys and functions count towards maxmemory");
    assert_eq!(overhead.bytes, overhead::measure(view)?, "the size of the overhead is right");
    let now = view.meta().cluster_time;
    let tick = overhead::next_deadline(view, tables)?;
    let has_tick_within = |ns| tick.is_some_and(|tick| tick.0 <= now.0.saturating_add(ns));
    let invalidations = overhead.bytes_of(OverheadKind::Invalidations);
    assert!(invalidations <= INVALIDATIONS_BYTES_MAX, "invalidations are within their limit");
    assert!(invalidations == 0 || has_tick_within(RETENTION_NS), "invalidations expire");
    assert!(
        !has_subscriptions(view)? || has_tick_within(REPORT_TIMEOUT_NS),
        "subscriptions expire"
    );
    Ok(())
}

fn check_broadcast_logs(view: &ReadView, tables: &StoreTables<'_>) -> Result<(), FatalError> {
    for log in BroadcastLog::ALL {
        let mut entries = 0;
        let (first, end) = log.retained(&tables.metadata);
        each_row(view, log.table(), &[], None, |_, _| {
            entries += 1;
            Ok::<_, FatalError>(())
        })?;
        assert_eq!(entries, end - first, "the number of log entries is right");
    }
    Ok(())
}
