//! Metrics of the store.

use dynamo::{Query, QueryResult};
use front::{BoxFuture, Front, MetricsPage};

use super::service::LeaderlessStore;

/// Writes what this node does for clients and for nodes that it cannot reach.
pub fn write<'a>(front: &'a Front, page: &'a mut MetricsPage) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        let store = front.system::<LeaderlessStore>();
        let status = store.node.status();
        let count = |count: usize| u64::try_from(count).unwrap_or(u64::MAX);
        let suspected = status.members.iter().filter(|member| member.is_suspected).count();
        page.gauge("dynamo_members", "Members of the cluster.", count(status.members.len()));
        page.gauge(
            "dynamo_members_suspected",
            "Members that this node expects not to respond.",
            count(suspected),
        );
        page.gauge(
            "dynamo_operations",
            "Reads and changes in progress that this node coordinates.",
            count(status.operations),
        );
        page.gauge(
            "dynamo_partitions_kept",
            "Partitions whose data this node keeps for a replica that it cannot reach.",
            count(status.kept_partitions),
        );
        if let Some(discarded) = discarded_writes(store).await {
            page.counter(
                "dynamo_writes_discarded_total",
                "Concurrent writes that this node has discarded, because the last write wins in their bucket.",
                discarded,
            );
        }
    })
}

/// The number of discarded writes in all buckets; `None` if the tables cannot be read.
async fn discarded_writes(store: &LeaderlessStore) -> Option<u64> {
    match store.query(Query::Discarded).await {
        Ok(QueryResult::Counts(counts)) => Some(counts.into_iter().map(|(_, count)| count).sum()),
        _ => None,
    }
}
