//! Checks the program against the access table: each entry point, route and command, for each kind of caller.

pub(crate) mod chat;
mod redis;
mod room_modes;
mod table;

use std::{
    collections::BTreeSet,
    fs,
    io::{ErrorKind, Read, Write},
    net::TcpStream,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use harness::{Folder, TIMEOUT, http::begin};
use queue::protocol::COMMAND_NAMES;
use serde_json::Value;

use crate::{
    operations::access::{
        root::start_node_for_root,
        users::{PASSWORD, ROOT_PASSWORD, auth_header, queue_user, request, with_users},
    },
    support::steady::{run, start_node},
};
pub(crate) use table::{ENTRY_POINTS, SYSTEMS};
use table::{EntryPoint, OF_BEANSTALKD, OF_ETCD, OF_NODES, Row};

/// The outcome of a request as a letter of the table.
fn outcome_of(status: u16, text: &str) -> char {
    // etcd has no separate status for requests without a user.
    if status == 401 || text.contains("user name is empty") {
        'w'
    } else if status == 403 || text.contains("permission denied") {
        'n'
    } else {
        assert!(status > 0 && status != 501, "{text}");
        'y'
    }
}

/// The rows for all routes of a system.
fn rows_of(system: &str) -> impl Iterator<Item = &'static Row> {
    let (_, tables) = SYSTEMS.iter().find(|(name, _)| *name == system).expect("it has a row");
    OF_NODES.iter().chain(tables.iter().copied().flatten())
}

/// Checks a node against the rows.
fn check(port: u16, system: &str, callers: &[String; 4], task: impl Fn() -> String) {
    for (method, _, path, body, expected) in rows_of(system) {
        let outcomes = callers.iter().map(|caller| {
            let path =
                if path.contains("{id}") { path.replace("{id}", &task()) } else { (*path).into() };
            let (status, text) = begin(port, &method.to_uppercase(), &path, caller, body);
            outcome_of(status, &text)
        });
        assert_eq!(outcomes.collect::<String>(), **expected, "{system}: {method} {path}");
    }
}

#[test]
fn each_route_has_a_row() {
    for (system, _) in SYSTEMS {
        let document: Value = serde_json::from_str(&run(&["openapi", system]).stdout).unwrap();
        let paths = document["paths"].as_object().unwrap().iter();
        let described = paths.flat_map(|(path, routes)| {
            let methods = routes.as_object().unwrap().keys();
            methods
                .filter(|method| *method != "parameters")
                .map(move |method| (method.clone(), path.clone()))
        });
        let described: BTreeSet<(String, String)> = described.collect();
        let known = rows_of(system).map(|row| (row.0.to_owned(), row.1.to_owned())).collect();
        assert_eq!(described, known, "{system}");
    }
}

#[test]
fn each_system_each_server_and_each_port_has_a_row() {
    let help = run(&["openapi", "-h"]).stdout;
    let help = help.split_whitespace().collect::<Vec<_>>().join(" ");
    let (_, systems) = help.split_once("possible values: ").unwrap();
    let mut systems: Vec<&str> = systems.split(']').next().unwrap().split(", ").collect();
    // The rows list these two systems under the names used in data folders.
    systems.retain(|system| !["redis", "shop+bank"].contains(system));
    assert_eq!(systems, SYSTEMS.iter().map(|(system, _)| *system).collect::<Vec<_>>());

    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../servers");
    let servers =
        folder_listing::read_dir(folder).unwrap().map(|server| server.unwrap().file_name());
    let servers = servers
        .map(|server| server.into_string().unwrap())
        .filter(|name| !["README.md", "framework", "system-access"].contains(&name.as_str()))
        // The server of a learner's program is `course/serve`.
        .chain(["lab".to_owned()]);
    assert_eq!(
        servers.collect::<BTreeSet<_>>(),
        ENTRY_POINTS.iter().map(|entry| entry.server.to_owned()).collect()
    );

    let help = run(&["node", "--help"]).stdout;
    let args = help.split_whitespace().filter(|word| word.starts_with("--"));
    let ports: BTreeSet<&str> =
        args.filter_map(|option| option[2..].strip_suffix("-address")).collect();
    let own = ENTRY_POINTS.iter().filter(|entry| entry.offset > 0).map(|entry| entry.server);
    assert_eq!(ports, own.collect());
}

impl EntryPoint {
    /// Starts a server that has this entry point. Returns it with its HTTP port.
    pub(crate) fn start(&self, options: &[&str]) -> (Box<dyn std::any::Any>, u16) {
        if self.system == "lab" {
            let (server, port) = crate::course::serve::serve_probe(options);
            return (Box::new(server), port);
        }
        let (cluster, port) = start_node(self.system, options);
        (Box::new(cluster), port)
    }

    /// A request for `request_line`, with these headers first.
    pub(crate) fn request(&self, headers: &str) -> String {
        if self.offset > 0 {
            return format!("{}\r\n", self.request_line);
        }
        format!(
            "{} HTTP/1.1\r\nhost: localhost\r\n{headers}content-length: 2\r\n\r\n{{}}",
            self.request_line
        )
    }

