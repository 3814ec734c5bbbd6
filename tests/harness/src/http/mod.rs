//! The HTTP/1.1 client of all tests. It is written by hand, because tests also send invalid requests.
//!
//! The functions here open a connection for one request, and [`Client`] keeps one open. Header lines end with CRLF.

mod client;
mod response;

use std::{
    io::{self, Read, Write},
    net::{Ipv4Addr, TcpStream, ToSocketAddrs},
    time::Duration,
};

pub use client::{Client, Outcome, RequestError};
pub use response::Response;
use serde_json::{Value, json};

use crate::{TIMEOUT, wait_for};

/// Sends a request with additional header lines and a body.
pub fn send(port: u16, method: &str, path: &str, headers: &str, body: &str) -> Response {
    raw(port, text_of(method, path, headers, body).as_bytes())
        .expect("a node that listens gives an answer")
}

/// The text of a request after which the connection ends. `Host` and `Content-Length` are added if they are missing.
pub fn text_of(method: &str, path: &str, headers: &str, body: &str) -> String {
    head_of(method, path, &format!("connection: close\r\n{headers}"), body.len()) + body
}

fn head_of(method: &str, path: &str, headers: &str, body_bytes: usize) -> String {
    let mut head = format!("{method} {path} HTTP/1.1\r\n{headers}");
    for (name, value) in [("host", "x"), ("content-length", &body_bytes.to_string())] {
        if !head.to_ascii_lowercase().contains(&format!("\n{name}:")) {
            head += &format!("{name}: {value}\r\n");
        }
    }
    head + "\r\n"
}

/// Like [`send`], for a node that is starting or may be in an election: retries the request until it has a definite
/// outcome. A write that must take effect only once needs session headers.
#[track_caller]
pub fn retry(port: u16, method: &str, path: &str, headers: &str, body: &str) -> Response {
    let text = text_of(method, path, headers, body);
    wait_for(&format!("{method} {path} has an outcome"), || {
        raw(port, text.as_bytes()).filter(|response| !matches!(response.status, 408 | 503 | 504))
    })
}

/// Writes a key with [`retry`].
#[track_caller]
pub fn put_key(port: u16, key: &str, value: &str) {
    let response =
        retry(port, "POST", "/kv", "", &json!({ "key": key, "value": value }).to_string());
    assert_eq!(response.status, 200, "{}", response.text);
}

/// Reads a key with [`retry`]; null if it does not exist.
#[track_caller]
pub fn read_key(port: u16, key: &str) -> Value {
    let mut response = retry(port, "GET", &format!("/kv/{key}"), "", "");
    assert!(matches!(response.status, 200 | 404), "{}", response.text);
    response.body["value"].take()
}

/// Sends bytes and reads until the connection ends.
pub fn raw(port: u16, bytes: &[u8]) -> Option<Response> {
    exchange((Ipv4Addr::LOCALHOST, port), bytes, TIMEOUT)
}

/// Like [`raw`], with any address and a timeout for each read.
pub fn exchange(address: impl ToSocketAddrs, bytes: &[u8], timeout: Duration) -> Option<Response> {
    read_response(open(address, bytes, timeout).ok()?)
}

/// Sends bytes on a new connection, whose reads wait at most for `timeout`.
///
/// # Errors
/// If nothing listens, or the connection ends.
pub fn open(address: impl ToSocketAddrs, bytes: &[u8], timeout: Duration) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.write_all(bytes)?;
    Ok(stream)
}

/// Reads until the connection ends.
pub fn read_response(mut stream: TcpStream) -> Option<Response> {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).ok()?;
    Response::parse(&bytes)
}

/// Sends a `GET`.
pub fn get(port: u16, path: &str) -> Response {
    send(port, "GET", path, "", "")
}

/// Sends a `POST`.
pub fn post(port: u16, path: &str, body: &str) -> Response {
    send(port, "POST", path, "", body)
}

/// Sends a `DELETE`.
pub fn delete(port: u16, path: &str) -> Response {
    send(port, "DELETE", path, "", "")
}

/// Like [`send`], but returns the beginning of an endless response.
pub fn begin(port: u16, method: &str, path: &str, headers: &str, body: &str) -> (u16, String) {
    let text = text_of(method, path, headers, body);
    let mut stream =
        open((Ipv4Addr::LOCALHOST, port), text.as_bytes(), TIMEOUT).expect("a node listens");
    let mut response = Vec::new();
    let mut piece = [0; 4096];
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
