//! Clients that send all their requests before they read the first reply, as redis-py does with a pipeline.

use crate::redis::{
    resp::{Connection, Reply, encode, ok},
    servers::Server,
};

const VALUE_BYTES: usize = 100_000;

/// They exceed 64 MiB by more than the buffers of the sockets hold.
const PAIRS: usize = 1300;

/// Sends pairs of `SET` and `GET`, and returns the replies.
fn set_and_get(client: &mut Connection) -> Vec<Reply> {
    let value = "x".repeat(VALUE_BYTES);
    for number in 0..PAIRS {
        let key = format!("key{number}");
        client.send_raw(&encode(&["set", &key, &value]).unwrap()).unwrap();
        client.send(&["get", &key]).unwrap();
    }
    (0..2 * PAIRS).map(|_| client.read().unwrap()).collect()
}

#[test]
fn a_pipeline_that_is_larger_than_the_memory_for_requests_is_served() {
    let server = Server::archipel_with(1, &[]);
    let replies = set_and_get(&mut server.open(0));
    let value = server.open(0).execute(&["get", "key0"]).unwrap();
    assert!(matches!(value, Reply::Bulk(_)));
    assert!(replies.chunks(2).all(|pair| pair[0] == ok() && pair[1] == value));
}

#[test]
fn each_request_beyond_the_limit_of_a_pipeline_gets_an_error_that_names_it() {
    let mut server = Server::archipel_with(1, &["--memory-mib", "256"]);
    let replies = set_and_get(&mut server.open(0));
    let executed = replies.iter().take_while(|reply| !matches!(reply, Reply::Error(_))).count();
    let names_limit =
        |reply: &Reply| matches!(reply, Reply::Error(text) if text.contains("64 MiB"));
    assert!(executed < replies.len() && replies[executed..].iter().all(names_limit));
    let keys = i64::try_from(executed.div_ceil(2)).unwrap();
    assert_eq!(server.open(0).execute(&["dbsize"]).unwrap(), Reply::Integer(keys));
    assert!(server.cluster().nodes[0].lines().contains("64 MiB"));
}
