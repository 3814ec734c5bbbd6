//! Blocked pops are served in FIFO order, and unrelated writes do not wake them. No other client sees an item that is
//! pushed for a client waiting on the same node.

use crate::redis::{
    event_loop::{connect_to_event_loop, enter_event_loop},
    resp::{Connection, Reply, ok, text},
    servers::Server,
};

#[test]
fn a_pushed_item_belongs_to_the_client_that_waits_for_it() {
    let server = Server::archipel(1);
    let [mut waiting, mut pushing, mut other, mut control] = [(); 4].map(|()| server.open(0));
    for round in 0..60 {
        // In round 30, these writes move the two other clients to an event loop.
        for _ in 0..if round == 30 { 20 } else { 0 } {
            pushing.execute(&["set", "a", "1"]).unwrap();
            other.execute(&["set", "a", "1"]).unwrap();
        }
        waiting.send(&["blpop", "other", "q", "0"]).unwrap();
        control.wait_until_blocked(1);
        assert_eq!(pushing.execute(&["rpush", "q", "x"]).unwrap(), Reply::Integer(1));
        assert_eq!(other.execute(&["lpop", "q"]).unwrap(), Reply::Nothing, "round {round}");
        assert_eq!(other.execute(&["llen", "q"]).unwrap(), Reply::Integer(0));
        assert_eq!(waiting.read().unwrap(), Reply::List(vec![text("q"), text("x")]));
    }
}

#[test]
fn a_blocked_client_that_disconnects_behind_a_long_pipeline_takes_no_item() {
    let server = Server::archipel(1);
    let mut waiting = server.open(0);
    let mut other = server.open(0);
    waiting.send(&["blpop", "q", "0"]).unwrap();
    other.wait_until_blocked(1);
    // The node reads only 16 KiB ahead, so the EOF comes after unread bytes.
    waiting.send(&["set", "long", &"x".repeat(50_000)]).unwrap();
    drop(waiting);
    other.wait_until_blocked(0);
    assert_eq!(other.execute(&["rpush", "q", "x"]).unwrap(), Reply::Integer(1));
    assert_eq!(other.execute(&["lpop", "q"]).unwrap(), text("x"));
}

#[test]
fn blocked_clients_are_served_in_order_and_a_moved_item_wakes_the_next_client() {
    let server = Server::archipel(1);
    let mut clients = [(); 4].map(|()| server.open(0));
    let mut other = server.open(0);
    let requests: [&[&str]; 4] = [
        &["blmove", "q", "done", "left", "right", "0"],
        &["blpop", "done", "0"],
        &["bzpopmin", "q", "0"],
        &["blpop", "q", "0"],
    ];
    for (index, (client, request)) in clients.iter_mut().zip(requests).enumerate() {
        client.send(request).unwrap();
        other.wait_until_blocked(index + 1);
    }
    assert_eq!(other.execute(&["multi"]).unwrap(), Reply::Status("OK".to_owned()));
    other.execute(&["rpush", "q", "a", "b", "c"]).unwrap();
    other.execute(&["llen", "q"]).unwrap();
    assert_eq!(
        other.execute(&["exec"]).unwrap(),
        Reply::List(vec![Reply::Integer(3), Reply::Integer(3)]),
        "a transaction is not interrupted"
    );
    assert_eq!(other.execute(&["lrange", "q", "0", "-1"]).unwrap(), Reply::List(vec![text("c")]));
    assert_eq!(clients[0].read().unwrap(), text("a"));
    assert_eq!(clients[1].read().unwrap(), Reply::List(vec![text("done"), text("a")]));
    assert_eq!(clients[3].read().unwrap(), Reply::List(vec![text("q"), text("b")]));
    // The key has another type now, so this client still waits.
    other.execute(&["del", "q"]).unwrap();
    other.execute(&["zadd", "q", "1", "m"]).unwrap();
    let popped = Reply::List(vec![text("q"), text("m"), text("1")]);
    assert_eq!(clients[2].read().unwrap(), popped);
}

