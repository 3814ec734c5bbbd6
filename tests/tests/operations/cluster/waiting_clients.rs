//! Clients that wait at a node that is partitioned or left behind are sent away, and move to another node. An election
//! disturbs none of them.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::{Ipv4Addr, TcpStream},
    thread,
    time::Duration,
};

use client::{Queue, TakeOptions};
use harness::{
    Cluster, Process, TIMEOUT, holds_for,
    http::{Response, get, open, put_key, read_response, retry, text_of},
    wait_for, wait_until,
};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::{
    chat::websocket_client::WebSocketClient,
    operations::disks::{
        full::{OPTIONS, SmallDisk, VALUE_BYTES},
        hanging::Frozen,
    },
};

/// The node that is partitioned.
const FIRST: usize = 0;

/// Starts three nodes whose links can be cut. Returns the ports of `port_option` too.
fn start(test: &str, options: &[&str], port_option: Option<&str>) -> (Cluster, Vec<u16>) {
    let mut cluster = Cluster::with_network(test, 3);
    let ports = port_option.map(|option| cluster.add_ports(option)).unwrap_or_default();
    cluster.add_options(options);
    cluster.start_all();
    cluster.wait_for_latest_format();
    (cluster, ports)
}

/// Lets `connect` start clients with the addresses of the first two nodes. A client chooses among its addresses at
/// random, so the second node is down until `connect` returns.
fn at_first_node<T>(cluster: &mut Cluster, connect: impl FnOnce(&Cluster, &str) -> T) -> T {
    let addresses = format!("{},{}", cluster.nodes[FIRST].address(), cluster.nodes[1].address());
    cluster.nodes[1].kill();
    cluster.wait_until_ready();
    let clients = connect(cluster, &addresses);
    cluster.nodes[1].start();
    cluster.wait_until_ready();
    clients
}

/// Cuts off the first node, and waits until it has noticed that.
fn partition(cluster: &Cluster) {
    cluster.network().cut_off(&[FIRST]);
    wait_until("the node has no leader", || {
        cluster.status(FIRST).is_some_and(|status| status["isolation"] == "no-leader")
    });
}

fn heal(cluster: &mut Cluster) {
    cluster.network().heal();
    cluster.wait_until_ready();
}

/// Sends bytes on a new connection, without waiting for the response.
fn begin(port: u16, text: &str) -> TcpStream {
    open((Ipv4Addr::LOCALHOST, port), text.as_bytes(), TIMEOUT).unwrap()
}

/// Sends an HTTP request to the first node, without waiting for the response.
fn begin_http(cluster: &Cluster, method: &str, path: &str, body: &str) -> TcpStream {
    begin(cluster.nodes[FIRST].client_port, &text_of(method, path, "", body))
}

/// Sends a request to a node of the majority, until it has an outcome.
fn call_majority(cluster: &Cluster, path: &str, body: &Value) -> Value {
    let response = retry(cluster.nodes[2].client_port, "POST", path, "", &body.to_string());
    assert!(response.status < 300, "{response:?}");
    response.json()
}

fn read_line(mut stream: &TcpStream) -> String {
    let mut line = String::new();
    BufReader::new(&mut stream).read_line(&mut line).unwrap();
    line
}

fn read_to_end(mut stream: TcpStream) -> String {
    let mut text = String::new();
    stream.read_to_string(&mut text).unwrap();
    text
}

#[track_caller]
fn expect_dismissal(request: TcpStream) {
    let response = read_response(request).unwrap();
    assert_eq!(response.error(), (503, "no_leader".to_owned()), "{response:?}");
    assert!(response.header("retry-after").is_some(), "{response:?}");
}

/// Checks that nothing arrives on these connections for this long, and that they stay open.
#[track_caller]
fn expect_silence(duration: Duration, streams: &[&TcpStream]) {
    streams.iter().for_each(|stream| stream.set_nonblocking(true).unwrap());
    holds_for(duration, "the clients keep waiting", || {
        streams.iter().all(|stream| stream.peek(&mut [0]).is_err())
    });
    streams.iter().for_each(|stream| stream.set_nonblocking(false).unwrap());
}

fn wait_for_consumers(cluster: &Cluster, count: u64) {
    wait_until(&format!("{count} consumers wait at the first node"), || {
        cluster.metric(FIRST, "archipel_queue_consumers_waiting") == count
    });
}

