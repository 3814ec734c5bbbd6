//! A hundred users write while nodes are killed: all of them see every message once, in the same order.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use harness::{Cluster, TIMEOUT, wait_until};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::{SYSTEM, websocket_client::WebSocketClient};

const PEOPLE: usize = 99;
/// The number of messages from each user.
const LINES: u64 = 8;
/// The pause between two messages of a user.
const PAUSE: Duration = Duration::from_millis(250);

/// The messages that a user has received, in order.
type Messages = Vec<String>;

/// Sends this user's messages and reads until everybody's messages have arrived. Switches to another node when the
/// connection is lost.
async fn talk(ports: Vec<u16>, number: usize, acks: Arc<AtomicU64>) -> Messages {
    let name = format!("guest{number}");
    let mut messages = Messages::new();
    let mut epoch = Value::Null;
    let secret = format!("the secret of {name}");
    let mut sent = 0;
    for port in ports.iter().cycle().skip(number) {
        let Some(mut client) = WebSocketClient::connect(*port).await else {
            // This sleep is the polling interval.
            sleep(Duration::from_millis(50)).await;
            continue;
        };
        client
            .send(json!({ "type": "login", "user": name, "client": secret, "session": secret }))
            .await;
        client
            .send(json!({ "type": "join", "room": "square", "since": messages.len(), "epoch": epoch }))
            .await;
        while let Some(message) = client.next().await {
            let data = &message["data"];
            match message["type"].as_str().unwrap() {
                "joined" => {
                    assert!(data["recovered"] == true || messages.is_empty(), "{name}: {message}");
                    epoch = data["epoch"].clone();
                    send(&mut client, &name, sent).await;
                }
                "message" => take(&name, &mut messages, data),
                "history" => {
                    data["messages"]
                        .as_array()
                        .unwrap()
                        .iter()
                        .for_each(|line| take(&name, &mut messages, line));
                }
                "ack" if data["serial"] == sent + 1 => {
                    sent += 1;
                    acks.fetch_add(1, Ordering::Relaxed);
                    send(&mut client, &name, sent).await;
                }
                // There is no leader at the moment, or the outcome is unknown: the message is sent again with the same
                // serial.
                "error" if data["serial"] == sent + 1 => send(&mut client, &name, sent).await,
                "error" => break,
                _ => {}
            }
            if messages.len() == PEOPLE * LINES as usize && sent == LINES {
                return messages;
            }
        }
    }
    unreachable!("there is always another node");
}

/// Sends the user's next message; `sent` is the number of earlier messages.
async fn send(client: &mut WebSocketClient, name: &str, sent: u64) {
    if sent < LINES {
        // The pause sets the pace of the load.
        sleep(PAUSE).await;
        let content = format!("{name} says {}", sent + 1);
        client.send(json!({ "type": "message", "room": "square", "content": content, "serial": sent + 1 })).await;
    }
}

fn take(name: &str, messages: &mut Messages, line: &Value) {
    assert_eq!(
        line["sequence"],
        messages.len() + 1,
        "{name} sees no line twice and misses none: {line}"
    );
    messages.push(line["content"].as_str().unwrap().to_owned());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn every_user_sees_every_message_once_and_in_one_order_while_nodes_are_killed() {
    let mut cluster = Cluster::start("chat-under-kills", 3, &SYSTEM);
    let ports = cluster.client_ports();
    let acks = Arc::new(AtomicU64::new(0));
    let people: Vec<_> = (0..PEOPLE)
        .map(|number| tokio::spawn(talk(ports.clone(), number, Arc::clone(&acks))))
        .collect();
    for (quarters, victim) in (1..).zip([cluster.wait_for_leader(), 0, 1]) {
        let goal = PEOPLE as u64 * LINES * quarters / 4;
        wait_until("more messages are acknowledged", || acks.load(Ordering::Relaxed) >= goal);
        cluster.nodes[victim].kill();
        cluster.wait_for_leader();
        cluster.nodes[victim].start();
    }
    let mut all: Vec<Messages> = Vec::new();
    for messages in people {
        all.push(timeout(TIMEOUT, messages).await.expect("all messages arrive").unwrap());
    }
    let first = all.pop().unwrap();
    assert_eq!(
        first.iter().collect::<BTreeSet<_>>().len(),
        PEOPLE * LINES as usize,
        "no line is there twice"
    );
    assert!(all.iter().all(|messages| *messages == first), "all see one order");
}
