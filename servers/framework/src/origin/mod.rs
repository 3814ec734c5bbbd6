//! Protects a node against requests from foreign web pages: which host names it accepts, and which pages may use it.
//!
//! A browser lets any page send requests, and adds stored passwords and certificates to them. Pages cannot change two
//! headers: `Host` contains the name by which the node was reached, and `Origin` or `Sec-Fetch-Site` tells where the
//! page is from. Other programs usually send only `Host`.
//!
//! ```text
//!   request ─▶ Host: a name of this node? ─▶ Origin: an allowed page? ─▶ the server ─▶ response with CORS headers
//!                 │ no                          │ no
//!                 ▼                             ▼
//!              403 host                      403 origin
//! ```
//! The first check prevents DNS rebinding: after a page has been loaded, the owner of its domain could make the name
//! resolve to a node's address. The browser would then treat the node as the page's own server. Other programs are not
//! vulnerable to this attack, and may use any name.

mod browser;
mod cors;
mod host;
mod page;

use std::{collections::BTreeSet, convert::Infallible, fmt, str::FromStr};

use bytes::Bytes;
use http_body_util::Full;
use hyper::{Method, Request, Response, header::HeaderValue, http::request::Parts};

use crate::{error::ApiError, node_server::CommonServer, response::ApiResponse, route::find};

/// Beginnings of lines that every browser sends in a request with a body.
const HTTP_LINE_STARTS: [&[u8]; 2] = [b"post ", b"host:"];

/// True if a line looks like HTTP. Line-based protocols must then close the connection: a web page may have sent the
/// request, and the lines after it may be commands.
#[must_use]
pub fn is_http_line(line: &[u8]) -> bool {
    HTTP_LINE_STARTS.iter().any(|expected| {
        line.get(..expected.len()).is_some_and(|start| start.eq_ignore_ascii_case(expected))
    })
}

/// The command line option for more names and origins.
pub const ALLOW_ORIGINS_OPTION: &str = "--allow-origins";

/// Tells the operator about a refusal. Any page can cause refusals, so only the first of each kind is logged.
fn log_first_refusal(message: &str) {
    tracing::warn!(
        "A request was refused with status 403: {message} Further refusals are not logged."
    );
}

/// An allowed host name, or an origin whose pages are allowed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AllowedOrigin {
    host: String,
    /// The origin in the format of browsers; `None` if only the host name is allowed.
    origin: Option<String>,
}

impl FromStr for AllowedOrigin {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let lower = text.trim().to_ascii_lowercase();
        let (scheme, authority) = match lower.split_once("://") {
            Some((scheme, authority)) => (Some(scheme), authority.trim_end_matches('/')),
            None => (None, lower.as_str()),
        };
        let host = host::without_port(authority);
        let is_name = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte);
        if host.is_empty() || !host.bytes().all(is_name) {
            return Err(format!(
                "{text:?} is neither a host name, such as chat.example.org, nor an origin, such as \
                 https://app.example.org"
            ));
        }
        let origin = scheme.map(|scheme| format!("{scheme}://{authority}"));
        let origin = origin.map(|origin| page::without_default_port(&origin).to_owned());
        Ok(Self { host: host.to_owned(), origin })
    }
}

impl fmt::Display for AllowedOrigin {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.origin.as_ref().unwrap_or(&self.host))
    }
}

/// Allowed host names and origins, in addition to those of the cluster.
#[derive(Clone, Debug, Default)]
pub struct Origins {
    hosts: BTreeSet<String>,
    origins: BTreeSet<String>,
}

impl Origins {
    /// Collects the values of the command line option.
    #[must_use]
    pub fn new(allowed: &[AllowedOrigin]) -> Self {
        Self {
            hosts: allowed.iter().map(|allowed| allowed.host.clone()).collect(),
            origins: allowed.iter().filter_map(|allowed| allowed.origin.clone()).collect(),
        }
    }

    /// Checks a request to a server that is not a node. `address` is the server's own `host:port`.
    ///
    /// # Errors
    /// If the request must be refused.
    pub fn check(&self, head: &Parts, address: &str) -> Result<(), ApiError> {
        if let Some(host) = host::requested_host(head).filter(|host| !self.is_known_host(host)) {
            return Err(host::unknown_host(host));
        }
        match page::foreign_origin(head) {
            Some(origin)
                if !self.allows_origin(&origin, [address]) && !page::is_navigation(head) =>
            {
                Err(page::foreign_page_error(&origin))
            }
            _ => Ok(()),
        }
    }

    /// Like [`check_origin`], for a server that is not a node. Its `GET` requests must change nothing.
    pub(crate) async fn check_and_handle<F: Future<Output = ApiResponse>>(
        &self,
        head: Parts,
        address: &str,
        handle: impl FnOnce(Parts) -> F,
    ) -> Response<Full<Bytes>> {
        if let Err(error) = self.check(&head, address) {
            return error.into_api_response().into_response();
        }
        let allowed = page::foreign_origin(&head).filter(|origin| self.allows_origin(origin, []));
        if let Some(response) = allowed.as_ref().and_then(|origin| cors::preflight(&head, origin)) {
            return response.into_response();
        }
        let mut response = handle(head).await.into_response();
        if let Some(origin) = allowed {
            cors::allow_reading(response.headers_mut(), origin);
        }
        response
    }

