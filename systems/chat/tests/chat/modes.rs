//! Room modes, and the rights of a user who is an operator only because they entered first.

use bytes::Bytes;
use chat::{
    AddressRange, BANS_MAX, ChatMachine, ClaimNick, Command, EditMessage, Failure, Flag,
    MODES_SINCE, MaskList, Mode, PresenceChange, PresenceReport, PresenceStatus, Profile, Query,
    Response, Role, RoomChange, channel,
    feed::{self, Event},
    modes::{MASKS_MAX, UserAction},
    names::LOBBY,
};
use kernel::{ClientId, FormatVersion, Incarnation, NodeId, Wire};
use standalone::SingleReplica;

pub(crate) const ROOM: Bytes = Bytes::from_static(b"den");

pub(crate) struct Chat(pub(crate) SingleReplica<ChatMachine>);

impl Chat {
    /// A chat in which `anna` has created the room, and `bo` and `vic` are in it.
    fn with_room() -> Self {
        Self::of_format(MODES_SINCE)
    }

    /// Like `with_room`, in a group that writes this format.
    pub(crate) fn of_format(format: FormatVersion) -> Self {
        let mut chat = Self(SingleReplica::of_format(format));
        for (number, name) in (1..).zip(["anna", "bo", "vic"]) {
            chat.claim(name, number);
            chat.enter(name, "").unwrap();
            chat.report(name, PresenceChange::Present(PresenceStatus::Online));
        }
        chat
    }

    pub(crate) fn apply(&mut self, command: &Command) -> Result<Response, Failure> {
        let response = self.0.apply_command(&command.to_bytes()).unwrap();
        self.0.check();
        match Response::from_bytes(response).unwrap() {
            Response::Failed(failure) => Err(failure),
            response => Ok(response),
        }
    }

    pub(crate) fn claim(&mut self, name: &'static str, client: u128) {
        self.claim_at(name, client, None);
    }

    /// Gives a nickname to a client at an address.
    fn claim_at(&mut self, name: &'static str, client: u128, address: Option<&str>) {
        let claim = ClaimNick {
            name: Bytes::from(name),
            client: ClientId(client),
            password_hash: Bytes::new(),
            allow_multiple: true,
            reserve_ms: 0,
            address: address.map(|address| address.parse().unwrap()),
        };
        self.apply(&Command::ClaimNick(claim)).unwrap();
    }

    pub(crate) fn enter(
        &mut self,
        name: &'static str,
        key: &'static str,
    ) -> Result<Response, Failure> {
        let user = Bytes::from(name);
        let key = Bytes::from(key);
        self.apply(&Command::EnterRoom { room: ROOM, user, key, takes_operator: true })
    }

    /// Reports a user at a node, in the room and as connected.
    pub(crate) fn report(&mut self, name: &'static str, change: PresenceChange) {
        let user = Bytes::from(name);
        let changes = vec![(LOBBY, user.clone(), change.clone()), (ROOM, user, change)];
        let node = NodeId(1);
        let incarnation = Incarnation(1);
        self.apply(&Command::ReportPresence(PresenceReport { node, incarnation, changes }))
            .unwrap();
    }

    pub(crate) fn change(
        &mut self,
        name: &'static str,
        change: RoomChange,
    ) -> Result<Response, Failure> {
        self.apply(&Command::ChangeRoom { room: ROOM, user: Bytes::from(name), change })
    }

    pub(crate) fn mode(&mut self, name: &'static str, mode: Mode) -> Result<Response, Failure> {
        self.change(name, RoomChange::Modes(vec![mode]))
    }

    pub(crate) fn say(&mut self, name: &'static str) -> Result<Response, Failure> {
        self.apply(&Command::PostMessage(chat::PostMessage {
            room: ROOM,
            user: Bytes::from(name),
            kind: chat::MessageKind::Message,
            text: Bytes::from("hello"),
            reply_to: 0,
            fields: Vec::new(),
        }))
    }

    fn delete(&mut self, name: &'static str, number: u64) -> Result<Response, Failure> {
        let user = Bytes::from(name);
        self.apply(&Command::EditMessage(EditMessage {
            room: ROOM,
            user,
            number,
            text: Bytes::new(),
        }))
    }

