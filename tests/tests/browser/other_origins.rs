//! Requests from a page of another origin to a node, in a real browser.

use std::{
    io::{Read, Write},
    net::TcpListener,
    thread,
};

use harness::free_port;

use crate::browser::{
    chat::keyboard_and_screen_reader::{open, start_chat},
    drivers::chromium::Browser,
};

/// Serves an empty page on its own port.
fn serve_page() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        while let Ok((mut stream, _)) = listener.accept() {
            // The browser may open connections in advance and leave them unused.
            thread::spawn(move || {
                let _ = stream.read(&mut [0; 4096]);
                let head = "HTTP/1.1 200 OK\r\ncontent-type: text/html\r\ncontent-length: 7\r\nconnection: close";
                let _ = stream.write_all(format!("{head}\r\n\r\n<p></p>").as_bytes());
            });
        }
    });
    port
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_page_of_another_origin_needs_permission_to_read_or_write() {
    let page = serve_page();
    let origin = format!("http://127.0.0.1:{page}");
    let node = start_chat(&[]);
    let friend = start_chat(&["--allow-origins", &origin]);
    let mut browser = Browser::start();
    for node in [&node, &friend] {
        open(&mut browser, node);
    }
    browser.open(&origin);
    browser.wait_for("document.querySelector('p') !== null");
    // Nothing listens at these ports, so if the member were added, it would stay a learner.
    let [peer, client] = [free_port(), free_port()].map(|port| format!("127.0.0.1:{port}"));
    let member =
        serde_json::json!({ "name": "evil", "peerAddress": peer, "clientAddress": client });
    // Requests without a preflight: a simple request, a form, a WebSocket.
    let at = format!("http://127.0.0.1:{}", node.nodes[0].client_port);
    browser.evaluate(&format!(
        "fetch('{at}/members', {{ method: 'POST', mode: 'no-cors', body: '{member}' }}).then(() => 0)"
    ));
    browser.evaluate(&format!(
        "document.body.innerHTML = `<iframe name=there></iframe><form method=post enctype=text/plain target=there \
         action=\"{at}/leader/transfer\"><input name=a></form>`; document.forms[0].submit()"
    ));
    let reads =
        |at: &str, path: &str| format!("fetch('{at}{path}').then(it => it.json(), () => null)");
    assert!(browser.evaluate(&reads(&at, "/members")).is_null());
    let opens = |port| {
        format!(
            "new Promise(done => {{ const it = new WebSocket('ws://127.0.0.1:{port}/'); it.onopen = () => done(true); \
             it.onerror = () => done(false); }})"
        )
    };
    assert_eq!(browser.evaluate(&opens(node.nodes[0].client_port)), false);

    let at = format!("http://127.0.0.1:{}", friend.nodes[0].client_port);
    assert_eq!(browser.evaluate(&opens(friend.nodes[0].client_port)), true);
    let members = browser.evaluate(&reads(&at, "/members"));
    assert_eq!(members["members"].as_array().unwrap().len(), 1);
    // The page may also send requests with a preflight, and read why they were refused.
    let asks = format!(
        "fetch('{at}/members/nobody', {{ method: 'DELETE', headers: {{ 'x-serial': '1', 'x-client-id': 'a' }} }})\
         .then(it => it.json())"
    );
    assert_eq!(browser.evaluate(&asks)["code"], "no_such_member");

    open(&mut browser, &node);
    let members = browser.evaluate(&reads("", "/members"));
    assert_eq!(members["members"].as_array().unwrap().len(), 1, "{members}");
}
