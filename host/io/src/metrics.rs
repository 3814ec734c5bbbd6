//! The metrics of a host.

use std::{
    collections::BTreeMap,
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant as SystemInstant},
};

use hdrhistogram::Histogram;
use kernel::{NodeId, Role};

use crate::{
    latencies::{Latencies, LatencyCounts},
    mailbox::lock,
    resident::DataMemory,
    timing::{Times, Timing},
    transport::{PeerCounts, PeerMetrics},
};

/// A number that any thread can change and read.
#[derive(Debug, Default)]
pub(crate) struct Counter(AtomicU64);

impl Counter {
    pub(crate) fn add(&self, count: u64) {
        self.0.fetch_add(count, Ordering::Relaxed);
    }

    pub(crate) fn sub(&self, count: u64) {
        self.0.fetch_sub(count, Ordering::Relaxed);
    }

    pub(crate) fn set(&self, number: u64) {
        self.0.store(number, Ordering::Relaxed);
    }

    /// Sets the number if it is larger. Only one thread may do so.
    fn raise(&self, number: u64) {
        if number > self.get() {
            self.set(number);
        }
    }

    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// Quantiles of durations, in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Quantiles {
    /// Number of measurements.
    pub count: u64,
    /// The median.
    pub p50: u64,
    /// 90 % took at most this long.
    pub p90: u64,
    /// 99 % took at most this long.
    pub p99: u64,
    /// 99.9 % took at most this long.
    pub p999: u64,
    /// The longest duration.
    pub max: u64,
}

/// Counters since the host's start, and current values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostMetrics {
    /// Time since the start in milliseconds.
    pub uptime_ms: u64,
    /// Durations of log flushes.
    pub log_flush_times: Times,
    /// Durations of table flushes.
    pub table_flush_times: Times,
    /// Durations of the consensus thread's turns.
    pub turn_times: Times,
    /// The longest turn since the start, in microseconds.
    pub turn_us_max: u64,
    /// The most work of a turn since the start, in the units of [`Budget`](kernel::Budget).
    pub turn_work_max: u64,
    /// Metrics for each other member.
    pub peers: BTreeMap<NodeId, PeerCounts>,
    /// Number of log flushes.
    pub fsyncs: u64,
    /// Their durations.
    pub fsync_us: Quantiles,
    /// Bytes written to the log.
    pub log_bytes_written: u64,
    /// Batches written to the log.
    pub log_batches: u64,
    /// Records written to the log.
    pub records_persisted: u64,
    /// Bytes that are waiting to be written to the log.
    pub log_queue_bytes: u64,
    /// Messages received from other nodes.
    pub messages_in: u64,
    /// Messages sent to other nodes.
    pub messages_out: u64,
    /// Bytes received from other nodes.
    pub message_bytes_in: u64,
    /// Bytes sent to other nodes.
    pub message_bytes_out: u64,
    /// Messages dropped because the receiver was unreachable or too slow.
    pub messages_dropped: u64,
    /// Frames with a wrong checksum or invalid content.
    pub frames_damaged: u64,
    /// Connections refused by this node or by the other one.
    pub peers_refused: u64,
    /// Requests from clients of this process.
    pub requests: u64,
    /// Requests refused by the host or by the node.
    pub requests_refused: u64,
    /// Requests whose outcome is unknown.
    pub requests_unknown: u64,
    /// How long requests took.
    pub latencies: LatencyCounts,
    /// Requests that are waiting for their response.
    pub requests_waiting: u64,
    /// Entries applied by the state machine.
    pub entries_applied: u64,
    /// Bytes of entries that are waiting to be applied.
    pub apply_queue_bytes: u64,
    /// Index of the last applied entry.
    pub applied_index: u64,
    /// Index of the last entry whose changes to the tables are durable.
    pub durable_index: u64,
    /// Number of table flushes.
    pub table_flushes: u64,
    /// How often all tables were verified without an error.
    pub tables_verified: u64,
    /// Duration of the last table flush in milliseconds.
    pub table_flush_ms_last: u64,
    /// Size of the database file after that flush, in bytes.
    pub tables_file_bytes: u64,
    /// Total size of all keys and values in bytes. Until that is known, the size of the file.
    pub tables_used_bytes: u64,
    /// Whether the data fits into memory; `None` unless the node tries to keep it there.
    pub data_memory: Option<DataMemory>,
    /// Elections that this node has started.
    pub elections_started: u64,
    /// Terms in which this node was the leader.
    pub leaderships: u64,
    /// The node's current role.
    pub role: Role,
    /// The current term.
    pub term: u64,
    /// The current leader, if the node knows one.
    pub leader: Option<NodeId>,
    /// True while there is no disk space for another log segment.
    pub disk_full: bool,
    /// By how many bytes the files may grow before writes that add data are refused.
    pub disk_room_bytes: u64,
    /// True while there is no disk space to flush the tables.
    pub tables_lack_space: bool,
    /// True while writes are delayed because the flush of the tables is behind.
    pub is_flush_behind: bool,
    /// Snapshots delivered to other nodes.
    pub snapshots_sent: u64,
    /// Snapshots received completely.
    pub snapshots_received: u64,
}

