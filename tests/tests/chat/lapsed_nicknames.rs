//! Successive owners of a nickname cannot read each other's private messages.

use harness::wait_until;
use serde_json::json;

use crate::{
    operations::access::rights::chat::{IrcClient, WebSocketClient},
    support::steady::{new_cluster, start_node},
};

/// Connects with a nickname as soon as it is free.
fn take_nickname(port: u16, name: &str) -> IrcClient {
    let mut client = IrcClient::connect_as(port, "eve", "");
    wait_until("the nickname is free", || client.send(&format!("NICK {name}")).contains(" NICK "));
    client
}

/// Everything that a client receives until a text arrives or its connection ends.
fn receive_until(client: &mut IrcClient, text: &str) -> String {
    let mut received = String::new();
    wait_until(text, || {
        let lines = client.send("");
        received += &lines;
        lines.is_empty() || lines.contains(text)
    });
    received
}

#[test]
fn an_edit_does_not_reach_the_next_owner_of_a_nickname() {
    let (_node, port) = start_node("chat", &[]);
    let mut ann = WebSocketClient::connect(port);
    ann.ask(&json!({ "type": "login", "user": "ann" }));
    let mut bo = IrcClient::connect_as(port, "bo", "");
    let edit = |text| json!({ "type": "edit", "room": "@bo", "sequence": 1, "content": text });
    ann.ask(&json!({ "type": "message", "room": "@bo", "content": "secret 1" }));
    ann.ask(&edit("secret 2"));
    assert!(receive_until(&mut bo, "edited: secret 2").contains("edited: secret 2"));
    bo.send("QUIT");

    let mut eve = take_nickname(port, "bo");
    ann.ask(&edit("secret 3"));
    ann.ask(&json!({ "type": "message", "room": "@bo", "content": "hello" }));
    let received = receive_until(&mut eve, "hello");
    assert!(received.contains("hello") && !received.contains("secret"), "{received}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_client_of_a_paused_node_gets_no_messages_for_the_next_owner_of_its_nickname() {
    let (mut cluster, port) = new_cluster("chat", 3, &[]);
    cluster.start_all();
    cluster.wait_for_latest_format();
    let paused = (cluster.wait_for_leader() + 1) % 3;
    let mut bo = IrcClient::connect_as(cluster.nodes[paused].client_port, "bo", "");
    bo.send("JOIN #den");
    cluster.nodes[paused].pause();
    let port = if paused == 0 { port + 1 } else { port };
    let _eve = take_nickname(port, "bo");
    IrcClient::connect_as(port, "ann", "").send("PRIVMSG bo :secret");
    cluster.nodes[paused].resume();
    let received = receive_until(&mut bo, "secret");
    assert!(!received.contains("secret"), "{received}");
}
