//! Metrics of the store.

use dynamo::{Object, Query, QueryResult, RepairCounts, Value};
use framework::MetricsPage;
use kernel::Wire;

use super::{histogram::Histogram, service::LeaderlessStore};

/// The objects that reads and changes at this node have returned.
#[derive(Debug)]
pub(super) struct ObjectMetrics {
    siblings: Histogram,
    bytes: Histogram,
}

impl ObjectMetrics {
    pub(super) fn new() -> Self {
        Self {
            siblings: Histogram::new(&[1, 2, 3, 5, 10, 25, 100]),
            bytes: Histogram::new(&[
                256,
                1 << 10,
                4 << 10,
                16 << 10,
                64 << 10,
                256 << 10,
                512 << 10,
                2 << 20,
            ]),
        }
    }

    /// Counts an object, unless it is deleted.
    pub(super) fn record(&self, object: &Object) {
        if object.is_tombstone() {
            return;
        }
        if let Value::Register(siblings) = &object.value {
            self.siblings.record(siblings.len() as u64);
        }
        self.bytes.record(object.to_bytes().len() as u64);
    }

    fn write(&self, page: &mut MetricsPage) {
        let help = "Number of values (siblings) in each register that this node returned for a read or a write.";
        self.siblings.write(page, "dynamo_siblings", help);
        let help = "Size of each object that this node returned for a read or a write, including its version metadata.";
        self.bytes.write(page, "dynamo_object_bytes", help);
    }
}

/// Writes metrics about this node's work for clients and on behalf of unreachable nodes.
pub(super) async fn write(store: &LeaderlessStore, page: &mut MetricsPage) {
    let status = store.node.status();
    let count = |count: usize| u64::try_from(count).unwrap_or(u64::MAX);
    let suspected = status.members.iter().filter(|member| member.is_suspected).count();
    page.gauge("dynamo_members", "Members of the cluster.", count(status.members.len()));
    page.gauge(
        "dynamo_members_suspected",
        "Members that this node suspects to be down.",
        count(suspected),
    );
    page.gauge(
        "dynamo_operations",
        "Number of read and write operations that this node is currently coordinating.",
        count(status.operations),
    );
    page.gauge(
        "dynamo_partitions_kept",
        "Partitions whose data this node keeps for a replica that it cannot reach.",
        count(status.kept_partitions),
    );
    write_repairs(page, &status.repairs);
    store.objects.write(page);
    if let Ok(QueryResult::Count(tombstones)) = store.query(Query::TombstoneCount).await {
        let help = "Deleted keys whose tombstones this node stores, counted up to 100,000.";
        page.gauge("dynamo_tombstones", help, tombstones);
    }
    if let Some(discarded) = discarded_writes(store).await {
        page.counter(
                "dynamo_writes_discarded_total",
                "Concurrent writes that this node has discarded, because the last write wins in their bucket.",
                discarded,
            );
    }
}

fn write_repairs(page: &mut MetricsPage, repairs: &RepairCounts) {
    page.counter(
        "dynamo_read_repairs_total",
        "Replicas that had an old version during a read, and were sent the new version (read repair).",
        repairs.read_repairs,
    );
    page.counter(
        "dynamo_handoff_objects_total",
        "Objects that this node stored as a fallback node, and later handed off to their reachable replicas.",
        repairs.handed_off_objects,
    );
    page.counter(
        "dynamo_copied_objects_total",
        "Objects that this node has copied to new replicas while nodes joined or left.",
        repairs.copied_objects,
    );
    page.counter(
        "dynamo_anti_entropy_rounds_total",
        "Comparisons of this node's Merkle tree with another node's tree.",
        repairs.comparisons,
    );
    page.counter(
        "dynamo_anti_entropy_differences_total",
        "Partitions that differed when Merkle trees were compared.",
        repairs.differing_partitions,
    );
    page.counter(
        "dynamo_anti_entropy_objects_total",
        "Objects that this node has sent to other replicas because their Merkle trees differed.",
        repairs.anti_entropy_objects,
    );
}

/// The number of discarded writes in all buckets; `None` if the tables cannot be read.
async fn discarded_writes(store: &LeaderlessStore) -> Option<u64> {
    match store.query(Query::Discarded).await {
        Ok(QueryResult::Counts(counts)) => Some(counts.into_iter().map(|(_, count)| count).sum()),
        _ => None,
    }
}