/// Role, term and leader. They change together.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RoleInfo {
    pub(crate) role: Role,
    pub(crate) term: u64,
    pub(crate) leader: Option<NodeId>,
}

/// The counters behind [`HostMetrics`].
#[derive(Debug, Default)]
pub(crate) struct Metrics {
    start: StartTime,
    log_flushes: Mutex<FlushHistogram>,
    log_flush_times: Timing,
    pub(crate) table_flush_times: Timing,
    turn_times: Timing,
    turn_us_max: Counter,
    turn_work_max: Counter,
    pub(crate) peers: PeerMetrics,
    pub(crate) role_info: Mutex<RoleInfo>,
    pub(crate) log_bytes_written: Counter,
    pub(crate) log_batches: Counter,
    pub(crate) records_persisted: Counter,
    pub(crate) log_queue_bytes: Counter,
    pub(crate) messages_in: Counter,
    pub(crate) messages_out: Counter,
    pub(crate) message_bytes_in: Counter,
    pub(crate) message_bytes_out: Counter,
    pub(crate) messages_dropped: Counter,
    pub(crate) frames_damaged: Counter,
    pub(crate) peers_refused: Counter,
    pub(crate) requests: Counter,
    pub(crate) requests_refused: Counter,
    pub(crate) requests_unknown: Counter,
    pub(crate) latencies: Latencies,
    pub(crate) requests_waiting: Counter,
    pub(crate) entries_applied: Counter,
    pub(crate) apply_queue_bytes: Counter,
    pub(crate) applied_index: Counter,
    pub(crate) durable_index: Counter,
    pub(crate) table_flushes: Counter,
    pub(crate) tables_verified: Counter,
    pub(crate) table_flush_ms_last: Counter,
    pub(crate) tables_file_bytes: Counter,
    /// `u64::MAX` until it is known.
    pub(crate) tables_used_bytes: Counter,
    /// The memory of the writes whose flush has not begun.
    pub(crate) unflushed_bytes: Counter,
    pub(crate) data_memory: Mutex<Option<DataMemory>>,
    /// 1 while the data fits into the row cache, and has been loaded.
    pub(crate) is_data_resident: Counter,
    /// How often the database file was rewritten on request.
    pub(crate) tables_rewritten: Counter,
    pub(crate) elections_started: Counter,
    pub(crate) leaderships: Counter,
    pub(crate) disk_full: Counter,
    pub(crate) disk_room_bytes: Counter,
    pub(crate) tables_lack_space: Counter,
    pub(crate) is_flush_behind: Counter,
    pub(crate) snapshots_sent: Counter,
    pub(crate) snapshots_received: Counter,
}

/// When the host was started.
#[derive(Debug)]
struct StartTime(SystemInstant);

impl Default for StartTime {
    fn default() -> Self {
        Self(SystemInstant::now())
    }
}

