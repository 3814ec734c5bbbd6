//! Users who are removed from a room get none of its messages any more, not even those that were in flight or missed.

use std::fmt::Write;

use harness::wait_until;
use serde_json::json;

use super::{
    irc::{IrcClient, start},
    websocket_client::WebSocketClient,
};

/// The number of users who write, each in a room of their own, and the number of messages that each may send at once.
const TALKERS: usize = 20;
const LINES: usize = 20;

/// The number of history requests. Each response is 150 kB, so together they overflow the buffers between a node and a
/// client that does not read.
const QUESTIONS: usize = 100;

/// Connects a user whose nickname has a password. Such users own the rooms that they create, and can be invited by
/// name.
fn registered(port: u16, name: &str) -> IrcClient {
    let mut client = IrcClient::connect_as(port, name);
    client.send("REGISTER * * sesame-seed");
    client.read_line_with("REGISTER SUCCESS");
    client
}

#[test]
fn messages_in_flight_to_a_removed_user_do_not_rejoin_the_room() {
    let (_cluster, ports) = start("chat-shown-out");
    let mut bo = registered(ports[1], "bo");
    bo.join("#den");
    let mut anna = IrcClient::connect_as(ports[0], "anna");
    anna.join("#den");
    bo.read_line_with(":anna!anna@user-anna JOIN #den");
    // She receives nothing while she joins these rooms.
    let rooms: Vec<String> = (0..90).map(|number| format!("#room{number}")).collect();
    anna.send(&format!("JOIN {}", rooms.join(",")));
    bo.send("KICK #den anna :out\r\nPRIVMSG #den :a secret\r\nPRIVMSG anna :bye");
    let received = anna.read_until("bye");
    assert!(received.contains("KICK #den anna :out") && !received.contains("secret"), "{received}");

    wait_until("the others know that she is out", || {
        bo.send("WHO #den");
        !bo.read_until(" 315 ").contains("anna")
    });
    anna.join("#den");
    bo.read_line_with(":anna!anna@user-anna JOIN #den");
}

#[tokio::test(flavor = "multi_thread")]
async fn changing_a_nickname_leaves_rooms_that_the_new_nickname_may_not_join() {
    let (cluster, ports) = start("chat-renamed");
    let mut bo = registered(ports[1], "bo");
    bo.join("#club");
    let mut anna = registered(ports[0], "anna");
    let mut carl = WebSocketClient::connect_as(cluster.client_ports()[2], "carl").await;
    carl.send(json!({ "type": "register", "password": "sesame-seed" })).await;
    carl.next_of("connected").await;
    for line in ["MODE #club +i", "INVITE anna #club", "INVITE carl #club"] {
        bo.send(line);
    }
    bo.read_line_with(" 341 bo carl");
    anna.join("#club");
    anna.join("#square");
    carl.send(json!({ "type": "join", "room": "club" })).await;
    carl.next_of("joined").await;

    anna.send("NICK zoe");
    anna.read_line_with(" KICK #club zoe ");
    carl.send(json!({ "type": "login", "user": "dora" })).await;
    assert_eq!(carl.next_of("left").await["room"], "club");
    bo.join("#square");
    bo.send("PRIVMSG #club :for members\r\nPRIVMSG #square :for all");
    assert!(!anna.read_until("for all").contains("for members"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs 1,000 open files: `cargo xtask ci --only real` or `--only faults` runs it"]
async fn a_slow_reader_is_removed_too_and_misses_no_first_message() {
    harness::require_open_files(1000);
    let (cluster, ports) = start("chat-behind");
    let mut bo = registered(ports[1], "bo");
    ["#den", "#attic"].iter().for_each(|room| bo.join(room));
    let long = "x".repeat(8000);
    (1..LINES).for_each(|_| bo.send(&format!("PRIVMSG #attic :{long}")));
    bo.send("PING :said");
    bo.read_line_with("PONG");

    let mut anna = IrcClient::connect_as(ports[0], "anna");
    let mut carl = WebSocketClient::connect_as(cluster.client_ports()[0], "carl").await;
    let rooms = (0..TALKERS).map(|number| format!("room{number}"));
    for room in rooms.chain(["den".to_owned()]) {
        anna.join(&format!("#{room}"));
        carl.send(json!({ "type": "join", "room": room })).await;
        carl.next_of("joined").await;
    }
    // These clients request a lot of history and read none of it.
    for _ in 0..QUESTIONS {
        anna.send("CHATHISTORY LATEST #attic * 100");
        carl.send(json!({ "type": "history", "room": "attic" })).await;
    }
    let talkers = (0..TALKERS).map(|number| {
        let mut talker = IrcClient::connect_as(ports[2], &format!("talker{number}"));
        talker.join(&format!("#room{number}"));
        talker
    });
    let mut talkers: Vec<IrcClient> = talkers.collect();
    for (number, talker) in talkers.iter_mut().enumerate() {
        let mut lines = String::new();
        (0..LINES).for_each(|_| write!(lines, "PRIVMSG #room{number} :hello\r\n").unwrap());
        talker.send(&(lines + "PING :said"));
    }
    talkers.iter_mut().for_each(|talker| drop(talker.read_line_with("PONG")));
    let mut dora = IrcClient::connect_as(ports[2], "dora");
    dora.send("PRIVMSG anna,carl :psst");
    bo.send("MODE #den +b anna\r\nMODE #den +b carl\r\nPRIVMSG #den :a secret\r\nPING :said");
    bo.read_line_with(" :said");

    let mut received = anna.read_until("psst");
    if !received.contains("KICK #den anna") {
        received += &anna.read_until("KICK #den anna");
    }
    let mut is_out = false;
    let mut has_word = false;
    while !is_out || !has_word {
        let message = carl.next().await.expect("the connection stays");
        is_out |= message["type"] == "left" && message["data"]["room"] == "den";
        has_word |= message.to_string().contains("psst");
        received += &message.to_string();
    }
    assert!(!received.contains("a secret"), "who is out hears no more");
}
