//! Applies committed entries to the tables, responds to their requests, and provides read views.
//!
//! ```text
//!   Effect::Apply ─▶ apply ─▶ Response, Forgotten,  for tickets of this incarnation of this replica
//!                          ─▶ ReadReady             for reads that waited for this index
//!                          ─▶ Applied               for the node
//!   Effect::AllowFlush ─▶ allow_flush
//!                       flush ─▶ to the storage ─▶ finish_flush ─▶ Applied
//!   Effect::InstallSnapshot ─▶ install ─▶ ReadReady, Applied
//! ```
//! The durable tables are never ahead of the durable log. Writes are frozen when there are enough of them, but flushed
//! only once the log is durable that far.
//!
//! An entry that exceeds its work limit ([`WORK_MAX`](kernel::tables::WORK_MAX)) is rolled back and refused by every
//! replica. So is a command that exceeds the [`DiskLimits`](kernel::DiskLimits) in the log.
//!
//! A [`FatalError`] stops the applier. The faulty entry may be applied in part, so the applier neither responds nor
//! reads nor flushes any more. The durable tables and the log are still correct.

mod checkpoint;
mod growth_limit;
mod short;
#[cfg(test)]
mod tests;
mod work_limit;

use alloc::{collections::BTreeMap, format, sync::Arc, vec::Vec};
use core::time::Duration;

use bytes::Bytes;
use kernel::{
    AppliedResponses, ClusterTime, DurableView, Entry, EntryId, EntryKind, FatalError,
    FormatVersion, Index, Lineage, Membership, Origin, PeerId, ReadView, Refusal, SnapshotMeta,
    StateMachine, Tables, TablesMeta, Ticket, Wire, apply_if, lineage::LINEAGE_SINCE,
    space::DISK_LIMITS_SINCE, tables::Flush, wall_clock,
};

use crate::{
    formats,
    sessions::{DuplicateCheck, Sessions},
    space_gauge::{AppliedSizes, SESSION_BYTES_MAX},
};
use growth_limit::{GrowthLimit, ResultFit};
pub use short::{SHORT_WORK_MAX, ShortLimits, ShortProgress};
use work_limit::WorkLimit;

/// From this format on, the storage may contain sorted runs. Until then, a node can be downgraded to a version without
/// them.
const HAS_SORTED_RUNS: FormatVersion = FormatVersion(12);

/// The default of [`Applier::set_flush_bytes`].
pub const FLUSH_BYTES: u64 = 16 << 20;

/// A flush also starts once the applied entries total this many times the flush threshold for writes.
const LOG_TO_TABLES: u64 = 4;

/// How long the next tick is delayed after a tick exceeded its work limit, because an immediate retry would exceed it
/// again.
const TICK_PAUSE: Duration = Duration::from_secs(60);

/// An output of the applier.
#[derive(Clone, Debug)]
pub enum ApplierOutput {
    /// A request of this replica was executed.
    Response {
        /// The request.
        ticket: Ticket,
        /// The state machine's response, or the id of the entry for requests that concern the group itself.
        response: Bytes,
    },
    /// A retry of a command that was executed, or may have been, so long ago that its response is no longer stored. It
    /// was not executed again.
    Forgotten {
        /// The request.
        ticket: Ticket,
    },
    /// The request has the idempotency key of a different request. It was not executed.
    KeyReused {
        /// The request.
        ticket: Ticket,
    },
    /// The command was committed, but refused by all replicas.
    Refused {
        /// The request.
        ticket: Ticket,
        /// The reason.
        refusal: Refusal,
    },
    /// The read can be served.
    ReadReady {
        /// The request.
        ticket: Ticket,
        /// The tables with at least the entries that the read needs.
        view: ReadView,
    },
    /// Progress for the node, as [`Input::Applied`](kernel::Input::Applied).
    Applied {
        /// The last applied entry.
        index: Index,
        /// The last entry that the durable tables contain.
        durable: Index,
        /// The cluster time at which the state machine or the sessions next have something to expire.
        next_deadline: Option<ClusterTime>,
    },
}

/// The outcome of an entry in the state machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MachineResult {
    Applied,
    /// All replicas refuse it.
    Refused,
    /// All replicas refuse it, because its result does not fit on the leader's disk. A retry may succeed.
    NoRoom,
    /// The entry exceeds the limits for short entries, and must be applied later.
    TooLong,
}