/// Durations of log flushes in microseconds.
#[derive(Debug)]
struct FlushHistogram(Histogram<u64>);

impl Default for FlushHistogram {
    fn default() -> Self {
        let minute_us = 60_000_000;
        let times = Histogram::new_with_bounds(1, minute_us, 2)
            .expect("a histogram from 1 microsecond to 1 minute with 2 digits can be made");
        Self(times)
    }
}

impl Metrics {
    pub(crate) fn record_log_flush(&self, took: Duration) {
        lock(&self.log_flushes).0.saturating_record(microseconds(took));
        self.log_flush_times.add(took);
    }

    pub(crate) fn record_turn(&self, took: Duration, work: u64) {
        self.turn_times.add(took);
        self.turn_us_max.raise(microseconds(took));
        self.turn_work_max.raise(work);
    }

    pub(crate) fn role_info(&self) -> RoleInfo {
        *lock(&self.role_info)
    }

    pub(crate) fn tables_used_bytes(&self) -> u64 {
        match self.tables_used_bytes.get() {
            u64::MAX => self.tables_file_bytes.get(),
            bytes => bytes,
        }
    }

    pub(crate) fn snapshot(&self) -> HostMetrics {
        let role_info = self.role_info();
        let fsync_us = quantiles(&lock(&self.log_flushes).0);
        HostMetrics {
            uptime_ms: microseconds(self.start.0.elapsed()) / 1000,
            log_flush_times: self.log_flush_times.times(),
            table_flush_times: self.table_flush_times.times(),
            turn_times: self.turn_times.times(),
            turn_us_max: self.turn_us_max.get(),
            turn_work_max: self.turn_work_max.get(),
            peers: self.peers.counts(),
            fsyncs: fsync_us.count,
            fsync_us,
            log_bytes_written: self.log_bytes_written.get(),
            log_batches: self.log_batches.get(),
            records_persisted: self.records_persisted.get(),
            log_queue_bytes: self.log_queue_bytes.get(),
            messages_in: self.messages_in.get(),
            messages_out: self.messages_out.get(),
            message_bytes_in: self.message_bytes_in.get(),
            message_bytes_out: self.message_bytes_out.get(),
            messages_dropped: self.messages_dropped.get(),
            frames_damaged: self.frames_damaged.get(),
            peers_refused: self.peers_refused.get(),
            requests: self.requests.get(),
            requests_refused: self.requests_refused.get(),
            requests_unknown: self.requests_unknown.get(),
            latencies: self.latencies.counts(),
            requests_waiting: self.requests_waiting.get(),
            entries_applied: self.entries_applied.get(),
            apply_queue_bytes: self.apply_queue_bytes.get(),
            applied_index: self.applied_index.get(),
            durable_index: self.durable_index.get(),
            table_flushes: self.table_flushes.get(),
            tables_verified: self.tables_verified.get(),
            table_flush_ms_last: self.table_flush_ms_last.get(),
            tables_file_bytes: self.tables_file_bytes.get(),
            tables_used_bytes: self.tables_used_bytes(),
            data_memory: *lock(&self.data_memory),
            elections_started: self.elections_started.get(),
            leaderships: self.leaderships.get(),
            role: role_info.role,
            term: role_info.term,
            leader: role_info.leader,
            disk_full: self.disk_full.get() != 0,
            disk_room_bytes: self.disk_room_bytes.get(),
            tables_lack_space: self.tables_lack_space.get() != 0,
            is_flush_behind: self.is_flush_behind.get() != 0,
            snapshots_sent: self.snapshots_sent.get(),
            snapshots_received: self.snapshots_received.get(),
        }
    }
}

fn quantiles(histogram: &Histogram<u64>) -> Quantiles {
    Quantiles {
        count: histogram.len(),
        p50: histogram.value_at_quantile(0.5),
        p90: histogram.value_at_quantile(0.9),
        p99: histogram.value_at_quantile(0.99),
        p999: histogram.value_at_quantile(0.999),
        max: histogram.max(),
    }
}

fn microseconds(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
