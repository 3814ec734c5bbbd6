//! Sends requests over WebSocket. A connection carries one request at a time, and is reused only after the reply has
//! arrived.
//!
//! A reader of a chat room keeps its connection open after `join`. Each `read` collects the messages pushed since the
//! previous `read`.

use std::{
    collections::BTreeMap,
    io,
    net::TcpStream,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use notation::percent;
use serde_json::Value;
use tokio_tungstenite::tungstenite::{
    self, HandshakeError, Message, client::IntoClientRequest, protocol::WebSocketConfig,
};

use super::{
    Call, Client, Context, RESPONSE_BYTES_MAX, Response, escape_for_json,
    responses::{self, Received},
};
use crate::{Outcome, config::Meaning};

/// How long a read waits for pushed messages.
const READ_TIME: Duration = Duration::from_millis(40);

type Socket = tungstenite::WebSocket<TcpStream>;
/// The key of the connection pool: the node, and the id of the reader that joined on the connection, if any.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PoolKey {
    node: usize,
    reader: Option<u64>,
}

pub(super) struct WebSockets {
    context: Context,
    /// The connections that are not in use.
    idle: Mutex<BTreeMap<PoolKey, Vec<Socket>>>,
}

impl Client for WebSockets {
    fn call(&self, call: &Call) -> Response {
        let has_join = self.context.config.requests.contains_key("join");
        let reader = if has_join { call.request["reader"].as_u64() } else { None };
        let key = PoolKey { node: call.node, reader };
        let idle = || self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let socket = idle().entry(key).or_default().pop();
        let exchange = || {
            let is_new_reader = socket.is_none() && reader.is_some();
            let mut socket = socket.map_or_else(|| self.open(call, reader.is_some()), Ok)?;
            let mut response = match reader {
                Some(_) => self.collect_pushes(&mut socket, call)?,
                None => self.ask(&mut socket, call)?,
            };
            // A reader sends no request, so a completed handshake is what shows that the node is responsive.
            response.is_answered |= is_new_reader;
            // After an unknown outcome the connection is dropped, or a late reply would be matched to the next request.
            if response.outcome != Outcome::Unknown {
                idle().entry(key).or_default().push(socket);
            }
            Ok(response)
        };
        exchange().unwrap_or_else(|last| last)
    }
}

impl WebSockets {
    pub(super) fn new(context: Context) -> Self {
        Self { context, idle: Mutex::default() }
    }

    fn open(&self, call: &Call, joins: bool) -> Result<Socket, Response> {
        let context = &self.context;
        let config = &self.context.config;
        let refused = |reason: String| {
            call.end(Outcome::NotDone, format!("cannot open a WebSocket: {reason}"))
        };
        let path = context.fill(&config.path, call, percent::encode)?;
        let url = format!(
            "ws://127.0.0.1:{}/{}",
            context.addresses.ports[call.node],
            path.trim_start_matches('/')
        );
        let mut request = url.into_client_request().map_err(|error| refused(error.to_string()))?;
        for (name, text) in &config.headers {
            let Ok(value) = context.fill(text, call, escape_for_json) else { continue };
            let header = name.parse::<tungstenite::http::HeaderName>().ok().zip(value.parse().ok());
            let (name, value) =
                header.ok_or_else(|| refused(format!("{name} is not a valid header")))?;
            request.headers_mut().insert(name, value);
        }

        let limits = WebSocketConfig::default()
            .read_buffer_size(8 << 10)
            .max_message_size(Some(RESPONSE_BYTES_MAX));
        let opened =
            tungstenite::client::client_with_config(request, context.connect(call)?, Some(limits));
        let failed = |error: io::Error| {
            let Response { text, is_answered, .. } = call.fail(&error);
            Response { is_answered, ..refused(text) }
        };
        let (mut socket, _) = opened.map_err(|error| match error {
            HandshakeError::Interrupted(_) => failed(io::ErrorKind::TimedOut.into()),
            HandshakeError::Failure(tungstenite::Error::Io(error)) => failed(error),
            HandshakeError::Failure(error) => refused(error.to_string()),
        })?;
        let join = if joins { config.requests.get("join") } else { None };
        for text in config.hello.iter().chain(join) {
            let message = Message::text(context.fill(text, call, escape_for_json)?);
            socket.send(message).map_err(|error| refused(error.to_string()))?;
        }
        Ok(socket)
    }

    /// Sends a request, and waits for a message that matches a pattern. Without a `reply` pattern, any message matches.
    fn ask(&self, socket: &mut Socket, call: &Call) -> Result<Response, Response> {
        let config = &self.context.config;
        let text = self.context.fill(self.context.template(call), call, escape_for_json)?;
        socket.send(Message::text(text)).map_err(|error| call.fail(&to_io_error(error)))?;
        loop {
            let received = receive(socket, call.deadline).map_err(|error| call.fail(&error))?;
            let is_reply = config.reply.is_empty()
                || config.reply.iter().any(|pattern| received.matches(pattern));
            if is_reply || received.meaning(config, call.kind()).is_some() {
                return Ok(self.context.interpret(call, &received));
            }
        }
    }

