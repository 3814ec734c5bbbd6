//! TLS handshakes with clients, and a log of refused clients.

use std::{
    collections::BTreeMap,
    io,
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError, atomic::Ordering},
    time::Duration,
};

use tls::{Certificate, Credentials};
use tokio::{net::TcpStream, time::Instant};
use tokio_rustls::TlsAcceptor;

use crate::{
    client_info::ClientInfo, node_server::CommonServer, rate_limiter::RateLimiter,
    server::refuse_client, stream::Stream,
};

/// The same refusal is logged again only after this time, so that a client that keeps trying does not fill the log.
const REPEAT_INTERVAL: Duration = Duration::from_secs(60);
/// The number of recent refusals that are remembered to suppress duplicate log lines.
const LOGGED_MAX: usize = 1024;

/// An accepted connection of a client.
pub struct AcceptedConnection {
    /// The connection.
    pub stream: Stream,
    /// The client.
    pub client: Arc<ClientInfo>,
    /// True if the client has chosen HTTP/2.
    pub wants_http2: bool,
}

/// Refusals that were logged recently.
#[derive(Debug, Default)]
pub struct RefusalLog(Mutex<BTreeMap<String, Instant>>);

/// Performs the TLS handshake with a client; `None` if it fails. A client that does not use TLS gets
/// `plaintext_response`.
pub async fn accept_tls(
    stream: TcpStream,
    server: &CommonServer,
    credentials: &Credentials,
    plaintext_response: &[u8],
) -> Option<AcceptedConnection> {
    let address = stream.peer_addr().ok()?.ip();
    let mut first = [0];
    if stream.peek(&mut first).await.ok()? == 0 {
        return None;
    }
    let accepted = if tls::is_tls(&first) {
        TlsAcceptor::from(credentials.for_clients()).accept(stream).into_fallible().await
    } else {
        Err((tls::plaintext_error(), stream))
    };
    let tls = match accepted {
        Ok(tls) => tls,
        Err((error, stream)) => {
            server.record_refusal(address, &error);
            // A TLS client has already been sent the reason, so it gets no further response. The connection still stays
            // open for a moment, so that the client receives the reason.
            let is_plaintext = !tls::is_tls(&first);
            refuse_client(stream, if is_plaintext { plaintext_response } else { b"" }).await;
            return None;
        }
    };
    let (_, state) = tls.get_ref();
    let certificate = state.peer_certificates().and_then(|chain| chain.first());
    let certificate =
        certificate.and_then(|certificate| Certificate::read(certificate)).map(Arc::new);
    let wants_http2 = state.alpn_protocol() == Some(b"h2");
    let stream = Stream::Right(Box::new(tls));
    let client = ClientInfo {
        address: Some(address),
        certificate,
        rate_limiter: server.rate_limiter_of(address),
    };
    Some(AcceptedConnection { stream, client: Arc::new(client), wants_http2 })
}

impl CommonServer {
    /// The rate limiter of an address; `None` if requests are not limited.
    pub fn rate_limiter_of(&self, address: IpAddr) -> Option<Arc<RateLimiter>> {
        let per_second = self.limits.requests_per_second_max?;
        Some(self.rate_limiters.limiter_of(address, per_second))
    }

    /// Counts and logs a refused client.
    fn record_refusal(&self, address: IpAddr, error: &io::Error) {
        self.traffic.refused_connections.fetch_add(1, Ordering::Relaxed);
        // If the error is not a TLS failure, the client has simply disconnected.
        let Some(reason) = tls::describe_error(error) else {
            return;
        };
        self.log_refusal(format!("A client at {address} was refused: {reason}."));
    }

    /// Logs why a client was refused, unless the same sentence was logged recently.
    pub fn log_refusal(&self, sentence: String) {
        if self.refusals.should_log(&sentence, Instant::now()) {
            tracing::warn!("{sentence}");
        }
    }
}

impl RefusalLog {
    fn should_log(&self, sentence: &str, now: Instant) -> bool {
        let mut logged = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        logged.retain(|_, at| now.duration_since(*at) < REPEAT_INTERVAL);
        if logged.len() >= LOGGED_MAX || logged.contains_key(sentence) {
            return false;
        }
        logged.insert(sentence.to_owned(), now);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::{Instant, REPEAT_INTERVAL, RefusalLog};

    #[test]
    fn the_same_refusal_is_logged_once_a_minute() {
        let refusals = RefusalLog::default();
        let now = Instant::now();
        let should_log = |sentence, now| refusals.should_log(sentence, now);
        assert!(should_log("a", now) && !should_log("a", now) && should_log("b", now));
        assert!(should_log("a", now + REPEAT_INTERVAL));
    }
}
