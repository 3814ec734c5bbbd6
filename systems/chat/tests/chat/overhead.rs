//! What the chat stores about visitors has a limit, and is deleted or overwritten.

use chat::{
    ChatMachine, ClaimNick, Command, Failure, PresenceChange, PresenceReport, PresenceStatus,
    Profile, ROOMS_MAX, Response, feed::EVENTS_MAX, names::LOBBY, query::count_nicks_and_rooms,
};
use kernel::{Bytes, ClientId, FormatVersion, Incarnation, NodeId, TableId, Wire};
use standalone::SingleReplica;

type Chat = SingleReplica<ChatMachine>;

fn claim(chat: &mut Chat, name: Bytes) -> Result<(), Failure> {
    let command = Command::ClaimNick(ClaimNick {
        name,
        client: ClientId(1),
        password_hash: Bytes::new(),
        allow_multiple: true,
        reserve_ms: 60_000,
        address: None,
    });
    match Response::from_bytes(chat.apply_command(&command.to_bytes()).unwrap()).unwrap() {
        Response::Failed(failure) => Err(failure),
        _ => Ok(()),
    }
}

#[test]
fn a_steady_stream_of_visitors_stops_growing() {
    let chat = &mut Chat::of_format(FormatVersion::LATEST);
    chat.applies_twice = false;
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

#[test]
fn at_the_limit_of_nicknames_owners_return_and_others_wait_for_a_reservation_to_end() {
    const COUNTERS: TableId = TableId(64);
    let chat = &mut Chat::of_format(FormatVersion::LATEST);
    // The counter stands in for a million nicknames.
    chat.tables.put(COUNTERS, b"persons", &(ROOMS_MAX - 1).to_le_bytes()).unwrap();
    let claims = ["anna", "ben", "anna"].map(|name| claim(chat, name.into()));
    assert_eq!(claims, [Ok(()), Err(Failure::Full), Ok(())]);
    assert_eq!(count_nicks_and_rooms(&chat.read_view()), Ok((ROOMS_MAX, 0)));
    chat.wait_ms(3_600_000);
    chat.run_ticks();
    assert_eq!(claim(chat, "ben".into()), Ok(()));
}
