//! [`Stream`]: a non-blocking connection between nodes, with or without TLS.

use std::{
    io::{self, Read, Write},
    sync::Arc,
};

use mio::net::TcpStream;
use rustls::{
    ClientConfig, ClientConnection, Connection, ServerConfig, ServerConnection,
    pki_types::ServerName,
};

/// A connection between nodes.
#[derive(Debug)]
pub(super) enum Stream {
    /// Without TLS.
    Plain(TcpStream),
    /// With TLS.
    Tls(Box<TlsConnection>),
}

/// A socket with its TLS session.
#[derive(Debug)]
pub(super) struct TlsConnection {
    socket: TcpStream,
    tls: Connection,
    /// True until the first byte shows whether the other side uses TLS.
    is_unidentified: bool,
    /// True if the other side does not use TLS.
    is_plaintext: bool,
}

impl Stream {
    /// The stream of the node that connects to `host`, a name or an IP address.
    pub(super) fn dialed(
        socket: TcpStream,
        host: &str,
        config: Option<Arc<ClientConfig>>,
    ) -> io::Result<Self> {
        let Some(config) = config else {
            return Ok(Self::Plain(socket));
        };
        let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned());
        let name = name.map_err(io::Error::other)?;
        let tls = ClientConnection::new(config, name).map_err(io::Error::other)?;
        Ok(Self::over_tls(socket, Connection::Client(tls)))
    }

    /// The stream of the node that accepts the connection.
    pub(super) fn accepted(
        socket: TcpStream,
        config: Option<Arc<ServerConfig>>,
    ) -> io::Result<Self> {
        let Some(config) = config else {
            return Ok(Self::Plain(socket));
        };
        let tls = ServerConnection::new(config).map_err(io::Error::other)?;
        Ok(Self::over_tls(socket, Connection::Server(tls)))
    }

    fn over_tls(socket: TcpStream, tls: Connection) -> Self {
        // Only the accepting side checks the first byte: the connecting side may receive a TLS alert instead of a
        // handshake.
        let is_unidentified = matches!(tls, Connection::Server(_));
        Self::Tls(Box::new(TlsConnection { socket, tls, is_unidentified, is_plaintext: false }))
    }

    /// True if a short read means that the socket is empty, so that the system will report new data.
    pub(super) const fn is_drained_by_short_read(&self) -> bool {
        matches!(self, Self::Plain(_))
    }

    /// True if the other side does not use TLS, but must.
    pub(super) const fn is_plaintext(&self) -> bool {
        matches!(self, Self::Tls(connection) if connection.is_plaintext)
    }

    /// The underlying socket.
    pub(super) const fn socket(&mut self) -> &mut TcpStream {
        match self {
            Self::Plain(socket) => socket,
            Self::Tls(connection) => &mut connection.socket,
        }
    }
}

impl TlsConnection {
    /// Reads TLS records from the socket, and sends what the session answers as far as the socket accepts it.
    fn read_packets(&mut self) -> io::Result<()> {
        if self.is_unidentified {
            let mut first = [0];
            let count = self.socket.peek(&mut first)?;
            self.is_unidentified = false;
            self.is_plaintext = count > 0 && !tls::is_tls(&first);
        }
        if self.is_plaintext {
            return Err(tls::plaintext_error());
        }
        self.tls.read_tls(&mut self.socket)?;
        let result = self.tls.process_new_packets();
        match self.flush() {
            Err(error) if error.kind() != io::ErrorKind::WouldBlock && result.is_ok() => Err(error),
            _ => result
                .map(|_| ())
                .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error)),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        while self.tls.wants_write() {
            self.tls.write_tls(&mut self.socket)?;
        }
        Ok(())
    }
}

impl Read for TlsConnection {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        loop {
            match self.tls.reader().read(into) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => self.read_packets()?,
                read => return read,
            }
        }
    }
}

impl Write for TlsConnection {
    /// Accepts only as much data as the session can buffer. What the socket does not accept now is sent with the next
    /// call.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        Self::flush(self)?;
        let count = self.tls.writer().write(bytes)?;
        match Self::flush(self) {
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(error),
            _ => Ok(count),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Self::flush(self)
    }
}

impl Read for Stream {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Plain(socket) => socket.read(into),
            Self::Tls(connection) => connection.read(into),
        }
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Plain(socket) => socket.write(bytes),
            Self::Tls(connection) => connection.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(socket) => socket.flush(),
            Self::Tls(connection) => Write::flush(&mut **connection),
        }
    }
}
