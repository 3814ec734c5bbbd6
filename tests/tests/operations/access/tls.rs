//! Clusters with TLS: accepted and refused clients and nodes, and their error messages.

use std::{fs, path::Path};

use client::Entry;
use harness::{
    Folder, Process, TIMEOUT, Up, archipel, free_ports, http::get, run_with_input, wait_for,
    wait_until,
};
use tokio::{
    io::{AsyncBufRead, AsyncBufReadExt, AsyncWriteExt, BufStream},
    net::TcpStream,
    time::timeout,
};

use crate::support::steady::{run, run_until_ok, start_up_with_tls};

/// A cluster with TLS, and the files that its clients need.
struct Secure {
    up: Up,
    folder: Folder,
    cluster: String,
    cacert: String,
}

impl Secure {
    fn start(test: &str, nodes: u16, node_options: &[&str]) -> Self {
        Self::of("kv", test, nodes, node_options)
    }

    fn of(system: &str, test: &str, nodes: u16, node_options: &[&str]) -> Self {
        let folder = Folder::new(test);
        let up = start_up_with_tls(system, &folder, nodes, node_options);
        let cacert = folder.join("certs/ca.crt").display().to_string();
        Self { cluster: up.cluster(), up, folder, cacert }
    }

    /// Runs a command that trusts the cluster, and returns its output.
    #[track_caller]
    fn run_ok(&self, args: &[&str]) -> String {
        let all = [args, &["--cluster", &self.cluster, "--cacert", &self.cacert]].concat();
        run_until_ok(&all)
    }

    fn log(&self, node: &str) -> String {
        fs::read_to_string(self.folder.join(format!("{node}.log"))).unwrap()
    }
}

/// Runs a command that must fail for this reason. It is retried only if it timed out before it saw a response.
#[track_caller]
fn run_refused(args: &[&str], code: i32, text: &str) {
    let (found, message) = wait_for("the node responds in time", || {
        let output = run(args);
        eprint!("{}", output.stderr);
        let message = output.stderr.replace('\n', " ");
        // The reason is empty if the time ran out before the first attempt.
        let is_late = message.contains("timed out)") || message.contains("within 1 s.  Is the");
        let has_timed_out = output.code == Some(3) && is_late;
        (!has_timed_out).then_some((output.code, message))
    });
    assert_eq!(found, Some(code), "{message}");
    assert!(message.contains(text), "{text:?} is missing: {message}");
}

fn certs(folder: &Path, args: &[&str]) {
    let dir = folder.display().to_string();
    let output = run(&[&["certs"], args, &["--dir", &dir]].concat());
    assert!(output.status.success(), "{output:?}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn every_command_works_over_tls() {
    let secure = Secure::start("tls-commands", 3, &[]);
    secure.run_ok(&["kv", "put", "greeting", "hello"]);
    assert_eq!(secure.run_ok(&["kv", "get", "greeting"]), "hello\n");
    assert!(secure.run_ok(&["status"]).contains("leader"));
    assert_eq!(secure.run_ok(&["member", "list"]).matches("voter").count(), 3);
    secure.run_ok(&["leader", "transfer"]);
    let file = secure.folder.join("a.backup").display().to_string();
    assert!(secure.run_ok(&["backup", &file]).contains("was written and verified"));
    let bench = ["bench", "kv", "--seconds", "1", "--clients", "2", "--keys", "10"];
    secure.run_ok(&[&bench[..], &["--operations", "put"]].concat());
}

#[test]
fn any_node_reports_the_whole_cluster_over_tls() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    // The nodes ask each other with their own certificates.
    for system in ["kv", "dynamo"] {
        let secure = Secure::of(system, &format!("tls-report-{system}"), 3, &[]);
        let entry = Entry::default().inside_tls(Path::new(&secure.cacert), None).unwrap();
        let node = client::Cluster::new(vec![format!("127.0.0.1:{}", secure.up.port + 1)]);
        let node = node.with_entry(entry);
        let report = wait_for("all nodes respond", || {
            let report =
                runtime.block_on(node.ask(&client::Request::get("/cluster/report"))).ok()?.body;
            let responding =
                report["nodes"].as_array()?.iter().filter(|node| node["status"].is_object());
            (responding.count() == 3).then_some(report)
        });
        assert_eq!((&report["system"], &report["node"]), (&system.into(), &"node2".into()));
    }
}

#[tokio::test]
async fn the_chat_speaks_json_and_irc_over_tls() {
    let secure = Secure::of("chat", "tls-chat", 1, &[]);
    let irc = format!("127.0.0.1:{}", secure.up.port + 3666);
    let entry = Entry::default().inside_tls(Path::new(&secure.cacert), None).unwrap();
    let mut anna = BufStream::new(entry.connect(&irc, None).await.unwrap());
    anna.write_all(b"NICK anna\r\nUSER anna 0 * :anna\r\nJOIN #den\r\n").await.unwrap();
    anna.flush().await.unwrap();
    read_line_with(&mut anna, " 366 ").await;
    let mut bo = archipel();
    bo.args(["chat", "join", "den", "--name", "bo", "--cluster", &secure.cluster]);
    run_with_input(bo.args(["--cacert", &secure.cacert]), "psst\n").success();
    assert_eq!(read_line_with(&mut anna, "PRIVMSG").await, ":bo!bo@user-bo PRIVMSG #den :psst\r\n");

    let mut plain = BufStream::new(TcpStream::connect(&irc).await.unwrap());
    plain.write_all(b"NICK eve\r\nUSER eve 0 * :eve\r\n").await.unwrap();
    plain.flush().await.unwrap();
    assert!(read_line_with(&mut plain, "ERROR").await.contains("speaks TLS"));
}

