//! A lapse frees a name and hides messages. It deletes nothing, and no message gains readers by it.

use bytes::Bytes;
use chat::{
    Command, EditMessage, Failure, Flag, MaskList, MessageKind, Mode, PostMessage, PresenceChange,
    PresenceReport, PresenceStatus, Query, Response, Role, RoomChange, channel, feed,
    names::{LOBBY, direct_room},
    query::HistoryRange,
    readers,
};
use kernel::{ClientId, FormatVersion, Incarnation, NodeId};

use crate::modes::{Chat, ROOM};

pub(crate) const INVITE_ONLY: Mode = Mode::Flag(Flag::InviteOnly, true);
pub(crate) const SECRET: Mode = Mode::Flag(Flag::Secret, true);
pub(crate) const KEY: Mode = Mode::Key(Bytes::from_static(b"key"));

pub(crate) fn mask(list: MaskList, mask: &'static str) -> Mode {
    Mode::Mask(list, Bytes::from(mask), true)
}

impl Chat {
    fn with_history(modes: &[Mode]) -> Self {
        Self::of_format(FormatVersion::LATEST).add_history(modes)
    }

    /// Gives the room these modes, and two messages from a second ago, one of which is its topic.
    pub(crate) fn add_history(mut self, modes: &[Mode]) -> Self {
        self.change("anna", RoomChange::Modes(modes.to_vec())).unwrap();
        self.change("anna", RoomChange::Topic(Bytes::from("salaries"))).unwrap();
        self.say("anna").unwrap();
        self.0.wait_ms(1000);
        self
    }

    pub(crate) fn ask(&self, query: &Query) -> Response {
        query.respond(&self.0.read_view()).unwrap()
    }

    pub(crate) fn register(&mut self, name: &'static str, client: u128) {
        self.claim(name, client);
        let register = Command::Register {
            name: Bytes::from(name),
            client: ClientId(client),
            old_password_hash: Bytes::new(),
            password_hash: Bytes::from("hash"),
            secret: Bytes::from("secret"),
        };
        self.apply(&register).unwrap();
    }

    /// Ends the reservation of a nickname, but not its presence in the room.
    pub(crate) fn release(&mut self, name: &'static str) {
        let changes = vec![(LOBBY, name.into(), PresenceChange::LeftWithReason(Bytes::new()))];
        let report = PresenceReport { node: NodeId(1), incarnation: Incarnation(1), changes };
        self.apply(&Command::ReportPresence(report)).unwrap();
    }

    /// Does what a node does after a user has read the history.
    pub(crate) fn report_read(&mut self, user: &'static str) {
        if channel::must_report_read(&self.0.read_view(), &ROOM, &user.into()).unwrap() {
            self.apply(&Command::ReportReads(vec![(ROOM, user.into())])).unwrap();
        }
    }

    pub(crate) fn purge(&mut self, only_hidden: bool) {
        self.apply(&Command::Purge { room: ROOM, only_hidden }).unwrap();
        self.0.run_ticks();
    }

    fn edit(&mut self, user: &'static str, number: u64, text: &'static str) {
        let edit = EditMessage { room: ROOM, user: user.into(), number, text: text.into() };
        self.apply(&Command::EditMessage(edit)).unwrap();
    }

    fn topic(&self, user: &'static str) -> Bytes {
        let Response::Room(details) = self.ask(&Query::Room { room: ROOM, user: user.into() })
        else {
            panic!("the user can enter the room")
        };
        details.topic
    }

    pub(crate) fn abandon(&mut self) {
        ["anna", "bo", "vic"].into_iter().for_each(|name| self.report(name, PresenceChange::Left));
        self.0.run_ticks();
    }

    pub(crate) fn wait_hours(&mut self, hours: u64) {
        for _ in 0..hours {
            self.0.wait_ms(3_600_000);
            self.0.run_ticks();
            self.0.check();
        }
    }

    /// The numbers of the messages that a user can read.
    pub(crate) fn history(&self, user: &'static str) -> Vec<u64> {
        let user = Bytes::from(user);
        let range = HistoryRange::After(0);
        let query = Query::History { room: ROOM, user, range, limit: 0 };
        match query.respond(&self.0.read_view()).unwrap() {
            Response::Page(page) => page.messages.iter().map(|(number, _)| *number).collect(),
            _ => Vec::new(),
        }
    }

