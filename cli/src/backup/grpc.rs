//! gRPC connections with the same TLS and login options as HTTP.

use std::{
    error::Error,
    future::Future,
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use client::{ConnectOptions, Stream, describe_io_error};
use hyper_util::rt::TokioIo;
use tonic::{
    codegen::{Service, http::Uri},
    transport::{Channel, Endpoint},
};

/// The ALPN name of HTTP/2, which gRPC needs.
const HTTP2: &str = "h2";

/// Connects to `address`, which is `host:port`.
///
/// # Errors
/// The reason as text, if the connection fails.
pub(super) async fn channel(
    address: &str,
    entry: &ConnectOptions,
    timeout: Duration,
) -> Result<Channel, String> {
    // The scheme is irrelevant: `Connector` makes the connection and decides about TLS.
    let endpoint = Endpoint::from_shared(format!("http://{address}"));
    let endpoint = endpoint.map_err(|error| error.to_string())?.connect_timeout(timeout);
    let connector = Connector { address: address.into(), entry: entry.clone() };
    endpoint.connect_with_connector(connector).await.map_err(|error| root_cause(&error))
}

/// Finds the innermost error; the outer ones only say that there was one.
fn root_cause(error: &(dyn Error + 'static)) -> String {
    match (error.source(), error.downcast_ref::<io::Error>()) {
        (_, Some(error)) => describe_io_error(error),
        (Some(inner), None) => root_cause(inner),
        (None, None) => error.to_string(),
    }
}

/// Opens connections for a tonic channel.
struct Connector {
    address: Arc<str>,
    entry: ConnectOptions,
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Stream>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let address = Arc::clone(&self.address);
        let entry = self.entry.clone();
        Box::pin(async move { entry.connect(&address, Some(HTTP2)).await.map(TokioIo::new) })
    }
}
