//! The access table for the modes of chat rooms, over HTTP, WebSocket and IRC.

use std::collections::BTreeSet;

use harness::{Cluster, wait_until};
use serde_json::{Value, json};

use super::{
    chat::{IrcClient, WebSocketClient, register},
    table::OF_ROOM_MODES,
};
use crate::{
    operations::access::users::{PASSWORD, auth_header, request},
    support::steady::start_node,
};

/// The owner of all rooms, and the message in each of them.
const OWNER: &str = "olga";
const SAID: &str = "confidential";

/// The topic of each room.
const TOPIC: &str = "agenda";

/// The letters of the actions that succeeded.
fn letters(outcomes: &[(char, bool)]) -> String {
    outcomes.iter().filter(|(_, is_done)| *is_done).map(|(letter, _)| letter).collect()
}

fn over_http(port: u16, login: &str, room: &str) -> String {
    let shows = |path: &str, text: &str| request(port, login, "GET", path, "").text.contains(text);
    letters(&[
        ('l', shows("/rooms", room)),
        ('u', shows(&format!("/rooms/{room}/members"), OWNER)),
        ('r', shows(&format!("/rooms/{room}/messages"), SAID)),
    ])
}

fn over_websocket(client: &mut WebSocketClient, room: &str) -> String {
    let mut shows = |mut message: Value, kind: &str, text: &str| {
        message["room"] = room.into();
        message["ref"] = 1.into();
        let responses = client.ask(&message);
        responses
            .iter()
            .any(|response| response["type"] == kind && response.to_string().contains(text))
    };
    let post = json!({ "type": "message", "content": "x" });
    let is_found = shows(json!({ "type": "search", "text": "conf" }), "found", SAID);
    let is_read = shows(json!({ "type": "history" }), "history", SAID);
    assert_eq!(is_found, is_read, "{room}");
    let mut outcomes = vec![
        ('l', shows(json!({ "type": "rooms" }), "rooms", room)),
        ('u', shows(json!({ "type": "presence" }), "presence", OWNER)),
        ('r', is_read),
        ('w', shows(post.clone(), "ack", "")),
    ];
    if shows(json!({ "type": "join" }), "joined", "") {
        let topic = shows(json!({ "type": "topic", "topic": "x" }), "done", "");
        outcomes.extend([('j', true), ('s', shows(post, "ack", "")), ('t', topic)]);
    }
    letters(&outcomes)
}

fn over_irc(client: &mut IrcClient, room: &str) -> String {
    let mut shows = |line: &str, text: &str| {
        client.send(&line.replace('#', &format!("#{room}"))).contains(text)
    };
    let sees_users = shows("NAMES #", OWNER);
    assert_eq!(shows("WHO #", OWNER), sees_users, "{room}");
    let mut outcomes = vec![
        ('l', shows("LIST", room)),
        ('u', sees_users),
        ('o', shows("TOPIC #", TOPIC)),
        ('r', shows("CHATHISTORY LATEST # * 9", SAID)),
        ('w', !shows("PRIVMSG # x", " 404 ")),
    ];
    if shows("JOIN #", " JOIN ") {
        let speaks = !shows("PRIVMSG # x", " 404 ");
        outcomes.extend([('j', true), ('s', speaks), ('t', !shows("TOPIC # x", " 482 "))]);
    }
    letters(&outcomes)
}

/// Starts a node, and connects the owner.
fn start() -> (Cluster, u16, IrcClient) {
    let (node, port) = start_node("chat", &[]);
    register(port, OWNER, PASSWORD);
    (node, port, IrcClient::connect_as(port, OWNER, PASSWORD))
}

