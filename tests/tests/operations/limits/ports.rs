//! Every port of every system enforces the limits of its node: memory, connections, request rate and request time. The
//! table here says how to test each port, and a port without a row fails the test.

use std::{
    collections::BTreeSet,
    io::{ErrorKind, Read, Write},
    net::TcpStream,
    thread,
    time::{Duration, Instant},
};

use harness::{Cluster, TIMEOUT, free_port, wait_until};

use crate::{
    operations::limits::memory::peak_kib,
    support::{report::report, steady::run},
};

/// The memory limit, in MiB.
const MEMORY_MIB: u64 = 256;
/// The connection limit, and the number of clients of each kind.
const CONNECTIONS_MAX: usize = 60;
const CLIENTS: usize = 20;
/// How long a request may take to arrive.
const CLIENT_TIMEOUT: Duration = Duration::from_millis(1500);
/// The rate limit of an address in requests per second, and the size of the burst.
const REQUESTS_PER_SECOND: usize = 20;
const BURST: usize = 60;

/// What happens to requests over the rate limit.
enum OverLimit {
    /// They are refused with this response.
    Refused(&'static str),
    /// They are delayed, because the protocol has no error for this.
    Delayed,
}

/// Requests and responses of one protocol.
struct Protocol {
    /// A small request, and the start of its response.
    request: (&'static str, &'static str),
    /// A request that stores a large value to read later, and text in its response.
    setup: fn() -> (Vec<u8>, &'static str),
    /// One half of a large request.
    half_request: fn() -> Vec<u8>,
    /// Requests with large responses that are never read.
    unread_requests: fn() -> Vec<u8>,
    over_limit: OverLimit,
    /// The response for a client above the connection limit.
    full_response: &'static str,
}

const HTTP: Protocol = Protocol {
    request: ("GET /livez HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n", "HTTP/1.1 200 "),
    setup: || (Vec::new(), ""),
    half_request: || {
        let head = "POST /members HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: 6000000\r\n\r\n";
        with_body(head, 5_000_000)
    },
    unread_requests: || {
        "GET /openapi.json HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n".repeat(2000).into_bytes()
    },
    over_limit: OverLimit::Refused("HTTP/1.1 429 "),
    full_response: "HTTP/1.1 503 ",
};

const REDIS: Protocol = Protocol {
    request: ("EXISTS nothing\r\n", ":0\r\n"),
    setup: || {
        let mut set = with_body("*3\r\n$3\r\nSET\r\n$4\r\nlong\r\n$8000000\r\n", 8_000_000);
        set.extend_from_slice(b"\r\n");
        (set, "+OK\r\n")
    },
    half_request: || with_body("*3\r\n$3\r\nSET\r\n$4\r\nhalf\r\n$60000000\r\n", 30_000_000),
    unread_requests: || "GET long\r\n".repeat(1000).into_bytes(),
    over_limit: OverLimit::Refused("-ERR max number of requests per second reached\r\n"),
    full_response: "-ERR max number of clients reached\r\n",
};

const BEANSTALKD: Protocol = Protocol {
    request: ("list-tube-used\r\n", "USING default\r\n"),
    setup: || {
        let mut put = with_body("put 0 0 600 1000000\r\n", 1_000_000);
        put.extend_from_slice(b"\r\n");
        (put, "INSERTED 1\r\n")
    },
    half_request: || with_body("put 0 0 600 1000000\r\n", 999_000),
    unread_requests: || "peek 1\r\n".repeat(1000).into_bytes(),
    over_limit: OverLimit::Delayed,
    full_response: "OUT_OF_MEMORY\r\n",
};

const IRC: Protocol = Protocol {
    request: ("PING x\r\n", " PONG "),
    setup: || (Vec::new(), ""),
    half_request: || with_body("PRIVMSG #general :", 5000),
    unread_requests: || "PING x\r\n".repeat(500_000).into_bytes(),
    over_limit: OverLimit::Delayed,
    full_response: "ERROR :",
};

/// Defines `PORTS` and the tests for each port. A row consists of a system, the option that opens the port unless it is
/// HTTP, and the port's protocol.
macro_rules! ports {
    ($($name:ident: $row:expr,)*) => {
        const PORTS: &[(&str, Option<&str>, Protocol)] = &[$($row),*];

        $(mod $name {
            use super::*;

            #[test]
            #[ignore = "long: `cargo xtask ci --only real` runs it"]
            fn enforces_memory_connection_and_time_limits() {
                let (system, option, protocol) = $row;
                check_resource_limits(system, option, &protocol);
            }

            #[test]
            #[ignore = "long: `cargo xtask ci --only real` runs it"]
            fn enforces_the_rate_limit() {
                let (system, option, protocol) = $row;
                check_rate_limit(system, option, &protocol);
            }
        })*
    };
}

ports! {
    kv_http: ("kv", None, HTTP),
    queue_http: ("queue", None, HTTP),
    store_http: ("store", None, HTTP),
    chat_http: ("chat", None, HTTP),
    shop_http: ("shop", None, HTTP),
    dynamo_http: ("dynamo", None, HTTP),
    bank_http: ("bank", None, HTTP),
    market_http: ("market", None, HTTP),
    store_redis: ("store", Some("--redis-address"), REDIS),
    queue_beanstalkd: ("queue", Some("--beanstalkd-address"), BEANSTALKD),
    chat_irc: ("chat", Some("--irc-address"), IRC),
}

fn with_body(head: &str, length: usize) -> Vec<u8> {
    let mut bytes = head.as_bytes().to_vec();
    bytes.resize(bytes.len() + length, b'x');
    bytes
}

fn connect(port: u16) -> TcpStream {
    let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream
}

/// Reads until this text has arrived, or until the connection ends. Returns everything received.
fn read_until(stream: &mut TcpStream, expected: &str) -> String {
    read_enough(stream, |text| text.contains(expected))
}

/// Reads until `is_enough` accepts the text, or until the connection ends. Returns everything received.
fn read_enough(stream: &mut TcpStream, is_enough: impl Fn(&str) -> bool) -> String {
    let mut received = Vec::new();
    let mut piece = vec![0; 64 << 10];
    loop {
        let text = String::from_utf8_lossy(&received).into_owned();
        if is_enough(&text) {
            return text;
        }
        match stream.read(&mut piece) {
            Ok(count) if count > 0 => received.extend_from_slice(&piece[..count]),
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                panic!("nothing after {text:.200}")
            }
            _ => return text,
        }
    }
}

/// Connects clients that each send as much as the node accepts, which may be only a part.
fn connect_and_send(port: u16, bytes: &[u8]) -> Vec<TcpStream> {
    let streams: Vec<TcpStream> = (0..CLIENTS).map(|_| connect(port)).collect();
    thread::scope(|scope| {
        for mut stream in &streams {
            stream.set_write_timeout(Some(Duration::from_millis(500))).unwrap();
            scope.spawn(move || drop(stream.write_all(bytes)));
        }
    });
    streams
}

/// Sends a small request and checks its response.
#[track_caller]
fn request(stream: &mut TcpStream, protocol: &Protocol) {
    stream.write_all(protocol.request.0.as_bytes()).unwrap();
    let received = read_until(stream, protocol.request.1);
    assert!(received.contains(protocol.request.1), "{:?}: {received:.200}", protocol.request.0);
}

fn start(name: &str, system: &str, option: Option<&str>, options: &[&str]) -> (Cluster, u16) {
    let other = free_port();
    let address = format!("127.0.0.1:{other}");
    let mut all = vec!["--system", system];
    all.extend(options);
    all.extend(option.iter().flat_map(|option| [*option, &address]));
    let cluster = Cluster::start(name, 1, &all);
    let port = if option.is_some() { other } else { cluster.nodes[0].client_port };
    (cluster, port)
}

/// The CPU time of the node.
fn cpu_time(cluster: &Cluster) -> Duration {
    process_table::find(cluster.nodes[0].process().id()).expect("it runs").cpu_time
}

/// Waits for a second in which the node uses hardly any CPU time.
fn wait_until_idle(cluster: &Cluster) {
    let mut since = Instant::now();
    let mut used = cpu_time(cluster);
    wait_until("the node uses no CPU time without requests", || {
        if cpu_time(cluster) - used >= Duration::from_millis(200) {
            since = Instant::now();
            used = cpu_time(cluster);
        }
        since.elapsed() >= Duration::from_secs(1)
    });
}

/// Checks the limits with half-sent requests, unread responses and too many clients. Returns how long the node has
/// waited for the rest of the half-sent requests.
fn check_resource_limits(system: &str, option: Option<&str>, protocol: &Protocol) -> Duration {
    let mib = MEMORY_MIB.to_string();
    let connections = CONNECTIONS_MAX.to_string();
    let timeout = CLIENT_TIMEOUT.as_millis().to_string();
    let options =
        ["--memory-mib", &mib, "--connections-max", &connections, "--client-timeout-ms", &timeout];
    let port_name = option.unwrap_or("http").trim_start_matches('-');
    let (cluster, port) = start(&format!("limits-{system}-{port_name}"), system, option, &options);
    let mut idle = connect(port);
    request(&mut idle, protocol);
    let (setup, expected) = (protocol.setup)();
    if !setup.is_empty() {
        // On a busy machine this request may itself exceed the client timeout.
        wait_until("the large value is sent in time", || {
            let begin = Instant::now();
            let mut stream = connect(port);
            let _ = stream.write_all(&setup);
            let received = read_until(&mut stream, "\r\n");
            assert!(received == expected || begin.elapsed() >= CLIENT_TIMEOUT, "{received:.200}");
            received == expected
        });
    }
    let mut halves = connect_and_send(port, &(protocol.half_request)());
    request(&mut connect(port), protocol);
    let unread = connect_and_send(port, &(protocol.unread_requests)());
    request(&mut connect(port), protocol);
    let begin = Instant::now();
    halves.iter_mut().for_each(|stream| drop(read_enough(stream, |_| false)));
    let took = begin.elapsed();
    drop((halves, unread));
    wait_until_idle(&cluster);
    request(&mut idle, protocol);
    check_connection_limit(port, protocol);
    wait_until("the node serves again", || {
        cluster.status(0).is_some_and(|status| status["node"].is_object())
    });
    let peak_mib = peak_kib(&cluster) / 1024;
    report(&format!("{system} {port_name}: {peak_mib} MiB at the peak"));
    assert!(peak_mib <= MEMORY_MIB, "{system} {port_name}: {peak_mib} MiB");
    took
}

/// Connects clients until one is refused, while one other client is connected. Each sends a request, because the node
/// would close a silent connection after the client timeout.
fn check_connection_limit(port: u16, protocol: &Protocol) {
    let (request, response) = protocol.request;
    let refusal = protocol.full_response;
    let mut served = Vec::new();
    while served.len() < CONNECTIONS_MAX {
        let mut stream = connect(port);
        // The node may have refused the client already.
        let _ = stream.write_all(request.as_bytes());
        let received =
            read_enough(&mut stream, |text| text.contains(response) || text.starts_with(refusal));
        if received.starts_with(refusal) {
            return;
        }
        assert!(received.contains(response), "{request:?}: {received:.200}");
        served.push(stream);
    }
    panic!("no client above the limit is refused");
}

/// Checks the rate limit with too many requests.
fn check_rate_limit(system: &str, option: Option<&str>, protocol: &Protocol) {
    let per_second = REQUESTS_PER_SECOND.to_string();
    let port_name = option.unwrap_or("http").trim_start_matches('-');
    let name = format!("pace-{system}-{port_name}");
    let (_cluster, port) = start(&name, system, option, &["--requests-per-second", &per_second]);
    let (request, response) = protocol.request;
    let burst = |is_enough: &dyn Fn(&str) -> bool| {
        let mut stream = connect(port);
        stream.write_all(request.repeat(BURST).as_bytes()).unwrap();
        read_enough(&mut stream, |text| text.matches(response).count() == BURST || is_enough(text))
    };
    // The shortest time in which the limit allows a whole burst. One second's worth of requests passes at once.
    let burst_seconds = BURST / REQUESTS_PER_SECOND - 1;
    // The test requires only 80% of that time, to leave a margin for imprecise timing.
    let least = Duration::from_secs(u64::try_from(burst_seconds).unwrap()).mul_f64(0.8);
    match protocol.over_limit {
        // The burst is retried, because earlier requests may have used up the limit, and a slow node may not reach it.
        OverLimit::Refused(refusal) => wait_until("a part of a burst is refused", || {
            let begin = Instant::now();
            let received = burst(&|text| text.contains(refusal));
            if !received.contains(refusal) {
                assert_eq!(received.matches(response).count(), BURST, "{system} {port_name}");
                assert!(begin.elapsed() >= least, "{system} {port_name}: {:?}", begin.elapsed());
            }
            received.contains(response) && received.contains(refusal)
        }),
        OverLimit::Delayed => {
            let begin = Instant::now();
            assert_eq!(burst(&|_| false).matches(response).count(), BURST, "{system} {port_name}");
            assert!(begin.elapsed() >= least, "{system} {port_name}: {:?}", begin.elapsed());
        }
    }
}

#[test]
fn the_table_of_ports_covers_every_system_and_every_address_option() {
    let help = run(&["node", "-h"]).stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    let (_, of_system) = help.split_once("--system").expect("there is such an option");
    let (_, systems) = of_system.split_once("possible values: ").expect("they are listed");
    let mut systems: BTreeSet<&str> = systems.split(']').next().unwrap().split(", ").collect();
    // The rows list these two systems under the names that data folders use for them.
    systems.retain(|system| !["redis", "shop+bank"].contains(system));
    let with_http = PORTS.iter().filter(|row| row.1.is_none()).map(|row| row.0);
    assert_eq!(with_http.collect::<BTreeSet<_>>(), systems);
    let words = help.split_whitespace();
    let options = words.filter(|word| word.starts_with("--") && word.ends_with("-address"));
    let known = PORTS.iter().filter_map(|row| row.1);
    assert_eq!(known.collect::<BTreeSet<_>>(), options.collect::<BTreeSet<_>>());
}

/// The rest of a request has about the same timeout as its start.
#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_every_port_ends_half_sent_requests_in_time() {
    for (system, option, protocol) in PORTS {
        let took = check_resource_limits(system, *option, protocol);
        assert!(
            took < 4 * CLIENT_TIMEOUT + Duration::from_secs(15),
            "{system} {option:?}: {took:?}"
        );
    }
}
