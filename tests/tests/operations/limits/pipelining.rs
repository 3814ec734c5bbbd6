//! A client that pipelines requests does not keep the node from serving other clients and from firing its timers.

use std::{
    io::{self, BufRead, BufReader, Write},
    net::{Shutdown, TcpStream},
    thread,
};

use harness::{Cluster, TIMEOUT, free_port, wait_until};

/// The most requests that may be served between two probes. If clients did not take turns, the node would serve a
/// thousand pipelined requests or more before it polled other sockets.
const REQUESTS_PER_TURN_MAX: u64 = 300;

/// Pipelines `request` on several connections, and sends it repeatedly as a probe on another connection. In the
/// response, `counter` precedes the number of requests that the node has served.
fn assert_clients_take_turns(port: u16, request: &str, counter: &str) {
    let connect = || TcpStream::connect(("127.0.0.1", port)).unwrap();
    let start_pipelining = |()| {
        let stream = connect();
        let requests = request.repeat(1000);
        let mut writer = stream.try_clone().unwrap();
        let mut reader = stream.try_clone().unwrap();
        thread::spawn(move || while writer.write_all(requests.as_bytes()).is_ok() {});
        thread::spawn(move || io::copy(&mut reader, &mut io::sink()));
        stream
    };
    let pipelining = [(); 8].map(start_pipelining);

    let probing = connect();
    probing.set_read_timeout(Some(TIMEOUT)).unwrap();
    let mut lines = BufReader::new(&probing).lines().map(Result::unwrap);
    let mut served = || -> u64 {
        (&probing).write_all(request.as_bytes()).unwrap();
        lines.find_map(|line| line.strip_prefix(counter)?.parse().ok()).unwrap()
    };
    // On a busy machine this thread is often late, so only the shortest gap says something about the node.
    wait_until("few requests are served between two probes", || {
        let probes = [(); 10].map(|()| served());
        // The probe itself is one of the served requests, so it is subtracted.
        let mut gaps = probes.windows(2).map(|pair| pair[1] - pair[0] - 1);
        gaps.any(|gap| (1..REQUESTS_PER_TURN_MAX).contains(&gap))
    });
    pipelining.iter().for_each(|stream| stream.shutdown(Shutdown::Both).unwrap());
}

#[test]
fn other_clients_are_served_between_pipelined_http_requests() {
    let cluster = Cluster::start("pipelining-http", 1, &[]);
    assert_clients_take_turns(
        cluster.nodes[0].client_port,
        "GET /metrics HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n",
        "archipel_http_answers_total{class=\"2xx\"} ",
    );
}

#[test]
fn other_clients_are_served_between_pipelined_redis_commands() {
    let port = free_port();
    let options = ["--system", "store", "--redis-address", &format!("127.0.0.1:{port}")];
    let _cluster = Cluster::start("pipelining-redis", 1, &options);
    assert_clients_take_turns(port, "INFO\r\n", "total_commands_processed:");
}
