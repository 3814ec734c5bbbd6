//! The initial state of a new log.

use kernel::{ClusterTime, EntryId, Generation, GroupId, HardState, Membership};

use crate::batch::LogState;

/// The state before the first entry of a new log. The default is an empty replica without members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InitialState {
    /// Term and vote.
    pub hard_state: HardState,
    /// The entry just before the first entry of the log.
    pub base: EntryId,
    /// The cluster time of that entry.
    pub base_cluster_time: ClusterTime,
    /// The membership as of that entry.
    pub membership: Membership,
    /// The generation of the tables that belongs to the log.
    pub generation: Generation,
}

impl InitialState {
    pub(crate) fn into_log_state(self, group: GroupId) -> LogState {
        let Self { hard_state, base, base_cluster_time, membership, generation } = self;
        let last = base;
        LogState {
            group,
            hard_state,
            base,
            base_cluster_time,
            membership,
            generation,
            last,
            uncertain_until: None,
        }
    }
}
