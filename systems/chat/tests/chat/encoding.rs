//! The encoding of commands and table rows, as they are stored in existing logs and data folders. Cases can be added
//! here, but never changed.

use std::fmt::{Debug, Write as _};

use bytes::Bytes;
use chat::{
    AddressRange, ClaimNick, Command, EditMessage, Flag, MaskList, MessageKind, Mode, PostMessage,
    PresenceChange, PresenceReport, PresenceStatus, Profile, Role, RoomChange, UnstoredCommand,
    UnstoredMessage, names::LOBBY,
};
use kernel::{ClientId, EntryKind, FormatVersion, Incarnation, NodeId, Wire};

use crate::{lapse::KEY, modes::Chat, store::Store};

fn assert_encoding<T: Wire + PartialEq + Debug>(value: &T, expected: &str) {
    let bytes = value.to_bytes();
    let mut hex = String::new();
    for byte in &bytes {
        let _ = write!(hex, "{byte:02x}");
    }
    assert_eq!(hex, expected.replace(' ', ""), "{value:?}");
    assert_eq!(T::from_bytes(bytes.clone()).as_ref(), Ok(value));
    for length in 0..bytes.len() {
        assert!(T::from_bytes(bytes.slice(..length)).is_err(), "{value:?} cut at {length}");
    }
}

const ROOM: Bytes = Bytes::from_static(b"r");
const USER: Bytes = Bytes::from_static(b"u");
const TEXT: Bytes = Bytes::from_static(b"tx");

fn claim() -> Command {
    Command::ClaimNick(ClaimNick {
        name: USER,
        client: ClientId(5),
        password_hash: Bytes::new(),
        allow_multiple: true,
        reserve_ms: 6,
        address: None,
    })
}

fn register() -> Command {
    Command::Register {
        name: USER,
        client: ClientId(5),
        old_password_hash: Bytes::new(),
        password_hash: TEXT,
        secret: ROOM,
    }
}

fn say(reply_to: u64) -> Command {
    let fields = vec![(USER, TEXT)];
    Command::PostMessage(PostMessage {
        room: ROOM,
        user: USER,
        kind: MessageKind::Action,
        text: TEXT,
        reply_to,
        fields,
    })
}

fn report(changes: Vec<(Bytes, Bytes, PresenceChange)>) -> Command {
    Command::ReportPresence(PresenceReport {
        node: NodeId(1),
        incarnation: Incarnation(2),
        changes,
    })
}

#[test]
fn command_encodings_never_change() {
    let number = |number: u8| format!("{number:02x}00000000000000");
    let client = format!("{}{}", number(5), number(0));
    assert_encoding(&claim(), &format!("01 0100000075 {client} 00000000 01 {}", number(6)));
    assert_encoding(
        &register(),
        &format!("02 0100000075 {client} 00000000 020000007478 0100000072"),
    );
    assert_encoding(&Command::OpenRoom { room: ROOM, user: USER }, "03 0100000072 0100000075");
    assert_encoding(
        &say(7),
        &format!(
            "04 0100000072 0100000075 03 020000007478 {} 01000000 0100000075 020000007478",
            number(7)
        ),
    );
    let change = |change| Command::ChangeRoom { room: ROOM, user: USER, change };
    let head = "05 0100000072 0100000075";
    assert_encoding(&change(RoomChange::Topic(TEXT)), &format!("{head} 01 020000007478"));
    assert_encoding(&change(RoomChange::Private(true)), &format!("{head} 02 01"));
    assert_encoding(
        &change(RoomChange::Retention { lines: 1, ms: 2 }),
        &format!("{head} 03 01000000 {}", number(2)),
    );
    assert_encoding(
        &change(RoomChange::Role { target: USER, role: Role::Operator }),
        &format!("{head} 04 0100000075 03"),
    );
    assert_encoding(
        &change(RoomChange::Kick { target: USER, reason: TEXT }),
        &format!("{head} 05 0100000075 020000007478"),
    );
    assert_encoding(&change(RoomChange::Clear), &format!("{head} 06"));
    assert_encoding(&change(RoomChange::GiveUp), &format!("{head} 07"));
    let people = vec![
        (LOBBY, USER, PresenceChange::Left),
        (ROOM, USER, PresenceChange::Present(PresenceStatus::Online)),
        (ROOM, USER, PresenceChange::Typing(false)),
        (ROOM, USER, PresenceChange::LastRead(3)),
    ];
    assert_encoding(
        &report(people),
        &format!(
            "06 {} {} 04000000 00000000 0100000075 01 0100000072 0100000075 0202 0100000072 0100000075 0300 \
             0100000072 0100000075 04 {}",
            number(1),
            number(2),
            number(3)
        ),
    );
}

