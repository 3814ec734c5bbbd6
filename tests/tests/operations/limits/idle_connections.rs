//! Thousands of idle connections do not prevent other clients from being served.

use std::{
    net::TcpStream,
    time::{Duration, Instant},
};

use harness::{Cluster, wait_until};

use crate::support::report::report;

/// The number of connections to open.
const CONNECTIONS: u64 = 10_000;
/// Other files that this process needs, also for other tests.
const OTHER_FILES: u64 = 5000;

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn ten_thousand_idle_connections_are_open_while_the_cluster_serves() {
    serve_beside_idle_connections();
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_idle_connections_do_not_slow_requests_down() {
    let took = serve_beside_idle_connections();
    assert!(took < Duration::from_secs(10), "sixty requests took {took:?}");
}

/// Returns how long sixty requests took.
fn serve_beside_idle_connections() -> Duration {
    harness::require_open_files(CONNECTIONS + OTHER_FILES);
    let cluster = Cluster::start_steady("idle", 3, &["--client-timeout-ms", "3600000"]);
    let connections = || cluster.metric(0, "archipel_http_connections");
    let port = cluster.nodes[0].client_port;
    let idle: Vec<TcpStream> = (0..CONNECTIONS)
        .map(|_| TcpStream::connect(("127.0.0.1", port)).expect("there is room for one more"))
        .collect();
    wait_until("all connections to be accepted", || connections() >= CONNECTIONS);
    let start = Instant::now();
    for number in 0..30 {
        let key = format!("key{number}");
        assert_eq!(cluster.client(number % 3).put(&key, "1").unwrap().status, 200);
        let read = cluster.client((number + 1) % 3).get(&format!("/kv/{key}")).unwrap();
        assert_eq!(read.json()["value"], "1");
    }
    let took = start.elapsed();
    assert!(connections() >= CONNECTIONS, "the connections are still open");
    report(&format!("{CONNECTIONS} idle connections: sixty requests took {} ms", took.as_millis()));
    drop(idle);
    took
}
