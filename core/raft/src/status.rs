//! The status that a replica reports to operators and metrics. The module `reasons` computes it.

use alloc::collections::BTreeMap;

use kernel::{ClusterTime, EntryId, Index, Membership, NodeId, PeerId, Role, Term};

/// The status of a replica at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The replica.
    pub me: PeerId,
    /// Its role.
    pub role: Role,
    /// Its term.
    pub term: Term,
    /// The leader, as far as the replica knows.
    pub leader: Option<NodeId>,
    /// The last entry that it knows to be committed.
    pub commit: Index,
    /// The last entry that its state machine has applied.
    pub applied: Index,
    /// The last entry of its log.
    pub last: Index,
    /// The last entry of its log that is on its disk.
    pub durable: Index,
    /// The last entry before its log.
    pub base: Index,
    /// The term of its last entry.
    pub last_term: Term,
    /// The cluster time of its last entry.
    pub cluster_time: ClusterTime,
    /// The last tick with the time of day that it has appended. Cluster time may have stood still before it.
    pub clock_set_at: Index,
    /// The configuration in force.
    pub membership: Membership,
    /// The number of open requests.
    pub waiting: u64,
    /// True if it may neither vote nor start an election, because the end of its log is uncertain.
    pub uncertain: bool,
    /// True if its disk is full, or has only the reserve for deletions left.
    pub disk_full: bool,
    /// The progress of the other members. Only a leader knows it.
    pub peers: BTreeMap<NodeId, PeerStatus>,
}

/// What a leader knows of another member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    /// The last entry on its disk.
    pub matched: Index,
    /// The next entry to send.
    pub next: Index,
    /// How entries are sent: `probe`, `replicate` or `snapshot`.
    pub state: &'static str,
    /// True if it has responded within an election timeout.
    pub recently_active: bool,
}

/// How a replica responds to a vote or pre-vote request, and why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VoteDecision {
    /// The vote is granted.
    Granted,
    /// The request is of an earlier term.
    EarlierTerm,
    /// A leader is active, so no election is needed (thesis §4.2.3). A vote request then gets no response at all.
    LeaderActive,
    /// The replica follows a leader of the same term.
    FollowsLeader,
    /// The replica has voted for another candidate in this term (§5.2).
    AlreadyVoted(NodeId),
    /// The end of the replica's log is uncertain, or a snapshot is replacing the log.
    LogUncertain,
    /// The replica's log is more up-to-date than the candidate's (§5.4.1).
    LogNotUpToDate {
        /// The last entry of the replica's log.
        own_last: EntryId,
        /// The last entry of the candidate's log.
        candidate_last: EntryId,
    },
}

/// Why a leader steps down although it has not heard of a newer leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepDownReason {
    /// No quorum has responded within an election timeout.
    NoQuorum,
    /// Its disk has not finished a write for too long.
    DiskStalled,
}
