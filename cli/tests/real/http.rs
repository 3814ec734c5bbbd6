//! A minimal HTTP client that can also send invalid requests.

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use harness::{TIMEOUT, wait_for};
use serde_json::{Value, json};

/// A response.
#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: u16,
    head: String,
    pub(crate) text: String,
    pub(crate) body: Value,
}

impl Response {
    /// The value of a header, by its name in lower case.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(&format!("{name}: ")))
    }

    /// The error code.
    pub(crate) fn code(&self) -> &str {
        self.body["code"].as_str().unwrap_or_default()
    }
}

/// Sends a request with additional header lines and a body.
pub(crate) fn send(port: u16, method: &str, path: &str, headers: &str, body: &str) -> Response {
    raw(port, text_of(method, path, headers, body).as_bytes())
        .expect("a node that listens gives an answer")
}

/// The text of a request after which the connection ends.
pub(crate) fn text_of(method: &str, path: &str, headers: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "{method} {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n{headers}content-length: \
         {length}\r\n\r\n{body}"
    )
}

/// Like [`send`], for a node that is starting or may meet an election: repeats the request until it has a definite
/// outcome. A write that must take effect once needs the headers of a session.
#[track_caller]
pub(crate) fn retry(port: u16, method: &str, path: &str, headers: &str, body: &str) -> Response {
    let text = text_of(method, path, headers, body);
    wait_for(&format!("{method} {path} has an outcome"), || {
        raw(port, text.as_bytes()).filter(|response| !matches!(response.status, 408 | 503 | 504))
    })
}

/// Writes a key with [`retry`].
#[track_caller]
pub(crate) fn put_key(port: u16, key: &str, value: &str) {
    let response =
        retry(port, "POST", "/kv", "", &json!({ "key": key, "value": value }).to_string());
    assert_eq!(response.status, 200, "{}", response.text);
}

/// Reads a key with [`retry`]; null if it does not exist.
#[track_caller]
pub(crate) fn read_key(port: u16, key: &str) -> Value {
    let mut response = retry(port, "GET", &format!("/kv/{key}"), "", "");
    assert!(matches!(response.status, 200 | 404), "{}", response.text);
    response.body["value"].take()
}

/// The value of a metric, by its name after `archipel_`.
pub(crate) fn metric(port: u16, name: &str) -> Option<f64> {
    let page = raw(port, text_of("GET", "/metrics", "", "").as_bytes())?.text;
    let prefix = format!("archipel_{name} ");
    page.lines().find_map(|line| line.strip_prefix(&prefix))?.parse().ok()
}

/// Sends bytes and reads until the connection ends.
pub(crate) fn raw(port: u16, bytes: &[u8]) -> Option<Response> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).ok()?;
    stream.write_all(bytes).ok()?;
    read_response(stream)
}

/// Reads until the connection ends.
pub(crate) fn read_response(mut stream: TcpStream) -> Option<Response> {
    let mut text = Vec::new();
    stream.read_to_end(&mut text).ok()?;
    let text = String::from_utf8(text).ok()?;
    let (head, body) = text.split_once("\r\n\r\n")?;
    let status = head.split(' ').nth(1)?.parse().ok()?;
    let (text, body) = (body.to_owned(), serde_json::from_str(body).unwrap_or_default());
    Some(Response { status, head: head.to_ascii_lowercase(), text, body })
}

pub(crate) fn get(port: u16, path: &str) -> Response {
    send(port, "GET", path, "", "")
}

pub(crate) fn post(port: u16, path: &str, body: &str) -> Response {
    send(port, "POST", path, "", body)
}

pub(crate) fn delete(port: u16, path: &str) -> Response {
    send(port, "DELETE", path, "", "")
}

/// Like [`send`], but returns the beginning of an endless response.
pub(crate) fn begin(
    port: u16,
    method: &str,
    path: &str,
    headers: &str,
    body: &str,
) -> (u16, String) {
    let text = text_of(method, path, headers, body);
    let mut stream = TcpStream::connect(("127.0.0.1", port)).expect("a node listens");
    stream.set_read_timeout(Some(TIMEOUT)).expect("it is not zero");
    stream.write_all(text.as_bytes()).expect("a node takes a request");
    let (mut response, mut piece) = (Vec::new(), [0; 4096]);
    loop {
        let count = stream.read(&mut piece).expect("a node that listens gives an answer");
        response.extend_from_slice(&piece[..count]);
        let text = String::from_utf8_lossy(&response).into_owned();
        let body = text.split_once("\r\n\r\n").map(|(_, body)| body);
        if count == 0 || body.is_some_and(|body| body.contains('}')) {
            let status = text.split(' ').nth(1).and_then(|status| status.parse().ok());
            return (status.unwrap_or_default(), text);
        }
    }
}
