//! Clients that send all their requests before they read the first reply, as redis-py does with a pipeline.

use std::{thread, time::Duration};

use harness::holds_for;

use crate::redis::{
    resp::{Connection, Reply, encode, ok},
    servers::Server,
};

const MOMENT: Duration = Duration::from_millis(300);

const VALUE_BYTES: usize = 100_000;

/// Enough request pairs to exceed 64 MiB by more than the socket buffers hold.
const PAIRS: usize = 1300;

/// Sends pairs of `SET` and `GET`, and returns the replies.
fn set_and_get(client: &mut Connection) -> Vec<Reply> {
    let value = "x".repeat(VALUE_BYTES);
    for number in 0..PAIRS {
        let key = format!("key{number}");
        client.send_raw(&encode(&["set", &key, &value])).unwrap();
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
fn each_request_beyond_the_pipeline_limit_gets_an_error_that_names_the_limit() {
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

/// Sends the beginning of a `SET` with this many bytes of its value.
fn begin_set(server: &Server, bytes: usize) -> Connection {
    let request = encode(&["set", "large", &"x".repeat(bytes + 1)]);
    let mut client = server.open(0);
    client.send_raw(&request[..request.len() - 3]).unwrap();
    client
}

#[test]
fn large_writes_wait_for_the_memory_of_a_backlog() {
    let server = Server::archipel_with(1, &["--memory-mib", "256"]);
    let mut first = server.open(0);
    let value = "x".repeat(1_000_000);
    for _ in 0..50 {
        first.send(&["set", "a", &value]).unwrap();
        first.send(&["get", "a"]).unwrap();
    }
    let mut second = server.open(0);
    thread::scope(|scope| {
        let write = scope.spawn(|| second.execute(&["set", "b", &value.repeat(8)]).unwrap());
        holds_for(MOMENT, "the write waits", || !write.is_finished());
        assert!((0..100).all(|_| !matches!(first.read().unwrap(), Reply::Error(_))));
        assert_eq!(write.join().unwrap(), ok());
    });
}

#[test]
fn large_replies_wait_for_memory() {
    let server = Server::archipel_with(1, &["--memory-mib", "256"]);
    assert_eq!(server.open(0).execute(&["set", "a", &"x".repeat(1_000_000)]).unwrap(), ok());
    let request = [&["mget"][..], &["a"; 10]].concat();
    let mut clients = [(); 10].map(|()| server.open(0));
    for client in &mut clients {
        client.send(&request).unwrap();
    }
    thread::scope(|scope| {
        for client in &mut clients {
            scope.spawn(|| assert!(matches!(client.read().unwrap(), Reply::List(_))));
        }
    });
}

#[test]
fn a_pipeline_without_memory_gets_an_error_for_each_request() {
    // The pipeline waits for memory for half of the client timeout. The other half must suffice on a busy machine.
    let options = ["--memory-mib", "256", "--client-timeout-ms", "40000"];
    let server = Server::archipel_with(1, &options);
    // This request is above the budget, and may take a minute to arrive.
    let _incomplete = begin_set(&server, 30_000_000);
    let mut client = server.open(0);
    let value = "x".repeat(VALUE_BYTES);
    let large = "x".repeat(30_000_000);
    for _ in 0..200 {
        client.send(&["set", "a", &value]).unwrap();
        client.send(&["get", "a"]).unwrap();
    }
    client.send(&["set", "a", &large]).unwrap();
    let last = (0..=400).map(|_| client.read().unwrap()).last().unwrap();
    assert!(matches!(&last, Reply::Error(text) if text.starts_with("OOM")), "{last:?}");
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_a_pipeline_may_take_longer_to_send_than_the_client_timeout() {
    let mut server = Server::archipel_with(1, &["--client-timeout-ms", "2000"]);
    let mut client = server.open(0);
    let value = "x".repeat(2_000_000);
    for _ in 0..30 {
        client.send(&["set", "a", &value]).unwrap();
        client.send(&["get", "a"]).unwrap();
        holds_for(MOMENT, "the client stays connected", || {
            !server.cluster().nodes[0].lines().contains("is disconnected")
        });
    }
    assert!((0..60).all(|_| !matches!(client.read().unwrap(), Reply::Error(_))));
}