    /// Collects the messages that the node has pushed. `Err` also carries a response, but means that the reader must
    /// reconnect.
    fn collect_pushes(&self, socket: &mut Socket, call: &Call) -> Result<Response, Response> {
        let config = &self.context.config;
        let deadline = Instant::now() + READ_TIME;
        let mut pushes = Vec::new();
        let mut last = String::from("no message");
        let is_open = loop {
            match receive(socket, deadline) {
                Ok(received) => {
                    pushes.push(serde_json::from_str::<Value>(&received.body).unwrap_or_default());
                    last = received.text();
                    if matches!(
                        received.meaning(config, "join"),
                        Some(Meaning::NotDone | Meaning::Unknown)
                    ) {
                        break false;
                    }
                }
                Err(error) => {
                    break matches!(
                        error.kind(),
                        io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock
                    );
                }
            }
        };
        // An open but silent connection does not count as an answer, because the node may be hung.
        let is_answered = !pushes.is_empty() || !is_open;
        let result = responses::extract(config, call, &pushes.into());
        if !is_open && result.as_ref().is_ok_and(|result| result["messages"][0].is_null()) {
            return Err(call.end(
                Outcome::Unknown,
                format!("the connection was closed; last received: {last}"),
            ));
        }
        let response = Response { is_answered, ..responses::conclude(call, result, &last) };
        if is_open { Ok(response) } else { Err(response) }
    }
}

fn receive(socket: &mut Socket, deadline: Instant) -> io::Result<Received> {
    loop {
        let remaining =
            deadline.checked_duration_since(Instant::now()).filter(|time| !time.is_zero());
        socket.get_ref().set_read_timeout(Some(remaining.ok_or(io::ErrorKind::TimedOut)?))?;
        let message = socket.read().map_err(to_io_error)?;
        if message.is_text() || message.is_binary() {
            let body = String::from_utf8_lossy(&message.into_data()).into_owned();
            return Ok(Received { status: None, is_error: false, body });
        }
    }
}

fn to_io_error(error: tungstenite::Error) -> io::Error {
    match error {
        tungstenite::Error::Io(error) => error,
        tungstenite::Error::Capacity(_) => io::Error::other(error),
        _ => io::ErrorKind::UnexpectedEof.into(),
    }
}

#[cfg(test)]
mod tests {
    use std::{net::TcpListener, path::Path, sync::Arc, thread};

    use serde_json::json;

    use super::{Call, Client, Duration, Instant, Message, Outcome, tungstenite};
    use crate::{Config, clients::create, cluster::Addresses};

    const ROOM: &str = "command = 'server {port}'\nnodes = 1\nworkload = 'room'
        [client]\nprotocol = 'websocket'\njoin = 'join {after}'\npost = 'post {text}'";

    /// Returns a listener that plays the node, and a client that connects to it.
    fn listen() -> (TcpListener, Arc<dyn Client>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let folder = Path::new(".");
        let ports = vec![listener.local_addr().unwrap().port()];
        let config = Config::parse(ROOM, folder).unwrap();
        let addresses = Addresses { ports, aliases: Vec::new() };
        (listener, create(&config, addresses, folder, Instant::now()).unwrap())
    }

    fn read_within(timeout: Duration) -> Call {
        let request = json!({ "type": "read", "after": 0, "reader": 0 });
        Call { node: 0, number: 1, request, deadline: Instant::now() + timeout }
    }

    #[test]
    fn a_handshake_or_a_pushed_message_counts_as_an_answer_but_silence_does_not() {
        let (listener, client) = listen();
        let node =
            thread::spawn(move || tungstenite::accept(listener.accept().unwrap().0).unwrap());
        let read = read_within(Duration::from_mins(1));
        assert!(client.call(&read).is_answered);
        let mut socket = node.join().unwrap();
        let silence = client.call(&read);
        assert!(matches!(silence.outcome, Outcome::Done(_)) && !silence.is_answered, "{silence:?}");
        socket.send(Message::text(r#"{"number": 1, "text": "hello"}"#)).unwrap();
        while !client.call(&read).is_answered {
            assert!(Instant::now() < read.deadline, "the push does not count as an answer");
        }
    }

    #[test]
    fn a_closed_connection_counts_as_an_answer_but_a_handshake_timeout_does_not() {
        let (_listener, client) = listen();
        let silence = client.call(&read_within(Duration::from_millis(100)));
        assert_eq!((silence.outcome, silence.is_answered), (Outcome::NotDone, false));

        let (listener, client) = listen();
        thread::spawn(move || drop(listener.accept()));
        let refusal = client.call(&read_within(Duration::from_mins(1)));
        assert_eq!((refusal.outcome, refusal.is_answered), (Outcome::NotDone, true));
    }
}
