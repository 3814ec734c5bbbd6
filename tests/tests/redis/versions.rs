//! Commands and options of a new version while some nodes run the earlier one. The next version is this code with
//! `tests/next-version.patch`: it adds the command `PUT`, which equals `SETNX`, and the option `IFNEW` of `SET`.

use harness::next_program;
use harness::{program, wait_until};

use crate::redis::{
    resp::{Reply, ok, text},
    servers::Server,
};

const PUT: [&str; 3] = ["put", "a", "1"];
const SET: [&str; 4] = ["set", "b", "1", "ifnew"];

/// The data in each node's own tables, after all writes were applied.
fn copies(server: &Server) -> Vec<Reply> {
    let last = match server.open(0).execute(&["revision"]).unwrap() {
        Reply::Integer(last) => last,
        other => panic!("{other:?}"),
    };
    let copy = |node| {
        let mut client = server.open(node);
        assert_eq!(client.execute(&["level", "eventual"]).unwrap(), ok());
        wait_until(
            "the node has all entries",
            || matches!(client.execute(&["revision"]).unwrap(), Reply::Integer(at) if at >= last),
        );
        let requests = [&["mget", "a", "b", "c", "d"][..], &["dbsize"]];
        Reply::List(requests.iter().map(|args| client.execute(args).unwrap()).collect())
    };
    (0..server.ports.len()).map(copy).collect()
}

fn content(values: [Reply; 4], count: i64) -> Reply {
    Reply::List(vec![Reply::List(values.into()), Reply::Integer(count)])
}

/// Checks that no node executes a command that some member does not support: neither the node that receives the
/// request, nor a node that finds it in the log.
fn assert_unknown(server: &Server, next: &[usize]) {
    for node in 0..server.ports.len() {
        let mut client = server.open(node);
        let mut error = |args: &[&str]| match client.execute(args).unwrap() {
            Reply::Error(text) => text,
            other => panic!("{args:?} at node {node}: {other:?}"),
        };
        let put = error(&PUT);
        let set = error(&SET);
        if next.contains(&node) {
            assert!(put.contains("earlier version") && set.contains("earlier version"), "{put}");
        } else {
            assert!(put.starts_with("ERR unknown command 'put'"), "{put}");
            assert_eq!(set, "ERR syntax error");
        }
        // The log contains the source of a script.
        let script = "return redis.call('put', KEYS[1], '1')";
        let put = error(&["eval", script, "1", "c"]);
        assert!(put.starts_with("ERR Unknown Redis command called from script"), "{put}");
        let script = "return redis.call('set', KEYS[1], '1', 'ifnew')";
        let set = error(&["eval", script, "1", "d"]);
        assert!(set.starts_with("ERR syntax error"), "{set}");
    }
    let nothing = content([const { Reply::Nothing }; 4], 0);
    assert_eq!(copies(server), vec![nothing; server.ports.len()]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only upgrade` runs it"]
fn a_new_version_enables_its_new_commands_only_once_all_nodes_run_it() {
    let next = next_program();
    let mut server = Server::archipel_programs(&[&next, program(), program()], &[]);
    assert_unknown(&server, &[0]);
    server.restart_with(1, &next);
    assert_unknown(&server, &[0, 1]);
    server.restart_with(2, &next);
    wait_until("the command can be used once all nodes know it", || {
        server.open(0).execute(&PUT).unwrap() == Reply::Integer(1)
    });
    assert_eq!(server.open(0).execute(&SET).unwrap(), ok());
    assert_eq!(server.open(0).execute(&SET).unwrap(), Reply::Nothing, "it is not new any more");
    let script = "redis.call('put', KEYS[1], '1') return redis.call('set', KEYS[2], '1', 'ifnew')";
    assert_eq!(server.open(1).execute(&["eval", script, "2", "c", "d"]).unwrap(), ok());
    let all = content([(); 4].map(|()| text("1")), 4);
    assert_eq!(copies(&server), vec![all; 3]);
}
