//! `archipel node`: flags, environment variables and configuration file.

use std::fs;

use harness::{
    Cluster, Folder, Process, archipel, free_port, free_ports,
    http::{put_key, read_key},
};

use crate::{
    operations::access::users::{PASSWORD, with_users},
    support::steady::{run, start_node, status},
};

#[test]
fn the_printed_configuration_loads_back() {
    let folder = Folder::new("config");
    let file = folder.join("node.toml");
    let args = ["node", "--name", "n2", "--peers", "n1=a:1,n3=b:2/9", "--heartbeat-ms", "20"];
    let first = run(&[&args[..], &["--dir", "/data", "--print-config"]].concat());
    assert!(first.status.success());
    fs::write(&file, &first.stdout).unwrap();
    let second = run(&["node", "--config", file.to_str().unwrap(), "--print-config"]);
    assert_eq!(first.stdout, second.stdout);
}

#[test]
fn the_check_option_accepts_a_printed_configuration_and_explains_mistakes() {
    let folder = Folder::new("configuration");
    let file = folder.join("node7.toml");
    let file = file.to_str().unwrap();
    let data = folder.join("data");
    let printed = run(&["node", "--print-config", "--name", "node7", "--port", "3777"]).success();
    fs::write(file, &printed).unwrap();
    assert_eq!(run(&["node", "--config", file, "--print-config"]).success(), printed);
    run(&["node", "--config", file, "--dir", data.to_str().unwrap(), "--check"]).success();

    run(&["node", "--heartbeat-ms", "400", "--check"]).expect(2, "--heartbeat-interval");
    run(&["node", "--name", "a", "--peers", "a=127.0.0.1:5", "--check"]).expect(2, "Two members");
    fs::write(file, "prot = 3001\n").unwrap();
    run(&["node", "--config", file, "--check"]).expect(2, "which is not an option");
}

#[test]
fn a_node_that_cannot_start_says_why() {
    let mut cluster = Cluster::start_steady("refusals", 1, &[]);
    let first = &cluster.nodes[0];
    let dir = first.folder.to_str().expect("the path is text").to_owned();
    let port = free_port().to_string();
    let peer_port = free_port().to_string();
    let node = |args: &[&str]| {
        run(&[&["node", "--port", &port, "--peer-port", &peer_port], args].concat())
    };
    node(&["--name", "node1", "--dir", &dir]).expect(75, "is in use by another process");
    let taken = first.client_port.to_string();
    run(&["node", "--name", "node9", "--port", &taken, "--dir", &format!("{dir}9")])
        .expect(75, "cannot listen for clients");
    cluster.nodes[0].kill();
    node(&["--name", "node2", "--dir", &dir]).expect(2, "belongs to node1, not to node2");
    node(&["--name", "node1", "--dir", &dir, "--cluster-token", "other"])
        .expect(2, "belongs to another cluster");
    let strange = cluster.folder.join("strange");
    fs::create_dir(&strange).unwrap();
    fs::write(strange.join("thesis.tex"), "x").unwrap();
    node(&["--name", "node1", "--dir", strange.to_str().expect("the path is text")])
        .expect(2, "thesis.tex");
}

#[test]
fn the_command_line_overrides_the_environment_which_overrides_the_file() {
    let folder = Folder::new("precedence");
    let file = folder.join("node.toml");
    fs::write(&file, "name = \"file\"\nport = 1001\nsegment-mib = 9\n").unwrap();
    let mut command = archipel();
    command.args(["node", "--print-config", "--name", "flag", "--config"]).arg(&file);
    let output = harness::run(command.env("PORT", "1002").env("NODE_ID", "environment"));
    let printed = output.stdout;
    for line in ["name = \"flag\"", "port = 1002", "segment-mib = 9"] {
        assert!(printed.lines().any(|other| other == line), "{line} is not in {printed}");
    }
}

