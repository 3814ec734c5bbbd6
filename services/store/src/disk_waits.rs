//! Clients that wait until an entry is stored on more than a majority of disks: `WAIT`, and the write level `all`.
//!
//! Only the leader has this information, so the node asks the leader. Most waits end within milliseconds. Long waits,
//! which occur when a node is down, share one request.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use kernel::Index;
use raft::Request;
use service::{LocalNode, RETRY_PAUSE};
use tokio::sync::oneshot;

use super::StoreService;

const FIRST_PAUSE: Duration = Duration::from_millis(1);

/// The long waits. A task polls the leader as long as this is `Some`.
#[derive(Debug, Default)]
pub(super) struct DiskWaits(Mutex<Option<Vec<Wait>>>);

/// A goal, and the channel on which its client learns that it is reached.
type Wait = (Goal, oneshot::Sender<()>);

/// An entry, and how many disks must have it.
#[derive(Clone, Copy, Debug)]
struct Goal {
    entry: u64,
    disks: usize,
}

/// The last entry on the disk of each voter; empty if the leader has not responded.
struct Disks {
    last_entries: Vec<Index>,
    voters: usize,
}

impl Disks {
    async fn ask(node: &LocalNode) -> Self {
        let response = node.submit(Request::MatchIndexes).await.ok();
        let found = response.and_then(|response| raft::decode_match_indexes(response).ok());
        let voters = found.as_ref().map_or_else(|| node.status().voters, Vec::len);
        Self { last_entries: found.unwrap_or_default(), voters }
    }

    /// How many disks store an acknowledged entry; always at least a majority.
    fn count_with(&self, entry: u64) -> usize {
        let count = self.last_entries.iter().filter(|last| last.0 >= entry).count();
        count.max(self.voters / 2 + 1)
    }

    fn have_reached(&self, goal: Goal) -> bool {
        self.count_with(goal.entry) >= goal.disks.min(self.voters)
    }
}

impl DiskWaits {
    fn waits(&self) -> MutexGuard<'_, Option<Vec<Wait>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ends the waits whose goal is reached. False if none is left.
    fn end_reached(&self, disks: &Disks) -> bool {
        let mut waits = self.waits();
        if let Some(waits) = &mut *waits {
            waits.retain(|(goal, sender)| !sender.is_closed() && !disks.have_reached(*goal));
        }
        waits.take_if(|waits| waits.is_empty()).is_none()
    }
}

impl StoreService {
    /// True if every acknowledged write is on at least `disks` disks.
    pub fn is_within_majority(&self, disks: usize) -> bool {
        disks <= self.node.status().voters / 2 + 1
    }

    /// Waits up to `timeout` until a log entry is on the disks of `wanted` voters, or of all voters. Returns how many
    /// voters store the entry, and the total number of voters.
    pub async fn wait_for_disks(
        &self,
        entry: u64,
        wanted: usize,
        timeout: Duration,
    ) -> (usize, usize) {
        if self.is_within_majority(wanted) {
            let voters = self.node.status().voters;
            return (voters / 2 + 1, voters);
        }
        let goal = Goal { entry, disks: wanted };
        let deadline = self.node.now() + timeout;
        let mut pause = FIRST_PAUSE;
        loop {
            let disks = Disks::ask(&self.node).await;
            if disks.have_reached(goal) || self.node.now() >= deadline {
                return (disks.count_with(entry), disks.voters);
            }
            if pause < RETRY_PAUSE {
                self.node.sleep(pause).await;
                pause *= 2;
            } else {
                self.node.clock().timeout_at(deadline, self.wait_with_others(goal)).await;
            }
        }
    }

    async fn wait_with_others(&self, goal: Goal) {
        let (sender, ended) = oneshot::channel();
        let is_first = {
            let mut waits = self.disk_waits.waits();
            let is_first = waits.is_none();
            waits.get_or_insert_default().push((goal, sender));
            is_first
        };
        if is_first {
            let node = self.node.clone();
            let waits = Arc::clone(&self.disk_waits);
            self.node.spawn(async move {
                loop {
                    node.sleep(RETRY_PAUSE).await;
                    if !waits.end_reached(&Disks::ask(&node).await) {
                        return;
                    }
                }
            });
        }
        // The wait ends when its sender is dropped.
        let _ = ended.await;
    }
}
