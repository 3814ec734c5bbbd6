//! `CLIENT`, `MONITOR` and other commands about connections, also inside transactions.

use std::time::{Duration, Instant};

use harness::holds_for;

use crate::redis::{
    resp::{Connection, Reply, ok, text},
    servers::Server,
};

fn open(server: &Server) -> Connection {
    Connection::open(server.ports[0]).unwrap()
}

fn bulk(reply: Reply) -> String {
    match reply {
        Reply::Bulk(text) => text,
        other => panic!("{other:?}"),
    }
}

#[test]
fn clients_can_be_listed_and_disconnected() {
    let server = Server::archipel(1);
    let mut client = open(&server);
    let mut subscriber = open(&server);
    let mut busy = open(&server);
    let ids = [subscriber.id(), busy.id()];
    subscriber.execute(&["subscribe", "news"]).unwrap();
    // This client is served by an event loop.
    for _ in 0..20 {
        assert_eq!(busy.execute(&["set", "a", "1"]).unwrap(), ok());
    }
    let list = |client: &mut Connection, args: &[&str]| {
        bulk(client.execute(&[&["client", "list"], args].concat()).unwrap())
    };
    let lines = list(&mut client, &["type", "pubsub"]);
    assert!(lines.starts_with(&format!("id={} ", ids[0])) && lines.lines().count() == 1, "{lines}");
    assert!(lines.contains(" flags=P ") && lines.contains(" sub=1 "), "{lines}");
    let lines = list(&mut client, &["id", &ids[1]]);
    assert!(lines.contains(" cmd=set "), "{lines}");
    let error = Reply::Error("ERR Unknown client type 'x'".to_owned());
    assert_eq!(client.execute(&["client", "list", "type", "x"]).unwrap(), error);
    for killed in &ids {
        let reply = client.execute(&["client", "kill", "id", killed]).unwrap();
        assert_eq!(reply, Reply::Integer(1));
    }
    assert!(subscriber.read().is_err() && busy.read().is_err(), "they are disconnected");
    let error = Reply::Error("ERR No such client".to_owned());
    assert_eq!(client.execute(&["client", "kill", "127.0.0.1:1"]).unwrap(), error);
    let reply = client.execute(&["client", "kill", "type", "normal", "skipme", "yes"]).unwrap();
    assert_eq!(reply, Reply::Integer(0));
    assert_eq!(
        client.execute(&["client", "kill", "type", "normal", "skipme", "no"]).unwrap(),
        Reply::Integer(1)
    );
    assert!(client.read().is_err());
}

#[test]
fn a_blocked_client_can_be_unblocked() {
    let server = Server::archipel(1);
    let mut client = open(&server);
    let mut blocked = open(&server);
    let blocked_id = blocked.id();
    let unblock = ["client", "unblock", &blocked_id];
    assert_eq!(client.execute(&unblock).unwrap(), Reply::Integer(0), "it is not blocked");
    let commands: [&[&str]; 2] =
        [&["blpop", "q", "0"], &["xread", "block", "0", "streams", "s", "$"]];
    for command in commands {
        for (how, reply) in [
            ("timeout", Reply::Nothing),
            ("error", Reply::Error("UNBLOCKED client unblocked via CLIENT UNBLOCK".to_owned())),
        ] {
            blocked.send(command).unwrap();
            client.wait_until_listed(&blocked_id, " flags=b ");
            let info = bulk(client.execute(&["info", "clients"]).unwrap());
            assert!(info.contains("blocked_clients:1\r\n"), "{info}");
            let args = [&unblock[..], &[how]].concat();
            assert_eq!(client.execute(&args).unwrap(), Reply::Integer(1));
            assert_eq!(blocked.read().unwrap(), reply);
        }
    }
}

