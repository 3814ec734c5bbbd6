//! What the chat stores about visitors has a limit, and is deleted or overwritten.

use chat::{
    ChatMachine, ClaimNick, Command, EditMessage, Failure, KEEP_MS, MessageKind,
    NICK_RESERVED_MS_MAX, PostMessage, PresenceChange, PresenceReport, PresenceStatus, Profile,
    ROOMS_MAX, Response,
    feed::EVENTS_MAX,
    names::{LOBBY, direct_room},
    query::count_nicks_and_rooms,
};
use kernel::{Bytes, ClientId, FormatVersion, Incarnation, NodeId, TableId, Wire};
use standalone::SingleReplica;

type Chat = SingleReplica<ChatMachine>;

const HOUR_MS: u64 = 3_600_000;
const ANNA: Bytes = Bytes::from_static(b"anna");

fn new_chat() -> Chat {
    let mut chat = Chat::of_format(FormatVersion::LATEST);
    chat.applies_twice = false;
    chat
}

fn apply(chat: &mut Chat, command: &Command) -> Result<(), Failure> {
    match Response::from_bytes(chat.apply_command(&command.to_bytes()).unwrap()).unwrap() {
        Response::Failed(failure) => Err(failure),
        Response::Invalid(invalid) => panic!("{command:?}: {invalid:?}"),
        _ => Ok(()),
    }
}

fn claim(chat: &mut Chat, name: Bytes) -> Result<(), Failure> {
    claim_for(chat, name, 60_000)
}

fn claim_for(chat: &mut Chat, name: Bytes, reserve_ms: u64) -> Result<(), Failure> {
    let command = Command::ClaimNick(ClaimNick {
        name,
        client: ClientId(1),
        password_hash: Bytes::new(),
        allow_multiple: true,
        reserve_ms,
        address: None,
    });
    apply(chat, &command)
}

fn open(chat: &mut Chat, room: Bytes) -> Result<(), Failure> {
    apply(chat, &Command::OpenRoom { room, user: ANNA })
}

fn post(chat: &mut Chat, room: Bytes) -> Result<(), Failure> {
    let kind = MessageKind::Message;
    let text = "hello".into();
    apply(
        chat,
        &Command::PostMessage(PostMessage {
            room,
            user: ANNA,
            kind,
            text,
            reply_to: 0,
            fields: Vec::new(),
        }),
    )
}

fn wait(chat: &mut Chat, wait_ms: u64) {
    chat.wait_ms(wait_ms);
    chat.run_ticks();
}

fn counts(chat: &Chat) -> (u64, u64) {
    count_nicks_and_rooms(&chat.read_view()).unwrap()
}

#[test]
fn storage_stays_bounded_under_a_steady_stream_of_visitors() {
    let chat = &mut new_chat();
    let mut visit = |number: u64| {
        let name = Bytes::from(format!("visitor{number:05}"));
        claim(chat, name.clone()).unwrap();
        let changes = [
            PresenceChange::Present(PresenceStatus::Online),
            PresenceChange::Profile(Profile::default()),
            PresenceChange::Left,
        ];
        for change in changes {
            let changes = vec![(LOBBY, name.clone(), change)];
            let report = PresenceReport { node: NodeId(1), incarnation: Incarnation(1), changes };
            chat.apply_command(&Command::ReportPresence(report).to_bytes()).unwrap();
        }
        chat.wait_ms(5000);
        chat.run_ticks();
        chat.tables.growth_bytes()
    };
    let full_bytes = (0..EVENTS_MAX).map(&mut visit).max();
    let later_bytes = (EVENTS_MAX..EVENTS_MAX + 500).map(visit).max();
    assert!(later_bytes <= full_bytes, "{later_bytes:?} after {full_bytes:?}");
}

/// An account reads 20 rooms that stay, and then 500 that are deleted soon after. Returns the rooms of its positions.
fn positions_after_passing_rooms(format: FormatVersion) -> Vec<Bytes> {
    const LAST_READ: TableId = TableId(77);
    let chat = &mut Chat::of_format(format);
    claim(chat, ANNA).unwrap();
    let registration = Command::Register {
        name: ANNA,
        client: ClientId(1),
        old_password_hash: Bytes::new(),
        password_hash: "hash".into(),
        secret: vec![7; 32].into(),
    };
    apply(chat, &registration).unwrap();
    for number in 0..520 {
        let stays = number < 20;
        let room = Bytes::from(format!("{}{number:03}", if stays { "kept" } else { "ticket" }));
        apply(chat, &Command::OpenRoom { room: room.clone(), user: "guest".into() }).unwrap();
        if stays {
            post(chat, room.clone()).unwrap();
        }
        let changes = vec![(room, ANNA, PresenceChange::ReadsFrom(0))];
        let report = PresenceReport { node: NodeId(1), incarnation: Incarnation(1), changes };
        apply(chat, &Command::ReportPresence(report)).unwrap();
        wait(chat, HOUR_MS / 6);
    }
    let rows = chat.read_view().scan(LAST_READ, &[], None, usize::MAX).unwrap();
    rows.into_iter().map(|(key, _)| key.slice(1 + ANNA.len()..)).collect()
}

