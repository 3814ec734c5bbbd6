//! Users on every server: their permissions, and that no secret is revealed.

use std::{
    fs,
    io::{Read, Write},
    net::TcpStream,
};

use client::Entry;
use harness::{
    Cluster, Folder, archipel,
    http::{Response, get, post, send},
    wait_for, wait_until,
};
use serde_json::Value;

use crate::support::steady::{process_id, run, start_cluster, start_node};

/// The port of the Redis protocol, relative to the HTTP port.
const TO_REDIS: u16 = 6379 - 3001;

/// Passwords that occur nowhere else.
pub(crate) const ROOT_PASSWORD: &str = "crown-8c1f";
pub(crate) const PASSWORD: &str = "secret-27aa";

/// The header for a user with a password.
pub(crate) fn auth_header(user: &str, password: &str) -> String {
    Entry::default().with_login(user, password).unwrap().headers().to_owned()
}

pub(crate) fn request(
    port: u16,
    auth_header: &str,
    method: &str,
    path: &str,
    body: &str,
) -> Response {
    send(port, method, path, auth_header, body)
}

/// Creates the users root and ann in a store. Ann may use the keys that begin with her name.
pub(crate) fn with_users(port: u16) {
    let ann = r#"{"name":"ann","perm":{"permType":"READWRITE","key":"YW5u","range_end":"YW5v"}}"#;
    let users = [
        ("user/add", format!(r#"{{"name":"root","password":"{ROOT_PASSWORD}"}}"#)),
        ("user/add", format!(r#"{{"name":"ann","password":"{PASSWORD}"}}"#)),
        ("role/add", r#"{"name":"root"}"#.to_owned()),
        ("role/add", r#"{"name":"ann"}"#.to_owned()),
        ("role/grant", ann.to_owned()),
        ("user/grant", r#"{"user":"root","role":"root"}"#.to_owned()),
        ("user/grant", r#"{"user":"ann","role":"ann"}"#.to_owned()),
        ("enable", "{}".to_owned()),
    ];
    for (path, body) in users {
        let response = post(port, &format!("/v3/auth/{path}"), &body);
        assert_eq!(response.status, 200, "{path}: {}", response.text);
    }
}

/// Runs `archipel user` on the users file of a work queue.
pub(crate) fn queue_user(file: &str, arguments: &[&str], password: &str) {
    let mut command = archipel();
    command.arg("user").args(arguments).args(["--file", file]);
    let output = harness::run(command.env("ARCHIPEL_PASSWORD", password));
    assert!(output.status.success(), "{output:?}");
}

/// Everything that the nodes of a cluster reveal: log lines, metrics and the command lines of their processes.
fn visible_output(cluster: &Cluster) -> String {
    let mut visible: String = cluster.nodes.iter().map(harness::Node::lines).collect();
    assert!(visible.contains("is ready for clients"), "there are log lines to look through");
    for port in cluster.client_ports() {
        visible.push_str(&get(port, "/metrics").text);
        let command_line = harness::command_line(process_id(port));
        assert!(command_line.contains(" --port "), "{command_line}");
        visible.push_str(&command_line);
    }
    visible
}

#[test]
fn the_users_of_the_store_also_apply_to_http() {
    let (cluster, port) = start_cluster("kv", &["--log-level", "debug"]);
    with_users(port);
    let ann = auth_header("ann", PASSWORD);
    let root = auth_header("root", ROOT_PASSWORD);
    let pair = |key: &str| format!(r#"{{"key":"{key}","value":"1"}}"#);
    let nobody = wait_for("all have heard of it", || {
        let response = post(port + 1, "/kv", &pair("ann/1"));
        (response.status == 401).then_some(response)
    });
    assert!(nobody.header("www-authenticate").unwrap().starts_with("Basic"), "{nobody:?}");
    assert_eq!(request(port + 1, &ann, "POST", "/kv", &pair("ann/1")).status, 200);
    assert_eq!(request(port + 2, &ann, "GET", "/kv/ann%2F1", "").status, 200);
    assert_eq!(request(port, &ann, "POST", "/kv", &pair("other")).status, 403);
    assert_eq!(request(port, &ann, "GET", "/kv?prefix=", "").status, 403);
    assert_eq!(request(port, &ann, "GET", "/debug", "").status, 403);
    assert_eq!(request(port, &root, "GET", "/kv?prefix=", "").status, 200);
    // A token replaces the password for a while.
    let token = request(port, &ann, "POST", "/token", "").body;
    let bearer = format!("authorization: Bearer {}\r\n", token["token"].as_str().unwrap());
    assert_eq!(request(port + 1, &bearer, "GET", "/kv/ann%2F1", "").status, 200);
    assert_eq!(request(port + 1, &bearer, "GET", "/kv/other", "").status, 403);
    // The etcd API on the same port accepts the password too. `ann/1` and `other` in base64.
    let range = |key: &str| format!(r#"{{"key":"{key}"}}"#);
    let found = request(port, &ann, "POST", "/v3/kv/range", &range("YW5uLzE="));
    assert_eq!((found.status, &found.body["count"]), (200, &"1".into()), "{found:?}");
    assert_eq!(request(port, &ann, "POST", "/v3/kv/range", &range("b3RoZXI=")).status, 403);
    assert_eq!(
        request(port, &auth_header("ann", ROOT_PASSWORD), "POST", "/v3/kv/range", &range("YQ=="))
            .status,
        401
    );
    // Only root may manage members.
    for (auth_header, expected) in [("", 401), (ann.as_str(), 403), (root.as_str(), 200)] {
        assert_eq!(request(port, auth_header, "POST", "/leader/transfer", "").status, expected);
    }
    let wrong = request(port, &auth_header("ann", ROOT_PASSWORD), "GET", "/kv/ann%2F1", "");
    assert_eq!((wrong.status, wrong.code()), (401, "who"));
    let odd = request(port, &format!("authorization: Basic {PASSWORD}\r\n"), "GET", "/kv/ann", "");
    assert_eq!(odd.status, 400);
    let mut command = archipel();
    command.args(["kv", "get", "ann/1", "--user", "ann", "--cluster", &cluster.addresses()]);
    let output = harness::run(command.env("ARCHIPEL_PASSWORD", PASSWORD));
    assert_eq!(output.stdout, "1\n", "{output:?}");
    let visible = [visible_output(&cluster), wrong.text, odd.text, nobody.text].concat();
    for secret in [
        PASSWORD,
        ROOT_PASSWORD,
        auth_header("ann", PASSWORD).trim_start_matches("authorization: Basic ").trim_end(),
        "$2a$",
    ] {
        assert!(!visible.contains(secret), "{secret} can be seen");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_work_queue_enforces_the_permissions_in_its_users_file() {
    let folder = Folder::new("users-queue");
    let file = folder.join("users").display().to_string();
    let user = |args: &[&str], password: &str| queue_user(&file, args, password);
    user(&["role", "mailers", "write:mail*"], "");
    user(&["role", "workers", "read:mail/now"], "");
    user(&["add", "ann", "mailers"], PASSWORD);
    user(&["add", "bob", "workers"], PASSWORD);
    user(&["add", "root", "root"], ROOT_PASSWORD);
    let (cluster, port) = start_cluster("queue", &["--users", &file]);
    let ann = auth_header("ann", PASSWORD);
    let bob = auth_header("bob", PASSWORD);
    let root = auth_header("root", ROOT_PASSWORD);
    let task = |queue: &str| format!(r#"{{"type":"a","payload":1,"queue":"{queue}"}}"#);
    let put =
        |auth_header: &str, queue: &str| request(port, auth_header, "POST", "/task", &task(queue));
    assert_eq!(put("", "mail/now").status, 401);
    assert_eq!(put(&ann, "mail/now").status, 202);
    assert_eq!((put(&ann, "other").status, put(&bob, "mail/now").status), (403, 403));
    assert_eq!(request(port, &ann, "GET", "/dequeue?queue=mail%2Fnow", "").status, 403);
    let taken =
        request(port + 1, &bob, "GET", "/dequeue?queue=mail%2Fnow&wait=60&leaseMs=3600000", "")
            .body;
    let end = format!(r#"{{"lease":{}}}"#, taken["lease"]);
    let done = format!("/complete/{}", taken["id"].as_str().unwrap());
    assert_eq!(request(port + 2, &bob, "POST", &done, &end).status, 200);
    assert_eq!(request(port, &bob, "DELETE", "/dead?queue=mail%2Fnow", "").status, 403);
    assert_eq!(request(port, &root, "DELETE", "/dead?queue=mail%2Fnow", "").status, 200);
    let token: Value = request(port, &ann, "POST", "/token", "").body;
    let bearer = format!("authorization: Bearer {}\r\n", token["token"].as_str().unwrap());
    assert_eq!(put(&bearer, "mail/now").status, 202);
    // A deleted user loses access at once, including the token.
    user(&["remove", "ann"], "");
    wait_until("the file is read again", || put(&ann, "mail/now").status == 401);
    assert_eq!(put(&bearer, "mail/now").status, 401);
    assert_eq!(run(&["user", "remove", "ann", "--file", &file]).code, Some(1));
    let visible = visible_output(&cluster);
    let key = fs::read_to_string(&file).unwrap();
    let key = key.lines().find_map(|line| line.strip_prefix("key ")).unwrap().to_owned();
    for secret in [PASSWORD, ROOT_PASSWORD, "$2a$", &key] {
        assert!(!visible.contains(secret), "{secret} can be seen");
    }
}

#[test]
fn the_replicated_store_needs_a_login_over_http_and_redis() {
    let folder = Folder::new("users-store");
    let file = folder.join("users").display().to_string();
    queue_user(&file, &["role", "readers", "read:news*", "level:eventual"], "");
    queue_user(&file, &["add", "bob", "readers"], PASSWORD);
    queue_user(&file, &["add", "root", "root"], ROOT_PASSWORD);
    let (_node, port) = start_node("store", &["--users", &file]);
    let bob = auth_header("bob", PASSWORD);
    let root = auth_header("root", ROOT_PASSWORD);
    let status = |auth_header: &str, method: &str, path: &str, body: &str| {
        request(port, auth_header, method, path, body).status
    };
    assert_eq!(status(&root, "PUT", "/key/news", "1"), 200);
    assert_eq!(status(&root, "PUT", "/key/secret", "1"), 200);
    for (path, allowed) in [("/key/news", 200), ("/key/secret", 403), ("/keys", 403)] {
        assert_eq!((status("", "GET", path, ""), status(&bob, "GET", path, "")), (401, allowed));
    }
    assert_eq!(status("", "PUT", "/key/news", "2"), 401);
    assert_eq!(
        (status(&bob, "PUT", "/key/news", "2"), status(&bob, "DELETE", "/key/news", "")),
        (403, 403)
    );
    // A role sets the consistency of requests that do not choose one.
    let read = |auth_header: &str, path: &str| {
        request(port, auth_header, "GET", path, "").body["consistency"].clone()
    };
    assert_eq!(
        (read(&bob, "/key/news"), read(&root, "/key/news")),
        ("eventual".into(), Value::Null)
    );
    assert_eq!(read(&bob, "/key/news?consistency=strong"), "strong");
    let mut redis = TcpStream::connect(("127.0.0.1", port + TO_REDIS)).unwrap();
    write!(redis, "AUTH bob {PASSWORD}\r\nLEVEL\r\nQUIT\r\n").unwrap();
    let mut replies = String::new();
    redis.read_to_string(&mut replies).unwrap();
    assert_eq!(replies, "+OK\r\n*2\r\n$8\r\neventual\r\n$8\r\nmajority\r\n+OK\r\n");
}
