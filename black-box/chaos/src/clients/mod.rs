//! [`Client`]: sends a workload's request in the server's protocol, and reports its outcome.
//!
//! Requests and results use the format of lab message bodies, such as `{"type": "read", "key": "a"}` and
//! `{"value": "7"}`. A client never retries a request, and connects only to the nodes' ports.

mod adapter;
mod doubts;
mod etcd;
mod http;
mod lines;
mod redis;
mod responses;
mod websocket;

use std::{
    io::{self, Read},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    path::Path,
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use serde_json::Value;

pub(crate) use self::doubts::{Doubt, wording};
use crate::{
    Outcome,
    cluster::{Addresses, identity},
    config::{ClientConfig, Config, Protocol},
    template,
};

/// The maximum size of a response.
pub(crate) const RESPONSE_BYTES_MAX: usize = 4 << 20;
const REDIRECTS_MAX: usize = 3;

/// A request, with its target node and its deadline.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub(crate) node: usize,
    /// The request's id, which is unique within a scenario and unlikely to have been used in an earlier scenario.
    pub(crate) number: usize,
    pub(crate) request: Value,
    pub(crate) deadline: Instant,
}

/// The result of a [`Call`].
#[derive(Clone, Debug)]
pub(crate) struct Response {
    /// The node that responded, possibly after a redirect.
    pub(crate) node: usize,
    pub(crate) outcome: Outcome,
    /// The text of the response, or the reason why there was no response.
    pub(crate) text: String,
    /// False if the connection failed or the request timed out.
    pub(crate) is_answered: bool,
    /// True if the node executed the request, but `confirm` did not report enough copies.
    pub(crate) is_unconfirmed: bool,
    /// Why the response was not understood.
    pub(crate) doubt: Option<Doubt>,
}

pub(crate) trait Client: Send + Sync {
    /// Sends the request and waits for the response, at most until the call's deadline.
    fn call(&self, call: &Call) -> Response;

    /// Describes a permanent failure of the client itself, such as an adapter that has exited.
    fn problem(&self) -> Option<String> {
        None
    }
}

/// The state that is common to the clients of all protocols.
#[derive(Debug)]
struct Context {
    config: ClientConfig,
    addresses: Addresses,
    /// True if the configuration is known to be correct, so responses are not checked for hidden errors.
    is_trusted: bool,
    /// The response to the request `setup`.
    setup: OnceLock<Value>,
}

pub(crate) fn create(
    config: &Config,
    addresses: Addresses,
    logs: &Path,
    began: Instant,
) -> Result<Arc<dyn Client>, String> {
    let context = Context {
        config: config.client.clone(),
        addresses,
        is_trusted: config.is_trusted,
        setup: OnceLock::new(),
    };
    Ok(match config.client.protocol {
        Protocol::Http => Arc::new(http::Http { context }),
        Protocol::Redis => Arc::new(redis::Redis { context }),
        Protocol::Etcd => Arc::new(etcd::Etcd { gateway: http::Http { context } }),
        Protocol::WebSocket => Arc::new(websocket::WebSockets::new(context)),
        Protocol::Lines => Arc::new(lines::Lines { context }),
        Protocol::Adapter => {
            Arc::new(adapter::Adapters::start(&context, &config.folder, logs, began)?)
        }
    })
}

impl Call {
    fn kind(&self) -> &str {
        self.request["type"].as_str().unwrap_or_default()
    }

    fn text(&self, field: &str) -> &str {
        self.request[field].as_str().unwrap_or_default()
    }

    /// Returns the time left until the deadline. Zero is an error, because sockets reject a zero timeout.
    fn remaining(&self) -> io::Result<Duration> {
        let remaining = self.deadline.saturating_duration_since(Instant::now());
        if remaining.is_zero() { Err(io::ErrorKind::TimedOut.into()) } else { Ok(remaining) }
    }

    fn end(&self, outcome: Outcome, text: impl Into<String>) -> Response {
        Response {
            node: self.node,
            outcome,
            text: text.into(),
            is_answered: true,
            is_unconfirmed: false,
            doubt: None,
        }
    }

    /// Ends the call with an unknown outcome, because the response was not understood.
    fn doubt(&self, text: &str, doubt: Doubt) -> Response {
        Response { doubt: Some(doubt), ..self.end(Outcome::Unknown, text) }
    }

    /// Ends the call after an I/O error. The outcome is unknown, because the request may have reached the node.
    fn fail(&self, error: &io::Error) -> Response {
        let is_answered =
            !matches!(error.kind(), io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock);
        Response { is_answered, ..self.end(Outcome::Unknown, describe(error)) }
    }
}

/// A reader that times out at the deadline of a call.
struct TimedReader<'a> {
    stream: &'a TcpStream,
    call: &'a Call,
}

impl Read for TimedReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.stream.set_read_timeout(Some(self.call.remaining()?))?;
        self.stream.read(buffer)
    }
}

fn describe(error: &io::Error) -> String {
    use io::ErrorKind::{
        BrokenPipe, ConnectionAborted, ConnectionReset, TimedOut, UnexpectedEof, WouldBlock,
    };
    match error.kind() {
        TimedOut | WouldBlock => "no response in time".to_owned(),
        UnexpectedEof | ConnectionReset | ConnectionAborted | BrokenPipe => {
            "the connection was closed".to_owned()
        }
        _ => error.to_string(),
    }
}

impl Context {
    fn template(&self, call: &Call) -> &str {
        self.config.requests.get(call.kind()).map_or("", String::as_str)
    }

    /// Connects to the call's node. An error is a definite failure, because nothing has been sent yet.
    fn connect(&self, call: &Call) -> Result<TcpStream, Response> {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, self.addresses.ports[call.node]));
        let connect = || {
            let stream = TcpStream::connect_timeout(&address, call.remaining()?)?;
            stream.set_nodelay(true)?;
            stream.set_write_timeout(Some(call.remaining()?))?;
            stream.set_read_timeout(Some(call.remaining()?))?;
            Ok(stream)
        };
        connect().map_err(|error: io::Error| {
            let text = match error.kind() {
                io::ErrorKind::ConnectionRefused => format!("nothing listens on {address}"),
                _ => format!("cannot connect to {address}: {}", describe(&error)),
            };
            Response { is_answered: false, ..call.end(Outcome::NotDone, text) }
        })
    }

    /// Fills in a template. Every value passes through `escape`, because some values come from the server.
    fn fill(
        &self,
        text: &str,
        call: &Call,
        escape: fn(&str) -> String,
    ) -> Result<String, Response> {
        let value_of = |name: &str| {
            let in_response =
                |response: &Value| responses::text_of(responses::find(response, name)?);
            let own = match name {
                "request" => Some(call.number.to_string()),
                "port" => Some(self.addresses.ports[call.node].to_string()),
                _ => responses::text_of(&call.request[name]),
            };

            // The request's own fields take precedence over the fields of the responses to `take` and `setup`.
            let value = own.or_else(|| in_response(&call.request["taken"]));
            let value = value
                .or_else(|| in_response(self.setup.get()?))
                .or_else(|| identity(call.node, name));
            value.map(|value| escape(&value))
        };
        template::fill(text, value_of).map_err(|name| {
            call.end(
                Outcome::NotDone,
                format!("not sent, because no earlier response provided a value for {{{name}}}"),
            )
        })
    }
}

/// Escapes text for use inside a JSON string, without adding the quotes.
fn escape_for_json(text: &str) -> String {
    let quoted = Value::from(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}
