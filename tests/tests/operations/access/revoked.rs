//! Clients that wait, listen or watch get nothing more after their permission is revoked, on every server.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
    path::Path,
    thread,
    time::Duration,
};

use client::Entry;
use harness::{Folder, TIMEOUT, holds_for, metric, wait_until};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::{
    operations::access::users::{
        PASSWORD, ROOT_PASSWORD, auth_header, queue_user, request, with_users,
    },
    support::steady::{run, start_node, start_up_with_tls},
};

/// The ports of the other protocols, relative to the HTTP port.
const TO_REDIS: u16 = 3378;
const TO_IRC: u16 = 3666;
const TO_BEANSTALKD: u16 = 8299;

/// A connection that is read line by line.
struct LineClient(BufReader<TcpStream>);

impl LineClient {
    fn open(port: u16, first: &str) -> Self {
        let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let mut client = Self(BufReader::new(stream));
        client.send(first);
        client
    }

    fn send(&mut self, text: &str) {
        self.0.get_mut().write_all(text.as_bytes()).unwrap();
    }

    /// Reads up to a line that contains this text, which must arrive.
    #[track_caller]
    fn read_until(&mut self, text: &str) -> String {
        let mut received = String::new();
        while !received.contains(text) {
            let count = self.0.read_line(&mut received).unwrap();
            assert!(count > 0, "gone before {text:?}: {received:?}");
        }
        received
    }

    /// Reads until the connection ends.
    fn read_rest(mut self) -> String {
        let mut rest = Vec::new();
        // A closed connection may cause an error here.
        let _ = self.0.read_to_end(&mut rest);
        String::from_utf8_lossy(&rest).into_owned()
    }
}

#[test]
fn redis_clients_get_nothing_after_a_permission_is_revoked() {
    let folder = Folder::new("revoked-store");
    let file = folder.join("users").display().to_string();
    queue_user(&file, &["role", "readers", "read:news*", "write:news*"], "");
    queue_user(&file, &["add", "bob", "readers"], PASSWORD);
    queue_user(&file, &["add", "eve"], PASSWORD);
    queue_user(&file, &["add", "root", "root"], ROOT_PASSWORD);
    let (_node, port) = start_node("store", &["--users", &file]);
    let redis = port + TO_REDIS;
    let open_as = |user: &str, password: &str, more: &str| {
        LineClient::open(redis, &format!("AUTH {user} {password}\r\n{more}"))
    };
    let mut listens = open_as("bob", PASSWORD, "CLIENT SETNAME secretary\r\nSUBSCRIBE news\r\n");
    listens.read_until(":1\r\n");
    let waits = open_as("bob", PASSWORD, "BLPOP newslist 0\r\n");
    let mut queues = open_as("bob", PASSWORD, "MULTI\r\nSET news1 1\r\n");
    queues.read_until("+QUEUED");
    let mut remembers =
        LineClient::open(redis, &format!("HELLO 3 AUTH bob {PASSWORD}\r\nCLIENT TRACKING ON\r\n"));
    remembers.read_until("+OK");
    remembers.send("GET news1\r\nECHO there\r\n");
    remembers.read_until("there");

    // Names of channels and clients are visible only to users who may use or manage them.
    let eve = open_as(
        "eve",
        PASSWORD,
        "PUBSUB CHANNELS\r\nPUBSUB NUMSUB news\r\nCLIENT LIST\r\nQUIT\r\n",
    );
    let eve = eve.read_rest();
    assert!(eve.starts_with("+OK\r\n*0\r\n*2\r\n$4\r\nnews\r\n:0\r\n"), "{eve}");
    assert!(
        eve.contains("user=eve") && !eve.contains("bob") && !eve.contains("secretary"),
        "{eve}"
    );
    let root =
        open_as("root", ROOT_PASSWORD, "PUBSUB CHANNELS\r\nCLIENT LIST\r\nQUIT\r\n").read_rest();
    assert!(root.contains("$4\r\nnews\r\n") && root.contains("name=secretary"), "{root}");

    queue_user(&file, &["role", "readers", "read:other*"], "");
    wait_until("the file is read again", || {
        open_as("bob", PASSWORD, "GET news1\r\nQUIT\r\n").read_rest().contains("NOPERM")
    });
    let output = open_as(
        "root",
        ROOT_PASSWORD,
        "PUBLISH news hidden\r\nRPUSH newslist hidden\r\nSET news1 2\r\n",
    );
    let mut root = output;
    root.read_until(":0\r\n");
    assert_eq!(listens.read_rest(), "", "a listener is cut off and hears nothing");
    queues.send("EXEC\r\n");
    queues.read_until("EXECABORT");
    remembers.read_until(">2\r\n");
    remembers.send("ECHO there\r\n");
    assert!(!remembers.read_until("there").contains("news1"), "the name of the key is not told");
    let mut waits = waits;
    assert!(waits.read_until("\r\n").starts_with("+OK"));
    waits.read_until("NOPERM");
    root.send("LLEN newslist\r\nGET news1\r\n");
    assert!(root.read_until("$1\r\n").ends_with(":1\r\n$1\r\n"), "the item is still there");

    queue_user(&file, &["remove", "bob"], "");
    assert_eq!(waits.read_rest(), "", "the connections of a user who is gone end");
}

