//! Runs random commands on the state machine and the reference model, and compares all responses. There are few names,
//! so that the commands affect each other.

use bytes::Bytes;
use chat::{
    AddressRange, ClaimNick, Command, EditMessage, MessageKind, PostMessage, PresenceChange,
    PresenceReport, PresenceStatus, Query, Role, RoomChange,
    names::{LOBBY, direct_room},
    query::HistoryRange,
};
use kernel::{ClientId, FormatVersion, Incarnation, NodeId, Rng};

use crate::store::Store;

const SEEDS: u64 = 200;
const STEPS: u64 = 400;

#[test]
fn state_machine_and_model_always_agree() {
    for seed in 0..SEEDS {
        // Half of the groups have not been upgraded yet.
        let format = if seed % 2 == 0 { FormatVersion::LATEST } else { FormatVersion(6) };
        let mut rng = Rng::new(seed);
        let mut store = Store::of_format(format);
        for _ in 0..STEPS {
            let wait_ms = match rng.below(60) {
                0 => 4_000_000,
                1 | 2 => 20_000,
                _ => rng.below(700),
            };
            store.wait_ms(wait_ms);
            // The leader applies a tick as soon as a timer is due.
            store.tick();
            if rng.ratio(1, 40) {
                store.begin_term();
            }
            if rng.ratio(1, 3) {
                store.query(&query(&mut rng));
            } else {
                store.apply(&command(&mut rng));
            }
            if rng.ratio(1, 50) {
                store.replica.flush();
            }
            if rng.ratio(1, 20) {
                store.replica.check();
            }
        }
        store.replica.check();
    }
}

fn command(rng: &mut Rng) -> Command {
    let user = user(rng);
    match rng.below(26) {
        0..=2 => Command::ClaimNick(ClaimNick {
            name: user,
            client: client(rng),
            password_hash: password(rng),
            allow_multiple: rng.ratio(1, 2),
            reserve_ms: rng.below(3) * 20_000,
            address: rng.ratio(1, 2).then(|| address(rng).parse().unwrap()),
        }),
        3 => {
            let client = client(rng);
            let old_password_hash = password(rng);
            let password_hash = password(rng);
            Command::Register {
                name: user,
                client,
                old_password_hash,
                password_hash,
                secret: Bytes::from("key"),
            }
        }
        4 | 5 => Command::OpenRoom { room: open_room(rng), user },
        6..=13 => Command::PostMessage(PostMessage {
            room: room(rng, &user),
            kind: if rng.ratio(1, 4) { MessageKind::Action } else { MessageKind::Message },
            text: Bytes::from(*rng.pick(&["hello", "hello", "two\nlines"]).unwrap()),
            reply_to: if rng.ratio(1, 4) { rng.below(9) } else { 0 },
            fields: Vec::new(),
            user,
        }),
        14..=17 => Command::ChangeRoom { room: room(rng, &user), user, change: change(rng) },
        18 | 19 => Command::EditMessage(EditMessage {
            room: room(rng, &user),
            number: rng.below(25),
            text: Bytes::from(*rng.pick(&["", "better", "best"]).unwrap()),
            user,
        }),
        _ => report(rng),
    }
}

fn change(rng: &mut Rng) -> RoomChange {
    match rng.below(11) {
        8 => RoomChange::BanAddressOf(user(rng)),
        9 => RoomChange::BanAddresses(range(rng)),
        10 => RoomChange::LiftBan(range(rng)),
        0 => RoomChange::Topic(Bytes::from("a topic")),
        1 => RoomChange::Private(rng.ratio(1, 3)),
        2 => RoomChange::Retention {
            lines: u32::try_from(rng.below(4)).unwrap() * 3,
            ms: rng.below(3) * 5_000,
        },
        3 | 4 => {
            let roles = [Role::Banned, Role::Guest, Role::Member, Role::Operator, Role::Owner];
            RoomChange::Role { target: user(rng), role: *rng.pick(&roles).unwrap() }
        }
        5 => RoomChange::Kick { target: user(rng), reason: Bytes::new() },
        6 => RoomChange::GiveUp,
        _ => RoomChange::Clear,
    }
}

fn report(rng: &mut Rng) -> Command {
    let count = rng.below(4);
    let people = (0..count).map(|_| {
        let change = match rng.below(7) {
            6 => PresenceChange::LastRead(rng.below(20)),
            0 | 1 => PresenceChange::Left,
            2 => PresenceChange::Present(PresenceStatus::Away),
            3 => PresenceChange::Typing(true),
            _ => PresenceChange::Present(PresenceStatus::Online),
        };
        (if rng.ratio(1, 2) { LOBBY } else { open_room(rng) }, user(rng), change)
    });
    let changes = people.collect();
    Command::ReportPresence(PresenceReport {
        node: NodeId(rng.between(1, 2)),
        incarnation: Incarnation(if rng.ratio(1, 12) { 2 } else { 1 }),
        changes,
    })
}

fn query(rng: &mut Rng) -> Query {
    let user = user(rng);
    let room = room(rng, &user);
    let limit = u32::try_from(rng.below(4)).unwrap();
    match rng.below(11) {
        0 => Query::Room { room, user },
        1..=3 => Query::History { room, user, range: HistoryRange::After(rng.below(30)), limit },
        4 => Query::History { room, user, range: HistoryRange::Before(rng.below(30)), limit },
        5 => Query::MessageAtTime { room, user, time_ms: 1_700_000_000_000 + rng.below(100_000) },
        6 => Query::Users { room: if rng.ratio(1, 2) { LOBBY } else { room }, user },
        7 => Query::Rooms { user, after: Bytes::new(), limit },
        8 if rng.ratio(1, 2) => Query::Bans { room, user },
        8 => Query::Operators { room, user },
        9 if rng.ratio(1, 2) => Query::DirectPartners { user },
        9 => Query::NickOwner { name: user },
        _ if rng.ratio(1, 3) => Query::UserCount,
        _ => Query::UserPresence { name: user },
    }
}

fn room(rng: &mut Rng, user: &Bytes) -> Bytes {
    if rng.ratio(1, 4) { direct_room(user, &self::user(rng)) } else { open_room(rng) }
}

fn open_room(rng: &mut Rng) -> Bytes {
    Bytes::from(*rng.pick(&["1st", "general", "news"]).unwrap())
}

fn user(rng: &mut Rng) -> Bytes {
    Bytes::from(*rng.pick(&["anna", "Anna", "bo", "carl"]).unwrap())
}

fn address(rng: &mut Rng) -> &'static str {
    rng.pick(&["192.0.2.1", "192.0.2.2", "2001:db8::1", "2001:db8::2"]).unwrap()
}

fn range(rng: &mut Rng) -> AddressRange {
    let bits = rng.pick(&["", "/24", "/31", "/32"]).unwrap();
    format!("{}{bits}", address(rng)).parse().unwrap()
}

fn client(rng: &mut Rng) -> ClientId {
    ClientId(rng.below(2).into())
}

fn password(rng: &mut Rng) -> Bytes {
    Bytes::from(*rng.pick(&["", "", "one"]).unwrap())
}
