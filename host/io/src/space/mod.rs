//! [`Space`]: measures the space on the node's disk, and hands out its reserve.
//!
//! A node reserves the space that it needs to delete, compact and restart, and refuses growth before that space is used
//! up. The [`SpaceGauge`] defines the thresholds. The flush thread measures the free space several times a second, and
//! reclaims space from the tables (`database/reclaim.rs`).

mod backup_views;
mod ballast;

use std::sync::{
    Mutex,
    atomic::{AtomicBool, AtomicU64, Ordering},
};

use kernel::{DiskSpace, LogDiskStatus, Node, ReadView};
use replica::{AppliedSizes, DiskUse, SpaceGauge};

use crate::{
    config::Limits,
    file_system::{disk_bytes, free_bytes, overwrites_in_place},
    folder::Layout,
    inbox::Event,
    mailbox::lock,
    shared::Shared,
};
use backup_views::BackupViews;
pub(crate) use ballast::Ballast;

/// The bytes that are left free when the ballast is refilled after startup.
const KEPT_AT_START_BYTES: u64 = 1 << 20;

/// The ballast is released in pieces of at least this many bytes.
const RELEASE_MARGIN_BYTES: u64 = 2 << 20;

/// The space on the disk of a data folder.
#[derive(Debug)]
pub(crate) struct Space {
    gauge: Mutex<SpaceGauge>,
    ballast: Mutex<Ballast>,
    /// Held during a measurement, and while the number of segments changes.
    measuring: Mutex<()>,
    /// What the applier has last reported.
    applied: Mutex<AppliedSizes>,
    backups: BackupViews,
    /// True if the last flush was allowed to be written in steps.
    pub(crate) allows_steps: AtomicBool,
    /// The bytes that the transaction in progress may need.
    claimed_bytes: AtomicU64,
    /// The fixed part of the reserve, in bytes. The sizes of steps and margins are fractions of it.
    pub(crate) reserve_bytes: u64,
    /// `reserve_bytes` plus the size of one log segment.
    ballast_bytes: u64,
}

impl Space {
    /// Also recreates the ballast, which was released at startup.
    pub(crate) fn new(layout: &Layout, limits: &Limits) -> Self {
        // Copy-on-write file systems need new space to overwrite the zeros of a segment.
        let for_zeros = if overwrites_in_place(layout.root()) { 0 } else { limits.segment_bytes };
        let reserve_bytes = limits.reserve_bytes.saturating_add(for_zeros);
        let ballast_bytes = reserve_bytes.saturating_add(limits.segment_bytes);
        let ballast = Ballast::new(layout.root(), ballast_bytes);
        ballast.refill(KEPT_AT_START_BYTES);
        Self {
            gauge: Mutex::new(SpaceGauge::new(limits.segment_bytes, reserve_bytes)),
            ballast: Mutex::new(ballast),
            measuring: Mutex::default(),
            applied: Mutex::default(),
            backups: BackupViews::default(),
            allows_steps: AtomicBool::new(false),
            claimed_bytes: AtomicU64::new(0),
            reserve_bytes,
            ballast_bytes,
        }
    }

    /// The last measurement.
    pub(crate) fn gauge(&self) -> SpaceGauge {
        *lock(&self.gauge)
    }

    /// What the applier has last reported.
    pub(crate) fn applied(&self) -> AppliedSizes {
        *lock(&self.applied)
    }

    pub(crate) fn set_applied(&self, sizes: AppliedSizes) {
        *lock(&self.applied) = sizes;
    }

    /// The maximum disk space in bytes that a flush, or one of its steps, should need. With this limit, accepted but
    /// unflushed writes fit into the remaining room, or at least into the reserve.
    pub(crate) fn flush_bytes_max(&self) -> u64 {
        (self.gauge().room_bytes() / 4).max(self.reserve_bytes / 8)
    }

    /// True if growth is refused, or nearly so once `bytes` more are used.
    pub(crate) fn is_nearly_used(&self, bytes: u64) -> bool {
        self.gauge().room_bytes() < bytes.saturating_add(self.reserve_bytes / 2)
    }

    /// Releases `bytes` of the ballast plus a margin, or whatever is left of it. Returns false if nothing was left.
    pub(crate) fn release_ballast(&self, bytes: u64) -> bool {
        lock(&self.ballast).release(bytes.saturating_add(RELEASE_MARGIN_BYTES))
    }

