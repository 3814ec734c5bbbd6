//! [`Stream`]: a client's connection with or without TLS.

use std::{os::fd::AsFd, time::Duration};

use rustix::net::sockopt;
use tokio::{
    io,
    net::{
        TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
};
use tokio_rustls::server::TlsStream;
use tokio_util::either::Either;

type Session = Box<TlsStream<TcpStream>>;

/// A connection with or without TLS.
pub type Stream = Either<TcpStream, Session>;
/// Its reading half.
pub type ReadHalf = Either<OwnedReadHalf, io::ReadHalf<Session>>;
/// Its writing half.
pub type WriteHalf = Either<OwnedWriteHalf, io::WriteHalf<Session>>;

/// The underlying TCP socket.
pub fn socket(stream: &Stream) -> &TcpStream {
    match stream {
        Either::Left(socket) => socket,
        Either::Right(session) => session.get_ref().0,
    }
}

/// Splits a connection into its two halves.
pub fn split(stream: Stream) -> (ReadHalf, WriteHalf) {
    match stream {
        Either::Left(socket) => {
            let (read, write) = socket.into_split();
            (Either::Left(read), Either::Left(write))
        }
        Either::Right(session) => {
            let (read, write) = io::split(session);
            (Either::Right(read), Either::Right(write))
        }
    }
}

/// Closes connections whose client does not accept any data for `client_timeout`: no client may occupy memory and a
/// connection slot for as long as it likes. TCP keepalive also detects clients that have disappeared without closing
/// the connection.
pub fn set_idle_timeouts(stream: &impl AsFd, client_timeout: Duration) {
    let silence_ms = u32::try_from(client_timeout.as_millis()).unwrap_or(u32::MAX);
    // If this option fails, such a client keeps its slot. That is no reason to refuse it.
    let _ = sockopt::set_tcp_user_timeout(stream, silence_ms);
    let _ = sockopt::set_tcp_keepidle(stream, client_timeout.max(Duration::from_secs(1)));
    let _ = sockopt::set_socket_keepalive(stream, true);
}
