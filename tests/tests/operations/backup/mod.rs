//! Backup and restore of a cluster.

mod benchmark;
mod expiry;
mod files;
mod interrupted;
mod interrupter;
mod leaderless;
mod numbers;
mod origins;
mod protection;
mod release;
mod rotation;
mod shop;
mod small_disk;

use std::{
    ffi::OsString,
    fs,
    io::{Read, Write},
    net::TcpStream,
    path::Path,
};

use harness::{
    Cluster, Folder, Node, Process, Up, archipel, free_port, free_ports,
    http::{post, put_key, read_key, retry},
};
use serde_json::Value;

use crate::support::steady::{run, start_cluster, start_node};

/// The port of the Redis protocol, relative to the HTTP port.
const TO_REDIS: u16 = 6379 - 3001;

#[track_caller]
fn run_ok(args: &[&str]) -> String {
    run(args).success()
}

fn run_refused(args: &[&str]) -> (i32, String) {
    let output = run(args);
    let code = output.code.expect("no signal ended it");
    (code, output.stderr)
}

/// Sends a request that must succeed, given as a method, a path and an optional body.
#[track_caller]
fn call(port: u16, line: &str) -> Value {
    call_with(port, "", line)
}

#[track_caller]
fn call_with(port: u16, headers: &str, line: &str) -> Value {
    let mut words = line.splitn(3, ' ');
    let [method, path, body] = [(); 3].map(|()| words.next().unwrap_or_default());
    let response = retry(port, method, path, headers, body);
    assert!(response.status < 300, "{line}: {}", response.text);
    response.body
}

/// The replies to commands of Redis.
fn redis(port: u16, commands: &[&str]) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let mut replies = String::new();
    stream.write_all(format!("{}\r\nquit\r\n", commands.join("\r\n")).as_bytes()).unwrap();
    stream.read_to_string(&mut replies).unwrap();
    replies.strip_suffix("+OK\r\n").unwrap_or(&replies).to_owned()
}

/// Starts a node with `count` values of 500 kB. Half a value is already more than a pipe holds.
fn start_with_values(system: &str, count: usize) -> Cluster {
    let (cluster, port) = start_node(system, &[]);
    let value = "x".repeat(500_000);
    for number in 0..count {
        match system {
            "kv" => put_key(port, &format!("k{number}"), &value),
            _ => drop(call(port, &format!("PUT /key/k{number} \"{value}\""))),
        }
    }
    cluster
}

/// The options with which a node is started.
fn options_of(node: &Node) -> Vec<OsString> {
    node.command().get_args().skip_while(|arg| *arg != "node").skip(1).map(OsString::from).collect()
}

/// Backs up a running cluster into its folder, and returns the file.
#[track_caller]
fn back_up(cluster: &Cluster) -> String {
    let file = cluster.folder.join("live.backup").display().to_string();
    run_ok(&["backup", &file, "--cluster", &cluster.addresses(), "--timeout", "90s"]);
    file
}

/// The bytes of a backup to standard output.
fn pipe_backup(cluster: &Cluster) -> Vec<u8> {
    let file = cluster.folder.join("piped");
    let mut backup = archipel();
    backup.args(["backup", "-", "--json", "--cluster", &cluster.addresses(), "--timeout", "90s"]);
    assert!(Process::start(backup.stdout(fs::File::create(&file).unwrap())).wait().success());
    fs::read(file).unwrap()
}

