//! [`Connection`]: a minimal HTTP/1.1 client for one node, with keep-alive.

use std::{io, mem::MaybeUninit, str, time::Duration};

use socket2::SockRef;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    time::timeout,
};
use tokio_util::either::Either;

use crate::connect_options::{ConnectOptions, Stream};

/// The maximum number of headers in a response.
const HEADERS_MAX: usize = 32;
/// The largest response: a page of key/value pairs, or the most tasks that one request can take, with room to spare.
const RESPONSE_BYTES_MAX: usize = 64 << 20;

/// A response, with the one header that clients need.
#[derive(Clone, Debug, Default)]
pub struct Response {
    /// The HTTP status.
    pub status: u16,
    /// The header `X-Revision`.
    pub revision: Option<u64>,
    /// The body.
    pub body: Vec<u8>,
    /// The node closes the connection after this response.
    pub(crate) will_close: bool,
}

/// A connection to one node.
#[derive(Debug)]
pub struct Connection {
    pub(crate) address: String,
    stream: Stream,
    received: Vec<u8>,
}

impl Connection {
    /// Connects to `address`, `host:port`.
    ///
    /// # Errors
    /// As [`ConnectOptions::connect`], or [`io::ErrorKind::TimedOut`] after `connect_timeout`.
    pub async fn open(
        address: &str,
        connect_options: &ConnectOptions,
        connect_timeout: Duration,
    ) -> io::Result<Self> {
        let connecting = timeout(connect_timeout, connect_options.connect(address, None));
        let stream = connecting.await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
        Ok(Self { address: address.to_owned(), stream, received: Vec::with_capacity(4096) })
    }

    /// Returns false if the node is known to have closed the connection.
    pub(crate) fn is_open(&self) -> bool {
        let socket = match &self.stream {
            Either::Left(socket) => socket,
            Either::Right(session) => session.get_ref().0,
        };
        // The runtime's cached socket state is stale if the runtime has not run since the last request.
        let read = SockRef::from(socket).peek(&mut [MaybeUninit::uninit()]);
        read.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
    }

    /// Sends the bytes of a request, and writes its response into `response`.
    ///
    /// # Errors
    /// An I/O error, or an error that says that this is not a response of a node.
    pub async fn exchange(&mut self, request: &[u8], response: &mut Response) -> io::Result<()> {
        self.stream.write_all(request).await?;
        // TLS may have buffered a part of the request.
        self.stream.flush().await?;
        self.received.clear();
        let (mut offset, length) = loop {
            match parse(&self.received, response)? {
                // An interim response (1xx) precedes the real one.
                Some((head_bytes, _)) if response.status < 200 => {
                    self.received.drain(..head_bytes);
                }
                Some(head) => break head,
                None => self.receive().await?,
            }
        };
        response.body.clear();
        match length {
            BodyLength::Fixed(bytes) => self.read_body(&mut offset, bytes, response).await,
            BodyLength::Chunked => loop {
                let bytes = self.read_chunk_length(&mut offset).await?;
                self.read_body(&mut offset, bytes, response).await?;
                if bytes == 0 {
                    return self.skip_trailers(offset).await;
                }
                self.skip_line(&mut offset).await?;
            },
            BodyLength::UntilClose => {
                while self.receive_more().await? > 0 {}
                response.body.extend_from_slice(&self.received[offset..]);
                Ok(())
            }
        }
    }

    /// Appends the next `bytes` bytes to the body.
    async fn read_body(
        &mut self,
        offset: &mut usize,
        bytes: usize,
        response: &mut Response,
    ) -> io::Result<()> {
        let end = offset.checked_add(bytes).ok_or_else(too_large)?;
        while self.received.len() < end {
            self.receive().await?;
        }
        response.body.extend_from_slice(&self.received[*offset..end]);
        *offset = end;
        Ok(())
    }

    /// Reads the length of the next chunk, which is 0 for the last one.
    async fn read_chunk_length(&mut self, offset: &mut usize) -> io::Result<usize> {
        loop {
            let length = httparse::parse_chunk_size(&self.received[*offset..]);
            match length.map_err(|_| not_a_node("a chunk has no valid length"))? {
                httparse::Status::Complete((line_bytes, bytes)) => {
                    *offset += line_bytes;
                    return usize::try_from(bytes).map_err(|_| too_large());
                }
                httparse::Status::Partial => self.receive().await?,
            }
        }
    }

    /// Skips the rest of a line. Returns false if it was empty.
    async fn skip_line(&mut self, offset: &mut usize) -> io::Result<bool> {
        loop {
            let rest = &self.received[*offset..];
            if let Some(length) = rest.iter().position(|byte| *byte == b'\n') {
                let is_empty = rest[..length].trim_ascii().is_empty();
                *offset += length + 1;
                return Ok(!is_empty);
            }
            self.receive().await?;
        }
    }

    async fn skip_trailers(&mut self, mut offset: usize) -> io::Result<()> {
        while self.skip_line(&mut offset).await? {}
        Ok(())
    }

    async fn receive(&mut self) -> io::Result<()> {
        match self.receive_more().await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }

