//! Messages that are edited, deleted, searched, or have several lines.

use serde_json::{Value, json};

use super::{irc, start_current, websocket_client::WebSocketClient};

#[tokio::test(flavor = "multi_thread")]
async fn all_users_see_edits_and_deletions() {
    let (cluster, irc_ports) = irc::start("chat-edits");
    cluster.wait_for_latest_format();
    let ports = cluster.client_ports();
    let mut dora = irc::IrcClient::connect_as(irc_ports[0], "dora");
    dora.join("#den");
    let mut anna = WebSocketClient::connect_as(ports[0], "anna").await;
    let mut bo = WebSocketClient::connect_as(ports[1], "bo").await;
    anna.join("den").await;
    bo.join_and_skip_history("den").await;
    let mut post = async |message: Value| anna.send_until(message, "ack").await;
    post(json!({ "type": "message", "room": "den", "content": "helo\r\n  you", "serial": 1 }))
        .await;
    // A server that lags finds only the latest text of a message, so each change waits for its readers.
    assert_eq!(bo.next_of("message").await["content"], "helo\n  you");
    let mut received = dora.read_until("PRIVMSG #den :  you");
    let edit = json!({ "type": "edit", "room": "den", "sequence": 1, "content": "hello\n  you", "serial": 2 });
    let edited = post(edit.clone()).await;
    assert_eq!(post(edit).await["sequence"], edited["sequence"], "a repeated edit counts once");
    let line = bo.next_of("message").await;
    assert_eq!((&line["kind"], &line["edits"]), (&json!("edit"), &json!(1)), "{line}");
    received += &dora.read_until("PRIVMSG #den :  you");
    post(json!({ "type": "delete", "room": "den", "sequence": 1, "serial": 3 })).await;
    let line = bo.next_of("message").await;
    assert_eq!((&line["kind"], &line["edits"]), (&json!("delete"), &json!(1)), "{line}");
    bo.send(json!({ "type": "edit", "room": "den", "sequence": 1, "content": "mine" })).await;
    assert_eq!(bo.next_of("error").await["code"], "not_found");

    let page = cluster.client(2).get("/rooms/den/messages").unwrap().json();
    assert_eq!(page["messages"][0]["deleted"], true, "{page}");
    assert!(!page.to_string().contains("hel"), "{page}");

    // IRC clients get each line as a separate message, and a textual notice for each change.
    received += &dora.read_until("* deleted a message");
    let lines: Vec<&str> = received
        .lines()
        .filter_map(|line| line.split_once("PRIVMSG #den :"))
        .map(|(_, rest)| rest)
        .collect();
    assert_eq!(lines, ["helo", "  you", "* edited: hello", "  you", "* deleted a message"]);
}

#[tokio::test]
async fn a_search_finds_old_messages_in_upper_and_lower_case() {
    let cluster = start_current("chat-search");
    let mut anna = WebSocketClient::connect_as(cluster.client_ports()[0], "anna").await;
    anna.join("den").await;
    for content in ["Grüße", "nothing", "GRÜSSE? grüße!"] {
        anna.send_until(
            json!({ "type": "message", "room": "den", "content": content, "ref": 1 }),
            "ack",
        )
        .await;
    }
    let mut search = async |text: &str, limit: u64| {
        let request = json!({ "type": "search", "room": "den", "text": text, "limit": limit });
        let mut found = anna.send_until(request, "found").await;
        let numbers =
            found["messages"].as_array().unwrap().iter().map(|line| line["sequence"].clone());
        (numbers.collect::<Vec<_>>(), found["before"].take())
    };
    assert_eq!(search("GRÜßE", 10).await, (vec![json!(3), json!(1)], Value::Null));
    assert_eq!(search("grüße", 1).await, (vec![json!(3)], json!(3)));
    assert_eq!(search("absent", 10).await, (vec![], Value::Null));
}

#[tokio::test]
async fn conversations_show_typing_and_unread_messages() {
    let cluster = start_current("chat-unread");
    let ports = cluster.client_ports();
    let mut anna = WebSocketClient::connect_as(ports[0], "anna").await;
    let mut bo = WebSocketClient::connect_as(ports[1], "bo").await;
    for number in 1..=2 {
        let message = json!({ "type": "private", "to": "anna", "content": "psst", "ref": number });
        bo.send_until(message, "ack").await;
    }
    // The page asks for this when it is opened.
    let partners = anna.send_until(json!({ "type": "partners" }), "partners").await;
    let conversation = &partners["conversations"][0];
    assert_eq!(
        (&conversation["room"], &conversation["sequence"], &conversation["seen"]),
        (&json!("@bo"), &json!(2), &json!(0)),
        "{partners}"
    );
    anna.join("@bo").await;
    bo.join("@anna").await;
    bo.send(json!({ "type": "typing", "room": "@anna" })).await;
    let typing = anna.next_of("typing").await;
    assert_eq!((&typing["room"], &typing["user"]), (&json!("@bo"), &json!("bo")), "{typing}");
}

#[tokio::test]
async fn a_client_that_follows_the_room_list_is_notified_of_new_rooms() {
    let cluster = start_current("chat-opened");
    let ports = cluster.client_ports();
    let mut anna = WebSocketClient::connect_as(ports[0], "anna").await;
    anna.send_until(json!({ "type": "rooms", "follow": true }), "rooms").await;
    let mut bo = WebSocketClient::connect_as(ports[1], "bo").await;
    bo.join("attic").await;
    let opened = anna.next_of("opened").await;
    assert_eq!(opened["room"], "attic");
}
