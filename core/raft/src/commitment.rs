//! What happens to committed entries: they are applied, then flushed with the tables, then compacted from the log.

use alloc::{collections::VecDeque, vec::Vec};

use kernel::{ClusterTime, Effect, Entry, FetchOutcome, Index, Record};

use crate::{
    durability::LogChange,
    image::image,
    node::{FetchPurpose, Raft},
    progress::Progress,
};

/// The most bytes of entries that were passed to the state machine and are not yet applied.
const APPLYING_BYTES_MAX: u64 = 8 * 1024 * 1024;

/// The entries that the state machine is applying.
#[derive(Clone, Debug)]
pub(crate) struct ApplyPipeline {
    /// The last entry that was passed to the state machine, as in etcd's `raftLog`.
    pub(crate) applying: Index,
    in_flight: VecDeque<(Index, u64)>,
    bytes: u64,
}

impl ApplyPipeline {
    /// An empty pipeline after the entry `applying`.
    pub(crate) const fn new(applying: Index) -> Self {
        Self { applying, in_flight: VecDeque::new(), bytes: 0 }
    }

    fn push(&mut self, entries: &[Entry]) {
        let last = entries.last().expect("at least one entry is handed to the applier").index();
        let bytes = entries.iter().map(Entry::size).sum();
        assert_eq!(entries[0].index(), self.applying.next(), "entries are applied in order");
        self.in_flight.push_back((last, bytes));
        self.bytes += bytes;
        self.applying = last;
    }

    fn complete(&mut self, through: Index) {
        while let Some((_, bytes)) = self.in_flight.pop_front_if(|(last, _)| *last <= through) {
            self.bytes -= bytes;
        }
        assert_eq!(
            self.bytes == 0,
            self.in_flight.is_empty(),
            "only entries in flight take room in the pipeline"
        );
    }

    const fn has_room(&self) -> bool {
        self.bytes < APPLYING_BYTES_MAX
    }
}

impl Raft {
    /// Passes committed entries to the state machine.
    pub(crate) fn apply_committed(&mut self) {
        while self.pipeline.applying < self.hard_state.commit
            && self.pipeline.has_room()
            && self.pending_snapshot.is_none()
        {
            let first = self.pipeline.applying.next();
            let bytes_max = self.config.batch_bytes_max;
            match self.log.cached(first, self.hard_state.commit, bytes_max) {
                Some(entries) => self.apply_entries(entries),
                None => {
                    let is_fetching = self
                        .fetches
                        .values()
                        .any(|purpose| *purpose == FetchPurpose::Apply { first });
                    if !is_fetching {
                        self.fetch(
                            FetchPurpose::Apply { first },
                            first,
                            self.hard_state.commit,
                            bytes_max,
                        );
                    }
                    return;
                }
            }
        }
    }

    fn apply_entries(&mut self, entries: Vec<Entry>) {
        let last = entries.last().map(Entry::id).expect("at least one entry is applied");
        assert!(last.index <= self.hard_state.commit, "only committed entries are applied");
        self.pipeline.push(&entries);
        for origin in entries.iter().filter_map(Entry::origin) {
            if origin.peer == self.me {
                // From now on, the state machine responds to the request.
                self.tickets.end(origin.ticket);
            }
        }
        self.end_lost_requests(last.term);
        self.emit(Effect::Apply { entries });
    }

    pub(crate) fn on_fetched_to_apply(&mut self, first: Index, outcome: FetchOutcome) {
        let is_wanted = first == self.pipeline.applying.next() && self.pending_snapshot.is_none();
        if let FetchOutcome::Entries(mut entries) = outcome
            && is_wanted
        {
            entries.retain(|entry| entry.index() <= self.hard_state.commit);
            let matches_log = entries.iter().all(|entry| self.log.contains(entry.id()));
            assert!(
                matches_log && !entries.is_empty(),
                "entries read from disk match the log in memory"
            );
            self.apply_entries(entries);
        }
        self.schedule_work();
    }

