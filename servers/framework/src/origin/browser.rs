//! Distinguishes browsers from other programs by the headers that a page cannot remove from its requests.
//!
//! A page can give most headers any value, even an empty one, and in Firefox that includes `User-Agent`. But it cannot
//! remove a header that the browser adds, and it cannot add a header that begins with `Sec-` (forbidden request-headers
//! of the Fetch standard). `tests/tests/browser/dns_rebinding.rs` tests all of this in Chromium and Firefox.

use hyper::{
    HeaderMap,
    header::{
        ACCEPT, ACCEPT_ENCODING, ACCEPT_LANGUAGE, CONNECTION, ORIGIN, SEC_WEBSOCKET_KEY, USER_AGENT,
    },
};

/// False if the request certainly does not come from a browser. When in doubt, assumes a browser.
pub(super) fn may_be_browser(headers: &HeaderMap) -> bool {
    let has = |name| headers.contains_key(name);
    if has("sec-program") {
        return false;
    }
    // Browsers send both of these or neither. The `fetch` of Node.js sends the mode alone, and `Accept-Language`.
    if has("sec-fetch-site") || has("sec-fetch-mode") {
        return has("sec-fetch-site");
    }
    // Every browser's user agent contains `Gecko`. Programs such as PowerShell copy only the `Mozilla/` prefix.
    let names_engine = |agent: &[u8]| agent.windows(5).any(|word| word == b"Gecko");
    // Libraries for WebSockets often send an origin.
    headers.contains_key(ACCEPT_LANGUAGE)
        || is_shaped_like_firefox(headers)
        || headers.get_all(USER_AGENT).iter().any(|agent| names_engine(agent.as_bytes()))
        || headers.contains_key(ORIGIN) && !headers.contains_key(SEC_WEBSOCKET_KEY)
}

/// Firefox without preferred languages sends only headers that libraries also send. But a page cannot change the order
/// of these three headers, and Python's libraries use other orders. The header map preserves the order of the request.
fn is_shaped_like_firefox(headers: &HeaderMap) -> bool {
    let mut names = headers.keys();
    let is_in_order =
        [USER_AGENT, ACCEPT, ACCEPT_ENCODING].iter().all(|wanted| names.any(|name| name == wanted));
    // wget uses the same order, but capitalises `Keep-Alive`.
    is_in_order && headers.get(CONNECTION).is_some_and(|value| value == "keep-alive")
}

#[cfg(test)]
mod tests {
    use hyper::header::{HeaderName, HeaderValue};

    use super::may_be_browser;

    fn is_refused(headers: &[(&'static str, &'static str)]) -> bool {
        let pair =
            |&(name, value)| (HeaderName::from_static(name), HeaderValue::from_static(value));
        may_be_browser(&headers.iter().map(pair).collect())
    }

    #[test]
    fn programs_are_recognized_without_an_option() {
        let gzip = ("accept-encoding", "gzip, deflate");
        for headers in [
            &[][..],
            &[("user-agent", "curl/8.5.0"), ("accept", "*/*")],
            &[("user-agent", "Prometheus/2.53.0"), gzip],
            &[
                ("user-agent", "python-requests/2.31.0"),
                gzip,
                ("accept", "*/*"),
                ("connection", "keep-alive"),
            ],
            &[("user-agent", "Wget/1.21.3"), ("accept", "*/*"), gzip, ("connection", "Keep-Alive")],
            &[("user-agent", "node"), ("accept-language", "*"), ("sec-fetch-mode", "cors"), gzip],
            &[("user-agent", "Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.4.1"), gzip],
            &[("origin", "http://db.lan"), ("sec-websocket-key", "a")],
            &[("accept-language", "en"), ("sec-program", "mine")],
        ] {
            assert!(!is_refused(headers), "{headers:?}");
        }
    }

    #[test]
    fn one_sign_of_a_browser_is_enough() {
        let safari =
            "Mozilla/5.0 (Macintosh) AppleWebKit/605.1.15 (KHTML, like Gecko) Safari/605.1.15";
        for headers in [
            &[("user-agent", "curl/8.5.0"), ("accept-language", "")][..],
            &[
                ("user-agent", "curl/8.5.0"),
                ("accept", ""),
                ("accept-encoding", "identity"),
                ("connection", "keep-alive"),
            ],
            &[("user-agent", "curl/8.5.0"), ("origin", "http://evil.example.org")],
            &[
                ("user-agent", safari),
                ("origin", "http://evil.example.org"),
                ("sec-websocket-key", "a"),
            ],
            &[("sec-fetch-site", "same-origin"), ("sec-fetch-mode", "cors")],
        ] {
            assert!(is_refused(headers), "{headers:?}");
        }
    }
}
