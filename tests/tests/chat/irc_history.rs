//! `CHATHISTORY` returns full pages, because clients treat a short page as the end of the history.

use harness::Cluster;
use serde_json::json;

use super::{
    irc::{IrcClient, start_with_irc},
    websocket_client::WebSocketClient,
};

const PAST: &str = "timestamp=2000-01-01T00:00:00.000Z";
const FUTURE: &str = "timestamp=2999-01-01T00:00:00.000Z";

/// Starts a node, and connects the author `anna` and the reader `bo`.
async fn start(test: &str) -> (Cluster, WebSocketClient, IrcClient) {
    let (cluster, ports) = start_with_irc(Cluster::new(test, 1));
    cluster.wait_for_latest_format();
    let anna = WebSocketClient::connect_as(cluster.client_ports()[0], "anna").await;
    let mut bo = IrcClient::connect_as(ports[0], "bo");
    bo.ask("CAP REQ :batch message-tags draft/chathistory");
    (cluster, anna, bo)
}

/// Posts a message, and returns its id.
async fn post(client: &mut WebSocketClient, room: &str, text: &str) -> String {
    let message = json!({ "type": "message", "room": room, "content": text, "ref": 1 });
    client.send_until(message, "ack").await["id"].as_str().unwrap().to_owned()
}

async fn delete(client: &mut WebSocketClient, room: &str, sequence: u64) {
    let deletion = json!({ "type": "delete", "room": room, "sequence": sequence, "ref": 1 });
    client.send_until(deletion, "ack").await;
}

#[tokio::test]
async fn deleted_messages_do_not_shorten_a_page_of_any_subcommand() {
    let (_cluster, mut anna, mut bo) = start("chat-irc-pages").await;
    anna.join("den").await;
    let mut ids = Vec::new();
    for number in 1..=10 {
        ids.push(format!("msgid={}", post(&mut anna, "den", &number.to_string()).await));
    }
    for sequence in [2, 4, 5, 7, 10] {
        delete(&mut anna, "den", sequence).await;
    }
    let id = |sequence: usize| &ids[sequence - 1];
    for (request, expected) in [
        ("LATEST #den * 3".to_owned(), "6 8 9"),
        (format!("LATEST #den {} 4", id(1)), "3 6 8 9"),
        (format!("BEFORE #den {} 3", id(8)), "1 3 6"),
        (format!("BEFORE #den {FUTURE} 2"), "8 9"),
        (format!("AFTER #den {} 3", id(1)), "3 6 8"),
        (format!("AFTER #den {} 2", id(4)), "6 8"),
        (format!("AROUND #den {} 4", id(6)), "1 3 6 8"),
        (format!("AROUND #den {} 4", id(9)), "3 6 8 9"),
        (format!("AROUND #den {} 4", id(1)), "1 3 6 8"),
        (format!("AROUND #den {} 1", id(6)), "6"),
        (format!("BETWEEN #den {} {} 2", id(1), id(9)), "3 6"),
        (format!("BETWEEN #den {} {} 2", id(9), id(1)), "6 8"),
        (format!("BETWEEN #den {PAST} {FUTURE} 9"), "1 3 6 8 9"),
    ] {
        let lines = bo.ask(&format!("CHATHISTORY {request}"));
        let messages = lines.lines().filter_map(|line| line.split_once(" PRIVMSG #den :"));
        let texts: Vec<&str> = messages.map(|(_, text)| text).collect();
        assert_eq!(texts.join(" "), expected, "{request}");
    }
}

#[tokio::test]
async fn targets_are_listed_by_their_last_message_that_is_not_deleted() {
    let (_cluster, mut anna, mut bo) = start("chat-irc-targets").await;
    for room in ["emptied", "first", "second", "third"] {
        anna.join(room).await;
        post(&mut anna, room, "hello").await;
        bo.join(&format!("#{room}"));
    }
    post(&mut anna, "first", "a mistake").await;
    delete(&mut anna, "first", 2).await;
    delete(&mut anna, "emptied", 1).await;
    for (times, expected) in [
        (format!("{PAST} {FUTURE}"), ["#first", "#second"]),
        (format!("{FUTURE} {PAST}"), ["#second", "#third"]),
    ] {
        let lines = bo.ask(&format!("CHATHISTORY TARGETS {times} 2"));
        let targets = lines.lines().filter_map(|line| line.split_once(" TARGETS "));
        let targets: Vec<&str> = targets.filter_map(|(_, rest)| rest.split(' ').next()).collect();
        assert_eq!(targets, expected, "{lines}");
    }
}