    /// The ban list as the web page shows it, and as IRC shows it.
    fn bans(&self) -> (Vec<String>, Vec<String>) {
        let text = |bytes: &Bytes| String::from_utf8(bytes.to_vec()).unwrap();
        let query = Query::Bans { room: ROOM, user: Bytes::from("anna") };
        let Response::Names(names) = Response::from_bytes(self.0.query(query.to_bytes())).unwrap()
        else {
            panic!("anna is operator")
        };
        let masks = channel::masks(&self.0.read_view(), &ROOM, MaskList::Bans).unwrap();
        (names.iter().map(text).collect(), masks.iter().map(|ban| text(&ban.mask)).collect())
    }

    pub(crate) fn role(&self, name: &str) -> Option<Role> {
        let query = Query::Room { room: ROOM, user: name.to_owned().into() };
        match Response::from_bytes(self.0.query(query.to_bytes())).unwrap() {
            Response::Room(details) => Some(details.role),
            _ => None,
        }
    }

    fn last_action(&self) -> Option<UserAction> {
        let events = feed::since(&self.0.read_view(), 0, u64::MAX).unwrap().unwrap();
        events.into_iter().rev().find_map(|event| match event {
            Event::Action { action, .. } => Some(action),
            _ => None,
        })
    }
}

#[test]
fn the_first_user_of_a_room_is_its_operator_while_they_keep_their_nickname() {
    let mut chat = Chat::with_room();
    assert_eq!((chat.role("anna"), chat.role("bo")), (Some(Role::Operator), Some(Role::Guest)));
    assert_eq!(chat.mode("bo", Mode::Flag(Flag::Secret, true)), Err(Failure::NoOperator));
    // Being the first to enter does not allow a user to delete other users' messages.
    assert_eq!(chat.change("anna", RoomChange::Clear), Err(Failure::NoAccount));
    chat.say("bo").unwrap();
    assert_eq!(chat.delete("anna", 1), Err(Failure::NotAuthor));
    chat.delete("bo", 1).unwrap();
    chat.mode("anna", Mode::Operator(Bytes::from("bo"), true)).unwrap();
    chat.mode("bo", Mode::Operator(Bytes::from("anna"), false)).unwrap();
    assert_eq!((chat.role("anna"), chat.role("bo")), (Some(Role::Guest), Some(Role::Operator)));
    // The next owner of the nickname does not inherit its privileges.
    chat.report("bo", PresenceChange::Left);
    chat.0.wait_ms(100_000);
    chat.0.run_ticks();
    chat.claim("bo", 7);
    assert_eq!(chat.role("bo"), Some(Role::Guest));
}

#[test]
fn a_refused_change_of_modes_changes_nothing() {
    let mut chat = Chat::with_room();
    let nobody = Mode::Voice(Bytes::from("nobody"), true);
    let modes = vec![Mode::Key(Bytes::from("k")), nobody];
    assert_eq!(chat.change("anna", RoomChange::Modes(modes)), Err(Failure::NoUser));
    assert_eq!(channel::room_modes(&chat.0.read_view(), &ROOM).unwrap().key, Bytes::new());
    let ban = |mask: String| Mode::Mask(MaskList::Bans, Bytes::from(mask), true);
    for number in 1..MASKS_MAX {
        chat.mode("anna", ban(format!("a{number}*!*@*"))).unwrap();
    }
    // A single change may take the list over its limit, and all of its masks take effect.
    chat.change("anna", RoomChange::Modes(vec![ban("c*!*@*".into()), ban("v*!*@*".into())]))
        .unwrap();
    assert_eq!((chat.bans().1.len(), chat.say("vic")), (MASKS_MAX + 1, Err(Failure::Banned)));
    let one_more = Mode::Mask(MaskList::Bans, Bytes::from("b*!*@*"), true);
    assert_eq!(chat.mode("anna", one_more), Err(Failure::ManyMasks));
}

