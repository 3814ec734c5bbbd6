//! [`LineStream`]: IRC lines over TCP or TLS, or as messages of a WebSocket.

use bytes::{Buf, BytesMut};
use event_loop::sleep_until_deadline;
use framework::websocket::{self, WebSocket};
use framework::{
    error::ApiError,
    stream::{Stream, WriteTimeout},
};
use futures_util::{SinkExt, StreamExt};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    time::{Duration, Instant},
};
use tokio_tungstenite::tungstenite;

use crate::message::LINE_BYTES;

/// The longest line of a client, in bytes: the maximum for tags and for the message.
const LINE_BYTES_MAX: usize = 9 << 10;

/// How many bytes are read at a time. Most lines are shorter, and there are many connections.
const READ_BYTES: usize = 512;

/// How much is buffered before it should be sent, in bytes or in lines.
const BUFFERED_BYTES_MAX: usize = 8 << 10;
const BUFFERED_LINES_MAX: usize = 32;

/// A line that was read.
pub(crate) enum ReadLine {
    Line(String),
    /// The line was too long and was skipped.
    TooLong,
    /// The line is not UTF-8.
    NotText,
}

/// The connection is closed.
#[derive(Debug)]
pub(crate) struct Disconnected;

impl From<Disconnected> for ApiError {
    fn from(Disconnected: Disconnected) -> Self {
        Self::unavailable("gone", "The client has disconnected.")
    }
}

/// A connection that carries lines.
pub(crate) enum LineStream {
    Plain {
        stream: WriteTimeout<Stream>,
        received: BytesMut,
        is_skipping: bool,
        unsent: Vec<u8>,
        /// How long a line may take from its first byte, and when that byte arrived.
        timeout: Duration,
        line_started_at: Option<Instant>,
    },
    Web {
        socket: Box<WebSocket>,
        is_text: bool,
        unsent: Vec<String>,
    },
}

impl LineStream {
    /// A connection without WebSocket. Each line must arrive within `timeout`.
    pub(crate) fn plain(stream: Stream, timeout: Duration) -> Self {
        let stream = WriteTimeout::new(stream, timeout);
        Self::Plain {
            stream,
            received: BytesMut::new(),
            is_skipping: false,
            unsent: Vec::new(),
            timeout,
            line_started_at: None,
        }
    }

    pub(crate) fn web(socket: WebSocket, is_text: bool) -> Self {
        Self::Web { socket: Box::new(socket), is_text, unsent: Vec::new() }
    }

    /// Reads the next line. Cancel safe.
    pub(crate) async fn next(&mut self) -> Result<ReadLine, Disconnected> {
        match self {
            Self::Plain { stream, received, is_skipping, unsent, timeout, line_started_at } => {
                loop {
                    if let Some(end) = received.iter().position(|byte| *byte == b'\n') {
                        let line = received.split_to(end);
                        received.advance(1);
                        *line_started_at = None;
                        if !std::mem::take(is_skipping) {
                            return Ok(decode_line(&line));
                        }
                    } else if received.len() > LINE_BYTES_MAX {
                        received.clear();
                        if !std::mem::replace(is_skipping, true) {
                            return Ok(ReadLine::TooLong);
                        }
                    }
                    received.reserve(READ_BYTES);
                    let is_line_begun = !received.is_empty() || *is_skipping;
                    let deadline = is_line_begun
                        .then(|| *line_started_at.get_or_insert_with(Instant::now) + *timeout);
                    let count = tokio::select! {
                        count = stream.read_buf(received) => count.map_err(|_| Disconnected)?,
                        () = sleep_until_deadline(deadline) => {
                            unsent.extend_from_slice(b"ERROR :Your line took too long to arrive\r\n");
                            0
                        }
                    };
                    if count == 0 {
                        return Err(Disconnected);
                    }
                }
            }
            Self::Web { socket, .. } => loop {
                match socket.next().await {
                    Some(Ok(tungstenite::Message::Text(text))) => {
                        return Ok(decode_line(text.as_bytes()));
                    }
                    Some(Ok(tungstenite::Message::Binary(bytes))) => {
                        return Ok(decode_line(&bytes));
                    }
                    Some(Ok(tungstenite::Message::Close(_))) => {
                        websocket::close(socket, None).await;
                        return Err(Disconnected);
                    }
                    Some(Err(error)) => {
                        websocket::close(socket, websocket::frame_for(&error)).await;
                        return Err(Disconnected);
                    }
                    None => return Err(Disconnected),
                    Some(Ok(_)) => {}
                }
            },
        }
    }

