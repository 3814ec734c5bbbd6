//! Publish and subscribe: sharded channels, and subscribers at several nodes.

use harness::wait_until;

use crate::redis::{
    resp::{Connection, Reply, text},
    servers::Server,
};

/// A confirmation or a message, as a client of RESP2 reads it.
fn push(kind: &str, channel: &str, last: Reply) -> Reply {
    Reply::List(vec![text(kind), text(channel), last])
}

#[test]
fn sharded_channels_have_their_own_messages_and_subscriptions() {
    let server = Server::archipel(1);
    let mut client = server.open(0);
    let mut other = server.open(0);
    let one = || Reply::Integer(1);
    assert_eq!(client.execute(&["subscribe", "a"]).unwrap(), push("subscribe", "a", one()));
    assert_eq!(client.execute(&["ssubscribe", "a"]).unwrap(), push("ssubscribe", "a", one()));
    assert_eq!(other.execute(&["spublish", "a", "x"]).unwrap(), one());
    assert_eq!(client.read().unwrap(), push("smessage", "a", text("x")));
    assert_eq!(other.execute(&["publish", "a", "y"]).unwrap(), one());
    assert_eq!(client.read().unwrap(), push("message", "a", text("y")));
    for (subcommand, names) in [("channels", 1), ("shardchannels", 1)] {
        let expected = Reply::List(vec![text("a"); names]);
        assert_eq!(other.execute(&["pubsub", subcommand]).unwrap(), expected);
    }
    let none = push("sunsubscribe", "a", Reply::Integer(0));
    assert_eq!(client.execute(&["sunsubscribe"]).unwrap(), none);
    assert_eq!(other.execute(&["spublish", "a", "x"]).unwrap(), Reply::Integer(0));
    assert_eq!(other.execute(&["publish", "a", "z"]).unwrap(), one(), "it is still subscribed");
    assert_eq!(client.read().unwrap(), push("message", "a", text("z")));
}

#[test]
fn subscribers_of_all_nodes_are_counted() {
    let mut server = Server::archipel(3);
    let mut clients: Vec<Connection> = (0..3).map(|node| server.open(node)).collect();
    for client in &mut clients {
        client.execute(&["subscribe", "news"]).unwrap();
    }
    clients[0].execute(&["psubscribe", "n*"]).unwrap();
    let numsub = |other: &mut Connection| match other.execute(&["pubsub", "numsub", "news"]) {
        Ok(Reply::List(reply)) => reply[1].clone(),
        other => panic!("{other:?}"),
    };
    for node in 0..3 {
        let mut other = server.open(node);
        assert_eq!(numsub(&mut other), Reply::Integer(3));
        assert_eq!(other.execute(&["pubsub", "numpat"]).unwrap(), Reply::Integer(1));
        assert_eq!(other.execute(&["publish", "news", "x"]).unwrap(), Reply::Integer(4));
    }
    for _ in 0..3 {
        assert_eq!(clients[1].read().unwrap(), push("message", "news", text("x")));
    }
    clients[1].execute(&["unsubscribe", "news"]).unwrap();
    let mut other = server.open(2);
    assert_eq!(numsub(&mut other), Reply::Integer(2));
    server.kill(0);
    wait_until("the subscribers of a dead node are forgotten", || {
        numsub(&mut other) == Reply::Integer(1)
    });
}

#[test]
fn every_node_counts_a_subscription_as_soon_as_it_is_confirmed() {
    let server = Server::archipel(3);
    let mut counters = [0, 1, 2].map(|node| server.open(node));
    let mut subscribers = [0, 1, 2].map(|node| server.open(node));
    for round in 0..30 {
        let channel = format!("channel{round}");
        subscribers[round % 3].execute(&["subscribe", &channel]).unwrap();
        for counter in &mut counters {
            counter.send(&["pubsub", "numsub", &channel]).unwrap();
        }
        for counter in &mut counters {
            assert_eq!(
                counter.read().unwrap(),
                Reply::List(vec![text(&channel), Reply::Integer(1)])
            );
        }
    }
}

#[test]
fn the_events_of_a_large_deletion_all_arrive_and_disconnect_nobody() {
    let server = Server::archipel(3);
    let [mut writer, mut unrelated, mut related] = [0, 1, 2].map(|node| server.open(node));
    let fill = "for key = 1, 10001 do redis.call('set', key, key) end";
    writer.execute(&["eval", fill, "0"]).unwrap();
    writer.execute(&["config", "set", "notify-keyspace-events", "KEA"]).unwrap();
    unrelated.execute(&["subscribe", "news"]).unwrap();
    related.execute(&["subscribe", "__keyevent@0__:del"]).unwrap();
    let keys = (1..=10_001).map(|key| key.to_string());
    let request: Vec<_> = ["del".to_owned()].into_iter().chain(keys.clone()).collect();
    assert_eq!(writer.execute(&request).unwrap(), Reply::Integer(10_001));
    writer.execute(&["publish", "news", "x"]).unwrap();
    assert_eq!(unrelated.read().unwrap(), push("message", "news", text("x")));
    for key in keys {
        assert_eq!(related.read().unwrap(), push("message", "__keyevent@0__:del", text(&key)));
    }
}
