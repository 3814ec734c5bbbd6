//! The owner of a room that has filled the disk can log in and delete it.

use serde_json::json;

use super::websocket_client::WebSocketClient;
use crate::operations::disks::{full::OPTIONS, reserve::SmallCluster};

/// The number of messages that a connection may post in one burst.
const BURST: usize = 15;

pub(crate) async fn connect_owner(port: u16, request: &str) -> WebSocketClient {
    let mut owner = WebSocketClient::connect(port).await.unwrap();
    owner.next_of("connected").await;
    let login =
        json!({ "type": "login", "user": "olga", "client": "the secret of olga's browser" });
    if request == "register" {
        owner.send_until(login, "connected").await;
    }
    owner
        .send_until(
            json!({ "type": request, "user": "olga", "password": "sesame-seed" }),
            "connected",
        )
        .await;
    owner.join("den").await;
    owner
}

/// Posts long messages as a new user. False if the disk is full.
async fn post_burst(port: u16, name: &str) -> bool {
    let mut user = WebSocketClient::connect_as(port, name).await;
    user.join("den").await;
    for _ in 0..BURST {
        user.send(
            json!({ "type": "message", "room": "den", "content": "x".repeat(4000), "ref": 1 }),
        )
        .await;
        loop {
            let message = user.next().await.unwrap();
            if message["type"] == "error" {
                assert_eq!(message["data"]["code"], "disk_full", "{message}");
                return false;
            } else if message["type"] == "ack" {
                break;
            }
        }
    }
    true
}

#[tokio::test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
async fn a_chat_with_a_full_disk_can_delete_a_room_and_then_accepts_messages_again() {
    let nodes = SmallCluster::start("chat", &[100], &OPTIONS);
    let port = nodes.cluster.client_ports()[0];
    drop(connect_owner(port, "register").await);
    // The node is paused because `fill_except` fills the disk completely for a moment. A node that noticed this would
    // refuse the first message.
    nodes.cluster.nodes[0].pause();
    nodes.disks[0].fill_except(16);
    nodes.cluster.nodes[0].resume();
    let mut bursts = 0;
    while post_burst(port, &format!("user{bursts}")).await {
        bursts += 1;
    }
    assert!(bursts > 50, "{bursts}");
    let mut owner = connect_owner(port, "login").await;
    owner.send_until(json!({ "type": "give_up", "room": "den" }), "done").await;
    nodes.wait_for_room();
    assert!(post_burst(port, "later").await);
}
