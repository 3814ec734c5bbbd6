//! [`Connection`]: logs in to a server that speaks the Redis protocol, and receives its snapshots.

use std::{
    fmt::Write as _,
    io,
    ops::{Deref, DerefMut},
    str,
    time::Duration,
};

use bytes::BytesMut;
use client::Stream;
use resp::Reply;
use tokio::time::timeout;

use crate::{error_reply::ErrorReply, server::Server};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a server may stay silent while a reply is expected.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);
/// The length of the EOF marker that ends a snapshot whose size Redis did not announce.
pub(crate) const MARK_BYTES: usize = 40;

/// How the end of an incoming snapshot is recognized.
pub enum SnapshotEnd {
    /// The snapshot ends with this marker.
    Mark(String),
    /// The snapshot ends after this many more bytes.
    AfterBytes(usize),
}

/// An authenticated connection to a server.
#[derive(Debug)]
pub struct Connection(resp::Connection<Stream>);

impl Deref for Connection {
    type Target = resp::Connection<Stream>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Connection {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl Connection {
    /// Connects and logs in. The inner error is the server's reply to a rejected login.
    pub(crate) async fn open(server: &Server) -> io::Result<Result<Self, String>> {
        let connecting = server.entry.connect(&server.address, None);
        let stream = timeout(CONNECT_TIMEOUT, connecting).await;
        let stream = stream.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))?;
        let mut connection = Self(resp::Connection::new(stream, Some(REPLY_TIMEOUT)));
        if let Some((user, password)) = &server.login {
            let mut args = vec!["auth", user, password];

            // With a single argument, `AUTH` logs in as the default user.
            if user.is_empty() {
                args.remove(1);
            }
            if let Reply::Error(text) = connection.call(&args).await? {
                return Ok(Err(text));
            }
        }
        Ok(Ok(connection))
    }

    /// Requests an RDB file without the replication stream that normally follows. The inner error is the server's
    /// refusal.
    pub async fn request_snapshot(
        server: &Server,
        is_for_valkey: bool,
    ) -> io::Result<Result<(Self, SnapshotEnd), ErrorReply>> {
        let mut connection = match Self::open(server).await? {
            Ok(connection) => connection,
            Err(text) => return Ok(Err(ErrorReply::parse(text))),
        };

        let mut replconf = vec!["replconf", "capa", "eof", "rdb-only", "1"];
        if is_for_valkey {
            replconf.extend(["version", "9.0.0"]);
        }
        if let Some(text) = connection.call(&replconf).await?.error() {
            return Ok(Err(ErrorReply::parse(text.to_owned())));
        }

        connection.add(&["sync"]);
        connection.send().await?;
        let end = connection.begin_snapshot().await?.map_err(ErrorReply::parse);
        Ok(end.map(|end| (connection, end)))
    }

    /// Reads the line that announces a snapshot's length or EOF marker. The inner error is the server's refusal.
    pub(crate) async fn begin_snapshot(&mut self) -> io::Result<Result<SnapshotEnd, String>> {
        let line = self.line().await?;
        let end = match line.strip_prefix("$EOF:") {
            Some(mark) => (mark.len() == MARK_BYTES).then(|| SnapshotEnd::Mark(mark.to_owned())),
            None => line
                .strip_prefix('$')
                .and_then(|length| length.parse().ok())
                .map(SnapshotEnd::AfterBytes),
        };
        Ok(end.ok_or_else(|| line.trim_start_matches('-').to_owned()))
    }

    /// The next bytes of a snapshot; `None` at its end.
    pub async fn snapshot_part(&mut self, end: &mut SnapshotEnd) -> io::Result<Option<BytesMut>> {
        loop {
            let length = match end {
                SnapshotEnd::AfterBytes(0) => return Ok(None),
                SnapshotEnd::AfterBytes(missing) => {
                    let length = self.received.len().min(*missing);
                    *missing -= length;
                    length
                }
                // Nothing follows the marker, because the server then waits for an acknowledgement.
                SnapshotEnd::Mark(mark) if self.received == mark.as_bytes() => {
                    self.received.clear();
                    return Ok(None);
                }
                // Hold back the last bytes, which may be the marker.
                SnapshotEnd::Mark(_) => self.received.len().saturating_sub(MARK_BYTES),
            };
            if length > 0 {
                return Ok(Some(self.received.split_to(length)));
            }
            self.receive(1).await?;
        }
    }
}

/// Formats a key for a message. Invalid UTF-8 is escaped, and a long key is truncated.
pub(crate) fn shown(name: &[u8]) -> String {
    const LENGTH_MAX: usize = 100;
    let mut text = match str::from_utf8(name) {
        Ok(text) => text.to_owned(),
        Err(_) => name.escape_ascii().to_string(),
    };
    if let Some((end, _)) = text.char_indices().nth(LENGTH_MAX) {
        text.truncate(end);
        let _ = write!(text, "... ({} bytes)", name.len());
    }
    text
}

#[cfg(test)]
mod tests {
    use super::shown;

    #[test]
    fn key_names_are_escaped_and_truncated_in_messages() {
        assert_eq!(shown(b"a\xff"), "a\\xff");
        assert_eq!(shown("é".repeat(101).as_bytes()), "é".repeat(100) + "... (202 bytes)");
    }
}
