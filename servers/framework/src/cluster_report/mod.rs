//! `GET /cluster/report` and `GET /cluster/metrics`: the status and the metrics of all nodes, as one of them collects
//! them. A browser often cannot reach the other nodes itself, because their addresses are valid only inside a container
//! network.
//!
//! ```text
//!   many pages ─▶ the last report ─ older than a second ─▶ collector ─▶ GET /status, /metrics/history of each node
//!                                                              │
//!                    sampler, once a second ─▶ history ◀───────┴─▶ doctor: what is wrong
//! ```
//! Nothing is requested from other nodes while nobody is watching.

mod collector;
mod history;
mod sampler;

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api::node::{OwnMetrics, SamplesQuery};
use bytes::Bytes;
use tokio::{sync, time::Instant};

use crate::{
    api_request::ApiRequest, error::ApiError, node_server::CommonServer, response::ApiResponse,
};
use collector::Collector;
use history::History;

pub(crate) use sampler::keep_history;

/// The shortest time between two collections, however many people watch.
const COLLECTION_INTERVAL: Duration = Duration::from_secs(1);
/// A longer pause between collections means that nobody was watching, so the old responses are stale.
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// The collected reports, and this node's own history.
#[derive(Debug, Default)]
pub(crate) struct ClusterReports {
    /// Held during a collection, so that all requests that arrive meanwhile share its result.
    collection: sync::Mutex<Collection>,
    history: Mutex<History>,
}

/// The results of the last collection.
#[derive(Debug, Default)]
struct Collection {
    collector: Collector,
    started_at: Option<Instant>,
    /// Empty until the collection is complete.
    report: Bytes,
    /// Created when it is first requested.
    metrics: Option<Bytes>,
}

impl ClusterReports {
    /// The metrics of this node.
    fn history(&self) -> MutexGuard<'_, History> {
        // Each change of a history is complete before anything can panic.
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Collection {
    async fn refresh(&mut self, server: &Arc<CommonServer>) -> Result<(), ApiError> {
        let age = self.started_at.map(|started_at| started_at.elapsed());
        if age.is_none_or(|age| age >= COLLECTION_INTERVAL) {
            // Mark the collection as started first, so that if this request is cancelled, the next one waits for the
            // same responses.
            self.started_at = Some(Instant::now());
            self.report = Bytes::new();
            self.collector.ask_others(server, age.is_some_and(|age| age < PAUSE_MAX)).await?;
        }
        if self.report.is_empty() {
            self.report = ApiResponse::ok(&self.collector.collect(server).await?).into_bytes();
            self.metrics = None;
        }
        Ok(())
    }
}

/// The status of all nodes, and what is wrong.
pub(crate) async fn report(server: &Arc<CommonServer>) -> Result<ApiResponse, ApiError> {
    let mut collection = server.reports.collection.lock().await;
    collection.refresh(server).await?;
    Ok(ApiResponse::json_bytes(collection.report.clone()))
}

/// The metrics of all nodes during the last quarter of an hour.
pub(crate) async fn metrics(server: &Arc<CommonServer>) -> Result<ApiResponse, ApiError> {
    let mut collection = server.reports.collection.lock().await;
    collection.refresh(server).await?;
    let Collection { collector, metrics, .. } = &mut *collection;
    let body =
        metrics.get_or_insert_with(|| ApiResponse::ok(&collector.metrics(server)).into_bytes());
    Ok(ApiResponse::json_bytes(body.clone()))
}

/// The metrics of this node.
pub(crate) fn own_metrics(
    server: &CommonServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let after_s = request.query.read::<SamplesQuery>()?.after.unwrap_or_default();
    let metrics = server.reports.history().json(after_s);
    Ok(ApiResponse::ok(&OwnMetrics { metrics }))
}
