//! The times of messages while a wall clock is wrong by years, and afterwards.

use chat::{ChatMachine, ClaimNick, Command, MessageKind, PostMessage, Query, Response};
use kernel::{Bytes, ClientId, FormatVersion, Wire, wall_clock::UNKNOWN_MS};
use standalone::SingleReplica;

const ROOM: Bytes = Bytes::from_static(b"den");
const USER: Bytes = Bytes::from_static(b"anna");
const NOW_MS: u64 = 1_800_000_000_000;
const FUTURE_MS: u64 = NOW_MS + 600 * 365 * 86_400_000;

fn with_room(format: FormatVersion) -> SingleReplica<ChatMachine> {
    let mut chat = SingleReplica::of_format(format);
    let claim = ClaimNick {
        name: USER,
        client: ClientId(1),
        password_hash: Bytes::new(),
        allow_multiple: true,
        reserve_ms: 60_000,
        address: None,
    };
    for command in [Command::ClaimNick(claim), Command::OpenRoom { room: ROOM, user: USER }] {
        chat.apply_command(&command.to_bytes()).unwrap();
    }
    chat
}

/// Posts a message while the clock shows `wall_ms`, and returns the time of the message.
fn post(chat: &mut SingleReplica<ChatMachine>, wall_ms: u64) -> u64 {
    chat.wall_start_ms = wall_ms;
    let kind = MessageKind::Message;
    let text = Bytes::from("hi");
    let post = PostMessage { room: ROOM, user: USER, kind, text, reply_to: 0, fields: Vec::new() };
    match Response::from_bytes(chat.apply_command(&Command::PostMessage(post).to_bytes()).unwrap())
    {
        Ok(Response::Posted { time_ms, .. }) => time_ms,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_room_recovers_from_a_wrong_clock_and_can_still_be_searched_by_time() {
    let chat = &mut with_room(FormatVersion(13));
    assert_eq!(post(chat, NOW_MS), NOW_MS);
    for later_ms in 0..6 {
        assert_eq!(
            post(chat, if later_ms == 0 { FUTURE_MS } else { NOW_MS }),
            FUTURE_MS + later_ms
        );
    }
    chat.upgrade(FormatVersion::LATEST);
    for later_ms in [10, 20] {
        assert_eq!(post(chat, NOW_MS + later_ms), NOW_MS + later_ms);
    }
    for (later_ms, number) in [(0, 1), (5, 2), (15, 9), (25, 10)] {
        let query = Query::MessageAtTime { room: ROOM, user: USER, time_ms: NOW_MS + later_ms };
        assert_eq!(
            Response::from_bytes(chat.query(query.to_bytes())),
            Ok(Response::Number(number))
        );
    }
}

#[test]
fn a_clock_that_is_unknown_or_hours_behind_does_not_move_message_times_backwards() {
    let chat = &mut with_room(FormatVersion::LATEST);
    let times = [NOW_MS, UNKNOWN_MS, NOW_MS - 20 * 3_600_000].map(|wall_ms| post(chat, wall_ms));
    assert_eq!(times, [NOW_MS, NOW_MS + 1, NOW_MS + 2]);
}
