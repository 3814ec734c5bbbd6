//! Clients that give up after a timeout and retry the request on another connection. The abandoned request must not be
//! executed as well.

use std::time::{Duration, Instant};

use harness::{Node, wait_for, wait_until};

use crate::redis::{
    event_loop::{connect_to_event_loop, enter_event_loop},
    resp::{Connection, Reply},
    servers::Server,
};

/// Waits until the first node has noticed that it has no majority.
fn wait_until_leader_is_lost(server: &Server) {
    let mut client = server.open(0);
    wait_until("the node has no leader", || {
        client.info("replication", "raft_leader").unwrap() == "0"
    });
}

/// Checks that a node without a majority refuses requests, and returns the longest time that one of them took.
fn refuse_requests(timeout_ms: &str) -> Duration {
    let mut server = Server::archipel_with(3, &["--request-timeout-ms", timeout_ms]);
    let with_others = connect_to_event_loop(&server);
    server.kill(1);
    server.kill(2);
    wait_until_leader_is_lost(&server);
    let mut longest = Duration::ZERO;
    for mut client in [with_others, server.open(0)] {
        for args in [&["incr", "count"][..], &["get", "count"]] {
            let begin = Instant::now();
            let response = client.execute(args).unwrap();
            assert!(
                matches!(&response, Reply::Error(text) if text.starts_with("LOADING")),
                "{response:?}"
            );
            longest = longest.max(begin.elapsed());
        }
    }
    longest
}

#[test]
fn without_a_majority_a_request_fails_after_its_timeout() {
    refuse_requests("500");
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_a_request_waits_for_its_timeout_only_once() {
    let longest = refuse_requests("1500");
    assert!(longest < Duration::from_millis(2800), "a request took {longest:?}");
}

#[test]
fn an_abandoned_request_is_not_executed() {
    let mut server = Server::archipel_with(3, &["--request-timeout-ms", "600000"]);
    let mut control = server.open(0);
    let mut again = server.open(0);
    let mut clients = [server.open(0), server.open(0)];
    let ids = clients.each_mut().map(Connection::id);
    enter_event_loop(&mut clients[0]);
    server.cluster().nodes[1..].iter().for_each(Node::pause);
    wait_until_leader_is_lost(&server);
    for (mut client, id) in clients.into_iter().zip(ids) {
        client.send(&["incr", "count"]).unwrap();
        control.wait_until_listed(&id, " cmd=incr ");
        drop(client);
    }
    control.wait_for_clients("connected_clients", 2);
    let id = again.id();
    again.send(&["incr", "count"]).unwrap();
    control.wait_until_listed(&id, " cmd=incr ");
    server.cluster().nodes[1..].iter().for_each(Node::resume);
    assert_eq!(again.read().unwrap(), Reply::Integer(1));
    assert_eq!(again.execute(&["incr", "count"]).unwrap(), Reply::Integer(2));
}

#[test]
fn a_loading_node_does_not_refuse_newer_commands_as_unsupported() {
    let mut server = Server::archipel_with(3, &["--request-timeout-ms", "500"]);
    server.cluster().wait_for_latest_format();
    server.cluster().kill_all();
    server.cluster().nodes[0].start();
    let port = server.ports[0];
    let mut client = wait_for("the node listens", || Connection::open(port).ok());
    let commands = [
        &["get", "a"][..],
        &["xreadgroup", "group", "g", "c", "streams", "s", ">"],
        &["fcall", "f", "0"],
    ];
    let is_loading = |client: &mut Connection, args: &[&str]| match client.execute(args).ok()? {
        Reply::Error(text) if text.contains("earlier version") => panic!("{args:?}: {text}"),
        reply => Some(matches!(reply, Reply::Error(text) if text.starts_with("LOADING"))),
    };
    assert!(commands.iter().all(|args| is_loading(&mut client, args) == Some(true)));
    server.cluster().nodes[1].start();
    wait_until("the commands are executed", || {
        // Each command gets a new connection, because a write with an unknown outcome closes its connection.
        commands.iter().all(|args| is_loading(&mut server.open(0), args) == Some(false))
    });
}
