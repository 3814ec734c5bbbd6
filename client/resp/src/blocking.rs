//! [`BlockingConnection`]: a client for tests and benchmarks that have a thread for each connection.

use std::{
    io::{self, BufRead, BufReader, Read, Write},
    net::{TcpStream, ToSocketAddrs},
    time::Duration,
};

use crate::{Reply, Token, encode, protocol_error, take_reply, take_token};

/// A connection to a server.
#[derive(Debug)]
pub struct BlockingConnection(BufReader<TcpStream>);

impl BlockingConnection {
    /// A connection that waits at most `silence_max` for the next byte of a reply.
    pub fn open(address: impl ToSocketAddrs, silence_max: Duration) -> io::Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(silence_max))?;
        Ok(Self(BufReader::new(stream)))
    }

    /// Sends encoded commands, or any other bytes.
    pub fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.get_mut().write_all(bytes)
    }

    /// Sends a command and reads its reply.
    pub fn call<A: AsRef<[u8]>>(&mut self, args: &[A]) -> io::Result<Reply> {
        self.send(&encode(args))?;
        self.reply()
    }

    /// Reads the next reply.
    pub fn reply(&mut self) -> io::Result<Reply> {
        take_reply(&mut &self.reply_bytes()?[..])?.map_err(|_| protocol_error())
    }

    /// Reads the next reply as it was sent.
    pub fn reply_bytes(&mut self) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        let mut missing_tokens = 1_u64;
        while missing_tokens > 0 {
            let start = bytes.len();
            self.0.read_until(b'\n', &mut bytes)?;
            missing_tokens -= 1;
            match take_token(&mut &bytes[start..])? {
                Ok(Token::Aggregate(_, count)) => {
                    missing_tokens = missing_tokens.saturating_add(count);
                }
                Ok(_) => {}
                Err(missing) => {
                    if (&mut self.0).take(missing as u64).read_to_end(&mut bytes)? < missing {
                        return Err(io::ErrorKind::UnexpectedEof.into());
                    }
                }
            }
        }
        Ok(bytes)
    }
}