fn log_in(port: u16, name: &str) -> WebSocketClient {
    let mut client = WebSocketClient::connect(port);
    client.ask(&json!({ "type": "login", "user": name, "password": PASSWORD }));
    client
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn every_server_enforces_every_room_mode() {
    let (_node, port, mut owner) = start();
    let modes = IrcClient::connect(port).send("NICK new\r\nUSER x");
    let modes = modes.split("CHANMODES=").nth(1).unwrap().split(' ').next().unwrap();
    let known = OF_ROOM_MODES.iter().filter(|(mode, _)| !mode.starts_with('/'));
    let known = known.flat_map(|(mode, _)| mode.split(' ').next().unwrap()[1..].chars());
    let offered = modes.chars().filter(|letter| *letter != ',').chain(['o', 'v']);
    assert_eq!(known.collect::<BTreeSet<_>>(), offered.collect(), "each mode has a row");

    // The users have their own rooms, so that none of them sees another.
    let users = ["out0", "out1", "out2"];
    users.iter().for_each(|user| register(port, user, PASSWORD));
    let mut page = log_in(port, OWNER);
    let mut browser = log_in(port, users[1]);
    let mut irc = IrcClient::connect_as(port, users[2], PASSWORD);
    let token = request(port, &auth_header(users[0], PASSWORD), "POST", "/token", "").body;
    let login = format!("authorization: Bearer {}\r\n", token["token"].as_str().unwrap());
    let mut found = Vec::new();
    for (row, (mode, _)) in OF_ROOM_MODES.iter().enumerate() {
        let rooms = users.map(|user| {
            let room = format!("room{row}-{user}");
            owner.send(&format!("JOIN #{room}\r\nPRIVMSG #{room} {SAID}\r\nTOPIC #{room} {TOPIC}"));
            if *mode == "/private" {
                page.ask(&json!({ "type": "settings", "room": room, "private": true }));
            } else {
                owner.send(&format!("MODE #{room} {}", mode.replace("{out}", user)));
            }
            room
        });
        let outcomes = [
            over_http(port, &login, &rooms[0]),
            over_websocket(&mut browser, &rooms[1]),
            over_irc(&mut irc, &rooms[2]),
        ];
        found.push(format!("{mode} {outcomes:?}"));
    }
    let expected = OF_ROOM_MODES.iter().map(|(mode, outcomes)| format!("{mode} {outcomes:?}"));
    assert_eq!(found, expected.collect::<Vec<_>>());
}

#[test]
fn a_secret_room_is_visible_only_from_inside() {
    let (_node, port, mut owner) = start();
    register(port, "ann", PASSWORD);
    let mut ann = IrcClient::connect_as(port, "ann", PASSWORD);
    let mut guest = IrcClient::connect_as(port, "guest", "");
    let mut outsider = IrcClient::connect_as(port, "outsider", "");
    owner.send(&format!("JOIN #layoffs\r\nMODE #layoffs +s\r\nPRIVMSG #layoffs {SAID}"));
    ann.send("JOIN #layoffs");
    guest.send("JOIN #layoffs");
    for part in ["members", "messages"] {
        let get = |room| request(port, "", "GET", &format!("/rooms/{room}/{part}"), "").text;
        assert_eq!(get("layoffs"), get("missing"));
    }
    owner.send(&format!("TOPIC #layoffs {TOPIC}"));
    assert!(guest.send("TOPIC #layoffs").contains(TOPIC));
    owner.send("JOIN #closed\r\nMODE #closed +is");
    register(port, "bo", PASSWORD);
    let mut browser = log_in(port, "bo");
    let mut look = |room: &str| {
        let topic = outsider.send(&format!("TOPIC #{room}\r\nTOPIC #{room} x"));
        let presence = browser.ask(&json!({ "type": "presence", "room": room, "ref": 1 }));
        let errors: Vec<&Value> =
            presence.iter().filter(|message| message["type"] == "error").collect();
        let replies: Vec<&str> = topic.lines().filter(|line| line.contains(room)).collect();
        format!("{replies:?} {errors:?}").replace(room, "")
    };
    assert_eq!([look("layoffs"), look("closed")], [look("missing"), look("missing")]);
    // The error must not reveal whether the user is in the room.
    assert!(outsider.send("MODE #layoffs +v guest").contains(" 441 "));
    assert!(guest.send("CHATHISTORY LATEST #layoffs * 9").contains(SAID));
    let login = auth_header("ann", PASSWORD);
    wait_until("ann counts as present", || over_http(port, &login, "layoffs") == "lur");
    owner.send("PART #layoffs");
    assert!(over_http(port, &auth_header(OWNER, PASSWORD), "layoffs").ends_with('r'));
}