    /// True if the host name is accepted independently of the members' names.
    fn is_known_host(&self, host: &str) -> bool {
        host::is_local(host) || self.hosts.contains(&host.to_ascii_lowercase())
    }

    /// True if pages of `origin` may use a cluster whose members have these addresses.
    fn allows_origin<'a>(
        &self,
        origin: &HeaderValue,
        members: impl IntoIterator<Item = &'a str>,
    ) -> bool {
        origin.to_str().is_ok_and(|origin| {
            self.origins.contains(origin)
                || members.into_iter().any(|address| page::is_same_site(address, origin))
        })
    }
}

/// False if [`check_origin`] would allow a request and add nothing to its response, whatever the node's options are.
#[must_use]
pub fn needs_origin_check(head: &Parts) -> bool {
    host::requested_host(head).is_some() || page::foreign_origin(head).is_some()
}

/// Checks a request, handles it if it is allowed, and adds CORS headers. Every HTTP request to a node passes through
/// this function or [`needs_origin_check`] first.
///
/// # Errors
/// Never.
pub async fn check_origin<R, B, F>(
    server: &CommonServer,
    request: Request<R>,
    into_body: impl FnOnce(Full<Bytes>) -> B,
    handle: impl FnOnce(Request<R>) -> F,
) -> Result<Response<B>, Infallible>
where
    F: Future<Output = Result<Response<B>, Infallible>>,
{
    let (head, body) = request.into_parts();
    match server.check_request(&head).await {
        Ok(allowed_origin) => {
            let mut response = handle(Request::from_parts(head, body)).await?;
            if let Some(origin) = allowed_origin {
                cors::allow_reading(response.headers_mut(), origin);
            }
            Ok(response)
        }
        Err(response) => {
            server.traffic.count(response.status());
            Ok(response.into_response().map(into_body))
        }
    }
}

impl CommonServer {
    /// Checks a request. Returns the foreign origin that may read the response, if there is one, or the response to
    /// send instead.
    async fn check_request(&self, head: &Parts) -> Result<Option<HeaderValue>, ApiResponse> {
        self.check_host(head).await.map_err(ApiError::into_api_response)?;
        let Some(origin) = page::foreign_origin(head) else {
            return Ok(None);
        };
        let membership = self.node.membership();
        let members = membership.members.values();
        if self.origins.allows_origin(&origin, members.map(|member| member.client_address.as_str()))
        {
            return match cors::preflight(head, &origin) {
                Some(response) => Err(response),
                None => Ok(Some(origin)),
            };
        }
        if page::is_navigation(head) && self.is_read_only(head) {
            return Ok(None);
        }
        Err(page::foreign_page_error(&origin).into_api_response())
    }

    async fn check_host(&self, head: &Parts) -> Result<(), ApiError> {
        let Some(host) =
            host::requested_host(head).filter(|host| !self.origins.is_known_host(host))
        else {
            return Ok(());
        };
        // With TLS or authentication, a rebound name is harmless: browsers do not send passwords or certificates to
        // another name.
        let is_known = host::is_probe(head)
            || self.speaks_tls()
            || host::is_member(host, &self.node.membership())
            || !self.system.user_store().await?.has_root_access(None)?;
        if is_known { Ok(()) } else { Err(host::unknown_host(host)) }
    }

    /// True unless the route changes something, which a few `GET` routes do.
    fn is_read_only(&self, head: &Parts) -> bool {
        let route_match = find(self.api, &Method::GET, head.uri.path());
        route_match.ok().is_none_or(|route_match| route_match.route.is_read_only)
    }
}

#[cfg(test)]
mod tests {
    use super::{AllowedOrigin, HeaderValue, Origins, is_http_line};

    #[test]
    fn an_allowed_name_permits_its_host_and_an_allowed_origin_also_permits_its_pages() {
        let allowed = ["Chat.example.org", "https://app.example.org:443/", "http://localhost:8000"];
        let allowed = allowed.map(|text| text.parse::<AllowedOrigin>().unwrap());
        assert_eq!(allowed[1].to_string(), "https://app.example.org");
        let origins = Origins::new(&allowed);
        assert!(
            origins.is_known_host("chat.example.org") && origins.is_known_host("app.example.org")
        );
        assert!(!origins.is_known_host("example.org"));
        let allows_origin = |origin| origins.allows_origin(&HeaderValue::from_static(origin), []);
        assert!(allows_origin("https://app.example.org") && allows_origin("http://localhost:8000"));
        for other in
            ["https://chat.example.org", "http://app.example.org", "http://localhost", "null"]
        {
            assert!(!allows_origin(other), "{other}");
        }
        for invalid in ["", "*", "https://", "a b", "a/b"] {
            assert!(invalid.parse::<AllowedOrigin>().is_err(), "{invalid}");
        }
    }

    #[test]
    fn lines_of_http_are_recognized() {
        assert!(
            is_http_line(b"POST / HTTP/1.1\r\n")
                && is_http_line(b"Host: a")
                && is_http_line(b"host:")
        );
        for line in [&b"put 0 0 60 1"[..], b"POSTPONE", b"PRIVMSG bo :Host: a", b"", b"po"] {
            assert!(!is_http_line(line), "{line:?}");
        }
    }
}
