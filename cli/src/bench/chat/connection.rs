//! [`ChatConnection`]: a client connection in IRC's or Redis' protocol.

use std::{io, net::SocketAddr, time::Duration};

use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines},
    net::{
        TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    time::timeout,
};

/// The longest wait for the response to a login or a join.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The size of the read buffer in bytes. It is small, since there are many connections.
const READ_BYTES: usize = 4096;

/// The protocol of the clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChatProtocol {
    Irc,
    Redis,
}

impl ChatProtocol {
    /// The first lines of a client, and the command of the server's response to them.
    fn login_command(self, name: &str) -> (String, &'static str) {
        match self {
            Self::Irc => (format!("NICK {name}\r\nUSER {name} 0 * :{name}\r\n"), "001"),
            Self::Redis => ("PING\r\n".to_owned(), "+PONG"),
        }
    }

    /// The command that joins a room, and the command of the server's response to it.
    fn join_command(self, room: &str) -> (String, &'static str) {
        match self {
            Self::Irc => (format!("JOIN #{room}\r\n"), "366"),
            Self::Redis => (format!("SUBSCRIBE {room}\r\n"), ":1"),
        }
    }

    /// The command that sends a text to a room.
    fn message_command(self, room: &str, text: &str) -> String {
        match self {
            Self::Irc => format!("PRIVMSG #{room} :{text}\r\n"),
            Self::Redis => format!("PUBLISH {room} {text}\r\n"),
        }
    }
}

/// A connected client.
#[derive(Debug)]
pub(super) struct ChatConnection {
    protocol: ChatProtocol,
    lines: Lines<BufReader<OwnedReadHalf>>,
    writer: OwnedWriteHalf,
}

impl ChatConnection {
    /// Connects and logs in.
    pub(super) async fn connect(
        protocol: ChatProtocol,
        address: SocketAddr,
        name: &str,
    ) -> io::Result<Self> {
        let connecting = async {
            let stream = TcpStream::connect(address).await?;
            stream.set_nodelay(true)?;
            let (reader, writer) = stream.into_split();
            let lines = BufReader::with_capacity(READ_BYTES, reader).lines();
            let mut connection = Self { protocol, lines, writer };
            let (request, expected) = protocol.login_command(name);
            connection.send_and_wait(&request, expected).await?;
            Ok(connection)
        };
        timeout(RESPONSE_TIMEOUT, connecting).await?
    }

    pub(super) async fn join(&mut self, room: &str) -> io::Result<()> {
        let (request, expected) = self.protocol.join_command(room);
        timeout(RESPONSE_TIMEOUT, self.send_and_wait(&request, expected)).await?
    }

    pub(super) async fn send(&mut self, room: &str, text: &str) -> io::Result<()> {
        self.writer.write_all(self.protocol.message_command(room, text).as_bytes()).await
    }

    async fn send_and_wait(&mut self, request: &str, expected: &str) -> io::Result<()> {
        self.writer.write_all(request.as_bytes()).await?;
        loop {
            let line = self.next().await?;
            match command_of(&line) {
                command if command == expected => return Ok(()),
                // The nickname is in use, or the server refuses more connections.
                "433" | "ERROR" => return Err(io::Error::other(line)),
                command if command.starts_with('-') => return Err(io::Error::other(line)),
                _ => {}
            }
        }
    }

    /// Returns the next line. Cancel safe.
    pub(super) async fn next(&mut self) -> io::Result<String> {
        loop {
            let line = self.lines.next_line().await?.ok_or(io::ErrorKind::UnexpectedEof)?;
            match line.strip_prefix("PING") {
                Some(token) => self.writer.write_all(format!("PONG{token}\r\n").as_bytes()).await?,
                None => return Ok(line),
            }
        }
    }
}

/// The command of a line: its first word, or the second if the first one names the source.
fn command_of(line: &str) -> &str {
    let mut parts = line.split(' ');
    match parts.next().unwrap_or_default() {
        source if source.starts_with(':') && source.len() > 2 => parts.next().unwrap_or_default(),
        command => command,
    }
}

#[cfg(test)]
mod tests {
    use super::command_of;

    #[test]
    fn the_command_of_a_line_is_the_first_word_after_the_irc_prefix() {
        for (line, command) in [
            (":here 001 anna :Welcome", "001"),
            (":here 250 anna :Highest connection count: 433 (434 received)", "250"),
            ("ERROR :Bye", "ERROR"),
            ("+PONG", "+PONG"),
            (":1", ":1"),
            ("-ERR max number", "-ERR"),
        ] {
            assert_eq!(command_of(line), command, "{line}");
        }
    }
}
