//! Finds out which web page has sent a request, if any.

use std::{net::IpAddr, sync::Once};

use hyper::{
    HeaderMap, Method, StatusCode,
    header::{ACCEPT_LANGUAGE, HOST, HeaderName, HeaderValue, ORIGIN, REFERER, USER_AGENT},
    http::request::Parts,
};

use super::{ALLOW_ORIGINS_OPTION, log_first_refusal};
use crate::error::ApiError;

/// The relation between the page's site and this server. Browsers send it only over TLS and to this machine.
const SITE: HeaderName = HeaderName::from_static("sec-fetch-site");
/// The purpose of the request.
const MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");

/// The origin that is sent for pages that hide their real origin.
const NULL_ORIGIN: HeaderValue = HeaderValue::from_static("null");

fn text<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}

/// The origin of the page that has sent a request. `None` if it is one of the node's own pages, or if another program
/// has sent the request.
pub(super) fn foreign_origin(head: &Parts) -> Option<HeaderValue> {
    let headers = &head.headers;
    let site = text(headers, &SITE);
    if matches!(site, Some("same-origin" | "none")) {
        return None;
    }
    let host = head.uri.authority().map(|authority| authority.as_str());
    let host = host.or_else(|| text(headers, &HOST)).unwrap_or_default();
    let is_own = |address: &str| {
        authority(address).is_some_and(|authority| authority.eq_ignore_ascii_case(host))
    };
    match headers.get(ORIGIN) {
        Some(origin) if origin.to_str().is_ok_and(is_own) => None,
        Some(origin) => Some(origin.clone()),
        None if site.is_some() => Some(NULL_ORIGIN),
        // Over plain HTTP to another machine, browsers send neither `Origin` nor `Sec-Fetch-Site` for links and images,
        // so fall back to `Referer`.
        None if is_read(head) && is_browser(headers) => {
            let is_own_page = text(headers, &REFERER).is_some_and(is_own);
            (!is_own_page).then_some(NULL_ORIGIN)
        }
        None => None,
    }
}

/// True if the user follows a link, or a page embeds content that it cannot read.
pub(super) fn is_navigation(head: &Parts) -> bool {
    let is_displayed = text(&head.headers, &MODE).is_none_or(|mode| mode == "navigate");
    is_read(head) && !head.headers.contains_key(ORIGIN) && is_displayed
}

fn is_read(head: &Parts) -> bool {
    matches!(head.method, Method::GET | Method::HEAD)
}

/// True for browsers. Some other programs send the same `User-Agent`, but no `Accept-Language`.
fn is_browser(headers: &HeaderMap) -> bool {
    let is_named = text(headers, &USER_AGENT).is_some_and(|agent| agent.starts_with("Mozilla/"));
    is_named && headers.contains_key(ACCEPT_LANGUAGE)
}

/// The `host:port` of a URL.
fn authority(url: &str) -> Option<&str> {
    url.split_once("://")?.1.split('/').next()
}

/// Removes the default port, as browsers do.
pub(super) fn without_default_port(origin: &str) -> &str {
    let port = if origin.starts_with("https://") { ":443" } else { ":80" };
    origin.strip_suffix(port).unwrap_or(origin)
}

/// True if `origin` belongs to the server at `address`. Pages served by one member may use another member, because they
/// fail over when their node fails.
pub(super) fn is_same_site(address: &str, origin: &str) -> bool {
    let Some(authority) = authority(origin) else {
        return false;
    };
    let is_here = is_this_machine(address) && is_this_machine(authority);
    authority.eq_ignore_ascii_case(address) || is_here && port(address) == port(authority)
}

fn port(address: &str) -> Option<&str> {
    address.rsplit_once(':').map(|(_, port)| port)
}