/// Applies entries in order, each once.
#[derive(Debug)]
pub struct Applier<S> {
    me: PeerId,
    machine: S,
    tables: Tables,
    sessions: Sessions,
    lineage: Lineage,
    responses: AppliedResponses,
    /// Reads that wait until an index is applied.
    waiting: BTreeMap<Index, Vec<Ticket>>,
    /// The current view, if it was needed since the last entry.
    view: Option<ReadView>,
    next_deadline: Option<ClusterTime>,
    /// No tick is requested before this cluster time.
    next_tick_after: ClusterTime,
    /// The start of the latest term whose first entry this applier has applied. It only affects when ticks are
    /// requested.
    term_start: ClusterTime,
    /// The format that the group writes.
    format: FormatVersion,
    work_limit: WorkLimit,
    growth_limit: GrowthLimit,
    /// Entries that are refused without being applied.
    refused: Vec<EntryId>,
    durable: Index,
    flush_limit: Index,
    flush_bytes: u64,
    /// Bytes of entries applied since the last freeze.
    entry_bytes: u64,
    /// A flush that waits until the log is durable that far.
    waiting_flush: Option<Flush>,
    /// The last entry of the flush in progress, and the growth of the tables until then.
    flushing: Option<(Index, i64)>,
    /// The growth of the tables until the last durable entry, in bytes.
    durable_growth_bytes: i64,
    /// True from a canceled flush until the next successful flush. The log cannot be compacted meanwhile, so no
    /// checkpoint ticks are requested: they would use up the space that is reserved for deletions.
    lacks_flush_space: bool,
    stopped: Option<FatalError>,
}

impl<S: StateMachine> Applier<S> {
    /// An applier for this incarnation of a replica. The tables must be durable.
    ///
    /// # Errors
    /// A [`FatalError`] if the state machine cannot be rebuilt from the tables.
    pub fn new(me: PeerId, machine: S, tables: Tables) -> Result<Self, FatalError> {
        assert!(
            tables.active_bytes() == 0 && !tables.is_flushing(),
            "all writes of the tables are durable"
        );
        let durable = tables.meta().applied.index;
        let mut applier = Self {
            me,
            machine,
            tables,
            sessions: Sessions::default(),
            lineage: Lineage::default(),
            responses: AppliedResponses::default(),
            waiting: BTreeMap::new(),
            view: None,
            next_deadline: None,
            next_tick_after: ClusterTime::default(),
            term_start: ClusterTime::default(),
            format: FormatVersion::FIRST,
            work_limit: WorkLimit::default(),
            growth_limit: GrowthLimit::NONE,
            refused: Vec::new(),
            durable,
            flush_limit: durable,
            flush_bytes: FLUSH_BYTES,
            entry_bytes: 0,
            waiting_flush: None,
            flushing: None,
            durable_growth_bytes: 0,
            lacks_flush_space: false,
            stopped: None,
        };
        applier.rebuild()?;
        Ok(applier)
    }

    /// Sets how many bytes of writes are collected in memory before a flush.
    pub const fn set_flush_bytes(&mut self, bytes: u64) {
        self.flush_bytes = bytes;
    }

    /// For tests: gives one in `one_in` commands a very small work limit. Replicas with the same setting choose the
    /// same commands.
    pub const fn set_small_work_limits(&mut self, one_in: Option<u64>) {
        self.work_limit.small_one_in = one_in;
    }

    /// Refuses these entries without applying them. Either all replicas of the group must do so, or none.
    pub fn refuse(&mut self, entries: Vec<EntryId>) {
        self.refused = entries;
    }