    /// Handles the state machine's report of how far it has applied and flushed entries.
    pub(crate) fn on_applied(
        &mut self,
        index: Index,
        durable: Index,
        next_deadline: Option<ClusterTime>,
    ) {
        if self
            .pending_snapshot
            .as_ref()
            .is_some_and(|pending_snapshot| pending_snapshot.covers(index))
        {
            // The applier has already switched to the snapshot's tables, so this report is ignored. `SnapshotInstalled`
            // will follow.
            return;
        }
        assert!(
            index <= self.pipeline.applying,
            "only entries handed to the applier are reported as applied"
        );
        assert!(
            durable <= self.flush_limit.max(self.flushed),
            "tables are flushed at most up to the flush limit"
        );
        assert!(durable <= index, "only applied entries are flushed to the tables");
        if self.applied < self.wall_clock.logged_at && !self.reads.is_empty() {
            self.schedule_work();
        }
        self.applied = self.applied.max(index);
        self.flushed = self.flushed.max(durable);
        self.next_deadline = next_deadline;
        self.pipeline.complete(index);
        self.compact();
        self.evict();
        if self.pipeline.applying < self.hard_state.commit {
            self.schedule_work();
        }
    }

    /// Removes entries from memory that are on disk and applied, except those kept for slow members.
    pub(crate) fn evict(&mut self) {
        let through = self.applied.min(self.durability.durable_index());
        self.log.evict(through, self.config.cache_bytes);
    }

    /// Allows the tables to be flushed as far as the log is durable. After a crash, the tables must not be ahead of the
    /// log (B40).
    pub(crate) fn allow_flush(&mut self) {
        let through = self.durability.durable_index().min(self.hard_state.commit);
        if through > self.flush_limit {
            self.flush_limit = through;
            self.emit(Effect::AllowFlush { through });
        }
        self.evict();
    }

    /// Compacts the log: removes the entries that the durable tables contain, except a tail that saves slow members a
    /// snapshot.
    pub(crate) fn compact(&mut self) {
        if self.pending_snapshot.is_some() {
            return;
        }

        // Cut as far as the tables are flushed, but keep what a member that is catching up still needs.
        let retain_bytes = self.config.retain_bytes;
        let find_cut_point = |(through, retain_bytes): (Index, u64)| {
            self.log.find_cut_point(through.min(self.log_needed_after()), retain_bytes)
        };
        let limits = self.short_log_limits().into_iter().chain([(self.flushed, retain_bytes)]);
        let cut_point =
            limits.filter_map(find_cut_point).max_by_key(|cut_point| cut_point.id.index);

        // Such a member cannot make the log grow without bound.
        let backlog_bytes = retain_bytes.saturating_add(self.config.snapshot_backlog_bytes);
        let Some(cut_point) =
            cut_point.or_else(|| self.log.find_cut_point(self.flushed, backlog_bytes))
        else {
            return;
        };
        assert!(
            cut_point.id.index <= self.flushed,
            "the durable tables contain all compacted entries"
        );

        let membership = self.history.as_of(cut_point.id.index).clone();
        self.log.compact(cut_point);
        self.history.compact(cut_point.id.index);
        let record = Record::Compact {
            through: cut_point.id,
            cluster_time: cut_point.cluster_time,
            membership,
        };
        self.persist(LogChange::default(), alloc::vec![record]);
    }

    /// The entries after this one are needed by members that are receiving a snapshot, or have just received one. If
    /// they were compacted, such a member would need one snapshot after another.
    fn log_needed_after(&self) -> Index {
        let peers =
            self.leader_state().into_iter().flat_map(|leader_state| leader_state.peers.values());
        let is_active = |peer: &&Progress| {
            self.now.since(peer.last_contact) <= self.config.election_timeout_max
        };
        let needed = peers.filter(is_active).filter_map(|peer| peer.log_kept_after);
        needed.min().unwrap_or(Index(u64::MAX))
    }

    /// True if entries arrive faster than they can be written or applied.
    pub(crate) const fn is_overloaded(&self) -> bool {
        self.log.cached_bytes() > self.config.cache_bytes + self.config.waiting_bytes_max
    }
}

image!(struct ApplyPipeline { applying, in_flight, bytes });