#[test]
fn paused_clients_wait() {
    let server = Server::archipel(1);
    let mut client = open(&server);
    let mut paused = open(&server);
    for _ in 0..20 {
        paused.execute(&["set", "a", "1"]).unwrap();
    }
    assert_eq!(client.execute(&["client", "pause", "3600000", "write"]).unwrap(), ok());
    assert_eq!(paused.execute(&["get", "a"]).unwrap(), text("1"), "only writes wait");
    paused.send(&["set", "a", "2"]).unwrap();
    holds_for(Duration::from_millis(200), "the write waits", || {
        client.execute(&["get", "a"]).unwrap() == text("1")
    });
    assert_eq!(client.execute(&["client", "unpause"]).unwrap(), ok());
    assert_eq!(paused.read().unwrap(), ok());
    let begin = Instant::now();
    assert_eq!(client.execute(&["client", "pause", "300"]).unwrap(), ok());
    assert_eq!(paused.execute(&["get", "a"]).unwrap(), text("2"));
    assert!(begin.elapsed() >= Duration::from_millis(290));
}

#[test]
fn invalidations_can_be_redirected_to_a_resp2_client() {
    let server = Server::archipel(1);
    let [mut reader, mut receiver, mut writer] = [(); 3].map(|()| open(&server));
    let receiver_id = receiver.id();
    receiver.execute(&["subscribe", "__redis__:invalidate"]).unwrap();
    let args = ["client", "tracking", "on", "redirect", &receiver_id];
    assert_eq!(reader.execute(&args).unwrap(), ok());
    assert_eq!(
        reader.execute(&["client", "getredir"]).unwrap(),
        Reply::Integer(receiver_id.parse().unwrap())
    );
    assert_eq!(reader.execute(&["get", "a"]).unwrap(), Reply::Nothing);
    writer.execute(&["set", "a", "1"]).unwrap();
    let keys = Reply::List(vec![text("a")]);
    let message = Reply::List(vec![text("message"), text("__redis__:invalidate"), keys]);
    assert_eq!(receiver.read().unwrap(), message);
    let missing = ["client", "tracking", "on", "redirect", "99999"];
    let error = Reply::Error("ERR The client ID you want redirect to does not exist".to_owned());
    assert_eq!(writer.execute(&missing).unwrap(), error);
}

#[test]
fn a_client_can_opt_out_of_invalidations_for_its_own_writes() {
    let server = Server::archipel(1);
    let mut client = open(&server);
    let mut other = open(&server);
    client.execute(&["hello", "3"]).unwrap();
    let args = ["client", "tracking", "on", "bcast", "prefix", "a", "noloop"];
    assert_eq!(client.execute(&args).unwrap(), ok());
    let flags = Reply::Typed('~', ["on", "bcast", "noloop"].map(text).to_vec());
    let info = [text("flags"), flags, text("redirect"), Reply::Integer(0)];
    let prefixes = [text("prefixes"), Reply::List(vec![text("a")])];
    assert_eq!(
        client.execute(&["client", "trackinginfo"]).unwrap(),
        Reply::Typed('%', [&info[..], &prefixes].concat())
    );
    assert_eq!(client.execute(&["set", "a1", "1"]).unwrap(), ok());
    assert_eq!(other.execute(&["set", "a2", "1"]).unwrap(), ok());
    let invalidation = vec![text("invalidate"), Reply::List(vec![text("a2")])];
    assert_eq!(client.read().unwrap(), Reply::Typed('>', invalidation));
}

#[test]
fn commands_about_the_connection_can_be_part_of_a_transaction() {
    let server = Server::archipel(1);
    let mut client = open(&server);
    let requests: [&[&str]; 10] = [
        &["set", "a", "1"],
        &["client", "setname", "ann"],
        &["get", "a"],
        &["client", "getname"],
        &["config", "get", "maxmemory"],
        &["role"],
        &["wait", "5", "0"],
        &["lrange", "l", "0", "-1"],
        &["hello"],
        &["info", "server"],
    ];
    assert_eq!(client.execute(&["multi"]).unwrap(), ok());
    for request in requests {
        assert_eq!(client.execute(request).unwrap(), Reply::Status("QUEUED".to_owned()));
    }
    let Reply::List(replies) = client.execute(&["exec"]).unwrap() else {
        panic!("all were executed");
    };
    assert_eq!(replies[..4], [ok(), ok(), text("1"), text("ann")]);
    assert_eq!(replies[4], Reply::List(vec![text("maxmemory"), text("0")]));
    assert!(matches!(&replies[5], Reply::List(role) if role[0] == text("master")));
    assert_eq!(replies[6..8], [Reply::Integer(0), Reply::List(Vec::new())]);
    assert_eq!(replies.len(), requests.len());
    // An aborted transaction executes none of the connection commands.
    client.execute(&["watch", "a"]).unwrap();
    open(&server).execute(&["set", "a", "2"]).unwrap();
    client.execute(&["multi"]).unwrap();
    client.execute(&["client", "setname", "eve"]).unwrap();
    assert_eq!(client.execute(&["exec"]).unwrap(), Reply::Nothing);
    assert_eq!(client.execute(&["client", "getname"]).unwrap(), text("ann"));
}

