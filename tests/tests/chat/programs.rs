//! Programs as chat users: the client library, the command line and the examples.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use client::Chat;
use harness::{Cluster, Process, TIMEOUT, run_with_input, wait_until};
use serde_json::json;
use tokio::time::timeout;

use super::{SYSTEM, start, start_current, websocket_client::WebSocketClient};
use crate::support::scripts::script;

/// The messages of a room, as a node has stored them.
fn said(cluster: &Cluster, room: &str) -> Vec<String> {
    let response = cluster.client(0).get(&format!("/rooms/{room}/messages")).unwrap().json();
    let lines = response["messages"].as_array().unwrap().iter();
    lines
        .map(|line| {
            format!("{} {}", line["user"].as_str().unwrap(), line["content"].as_str().unwrap())
        })
        .collect()
}

/// The nodes for the client library, which keeps trying on a busy machine.
fn nodes_at(addresses: &str) -> client::Cluster {
    client::Cluster::at(addresses).unwrap().with_patience(TIMEOUT)
}

/// The next message of the room.
async fn next(chat: &mut Chat) -> client::ChatLine {
    timeout(TIMEOUT, chat.next()).await.expect("a message arrives").unwrap()
}

/// Starts the example bot with this file name.
fn start_bot(file: &str, addresses: &str, room: &str) -> Process {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/chat").join(file);
    Process::watch(script(&path).env("CHAT_URL", addresses).env("CHAT_ROOM", room))
}

/// The number of users in the first room; nothing if there is no room.
fn user_count(cluster: &Cluster) -> Option<u64> {
    cluster.client(1).get("/rooms").unwrap().json()["rooms"][0]["people"].as_u64()
}

#[tokio::test]
async fn the_library_reconnects_to_another_node_and_delivers_each_message_once() {
    let mut cluster = Cluster::start("chat-library", 3, &SYSTEM);
    let nodes = nodes_at(&cluster.addresses());
    let mut anna = Chat::join(&nodes, "anna", "den").await.unwrap();
    assert_eq!(anna.say("one").await.unwrap(), 1);
    // Both programs are connected to the first node.
    cluster.nodes[0].kill();
    let mut bo = Chat::join(&nodes, "bo", "den").await.unwrap();
    assert_eq!(bo.say("two").await.unwrap(), 2);
    assert_eq!(anna.say("three").await.unwrap(), 3);
    for chat in [&mut anna, &mut bo] {
        for (sequence, content) in [(1, "one"), (2, "two"), (3, "three")] {
            let line = next(chat).await;
            assert_eq!((line.sequence, line.content.as_str()), (sequence, content));
            assert!(!line.is_after_gap);
        }
    }
    let taken = Chat::join(&nodes, "anna", "den").await.unwrap_err();
    assert!(taken.is("taken"), "{taken}");
}

#[tokio::test]
async fn a_conversation_continues_if_its_node_hangs() {
    talk_while_a_node_hangs().await;
}

#[tokio::test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
async fn benchmark_a_node_that_hangs_delays_a_conversation_by_seconds() {
    let (sent, received) = talk_while_a_node_hangs().await;
    assert!(sent < Duration::from_secs(15), "{sent:?} to send");
    assert!(received < Duration::from_secs(30), "{received:?} to receive");
}

/// Returns how long it took to send a message, and to receive it.
async fn talk_while_a_node_hangs() -> (Duration, Duration) {
    let cluster = Cluster::start("chat-hangs", 3, &SYSTEM);
    let nodes = nodes_at(&cluster.addresses());
    let mut anna = Chat::join(&nodes, "anna", "den").await.unwrap();
    let mut vic = Chat::join(&nodes, "vic", "den").await.unwrap();
    // Both are connected to the first node, which still accepts connections.
    cluster.nodes[0].pause();
    let start = Instant::now();
    assert_eq!(anna.say("is anybody there?").await.unwrap(), 1);
    let sent = start.elapsed();
    assert_eq!(next(&mut vic).await.content, "is anybody there?");
    (sent, start.elapsed())
}

#[test]
fn piped_messages_are_posted() {
    let cluster = start("chat-programs");
    let arguments =
        ["chat", "join", "general", "--name", "deploy", "--cluster", &cluster.addresses()];
    run_with_input(harness::archipel().args(arguments), "build 7 is out\nreally\n").success();
    assert_eq!(said(&cluster, "general"), ["deploy build 7 is out", "deploy really"]);
}

#[tokio::test]
#[ignore = "needs Python: `cargo xtask ci --only real` runs it"]
async fn the_python_bot_replies() {
    talk_to_bot("bot.py", "echo_py").await;
}

#[tokio::test]
#[ignore = "needs Node: `cargo xtask ci --only real` or `--only interop` runs it"]
async fn the_typescript_bot_replies() {
    talk_to_bot("bot.ts", "echo_ts").await;
}

async fn talk_to_bot(file: &str, name: &str) {
    let cluster = start("chat-bot");
    let _bot = start_bot(file, &cluster.addresses(), "general");
    let mut anna = Chat::join(&nodes_at(&cluster.addresses()), "anna", "general").await.unwrap();
    wait_until("the bot has joined", || user_count(&cluster) == Some(2));
    anna.say("this is not for the bot").await.unwrap();
    anna.say(&format!("{name}: really?")).await.unwrap();
    for _ in 0..2 {
        assert_eq!(next(&mut anna).await.user, "anna");
    }
    let reply = next(&mut anna).await;
    assert_eq!((reply.user.as_str(), reply.content.as_str()), (name, "anna: really?"));
}

