//! [`Connection`]: a client of Redis' protocol that can send many commands before it reads their replies.

use std::{io, mem, time::Duration};

use bytes::{Buf, BytesMut};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    time::timeout,
};

use crate::{Reply, encode_into, take_reply};

/// The minimum size of a read, provided that enough bytes are available.
const READ_BYTES: usize = 256 << 10;

/// A connection to a server. Its methods fail if the stream fails or ends, or if the server is silent for too long.
#[derive(Debug)]
pub struct Connection<S> {
    /// The bytes that have arrived and are not decoded yet.
    pub received: BytesMut,
    stream: S,
    request: Vec<u8>,
    silence_max: Option<Duration>,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Connection<S> {
    /// A connection that waits at most `silence_max` for the next byte of a reply, or without a limit.
    pub fn new(stream: S, silence_max: Option<Duration>) -> Self {
        Self { received: BytesMut::new(), stream, request: Vec::new(), silence_max }
    }

    /// Adds a command to those that [`Connection::send`] sends.
    pub fn add<A: AsRef<[u8]>>(&mut self, args: &[A]) {
        encode_into(args, &mut self.request);
    }

    /// Sends all commands that were added.
    pub async fn send(&mut self) -> io::Result<()> {
        // If the caller gives up meanwhile, the next call must not send these commands again.
        let mut request = mem::take(&mut self.request);
        self.stream.write_all(&request).await?;
        request.clear();
        request.shrink_to(READ_BYTES);
        self.request = request;
        self.stream.flush().await
    }

    /// Sends a command and reads its reply.
    pub async fn call<A: AsRef<[u8]>>(&mut self, args: &[A]) -> io::Result<Reply> {
        self.add(args);
        self.send().await?;
        self.reply().await
    }

    /// Reads the next reply. Cancel safe.
    pub async fn reply(&mut self) -> io::Result<Reply> {
        loop {
            let mut rest = &self.received[..];
            match take_reply(&mut rest)? {
                Ok(reply) => {
                    let length = self.received.len() - rest.len();
                    self.received.advance(length);
                    return Ok(reply);
                }
                Err(missing) => self.receive(missing).await?,
            }
        }
    }

    /// Reads a line without its line ending. Skips the empty keep-alive lines that a server sends while it prepares a
    /// snapshot.
    pub async fn line(&mut self) -> io::Result<String> {
        loop {
            if let Some(end) = self.received.iter().position(|byte| *byte == b'\n') {
                let line = String::from_utf8_lossy(&self.received[..end]).trim_end().to_owned();
                self.received.advance(end + 1);
                if !line.is_empty() {
                    return Ok(line);
                }
            } else {
                self.receive(1).await?;
            }
        }
    }

    /// Receives more bytes; `missing` is how many are still needed. Cancel safe.
    pub async fn receive(&mut self, missing: usize) -> io::Result<()> {
        self.received.reserve(missing.clamp(READ_BYTES, 64 << 20));
        let reading = self.stream.read_buf(&mut self.received);
        let count = match self.silence_max {
            Some(limit) => timeout(limit, reading).await??,
            None => reading.await?,
        };
        match count {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }
}
