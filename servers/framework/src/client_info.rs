//! [`ClientInfo`]: what a connection reveals about its client.

use std::{net::IpAddr, sync::Arc};

use tls::Certificate;

use crate::rate_limiter::RateLimiter;

/// What a connection reveals about its client.
#[derive(Clone, Debug, Default)]
pub struct ClientInfo {
    /// The client's IP address.
    pub address: Option<IpAddr>,
    /// The client's certificate, if it has sent one.
    pub certificate: Option<Arc<Certificate>>,
    /// The rate limiter of the client's address, if requests are limited.
    pub rate_limiter: Option<Arc<RateLimiter>>,
}

impl ClientInfo {
    /// The common name in the certificate.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        self.certificate.as_ref()?.name.as_deref()
    }

    /// True if the certificate is that of a node.
    #[must_use]
    pub fn is_node(&self) -> bool {
        self.certificate.as_ref().is_some_and(|certificate| certificate.is_for_servers)
    }

    /// Waits until the rate limit allows another request on an open connection or stream. True if it had to wait.
    pub async fn throttle(&self) -> bool {
        match &self.rate_limiter {
            Some(pace) => pace.wait().await,
            None => false,
        }
    }
}
