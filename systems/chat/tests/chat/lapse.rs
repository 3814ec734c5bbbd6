//! No message gains readers because a mode, an owner or a nickname has lapsed.

use bytes::Bytes;
use chat::{
    Command, Failure, Flag, MaskList, Mode, PresenceChange, PresenceReport, PresenceStatus, Query,
    Response, Role, RoomChange, names::LOBBY, query::HistoryRange,
};
use kernel::{ClientId, FormatVersion, Incarnation, NodeId};

use crate::modes::{Chat, ROOM};

const INVITE_ONLY: Mode = Mode::Flag(Flag::InviteOnly, true);
const KEY: Mode = Mode::Key(Bytes::from_static(b"key"));

fn mask(list: MaskList, mask: &'static str) -> Mode {
    Mode::Mask(list, Bytes::from(mask), true)
}

impl Chat {
    /// A room with these modes, and two messages from a second ago, one of which is its topic.
    fn with_history(modes: &[Mode]) -> Self {
        let mut chat = Self::of_format(FormatVersion::LATEST);
        chat.change("anna", RoomChange::Modes(modes.to_vec())).unwrap();
        chat.change("anna", RoomChange::Topic(Bytes::from("salaries"))).unwrap();
        chat.say("anna").unwrap();
        chat.0.wait_ms(1000);
        chat
    }

    fn abandon(&mut self) {
        ["anna", "bo", "vic"].into_iter().for_each(|name| self.report(name, PresenceChange::Left));
        self.0.run_ticks();
    }

    fn wait_hours(&mut self, hours: u64) {
        for _ in 0..hours {
            self.0.wait_ms(3_600_000);
            self.0.run_ticks();
            self.0.check();
        }
    }

    /// The numbers of the messages that a user can read.
    fn history(&self, user: &'static str) -> Vec<u64> {
        let (user, range) = (Bytes::from(user), HistoryRange::After(0));
        let query = Query::History { room: ROOM, user, range, limit: 0 };
        match query.respond(&self.0.read_view()).unwrap() {
            Response::Page(page) => page.messages.iter().map(|(number, _)| *number).collect(),
            _ => Vec::new(),
        }
    }

    /// The senders and texts of the messages that a user can read.
    fn texts(&self, user: &'static str) -> Vec<(Bytes, Bytes)> {
        let (user, range) = (Bytes::from(user), HistoryRange::After(0));
        let query = Query::History { room: ROOM, user, range, limit: 0 };
        let Response::Page(page) = query.respond(&self.0.read_view()).unwrap() else {
            panic!("the user can read the room")
        };
        page.messages.into_iter().map(|(_, message)| (message.user, message.text)).collect()
    }

    /// Lets a new owner of the nickname `vic` enter the abandoned room.
    fn take_over(&mut self, client: u128) {
        self.abandon();
        self.0.wait_ms(1000);
        self.claim("vic", client);
        self.enter("vic", "").unwrap();
        self.report("vic", PresenceChange::Present(PresenceStatus::Online));
        assert_eq!(self.role("vic"), Some(Role::Operator));
    }

    /// The names and topics in the public list of rooms.
    fn listed(&self) -> Vec<(Bytes, Bytes)> {
        let query = Query::Rooms { user: Bytes::new(), after: Bytes::new(), limit: 0 };
        let Response::Rooms { rooms, .. } = query.respond(&self.0.read_view()).unwrap() else {
            panic!("everybody gets a list")
        };
        rooms.into_iter().map(|(name, topic, _)| (name, topic)).collect()
    }
}

#[test]
fn a_closed_room_is_deleted_when_its_modes_lapse() {
    for mode in [INVITE_ONLY, KEY, Mode::Flag(Flag::Secret, true), mask(MaskList::Bans, "*!*@*")] {
        let mut chat = Chat::with_history(std::slice::from_ref(&mode));
        // One tick cannot delete so many.
        for _ in 0..300 {
            chat.say("anna").unwrap();
        }
        chat.abandon();
        chat.wait_hours(2);
        assert_eq!((chat.history(""), chat.listed()), (vec![], vec![]), "{mode:?}");
        chat.claim("anna", 9);
        chat.enter("anna", "").unwrap();
        assert_eq!((chat.role("anna"), chat.history("anna")), (Some(Role::Operator), vec![]));
    }
}

const ERASED: (Bytes, Bytes) = (Bytes::from_static(b"*"), Bytes::new());

