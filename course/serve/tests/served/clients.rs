//! HTTP and WebSocket, with their origins and limits.

use std::{io::Write, net::TcpStream, time::Duration};

use framework::origin::Origins;
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::{
    self, Error, Message, WebSocket, client::IntoClientRequest, protocol::frame::coding::CloseCode,
};

use crate::{Served, exchange};

/// Opens a WebSocket, or returns the status of the refusal.
pub(crate) fn open(node: &Served, origin: Option<&str>) -> Result<WebSocket<TcpStream>, u16> {
    let mut request = format!("ws://localhost:{}/", node.port).into_client_request().unwrap();
    request
        .headers_mut()
        .extend(origin.map(|origin| (hyper::header::ORIGIN, origin.parse().unwrap())));
    match tungstenite::client(request, node.connect()) {
        Ok((socket, _)) => Ok(socket),
        Err(tungstenite::HandshakeError::Failure(Error::Http(refusal))) => {
            Err(refusal.status().as_u16())
        }
        Err(error) => panic!("{error}"),
    }
}

fn receive(socket: &mut WebSocket<TcpStream>) -> Value {
    serde_json::from_str(socket.read().unwrap().to_text().unwrap()).unwrap()
}

pub(crate) fn ask(socket: &mut WebSocket<TcpStream>, text: &str) -> Value {
    socket.send(text.into()).unwrap();
    receive(socket)
}

fn close_code(socket: &mut WebSocket<TcpStream>) -> CloseCode {
    let Message::Close(Some(frame)) = socket.read().unwrap() else { panic!("it is not closed") };
    frame.code
}

#[test]
fn each_route_is_translated_to_a_request_from_a_new_client() {
    let node = Served::start(|_| {});
    let mut clients = Vec::new();
    for (line, body, mut expected) in [
        ("POST /generate", "", json!({ "type": "generate" })),
        (
            "POST /add",
            r#"{"delta": 2, "type": "x", "msg_id": 9}"#,
            json!({ "type": "add", "delta": 2 }),
        ),
        ("POST /status", "{}", json!({ "type": "status" })),
        ("GET /key/a%20b/c", "", json!({ "type": "read", "key": "a b/c" })),
        ("PUT /key/a", "[7]", json!({ "type": "write", "key": "a", "value": [7] })),
        ("DELETE /kv/a", "", json!({ "type": "delete", "key": "a" })),
        (
            "POST /kv",
            r#"{"key":"a","value":1}"#,
            json!({ "type": "write", "key": "a", "value": 1 }),
        ),
        (
            "POST /kv",
            r#"{"key":1,"value":3,"expect":2}"#,
            json!({ "type": "cas", "key": 1, "from": 2, "to": 3 }),
        ),
    ] {
        let response = node.send(line, "", body);
        expected["msg_id"] = 1.into();
        assert_eq!((response.status, &response.body["got"]["body"]), (200, &expected), "{line}");
        assert_eq!(response.body.get("in_reply_to"), None);
        let client = response.body["got"]["src"].as_str().unwrap().to_owned();
        assert!(client.starts_with('c') && !clients.contains(&client), "{client}");
        clients.push(client);
    }
}

#[test]
fn error_replies_become_statuses() {
    let node = Served::start(|_| {});
    for (code, status) in
        [(20, 404), (22, 409), (11, 503), (10, 501), (12, 400), (0, 504), (1000, 500)]
    {
        let response = node.post("fail", &json!({ "code": code }));
        assert_eq!((response.status, &response.body["programCode"]), (status, &json!(code)));
        assert!(response.body["error"].as_str().unwrap().contains("as you wish"));
    }
}

#[test]
fn without_a_reply_the_outcome_is_unknown() {
    let node = Served::start(|config| config.limits.request_timeout = Duration::from_millis(10));
    let response = node.post("ignore", &json!({}));
    assert_eq!((response.status, &response.body["code"]), (504, &json!("unknown")));
}

