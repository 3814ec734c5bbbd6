//! Builds the Dockerfiles of the projects' solutions, starts their Compose files, and uses each system in a way that
//! needs more than one of its containers.

use std::{
    fs,
    io::{Read, Write},
    net::TcpStream,
    path::Path,
};

use harness::{TIMEOUT, command, free_ports, run, sweep, wait_for, wait_until};
use serde_json::{Value, json};

use super::course::Learner;

/// The Compose files publish ports from here on. They are moved to free ones.
const FIRST_PORT: u16 = 4000;
const PORT_COUNT: u16 = 4;

/// Tries every project, in both languages if the sweep is exhaustive. `home` is the learner's folder.
///
/// # Panics
/// If a system does not start, or does not respond as its page says.
pub(super) fn check(learner: &Learner, home: &Path) {
    let listed = learner.run(".", "archipel lab list --projects --json");
    let projects: Vec<Value> = serde_json::from_str(&listed).expect("the list is JSON");
    for name in projects.iter().filter_map(|project| project["name"].as_str()) {
        for language in sweep::sample(name, ["python", "typescript"]) {
            let folder = format!("{name}-{language}");
            learner
                .run(".", &format!("archipel lab solution {name} --{language} --write {folder}"));
            let first = move_ports(&home.join(&folder).join("compose.yaml"));
            learner.run(&folder, "docker compose up --build --detach");
            match name {
                "queue-server" => workers_finish_tasks(first),
                "store-server" | "raft-database" => a_write_reaches_all_nodes(first),
                "chat-server" => users_of_two_servers_meet(first),
                "pet-shop" => two_shops_sell_through_the_bank(first),
                _ => panic!("xtask/src/compose/projects.rs does not say how to use {name}"),
            }
            assert_eq!(
                learner.run(&folder, "docker compose ps --quiet --status exited").trim(),
                ""
            );
            learner.run(&folder, "docker compose down --volumes");
            println!("compose: the project {name} runs in {language}");
        }
    }
}

/// Returns the port that replaces the first one.
fn move_ports(file: &Path) -> u16 {
    let (first, text) =
        (free_ports(PORT_COUNT), fs::read_to_string(file).expect("a solution has a Compose file"));
    let published = |port| format!("127.0.0.1:{port}:");
    let moved = (0..PORT_COUNT).fold(text, |text, index| {
        text.replace(&published(FIRST_PORT + index), &published(first + index))
    });
    fs::write(file, moved).expect("the folder can be written to");
    first
}

fn connect(port: u16) -> Option<TcpStream> {
    TcpStream::connect(("127.0.0.1", port))
        .ok()
        .filter(|it| it.set_read_timeout(Some(TIMEOUT)).is_ok())
}

/// Sends bytes, and returns what arrives until it contains `expected`.
fn ask(stream: &mut TcpStream, request: &[u8], expected: &str) -> Option<String> {
    stream.write_all(request).ok()?;
    let (mut text, mut buffer) = (String::new(), [0; 4096]);
    while !text.contains(expected) {
        let count = stream.read(&mut buffer).ok().filter(|count| *count > 0)?;
        text += &String::from_utf8_lossy(&buffer[..count]);
    }
    Some(text)
}

/// Repeats an HTTP request until it succeeds, and returns the body of the response.
fn curl(port: u16, path: &str, options: &[&str]) -> String {
    wait_for(&format!("a request for {path} succeeds"), || {
        let result =
            run(command("curl").arg("-sf").args(options).arg(format!("127.0.0.1:{port}{path}")));
        (result.code == Some(0)).then_some(result.stdout)
    })
}

fn workers_finish_tasks(first: u16) {
    wait_until("a worker has finished a task", || {
        let counts = connect(first).and_then(|mut stream| ask(&mut stream, b"STATS\n", "\n"));
        counts.is_some_and(|counts| counts.contains("done=") && !counts.contains("done=0"))
    });
}

/// Only a leader needs to accept the write.
fn a_write_reaches_all_nodes(first: u16) {
    let request = |port: u16, options: &[&str]| {
        run(command("curl").arg("-sf").args(options).arg(format!("127.0.0.1:{port}/kv/city")))
    };
    let ports = || first + 1..=first + 3;
    wait_until("all nodes have the value", || {
        ports().any(|port| request(port, &["-X", "PUT", "-d", "Lyon"]).code == Some(0))
            && ports().all(|port| request(port, &[]).stdout == "Lyon")
    });
    assert!(curl(first + 1, "/", &[]).contains("<script"), "the image lacks the page");
}

fn users_of_two_servers_meet(first: u16) {
    const HANDSHAKE: &[u8] = b"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
                               Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";
    // A short text frame whose mask is zero (RFC 6455, section 5.2).
    let frame = |event: Value| {
        let text = event.to_string();
        [&[0x81, 0x80 | text.len() as u8, 0, 0, 0, 0], text.as_bytes()].concat()
    };
    let join = |port, name: &str| {
        wait_for("Ada is present", || {
            let mut stream = connect(port)?;
            ask(&mut stream, HANDSHAKE, "\r\n\r\n")?;
            ask(&mut stream, &frame(json!({ "type": "hello", "name": name })), "welcome")?;
            ask(&mut stream, &frame(json!({ "type": "join", "room": "hall" })), "Ada")?;
            Some(stream)
        })
    };
    let _ada = join(first + 1, "Ada");
    join(first + 2, "Ben");
}

fn two_shops_sell_through_the_bank(first: u16) {
    let post = |index: u16, path, token: &str, body: Value| -> Value {
        let (login, body) = (format!("Authorization: Bearer {token}"), body.to_string());
        let response = curl(
            first + index,
            path,
            &["-H", &login, "-H", "Content-Type: application/json", "-d", &body],
        );
        serde_json::from_str(&response).expect("the response is JSON")
    };
    post(3, "/cards", "", json!({ "card": "7001", "balance": 1000 }));
    post(1, "/animals", "", json!({ "name": "Tom II", "species": "cat", "price": 300 }));
    let session = post(1, "/login", "", json!({ "name": "Ada" }));
    let token = session["token"].as_str().expect("a login gives a token");
    post(1, "/basket", token, json!({ "animal": "Tom II" }));
    post(2, "/purchases", token, json!({ "card": "7001" }));
    wait_until("the card is charged", || curl(first + 3, "/cards/7001", &[]).contains("700}"));
}