    /// The senders and texts of the messages that a user can read.
    pub(crate) fn texts(&self, user: &'static str) -> Vec<(Bytes, Bytes)> {
        let user = Bytes::from(user);
        let range = HistoryRange::After(0);
        let query = Query::History { room: ROOM, user, range, limit: 0 };
        let Response::Page(page) = query.respond(&self.0.read_view()).unwrap() else {
            panic!("the user can read the room")
        };
        page.messages.into_iter().map(|(_, message)| (message.user, message.text)).collect()
    }

    /// Lets a new owner of the nickname `vic` enter the abandoned room.
    pub(crate) fn take_over(&mut self, client: u128) {
        self.abandon();
        self.0.wait_ms(1000);
        self.claim("vic", client);
        self.enter("vic", "").unwrap();
        self.report("vic", PresenceChange::Present(PresenceStatus::Online));
        assert_eq!(self.role("vic"), Some(Role::Operator));
    }

    /// The names and topics in the public list of rooms.
    pub(crate) fn listed(&self) -> Vec<(Bytes, Bytes)> {
        let query = Query::Rooms { user: Bytes::new(), after: Bytes::new(), limit: 0 };
        let Response::Rooms { rooms, .. } = query.respond(&self.0.read_view()).unwrap() else {
            panic!("everybody gets a list")
        };
        rooms.into_iter().map(|(name, topic, _)| (name, topic)).collect()
    }
}

#[test]
fn a_user_who_returns_with_the_room_key_can_still_read_the_history() {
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
        [mask(MaskList::Bans, "?*!*@*"), mask(MaskList::Exceptions, "bo!*@*")],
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
        // Becoming the operator gives no access either.
        chat.abandon();
        chat.enter("bo", "").unwrap();
        assert_eq!((chat.role("bo"), chat.history("bo")), (Some(Role::Operator), vec![3]));
    }
}

#[test]
fn the_presence_of_an_earlier_owner_of_a_nickname_gives_no_access_to_the_history() {
    for mode in [INVITE_ONLY, KEY] {
        let mut chat = Chat::with_history(&[mode]);
        chat.release("bo");
        chat.0.run_ticks();
        assert_eq!(chat.history("bo"), []);
        chat.claim("bo", 9);
        assert_eq!((chat.history("bo"), chat.history("vic")), (vec![], vec![1, 2]));
    }
}

#[test]
fn a_private_room_that_is_given_up_loses_its_topic() {
    let mut chat = Chat(standalone::SingleReplica::of_format(FormatVersion::LATEST));
    chat.register("anna", 1);
    chat.enter("anna", "").unwrap();
    let topic = RoomChange::Topic(Bytes::from("salaries"));
    for change in [RoomChange::Private(true), topic, RoomChange::GiveUp] {
        chat.change("anna", change).unwrap();
    }
    assert_eq!((chat.history(""), chat.listed()), (vec![], vec![(ROOM, Bytes::new())]));
}

#[test]
fn visitors_who_close_a_room_again_and_again_hide_only_their_own_messages() {
    let mut chat = Chat::with_history(&[]);
    let mut public = vec![1, 2];
    let bans = ["*!*@*", "?*!*@*", "*!*@0.0.0.0/0"].map(|all| mask(MaskList::Bans, all));
    for (round, mode) in (0..).zip([INVITE_ONLY, KEY, SECRET].into_iter().chain(bans)) {
        chat.take_over(u128::from(round) + 10);
        chat.say("vic").unwrap();
        public.push(3 + 2 * round);
        chat.change("vic", RoomChange::Modes(vec![mode, mask(MaskList::Bans, "troll!*@*")]))
            .unwrap();
        chat.say("vic").unwrap();
        chat.abandon();
        chat.wait_hours(5);
        assert_eq!((&chat.history(""), chat.history("troll")), (&public, vec![]));
        assert_eq!(chat.listed(), [(ROOM, "salaries".into())]);
    }
}

