//! The commands of the key/value store, the queue, the chat, the shop, the bank and the leaderless store.

use kernel::{Bytes, ClientId, EntryKind, Incarnation, NodeId, Wire};

use super::{COPIES, Replica, filler};

fn numbered(prefix: &str, number: impl std::fmt::Display) -> Bytes {
    Bytes::from(format!("{prefix}{number}"))
}

fn transaction(success: Vec<kv::Operation>) -> kv::Command {
    kv::Command::Txn(kv::Transaction { success, ..kv::Transaction::default() })
}

fn put(key: Bytes, value: Bytes, lease: kv::LeaseId) -> kv::Operation {
    kv::Operation::Put(kv::Put {
        key,
        value,
        lease,
        return_previous: true,
        keep_value: false,
        keep_lease: false,
    })
}

fn all_keys() -> kv::KeyRange {
    kv::KeyRange::with_prefix("key".into())
}

/// A key/value store with `hundreds` times 100 keys, all attached to lease 1.
fn store_with_keys(hundreds: usize) -> Replica<kv::KvMachine> {
    let mut replica = Replica::new();
    replica.run(&kv::Command::Grant { lease: kv::LeaseId(1), seconds: 10 });
    for first in (0..hundreds).map(|hundred| hundred * 100) {
        let put = |number| put(numbered("key", number), filler(10), kv::LeaseId(1));
        replica.run(&transaction((first..first + 100).map(put).collect()));
    }
    replica
}

#[test]
fn many_short_entries_share_one_budget() {
    let mut replica = store_with_keys(150);
    let count = kv::Operation::Range(kv::Range { count_only: true, ..kv::Range::of(all_keys()) });
    let command = transaction(vec![put("a".into(), filler(1), kv::LeaseId::NONE), count]);
    let entries = replica.entries(EntryKind::Command, &command.to_bytes(), COPIES);
    let applied = replica.turn("a put and a count", &entries).1.applied;
    assert!((1..=2).contains(&applied), "{applied} entries");

    let command = transaction(vec![put("a".into(), filler(1), kv::LeaseId::NONE)]);
    let entries = replica.entries(EntryKind::Command, &command.to_bytes(), 100);
    assert!(replica.turn("a put", &entries).1.is_complete, "small entries need no other thread");
}

#[test]
fn the_cost_of_a_range_depends_on_the_number_of_live_keys() {
    for is_flushed in [false, true] {
        let mut replica = store_with_keys(100);
        if is_flushed {
            replica.flush();
        }
        let delete = kv::Delete { keys: all_keys(), return_previous: false };
        let keep = put("key5000".into(), filler(1), kv::LeaseId::NONE);
        replica.run(&transaction(vec![kv::Operation::Delete(delete)]));
        replica.run(&transaction(vec![keep]));
        let range = transaction(vec![kv::Operation::Range(kv::Range::of(all_keys()))]);
        let cost = replica.repeated_cost(&range);
        assert!(cost < 600, "{cost} units");
    }
}

#[test]
fn the_cost_of_a_take_depends_on_the_number_of_live_tasks() {
    use queue::{Command, Put, Schedule, Take, TaskId};
    for is_flushed in [false, true] {
        let mut replica = Replica::<queue::QueueMachine>::new();
        // Each priority has a row of its own.
        for priority in 0..5010 {
            replica.run(&Command::Put(Put {
                queue: "q".into(),
                attributes: queue::TaskAttributes::default(),
                payload: filler(1),
                priority,
                schedule: Schedule::AtOnce,
                lease_ms: None,
                retry: None,
                ttl_ms: None,
            }));
        }
        if is_flushed {
            replica.flush();
        }
        for task in (1..=5000).map(TaskId) {
            replica.run(&Command::Delete { task, claim: None });
        }
        let queues = vec!["q".into()];
        let take = Take { queues, kinds: Vec::new(), count: 1, lease_ms: None, holder: None };
        let cost = replica.repeated_cost(&Command::Take(take));
        assert!(cost < 600, "{cost} units");
    }
}

#[test]
fn a_long_search_for_the_next_deadline_is_left_to_the_applier() {
    let mut replica = Replica::<kv::KvMachine>::new();
    for lease in (1..=45_000).map(kv::LeaseId) {
        replica.run(&kv::Command::Grant { lease, seconds: 10 + lease.0.unsigned_abs() });
        replica.run(&kv::Command::Revoke { lease });
    }
    let command = kv::Command::Grant { lease: kv::LeaseId(1), seconds: 100_000 };
    replica.run(&command);
    replica.run(&kv::Command::Grant { lease: kv::LeaseId(2), seconds: 5 });
    let command = kv::Command::Revoke { lease: kv::LeaseId(2) };
    let entries = replica.entries(EntryKind::Command, &command.to_bytes(), 1);
    let (_, progress) = replica.turn("a revocation", &entries);
    assert_eq!((progress.applied, progress.is_complete), (1, false));
    let mut outputs = Vec::new();
    replica.applier.apply(&[], &mut outputs).unwrap();
    assert!(matches!(
        outputs[..],
        [replica::ApplierOutput::Applied { next_deadline: Some(_), .. }]
    ));
}

