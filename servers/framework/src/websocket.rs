//! The opening and the closing handshake of a WebSocket (RFC 6455, sections 4.2 and 7), and the sending of long
//! messages.

use std::{io, sync::Arc, time::Duration};

use bytes::Buf;
use futures_util::SinkExt;
use hyper::{
    HeaderMap, StatusCode,
    header::{
        CONNECTION, HeaderName, HeaderValue, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY,
        SEC_WEBSOCKET_VERSION, UPGRADE,
    },
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    sync::watch,
    time::timeout,
};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        Error, Message, Utf8Bytes,
        error::{CapacityError, ProtocolError},
        handshake::derive_accept_key,
        protocol::{
            CloseFrame, Role, WebSocketConfig,
            frame::{
                FrameHeader,
                coding::{CloseCode, Data, OpCode},
            },
        },
    },
};

use crate::{
    ClientInfo,
    error::ApiError,
    response::ApiResponse,
    shared_port::ProtocolUpgrade,
    stream::{Stream, WriteTimeout},
    system::BoxFuture,
};

/// A WebSocket connection.
pub type WebSocket = WebSocketStream<WriteTimeout<Stream>>;

/// Serves a WebSocket client. The arguments are the node's server, the client's address and certificate, its
/// connection, the subprotocol that was negotiated, and a signal that becomes true when the node stops.
pub type Serve<F> = fn(
    Arc<F>,
    Arc<ClientInfo>,
    WebSocket,
    &'static str,
    watch::Receiver<bool>,
) -> BoxFuture<'static, ()>;

/// Another protocol inside a WebSocket, such as IRC (`Sec-WebSocket-Protocol`, RFC 6455).
#[derive(Debug)]
pub struct Subprotocol<F> {
    /// Its names, as clients offer them.
    pub protocols: &'static [&'static str],
    /// Serves a client that has negotiated one of them, until it disconnects or the node stops.
    pub serve: Serve<F>,
}

/// The size of a connection's read buffer and of its write buffer, in bytes. It is small because there are many
/// connections.
const BUFFER_BYTES: usize = 2 << 10;

/// How long the client has for its part of the handshake.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// True if a request asks for a WebSocket.
#[must_use]
pub fn is_requested(headers: &HeaderMap) -> bool {
    has_token(headers, &UPGRADE, "websocket")
}

/// True if the header is a comma-separated list in which one item begins with `token`, ignoring case.
#[must_use]
pub fn has_token(headers: &HeaderMap, name: &HeaderName, token: &str) -> bool {
    let texts = headers.get_all(name).iter().filter_map(|value| value.to_str().ok());
    let mut tokens = texts.flat_map(|text| text.split(',')).map(str::trim);
    tokens.any(|candidate| {
        candidate.get(..token.len()).is_some_and(|start| start.eq_ignore_ascii_case(token))
    })
}

/// The response that opens a WebSocket. After it has been sent, `serve` gets the socket and the stop signal.
///
/// # Errors
/// If the request is not a valid handshake.
pub fn accept(
    headers: &HeaderMap,
    message_bytes_max: usize,
    serve: impl FnOnce(WebSocket, watch::Receiver<bool>) -> BoxFuture<'static, ()> + Send + 'static,
) -> Result<ApiResponse, ApiError> {
    let key = headers.get(SEC_WEBSOCKET_KEY).filter(|key| key.len() == 24);
    let is_version_supported =
        headers.get(SEC_WEBSOCKET_VERSION).is_some_and(|version| version == "13");
    let (Some(key), true) =
        (key, is_version_supported && has_token(headers, &CONNECTION, "upgrade"))
    else {
        let message = "A WebSocket handshake needs Connection: Upgrade, Sec-WebSocket-Version: 13 and a \
                       Sec-WebSocket-Key of 16 bytes.";
        return Err(ApiError::bad_request("bad_header", message));
    };
    let accept =
        HeaderValue::try_from(derive_accept_key(key.as_bytes())).expect("base64 is plain text");
    let upgrade = ProtocolUpgrade::new(move |stream, first_bytes, stop| {
        Box::pin(async move {
            let config = WebSocketConfig::default()
                .read_buffer_size(BUFFER_BYTES)
                .write_buffer_size(BUFFER_BYTES)
                .max_message_size(Some(message_bytes_max))
                .max_frame_size(Some(message_bytes_max));
            let unread = first_bytes.to_vec();
            let socket = WebSocket::from_partially_read(stream, unread, Role::Server, Some(config));
            let socket = socket.await;
            serve(socket, stop).await;
        })
    });
    Ok(ApiResponse::empty(StatusCode::SWITCHING_PROTOCOLS)
        .header(CONNECTION, HeaderValue::from_static("upgrade"))
        .header(UPGRADE, HeaderValue::from_static("websocket"))
        .header(SEC_WEBSOCKET_ACCEPT, accept)
        .upgrading(upgrade))
}