#[test]
fn an_item_from_another_node_reaches_a_waiting_client() {
    let server = Server::archipel(3);
    let mut waiting = server.open(0);
    let mut other = server.open(1);
    waiting.send(&["blpop", "q", "0"]).unwrap();
    server.open(0).wait_until_blocked(1);
    assert_eq!(other.execute(&["rpush", "q", "x"]).unwrap(), Reply::Integer(1));
    assert_eq!(waiting.read().unwrap(), Reply::List(vec![text("q"), text("x")]));
    // After a timeout nobody waits any more.
    assert_eq!(waiting.execute(&["blpop", "q", "0.05"]).unwrap(), Reply::Nothing);
    assert_eq!(other.execute(&["rpush", "q", "y"]).unwrap(), Reply::Integer(1));
    assert_eq!(other.execute(&["llen", "q"]).unwrap(), Reply::Integer(1));
}

#[test]
fn a_blocked_pop_writes_no_log_entry_and_the_push_that_serves_it_wakes_no_thread() {
    const ROUNDS: i64 = 50;
    let server = Server::archipel(1);
    let [mut first, mut idle, mut other] = [(); 3].map(|()| server.open(0));
    let counts = |client: &mut Connection| -> [i64; 2] {
        let Reply::Integer(entries) = client.execute(&["revision"]).unwrap() else { panic!() };
        [entries, client.info("stats", "waiter_wakeups").unwrap().parse().unwrap()]
    };
    let before = counts(&mut other);
    first.send(&["brpop", "q", "0"]).unwrap();
    for _ in 0..ROUNDS {
        other.wait_until_blocked(1);
        idle.send(&["brpop", "q", "0"]).unwrap();
        other.wait_until_blocked(2);
        assert_eq!(other.execute(&["lpush", "q", "x"]).unwrap(), Reply::Integer(1));
        assert_eq!(first.read().unwrap(), Reply::List(vec![text("q"), text("x")]));
        std::mem::swap(&mut first, &mut idle);
    }
    let after = counts(&mut other);
    // The bound has some slack, because the node occasionally writes a log entry to update its clock.
    assert!(after[0] - before[0] < 2 * ROUNDS, "{before:?} {after:?}");
    assert_eq!(after[1], before[1]);
}

#[test]
fn a_pop_on_a_lagging_node_sees_earlier_writes() {
    let mut server = Server::archipel(3);
    let follower = (server.cluster().wait_for_leader() + 1) % 3;
    let mut other = server.open((follower + 2) % 3);
    let [mut popping, mut mistaken] = [(); 2].map(|()| server.open(follower));
    for round in 0..10 {
        let string = format!("string{round}");
        server.cluster().nodes[follower].pause();
        assert_eq!(other.execute(&["rpush", "q", "x"]).unwrap(), Reply::Integer(1));
        assert_eq!(other.execute(&["set", &string, "x"]).unwrap(), ok());
        popping.send(&["blpop", "q", "0.000001"]).unwrap();
        mistaken.send(&["blpop", &string, "0"]).unwrap();
        server.cluster().nodes[follower].resume();
        assert_eq!(popping.read().unwrap(), Reply::List(vec![text("q"), text("x")]));
        assert!(
            matches!(mistaken.read().unwrap(), Reply::Error(it) if it.starts_with("WRONGTYPE"))
        );
    }
}

#[test]
fn every_way_of_ending_a_blocked_pop_works_on_the_event_loop() {
    let server = Server::archipel(1);
    let mut other = server.open(0);
    let block = |other: &mut Connection, timeout: &str| {
        let mut client = server.open(0);
        let id = client.id();
        for _ in 0..3 {
            assert_eq!(client.execute(&["blpop", "q", "0.001"]).unwrap(), Reply::Nothing);
        }
        client.send(&["blpop", "q", timeout]).unwrap();
        other.wait_until_blocked(1);
        (client, id)
    };
    let (mut client, id) = block(&mut other, "900000000000");
    assert_eq!(other.execute(&["client", "unblock", &id]).unwrap(), Reply::Integer(1));
    assert_eq!(client.read().unwrap(), Reply::Nothing);

    let (mut client, id) = block(&mut other, "0");
    assert_eq!(other.execute(&["client", "kill", "id", &id]).unwrap(), Reply::Integer(1));
    assert!(client.read().is_err());
    other.wait_until_blocked(0);

    drop(block(&mut other, "0"));
    other.wait_until_blocked(0);

    let (mut client, _) = block(&mut other, "3600");
    let long = "x".repeat(3_000_000);
    client.send(&["llen", "q"]).unwrap();
    assert_eq!(other.execute(&["rpush", "q", &long, "y"]).unwrap(), Reply::Integer(2));
    assert!(client.read().unwrap() == Reply::List(vec![text("q"), text(&long)]));
    assert_eq!(client.read().unwrap(), Reply::Integer(1));
}

