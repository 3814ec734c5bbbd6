//! A connection to a Redis server, with the wait helpers and the reply type that tests need. The reply type
//! distinguishes RESP types that clients treat alike, such as a set and an array.

use std::{io, time::Duration};

use harness::{TIMEOUT, wait_until};
pub(crate) use resp::encode;
use resp::{BlockingConnection, Token};

/// A reply.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reply {
    Nothing,
    Status(String),
    Error(String),
    Integer(i64),
    Bulk(String),
    List(Vec<Self>),
    /// A type that only the newer protocol (RESP3) has.
    Typed(char, Vec<Self>),
}

pub(crate) fn ok() -> Reply {
    Reply::Status("OK".to_owned())
}

pub(crate) fn text(text: &str) -> Reply {
    Reply::Bulk(text.to_owned())
}

/// A connection to a server.
#[derive(Debug)]
pub(crate) struct Connection(BlockingConnection);

impl Connection {
    pub(crate) fn open(port: u16) -> io::Result<Self> {
        Self::open_with_timeout(port, TIMEOUT)
    }

    pub(crate) fn open_with_timeout(port: u16, timeout: Duration) -> io::Result<Self> {
        BlockingConnection::open(("127.0.0.1", port), timeout).map(Self)
    }

    /// Sends a command and reads its reply.
    pub(crate) fn execute<W: AsRef<[u8]>>(&mut self, args: &[W]) -> io::Result<Reply> {
        self.send(args)?;
        self.read()
    }

    /// Sends a command whose reply is a string, and returns its bytes.
    pub(crate) fn execute_raw<W: AsRef<[u8]>>(&mut self, args: &[W]) -> io::Result<Vec<u8>> {
        match self.0.call(args)? {
            resp::Reply::Bytes(bytes) => Ok(bytes.into()),
            reply => Err(io::Error::other(format!("{reply:?}"))),
        }
    }

    pub(crate) fn send<W: AsRef<[u8]>>(&mut self, args: &[W]) -> io::Result<()> {
        self.send_raw(&encode(args))
    }

    /// Sends arbitrary bytes.
    pub(crate) fn send_raw(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.send(bytes)
    }

    pub(crate) fn read(&mut self) -> io::Result<Reply> {
        Ok(take_reply(&mut &self.0.reply_bytes()?[..]))
    }

    /// A field of a section of `INFO`.
    pub(crate) fn info(&mut self, section: &str, name: &str) -> Option<String> {
        let reply = self.execute(&["info", section]).unwrap();
        let Reply::Bulk(info) = reply else { panic!("{reply:?}") };
        info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).map(str::to_owned)
    }

    /// Waits until a field of the section `clients` of `INFO` has this value.
    #[track_caller]
    pub(crate) fn wait_for_clients(&mut self, name: &str, count: usize) {
        wait_until(&format!("{name} is {count}"), || {
            self.info("clients", name) == Some(count.to_string())
        });
    }

    /// Waits until this many clients are blocked at the node.
    #[track_caller]
    pub(crate) fn wait_until_blocked(&mut self, count: usize) {
        self.wait_for_clients("blocked_clients", count);
    }

    /// The id of this client.
    pub(crate) fn id(&mut self) -> String {
        let reply = self.execute(&["client", "id"]).unwrap();
        let Reply::Integer(id) = reply else { panic!("{reply:?}") };
        id.to_string()
    }

    /// Waits until the line of a client in `CLIENT LIST` has this text.
    #[track_caller]
    pub(crate) fn wait_until_listed(&mut self, id: &str, wanted: &str) {
        wait_until(&format!("client {id} is listed with {wanted:?}"), || {
            let reply = self.execute(&["client", "list", "id", id]).unwrap();
            matches!(reply, Reply::Bulk(line) if line.contains(wanted))
        });
    }
}

fn take_reply(rest: &mut &[u8]) -> Reply {
    let line = |content| String::from_utf8_lossy(content).trim_end().to_owned();
    match resp::take_token(rest).unwrap().unwrap() {
        Token::Null => Reply::Nothing,
        Token::Scalar(b'+', content) => Reply::Status(line(content)),
        Token::Scalar(b'-', content) => Reply::Error(line(content)),
        Token::Scalar(b':', content) => Reply::Integer(line(content).parse().unwrap()),
        Token::Scalar(b'$' | b'=', content) => Reply::Bulk(shown(content)),
        Token::Scalar(kind, content) => Reply::Typed(kind.into(), vec![Reply::Bulk(line(content))]),
        Token::Aggregate(kind, count) => {
            let items = (0..count).map(|_| take_reply(rest)).collect();
            if kind == b'*' { Reply::List(items) } else { Reply::Typed(kind.into(), items) }
        }
    }
}

/// Bytes as text. Bytes that are not UTF-8 are escaped.
fn shown(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) => text.to_owned(),
        Err(_) => bytes.escape_ascii().to_string(),
    }
}