#[test]
fn only_the_read_positions_of_deleted_rooms_are_deleted_and_only_since_format_18() {
    assert_eq!(positions_after_passing_rooms(FormatVersion(17)).len(), 520);
    let rooms = positions_after_passing_rooms(FormatVersion::LATEST);
    assert_eq!(rooms.iter().filter(|room| room.starts_with(b"kept")).count(), 20);
    assert!(
        rooms.len() < 40 && rooms.ends_with(&["ticket518".into(), "ticket519".into()]),
        "{rooms:?}"
    );
}

#[test]
fn at_the_limit_of_nicknames_owners_return_and_others_wait_for_a_reservation_to_end() {
    const COUNTERS: TableId = TableId(64);
    let chat = &mut Chat::of_format(FormatVersion::LATEST);
    // Set the counter to just below the limit, instead of creating a million nicknames.
    chat.tables.put(COUNTERS, b"persons", &(ROOMS_MAX - 1).to_le_bytes()).unwrap();
    let claims = ["anna", "ben", "anna"].map(|name| claim(chat, name.into()));
    assert_eq!(claims, [Ok(()), Err(Failure::Full), Ok(())]);
    assert_eq!(count_nicks_and_rooms(&chat.read_view()), Ok((ROOMS_MAX, 0)));
    chat.wait_ms(3_600_000);
    chat.run_ticks();
    assert_eq!(claim(chat, "ben".into()), Ok(()));
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn a_million_visitors_reach_the_limit_of_nicknames_and_leave_nothing_behind() {
    let chat = &mut new_chat();
    let name = |number: u64| Bytes::from(format!("visitor{number:07}"));
    for number in 0..ROOMS_MAX {
        claim_for(chat, name(number), NICK_RESERVED_MS_MAX).unwrap();
        let changes = vec![(LOBBY, name(number), PresenceChange::LeftWithReason(Bytes::new()))];
        let report = PresenceReport { node: NodeId(1), incarnation: Incarnation(1), changes };
        apply(chat, &Command::ReportPresence(report)).unwrap();
        wait(chat, 100);
    }
    assert_eq!(counts(chat), (ROOMS_MAX, 0));
    let bytes = chat.tables.growth_bytes().unsigned_abs();
    assert!(bytes < 200 * ROOMS_MAX, "{bytes} bytes");
    assert_eq!(claim(chat, ANNA), Err(Failure::Full));
    assert_eq!(claim(chat, name(0)), Ok(()), "an owner returns");

    wait(chat, NICK_RESERVED_MS_MAX);
    assert_eq!(counts(chat), (0, 0));
    assert!(chat.tables.growth_bytes() < 1000, "{} bytes", chat.tables.growth_bytes());
    assert_eq!(claim(chat, ANNA), Ok(()));
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn at_the_room_limit_existing_rooms_stay_usable_and_empty_rooms_are_freed() {
    let chat = &mut new_chat();
    let room = |number: u64| Bytes::from(format!("room{number:07}"));
    for number in 0..ROOMS_MAX {
        open(chat, room(number)).unwrap();
        wait(chat, 1);
    }
    assert_eq!(counts(chat), (0, ROOMS_MAX));
    [ANNA, "ben".into()].into_iter().try_for_each(|name| claim(chat, name)).unwrap();
    assert_eq!(open(chat, "another".into()), Err(Failure::Full));
    assert_eq!(post(chat, direct_room(b"anna", b"ben")), Err(Failure::Full));
    open(chat, room(0)).unwrap();
    (0..2).try_for_each(|_| post(chat, room(0))).unwrap();
    let deletion = EditMessage { room: room(0), user: ANNA, number: 1, text: Bytes::new() };
    apply(chat, &Command::EditMessage(deletion)).unwrap();

    wait(chat, HOUR_MS);
    assert_eq!(counts(chat), (0, 1), "a room with messages stays");
    assert!(chat.tables.growth_bytes() < 50 * EVENTS_MAX.cast_signed(), "only the feed is left");
    assert_eq!(open(chat, "another".into()), Ok(()));
}

#[test]
fn rooms_and_conversations_are_deleted_when_their_last_messages_expire() {
    let chat = &mut new_chat();
    let mut month = |month: u64| {
        claim(chat, ANNA).unwrap();
        for number in month * EVENTS_MAX / 2..(month + 1) * EVENTS_MAX / 2 {
            let name = Bytes::from(format!("name{number:05}"));
            claim(chat, name.clone()).unwrap();
            open(chat, name.clone()).unwrap();
            post(chat, direct_room(&ANNA, &name)).unwrap();
            post(chat, name).unwrap();
            chat.wait_ms(1);
        }
        assert_eq!(counts(chat).1, EVENTS_MAX);
        wait(chat, KEEP_MS);
        assert_eq!(counts(chat), (0, 0));
        chat.tables.growth_bytes()
    };
    let [first, second] = [0, 1].map(&mut month);
    assert!(second <= first + 100, "{second} bytes after {first}");
}