/// Sends a text message, at the latest with the next flush. Not cancel safe.
///
/// The socket's write buffer never shrinks, so an idle connection would keep the memory of its longest message. A
/// message that is longer than the buffer is therefore written past it.
///
/// # Errors
/// If the connection is closed.
pub async fn feed_text(socket: &mut WebSocket, text: Utf8Bytes) -> Result<(), Error> {
    if text.len() <= BUFFER_BYTES {
        return socket.feed(Message::Text(text)).await;
    }
    socket.flush().await?;
    let mut header = Vec::new();
    FrameHeader { opcode: OpCode::Data(Data::Text), ..FrameHeader::default() }
        .format(text.len() as u64, &mut header)?;
    let mut frame = Buf::chain(header.as_slice(), text.as_bytes());
    socket.get_mut().write_all_buf(&mut frame).await?;
    Ok(socket.get_mut().flush().await?)
}

/// Like [`feed_text`], and flushes the socket.
///
/// # Errors
/// If the connection is closed.
pub async fn send_text(socket: &mut WebSocket, text: Utf8Bytes) -> Result<(), Error> {
    feed_text(socket, text).await?;
    socket.flush().await
}

/// Ends a connection after its last message: sends this close frame or, if `frame` is `None`, replies to the client's
/// close frame. Then waits until the client has closed the connection too.
pub async fn close(socket: &mut WebSocket, frame: Option<CloseFrame>) {
    let handshake = async {
        let sent = match frame {
            Some(frame) => socket.send(Message::Close(Some(frame))).await,
            None => socket.flush().await,
        };
        sent.map_err(io::Error::other)?;
        let stream = socket.get_mut();
        stream.shutdown().await?;
        // If data were left unread, the system would reset the connection, and the close frame could be lost.
        let mut unread = [0; 1024];
        while stream.read(&mut unread).await? > 0 {}
        Ok::<_, io::Error>(())
    };
    // It does not matter if the client is gone already.
    let _ = timeout(CLOSE_TIMEOUT, handshake).await;
}

/// The close frame that tells a client which of its frames was wrong; nothing if the connection broke.
pub fn frame_for(error: &Error) -> Option<CloseFrame> {
    let (code, reason) = match error {
        Error::Capacity(CapacityError::MessageTooLong { max_size, .. }) => {
            (CloseCode::Size, format!("the message is larger than {} KiB", max_size >> 10))
        }
        Error::Utf8(_) => (CloseCode::Invalid, "a text frame is not valid UTF-8".to_owned()),
        Error::Protocol(ProtocolError::ResetWithoutClosingHandshake) => return None,
        Error::Protocol(error) => (CloseCode::Protocol, error.to_string()),
        _ => return None,
    };
    // A control frame has at most 125 bytes, two of which are the code.
    let reason = &reason[..reason.floor_char_boundary(123)];
    Some(CloseFrame { code, reason: reason.into() })
}
