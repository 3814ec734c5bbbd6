//! [`RenewedLease`]: a lease and the keep-alive stream that renews it.

use etcd_messages::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseKeepAliveResponse, lease_client::LeaseClient,
};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming, transport::Channel};

/// Longer than a measurement, so that the lease does not expire during one.
const TTL_S: i64 = 600;

/// A lease with a stream of its own.
pub(super) struct RenewedLease {
    id: i64,
    requests: mpsc::Sender<LeaseKeepAliveRequest>,
    responses: Streaming<LeaseKeepAliveResponse>,
}

impl RenewedLease {
    /// Grants a lease and renews it once.
    pub(super) async fn grant(channel: Channel) -> Result<Self, Status> {
        let mut client = LeaseClient::new(channel);
        let id = client.lease_grant(LeaseGrantRequest { ttl: TTL_S, id: 0 }).await?.get_ref().id;
        let (requests, receiver) = mpsc::channel(1);
        // etcd sends the headers of its response only with the first message.
        requests.try_send(LeaseKeepAliveRequest { id }).expect("the channel is open and empty");
        let responses = client.lease_keep_alive(ReceiverStream::new(receiver)).await?.into_inner();
        let mut lease = Self { id, requests, responses };
        lease.receive().await?;
        Ok(lease)
    }

    /// Renews the lease and waits for the response.
    pub(super) async fn renew(&mut self) -> Result<(), Status> {
        let sent = self.requests.send(LeaseKeepAliveRequest { id: self.id }).await;
        sent.map_err(|_| Status::aborted("the stream has ended"))?;
        self.receive().await
    }

    async fn receive(&mut self) -> Result<(), Status> {
        match self.responses.message().await? {
            Some(response) if response.ttl > 0 => Ok(()),
            Some(_) => Err(Status::not_found("the lease has expired")),
            None => Err(Status::aborted("the stream has ended")),
        }
    }
}