#[test]
fn a_ban_that_exceeds_the_limit_changes_nothing() {
    let mut chat = Chat::with_room();
    for number in 1..BANS_MAX {
        let range = format!("203.0.{number}.0/24").parse().unwrap();
        chat.change("anna", RoomChange::BanAddresses(range)).unwrap();
    }
    let ban = |mask: &'static str| Mode::Mask(MaskList::Bans, Bytes::from(mask), true);
    let modes = vec![Mode::Key(Bytes::from("k")), ban("bo!*@*"), ban("vic!*@*")];
    assert_eq!(chat.change("anna", RoomChange::Modes(modes)), Err(Failure::ManyBans));
    assert_eq!(channel::room_modes(&chat.0.read_view(), &ROOM).unwrap().key, Bytes::new());
    chat.say("bo").unwrap();
}

#[test]
fn masks_ban_addresses_and_all_clients_can_list_and_lift_them() {
    let mut chat = Chat::with_room();
    chat.claim_at("vic", 3, Some("203.0.113.7"));
    let set = |list, mask: &'static str| Mode::Mask(list, Bytes::from(mask), true);
    let lift = |mask: &'static str| Mode::Mask(MaskList::Bans, Bytes::from(mask), false);
    let range: AddressRange = "203.0.113.0/24".parse().unwrap();
    let of_all = "*!*@203.0.113.0/24";
    chat.mode("anna", set(MaskList::Bans, of_all)).unwrap();
    assert_eq!(chat.say("vic"), Err(Failure::Banned));
    chat.say("bo").unwrap();
    assert_eq!(chat.bans(), (vec!["203.0.113.0/24".into()], vec![of_all.into()]));
    chat.mode("anna", set(MaskList::Exceptions, "vic!*@*")).unwrap();
    chat.say("vic").unwrap();
    chat.mode("anna", Mode::Mask(MaskList::Exceptions, Bytes::from("vic!*@*"), false)).unwrap();
    chat.change("anna", RoomChange::LiftBan(range)).unwrap();
    chat.say("vic").unwrap();
    // The same ban from a browser.
    chat.change("anna", RoomChange::BanAddresses(range)).unwrap();
    assert_eq!((chat.say("vic"), chat.bans().1), (Err(Failure::Banned), vec![of_all.into()]));
    chat.mode("anna", lift(of_all)).unwrap();
    chat.say("vic").unwrap();

    // Ban the address of a user whom the operator knows only by name. The operator shares that address.
    chat.claim_at("anna", 1, Some("203.0.113.7"));
    chat.claim_at("dan", 4, Some("203.0.113.7"));
    chat.mode("anna", set(MaskList::Bans, "vic!*@address")).unwrap();
    assert_eq!((chat.say("vic"), chat.say("dan")), (Err(Failure::Banned), Err(Failure::Banned)));
    chat.say("anna").unwrap();
    chat.change("anna", RoomChange::Invite(Bytes::from("dan"))).unwrap();
    chat.say("dan").unwrap();
    chat.change("anna", RoomChange::Role { target: Bytes::from("vic"), role: Role::Guest })
        .unwrap();
    chat.say("vic").unwrap();
    chat.say("dan").unwrap();
    assert_eq!(chat.bans(), (vec![], vec![]));
}

#[test]
fn present_users_stay_when_a_room_gets_a_key_or_becomes_invite_only() {
    let mut chat = Chat::with_room();
    chat.mode("anna", Mode::Flag(Flag::InviteOnly, true)).unwrap();
    chat.say("bo").unwrap();
    chat.report("bo", PresenceChange::Left);
    assert_eq!(
        (chat.say("bo"), chat.enter("bo", "")),
        (Err(Failure::Private), Err(Failure::Private))
    );
    chat.claim("bo", 2);
    chat.change("anna", RoomChange::Invite(Bytes::from("bo"))).unwrap();
    chat.enter("bo", "").unwrap();
    chat.mode("anna", Mode::Flag(Flag::InviteOnly, false)).unwrap();
    chat.mode("anna", Mode::Key(Bytes::from("one"))).unwrap();
    chat.say("vic").unwrap();
    chat.report("vic", PresenceChange::Left);
    chat.claim("vic", 3);
    assert_eq!(chat.enter("vic", "two"), Err(Failure::Key));
    chat.enter("vic", "one").unwrap();
    chat.say("vic").unwrap();
    // A user who presented an earlier key needs the new key.
    chat.mode("anna", Mode::Key(Bytes::from("two"))).unwrap();
    assert_eq!(chat.say("vic"), Err(Failure::Key));
}