    /// Buffers a line until the next [`flush`](Self::flush).
    pub(crate) fn put_line(&mut self, line: &str) {
        self.put_encoded(&with_line_end(line));
    }

    /// Buffers lines encoded by [`with_line_end`] until the next [`flush`](Self::flush).
    pub(crate) fn put_encoded(&mut self, lines: &str) {
        match self {
            Self::Plain { unsent, .. } => unsent.extend_from_slice(lines.as_bytes()),
            Self::Web { unsent, .. } => {
                unsent.extend(lines.split_terminator("\r\n").map(str::to_owned));
            }
        }
    }

    /// Sends the buffered lines if there are many. Whatever buffers lines in a loop calls this, so that a client that
    /// reads nothing takes little memory.
    pub(crate) async fn flush_if_full(&mut self) -> Result<(), Disconnected> {
        let is_full = match self {
            Self::Plain { unsent, .. } => unsent.len() > BUFFERED_BYTES_MAX,
            Self::Web { unsent, .. } => {
                unsent.len() > BUFFERED_LINES_MAX
                    || unsent.iter().map(String::len).sum::<usize>() > BUFFERED_BYTES_MAX
            }
        };
        if is_full { self.flush().await } else { Ok(()) }
    }

    /// Buffers lines encoded by [`with_line_end`], and sends them whenever the buffer is full.
    pub(crate) async fn feed(
        &mut self,
        lines: impl Iterator<Item = String>,
    ) -> Result<(), Disconnected> {
        for line in lines {
            self.put_encoded(&line);
            self.flush_if_full().await?;
        }
        Ok(())
    }

    /// Sends the buffered lines.
    pub(crate) async fn flush(&mut self) -> Result<(), Disconnected> {
        match self {
            Self::Plain { stream, unsent, .. } => {
                if !unsent.is_empty() {
                    stream.write_all(&std::mem::take(unsent)).await.map_err(|_| Disconnected)?;
                    stream.flush().await.map_err(|_| Disconnected)?;
                }
            }
            Self::Web { socket, is_text, unsent } => {
                for line in std::mem::take(unsent) {
                    let message = if *is_text {
                        tungstenite::Message::Text(line.into())
                    } else {
                        tungstenite::Message::Binary(line.into())
                    };
                    socket.feed(message).await.map_err(|_| Disconnected)?;
                }
                socket.flush().await.map_err(|_| Disconnected)?;
            }
        }
        Ok(())
    }

    /// Sends the buffered lines and closes the connection.
    pub(crate) async fn close(&mut self) {
        if self.flush().await.is_ok() {
            // It does not matter if the client has already closed it.
            let _ = match self {
                Self::Plain { stream, .. } => stream.shutdown().await.map_err(|_| Disconnected),
                Self::Web { socket, .. } => socket.close().await.map_err(|_| Disconnected),
            };
        }
    }
}

/// Encodes a line for a client. Line breaks inside become spaces, so that it stays one line.
///
/// Every line passes through here, and is truncated to the 512 bytes that IRC allows after the tags. That shortens the
/// free text at its end, such as a topic or a reason. Lists and messages must not lose anything, so callers split them
/// first.
pub(crate) fn with_line_end(line: &str) -> String {
    let mut line = line.replace(['\r', '\n', '\0'], " ");
    let tags_bytes = match line.split_once(' ') {
        Some((tags, _)) if tags.starts_with('@') => tags.len() + 1,
        _ => 0,
    };
    line.truncate(line.floor_char_boundary(tags_bytes + LINE_BYTES));
    line + "\r\n"
}

fn decode_line(line: &[u8]) -> ReadLine {
    match str::from_utf8(line) {
        Ok(line) => ReadLine::Line(line.trim_end_matches(['\r', '\n']).to_owned()),
        Err(_) => ReadLine::NotText,
    }
}

#[cfg(test)]
mod tests {
    use super::with_line_end;

    #[test]
    fn a_line_is_cut_between_characters_and_its_tags_do_not_count() {
        let longest = format!("PING :{}", "x".repeat(504));
        assert_eq!(with_line_end(&longest), format!("{longest}\r\n"));
        assert_eq!(with_line_end(&format!("{longest}y")), format!("{longest}\r\n"));
        let tagged = format!("@a={} {longest}", "t".repeat(4000));
        assert_eq!(with_line_end(&format!("{tagged}y")), format!("{tagged}\r\n"));
        assert_eq!(with_line_end(&format!("PING :x{}", "ä".repeat(300))).len(), 511);
    }
}