    /// Runs a transaction that may need `bytes` of disk space, and keeps new segments from taking that space meanwhile.
    pub(crate) fn with_claim<T>(&self, bytes: u64, transaction: impl FnOnce() -> T) -> T {
        self.claimed_bytes.store(bytes, Ordering::Relaxed);
        let result = transaction();
        self.claimed_bytes.store(0, Ordering::Relaxed);
        result
    }

    /// The bytes that the transaction in progress may need; 0 if there is none.
    pub(crate) fn claimed_bytes(&self) -> u64 {
        self.claimed_bytes.load(Ordering::Relaxed)
    }

    /// Creates or removes a segment while no measurement runs. A concurrent measurement could count the segment's space
    /// but miss its file, or the reverse.
    pub(crate) fn change_segments<T>(&self, change: impl FnOnce() -> T) -> T {
        let _measuring = lock(&self.measuring);
        change()
    }
}

impl<N: Node> Shared<N> {
    /// Measures the space, and tells the node if its level or its limits have changed.
    pub(crate) fn measure_space(&self) {
        let Ok(_measuring) = self.space.measuring.try_lock() else { return };
        // Read these sizes first, so that concurrently flushed writes are counted twice rather than not at all.
        let applied = self.space.applied();
        let ballast = lock(&self.space.ballast);
        ballast.refill(self.space.ballast_bytes);
        let (Ok(free), Ok(segments)) = (free_bytes(self.layout.root()), self.layout.segments())
        else {
            return;
        };
        let disk = DiskUse {
            available_bytes: free.saturating_add(ballast.releasable_bytes()),
            segments: segments.len() as u64,
            data_bytes: self.metrics.tables_used_bytes(),
            is_flush_waiting: self.metrics.tables_lack_space.get() != 0,
        };
        drop(ballast);
        let before = self.space.gauge().level();
        let changed = lock(&self.space.gauge).update(disk);
        self.metrics.disk_room_bytes.set(self.space.gauge().room_bytes());
        let capacity_bytes = disk_bytes(self.layout.root()).unwrap_or(u64::MAX);
        let limits =
            lock(&self.space.gauge).update_limits(disk.available_bytes, capacity_bytes, applied);
        if let Some(limits) = limits {
            self.inbox.push(Event::Storage(LogDiskStatus::Limits(limits), String::new()));
        }
        let Some(level) = changed else { return };
        self.inbox.push(Event::Storage(LogDiskStatus::Space(level), String::new()));
        if before < DiskSpace::Low && level >= DiskSpace::Low {
            self.notices.send(
                "Only the reserve is left on the disk: this node refuses writes that add data. Delete data, or add \
                 space; `archipel docs disks` says how.",
            );
        }
    }

    /// The bytes that are free, or can be released from the ballast.
    pub(crate) fn available_bytes(&self) -> u64 {
        let ballast = lock(&self.space.ballast);
        let free = free_bytes(self.layout.root()).unwrap_or(u64::MAX);
        free.saturating_add(ballast.releasable_bytes())
    }

    /// Releases as much ballast as is needed for `bytes` to be free. Returns true on success.
    pub(crate) fn make_room(&self, bytes: u64) -> bool {
        // Other threads write meanwhile, so one release may not be enough.
        loop {
            let free = free_bytes(self.layout.root()).unwrap_or(u64::MAX);
            if free >= bytes || !self.space.release_ballast(bytes - free) {
                return free >= bytes;
            }
        }
    }

    /// Lets [`Shared::end_backups`] revoke a view.
    pub(crate) fn backup_view(&self, view: ReadView) -> ReadView {
        self.space.backups.add(view, self.unused_tables_bytes())
    }

    /// Aborts the backups that would pin too much space once a flush has used `bytes` more. A backup of tables that
    /// hardly change continues, even on a full disk.
    pub(crate) fn end_backups(&self, bytes: u64) {
        let unused_bytes = self.unused_tables_bytes().saturating_add(bytes);
        if self
            .space
            .backups
            .revoke_below(unused_bytes.saturating_sub(self.space.reserve_bytes / 8))
        {
            self.notices.send(
                "A backup was aborted, because it kept old data from being freed on a disk that is nearly full. Add \
                 space, or back up while there are fewer writes.",
            );
        }
    }

    /// The disk space that the tables' file occupies beyond its keys and values, in bytes.
    fn unused_tables_bytes(&self) -> u64 {
        let on_disk = self.generations.current().map_or(0, |database| database.file().disk_bytes());
        on_disk.saturating_sub(self.metrics.tables_used_bytes())
    }
}
