//! Disk space: a group refuses commands that add data while its leader is short of space, or while the members with
//! enough space are not a quorum.
//!
//! A follower cannot refuse individual entries. If it accepted new data until its disk was full, it could not store the
//! deletions that follow. So a member that is short of space sends a *notice* with each heartbeat or heartbeat
//! response, and the member that a client calls refuses the command
//! ([`Node::limited_command`](kernel::Node::limited_command)).
//!
//! A leader without room transfers leadership if the members with room are a quorum. A full node may still be elected,
//! because it can be the only one with all committed entries.
//!
//! A leader puts the limits of its disk into a tick before it appends commands, and again when they have changed. So
//! all replicas refuse the same commands whose results do not fit.
//!
//! The notice is a `ForwardReply` to incarnation 0, which no process has, so earlier versions ignore it.

use alloc::{collections::BTreeMap, vec};

use kernel::{
    DiskLimits, DiskSpace, EntryKind, Incarnation, Index, Instant, NodeId, Refusal, Term, Ticket,
    Wire,
};

use crate::{
    image::image,
    leader::NewEntry,
    message::{ForwardOutcome, MessageBody},
    node::Raft,
    quorum,
};

/// The incarnation to which space notices are addressed. No process has it.
pub(crate) const NOTICE: Incarnation = Incarnation(0);

/// A notice encodes its space level as one of these tickets.
const LOW: Ticket = Ticket(0);
const SCARCE: Ticket = Ticket(1);

/// The most bytes of entries that a follower with little space keeps, in case it becomes the leader.
const SHORT_RETAIN_BYTES_MAX: u64 = 4 << 20;

/// The space on the disks of the group.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupSpace {
    pub(crate) own: DiskSpace,
    notices: BTreeMap<NodeId, Notice>,
    /// The limits of this replica's disk.
    pub(crate) limits: Option<DiskLimits>,
    /// The last limits that this replica has logged, and the term in which it logged them.
    logged_limits: Option<(Term, DiskLimits)>,
}

#[derive(Clone, Copy, Debug)]
struct Notice {
    level: DiskSpace,
    expires_at: Instant,
}

impl Raft {
    /// The level that decides which commands this replica accepts from its clients.
    pub(crate) fn effective_space(&self) -> DiskSpace {
        if self.space.notices.is_empty() {
            return self.space.own;
        }
        let level_of = |node: NodeId| self.reported_space(node);
        let of_others = if self.leader_state().is_some() {
            let lacks_quorum = |level: &DiskSpace| {
                !quorum::has_quorum(self.membership(), |node| level_of(node) < *level)
            };
            [DiskSpace::Scarce, DiskSpace::Low].into_iter().find(lacks_quorum)
        } else {
            self.leader().map(level_of)
        };
        self.space.own.max(of_others.unwrap_or_default())
    }

    /// The space level that another member has reported; ample once its notice has expired.
    fn reported_space(&self, node: NodeId) -> DiskSpace {
        let notice = self.space.notices.get(&node).filter(|notice| self.now < notice.expires_at);
        notice.map_or(DiskSpace::Ample, |notice| notice.level)
    }

    /// True unless another member has reported that it refuses growth.
    pub(crate) fn has_room_at(&self, node: NodeId) -> bool {
        self.reported_space(node) < DiskSpace::Low
    }

    /// The level of this replica's disk. Under a quota, its log can be full although the disk seems to have space.
    fn own_space(&self) -> DiskSpace {
        if self.disk_full { self.space.own.max(DiskSpace::Low) } else { self.space.own }
    }

    /// Transfers leadership from a leader without room, once a successor with room has been available for a whole
    /// election timeout. The wait lets the notices of other full members arrive, and lets the leader serve the requests
    /// that a failed transfer has delayed.
    pub(crate) fn transfer_if_full(&mut self) {
        let successor = self.successor_with_room();
        let now = self.now;
        let after_timeout = now.after(self.config.election_timeout_max);
        let Some(leader_state) = self.leader_state_mut() else { return };
        let transfer_at = leader_state.full_transfer_at.take().unwrap_or(after_timeout);
        match successor {
            Some(to) if transfer_at <= now => self.transfer_to(to, None),
            Some(_) => leader_state.full_transfer_at = Some(transfer_at),
            None => {}
        }
    }

    /// The voter that should take over, if this leader has no room and a quorum of voters is active and has room.
    fn successor_with_room(&self) -> Option<NodeId> {
        let leader_state = self.leader_state()?;
        if self.own_space() < DiskSpace::Low || leader_state.transfer.is_some() {
            return None;
        }
        let can_store = |node: NodeId| {
            self.has_room_at(node)
                && leader_state.peers.get(&node).is_some_and(|peer| {
                    self.now.since(peer.last_contact) < self.config.election_timeout_max
                })
        };
        if !quorum::has_quorum(self.membership(), can_store) {
            return None;
        }
        let voters = self.membership().voters.iter().copied().filter(|node| can_store(*node));
        voters.max_by_key(|node| leader_state.peers[node].matched)
    }

    /// Appends a tick with the limits of this leader's disk, unless the log has them already.
    pub(crate) fn log_changed_limits(&mut self) {
        let Some(limits) = self.space.limits else { return };
        let current = (self.hard_state.term, limits);
        if self.space.logged_limits.replace(current) != Some(current) {
            let index = self.log.last().index.next();
            let tick = self.make_entry(NewEntry::of(EntryKind::Tick), &limits.to_bytes(), index);
            self.append(None, vec![tick]);
        }
    }

    /// Makes the leader log its limits again. This is needed after an entry that may raise the group's format, because
    /// earlier formats ignore limits.
    pub(crate) const fn forget_logged_limits(&mut self) {
        self.space.logged_limits = None;
    }

    /// Sends a notice to a member if space is short. A leader reports the group's level, and a follower its own.
    pub(crate) fn send_space_notice(&mut self, to: NodeId) {
        let is_leader = self.leader_state().is_some();
        let ticket = match if is_leader { self.effective_space() } else { self.own_space() } {
            DiskSpace::Ample | DiskSpace::Tight => return,
            DiskSpace::Low => LOW,
            DiskSpace::Scarce => SCARCE,
        };
        let outcome = ForwardOutcome::Refused(Refusal::DiskFull);
        self.send(to, MessageBody::ForwardReply { to_incarnation: NOTICE, ticket, outcome });
    }

    pub(crate) fn on_space_notice(&mut self, from: NodeId, ticket: Ticket) {
        let level = if ticket == SCARCE { DiskSpace::Scarce } else { DiskSpace::Low };
        let expires_at = self.now.after(2 * self.config.election_timeout_max);
        self.space.notices.insert(from, Notice { level, expires_at });
    }

    /// How far to compact the log while space is short: the last entry that may be removed, and how many bytes of
    /// entries must be kept. A leader keeps the entries that its members lack for as long as it can, because they may
    /// have no space for a snapshot.
    pub(crate) fn short_log_limits(&self) -> Option<(Index, u64)> {
        if self.space.own == DiskSpace::Ample {
            return None;
        }
        if self.disk_full || self.space.own == DiskSpace::Scarce {
            return Some((self.flushed, 0));
        }
        let Some(leader_state) = self.leader_state() else {
            return Some((self.flushed, SHORT_RETAIN_BYTES_MAX.min(self.config.retain_bytes / 16)));
        };
        let matched = leader_state.peers.values().map(|progress| progress.matched);
        Some((matched.fold(self.flushed, Index::min), 0))
    }
}

image!(struct GroupSpace { own, notices, limits, logged_limits });

image!(struct Notice { level, expires_at });
