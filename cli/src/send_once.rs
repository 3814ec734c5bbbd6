//! Sends a request to the leaderless store, which has no sessions that would make a retry safe.

use client::{Cluster, Reply, Request, SendError};
use command::{
    exit::{CommandError, CommandResult, Exit},
    table::escape_line,
};

/// Sends a request to the first reachable node. A write is never retried, because no node could recognize the
/// duplicate: a counter would be incremented twice.
pub(crate) async fn send(cluster: &Cluster, request: &Request<'_>) -> CommandResult<Reply> {
    let mut reasons = Vec::new();
    for address in cluster.addresses() {
        match cluster.send_to(address, request, cluster.timeout()).await {
            // A node that is stopping, has left or is fenced has not executed the request, so it is safe to try the
            // next node.
            Ok(reply) if matches!(reply.code(), "stopping" | "no_leader") => {
                reasons.push(format!("{address}: {}", escape_line(reply.error())));
            }
            Ok(reply) => return Ok(reply),
            Err(SendError::Lost(reason)) if request.method != "GET" => {
                let message = format!(
                    "{address} did not respond: {}. The node may have applied the change, which can still become \
                     visible. If you retry, a counter may be incremented twice.",
                    escape_line(&reason)
                );
                return Err(CommandError::new(Exit::Unknown, message));
            }
            Err(reason) => reasons.push(format!("{address}: {}", escape_line(&reason.to_string()))),
        }
    }
    let message = format!(
        "No node responds ({}). Start a cluster with `archipel up --system dynamo`, or give the addresses of its nodes \
         with --cluster.",
        reasons.join("; ")
    );
    Err(CommandError::new(Exit::Unavailable, message))
}
