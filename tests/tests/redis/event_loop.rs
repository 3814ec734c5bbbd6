//! One thread serves all clients that only use keys, and each other client has its own task. Clients must not notice a
//! difference.

use std::{
    collections::VecDeque,
    io::{Read, Write},
    net::TcpStream,
};

use harness::{metric, wait_for, wait_until};
use kernel::tables::TURN_WORK_MAX;

use crate::redis::{
    resp::{Connection, Reply, encode, ok, text},
    servers::Server,
};

/// More requests than it takes to be moved to the event loop.
const ENTER_AFTER: i64 = 20;

/// Sends key commands until the event loop serves the client.
pub(crate) fn enter_event_loop(client: &mut Connection) {
    for number in 0..ENTER_AFTER {
        assert_eq!(client.execute(&["set", "settled", &number.to_string()]).unwrap(), ok());
    }
}

/// Returns a connection that the first node's event loop serves. It retries, because with a short timeout the warm-up
/// requests may fail.
pub(crate) fn connect_to_event_loop(server: &Server) -> Connection {
    wait_for("the event loop serves a client", || {
        let mut client = server.open(0);
        let mut set = || client.execute(&["set", "settled", "1"]).is_ok_and(|reply| reply == ok());
        (0..ENTER_AFTER).all(|_| set()).then_some(client)
    })
}

#[test]
fn a_client_can_mix_all_kinds_of_commands() {
    let server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    let mut other = Connection::open(server.ports[0]).unwrap();
    for round in 0..3 {
        enter_event_loop(&mut client);
        // Some of these requests move the client to its own task.
        assert_eq!(client.execute(&["multi"]).unwrap(), ok());
        assert_eq!(client.execute(&["incr", "count"]).unwrap(), Reply::Status("QUEUED".to_owned()));
        assert_eq!(
            client.execute(&["exec"]).unwrap(),
            Reply::List(vec![Reply::Integer(round + 1)])
        );
        enter_event_loop(&mut client);
        client.send(&["blpop", "list", "0"]).unwrap();
        other.wait_until_blocked(1);
        enter_event_loop(&mut other);
        assert_eq!(other.execute(&["rpush", "list", "x"]).unwrap(), Reply::Integer(1));
        assert_eq!(client.read().unwrap(), Reply::List(vec![text("list"), text("x")]));
        enter_event_loop(&mut client);
        client.execute(&["subscribe", "news"]).unwrap();
        assert_eq!(other.execute(&["publish", "news", "hello"]).unwrap(), Reply::Integer(1));
        let pushed = vec![text("message"), text("news"), text("hello")];
        assert_eq!(client.read().unwrap(), Reply::List(pushed));
        client.execute(&["unsubscribe", "news"]).unwrap();
        enter_event_loop(&mut client);
        assert!(matches!(client.execute(&["get"]).unwrap(), Reply::Error(_)));
        assert_eq!(client.execute(&["select", "1"]).unwrap(), ok());
        enter_event_loop(&mut client);
        assert_eq!(client.execute(&["get", "count"]).unwrap(), Reply::Nothing, "another database");
        assert_eq!(client.execute(&["select", "0"]).unwrap(), ok());
    }
}

#[test]
fn split_and_pipelined_requests_get_replies_in_order() {
    let server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    enter_event_loop(&mut client);
    // Each reply, with the number of bytes up to the end of its request.
    let mut all = Vec::new();
    let mut replies = VecDeque::new();
    let mut add = |args: &[&str], reply| {
        all.extend(encode(args));
        replies.push_back((all.len(), reply));
    };
    for number in 0..300 {
        add(&["set", "a", &number.to_string()], ok());
        add(&["get", "a"], text(&number.to_string()));
        // Sometimes a command that needs a task.
        if number % 100 == 50 {
            add(&["PING"], Reply::Status("PONG".to_owned()));
        }
    }
    let mut sent = 0;
    for piece in all.chunks(1009) {
        client.send_raw(piece).unwrap();
        sent += piece.len();
        // Once these replies arrive, the node has read this piece, so it receives the next piece separately.
        let complete = replies.partition_point(|(end, _)| *end <= sent);
        for (_, reply) in replies.drain(..complete) {
            assert_eq!(client.read().unwrap(), reply);
        }
    }
}

