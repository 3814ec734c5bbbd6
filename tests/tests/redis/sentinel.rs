//! Clients that ask Sentinels for the master. Every node also acts as a Sentinel.

use std::fs;

use harness::{Process, wait_for, wait_until};

use crate::redis::{
    clients::python,
    resp::{Connection, Reply, ok, text},
    servers::Server,
};

/// The port of the master according to a node; `None` if it names no master.
fn master_port(client: &mut Connection) -> Option<u16> {
    let args = ["sentinel", "get-master-addr-by-name", "main"];
    match client.execute(&args).unwrap() {
        Reply::Nothing => None,
        Reply::List(address) => match &address[..] {
            [host, Reply::Bulk(port)] if *host == text("127.0.0.1") => Some(port.parse().unwrap()),
            other => panic!("{other:?}"),
        },
        other => panic!("{other:?}"),
    }
}

/// Waits until all nodes name the same master, and returns the index of its node.
fn master(clients: &mut [Connection], server: &Server) -> usize {
    wait_for("all nodes name the same master", || {
        let ports: Vec<u16> = clients.iter_mut().map(master_port).collect::<Option<_>>()?;
        server.ports.iter().position(|master| ports.iter().all(|port| port == master))
    })
}

/// Waits until the node has looked up the master. One task does this lookup at least every third round and samples the
/// traffic in every round, so the test counts samples.
fn wait_until_master_is_noticed(client: &mut Connection) {
    let mut sample = || client.info("stats", "instantaneous_output_kbps");
    for _ in 0..5 {
        let last = sample();
        wait_until("the node takes a sample", || sample() != last);
    }
}

#[test]
fn clients_are_notified_when_the_master_changes() {
    let mut server = Server::archipel(3);
    let mut clients = [0, 1, 2].map(|node| server.open(node));
    let mut subscribers = [0, 1, 2].map(|node| server.open(node));
    for (client, subscriber) in clients.iter_mut().zip(&mut subscribers) {
        wait_until("each node shows the two others", || {
            let reply = client.execute(&["sentinel", "sentinels", "main"]).unwrap();
            matches!(reply, Reply::List(others) if others.len() == 2)
        });
        subscriber.execute(&["subscribe", "+switch-master"]).unwrap();
    }
    let old = master(&mut clients, &server);
    let other = (old + 1) % 3;
    wait_until_master_is_noticed(&mut clients[other]);
    server.kill(old);
    let begin = format!("main 127.0.0.1 {} 127.0.0.1 ", server.ports[old]);
    let new: u16 = wait_for("the switch is announced", || {
        let reply = subscribers[other].read().unwrap();
        let Reply::List(message) = &reply else { panic!("{reply:?}") };
        let [_, _, Reply::Bulk(text)] = &message[..] else { panic!("{reply:?}") };
        Some(text.strip_prefix(&begin)?.parse().unwrap())
    });
    assert_ne!(new, server.ports[old]);
    assert_eq!(master_port(&mut Connection::open(new).unwrap()), Some(new));
}

#[test]
fn the_advertised_address_is_returned() {
    let server = Server::archipel_with(1, &["--redis-advertised", "db.example.org:16379"]);
    let mut client = server.open(0);
    let address = Reply::List(vec![text("db.example.org"), text("16379")]);
    let args = ["sentinel", "get-master-addr-by-name", "mymaster"];
    wait_until("the address is announced", || client.execute(&args).unwrap() == address);
}

/// Three nodes with the usual timeout for requests, of which the first one leads.
fn cluster_led_by_first_node() -> Server {
    let mut server = Server::archipel_with_network(&["--request-timeout-ms", "3000"]);
    server.cluster().transfer_leadership(0);
    server
}

fn partition_first_node(server: &mut Server) {
    server.cluster().network().cut_off(&[0]);
}

fn erase_first_node(server: &mut Server) {
    let node = &mut server.cluster().nodes[0];
    node.kill();
    fs::remove_dir_all(&node.folder).unwrap();
    node.start();
}

/// Checks that the first node names no master and does not claim to be one, while the others agree on a new master.
fn check_first_node_steps_aside(server: &Server) {
    let mut client = wait_for("the node listens", || Connection::open(server.ports[0]).ok());
    assert_eq!(master_port(&mut client), None);
    assert_eq!(client.execute(&["sentinel", "masters"]).unwrap(), Reply::List(vec![]));
    let quorum = client.execute(&["sentinel", "ckquorum", "main"]).unwrap();
    assert!(matches!(&quorum, Reply::Error(text) if text.starts_with("NOQUORUM")), "{quorum:?}");
    wait_until(
        "the node is no master",
        || matches!(client.execute(&["role"]).unwrap(), Reply::List(fields) if fields[0] == text("slave")),
    );
    assert_ne!(master(&mut [server.open(1), server.open(2)], server), 0);
}

#[test]
fn a_fenced_node_names_no_master() {
    let mut server = Server::archipel(3);
    erase_first_node(&mut server);
    check_first_node_steps_aside(&server);
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn a_partitioned_leader_names_no_master_and_disconnects_the_clients_that_wait() {
    let mut server = cluster_led_by_first_node();
    let [mut subscriber, mut blocked, mut stale_reader] = [0; 3].map(|node| server.open(node));
    subscriber.execute(&["subscribe", "news"]).unwrap();
    blocked.send(&["blpop", "jobs", "0"]).unwrap();
    stale_reader.wait_until_blocked(1);
    assert_eq!(stale_reader.execute(&["readonly"]).unwrap(), ok());

    partition_first_node(&mut server);
    check_first_node_steps_aside(&server);
    assert_eq!(stale_reader.info("replication", "role").unwrap(), "slave");
    stale_reader.wait_for_clients("connected_clients", 1);
    assert!(subscriber.read().is_err() && blocked.read().is_err());
    assert_eq!(stale_reader.execute(&["get", "a"]).unwrap(), Reply::Nothing);

    server.cluster().network().heal();
    master(&mut [0, 1, 2].map(|node| server.open(node)), &server);
    assert_eq!(stale_reader.info("replication", "role").unwrap(), "master");
}

#[test]
#[ignore = "needs redis-py: `cargo xtask ci --only foreign` runs it"]
fn redis_py_moves_to_the_majority() {
    for fault in [partition_first_node, erase_first_node] {
        let mut server = cluster_led_by_first_node();
        let mut script = python("python-redis", "redis_sentinel.py");
        let mut client = Process::watch(script.args(server.ports.iter().map(u16::to_string)));
        client.wait_for_line("connected");
        fault(&mut server);
        wait_until("the majority has the key", || {
            server.open(1).execute(&["set", "after-fault", "1"]).is_ok_and(|reply| reply == ok())
        });
        assert!(client.wait().success(), "{}", client.output());
    }
}
