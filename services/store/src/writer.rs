//! [`Writer`]: puts the writes of several clients, and the blocked pops that they serve, into one log entry.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use kernel::{Reader, Refusal};
use raft::Request;
use service::{BatchPolicy, Batcher, LocalNode, PendingResponse, RETRY_PAUSE, RequestError};
use store::{Batch, Command, CommandArgs, PIPELINE_REPLY_BYTES_MAX};
use tokio::sync::oneshot;
use tokio_util::either::Either;

use super::{
    Waiters,
    blocked_pops::{POPS_MAX, SubmittedPop},
};

/// The most writes in an entry, and their total size in bytes.
const WRITES_MAX: (usize, usize) = (1024, 512 << 10);

/// The extra bytes charged for each published message. This limits an entry to a fifth of the messages that a member of
/// an earlier version can keep for its subscribers.
const MESSAGE_BYTES: usize = 128;

/// How long a write waits at most while the subscribers of its node are behind, and how often it checks that.
const BACKLOG_WAIT: (Duration, Duration) = (Duration::from_secs(1), Duration::from_millis(1));

/// The batches of one client, with no other client's between them.
pub type Write = Arc<Vec<Batch>>;

/// The replies to each batch of a [`Write`].
pub(super) type WriteResult = Result<Vec<Bytes>, RequestError>;

/// The last stage of a write in the service: submits it to the node.
#[derive(Clone, Debug)]
pub(super) struct Writer {
    pub(super) node: LocalNode,
    pub(super) waiters: Arc<Waiters>,
}

impl Writer {
    /// A batcher that collects writes for [`Writer::submit_writes`].
    pub(super) fn batcher(&self) -> Arc<Batcher<Write, Vec<Bytes>>> {
        let commands = |write: &Write| write.iter().map(|batch| batch.commands.len()).sum();
        let fits = |waiting: &[(Write, _)]| {
            count_fitting(waiting.iter().map(|(write, _)| bytes_of(write)))
        };
        let writer = self.clone();
        Batcher::new(&self.node, BatchPolicy::FewFlushes { commands }, fits, move |writes| {
            let pops = writer.take_served_by(&writes);
            writer.submit_writes(writes, pops)
        })
    }

    /// Takes the blocked pops that these writes can serve.
    pub(super) fn take_served_by(&self, writes: &[Write]) -> Vec<SubmittedPop> {
        self.waiters.pops.take_served_by(writes.iter().flat_map(|write| write.iter()))
    }

    /// Submits the writes of several clients once, as one log entry with the pops that they serve. Each gets its own
    /// result.
    pub(super) fn submit_writes(
        &self,
        mut writes: Vec<Write>,
        pops: Vec<SubmittedPop>,
    ) -> impl Future<Output = Vec<WriteResult>> + Send + use<> {
        let count = writes.len();
        let invalidating = self.waiters.invalidations.concerning_entries();
        writes.extend(pops.iter().map(|(_, pop)| Arc::clone(pop)));
        let results = submit(&self.node, writes);
        if pops.is_empty() && !self.waiters.has_receivers() {
            return Either::Left(results);
        }
        let results = if pops.is_empty() {
            Either::Left(results)
        } else {
            // Blocked clients need their replies also if the client of the write has disconnected.
            let waiters = Arc::clone(&self.waiters);
            let (sender, passing_on) = oneshot::channel();
            self.node.spawn_local(Box::pin(async move {
                let mut results = results.await;
                for ((number, _), result) in pops.into_iter().zip(results.split_off(count)) {
                    waiters.pops.finish(number, result.map(only_reply), false);
                }
                let _ = sender.send(results);
            }));
            Either::Right(async move {
                passing_on.await.unwrap_or_else(|_| vec![Err(RequestError::Unknown); count])
            })
        };
        let writer = self.clone();
        Either::Right(async move {
            let results = results.await;
            if results.iter().any(Result::is_ok) {
                writer.wait_for_receivers(invalidating).await;
            }
            results
        })
    }

    /// Delays the replies to writes until their invalidations are sent, and while messages are published faster than
    /// subscribers are served. `invalidating` is the number of entries that had affected client-side caches before
    /// these writes.
    async fn wait_for_receivers(self, invalidating: u64) {
        let Self { node, waiters } = self;
        let has_invalidations = waiters.invalidations.concerning_entries() != invalidating;
        if !has_invalidations && !waiters.subscribers.are_behind() {
            return;
        }
        // Do this in a separate task, because it takes too long for an event loop.
        let (sender, done) = oneshot::channel::<()>();
        node.clone().spawn(async move {
            if has_invalidations {
                Arc::clone(&waiters).send_invalidations(&node).await;
            }
            let deadline = node.now() + BACKLOG_WAIT.0;
            while waiters.subscribers.are_behind() && node.now() < deadline {
                node.sleep(BACKLOG_WAIT.1).await;
            }
            drop(sender);
        });
        let _ = done.await;
    }

