//! A node stays within its memory limit, even if twice as many clients connect as allowed.

use std::{
    sync::atomic::{AtomicU64, Ordering},
    thread,
    time::{Duration, Instant},
};

use bytes::Bytes;
use etcd_messages::etcdserverpb::{
    PutRequest, RangeRequest, WatchCreateRequest, WatchRequest, WatchResponse, kv_client::KvClient,
    watch_client::WatchClient, watch_request::RequestUnion,
};
use futures_util::future::join_all;
use harness::{Cluster, TIMEOUT, wait_until};
use tokio::time::timeout;
use tokio_stream::StreamExt;
use tonic::{
    Streaming,
    transport::{Channel, Endpoint},
};

use crate::support::report::{is_long, report};

/// The memory limit, in MiB.
const MEMORY_MIB: u64 = 256;
/// What the process may use: the allocator keeps a part of the freed memory.
const PROCESS_MIB: u64 = MEMORY_MIB + MEMORY_MIB / 10;
/// The connection limit.
const CONNECTIONS_MAX: usize = 32;
/// A large part of the maximum request size.
const VALUE_BYTES: usize = 400_000;

/// Counts the results of the clients' requests.
#[derive(Debug)]
struct Tally {
    start: Instant,
    done: AtomicU64,
    refused: AtomicU64,
}

impl Tally {
    fn new() -> Self {
        Self { start: Instant::now(), done: AtomicU64::new(0), refused: AtomicU64::new(0) }
    }

    fn count(&self, is_done: bool) {
        (if is_done { &self.done } else { &self.refused }).fetch_add(1, Ordering::Relaxed);
    }

    /// The numbers of done and of refused requests.
    fn counts(&self) -> (u64, u64) {
        (self.done.load(Ordering::Relaxed), self.refused.load(Ordering::Relaxed))
    }

    /// The load runs for a minimum time, and then until there have been both completed and refused requests.
    fn is_over(&self) -> bool {
        let least = Duration::from_secs(if is_long() { 120 } else { 8 });
        let (done, refused) = self.counts();
        let elapsed = self.start.elapsed();
        elapsed >= least && (done > 0 && refused > 0 || elapsed >= least + TIMEOUT)
    }
}