#[test]
fn pops_that_arrive_together_with_a_push_are_served_in_their_order() {
    let mut server = Server::archipel(1);
    let mut other = server.open(0);
    assert_eq!(other.execute(&["xgroup", "create", "s", "g", "$", "mkstream"]).unwrap(), ok());
    let kinds: [(&[&str], &[&str]); 3] = [
        (&["blpop", "q", "0"], &["rpush", "q", "x"]),
        (&["bzpopmin", "z", "0"], &["zadd", "z", "1", "x"]),
        (
            &["xreadgroup", "group", "g", "c", "block", "0", "streams", "s", ">"],
            &["xadd", "s", "*", "a", "x"],
        ),
    ];
    for (pop, push) in kinds.repeat(5) {
        let [mut first, mut second, mut pushing] = [(); 3].map(|()| connect_to_event_loop(&server));
        let id = second.id();
        enter_event_loop(&mut second);
        server.cluster().nodes[0].pause();
        first.send(pop).unwrap();
        second.send(pop).unwrap();
        pushing.send(push).unwrap();
        server.cluster().nodes[0].resume();
        pushing.read().unwrap();
        other.wait_until_listed(&id, " flags=b ");
        assert!(matches!(first.read().unwrap(), Reply::List(_)), "{pop:?}");
        pushing.execute(push).unwrap();
        assert!(matches!(second.read().unwrap(), Reply::List(_)), "{pop:?}");
    }
}

#[test]
fn a_write_wakes_only_the_clients_that_it_affects() {
    let server = Server::archipel(1);
    let mut writer = server.open(0);
    assert_eq!(writer.execute(&["xgroup", "create", "g", "g", "$", "mkstream"]).unwrap(), ok());
    let kinds = [
        ("blpop list 0", "rpush list x"),
        ("bzpopmin zset 0", "zadd zset 1 x"),
        ("xread block 0 streams stream $", "xadd stream * a b"),
        ("xreadgroup group g c block 0 streams g >", "xadd g * a b"),
        ("subscribe news", "publish news x"),
        ("hello 3;client tracking on;get cached", "set cached 1"),
        ("hello 3;client tracking on bcast prefix user:", "set user:1 1"),
    ];
    let args = |line: &'static str| line.split(' ').collect::<Vec<_>>();
    let mut clients = kinds.map(|(requests, _)| {
        let mut client = server.open(0);
        for request in requests.split(';') {
            client.send(&args(request)).unwrap();
            if !request.contains(" 0") {
                client.read().unwrap();
            }
        }
        client
    });
    writer.wait_until_blocked(4);
    let wakeups = |client: &mut Connection| -> u64 {
        client.info("stats", "waiter_wakeups").unwrap().parse().unwrap()
    };
    let before = wakeups(&mut writer);
    for request in ["set other 1", "rpush others 1", "zadd scores 1 a", "xadd log * a b"].repeat(25)
    {
        writer.execute(&args(request)).unwrap();
    }
    // The wake-ups from when the clients began to wait may be counted late.
    assert!(wakeups(&mut writer) <= before + 2);
    for (client, (waiting, write)) in clients.iter_mut().zip(kinds) {
        writer.execute(&args(write)).unwrap();
        assert!(matches!(client.read().unwrap(), Reply::List(_) | Reply::Typed(..)), "{waiting}");
    }
    assert!(wakeups(&mut writer) > before + 2);
}

#[test]
fn clients_blocked_in_wait_continue_when_the_missing_replica_returns() {
    let mut server = Server::archipel(3);
    let leader = server.cluster().wait_for_leader();
    server.kill((leader + 1) % 3);
    let mut clients = [(); 4].map(|()| server.open(leader));
    assert_eq!(clients[0].execute(&["set", "a", "1"]).unwrap(), ok());
    clients[1..].iter_mut().for_each(|client| client.send(&["wait", "2", "0"]).unwrap());
    // By the time this `WAIT` ends, the other waiting clients are sharing their requests.
    assert_eq!(clients[0].execute(&["wait", "2", "200"]).unwrap(), Reply::Integer(1));
    server.cluster().start_all();
    clients[1..]
        .iter_mut()
        .for_each(|client| assert_eq!(client.read().unwrap(), Reply::Integer(2)));
}
