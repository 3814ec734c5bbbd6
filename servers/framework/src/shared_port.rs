//! [`SharedPortProtocol`]: another protocol on the port of the HTTP API.

use std::{
    fmt::{self, Debug},
    io,
    sync::{Arc, Mutex, PoisonError},
};

use bytes::Bytes;
use http_body_util::combinators::UnsyncBoxBody;
use hyper::{Request, Response, body::Incoming};
use tokio::sync::watch;

use crate::{
    client_info::ClientInfo,
    handshake::AcceptedConnection,
    stream::{Stream, WriteTimeout},
    system::BoxFuture,
};

/// The body of a response of the other protocol, which may be a stream.
pub type StreamedBody = UnsyncBoxBody<Bytes, io::Error>;

/// Another protocol on the same port. It handles all HTTP/2 connections and some paths of HTTP/1.1.
pub trait SharedPortProtocol: Debug + Send + Sync {
    /// True if this protocol handles requests for `path`. Such a request ends when its client closes the sending side.
    fn serves_path(&self, path: &str) -> bool;

    /// Handles a request over HTTP/1.1.
    fn respond(
        &self,
        request: Request<Incoming>,
        client: &Arc<ClientInfo>,
    ) -> BoxFuture<'static, Response<StreamedBody>>;

    /// Serves a client over HTTP/2 until it disconnects or `stop` becomes true.
    fn serve_http2(
        &self,
        connection: AcceptedConnection,
        stop: watch::Receiver<bool>,
    ) -> BoxFuture<'static, ()>;
}

/// An extension of a response with status 101. It takes over the connection after the response has been sent, and
/// continues in another protocol.
#[derive(Clone)]
pub struct ProtocolUpgrade(Arc<Mutex<Option<UpgradeHandler>>>);

/// Receives the connection, the data that the client has already sent in the new protocol, and the stop signal.
type UpgradeHandler = Box<
    dyn FnOnce(WriteTimeout<Stream>, Bytes, watch::Receiver<bool>) -> BoxFuture<'static, ()> + Send,
>;

impl ProtocolUpgrade {
    /// Creates an upgrade that continues with `handler`.
    pub fn new(
        handler: impl FnOnce(
            WriteTimeout<Stream>,
            Bytes,
            watch::Receiver<bool>,
        ) -> BoxFuture<'static, ()>
        + Send
        + 'static,
    ) -> Self {
        Self(Arc::new(Mutex::new(Some(Box::new(handler)))))
    }

    pub(crate) fn take(&self) -> Option<UpgradeHandler> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}

impl Debug for ProtocolUpgrade {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("ProtocolUpgrade")
    }
}
