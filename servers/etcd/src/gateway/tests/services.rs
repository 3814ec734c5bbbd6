//! Fake services that record their last call and respond as told.

use std::{future::ready, sync::Mutex};

use bytes::Bytes;
use etcd_messages::etcdserverpb::*;
use futures_util::FutureExt;
use hyper::Response;
use prost::Message;
use tokio_stream::StreamExt;
use tonic::{Status, Streaming, body::Body};

use crate::{gateway::call, streaming::Responses};

/// Fake services.
#[derive(Debug, Default)]
pub(super) struct FakeServices {
    /// The responses, as bytes: one message, or those of a stream. If there is none, a unary method fails.
    responses: Vec<Result<Vec<u8>, Status>>,
    /// The requests of the last call, as bytes.
    requests: Mutex<Vec<Vec<u8>>>,
}

impl FakeServices {
    /// Services that respond with `message`.
    pub(super) fn responding(message: &impl Message) -> Self {
        Self::default().then(message)
    }

    /// Services that fail.
    pub(super) fn failing(status: Status) -> Self {
        Self::default().then_fail(status)
    }

    /// Adds a message.
    pub(super) fn then(mut self, message: &impl Message) -> Self {
        self.responses.push(Ok(message.encode_to_vec()));
        self
    }

    /// Adds an error.
    pub(super) fn then_fail(mut self, status: Status) -> Self {
        self.responses.push(Err(status));
        self
    }

    /// The requests of the last call.
    pub(super) fn requests<M: Message + Default>(&self) -> Vec<M> {
        self.requests.lock().unwrap().iter().map(|bytes| M::decode(&bytes[..]).unwrap()).collect()
    }

    /// The only request of the last call.
    pub(super) fn request<M: Message + Default>(&self) -> M {
        self.requests().remove(0)
    }

    /// Calls the method with this path in gRPC.
    pub(super) async fn call(&self, path: &str, body: Bytes) -> Result<Response<Body>, Status> {
        match path.rsplit_once('/').unwrap().1 {
            "Range" => {
                call::unary(body, |request: RangeRequest| self.unary::<RangeResponse>(request))
                    .await
            }
            "Put" => {
                call::unary(body, |request: PutRequest| self.unary::<PutResponse>(request)).await
            }
            "Status" => {
                call::unary(body, |request: StatusRequest| self.unary::<StatusResponse>(request))
                    .await
            }
            "LeaseGrant" => {
                call::unary(body, |request: LeaseGrantRequest| {
                    self.unary::<LeaseGrantResponse>(request)
                })
                .await
            }
            "Snapshot" => {
                let method = |request: SnapshotRequest| {
                    ready(Ok(self.respond::<SnapshotResponse>(&[request])))
                };
                call::server_stream(body, method).await
            }
            "Watch" => {
                call::bidi_stream(body, |requests| {
                    self.stream::<WatchRequest, WatchResponse>(requests)
                })
                .await
            }
            "LeaseKeepAlive" => {
                let method = |requests| {
                    self.stream::<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(requests)
                };
                call::bidi_stream(body, method).await
            }
            other => panic!("no test calls {other}"),
        }
    }

    fn respond<M: Message + Default + 'static>(&self, requests: &[impl Message]) -> Responses<M> {
        *self.requests.lock().unwrap() = requests.iter().map(Message::encode_to_vec).collect();
        let responses = tokio_stream::iter(self.responses.clone());
        Box::pin(responses.map(|bytes| Ok(M::decode(&bytes?[..]).unwrap())))
    }

    async fn unary<M: Message + Default + 'static>(
        &self,
        request: impl Message,
    ) -> Result<M, Status> {
        self.respond(&[request]).next().await.ok_or_else(|| Status::unimplemented("no response"))?
    }

    fn stream<Req: Message, M: Message + Default + 'static>(
        &self,
        requests: Streaming<Req>,
    ) -> Responses<M> {
        self.respond(&requests.map(Result::unwrap).collect::<Vec<_>>().now_or_never().unwrap())
    }
}
