//! `archipel up`: a cluster with one command.

use std::{fs, net::TcpListener, path::Path};

use harness::{
    Folder, Process, Signal, Up, archipel, free_ports,
    http::{Client, get, put_key, read_key, retry},
    signal, wait_for, wait_until,
};

use crate::support::steady::{process_id, run, start_node, status};

/// Starts `archipel up` without options, so that it takes its nodes and their ports from the folder.
fn start_again(folder: &Path) -> Process {
    Process::watch(archipel().args(["up", "--dir"]).arg(folder))
}

/// Stops `archipel up` as Ctrl+C does.
#[track_caller]
fn interrupt(up: &mut Up) {
    up.process.signal(Signal::INT);
    assert_eq!(up.process.wait().code(), Some(0));
    up.process.wait_for_line("Stopped.");
}

#[test]
fn a_value_written_on_one_node_is_read_on_all_and_is_there_after_a_restart() {
    let folder = Folder::new("basic");
    let port = free_ports(3);
    let mut up = Up::start(folder.path(), port, 3, &[]);
    let session = |serial: u32| format!("x-client-id: test\r\nx-serial: {serial}\r\n");
    let written = retry(port, "POST", "/kv", &session(1), r#"{"key":"foo","value":"bar"}"#);
    assert_eq!(
        (written.status, written.body.to_string().as_str()),
        (200, r#"{"key":"foo","value":"bar"}"#)
    );
    assert_eq!(written.header("x-revision"), Some("2"));
    for port in up.ports() {
        let read = retry(port, "GET", "/kv/foo", "", "");
        assert_eq!(read.body.to_string(), r#"{"key":"foo","value":"bar"}"#);
    }
    wait_until("the leader is named", || up.process.output().contains("is the leader in term"));
    interrupt(&mut up);
    assert_eq!(status(port), serde_json::Value::Null, "no node outlives `up`");

    let mut again = start_again(folder.path());
    again.wait_for_line("All nodes are up.");
    for port in up.ports() {
        assert_eq!(read_key(port, "foo"), "bar");
    }
    assert_eq!(retry(port, "DELETE", "/kv/foo", &session(2), "").body["deleted"], true);
    assert_eq!(retry(port, "DELETE", "/kv/foo", &session(3), "").body["deleted"], false);
    assert!(read_key(port + 2, "foo").is_null());
    assert_eq!(again.stop().code(), Some(0));
    assert_eq!(status(port), serde_json::Value::Null, "no node outlives `up`");
}

#[test]
fn the_debug_page_has_exactly_the_fields_of_the_course() {
    let (_node, port) = start_node("kv", &[]);
    put_key(port, "foo", "bar");
    let debug = get(port, "/debug").body;
    // Besides the write, the log has the first entry of the term, and possibly the founding members, the node's
    // announcement and the limits of its disk.
    let length = debug["logLength"].as_u64().unwrap();
    assert!((2..=5).contains(&length), "{debug}");
    assert_eq!(
        debug,
        serde_json::json!({
            "nodeId": "node1",
            "state": "leader",
            "term": 1,
            "leaderId": "node1",
            "logLength": length,
            "commitIndex": length,
            "stateMachine": { "foo": "bar" },
        })
    );
}

#[test]
fn a_node_that_is_killed_comes_back_and_nothing_is_lost() {
    let folder = Folder::new("killed");
    let port = free_ports(3);
    let up = Up::start(folder.path(), port, 3, &[]);
    put_key(port, "foo", "bar");
    let (leader, before) = up.leader();
    let name = format!("node{}", leader - port + 1);
    let killed = process_id(leader);
    signal(killed, Signal::KILL);
    let ended = up.process.wait_for_line("ended: signal 9");
    assert!(ended.contains(&format!("{name} (process")), "{ended}");
    up.process.wait_for_line(&format!("{name} started"));
    let other = up.ports().find(|port| *port != leader).unwrap();
    assert_eq!(read_key(other, "foo"), "bar");
    wait_until("the killed node is back", || {
        let now = status(leader);
        let is_new = now["node"]["incarnation"].as_u64() > before["node"]["incarnation"].as_u64();
        is_new && now["commit"].as_u64() >= before["commit"].as_u64()
    });
    assert_eq!(read_key(leader, "foo"), "bar");
    assert_ne!(process_id(leader), killed);
}

#[test]
fn nodes_do_not_outlive_a_killed_up_and_nothing_is_lost() {
    let folder = Folder::new("outlive");
    let port = free_ports(3);
    let mut up = Up::start(folder.path(), port, 3, &[]);
    put_key(port, "foo", "bar");
    up.process.kill();
    wait_until("all nodes have gone", || {
        let mut ports = up.ports().flat_map(|port| [port, port + 1000]);
        ports.all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
    });
    let _up = Up::start(folder.path(), port, 3, &[]);
    assert_eq!(read_key(port, "foo"), "bar");
}

#[test]
fn a_failed_start_is_explained() {
    let folder = Folder::new("refused");
    let port = free_ports(5);
    let path = folder.path().to_str().unwrap().to_owned();
    let refused = |args: &[&str], text: &str| {
        let output = run(args);
        let message = output.stderr;
        assert_eq!(output.code, Some(2), "{message}");
        assert!(message.contains(text), "{message}");
    };
    let next = (port + 1).to_string();
    let _taken = TcpListener::bind(("127.0.0.1", port + 1002)).unwrap();
    refused(&["up", "--dir", &path, "--port", &next], "cannot be used");

    // A refused start leaves the folder unchanged, so other ports can be tried with it.
    let mut up = Up::start(folder.path(), port, 1, &[]);
    refused(&["up", "--dir", &path], "Another `archipel up` is running the cluster");
    let other = Folder::new("refused-other");
    let other = other.path().to_str().unwrap();
    let taken = port.to_string();
    refused(&["up", "--dir", other, "--port", &taken], "cannot be used: Address already in use");
    refused(&["up", "--dir", other, "--port", &(port + 2).to_string()], "for the other nodes");

    up.process.stop();
    refused(&["up", "--dir", &path, "--nodes", "3"], "contains a cluster of 1 nodes");
    assert_eq!(run(&["up", "--dir", &path, "--nodes", "4"]).code, Some(2));
    refused(&["up", "--dir", &path, "--port", &next], "uses the ports");
    let data = folder.join("node1");
    refused(&["up", "--dir", data.to_str().unwrap()], "contains no cluster, but it is not empty");
}

#[test]
fn the_data_of_another_cluster_is_refused() {
    let one = Folder::new("ours");
    let two = Folder::new("theirs");
    let port = free_ports(3);
    Up::start(one.path(), port, 1, &[]).process.stop();
    Up::start(two.path(), port, 1, &[]).process.stop();
    fs::remove_dir_all(one.path().join("node1")).unwrap();
    fs::rename(two.path().join("node1"), one.path().join("node1")).unwrap();
    // Make the cluster file say that the node never had data. Then `archipel up` starts the node, and fails with the
    // node's own error.
    let file = one.path().join("cluster.toml");
    let text = fs::read_to_string(&file).unwrap().replace(r#"founded = ["node1"]"#, "founded = []");
    fs::write(&file, text).unwrap();
    let output = run(&["up", "--dir", one.path().to_str().unwrap()]);
    let message = output.stderr;
    assert_eq!(output.code, Some(2), "{message}");
    assert!(message.contains("belongs to another cluster"), "{message}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_member_with_the_data_of_another_cluster_is_reported() {
    let ours = Folder::new("our-members");
    let theirs = Folder::new("their-member");
    let port = free_ports(3);
    Up::start(ours.path(), port, 3, &[]).stop();
    Up::start(theirs.path(), port, 1, &[]).stop();
    fs::remove_dir_all(ours.join("node1")).unwrap();
    fs::rename(theirs.join("node1"), ours.join("node1")).unwrap();
    start_again(ours.path()).wait_for_line("belongs to another cluster");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_node_without_data_gets_it_from_the_others() {
    let folder = Folder::new("gone");
    let port = free_ports(3);
    let mut up = Up::start(folder.path(), port, 3, &[]);
    put_key(port, "foo", "bar");
    up.process.stop();
    fs::remove_dir_all(folder.join("node2")).unwrap();
    let up = Up::start(folder.path(), port, 3, &[]);
    wait_until("it is repaired", || up.process.output().contains("node2 is a voter again"));
    assert_eq!(get(port + 1, "/kv/foo?consistency=stale").body["value"], "bar");
    wait_until("there are three members, all voters", || {
        let members = retry(port, "GET", "/members", "", "").body;
        let members = members["members"].as_array().unwrap();
        members.len() == 3 && members.iter().all(|member| member["part"] == "voter")
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_node_whose_log_is_damaged_is_repaired() {
    let folder = Folder::new("damaged");
    let port = free_ports(3);
    let mut up = Up::start(folder.path(), port, 3, &[]);
    for number in 0..50 {
        put_key(port, &format!("k{number}"), &format!("v{number}"));
    }
    assert_eq!(read_key(port + 2, "k49"), "v49", "the node to be damaged has all entries");
    up.process.stop();
    damage_the_first_segment(&folder.join("node3").join("log"));
    let up = Up::start(folder.path(), port, 3, &[]);
    wait_until("it is repaired", || up.process.output().contains("node3 is a voter again"));
    for number in 0..50 {
        assert_eq!(read_key(port + 2, &format!("k{number}")), format!("v{number}"));
    }
    assert!(folder.join("node3.damaged-1").exists());
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_node_that_lacks_a_segment_is_replaced_with_a_new_member() {
    let folder = Folder::new("lost-segment");
    let port = free_ports(3);
    let start = || Up::start(folder.path(), port, 3, &["--segment-mib", "8"]);
    let client = |port| Client::new(port).with_retries();
    let mut up = start();
    let value = "x".repeat(1_000_000);
    for number in 0..12 {
        assert_eq!(client(port).put(&format!("key{number}"), &value).unwrap().status, 200);
    }
    interrupt(&mut up);
    fs::remove_file(folder.join("node2/log/0000000000000001.log")).unwrap();

    let mut up = start();
    for text in ["lacks its segment 1", "node2 is a voter again."] {
        wait_until(text, || up.process.output().contains(text));
    }
    let copies = || Some((client(port).copy()?, client(port + 1).copy()?));
    wait_for("the data on both", || copies().filter(|(one, two)| one == two && one.len() == 12));
    interrupt(&mut up);

    // The next start needs no repair.
    assert!(!start().process.output().contains("new member"));
}

/// Flips a bit in an entry that was acknowledged long ago.
fn damage_the_first_segment(log: &Path) {
    let mut segments: Vec<_> =
        fs::read_dir(log).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    segments.sort();
    let mut bytes = fs::read(&segments[0]).expect("a segment can be read");
    let offset = bytes.windows(2).position(|two| two == b"k7").expect("the key is in the log");
    bytes[offset] ^= 1;
    fs::write(&segments[0], bytes).expect("a segment can be written");
}