#[test]
fn consumers_get_no_task_after_a_permission_is_revoked() {
    let folder = Folder::new("revoked-queue");
    let file = folder.join("users").display().to_string();
    queue_user(&file, &["role", "workers", "read:mail"], "");
    queue_user(&file, &["add", "ann", "workers"], PASSWORD);
    queue_user(&file, &["add", "root", "root"], ROOT_PASSWORD);
    let (_node, port) = start_node("queue", &["--users", &file]);
    let ann = auth_header("ann", PASSWORD);
    let waits =
        thread::spawn(move || request(port, &ann, "GET", "/dequeue?queue=mail&wait=300", ""));
    wait_until("she waits", || metric(port, "archipel_queue_consumers_waiting") == Some(1.0));
    queue_user(&file, &["role", "workers", "read:other"], "");
    let response = waits.join().unwrap();
    assert_eq!((response.status, response.code()), (403, "auth"), "{}", response.text);
}

#[tokio::test]
async fn beanstalkd_clients_are_disconnected_with_their_user() {
    let folder = Folder::new("revoked-beanstalkd");
    let at = |name: &str| folder.join(name).display().to_string();
    let file = at("users");
    queue_user(&file, &["add", "root", "root", "--certificate"], "");
    let data = folder.join("data");
    let up = start_up_with_tls("queue", &data, 1, &["--users", &file]);
    let certs = data.join("certs").display().to_string();
    let made = run(&["certs", "user", "root", "--dir", &certs]);
    assert!(made.status.success(), "{made:?}");
    let path_of = |name: &str| format!("{certs}/{name}");
    let [ca, certificate, key] = ["ca.crt", "root.crt", "root.key"].map(path_of);
    let entry = Entry::default()
        .inside_tls(Path::new(&ca), Some((Path::new(&certificate), Path::new(&key))))
        .unwrap();
    let mut worker =
        entry.connect(&format!("127.0.0.1:{}", up.port + TO_BEANSTALKD), None).await.unwrap();
    worker.write_all(b"watch mail\r\nreserve\r\n").await.unwrap();
    let mut received = [0; 64];
    let count = worker.read(&mut received).await.unwrap();
    assert_eq!(&received[..count], b"WATCHING 2\r\n");
    queue_user(&file, &["remove", "root"], "");
    let mut rest = Vec::new();
    let ended = tokio::time::timeout(TIMEOUT, worker.read_to_end(&mut rest)).await;
    assert!(ended.is_ok() && rest.is_empty(), "{ended:?} {rest:?}");
}

