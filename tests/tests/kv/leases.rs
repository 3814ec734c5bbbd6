//! One client keeps thousands of leases alive over one stream, like etcd's own Go client: every half second it renews
//! the leases whose last response is older than three seconds.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use etcd_messages::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseLeasesRequest, lease_client::LeaseClient,
};
use harness::{Cluster, SHORT_REQUEST_TIMEOUT, wait_for, wait_until};
use tokio::{sync::mpsc, time::interval};
use tokio_stream::{StreamExt, wrappers::UnboundedReceiverStream};
use tonic::{
    Code,
    transport::{Channel, Endpoint},
};

use crate::support::report::{is_long, number, report};

/// The time to live in the benchmark, in seconds.
const SHORT_TTL_S: i64 = 10;

/// How long after a response a lease is renewed.
const RENEW: Duration = Duration::from_secs(SHORT_TTL_S.cast_unsigned() / 3);

/// How often the client checks which leases are due for renewal.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// How many leases are granted concurrently.
const GRANTS_AT_ONCE: i64 = 100;

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn one_stream_renews_all_leases_through_two_changes_of_leader() {
    keep_leases(1000, 3600, 1);
}

/// Leases expire unless the cluster renews them fast enough.
#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_ten_thousand_leases_of_one_client_outlive_two_leaders() {
    keep_leases(number("ARCHIPEL_LEASES", 10_000), SHORT_TTL_S, if is_long() { 60 } else { 3 });
}

/// Changes the leader twice. The leases are renewed `rounds` times before, between and after these changes.
fn keep_leases(count: u64, ttl_s: i64, rounds: u64) {
    let mut cluster = Cluster::start("leases", 3, &SHORT_REQUEST_TIMEOUT);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
    let here = (cluster.wait_for_leader() + 1) % 3;
    let address = format!("http://{}", cluster.nodes[here].address());
    let mut client = LeaseClient::new(runtime.block_on(connect(&address)));
    let progress = Arc::new(Progress::default());
    let keeping =
        runtime.spawn(keep(client.clone(), count.cast_signed(), ttl_s, Arc::clone(&progress)));
    let wait_for_renewals = || {
        for _ in 0..rounds {
            let goal = progress.renewals.load(Ordering::Relaxed) + count;
            wait_until("the leases are renewed", || {
                assert!(!keeping.is_finished(), "the client has failed");
                progress.renewals.load(Ordering::Relaxed) >= goal
            });
        }
    };
    for _ in 0..2 {
        wait_for_renewals();
        let leader = cluster.wait_for_leader();
        if leader == here {
            cluster.transfer_leadership((here + 1) % 3);
        } else {
            cluster.nodes[leader].kill();
            cluster.start_all();
        }
    }
    wait_for_renewals();
    progress.is_over.store(true, Ordering::Relaxed);
    let slowest = runtime.block_on(keeping).unwrap();
    let list = wait_for("the list of leases", || {
        runtime.block_on(client.lease_leases(LeaseLeasesRequest {})).ok()
    });
    let left = list.into_inner().leases.len();
    report(&format!("{count} leases of {ttl_s} s: {left} left, slowest answer {slowest:?}"));
    assert_eq!(left as u64, count, "none is lost");
}

/// What the test shares with the client.
#[derive(Default)]
struct Progress {
    /// The number of renewals since the last lease was granted.
    renewals: AtomicU64,
    is_over: AtomicBool,
}

async fn connect(address: &str) -> Channel {
    Endpoint::from_shared(address.to_owned()).unwrap().connect().await.unwrap()
}

/// Grants the leases in groups, and sends the id of each one as soon as it is granted.
fn grant(client: &LeaseClient<Channel>, count: i64, ttl: i64) -> mpsc::UnboundedReceiver<i64> {
    let (there, granted) = mpsc::unbounded_channel();
    for first in 1..=GRANTS_AT_ONCE {
        let mut client = client.clone();
        let there = there.clone();
        tokio::spawn(async move {
            for id in (first..=count).step_by(usize::try_from(GRANTS_AT_ONCE).unwrap()) {
                // A grant may fail because of an election. If it has taken effect anyway, the retry finds that the
                // lease exists.
                while let Err(status) = client.lease_grant(LeaseGrantRequest { ttl, id }).await {
                    if status.code() == Code::FailedPrecondition {
                        break;
                    }
                    assert!(
                        matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded),
                        "{status}"
                    );
                }
                there.send(id).unwrap();
            }
        });
    }
    granted
}

/// Grants the leases, and renews each one from the moment it is granted. Returns the longest time that a response took.
async fn keep(
    mut client: LeaseClient<Channel>,
    count: i64,
    ttl: i64,
    progress: Arc<Progress>,
) -> Duration {
    let mut granted = grant(&client, count, ttl);
    let (sender, requests) = mpsc::unbounded_channel();
    let requests = UnboundedReceiverStream::new(requests);
    let mut responses = client.lease_keep_alive(requests).await.unwrap().into_inner();
    let mut are_all_granted = false;
    let mut deadlines: BTreeMap<i64, Instant> = BTreeMap::new();
    let mut requested_at: BTreeMap<i64, Instant> = BTreeMap::new();
    let mut last: BTreeMap<i64, Instant> = BTreeMap::new();
    let mut slowest = Duration::ZERO;
    let mut ticks = interval(CHECK_INTERVAL);
    while !progress.is_over.load(Ordering::Relaxed) {
        tokio::select! {
            id = granted.recv(), if !are_all_granted => match id {
                Some(id) => drop(deadlines.insert(id, Instant::now() + RENEW)),
                None => are_all_granted = true,
            },
            response = responses.next() => {
                let response = response.expect("the stream continues").unwrap();
                let since = requested_at.remove(&response.id).expect("it was asked for");
                slowest = slowest.max(since.elapsed());
                let before = last.insert(response.id, Instant::now()).map(|last| last.elapsed());
                assert_eq!(
                    response.ttl,
                    ttl,
                    "lease {} is there: asked for {:?} ago, renewed {before:?} ago, slowest {slowest:?}",
                    response.id,
                    since.elapsed()
                );
                deadlines.insert(response.id, Instant::now() + RENEW);
                progress.renewals.fetch_add(u64::from(are_all_granted), Ordering::Relaxed);
            }
            _ = ticks.tick() => {
                let now = Instant::now();
                let ripe: Vec<i64> =
                    deadlines.iter().filter(|(_, deadline)| **deadline <= now).map(|(id, _)| *id).collect();
                for id in ripe {
                    deadlines.remove(&id);
                    requested_at.insert(id, now);
                    sender.send(LeaseKeepAliveRequest { id }).unwrap();
                }
            }
        }
    }
    slowest
}
