//! `GET /metrics`: the metrics of a node in Prometheus' text format.
//!
//! The host already counts everything, so writing the text is less code than using a metrics registry.

use std::{
    fmt::Write as _,
    sync::{Arc, atomic::Ordering},
};

use host_io::Times;

use crate::{
    limits::raise_open_files_limit,
    members::member_name,
    node_handle::{NodeHandle, NodeKind},
    node_server::CommonServer,
    process_usage::{open_files, resident_bytes},
    response::ApiResponse,
};

/// Writes all metrics.
pub(crate) async fn metrics(server: &Arc<CommonServer>) -> ApiResponse {
    let mut page = MetricsPage::default();
    if let Some(server) = server.of_replica() {
        raft_metrics(&server.node, &mut page);
        super::storage_limits::write_metrics(&server, &mut page);
    }
    host_metrics(server, &mut page);
    turn_metrics(server, &mut page);
    http_metrics(server, &mut page);
    page.gauge(
        "last_backup_timestamp_seconds",
        "When a complete backup was last reported to this node, in seconds since 1970; 0 if never.",
        server.last_backup.seconds(),
    );
    page.gauge(
        "backups_in_progress",
        "Backups, etcd snapshots and exports that this node is delivering.",
        server.backups_in_progress.count(),
    );
    if let Some((write, server)) = server.api.metrics.as_ref().zip(server.of_replica()) {
        write(server, &mut page).await;
    }
    if let NodeKind::Leaderless(node) = &server.node {
        node.write_metrics(&mut page).await;
    }
    page.prefix = "archipel_";
    process_metrics(&mut page);
    ApiResponse::metrics(page.text)
}

fn raft_metrics(node: &NodeHandle, page: &mut MetricsPage) {
    let status = crate::effective_status(node);
    let as_number = u64::from;
    page.gauge("raft_term", "Current term.", status.term.0);
    page.gauge(
        "raft_is_leader",
        "1 if this node is the leader.",
        as_number(status.leader == Some(status.me.node)),
    );
    page.gauge(
        "raft_has_leader",
        "1 if this node knows a leader.",
        as_number(status.leader.is_some()),
    );
    page.gauge(
        "raft_commit_index",
        "Index of the last entry that is known to be committed.",
        status.commit.0,
    );
    page.gauge("raft_applied_index", "Index of the last applied entry.", status.applied.0);
    page.gauge("raft_last_index", "Index of the last entry in the log.", status.last.0);
    page.gauge(
        "raft_durable_index",
        "Index of the last entry on this node's disk.",
        status.durable.0,
    );
    page.gauge(
        "raft_base_index",
        "Index of the entry just before the first entry in the log.",
        status.base.0,
    );
    page.gauge("raft_requests_waiting", "Requests without a response yet.", status.waiting);
    page.gauge("raft_voters", "Number of voters.", status.membership.voters.len() as u64);
    page.gauge("raft_disk_full", "1 if the disk is full.", as_number(status.disk_full));
    page.describe(
        "raft_peer_matched_index",
        "Index of the last entry on another member's disk.",
        "gauge",
    );
    for (node, peer) in &status.peers {
        let name = member_name(&status.membership, *node);
        page.sample("raft_peer_matched_index", &[("peer", &name)], peer.matched.0);
    }
}

const DISK_ROOM_HELP: &str = "Bytes that the node can still store before it refuses writes that add data; 0 while it \
                              refuses them.";

