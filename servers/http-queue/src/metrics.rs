//! Metrics of the work queue.

use queue::{Query, Response};
use system_access::queue::QueueServer;

use framework::{BoxFuture, MetricsPage};

use super::service;

/// Writes the number of tasks by state, from this node's replica, and how many consumers wait here.
pub fn write<'a>(server: &'a QueueServer, page: &'a mut MetricsPage) -> BoxFuture<'a, ()> {
    Box::pin(write_all(server, page))
}

async fn write_all(server: &QueueServer, page: &mut MetricsPage) {
    let waiting = u64::try_from(service(server).waiting()).unwrap_or(u64::MAX);
    page.gauge("queue_consumers_waiting", "Consumers that wait for a task at this node.", waiting);
    let Ok(view) = service(server).local_view().await else {
        return;
    };
    let result = tokio::task::spawn_blocking(move || Query::Totals.respond(&view));
    let Ok(Ok(Response::Totals { counts, .. })) = result.await else {
        return;
    };
    page.describe("queue_tasks", "Tasks by state.", "gauge");
    let states = [
        ("ready", counts.ready),
        ("delayed", counts.delayed),
        ("reserved", counts.reserved),
        ("buried", counts.buried),
        ("completed", counts.completed),
        ("expired", counts.expired),
    ];
    for (state, count) in states {
        page.sample("queue_tasks", &[("state", state)], count);
    }
    page.counter("queue_puts_total", "Tasks put into a queue.", counts.puts);
    page.counter("queue_deliveries_total", "Tasks delivered to workers.", counts.deliveries);
    page.counter("queue_completions_total", "Tasks completed.", counts.completions);
    page.counter("queue_failures_total", "Attempts that failed.", counts.failures);
    page.counter("queue_timeouts_total", "Leases that expired.", counts.timeouts);
    page.counter("queue_expirations_total", "Tasks that expired.", counts.expirations);
    page.counter("queue_deletions_total", "Tasks deleted.", counts.deletions);
}
