//! Invariants of a replica that hold after each input.

use kernel::Role;

use crate::node::{Raft, RoleState};

impl Raft {
    pub(crate) fn check_invariants(&self) {
        self.log.check();
        self.check_order();
        match &self.role_state {
            RoleState::Leader(_) => self.check_leader(),
            RoleState::Candidate(_) => {
                assert_eq!(
                    self.hard_state.vote,
                    Some(self.me.node),
                    "a candidate has voted for itself"
                );
            }
            RoleState::Follower(_) | RoleState::PreCandidate(_) => {}
        }
        if let RoleState::PreCandidate(_) | RoleState::Candidate(_) = self.role_state {
            assert!(self.leader().is_none(), "a candidate follows no leader");
        }
    }

    /// Asserts the order of the indexes: flushed, applied, applying, committed, last.
    fn check_order(&self) {
        let commit = self.hard_state.commit;
        let last = self.log.last().index;
        assert!(self.log.base().index <= commit, "only committed entries are compacted");
        assert!(commit <= last, "the log contains all committed entries");
        assert!(
            self.log.last().term <= self.hard_state.term,
            "the log has no entry of a later term than the current one"
        );
        assert!(self.durability.durable_index() <= last, "durable entries are in the log");

        // While a snapshot is being installed, the log is already ahead of the tables.
        if self.pending_snapshot.is_none() {
            assert!(self.flushed <= self.applied, "only applied entries are flushed to the tables");
            assert!(
                self.applied <= self.pipeline.applying,
                "applied entries were handed to the applier"
            );
            assert!(self.pipeline.applying <= commit, "only committed entries are applied");
            assert!(
                self.log.base().index <= self.flushed,
                "the durable tables contain all compacted entries"
            );
        }

        assert_eq!(
            (self.persisted_hard_state.term, self.persisted_hard_state.vote),
            (self.hard_state.term, self.hard_state.vote),
            "a changed term or vote is persisted with the input that changed it"
        );
        assert!(
            !self.is_all_durable() || self.durability.durable_index() == last,
            "the whole log is durable when no write is in flight"
        );
    }

    /// Asserts that the hard state may replace the one that was written last (figure 2).
    pub(crate) fn check_hard_state_change(&self) {
        let before = self.persisted_hard_state;
        let after = self.hard_state;
        assert!(after.term >= before.term, "the term only increases");
        assert!(after.commit >= before.commit, "the commit index only increases");
        assert!(
            after.term > before.term || before.vote.is_none() || after.vote == before.vote,
            "a vote is not changed within its term"
        );
    }

    fn check_leader(&self) {
        let Some(leader_state) = self.leader_state() else {
            unreachable!("only called for a leader");
        };
        assert_eq!(self.role(), Role::Leader, "a replica with leader state has the leader role");
        let last = self.log.last().index;
        for (node, progress) in &leader_state.peers {
            assert!(*node != self.me.node, "a leader does not send to itself");
            assert!(
                progress.matched < progress.next,
                "{node}: acknowledged entries are not sent again"
            );
            assert!(
                progress.next <= last.next(),
                "{node}: the next index to send is at most one after the log's end"
            );
        }
        let members = self.membership().members.keys().filter(|node| **node != self.me.node);
        assert!(
            members.eq(leader_state.peers.keys()),
            "a leader tracks the progress of exactly the other members"
        );
    }
}