#[test]
fn pipelined_ranges_of_all_sizes_get_whole_replies_in_order() {
    let server = Server::archipel(1);
    let mut client = connect_to_event_loop(&server);
    let script = "for i = 0, 19999 do redis.call('rpush', 'list', string.format('%050d', i)) end";
    assert_eq!(client.execute(&["eval", script, "0"]).unwrap(), Reply::Nothing);
    // Some ranges share a budget, some exhaust it together or alone, and some fill the buffer for replies.
    let lengths = [1, 100, 3_000, 3_000, 3_000, 2, 20_000, 20_000, 1, 4_000, 700].repeat(2);
    let requests = lengths.iter().flat_map(|length| {
        let range = encode(&["lrange", "list", "0", &(length - 1).to_string()]);
        [range, encode(&["get", "missing"])].concat()
    });
    client.send_raw(&requests.collect::<Vec<_>>()).unwrap();
    for length in lengths {
        let items = (0..length).map(|item| text(&format!("{item:050}")));
        assert!(client.read().unwrap() == Reply::List(items.collect()), "{length} items");
        assert_eq!(client.read().unwrap(), Reply::Nothing);
    }
}

#[test]
fn slow_readers_and_large_requests_do_not_block_others() {
    let server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    enter_event_loop(&mut client);
    let long = "x".repeat(3_000_000);
    assert_eq!(client.execute(&["set", "long", &long]).unwrap(), ok());
    enter_event_loop(&mut client);
    for _ in 0..20 {
        client.send(&["get", "long"]).unwrap();
    }
    let mut other = Connection::open(server.ports[0]).unwrap();
    enter_event_loop(&mut other);
    for _ in 0..20 {
        assert!(client.read().unwrap() == text(&long), "all of it, and nothing else");
    }
    enter_event_loop(&mut client);
}

#[test]
#[ignore = "needs 1,000 open files: `cargo xtask ci --only foreign` or `--only faults` runs it"]
fn long_reads_and_many_pipelines_stay_within_the_budget_of_a_turn() {
    harness::require_open_files(1000);
    let mut server = Server::archipel(1);
    let mut client = connect_to_event_loop(&server);
    let long = "x".repeat(1 << 20);
    assert_eq!(client.execute(&["set", "long", &long]).unwrap(), ok());
    enter_event_loop(&mut client);
    let many = client.execute(&[&["mget"][..], &["long"; 30]].concat()).unwrap();
    assert!(many == Reply::List(vec![text(&long); 30]));
    enter_event_loop(&mut client);
    let script = "return redis.call('mget', 'long', 'long', 'long', 'long', 'long', 'long')";
    assert!(client.execute(&["eval", script, "0"]).unwrap() == Reply::List(vec![text(&long); 6]));

    // The first `RANDOMKEY` has to skip many deleted keys.
    assert_eq!(client.execute(&["select", "1"]).unwrap(), ok());
    let script = "for i = 1, 20000 do redis.call('set', i, 1) redis.call('del', i) end";
    assert_eq!(client.execute(&["eval", script, "0"]).unwrap(), Reply::Nothing);
    enter_event_loop(&mut client);
    client.send_raw(&encode(&["randomkey"]).repeat(30)).unwrap();
    (0..30).for_each(|_| assert_eq!(client.read().unwrap(), text("settled")));

    let mut clients: Vec<_> = (0..20).map(|_| connect_to_event_loop(&server)).collect();
    let pipelines = [encode(&["strlen", "long"]), encode(&["setrange", "short", "1", "x"])];
    let pipelines = pipelines.map(|request| request.repeat(1000));
    for (client, pipeline) in clients.iter_mut().zip(pipelines.iter().cycle()) {
        client.send_raw(pipeline).unwrap();
    }
    for (client, length) in clients.iter_mut().zip([1 << 20, 2].into_iter().cycle()) {
        (0..1000).for_each(|_| assert_eq!(client.read().unwrap(), Reply::Integer(length)));
    }

    let port = server.cluster().client_ports()[0];
    let work = metric(port, "archipel_consensus_turn_work_max").unwrap();
    // The bound is above the budget, because the step that exhausts the budget counts too.
    assert!(0.0 < work && work <= 3.0 * TURN_WORK_MAX as f64, "{work}");
    assert!(metric(port, "archipel_consensus_longest_turn_seconds").unwrap() > 0.0);
}