#[test]
fn a_visitor_who_closes_an_open_room_deletes_only_what_is_posted_from_then_on() {
    for mode in [INVITE_ONLY, KEY, Mode::Flag(Flag::Secret, true), mask(MaskList::Bans, "*!*@*")] {
        let mut chat = Chat::with_history(&[]);
        let public = chat.texts("");
        chat.take_over(9);
        chat.mode("vic", mode.clone()).unwrap();
        chat.change("vic", RoomChange::Topic(Bytes::from("secret"))).unwrap();
        chat.say("vic").unwrap();
        chat.abandon();
        chat.wait_hours(2);
        assert_eq!(chat.texts(""), [&public[..], &[ERASED; 2]].concat(), "{mode:?}");
        assert_eq!(chat.listed(), [(ROOM, Bytes::new())]);
        chat.take_over(10);
    }
}

#[test]
fn a_visitor_cannot_delete_an_open_history_by_coming_back_with_a_mask() {
    let mut chat = Chat::with_history(&[]);
    let public = chat.texts("");
    chat.take_over(9);
    chat.change("vic", RoomChange::Modes(vec![INVITE_ONLY, mask(MaskList::Invited, "vic!*@*")]))
        .unwrap();
    chat.say("vic").unwrap();
    chat.take_over(10);
    assert_eq!(chat.texts("vic"), [&public[..], &[ERASED]].concat());
}

#[test]
fn a_visit_with_the_key_keeps_the_history() {
    let mut chat = Chat::with_history(&[KEY]);
    for client in 10..14 {
        chat.abandon();
        chat.wait_hours(1);
        chat.claim("bo", client);
        chat.enter("bo", "key").unwrap();
        chat.report("bo", PresenceChange::Present(PresenceStatus::Online));
        assert_eq!(chat.history("bo"), [1, 2]);
    }
}

#[test]
fn an_open_room_keeps_its_history_and_its_bans() {
    for ban in ["vic!*@*", "v*!*@*"] {
        let moderated = Mode::Flag(Flag::Moderated, true);
        let mut chat = Chat::with_history(&[moderated, mask(MaskList::Bans, ban)]);
        chat.abandon();
        chat.wait_hours(3);
        assert_eq!((chat.history(""), chat.history("vic")), (vec![1, 2], vec![]));
        chat.say("bo").unwrap();
        chat.wait_hours(31 * 24);
        chat.enter("vic", "").unwrap();
    }
}

#[test]
fn a_mask_gives_the_next_owner_of_a_nickname_no_earlier_messages() {
    for modes in [
        [INVITE_ONLY, mask(MaskList::Invited, "bo!*@*")],
        [mask(MaskList::Bans, "*!*@*"), mask(MaskList::Exceptions, "bo!*@*")],
    ] {
        let mut chat = Chat::with_history(&modes);
        assert_eq!(chat.history("bo"), [1, 2]);
        chat.report("bo", PresenceChange::Left);
        chat.claim("bo", 9);
        chat.enter("bo", "").unwrap();
        chat.say("anna").unwrap();
        let invitation = RoomChange::Invite(Bytes::from("bo"));
        assert_eq!(chat.change("bo", invitation), Err(Failure::NoOperator));
        assert_eq!((chat.history("bo"), chat.history("anna")), (vec![3], vec![1, 2, 3]));
        // Nor does it help to become the operator.
        chat.abandon();
        chat.enter("bo", "").unwrap();
        assert_eq!((chat.role("bo"), chat.history("bo")), (Some(Role::Operator), vec![3]));
    }
}

#[test]
fn the_presence_of_an_earlier_owner_of_a_nickname_opens_no_history() {
    for mode in [INVITE_ONLY, KEY] {
        let mut chat = Chat::with_history(&[mode]);
        let changes = vec![(LOBBY, Bytes::from("bo"), PresenceChange::Left)];
        let report = PresenceReport { node: NodeId(1), incarnation: Incarnation(1), changes };
        chat.apply(&Command::ReportPresence(report)).unwrap();
        chat.claim("bo", 9);
        assert_eq!((chat.history("bo"), chat.history("vic")), (vec![], vec![1, 2]));
    }
}

#[test]
fn a_private_room_that_is_given_up_loses_its_topic() {
    let mut chat = Chat(standalone::SingleReplica::of_format(FormatVersion::LATEST));
    chat.claim("anna", 1);
    let register = Command::Register {
        name: Bytes::from("anna"),
        client: ClientId(1),
        old_password_hash: Bytes::new(),
        password_hash: Bytes::from("hash"),
        secret: Bytes::from("secret"),
    };
    chat.apply(&register).unwrap();
    chat.enter("anna", "").unwrap();
    let topic = RoomChange::Topic(Bytes::from("salaries"));
    for change in [RoomChange::Private(true), topic, RoomChange::GiveUp] {
        chat.change("anna", change).unwrap();
    }
    assert_eq!((chat.history(""), chat.listed()), (vec![], vec![(ROOM, Bytes::new())]));
}