/// Starts a node with limits for memory and connections, runs the load, and checks the node's peak memory.
fn check_memory_under(test: &str, load: impl FnOnce(&Cluster, &Tally)) {
    let mib = MEMORY_MIB.to_string();
    let seats = CONNECTIONS_MAX.to_string();
    let options = ["--memory-mib", &mib, "--connections-max", &seats, "--history", "1"];
    let cluster = Cluster::start(test, 1, &options);
    let tally = Tally::new();
    load(&cluster, &tally);
    wait_until("the node serves on", || {
        cluster.client(0).put("after", "all").is_ok_and(|response| response.status == 200)
    });
    let peak_mib = peak_kib(&cluster) / 1024;
    let (done, refused) = tally.counts();
    report(&format!(
        "{test}: {done} requests were done and {refused} refused within {peak_mib} MiB"
    ));
    assert!(done > 0 && refused > 0, "{done} done, {refused} refused");
    assert!(peak_mib <= PROCESS_MIB, "{peak_mib} MiB at the peak");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn memory_stays_within_its_bound_at_twice_the_load() {
    check_memory_under("memory", |cluster, tally| {
        thread::scope(|scope| {
            for number in 0..2 * CONNECTIONS_MAX {
                scope.spawn(move || load(cluster, number, tally));
            }
        });
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn memory_stays_within_its_bound_when_requests_come_over_grpc() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    check_memory_under("memory-grpc", move |cluster, tally| {
        runtime.block_on(load_by_grpc(&cluster.nodes[0].address(), tally));
    });
}

/// Sends many large requests concurrently over each of a few HTTP/2 connections.
async fn load_by_grpc(address: &str, tally: &Tally) {
    let clients = (0..4).flat_map(|connection| {
        let client = KvClient::new(connect(address));
        (0..2 * CONNECTIONS_MAX)
            .map(move |number| write_and_read(client.clone(), connection + number, tally))
    });
    join_all(clients).await;
}

async fn write_and_read(mut client: KvClient<Channel>, number: usize, tally: &Tally) {
    let value = vec![b'x'; VALUE_BYTES];
    for round in (number..).take_while(|_| !tally.is_over()) {
        let key = Bytes::from(format!("key{}", round % 20));
        let is_done = if round % 2 == 0 {
            let put = PutRequest { key, value: value.clone().into(), ..PutRequest::default() };
            client.put(put).await.is_ok()
        } else {
            client.range(RangeRequest { key, ..RangeRequest::default() }).await.is_ok()
        };
        tally.count(is_done);
    }
}

/// The number of watchers that never read.
const WATCHERS: usize = 200;
/// The number of large values that are written meanwhile.
const WRITES: usize = 60;

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn memory_stays_within_its_bound_when_watchers_do_not_read() {
    let mib = MEMORY_MIB.to_string();
    let options = ["--memory-mib", &mib, "--history", "1"];
    let cluster = Cluster::start_steady("memory-watchers", 1, &options);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let address = cluster.nodes[0].address();
    let longest = runtime.block_on(async {
        let mut slow = Vec::new();
        for _ in 0..WATCHERS {
            slow.push(watch_all(&address).await);
        }
        let mut quick = watch_all(&address).await;
        let mut client = KvClient::new(connect(&address));
        let value = Bytes::from(vec![b'x'; 1_000_000]);
        let mut longest = Duration::ZERO;
        for number in 0..WRITES {
            let key = Bytes::from(format!("key{}", number % 4));
            let put = PutRequest { key, value: value.clone(), ..PutRequest::default() };
            client.put(put).await.unwrap();
            let begin = Instant::now();
            let mut received = 0;
            while received == 0 {
                let message = timeout(TIMEOUT, quick.message()).await.expect("it is not blocked");
                received = message.unwrap().expect("it goes on").events.len();
            }
            longest = longest.max(begin.elapsed());
        }
        longest
    });
    let peak_mib = peak_kib(&cluster) / 1024;
    report(&format!(
        "{WATCHERS} watchers took nothing: {peak_mib} MiB, and another one waited for {longest:?} at most"
    ));
    assert!(peak_mib <= PROCESS_MIB, "{peak_mib} MiB at the peak");
}

fn connect(address: &str) -> Channel {
    Endpoint::from_shared(format!("http://{address}")).unwrap().connect_lazy()
}

/// Watches all keys over a new connection.
async fn watch_all(address: &str) -> Streaming<WatchResponse> {
    let all = Bytes::from_static(b"\0");
    let create =
        WatchCreateRequest { key: all.clone(), range_end: all, ..WatchCreateRequest::default() };
    let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let requests = tokio_stream::once(request).chain(tokio_stream::pending());
    let mut watch = WatchClient::new(connect(address)).watch(requests).await.unwrap().into_inner();
    assert!(watch.message().await.unwrap().unwrap().created);
    watch
}

/// Writes and reads large values, and lists pages of them.
fn load(cluster: &Cluster, number: usize, tally: &Tally) {
    let value = "x".repeat(VALUE_BYTES);
    let mut client = cluster.client_without_retries(0);
    for round in (number..).take_while(|_| !tally.is_over()) {
        let key = format!("key{}", round % 20);
        let outcome = match round % 3 {
            0 => client.put(&key, &value),
            1 => client.get(&format!("/kv/{key}")),
            _ => client.get("/kv?limit=20"),
        };
        tally.count(outcome.is_ok_and(|response| response.status < 500));
    }
}

/// The peak memory use of the node, in KiB, without the pages of the program itself: an unoptimized program is several
/// times larger than a release.
pub(crate) fn peak_kib(cluster: &Cluster) -> u64 {
    let process = cluster.nodes[0].process().id();
    let status = format!("{process}/status");
    let bytes = |name| process_table::proc_fs::size_bytes(&status, name).expect("it runs");
    bytes("VmHWM").saturating_sub(bytes("RssFile")) >> 10
}