#[test]
fn every_command_of_the_key_value_store_stays_within_a_turn() {
    use kv::{Command, Expect, LeaseId, Operation, Range};
    let mut replica = store_with_keys(450);
    let key = filler(kv::KEY_BYTES_MAX);
    let value = filler(kv::VALUE_BYTES_MAX);
    let largest = Command::Put { key: key.clone(), value, expect: Expect::Any };
    replica.run(&largest);
    let leases: Vec<_> = (2..).map(LeaseId).take(kv::KEEP_ALIVE_MANY_MAX).collect();
    for lease in leases.iter().copied() {
        replica.run(&Command::Grant { lease, seconds: 10 });
    }
    let keys = kv::KeyRange::with_prefix(key.clone());
    let compare_value = kv::Comparison {
        keys: keys.clone(),
        relation: kv::Relation::Equal,
        target: kv::Target::Value(filler(1)),
    };
    let sorted =
        Range { sort_by: kv::SortBy::Value, order: kv::Order::Descending, ..Range::of(all_keys()) };
    let alarm = kv::Alarm { kind: kv::AlarmKind::NoSpace, member: 1 };
    let caller = kv::Caller { auth_revision: 0, user: "ann".into() };
    replica.check_all(&[
        largest.clone(),
        Command::Delete { key, expect: Expect::Any },
        transaction(vec![Operation::Range(Range::of(keys)); 128]),
        transaction(vec![Operation::Range(sorted); 128]),
        transaction(vec![Operation::Range(Range { revision: 2, ..Range::of(all_keys()) }); 128]),
        transaction(vec![Operation::Delete(kv::Delete {
            keys: all_keys(),
            return_previous: true,
        })]),
        transaction(
            (0..128).map(|key| put(numbered("key", key), filler(1000), LeaseId(2))).collect(),
        ),
        Command::Txn(kv::Transaction {
            comparisons: vec![compare_value; 128],
            ..Default::default()
        }),
        Command::Compact { revision: 450 },
        Command::CompactPast { revision: 451 },
        Command::Ceiling(kernel::MemoryCeiling { node: NodeId(1), bytes: Some(1 << 30) }),
        Command::Grant { lease: LeaseId::NONE, seconds: kv::LEASE_SECONDS_MAX },
        Command::Revoke { lease: LeaseId(1) },
        Command::KeepAlive { lease: LeaseId(1) },
        Command::KeepAliveMany { leases },
        Command::TimeLeft { lease: LeaseId(1), with_keys: true },
        Command::AsUser { caller, command: Box::new(largest) },
        Command::Auth(kv::auth::AuthChange::AddRole { name: "r".repeat(100_000) }),
        Command::RaiseAlarm(alarm),
        Command::DisarmAlarm(alarm),
        Command::Withdraw { key: numbered("key", 0), created: 2 },
    ]);
}

#[test]
fn every_command_of_the_queue_stays_within_a_turn() {
    use queue::{Command, ConnectionId, KickSource, LeaseOwner, Put, Schedule, Take, TaskId};
    let mut replica = Replica::<queue::QueueMachine>::new();
    let node = NodeId(1);
    let incarnation = Incarnation(1);
    let queue = Bytes::from("q");
    let holder = ConnectionId { node, incarnation, connection: 1 };
    let put = |bytes, schedule| Put {
        queue: queue.clone(),
        attributes: queue::TaskAttributes::default(),
        payload: filler(bytes),
        priority: queue::PRIORITY_NORMAL,
        schedule,
        lease_ms: None,
        retry: None,
        ttl_ms: Some(1_000_000),
    };
    let count = queue::TASKS_PER_ENTRY_MAX;
    let take = |queues, kinds| {
        Command::Take(Take { queues, kinds, count, lease_ms: None, holder: Some(holder) })
    };
    let largest = put(queue::PAYLOAD_BYTES_MAX, Schedule::AtOnce);
    replica.run(&Command::Put(largest.clone()));
    for _ in 0..5000 {
        replica.run(&Command::Put(put(100, Schedule::AtOnce)));
        replica.run(&Command::Put(put(100, Schedule::AfterMs(1000))));
    }
    for _ in 0..4 {
        replica.run(&take(vec![queue.clone()], Vec::new()));
    }
    let task = TaskId(1);
    let claim = LeaseOwner::Connection(holder);
    let error = filler(queue::ERROR_BYTES_MAX);
    let names = |count| (0..count).map(|number| numbered("q", number)).collect();
    replica.check_all(&[
        Command::Put(largest.clone()),
        Command::PutIgnoringFailed(largest),
        Command::SetClock { wall_ms: 1_800_000_000_000 },
        take(vec![queue.clone()], Vec::new()),
        take(vec![queue.clone()], names(16)),
        take(names(queue::QUEUES_MAX), Vec::new()),
        Command::TakeTask { task: TaskId(9000), lease_ms: None, holder: None },
        Command::Complete { task, claim, result: filler(queue::PAYLOAD_BYTES_MAX) },
        Command::Fail { task, claim, error: error.clone() },
        Command::Extend { task, claim, lease_ms: Some(1000) },
        Command::Release { task, claim, priority: Some(1), delay_ms: 1 },
        Command::Bury { task, claim, priority: Some(1), error },
        Command::Kick { queue: queue.clone(), source: KickSource::Any, count: u32::MAX },
        Command::KickTask { task: TaskId(3) },
        Command::Delete { task, claim: Some(claim) },
        Command::ReleaseConnection { holder },
        Command::ReleaseEarlierIncarnations { node, incarnation: Incarnation(2) },
        Command::Configure { queue: queue.clone(), settings: None },
        Command::Pause { queue: queue.clone(), for_ms: Some(1) },
        Command::Resume { queue: queue.clone() },
        Command::Purge { queue: queue.clone(), count: u32::MAX },
    ]);
}

