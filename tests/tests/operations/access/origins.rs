//! Protection from web pages: a page cannot use a node on behalf of its visitor, unless the node itself served the page
//! or its origin is allowed.

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use harness::{
    TIMEOUT,
    http::{Response, send},
    wait_until,
};

use crate::{
    operations::access::{
        rights::{ENTRY_POINTS, SYSTEMS},
        users::{ROOT_PASSWORD, auth_header, with_users},
    },
    support::steady::start_node,
};

const EVIL: &str = "origin: http://evil.example.org\r\n";
const BROWSER: &str = "accept-language: en\r\n";
const APP: &str = "https://app.example.org";

/// Sends a request with this `Host` header.
fn request(port: u16, host: &str, method: &str, path: &str, headers: &str) -> Response {
    send(port, method, path, &format!("host: {host}\r\n{headers}"), "{}")
}

#[test]
fn cross_origin_pages_cannot_use_any_system() {
    for (system, _) in SYSTEMS {
        let (cluster, port) = start_node(system, &[]);
        let own = format!("127.0.0.1:{port}");
        let refused = |host: &str, method, path, headers: &str| {
            let response = request(port, host, method, path, headers);
            assert!(response.header("access-control-allow-origin").is_none(), "{response:?}");
            (response.status, response.code().to_owned())
        };
        let by = |code: &str| (403, code.to_owned());
        for (method, path) in [
            ("GET", "/"),
            ("GET", "/metrics"),
            ("GET", "/status"),
            ("POST", "/members"),
            ("POST", "/token"),
            ("GET", "/nothing"),
            ("GET", "/play/"),
            ("POST", "/v3/kv/put"),
            ("OPTIONS", "/members"),
        ] {
            let what = format!("{system} {method} {path}");
            // The page's owner makes its host name resolve to the node (DNS rebinding).
            assert_eq!(refused("evil.example.org", method, path, BROWSER), by("host"), "{what}");
            assert_eq!(refused(&own, method, path, EVIL), by("origin"), "{what}");
            let other_port = "origin: http://localhost:8000\r\nsec-fetch-site: same-site\r\n";
            assert_eq!(refused(&own, method, path, other_port), by("origin"), "{what}");
            let picture = "sec-fetch-site: cross-site\r\nsec-fetch-mode: no-cors\r\n";
            assert_eq!(refused(&own, method, path, picture), by("origin"), "{what}");
        }
        // Links can be followed, and programs and the node's own pages still work.
        let link = "sec-fetch-site: cross-site\r\nsec-fetch-mode: navigate\r\n";
        for (host, headers) in [
            (&*own, link),
            (&*own, &*format!("origin: http://{own}\r\n")),
            (&*own, "sec-fetch-site: same-origin\r\n"),
            ("localhost", BROWSER),
            ("node1:3000", BROWSER),
            ("db.home.arpa", BROWSER),
            ("archipel.shop.svc.cluster.local", BROWSER),
            ("db.lan", "user-agent: curl/8.5.0\r\n"),
        ] {
            let response = request(port, host, "GET", "/status", headers);
            assert_eq!(response.status, 200, "{system} {host} {headers}");
        }
        // Load balancers and schedulers may use any host name.
        for path in ["/health", "/livez", "/readyz", "/ready"] {
            assert_eq!(
                request(port, "probe.example.org", "GET", path, BROWSER).status,
                200,
                "{path}"
            );
        }
        // A page cannot set `sec-program`, so a request with that header may use any host name.
        let headers = format!("{BROWSER}sec-program: test\r\n");
        let program = request(port, "db.example.org", "GET", "/status", &headers);
        assert_eq!(program.status, 200, "{program:?}");
        // The log names the option for the first refusal of each kind.
        let advice =
            ["--allow-origins evil.example.org.", "--allow-origins http://evil.example.org."];
        let log = || cluster.nodes[0].lines();
        wait_until("the refusals are logged", || advice.iter().all(|text| log().contains(text)));
        assert_eq!(log().matches("status 403").count(), 2, "{}", log());
    }
}

