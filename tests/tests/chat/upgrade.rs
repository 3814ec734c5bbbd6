//! A rolling upgrade of a chat from an earlier build to this one, while users write.

use harness::{http::retry, wait_until};

use super::{
    SYSTEM,
    under_kills::{Conversation, Quota, ROOM},
};
use crate::{
    operations::upgrade::{start_old, upgrade},
    support::report::report,
};

const PEOPLE: usize = 12;
/// The minimum number of messages between two upgrade steps.
const MESSAGES: u64 = 200;
/// The number of messages that a room keeps. The users can write more than that if the upgrade is slow.
const KEPT_MESSAGES: usize = 10_000;

/// Reads the texts of the room's messages after this sequence number, at the node with this port.
fn read_history(port: u16, after: usize) -> Vec<String> {
    let mut texts = Vec::new();
    loop {
        let path = format!("/rooms/{ROOM}/messages?limit=1000&after={}", after + texts.len());
        let response = retry(port, "GET", &path, "", "");
        assert_eq!(response.status, 200, "{}", response.text);
        let page = response.body["messages"].as_array().unwrap();
        if page.is_empty() {
            return texts;
        }
        texts.extend(page.iter().map(|message| message["content"].as_str().unwrap().to_owned()));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
#[ignore = "needs the program of an earlier build: `cargo xtask soak --upgrade` runs it"]
async fn soak_an_upgrade_of_a_chat_loses_and_repeats_no_message() {
    let mut cluster = start_old("chat-upgrade", &SYSTEM);
    let ports = cluster.client_ports();
    let conversation = Conversation::start(&ports, PEOPLE, Quota::Growing(0));
    upgrade(&mut cluster, || {
        let goal = conversation.acks() + MESSAGES;
        wait_until("more messages are acknowledged", || conversation.acks() >= goal);
    });
    let messages = conversation.finish().await;
    // The users have received the early messages from old nodes, so only the history shows that they are still stored.
    let expired = messages.len().saturating_sub(KEPT_MESSAGES);
    for port in ports {
        assert_eq!(read_history(port, expired), &messages[expired..], "the history at port {port}");
    }
    report(&format!(
        "chat upgraded: all users and nodes have each of {} messages once, in one order",
        messages.len()
    ));
}
