//! Takes a sample of the node's metrics when a second of the wall clock begins.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use api::node::Metrics;
use host_io::HostMetrics;
use tokio::time::{Instant, sleep};

use super::history::Sample;
use crate::{
    effective_status,
    node_server::CommonServer,
    process_usage::{cpu_time, resident_bytes},
};

/// Keeps the history of `server`. Never returns.
pub(crate) async fn keep_history(server: Arc<CommonServer>) {
    let mut previous = Counters::read(&server);
    loop {
        let rest_ms = 1000 - host_io::wall_ms() % 1000;
        // Sleep until a second begins. If that is less than half a second away, skip it, because the sample would cover
        // too short a time.
        sleep(Duration::from_millis(if rest_ms < 500 { rest_ms + 1000 } else { rest_ms })).await;
        let counters = Counters::read(&server);
        let at_s = (host_io::wall_ms() + 500) / 1000;
        let values = sample(&server, &previous, &counters);
        server.reports.history().push(Sample { at_s, values });
        previous = counters;
    }
}

/// Counters since the start of the process, of which a sample needs the difference.
struct Counters {
    read_at: Instant,
    host: HostMetrics,
    processor_ms: Option<u64>,
    batched_commands: u64,
}

impl Counters {
    fn read(server: &CommonServer) -> Self {
        let host = server.node.metrics();
        let processor_ms = processor_ms();
        let batched_commands = server.traffic.batched_commands.load(Ordering::Relaxed);
        Self { read_at: Instant::now(), host, processor_ms, batched_commands }
    }
}

/// The values in the order of [`Metrics::columns`].
fn sample(
    server: &CommonServer,
    previous: &Counters,
    now: &Counters,
) -> [Option<u64>; Metrics::COLUMNS] {
    let elapsed_ms =
        u64::try_from((now.read_at - previous.read_at).as_millis()).unwrap_or(u64::MAX);
    let per_second = |count: u64| (count * 1000).div_ceil(elapsed_ms.max(1));
    let failed = |host: &HostMetrics| host.requests_refused + host.requests_unknown;
    let host = &now.host;
    let before = &previous.host;
    let latencies = host.latencies.since(&before.latencies);
    let flushes = host.log_flush_times.count - before.log_flush_times.count;
    let flush_us = host.log_flush_times.sum_us - before.log_flush_times.sum_us;
    let processor_ms = now.processor_ms.zip(previous.processor_ms);
    let status = server.node.replica().map(effective_status);
    [
        Some(per_second(host.requests - before.requests)),
        Some(per_second(failed(host) - failed(before))),
        latencies.percentile_us(50),
        latencies.percentile_us(99),
        status.as_ref().map(|status| status.commit.0),
        status.as_ref().map(|status| status.applied.0),
        flush_us.checked_div(flushes),
        processor_ms.map(|(now, before)| per_second(now.saturating_sub(before))),
        resident_bytes(),
        server.node.free_disk_bytes(),
        Some(server.traffic.connections.load(Ordering::Relaxed)),
        Some(host.requests_waiting),
        status.as_ref().map(|status| status.term.0),
        status.as_ref().map(|status| u64::from(status.leader == Some(status.me.node))),
        server.system.waiting_clients().and_then(|count| u64::try_from(count).ok()),
        (now.batched_commands > 0)
            .then(|| per_second(now.batched_commands - previous.batched_commands)),
    ]
}

/// The processor time that this process has used, in milliseconds.
fn processor_ms() -> Option<u64> {
    cpu_time().and_then(|time| (time.user + time.system).as_millis().try_into().ok())
}