    /// Submits blocked pops for which there are items.
    pub(super) fn submit_pops(&self, pops: &[SubmittedPop]) {
        for pops in pops.chunks(POPS_MAX) {
            let (numbers, writes): (Vec<_>, _) = pops.iter().cloned().unzip();
            let results = submit(&self.node, writes);
            let Self { node, waiters } = self.clone();
            self.node.spawn(async move {
                let results = results.await;
                // Pause if all pops were refused: their items are still there, so they would be resubmitted at once.
                if results.iter().all(Result::is_err) {
                    node.sleep(RETRY_PAUSE).await;
                }
                for (number, result) in numbers.into_iter().zip(results) {
                    waiters.pops.finish(number, result.map(only_reply), true);
                }
            });
        }
    }
}

/// The replies to a write of one batch.
pub(super) fn only_reply(mut replies: Vec<Bytes>) -> Bytes {
    replies.pop().expect("each batch has its replies")
}

fn bytes_of(write: &Write) -> usize {
    let publishes = |CommandArgs(args): &&CommandArgs| {
        args[0].eq_ignore_ascii_case(b"publish") || args[0].eq_ignore_ascii_case(b"spublish")
    };
    let bytes = |batch: &Batch| {
        batch.args_bytes() + MESSAGE_BYTES * batch.commands.iter().filter(publishes).count()
    };
    write.iter().map(bytes).sum()
}

/// How many writes fit into an entry, given the size of each.
fn count_fitting(sizes: impl Iterator<Item = usize>) -> usize {
    let mut bytes_so_far = 0;
    let fits = |bytes: &usize| {
        let is_first = bytes_so_far == 0;
        bytes_so_far += 1 + bytes;
        is_first || bytes_so_far < WRITES_MAX.1
    };
    sizes.take(WRITES_MAX.0).take_while(fits).count()
}

const NEEDS_SPACE: RequestError = RequestError::Refused(Refusal::DiskFull);

/// Submits the writes of several clients as one entry. If together they exceed the limits of an entry or the disk, they
/// are submitted one by one, so that no client is refused because of another. All replies are returned together, so
/// once they grow too large, the remaining writes are refused as busy and must be retried.
fn submit(
    node: &LocalNode,
    writes: Vec<Write>,
) -> impl Future<Output = Vec<WriteResult>> + Send + use<> {
    let response = submit_to_leader(node, request_of(&writes));
    let node = node.clone();
    async move {
        match response.await {
            Err(error) if (is_too_much(&error) || error == NEEDS_SPACE) && writes.len() > 1 => {
                let mut results = Vec::with_capacity(writes.len());
                let mut reply_bytes = 0;
                for write in writes.chunks(1) {
                    let response = node.submit(request_of(write)).await;
                    reply_bytes += response.as_ref().map_or(0, Bytes::len);
                    results.extend(split_response(response, write));
                    if reply_bytes > PIPELINE_REPLY_BYTES_MAX {
                        break;
                    }
                }
                results.resize(writes.len(), Err(RequestError::Refused(Refusal::Busy)));
                results
            }
            response => split_response(response, &writes),
        }
    }
}

/// True if an entry was refused for its size or its work, so that its parts may be accepted.
#[must_use]
pub const fn is_too_much(error: &RequestError) -> bool {
    matches!(error, RequestError::Refused(Refusal::TooMuchWork | Refusal::TooLarge { .. }))
}

fn request_of(writes: &[Write]) -> Request {
    let batches: Vec<&Batch> = writes.iter().flat_map(|write| write.iter()).collect();
    Request::Command { data: Command::encode_batches(&batches), session: None }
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

fn split_response(response: Result<Bytes, RequestError>, writes: &[Write]) -> Vec<WriteResult> {
    let mut reader = match (response, writes) {
        (Err(error), _) => return vec![Err(error); writes.len()],
        (Ok(replies), [write]) if write.len() == 1 => return vec![Ok(vec![replies])],
        (Ok(response), _) => Reader::new(response),
    };
    // The response comes from this program, so it is well-formed.
    let _ = reader.take_u32();
    let mut next_replies = || reader.take_bytes().map_err(|_| RequestError::Unknown);
    writes.iter().map(|write| write.iter().map(|_| next_replies()).collect()).collect()
}
