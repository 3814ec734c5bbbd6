//! The service Watch: streams of changes to keys, from any revision that is not compacted.

mod connection;
mod requests;
mod response_body;

use std::sync::Arc;

use etcd_messages::etcdserverpb::{WatchRequest, WatchResponse};
use tokio::sync::mpsc;
use tonic::{Streaming, body::Body};

use super::{
    EtcdService,
    streaming::{self, Responses},
};
use response_body::{Demand, GrpcBody, MessageStream, ResponseReceiver};

/// The maximum number of responses queued for a client.
const RESPONSES_WAITING_MAX: usize = 64;

impl EtcdService {
    /// Serves a watch stream over gRPC. Each event is encoded once for all clients.
    pub(super) fn watch_by_grpc(&self, body: Body) -> Body {
        let (responses, demand) =
            self.start_stream(streaming::decode(body, streaming::REQUEST_BYTES_MAX));
        Body::new(GrpcBody::of(responses, demand))
    }

    /// Serves a watch stream for the gateway.
    pub(super) fn watch(&self, requests: Streaming<WatchRequest>) -> Responses<WatchResponse> {
        let (responses, demand) = self.start_stream(requests);
        Box::pin(MessageStream::of(responses, demand, Arc::clone(&self.watch_hub)))
    }

    fn start_stream(&self, requests: Streaming<WatchRequest>) -> (ResponseReceiver, Arc<Demand>) {
        let (responses, outgoing) = mpsc::channel(RESPONSES_WAITING_MAX);
        let demand = Arc::new(Demand::default());
        let connection =
            connection::Connection { etcd: self.clone(), responses, demand: Arc::clone(&demand) };
        tokio::spawn(connection.serve(requests));
        (outgoing, demand)
    }
}
