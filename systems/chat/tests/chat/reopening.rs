//! Every restriction that closes or silences an ownerless room lapses, and messages posted meanwhile gain no new
//! readers. A room keeps its modes while its own users use it, and permanently if it has an owner.

use bytes::Bytes;
use chat::{
    ClaimNick, Command, Failure, Flag, MaskList, Mode, PresenceChange, PresenceReport,
    PresenceStatus, Role, RoomChange, channel,
};
use kernel::{ClientId, FormatVersion, Incarnation, NodeId};
use standalone::SingleReplica;

use crate::{
    lapse::{INVITE_ONLY, KEY, SECRET, mask},
    modes::{Chat, ROOM},
};

const MODERATED: Mode = Mode::Flag(Flag::Moderated, true);
const PRESENT: PresenceChange = PresenceChange::Present(PresenceStatus::Online);

/// The address of the visitor `vic`, and that of `nina`, who wants to use the room.
const VISITOR_ADDRESS: &str = "203.0.113.7";
const NEWCOMER_ADDRESS: &str = "198.51.100.2";

/// A way to keep `nina` out of the room, or to silence her.
#[derive(Debug)]
struct Closure {
    changes: Vec<RoomChange>,
    /// True if she can read what is posted meanwhile.
    is_readable: bool,
}

fn ban_range(range: &str) -> RoomChange {
    RoomChange::BanAddresses(range.parse().unwrap())
}

fn ban_mask(pattern: &'static str) -> RoomChange {
    RoomChange::Modes(vec![mask(MaskList::Bans, pattern)])
}

fn closures() -> Vec<Closure> {
    let set = |mode: Mode| RoomChange::Modes(vec![mode]);
    let unreadable = [
        vec![set(INVITE_ONLY)],
        vec![set(KEY)],
        vec![RoomChange::Private(true)],
        vec![set(INVITE_ONLY), set(MODERATED), set(SECRET), set(Mode::UserLimit(1))],
        vec![ban_range("0.0.0.0/0")],
        vec![ban_range("::/0")],
        vec![ban_range("::/64")],
        vec![ban_range("0.0.0.0/1"), ban_range("128.0.0.0/1")],
        vec![ban_range("198.51.100.0/24")],
        vec![ban_mask("*!*@*")],
        vec![ban_mask("*!*@128.0.0.0/1")],
        vec![ban_mask("n*!*@*")],
        vec![ban_mask("???*!*@*")],
        vec![ban_mask("*!*a@*")],
        vec![ban_mask("*!*@user-n*")],
    ];
    let mut closures: Vec<Closure> =
        unreadable.into_iter().map(|changes| Closure { changes, is_readable: false }).collect();
    closures.push(Closure { changes: vec![set(MODERATED)], is_readable: true });
    closures
}

impl Chat {
    /// A room with two public messages of `anna`, which `vic` has taken over.
    fn taken_over(format: FormatVersion, has_password: bool) -> Self {
        let mut chat = Self::of_format(format).add_history(&[]);
        chat.take_over(9);
        if has_password {
            chat.register("vic", 9);
        }
        chat.log_in("vic", 9, VISITOR_ADDRESS, has_password);
        chat.register("nina", 20);
        chat.log_in("nina", 20, NEWCOMER_ADDRESS, true);
        chat
    }

    /// Claims a nickname from an address, and reserves it for a day as a browser does.
    fn log_in(&mut self, name: &'static str, client: u128, address: &str, has_password: bool) {
        let claim = ClaimNick {
            name: name.into(),
            client: ClientId(client),
            password_hash: if has_password { "hash".into() } else { Bytes::new() },
            allow_multiple: true,
            reserve_ms: 86_400_000,
            address: Some(address.parse().unwrap()),
        };
        self.apply(&Command::ClaimNick(claim)).unwrap();
    }

    fn close(&mut self, closure: &Closure) {
        for change in &closure.changes {
            self.change("vic", change.clone()).unwrap();
        }
        assert!(self.say("nina").is_err(), "{closure:?}");
    }

