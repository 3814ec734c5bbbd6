//! Records the leader's clocks in the log, so that no request is decided with an outdated time.
//!
//! Cluster time stands still without a leader, so its offset from the time of day changes with each term. The first
//! entry of a term therefore carries both times. If the wall clock is set or the machine was suspended, a tick records
//! both again. Commands are appended after such an entry, and reads wait until it is applied.
//!
//! A read sees the time of the last applied entry. If a tick is overdue, as after a pause of the process, the read
//! would see expired data, so it waits for a recent entry.
//!
//! A replica that gets no [`Input::WallClock`](kernel::Input::WallClock), such as one in a figure of the book, does
//! none of this.

use alloc::vec;
use core::time::Duration;

use kernel::{ClusterTime, DiskSpace, Entry, EntryKind, Index, wall_clock::is_plausible};

use crate::{image::image, leader::NewEntry, node::Raft};

/// How far the time of day in the log may differ from the leader's wall clock.
pub const WALL_CLOCK_ERROR_MAX: Duration = Duration::from_millis(50);

/// How long after a deadline a read may still be served without the tick. Without this margin, most reads would wait
/// for the disk while keys expire.
pub const READ_LAG_MAX: Duration = Duration::from_millis(100);

/// The wall clock of this replica, as the time of day at `Instant(0)` in nanoseconds.
#[derive(Clone, Debug, Default)]
pub(crate) struct WallClock {
    /// The last reading.
    start_ns: Option<u64>,
    /// The last reading that this replica has logged as a leader, and the index of the entry that carries it.
    logged_ns: u64,
    pub(crate) logged_at: Index,
    /// The last tick with the time of day, from any leader.
    pub(crate) set_at: Index,
}

impl WallClock {
    /// Notes an entry that is appended to the log.
    pub(crate) fn note_entry(&mut self, entry: &Entry) {
        if entry.kind() == EntryKind::Tick && entry.head().wall_ms > 0 {
            self.set_at = entry.index();
        }
    }
}

impl Raft {
    pub(crate) const fn has_wall_clock(&self) -> bool {
        self.wall_clock.start_ns.is_some()
    }

    pub(crate) fn on_wall_clock(&mut self, start_ns: u64) {
        self.wall_clock.start_ns = Some(start_ns);
        if self.leader_state().is_some() && self.has_clock_moved() {
            self.schedule_work();
        }
    }

    /// The time of day in milliseconds; 0 if it is unknown or implausible. An implausible time could end all delays and
    /// expire all keys that have an expiry date, so the state machine continues from the last plausible time instead.
    pub(crate) fn wall_ms(&self) -> u64 {
        let wall_ms = self.wall_clock.start_ns.map(|ns| ns.saturating_add(self.now.0) / 1_000_000);
        wall_ms.filter(|wall_ms| is_plausible(*wall_ms)).unwrap_or(0)
    }

    fn has_clock_moved(&self) -> bool {
        let WallClock { start_ns, logged_ns, .. } = self.wall_clock;
        start_ns
            .is_some_and(|ns| Duration::from_nanos(ns.abs_diff(logged_ns)) > WALL_CLOCK_ERROR_MAX)
            && self.wall_ms() > 0
    }

    /// Records that the last entry of the log carries the time of day.
    pub(crate) const fn mark_clock_logged(&mut self) {
        if let Some(start_ns) = self.wall_clock.start_ns {
            self.wall_clock.logged_ns = start_ns;
            self.wall_clock.logged_at = self.log.last().index;
        }
    }

    /// Appends a tick with the time of day, if the time of day in the log is no longer accurate.
    pub(crate) fn log_moved_clock(&mut self) {
        if self.has_clock_moved() {
            self.append_time_of_day();
            self.mark_clock_logged();
        }
        // Delays and expiry dates may have come due during a stall, so the state machine needs the current time of day.
        if self.next_deadline.is_some() && !self.is_stalled() {
            self.log_stalled_time();
        }
    }

    pub(crate) fn append_time_of_day(&mut self) {
        let wall_ms = self.wall_ms();
        self.append_tick(wall_ms);
        if let Some(start_ns) = self.wall_clock.start_ns
            && wall_ms > 0
        {
            self.wall_clock.logged_ns = start_ns;
        }
    }

    fn append_tick(&mut self, wall_ms: u64) {
        let new_entry = NewEntry { wall_ms, ..NewEntry::of(EntryKind::Tick) };
        let tick = self.make_entry(new_entry, &[], self.log.last().index.next());
        self.append(None, vec![tick]);
    }

    /// The index that reads must wait for to see an up-to-date time, or 0 if the committed entries are recent enough.
    /// Appends a tick if the log has no recent entry. `None` if no read can start yet.
    pub(crate) fn prepare_time_for_reads(&mut self) -> Option<Index> {
        if !self.has_wall_clock() || self.lacks_space_for_ticks() {
            return Some(Index(0));
        }
        if self.has_clock_moved() || self.applied < self.wall_clock.logged_at {
            return None;
        }
        let leader_state = self.leader_state()?;
        let commit = self.hard_state.commit;
        // A deadline may be a date, which also comes due while cluster time stands still.
        let wall_lag = leader_state.clock.wall_lag(self.now, self.applied);
        let now = leader_state.cluster_time(self.now).after(wall_lag);
        let is_old = |time: ClusterTime| time.after(READ_LAG_MAX) < now;
        let last_committed = || self.log.cached_range(commit, commit)?.next();
        // Entries that are not applied yet may have deadlines too.
        let may_be_overdue = self.next_deadline.is_some_and(is_old)
            || self.applied < commit
                && last_committed().map(Entry::cluster_time).is_none_or(is_old);
        if !may_be_overdue {
            return Some(Index(0));
        }
        if is_old(self.log.last_cluster_time()) {
            if leader_state.transfer.is_some() {
                return None;
            }
            self.log_stalled_time();
            self.append_tick(0);
        }
        Some(self.log.last().index)
    }

    /// True if disks are so full that a tick may never be committed. Reads must still be served then, so they do not
    /// wait for a tick.
    pub(crate) fn lacks_space_for_ticks(&self) -> bool {
        self.disk_full || self.effective_space() == DiskSpace::Scarce
    }
}

image!(struct WallClock { start_ns, logged_ns, logged_at, set_at });
