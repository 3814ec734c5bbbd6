//! A group that writes format 16 applies lapses like the builds of that format, and its rooms survive the upgrade.

use bytes::Bytes;
use chat::{
    HIDDEN_HISTORY_SINCE, INHERITED_HISTORY_SINCE, MaskList, Mode, PresenceChange, Role,
    RoomChange, channel,
};

use crate::{
    lapse::{INVITE_ONLY, KEY, SECRET, mask},
    modes::{Chat, ROOM},
};

fn old_chat(modes: &[Mode]) -> Chat {
    Chat::of_format(INHERITED_HISTORY_SINCE).add_history(modes)
}

#[test]
fn a_closed_room_is_deleted_when_its_modes_lapse() {
    for mode in [INVITE_ONLY, KEY, SECRET, mask(MaskList::Bans, "*!*@*")] {
        let mut chat = old_chat(std::slice::from_ref(&mode));
        // More messages than one tick can delete.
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
    for mode in [INVITE_ONLY, KEY, SECRET, mask(MaskList::Bans, "*!*@*")] {
        let mut chat = old_chat(&[]);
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
    let mut chat = old_chat(&[]);
    let public = chat.texts("");
    chat.take_over(9);
    chat.change("vic", RoomChange::Modes(vec![INVITE_ONLY, mask(MaskList::Invited, "vic!*@*")]))
        .unwrap();
    chat.say("vic").unwrap();
    chat.take_over(10);
    assert_eq!(chat.texts("vic"), [&public[..], &[ERASED]].concat());
}

#[test]
fn a_room_that_was_closed_before_the_upgrade_keeps_its_readers() {
    for mode in [INVITE_ONLY, KEY, SECRET] {
        let mut chat = old_chat(&[]);
        chat.take_over(9);
        chat.register("carol", 4);
        chat.change(
            "vic",
            RoomChange::Modes(vec![mode.clone(), mask(MaskList::Bans, "troll!*@*")]),
        )
        .unwrap();
        if mode == INVITE_ONLY {
            chat.change("vic", RoomChange::Invite("carol".into())).unwrap();
        }
        chat.enter("carol", "key").unwrap();
        chat.say("vic").unwrap();
        chat.report("carol", PresenceChange::LastRead(3));
        chat.report("carol", PresenceChange::Left);
        chat.abandon();
        chat.wait_hours(1);
        chat.0.upgrade(HIDDEN_HISTORY_SINCE);
        chat.wait_hours(5);
        assert_eq!(chat.listed(), [(ROOM, "salaries".into())]);
        assert_eq!(
            (chat.history(""), chat.history("carol")),
            (vec![1, 2], vec![1, 2, 3]),
            "{mode:?}"
        );
    }
}

#[test]
fn a_server_can_tell_which_takeover_would_delete_messages() {
    let mut chat = old_chat(&[INVITE_ONLY, mask(MaskList::Invited, "b*!*@*")]);
    let would_delete =
        |chat: &Chat| channel::would_takeover_delete(&chat.0.read_view(), &ROOM, b"bo").unwrap();
    assert!(!would_delete(&chat));
    chat.abandon();
    chat.claim("bo", 9);
    assert!(would_delete(&chat));
    chat.0.upgrade(HIDDEN_HISTORY_SINCE);
    assert!(!would_delete(&chat));
}