    /// Applies committed entries, which must follow the last applied one.
    ///
    /// # Errors
    /// A [`FatalError`] if an entry is damaged or out of order, or the state machine cannot continue. The applier
    /// stops. `outputs` may contain responses to earlier entries, which are valid.
    pub fn apply(
        &mut self,
        entries: &[Entry],
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<(), FatalError> {
        self.apply_until(entries, u64::MAX, outputs).map(drop)
    }

    /// As [`Applier::apply`], but stops after the entry with which the writes in memory have grown by more than
    /// `growth_bytes_max`, so that the caller can flush them. Returns how many entries were applied.
    ///
    /// # Errors
    /// As [`Applier::apply`].
    pub fn apply_until(
        &mut self,
        entries: &[Entry],
        growth_bytes_max: u64,
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<usize, FatalError> {
        let active_bytes_max = self.active_bytes().saturating_add(growth_bytes_max);
        let mut applied = 0;
        self.guard(|applier| {
            applier.view = None;
            for entry in entries {
                applier.apply_one(entry, None, outputs)?;
                applied += 1;
                if applier.active_bytes() > active_bytes_max {
                    break;
                }
            }
            applier.finish_batch(outputs)
        })?;
        Ok(applied)
    }

    /// Outputs a [`ApplierOutput::ReadReady`] for `ticket` once `index` is applied, perhaps at once. The
    /// caller must limit the number of waiting reads. To cancel one, ignore its output.
    ///
    /// # Errors
    /// The [`FatalError`] that has stopped the applier.
    pub fn read(
        &mut self,
        ticket: Ticket,
        index: Index,
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<(), FatalError> {
        if index <= self.applied().index {
            let view = self.read_view()?;
            outputs.push(ApplierOutput::ReadReady { ticket, view });
        } else {
            self.waiting.entry(index).or_default().push(ticket);
        }
        Ok(())
    }

    /// The current view of the tables. It may lack entries that are already committed.
    ///
    /// # Errors
    /// The [`FatalError`] that has stopped the applier.
    pub fn read_view(&mut self) -> Result<ReadView, FatalError> {
        match &self.stopped {
            Some(fault) => Err(fault.clone()),
            None => Ok(self.current_view().clone()),
        }
    }

    /// The number of waiting reads.
    #[must_use]
    pub fn waiting_reads(&self) -> usize {
        self.waiting.values().map(Vec::len).sum()
    }

    /// Allows the tables to be flushed up to `through`, because the log is durable that far.
    pub fn allow_flush(&mut self, through: Index) {
        self.flush_limit = self.flush_limit.max(through);
    }

    /// Starts a flush, to be stored in the storage in one transaction and then reported to [`Applier::finish_flush`].
    /// `None` while there are too few writes (unless `force` is set and there are any), while a flush is in progress,
    /// or while the log is not durable that far.
    pub fn flush(&mut self, force: bool) -> Option<Flush> {
        if self.stopped.is_some() || self.flushing.is_some() {
            return None;
        }
        if self.must_freeze(force) {
            let hashed_table = if self.format >= HAS_SORTED_RUNS { S::HASHED } else { None };
            self.waiting_flush = Some(Flush { hashed_table, ..self.tables.start_flush() });
            self.entry_bytes = 0;
            self.view = None;
        }
        let flush =
            self.waiting_flush.take_if(|flush| flush.meta.applied.index <= self.flush_limit)?;
        assert!(flush.meta.applied.index > self.durable, "a flush contains new entries");
        self.flushing = Some((flush.meta.applied.index, flush.growth_bytes));
        Some(flush)
    }

    /// True if the active writes are due to be frozen for a flush.
    fn must_freeze(&self, force: bool) -> bool {
        // Entries with few writes count too, because the log keeps them until they are flushed.
        let enough = force
            || self.tables.active_bytes() >= self.flush_bytes
            || self.entry_bytes / LOG_TO_TABLES >= self.flush_bytes;
        !self.tables.is_flushing() && enough && self.applied().index > self.durable
    }

    /// True while a flush waits until the log is durable that far.
    #[must_use]
    pub const fn has_waiting_flush(&self) -> bool {
        self.waiting_flush.is_some()
    }

    /// Ends a flush. `storage` is the durable storage that contains it.
    ///
    /// # Panics
    /// If no flush is in progress.
    pub fn finish_flush(
        &mut self,
        storage: Arc<dyn DurableView>,
        outputs: &mut Vec<ApplierOutput>,
    ) {
        let (through, growth_bytes) = self.flushing.take().expect("a flush is in progress");
        assert!(through > self.durable, "the durable index only increases");
        assert!(through <= self.flush_limit, "the durable tables are not ahead of the durable log");
        assert!(through <= self.applied().index, "only applied entries are flushed");
        self.durable = through;
        self.durable_growth_bytes = growth_bytes;
        self.lacks_flush_space = false;
        self.tables.finish_flush(storage);
        self.view = None;
        outputs.push(self.applied_output());
    }

    /// Cancels a flush for which the storage has no space, as [`Tables::cancel_flush`]. The next flush includes it.
    ///
    /// # Panics
    /// If no flush is in progress.
    pub fn cancel_flush(&mut self) {
        self.flushing.take().expect("a flush is in progress");
        self.view = None;
        self.tables.cancel_flush();
        self.lacks_flush_space = true;
    }

    /// As [`Tables::replace_storage`].
    ///
    /// # Errors
    /// The error of `next`, which stops the applier.
    pub fn replace_storage(
        &mut self,
        next: impl FnOnce() -> Result<Arc<dyn DurableView>, FatalError>,
    ) -> Result<(), FatalError> {
        self.view = None;
        self.guard(|applier| applier.tables.replace_storage(next))
    }

    /// Replaces the tables by a snapshot, which is durable in `storage`. A flush in progress belongs to the previous
    /// generation: let it end without reporting it. Requests whose entries are part of the snapshot get no response
    /// here.
    ///
    /// # Errors
    /// A [`FatalError`] if the snapshot is older than the tables, or the state machine cannot be rebuilt.
    pub fn install(
        &mut self,
        storage: Arc<dyn DurableView>,
        meta: &SnapshotMeta,
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<(), FatalError> {
        self.guard(|applier| {
            let applied = applier.applied();
            if meta.last.index <= applied.index
                || meta.cluster_time < applier.tables.meta().cluster_time
            {
                let text =
                    format!("snapshot {} is older than the applied index {applied}", meta.last);
                return Err(FatalError::StateMachine(text));
            }

            // The snapshot is durable, so nothing up to its last entry needs a flush.
            let meta = TablesMeta {
                applied: meta.last,
                cluster_time: meta.cluster_time,
                membership: Arc::new(meta.membership.clone()),
                digest: meta.digest,
            };
            applier.durable = meta.applied.index;
            applier.flush_limit = applier.flush_limit.max(applier.durable);
            let previous = core::mem::replace(&mut applier.tables, Tables::new(storage, meta));
            applier.tables.set_hot_bytes_max(previous.hot_bytes_max());

            // Unflushed writes and flushes in progress belonged to the previous tables.
            applier.entry_bytes = 0;
            applier.waiting_flush = None;
            applier.flushing = None;
            applier.durable_growth_bytes = 0;

            applier.rebuild()?;
            applier.finish_batch(outputs)
        })
    }

    /// The last applied entry.
    #[must_use]
    pub fn applied(&self) -> EntryId {
        self.tables.meta().applied
    }

    /// The lineage in the tables.
    #[must_use]
    pub const fn lineage(&self) -> &Lineage {
        &self.lineage
    }

    /// The cluster time of the last applied entry, which is the current time for the state machine.
    #[must_use]
    pub fn cluster_time(&self) -> ClusterTime {
        self.tables.meta().cluster_time
    }

    /// The last entry that the durable tables contain.
    #[must_use]
    pub const fn durable(&self) -> Index {
        self.durable
    }

    /// The digest of the tables. It is equal on all replicas that have applied the same entries.
    #[must_use]
    pub fn digest(&self) -> u128 {
        self.tables.digest()
    }

    /// The bytes of writes in memory that are not being flushed. If they are several times [`FLUSH_BYTES`], the disk is
    /// too slow, and no new requests should be accepted.
    #[must_use]
    pub const fn active_bytes(&self) -> u64 {
        self.tables.active_bytes()
    }

    /// The number of writes in memory that are not being flushed.
    #[must_use]
    pub const fn active_writes(&self) -> usize {
        self.tables.active_writes()
    }

    /// By how many bytes keys and values have grown since the tables were opened or replaced.
    #[must_use]
    pub const fn growth_bytes(&self) -> i64 {
        self.tables.growth_bytes()
    }

    /// The sizes that the limits of a disk depend on.
    #[must_use]
    pub fn sizes(&self) -> AppliedSizes {
        let unflushed_bytes = self.growth_bytes() - self.durable_growth_bytes;
        AppliedSizes {
            large_growth_bytes: self.growth_limit.large_growth_bytes,
            unflushed_bytes: u64::try_from(unflushed_bytes).unwrap_or(0),
            session_bytes: self.sessions.bytes(),
            session_bytes_max: self.growth_limit.limits.session_bytes_max.min(SESSION_BYTES_MAX),
        }
    }

    /// True while a flush is in progress.
    #[must_use]
    pub const fn is_flushing(&self) -> bool {
        self.flushing.is_some()
    }

    /// The state machine.
    #[must_use]
    pub const fn machine(&self) -> &S {
        &self.machine
    }

    /// Asserts the invariants of the state machine. This is slow, and meant for tests and the simulator.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn check(&mut self) -> Result<(), FatalError> {
        assert!(
            self.durable <= self.applied().index,
            "the durable index is at most the applied index"
        );
        let view = self.read_view()?;
        self.machine.check(&view)
    }

    /// Replaces the state machine by a new one and rebuilds its fields from the tables. This must not change any
    /// result.
    ///
    /// # Errors
    /// A [`FatalError`] if the state machine cannot be rebuilt.
    pub fn replace_machine(&mut self, machine: S) -> Result<(), FatalError> {
        self.guard(|applier| {
            applier.machine = machine;
            applier.rebuild()
        })
    }

    /// Calls `act` unless the applier has stopped, and stops it if `act` fails.
    fn guard(
        &mut self,
        act: impl FnOnce(&mut Self) -> Result<(), FatalError>,
    ) -> Result<(), FatalError> {
        if let Some(fault) = &self.stopped {
            return Err(fault.clone());
        }
        let result = act(self);
        if let Err(fault) = &result {
            self.stopped = Some(fault.clone());
        }
        result
    }

    /// Rebuilds everything that is not in the tables.
    fn rebuild(&mut self) -> Result<(), FatalError> {
        self.view = None;
        self.tables.pin(S::HELD)?;
        let view = self.current_view().clone();
        formats::check(&view)?;
        self.format = formats::group_format(&view)?;
        self.machine.rebuild(&view)?;
        self.sessions = Sessions::rebuild(&view)?;
        self.lineage = Lineage::read(&view)?;
        self.growth_limit = GrowthLimit::read(&view)?;
        self.next_deadline = self.machine.deadline(&view)?;
        Ok(())
    }

    /// Applies an entry. Returns false if it exceeds the limits for short entries, and then has no effect.
    fn apply_one(
        &mut self,
        entry: &Entry,
        short: Option<ShortLimits<'_>>,
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<bool, FatalError> {
        self.check_next(entry)?;
        assert!(self.view.is_none(), "no read view is open while an entry is applied");

        match (entry.kind(), entry.session()) {
            (EntryKind::Configuration, _) => self.apply_configuration(entry, outputs)?,
            (EntryKind::Format, _) => self.apply_format(entry, outputs)?,
            (EntryKind::Command, Some(_)) => {
                if !self.apply_once(entry, short, outputs)? {
                    return Ok(false);
                }
            }
            _ => match self.run_machine(entry, short)? {
                MachineResult::Applied => self.deliver_responses(outputs),
                MachineResult::Refused => self.respond_with_refusal(entry, outputs),
                MachineResult::NoRoom => self.refuse_request(entry, Refusal::DiskFull, outputs),
                MachineResult::TooLong => return Ok(false),
            },
        }

        // Every entry also expires sessions and may carry new limits, even if its command was refused.
        let work_before = self.tables.work();
        self.sessions.expire(entry.cluster_time(), &mut self.tables)?;
        if self.format >= DISK_LIMITS_SINCE {
            self.sessions.store_size(&mut self.tables)?;
            self.growth_limit.update(entry, &mut self.tables)?;
        }
        if self.format >= LINEAGE_SINCE {
            self.lineage.record(entry, &mut self.tables)?;
        }
        if let Some(short) = short {
            short.budget.count(self.tables.work() - work_before);
        }

        self.tables.advance(entry.id(), entry.cluster_time());
        self.entry_bytes += entry.size();
        if entry.kind() == EntryKind::Noop {
            self.term_start = entry.cluster_time();
        }
        Ok(true)
    }

    /// Lets the state machine apply an entry. The writes of an entry that is refused or too long are rolled back.
    fn run_machine(
        &mut self,
        entry: &Entry,
        short: Option<ShortLimits<'_>>,
    ) -> Result<MachineResult, FatalError> {
        if self.refused.contains(&entry.id()) {
            return Ok(MachineResult::Refused);
        }
        let work_max = self.work_limit.for_entry(entry, self.format);
        let limit = short.map_or(work_max, |short| short.work_max.min(work_max));
        if let Some(short) = short {
            self.tables.set_budget(short.budget.clone());
        }
        let growth_before = self.tables.growth_bytes();
        let mut fit = ResultFit::Exempt;
        let fits = |tables: &Tables| {
            fit = self.growth_limit.compare::<S>(entry, tables.result_bytes());
            fit != ResultFit::TooLarge
        };
        if apply_if(&mut self.machine, entry, limit, &mut self.tables, &mut self.responses, fits)? {
            if fit == ResultFit::Fits {
                self.growth_limit.add(self.growth_bytes() - growth_before, &mut self.tables)?;
            }
            return Ok(MachineResult::Applied);
        }
        if fit == ResultFit::TooLarge {
            return Ok(MachineResult::NoRoom);
        }
        // Only the entry's own work limit may cause a refusal, because the budget differs between replicas.
        if limit < work_max || short.is_some_and(|short| short.budget.is_exhausted()) {
            return Ok(MachineResult::TooLong);
        }
        if entry.kind() == EntryKind::Tick {
            self.next_tick_after = entry.cluster_time().after(TICK_PAUSE);
        }
        Ok(MachineResult::Refused)
    }

    /// Checks that the entry is intact and follows the last applied one.
    fn check_next(&self, entry: &Entry) -> Result<(), FatalError> {
        let meta = self.tables.meta();
        if !entry.is_intact() {
            let text = format!("entry {} does not match its checksum", entry.id());
            return Err(FatalError::Corrupt(text));
        }
        let follows = entry.index() == meta.applied.index.next()
            && entry.term() >= meta.applied.term
            && entry.cluster_time() >= meta.cluster_time;
        if !follows {
            let text = format!(
                "entry {} with cluster time {} cannot follow entry {} with cluster time {}",
                entry.id(),
                entry.cluster_time(),
                meta.applied,
                meta.cluster_time
            );
            return Err(FatalError::StateMachine(text));
        }
        Ok(())
    }

    fn apply_configuration(
        &mut self,
        entry: &Entry,
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<(), FatalError> {
        let Ok(membership) = Membership::from_bytes(entry.data().clone()) else {
            let text =
                format!("entry {} is not a configuration that this build can decode", entry.id());
            return Err(FatalError::StateMachine(text));
        };
        self.tables.set_membership(membership);
        let format = formats::update_group_format(&mut self.tables)?;
        self.set_format(format, entry)?;
        self.respond_with_id(entry, outputs);
        Ok(())
    }

    fn apply_format(
        &mut self,
        entry: &Entry,
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<(), FatalError> {
        let reads = FormatVersion::from_bytes(entry.data().clone());
        let (Some(origin), Ok(reads)) = (entry.origin(), reads) else {
            let text = format!("format entry {} lacks a node or a format version", entry.id());
            return Err(FatalError::StateMachine(text));
        };
        let format = formats::record_node_format(origin.peer.node, reads, &mut self.tables)?;
        self.set_format(format, entry)?;
        self.respond_with_id(entry, outputs);
        Ok(())
    }

    /// Sets the group's format. If the new format makes the state machine take wall-clock time from the log, the
    /// machine is given the time of `entry`, because it ignored the first entry of this term.
    fn set_format(&mut self, format: FormatVersion, entry: &Entry) -> Result<(), FatalError> {
        let previous = core::mem::replace(&mut self.format, format);
        if previous < wall_clock::IN_LOG_SINCE
            && wall_clock::of_leader(entry, &mut self.tables)?.is_some()
        {
            self.run_machine(entry, None)?;
        }
        Ok(())
    }

    fn respond_with_refusal(&self, entry: &Entry, outputs: &mut Vec<ApplierOutput>) {
        self.refuse_request(entry, Refusal::TooMuchWork, outputs);
    }

    fn refuse_request(&self, entry: &Entry, refusal: Refusal, outputs: &mut Vec<ApplierOutput>) {
        let refused = |ticket| ApplierOutput::Refused { ticket, refusal };
        outputs.extend(self.own_ticket(entry).map(refused));
    }

    fn respond_with_id(&self, entry: &Entry, outputs: &mut Vec<ApplierOutput>) {
        if let Some(ticket) = self.own_ticket(entry) {
            outputs.push(ApplierOutput::Response { ticket, response: entry.id().to_bytes() });
        }
    }

    /// Applies a command with a session, unless it is a retry. Returns false in the same case as
    /// [`Applier::apply_one`].
    fn apply_once(
        &mut self,
        entry: &Entry,
        short: Option<ShortLimits<'_>>,
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<bool, FatalError> {
        let Some(session) = entry.session() else {
            return Ok(true);
        };
        let ticket = self.own_ticket(entry);
        match Sessions::check_duplicate(session, &self.tables)? {
            DuplicateCheck::New => {
                // A command runs only if there is room to record that it has run. Otherwise a retry would run it again.
                let growth = || S::growth(entry.data());
                let Some(room) = self.sessions.room_for(
                    session,
                    growth,
                    self.growth_limit.limits.session_bytes_max,
                    self.format,
                    &self.tables,
                )?
                else {
                    self.refuse_request(entry, Refusal::TooManySessions, outputs);
                    return Ok(true);
                };

                match self.run_machine(entry, short)? {
                    MachineResult::Applied => {}
                    MachineResult::NoRoom => {
                        self.refuse_request(entry, Refusal::DiskFull, outputs);
                        return Ok(true);
                    }
                    MachineResult::TooLong => return Ok(false),
                    MachineResult::Refused => {
                        let now = entry.cluster_time();
                        self.sessions.record_refusal(session, now, &mut self.tables)?;
                        self.respond_with_refusal(entry, outputs);
                        return Ok(true);
                    }
                }

                // Store the response for duplicates of the request.
                let own = entry.origin();
                let collected = self.responses.take();
                let response = collected.iter().find(|(origin, _)| Some(*origin) == own);
                let response = response.map(|(_, response)| response);
                let response = Sessions::fitting(session, response, room, &self.tables)?;
                let now = entry.cluster_time();
                self.sessions.record(session, response, now, &mut self.tables)?;
                self.push_responses(collected, outputs);
            }
            DuplicateCheck::Response(response) => {
                outputs.extend(ticket.map(|ticket| ApplierOutput::Response { ticket, response }));
            }
            DuplicateCheck::Refused => self.respond_with_refusal(entry, outputs),
            DuplicateCheck::Forgotten => {
                outputs.extend(ticket.map(|ticket| ApplierOutput::Forgotten { ticket }));
            }
            DuplicateCheck::KeyReused => {
                outputs.extend(ticket.map(|ticket| ApplierOutput::KeyReused { ticket }));
            }
        }
        Ok(true)
    }

    /// The ticket that waits for `entry` in this incarnation.
    fn own_ticket(&self, entry: &Entry) -> Option<Ticket> {
        entry.origin().filter(|origin| origin.peer == self.me).map(|origin| origin.ticket)
    }

    fn deliver_responses(&mut self, outputs: &mut Vec<ApplierOutput>) {
        let responses = self.responses.take();
        self.push_responses(responses, outputs);
    }

    fn push_responses(&self, responses: Vec<(Origin, Bytes)>, outputs: &mut Vec<ApplierOutput>) {
        let mine = responses.into_iter().filter(|(origin, _)| origin.peer == self.me);
        outputs.extend(
            mine.map(|(origin, response)| ApplierOutput::Response {
                ticket: origin.ticket,
                response,
            }),
        );
    }

    /// Serves the reads that waited for the applied entries, and reports the progress.
    fn finish_batch(&mut self, outputs: &mut Vec<ApplierOutput>) -> Result<(), FatalError> {
        let view = self.current_view().clone();
        let deadline = self.machine.deadline(&view)?;
        self.report_batch(&view, deadline, outputs);
        Ok(())
    }

    fn report_batch(
        &mut self,
        view: &ReadView,
        deadline: Option<ClusterTime>,
        outputs: &mut Vec<ApplierOutput>,
    ) {
        let or_checkpoint = |at| checkpoint::next_tick(at, self.cluster_time(), self.term_start);
        let next_tick = if self.lacks_flush_space { deadline } else { deadline.map(or_checkpoint) };
        self.next_deadline = next_tick.map(|at| at.max(self.next_tick_after));
        let applied = self.applied().index;
        assert_eq!(view.meta().applied.index, applied, "waiting reads get the latest view");
        while let Some(first) = self.waiting.first_entry() {
            if *first.key() > applied {
                break;
            }
            let tickets = first.remove();
            outputs.extend(
                tickets
                    .into_iter()
                    .map(|ticket| ApplierOutput::ReadReady { ticket, view: view.clone() }),
            );
        }
        outputs.push(self.applied_output());
    }

    fn applied_output(&self) -> ApplierOutput {
        ApplierOutput::Applied {
            index: self.applied().index,
            durable: self.durable,
            next_deadline: self.next_deadline.into_iter().chain(self.sessions.deadline()).min(),
        }
    }

    fn current_view(&mut self) -> &ReadView {
        self.view.get_or_insert_with(|| self.tables.read_view())
    }
}