    /// Counts the expected responses, up to `times`, within `wait`.
    pub(crate) fn count_responses(
        &self,
        stream: &mut TcpStream,
        times: usize,
        wait: Duration,
    ) -> usize {
        let started = Instant::now();
        let mut response = String::new();
        let mut piece = [0; 4096];
        while response.matches(self.expected).count() < times {
            let left = wait.saturating_sub(started.elapsed()).max(Duration::from_millis(1));
            // macOS refuses to set a timeout on a connection that was reset. That is harmless, because the read then
            // returns at once.
            let _ = stream.set_read_timeout(Some(left));
            match stream.read(&mut piece) {
                Ok(count) if count > 0 => {
                    response.push_str(&String::from_utf8_lossy(&piece[..count]));
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                _ => break,
            }
        }
        response.matches(self.expected).count()
    }
}

#[test]
fn the_rate_limit_holds_at_each_entry_point() {
    const REQUESTS: usize = 40;
    let check = |entry: &EntryPoint| {
        let (_node, port) = entry.start(&["--requests-per-second", "10"]);
        let mut stream = TcpStream::connect(("127.0.0.1", port + entry.offset)).unwrap();
        let start = Instant::now();
        let _ = stream.write_all(entry.request("").repeat(REQUESTS).as_bytes());
        let wait = if entry.is_rate_limited { Duration::from_secs(2) } else { TIMEOUT };
        let served = entry.count_responses(&mut stream, REQUESTS, wait);
        // A burst of ten, plus one per tenth of a second, rounded up.
        let allowed = 11 + usize::try_from(start.elapsed().as_millis() / 100).unwrap();
        let is_right = if entry.is_rate_limited { served <= allowed } else { served == REQUESTS };
        assert!(is_right, "{}: {served} requests are served", entry.server);
    };
    // The checks spend their time waiting, so they run in parallel.
    thread::scope(|scope| {
        for entry in ENTRY_POINTS {
            scope.spawn(move || check(entry));
        }
    });
}

#[test]
fn the_limit_of_connections_holds_at_each_entry_point() {
    for entry in ENTRY_POINTS {
        let (_node, port) = entry.start(&["--connections-max", "16"]);
        let connect = || TcpStream::connect(("127.0.0.1", port + entry.offset)).unwrap();
        let mut streams: Vec<TcpStream> = (0..20).map(|_| connect()).collect();
        let mut served = 0;
        for stream in &mut streams {
            let _ = stream.write_all(entry.request("").as_bytes());
            served += entry.count_responses(stream, 1, TIMEOUT);
        }
        assert!((10..=16).contains(&served), "{}: {served} clients are served", entry.server);
    }
}

#[test]
fn the_key_value_store_enforces_the_access_table() {
    let (_node, port) = start_node("kv", &[]);
    with_users(port);
    let root = auth_header("root", ROOT_PASSWORD);
    let eve = request(port, &root, "POST", "/kv", r#"{"key":"other","value":"1"}"#);
    assert_eq!(eve.status, 200);
    // Users of the etcd API send a token; over HTTP they can also send a password.
    let token = |user: &str, password: &str| {
        let body = format!(r#"{{"name":"{user}","password":"{password}"}}"#);
        let token = request(port, "", "POST", "/v3/auth/authenticate", &body).body;
        format!("authorization: {}\r\n", token["token"].as_str().unwrap())
    };
    let add = format!(r#"{{"name":"eve","password":"{PASSWORD}"}}"#);
    assert_eq!(
        request(port, &token("root", ROOT_PASSWORD), "POST", "/v3/auth/user/add", &add).status,
        200
    );
    let callers = [String::new(), auth_header("eve", PASSWORD), auth_header("ann", PASSWORD), root];
    check(port, "kv", &callers, || unreachable!("the store has no tasks"));

    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../servers/etcd/messages/proto");
    let files = folder_listing::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    let text: String = files.map(|file| fs::read_to_string(file).unwrap()).collect();
    let args = text.split_whitespace().filter(|arg| arg.starts_with("/v3/"));
    let described: BTreeSet<&str> = args.map(|arg| arg.trim_end_matches(['.', ','])).collect();
    assert_eq!(described, OF_ETCD.iter().map(|row| row.0).collect(), "each call has a row");
    let tokens = [
        String::new(),
        token("eve", PASSWORD),
        token("ann", PASSWORD),
        token("root", ROOT_PASSWORD),
    ];
    for (path, body, expected) in OF_ETCD {
        let outcomes = tokens.iter().zip(["A", "Q", "g", "w"]).map(|(caller, number)| {
            let (status, text) = begin(port, "POST", path, caller, &body.replace("{n}", number));
            outcome_of(status, &text)
        });
        assert_eq!(outcomes.collect::<String>(), *expected, "{path}");
    }
}

/// The users file for the work queue and the Redis-compatible store: eve has no role, and ann has one for `mail*`.
fn users_file(folder: &Folder) -> String {
    let file = folder.join("users").display().to_string();
    queue_user(&file, &["role", "mailers", "write:mail*", "read:mail*"], "");
    queue_user(&file, &["add", "eve"], PASSWORD);
    queue_user(&file, &["add", "ann", "mailers"], PASSWORD);
    queue_user(&file, &["add", "root", "root"], ROOT_PASSWORD);
    file
}

#[test]
fn the_work_queue_enforces_the_access_table() {
    let folder = Folder::new("rights-queue");
    let file = users_file(&folder);
    let (_node, port) = start_node("queue", &["--users", &file]);
    let root = auth_header("root", ROOT_PASSWORD);
    let callers =
        [String::new(), auth_header("eve", PASSWORD), auth_header("ann", PASSWORD), root.clone()];
    let task = || {
        let body = r#"{"type":"a","payload":1,"queue":"mail"}"#;
        request(port, &root, "POST", "/task", body).body["taskId"].as_str().unwrap().to_owned()
    };
    check(port, "queue", &callers, task);
    // beanstalkd clients cannot log in: without a certificate of root, none of their commands is executed.
    let verb = |command: &str| command.split(' ').next().unwrap().to_owned();
    let known = COMMAND_NAMES.iter().map(|(name, _)| verb(name)).filter(|name| !name.is_empty());
    assert_eq!(
        known.collect::<BTreeSet<_>>(),
        OF_BEANSTALKD.iter().map(|command| verb(command)).collect()
    );
    let beanstalkd = ENTRY_POINTS.iter().find(|entry| entry.server == "beanstalkd").unwrap();
    for command in OF_BEANSTALKD {
        let mut stream = TcpStream::connect(("127.0.0.1", port + beanstalkd.offset)).unwrap();
        let _ = stream.write_all(format!("{command}\r\n").as_bytes());
        let mut reply = Vec::new();
        let _ = stream.read_to_end(&mut reply);
        assert!(reply.is_empty(), "{command}: {reply:?}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_replicated_store_enforces_the_access_table() {
    let folder = Folder::new("rights-store");
    let file = users_file(&folder);
    let (_node, port) = start_node("store", &["--users", &file]);
    let callers = [
        String::new(),
        auth_header("eve", PASSWORD),
        auth_header("ann", PASSWORD),
        auth_header("root", ROOT_PASSWORD),
    ];
    check(port, "store", &callers, || unreachable!("the store has no tasks"));
    redis::check(port);
}

#[test]
fn only_users_who_may_run_dbsize_learn_the_number_of_keys() {
    let folder = Folder::new("rights-count");
    let (_node, port) = start_node("store", &["--users", &users_file(&folder)]);
    let root = auth_header("root", ROOT_PASSWORD);
    for key in ["mail1", "other1", "other2"] {
        assert!(request(port, &root, "PUT", &format!("/key/{key}"), "1").status < 300);
    }
    for (user, password, total) in [("ann", PASSWORD, 1), ("root", ROOT_PASSWORD, 3)] {
        let page = request(port, &auth_header(user, password), "GET", "/entries", "").body;
        assert_eq!(page["total"], total, "{user}");
        let replies = redis::replies(port, user, password, "INFO keyspace\r\nMEMORY STATS");
        for count in ["keys=3", "keys.count\r\n:3"] {
            assert_eq!(replies.contains(count), user == "root", "{user}: {replies}");
        }
    }
}

#[test]
fn the_leaderless_store_enforces_the_access_table() {
    let folder = Folder::new("rights-dynamo");
    let file = users_file(&folder);
    let (_node, port) = start_node("dynamo", &["--users", &file]);
    let callers = [
        String::new(),
        auth_header("eve", PASSWORD),
        auth_header("ann", PASSWORD),
        auth_header("root", ROOT_PASSWORD),
    ];
    check(port, "dynamo", &callers, || unreachable!("the store has no tasks"));
}

#[test]
fn the_shop_and_the_bank_enforce_the_access_table() {
    let (_node, port) = start_node_for_root("market");
    for (name, password) in [("eve", PASSWORD), ("ann", PASSWORD), ("root", ROOT_PASSWORD)] {
        let body = format!(r#"{{"name":"{name}","password":"{password}"}}"#);
        assert_eq!(request(port, "", "POST", "/customers", &body).status, 201);
    }
    let callers = [
        String::new(),
        auth_header("eve", PASSWORD),
        auth_header("ann", PASSWORD),
        auth_header("root", ROOT_PASSWORD),
    ];
    check(port, "market", &callers, || unreachable!("the shop has no tasks"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_chat_enforces_the_access_table() {
    let (_node, port) = start_node_for_root("chat");
    for (name, password) in [("eve", PASSWORD), ("ann", PASSWORD), ("root", ROOT_PASSWORD)] {
        chat::register(port, name, password);
    }
    let callers = [
        String::new(),
        auth_header("eve", PASSWORD),
        auth_header("ann", PASSWORD),
        auth_header("root", ROOT_PASSWORD),
    ];
    check(port, "chat", &callers, || unreachable!("the chat has no tasks"));
    chat::check(port);
}