#[test]
fn encodings_of_format_7_never_change() {
    let number = |number: u8| format!("{number:02x}00000000000000");
    let Command::ClaimNick(claim) = claim() else { unreachable!() };
    let address = Some("192.0.2.1".parse().unwrap());
    assert_encoding(
        &Command::ClaimNick(ClaimNick { address, ..claim }),
        &format!(
            "07 0100000075 {}{} 00000000 01 {} 010200c0ffff00000000000000000000",
            number(5),
            number(0),
            number(6)
        ),
    );
    assert_encoding(
        &Command::EditMessage(EditMessage { room: ROOM, user: USER, number: 3, text: TEXT }),
        &format!("08 0100000072 0100000075 {} 020000007478", number(3)),
    );
    let change = |change| Command::ChangeRoom { room: ROOM, user: USER, change };
    let head = "05 0100000072 0100000075";
    let range: AddressRange = "192.0.2.0/24".parse().unwrap();
    let bytes = "000200c0ffff00000000000000000000 78";
    assert_encoding(&change(RoomChange::BanAddressOf(USER)), &format!("{head} 08 0100000075"));
    assert_encoding(&change(RoomChange::BanAddresses(range)), &format!("{head} 09 {bytes}"));
    assert_encoding(&change(RoomChange::LiftBan(range)), &format!("{head} 0a {bytes}"));
    let enter = Command::EnterRoom { room: ROOM, user: USER, key: TEXT, takes_operator: true };
    assert_encoding(&enter, "09 0100000072 0100000075 020000007478 01");
    let message =
        UnstoredMessage { command: UnstoredCommand::Tags, text: TEXT, tags: vec![(USER, TEXT)] };
    assert_encoding(
        &Command::SendUnstored { room: ROOM, user: USER, message },
        "0a 0100000072 0100000075 03 020000007478 01000000 0100000075 020000007478",
    );
    let modes = vec![
        Mode::Flag(Flag::Secret, true),
        Mode::Key(TEXT),
        Mode::UserLimit(9),
        Mode::Operator(USER, false),
        Mode::Voice(USER, true),
        Mode::Mask(MaskList::Exceptions, TEXT, true),
    ];
    assert_encoding(
        &change(RoomChange::Modes(modes)),
        &format!(
            "{head} 0b 06000000 010801 02020000007478 0309000000 04010000007500 05010000007501 060202000000747801"
        ),
    );
    assert_encoding(&change(RoomChange::Invite(USER)), &format!("{head} 0c 0100000075"));
    let profile = Profile { user_name: USER, real_name: TEXT, away_message: ROOM, connected_ms: 4 };
    let people = vec![
        (ROOM, USER, PresenceChange::LeftWithReason(TEXT)),
        (ROOM, USER, PresenceChange::Renamed(TEXT)),
        (LOBBY, USER, PresenceChange::Profile(profile)),
        (ROOM, USER, PresenceChange::ReadsFrom(3)),
    ];
    let place = "0100000072 0100000075";
    assert_encoding(
        &report(people),
        &format!(
            "06 {} {} 04000000 {place} 05 020000007478 {place} 06 020000007478 00000000 0100000075 07 \
             0100000075 020000007478 0100000072 {} {place} 08 {}",
            number(1),
            number(2),
            number(4),
            number(3)
        ),
    );
}

