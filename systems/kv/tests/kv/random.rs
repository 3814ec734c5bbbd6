//! Compares the state machine with the model under random commands.

use std::collections::BTreeMap;

use bytes::Bytes;
use kernel::{ClusterTime, EntryKind, FatalError, FormatVersion, ReadView, Rng, Tables};
use kv::{
    Caller, Command, Delete, Expect, Item, KeyRange, LeaseId, Model, Operation, Query, Range,
    Transaction, User,
    auth::AuthChange,
    events::{compact_revision, events_since, revision},
    export::{each_change, each_lease, roles, users},
    hash::hash,
    import::StoreImport,
};

use crate::{
    generator::{Generator, KEYS},
    store::Store,
};

const SEEDS: u64 = 200;
const STEPS: u64 = 400;

#[test]
fn state_machine_and_model_always_agree() {
    for seed in 0..SEEDS {
        let mut generator = Generator::new(seed);
        let mut store = Store::new();
        store.applies_twice = seed % 2 == 0;
        let mut model = Model::default();
        for step in 0..STEPS {
            pass_time(&mut generator, &mut store, &mut model);
            if generator.rng.ratio(1, 3) {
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
        }
        store.run_ticks();
        store.check();
        let all = as_root(Query::List { prefix: Bytes::new(), after: None, limit: 0 }, &model);
        assert_eq!(store.query(&all), model.query(&all), "seed {seed}");
    }
}

/// Members of different versions must refuse the same entries, so a faster algorithm must still count the same work.
#[test]
fn the_counted_work_of_commands_never_changes() {
    let mut checksum: u64 = 0;
    for seed in 0..50 {
        let mut generator = Generator::new(seed);
        let mut store = Store::new();
        let mut model = Model::default();
        for _ in 0..STEPS {
            pass_time(&mut generator, &mut store, &mut model);
            let work_of_tick = store.tables.work();
            let command = generator.command(&model);
            assert_eq!(store.apply(&command), model.apply(&command), "seed {seed}: {command:?}");
            for work in [work_of_tick, store.tables.work()] {
                checksum = checksum.wrapping_mul(31).wrapping_add(work);
            }
        }
    }
    assert_eq!(checksum, 8_684_810_094_381_559_639);
}

/// A user's requests are limited by the permissions of the user's role, which change now and then.
#[test]
fn users_are_limited_by_their_roles_but_root_is_not() {
    for seed in 0..100 {
        let mut generator = Generator::new(seed);
        let mut store = Store::new();
        let mut model = Model::default();
        for command in enable_authentication() {
            assert_eq!(store.apply(&command), model.apply(&command), "seed {seed}: {command:?}");
        }
        for _ in 0..300 {
            let is_root = generator.rng.ratio(1, 4);
            let user = String::from(if is_root { "root" } else { "anna" });
            let caller = Some(Caller { auth_revision: model.auth.revision, user });
            if generator.rng.ratio(1, 4) {
                let query = generator.query_of_data(&model).by(caller);
                assert_eq!(store.query(&query), model.query(&query), "seed {seed}: {query:?}");
                continue;
            }
            let command = match generator.rng.below(4) {
                0 if is_root => generator.permission_change("anna"),
                _ => generator.command_of_data(&model),
            };
            let command = command.by(caller);
            assert_eq!(store.apply(&command), model.apply(&command), "seed {seed}: {command:?}");
        }
        store.check();
    }
}

/// Creates root, and anna, whose role has no permissions yet, and turns authentication on.
fn enable_authentication() -> Vec<Command> {
    let name = String::from;
    let add_user = |user| AuthChange::AddUser { name: name(user), user: User::default() };
    let grant = |user| AuthChange::GrantRole { user: name(user), role: name(user) };
    let changes = [
        add_user("root"),
        add_user("anna"),
        AuthChange::AddRole { name: name("anna") },
        grant("root"),
        grant("anna"),
        AuthChange::Enable { key: Bytes::from("key") },
    ];
    changes.map(Command::Auth).into()
}

/// Runs a query as root, who may read everything, whether authentication is on or not.
fn as_root(query: Query, model: &Model) -> Query {
    query.by(Some(Caller { auth_revision: model.auth.revision, user: String::from("root") }))
}

/// Advances cluster time and ends expired leases. Now and then a new term begins.
fn pass_time(generator: &mut Generator, store: &mut Store, model: &mut Model) {
    store.now = ClusterTime(store.now.0 + generator.rng.below(1_500_000_000));
    model.now = store.now;
    if generator.rng.ratio(1, 40) {
        store.apply_entry(EntryKind::Noop, &[]).expect("a new term may not fail");
        model.begin_term();
    }
    store.run_ticks();
    model.tick();
}

/// A store and its model after a hundred random commands, and the generator to continue with. The model has its whole
/// history, including what was compacted.
fn populated(seed: u64) -> (Generator, Store, Model) {
    let mut generator = Generator::new(seed);
    let mut store = Store::new();
    let mut model = Model::default();
    let mut history = BTreeMap::new();
    for _ in 0..100 {
        let command = generator.command(&model);
        assert_eq!(store.apply(&command), model.apply(&command), "seed {seed}: {command:?}");
        history.extend(model.history.clone());
    }
    model.history = history;
    (generator, store, model)
}

/// Waits until the compacted rows have been removed.
fn await_removal(store: &mut Store, model: &mut Model) {
    store.now = ClusterTime(store.now.0 + 3_000_000_000);
    model.now = store.now;
    store.run_ticks();
    model.tick();
}

/// Each revision can be read exactly as it was, until it is compacted.
#[test]
fn every_revision_stays_readable_until_it_is_compacted() {
    for seed in 0..50 {
        let (mut generator, mut store, model) = populated(seed);
        store.run_ticks();
        for revision in 0..=model.revision + 1 {
            for key in KEYS {
                let range = as_root(Query::Range(generator.range_from(key, revision)), &model);
                assert_eq!(store.query(&range), model.query(&range), "seed {seed}: {range:?}");
            }
        }
    }
}

/// Searches in the history of a key start at an index row, and cross indexed versions and deletions.
#[test]
fn old_revisions_of_a_frequently_written_key_are_read_correctly() {
    let mut store = Store::new();
    let mut model = Model::default();
    let key = Bytes::from_static(b"often");
    for number in 0..200_u8 {
        let value = Bytes::copy_from_slice(&[number]);
        let command = match number % 70 {
            69 => Command::Delete { key: key.clone(), expect: Expect::Any },
            _ => Command::Put { key: key.clone(), value, expect: Expect::Any },
        };
        assert_eq!(store.apply(&command), model.apply(&command));
        if number == 100 {
            store.flush();
        }
    }
    store.check();
    for revision in 1..=model.revision {
        let range = Range { revision, ..Range::of(KeyRange::One(key.clone())) };
        let query = Query::Range(range);
        assert_eq!(store.query(&query), model.query(&query), "revision {revision}");
    }
}

/// Wherever a watch starts, even at the compacted revision, it gets each later change once and in order, with the
/// previous item unless that is compacted, and whatever the page size is.
#[test]
fn a_watch_from_any_revision_delivers_every_change() {
    for seed in 0..50 {
        let (mut generator, mut store, mut model) = populated(seed);
        if generator.rng.ratio(2, 3) {
            await_removal(&mut store, &mut model);
        }
        let view = store.tables.read_view();
        for from in model.compact_revision.unwrap_or(1).max(2)..=model.revision + 2 {
            let limit = 1 + usize::try_from(generator.rng.below(5)).expect("a small number");
            let mut delivered = BTreeMap::new();
            let mut next = from;
            while next <= model.revision {
                let page = events_since(&view, next, limit).expect("the storage can be read");
                assert!(page.next_revision > next, "a page has an end");
                next = page.next_revision;
                for event in page.events {
                    let previous = event.previous(&view).expect("the storage can be read");
                    let change = (event.item.mod_revision, event.item.key.clone());
                    assert!(
                        delivered
                            .insert(change, (event.is_deletion, event.item, previous))
                            .is_none(),
                        "each is seen once"
                    );
                }
            }
            assert_eq!(delivered, model_changes(&model, from), "seed {seed}, from {from}");
        }
    }
}

/// A compaction keeps the tombstones of its own revision for watches that resume there. The next compaction removes
/// them, however many there are.
#[test]
fn deletions_at_the_compacted_revision_stay_until_the_next_compaction() {
    const KEYS: u64 = 2500;
    let deletions_after = |format, compactions: &[u64]| {
        let mut store = Store::of_format(format);
        for number in 0..KEYS {
            let key = Bytes::from(format!("key{number:04}"));
            store.apply(&Command::Put { key, value: Bytes::from("v"), expect: Expect::Any });
        }
        let delete = Delete { keys: KeyRange::with_prefix("key".into()), return_previous: false };
        let success = vec![Operation::Delete(delete)];
        store.apply(&Command::Txn(Transaction { success, ..Transaction::default() }));
        store.apply(&Command::Put { key: "a".into(), value: "1".into(), expect: Expect::Any });
        for revision in compactions {
            store.now = ClusterTime(store.now.0 + 5_000_000_000);
            store.apply(&Command::Compact { revision: *revision });
            store.now = ClusterTime(store.now.0 + 5_000_000_000);
            store.run_ticks();
            store.check();
        }
        let events = events_since(&store.tables.read_view(), KEYS + 2, usize::MAX).expect("a map");
        events.events.iter().filter(|event| event.is_deletion).count() as u64
    };
    let deleted_at = KEYS + 2;
    assert_eq!(deletions_after(FormatVersion::LATEST, &[deleted_at]), KEYS);
    assert_eq!(deletions_after(FormatVersion::LATEST, &[deleted_at - 5, deleted_at]), KEYS);
    assert_eq!(deletions_after(FormatVersion::LATEST, &[deleted_at, deleted_at + 1]), 0);
    // Earlier formats remove the tombstones at once.
    assert_eq!(deletions_after(FormatVersion(5), &[deleted_at]), 0);
}

/// An imported store gives the same results as the exported one for every revision that is left.
#[test]
fn an_exported_store_can_be_imported() {
    for seed in 0..50 {
        let (mut generator, mut store, model) = populated(seed);
        if generator.rng.ratio(1, 2) {
            store.run_ticks();
        }
        let view = store.tables.read_view();
        let mut copy = Store::new();
        copy.tables = copy_store(&view).expect("what a store holds makes sense");
        copy.check();
        let copied = copy.tables.read_view();
        for at in model.compact_revision.map_or(0, |compacted| compacted + 1)..=model.revision {
            assert_eq!(hash(&copied, at), hash(&view, at), "seed {seed}, revision {at}");
        }
        let from = model.compact_revision.unwrap_or(1) + 1;
        let events = |view| events_since(view, from, 1000).expect("the storage can be read");
        assert_eq!(events(&copied), events(&view), "seed {seed}, from {from}");
        assert_eq!(users(&copied), users(&view), "seed {seed}");
        assert_eq!(roles(&copied), roles(&view), "seed {seed}");
    }
}

fn copy_store(view: &ReadView) -> Result<Tables, FatalError> {
    let mut tables = Store::new().0.tables;
    let mut import = StoreImport::begin(compact_revision(view)?, &mut tables)?;
    each_lease(view, |id, seconds| import.add_lease(id, seconds, &mut tables))?;
    each_change(view, |change| import.add_change(&change, &mut tables))?;
    for (name, role) in roles(view)? {
        import.add_role(&name, &role, &mut tables)?;
    }
    for (name, user) in users(view)? {
        import.add_user(&name, &user, &mut tables)?;
    }
    assert_eq!(import.finish(&mut tables)?, revision(view)?);
    Ok(tables)
}

/// By revision and key: whether the change is a deletion, the new item and the previous one.
type Changes = BTreeMap<(u64, Bytes), (bool, Item, Option<Item>)>;

/// The changes from a revision on, according to the model.
fn model_changes(model: &Model, from: u64) -> Changes {
    let mut changes = Changes::new();
    for revision in from..=model.revision {
        let before = &model.history[&(revision - 1)];
        let after = &model.history[&revision];
        let is_readable = model.compact_revision.is_none_or(|compacted| revision > compacted);
        for item in after.values().filter(|item| item.mod_revision == revision) {
            let previous = if is_readable { before.get(&item.key).cloned() } else { None };
            changes.insert((revision, item.key.clone()), (false, item.clone(), previous));
        }
        for deleted in before.values().filter(|item| !after.contains_key(&item.key)) {
            let key = deleted.key.clone();
            let lease = LeaseId::NONE;
            let item = Item {
                key,
                value: Bytes::new(),
                create_revision: 0,
                mod_revision: revision,
                version: 0,
                lease,
            };
            let previous = if is_readable { Some(deleted.clone()) } else { None };
            changes.insert((revision, deleted.key.clone()), (true, item, previous));
        }
    }
    changes
}

/// Random bytes neither change anything nor stop the replica, unless they are a command of an unknown kind.
#[test]
fn random_bytes_never_panic() {
    let mut rng = Rng::new(1);
    let mut store = Store::new();
    for _ in 0..20_000 {
        let mut data: Vec<u8> = (0..rng.below(40)).map(|_| random_byte(&mut rng)).collect();
        if let Some(kind) = data.first_mut() {
            *kind = 1 + *kind % 22;
        }
        // Kind 9, `AsUser`, wraps another command, whose kind may be unknown.
        let may_stop = data.first() == Some(&9);
        assert!(store.apply_bytes(&data).is_ok() || may_stop);
        store.query_bytes(data.into());
    }
    store.check();
}

fn random_byte(rng: &mut Rng) -> u8 {
    // Mostly small numbers, so that lengths and kinds are often valid.
    let bound = if rng.ratio(3, 4) { 6 } else { 256 };
    u8::try_from(rng.below(bound)).expect("below 256")
}
