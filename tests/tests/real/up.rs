//! `archipel up`: one command starts, supervises and stops a cluster.

use std::{fs, net::TcpListener};

use harness::{Folder, Process, Signal, free_ports, http::Client, signal, wait_for, wait_until};

use crate::real::archipel;

/// Starts `archipel up` with these arguments.
fn start(arguments: &[&str]) -> Process {
    Process::watch(harness::archipel().arg("up").args(arguments))
}

/// Waits until the output contains this text, even if the text precedes a line that the test has already waited for.
#[track_caller]
fn wait_for_text(up: &Process, text: &str) {
    wait_until(text, || up.output().contains(text));
}

/// Sends a signal, waits for the end, and returns the exit code.
fn end(up: &mut Process, signal: Signal) -> Option<i32> {
    up.signal(signal);
    up.wait().code()
}

/// A folder and ports for a cluster of up to five nodes.
struct TestSetup {
    folder: Folder,
    dir: String,
    port: u16,
}

impl TestSetup {
    fn new(test: &str) -> Self {
        let folder = Folder::new(test);
        let dir = folder.join("data").to_str().expect("the path is text").to_owned();
        Self { folder, dir, port: free_ports(5) }
    }

    /// Starts `archipel up` here and waits until all nodes are up.
    fn up(&self, args: &[&str]) -> Process {
        let up = start(&[&["--dir", &self.dir], args].concat());
        up.wait_for_line("All nodes are up.");
        up
    }

    fn client(&self, index: u16) -> Client {
        Client::new(self.port + index).with_retries()
    }
}

fn process_id(client: &mut Client) -> Option<u32> {
    let status = client.get("/status").ok()?.json();
    u32::try_from(status["node"]["processId"].as_u64()?).ok()
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn one_command_starts_supervises_and_stops_a_cluster() {
    let setup = TestSetup::new("up");
    let port = setup.port.to_string();
    let mut up = setup.up(&["--port", &port]);
    wait_for_text(&up, "is the leader in term");
    assert_eq!(setup.client(0).put("foo", "bar").unwrap().status, 200);

    let victim = wait_for("a process id", || process_id(&mut setup.client(1)));

    signal(victim, Signal::KILL);
    up.wait_for_line("node2 (process");
    up.wait_for_line("node2 started");
    let read = wait_for("an answer of the node that was started again", || {
        setup.client(1).get("/kv/foo").ok().filter(|response| response.status == 200)
    });
    assert_eq!(read.json()["value"], "bar");
    assert_ne!(process_id(&mut setup.client(1)), Some(victim));

    assert_eq!(end(&mut up, Signal::INT), Some(0));
    up.wait_for_line("Stopped.");
    assert!(setup.client(0).get("/health").is_err(), "no node outlives a stop");

    let mut up = setup.up(&[]);
    assert_eq!(setup.client(2).get("/kv/foo").unwrap().json()["value"], "bar");
    assert_eq!(end(&mut up, Signal::TERM), Some(0));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn nodes_do_not_outlive_a_killed_supervisor_and_nothing_is_lost() {
    let setup = TestSetup::new("up-killed");
    let port = setup.port.to_string();
    let mut up = setup.up(&["--port", &port, "--nodes", "1"]);
    assert_eq!(setup.client(0).put("foo", "bar").unwrap().status, 200);
    end(&mut up, Signal::KILL);
    wait_until("the node to stop", || setup.client(0).get("/health").is_err());
    let again = wait_for("the ports to be free", || {
        TcpListener::bind(("127.0.0.1", setup.port + 1000)).ok()
    });
    drop(again);
    let _up = setup.up(&["--nodes", "1"]);
    assert_eq!(setup.client(0).get("/kv/foo").unwrap().json()["value"], "bar");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn up_replaces_a_damaged_node_with_a_new_member() {
    let setup = TestSetup::new("up-repair");
    let port = setup.port.to_string();
    let mut up = setup.up(&["--port", &port, "--", "--segment-mib", "8"]);
    let value = "x".repeat(1_000_000);
    for number in 0..12 {
        assert_eq!(setup.client(0).put(&format!("key{number}"), &value).unwrap().status, 200);
    }
    end(&mut up, Signal::INT);
    let log = setup.folder.join("data/node2/log");
    fs::remove_file(log.join("0000000000000001.log")).unwrap();

    let mut up = setup.up(&["--", "--segment-mib", "8"]);
    wait_for_text(&up, "lacks its segment 1");
    wait_for_text(&up, "node2 is a voter again.");
    let copies = || Some((setup.client(0).copy()?, setup.client(1).copy()?));
    wait_for("the data on both", || copies().filter(|(one, two)| one == two && one.len() == 12));
    assert_eq!(end(&mut up, Signal::INT), Some(0));

    // The next start needs no repair.
    let up = setup.up(&["--", "--segment-mib", "8"]);
    assert!(!up.output().contains("new member"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn invalid_starts_have_an_exit_code_and_a_message() {
    let setup = TestSetup::new("up-refused");
    let port = setup.port.to_string();
    let here = ["--dir", setup.dir.as_str()];
    let run = |args: &[&str]| archipel(&[&["up"], args].concat());

    // A refused start leaves the folder unchanged, so other ports can be tried with it.
    let taken = TcpListener::bind(("127.0.0.1", setup.port + 1001)).unwrap();
    run(&[&here[..], &["--port", &port]].concat()).expect(2, "cannot be used");
    drop(taken);
    let next_port = (setup.port + 1).to_string();
    let mut up = setup.up(&["--port", &next_port]);
    run(&here).expect(2, "Another `archipel up` is running");
    let elsewhere = format!("{}-other", setup.dir);
    run(&["--dir", &elsewhere, "--port", &next_port]).expect(2, "cannot be used");
    assert_eq!(end(&mut up, Signal::INT), Some(0));

    run(&[&here[..], &["--nodes", "5"]].concat()).expect(2, "contains a cluster of 3 nodes");
    run(&[&here[..], &["--port", &port]].concat()).expect(2, "uses the ports");
    assert_eq!(run(&[&here[..], &["--nodes", "4"]].concat()).code, Some(2));

    // This folder gets the data of one node from another cluster.
    let other = TestSetup::new("up-other");
    let mut up = other.up(&["--port", &other.port.to_string(), "--nodes", "1"]);
    assert_eq!(end(&mut up, Signal::INT), Some(0));
    fs::remove_dir_all(setup.folder.join("data/node1")).unwrap();
    let foreign = other.folder.join("data/node1");
    fs::rename(foreign, setup.folder.join("data/node1")).unwrap();
    start(&here).wait_for_line("belongs to another cluster");

    fs::create_dir(&elsewhere).ok();
    fs::write(format!("{elsewhere}/thesis.tex"), "x").unwrap();
    run(&["--dir", &elsewhere, "--port", &port]).expect(2, "it is not empty");
}
