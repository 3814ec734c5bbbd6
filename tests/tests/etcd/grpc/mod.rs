//! Tests of details that gRPC libraries do not let a test control: headers, the bytes of messages, and when a response
//! is read.

mod compression;
mod deadlines;
mod memory;

use bytes::Bytes;
use etcd_messages::etcdserverpb::{
    PutRequest, RangeRequest, RangeResponse, StatusRequest, StatusResponse, WatchCreateRequest,
    WatchRequest, watch_request::RequestUnion,
};
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::{body::Incoming, client::conn::http2};
use hyper_util::rt::{TokioExecutor, TokioIo};
use prost::Message;
use tokio::net::TcpStream;
use tonic::{Code, Status};

use crate::etcd::servers::{Cluster, Program, block_on, unless_hanging};

const PUT: &str = "/etcdserverpb.KV/Put";
const RANGE: &str = "/etcdserverpb.KV/Range";
const TIME_TO_LIVE: &str = "/etcdserverpb.Lease/LeaseTimeToLive";
const WATCH: &str = "/etcdserverpb.Watch/Watch";

/// Two value sizes: the node handles a put of the first size directly, and passes a put of the second size to hyper.
const SIZES: [usize; 2] = [10, 20_000];

/// One HTTP/2 connection.
#[derive(Clone)]
struct Client(http2::SendRequest<Full<Bytes>>);

impl Client {
    async fn connect(cluster: &Cluster) -> Self {
        let socket = TcpStream::connect(cluster.nodes[0].address()).await.unwrap();
        socket.set_nodelay(true).unwrap();
        let mut builder = http2::Builder::new(TokioExecutor::new());
        builder.initial_stream_window_size(256 << 10);
        let (sender, connection) = builder.handshake(TokioIo::new(socket)).await.unwrap();
        tokio::spawn(connection);
        let client = Self(sender);
        // A warm-up call: the node handles no call directly until the handshake is complete.
        client.call(RANGE, &[], plain(&get("any"))).await.unwrap();
        client
    }

    /// Sends a request, and waits only for the head of the response.
    async fn send(&self, path: &str, headers: &[(&str, &str)], body: Bytes) -> Response<Incoming> {
        let mut request = Request::post(format!("http://localhost{path}"));
        for (name, value) in [("content-type", "application/grpc")].iter().chain(headers) {
            request = request.header(*name, *value);
        }
        let request = request.body(Full::new(body)).unwrap();
        unless_hanging(self.0.clone().send_request(request)).await.unwrap()
    }

    /// Returns the bytes of all messages of the response.
    async fn call(&self, path: &str, headers: &[(&str, &str)], body: Bytes) -> Result<Bytes, Code> {
        let (head, body) = self.send(path, headers, body).await.into_parts();
        let body = unless_hanging(body.collect()).await.unwrap();
        let status = Status::from_header_map(body.trailers().unwrap_or(&head.headers));
        match status.expect("the response has a status").code() {
            Code::Ok => Ok(body.to_bytes()),
            code => Err(code),
        }
    }

    async fn value(&self, key: &str) -> Option<Bytes> {
        let response: RangeResponse =
            decode(self.call(RANGE, &[], plain(&get(key))).await.unwrap());
        response.kvs.into_iter().next().map(|pair| pair.value)
    }
}

fn with_prefix(flag: u8, message: &[u8]) -> Bytes {
    [&[flag][..], &u32::try_from(message.len()).unwrap().to_be_bytes(), message].concat().into()
}

/// A message that is not compressed.
fn plain(message: &impl Message) -> Bytes {
    with_prefix(0, &message.encode_to_vec())
}

fn decode<M: Message + Default>(bytes: Bytes) -> M {
    M::decode(bytes.slice(5..)).unwrap()
}

fn get(key: &str) -> RangeRequest {
    RangeRequest { key: key.to_owned().into(), ..RangeRequest::default() }
}

fn put(key: &str, bytes: usize) -> PutRequest {
    PutRequest { key: key.to_owned().into(), value: vec![b'x'; bytes].into(), ..Default::default() }
}

fn watch(key: &'static str) -> WatchRequest {
    let create = WatchCreateRequest { key: key.into(), ..WatchCreateRequest::default() };
    WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) }
}

#[test]
fn too_much_metadata_fails_only_its_call() {
    let cluster = Cluster::start(Program::Archipel, 1);
    block_on(async {
        let client = Client::connect(&cluster).await;
        let too_large = Err(Code::ResourceExhausted);
        for (bytes, expected) in [(70_000, too_large), (500_000, too_large), (20_000, Ok(()))] {
            let metadata = "~".repeat(bytes);
            for size in SIZES {
                let outcome = client.call(PUT, &[("a", &metadata)], plain(&put("a", size))).await;
                assert_eq!(outcome.map(drop), expected, "{bytes} bytes with a value of {size}");
            }
        }
    });
}

#[test]
fn the_size_in_use_never_exceeds_the_database_size() {
    let cluster = Cluster::start(Program::Archipel, 1);
    block_on(async {
        let client = Client::connect(&cluster).await;
        for number in 0..8 {
            client.call(PUT, &[], plain(&put(&number.to_string(), 1_000_000))).await.unwrap();
            let status =
                client.call("/etcdserverpb.Maintenance/Status", &[], plain(&StatusRequest {}));
            let status: StatusResponse = decode(status.await.unwrap());
            assert!(status.db_size_in_use <= status.db_size, "{status:?}");
        }
    });
}
