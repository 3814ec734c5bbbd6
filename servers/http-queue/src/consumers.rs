//! `GET /consumers`: the clients that ask for tasks, at all nodes.

use std::time::Instant;

use api::queue::{ConsumerList, ConsumersQuery, ListedConsumer};
use bytes::Bytes;
use framework::{api_request::ApiRequest, error::ApiError, other_nodes, response::ApiResponse};
use queue::NAME_BYTES_MAX;
use system_access::queue::QueueServer;

use super::{fields, permissions};

/// Lists the consumers of queues that the caller may read.
pub(super) async fn list(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let may_read = permissions::may_read(server, request).await?;
    let query: ConsumersQuery = request.query.read()?;
    let wanted = query.queue.as_deref();
    if wanted.is_some_and(|name| !(1..=NAME_BYTES_MAX).contains(&name.chars().count())) {
        let message = format!("The name of a queue must be 1 to {NAME_BYTES_MAX} characters long.");
        return Err(ApiError::bad_request("bad_query", message));
    }
    let mut consumers = local_consumers(server);
    let mut unreachable = Vec::new();
    if query.local != Some(true) {
        for (name, body) in other_nodes::get(server, request, "/consumers?local=true").await? {
            match body {
                Some(body) => consumers.extend(api::read::<ConsumerList>(&body).consumers),
                None => unreachable.push(name),
            }
        }
    }
    consumers.retain_mut(|consumer| {
        consumer.queues.retain(|queue| may_read(&fields::bytes(queue)));
        consumer.queues.iter().any(|queue| wanted.is_none_or(|wanted| queue == wanted))
    });
    consumers.sort_by(|one, other| one.node.cmp(&other.node));
    Ok(ApiResponse::ok(&ConsumerList { consumers, unreachable }))
}

fn local_consumers(server: &QueueServer) -> Vec<ListedConsumer> {
    let now = Instant::now();
    let texts = |names: &[Bytes]| -> Vec<String> {
        names.iter().map(|name| String::from_utf8_lossy(name).into_owned()).collect()
    };
    let listed = server.system.consumers.list(now).into_iter().map(|(consumer, activity)| {
        let idle_ms = now.saturating_duration_since(activity.seen_at).as_millis();
        let idle_ms =
            if activity.waiting > 0 { 0 } else { u64::try_from(idle_ms).unwrap_or(u64::MAX) };
        ListedConsumer {
            node: server.name.clone(),
            protocol: consumer.protocol.into(),
            address: consumer.address.map(|address| address.to_canonical().to_string()),
            user: consumer.user,
            queues: texts(&consumer.filter.queues),
            types: texts(&consumer.filter.kinds),
            waiting: activity.waiting,
            delivered: activity.delivered,
            idle_ms,
        }
    });
    listed.collect()
}