/// The owner deletes the room while the programs are away, and somebody creates it again. Its messages then have
/// numbers that the programs have seen before.
#[tokio::test]
#[ignore = "needs Python and Node: `cargo xtask ci --only real` runs it"]
async fn programs_follow_a_room_that_is_created_again() {
    let mut cluster = start_current("chat-again");
    let first_node = cluster.nodes[0].address();

    let mut olga = WebSocketClient::connect_as(cluster.client_ports()[1], "olga").await;
    olga.send_until(json!({ "type": "register", "password": "sesame-seed" }), "connected").await;
    olga.join("den").await;
    let post =
        |content: String| json!({ "type": "message", "room": "den", "content": content, "ref": 1 });
    for number in 1..=9 {
        olga.send_until(post(format!("message {number}")), "ack").await;
    }
    let _bots = ["bot.py", "bot.ts"].map(|file| start_bot(file, &first_node, "den"));
    let nodes = nodes_at(&first_node);
    let mut reader = Chat::join(&nodes, "reader", "den").await.unwrap();
    while next(&mut reader).await.sequence < 9 {}

    wait_until("all programs", || user_count(&cluster) == Some(4));

    cluster.nodes[0].kill();
    olga.send_until(json!({ "type": "leave", "room": "den" }), "left").await;
    wait_until("the programs count as gone", || user_count(&cluster) == Some(0));
    olga.send_until(json!({ "type": "give_up", "room": "den" }), "done").await;
    wait_until("the room is deleted", || user_count(&cluster).is_none());
    olga.join("den").await;
    cluster.nodes[0].start();
    for name in ["echo_py", "echo_ts"] {
        olga.send_until(post(format!("{name}: are you there?")), "ack").await;
        while olga.next_of("message").await["user"] != name {}
    }
    assert_eq!(next(&mut reader).await.sequence, 1);
}

/// Starts the node again on an empty folder, and posts messages before any client of the earlier cluster finds it.
async fn replace_cluster(cluster: &mut Cluster, messages: &[&str]) {
    cluster.kill_all();
    let _ = std::fs::remove_dir_all(&cluster.nodes[0].folder);
    let port = std::mem::replace(&mut cluster.nodes[0].client_port, harness::free_port());
    cluster.start_all();
    cluster.wait_for_latest_format();
    let mut anna = Chat::join(&nodes_at(&cluster.addresses()), "anna", "den").await.unwrap();
    for message in messages {
        anna.say(message).await.unwrap();
    }
    cluster.kill_all();
    cluster.nodes[0].client_port = port;
    cluster.start_all();
}

/// A cluster with a fixed cluster token, so that its replacement gets the same cluster id.
fn cluster_with_token(test: &str) -> Cluster {
    let mut cluster = Cluster::new(test, 1);
    cluster.add_options(&[&SYSTEM[..], &["--cluster-token", "same"]].concat());
    cluster
}

#[tokio::test]
async fn the_library_follows_a_cluster_that_starts_again_on_an_empty_folder() {
    let mut cluster = cluster_with_token("chat-empty");
    replace_cluster(&mut cluster, &["old 1", "old 2"]).await;
    let mut reader = Chat::join(&nodes_at(&cluster.addresses()), "reader", "den").await.unwrap();
    while next(&mut reader).await.sequence < 2 {}
    for messages in [&["fewer"][..], &["more 1", "more 2"]] {
        replace_cluster(&mut cluster, messages).await;
        for (index, message) in messages.iter().enumerate() {
            let line = next(&mut reader).await;
            assert_eq!((line.content.as_str(), line.is_after_gap), (*message, index == 0));
        }
    }
}

#[tokio::test]
#[ignore = "needs Python and Node: `cargo xtask ci --only real` runs it"]
async fn the_bots_follow_a_cluster_that_starts_again_on_an_empty_folder() {
    let mut cluster = cluster_with_token("chat-empty-bots");
    replace_cluster(&mut cluster, &["old"; 5]).await;
    let bots = ["bot.py", "bot.ts"].map(|file| start_bot(file, &cluster.addresses(), "den"));
    for bot in &bots {
        bot.wait_for_line(" is in den ");
    }
    for messages in [2, 6].map(|count| ["echo_py: hello", "echo_ts: hello"].repeat(count / 2)) {
        replace_cluster(&mut cluster, &messages).await;
        wait_until("the bots reply to all", || said(&cluster, "den").len() >= 2 * messages.len());
    }
}

#[tokio::test]
async fn a_cluster_on_an_empty_folder_reuses_no_epoch() {
    let mut cluster = cluster_with_token("chat-epochs");
    let mut epochs = Vec::new();
    for _ in 0..2 {
        replace_cluster(&mut cluster, &[]).await;
        epochs.push(cluster.client(0).get("/rooms/den/messages").unwrap().json()["epoch"].take());
    }
    assert_ne!(epochs[0], epochs[1]);
}