#[test]
fn a_restored_cluster_has_all_writes_acknowledged_before_the_backup() {
    let folder = Folder::new("backup");
    let (mut old, port) = start_cluster("kv", &[]);
    for number in 0..300 {
        put_key(port, &format!("key{number}"), &format!("value{number}"));
    }
    put_key(port, "key7", "another");
    let file = folder.join("store.backup").display().to_string();
    // A backup from any node contains the latest acknowledged write.
    for own in port..port + 3 {
        put_key(own, "last", &own.to_string());
        let one = format!("{file}.{own}");
        let output = run_ok(&["backup", &one, "--cluster", &own.to_string()]);
        assert!(output.contains("was written and verified: revision "), "{output}");
        assert_eq!(run_ok(&["restore", &one, "--check"]), {
            let revision = 303 + u64::from(own - port);
            let changes = 302 + u64::from(own - port);
            format!(
                "The backup is intact: revision {revision}, with {changes} changes, 0 leases and 0 users.\n"
            )
        });
    }
    run_ok(&["backup", &file, "--cluster", &old.addresses()]);
    put_key(port, "later", "1");
    old.kill_all();

    let (_nodes, port) = start_restored(folder.path(), &file);
    for own in port..port + 3 {
        assert_eq!(read_key(own, "key7"), "another");
        assert_eq!(read_key(own, "key299"), "value299");
        assert!(read_key(own, "later").is_null(), "it came after the backup");
    }
    put_key(port, "after", "1");
    assert_eq!(read_key(port + 2, "after"), "1");
}

/// Starts three nodes from a backup, and returns them with the port of the first one.
fn start_restored(folder: &Path, file: &str) -> ([Process; 3], u16) {
    let port = free_ports(3);
    let list: Vec<String> =
        (0..3).map(|own| format!("node{}=127.0.0.1:{}", own + 1, port + own)).collect();
    let list = list.join(",");
    let nodes = [1, 2, 3].map(|own: u16| {
        let name = format!("node{own}");
        let own_port = (port + own - 1).to_string();
        let dir = folder.join("new").join(&name).display().to_string();
        let options = ["--name", &name, "--port", &own_port, "--peers", &list, "--dir", &dir];
        let output = run_ok(&[&["restore", file, "--"], &options[..]].concat());
        let token = output.split("--cluster-token ").nth(1).expect("it names the token");
        let token = token.split(',').next().expect("a comma follows");
        let mut command = archipel();
        command.arg("node").args(options).args(["--cluster-token", token]);
        // Without the new token, the options describe the old cluster, so the restored folder is refused.
        let (code, message) = run_refused(&[&["node", "--check"], &options[..]].concat());
        assert_eq!((code, message.contains("belongs to another cluster")), (2, true), "{message}");
        Process::watch(&mut command)
    });
    (nodes, port)
}

/// Makes a backup from the folders of these nodes. Returns the output and the revision.
fn back_up_folders(folder: &Path, nodes: &[u16]) -> (String, u64) {
    let file = folder.join(format!("{nodes:?}.backup")).display().to_string();
    let mut args = vec![String::from("backup"), file.clone()];
    for node in nodes {
        let dir = folder.join(format!("node{node}"));
        args.extend([String::from("--dir"), dir.display().to_string()]);
    }
    let output = run_ok(&args.iter().map(String::as_str).collect::<Vec<_>>());
    let checked = run_ok(&["restore", &file, "--check"]);
    let revision = checked.split("revision ").nth(1).and_then(|rest| rest.split(',').next());
    (output, revision.expect("it names the revision").parse().expect("a number"))
}

#[test]
fn the_folders_of_a_majority_contain_all_acknowledged_writes() {
    for nodes in [1, 3] {
        let (mut cluster, leader) =
            if nodes == 1 { start_node("kv", &[]) } else { start_cluster("kv", &[]) };
        let writes = 40;
        for number in 0..writes {
            put_key(leader, &format!("key{number}"), "value");
        }
        cluster.kill_all();
        let majorities: &[&[u16]] =
            if nodes == 1 { &[&[1]] } else { &[&[1, 2], &[2, 3], &[3, 1], &[1, 2, 3]] };
        for majority in majorities {
            let (output, revision) = back_up_folders(&cluster.folder, majority);
            assert_eq!(revision, writes + 1, "{majority:?}: {output}");
            assert!(!output.contains("may lack"), "{output}");
        }
        if nodes == 3 {
            let (output, revision) = back_up_folders(&cluster.folder, &[2]);
            assert!(revision <= writes + 1, "{revision}");
            assert!(output.contains("may lack acknowledged writes"), "{output}");
            assert!(output.contains("node1 and node3 are missing"), "{output}");
        }
    }
}

