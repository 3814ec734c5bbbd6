//! [`Connection`]: translates between etcd's messages and a [`WatchStream`].

use std::{sync::Arc, time::Duration};

use etcd_messages::etcdserverpb::{WatchRequest, watch_request::RequestUnion};
use kernel::ReadView;
use kv::{KeyRange, Query};
use kv_service::{Change, StreamEnd, WatchClient, WatchResponse, WatchStream};
use tokio::{
    sync::mpsc,
    time::{Instant, interval_at},
};
use tonic::{Status, Streaming};

use super::{
    requests::{is_empty, watch_spec},
    response_body::{Demand, PendingResponse, encoded},
};
use crate::{EtcdService, errors};

/// How often a watch gets a progress notification if it has no events.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(600);

/// The size above which a response is split, if the client allows it, in bytes.
const FRAGMENT_BYTES_MAX: usize = 2 << 20;

/// The watch id in responses that belong to no single watch: the refusal of a watch, and progress notifications for all
/// watches.
const NO_WATCH: i64 = -1;

/// The client of a watch stream.
pub(super) struct Connection {
    pub(super) etcd: EtcdService,
    pub(super) responses: mpsc::Sender<Result<PendingResponse, Status>>,
    pub(super) demand: Arc<Demand>,
}

impl Connection {
    /// Serves the stream until nothing more can be sent on it, or the client disconnects.
    pub(super) async fn serve(self, requests: Streaming<WatchRequest>) {
        let outcome = tokio::select! {
            outcome = self.run(requests) => outcome,
            status = self.etcd.wait_for_outage() => Ok(Some(status)),
        };
        let status = match outcome {
            Ok(Some(status)) => status,
            // Closing the channel ends the stream with the status OK.
            Ok(None) | Err(StreamEnd::Disconnected) => return,
            Err(StreamEnd::Failed(failure)) => errors::read_failure(failure),
        };
        // The client may have just disconnected.
        let _ = self.responses.send(Err(status)).await;
    }

    /// Returns the error of a request that cannot be received, or `None` if the stream has finished.
    async fn run(
        &self,
        mut requests: Streaming<WatchRequest>,
    ) -> Result<Option<Status>, StreamEnd> {
        let mut stream = WatchStream::new(&self.etcd.watch_hub, self);
        let mut progress = interval_at(Instant::now() + PROGRESS_INTERVAL, PROGRESS_INTERVAL);
        let mut is_reading = true;
        let mut is_first = true;
        // jetcd cancels a watch and half-closes its stream, but never resets it. If the server left such streams open,
        // they would reach the connection's limit.
        while is_reading || stream.has_live_watches() {
            tokio::select! {
                request = requests.message(), if is_reading => match request {
                    Ok(Some(request)) => {
                        // The first request was already counted against the rate limit when the stream was opened.
                        if !std::mem::take(&mut is_first) {
                            self.etcd.client.throttle().await;
                        }
                        pass_on(request, &mut stream).await?;
                    }
                    // A client that sends no more requests still gets events.
                    Ok(None) => is_reading = false,
                    Err(status) => return Ok(Some(status)),
                },
                work = stream.next_work() => stream.perform(work).await?,
                _ = progress.tick() => stream.send_periodic_progress().await?,
                () = self.closed() => return Err(StreamEnd::Disconnected),
            }
        }
        Ok(None)
    }

    async fn queue(&self, response: PendingResponse) -> Result<(), StreamEnd> {
        self.demand.reset();
        self.responses.send(Ok(response)).await.map_err(|_| StreamEnd::Disconnected)
    }
}

async fn pass_on(
    request: WatchRequest,
    stream: &mut WatchStream<'_, Connection>,
) -> Result<(), StreamEnd> {
    match request.request_union {
        Some(RequestUnion::CreateRequest(request)) if is_empty(&request) => {
            stream.refuse("mvcc: watcher range is empty").await
        }
        Some(RequestUnion::CreateRequest(request)) => stream.create(watch_spec(request)).await,
        Some(RequestUnion::CancelRequest(request)) => stream.cancel(request.watch_id).await,
        Some(RequestUnion::ProgressRequest(_)) => stream.request_progress().await,
        None => Ok(()),
    }
}

impl WatchClient for Connection {
    fn check_permission(&self, view: &ReadView, keys: &KeyRange) -> Result<(), String> {
        let checked = self.etcd.check_permission(view, Query::CheckWatch(keys.clone()));
        checked.map(drop).map_err(|status| errors::rpc_error_text(&status))
    }

    async fn send(&self, revision: u64, response: WatchResponse<'_>) -> Result<(), StreamEnd> {
        let mut pending = PendingResponse::default();
        let message = &mut pending.response;
        message.header = self.etcd.header(revision);
        match response {
            WatchResponse::Created(watch) => {
                message.watch_id = watch;
                message.created = true;
            }
            WatchResponse::Refused(reason) => {
                message.watch_id = NO_WATCH;
                message.created = true;
                message.canceled = true;
                message.cancel_reason = reason.to_owned();
            }
            WatchResponse::Progress(watch) => message.watch_id = watch.unwrap_or(NO_WATCH),
            WatchResponse::Canceled(watch, reason) => {
                message.watch_id = watch;
                message.canceled = true;
                message.cancel_reason = reason.unwrap_or_default();
            }
            WatchResponse::Compacted { watch, revision } => {
                message.watch_id = watch;
                message.compact_revision = revision;
                // As in etcd, `canceled` is false if the compaction was at revision 0.
                message.canceled = revision != 0;
            }
            WatchResponse::Changes(spec, changes, permit) => {
                let with_previous = spec.wants_previous;
                let mut parts =
                    if spec.may_split { split(changes, with_previous) } else { vec![changes] };
                message.watch_id = spec.id;
                pending.with_previous = with_previous;
                pending.changes = parts.pop().unwrap_or_default();
                pending.permit = permit;
                for changes in parts {
                    let mut response = message.clone();
                    response.fragment = true;
                    self.queue(PendingResponse { response, changes, with_previous, permit: None })
                        .await?;
                }
            }
        }
        self.queue(pending).await
    }

    async fn wait_for_demand(&self) {
        self.demand.wait().await;
    }

    async fn closed(&self) {
        self.responses.closed().await;
    }
}

/// Splits changes into parts below the size limit, each with at least one change.
fn split(changes: Vec<Arc<Change>>, with_previous: bool) -> Vec<Vec<Arc<Change>>> {
    let mut parts = Vec::new();
    let mut part = Vec::new();
    let mut bytes = 0;
    for change in changes {
        let length = encoded(&change, with_previous).len();
        if bytes + length > FRAGMENT_BYTES_MAX && !part.is_empty() {
            parts.push(std::mem::take(&mut part));
            bytes = 0;
        }
        bytes += length;
        part.push(change);
    }
    parts.push(part);
    parts
}