#[test]
fn subscriptions_are_confirmed_although_replies_are_off() {
    let server = Server::archipel(1);
    let mut client = open(&server);
    let mut other = open(&server);
    client.send(&["client", "reply", "off"]).unwrap();
    client.send(&["ping"]).unwrap();
    let confirmation = vec![text("subscribe"), text("news"), Reply::Integer(1)];
    assert_eq!(client.execute(&["subscribe", "news"]).unwrap(), Reply::List(confirmation));
    assert_eq!(other.execute(&["publish", "news", "x"]).unwrap(), Reply::Integer(1));
    let message = vec![text("message"), text("news"), text("x")];
    assert_eq!(client.read().unwrap(), Reply::List(message));
}

#[test]
fn a_monitor_sees_the_commands_of_all_clients() {
    let server = Server::archipel(1);
    let mut monitor = open(&server);
    let mut client = open(&server);
    for _ in 0..20 {
        client.execute(&["set", "a", "1"]).unwrap();
    }
    assert_eq!(monitor.execute(&["monitor"]).unwrap(), ok());
    client.execute(&["auth", "default", "secret"]).unwrap();
    client.execute(&["set", "a", "\"\n\u{1}"]).unwrap();
    let Reply::Status(line) = monitor.read().unwrap() else { panic!("a line was expected") };
    assert!(line.ends_with(r#"] "set" "a" "\"\n\x01""#), "{line}");
    assert!(line.contains(" [0 127.0.0.1:"), "{line}");
}

#[test]
fn info_has_the_fields_that_redis_monitoring_tools_read() {
    let server = Server::archipel(1);
    let mut client = open(&server);
    assert_eq!(client.execute(&["config", "resetstat"]).unwrap(), ok());
    client.execute(&["set", "a", "1", "ex", "95000"]).unwrap();
    client.execute(&["set", "b", "1"]).unwrap();
    client.execute(&["get", "a"]).unwrap();
    client.execute(&["get", "nothing"]).unwrap();
    client.execute(&["incr", "a", "b"]).unwrap();
    let info = bulk(client.execute(&["info", "everything"]).unwrap());
    let field = |name: &str| {
        let line = info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        line.unwrap_or_else(|| panic!("{name} is missing in {info}")).to_owned()
    };
    for name in include_str!("exporter_fields.txt").split_whitespace() {
        field(name);
    }
    assert!(field("db0").starts_with("keys=2,expires=1,avg_ttl=9"), "{}", field("db0"));
    assert_eq!((field("keyspace_hits"), field("keyspace_misses")), ("1".into(), "1".into()));
    assert!(field("cmdstat_set").starts_with("calls=2,usec="), "{}", field("cmdstat_set"));
    assert!(field("cmdstat_incr").contains("rejected_calls=1"), "{}", field("cmdstat_incr"));
    assert!(field("used_memory_rss").parse::<u64>().unwrap() > 1 << 20);
}

#[test]
fn acl_lists_users_but_refers_to_archipel_user_for_changes() {
    let server = Server::archipel(1);
    let mut client = open(&server);
    assert_eq!(client.execute(&["acl", "whoami"]).unwrap(), text("default"));
    let line = text("user default on nopass ~* &* +@all");
    assert_eq!(client.execute(&["acl", "list"]).unwrap(), Reply::List(vec![line]));
    match client.execute(&["acl", "setuser", "ann", "on"]).unwrap() {
        Reply::Error(error) => assert!(error.contains("archipel user"), "{error}"),
        other => panic!("{other:?}"),
    }
    assert_eq!(client.execute(&["acl", "dryrun", "default", "get", "a"]).unwrap(), ok());
}
