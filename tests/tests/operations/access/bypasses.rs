//! Access control under attempts to bypass it, and in combination with other failures.

use std::{
    fs,
    io::{BufRead, BufReader, ErrorKind, Read, Write},
    net::TcpStream,
    os::unix::fs::PermissionsExt,
    path::Path,
    time::{Duration, Instant},
};

use harness::{
    Folder, Process, TIMEOUT, Up, archipel, free_ports,
    http::{get, post, put_key, raw, retry, send},
    is_ready, wait_for, wait_until,
};
use serde_json::json;

use crate::{
    operations::access::users::{
        PASSWORD, ROOT_PASSWORD, auth_header, queue_user, request, with_users,
    },
    support::steady::{run, start_cluster, start_node, status, use_default_timeouts},
};

/// The header for a user with a token from the etcd API.
fn bearer(port: u16, user: &str, password: &str) -> String {
    let body = json!({ "name": user, "password": password }).to_string();
    let token = post(port, "/v3/auth/authenticate", &body).body;
    format!("authorization: Bearer {}\r\n", token["token"].as_str().unwrap())
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_restarted_node_serves_nothing_before_a_majority_confirms_permissions() {
    let (mut cluster, port) = start_cluster("kv", &[]);
    put_key(port, "ann/1", "before");
    with_users(port);
    cluster.kill_all();
    cluster.nodes.iter_mut().for_each(use_default_timeouts);
    cluster.nodes[0].start();
    wait_until("it listens", || status(port).is_object());
    for path in ["/kv/ann%2F1?consistency=stale", "/kv?consistency=stale", "/debug"] {
        let response = get(port, path);
        assert_eq!(
            (response.status, response.code()),
            (503, "no_leader"),
            "{path}: {}",
            response.text
        );
    }
    for path in ["/v3/maintenance/snapshot", "/v3/kv/range"] {
        let response = post(port, path, r#"{"key":"YW5u","range_end":"YW5v","serializable":true}"#);
        assert_eq!(response.status, 503, "{path}: {}", response.text);
    }
    assert_eq!(get(port, "/health").status, 200, "it says how it is");
    let file = cluster.folder.join("rest.backup").display().to_string();
    let dir = cluster.nodes[0].folder.display().to_string();
    let running = run(&["backup", &file, "--dir", &dir]);
    assert_eq!(running.code, Some(2), "the folder is in use: {running:?}");
    cluster.nodes[0].stop();
    // A user who may read the folder may also make a backup of it.
    let saved = run(&["backup", &file, "--dir", &dir]);
    assert!(saved.status.success(), "{saved:?}");
    let holds = run(&["restore", &file, "--check"]);
    assert!(holds.stdout.contains("revision "), "{holds:?}");
    cluster.nodes[..2].iter_mut().for_each(harness::Node::start);
    let root = auth_header("root", ROOT_PASSWORD);
    let path = "/kv/ann%2F1?consistency=stale";
    wait_until("two of three know who may ask", || {
        retry(port, "GET", path, &root, "").body["value"] == "before"
    });
    assert_eq!(retry(port, "GET", path, "", "").status, 401);
}

#[test]
fn a_task_is_completed_only_with_its_lease_and_permission() {
    let folder = Folder::new("leases");
    let file = folder.join("users").display().to_string();
    queue_user(&file, &["role", "workers", "read:mail", "write:mail"], "");
    for (name, roles) in [("ann", &["workers"][..]), ("bob", &["workers"]), ("eve", &[])] {
        queue_user(&file, &[&["add", name], roles].concat(), PASSWORD);
    }
    queue_user(&file, &["add", "root", "root"], ROOT_PASSWORD);
    let (_cluster, first) = start_cluster("queue", &["--users", &file]);
    let [ann, bob, eve] = ["ann", "bob", "eve"].map(|name| auth_header(name, PASSWORD));
    let task = r#"{"type":"a","payload":1,"queue":"mail"}"#;
    let take = |port, auth_header: &str| {
        assert_eq!(request(port, auth_header, "POST", "/task", task).status, 202);
        let taken =
            request(port, auth_header, "GET", "/dequeue?queue=mail&wait=60&leaseMs=3600000", "")
                .body;
        let lease = taken["lease"].as_str().unwrap().to_owned();
        (format!("/complete/{}", taken["id"].as_str().unwrap()), lease)
    };
    for port in first..first + 3 {
        let (path, lease) = take(port, &ann);
        let end = |auth_header: &str, lease: &str| {
            let forged = json!({ "lease": lease, "result": "forged" }).to_string();
            request(first, auth_header, "POST", &path, &forged).status
        };
        assert_eq!(end(&eve, "1"), 403, "she may take nothing");
        assert_eq!(end(&eve, &lease), 403);
        let (_, other) = take(port, &bob);
        for guess in ["1", "2", &format!("{lease}0"), &other] {
            assert_eq!(end(&bob, guess), 409, "{guess} is not the lease {lease}");
        }
        // With the right lease, the request succeeds, whichever node granted the lease.
        assert_eq!(end(&ann, &lease), 200);
    }
}

#[test]
fn each_user_has_their_own_sessions() {
    let (_cluster, port) = start_cluster("kv", &[]);
    with_users(port);
    let session = "x-client-id: backup\r\nx-serial: 1\r\n";
    let put = |port, auth_header: &str, value: &str| {
        let body = json!({ "key": "ann/1", "value": value }).to_string();
        send(port, "POST", "/kv", &format!("{auth_header}{session}"), &body)
    };
    assert_eq!(put(port, "", "nobody's").status, 401);
    let ann = put(port, &auth_header("ann", PASSWORD), "ann's");
    let root = put(port, &auth_header("root", ROOT_PASSWORD), "root's");
    assert_eq!((ann.status, root.status), (200, 200), "{} {}", ann.text, root.text);
    assert_ne!(ann.header("x-revision"), root.header("x-revision"), "each was done");
    let value = || {
        request(port, &auth_header("root", ROOT_PASSWORD), "GET", "/kv/ann%2F1", "").body["value"]
            .clone()
    };
    assert_eq!(value(), "root's");
    // A retried request takes effect once, regardless of the login method and the node.
    let again = put(port + 1, &bearer(port, "ann", PASSWORD), "ann's");
    assert_eq!(again.header("x-revision"), ann.header("x-revision"));
    assert_eq!(value(), "root's");
}

#[test]
fn data_logs_and_backups_are_readable_only_by_their_owner() {
    fn open(path: &Path, found: &mut Vec<String>) {
        let mode = fs::symlink_metadata(path).unwrap().permissions().mode() & 0o777;
        if mode & 0o077 != 0 {
            found.push(format!("{} {mode:o}", path.display()));
        }
        if path.is_dir() {
            fs::read_dir(path).unwrap().for_each(|entry| open(&entry.unwrap().path(), found));
        }
    }
    let folder = Folder::new("modes");
    let port = free_ports(3);
    let data = folder.join("data");
    let all_closed = || {
        let mut found = Vec::new();
        open(&data, &mut found);
        assert!(found.is_empty(), "others may read {found:#?}");
    };
    let mut up = Up::start(&data, port, 1, &[]);
    put_key(port, "a", "1");
    let file = folder.join("a.backup");
    let saved = run(&["backup", &file.display().to_string(), "--cluster", &port.to_string()]);
    assert!(saved.status.success(), "{saved:?}");
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    all_closed();
    up.process.stop();
    // Earlier versions left the files with these permissions.
    for path in [data.clone(), data.join("node1"), data.join("node1/log"), data.join("node1.log")] {
        let mode = if path.is_dir() { 0o755 } else { 0o644 };
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
    }
    let _up = Up::start(&data, port, 1, &[]);
    all_closed();
}

/// HTTP/2 frames of a put request whose message is announced but never sent.
fn announced(stream: u32, bytes: u32) -> Vec<u8> {
    let field = |name: &str, value: &str| {
        let length = |text: &str| u8::try_from(text.len()).unwrap();
        [&[0, length(name)], name.as_bytes(), &[length(value)], value.as_bytes()].concat()
    };
    let head = [
        field(":method", "POST"),
        field(":scheme", "http"),
        field(":path", "/etcdserverpb.KV/Put"),
        field(":authority", "x"),
        field("content-type", "application/grpc"),
    ];
    let frame = |kind: u8, flags: u8, payload: &[u8]| {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
    };
    let message = [&[0][..], &bytes.to_be_bytes(), b"\x0a"].concat();
    [frame(1, 4, &head.concat()), frame(0, 0, &message)].concat()
}

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const PING: &[u8] = b"\0\0\x08\x06\0\0\0\0\0all read";
const SETTINGS: [u8; 9] = [0, 0, 0, 4, 0, 0, 0, 0, 0];

/// Opens a connection with 64 requests whose messages never arrive.
fn announce_messages(port: u16) -> TcpStream {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let requests = (0..64).flat_map(|index| announced(2 * index + 1, 1 << 20));
    let bytes = [PREFACE, &SETTINGS, &requests.collect::<Vec<u8>>(), PING].concat();
    // A node with a short timeout may have closed the connection already.
    let _ = stream.write_all(&bytes);
    stream
}

#[test]
fn unfinished_http2_requests_do_not_block_other_clients() {
    let (_node, port) = start_node("kv", &[]);
    let mut silent = announce_messages(port);
    // The node answers the ping after it has read the requests.
    let mut received = Vec::new();
    let mut byte = [0];
    while !received.ends_with(&PING[9..]) {
        silent.read_exact(&mut byte).unwrap();
        received.push(byte[0]);
    }
    let large = json!({ "key": "a", "value": "x".repeat(1 << 20) }).to_string();
    for _ in 0..4 {
        let response = post(port, "/kv", &large);
        assert_eq!(response.status, 200, "{}", response.text);
    }
}

#[test]
fn an_http2_connection_with_unfinished_requests_is_closed() {
    let (_node, port) = start_node("kv", &["--client-timeout-ms", "400"]);
    // The node gives up waiting for the announced messages, and closes the connection because the client answers no
    // pings.
    wait_until_closed(announce_messages(port));
}

#[test]
fn an_idle_http2_connection_is_closed() {
    for system in ["kv", "chat"] {
        let (_node, port) = start_node(system, &["--client-timeout-ms", "400"]);
        let streams = [&PREFACE[..14], PREFACE, &[PREFACE, &SETTINGS].concat()].map(|bytes| {
            let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
            stream.write_all(bytes).unwrap();
            stream
        });
        streams.into_iter().for_each(wait_until_closed);
    }
}

/// Waits until the node closes a connection.
fn wait_until_closed(mut stream: TcpStream) {
    stream.set_nonblocking(true).unwrap();
    wait_until("the connection is closed", || match stream.read(&mut [0; 4096]) {
        Ok(count) => count == 0,
        Err(error) => error.kind() != ErrorKind::WouldBlock,
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn many_wrong_passwords_do_not_block_other_logins() {
    let (_node, port) = start_node("kv", &[]);
    with_users(port);

    let crowd: Vec<TcpStream> = (0..200)
        .map(|number| {
            let auth_header = auth_header("ann", &format!("wrong{number}"));
            let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
            stream
                .write_all(
                    format!("GET /kv/ann HTTP/1.1\r\nhost: x\r\n{auth_header}\r\n").as_bytes(),
                )
                .unwrap();
            stream.set_nonblocking(true).unwrap();
            stream
        })
        .collect();
    let waiting = || crowd.iter().filter(|stream| stream.peek(&mut [0]).is_err()).count();
    wait_until("the first passwords are refused", || waiting() < crowd.len() - 2);
    for (user, password) in [("root", ROOT_PASSWORD), ("ann", PASSWORD)] {
        let response = request(port, &auth_header(user, password), "GET", "/kv/ann", "");
        assert_eq!((response.status, response.code()), (404, "not_found"), "{}", response.text);
    }
    // Two passwords are checked at a time. If they were checked in order of arrival, no wrong password would still be
    // waiting.
    assert!(waiting() > 2, "the logins have waited for the wrong passwords");
}

/// Logs in with wrong passwords, alternating between a user with a password, a nonexistent user, and a user without a
/// password. Returns each user's fastest time and the response.
fn fail_logins(rounds: u32) -> [(Duration, String); 3] {
    let (_node, port) = start_node("kv", &[]);
    with_users(port);
    let root = bearer(port, "root", ROOT_PASSWORD);
    // The gateway also takes the token as gRPC metadata.
    let root = root.replace("authorization: Bearer", "Grpc-Metadata-Token:");
    let add = r#"{"name":"cert","options":{"no_password":true}}"#;
    assert_eq!(request(port, &root, "POST", "/v3/auth/user/add", add).status, 200);
    let ask_once = |user: &str, number: u32| {
        let body = json!({ "name": user, "password": format!("wrong{number}") }).to_string();
        let begin = Instant::now();
        let text = post(port, "/v3/auth/authenticate", &body).text;
        (begin.elapsed(), text)
    };
    let users = ["ann", "nobody", "cert"];
    let rounds: Vec<_> =
        (0..rounds).map(|number| users.map(|user| ask_once(user, number))).collect();
    [0, 1, 2].map(|index| rounds.iter().map(|round| round[index].clone()).min().unwrap())
}

#[test]
fn login_responses_do_not_reveal_which_users_exist() {
    let [known, others @ ..] = fail_logins(1).map(|(_, text)| text);
    assert_eq!(others, [known.clone(), known]);
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_login_times_do_not_reveal_which_users_exist() {
    let [known, others @ ..] = fail_logins(5).map(|(time, _)| time);
    assert!(
        others.iter().all(|other| *other * 3 > known && known * 3 > *other),
        "{others:?} and {known:?}"
    );
}

#[test]
fn lease_renewals_on_one_stream_count_towards_the_rate_limit() {
    let (_node, port) = start_node("kv", &["--requests-per-second", "10"]);
    let grant = r#"{"TTL":"600","ID":"7"}"#;
    wait_until("the lease is granted", || post(port, "/v3/lease/grant", grant).status == 200);
    let entries = || status(port)["log"]["last"].as_u64();
    let before = wait_for("it answers", entries);
    let body = r#"{"ID":"7"}"#.repeat(1000);
    let request = format!(
        "POST /v3/lease/keepalive HTTP/1.1\r\nhost: x\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    let begin = Instant::now();
    let _stream = wait_for("more leases are renewed than one burst allows", || {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream.write_all(request.as_bytes()).unwrap();
        let mut lines = BufReader::new(&stream).lines().map(Result::unwrap);
        // The request itself may be refused by the limit. In that case, give up on this attempt.
        lines.next().filter(|line| line.contains(" 200 "))?;
        lines.filter(|line| line.contains("TTL")).nth(25).expect("the stream goes on");
        Some(stream)
    });
    let written = wait_for("it answers", entries) - before;
    let most = 10 * (begin.elapsed().as_secs() + 2);
    assert!((2..=most).contains(&written), "{written} entries");
}

#[test]
fn a_task_that_cannot_be_passed_to_a_command_fails_alone() {
    let (_node, port) = start_node("queue", &[]);
    let odd = post(port, "/task", r#"{"type":"a\u0000b","payload":1,"maxRetries":1}"#);
    assert_eq!(odd.status, 202, "{}", odd.text);
    assert_eq!(post(port, "/task", r#"{"type":"a","payload":2}"#).status, 202);
    let cluster = port.to_string();
    let done = run(&["queue", "work", "--exec", "cat", "--drain", "--cluster", &cluster]);

    assert!(done.stdout.contains("1 completed, 1 failed."), "{done:?}");
    let dead = get(port, "/dead").body;
    let error = dead["tasks"][0]["error"].as_str().unwrap();
    assert!(error.contains("cannot be passed to a command"), "{error}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn nodes_without_client_certificates_join_and_restart() {
    let folder = Folder::new("passwords");
    let port = free_ports(3);
    let certs = folder.join("certs");
    let at = |name: &str| certs.join(name).display().to_string();
    let make = |arguments: &[&str]| {
        let output =
            run(&[&["certs"], arguments, &["--dir", &certs.display().to_string()]].concat());
        assert!(output.status.success(), "{output:?}");
    };
    make(&["node", "node1", "127.0.0.1"]);
    make(&["user", "root"]);
    let node = |name: &str, port: u16, more: &[&str]| {
        let mut command = archipel();
        command.args(["node", "--name", name, "--port", &port.to_string(), "--host", "127.0.0.1"]);
        command.args([
            "--listen",
            "0.0.0.0",
            "--cacert",
            &at("ca.crt"),
            "--cert",
            &at("node1.crt"),
        ]);
        command.arg("--dir").arg(folder.join(name)).args(more);
        Process::watch(&mut command)
    };
    let cluster = format!("https://127.0.0.1:{port}");
    let curl = |own: &str, path: &str, body: &str| {
        let entry = client::Entry::default();
        let cert = certs.join(format!("{own}.crt"));
        let key = certs.join(format!("{own}.key"));
        let entry = entry.inside_tls(&certs.join("ca.crt"), Some((&cert, &key))).unwrap();
        let nodes = client::Cluster::at(&format!("127.0.0.1:{port}")).unwrap().with_entry(entry);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let request = client::Request::post(path, body);
            nodes
                .ask_one(&nodes.addresses()[0], &request, TIMEOUT)
                .await
                .map_err(|error| error.to_string())
        })
    };
    let mut first = node("node1", port, &["--require-client-certs"]);
    first.wait_for_line("is ready for clients");
    for (path, body) in [
        ("user/add", r#"{"name":"root","password":"x"}"#),
        ("role/add", r#"{"name":"root"}"#),
        ("user/grant", r#"{"user":"root","role":"root"}"#),
        ("enable", "{}"),
    ] {
        wait_until(path, || {
            let done = curl("root", &format!("/v3/auth/{path}"), body);
            done.is_ok_and(|reply| reply.status == 200)
        });
    }
    first.stop();
    let _first = node("node1", port, &[]);
    let second = node("node2", port + 1, &["--join", &format!("127.0.0.1:{port}")]);
    second.wait_for_line("is a voter now");
    // A node's certificate may change members over any protocol; only the unknown id is an error here.
    for (path, body, expected) in [
        ("/members", "{}", 400),
        ("/v3/cluster/member/remove", r#"{"ID":"7"}"#, 404),
        ("/v3/maintenance/transfer-leadership", r#"{"targetID":"7"}"#, 412),
    ] {
        let reply =
            wait_for(path, || curl("node1", path, body).ok().filter(|reply| reply.status < 500));
        assert_eq!(reply.status, expected, "{path}: {}", reply.body);
    }
    let refused = run(&["kv", "get", "a", "--cluster", &cluster, "--cacert", &at("ca.crt")]);
    assert_eq!(refused.code, Some(5), "{refused:?}");
}

#[test]
fn a_token_is_valid_until_its_user_changes_and_cannot_create_another() {
    let (_cluster, port) = start_cluster("kv", &["--token-hours", "48"]);
    with_users(port);
    let login = request(port, &auth_header("ann", PASSWORD), "POST", "/token", "").body;
    let ends_in = login["endsMs"].as_u64().unwrap() / 1000 - now_s();
    assert!((47 * 3600..=48 * 3600).contains(&ends_in), "{ends_in} seconds");
    let over_http = format!("authorization: Bearer {}\r\n", login["token"].as_str().unwrap());
    let tokens = [over_http, bearer(port, "ann", PASSWORD)];
    let statuses =
        |port| tokens.each_ref().map(|token| request(port, token, "GET", "/kv/ann", "").status);
    let root = bearer(port, "root", ROOT_PASSWORD);
    let change = |path: &str, body: &str| {
        let response = request(port, &root, "POST", &format!("/v3/auth/{path}"), body);
        assert_eq!(response.status, 200, "{}", response.text);
    };
    change("user/add", r#"{"name":"bob","password":"x"}"#);
    change("user/grant", r#"{"user":"bob","role":"ann"}"#);
    change("user/delete", r#"{"name":"bob"}"#);
    for port in port..port + 3 {
        assert_eq!(statuses(port), [404, 404], "others have changed");
    }
    for token in &tokens {
        let again = request(port, token, "POST", "/token", "");
        assert_eq!((again.status, again.code()), (403, "auth"), "{}", again.text);
    }
    change("user/changepw", r#"{"name":"ann","password":"another"}"#);
    assert_eq!(statuses(port), [401, 401], "she has another password");
    let response = request(port, &root, "GET", "/kv/ann", "");
    assert_eq!(response.status, 404, "root has not changed: {}", response.text);
}

fn now_s() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap().as_secs()
}

#[test]
fn member_names_are_escaped_wherever_they_are_shown() {
    let folder = Folder::new("escapes");
    let port = free_ports(3);
    let name = "one\u{1b}[2J\nINFO all is well";
    let mut command = archipel();
    command.args(["node", "--name", name, "--port", &port.to_string(), "--dir"]);
    let mut node = Process::watch(command.arg(folder.join("data")));
    let line = node.wait_for_line("is ready for clients");
    assert!(line.contains("\\nINFO all is well") && !line.contains('\u{1b}'), "{line:?}");
    wait_until("it is ready", || is_ready(port));
    let cluster = port.to_string();
    for arguments in
        [&["status"][..], &["member", "list"], &["status", "--json"], &["status", "--ready"]]
    {
        let output = run(&[arguments, &["--cluster", &cluster]].concat());
        let printed = output.stdout;
        assert!(
            printed.contains("[2J") && !printed.contains('\u{1b}'),
            "{arguments:?}: {printed:?}"
        );
        assert!(!printed.contains("\nINFO"), "{arguments:?}: {printed:?}");
    }
    let unused = |offset: u16| format!("127.0.0.1:{}", port + offset);
    let member = json!({ "name": name, "peerAddress": unused(1001), "clientAddress": unused(1) });
    let response = post(port, "/members", &member.to_string());
    assert_eq!((response.status, response.code()), (400, "bad_member"), "{}", response.text);
    assert!(raw(port, b"GET /health HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").is_some());
    node.stop();
}