fn put_task(cluster: &Cluster, queue: &str) {
    call_majority(cluster, "/task", &json!({ "type": "t", "payload": 1, "queue": queue }));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn consumers_of_the_queue_are_sent_away_and_served_again_after_the_partition() {
    let (mut cluster, ports) =
        start("waiting-queue", &["--system", "queue"], Some("--beanstalkd-address"));
    let reserve = begin(ports[FIRST], "reserve\r\n");
    let long_reserve = begin(ports[FIRST], "reserve-with-timeout 3600\r\n");
    let long_poll = begin_http(&cluster, "GET", "/dequeue?wait=60", "");
    let idle = begin(ports[FIRST], "");
    wait_for_consumers(&cluster, 3);

    partition(&cluster);
    // These timeouts end before the node counts as cut off.
    let short_reserve = begin(ports[FIRST], "reserve-with-timeout 1\r\n");
    let short_poll = begin_http(&cluster, "POST", "/dequeue?wait=1", "");
    put_task(&cluster, "default");
    assert_eq!([reserve, long_reserve, short_reserve].map(read_to_end), ["", "", ""]);
    expect_dismissal(long_poll);
    expect_dismissal(short_poll);
    assert_eq!(read_to_end(begin(ports[FIRST], "reserve\r\n")), "");
    expect_dismissal(begin_http(&cluster, "GET", "/dequeue?wait=60", ""));
    wait_for_consumers(&cluster, 0);

    heal(&mut cluster);
    (&idle).write_all(b"reserve\r\n").unwrap();
    assert!(read_line(&idle).starts_with("RESERVED "));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn consumers_are_sent_away_from_a_follower_that_hears_its_leader_but_cannot_send_to_it() {
    let (mut cluster, ports) =
        start("waiting-one-way", &["--system", "queue"], Some("--beanstalkd-address"));
    cluster.transfer_leadership(2);
    let reserve = begin(ports[FIRST], "reserve\r\n");
    let long_poll = begin_http(&cluster, "GET", "/dequeue?wait=60", "");
    wait_for_consumers(&cluster, 2);

    cluster.network().cut(FIRST, 1);
    cluster.network().cut(FIRST, 2);
    assert_eq!(read_to_end(reserve), "");
    expect_dismissal(long_poll);
    assert_eq!(cluster.status(FIRST).unwrap()["isolation"], "no-leader");

    heal(&mut cluster);
    wait_until("the node reaches its leader", || {
        cluster.status(FIRST).is_some_and(|status| status["isolation"].is_null())
    });
    let reserve = begin(ports[FIRST], "reserve\r\n");
    put_task(&cluster, "default");
    assert!(read_line(&reserve).starts_with("RESERVED "));
}

/// Starts a queue that the third node leads. Returns the connection of a consumer that waits at the first node.
fn start_consumer_at_follower(cluster: &mut Cluster) -> TcpStream {
    let ports = cluster.add_ports("--beanstalkd-address");
    cluster.add_options(&[OPTIONS, ["--system", "queue"]].concat());
    cluster.start_all();
    cluster.transfer_leadership(2);
    let reserve = begin(ports[FIRST], "reserve\r\n");
    wait_for_consumers(cluster, 1);
    reserve
}

/// Waits until the first node closes the connection. Whenever that node is up to date, calls `hinder` and sends the
/// leader a large task for which nobody waits.
fn outrun_first_node(cluster: &Cluster, connection: &TcpStream, hinder: impl Fn()) {
    let task = json!({ "type": "t", "payload": "x".repeat(VALUE_BYTES), "queue": "ballast" });
    let applied = |index| cluster.status(index).unwrap()["applied"].as_u64().unwrap();
    connection.set_nonblocking(true).unwrap();
    wait_until("the connection is closed", || {
        if applied(2) <= applied(FIRST) + 5 {
            hinder();
            let _ = cluster.client_without_retries(2).post("/task", &task);
        }
        matches!(connection.peek(&mut [0]), Ok(0))
    });
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn consumers_are_sent_away_from_a_follower_whose_disk_is_full() {
    let mut cluster = Cluster::new("waiting-full", 3);
    let disk = SmallDisk::mount(&mut cluster, 100);
    let reserve = start_consumer_at_follower(&mut cluster);

    // The node frees space by compacting its log, so one filling is not always enough.
    outrun_first_node(&cluster, &reserve, || disk.fill());

    disk.make_room();
    wait_until("the node lets consumers wait again", || {
        get(cluster.nodes[FIRST].client_port, "/dequeue?wait=1&queue=empty").status == 204
    });
    cluster.kill_all();
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn consumers_are_sent_away_from_a_follower_whose_disk_hangs() {
    let mut cluster = Cluster::new("waiting-hanging", 3);
    let disk = SmallDisk::format(&mut cluster, "ext4", 320);
    // The follower keeps up for as long as its memory holds the entries.
    cluster.add_options(&["--memory-mib", "256"]);
    let reserve = start_consumer_at_follower(&mut cluster);

    let frozen = Frozen::freeze(&disk.path);
    outrun_first_node(&cluster, &reserve, || {});
    expect_dismissal(begin_http(&cluster, "GET", "/dequeue?wait=60", ""));
    drop(frozen);
    cluster.kill_all();
}

/// No other node could serve them.
#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn consumers_keep_waiting_if_all_disks_are_full() {
    let mut cluster = Cluster::new("waiting-all-full", 3);
    let disks = [0, 1, 2].map(|index| SmallDisk::mount_for(&mut cluster, index, 100));
    let reserve = start_consumer_at_follower(&mut cluster);

    wait_until("the disks are full", || {
        disks.iter().for_each(SmallDisk::fill);
        (0..3).all(|index| cluster.status(index).is_some_and(|status| status["diskFull"] == true))
    });
    expect_silence(Duration::from_secs(15), &[&reserve]);
    cluster.kill_all();
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_worker_command_and_the_rust_client_move_to_the_majority() {
    let (mut cluster, _) = start("waiting-workers", &["--system", "queue"], None);
    let (_worker, taking) = at_first_node(&mut cluster, |cluster, addresses| {
        let work = ["queue", "work", "--cluster", addresses, "--exec", "touch done"];
        let worker =
            Process::watch(harness::archipel().args(work).current_dir(cluster.folder.path()));
        let queue = Queue::of(client::Cluster::at(addresses).unwrap().with_timeout(TIMEOUT));
        let options = TakeOptions {
            queues: vec!["other".to_owned()],
            wait: Duration::from_secs(60),
            ..TakeOptions::default()
        };
        let taking = thread::spawn(move || Runtime::new().unwrap().block_on(queue.take(&options)));
        wait_for_consumers(cluster, 2);
        (worker, taking)
    });

    partition(&cluster);
    put_task(&cluster, "default");
    put_task(&cluster, "other");
    wait_until("the worker has run its command", || cluster.folder.join("done").exists());
    assert!(taking.join().unwrap().unwrap().is_some());
}

/// The timeout is ten minutes, so that a slow machine cannot turn the election into a partition.
#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn consumers_keep_waiting_while_their_node_is_briefly_without_a_leader() {
    let options = ["--system", "queue", "--request-timeout-ms", "600000"];
    let (mut cluster, ports) = start("waiting-election", &options, Some("--beanstalkd-address"));
    let reserve = begin(ports[FIRST], "reserve\r\n");
    let long_poll = begin_http(&cluster, "GET", "/dequeue?wait=60&queue=other", "");
    wait_for_consumers(&cluster, 2);

    partition(&cluster);
    let short_reserve = begin(ports[FIRST], "reserve-with-timeout 1\r\n");
    let short_poll = begin_http(&cluster, "GET", "/dequeue?wait=1", "");
    expect_silence(Duration::from_secs(2), &[&reserve, &long_poll, &short_reserve, &short_poll]);
    heal(&mut cluster);
    assert_eq!(read_line(&short_reserve), "TIMED_OUT\r\n");
    assert_eq!(read_response(short_poll).unwrap().status, 204);

    put_task(&cluster, "default");
    put_task(&cluster, "other");
    assert!(read_line(&reserve).starts_with("RESERVED "));
    assert_eq!(read_response(long_poll).unwrap().status, 200);
}

/// The keys under `e/`, which are the candidates for the lock `e`.
fn candidate_count(cluster: &Cluster) -> Value {
    let keys = json!({ "key": "ZS8=", "range_end": "ZTA=" });
    call_majority(cluster, "/v3/kv/range", &keys)["count"].take()
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn long_polls_and_candidates_are_sent_away_while_etcd_watches_stay() {
    let (mut cluster, _) = start("waiting-kv", &[], None);
    for lease in 1..=3 {
        // A repeated grant fails, but the lease exists then.
        let grant = json!({ "ID": lease, "TTL": 3600 }).to_string();
        retry(cluster.nodes[2].client_port, "POST", "/v3/lease/grant", "", &grant);
    }
    let candidate = |lease: u64| json!({ "name": "ZQ==", "lease": lease });
    call_majority(&cluster, "/v3/lock/lock", &candidate(1));
    let long_poll = begin_http(&cluster, "GET", "/watch?key=k&wait=60", "");
    let create = json!({ "create_request": { "key": "aw==" } }).to_string();
    let mut watch = BufReader::new(begin_http(&cluster, "POST", "/v3/watch", &create));
    assert_eq!(Response::read_head(&mut watch).unwrap().status, 200);
    let mut watch = watch.lines().map(Result::unwrap);
    assert!(watch.any(|line| line.contains("created")));
    let lock = begin_http(&cluster, "POST", "/v3/lock/lock", &candidate(2).to_string());
    let campaign = begin_http(&cluster, "POST", "/v3/election/campaign", &candidate(3).to_string());
    wait_until("the candidates are in line at their node", || {
        let keys = get(cluster.nodes[FIRST].client_port, "/kv?prefix=e/").text;
        keys.contains("e/2") && keys.contains("e/3")
    });

    partition(&cluster);
    expect_dismissal(long_poll);
    for request in [lock, campaign] {
        let response = read_response(request).unwrap();
        assert!(response.status == 503 && response.text.contains("no leader"), "{response:?}");
    }
    // One candidate moves to another node, and keeps its place in line. The other one gives up.
    call_majority(&cluster, "/v3/lock/unlock", &json!({ "key": "ZS8x" }));
    put_key(cluster.nodes[2].client_port, "k", "after");
    let again = text_of("POST", "/v3/lock/lock", "", &candidate(2).to_string());
    let again = begin(cluster.nodes[2].client_port, &again);
    wait_until("the call is registered", || {
        call_majority(&cluster, "/v3/kv/range", &json!({ "key": "ZS8y" }))["kvs"][0]["version"]
            == "2"
    });

    heal(&mut cluster);
    assert!(watch.any(|line| line.contains("YWZ0ZXI=")), "the watch continues");
    assert_eq!(read_response(again).unwrap().body["key"], "ZS8y");
    wait_until("only the candidate that gave up is withdrawn", || candidate_count(&cluster) == "1");
    let holder = call_majority(&cluster, "/v3/kv/range", &json!({ "key": "ZS8y" }));
    assert_eq!(holder["count"], "1");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_commands_that_lock_and_watch_move_to_the_majority() {
    let (mut cluster, _) = start("waiting-commands", &[], None);
    let grant = call_majority(&cluster, "/v3/lease/grant", &json!({ "TTL": 3600 }));
    let holder = json!({ "name": "ZQ==", "lease": grant["ID"] });
    let holder = call_majority(&cluster, "/v3/lock/lock", &holder);
    let (watch, lock) = at_first_node(&mut cluster, |cluster, addresses| {
        let run = |args: &[&str]| {
            Process::watch(harness::archipel().arg("kv").args(args).args(["--cluster", addresses]))
        };
        let watch = run(&["watch", "k", "--after", "1"]);
        let lock = run(&["lock", "e"]);
        put_key(cluster.nodes[2].client_port, "k", "before");
        watch.wait_for_line("put k before");
        wait_until("the command is in line", || candidate_count(cluster) == "2");
        (watch, lock)
    });

    partition(&cluster);
    put_key(cluster.nodes[2].client_port, "k", "after");
    call_majority(&cluster, "/v3/lock/unlock", &json!({ "key": holder["key"] }));
    watch.wait_for_line("put k after");
    lock.wait_for_line("Locked");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn chat_clients_are_sent_away() {
    let (cluster, ports) = start("waiting-chat", &["--system", "chat"], Some("--irc-address"));
    let irc = begin(ports[FIRST], "NICK ann\r\nUSER ann 0 * :ann\r\n");
    let mut irc = BufReader::new(irc).lines().map(Result::unwrap);
    assert!(irc.any(|line| line.contains(" 001 ")));
    let runtime = Runtime::new().unwrap();
    let port = cluster.nodes[FIRST].client_port;
    let mut websocket = runtime.block_on(WebSocketClient::connect_as(port, "bo"));

    partition(&cluster);
    runtime.block_on(websocket.next_of("elsewhere"));
    assert!(irc.last().unwrap().starts_with("ERROR :This node has lost contact"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn redis_clients_that_wait_for_items_or_replicas_are_disconnected() {
    let (cluster, ports) = start("waiting-redis", &["--system", "store"], Some("--redis-address"));
    let blocked = begin(ports[FIRST], "blpop jobs 0\r\n");
    let blocked_count = || {
        let info = read_to_end(begin(ports[FIRST], "info clients\r\nquit\r\n"));
        info.lines().find_map(|line| line.strip_prefix("blocked_clients:")?.parse::<u64>().ok())
    };
    wait_for("a client is blocked", || blocked_count().filter(|count| *count > 0));

    partition(&cluster);
    let replicas = begin(ports[FIRST], "wait 2 0\r\n");
    assert_eq!([blocked, replicas].map(read_to_end), ["", ""]);
}
