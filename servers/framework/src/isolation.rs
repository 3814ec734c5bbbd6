//! [`Isolation`]: why a running node is out of contact with its cluster.
//!
//! An isolated node must never name a leader that it does not hear, or return a definite error that is based on its own
//! member list. It must still report its status and that list, marked with the reason for the isolation, because
//! operators need both most when a cluster has no majority.

use std::sync::{PoisonError, atomic::Ordering};

use crate::{error::ApiError, node_server::CommonServer};

/// Why a node cannot tell who leads its cluster, or who is a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// Other members have found that its data folder was lost or replaced with an old copy, or they run on old copies.
    Fenced,
    /// A majority has confirmed that it is no longer a member.
    Removed,
    /// The node was started to join one cluster, but has stored the id of a different cluster.
    WrongCluster,
    /// It is partitioned from the leader, or there is no leader.
    NoLeader,
}

impl Isolation {
    /// The value of the field `isolation` in `GET /status` and `GET /members`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Fenced => "fenced",
            Self::Removed => "removed",
            Self::WrongCluster => "wrong-cluster",
            Self::NoLeader => "no-leader",
        }
    }

    /// Parses a value of the field `isolation`.
    #[must_use]
    pub fn of_name(name: &str) -> Option<Self> {
        let all = [Self::Fenced, Self::Removed, Self::WrongCluster, Self::NoLeader];
        all.into_iter().find(|isolation| isolation.name() == name)
    }

    /// What has happened to the node with this name, as a sentence.
    #[must_use]
    pub fn problem(self, name: &str) -> String {
        match self {
            Self::Fenced => {
                format!("{name} is fenced, because a data folder was lost or is an old copy.")
            }
            Self::Removed => {
                format!("{name} was removed from the cluster, or the members have forgotten it.")
            }
            Self::WrongCluster => format!("{name} has joined the wrong cluster."),
            Self::NoLeader => format!("{name} has no contact with a leader."),
        }
    }
}

impl CommonServer {
    /// Why the node is out of contact with its cluster; `None` while it has a leader that it can reach. A node of a
    /// leaderless system is isolated only if it is fenced: see also [`Exclusion`](crate::Exclusion).
    #[must_use]
    pub fn isolation(&self) -> Option<Isolation> {
        if self.node.bootstrap().is_fenced {
            return Some(Isolation::Fenced);
        }
        let has_leader = self.node.replica()?.status().leader.is_some();
        if has_leader && !self.is_leader_unreachable.load(Ordering::Relaxed) {
            return None;
        }
        Some(*self.leaderless_cause.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The node's isolation, if it lasts until an operator acts.
    #[must_use]
    pub fn permanent_isolation(&self) -> Option<Isolation> {
        self.isolation().filter(|isolation| *isolation != Isolation::NoLeader)
    }

    /// Records what other nodes have revealed about why this node has no leader. True if the cause has changed.
    pub fn set_leaderless_cause(&self, cause: Isolation) -> bool {
        let mut current = self.leaderless_cause.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::replace(&mut *current, cause) != cause
    }

    /// Replaces the advice to wait for a leader if waiting cannot help. The error's code stays the same.
    pub(crate) fn explain_isolation(&self, error: ApiError) -> ApiError {
        if error.code() != "no_leader" {
            return error;
        }
        let Some(isolation) = self.permanent_isolation() else {
            return error;
        };
        let problem = isolation.problem("This node");
        ApiError::unavailable(
            "no_leader",
            format!("{problem} Use another node. `archipel doctor` says what to do."),
        )
    }
}