const ROOM: Bytes = Bytes::from_static(b"room");
const OWNER: Bytes = Bytes::from_static(b"ann");

fn claim(name: Bytes, client: u128) -> chat::Command {
    let client = ClientId(client);
    chat::Command::ClaimNick(chat::ClaimNick {
        name,
        client,
        password_hash: Bytes::new(),
        allow_multiple: false,
        reserve_ms: 1000,
        address: None,
    })
}

fn fields() -> Vec<(Bytes, Bytes)> {
    let field = |number| (numbered("field", number), filler(chat::FIELD_BYTES_MAX));
    (0..chat::FIELDS_MAX).map(field).collect()
}

fn post(user: Bytes) -> chat::Command {
    let kind = chat::MessageKind::Message;
    let text = filler(chat::TEXT_BYTES_MAX);
    chat::Command::PostMessage(chat::PostMessage {
        room: ROOM,
        user,
        kind,
        text,
        reply_to: 0,
        fields: fields(),
    })
}

fn report(incarnation: u64, first: usize) -> chat::Command {
    let present = chat::PresenceChange::Present(chat::PresenceStatus::Online);
    let change = |number| (ROOM, numbered("user", number), present.clone());
    let changes = (first..first + chat::REPORT_MAX).map(change).collect();
    let node = NodeId(1);
    let incarnation = Incarnation(incarnation);
    chat::Command::ReportPresence(chat::PresenceReport { node, incarnation, changes })
}

#[test]
fn every_command_of_the_chat_stays_within_a_turn() {
    use chat::{Command, MaskList, Mode, RoomChange};
    let mut replica = Replica::<chat::ChatMachine>::new();
    let change = |change| Command::ChangeRoom { room: ROOM, user: OWNER, change };
    let mask = |number| Mode::Mask(MaskList::Bans, numbered("*a*a*a*a*a*!*@*", number), true);
    let ban = |number| change(RoomChange::Modes(vec![mask(number)]));
    let open = |room| Command::OpenRoom { room, user: OWNER };
    replica.run(&claim(OWNER, 1));
    replica.run(&open(ROOM));
    for number in 0..2000 {
        replica.run(&post(OWNER));
        replica.run(&claim(numbered("user", number), number + 2));
    }
    for number in 0..chat::BANS_MAX {
        replica.run(&ban(number));
    }
    for number in 0..20 {
        replica.run(&report(1, number * chat::REPORT_MAX));
    }
    let guest = Bytes::from("user1");
    let hash = filler(60);
    let text = filler(chat::TEXT_BYTES_MAX);
    let command = chat::UnstoredCommand::Message;
    let message = chat::UnstoredMessage { command, text: text.clone(), tags: fields() };
    replica.check_all(&[
        claim(filler(chat::USER_BYTES_MAX), 0),
        Command::Register {
            name: OWNER,
            client: ClientId(1),
            old_password_hash: Bytes::new(),
            password_hash: hash.clone(),
            secret: hash,
        },
        open(filler(chat::ROOM_BYTES_MAX)),
        post(guest.clone()),
        Command::EditMessage(chat::EditMessage { room: ROOM, user: OWNER, number: 1, text }),
        change(RoomChange::Topic(filler(chat::TOPIC_BYTES_MAX))),
        change(RoomChange::Private(true)),
        change(RoomChange::Retention { lines: 1, ms: 1000 }),
        change(RoomChange::Kick { target: guest.clone(), reason: Bytes::new() }),
        change(RoomChange::Clear),
        change(RoomChange::GiveUp),
        ban(chat::BANS_MAX),
        report(1, 0),
        report(2, 0),
        Command::EnterRoom {
            room: ROOM,
            user: guest.clone(),
            key: Bytes::new(),
            takes_operator: true,
        },
        Command::SendUnstored { room: ROOM, user: guest, message },
        Command::ReportReads(vec![(ROOM, OWNER); chat::REPORT_MAX]),
        Command::Purge { room: ROOM, only_hidden: true },
    ]);
}

