//! Registered nicknames: who may use them, and what others cannot do with them.

use serde_json::{Value, json};

use super::{start, websocket_client::WebSocketClient};

/// Sends a message and returns the type and data of the response.
async fn respond_to(client: &mut WebSocketClient, message: Value) -> (String, Value) {
    client.send(message).await;
    loop {
        let mut message = client.next().await.expect("the connection stays");
        let kind = message["type"].as_str().expect("a message has a type").to_owned();
        if matches!(kind.as_str(), "connected" | "error") {
            return (kind, message["data"].take());
        }
    }
}

#[tokio::test]
async fn a_token_cannot_create_a_token_or_change_the_password() {
    let cluster = start("chat-token");
    let ports = cluster.client_ports();
    let mut anna = WebSocketClient::connect_as(ports[0], "anna").await;
    let (_, registered) =
        respond_to(&mut anna, json!({ "type": "register", "password": "first" })).await;
    let token =
        registered["token"].as_str().expect("who has said a password gets a token").to_owned();

    let mut thief = WebSocketClient::connect(ports[1]).await.expect("the node answers");
    thief.next_of("connected").await;
    let login = json!({ "type": "login", "user": "anna", "token": token });
    let (kind, known) = respond_to(&mut thief, login.clone()).await;
    assert_eq!((kind.as_str(), &known["account"]), ("connected", &json!(true)), "{known}");
    assert!(known["token"].is_null(), "{known}");
    let (kind, refusal) =
        respond_to(&mut thief, json!({ "type": "register", "password": "stolen" })).await;
    assert_eq!((kind.as_str(), &refusal["code"]), ("error", &json!("who")), "{refusal}");

    // Logging in with the password allows both actions. Changing the password invalidates the token.
    let say = json!({ "type": "login", "user": "anna", "password": "first" });
    assert!(respond_to(&mut anna, say).await.1["token"].is_string());
    let (kind, _) =
        respond_to(&mut anna, json!({ "type": "register", "password": "second" })).await;
    assert_eq!(kind, "connected");
    let mut login_client = WebSocketClient::connect(ports[2]).await.expect("the node answers");
    login_client.next_of("connected").await;
    let (kind, refusal) = respond_to(&mut login_client, login).await;
    assert_eq!((kind.as_str(), &refusal["code"]), ("error", &json!("who")), "{refusal}");
}

#[tokio::test]
async fn nobody_can_take_a_lookalike_of_a_registered_name() {
    let cluster = start("chat-alike");
    let port = cluster.client_ports()[0];
    // A user who already has a similar name keeps it, but cannot register it.
    let mut early = WebSocketClient::connect_as(port, "a1ice").await;
    let mut alice = WebSocketClient::connect_as(port, "alice").await;
    respond_to(&mut alice, json!({ "type": "register", "password": "first" })).await;
    let (kind, refusal) =
        respond_to(&mut early, json!({ "type": "register", "password": "mine" })).await;
    assert_eq!((kind.as_str(), &refusal["code"]), ("error", &json!("taken")), "{refusal}");

    let mut client = WebSocketClient::connect(port).await.expect("the node answers");
    client.next_of("connected").await;
    // The second name has a capital i, the others have Cyrillic and full-width letters.
    for (name, code) in [("аlice", "bad_name"), ("aIice", "taken"), ("ａｌｉｃｅ", "taken")] {
        let (kind, refusal) =
            respond_to(&mut client, json!({ "type": "login", "user": name })).await;
        assert_eq!((kind.as_str(), &refusal["code"]), ("error", &json!(code)), "{name}: {refusal}");
    }
    for name in ["Анна", "Zoë", "李", "ALICIA"] {
        let (kind, known) = respond_to(&mut client, json!({ "type": "login", "user": name })).await;
        assert_eq!((kind.as_str(), &known["user"]), ("connected", &json!(name)), "{known}");
    }
}

#[tokio::test]
async fn private_conversations_are_not_revealed_to_others() {
    let cluster = start("chat-two");
    let mut ann = WebSocketClient::connect_as(cluster.client_ports()[0], "ann").await;
    let _bo = WebSocketClient::connect_as(cluster.client_ports()[0], "bo").await;
    let mut stranger = cluster.client(0);
    let mut request = |room: &str| {
        let response = stranger.get(&format!("/rooms/{room}/messages")).unwrap();
        (response.status, response.json())
    };
    let before = request("@ann@bo");
    ann.send(json!({ "type": "private", "to": "bo", "content": "psst", "ref": 1 })).await;
    ann.next_of("ack").await;
    assert_eq!(before.0, 404, "{before:?}");
    assert_eq!(request("@ann@bo"), before);
    assert_eq!(request("@ann@carl"), before);
}
