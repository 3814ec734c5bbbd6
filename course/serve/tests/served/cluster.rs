//! Peers, the disk, and the services that a served program lacks.

use std::io::{BufRead, BufReader, Write};

use archipel_serve::{Config, Secret};
use harness::{free_port, wait_for, wait_until};
use serde_json::{Value, json};

use crate::{Served, connect, exchange, peer};

/// Starts `n0` or `n1` of a cluster of two, whose nodes listen for each other on `ports`.
fn start(node: usize, ports: [u16; 2]) -> Served {
    start_with(node, ports, |_| {})
}

fn start_with(node: usize, ports: [u16; 2], adjust: impl FnOnce(&mut Config)) -> Served {
    Served::start(|config| {
        adjust(config);
        config.name = format!("n{node}");
        config.peer_address.set_port(ports[node]);
        config.peers = vec![peer(&format!("n{}", 1 - node), ports[1 - node])];
    })
}

fn wait_for_link(node: &Served, peer: &str, is_connected: bool) {
    wait_until("the link has its state", || {
        node.send("GET /status", "", "").body["peers"][peer]["connected"] == is_connected
    });
}

/// Lets the program send a request, and returns the reply that it gets.
fn ask(node: &Served, dest: &str, body: &Value) -> Value {
    node.post("ask", &json!({ "dest": dest, "body": body })).body["answer"].take()
}

#[test]
fn peers_exchange_messages_and_reconnect() {
    let ports = [free_port(), free_port()];
    let first = start(0, ports);
    for _ in 0..2 {
        let second = start(1, ports);
        wait_for_link(&first, "n1", true);
        wait_for_link(&second, "n0", true);
        assert_eq!(ask(&first, "n1", &json!({ "type": "echo" }))["got"]["src"], "n0");
        // The request is forwarded with the client's name as `src`, and the other node replies to that client.
        let got = first.post("forward", &json!({ "dest": "n1" })).body["got"].take();
        assert!(got["dest"] == "n1" && got["src"].as_str().unwrap().ends_with("-n0"), "{got}");
        drop(second);
        wait_for_link(&first, "n1", false);
    }
    assert_eq!(ask(&first, "n0", &json!({ "type": "echo" }))["got"]["src"], "n0");
}

#[test]
fn the_port_for_peers_serves_neither_pages_nor_other_clusters() {
    let node = start(0, [free_port(), free_port()]);
    let line = |src, body| format!("{}\n", json!({ "src": src, "dest": "n0", "body": body }));
    let hello = |src, names| line(src, json!({ "type": "hello", "node_ids": names }));
    let message = line("n1", json!({ "type": "ignore" }));
    let page =
        format!("POST / HTTP/1.1\r\nhost: localhost\r\n\r\n{}{message}", hello("n1", ["n0", "n1"]));
    for text in [page, message] {
        assert_eq!(exchange(connect(node.peer_port), &text), "");
    }
    for text in [hello("n2", ["n0", "n1"]), hello("n1", ["n1", "n2"])] {
        assert!(
            exchange(connect(node.peer_port), &text)
                .contains("This is n0, in a cluster of the nodes n0, n1.")
        );
    }
    assert_eq!(node.post("echo", &json!({})).body["got"]["body"]["type"], "echo");
}

#[test]
fn only_nodes_with_the_same_secret_connect() {
    let ports = [free_port(), free_port()];
    let with_secret =
        |node, text| start_with(node, ports, |config| config.secret = Some(Secret::new(text)));
    let first = with_secret(0, "seven green otters");
    let second = with_secret(1, " seven\u{a0}green  otters");
    wait_for_link(&first, "n1", true);
    assert_eq!(ask(&first, "n1", &json!({ "type": "echo" }))["got"]["src"], "n0");
    drop(second);
    wait_for_link(&first, "n1", false);

    let line = |src, dest, body| format!("{}\n", json!({ "src": src, "dest": dest, "body": body }));
    let hello = line("n1", "n0", json!({ "type": "hello", "node_ids": ["n0", "n1"] }));
    let proof = line("n1", "n0", json!({ "type": "proof", "proof": vec![0; 32] }));
    let replies = exchange(connect(first.peer_port), &(hello + &proof));
    assert!(
        replies.contains("n0 uses a different secret") && !replies.contains("hello_ok"),
        "{replies}"
    );

    // A listener without the secret receives neither a message nor the secret.
    let listener = std::net::TcpListener::bind(("127.0.0.1", ports[1])).unwrap();
    let (mut stream, _) = listener.accept().unwrap();
    stream.write_all(line("n1", "n0", json!({ "type": "hello_ok" })).as_bytes()).unwrap();
    let received: Vec<String> =
        BufReader::new(stream).lines().map_while(Result::ok).take(2).collect();
    assert!(received.len() == 1 && !received[0].contains("otters"), "{received:?}");
}

