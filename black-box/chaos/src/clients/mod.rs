//! [`Client`]: sends a request of a workload in the server's protocol, and says how it has ended.
//!
//! Requests and results are the bodies of the labs' messages, such as `{"type": "read", "key": "a"}` and
//! `{"value": "7"}`. A client never repeats a request, and connects only to the ports of the nodes.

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

/// The most bytes of a response.
pub(crate) const RESPONSE_BYTES_MAX: usize = 4 << 20;
const REDIRECTS_MAX: usize = 3;

/// One request.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub(crate) node: usize,
    /// It is unique in a scenario, and unlikely to have been used in an earlier one.
    pub(crate) number: usize,
    pub(crate) request: Value,
    pub(crate) deadline: Instant,
}

/// How a request has ended.
#[derive(Clone, Debug)]
pub(crate) struct Response {
    /// The node that has responded, perhaps after a redirect.
    pub(crate) node: usize,
    pub(crate) outcome: Outcome,
    /// What the server has sent, or why it has not.
    pub(crate) text: String,
    /// False if the node has accepted no connection, or has not reacted in time.
    pub(crate) is_answered: bool,
    /// Why the response was not understood.
    pub(crate) doubt: Option<Doubt>,
}

pub(crate) trait Client: Send + Sync {
    /// Returns by the call's deadline.
    fn call(&self, call: &Call) -> Response;

    /// Why no request can succeed any more, if that is so.
    fn problem(&self) -> Option<String> {
        None
    }
}

/// What the clients of all protocols need.
#[derive(Debug)]
struct Context {
    config: ClientConfig,
    addresses: Addresses,
    /// True if the nodes must follow the configuration, so that every response means what it says there.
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

    /// The time until the deadline. Sockets take no timeout of zero.
    fn remaining(&self) -> io::Result<Duration> {
        let remaining = self.deadline.saturating_duration_since(Instant::now());
        if remaining.is_zero() { Err(io::ErrorKind::TimedOut.into()) } else { Ok(remaining) }
    }

    fn end(&self, outcome: Outcome, text: impl Into<String>) -> Response {
        Response { node: self.node, outcome, text: text.into(), is_answered: true, doubt: None }
    }

    /// The response was not understood, so it tells nothing for certain.
    fn doubt(&self, text: &str, doubt: Doubt) -> Response {
        Response { doubt: Some(doubt), ..self.end(Outcome::Unknown, text) }
    }

    /// The request may have reached the node.
    fn fail(&self, error: &io::Error) -> Response {
        let is_answered =
            !matches!(error.kind(), io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock);
        Response { is_answered, ..self.end(Outcome::Unknown, describe(error)) }
    }
}

/// Reads until the deadline of a call.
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

    /// Without a connection nothing was sent, so the request is not done.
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

    /// Fills a template. `escape` is for the values, some of which the server has chosen.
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
            let value = own.or_else(|| in_response(&call.request["taken"]));
            let value = value
                .or_else(|| in_response(self.setup.get()?))
                .or_else(|| identity(call.node, name));
            value.map(|value| escape(&value))
        };
        template::fill(text, value_of).map_err(|name| {
            call.end(
                Outcome::NotDone,
                format!("not sent, because no response contained a field for {{{name}}}"),
            )
        })
    }
}

/// A text as it is written between the quotes of JSON.
fn escape_for_json(text: &str) -> String {
    let quoted = Value::from(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}