fn host_metrics(server: &CommonServer, page: &mut MetricsPage) {
    let host = server.node.metrics();
    page.counter("log_flushes_total", "Flushes of the log (fdatasync).", host.fsyncs);
    page.describe("log_flush_seconds", "Duration of a flush of the log.", "histogram");
    page.histogram("log_flush_seconds", &[], &host.log_flush_times);
    // The same metric under the name and unit of earlier versions.
    page.describe(
        "log_flush_microseconds",
        "Superseded by archipel_log_flush_seconds, which measures the same duration.",
        "summary",
    );
    let flush = &host.fsync_us;
    for (quantile, value) in [("0.5", flush.p50), ("0.99", flush.p99), ("0.999", flush.p999)] {
        page.sample("log_flush_microseconds", &[("quantile", quantile)], value);
    }
    page.sample("log_flush_microseconds_sum", &[], host.log_flush_times.sum_us);
    page.sample("log_flush_microseconds_count", &[], flush.count);
    page.counter("log_bytes_written_total", "Bytes written to the log.", host.log_bytes_written);
    page.counter(
        "messages_received_total",
        "Messages received from other members.",
        host.messages_in,
    );
    page.counter("messages_sent_total", "Messages sent to other members.", host.messages_out);
    page.counter("message_bytes_received_total", "Their bytes.", host.message_bytes_in);
    page.counter("message_bytes_sent_total", "Their bytes.", host.message_bytes_out);
    page.counter(
        "messages_dropped_total",
        "Messages dropped before they were sent.",
        host.messages_dropped,
    );
    page.counter(
        "frames_damaged_total",
        "Received frames with a wrong checksum.",
        host.frames_damaged,
    );
    page.counter(
        "requests_total",
        "Requests from clients. A batch of requests counts once.",
        host.requests,
    );
    page.counter("requests_refused_total", "Refused requests.", host.requests_refused);
    page.counter("entries_applied_total", "Applied entries.", host.entries_applied);
    page.counter(
        "elections_started_total",
        "Elections started by this node.",
        host.elections_started,
    );
    page.counter("leaderships_total", "Elections won by this node.", host.leaderships);
    page.gauge("disk_room_bytes", DISK_ROOM_HELP, host.disk_room_bytes);
    page.gauge("log_queue_bytes", "Bytes waiting to be written to the log.", host.log_queue_bytes);
    page.gauge("apply_queue_bytes", "Bytes waiting to be applied.", host.apply_queue_bytes);
    page.gauge(
        "tables_durable_index",
        "Index of the last entry in the durable tables.",
        host.durable_index,
    );
    page.gauge(
        "tables_flush_behind",
        "1 while writes are delayed because the flush of the tables is behind.",
        u64::from(host.is_flush_behind),
    );
    page.counter("tables_flushes_total", "Flushes of the tables.", host.table_flushes);
    page.counter(
        "tables_verified_total",
        "Full verifications of the tables that found no error.",
        host.tables_verified,
    );
    page.counter("snapshots_sent_total", "Sent snapshots.", host.snapshots_sent);
    page.counter("snapshots_received_total", "Received snapshots.", host.snapshots_received);
}

/// How long the consensus thread is busy without sending heartbeats.
fn turn_metrics(server: &CommonServer, page: &mut MetricsPage) {
    let host = server.node.metrics();
    page.describe(
        "consensus_turn_seconds",
        "Duration of a turn (one loop iteration) of the consensus thread.",
        "histogram",
    );
    page.histogram("consensus_turn_seconds", &[], &host.turn_times);
    page.describe(
        "consensus_longest_turn_seconds",
        "Longest turn of the consensus thread since the node started.",
        "gauge",
    );
    page.float_sample("consensus_longest_turn_seconds", &[], seconds(host.turn_us_max));
    page.gauge(
        "consensus_turn_work_max",
        "Largest amount of client work, in work units, that the consensus thread has done in one turn since the node \
         started.",
        host.turn_work_max,
    );
}

fn http_metrics(server: &CommonServer, page: &mut MetricsPage) {
    let traffic = &server.traffic;
    let open = traffic.connections.load(Ordering::Relaxed);
    page.gauge("http_connections", "Open connections.", open);
    let turned_away = traffic.refused_connections.load(Ordering::Relaxed);
    page.counter("http_connections_turned_away_total", "Refused connections.", turned_away);
    page.describe("http_answers_total", "Responses by status class.", "counter");
    for (class, count) in ["2xx", "4xx", "5xx"].iter().zip(&traffic.responses) {
        page.sample("http_answers_total", &[("class", class)], count.load(Ordering::Relaxed));
    }
    let uptime = server.started.elapsed().as_secs();
    page.gauge("uptime_seconds", "Seconds since the node started.", uptime);
}

fn process_metrics(page: &mut MetricsPage) {
    page.prefix = "process_";
    if let Some(bytes) = resident_bytes() {
        page.gauge("resident_memory_bytes", "Resident memory of this process.", bytes);
    }
    if let Some(open) = open_files() {
        page.gauge("open_fds", "Open file descriptors.", open);
    }
    if let Some(limit) = raise_open_files_limit(0) {
        page.gauge("max_fds", "Maximum number of open file descriptors.", limit);
    }
}

