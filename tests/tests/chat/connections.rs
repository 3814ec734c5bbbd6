//! What a program can rely on: its session, and the close frames of the node (RFC 6455).

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use harness::TIMEOUT;
use serde_json::json;

use super::{start, start_current, websocket_client::WebSocketClient};

#[tokio::test]
async fn a_session_id_of_any_length_is_scoped_to_its_user_and_client() {
    let cluster = start_current("chat-sessions");
    let ports = cluster.client_ports();
    // Two programs send the example from the documentation, and one of them retries it on another node.
    for (port, user, client, sequence) in [
        (ports[0], "bot", "a secret that identifies the client", 1),
        (ports[1], "bot", "a secret that identifies the client", 1),
        (ports[1], "bot2", "a secret that identifies the client", 2),
        (ports[1], "bot3", "x", 3),
        (ports[2], "bot3", "x", 3),
        (ports[2], "bot4", "y", 4),
    ] {
        let mut bot = WebSocketClient::connect(port).await.unwrap();
        bot.next_of("connected").await;
        bot.send(
            json!({ "type": "login", "user": user, "client": client, "session": "another secret" }),
        )
        .await;
        bot.next_of("connected").await;
        bot.join("general").await;
        let message =
            json!({ "type": "message", "room": "general", "content": "hello", "serial": 1 });
        assert_eq!(bot.send_until(message, "ack").await["sequence"], sequence, "{user}");
    }
}

#[tokio::test]
async fn connections_without_a_session_share_the_idempotency_keys_of_their_node() {
    const VISITORS: u64 = 8;
    let cluster = start_current("chat-keys");
    for visitor in 0..VISITORS {
        let mut bot =
            WebSocketClient::connect_as(cluster.client_ports()[0], &format!("bot{visitor}")).await;
        bot.join("general").await;
        for (field, sequence) in [("serial", 1), ("ref", 2), ("serial", 1)] {
            let message = json!({ "type": "message", "content": "hello", field: 1 });
            assert_eq!(bot.send_until(message, "ack").await["sequence"], 2 * visitor + sequence);
        }
    }
    // A client id with one idempotency key takes more than 90 bytes, so a lower total shows that the visitors share
    // client ids.
    let bytes = cluster.metric(0, r#"archipel_limit_used{limit="idempotency_key_bytes"}"#);
    assert!(bytes < VISITORS * 90, "{bytes}");
}

/// Opens a WebSocket with this subprotocol, sends a frame, and returns the close frame of the node: its code and its
/// reason. The node must end the connection after it.
fn close_frame_after(port: u16, subprotocol: &str, frame: &[u8]) -> (u16, String) {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let head = format!(
        "GET / HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
         sec-websocket-protocol: {subprotocol}\r\nsec-websocket-version: 13\r\n\
         sec-websocket-key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n"
    );
    stream.write_all(head.as_bytes()).unwrap();
    stream.write_all(frame).unwrap();
    let mut received = Vec::new();
    stream.read_to_end(&mut received).unwrap();
    let begin = received.windows(4).position(|window| window == b"\r\n\r\n").unwrap() + 4;
    let mut rest = &received[begin..];
    loop {
        let short = usize::from(rest[1]);
        let long = || usize::from(u16::from_be_bytes([rest[2], rest[3]]));
        let (begin, length) = if short == 126 { (4, long()) } else { (2, short) };
        let data = &rest[begin..begin + length];
        if rest[0] == 0x88 {
            assert_eq!(rest.len(), begin + length, "nothing follows a close frame");
            let (code, reason) = data
                .split_first_chunk()
                .map_or((0, data), |(code, reason)| (u16::from_be_bytes(*code), reason));
            return (code, String::from_utf8(reason.to_vec()).unwrap());
        }
        rest = &rest[begin + length..];
    }
}

#[test]
fn a_node_replies_to_a_close_frame_and_says_why_it_closes_a_connection() {
    let cluster = start("chat-close");
    let port = cluster.client_ports()[0];
    let masked = |head: &[u8], data: &[u8]| [head, &[0; 4], data].concat();
    let too_long = masked(&[0x81, 0xfe, 0xff, 0xff], &[b'x'; 0xffff]);
    // JSON, then IRC.
    for subprotocol in ["none", "text.ircv3.net"] {
        for (frame, code, what) in [
            (masked(&[0x88, 0x82], &1000_u16.to_be_bytes()), 1000, ""),
            // If the close frame has no code, neither does the reply.
            (masked(&[0x88, 0x80], &[]), 0, ""),
            (masked(&[0x81, 0x81], &[0xff]), 1007, "not valid UTF-8"),
            (too_long.clone(), 1009, "32 KiB"),
            (vec![0x81, 1, b'x'], 1002, "mask"),
        ] {
            let (received, reason) = close_frame_after(port, subprotocol, &frame);
            assert_eq!(received, code, "{subprotocol}: {reason}");
            assert!(reason.contains(what), "{reason}");
        }
    }
}