/// Returns the next line that contains this text.
async fn read_line_with(from: &mut (impl AsyncBufRead + Unpin), text: &str) -> String {
    loop {
        let mut line = String::new();
        let read = timeout(TIMEOUT, from.read_line(&mut line)).await.expect(text).unwrap();
        assert!(read > 0, "gone before {text:?}");
        if line.contains(text) {
            return line;
        }
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn plain_text_and_untrusted_certificates_get_a_clear_error() {
    let secure = Secure::start("tls-strangers", 1, &[]);
    let response = get(secure.up.port, "/kv/a");
    assert_eq!((response.status, response.code()), (400, "tls_only"), "{}", response.text);
    run_refused(&["kv", "get", "a", "--cluster", &secure.cluster], 2, "speaks TLS only");
    let https = format!("https://127.0.0.1:{}", secure.up.port);
    run_refused(&["kv", "get", "a", "--cluster", &https], 2, "--cacert");
    let other = secure.folder.join("other");
    certs(&other, &["user", "ann"]);
    let other = other.join("ca.crt").display().to_string();
    let args = ["kv", "get", "a", "--timeout", "1", "--cluster", &secure.cluster];
    run_refused(
        &[&args[..], &["--cacert", &other]].concat(),
        3,
        "issued by an authority that is not trusted here",
    );
    let message = "A client at 127.0.0.1 was refused: it does not use TLS";
    let log = secure.log("node1");
    assert_eq!(log.matches(message).count(), 1, "said once, however often it was tried: {log}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn clients_without_a_certificate_are_refused_if_one_is_required() {
    let secure = Secure::start("tls-required", 1, &["--require-client-certs"]);
    // This uses a read, because a write would have an unknown outcome if a busy node refused it too late.
    let args = ["kv", "get", "a", "--timeout", "1", "--cluster", &secure.cluster];
    run_refused(
        &[&args[..], &["--cacert", &secure.cacert]].concat(),
        3,
        "it requires a certificate, and we have none",
    );
    let folder = secure.folder.join("certs");
    certs(&folder, &["user", "ann"]);
    certs(&folder, &["user", "old", "--days", "0"]);
    let at = |name: &str| folder.join(name).display().to_string();
    secure.run_ok(&["kv", "put", "a", "1", "--cert", &at("ann.crt")]);
    let old = ["--cacert", &secure.cacert, "--cert", &at("old.crt")];
    run_refused(&[&args[..], &old].concat(), 3, "which has expired");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_node_without_a_valid_certificate_cannot_join() {
    let secure = Secure::start("tls-nodes", 1, &[]);
    let folder = secure.folder.join("certs");
    certs(&folder, &["node", "late", "127.0.0.1", "--days", "0"]);
    let dir = secure.folder.join("late");
    let at = |name: &str| folder.join(name);
    let mut node = archipel();
    node.args(["node", "--name", "late", "--port", &free_ports(1).to_string()]);
    node.args(["--join", &format!("127.0.0.1:{}", secure.up.port)]).arg("--dir").arg(dir);
    node.arg("--cacert").arg(at("ca.crt"));
    node.arg("--cert").arg(at("late.crt"));
    let late = Process::watch(&mut node);
    late.wait_for_line("which has expired");
    wait_until("the other one says so too", || {
        secure.log("node1").contains("refused: its certificate has expired")
    });
    // The running process reads the renewed certificate.
    certs(&folder, &["node", "late", "127.0.0.1"]);
    late.wait_for_line("certificates have changed and were read again");
    late.wait_for_line("is a voter now");
}

#[test]
fn a_node_refuses_to_serve_a_network_without_protection() {
    let folder = Folder::new("exposed");
    let dir = folder.join("data").display().to_string();
    let port = free_ports(1).to_string();
    let node = ["node", "--listen", "0.0.0.0", "--port", &port, "--dir", &dir];
    let refused = |more: &[&str], text| run_refused(&[&node[..], more].concat(), 2, text);
    let check = |more: &[&str]| run(&[&node[..], more, &["--check"]].concat()).success();
    refused(&[], "would listen on 0.0.0.0");
    check(&["--trust-network"]);
    certs(folder.path(), &["node", "node1", "127.0.0.1"]);
    let at = |name: &str| folder.join(name).display().to_string();
    let tls = ["--cacert", &at("ca.crt"), "--cert", &at("node1.crt")];
    refused(&tls, "without authentication");
    refused(&[&tls[..], &["--system", "queue"]].concat(), "--users");
    check(&[&tls[..], &["--require-client-certs"]].concat());
}
