//! A hundred users write while nodes are killed: all of them see every message once, in the same order.

use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use harness::{Cluster, TIMEOUT, wait_until};
use serde_json::{Value, json};
use tokio::{
    task::JoinHandle,
    time::{sleep, timeout},
};

use super::{SYSTEM, websocket_client::WebSocketClient};

const PEOPLE: usize = 99;
/// The number of messages from each user.
const LINES: u64 = 8;
/// The pause between two messages of a user.
const PAUSE: Duration = Duration::from_millis(250);

/// The messages that a user has received, in order.
type Messages = Vec<String>;

/// The room in which all users write.
pub(super) const ROOM: &str = "square";

/// How many messages each user sends.
#[derive(Clone, Copy)]
pub(super) enum Quota {
    Fixed(u64),
    /// The users go on writing. The number is the highest serial so far.
    Growing(u64),
}

/// What the users of a conversation share.
struct Progress {
    people: usize,
    acks: AtomicU64,
    quota: Mutex<Quota>,
}

impl Progress {
    /// Whether the message with this serial is within the quota, which grows if it may.
    fn admit_message(&self, serial: u64) -> bool {
        match &mut *self.quota.lock().unwrap() {
            Quota::Fixed(lines) => serial <= *lines,
            Quota::Growing(lines) => {
                *lines = serial.max(*lines);
                true
            }
        }
    }

    /// Whether a user who has sent and received this many messages is done.
    fn is_complete(&self, sent: u64, received: usize) -> bool {
        let Quota::Fixed(lines) = *self.quota.lock().unwrap() else { return false };
        sent == lines && received == self.people * lines as usize
    }
}

/// Users who write in one room, at all nodes.
pub(super) struct Conversation {
    progress: Arc<Progress>,
    users: Vec<JoinHandle<Messages>>,
}

impl Conversation {
    pub(super) fn start(ports: &[u16], people: usize, quota: Quota) -> Self {
        let progress =
            Arc::new(Progress { people, acks: AtomicU64::new(0), quota: Mutex::new(quota) });
        let users = (0..people)
            .map(|number| tokio::spawn(talk(ports.to_vec(), number, Arc::clone(&progress))))
            .collect();
        Self { progress, users }
    }

    /// The number of acknowledged messages so far.
    pub(super) fn acks(&self) -> u64 {
        self.progress.acks.load(Ordering::Relaxed)
    }

    /// Fixes the quota and waits until all users have reached it. Checks that all have seen every message once and in
    /// the same order, and returns the messages.
    pub(super) async fn finish(self) -> Messages {
        {
            let mut quota = self.progress.quota.lock().unwrap();
            if let Quota::Growing(lines) = *quota {
                *quota = Quota::Fixed(lines);
            }
        }
        let mut all: Vec<Messages> = Vec::new();
        for messages in self.users {
            all.push(timeout(TIMEOUT, messages).await.expect("all messages arrive").unwrap());
        }
        let first = all.pop().unwrap();
        assert_eq!(
            first.iter().collect::<BTreeSet<_>>().len(),
            first.len(),
            "no line is there twice"
        );
        assert!(all.iter().all(|messages| *messages == first), "all see one order");
        first
    }
}

/// Sends this user's messages and reads until everybody's messages have arrived. Switches to another node when the
/// connection is lost.
async fn talk(ports: Vec<u16>, number: usize, progress: Arc<Progress>) -> Messages {
    let name = format!("guest{number}");
    let mut messages = Messages::new();
    let mut epoch = Value::Null;
    let secret = format!("the secret of {name}");
    let mut sent = 0;
    for port in ports.iter().cycle().skip(number) {
        let Some(mut client) = WebSocketClient::connect(*port).await else {
            // Sleep: this is the polling interval.
            sleep(Duration::from_millis(50)).await;
            continue;
        };
        client
            .send(json!({ "type": "login", "user": name, "client": secret, "session": secret }))
            .await;
        client
            .send(json!({ "type": "join", "room": ROOM, "since": messages.len(), "epoch": epoch }))
            .await;
        while let Some(message) = client.next().await {
            let data = &message["data"];
            match message["type"].as_str().unwrap() {
                "joined" => {
                    assert!(data["recovered"] == true || messages.is_empty(), "{name}: {message}");
                    epoch = data["epoch"].clone();
                    send(&mut client, &name, sent, &progress).await;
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
                    progress.acks.fetch_add(1, Ordering::Relaxed);
                    send(&mut client, &name, sent, &progress).await;
                }
                // There is no leader at the moment, or the outcome is unknown: the message is sent again with the same
                // serial.
                "error" if data["serial"] == sent + 1 => {
                    send(&mut client, &name, sent, &progress).await;
                }
                "error" => break,
                _ => {}
            }
            if progress.is_complete(sent, messages.len()) {
                return messages;
            }
        }
    }
    unreachable!("there is always another node");
}

/// Sends the user's next message; `sent` is the number of earlier messages.
async fn send(client: &mut WebSocketClient, name: &str, sent: u64, progress: &Progress) {
    if progress.admit_message(sent + 1) {
        // Sleep: it sets the pace of the load.
        sleep(PAUSE).await;
        let content = format!("{name} says {}", sent + 1);
        client
            .send(
                json!({ "type": "message", "room": ROOM, "content": content, "serial": sent + 1 }),
            )
            .await;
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
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
async fn every_user_sees_every_message_once_and_in_one_order_while_nodes_are_killed() {
    let mut cluster = Cluster::start("chat-under-kills", 3, &SYSTEM);
    let conversation = Conversation::start(&cluster.client_ports(), PEOPLE, Quota::Fixed(LINES));
    for (quarters, victim) in (1..).zip([cluster.wait_for_leader(), 0, 1]) {
        let goal = PEOPLE as u64 * LINES * quarters / 4;
        wait_until("more messages are acknowledged", || conversation.acks() >= goal);
        cluster.nodes[victim].kill();
        cluster.wait_for_leader();
        cluster.nodes[victim].start();
    }
    assert_eq!(conversation.finish().await.len(), PEOPLE * LINES as usize);
}
