//! The chat page, and the API that it uses.

use harness::http::Client;
use serde_json::json;

use super::{start, start_current, websocket_client::WebSocketClient};

#[tokio::test]
async fn a_browser_gets_the_page_and_a_program_gets_the_room_list() {
    let cluster = start("chat-page");
    let mut client: Client = cluster.client(0);
    let response = client.request("GET", "/", &[("accept", "text/html")], b"").unwrap();
    assert!(response.text.starts_with("<!doctype html>"), "{}", response.text);
    let policy = response.header("content-security-policy").unwrap();
    assert!(policy.contains("default-src 'none'"), "{policy}");

    let ports = cluster.client_ports();
    let mut anna = WebSocketClient::connect_as(ports[0], "anna").await;
    let mut bo = WebSocketClient::connect_as(ports[1], "Bo").await;
    anna.send(json!({ "type": "join", "room": "kitchen" })).await;
    assert_eq!(anna.next_of("joined").await["sequence"], 0);
    anna.send(json!({ "type": "message", "room": "kitchen", "content": "<b>soup</b>", "ref": 7 }))
        .await;
    assert_eq!(anna.next_of("ack").await["ref"], 7);
    bo.send(json!({ "type": "join", "room": "Kitchen" })).await;
    let history = bo.next_of("history").await;
    assert_eq!(history["messages"][0]["content"], "<b>soup</b>");
    assert_eq!(history["messages"][0]["user"], "anna");
    // Only the recipient gets a private message.
    bo.send(json!({ "type": "private", "to": "Anna", "content": "is it hot?" })).await;
    let line = loop {
        let line = anna.next_of("message").await;
        if line["room"] != "kitchen" {
            break line;
        }
    };
    assert_eq!(
        (line["room"].as_str(), line["content"].as_str()),
        (Some("@bo"), Some("is it hot?"))
    );
    // The page joins a private conversation when it gets the notification. The response to the join contains the
    // messages.
    anna.send(json!({ "type": "join", "room": "@bo" })).await;
    let history = anna.next_of("history").await;
    assert_eq!(
        (history["room"].as_str(), history["messages"][0]["content"].as_str()),
        (Some("@bo"), Some("is it hot?"))
    );

    let rooms = cluster.client(2).get("/rooms").unwrap().json();
    assert_eq!(rooms["rooms"][0]["room"], "kitchen", "{rooms}");
    let messages = cluster.client(2).get("/rooms/kitchen/messages").unwrap().json();
    assert_eq!(messages["messages"][0]["content"], "<b>soup</b>", "{messages}");
}

#[tokio::test]
async fn a_serial_identifies_exactly_one_message() {
    let cluster = start_current("chat-serials");
    let mut client = WebSocketClient::connect_as(cluster.client_ports()[0], "anna").await;
    for room in ["kitchen", "hall"] {
        client.send(json!({ "type": "join", "room": room })).await;
        client.next_of("joined").await;
    }
    let mut post = async |room: &str, content: &str, serial: u32, response: &str| {
        let message =
            json!({ "type": "message", "room": room, "content": content, "serial": serial });
        client.send(message).await;
        client.next_of(response).await
    };
    let first = post("kitchen", "soup", 1, "ack").await;
    assert_eq!(post("kitchen", "soup", 1, "ack").await["id"], first["id"], "it is the same line");
    for (room, content) in [("hall", "soup"), ("kitchen", "salad")] {
        let refused = post(room, content, 1, "error").await;
        assert_eq!(refused["code"], "serial_used", "{refused}");
        assert_eq!((&refused["room"], &refused["serial"]), (&json!(room), &json!(1)));
    }
    assert_eq!(post("hall", "salad", 2, "ack").await["room"], "hall");
    let messages = cluster.client(2).get("/rooms/hall/messages").unwrap().json();
    assert_eq!(messages["messages"].as_array().unwrap().len(), 1, "{messages}");
}

#[tokio::test]
async fn errors_do_not_close_the_connection() {
    let cluster = start("chat-bad-input");
    let mut client = WebSocketClient::connect_as(cluster.client_ports()[0], "anna").await;
    for (wrong, code) in [
        (json!([1]), "not_json"),
        (json!({ "type": "dance" }), "bad_type"),
        (json!({ "type": "join", "room": "../../escape" }), "bad_room"),
        (json!({ "type": "message", "room": "nowhere", "content": "x" }), "not_found"),
        (json!({ "type": "message", "content": 7 }), "bad_field"),
        (json!({ "type": "login", "user": "a\r\nb" }), "bad_name"),
        (json!({ "type": "private", "to": "nobody", "content": "x" }), "not_found"),
        (json!({ "type": "register", "password": "x" }), "bad_password"),
    ] {
        client.send(wrong.clone()).await;
        assert_eq!(client.next_of("error").await["code"], code, "{wrong}");
    }
    client.send(json!({ "type": "ping" })).await;
    client.next_of("pong").await;
}
