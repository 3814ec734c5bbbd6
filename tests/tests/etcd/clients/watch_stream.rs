//! [`WatchStream`]: a gRPC watch stream whose requests a test sends one by one.

use etcd_messages::etcdserverpb::{
    WatchCancelRequest, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
    watch_client::WatchClient, watch_request::RequestUnion,
};
use harness::{Node, TIMEOUT};
use tokio::{sync::mpsc, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Streaming, transport::Channel};

/// Opens one HTTP/2 connection to a node.
pub(super) async fn connect(node: &Node) -> Channel {
    Channel::from_shared(format!("http://{}", node.address())).unwrap().connect().await.unwrap()
}

pub(super) struct WatchStream {
    /// `None` once the stream is half-closed.
    requests: Option<mpsc::Sender<WatchRequest>>,
    pub(super) responses: Streaming<WatchResponse>,
}

impl WatchStream {
    pub(super) async fn open(channel: &Channel) -> Self {
        let (requests, receiver) = mpsc::channel(4);
        let response = WatchClient::new(channel.clone()).watch(ReceiverStream::new(receiver)).await;
        Self { requests: Some(requests), responses: response.unwrap().into_inner() }
    }

    pub(super) async fn create(&self, key: &'static str, start_revision: i64) {
        let create = WatchCreateRequest { key: key.into(), start_revision, ..Default::default() };
        self.send(RequestUnion::CreateRequest(create)).await;
    }

    pub(super) async fn cancel(&self, watch_id: i64) {
        self.send(RequestUnion::CancelRequest(WatchCancelRequest { watch_id })).await;
    }

    pub(super) async fn request_progress(&self) {
        self.send(RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
    }

    pub(super) fn half_close(&mut self) {
        self.requests = None;
    }

    /// The next response, which must be neither an error nor the end of the stream.
    pub(super) async fn next(&mut self) -> WatchResponse {
        let response = timeout(TIMEOUT, self.responses.message()).await.unwrap();
        response.unwrap().expect("the stream is open")
    }

    /// Sends a request. If the stream has ended, its responses say why.
    async fn send(&self, request: RequestUnion) {
        let requests = self.requests.as_ref().expect("the stream is not half-closed");
        let _ = requests.send(WatchRequest { request_union: Some(request) }).await;
    }
}