#[test]
fn a_wrong_configuration_is_explained() {
    let folder = Folder::new("wrong-config");
    let file = folder.join("node.toml");
    for (text, args) in [
        ("colour = 1\n", "which is not an option"),
        ("port = \n", "is not TOML"),
        ("port = true\n", "must be a string"),
        ("port = 70000\n", "70000"),
        ("heartbeat-ms = 500\n", "must be below"),
    ] {
        fs::write(&file, text).unwrap();
        let output = run(&["node", "--check", "--config", file.to_str().unwrap()]);
        let message = output.stderr;
        assert_eq!(output.code, Some(2), "{message}");
        assert!(message.contains(args), "{message}");
    }
    let dir = folder.join("data");
    let output = run(&["node", "--check", "--dir", dir.to_str().unwrap()]);
    assert_eq!(output.code, Some(0));
    assert!(!dir.exists(), "checking makes nothing");
}

#[test]
fn the_check_option_refuses_the_same_options_as_a_real_start() {
    let folder = Folder::new("check");
    let at = |name: &str| folder.join(name).display().to_string();
    let dir = at("data");
    let port = free_ports(1).to_string();
    let refuses = |options: &[&str], text: &str| {
        let start = [&["node", "--dir", &dir, "--port", &port], options].concat();
        for arguments in [[&start[..], &["--check"]].concat(), start] {
            let output = run(&arguments);
            assert_eq!(output.code, Some(2), "{arguments:?}: {}", output.stderr);
            assert!(output.stderr.contains(text), "{arguments:?}: {}", output.stderr);
        }
    };
    fs::write(folder.join("garbage"), "not a user\n").unwrap();
    for name in ["missing", "garbage"] {
        let file = at(name);
        refuses(&["--system", "queue", "--users", &file], name);
        refuses(&["--cacert", &file, "--cert", &file], name);
        refuses(&["--import", &file], name);
    }
    refuses(&["--traces", "https://localhost"], "trace collector");
    let mut node = Process::watch(archipel().args(["node", "--dir", &dir, "--port", &port]));
    node.wait_for_line("is ready for clients");
    node.stop();
    refuses(&["--name", "other", "--join", &format!("127.0.0.1:{}", free_ports(1))], "belongs to");
}

#[test]
fn saving_fails_if_no_node_has_a_recording() {
    let (_cluster, port) = start_node("kv", &[]);
    with_users(port);
    let folder = Folder::new("no-recording");
    let saved = folder.join("saved");
    // Only root may read recordings.
    let mut play = archipel();
    play.args(["play", "--cluster", &port.to_string(), "--user", "ann", "--save"]).arg(&saved);
    let output = harness::run(play.env("ARCHIPEL_PASSWORD", PASSWORD));
    assert_eq!(output.code, Some(2), "{}{}", output.stdout, output.stderr);
    assert!(
        output.stderr.contains("No node has a recording") && !saved.exists(),
        "{}",
        output.stderr
    );
}

#[test]
fn three_nodes_can_be_started_one_by_one() {
    let folder = Folder::new("by-hand");
    let port = free_ports(3);
    let mut nodes: Vec<Process> = (0..3u16)
        .map(|own| {
            let others = (0..3u16).filter(|other| *other != own);
            let peers: Vec<String> =
                others.map(|peer| format!("node{}=127.0.0.1:{}", peer + 1, port + peer)).collect();
            let mut command = archipel();
            command
                .args(["node", "--dir"])
                .arg(folder.join(own.to_string()))
                .env("NODE_ID", format!("node{}", own + 1))
                .env("PORT", (port + own).to_string())
                .env("PEER_IDS", peers.join(","));
            Process::watch(&mut command)
        })
        .collect();
    put_key(port, "foo", "bar");
    for port in port..port + 3 {
        assert_eq!(read_key(port, "foo"), "bar");
    }
    assert_eq!(status(port + 1)["node"]["name"], "node2");
    for node in &mut nodes {
        assert_eq!(node.stop().code(), Some(0));
    }
}
