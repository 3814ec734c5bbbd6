//! Access control: using the controls requires the token. Browsers allow only the cluster's own pages to use it.

use std::{fmt, str::FromStr};

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use hyper::{
    HeaderMap,
    header::{AUTHORIZATION, HOST, HeaderValue, ORIGIN},
};

/// The port and the secret token of the controls, written as `PORT-TOKEN`.
#[derive(Clone, PartialEq, Eq)]
pub struct Access {
    /// The port on 127.0.0.1.
    pub port: u16,
    token: String,
}

impl Access {
    /// Access at this port, with a new token.
    pub fn new(port: u16) -> Self {
        Self { port, token: BASE64_URL_SAFE_NO_PAD.encode(host_io::random_secret::<16>()) }
    }

    /// The value of the header `authorization`.
    pub fn authorization(&self) -> String {
        format!("Bearer {}", self.token)
    }

    /// True if a request has the token.
    pub fn allows(&self, headers: &HeaderMap) -> bool {
        let expected = self.authorization();
        let sent = headers.get(AUTHORIZATION).map(HeaderValue::as_bytes).unwrap_or_default();
        // Constant-time comparison: its duration does not reveal the first byte that differs.
        let differences = expected.bytes().zip(sent).fold(0, |all, (one, two)| all | (one ^ two));
        sent.len() == expected.len() && differences == 0
    }
}

impl fmt::Display for Access {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}", self.port, self.token)
    }
}

/// The output leaves out the token.
impl fmt::Debug for Access {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Access at port {}", self.port)
    }
}

impl FromStr for Access {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (port, token) = text.trim().split_once('-').ok_or(())?;
        let is_token = BASE64_URL_SAFE_NO_PAD.decode(token).is_ok_and(|bytes| bytes.len() == 16);
        if !is_token {
            return Err(());
        }
        let port = port.parse().map_err(|_| ())?;
        Ok(Self { port, token: token.to_owned() })
    }
}

/// Where a request comes from.
#[derive(Debug, PartialEq, Eq)]
pub enum Sender {
    /// A program, which sends no origin.
    Program,
    /// A page of the cluster.
    OwnPage(HeaderValue),
    /// A page of another site, or a request for a host name other than this machine's (DNS rebinding).
    Foreign,
}

/// Tells who sends a request. `client_ports` are those of the nodes, which serve the page.
pub fn sender(headers: &HeaderMap, client_ports: &[u16]) -> Sender {
    let text = |name| headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok());
    let is_here = |host: &str| matches!(host, "localhost" | "127.0.0.1");
    let host = text(HOST).unwrap_or_default();
    if !is_here(host.rsplit_once(':').map_or(host, |(name, _)| name)) {
        return Sender::Foreign;
    }
    let Some(origin) = headers.get(ORIGIN) else {
        return Sender::Program;
    };
    let authority = text(ORIGIN)
        .and_then(|origin| {
            origin.strip_prefix("http://").or_else(|| origin.strip_prefix("https://"))
        })
        .and_then(|authority| authority.rsplit_once(':'));
    let is_own = authority.is_some_and(|(name, port)| {
        is_here(name) && port.parse().is_ok_and(|port| client_ports.contains(&port))
    });
    if is_own { Sender::OwnPage(origin.clone()) } else { Sender::Foreign }
}

#[cfg(test)]
mod tests {
    use hyper::{
        HeaderMap,
        header::{AUTHORIZATION, HOST, HeaderValue, ORIGIN},
    };

    use super::{Access, Sender, sender};

    #[test]
    fn only_the_token_gives_access() {
        let access = Access::new(1234);
        assert_eq!(access.to_string().parse(), Ok(access.clone()));
        let allows = |value: &str| {
            let value = HeaderValue::from_str(value).unwrap();
            access.allows(&HeaderMap::from_iter([(AUTHORIZATION, value)]))
        };
        assert!(allows(&access.authorization()));
        assert!(!access.allows(&HeaderMap::new()));
        for wrong in ["", "Bearer ", &Access::new(1234).authorization()] {
            assert!(!allows(wrong), "{wrong}");
        }
        for wrong in ["", "1234", "1234-", "1234-abc", "x-AAAAAAAAAAAAAAAAAAAAAA"] {
            assert_eq!(wrong.parse::<Access>(), Err(()), "{wrong}");
        }
    }

    #[test]
    fn only_pages_served_by_the_cluster_count_as_a_trusted_origin() {
        let of = |host: &'static str, origin: &'static str| {
            let mut headers = HeaderMap::from_iter([(HOST, HeaderValue::from_static(host))]);
            if !origin.is_empty() {
                headers.insert(ORIGIN, HeaderValue::from_static(origin));
            }
            sender(&headers, &[3001, 3002])
        };
        assert_eq!(of("localhost:9", ""), Sender::Program);
        for origin in ["http://localhost:3001", "http://127.0.0.1:3002", "https://localhost:3002"] {
            assert_eq!(of("127.0.0.1:9", origin), Sender::OwnPage(origin.parse().unwrap()));
        }
        for origin in [
            "null",
            "http://localhost",
            "http://localhost:3003",
            "http://example.org:3001",
            "http://localhost.example.org:3001",
        ] {
            assert_eq!(of("localhost:9", origin), Sender::Foreign, "{origin}");
        }
        assert_eq!(of("example.org:9", ""), Sender::Foreign);
    }
}