    /// Lets some hours pass. The node keeps reporting, so that its users stay present.
    fn pass_hours(&mut self, hours: u64) {
        for _ in 0..hours {
            self.0.wait_ms(3_600_000);
            let report =
                PresenceReport { node: NodeId(1), incarnation: Incarnation(1), changes: vec![] };
            self.apply(&Command::ReportPresence(report)).unwrap();
            self.0.run_ticks();
            self.0.check();
        }
    }

    /// Lets some hours pass, in each of which these users read the history.
    fn read_for_hours(&mut self, hours: u64, users: &[&'static str]) {
        for _ in 0..hours {
            users.iter().for_each(|user| self.report_read(user));
            self.pass_hours(1);
        }
    }

    fn ban_list(&self) -> Vec<Bytes> {
        let masks = channel::masks(&self.0.read_view(), &ROOM, MaskList::Bans).unwrap();
        masks.into_iter().map(|ban| ban.mask).collect()
    }
}

#[test]
fn every_closure_lapses_once_the_visitor_has_left_and_reveals_nothing() {
    for closure in closures() {
        for has_password in [false, true] {
            let mut chat = Chat::taken_over(FormatVersion::LATEST, has_password);
            chat.close(&closure);
            chat.say("vic").unwrap();
            chat.report("vic", PresenceChange::Left);
            // Those who wait for the room to open do not keep it closed.
            chat.read_for_hours(2, &["", "nina"]);
            assert_eq!(chat.role("vic"), Some(Role::Guest), "{closure:?}");
            chat.enter("nina", "").unwrap();
            chat.say("nina").unwrap();
            assert_eq!(chat.role("nina"), Some(Role::Operator), "{closure:?}");
            let expected: &[u64] = if closure.is_readable { &[1, 2, 3, 4] } else { &[1, 2, 4] };
            assert_eq!(chat.history("nina"), expected, "{closure:?}");
            assert_eq!(chat.history("vic"), [1, 2, 3, 4], "{closure:?}");
            // No row of the lapse outlives the room.
            chat.0.wait_ms(chat::KEEP_MS);
            chat.pass_hours(1);
            assert_eq!(chat.listed(), []);
        }
    }
}

#[test]
fn a_group_that_writes_format_18_lapses_as_the_builds_of_that_format_do() {
    let invite_only = RoomChange::Modes(vec![INVITE_ONLY]);
    for (change, has_password) in [(invite_only, true), (ban_range("0.0.0.0/0"), false)] {
        let mut chat = Chat::taken_over(FormatVersion(18), has_password);
        chat.change("vic", change).unwrap();
        chat.say("vic").unwrap();
        chat.report("vic", PresenceChange::Left);
        chat.pass_hours(30);
        assert_eq!(chat.role("nina"), None);
        chat.0.upgrade(FormatVersion::LATEST);
        chat.pass_hours(2);
        chat.say("nina").unwrap();
        assert!(!chat.history("nina").contains(&3));
    }
}

#[test]
fn users_who_stay_in_a_silenced_or_full_room_do_not_prevent_its_lapse() {
    for mode in [MODERATED, Mode::UserLimit(1), mask(MaskList::Bans, "*!*@*")] {
        let mut chat = Chat::taken_over(FormatVersion::LATEST, true);
        chat.claim("bo", 30);
        chat.report("bo", PRESENT);
        chat.mode("vic", mode.clone()).unwrap();
        chat.say("vic").unwrap();
        chat.report("vic", PresenceChange::Left);
        let before = chat.history("bo");
        chat.read_for_hours(2, &["bo"]);
        assert!(before.iter().all(|number| chat.history("bo").contains(number)), "{mode:?}");
        chat.say("bo").unwrap();
        chat.enter("nina", "").unwrap();
    }
}

#[test]
fn the_silenced_users_of_a_closed_room_get_their_voice_back_and_the_room_stays_closed() {
    let mut chat = Chat::of_format(FormatVersion::LATEST).add_history(&[KEY, MODERATED]);
    chat.report("anna", PresenceChange::Left);
    chat.pass_hours(50);
    chat.say("bo").unwrap();
    assert_eq!((chat.role(""), chat.history("")), (None, vec![]));
}

#[test]
fn a_lapse_gives_present_users_no_messages_from_before_they_took_their_nickname() {
    let mut chat = Chat::taken_over(FormatVersion::LATEST, true);
    chat.mode("vic", KEY).unwrap();
    chat.say("vic").unwrap();
    chat.0.wait_ms(1);
    chat.claim("bo", 30);
    chat.report("bo", PRESENT);
    chat.say("vic").unwrap();
    assert_eq!(chat.history("bo"), [1, 2, 4]);
    chat.pass_hours(24);
    assert_eq!((chat.history("bo"), chat.history("nina")), (vec![1, 2, 4], vec![1, 2]));
    chat.say("nina").unwrap();
}

#[test]
fn a_visitor_who_stays_or_comes_back_cannot_keep_a_public_room_closed_for_more_than_a_day() {
    for closure in closures() {
        for stays in [false, true] {
            let mut chat = Chat::taken_over(FormatVersion::LATEST, true);
            chat.close(&closure);
            if !stays {
                chat.report("vic", PresenceChange::Left);
            }
            chat.read_for_hours(23, &["vic"]);
            assert!(chat.say("nina").is_err(), "{closure:?}");
            chat.read_for_hours(1, &["vic"]);
            chat.report("vic", PresenceChange::Left);
            for _ in 0..6 {
                chat.enter("vic", "").unwrap();
                assert_eq!(chat.mode("vic", KEY), Err(Failure::NoOperator), "{closure:?}");
                chat.say("nina").unwrap();
                chat.pass_hours(1);
            }
            chat.enter("nina", "").unwrap();
            assert_eq!(chat.role("nina"), Some(Role::Operator), "{closure:?}");
        }
    }
}

#[test]
fn an_accomplice_whom_a_sweeping_ban_spares_does_not_keep_it_in_force() {
    for ban in [ban_mask("??*!*@*"), ban_range("0.0.0.0/0")] {
        let mut chat = Chat::taken_over(FormatVersion::LATEST, true);
        chat.log_in("x", 30, "2001:db8::1", false);
        chat.report("x", PRESENT);
        chat.close(&Closure { changes: vec![ban], is_readable: false });
        chat.pass_hours(23);
        assert_eq!(chat.say("nina"), Err(Failure::Banned));
        chat.pass_hours(1);
        chat.say("nina").unwrap();
    }
}

#[test]
fn briefly_opening_a_room_does_not_reset_the_one_day_lockout_limit() {
    let mut chat = Chat::taken_over(FormatVersion::LATEST, true);
    for _ in 0..24 {
        chat.mode("vic", INVITE_ONLY).unwrap();
        chat.mode("vic", Mode::Flag(Flag::InviteOnly, false)).unwrap();
        chat.pass_hours(1);
    }
    assert_eq!(chat.mode("vic", INVITE_ONLY), Err(Failure::NoOperator));

    // Letting the modes lapse and taking the room over again at once does not reset the limit either.
    let mut chat = Chat::taken_over(FormatVersion::LATEST, true);
    for _ in 0..12 {
        chat.mode("vic", INVITE_ONLY).unwrap();
        chat.report("vic", PresenceChange::Left);
        chat.pass_hours(2);
        chat.enter("vic", "").unwrap();
    }
    assert_eq!(chat.mode("vic", INVITE_ONLY), Err(Failure::NoOperator));
}

#[test]
fn a_room_keeps_its_modes_while_its_own_users_use_it() {
    // The founder has closed the room.
    for mode in [INVITE_ONLY, KEY, MODERATED, Mode::UserLimit(3), mask(MaskList::Bans, "n*!*@*")] {
        let mut chat = Chat::of_format(FormatVersion::LATEST).add_history(&[mode]);
        let modes = channel::room_modes(&chat.0.read_view(), &ROOM).unwrap();
        chat.pass_hours(60);
        assert_eq!(channel::room_modes(&chat.0.read_view(), &ROOM).unwrap(), modes);
        assert_eq!(chat.role("anna"), Some(Role::Operator));
    }

    // The founder has come back to a room in which only they have written.
    let mut chat = Chat::of_format(FormatVersion::LATEST);
    chat.say("vic").unwrap();
    chat.take_over(9);
    chat.mode("vic", KEY).unwrap();
    chat.pass_hours(60);
    assert_eq!(chat.role(""), None);

    // A visitor has banned a range from a room that the public goes on using.
    let mut chat = Chat::taken_over(FormatVersion::LATEST, true);
    chat.report("nina", PRESENT);
    chat.change("vic", ban_range("192.0.2.0/24")).unwrap();
    chat.report("vic", PresenceChange::Left);
    chat.pass_hours(60);
    assert_eq!(chat.ban_list(), ["*!*@192.0.2.0/24"]);
}

/// A room of the owner `olga`, who has appointed `vic` as an operator.
fn owned_room() -> Chat {
    let mut chat = Chat(SingleReplica::of_format(FormatVersion::LATEST));
    for (client, name) in (1..).zip(["olga", "vic", "nina"]) {
        chat.register(name, client);
    }
    chat.log_in("nina", 3, NEWCOMER_ADDRESS, true);
    chat.apply(&Command::OpenRoom { room: ROOM, user: "olga".into() }).unwrap();
    chat.change("olga", RoomChange::Role { target: "vic".into(), role: Role::Operator }).unwrap();
    chat
}

#[test]
fn the_modes_of_a_room_lapse_only_after_its_owner_has_given_it_up() {
    for closure in closures() {
        let mut chat = owned_room();
        chat.close(&closure);
        chat.pass_hours(30);
        assert!(chat.say("nina").is_err(), "{closure:?}");

        let mut chat = owned_room();
        chat.change("olga", RoomChange::GiveUp).unwrap();
        chat.say("vic").unwrap();
        chat.close(&closure);
        chat.pass_hours(2);
        chat.say("nina").unwrap();
        assert_eq!(chat.role("vic"), Some(Role::Operator), "the owner has appointed them");
    }
}

#[test]
fn bans_of_one_user_or_address_outlast_a_lapse() {
    let bans = [
        RoomChange::Role { target: "nina".into(), role: Role::Banned },
        RoomChange::BanAddressOf("nina".into()),
        ban_range(NEWCOMER_ADDRESS),
        ban_mask("*!*@user-nina"),
        ban_mask("*!*@198.51.100.2"),
    ];
    for ban in bans {
        let mut chat = Chat::taken_over(FormatVersion::LATEST, true);
        chat.change("vic", ban.clone()).unwrap();
        chat.change("vic", ban_range("192.0.2.0/24")).unwrap();
        chat.report("vic", PresenceChange::Left);
        chat.pass_hours(5);
        assert_eq!((chat.role("vic"), chat.ban_list().len()), (Some(Role::Guest), 1), "{ban:?}");
        assert_eq!((chat.say("nina"), chat.history("nina")), (Err(Failure::Banned), vec![]));
    }
}

#[test]
fn the_ban_of_an_address_that_everybody_shares_lapses() {
    let bans = [
        RoomChange::BanAddressOf("troll".into()),
        ban_range(VISITOR_ADDRESS),
        ban_mask("troll!*@address"),
        ban_mask("*!*@203.0.113.7"),
    ];
    for ban in bans {
        let mut chat = Chat::taken_over(FormatVersion::LATEST, false);
        chat.log_in("nina", 20, VISITOR_ADDRESS, true);
        chat.log_in("troll", 21, VISITOR_ADDRESS, false);
        chat.close(&Closure { changes: vec![ban.clone()], is_readable: false });
        chat.say("vic").unwrap();
        // The nickname, and with it the address, is deleted long before the lapse.
        chat.claim("vic", 9);
        chat.report("vic", PresenceChange::Left);
        chat.pass_hours(2);
        chat.say("nina").unwrap();
        assert_eq!(chat.history("nina"), [1, 2, 4], "{ban:?}");
    }
}

#[test]
fn a_lapsed_ban_withholds_messages_only_from_the_users_whom_it_covered() {
    let mut chat = Chat::taken_over(FormatVersion::LATEST, true);
    chat.register("nora", 21);
    chat.register("carol", 22);
    let modes = vec![mask(MaskList::Bans, "n*!*@*"), mask(MaskList::Exceptions, "no*!*@*")];
    let mut public = vec![1, 2];
    // A room records 16 lapses in detail.
    for round in 0..18 {
        chat.change("vic", RoomChange::Modes(modes.clone())).unwrap();
        chat.say("vic").unwrap();
        chat.report("vic", PresenceChange::Left);
        chat.pass_hours(8);
        chat.enter("vic", "").unwrap();
        chat.say("vic").unwrap();
        chat.0.wait_ms(1000);
        public.push(4 + 2 * round);
        assert_eq!(chat.history("nina"), public);
        let all: Vec<u64> = (1..=4 + 2 * round).collect();
        let readers: &[&str] =
            if round < 16 { &["", "vic", "nora", "carol"] } else { &["", "vic"] };
        readers.iter().for_each(|reader| assert_eq!(chat.history(reader), all, "{reader}"));
    }
}

#[test]
fn thousands_of_banned_names_do_not_prevent_a_lapse() {
    let mut chat = Chat::taken_over(FormatVersion::LATEST, true);
    chat.mode("vic", INVITE_ONLY).unwrap();
    // One member sorts before the banned names, and one after them.
    for (client, member) in (21..).zip(["abe", "zoe"]) {
        chat.register(member, client);
        chat.change("vic", RoomChange::Invite(member.into())).unwrap();
    }
    for number in 0..2100 {
        let target = format!("name{number}").into();
        let change = RoomChange::Role { target, role: Role::Banned };
        chat.change("vic", change).unwrap();
    }
    chat.say("vic").unwrap();
    chat.report("vic", PresenceChange::Left);
    chat.pass_hours(2);
    assert_eq!((chat.role("nina"), chat.history("nina")), (Some(Role::Guest), vec![1, 2]));
    for member in ["abe", "vic", "zoe"] {
        assert_eq!((chat.role(member), chat.history(member)), (Some(Role::Guest), vec![1, 2, 3]));
    }
    assert_eq!(chat.role("name999"), None);
}

#[test]
fn a_guest_who_used_the_key_keeps_the_history_while_they_keep_the_nickname() {
    let mut chat = Chat::of_format(FormatVersion::LATEST).add_history(&[KEY]);
    for (client, guest) in (20..).zip(["gus", "gwen"]) {
        chat.log_in(guest, client, NEWCOMER_ADDRESS, false);
        chat.enter(guest, "key").unwrap();
        chat.report(guest, PRESENT);
        chat.report(guest, PresenceChange::Left);
    }
    // Another person takes one of the nicknames before the lapse, and gives it a password.
    chat.claim("gwen", 21);
    chat.release("gwen");
    chat.0.wait_ms(1);
    chat.register("gwen", 30);
    chat.say("anna").unwrap();
    chat.abandon();
    chat.pass_hours(5);
    chat.log_in("gus", 20, NEWCOMER_ADDRESS, false);
    assert_eq!((chat.history("gus"), chat.history("gwen")), (vec![1, 2, 3], vec![]));
    // The key has lapsed, so it gives no access to somebody who learned it afterwards.
    chat.enter("gwen", "key").unwrap();
    assert_eq!(chat.history("gwen"), []);

    chat.release("gus");
    chat.pass_hours(25);
    chat.claim("gus", 31);
    chat.enter("gus", "key").unwrap();
    assert_eq!(chat.history("gus"), []);
}
