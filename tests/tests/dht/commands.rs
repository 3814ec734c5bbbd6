//! `archipel dht`: nodes and values, with real processes.

use std::{io::ErrorKind, net::UdpSocket};

use dht::{
    Id,
    krpc::{self, Body, Method, Query, Want},
    storage::TORRENTS_MAX,
};
use harness::{Folder, Process, TIMEOUT, archipel, free_ports};

use crate::support::steady::run;

/// Several of our nodes in one process, which is stopped with the test.
pub(crate) struct Nodes {
    _process: Process,
    port: u16,
}

impl Nodes {
    fn up(count: u16) -> Self {
        Self::up_at(free_ports(count), count)
    }

    /// The other nodes use the ports after the first one.
    pub(crate) fn up_at(port: u16, count: u16) -> Self {
        let arguments = ["dht", "up", "--nodes", &count.to_string(), "--port", &port.to_string()];
        let process = Process::watch(archipel().args(arguments));
        process.wait_for_line("nodes are up");
        Self { _process: process, port }
    }

    pub(crate) fn address(&self, number: u16) -> String {
        format!("127.0.0.1:{}", self.port + number)
    }

    /// Runs a command through one of the nodes, and returns its output.
    fn run_command(&self, number: u16, args: &[&str]) -> String {
        let output = run(&[&["dht"], args, &["--node", &self.address(number)]].concat());
        output.success().trim().to_owned()
    }
}

const PASSWORD: &str = "0101010101010101010101010101010101010101010101010101010101010101";

#[test]
fn a_value_stored_at_one_node_is_found_from_another() {
    let nodes = Nodes::up(10);
    let target = nodes.run_command(0, &["put", "hello"]);
    assert_eq!(nodes.run_command(9, &["get", &target]), "hello");
    let key = nodes.run_command(1, &["put", "one", "--sign", PASSWORD]);
    assert_eq!(
        nodes.run_command(2, &["put", "two", "--sign", PASSWORD, "--seq", "2", "--if-seq", "1"]),
        key
    );
    assert_eq!(nodes.run_command(8, &["get", &key]), "two");
    let address = nodes.address(3);
    let old = run(&["dht", "put", "one", "--sign", PASSWORD, "--node", &address]);
    assert_eq!(old.code, Some(1), "a value with a lower number is refused");
}

#[test]
fn sequence_numbers_use_the_full_range_and_conflicts_are_reported() {
    let nodes = Nodes::up(10);
    let last = i64::MAX.to_string();
    let before = (i64::MAX - 1).to_string();
    let key = nodes.run_command(0, &["put", "before", "--sign", PASSWORD, "--seq", &before]);
    let address = nodes.address(5);
    let put = ["dht", "put", "last", "--sign", PASSWORD, "--seq", &last, "--node", &address];
    let refused = run(&[&put[..], &["--if-seq", "3"]].concat());
    assert_eq!(refused.code, Some(1), "{refused:?}");
    assert!(refused.stderr.contains("(301)"), "{refused:?}");
    assert_eq!(nodes.run_command(8, &["get", &key]), "before");
    let stored = run(&[&put[..], &["--if-seq", &before]].concat());
    assert!(stored.status.success(), "{stored:?}");
    assert_eq!(nodes.run_command(8, &["get", &key]), "last");
}

#[test]
fn a_node_without_peers_reports_that_it_handed_over_no_value() {
    let mut command = archipel();
    let mut node = Process::watch(command.args(["dht", "node", "--port", "0"]));
    let output = node.wait_for_line("is at ");
    let address = output.rsplit(' ').next().expect("it says where").trim_end_matches('.');
    let stored = run(&["dht", "put", "mine", "--node", address]);
    let output = stored.stderr;
    assert!(output.contains("Stored on 1 node for"), "{output}");
    assert!(node.stop().success());
    node.wait_for_line("It handed over 0 of 1 value");
}

#[test]
fn a_node_reports_that_it_has_reached_its_limit_of_torrents() {
    let node = Process::watch(archipel().args(["dht", "node", "--port", "0"]));
    let line = node.wait_for_line("is at ");
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.connect(line.rsplit(' ').next().unwrap().trim_end_matches('.')).unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    // Returns the token in the reply.
    let ask = |method: Method<'_>| {
        let query = krpc::encode_query(b"t", &Query { sender: Id([1; 20]), method }, true);
        socket.send(&query.0).unwrap();
        let mut datagram = [0; 1500];
        let length = socket.recv(&mut datagram).unwrap();
        let Body::Reply(reply) = krpc::decode(&datagram[..length]).unwrap().body else {
            panic!("the query is refused");
        };
        reply.token.map(<[u8]>::to_vec)
    };
    let want = Want { n4: true, n6: false };
    let token = &ask(Method::GetPeers { info_hash: Id([0; 20]), want }).unwrap();
    for number in 0..=TORRENTS_MAX {
        let info_hash = Id::hash(&[&number.to_le_bytes()]);
        ask(Method::AnnouncePeer { info_hash, port: None, token });
    }
    node.wait_for_line("reached its limit of 2048 torrents");
    assert!(!node.output().contains("values"), "{}", node.output());
}

#[test]
fn the_svg_option_overwrites_only_a_file_that_archipel_drew() {
    let folder = Folder::new("dht-picture");
    let picture = folder.join("ring.svg");
    let diary = folder.join("diary");
    let draw = |path: &std::path::Path| {
        run(&["dht", "ring", "--virtual-nodes", "1", "--svg", path.to_str().unwrap()])
    };
    assert!(draw(&picture).status.success() && draw(&picture).status.success());
    std::fs::write(&diary, "mine").unwrap();
    assert_eq!(draw(&diary).code, Some(2));
    assert_eq!(std::fs::read(&diary).unwrap(), b"mine");
}

#[test]
fn no_packet_leaves_this_machine_unless_requested() {
    // 0.0.0.0 is not a loopback address, but a packet sent to it would arrive at this socket.
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let node = format!("0.0.0.0:{}", socket.local_addr().unwrap().port());
    let output = run(&["dht", "put", "hello", "--node", &node]);
    assert_eq!(output.code, Some(2));
    assert!(output.stderr.contains("--public"));
    socket.set_nonblocking(true).unwrap();
    assert_eq!(socket.recv(&mut [0; 1]).unwrap_err().kind(), ErrorKind::WouldBlock);
}
