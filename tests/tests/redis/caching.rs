//! Client-side caching: which clients get an invalidation for which changes.

use crate::redis::{
    resp::{Connection, Reply, ok, text},
    servers::Server,
};

fn open(server: &Server) -> Connection {
    Connection::open(server.ports[0]).unwrap()
}

/// The invalidation push for these keys, or for all keys.
fn invalidation(keys: &[&str]) -> Reply {
    let keys = if keys.is_empty() {
        Reply::Nothing
    } else {
        Reply::List(keys.iter().copied().map(text).collect())
    };
    Reply::Typed('>', vec![text("invalidate"), keys])
}

/// A client that tracks the keys it reads.
fn open_tracking(server: &Server) -> Connection {
    let mut client = open(server);
    client.execute(&["hello", "3"]).unwrap();
    assert_eq!(client.execute(&["client", "tracking", "on"]).unwrap(), ok());
    client
}

#[test]
fn a_client_that_changes_its_tracking_forgets_what_it_has_read() {
    let server = Server::archipel(1);
    let mut client = open_tracking(&server);
    let mut receiver = open(&server);
    receiver.execute(&["hello", "3"]).unwrap();
    client.execute(&["get", "a"]).unwrap();
    assert_eq!(client.execute(&["client", "tracking", "on", "noloop"]).unwrap(), ok());
    assert_eq!(client.read().unwrap(), invalidation(&[]), "changes of `a` are no longer reported");
    let Reply::Integer(id) = receiver.execute(&["client", "id"]).unwrap() else { panic!("no id") };
    client.execute(&["get", "a"]).unwrap();
    let redirect = ["client", "tracking", "on", "redirect", &id.to_string()];
    assert_eq!(client.execute(&redirect).unwrap(), ok());
    assert_eq!(receiver.read().unwrap(), invalidation(&[]));
    client.execute(&["get", "a"]).unwrap();
    open(&server).execute(&["set", "a", "1"]).unwrap();
    assert_eq!(receiver.read().unwrap(), invalidation(&["a"]));
}

#[test]
fn keys_that_a_script_reads_without_declaring_them_are_tracked() {
    let server = Server::archipel(1);
    let mut client = open_tracking(&server);
    let mut writer = open(&server);
    writer.execute(&["set", "a", "1"]).unwrap();
    let read = ["eval", "return redis.call('get', 'a')", "0"];
    for value in ["2", "3"] {
        client.execute(&read).unwrap();
        writer.execute(&["set", "other", "1"]).unwrap();
        writer.execute(&["set", "a", value]).unwrap();
        assert_eq!(client.read().unwrap(), invalidation(&["a"]));
        assert_eq!(client.execute(&read).unwrap(), text(value));
        writer.execute(&["del", "a"]).unwrap();
        assert_eq!(client.read().unwrap(), invalidation(&["a"]));
    }
    // A key that the script itself changes after reading it is invalidated too.
    let write = "redis.call('get', 'b') return redis.call('set', 'b', '1')";
    assert_eq!(client.execute(&["eval", write, "0"]).unwrap(), ok());
    assert_eq!(client.read().unwrap(), invalidation(&["b"]));
    assert_eq!(client.execute(&["multi"]).unwrap(), ok());
    client.execute(&read).unwrap();
    assert_eq!(client.execute(&["exec"]).unwrap(), Reply::List(vec![Reply::Nothing]));
    writer.execute(&["set", "a", "4"]).unwrap();
    assert_eq!(client.read().unwrap(), invalidation(&["a"]));
}

#[test]
fn the_invalidation_of_an_evicted_key_precedes_the_next_reply() {
    let server = Server::archipel(1);
    let mut client = open_tracking(&server);
    client
        .execute(&["config", "set", "maxmemory", "100000", "maxmemory-policy", "volatile-random"])
        .unwrap();
    // Of all these keys, only `a` has a time to live, so it is the only one that may be evicted.
    client.execute(&["eval", "for i = 1, 500 do redis.call('set', i, i) end", "0"]).unwrap();
    client.execute(&["setex", "a", "9999", "1"]).unwrap();
    client.execute(&["get", "a"]).unwrap();
    assert_eq!(client.execute(&["setbit", "large", "1600000", "0"]).unwrap(), Reply::Integer(0));
    assert_eq!(client.execute(&["exists", "a"]).unwrap(), invalidation(&["a"]));
    assert_eq!(client.read().unwrap(), Reply::Integer(0));
}