/// Compares a digest of all tables. If it changes, the layout of some row has changed, and existing data cannot be read
/// any more.
#[test]
fn table_encodings_never_change() {
    let mut store = Store::of_format(FormatVersion::FIRST);
    store.apply(&claim());
    store.apply(&register());
    store.apply(&Command::OpenRoom { room: ROOM, user: USER });
    store.apply(&say(0));
    store.apply(&Command::ChangeRoom { room: ROOM, user: USER, change: RoomChange::Topic(TEXT) });
    store.apply(&Command::ChangeRoom {
        room: ROOM,
        user: USER,
        change: RoomChange::Role { target: TEXT, role: Role::Banned },
    });
    store.apply(&report(vec![
        (LOBBY, USER, PresenceChange::Present(PresenceStatus::Online)),
        (ROOM, USER, PresenceChange::LastRead(1)),
    ]));
    let room = chat::names::direct_room(&USER, &USER);
    let post = PostMessage {
        room,
        user: USER,
        kind: MessageKind::Message,
        text: TEXT,
        reply_to: 0,
        fields: Vec::new(),
    };
    store.apply(&Command::PostMessage(post));
    store.apply_entry(EntryKind::Noop, &[]).unwrap();
    store.replica.check();
    assert_eq!(
        format!("{:032x}", store.replica.tables.meta().digest),
        "9e6c26732bba96eb3e9f2515cda51be6"
    );
}

/// Compares a digest of the tables with the rows that format 7 added.
#[test]
fn table_encodings_of_format_7_never_change() {
    let mut store = Store::of_format(FormatVersion(7));
    for (name, address) in [(USER, "192.0.2.1"), (TEXT, "2001:db8::1")] {
        let address = Some(address.parse().unwrap());
        let Command::ClaimNick(claim) = claim() else { unreachable!() };
        store.apply(&Command::ClaimNick(ClaimNick { name, address, ..claim }));
    }
    store.apply(&register());
    store.apply(&Command::OpenRoom { room: ROOM, user: USER });
    store.apply(&say(0));
    store.apply(&say(1));
    for (number, text) in [(1, TEXT), (2, Bytes::new())] {
        store.apply(&Command::EditMessage(EditMessage { room: ROOM, user: USER, number, text }));
    }
    for change in
        [RoomChange::BanAddressOf(TEXT), RoomChange::BanAddresses("192.0.2.0/24".parse().unwrap())]
    {
        store.apply(&Command::ChangeRoom { room: ROOM, user: USER, change });
    }
    store.replica.check();
    assert_eq!(
        format!("{:032x}", store.replica.tables.meta().digest),
        "b0b860d96506a90fd5c3b644a6650383"
    );
}

#[test]
fn encodings_of_format_17_never_change() {
    assert_encoding(&Command::ReportReads(vec![(ROOM, USER)]), "0b 01000000 0100000072 0100000075");
    assert_encoding(&Command::Purge { room: ROOM, only_hidden: true }, "0c 0100000072 01");
    let mut chat = Chat::of_format(FormatVersion(17)).add_history(&[]);
    chat.register("carol", 4);
    let mut chat = chat.add_history(&[KEY]);
    chat.enter("carol", "key").unwrap();
    chat.abandon();
    let digests = [1, 1].map(|hours| {
        chat.wait_hours(hours);
        format!("{:032x}", chat.0.tables.meta().digest)
    });
    assert_eq!(digests, ["d3048f361a22f752f7dd0208b926def6", "c18b1b0484bb5232ae6b1953c44ca16f"]);
}

#[test]
fn an_unknown_command_stops_a_replica_and_a_malformed_one_does_not() {
    let mut store = Store::new();
    assert!(store.apply_entry(EntryKind::Command, &[99]).is_err());
    let response = store.apply_entry(EntryKind::Command, &[4, 1]).unwrap();
    assert_eq!(response, Some(chat::Response::Invalid(chat::Invalid::Malformed)));
}
