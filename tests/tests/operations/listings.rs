//! The routes behind the panels of the page at `/cluster/`: what is stored, page by page.

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use harness::{
    Folder, TIMEOUT,
    http::{delete, get, post, put_key, send},
};
use serde_json::{Value, json};

use crate::{
    operations::access::users::{PASSWORD, auth_header, queue_user, request, with_users},
    support::steady::start_node,
};

/// Reads all pages of a list, and returns the items and the number of pages.
fn read_all(port: u16, path: &str, list: &str) -> (Vec<Value>, usize) {
    let mut items = Vec::new();
    let mut after = String::new();
    for pages in 1..1000 {
        let page = get(port, &format!("{path}{after}"));
        assert_eq!(page.status, 200, "{}", page.text);
        items.extend(page.body[list].as_array().unwrap().iter().cloned());
        match page.body["after"].as_str() {
            Some(next) => after = format!("&after={next}"),
            None => return (items, pages),
        }
    }
    panic!("the list has no end");
}

#[test]
fn the_history_of_a_key_is_read_page_by_page() {
    let (_node, port) = start_node("kv", &[]);
    for number in 1..=20 {
        let body = format!(r#"{{"key":"a/b","value":"{number}","ttlSeconds":600}}"#);
        assert_eq!(post(port, "/kv", &body).status, 200);
        post(port, "/kv", r#"{"key":"other","value":"x"}"#);
    }
    assert_eq!(send(port, "DELETE", "/kv/a%2Fb", "", "").status, 200);
    post(port, "/kv", r#"{"key":"a/b","valueBase64":"/wA="}"#);
    let first = get(port, "/history?key=a%2Fb&limit=3").body;
    let changes = first["changes"].as_array().unwrap();
    assert_eq!(changes[0]["valueBase64"], "/wA=");
    assert_eq!(changes[1]["type"], "delete");
    assert_eq!((&changes[2]["value"], &changes[2]["version"]), (&json!("20"), &json!(20)));
    let next = get(port, &format!("/history?key=a%2Fb&limit=100&before={}", first["before"])).body;
    assert_eq!(next["changes"].as_array().unwrap().len(), 19);
    assert_eq!((&next["changes"][18]["value"], &next["before"]), (&json!("1"), &Value::Null));
    assert_eq!(get(port, "/history").status, 400, "a key is needed");
    let listed = &get(port, "/keys?prefix=other").body["items"][0];
    assert_eq!((&listed["valueBytes"], &listed["version"]), (&json!(1), &json!(20)));
}

#[test]
fn tasks_are_listed_by_state() {
    let (_node, port) = start_node("queue", &[]);
    for number in 0..25 {
        let delay = if number % 5 == 0 { 3_600_000 } else { 0 };
        let body = format!(r#"{{"type":"a","queue":"web","payload":{number},"delayMs":{delay}}}"#);
        assert_eq!(post(port, "/task", &body).status, 202);
    }
    for _ in 0..3 {
        assert_eq!(post(port, "/dequeue?queue=web&leaseMs=3600000", "").status, 200);
    }
    for (state, count, pages) in [("ready", 17, 5), ("delayed", 5, 2), ("reserved", 3, 1)] {
        let (tasks, read) =
            read_all(port, &format!("/tasks?queue=web&state={state}&limit=4"), "tasks");
        assert_eq!((tasks.len(), read), (count, pages), "{state}");
        assert!(tasks.iter().all(|task| task["state"] == state && task["queue"] == "web"));
    }
    for wrong in ["state=lost", "after=5", "queue=", "limit=1001"] {
        assert_eq!(get(port, &format!("/tasks?{wrong}")).status, 400, "{wrong}");
    }
    let counts = &get(port, "/queues?counts=true").body["counts"][0];
    assert_eq!((&counts["queue"], &counts["stats"]["ready"]), (&json!("web"), &json!(17)));
    assert_eq!(get(port, "/queues").body["counts"], Value::Null);
    assert_eq!(get(port, "/queues?counts=False").body["queues"], json!(["web"]));
    for queue in ["wea", "webcam", "wec"] {
        post(port, "/task", &format!(r#"{{"type":"a","queue":"{queue}","payload":1}}"#));
    }
    let names = |path| get(port, path).body;
    assert_eq!(names("/queues?prefix=web"), json!({ "queues": ["web", "webcam"], "after": null }));
    assert_eq!(names("/queues?prefix=web&limit=1"), json!({ "queues": ["web"], "after": "web" }));
}

/// Sends Redis commands without spaces or line ends in their arguments.
fn run_redis(port: u16, commands: &[&[u8]]) {
    let mut stream = TcpStream::connect(("127.0.0.1", port + 3378)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    for command in commands {
        stream.write_all(&[command, &b"\r\n"[..]].concat()).unwrap();
        let mut reply = [0; 512];
        let length = stream.read(&mut reply).unwrap();
        assert!(length > 0 && reply[0] != b'-', "{}", String::from_utf8_lossy(&reply));
    }
}

#[test]
fn keys_of_all_types_are_listed_and_read_in_parts() {
    let (_node, port) = start_node("store", &[]);
    let names: Vec<String> = (0..50).map(|number| format!("set user:{number} x")).collect();
    run_redis(port, &names.iter().map(String::as_bytes).collect::<Vec<_>>());
    let members: String = (0..300).map(|number| format!(" {number} member{number}")).collect();
    run_redis(
        port,
        &[
            format!("zadd scores{members}").as_bytes(),
            format!("rpush list{members}").as_bytes(),
            format!("hset hash{members}").as_bytes(),
            b"sadd set red green",
            b"xadd stream 5-1 name first",
            b"xadd stream 5-2 name second",
            b"set \xff\x01 bytes px 600000",
            format!("set long {}", "\u{e9}".repeat(50_000)).as_bytes(),
        ],
    );
    let (keys, pages) = read_all(port, "/entries?limit=10", "keys");
    assert!(keys.len() == 57 && pages >= 5, "{} keys on {pages} pages", keys.len());
    assert_eq!(read_all(port, "/entries?pattern=user:1*", "keys").0.len(), 11);
    let hashes = read_all(port, "/entries?type=hash", "keys").0;
    assert_eq!((&hashes[0]["key"], &hashes[0]["length"]), (&json!("hash"), &json!(300)));
    let bytes = keys.iter().find(|key| !key["keyBase64"].is_null()).expect("a binary key");
    assert!(bytes["expiresInMs"].as_u64().unwrap() > 500_000);

    for (key, count) in [("scores", 300), ("list", 600), ("hash", 300), ("set", 2), ("stream", 2)] {
        let (items, _) = read_all(port, &format!("/entry?key={key}&limit=50"), "items");
        assert_eq!(items.len(), count, "{key}");
    }
    let scores = get(port, "/entry?key=scores&limit=2&after=298").body;
    assert_eq!(scores["items"][1], json!({ "value": "member299", "score": "299" }));
    assert_eq!(scores["after"], Value::Null);
    let (parts, count) = read_all(port, "/entry?key=long", "items");
    let text: String = parts.iter().map(|part| part["value"].as_str().unwrap()).collect();
    assert!(count == 2 && text == "\u{e9}".repeat(50_000), "{count} parts");
    assert_eq!(get(port, "/entry?keyBase64=%2FwE%3D").body["items"][0]["value"], "bytes");
    assert_eq!(get(port, "/entry?key=missing").status, 404);
    assert_eq!(get(port, "/entry?key=list&after=x").status, 400);
}

#[test]
fn a_node_reports_the_permissions_of_its_caller() {
    let (_node, port) = start_node("kv", &[]);
    let everything = json!({ "user": null, "root": true, "read": true, "write": true });
    assert_eq!(get(port, "/access?name=bob").body, everything);
    with_users(port);
    let ann = auth_header("ann", PASSWORD);
    let access = |path| request(port, &ann, "GET", path, "").body;
    let expected = |may: bool| json!({ "user": "ann", "root": false, "read": may, "write": may });
    assert_eq!(access("/access"), expected(true));
    assert_eq!(access("/access?name=ann%2F1"), expected(true));
    assert_eq!(access("/access?name=bob"), expected(false));
    assert_eq!(get(port, "/access").status, 401);

    let folder = Folder::new("access-queue");
    let file = folder.join("users").display().to_string();
    queue_user(&file, &["role", "readers", "read:mail*"], "");
    queue_user(&file, &["add", "ann", "readers"], PASSWORD);
    let (_node, port) = start_node("queue", &["--users", &file]);
    let access = request(port, &ann, "GET", "/access?name=mail1", "").body;
    assert_eq!(access, json!({ "user": "ann", "root": false, "read": true, "write": false }));
    assert_eq!(request(port, &ann, "GET", "/access", "").body, access);
}

#[test]
fn an_empty_prefix_deletes_all_pairs() {
    let (_node, port) = start_node("kv", &[]);
    for key in ["a", "z"] {
        put_key(port, key, "1");
    }
    assert_eq!(delete(port, "/kv?prefix=").body, json!({ "prefix": "", "deleted": 2 }));
}

#[test]
fn a_replay_request_without_a_valid_ask_field_is_refused() {
    let (_node, port) = start_node("kv", &[]);
    for body in ["", "{}", r#"{"ask":1}"#] {
        assert_eq!(post(port, "/cluster/replay/run/x", body).status, 400, "{body}");
    }
}