#[test]
fn clients_that_disconnect_within_a_request_are_removed() {
    let server = Server::archipel(1);
    let mut other = Connection::open(server.ports[0]).unwrap();
    for _ in 0..30 {
        let mut client = Connection::open(server.ports[0]).unwrap();
        enter_event_loop(&mut client);
        client.send_raw(b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$5\r\nab").unwrap();
    }
    enter_event_loop(&mut other);
    let mut last = TcpStream::connect(("127.0.0.1", server.ports[0])).unwrap();
    for _ in 0..ENTER_AFTER {
        last.write_all(b"incr b\r\n").unwrap();
        assert!(last.read(&mut [0; 64]).unwrap() > 0);
    }
    // The last request gets its reply even though its client has closed the sending side.
    last.write_all(b"get b\r\n").unwrap();
    last.shutdown(std::net::Shutdown::Write).unwrap();
    let mut output = String::new();
    last.read_to_string(&mut output).unwrap();
    assert_eq!(output, format!("$2\r\n{ENTER_AFTER}\r\n"));
    let connected = |reply: Reply| match reply {
        Reply::Bulk(text) => text.lines().count(),
        other => panic!("{other:?}"),
    };
    wait_until("only the client that asks is listed", || {
        connected(other.execute(&["client", "list"]).unwrap()) == 1
    });
}

#[test]
fn clients_of_a_node_without_a_majority_get_an_error() {
    let mut server = Server::archipel_with(3, &["--request-timeout-ms", "500"]);
    let mut client = connect_to_event_loop(&server);
    server.kill(1);
    server.kill(2);
    let refused = |reply: std::io::Result<Reply>| match reply {
        Ok(Reply::Error(text)) => text.starts_with("LOADING"),
        // The outcome of a write in flight is unknown.
        Err(_) => true,
        Ok(_) => false,
    };
    assert!(refused(client.execute(&["set", "a", "1"])));
    let mut client = Connection::open(server.ports[0]).unwrap();
    assert!(refused(client.execute(&["get", "a"])));
}

#[test]
fn a_client_on_the_loop_watches_keys_and_reads_collections_of_any_size() {
    let mut server = Server::archipel(1);
    let mut client = connect_to_event_loop(&server);
    let mut other = server.open(0);
    assert_eq!(client.execute(&["watch", "list", "other"]).unwrap(), ok());
    let is_listed = |other: &mut Connection| {
        let reply = other.execute(&["client", "list"]).unwrap();
        matches!(reply, Reply::Bulk(list) if list.contains(" watch=2 "))
    };
    assert!(is_listed(&mut other));
    other.execute(&["rpush", "list", "x"]).unwrap();
    let read_all = ["lrange", "list", "0", "-1"];
    assert_eq!(client.execute(&read_all).unwrap(), Reply::List(vec![text("x")]));
    for request in [&["multi"][..], &["del", "list"], &["exec"]] {
        client.execute(request).unwrap();
    }
    assert_eq!(other.execute(&["lpop", "list"]).unwrap(), text("x"), "the transaction has failed");
    assert!(!is_listed(&mut other));

    let item = "x".repeat(1000);
    other.execute(&[&["rpush", "list"][..], &[&*item; 400]].concat()).unwrap();
    client.send_raw(&encode(&read_all).repeat(10)).unwrap();
    (0..10).for_each(|_| assert!(client.read().unwrap() == Reply::List(vec![text(&item); 400])));
    let port = server.cluster().client_ports()[0];
    let work = metric(port, "archipel_consensus_turn_work_max").unwrap();
    assert!(work <= 3.0 * TURN_WORK_MAX as f64, "{work}");
}
