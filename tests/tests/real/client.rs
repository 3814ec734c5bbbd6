//! A minimal HTTP/1.1 client with one persistent connection.

use std::{
    collections::BTreeMap,
    io::{self, BufRead, BufReader, Write},
    net::{SocketAddr, TcpStream},
    time::Duration,
};

use harness::{TIMEOUT, wait_for};
use serde_json::{Value, json};

/// A client of one node.
#[derive(Debug)]
pub(crate) struct Client {
    address: SocketAddr,
    /// Repeats requests that were refused because there was no leader. Such requests have had no effect.
    retries: bool,
    response_timeout: Duration,
    stream: Option<BufReader<TcpStream>>,
}

/// A complete response.
#[derive(Clone, Debug)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) headers: BTreeMap<String, String>,
    pub(crate) body: Vec<u8>,
}

/// Why there is no response.
#[derive(Debug)]
#[expect(dead_code, reason = "the errors are shown where a test had counted on an answer")]
pub(crate) enum RequestError {
    /// The request was not sent.
    NotSent { error: io::Error },
    /// The request was sent, and no response arrived: its outcome is unknown.
    Lost { error: io::Error },
}

/// The result of a request.
pub(crate) type Outcome = Result<Response, RequestError>;

/// A client that sends requests to nodes.
pub(crate) trait HttpClient {
    /// Returns a client that uses the node with this index in `ports` first.
    fn of(ports: &[u16], index: usize) -> Self;

    /// Sends a request and returns its response.
    fn request(&mut self, method: &str, path: &str, body: &[u8]) -> Outcome;
}

impl HttpClient for Client {
    fn of(ports: &[u16], index: usize) -> Self {
        Self::new(ports[index % ports.len()])
    }

    fn request(&mut self, method: &str, path: &str, body: &[u8]) -> Outcome {
        Self::request(self, method, path, &[], body)
    }
}

impl Client {
    /// Returns a client of the node at `port`, which connects when it sends its first request.
    pub(crate) fn new(port: u16) -> Self {
        let address = SocketAddr::from(([127, 0, 0, 1], port));
        Self { address, retries: false, response_timeout: TIMEOUT, stream: None }
    }

    /// Repeats requests while the node has no leader. On a loaded machine, there may be an election between any two
    /// requests.
    pub(crate) fn with_retries(self) -> Self {
        Self { retries: true, ..self }
    }

    /// Waits this long for each response.
    #[cfg(target_os = "linux")]
    pub(crate) fn with_timeout(self, response_timeout: Duration) -> Self {
        Self { response_timeout, ..self }
    }

    pub(crate) fn get(&mut self, path: &str) -> Outcome {
        self.request("GET", path, &[], b"")
    }

    pub(crate) fn delete(&mut self, path: &str) -> Outcome {
        self.request("DELETE", path, &[], b"")
    }

    pub(crate) fn post(&mut self, path: &str, body: &Value) -> Outcome {
        self.request("POST", path, &[], body.to_string().as_bytes())
    }

    pub(crate) fn put(&mut self, key: &str, value: &str) -> Outcome {
        let body = json!({ "key": key, "value": value });
        wait_for("a write with a known outcome", || {
            let outcome = self.post("/kv", &body);
            let is_unknown = matches!(&outcome, Ok(response) if response.status == 504);
            // Writing the same value twice has the same effect as writing it once.
            (!is_unknown || !self.retries).then_some(outcome)
        })
    }

    /// Like [`Client::put`], but with a client id and a serial, so that a repeat takes effect once.
    pub(crate) fn put_in_session(&mut self, client: &str, serial: u64, body: &Value) -> Outcome {
        let serial = serial.to_string();
        let headers = [("X-Client-Id", client), ("X-Serial", serial.as_str())];
        self.request("POST", "/kv", &headers, body.to_string().as_bytes())
    }

    /// Returns all pairs in the node's own copy of the data; nothing if the node does not respond.
    pub(crate) fn copy(&mut self) -> Option<BTreeMap<String, String>> {
        let mut pairs = BTreeMap::new();
        let mut after = String::new();
        loop {
            let path = format!("/kv?consistency=stale&limit=1000{after}");
            let response = self.get(&path).ok().filter(|response| response.status == 200)?.json();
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
    pub(crate) fn request(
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
        let mut stream = self.connection().map_err(|error| RequestError::NotSent { error })?;
        // Some ports accept only certain host names.
        let mut head = format!("{method} {path} HTTP/1.1\r\nHost: {}\r\n", self.address);
        for (name, value) in headers {
            head.push_str(&format!("{name}: {value}\r\n"));
        }
        head.push_str(&format!("Content-Length: {}\r\n\r\n", body.len()));
        let request = [head.as_bytes(), body].concat();
        stream.get_mut().write_all(&request).map_err(lost)?;
        let response = read_response(&mut stream, method == "HEAD").map_err(lost)?;
        let closes = response.headers.get("connection").is_some_and(|value| value == "close");
        self.stream = Some(stream).filter(|_| !closes);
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

/// The error for a request without a response.
fn lost(error: io::Error) -> RequestError {
    RequestError::Lost { error }
}

/// Whether the other side has not closed the connection.
fn is_open(stream: &TcpStream) -> bool {
    let silent = stream.set_nonblocking(true).and_then(|()| stream.peek(&mut [0]));
    let blocks = stream.set_nonblocking(false).is_ok();
    blocks && silent.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
}

/// Reads one response.
pub(crate) fn read_response(stream: &mut impl BufRead, is_head: bool) -> io::Result<Response> {
    let malformed = |what: &str| io::Error::new(io::ErrorKind::InvalidData, what.to_owned());
    let mut line = String::new();
    if stream.read_line(&mut line)? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    let status = line.split(' ').nth(1).and_then(|status| status.parse().ok());
    let status = status.ok_or_else(|| malformed(&line))?;
    let mut headers = BTreeMap::new();
    loop {
        line.clear();
        stream.read_line(&mut line)?;
        let Some((name, value)) = line.trim_end().split_once(':') else {
            break;
        };
        headers.insert(name.to_ascii_lowercase(), value.trim().to_owned());
    }
    let length = headers.get("content-length").and_then(|length| length.parse().ok());
    let length = length.filter(|_| !is_head).unwrap_or_default();
    let mut body = vec![0; length];
    stream.read_exact(&mut body)?;
    Ok(Response { status, headers, body })
}

impl Response {
    /// The body as text.
    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// The body as JSON.
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        let json = serde_json::from_slice(&self.body);
        json.unwrap_or_else(|error| panic!("{error} in the answer {self:?}"))
    }

    /// The status and the JSON body, for comparisons.
    #[track_caller]
    pub(crate) fn status_and_body(&self) -> (u16, Value) {
        (self.status, self.json())
    }

    /// The status and the error code.
    #[track_caller]
    pub(crate) fn error(&self) -> (u16, String) {
        let json = self.json();
        let message = json["error"].as_str().unwrap_or_default();
        assert!(message.ends_with(['.', ';', '?']), "an error is a sentence: {json}");
        (self.status, json["code"].as_str().unwrap_or_default().to_owned())
    }

    /// The value of a header, by its name in lower case.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(String::as_str)
    }
}
