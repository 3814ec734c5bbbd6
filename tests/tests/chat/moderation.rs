//! Operators remove users from a room, and users cannot get around it.

use serde_json::json;

use super::{start_current, websocket_client::WebSocketClient};

/// Connects a user with a password, whose rooms belong to them.
async fn connect_owner(port: u16, room: &str) -> WebSocketClient {
    let mut owner = WebSocketClient::connect_as(port, "olga").await;
    owner.send(json!({ "type": "register", "password": "sesame-seed" })).await;
    owner.next_of("connected").await;
    owner.join(room).await;
    owner
}

#[tokio::test]
async fn a_kicked_user_must_join_again_before_they_write() {
    let cluster = start_current("chat-kicked");
    let ports = cluster.client_ports();
    let mut olga = connect_owner(ports[0], "den").await;
    let mut bo = WebSocketClient::connect_as(ports[1], "bo").await;
    bo.join("den").await;
    // Only a user who is known to be there can be kicked.
    while !olga.next_of("presence").await.to_string().contains("\"bo\"") {}
    olga.send_until(json!({ "type": "kick", "room": "den", "user": "bo" }), "done").await;
    assert_eq!(bo.next_of("left").await["reason"], "kicked");
    let hello = json!({ "type": "message", "room": "den", "content": "hello", "ref": 1 });
    bo.send(hello.clone()).await;
    assert_eq!(bo.next_of("error").await["code"], "removed");
    bo.join("den").await;
    bo.send(hello).await;
    bo.next_of("ack").await;
}

#[tokio::test]
async fn a_ban_covers_the_client_under_every_name_and_a_range_of_addresses() {
    let cluster = start_current("chat-banned");
    let ports = cluster.client_ports();
    let mut olga = connect_owner(ports[0], "den").await;
    let login =
        |user: &str, client: &str| json!({ "type": "login", "user": user, "client": client });
    let mut bo = WebSocketClient::connect(ports[1]).await.unwrap();
    bo.next_of("connected").await;
    bo.send(login("bo", "the secret of bo's browser")).await;
    bo.next_of("connected").await;
    bo.join("den").await;
    olga.send_until(json!({ "type": "ban", "room": "den", "user": "bo" }), "done").await;
    assert_eq!(bo.next_of("left").await["reason"], "banned");
    bo.send(login("somebody-else", "the secret of bo's browser")).await;
    bo.next_of("connected").await;
    for request in ["join", "history"] {
        bo.send(json!({ "type": request, "room": "den" })).await;
        assert_eq!(bo.next_of("error").await["code"], "banned", "{request}");
    }
    bo.send(json!({ "type": "message", "room": "den", "content": "x" })).await;
    assert_eq!(bo.next_of("error").await["code"], "removed");

    // Another browser at the same address may enter until the address is banned. The owner may always enter.
    let mut carl = WebSocketClient::connect_as(ports[2], "carl").await;
    carl.join("den").await;
    olga.send_until(json!({ "type": "ban", "room": "den", "range": "127.0.0.0/8" }), "done").await;
    assert_eq!(carl.next_of("left").await["reason"], "banned");
    olga.send(json!({ "type": "bans", "room": "den" })).await;
    assert_eq!(olga.next_of("bans").await["banned"], json!(["bo", "127.0.0.0/8"]));
    olga.send_until(json!({ "type": "unban", "room": "den", "range": "127.0.0.0/8" }), "done")
        .await;
    carl.join("den").await;
    olga.send(json!({ "type": "ban", "room": "den", "range": "127.0.0.0/40" })).await;
    assert_eq!(olga.next_of("error").await["code"], "bad_field");
}
