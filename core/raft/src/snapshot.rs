//! Snapshots, for members that need entries which are no longer in the log (§7).
//!
//! The tables themselves are sent outside of this crate. The node decides when to send them, and what to do with
//! received ones. One record in the log replaces both the old log and the old tables by the snapshot. The snapshot is
//! acknowledged only once that record is durable.

use alloc::vec;

use kernel::{Effect, Generation, Index, NodeId, PeerId, PersistNumber, Record, SnapshotMeta};

use crate::{
    commitment::ApplyPipeline,
    durability::LogChange,
    image::image,
    message::{AppendOutcome, MessageBody},
    node::{Raft, RoleState},
    progress::ProgressState,
};

/// A received snapshot that is being installed.
#[derive(Clone, Debug)]
pub(crate) struct PendingSnapshot {
    meta: SnapshotMeta,
    generation: Generation,
    /// The write with the record that switches to the snapshot.
    after: PersistNumber,
    /// True once the state machine was asked to install it.
    is_install_requested: bool,
}

impl PendingSnapshot {
    /// True if only this snapshot can contain the entry at `index`.
    pub(crate) fn covers(&self, index: Index) -> bool {
        index >= self.meta.last.index
    }
}

impl Raft {
    /// Installs a received snapshot, if it is ahead of the commit index.
    pub(crate) fn on_snapshot_ready(&mut self, meta: SnapshotMeta, generation: Generation) {
        if meta.last.index <= self.hard_state.commit || self.pending_snapshot.is_some() {
            return;
        }
        if meta.last.term > self.hard_state.term || matches!(self.role_state, RoleState::Leader(_))
        {
            return;
        }
        if self.log.contains(meta.last) {
            // The log already has the snapshot's last entry, and maybe acknowledged ones after it, so it is kept (B18).
            self.commit_to(meta.last.index);
            return;
        }
        // The log lacks the snapshot's last entry, so none of its later entries is committed and it can be discarded.
        self.log.reset(meta.last, meta.cluster_time);
        self.history.reset(meta.last.index, meta.membership.clone());
        self.hard_state.commit = meta.last.index;
        self.fetches.clear();
        let change = LogChange { truncate_from: Some(Index(1)), ends_at: Some(meta.last.index) };
        let after = self.persist(change, vec![Record::Snapshot { meta: meta.clone(), generation }]);
        self.pending_snapshot =
            Some(PendingSnapshot { meta, generation, after, is_install_requested: false });
        self.acknowledge_snapshot();
    }

    fn acknowledge_snapshot(&mut self) {
        let leader: Option<PeerId> = match &self.role_state {
            RoleState::Follower(follower_state) => follower_state.leader,
            _ => None,
        };
        if let Some(leader) = leader {
            let outcome = AppendOutcome::Accepted { matched: self.hard_state.commit };
            self.send_after_persist(
                leader.node,
                MessageBody::AppendReply { to_incarnation: leader.incarnation, outcome },
            );
        }
    }

    /// Installs the snapshot once its record is durable.
    pub(crate) fn install_if_durable(&mut self) {
        let finished = self.durability.finished();
        let Some(pending_snapshot) = &mut self.pending_snapshot else {
            return;
        };
        if pending_snapshot.after <= finished && !pending_snapshot.is_install_requested {
            pending_snapshot.is_install_requested = true;
            let meta = pending_snapshot.meta.clone();
            let generation = pending_snapshot.generation;
            self.emit(Effect::InstallSnapshot { meta, generation });
        }
    }

    /// Continues after the tables have become those of the snapshot.
    pub(crate) fn on_snapshot_installed(&mut self, index: Index) {
        let Some(pending) = self.pending_snapshot.take() else {
            return;
        };
        assert_eq!(pending.meta.last.index, index, "only one snapshot is installed at a time");
        self.forget_forwarded(pending.meta.last.term);
        self.pipeline = ApplyPipeline::new(index);
        self.applied = index;
        self.flushed = index;
        self.flush_limit = self.flush_limit.max(index);
        self.schedule_work();
    }

    /// Continues with entries after a snapshot was delivered, or plans another one.
    pub(crate) fn on_snapshot_sent(&mut self, to: NodeId, delivered: Option<Index>) {
        let last = self.log.last().index;
        self.update_progress(to, |progress| {
            if progress.state != ProgressState::Snapshot {
                return;
            }
            match delivered {
                Some(index) => progress.become_probe(index.next().min(last.next())),
                None => progress.abort_snapshot(),
            }
        });
        self.schedule_work();
    }
}

image!(struct PendingSnapshot { meta, generation, after, is_install_requested });