#[test]
fn watchers_get_no_event_after_a_permission_is_revoked() {
    let (_node, port) = start_node("kv", &[]);
    with_users(port);
    let ann = auth_header("ann", PASSWORD);
    let root = auth_header("root", ROOT_PASSWORD);
    let requests = || metric(port, "archipel_requests_total").unwrap();
    let before = requests();
    let by_http = {
        let ann = ann.clone();
        thread::spawn(move || request(port, &ann, "GET", "/watch?prefix=ann&wait=300", ""))
    };
    wait_until("the watch over HTTP has begun", || requests() > before);
    let body = r#"{"createRequest":{"key":"YW5u","range_end":"YW5v"}}"#;
    let watch = format!(
        "POST /v3/watch HTTP/1.1\r\nhost: x\r\n{ann}content-length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut by_etcd = LineClient::open(port, &watch);
    by_etcd.read_until(r#""created":true"#);

    let admin = request(
        port,
        "",
        "POST",
        "/v3/auth/authenticate",
        &format!(r#"{{"name":"root","password":"{ROOT_PASSWORD}"}}"#),
    );
    let admin = format!("authorization: {}\r\n", admin.body["token"].as_str().unwrap());
    let revoke = r#"{"role":"ann","key":"YW5u","range_end":"YW5v"}"#;
    assert_eq!(request(port, &admin, "POST", "/v3/auth/role/revoke", revoke).status, 200);
    let pair = r#"{"key":"ann/1","value":"hidden"}"#;
    assert_eq!(request(port, &root, "POST", "/kv", pair).status, 200);
    let response = by_http.join().unwrap();
    assert_eq!(response.status, 403, "{}", response.text);
    let response = by_etcd.read_until(r#""canceled":true"#);
    // `hidden` in base64.
    assert!(!response.contains("aGlkZGVu") && response.contains("permission denied"), "{response}");
}

#[test]
fn chat_clients_must_log_in_again_after_a_password_change() {
    let (_node, port) = start_node("chat", &[]);
    let irc = port + TO_IRC;
    let log_in = |password: &str| {
        let args = format!("PASS {password}\r\nNICK ann\r\nUSER ann 0 * :ann\r\n");
        LineClient::open(irc, &args)
    };
    let mut one = log_in("first");
    one.read_until(" 001 ");
    one.send("REGISTER * * first\r\n");
    one.read_until("REGISTER SUCCESS");
    let mut other = log_in("first");
    other.read_until(" 001 ");
    let mut socket = LineClient::open(
        port,
        "GET / HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
         sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n",
    );
    socket.read_until("\r\n\r\n");
    // A WebSocket text frame of up to 125 bytes, masked with zeros.
    let login = br#"{"type":"login","user":"ann","password":"first"}"#;
    let mut frame = vec![0x81, 0x80 | u8::try_from(login.len()).unwrap(), 0, 0, 0, 0];
    frame.extend_from_slice(login);
    socket.0.get_mut().write_all(&frame).unwrap();
    // WebSocket frames do not end with a newline, so they are read byte by byte.
    let mut received = Vec::new();
    let mut byte = [0];
    while !received.ends_with(br#""account":true"#) {
        socket.0.read_exact(&mut byte).unwrap();
        received.push(byte[0]);
    }
    one.send("REGISTER * * second\r\n");
    one.read_until("REGISTER SUCCESS");
    assert!(other.read_rest().contains("password of your nickname has changed"));
    let response = socket.read_rest();

    assert!(response.contains("password of your nickname has changed"), "{response}");
    let stream = one.0.get_ref();
    stream.set_nonblocking(true).unwrap();
    holds_for(Duration::from_secs(2), "the client that changed it stays", || {
        !stream.peek(&mut [0]).is_ok_and(|count| count == 0)
    });
    stream.set_nonblocking(false).unwrap();
    one.send("PING still\r\n");
    one.read_until("still");
}
