//! Divergence: a leader's message shows that the cluster has forgotten votes or committed entries.
//!
//! Raft assumes that disks keep what they have stored. If most members are restored from copies of their data folders,
//! they can elect a leader that lacks committed entries, or a second leader for a term. A replica that still has the
//! lost history can see the contradiction. It stops without changing its log, which may be the only one with the newest
//! writes.
//!
//! Two leaders of one term create different entries with the same term and index, which the check of `AppendEntries`
//! takes for equal (§5.3). So a leader sends its [`Lineage`] before each probe of a member's log and each snapshot.
//! Leaders without a clock can begin a term with identical entries, so a leader also sends the *fingerprint* of the
//! entry that it probes.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use kernel::{
    DiskSpace, Entry, EntryId, FatalError, Generation, Incarnation, Index, Lineage, NodeId, PeerId,
    SnapshotMeta, Ticket, Wire, checksum::crc32c,
};

use crate::{
    durability::LogChange,
    message::{ForwardOutcome, MessageBody},
    node::{Raft, RoleState},
};

/// A fingerprint is sent as the response to a forwarded request of this incarnation. No process has it, so versions up
/// to 0.5.0 ignore the message. The ticket is the entry's checksum, and the response is its id.
const FINGERPRINT: Incarnation = Incarnation(u64::MAX);

/// A lineage is sent in the same way, as the response.
const LINEAGE: Incarnation = Incarnation(u64::MAX - 1);

/// How long a replica has written nothing before it spends a flush on its commit index.
const IDLE_TIME: Duration = Duration::from_secs(1);

impl Raft {
    pub(crate) fn send_lineage(&mut self, to: NodeId) {
        let outcome = ForwardOutcome::Done(self.lineage.to_bytes());
        self.send(
            to,
            MessageBody::ForwardReply { to_incarnation: LINEAGE, ticket: Ticket(0), outcome },
        );
    }

    /// Sends the fingerprint of the entry at `index`, if that is in memory.
    pub(crate) fn send_fingerprint(&mut self, to: NodeId, index: Index) {
        let Some(entry) = self.cached_entry(index) else { return };
        let body = MessageBody::ForwardReply {
            to_incarnation: FINGERPRINT,
            ticket: fingerprint(entry),
            outcome: ForwardOutcome::Done(entry.id().to_bytes()),
        };
        self.send(to, body);
    }

    /// Writes the commit index of an idle replica. It is otherwise written only with the next entry, so after a crash
    /// the last committed entries would pass for uncommitted ones, which a leader may replace.
    pub(crate) fn persist_commit_if_idle(&mut self) {
        let is_idle = self.now >= self.persisted_at.after(IDLE_TIME);
        let has_room = !self.disk_full && self.space.own == DiskSpace::Ample;
        let is_outdated = self.persisted_hard_state.commit < self.hard_state.commit;
        if self.config.detects_divergence && is_outdated && is_idle && has_room && !self.is_stopped
        {
            self.persist(LogChange::default(), Vec::new());
        }
    }

    /// The evidence, if a message of the current term contradicts what this replica has stored or observed.
    pub(crate) fn find_divergence(&self, from: PeerId, body: &MessageBody) -> Option<String> {
        match body {
            MessageBody::Heartbeat { .. } => self.find_second_leader(from),
            MessageBody::Append { previous, entries, .. } => self
                .find_second_leader(from)
                .or_else(|| self.find_contradicted_entry(*previous, entries)),
            MessageBody::ForwardReply {
                to_incarnation: FINGERPRINT,
                ticket,
                outcome: ForwardOutcome::Done(id),
            } => self.find_namesake(EntryId::from_bytes(id.clone()).ok()?, *ticket),
            MessageBody::ForwardReply {
                to_incarnation: LINEAGE,
                outcome: ForwardOutcome::Done(lineage),
                ..
            } => self.find_fork(&Lineage::from_bytes(lineage.clone()).ok()?),
            _ => None,
        }
    }

