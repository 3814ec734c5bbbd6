//! A node of 256 MiB stays within its memory when clients ask for long pages, whether or not they read them.

use std::time::Instant;

use futures_util::future::join_all;
use harness::{Cluster, TIMEOUT, wait_until};
use serde_json::{Map, Value, json};

use super::{
    irc::{IrcClient, start_with_irc},
    websocket_client::WebSocketClient,
};
use crate::operations::limits::memory::peak_kib;

const MEMORY_MIB: u64 = 256;
const IDLE_CLIENTS: usize = 300;
/// The memory for responses holds about seven pages.
const STALLED_CLIENTS: usize = 12;
/// The number of messages that a client may post without waiting, and of long messages on a full page.
const BURST: usize = 16;
const PAGE_MESSAGES: usize = 256;
/// A client that reads nothing repeats its request, because the kernel buffers the first responses.
const REPEATS: usize = 50;

/// Starts a node, and returns its ports for WebSockets and for IRC.
fn start(test: &str) -> (Cluster, u16, u16) {
    let mut cluster = Cluster::new(test, 1);
    cluster.add_options(&["--memory-mib", &MEMORY_MIB.to_string(), "--client-timeout", "10m"]);
    let (cluster, irc_ports) = start_with_irc(cluster);
    cluster.wait_for_latest_format();
    let port = cluster.client_ports()[0];
    (cluster, port, irc_ports[0])
}

fn long_text() -> String {
    "x".repeat(4096)
}

async fn post(client: &mut WebSocketClient, text: &str, fields: &Map<String, Value>) {
    let message =
        json!({ "type": "message", "room": "den", "content": text, "fields": fields, "ref": 1 });
    client.send_until(message, "ack").await;
}

/// Posts a megabyte in the room `den`.
async fn fill_page(port: u16) {
    for author in 0..PAGE_MESSAGES / BURST {
        let mut client = WebSocketClient::connect_as(port, &format!("author{author}")).await;
        client.join_and_skip_history("den").await;
        for _ in 0..BURST {
            post(&mut client, &long_text(), &Map::new()).await;
        }
    }
}

fn page_request() -> Value {
    json!({ "type": "history", "room": "den", "since": 0, "limit": 1000 })
}

async fn expect_page(client: &mut WebSocketClient) {
    let page = client.send_until(page_request(), "history").await;
    let messages = page["messages"].as_array().unwrap();
    assert_eq!(messages.len(), PAGE_MESSAGES);
    assert_eq!(messages[PAGE_MESSAGES - 1]["content"], long_text());
}

/// Reads until a client is told that the memory for responses is used up.
async fn expect_busy(port: u16) {
    let mut client = WebSocketClient::connect_as(port, "latecomer").await;
    let deadline = Instant::now() + TIMEOUT;
    loop {
        assert!(Instant::now() < deadline, "long pages never wait");
        client.send(page_request()).await;
        let response = client.next().await.unwrap();
        if response["type"] == "error" {
            assert_eq!(response["data"]["code"], "busy");
            break;
        }
    }
    let mut short = page_request();
    short["limit"] = 1.into();
    assert_eq!(client.send_until(short, "history").await["messages"][0]["sequence"], 1);
}

#[track_caller]
fn assert_within_limit(cluster: &Cluster) {
    let peak_mib = peak_kib(cluster) >> 10;
    assert!(peak_mib <= MEMORY_MIB, "{peak_mib} MiB at the peak");
}

#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn a_connection_does_not_keep_the_memory_of_a_page_that_it_has_read() {
    let (cluster, port, _) = start("chat-memory-idle");
    fill_page(port).await;
    let mut clients = Vec::new();
    for number in 0..IDLE_CLIENTS {
        let mut client = WebSocketClient::connect_as(port, &format!("reader{number}")).await;
        expect_page(&mut client).await;
        clients.push(client);
    }
    assert_within_limit(&cluster);
}

#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn websocket_clients_that_read_nothing_make_long_pages_wait_until_they_leave() {
    let (cluster, port, _) = start("chat-memory-websocket");
    fill_page(port).await;
    let mut clients = join_all((0..STALLED_CLIENTS).map(|_| WebSocketClient::connect(port))).await;
    for client in clients.iter_mut().flatten() {
        for _ in 0..REPEATS {
            client.send(page_request()).await;
        }
    }
    expect_busy(port).await;

    // A client that joins gets the messages that it has missed nevertheless.
    let mut returning = WebSocketClient::connect_as(port, "returning").await;
    returning.send(json!({ "type": "join", "room": "den" })).await;
    let mut numbers = Vec::new();
    while numbers.last() != Some(&PAGE_MESSAGES) {
        let page = returning.next_of("history").await;
        let messages = page["messages"].as_array().unwrap();
        numbers
            .extend(messages.iter().map(|message| message["sequence"].as_u64().unwrap() as usize));
    }
    assert!(
        numbers.len() > 1 && numbers.iter().copied().eq(numbers[0]..=PAGE_MESSAGES),
        "{numbers:?}"
    );

    drop(returning);
    drop(clients);
    wait_until("the clients have left", || cluster.metric(0, "archipel_chat_connections") == 0);
    expect_page(&mut WebSocketClient::connect_as(port, "reader").await).await;
}

#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn irc_clients_that_read_nothing_make_long_pages_wait() {
    let (_cluster, port, irc_port) = start("chat-memory-irc");
    fill_page(port).await;
    let connect = |number| IrcClient::connect_as(irc_port, &format!("reader{number}"));
    let mut clients: Vec<IrcClient> = (0..STALLED_CLIENTS).map(connect).collect();
    for client in &mut clients {
        for _ in 0..REPEATS {
            client.send("CHATHISTORY LATEST #den * 200");
        }
    }

    let mut latecomer = IrcClient::connect_as(irc_port, "latecomer");
    wait_until("a long page is refused", || {
        let reply = latecomer.ask("CHATHISTORY LATEST #den * 200");
        reply.contains("FAIL CHATHISTORY MESSAGE_ERROR LATEST #den")
    });
    assert!(latecomer.ask("CHATHISTORY LATEST #den * 1").contains("PRIVMSG #den :xxx"));
}

#[tokio::test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
async fn a_message_with_thousands_of_tagged_lines_is_not_copied_for_each_irc_client() {
    const LINES: usize = 2000;
    let (cluster, port, irc_port) = start("chat-memory-lines");
    let connect = |number| {
        let mut client = IrcClient::connect_as(irc_port, &format!("reader{number}"));
        client.ask("CAP REQ :message-tags");
        client.join("#den");
        client
    };
    let mut clients: Vec<IrcClient> = (0..60).map(connect).collect();
    let mut author = WebSocketClient::connect_as(port, "author").await;
    author.join_and_skip_history("den").await;
    let fields = (0..15).map(|number| (format!("+tag{number}"), "v".repeat(240).into())).collect();
    post(&mut author, &"x\n".repeat(LINES), &fields).await;

    for client in &mut clients {
        assert!(client.read_line_with("PRIVMSG #den :x").len() > 15 * 240);
    }
    for number in 2..=LINES {
        assert!(clients[0].read_line_with("PRIVMSG #den :x").contains(&format!(".{number};")));
    }
    assert_within_limit(&cluster);
}