#[test]
fn a_backup_from_folders_of_different_clusters_is_refused() {
    let folder = Folder::new("backup-apart");
    for cluster in ["one", "other"] {
        let mut up = Up::start(&folder.join(cluster), free_ports(3), 1, &[]);
        up.process.stop();
    }
    let file = folder.join("a.backup").display().to_string();
    let dir = |cluster: &str| folder.join(cluster).join("node1").display().to_string();
    let one = dir("one");
    let other = dir("other");
    let (code, message) = run_refused(&["backup", &file, "--dir", &one, "--dir", &one]);
    assert_eq!((code, message.contains("both belong to the node node1")), (2, true), "{message}");
    let (code, message) = run_refused(&["backup", &file, "--dir", &one, "--dir", &other]);
    assert_eq!((code, message.contains("different clusters")), (2, true), "{message}");
    assert!(!Path::new(&file).exists());
}

#[test]
fn a_folder_backup_ignores_user_and_cluster_variables_but_refuses_those_options() {
    let (mut cluster, _) = start_node("bank", &[]);
    cluster.kill_all();
    let mut backup = archipel();
    backup.arg("backup").arg(cluster.folder.join("backup"));
    backup.arg("--dir").arg(&cluster.nodes[0].folder);
    for option in [["--user", "root"], ["--cluster", &cluster.addresses()]] {
        let args = backup.get_args().skip_while(|arg| *arg != "backup");
        harness::run(archipel().args(args).args(option)).expect(2, "cannot be used with");
    }
    backup.env("ARCHIPEL_USER", "root").env("ARCHIPEL_CLUSTER", cluster.addresses());
    harness::run(&mut backup).success();
}

#[test]
fn a_file_that_is_not_a_backup_is_refused() {
    let folder = Folder::new("no-backup");
    let file = folder.join("a.backup");
    let port = free_port().to_string();
    let args = |file: &Path| file.display().to_string();
    fs::write(&file, "x".repeat(512 + 32)).unwrap();
    let (code, message) = run_refused(&["restore", &args(&file), "--check"]);
    assert_eq!((code, message.contains("is damaged")), (2, true), "{message}");
    let (code, message) = run_refused(&["backup", &args(&file), "--cluster", &port]);
    assert_eq!((code, message.contains("already exists")), (2, true), "{message}");
    let (code, message) = run_refused(&["import", &args(&file), "--", "--system", "queue"]);
    assert_eq!((code, message.contains("leave --system out")), (2, true), "{message}");
    let other = args(&folder.join("b.backup"));
    let (code, message) = run_refused(&["backup", &other, "--cluster", &port, "--timeout", "1"]);
    assert_eq!((code, message.contains("cannot be reached")), (3, true), "{message}");
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1, "nothing half is left");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_backup_needs_a_password_if_authentication_is_on() {
    let folder = Folder::new("backup-auth");
    let (_node, port) = start_node("kv", &[]);
    put_key(port, "secret", "1");
    for (path, body) in [
        ("/v3/auth/user/add", r#"{"name":"root","password":"pass"}"#),
        ("/v3/auth/role/add", r#"{"name":"root"}"#),
        ("/v3/auth/user/grant", r#"{"user":"root","role":"root"}"#),
        ("/v3/auth/enable", "{}"),
    ] {
        let response = post(port, path, body);
        assert_eq!(response.status, 200, "{}", response.text);
    }
    let file = folder.join("store.backup").display().to_string();
    let port = port.to_string();
    let (code, message) = run_refused(&["backup", &file, "--cluster", &port]);
    assert_eq!((code, message.contains("--user root, with")), (5, true), "{message}");
    let (code, message) =
        run_refused(&["backup", &file, "--cluster", &port, "--user", "root:pass"]);
    assert_eq!((code, message.contains("only a user name")), (2, true), "{message}");
    let mut backup = archipel();
    backup.args(["backup", &file, "--cluster", &port, "--user", "root"]);
    harness::run(backup.env("ARCHIPEL_PASSWORD", "pass")).success();
    let dir = folder.join("new").display().to_string();
    let output = run_ok(&["restore", &file, "--", "--dir", &dir]);
    assert!(output.contains("Authentication was on and is off now"), "{output}");
}
