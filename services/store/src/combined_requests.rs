//! Batches of writes, which share a log entry.

use std::{
    future::ready,
    sync::{Arc, Weak},
};

use bytes::Bytes;
use kernel::{Reader, Refusal, Wire};
use raft::Request;
use service::{BatchPolicy, Batcher, LocalNode, PendingResponse, RequestError};
use store::{Batch, Command};
use tokio_util::either::Either;

use super::StoreService;

/// The most batches in an entry, and their total size in bytes.
const BATCH_MAX: (usize, usize) = (1024, 512 << 10);

/// Writes all waiting batches in one entry. Each is applied separately and has its own response.
pub(super) fn write_batcher(
    node: &LocalNode,
    service: Weak<StoreService>,
) -> Arc<Batcher<Arc<Batch>, Bytes>> {
    let policy = BatchPolicy::FewFlushes { commands: |batch: &Arc<Batch>| batch.commands.len() };
    let execute = move |batches: Vec<Arc<Batch>>| match service.upgrade() {
        Some(service) => Either::Left(service.submit_batches(&batches, &batches)),
        None => Either::Right(ready(vec![Err(RequestError::Stopped); batches.len()])),
    };
    let fits = |waiting: &[(Arc<Batch>, _)]| {
        count_fitting(waiting.iter().map(|(batch, _)| batch.args_bytes()))
    };
    Batcher::new(node, policy, fits, execute)
}

/// How many batches fit into an entry, given the size of each.
fn count_fitting(sizes: impl Iterator<Item = usize>) -> usize {
    let mut bytes_so_far = 0;
    let fits = |bytes: &usize| {
        let is_first = bytes_so_far == 0;
        bytes_so_far += 1 + bytes;
        is_first || bytes_so_far < BATCH_MAX.1
    };
    sizes.take(BATCH_MAX.0).take_while(fits).count()
}

/// Submits the batches of several clients as one entry. Each gets its own response. If together they are too much work
/// for an entry, they are submitted one by one, so that no client is refused because of another.
pub(super) fn submit(
    node: &LocalNode,
    batches: &[&Batch],
) -> impl Future<Output = Vec<Result<Bytes, RequestError>>> + Send + use<> {
    let (node, count) = (node.clone(), batches.len());
    let data = Command::encode_batches(batches);
    let response = submit_to_leader(&node, Request::Command { data: data.clone(), session: None });
    async move {
        match response.await {
            Ok(response) if count == 1 => vec![Ok(response)],
            Ok(responses) => split_responses(responses, count),
            Err(RequestError::Refused(Refusal::TooMuchWork)) if count > 1 => {
                submit_one_by_one(&node, data).await
            }
            Err(error) => vec![Err(error); count],
        }
    }
}

/// Without a leader nothing is submitted: a request that waits in the service can still be cancelled, and one that
/// waits in the node cannot.
pub(super) fn submit_to_leader(node: &LocalNode, request: Request) -> PendingResponse {
    if node.has_leader() {
        node.submit(request)
    } else {
        Box::pin(async { Err(RequestError::Refused(Refusal::NoLeader)) })
    }
}

async fn submit_one_by_one(node: &LocalNode, encoded: Bytes) -> Vec<Result<Bytes, RequestError>> {
    let Ok(Command::Batches(batches)) = Command::from_bytes(encoded) else {
        panic!("the encoding can be decoded");
    };
    let mut responses = Vec::with_capacity(batches.len());
    for batch in batches {
        let data = Command::encode_batches(&[batch]);
        responses.push(node.submit(Request::Command { data, session: None }).await);
    }
    responses
}

fn split_responses(responses: Bytes, count: usize) -> Vec<Result<Bytes, RequestError>> {
    let mut reader = Reader::new(responses);
    // The response comes from this program, so it is well-formed.
    let _ = reader.take_u32();
    (0..count).map(|_| reader.take_bytes().map_err(|_| RequestError::Unknown)).collect()
}