#[test]
fn a_registered_user_who_may_rejoin_keeps_access_to_the_messages_and_the_topic() {
    let invited = mask(MaskList::Invited, "c*!*@*");
    for modes in [&[KEY][..], &[SECRET], &[INVITE_ONLY, invited]] {
        let mut chat = Chat::of_format(FormatVersion::LATEST);
        chat.register("carol", 4);
        chat.register("dan", 5);
        let mut chat = chat.add_history(modes);
        chat.enter("carol", "key").unwrap();
        chat.report("carol", PresenceChange::Left);
        chat.say("anna").unwrap();
        chat.abandon();
        chat.wait_hours(2);
        assert_eq!(
            (chat.history("carol"), chat.topic("carol")),
            (vec![1, 2, 3], "salaries".into())
        );
        assert_eq!((chat.history("dan"), chat.topic("dan")), (vec![], Bytes::new()));
        assert_eq!(chat.listed(), [(ROOM, Bytes::new())]);
    }
}

#[test]
fn a_change_of_the_key_publishes_nothing_and_keeps_former_guests_out() {
    let mut chat = Chat::with_history(&[KEY]);
    chat.register("carol", 4);
    chat.enter("carol", "key").unwrap();
    chat.report("carol", PresenceChange::Left);
    chat.mode("anna", Mode::Key(Bytes::new())).unwrap();
    chat.mode("anna", Mode::Key("new".into())).unwrap();
    chat.abandon();
    chat.wait_hours(2);
    assert_eq!(
        (chat.role(""), chat.history(""), chat.history("carol")),
        (Some(Role::Guest), vec![], vec![])
    );
}

#[test]
fn an_edit_reveals_no_text_of_the_closed_room() {
    let mut chat = Chat::with_history(&[]);
    chat.register("carol", 4);
    chat.say("carol").unwrap();
    chat.say("carol").unwrap();
    chat.edit("carol", 3, "public");
    chat.mode("anna", INVITE_ONLY).unwrap();
    chat.change("anna", RoomChange::Invite("carol".into())).unwrap();
    chat.edit("carol", 4, "secret");
    chat.say("carol").unwrap();
    chat.abandon();
    chat.wait_hours(2);
    chat.edit("carol", 7, "secret");
    let texts = |user| Vec::from_iter(chat.texts(user).into_iter().skip(2).map(|(_, text)| text));
    assert_eq!(texts(""), ["public", "", "public", ""]);
    assert_eq!(texts("carol"), ["public", "secret", "public", "secret", "secret", "secret"]);
    let view = chat.0.read_view();
    let (_, event) = feed::message(&view, &ROOM, 8).unwrap().unwrap();
    let receives =
        |user: &str| readers::may_receive(&view, &ROOM, user.as_bytes(), &event).unwrap();
    assert_eq!((receives("carol"), receives("bo")), (true, false));
}

#[test]
fn a_purge_removes_the_texts_of_hidden_messages_from_the_tables() {
    let mut chat = Chat::with_history(&[]);
    chat.mode("anna", KEY).unwrap();
    // More messages than one tick can erase.
    for _ in 0..300 {
        chat.say("anna").unwrap();
    }
    chat.abandon();
    chat.wait_hours(2);
    chat.say("bo").unwrap();
    let stored = |chat: &Chat| {
        let view = chat.0.read_view();
        let messages = (1..=303).filter_map(|number| feed::message(&view, &ROOM, number).unwrap());
        messages.filter(|(_, message)| !message.text.is_empty()).count()
    };
    assert_eq!(stored(&chat), 303);
    chat.purge(true);
    assert_eq!((stored(&chat), chat.history("")), (3, vec![1, 2, 303]));
    chat.purge(false);
    assert_eq!((stored(&chat), chat.listed()), (0, vec![]));
}

#[test]
fn direct_messages_to_an_earlier_owner_of_a_nickname_do_not_fill_a_page() {
    let mut chat = Chat::with_history(&[]);
    let room = direct_room(b"anna", b"bo");
    let post = Command::PostMessage(PostMessage {
        room: room.clone(),
        user: "anna".into(),
        kind: MessageKind::Message,
        text: "hello".into(),
        reply_to: 0,
        fields: Vec::new(),
    });
    chat.apply(&post).unwrap();
    chat.0.wait_ms(1);
    chat.release("bo");
    chat.claim("bo", 9);
    chat.apply(&post).unwrap();
    let query = Query::History { room, user: "bo".into(), range: HistoryRange::After(0), limit: 1 };
    assert!(
        matches!(chat.ask(&query), Response::Page(page) if matches!(page.messages[..], [(2, _)]))
    );
}
