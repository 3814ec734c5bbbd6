//! The experiments of `examples/03-chat`, with the events that its page sends.

use std::net::TcpStream;

use harness::{wait_for, wait_until};
use serde_json::{Value, json};

use super::{RunningExample, ask};

const HANDSHAKE: &[u8] = b"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
                           Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";

pub(super) fn experiments(example: &RunningExample<'_>) {
    a_killed_follower_catches_up(example);
    nobody_can_post_without_the_sequencer(example);
    heartbeats_reveal_a_paused_server(example);
}

/// A short text frame whose mask is zero (RFC 6455, section 5.2).
fn frame(event: &Value) -> Vec<u8> {
    let text = event.to_string();
    [&[0x81, 0x80 | text.len() as u8, 0, 0, 0, 0], text.as_bytes()].concat()
}

/// A connection to a room. It answers no pings, so the server closes it after some seconds.
struct User {
    stream: TcpStream,
    /// What has arrived after joining.
    received: String,
}

/// Joins the room, and reads until `expected` has arrived.
fn join(example: &RunningExample<'_>, node: u16, name: &str, expected: &str) -> Option<User> {
    let mut stream = example.connect(node)?;
    ask(&mut stream, HANDSHAKE, "\r\n\r\n")?;
    ask(&mut stream, &frame(&json!({ "type": "hello", "name": name })), "welcome")?;
    let request = frame(&json!({ "type": "join", "room": "general" }));
    let received = ask(&mut stream, &request, expected)?;
    Some(User { stream, received })
}

/// Posts a text until the server responds with `expected`.
fn post(example: &RunningExample<'_>, node: u16, text: &str, expected: &str) {
    wait_until(&format!("n{node} responds to a post with {expected:?}"), || {
        let request = frame(&json!({ "type": "post", "text": text }));
        let user = join(example, node, "Ada", "joined");
        user.is_some_and(|mut user| ask(&mut user.stream, &request, expected).is_some())
    });
}

fn wait_for_message(example: &RunningExample<'_>, node: u16, text: &str) {
    wait_for(&format!("n{node} delivers {text:?}"), || join(example, node, "Ben", text));
}

fn a_killed_follower_catches_up(example: &RunningExample<'_>) {
    post(example, 2, "first", "first");
    example.type_command("docker compose kill n2");
    post(example, 1, "second", "second");
    wait_for_message(example, 1, "second");
    example.type_command("docker compose start n2");
    wait_for_message(example, 2, "second");
}

fn nobody_can_post_without_the_sequencer(example: &RunningExample<'_>) {
    example.type_command("docker compose kill n1");
    post(example, 2, "refused", "unavailable");
    wait_for_message(example, 2, "second");
    example.type_command("docker compose start n1");
    post(example, 2, "third", "third");
    wait_for_message(example, 1, "first");
}

fn heartbeats_reveal_a_paused_server(example: &RunningExample<'_>) {
    // The list of users is sorted, so Cleo's own name comes last.
    let is_ben_listed = || Some(join(example, 1, "Cleo", "Cleo")?.received.contains("Ben"));
    let _ben = wait_for("n1 lists Ben, who is on n2", || {
        let ben = join(example, 2, "Ben", "joined")?;
        is_ben_listed()?.then_some(ben)
    });
    example.type_command("docker compose pause n2");
    wait_until("n1 no longer lists Ben", || is_ben_listed() == Some(false));
    example.type_command("docker compose unpause n2");
    post(example, 2, "fourth", "fourth");
}
