//! The state of a connection: client-side caching, suppressed replies, transactions, and clients that send without
//! reading.

use std::time::Duration;

use harness::holds_for;

use crate::redis::{
    resp::{Connection, Reply, encode, ok, text},
    servers::Server,
};

/// The invalidation message for one key.
fn forget(key: &str) -> Reply {
    Reply::Typed('>', vec![text("invalidate"), Reply::List(vec![text(key)])])
}

/// Returns a client with client-side caching.
fn tracking(server: &Server, how: &str) -> Connection {
    let mut client = Connection::open(server.ports[0]).unwrap();
    assert!(matches!(client.execute(&["hello", "3"]).unwrap(), Reply::Typed('%', _)));
    assert_eq!(client.execute(&["client", "tracking", "on", how]).unwrap(), ok());
    client
}

#[test]
fn a_blocked_client_receives_pushed_messages() {
    let server = Server::archipel(1);
    let mut client = tracking(&server, "bcast");
    let mut other = Connection::open(server.ports[0]).unwrap();
    client.execute(&["subscribe", "news"]).unwrap();
    client.send(&["blpop", "list", "0"]).unwrap();
    other.wait_until_blocked(1);
    assert_eq!(other.execute(&["set", "a", "1"]).unwrap(), ok());
    assert_eq!(client.read().unwrap(), forget("a"));
    assert_eq!(other.execute(&["publish", "news", "hello"]).unwrap(), Reply::Integer(1));
    let pushed = vec![text("message"), text("news"), text("hello")];
    assert_eq!(client.read().unwrap(), Reply::Typed('>', pushed));
    other.execute(&["rpush", "list", "x"]).unwrap();
    let mut replies = [client.read().unwrap(), client.read().unwrap()];
    replies.sort();
    assert!(replies.contains(&Reply::List(vec![text("list"), text("x")])), "{replies:?}");
    assert!(replies.contains(&forget("list")), "{replies:?}");
}

#[test]
fn client_caching_no_applies_to_one_read() {
    let server = Server::archipel(1);
    let mut client = tracking(&server, "optout");
    let mut other = Connection::open(server.ports[0]).unwrap();
    let [caching, a, b] = [&["client", "caching", "no"][..], &["get", "a"], &["get", "b"]];
    client.send(caching).unwrap();
    client.send(a).unwrap();
    client.send(b).unwrap();
    assert_eq!(client.read().unwrap(), ok());
    assert_eq!([client.read().unwrap(), client.read().unwrap()], [Reply::Nothing, Reply::Nothing]);
    other.execute(&["set", "a", "1"]).unwrap();
    other.execute(&["set", "b", "1"]).unwrap();
    assert_eq!(client.read().unwrap(), forget("b"));
    // Without the option, all reads are tracked, and earlier reads remain tracked.
    assert_eq!(client.execute(&["get", "b"]).unwrap(), text("1"));
    assert_eq!(client.execute(&["client", "tracking", "on"]).unwrap(), ok());
    other.execute(&["set", "b", "2"]).unwrap();
    assert_eq!(client.read().unwrap(), forget("b"));
}

#[test]
fn client_reply_skip_suppresses_one_reply() {
    let server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    client.send(&["client", "reply", "skip"]).unwrap();
    client.send(&["set", "a", "1"]).unwrap();
    assert_eq!(client.execute(&["get", "a"]).unwrap(), text("1"));
}

#[test]
fn an_aborted_transaction_does_not_change_the_selected_database() {
    let server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    let mut other = Connection::open(server.ports[0]).unwrap();
    client.execute(&["watch", "k"]).unwrap();
    other.execute(&["set", "k", "1"]).unwrap();
    for args in [&["multi"][..], &["select", "1"], &["set", "x", "1"]] {
        client.execute(args).unwrap();
    }
    assert_eq!(client.execute(&["exec"]).unwrap(), Reply::Nothing);
    assert_eq!(client.execute(&["get", "k"]).unwrap(), text("1"), "it is in the first database");
}

#[test]
fn a_client_may_send_everything_before_it_reads() {
    let server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    let long = "x".repeat(64 << 10);
    // More data than the socket buffers of both sides hold.
    for _ in 0..500 {
        client.send(&["echo", &long]).unwrap();
    }
    for _ in 0..500 {
        assert_eq!(client.read().unwrap(), text(&long));
    }
}

#[test]
fn a_transaction_may_be_of_any_length() {
    let server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    // Many medium-sized values, very many short ones, and one long value.
    for (count, length) in [(50, 60_000), (20_000, 100), (2, 3_000_000)] {
        let value = "x".repeat(length);
        client.send(&["multi"]).unwrap();
        for number in 0..count {
            client.send(&["set", &number.to_string(), &value]).unwrap();
        }
        client.send(&["exec"]).unwrap();
        assert_eq!(client.read().unwrap(), ok());
        for _ in 0..count {
            assert_eq!(client.read().unwrap(), Reply::Status("QUEUED".to_owned()));
        }
        assert_eq!(client.read().unwrap(), Reply::List(vec![ok(); count]));
        let last = (count - 1).to_string();
        assert_eq!(client.execute(&["get", &last]).unwrap(), text(&value));
    }
}

#[test]
fn a_disconnected_clients_commands_are_not_read() {
    let mut server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    let mut all = vec!["mset".to_owned()];
    all.extend((0..30_000).flat_map(|number| [format!("key{number}"), "x".to_owned()]));
    assert_eq!(client.execute(&all).unwrap(), ok());
    // The pause makes the node see the requests and the EOF at the same time.
    server.cluster().nodes[0].pause();
    client.send_raw(&encode(&["keys", "other*"]).repeat(1000)).unwrap();
    drop(client);
    server.cluster().nodes[0].resume();
    let mut other = server.open(0);
    other.wait_for_clients("connected_clients", 1);
    let mut calls = || {
        let Some(stats) = other.info("commandstats", "cmdstat_keys") else { return 0 };
        stats.split(['=', ',']).nth(1).unwrap().parse::<u32>().unwrap()
    };
    let executed = calls();
    assert!(executed < 500, "{executed} of 1000 commands were executed");
    holds_for(Duration::from_millis(300), "no more are executed", || calls() == executed);
}

#[test]
fn a_key_that_a_script_reads_is_invalidated() {
    let server = Server::archipel(1);
    let mut reader = tracking(&server, "optout");
    let mut writer = Connection::open(server.ports[0]).unwrap();
    writer.execute(&["set", "read", "1"]).unwrap();
    let read = "return redis.call('get', KEYS[1])";
    assert_eq!(reader.execute(&["eval", read, "1", "read"]).unwrap(), text("1"));
    writer.execute(&["set", "read", "2"]).unwrap();
    assert_eq!(reader.read().unwrap(), forget("read"));
}
