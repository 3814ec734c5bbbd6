//! Consumer groups across nodes: waiting consumers, and a consumer whose node dies.

use harness::wait_until;

use crate::redis::{
    resp::{Connection, Reply, ok, text},
    servers::Server,
};

/// The reply to `XREADGROUP` or `XREAD` with one entry.
fn entry(id: &str) -> Reply {
    let fields = Reply::List(vec![text("f"), text("v")]);
    let entries = Reply::List(vec![Reply::List(vec![text(id), fields])]);
    Reply::List(vec![Reply::List(vec![text("jobs"), entries])])
}

fn read_group(consumer: &str) -> [&str; 11] {
    let [group, count] = ["workers", "1"];
    ["xreadgroup", "group", group, consumer, "count", count, "block", "0", "streams", "jobs", ">"]
}

#[test]
fn each_entry_goes_to_one_of_the_waiting_consumers() {
    let server = Server::archipel(1);
    let mut producer = Connection::open(server.ports[0]).unwrap();
    let create = ["xgroup", "create", "jobs", "workers", "$", "mkstream"];
    assert_eq!(producer.execute(&create).unwrap(), ok());
    let consumers: Vec<_> = (0..4)
        .map(|number| {
            let mut consumer = Connection::open(server.ports[0]).unwrap();
            consumer.send(&read_group(&format!("consumer{number}"))).unwrap();
            producer.wait_until_blocked(number + 1);
            consumer
        })
        .collect();
    // The consumers are served in the order in which they began to wait.
    for (number, mut consumer) in consumers.into_iter().enumerate() {
        let id = format!("{}-0", number + 1);
        assert_eq!(producer.execute(&["xadd", "jobs", &id, "f", "v"]).unwrap(), text(&id));
        assert_eq!(consumer.read().unwrap(), entry(&id));
    }
    producer.wait_until_blocked(0);
    let mut waiting = Connection::open(server.ports[0]).unwrap();
    waiting.send(&read_group("late")).unwrap();
    producer.wait_until_blocked(1);
    assert_eq!(producer.execute(&["del", "jobs"]).unwrap(), Reply::Integer(1));
    let Reply::Error(error) = waiting.read().unwrap() else { panic!("the group is gone") };
    assert!(error.starts_with("NOGROUP"), "{error}");
}

#[test]
fn entries_of_a_consumer_on_a_dead_node_stay_pending() {
    let mut server = Server::archipel(3);
    let mut survivor = Connection::open(server.ports[0]).unwrap();
    let create = ["xgroup", "create", "jobs", "workers", "0", "mkstream"];
    assert_eq!(survivor.execute(&create).unwrap(), ok());
    survivor.execute(&["xadd", "jobs", "1-0", "f", "v"]).unwrap();
    let mut victim = Connection::open(server.ports[2]).unwrap();
    assert_eq!(victim.execute(&read_group("victim")).unwrap(), entry("1-0"));
    server.kill(2);
    let claim = ["xautoclaim", "jobs", "workers", "survivor", "0", "0", "justid"];
    let claimed =
        Reply::List(vec![text("0-0"), Reply::List(vec![text("1-0")]), Reply::List(Vec::new())]);
    wait_until("the entry is claimed", || {
        match survivor.execute(&claim) {
            Ok(reply) if reply == claimed => return true,
            // Without a leader the request is refused, or its outcome is unknown and the connection closed.
            Ok(Reply::Error(_)) => {}
            Ok(reply) => panic!("{reply:?}"),
            Err(_) => survivor = Connection::open(server.ports[0]).unwrap(),
        }
        false
    });
}

/// `block` is the name of a stream here, and a command that does not block replies at once.
#[test]
fn a_stream_may_have_the_name_of_an_option() {
    let server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    assert_eq!(client.execute(&["xread", "streams", "block", "0"]).unwrap(), Reply::Nothing);
    let create = ["xgroup", "create", "count", "streams", "0", "mkstream"];
    assert_eq!(client.execute(&create).unwrap(), ok());
    let read = ["xreadgroup", "group", "streams", "block", "streams", "count", ">"];
    assert_eq!(client.execute(&read).unwrap(), Reply::Nothing);
}

#[test]
fn idle_times_grow_without_log_entries_and_wake_a_client_that_is_waiting_to_claim() {
    let server = Server::archipel(1);
    let mut client = server.open(0);
    let mut execute = |line: &str| client.execute(&Vec::from_iter(line.split(' '))).unwrap();
    for line in
        ["xadd jobs 1 a b", "xgroup create jobs g 0", "xreadgroup group g ann streams jobs >"]
    {
        execute(line);
    }
    wait_until("the idle time grows without a log entry", || {
        let [before, first, second, after] =
            ["revision", "xpending jobs g - + 1", "xpending jobs g - + 1", "revision"]
                .map(&mut execute);
        before == after && first != second
    });
    execute("xclaim jobs g ann 0 1");
    let claimed = execute("xreadgroup group g bob block 0 claim 300 streams jobs >");
    assert!(format!("{claimed:?}").contains("1-0"), "{claimed:?}");
    assert!(format!("{:?}", execute("xpending jobs g")).contains("bob"));
}
