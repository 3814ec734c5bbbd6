//! Measures how long a node that was away takes until it has everything, and how many bytes it receives until then.
//!
//! With a leader, it has everything when it has applied what the others have committed. Without one, it has everything
//! when each of its partitions has the same hash as on the other replicas.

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

/// The node that is away during the writes that it must then get.
pub(super) const AWAY: u16 = NODES - 1;

/// The longest time of a repair.
const TIMEOUT: Duration = Duration::from_secs(1800);

/// The longest wait for the other nodes to agree, and for a response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// How often the node is asked what it has.
const POLL_EVERY: Duration = Duration::from_millis(50);

/// Replicas that have not changed for this time have all writes.
const SETTLE_TIME: Duration = Duration::from_secs(3);

/// The cost of a repair.
pub(super) struct Repair {
    /// The time from the start of the process.
    pub(super) time: Duration,
    /// All that the node has received from other nodes in this time.
    pub(super) bytes: u64,
}

/// What the node has after the repair.
#[derive(PartialEq, Eq)]
enum Goal {
    /// It has applied the entry with this index.
    Applied(u64),
    /// Its partitions with these numbers have these hashes.
    Hashes(Vec<(usize, Option<String>)>),
}

/// Starts the node [`AWAY`] again, and waits until it has everything.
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
    /// What the other nodes have, if it does not change any more: the last writes may still be on their way.
    async fn when_settled(nodes: &OwnNodes) -> Option<Self> {
        let goal = Self::of_others(nodes).await?;
        if matches!(goal, Self::Applied(_)) {
            return Some(goal);
        }
        sleep(SETTLE_TIME).await;
        Self::of_others(nodes).await.filter(|later| *later == goal)
    }

    /// What the other nodes have; nothing if one does not respond, or if replicas still differ.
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

    /// Nothing if the node does not respond.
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
