//! Transactions that must have no effect, on ours and on Redis.

use crate::redis::{
    resp::{Connection, Reply, ok},
    servers::Server,
};

fn open(server: &Server) -> Connection {
    Connection::open(server.ports[0]).unwrap()
}

fn check_watch_of_a_deleted_key(server: &Server) {
    let mut client = open(server);
    let mut other = open(server);
    for (request, undone) in
        [(["set", "lock", "1"], ["del", "lock"]), (["rpush", "lock", "1"], ["lpop", "lock"])]
    {
        assert_eq!(client.execute(&["watch", "lock"]).unwrap(), ok());
        other.execute(&request).unwrap();
        other.execute(&undone).unwrap();
        client.execute(&["multi"]).unwrap();
        client.execute(&["set", "lock", "mine"]).unwrap();
        assert_eq!(client.execute(&["exec"]).unwrap(), Reply::Nothing, "after {request:?}");
    }
}

fn check_full_memory(server: &Server) {
    let mut client = open(server);
    client.execute(&["sadd", "todo", "job1"]).unwrap();
    assert_eq!(client.execute(&["config", "set", "maxmemory", "1"]).unwrap(), ok());
    for args in [&["multi"][..], &["sadd", "done", "job1"], &["srem", "todo", "job1"]] {
        client.execute(args).unwrap();
    }
    let reply = client.execute(&["exec"]).unwrap();
    assert!(matches!(&reply, Reply::Error(text) if text.starts_with("EXECABORT")), "{reply:?}");
    assert_eq!(client.execute(&["sismember", "todo", "job1"]).unwrap(), Reply::Integer(1));
}

#[test]
fn a_watched_key_that_was_created_and_deleted_aborts_the_transaction() {
    check_watch_of_a_deleted_key(&Server::archipel(1));
}

#[test]
fn a_transaction_is_atomic_when_memory_is_full() {
    check_full_memory(&Server::archipel(1));
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn real_redis_aborts_the_same_transactions_as_our_store() {
    check_watch_of_a_deleted_key(&Server::redis());
    check_full_memory(&Server::redis());
}
