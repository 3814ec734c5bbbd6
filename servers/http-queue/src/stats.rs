//! `GET /stats`: the number of tasks by state.

use api::queue::{Stats, Summary};
use bytes::Bytes;
use queue::{Counts, Query, Response};
use system_access::queue::QueueServer;

use super::{fields, run_query, service, unexpected_response};
use framework::{api_request::ApiRequest, consistency::read_view, error::ApiError, response};

/// Returns the counts of one queue, or of all together.
pub(super) async fn stats(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let view = read_view(server, request).await?;
    let query = match request.query.get("queue") {
        None => Query::Totals,
        Some(_) => Query::Queue { queue: fields::queue_parameter(request) },
    };
    let counts = match run_query(server, view, query).await? {
        Response::Totals { counts, .. } => counts,
        Response::Queue(stats) => stats.counts,
        // A queue exists only while it has tasks or settings.
        Response::Missing => Counts::default(),
        response => return Err(unexpected_response(&response)),
    };
    Ok(response::ApiResponse::ok(&counts_json(&counts)))
}

/// The four counts that the course defines, followed by all other counts.
pub(super) fn counts_json(counts: &Counts) -> Stats {
    Stats {
        pending: counts.ready + counts.delayed,
        processing: counts.reserved,
        completed: counts.completions,
        failed: counts.buried,
        ready: counts.ready,
        delayed: counts.delayed,
        expired: counts.expirations,
        put: counts.puts,
        deliveries: counts.deliveries,
        failures: counts.failures,
        timeouts: counts.timeouts,
        deleted: counts.deletions,
    }
}

/// The four counts that the course defines for a queue, from this node's replica. Null if the replica cannot be read
/// now, which does not affect the request's success.
pub(super) async fn queue_summary(server: &QueueServer, queue: Bytes) -> Option<Summary> {
    let view = service(server).local_view().await.ok()?;
    let Ok(Response::Queue(stats)) = (Query::Queue { queue }).respond(&view) else { return None };
    let Stats { pending, processing, completed, failed, .. } = counts_json(&stats.counts);
    Some(Summary { pending, processing, completed, failed })
}
