//! `GET /livez`, `GET /readyz`, and `GET /health` with parameters: health checks that are compatible with etcd. A
//! failed check is reported with status 503.
//!
//! ```text
//! checked                     livez  readyz   health?serializable=true  =false
//! no alarm is active                 CORRUPT  any                       any
//! a local read succeeds         x       x      x                         x
//! a linearizable read succeeds          x                                x
//! ```

use api::node::{HealthQuery, Truth};
use hyper::StatusCode;
use raft::Request;
use tokio::time::timeout;

use super::health::{self, PROBE_TIMEOUT};
use crate::{
    api_request::ApiRequest, consistency::local_view, effective_status, error::ApiError,
    node_server::CommonServer, response::ApiResponse,
};

/// The checks by their names in etcd, each with its result.
type Checks = Vec<(&'static str, Result<(), String>)>;

const CORRUPT: &str = "CORRUPT";
const NO_CORRUPTION: &str = "data_corruption";
const LOCAL_READ: &str = "serializable_read";
const LINEARIZABLE_READ: &str = "linearizable_read";

/// The node can read its own tables. If not, it should be restarted.
pub(crate) async fn livez(
    server: &CommonServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    Ok(respond_with_checks(request, vec![(LOCAL_READ, local_read(server).await)]))
}

/// The node can serve requests.
pub(crate) async fn readyz(
    server: &CommonServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let is_corrupt = server.system.alarms().await?.contains(&CORRUPT);
    let no_corruption = if is_corrupt { Err(format!("alarm {CORRUPT}")) } else { Ok(()) };
    let local = local_read(server).await;
    let linearizable = linearizable_read(server).await;
    Ok(respond_with_checks(
        request,
        vec![
            (NO_CORRUPTION, no_corruption),
            (LOCAL_READ, local),
            (LINEARIZABLE_READ, linearizable),
        ],
    ))
}

/// Checks reads and alarms, except for excluded alarms.
pub(crate) async fn health_with_parameters(
    server: &CommonServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let is_local = request.query.read::<HealthQuery>()?.serializable == Some(Truth::True);
    let excluded: Vec<&str> = request.query.all("exclude").collect();
    let active_alarms = server.system.alarms().await?;
    let alarm = active_alarms.iter().find(|alarm| !excluded.contains(alarm));
    let read = if is_local { local_read(server).await } else { linearizable_read(server).await };
    let reason = alarm.map(|alarm| format!("ALARM {alarm}")).or_else(|| read.err());
    let status = reason.as_ref().map_or(StatusCode::OK, |_| StatusCode::SERVICE_UNAVAILABLE);
    Ok(ApiResponse::json(status, &health::body(server, &reason.unwrap_or_default())))
}

async fn local_read(server: &CommonServer) -> Result<(), String> {
    if server.node.is_stopped() {
        return Err("the node has stopped".to_owned());
    }
    // Before a node has found a leader, it does not allow reads of its tables. It is alive nevertheless.
    let Some(node) = server.node.replica().filter(|node| effective_status(node).leader.is_some())
    else {
        return Ok(());
    };
    let read = timeout(PROBE_TIMEOUT, local_view(node)).await;
    read.map_err(|_| "timeout".to_owned())?.map(drop).map_err(|error| error.to_string())
}

async fn linearizable_read(server: &CommonServer) -> Result<(), String> {
    let reason = health::unavailable_reason(server);
    if !reason.is_empty() {
        return Err(reason.to_owned());
    }
    let Some(node) = server.node.replica() else {
        return Ok(());
    };
    let read = timeout(PROBE_TIMEOUT, node.read(Request::Read)).await;
    read.map_err(|_| "timeout".to_owned())?.map(drop).map_err(|error| error.to_string())
}

/// The response of etcd: `ok`, or one line for each check if one has failed or `verbose` is set.
fn respond_with_checks(request: &ApiRequest, checks: Checks) -> ApiResponse {
    let excluded: Vec<&str> = request.query.all("exclude").collect();
    let allowed: Vec<&str> = request.query.all("allowlist").collect();
    let is_selected =
        |name: &&str| !excluded.contains(name) && (allowed.is_empty() || allowed.contains(name));
    let checks: Checks = checks.into_iter().filter(|(name, _)| is_selected(name)).collect();
    let is_healthy = checks.iter().all(|(_, result)| result.is_ok());
    if is_healthy && request.query.get("verbose").is_none() {
        return ApiResponse::text(StatusCode::OK, "ok\n".to_owned());
    }
    let mut text = String::new();
    for (name, result) in checks {
        match result {
            Ok(()) => text.push_str(&format!("[+]{name} ok\n")),
            Err(why) => text.push_str(&format!("[-]{name} failed: {why}\n")),
        }
    }
    text.push_str(if is_healthy { "ok\n" } else { "not ok\n" });
    let status = if is_healthy { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    ApiResponse::text(status, text)
}
