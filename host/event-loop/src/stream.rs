//! [`Stream`]: a client's connection with or without TLS.

pub use host_io::set_idle_timeouts;
use tokio::{
    io,
    net::{
        TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
};
use tokio_rustls::server::TlsStream;
use tokio_util::either::Either;

pub use crate::write_timeout::WriteTimeout;

type EncryptedStream = Box<TlsStream<TcpStream>>;

/// A connection with or without TLS.
pub type Stream = Either<TcpStream, EncryptedStream>;
/// Its reading half.
pub type ReadHalf = Either<OwnedReadHalf, io::ReadHalf<EncryptedStream>>;
/// Its writing half.
pub type WriteHalf = Either<OwnedWriteHalf, io::WriteHalf<EncryptedStream>>;

/// The underlying TCP socket.
pub fn socket(stream: &Stream) -> &TcpStream {
    match stream {
        Either::Left(socket) => socket,
        Either::Right(tls) => tls.get_ref().0,
    }
}

/// Splits a connection into its two halves.
pub fn split(stream: Stream) -> (ReadHalf, WriteHalf) {
    match stream {
        Either::Left(socket) => {
            let (read, write) = socket.into_split();
            (Either::Left(read), Either::Left(write))
        }
        Either::Right(tls) => {
            let (read, write) = io::split(tls);
            (Either::Right(read), Either::Right(write))
        }
    }
}