#[test]
fn a_link_on_a_page_cannot_take_a_task() {
    let (_node, port) = start_node("queue", &[]);
    assert_eq!(send(port, "POST", "/task", "", r#"{"type":"a","payload":1}"#).status, 202);
    let link = "sec-fetch-site: cross-site\r\nsec-fetch-mode: navigate\r\n";
    // Without TLS, browsers send fewer headers.
    let picture = "user-agent: Mozilla/5.0\r\naccept-language: en\r\n";
    for headers in [link, picture] {
        let response = request(port, "192.0.2.7:3000", "GET", "/dequeue", headers);
        assert_eq!((response.status, response.code()), (403, "origin"), "{headers}");
    }
    let typed = request(port, "localhost", "GET", "/dequeue", "sec-fetch-site: none\r\n");
    assert_eq!(typed.status, 200, "{typed:?}");
}

#[test]
fn allowed_origins_and_host_names_are_served() {
    for (system, _) in SYSTEMS {
        let options = ["--allow-origins", "db.example.org,https://app.example.org"];
        let (_node, port) = start_node(system, &options);
        let page = format!("origin: {APP}\r\n");
        let preflight_headers = format!(
            "{page}access-control-request-method: PUT\r\naccess-control-request-headers: content-type, x-serial\r\n"
        );
        let response =
            request(port, "db.example.org:3000", "OPTIONS", "/anything", &preflight_headers);
        assert_eq!(response.status, 204, "{response:?}");
        for (name, value) in [
            ("access-control-allow-origin", APP),
            ("access-control-allow-methods", "PUT"),
            ("access-control-allow-headers", "content-type, x-serial"),
            ("access-control-allow-credentials", "true"),
        ] {
            assert_eq!(response.header(name), Some(value));
        }
        // The page can read errors too.
        for path in ["/status", "/nothing"] {
            let response = request(port, "db.example.org", "GET", path, &page);
            assert_eq!(response.header("access-control-allow-origin"), Some(APP), "{response:?}");
        }
        assert_eq!(request(port, "db.example.org", "POST", "/members", EVIL).code(), "origin");
    }
}

#[test]
fn authentication_replaces_the_host_check_but_not_the_origin_check() {
    let (_node, port) = start_node("kv", &[]);
    assert_eq!(request(port, "db.example.org", "GET", "/kv", BROWSER).code(), "host");
    with_users(port);
    let root = auth_header("root", ROOT_PASSWORD);
    assert_eq!(
        request(port, "db.example.org", "GET", "/kv", &format!("{root}{BROWSER}")).status,
        200
    );
    // A browser adds a saved password by itself, so a valid login does not exempt a request from the origin check.
    let response =
        request(port, "localhost", "POST", "/v3/auth/user/add", &format!("{root}{EVIL}"));
    assert_eq!((response.status, response.code()), (403, "origin"));
}

#[test]
fn no_server_serves_cross_origin_pages() {
    for entry in ENTRY_POINTS {
        let (_node, port) = entry.start(&[]);
        let is_heard = |text: String| {
            let mut stream = TcpStream::connect(("127.0.0.1", port + entry.offset)).unwrap();
            let _ = stream.write_all(text.as_bytes());
            entry.count_responses(&mut stream, 1, TIMEOUT) > 0
        };
        assert!(is_heard(entry.request("")), "{}", entry.server);
        if entry.offset == 0 {
            assert!(
                !is_heard(entry.request(&format!("connection: close\r\n{EVIL}"))),
                "{}",
                entry.server
            );
            continue;
        }
        // A page could put commands of another protocol into the body of an HTTP request. They must not be executed.
        for begin in ["POST / HTTP/1.1", "GET / HTTP/1.1\r\nHost: localhost"] {
            let text = format!("{begin}\r\ncontent-length: 99\r\n\r\n{}", entry.request(""));
            assert!(!is_heard(text), "{}: {begin}", entry.server);
        }
    }
}

#[test]
fn http_2_has_the_same_origin_checks_as_http_1() {
    let (_node, port) = start_node("kv", &[]);
    let request = |headers: &[(&str, &str)]| {
        let text = |text: &str| [&[text.len() as u8], text.as_bytes()].concat();
        // GET, http, the path and the authority, in HPACK without a dynamic table.
        let begin = [&[0x82, 0x86, 4][..], &text("/status"), &[1], &text("localhost")].concat();
        let headers =
            headers.iter().map(|(name, value)| [&[0], &*text(name), &*text(value)].concat());
        let block = [begin, headers.collect::<Vec<_>>().concat()].concat();
        let frame = [&[0, 0, block.len() as u8, 1, 5, 0, 0, 0, 1], &block[..]].concat();
        let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").unwrap();
        stream.write_all(&frame).unwrap();
        let mut response = Vec::new();
        let mut piece = [0; 4096];
        while !response.ends_with(b"}\n") {
            let count = stream.read(&mut piece).unwrap();
            assert!(count > 0, "{}", String::from_utf8_lossy(&response));
            response.extend_from_slice(&piece[..count]);
        }
        String::from_utf8_lossy(&response).into_owned()
    };
    assert!(request(&[]).contains("processId"));
    for content in ["text/plain", "application/grpc"] {
        let refused = request(&[("origin", "http://evil.example.org"), ("content-type", content)]);
        assert!(refused.contains(r#""code":"origin""#), "{refused}");
    }
}
