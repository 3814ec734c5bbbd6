//! `SLOWLOG`, `LATENCY` and `MONITOR`: what operators see of the commands of a node.

use crate::redis::{
    resp::{Connection, Reply, ok, text},
    servers::Server,
};

fn list(reply: Reply) -> Vec<Reply> {
    match reply {
        Reply::List(items) => items,
        other => panic!("{other:?} is no list"),
    }
}

#[test]
fn slow_commands_are_logged() {
    let server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    let mut run = |line: &str| client.execute(&line.split(' ').collect::<Vec<_>>()).unwrap();
    assert_eq!(run("config set slowlog-log-slower-than 0 slowlog-max-len 30"), ok());
    assert_eq!(run("client setname ann"), ok());
    assert_eq!(run("slowlog reset"), ok());
    // After a few of these requests, the client moves to the event loop.
    for number in 0..20 {
        run(&format!("set a {number}"));
        run("get a");
    }
    run("auth default secret");
    assert_eq!(run("config set slowlog-log-slower-than -1"), ok());
    assert_eq!(run("slowlog len"), Reply::Integer(30));
    let log = list(run("slowlog get -1"));
    let commands: Vec<Vec<Reply>> = log.iter().cloned().map(list).collect();
    let last = [text("config"), text("set"), text("slowlog-log-slower-than"), text("-1")];
    assert_ne!(commands[0][3], Reply::List(last.to_vec()), "nothing is logged any more");
    assert_eq!(commands[0][3], Reply::List(vec![text("get"), text("a")]), "no passwords");
    assert_eq!(commands[1][3], Reply::List(["set", "a", "19"].map(text).to_vec()));
    assert_eq!(commands[1][5], text("ann"));
    assert_eq!(run("slowlog reset"), ok());
    assert_eq!(run("slowlog get"), Reply::List(Vec::new()));
}

#[test]
fn the_latency_monitor_notes_slow_commands() {
    let server = Server::archipel(1);
    let mut client = Connection::open(server.ports[0]).unwrap();
    let mut run = |args: &[&str]| client.execute(args).unwrap();
    assert_eq!(run(&["latency", "latest"]), Reply::List(Vec::new()));
    assert_eq!(run(&["config", "set", "latency-monitor-threshold", "1"]), ok());
    let script = "for i = 1, 300000 do end return 1";
    assert_eq!(run(&["eval", script, "0"]), Reply::Integer(1));
    let latest = list(run(&["latency", "latest"]));
    // On a busy machine, other commands are slow as well.
    let event = latest.into_iter().map(list).find(|event| event[0] == text("command"));
    assert_eq!(event.map(|event| event.len()), Some(4));
    let history = list(run(&["latency", "history", "command"]));
    let seconds: Vec<Reply> = history.into_iter().map(|sample| list(sample).remove(0)).collect();
    assert!(!seconds.is_empty() && seconds.is_sorted_by(|one, next| one < next), "{seconds:?}");
    let Reply::Bulk(graph) = run(&["latency", "graph", "command"]) else { panic!("no graph") };
    assert!(graph.starts_with("command - high "), "{graph}");
    assert_eq!(run(&["latency", "reset", "command"]), Reply::Integer(1));
}

#[test]
fn a_monitor_sees_the_commands_of_scripts() {
    let server = Server::archipel(1);
    let [mut monitor, mut client] = [(); 2].map(|()| Connection::open(server.ports[0]).unwrap());
    assert_eq!(monitor.execute(&["monitor"]).unwrap(), ok());
    let script = "redis.call('select', '3') return redis.call('set', 'a', '1')";
    assert_eq!(client.execute(&["eval", script, "0"]).unwrap(), ok());
    for end in [r#""0""#, r#" [0 lua] "select" "3""#, r#" [3 lua] "set" "a" "1""#] {
        let Reply::Status(line) = monitor.read().unwrap() else { panic!("a line was expected") };
        assert!(line.ends_with(end), "{line}");
    }
}