#[test]
fn a_bad_request_does_not_reach_the_program() {
    let node =
        Served::start(|config| config.request_types = ["write", "init"].map(String::from).into());
    let deep = "[".repeat(65) + &"]".repeat(65);
    let large = format!("\"{}\"", "x".repeat(1 << 20));
    let long_key = format!("GET /key/{}", "k".repeat(4097));
    for (line, body, status) in [
        ("POST /write", "{", 400),
        ("POST /write", "[]", 400),
        ("POST /write", r#"{"in_reply_to": 1}"#, 400),
        ("POST /write?key=1", "", 400),
        ("POST /init", "", 400),
        ("POST /kv", r#"{"key": 1, "value": 1, "expected": 2}"#, 400),
        ("PUT /key/%ff", "1", 400),
        ("PUT /key/a", &deep, 400),
        ("POST /vote", "", 403),
        ("POST /a/b", "", 404),
        ("GET /write", "", 405),
        ("PUT /key/a", &large, 413),
        (&long_key, "", 413),
    ] {
        assert_eq!(node.send(line, "", body).status, status, "{line:.30} {body:.30}");
    }
    let response = node.send("PUT /key/a", "", &deep[1..129]);
    assert_eq!(response.body["got"]["id"], 1, "only `init` came before");
}

#[test]
fn only_allowed_pages_and_host_names_reach_the_program() {
    const ALLOWED: &str = "https://app.example.org";
    let node = Served::start(|config| config.origins = Origins::new(&[ALLOWED.parse().unwrap()]));
    let from = |origin| format!("origin: {origin}\r\n");
    assert_eq!(
        node.send("POST /echo", &from("https://other.example.org"), "").body["code"],
        "origin"
    );
    assert_eq!(open(&node, Some("https://other.example.org")).err(), Some(403));
    let rebound = "host: other.example.org\r\naccept-language: en\r\nuser-agent: Gecko\r\n";
    assert_eq!(node.send("GET /key/a", rebound, "").body["code"], "host");

    let preflight = from(ALLOWED) + "access-control-request-method: PUT\r\n";
    assert_eq!(node.send("OPTIONS /key/a", &preflight, "").status, 204);
    let response = node.send("POST /echo", &from(ALLOWED), "");
    assert!(response.header("access-control-allow-origin") == Some(ALLOWED), "{response:?}");
    assert_eq!(response.body["got"]["id"], 1, "only `init` came before");
    assert!(open(&node, Some(ALLOWED)).is_ok());
}

#[test]
fn a_websocket_takes_a_connection_slot_until_it_ends() {
    let node = Served::start(|config| config.limits.connections_max = 1);
    let socket = open(&node, None).unwrap();
    assert_eq!(node.send("GET /status", "", "").body["code"], "too_many_connections");
    drop(socket);
    harness::wait_until("the slot is free", || node.send("GET /status", "", "").status == 200);
}

#[test]
fn a_request_that_arrives_too_slowly_is_refused() {
    let node = Served::start(|config| config.limits.client_timeout = Duration::from_millis(200));
    harness::wait_until("the client is told so", || {
        let text = "POST /echo HTTP/1.1\r\nhost: localhost\r\ncontent-length: 2\r\n\r\n{";
        exchange(node.connect(), text).starts_with("HTTP/1.1 408")
    });
}

#[test]
fn a_websocket_keeps_its_name_and_receives_pushed_messages() {
    let node = Served::start(|_| {});
    let mut socket = open(&node, None).unwrap();
    let first = ask(&mut socket, r#"{"type": "join", "msg_id": 7}"#);
    let second = ask(&mut socket, r#"{"type": "who"}"#);
    assert_eq!([&first["in_reply_to"], &second["in_reply_to"]], [7, 8]);
    assert_eq!(first["got"]["src"], second["got"]["src"]);

    let pushed = json!({ "type": "message", "text": "hello" });
    node.post("tell", &json!({ "dest": first["got"]["src"], "body": pushed }));
    assert_eq!(receive(&mut socket), pushed);
    for bad in ["{", "[]", r#"{"type": "init"}"#, r#"{"type": "a", "msg_id": "b"}"#] {
        assert_eq!(ask(&mut socket, bad)["code"], 12, "{bad}");
    }
    drop(node);
    assert_eq!(close_code(&mut socket), CloseCode::Away);
}

#[test]
fn a_websocket_that_announces_a_large_message_is_closed() {
    let node = Served::start(|_| {});
    let mut socket = open(&node, None).unwrap();
    // The head of a masked text frame of 64 KiB and one byte.
    socket.get_mut().write_all(&[0x81, 0xff, 0, 0, 0, 0, 0, 1, 0, 1, 0, 0, 0, 0]).unwrap();
    assert_eq!(close_code(&mut socket), CloseCode::Size);
}
