//! gRPC's service Health: whether this node can serve requests.

use std::time::Duration;

use etcd_messages::health::{
    HealthCheckRequest, HealthCheckResponse, health_check_response::ServingStatus,
};
use framework::CommonServer;
use tokio::time::sleep;
use tonic::Status;

use super::{EtcdService, streaming::Responses};

/// How often a stream checks whether the status has changed.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

impl EtcdService {
    pub(crate) async fn check_health(
        &self,
        request: HealthCheckRequest,
    ) -> Result<HealthCheckResponse, Status> {
        if !request.service.is_empty() {
            return Err(Status::not_found("unknown service"));
        }
        Ok(HealthCheckResponse { status: serving_status(&self.node_server).into() })
    }

    /// Sends the status, and then each change of it.
    pub(crate) async fn watch_health(
        &self,
        request: HealthCheckRequest,
    ) -> Result<Responses<HealthCheckResponse>, Status> {
        let (responses, outgoing) = tokio::sync::mpsc::channel(1);
        let etcd = self.clone();
        tokio::spawn(async move {
            let mut sent = None;
            loop {
                let status = if request.service.is_empty() {
                    serving_status(&etcd.node_server)
                } else {
                    ServingStatus::ServiceUnknown
                };
                let response = HealthCheckResponse { status: status.into() };
                if sent.replace(status) != Some(status)
                    && responses.send(Ok(response)).await.is_err()
                {
                    return;
                }
                tokio::select! {
                    () = responses.closed() => return,
                    _ = etcd.node_server.node.stopped() => return,
                    // Clients that do not require a leader learn of the node's exclusion from the health status
                    // instead.
                    error = etcd.wait_for_outage(), if etcd.requires_leader => {
                        let _ = responses.send(Err(error)).await;
                        return;
                    }
                    () = sleep(POLL_INTERVAL) => {}
                }
            }
        });
        Ok(Box::pin(tokio_stream::wrappers::ReceiverStream::new(outgoing)))
    }
}

/// As in etcd, a member without a leader counts as serving, because it still answers serializable reads.
fn serving_status(server: &CommonServer) -> ServingStatus {
    match server.permanent_isolation() {
        Some(_) => ServingStatus::NotServing,
        None => ServingStatus::Serving,
    }
}