    /// Passes on a received snapshot, unless installing it would destroy committed entries.
    pub(crate) fn on_snapshot_received(
        &mut self,
        meta: SnapshotMeta,
        generation: Generation,
        lineage: Lineage,
    ) {
        if meta.last.index > self.hard_state.commit
            && let Some(evidence) =
                self.find_earlier_snapshot(&meta).or_else(|| self.find_fork(&lineage))
        {
            return self.fail(FatalError::Diverged(evidence));
        }
        let base = self.log.base();
        self.on_snapshot_ready(meta, generation);
        let has_replaced_log = self.log.base() != base;
        if has_replaced_log {
            self.lineage = lineage;
        }
    }

    fn find_fork(&self, leaders_lineage: &Lineage) -> Option<String> {
        let index = self.hard_state.commit;
        let committed = EntryId { term: self.log.term_at(index)?, index };
        self.lineage.find_fork(committed, leaders_lineage)
    }

    /// Snapshots of older formats have no lineage. But cluster time never decreases within a log, and a cluster that
    /// was rolled back counts on from an earlier time.
    fn find_earlier_snapshot(&self, snapshot: &SnapshotMeta) -> Option<String> {
        let commit = self.hard_state.commit;
        (snapshot.cluster_time < self.log.cluster_time_at(commit)?).then(|| {
            format!(
                "this node has committed the entries up to {commit}, but the snapshot {} is of an earlier time",
                snapshot.last
            )
        })
    }

    /// A term has one leader (§5.2), and a leader that restarts cannot win its term again.
    fn find_second_leader(&self, from: PeerId) -> Option<String> {
        let leader = match &self.role_state {
            RoleState::Leader(_) => self.me,
            RoleState::Follower(follower_state) => follower_state.leader?,
            RoleState::PreCandidate(_) | RoleState::Candidate(_) => return None,
        };
        (leader != from).then(|| format!("two leaders in term {}", self.hard_state.term))
    }

    fn find_contradicted_entry(&self, previous: EntryId, entries: &[Entry]) -> Option<String> {
        let mut ids = core::iter::once(previous).chain(entries.iter().map(Entry::id));
        if let Some(id) = ids.find(|id| self.contradicts_commit(*id)) {
            return Some(format!(
                "this node has committed the entries up to {}, but its leader has another one at index {}",
                self.hard_state.commit, id.index
            ));
        }
        let mut before = previous;
        for entry in entries {
            let is_compacted = entry.index() < self.log.base().index;
            if !is_compacted && !self.log.contains(entry.id()) {
                return self.find_earlier_time(before, entry);
            }
            if let Some(evidence) = self.find_namesake(entry.id(), fingerprint(entry)) {
                return Some(evidence);
            }
            before = entry.id();
        }
        None
    }

    /// Every leader has all committed entries (§5.4.3). Terms never decrease within a log, so even a compacted entry
    /// cannot have been of a later term than the start of the log.
    fn contradicts_commit(&self, id: EntryId) -> bool {
        if id.index > self.hard_state.commit {
            return false;
        }
        match self.log.term_at(id.index) {
            Some(term) => term != id.term,
            None => id.term > self.log.base().term,
        }
    }

    /// Entries with the same term and index have the same content (§5.3).
    fn find_namesake(&self, id: EntryId, leaders_fingerprint: Ticket) -> Option<String> {
        let own = self.cached_entry(id.index)?;
        (own.id() == id && fingerprint(own) != leaders_fingerprint).then(|| two_entries(id))
    }

    /// Cluster time never decreases within a log. If it would, the leader has another entry `previous` than this
    /// replica.
    fn find_earlier_time(&self, previous: EntryId, next: &Entry) -> Option<String> {
        let time = self.log.cluster_time_at(previous.index)?;
        (self.log.contains(previous) && next.cluster_time() < time).then(|| two_entries(previous))
    }

    fn cached_entry(&self, index: Index) -> Option<&Entry> {
        if index > self.log.last().index {
            return None;
        }
        self.log.cached_range(index, index)?.next()
    }
}

fn fingerprint(entry: &Entry) -> Ticket {
    Ticket(crc32c(entry.frame()).into())
}

fn two_entries(id: EntryId) -> String {
    format!("this node and its leader have two different entries {id}")
}