fn is_this_machine(address: &str) -> bool {
    let host = super::host::without_port(address);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

pub(super) fn foreign_page_error(origin: &HeaderValue) -> ApiError {
    let message = match origin.to_str() {
        Ok(origin) if origin != "null" => format!(
            "Pages of {origin} may not send requests to this node. If you trust them, start the node with \
             {ALLOW_ORIGINS_OPTION} {origin}."
        ),
        _ => format!(
            "Pages of unknown origin may not send requests to this node. If you trust this page, serve it from an \
             origin that you allow with {ALLOW_ORIGINS_OPTION}."
        ),
    };
    static FIRST: Once = Once::new();
    FIRST.call_once(|| log_first_refusal(&message));
    ApiError::new(StatusCode::FORBIDDEN, "origin", message)
}

#[cfg(test)]
mod tests {
    use hyper::{Request, http::request::Parts};

    use super::{foreign_origin, is_navigation, is_same_site};

    fn request(method: &str, headers: &[(&str, &str)]) -> Parts {
        let request = Request::builder().method(method).uri("/").header("host", "node1:3001");
        let request =
            headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        request.body(()).unwrap().into_parts().0
    }

    fn origin(method: &str, headers: &[(&str, &str)]) -> Option<String> {
        foreign_origin(&request(method, headers)).map(|origin| origin.to_str().unwrap().to_owned())
    }

    #[test]
    fn programs_and_own_pages_have_no_foreign_origin() {
        for headers in [
            &[][..],
            &[("user-agent", "Mozilla/5.0 (Windows NT; ...) PowerShell/7")],
            &[("sec-fetch-mode", "cors"), ("accept-language", "*"), ("user-agent", "node")],
            &[("origin", "http://node1:3001")],
            &[("origin", "https://NODE1:3001")],
            &[("sec-fetch-site", "same-origin"), ("origin", "https://chat.example.org")],
            &[("sec-fetch-site", "none")],
        ] {
            assert_eq!(origin("GET", headers), None, "{headers:?}");
            assert_eq!(origin("POST", headers), None, "{headers:?}");
        }
    }

    #[test]
    fn a_foreign_page_is_recognized_by_its_headers() {
        let evil = Some("http://evil.example.org".to_owned());
        assert_eq!(origin("POST", &[("origin", "http://evil.example.org")]), evil);
        assert_eq!(origin("GET", &[("origin", "http://evil.example.org")]), evil);
        let null = Some("null".to_owned());
        assert_eq!(origin("POST", &[("origin", "null")]), null);
        // Different ports of one machine belong to the same site.
        for site in ["same-site", "cross-site"] {
            assert_eq!(origin("GET", &[("sec-fetch-site", site)]), null);
        }
        let browser = [("user-agent", "Mozilla/5.0"), ("accept-language", "en")];
        assert_eq!(origin("GET", &browser), null);
        let own_page = [browser[0], browser[1], ("referer", "http://node1:3001/play/")];
        assert_eq!(origin("GET", &own_page), None);
    }

    #[test]
    fn only_a_get_request_in_navigate_mode_counts_as_navigation() {
        let site = ("sec-fetch-site", "cross-site");
        assert!(is_navigation(&request("GET", &[site, ("sec-fetch-mode", "navigate")])));
        assert!(!is_navigation(&request("POST", &[site, ("sec-fetch-mode", "navigate")])));
        assert!(!is_navigation(&request("GET", &[site, ("sec-fetch-mode", "no-cors")])));
        assert!(!is_navigation(&request("GET", &[("origin", "http://evil.example.org")])));
    }

    #[test]
    fn pages_served_by_one_member_may_use_another_member() {
        let members = ["127.0.0.1:3001", "node2.example.org:3000"];
        let is_of_member = |origin| members.iter().any(|member| is_same_site(member, origin));
        for member_origin in
            ["http://localhost:3001", "http://127.0.0.1:3001", "https://node2.example.org:3000"]
        {
            assert!(is_of_member(member_origin), "{member_origin}");
        }
        for foreign in [
            "null",
            "http://localhost:8000",
            "http://127.0.0.1.evil.org:3001",
            "http://node2.example.org",
        ] {
            assert!(!is_of_member(foreign), "{foreign}");
        }
    }
}
