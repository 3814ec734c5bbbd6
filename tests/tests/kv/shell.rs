//! Reads and writes keys from a shell.

use std::fs::{self, File};

use harness::{CommandResult, Process, Signal, archipel, free_ports, run_with_input};
use serde_json::Value;

use crate::support::steady::{run, start_cluster, start_node};

struct Shell(String);

impl Shell {
    /// Runs a command with this standard input.
    fn feed(&self, arguments: &[&str], input: &[u8]) -> CommandResult {
        let options = ["--cluster", &self.0, "--timeout", "80"];
        run_with_input(archipel().args(arguments).args(options), input)
    }

    /// Returns the exit code and standard output.
    fn run(&self, args: &[&str]) -> (i32, String) {
        let output = self.feed(args, b"");
        let printed = output.stdout;
        (output.code.unwrap(), printed.trim_end().to_owned())
    }
}

#[test]
fn keys_are_binary_safe_and_can_be_watched_locked_and_expired() {
    let (cluster, _) = start_cluster("kv", &[]);
    let shell = Shell(cluster.addresses());
    let mut watching = archipel();
    let watching = watching.args(["kv", "watch", "--prefix", "a/", "--cluster", &shell.0]);
    let watched = Process::watch(watching.arg("--after").arg("1"));

    let bytes = b"\x00\xff\xfe not text\n";
    assert!(shell.feed(&["kv", "put", "a/odd", "-"], bytes).status.success());
    let mut get_raw = archipel();
    let file = cluster.folder.join("raw");
    get_raw.args(["kv", "get", "a/odd", "--raw", "--cluster", &shell.0]);
    assert!(Process::start(get_raw.stdout(File::create(&file).unwrap())).wait().success());
    assert_eq!(fs::read(file).unwrap(), bytes);
    watched.wait_for_line("2 put a/odd \\u{0}\\xff\\xfe not text\\n");

    // This is wider than a table column, and than the width that format strings support.
    assert!(shell.feed(&["kv", "put", "a/long", "-"], &[b'x'; 70_000]).status.success());
    assert_eq!(shell.run(&["kv", "list"]).1.lines().count(), 3);
    assert_eq!(shell.run(&["kv", "list", "--keys-only"]).1, "a/long\na/odd");
    for prefix in ["a/o", "--prefix=a/o"] {
        assert_eq!(shell.run(&["kv", "list", prefix, "--keys-only"]).1, "a/odd");
    }
    assert_eq!(shell.run(&["kv", "delete", "--prefix", "a/"]), (0, "Deleted 2 keys.".to_owned()));
    watched.wait_for_line("4 delete a/odd");
    assert_eq!(shell.run(&["kv", "delete", "--prefix", "a/"]).0, 1);

    assert_eq!(shell.run(&["kv", "put", "a/lasting", "1", "--ttl", "9m", "--if-absent"]).0, 0);
    assert_eq!(shell.run(&["kv", "put", "a/lasting", "2", "--ttl", "5s", "--if-absent"]).0, 1);
    assert_eq!(shell.run(&["kv", "put", "a/short", "1", "--ttl", "2s"]).0, 0);
    assert_eq!(shell.run(&["kv", "put", "a/short", "2", "--ttl", "soon"]).0, 2);
    watched.wait_for_line("delete a/short");

    let text =
        b"value(\"a/from\") = \"5\"\n\nput a/from 4\nput a/to \"1 \xc3\xa9\"\n\nget a/from\n";
    assert_eq!(shell.feed(&["kv", "txn"], text).code, Some(1));
    assert_eq!(shell.run(&["kv", "put", "a/from", "5"]).0, 0);
    assert_eq!(shell.feed(&["kv", "txn"], text).code, Some(0));
    assert_eq!(shell.run(&["kv", "get", "a/to"]).1, "1 é");
    for empty in ["", "\u{feff} \r\n\r\n"] {
        let output = shell.feed(&["kv", "txn"], empty.as_bytes());
        assert!(output.stdout.is_empty() && output.stderr.contains("input is empty"), "{output:?}");
    }
    assert_eq!(shell.feed(&["kv", "txn"], b"\nget none\n").stdout, "There are no conditions.\n");
    let windows = String::from_utf8_lossy(text).replace('\n', "\r\n");
    let saved = ["\u{feff}", &windows].concat();
    let output = shell.feed(&["kv", "txn"], saved.as_bytes());
    assert_eq!(output.code, Some(1), "it is read, and 5 is not there any more: {output:?}");

    let mut first = archipel();
    first.args(["kv", "lock", "a/lock", "--cluster", &shell.0]);
    let mut first = Process::watch(&mut first);
    first.wait_for_line("Locked, as a/lock/");
    let mut second = archipel();
    second.args(["kv", "lock", "a/lock", "--cluster", &shell.0, "--"]);
    let mut second = Process::watch(second.args(["sh", "-c", "echo it is mine; exit 7"]));
    watched.wait_for_line("put a/lock/");
    watched.wait_for_line("put a/lock/");
    assert!(second.exit_status().is_none(), "the first one has it");
    first.signal(Signal::INT);
    assert!(first.wait().success());
    second.wait_for_line("it is mine");
    assert_eq!(second.wait().code(), Some(7));
}

#[test]
fn a_command_for_another_system_is_explained() {
    let (_node, port) = start_node("queue", &[]);
    let shell = Shell(port.to_string());
    let refused = shell.feed(&["kv", "get", "a"], b"");
    let output = refused.stderr;
    assert!(refused.code == Some(2) && output.contains("`archipel queue`"), "{output}");
    let put = shell.run(&["queue", "put", "x", "--json"]).1;
    let task = serde_json::from_str::<Value>(&put).unwrap()["taskId"].as_str().unwrap().to_owned();
    assert_eq!(shell.run(&["queue", "delete", &task]).0, 0);
    assert_eq!(shell.run(&["queue", "delete", &task]).0, 1);
}

/// Commands that need a cluster.
const CLIENTS: [&[&str]; 22] = [
    &["kv", "get", "a"],
    &["kv", "put", "a", "1"],
    &["kv", "delete", "a"],
    &["kv", "list"],
    &["kv", "watch"],
    &["kv", "txn"],
    &["kv", "lock", "a"],
    &["queue", "put", "a"],
    &["queue", "stats"],
    &["queue", "peek"],
    &["queue", "dead"],
    &["queue", "retry", "1"],
    &["queue", "delete", "1"],
    &["queue", "pause"],
    &["queue", "resume"],
    &["status"],
    &["doctor"],
    &["member", "list"],
    &["member", "remove", "node1"],
    &["member", "promote", "node1"],
    &["leader", "transfer"],
    &["bench", "kv"],
];

#[test]
fn every_command_reports_an_unreachable_cluster() {
    let port = free_ports(1).to_string();
    let tried = CLIENTS.map(|args| {
        let args = [args, &["--cluster", &port, "--timeout", "1", "--json"]].concat();
        let args: Vec<String> = args.into_iter().map(str::to_owned).collect();
        std::thread::spawn(move || {
            let output = run(&args.iter().map(String::as_str).collect::<Vec<_>>());
            let is_json = serde_json::from_str::<Value>(&output.stdout).is_ok();
            assert!(output.code == Some(3) && is_json, "{args:?}: {output:?}");
        })
    });
    for one in tried {
        one.join().unwrap();
    }
}