#[test]
fn a_peer_that_breaks_a_rule_is_named_and_its_state_is_shown() {
    let ports = [free_port(), free_port()];
    let judge = start_with(0, ports, |config| config.rules_of = labs::Lab::named("raft-together"));
    let wrong = start(1, ports);
    wait_for_link(&wrong, "n0", true);
    wrong.post("tell", &json!({ "dest": "lab", "body": { "type": "show", "state": "leader" } }));
    wrong.post("tell", &json!({ "dest": "n0", "body": { "type": "vote", "term": 1 } }));
    let status = wait_for("the report and the vote have arrived", || {
        let status = judge.send("GET /status", "", "").body;
        let peer = &status["peers"]["n1"];
        let is_complete = peer["state"] == "leader"
            && peer["hears"] == json!(["n0"])
            && status["breaches"].is_array();
        is_complete.then_some(status)
    });
    assert_eq!(status["violations"], status["breaches"]);
    let text = status["violations"][0]["text"].as_str().unwrap();
    assert!(
        text.starts_with("n1 breaks the rule `format`") && text.contains("`granted`"),
        "{text}"
    );
}

#[test]
fn only_a_browser_gets_the_page() {
    let node = Served::start(|_| {});
    assert!(
        node.send("GET /", "accept: text/html,*/*\r\n", "")
            .header("location")
            .unwrap()
            .starts_with("/page/")
    );
    assert!(
        node.send("GET /page/", "", "")
            .header("content-security-policy")
            .unwrap()
            .contains("frame-ancestors 'none'")
    );
    assert_eq!(node.send("GET /", "accept: */*\r\n", "").body["node"], "n0");
}

#[test]
fn the_disk_loads_what_was_appended() {
    let node = Served::start(|_| {});
    assert_eq!(ask(&node, "disk", &json!({ "type": "load" }))["records"], json!([]));
    let records = [json!({ "term": "é\n" }), Value::Null];
    for record in &records {
        node.post(
            "tell",
            &json!({ "dest": "disk", "body": { "type": "append", "record": record } }),
        );
    }
    assert_eq!(ask(&node, "disk", &json!({ "type": "flush" }))["type"], "flush_ok");
    assert_eq!(ask(&node, "disk", &json!({ "type": "load" }))["records"], json!(records));
    assert_eq!(ask(&node, "disk", &json!({ "type": "append" }))["code"], 12);
    assert_eq!(ask(&node, "disk", &json!({ "type": "erase" }))["code"], 10);
}

#[test]
fn a_request_to_a_maelstrom_service_gets_the_error_that_the_service_does_not_exist() {
    let node = Served::start(|_| {});
    let answer = ask(&node, "lin-kv", &json!({ "type": "read", "key": 1 }));
    assert_eq!(answer["code"], 1);
    assert!(answer["text"].as_str().unwrap().contains("exists only in `archipel lab test`"));
    assert_eq!(ask(&node, "n7", &json!({ "type": "read" }))["code"], 1);
}

#[test]
fn the_status_includes_the_state_that_the_program_shows() {
    let node = Served::start(|_| {});
    node.post("tell", &json!({ "dest": "lab", "body": { "type": "show", "state": [1] } }));
    assert_eq!(
        node.send("GET /status", "", "").body,
        json!({ "node": "n0", "peers": {}, "state": [1] })
    );
}

#[test]
fn names_of_clients_and_services_are_refused_for_nodes() {
    for name in ["carol", "disk", "lin-kv", "", "..", "a b", "n0"] {
        let error = Served::start(|config| config.peers = vec![peer(name, free_port())]).error();
        assert!(error.starts_with(&format!("A node cannot be called {name:?}")), "{error}");
    }
}