    /// Returns the number of bytes received, which is 0 at the end of the stream.
    async fn receive_more(&mut self) -> io::Result<usize> {
        if self.received.len() > RESPONSE_BYTES_MAX {
            return Err(too_large());
        }
        self.stream.read_buf(&mut self.received).await
    }
}

/// How the end of a body is found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BodyLength {
    /// By its length in bytes.
    Fixed(usize),
    /// Each chunk has its length (`transfer-encoding: chunked`).
    Chunked,
    /// The body ends when the connection is closed.
    UntilClose,
}

/// Parses the head of a response. Returns its length in bytes and how the body ends, or `None` if the head is not
/// complete.
fn parse(received: &[u8], response: &mut Response) -> io::Result<Option<(usize, BodyLength)>> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut head = httparse::Response::new(&mut headers);
    let parsed = head.parse(received).map_err(|_| not_a_node("this is not HTTP"))?;
    let httparse::Status::Complete(head_bytes) = parsed else {
        return Ok(None);
    };
    response.status = head.code.unwrap_or_default();
    response.revision = None;
    response.will_close = head.version == Some(0);
    let mut body_bytes = None;
    let mut is_chunked = false;
    for header in head.headers.iter() {
        let number = || str::from_utf8(header.value).ok().and_then(|text| text.parse().ok());
        if header.name.eq_ignore_ascii_case("content-length") {
            body_bytes = Some(
                number().ok_or_else(|| not_a_node("the length of the response is not a number"))?,
            );
        } else if header.name.eq_ignore_ascii_case("transfer-encoding") {
            is_chunked = header.value.to_ascii_lowercase().ends_with(b"chunked");
        } else if header.name.eq_ignore_ascii_case("x-revision") {
            response.revision = number();
        } else if header.name.eq_ignore_ascii_case("connection") {
            response.will_close = header.value.eq_ignore_ascii_case(b"close");
        }
    }
    let length = match body_bytes {
        // These responses never have a body (RFC 9112, section 6.3).
        _ if matches!(response.status, 100..200 | 204 | 304) => BodyLength::Fixed(0),
        _ if is_chunked => BodyLength::Chunked,
        Some(bytes) => {
            let bytes = usize::try_from(bytes).ok().filter(|bytes| *bytes <= RESPONSE_BYTES_MAX);
            BodyLength::Fixed(bytes.ok_or_else(too_large)?)
        }
        None => {
            response.will_close = true;
            BodyLength::UntilClose
        }
    };
    Ok(Some((head_bytes, length)))
}

fn too_large() -> io::Error {
    io::Error::other("the response is too large")
}

fn not_a_node(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{what}; is this the address of a node?"))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
    };

    use super::{BodyLength, Connection, Response, parse};
    use crate::connect_options::ConnectOptions;

    #[test]
    fn a_response_is_parsed_once_its_head_is_complete() {
        let mut response = Response::default();
        let text = b"HTTP/1.1 200 OK\r\nX-Revision: 7\r\nContent-Length: 2\r\n\r\nok";
        assert_eq!(parse(&text[..20], &mut response).unwrap(), None);
        let expected = Some((text.len() - 2, BodyLength::Fixed(2)));
        assert_eq!(parse(text, &mut response).unwrap(), expected);
        assert_eq!((response.status, response.revision), (200, Some(7)));
    }

    #[test]
    fn a_204_response_has_no_body() {
        let mut response = Response::default();
        let text = b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n";
        assert_eq!(parse(text, &mut response).unwrap(), Some((text.len(), BodyLength::Fixed(0))));
        assert!(response.will_close);
    }

    #[test]
    fn anything_but_a_response_of_a_node_is_an_error() {
        let mut response = Response::default();
        assert!(parse(b"SSH-2.0-OpenSSH\r\n", &mut response).is_err());
        let text = b"HTTP/1.1 200 OK\r\ncontent-length: much\r\n\r\n";
        assert!(parse(text, &mut response).is_err());
    }

    /// Proxies and trace collectors use all three forms. The bytes arrive one at a time.
    #[tokio::test]
    async fn a_body_has_a_length_or_comes_in_chunks_or_ends_with_the_connection() {
        for (text, will_close) in [
            ("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello", false),
            (
                "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\
                 2\r\nhe\r\n3;why=not\r\nllo\r\n0\r\nX-Sum: 7\r\n\r\n",
                false,
            ),
            ("HTTP/1.1 200 OK\r\n\r\nhello", true),
        ] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap().to_string();
            let server = tokio::spawn(async move {
                let (mut stream, _) = listener.accept().await.unwrap();
                stream.read_exact(&mut [0; 4]).await.unwrap();
                stream.set_nodelay(true).unwrap();
                for byte in text.bytes() {
                    stream.write_all(&[byte]).await.unwrap();
                    tokio::task::yield_now().await;
                }
            });
            let wait = Duration::from_secs(9);
            let mut connection =
                Connection::open(&address, &ConnectOptions::default(), wait).await.unwrap();
            let mut response = Response::default();
            connection.exchange(b"ask.", &mut response).await.unwrap();
            assert_eq!(
                (&*response.body, response.will_close),
                (&b"hello"[..], will_close),
                "{text}"
            );
            server.await.unwrap();
        }
    }
}
