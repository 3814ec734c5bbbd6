//! Measures how long a node that was down takes to catch up, and how many bytes it receives meanwhile.
//!
//! In a leader-based system, the node has caught up once it has applied what the others have committed. In a leaderless
//! system, it has caught up once each of its partitions has the same hash as on the other replicas.

use std::time::Duration;

use api::{
    dynamo::{PartitionHashes, RingState},
    node::NodeStatus,
};
use client::{Cluster, Request};
use command::exit::{CommandError, CommandResult, Exit};
use serde_json::Value;
use supervisor::own_nodes::{NODES, OwnNodes, start_error};
use tokio::time::{Instant, sleep};

/// The node that is down during the writes, and must catch up afterwards.
pub(super) const AWAY: u16 = NODES - 1;

/// The timeout of a repair.
const TIMEOUT: Duration = Duration::from_secs(1800);

/// The longest wait for the other nodes to agree, and for a response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// How often the node's progress is polled.
const POLL_EVERY: Duration = Duration::from_millis(50);

/// Replicas that have not changed for this long are assumed to have received all writes.
const SETTLE_TIME: Duration = Duration::from_secs(3);

/// The cost of a repair.
pub(super) struct Repair {
    /// The time from the start of the process.
    pub(super) time: Duration,
    /// The bytes that the node received from other nodes during the repair.
    pub(super) bytes: u64,
}

/// The state that the node must reach for the repair to be complete.
#[derive(PartialEq, Eq)]
enum Goal {
    /// It has applied the entry with this index.
    Applied(u64),
    /// Its partitions with these numbers have these hashes.
    Hashes(Vec<(usize, Option<String>)>),
}

/// Restarts the node [`AWAY`], and waits until it has caught up.
pub(super) async fn measure(nodes: &mut OwnNodes) -> CommandResult<Repair> {
    let what = "The nodes that kept running have not converged";
    let goal = poll(RESPONSE_TIMEOUT, what, async || Goal::when_settled(nodes).await).await?;
    let started = Instant::now();
    nodes.restart(AWAY).map_err(start_error)?;
    let what = "The restarted node has not caught up";
    let time = poll(TIMEOUT, what, async || {
        if goal.is_reached(nodes).await? { Some(started.elapsed()) } else { None }
    })
    .await?;
    let what = "The repaired node has not sent its metrics";
    let bytes = poll(RESPONSE_TIMEOUT, what, async || received_bytes(nodes).await).await?;
    Ok(Repair { time, bytes })
}

impl Goal {
    /// The state of the other nodes, if it has stopped changing. The last writes may still be in flight.
    async fn when_settled(nodes: &OwnNodes) -> Option<Self> {
        let goal = Self::of_others(nodes).await?;
        if matches!(goal, Self::Applied(_)) {
            return Some(goal);
        }
        sleep(SETTLE_TIME).await;
        Self::of_others(nodes).await.filter(|later| *later == goal)
    }

    /// The state of the other nodes; `None` if one does not respond, or if replicas still differ.
    async fn of_others(nodes: &OwnNodes) -> Option<Self> {
        if let Some(leader) = nodes.leader().await {
            let status: NodeStatus = api::read(&get(nodes, leader, "/status").await?);
            return Some(Self::Applied(status.commit));
        }
        let mut hashes = Vec::new();
        for node in 0..AWAY {
            hashes.push(hashes_of(nodes, node).await?);
        }
        // The ring lists the members by name, so a node's position is its number.
        let ring: RingState = api::read(&get(nodes, 0, "/ring").await?);
        let mut wanted = Vec::new();
        for (partition, replicas) in ring.partitions.iter().enumerate() {
            if !replicas.contains(&AWAY.into()) {
                continue;
            }
            let others = hashes.iter().enumerate().filter(|(at, _)| replicas.contains(at));
            let mut others = others.map(|(_, own)| own.get(partition));
            let hash = others.next()?;
            if others.any(|other| other != hash) {
                return None;
            }
            wanted.push((partition, hash?.clone()));
        }
        Some(Self::Hashes(wanted))
    }

    /// `None` if the node does not respond.
    async fn is_reached(&self, nodes: &OwnNodes) -> Option<bool> {
        Some(match self {
            Self::Applied(index) => {
                api::read::<NodeStatus>(&get(nodes, AWAY, "/status").await?).applied >= *index
            }
            Self::Hashes(wanted) => {
                let own = hashes_of(nodes, AWAY).await?;
                wanted.iter().all(|(partition, hash)| own.get(*partition) == Some(hash))
            }
        })
    }
}

/// The hash of each partition on a node.
pub(super) async fn hashes_of(nodes: &OwnNodes, node: u16) -> Option<Vec<Option<String>>> {
    Some(api::read::<PartitionHashes>(&get(nodes, node, "/hashes").await?).hashes)
}

/// Calls `check` until it returns something. `what` is the error after the timeout.
async fn poll<T>(
    timeout: Duration,
    what: &str,
    check: impl AsyncFn() -> Option<T>,
) -> CommandResult<T> {
    let started = Instant::now();
    while started.elapsed() < timeout {
        if let Some(found) = check().await {
            return Ok(found);
        }
        sleep(POLL_EVERY).await;
    }
    let message =
        format!("{what} after {} s. Try a smaller number of --writes.", timeout.as_secs());
    Err(CommandError::new(Exit::Unavailable, message))
}

/// The response of a node, if its status is 200.
pub(super) async fn get(nodes: &OwnNodes, node: u16, path: &str) -> Option<Value> {
    let cluster = nodes.cluster();
    let address = nodes.address(node);
    let reply = cluster.send_to(&address, &Request::get(path), RESPONSE_TIMEOUT).await.ok()?;
    (reply.status == 200).then_some(reply.body)
}

/// How many bytes the node has received from other nodes since its start.
async fn received_bytes(nodes: &OwnNodes) -> Option<u64> {
    let node = Cluster::new(vec![nodes.address(AWAY)]);
    let (_, text) = node.send_raw(&Request::get("/metrics")).await.ok()?;
    let value =
        |line: &str| line.strip_prefix("archipel_message_bytes_received_total ")?.parse().ok();
    str::from_utf8(&text).ok()?.lines().find_map(value)
}
