//! What a replica starts with: its configuration, and the state that recovery has read from its disk.

use alloc::vec::Vec;
use core::time::Duration;

use kernel::{ClusterTime, Entry, EntryId, HardState, Index, Lineage, Membership, PeerId};

use crate::image::image;

/// Timeouts and limits. None of them affects safety.
#[derive(Clone, Debug)]
pub struct Config {
    /// The time between two heartbeats of a leader.
    pub heartbeat_interval: Duration,
    /// The shortest election timeout. Each timeout is a random time between this and `election_timeout_max`.
    pub election_timeout_min: Duration,
    /// The longest election timeout. A leader that has not heard from a quorum for this long steps down.
    pub election_timeout_max: Duration,
    /// How long a request may take. After that it is refused, or its outcome is unknown.
    pub request_timeout: Duration,
    /// A leader whose disk has not finished a write for this long steps down.
    pub disk_stall_timeout: Duration,
    /// The most data of an entry, in bytes.
    pub entry_bytes_max: u64,
    /// The most bytes of entries in one message. A single larger entry is sent alone.
    pub batch_bytes_max: u64,
    /// The most bytes of entries in flight to one follower.
    pub window_bytes: u64,
    /// The most bytes of waiting requests, and of entries that are not yet applied. Further requests are refused.
    pub waiting_bytes_max: u64,
    /// How many bytes of entries stay in memory for followers that are a little behind.
    pub cache_bytes: u64,
    /// How many bytes of entries stay in the log for followers that are further behind.
    pub retain_bytes: u64,
    /// How many more bytes of entries stay in the log while a member receives a snapshot, so that it can continue from
    /// there.
    pub snapshot_backlog_bytes: u64,
    /// How many entries a learner may lack when it is promoted, besides very recent ones.
    pub promotion_lag_max: u64,
    /// True if replicas send and store evidence that would show a restore of the cluster from copies of its disks. Raft
    /// does not need these messages and writes, so runs that show the algorithm leave them out.
    pub detects_divergence: bool,
}

impl Default for Config {
    fn default() -> Self {
        const KIB: u64 = 1024;
        const MIB: u64 = 1024 * KIB;
        Self {
            heartbeat_interval: Duration::from_millis(50),
            election_timeout_min: Duration::from_millis(150),
            election_timeout_max: Duration::from_millis(300),
            request_timeout: Duration::from_secs(3),
            disk_stall_timeout: Duration::from_secs(2),
            entry_bytes_max: 2 * MIB,
            batch_bytes_max: 512 * KIB,
            window_bytes: 8 * MIB,
            waiting_bytes_max: 64 * MIB,
            cache_bytes: 16 * MIB,
            retain_bytes: 64 * MIB,
            snapshot_backlog_bytes: 1024 * MIB,
            promotion_lag_max: 256,
            detects_divergence: false,
        }
    }
}

impl Config {
    /// Asserts that the times and sizes are consistent.
    ///
    /// # Panics
    /// If they are not. Code that reads a configuration from a user checks it first, with better messages.
    pub fn check(&self) {
        assert!(
            self.heartbeat_interval < self.election_timeout_min,
            "the heartbeat interval is shorter than the election timeout"
        );
        assert!(
            self.election_timeout_min <= self.election_timeout_max,
            "the range of election timeouts is not empty"
        );
        assert!(self.batch_bytes_max <= self.window_bytes, "a batch fits in the window");
        assert!(
            self.entry_bytes_max <= self.waiting_bytes_max,
            "the largest entry fits in the queue of waiting requests"
        );
    }
}

/// The state that a replica starts with, as recovery has read it from its disk.
#[derive(Clone, Debug)]
pub struct Boot {
    /// The replica and its new incarnation.
    pub me: PeerId,
    /// The seed of its random numbers, different for each replica and incarnation.
    pub seed: u64,
    /// Term, vote and commit index.
    pub hard_state: HardState,
    /// The last entry before the log: it and all earlier ones are only in the tables.
    pub base: EntryId,
    /// The cluster time of that entry.
    pub base_cluster_time: ClusterTime,
    /// The membership as of that entry.
    pub membership: Membership,
    /// All entries after it.
    pub entries: Vec<Entry>,
    /// The last entry that the durable tables contain.
    pub applied: Index,
    /// The lineage in the durable tables.
    pub lineage: Lineage,
    /// Set if the log may have lost acknowledged entries at its end. Until the log on disk ends with this entry or a
    /// later one, the replica neither votes nor starts elections.
    pub uncertain_until: Option<EntryId>,
}

image!(struct Config {
    heartbeat_interval, election_timeout_min, election_timeout_max, request_timeout, disk_stall_timeout,
    entry_bytes_max, batch_bytes_max, window_bytes, waiting_bytes_max, cache_bytes, retain_bytes,
    snapshot_backlog_bytes, promotion_lag_max, detects_divergence,
});
