//! The page of the chat's WebSocket messages, from a session with a real node.
//!
//! The page is its own script. A line `> JSON` is sent. A line `< JSON`, or `< TYPE` in a new example, is replaced by
//! the next message of that type. All other lines stay.

use std::{collections::BTreeSet, path::Path};

use http_chat::MESSAGE_TYPES;
use serde_json::{Value, json};

use super::{MARKER, examples::wrap, literals_after, read, sources};
use crate::operations::access::rights::chat::WebSocketClient;

fn wait_for_type(client: &mut WebSocketClient, kind: &str) -> Value {
    loop {
        let message = client.next();
        if message["type"] == kind {
            return message;
        }
        assert_ne!(message["type"], "error", "{message} instead of {kind}");
    }
}

/// The text with the messages of the session.
pub(super) fn page(port: u16) -> String {
    let mut other = WebSocketClient::connect(port);
    other.ask(&json!({ "type": "login", "user": "bo" }));
    let mut client = WebSocketClient::connect(port);
    wait_for_type(&mut client, "connected");
    let mut page = String::new();
    let known = read("docs/reference/websocket.md").replace("\n ", " ");
    for line in known.split_once(MARKER).unwrap().1.trim_start().lines() {
        if let Some(message) = line.strip_prefix("> ") {
            client.send(&serde_json::from_str(message).unwrap());
            page.push_str(&wrap(line));
        } else if let Some(expected) = line.strip_prefix("< ") {
            let message: Value = serde_json::from_str(expected).unwrap_or_default();
            let kind = message["type"].as_str().unwrap_or(expected);
            page.push_str(&wrap(&format!("< {}", wait_for_type(&mut client, kind))));
        } else {
            page.push_str(line);
            page.push('\n');
        }
    }
    check_complete(&page);
    page
}

/// Fails if the code has a type of message, or reads a field, that the page does not mention.
fn check_complete(page: &str) {
    let code = sources(Path::new("servers/http-chat/src/websocket")).concat();
    let mut names: BTreeSet<String> = MESSAGE_TYPES.iter().map(|&kind| kind.to_owned()).collect();
    for prefix in ["(message,", "send_json(", "reply("] {
        names.extend(literals_after(&code, prefix));
    }
    let types = read("client/api/src/chat.rs");
    for word in types.split_once("// What clients send.").unwrap().1.split_whitespace() {
        let Some(field) = word.strip_suffix(':') else { continue };
        let mut parts = field.trim_start_matches("r#").trim_end_matches('?').split('_');
        let first = parts.next().unwrap().to_owned();
        names.insert(parts.fold(first, |name, part| name + &part[..1].to_uppercase() + &part[1..]));
    }
    names.retain(|name| !page.contains(&format!("`{name}`")));
    assert!(names.is_empty(), "describe {names:?} in docs/reference/websocket.md");
}
