//! [`Writer`]: puts the batches of several clients, and the blocked pops that they serve, into one log entry.

use std::sync::Arc;

use bytes::Bytes;
use kernel::{Reader, Refusal, Wire};
use raft::Request;
use service::{BatchPolicy, Batcher, LocalNode, PendingResponse, RETRY_PAUSE, RequestError};
use store::{Batch, Command};
use tokio::sync::oneshot;
use tokio_util::either::Either;

use super::{
    blocked_pops::{BlockedPops, SubmittedPop},
    invalidations::InvalidationTable,
};

/// The most batches in an entry, and their total size in bytes.
const BATCH_MAX: (usize, usize) = (1024, 512 << 10);

/// The last step of a write in the service.
#[derive(Clone, Debug)]
pub(super) struct Writer {
    pub(super) node: LocalNode,
    pub(super) blocked_pops: Arc<BlockedPops>,
    pub(super) invalidations: Arc<InvalidationTable>,
}

impl Writer {
    /// A batcher that collects writes for [`Writer::submit_batches`].
    pub(super) fn batcher(&self) -> Arc<Batcher<Arc<Batch>, Bytes>> {
        let policy =
            BatchPolicy::FewFlushes { commands: |batch: &Arc<Batch>| batch.commands.len() };
        let fits = |waiting: &[(Arc<Batch>, _)]| {
            count_fitting(waiting.iter().map(|(batch, _)| batch.args_bytes()))
        };
        let writer = self.clone();
        Batcher::new(&self.node, policy, fits, move |batches| {
            writer.submit_batches(&batches, &batches)
        })
    }

    /// Submits the batches of several clients once, as one log entry with the blocked pops that they serve. `whole` has
    /// the same batches before any chunks were sent ahead. Each gets its own response.
    pub(super) fn submit_batches(
        &self,
        batches: &[Arc<Batch>],
        whole: &[Arc<Batch>],
    ) -> impl Future<Output = Vec<Result<Bytes, RequestError>>> + Send + use<> {
        let commands = whole.iter().map(|batch| (batch.database, &batch.commands[..]));
        let pops = self.blocked_pops.take_served_by(commands);
        let all: Vec<&Batch> =
            batches.iter().map(Arc::as_ref).chain(pops.iter().map(|(_, batch)| batch)).collect();
        let responses = submit(&self.node, &all);
        if pops.is_empty() && self.invalidations.is_empty() {
            return Either::Left(responses);
        }
        let (node, count) = (self.node.clone(), batches.len());
        let blocked_pops = Arc::clone(&self.blocked_pops);
        let invalidations = Arc::clone(&self.invalidations);
        // Blocked clients need their responses also if the client of the batch has disconnected.
        let (sender, passing_on) = oneshot::channel();
        self.node.spawn(async move {
            let mut responses = responses.await;
            for ((number, _), response) in pops.into_iter().zip(responses.split_off(count)) {
                blocked_pops.finish(number, response, false);
            }
            if responses.iter().any(Result::is_ok) {
                invalidations.wait_until_sent(&node).await;
            }
            let _ = sender.send(responses);
        });
        Either::Right(async move {
            passing_on.await.unwrap_or_else(|_| vec![Err(RequestError::Unknown); count])
        })
    }

    /// Submits blocked pops for which there are items.
    pub(super) fn submit_pops(&self, pops: Vec<SubmittedPop>) {
        if pops.is_empty() {
            return;
        }
        let batches: Vec<&Batch> = pops.iter().map(|(_, batch)| batch).collect();
        let (responses, blocked_pops) =
            (submit(&self.node, &batches), Arc::clone(&self.blocked_pops));
        let node = self.node.clone();
        self.node.spawn(async move {
            let responses = responses.await;
            // Their items are still there, so refused pops would be submitted again at once.
            if responses.iter().all(Result::is_err) {
                node.sleep(RETRY_PAUSE).await;
            }
            for ((number, _), response) in pops.into_iter().zip(responses) {
                blocked_pops.finish(number, response, true);
            }
        });
    }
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
fn submit(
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
