//! gRPC's service Health: whether this node can serve requests.

use etcd_messages::health::{
    HealthCheckRequest, HealthCheckResponse, health_check_response::ServingStatus,
};
use tonic::Status;

use super::{EtcdService, streaming::Responses};

impl EtcdService {
    pub(crate) async fn check_health(
        &self,
        request: HealthCheckRequest,
    ) -> Result<HealthCheckResponse, Status> {
        if !request.service.is_empty() {
            return Err(Status::not_found("unknown service"));
        }
        Ok(serving())
    }

    /// A node serves until its connections end, so the status never changes.
    pub(crate) async fn watch_health(
        &self,
        request: HealthCheckRequest,
    ) -> Result<Responses<HealthCheckResponse>, Status> {
        let is_for_server = request.service.is_empty();
        let status =
            if is_for_server { ServingStatus::Serving } else { ServingStatus::ServiceUnknown };
        let first = HealthCheckResponse { status: status.into() };
        let (responses, outgoing) = tokio::sync::mpsc::channel(1);
        let etcd = self.clone();
        tokio::spawn(async move {
            if responses.send(Ok(first)).await.is_ok() {
                tokio::select! {
                    () = responses.closed() => {}
                    _ = etcd.node_server.node.stopped() => {}
                    status = etcd.wait_for_outage() => drop(responses.send(Err(status)).await),
                }
            }
        });
        Ok(Box::pin(tokio_stream::wrappers::ReceiverStream::new(outgoing)))
    }
}

fn serving() -> HealthCheckResponse {
    HealthCheckResponse { status: ServingStatus::Serving.into() }
}