/// Converts microseconds to seconds.
fn seconds(us: u64) -> f64 {
    // Exact enough for display, even for centuries.
    std::time::Duration::from_micros(us).as_secs_f64()
}

/// A page of metrics in Prometheus' text format.
#[derive(Debug)]
pub struct MetricsPage {
    text: String,
    /// Prefix of all metric names.
    pub prefix: &'static str,
}

impl Default for MetricsPage {
    fn default() -> Self {
        Self { text: String::new(), prefix: "archipel_" }
    }
}

impl MetricsPage {
    /// Writes a counter, which only increases.
    pub fn counter(&mut self, name: &str, help: &str, value: u64) {
        self.describe(name, help, "counter");
        self.sample(name, &[], value);
    }

    /// Writes a gauge, which may decrease.
    pub fn gauge(&mut self, name: &str, help: &str, value: u64) {
        self.describe(name, help, "gauge");
        self.sample(name, &[], value);
    }

    /// Writes the description and the type of a metric.
    pub fn describe(&mut self, name: &str, help: &str, kind: &str) {
        let prefix = self.prefix;
        let head = format!("# HELP {prefix}{name} {help}\n# TYPE {prefix}{name} {kind}\n");
        self.text.push_str(&head);
    }

    /// Writes a sample with labels.
    pub fn sample(&mut self, name: &str, labels: &[(&str, &str)], value: u64) {
        self.write(name, labels, &value.to_string());
    }

    /// Writes a histogram of durations in seconds.
    pub fn histogram(&mut self, name: &str, labels: &[(&str, &str)], times: &Times) {
        let bucket = format!("{name}_bucket");
        for (within_us, count) in &times.within_us {
            let bound = seconds(*within_us).to_string();
            self.sample(&bucket, &[labels, &[("le", bound.as_str())]].concat(), *count);
        }
        self.sample(&bucket, &[labels, &[("le", "+Inf")]].concat(), times.count);
        self.float_sample(&format!("{name}_sum"), labels, seconds(times.sum_us));
        self.sample(&format!("{name}_count"), labels, times.count);
    }

    /// Writes a sample with a fractional value.
    pub fn float_sample(&mut self, name: &str, labels: &[(&str, &str)], value: f64) {
        self.write(name, labels, &value.to_string());
    }

    fn write(&mut self, name: &str, labels: &[(&str, &str)], value: &str) {
        self.text.push_str(self.prefix);
        self.text.push_str(name);
        for (index, (label, text)) in labels.iter().enumerate() {
            self.text.push(if index == 0 { '{' } else { ',' });
            // Rust escapes quotes, backslashes and line breaks in the way that Prometheus requires.
            write!(self.text, "{label}={text:?}").expect("writing to a string does not fail");
        }
        if !labels.is_empty() {
            self.text.push('}');
        }
        writeln!(self.text, " {value}").expect("writing to a string does not fail");
    }
}

#[cfg(test)]
mod tests {
    use super::{MetricsPage, Times};

    #[test]
    fn times_are_written_as_a_histogram() {
        let mut page = MetricsPage::default();
        let times = Times { within_us: vec![(100, 1), (200, 3)], count: 4, sum_us: 2_500_000 };
        page.histogram("a_seconds", &[("to", "b")], &times);
        assert_eq!(
            page.text,
            "archipel_a_seconds_bucket{to=\"b\",le=\"0.0001\"} 1\n\
             archipel_a_seconds_bucket{to=\"b\",le=\"0.0002\"} 3\n\
             archipel_a_seconds_bucket{to=\"b\",le=\"+Inf\"} 4\n\
             archipel_a_seconds_sum{to=\"b\"} 2.5\narchipel_a_seconds_count{to=\"b\"} 4\n"
        );
    }

    #[test]
    fn metrics_are_written_as_prometheus_text() {
        let mut page = MetricsPage::default();
        page.counter("a_total", "All.", 3);
        page.sample("b", &[("peer", "node\"1\""), ("way", "in")], 4);
        assert_eq!(
            page.text,
            "# HELP archipel_a_total All.\n# TYPE archipel_a_total counter\narchipel_a_total 3\n\
             archipel_b{peer=\"node\\\"1\\\"\",way=\"in\"} 4\n"
        );
    }
}
