//! Clients that require a leader: an isolated member refuses their requests and ends their streams.

use std::time::Duration;

use bytes::Bytes;
use etcd_messages::etcdserverpb::{
    LeaseKeepAliveRequest, RangeRequest, WatchCreateRequest, WatchRequest, WatchResponse,
    kv_client::KvClient, lease_client::LeaseClient, watch_client::WatchClient,
    watch_request::RequestUnion,
};
use harness::http::send;
use tokio::{sync::mpsc, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Request, Status, Streaming, transport::Channel};

use super::with_leader;
use crate::etcd::servers::{Cluster, Program, block_on};

/// How much longer a stream that does not require a leader must stay open.
const STILL_OPEN_AFTER: Duration = Duration::from_secs(2);

/// Watches a key. The returned sender keeps the stream open.
async fn watch(
    channel: &Channel,
    wants_leader: bool,
) -> (mpsc::Sender<WatchRequest>, Streaming<WatchResponse>) {
    let (sender, requests) = mpsc::channel(1);
    let create = WatchCreateRequest { key: Bytes::from_static(b"k"), ..Default::default() };
    let create = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    sender.send(create).await.unwrap();
    let requests = ReceiverStream::new(requests);
    let request = if wants_leader { with_leader(requests) } else { Request::new(requests) };
    let mut events = WatchClient::new(channel.clone()).watch(request).await.unwrap().into_inner();
    assert!(events.message().await.unwrap().unwrap().created);
    (sender, events)
}

fn assert_no_leader(status: &Status) {
    assert_eq!((status.code(), status.message()), (Code::Unavailable, "etcdserver: no leader"));
}

#[test]
fn clients_that_require_a_leader_get_an_error_without_one() {
    let mut cluster = Cluster::start(Program::under_test(), 3);
    let address = cluster.url(0);
    block_on(async {
        let channel = Channel::from_shared(address).unwrap().connect().await.unwrap();
        let (_requests, mut wanting) = watch(&channel, true).await;
        let (_others, mut patient) = watch(&channel, false).await;
        let (_keep, requests) = mpsc::channel::<LeaseKeepAliveRequest>(1);
        let request = with_leader(ReceiverStream::new(requests));
        let mut lease = LeaseClient::new(channel.clone());
        let mut renewals = lease.lease_keep_alive(request).await.unwrap().into_inner();

        cluster.kill_member(1);
        cluster.kill_member(2);
        assert_no_leader(&wanting.message().await.unwrap_err());
        assert_no_leader(&renewals.message().await.unwrap_err());
        let range = RangeRequest { key: Bytes::from_static(b"k"), ..Default::default() };
        let refused = KvClient::new(channel.clone()).range(with_leader(range)).await;
        assert_no_leader(&refused.unwrap_err());
        let port = cluster.nodes[0].client_port;
        let header = "Grpc-Metadata-hasleader: true\r\n";
        let refused = send(port, "POST", "/v3/maintenance/status", header, "{}");
        assert!(refused.status == 503 && refused.text.contains("no leader"), "{refused:?}");
        assert!(
            timeout(STILL_OPEN_AFTER, patient.message()).await.is_err(),
            "who can wait still waits"
        );
    });
}
