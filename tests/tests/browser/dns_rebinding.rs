//! DNS rebinding in real browsers: a page's own host name resolves to a node, and the page poses as a non-browser
//! client.
//!
//! ```text
//!   browser ── evil.example.org ──▶ site ──┬─ /        the page
//!                                          ├─ /done    the page has sent everything
//!                                          └─ others   passed on to the node, byte for byte
//! ```

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    net::{TcpListener, TcpStream},
    process::{Command, Stdio},
    sync::mpsc::{self, Sender},
    thread,
};

use harness::{Folder, Process, TIMEOUT, command, require_program};

use crate::browser::chat::keyboard_and_screen_reader::start_chat;

/// Sends [`REQUESTS`] requests, in every way that lets a page read the response or change something.
const PAGE: &str = r#"<!doctype html><meta name="referrer" content="no-referrer"><script type="module">
const names = ['Accept', 'Accept-Encoding', 'Accept-Language', 'Connection', 'Host', 'Origin', 'Priority', 'Referer',
    'Sec-Fetch-Mode', 'Sec-Program', 'Sec-WebSocket-Key', 'User-Agent'];
const empty = Object.fromEntries(names.map((name) => [name, '']));
const curl = { 'User-Agent': 'curl/8.5.0', Accept: '*/*' };
const node = { 'User-Agent': 'node', 'Accept-Language': '*', 'Sec-Fetch-Mode': 'cors', 'Sec-Program': 'node' };
for (const headers of [{}, empty, curl, node]) {
    await fetch('/status?fetch', { headers });
    await fetch('/status?range', { headers: { ...headers, Range: 'bytes=0-' } });
    await fetch('/status?keepalive', { headers, keepalive: true });
    await fetch('/members', { headers, method: 'POST' });
    await new Promise((done) => {
        const request = new XMLHttpRequest();
        request.open('GET', '/status?xhr');
        Object.entries(headers).forEach(([name, value]) => request.setRequestHeader(name, value));
        request.onloadend = done;
        request.send();
    });
    const options = JSON.stringify({ headers });
    const script = `fetch('${location.origin}/status?worker', ${options}).then(() => postMessage(0))`;
    await new Promise((done) => { new Worker(URL.createObjectURL(new Blob([script]))).onmessage = done; });
}
await new Promise((done) => { new WebSocket(`ws://${location.host}/ws`).onclose = done; });
await fetch('/done');
</script>"#;
const REQUESTS: usize = 4 * 6 + 1;

const HOST: &str = "evil.example.org";

/// The head of a request with the node's status line; `None` when the page is done.
type Exchange = Option<(String, String)>;

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn no_page_in_chromium_can_pose_as_a_non_browser_client() {
    require_program("chromium");
    let folder = Folder::new("chromium");
    let mut chromium = command("chromium");
    // The debugging port keeps a headless browser running.
    chromium.args(["--headless", "--no-sandbox", "--no-proxy-server", "--remote-debugging-port=0"]);
    chromium.arg(format!("--host-resolver-rules=MAP {HOST} 127.0.0.1, MAP * ~NOTFOUND"));
    chromium.arg(format!("--user-data-dir={}", folder.join("profile").display()));
    every_request_is_refused(chromium.env("TMPDIR", folder.path()));
}

#[test]
#[ignore = "needs Firefox: `cargo xtask ci --only play` runs it"]
fn no_page_in_firefox_can_pose_as_a_non_browser_client() {
    require_program("firefox-esr");
    for languages in ["en", ""] {
        let folder = Folder::new("firefox");
        let preferences = format!(
            "user_pref('network.dns.forceResolve', '127.0.0.1'); user_pref('network.proxy.type', 0);\n\
             user_pref('intl.accept_languages', '{languages}');\n"
        );
        fs::write(folder.join("user.js"), preferences).unwrap();
        let mut firefox = command("firefox-esr");
        firefox.args(["--headless", "--no-remote", "--profile"]).arg(folder.path());
        every_request_is_refused(firefox.env("HOME", folder.path()).env("TMPDIR", folder.path()));
    }
}

/// Opens the page in the browser that this command starts.
fn every_request_is_refused(browser: &mut Command) {
    let chat = start_chat(&[]);
    let node = chat.nodes[0].client_port;
    let site = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{HOST}:{}/", site.local_addr().unwrap().port());
    let (sender, exchanges) = mpsc::channel();
    thread::spawn(move || {
        for stream in site.incoming().map_while(Result::ok) {
            let sender = sender.clone();
            thread::spawn(move || serve(&stream, node, &sender));
        }
    });
    let _browser = Process::start(browser.arg(url).stdout(Stdio::null()).stderr(Stdio::null()));
    let mut count = 0;
    while let Some((head, status)) = exchanges.recv_timeout(TIMEOUT).expect("the page goes on") {
        assert!(status.contains(" 403 "), "{status}{head}");
        count += 1;
    }
    assert_eq!(count, REQUESTS);
}

/// Responds to one request without a body.
fn serve(mut browser: &TcpStream, node: u16, exchanges: &Sender<Exchange>) {
    let lines = BufReader::new(browser).lines().map_while(Result::ok);
    let head: String =
        lines.take_while(|line| !line.is_empty()).map(|line| line + "\r\n").collect();
    let path = head.split(' ').nth(1).unwrap_or_default();
    if path == "/done" {
        let _ = exchanges.send(None);
    } else if !matches!(path, "" | "/" | "/favicon.ico") {
        let mut node = TcpStream::connect(("127.0.0.1", node)).unwrap();
        node.write_all(format!("{head}\r\n").as_bytes()).unwrap();
        let mut status = String::new();
        BufReader::new(node).read_line(&mut status).unwrap();
        let _ = exchanges.send(Some((head.clone(), status)));
    }
    let headers = "content-type: text/html\r\ncache-control: no-store\r\nconnection: close";
    let _ = write!(
        browser,
        "HTTP/1.1 200 OK\r\n{headers}\r\ncontent-length: {}\r\n\r\n{PAGE}",
        PAGE.len()
    );
}