#[test]
fn every_command_of_the_shop_stays_within_a_turn() {
    use shop::{AnimalId, Command, OrderId};
    let mut replica = Replica::<shop::ShopMachine>::new();
    let text = filler(shop::TEXT_BYTES_MAX);
    let customer = Bytes::from("ann");
    let species = text.clone();
    let name = text.clone();
    let picture = text.clone();
    let animal =
        Command::AddAnimal(shop::Animal { species, name, price: 1, picture, order: OrderId(0) });
    let add_customer =
        |customer| Command::AddCustomer { customer, password_hash: filler(60), secret: filler(32) };
    let add =
        |animal| Command::AddToBasket { customer: customer.clone(), animal: AnimalId(animal) };
    replica.run(&add_customer(customer.clone()));
    for number in 1..=shop::BASKET_MAX as u64 {
        replica.run(&animal);
        replica.run(&add(number));
    }
    let order_id = OrderId(1);
    let checkout = Command::PlaceOrder(shop::Checkout {
        customer: customer.clone(),
        order_id,
        card: shop::Card { token: 1, last_four: 1 },
        timeout_ms: 1000,
        expected: shop::ExpectedBasket { amount: None, animals: None },
    });
    let commands = [
        animal,
        add_customer(text.clone()),
        add(1),
        Command::RemoveFromBasket { customer: customer.clone(), animal: AnimalId(1) },
        checkout.clone(),
        Command::RecordPaymentResult { order_id, result: shop::PaymentResult::Declined },
        Command::SetBank(shop::BankEndpoint { addresses: text, uses_dispatcher: true }),
    ];
    replica.check_all(&commands);
    replica.run(&checkout);
    replica.check_all(&commands);
}

#[test]
fn every_command_of_the_bank_stays_within_a_turn() {
    use bank::{CardToken, Command};
    let mut replica = Replica::<bank::BankMachine>::new();
    let open =
        |card| Command::OpenCard { card: CardToken(card), last_four: 1, balance: bank::CENTS_MAX };
    replica.run(&open(1));
    let key = filler(bank::IDEMPOTENCY_KEY_BYTES_MAX);
    replica.check_all(&[
        Command::SetSecret { secret: filler(32) },
        open(2),
        Command::Pay { idempotency_key: key.clone(), card: CardToken(1), amount: bank::CENTS_MAX },
        Command::Cancel { idempotency_key: key },
    ]);
}

#[test]
fn every_command_of_the_leaderless_store_stays_within_a_turn() {
    use dynamo::{Change, Command, Key, Kind, Object, Part, Rules};
    let mut replica = Replica::<dynamo::DynamoMachine>::new();
    let key = Key { kind: Kind::Set, name: "set".into() };
    let actor = dynamo::Actor { node: NodeId(1), row: dynamo::RowNumber(1) };
    let rules = Rules { is_last_write_wins: false, is_format_10: true };
    let members = |count| Change::Insert((0..count).map(|number| numbered("", number)).collect());
    let change = |change| Command::Change {
        key: key.clone(),
        change,
        seen: None,
        actor,
        rules,
        object_bytes_max: dynamo::OBJECT_BYTES_MAX,
    };
    let entries = replica.entries(EntryKind::Command, &change(members(12_000)).to_bytes(), 1);
    replica.applier.apply(&entries, &mut Vec::new()).unwrap();
    let entries = replica.entries(EntryKind::Command, &change(members(1)).to_bytes(), 1);
    assert_eq!(replica.turn("a small change of a large set", &entries).1.applied, 0);
    let mut object = Object::new(Kind::Set);
    object.change(&members(12_000), None, actor, 1, rules);
    let join = Command::Join { objects: vec![(key.clone(), object)], is_last_write_wins: false };
    replica.check_all(&[
        change(members(12_000)),
        Command::Part(Part { offset: 0, is_last: true, bytes: join.to_bytes() }),
        join,
        Command::Remove(vec![(key.clone(), 0); 1000]),
        Command::SetClusterState(filler(100_000)),
    ]);
}
