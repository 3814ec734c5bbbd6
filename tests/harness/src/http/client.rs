//! [`Client`]: a client with one persistent connection.

use std::{
    collections::BTreeMap,
    io::{self, BufReader, Write},
    net::{SocketAddr, TcpStream},
    time::Duration,
};

use serde_json::{Value, json};

use super::{Response, head_of};
use crate::{TIMEOUT, wait_for};

/// A client of one node.
#[derive(Debug)]
pub struct Client {
    address: SocketAddr,
    /// Whether to retry requests that were refused because there was no leader. Such requests have had no effect.
    retries: bool,
    response_timeout: Duration,
    stream: Option<BufReader<TcpStream>>,
}

/// Why there is no response.
#[derive(Debug)]
pub enum RequestError {
    /// The request was not sent.
    NotSent(io::Error),
    /// The request was sent, and no response arrived: its outcome is unknown.
    Lost(io::Error),
}

/// The result of a request.
pub type Outcome = Result<Response, RequestError>;

impl Client {
    /// Returns a client of the node at `port`, which connects when it sends its first request.
    pub fn new(port: u16) -> Self {
        let address = SocketAddr::from(([127, 0, 0, 1], port));
        Self { address, retries: false, response_timeout: TIMEOUT, stream: None }
    }

    /// Retries requests while the node has no leader. On a loaded machine, there may be an election between any two
    /// requests.
    pub fn with_retries(self) -> Self {
        Self { retries: true, ..self }
    }

    /// Waits this long for each response.
    pub fn with_timeout(self, response_timeout: Duration) -> Self {
        Self { response_timeout, ..self }
    }

    /// Sends a `GET`.
    pub fn get(&mut self, path: &str) -> Outcome {
        self.request("GET", path, &[], b"")
    }

    /// Sends a `DELETE`.
    pub fn delete(&mut self, path: &str) -> Outcome {
        self.request("DELETE", path, &[], b"")
    }

    /// Sends a `POST` with JSON.
    pub fn post(&mut self, path: &str, body: &Value) -> Outcome {
        self.request("POST", path, &[], body.to_string().as_bytes())
    }

    /// Writes a key of the key/value store.
    pub fn put(&mut self, key: &str, value: &str) -> Outcome {
        let body = json!({ "key": key, "value": value });
        wait_for("a write with a known outcome", || {
            let outcome = self.post("/kv", &body);
            let is_unknown = matches!(&outcome, Ok(response) if response.status == 504);
            // The write is idempotent, so it is safe to retry after an unknown outcome.
            (!is_unknown || !self.retries).then_some(outcome)
        })
    }

    /// Like [`Client::put`], but with a client id and a serial, so that a retried write takes effect only once.
    pub fn put_in_session(&mut self, client: &str, serial: u64, body: &Value) -> Outcome {
        let serial = serial.to_string();
        let headers = [("X-Client-Id", client), ("X-Serial", serial.as_str())];
        self.request("POST", "/kv", &headers, body.to_string().as_bytes())
    }

    /// Returns all pairs in the node's local replica; `None` if the node does not respond.
    pub fn copy(&mut self) -> Option<BTreeMap<String, String>> {
        let mut pairs = BTreeMap::new();
        let mut after = String::new();
        loop {
            let path = format!("/kv?consistency=stale&limit=1000{after}");
            let response = self.get(&path).ok().filter(|response| response.status == 200)?.body;
            for item in response["items"].as_array().expect("a page has items") {
                let text = |name: &str| item[name].as_str().map(str::to_owned);
                pairs.insert(text("key")?, text("value")?);
            }
            let Some(last) = response["after"].as_str() else {
                return Some(pairs);
            };
            after = format!("&after={last}");
        }
    }

    /// Sends a request and returns its response.
    pub fn request(
        &mut self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Outcome {
        wait_for(&format!("a node that does not refuse {method} {path:.100}"), || {
            let outcome = self.ask_once(method, path, headers, body);
            let is_refused = matches!(&outcome, Ok(response) if response.status == 503);
            (!is_refused || !self.retries).then_some(outcome)
        })
    }

    fn ask_once(
        &mut self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Outcome {
        let mut stream = self.connection().map_err(RequestError::NotSent)?;
        // Some ports accept only certain host names.
        let mut lines = format!("host: {}\r\n", self.address);
        lines.extend(headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")));
        let request = [head_of(method, path, &lines, body.len()).as_bytes(), body].concat();
        stream.get_mut().write_all(&request).map_err(RequestError::Lost)?;
        let read = if method == "HEAD" { Response::read_head } else { Response::read };
        let response = read(&mut stream).map_err(RequestError::Lost)?;
        let closes = response.header("connection") == Some("close") || response.is_chunked();
        self.stream = if closes { None } else { Some(stream) };
        Ok(response)
    }

    /// Returns the connection, or a new one if the node has closed the last one.
    fn connection(&mut self) -> io::Result<BufReader<TcpStream>> {
        if let Some(stream) = self.stream.take().filter(|stream| is_open(stream.get_ref())) {
            return Ok(stream);
        }
        let stream = TcpStream::connect_timeout(&self.address, TIMEOUT)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(self.response_timeout))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        Ok(BufReader::new(stream))
    }
}

/// Whether the other side has not closed the connection.
fn is_open(stream: &TcpStream) -> bool {
    let silent = stream.set_nonblocking(true).and_then(|()| stream.peek(&mut [0]));
    let blocks = stream.set_nonblocking(false).is_ok();
    blocks && silent.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
}
