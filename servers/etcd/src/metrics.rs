//! Metrics under etcd's names, so that its dashboards work.

use std::{sync::atomic::Ordering, time::Duration};

use framework::{BoxFuture, MetricsPage, NodeServer, members::member_name};

use super::{VERSION, call_metrics::code_name, methods::Method};

/// Writes the metrics.
pub fn write<'a>(node_server: &'a NodeServer, page: &'a mut MetricsPage) -> BoxFuture<'a, ()> {
    page.prefix = "etcd_";
    server(node_server, page);
    disk(node_server, page);
    peers(node_server, page);
    calls(node_server, page);
    Box::pin(async {})
}

fn server(node_server: &NodeServer, page: &mut MetricsPage) {
    let status = framework::effective_status(&node_server.node);
    let host = node_server.node.metrics();
    let flag = u64::from;
    let is_leader = status.leader == Some(status.me.node);
    page.gauge("server_has_leader", "1 if a leader is known.", flag(status.leader.is_some()));
    page.gauge("server_is_leader", "1 if this node is the leader.", flag(is_leader));
    let is_learner = status.membership.learners.contains(&status.me.node);
    page.gauge("server_is_learner", "1 if this node is a learner.", flag(is_learner));
    // The term approximates the number of leader changes: each term has at most one leader, and terms without a leader
    // are rare.
    page.counter("server_leader_changes_seen_total", "Leader changes.", status.term.0);
    page.gauge("server_proposals_committed_total", "Committed entries.", status.commit.0);
    page.gauge("server_proposals_applied_total", "Applied entries.", status.applied.0);
    page.gauge("server_proposals_pending", "Waiting requests.", host.requests_waiting);
    page.counter("server_proposals_failed_total", "Refused requests.", host.requests_refused);
    page.describe("server_version", "The version of the API.", "gauge");
    page.sample("server_version", &[("server_version", VERSION)], 1);
    page.counter(
        "network_peer_sent_bytes_total",
        "Bytes sent to other members.",
        host.message_bytes_out,
    );
    page.counter(
        "network_peer_received_bytes_total",
        "Bytes received from other members.",
        host.message_bytes_in,
    );
}

/// The size of the database: the size of the tables' file, but at least the total size of all keys and values. The
/// latest writes are not in the file yet, and tools subtract the two sizes to decide whether to defragment.
pub(super) fn database_bytes(metrics: &host_io::HostMetrics) -> u64 {
    metrics.tables_file_bytes.max(metrics.tables_used_bytes)
}

fn disk(node_server: &NodeServer, page: &mut MetricsPage) {
    let host = node_server.node.metrics();
    let size = database_bytes(&host);
    page.gauge("mvcc_db_total_size_in_bytes", "The size of the tables.", size);
    let used = host.tables_used_bytes;
    page.gauge("mvcc_db_total_size_in_use_in_bytes", "The size of all keys and values.", used);
    // Without a quota, the limit is the disk.
    let room = || size + node_server.node.free_disk_bytes().unwrap_or_default();
    let quota = node_server.limits.tables_bytes_max.unwrap_or_else(room);
    page.gauge(
        "server_quota_backend_bytes",
        "The limit for the size of all keys and values.",
        quota,
    );
    let name = "disk_wal_fsync_duration_seconds";
    page.describe(name, "How long flushes of the log took.", "histogram");
    page.histogram(name, &[], &host.log_flush_times);
    // Older dashboards still use these quantiles.
    for (quantile, us) in [("0.5", host.fsync_us.p50), ("0.99", host.fsync_us.p99)] {
        page.float_sample(name, &[("quantile", quantile)], Duration::from_micros(us).as_secs_f64());
    }
    let name = "disk_backend_commit_duration_seconds";
    page.describe(name, "How long flushes of the tables took.", "histogram");
    page.histogram(name, &[], &host.table_flush_times);
    let last = Duration::from_millis(host.table_flush_ms_last);
    page.float_sample(name, &[("quantile", "1")], last.as_secs_f64());
}

fn peers(node_server: &NodeServer, page: &mut MetricsPage) {
    let status = framework::effective_status(&node_server.node);
    let host = node_server.node.metrics();
    let name = "network_peer_sent_failures_total";
    page.describe(name, "Dropped messages to another member.", "counter");
    let others =
        || host.peers.iter().map(|(node, counts)| (member_name(&status.membership, *node), counts));
    for (peer, counts) in others() {
        page.sample(name, &[("To", &peer)], counts.dropped);
    }
    let name = "network_peer_round_trip_time_seconds";
    page.describe(
        name,
        "Round-trip times to another member, while this node was the leader.",
        "histogram",
    );
    for (peer, counts) in others() {
        page.histogram(name, &[("To", &peer)], &counts.round_trips);
    }
    let flow = &node_server.traffic.bytes;
    let received = flow.received.load(Ordering::Relaxed);
    let sent = flow.sent.load(Ordering::Relaxed);
    page.counter("network_client_grpc_received_bytes_total", "Bytes from clients.", received);
    page.counter("network_client_grpc_sent_bytes_total", "Bytes to clients.", sent);
}

/// Metrics of the calls of each method, as gRPC's own servers write them.
fn calls(node_server: &NodeServer, page: &mut MetricsPage) {
    page.prefix = "grpc_";
    let all: Vec<_> = node_server
        .traffic
        .calls
        .all()
        .filter_map(|(path, calls)| {
            let (service, method) = path.strip_prefix('/')?.split_once('/')?;
            let kind = Method::find(path).map_or("", Method::kind);
            Some(([("grpc_service", service), ("grpc_method", method), ("grpc_type", kind)], calls))
        })
        .collect();
    page.describe("server_started_total", "Started calls.", "counter");
    for (labels, calls) in &all {
        page.sample("server_started_total", labels, calls.started.load(Ordering::Relaxed));
    }
    page.describe("server_handled_total", "Finished calls.", "counter");
    for (labels, calls) in &all {
        for (code, count) in calls.ended.iter().enumerate() {
            let count = count.load(Ordering::Relaxed);
            // OK is written even if it is 0, so that the rate of errors can be computed.
            if count > 0 || code == 0 {
                let code = code_name(code);
                let labels = [&labels[..], &[("grpc_code", code.as_str())]].concat();
                page.sample("server_handled_total", &labels, count);
            }
        }
    }
    page.describe("server_handling_seconds", "How long calls took.", "histogram");
    for (labels, calls) in all {
        let times = calls.took.times();
        if times.count > 0 {
            page.histogram("server_handling_seconds", &labels, &times);
        }
    }
}
