//! Auto-compaction: the leader compacts revisions that are older than the retention time.
//!
//! Every node samples the current revision regularly, so that a new leader can continue with its own samples. A node
//! that has just started has none: history is then kept longer, never shorter.

use std::{collections::VecDeque, time::Duration};

use kernel::Wire;
use kv::events;
use raft::Request;
use system_access::kv::compaction;
use tokio::time::{Instant, sleep};

use framework::{NodeHandle, supervise};

/// The number of samples in the retention time.
const SAMPLES: u32 = 60;

/// Sampled revisions with their times, oldest first.
#[derive(Debug)]
struct RevisionTimes {
    retention: Duration,
    samples: VecDeque<(Instant, u64)>,
}

impl RevisionTimes {
    /// Adds a sample. Returns the newest revision that is older than the retention time.
    fn record(&mut self, now: Instant, revision: u64) -> Option<u64> {
        self.samples.push_back((now, revision));
        let is_old = |(time, _): &(Instant, u64)| now.duration_since(*time) >= self.retention;
        let old_count = self.samples.iter().take_while(|sample| is_old(sample)).count();
        self.samples.drain(..old_count).next_back().map(|(_, revision)| revision)
    }
}

/// Compacts the store behind `node` regularly, until the process ends.
pub(super) fn start(node: NodeHandle, retention: Duration) {
    let task_node = node.clone();
    supervise(&node, "the task that compacts old revisions", async move {
        let node = task_node;
        let mut revision_times = RevisionTimes { retention, samples: VecDeque::new() };
        loop {
            sleep(retention / SAMPLES).await;
            // If the node cannot read or write now, it tries again later. Nothing is lost.
            let Ok(view) = node.read_local().await else { continue };
            let Ok(revision) = events::revision(&view) else { continue };
            let Some(old_revision) = revision_times.record(Instant::now(), revision) else {
                continue;
            };
            let is_compacted = events::compact_revision(&view)
                .is_ok_and(|compacted| compacted >= Some(old_revision));
            if is_compacted || node.status().leader != Some(node.me().node) {
                continue;
            }
            tracing::debug!(
                "Compacting all revisions before {old_revision}, since they are older than {retention:?}."
            );
            let data = compaction::command(&node, &view, old_revision).to_bytes();
            let _ = node.request(Request::Command { data, session: None }).await;
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_revision_that_is_old_enough_is_compacted_once() {
        let start = Instant::now();
        let mut revision_times =
            RevisionTimes { retention: Duration::from_secs(10), samples: VecDeque::new() };
        let mut record =
            |second, revision| revision_times.record(start + Duration::from_secs(second), revision);
        assert_eq!([record(0, 5), record(4, 7), record(8, 9)], [None; 3]);
        assert_eq!(record(12, 11), Some(5));
        assert_eq!(record(13, 11), None);
        assert_eq!(record(30, 20), Some(11));
    }
}