#[test]
fn masks_ban_and_exempt_users_and_a_moderated_room_silences_guests() {
    let mut chat = Chat::with_room();
    let mask = |list, mask: &'static str, is_set| Mode::Mask(list, Bytes::from(mask), is_set);
    chat.mode("anna", mask(MaskList::Bans, "v*!*@*", true)).unwrap();
    assert_eq!(chat.say("vic"), Err(Failure::Banned));
    chat.mode("anna", mask(MaskList::Exceptions, "*ic!*@*", true)).unwrap();
    chat.say("vic").unwrap();
    // A mask that names one user bans them like an operator in the browser does.
    chat.mode("anna", mask(MaskList::Bans, "*!*bo@host", true)).unwrap();
    assert_eq!((chat.role("bo"), chat.say("bo")), (None, Err(Failure::Banned)));
    chat.mode("anna", mask(MaskList::Bans, "*!*BO@host", false)).unwrap();
    chat.say("bo").unwrap();
    chat.mode("anna", Mode::Flag(Flag::Moderated, true)).unwrap();
    assert_eq!(chat.say("bo"), Err(Failure::Moderated));
    chat.mode("anna", Mode::Voice(Bytes::from("bo"), true)).unwrap();
    chat.say("bo").unwrap();
    assert_eq!(channel::users_with_voice(&chat.0.read_view(), &ROOM).unwrap(), ["bo"]);
}

#[test]
fn a_room_without_users_and_operators_opens_again_after_some_time() {
    let mut chat = Chat::with_room();
    chat.say("anna").unwrap();
    chat.mode("anna", Mode::Mask(MaskList::Bans, Bytes::from("vic!*@*"), true)).unwrap();
    chat.change(
        "anna",
        RoomChange::Modes(vec![
            Mode::Key(Bytes::from("lost")),
            Mode::Flag(Flag::InviteOnly, true),
            Mode::UserLimit(1),
        ]),
    )
    .unwrap();
    ["anna", "bo", "vic"].into_iter().for_each(|name| chat.report(name, PresenceChange::Left));
    chat.claim("cy", 9);
    assert_eq!(chat.enter("cy", ""), Err(Failure::Private));
    for _ in 0..3 {
        chat.0.wait_ms(3_700_000);
        chat.0.run_ticks();
    }
    chat.claim("cy", 9);
    chat.enter("cy", "").unwrap();
    assert_eq!(chat.role("cy"), Some(Role::Operator));
    // The client that vic used is no longer banned either.
    chat.claim("dan", 3);
    chat.enter("dan", "").unwrap();
}

#[test]
fn a_room_at_its_user_limit_refuses_newcomers() {
    let mut chat = Chat::with_room();
    chat.mode("anna", Mode::UserLimit(2)).unwrap();
    chat.say("vic").unwrap();
    chat.claim("cy", 9);
    assert_eq!(chat.enter("cy", ""), Err(Failure::RoomFull));
}

#[test]
fn clients_learn_why_a_user_has_left_and_whowas_finds_them() {
    let mut chat = Chat::with_room();
    let profile = Profile { real_name: Bytes::from("Victor"), ..Profile::default() };
    chat.report("vic", PresenceChange::Profile(profile.clone()));
    assert_eq!(channel::profile(&chat.0.read_view(), b"VIC").unwrap(), Some(profile.clone()));
    let reason = Bytes::from("bye");
    chat.report("vic", PresenceChange::LeftWithReason(reason.clone()));
    assert_eq!(chat.last_action(), Some(UserAction::Left { reason, has_quit: true }));
    let former_users = channel::former_users(&chat.0.read_view(), b"vic").unwrap();
    assert_eq!(former_users.len(), 1);
    assert_eq!(former_users[0].profile, profile);
    chat.report("anna", PresenceChange::Renamed(Bytes::from("ann")));
    assert_eq!(chat.last_action(), Some(UserAction::Renamed(Bytes::from("ann"))));
}

#[test]
fn a_nickname_is_freed_when_its_user_leaves_before_being_reported() {
    let mut chat = Chat::with_room();
    chat.claim("dora", 5);
    // The node has not reported her yet.
    chat.report("dora", PresenceChange::LeftWithReason(Bytes::new()));
    chat.claim("dora", 6);
}
