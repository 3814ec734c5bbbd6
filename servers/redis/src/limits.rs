//! Limits of a client: memory for its requests and replies, and requests per second.
//!
//! Memory is reserved for bytes that have arrived, not for announced ones. If none becomes free in time, the client
//! gets an error and is disconnected, because the stream cannot be decoded after half a request.

use std::{io, sync::Arc};

use bytes::Bytes;
use framework::{ClientInfo, body::MemoryPermit, rate_limiter::RateLimiter, server::wait_for_stop};
use store::{Reply, ReplyLimits, commands::CommandSpec};
use store_service::ExcessGuard;
use system_access::store::StoreServer;
use tokio::time::{Instant, sleep_until};

use super::{
    Server, client::REPLY_BUFFER_BYTES, transaction::TransactionState, transport::Transport,
};

/// Requests and replies up to this size need no permit, in bytes.
pub(super) const SMALL_BYTES_MAX: usize = 16 << 10;

const NO_MEMORY_FOR_REQUEST: &[u8] =
    b"OOM This node has no memory left for requests (--memory-mib), so this request was not executed. Try again soon.";
pub(super) const NO_MEMORY_FOR_REPLY: &[u8] =
    b"OOM This node has no memory left for replies (--memory-mib). Try again soon.";
const TOO_SLOW: &[u8] = b"ERR Protocol error: the request did not arrive in time";
const TOO_FAST: &[u8] = b"ERR max number of requests per second reached";

/// The resources that a client uses.
#[derive(Debug)]
pub(super) struct ResourceUsage {
    /// Memory for requests.
    pub(super) requests: MemoryPermit,
    /// Memory for replies.
    pub(super) replies: MemoryPermit,
    /// Set while the replies to writes exceed the memory permit in `replies`.
    excess_replies: Option<ExcessGuard>,
    /// The rate limit of the client's address, if there is one.
    rate_limiter: Option<Arc<RateLimiter>>,
}

impl ResourceUsage {
    pub(super) fn new(node_server: &StoreServer, client_info: &ClientInfo) -> Self {
        Self {
            requests: node_server.request_memory_permit(SMALL_BYTES_MAX),
            replies: node_server.response_memory_permit(SMALL_BYTES_MAX),
            excess_replies: None,
            rate_limiter: client_info.rate_limiter.clone(),
        }
    }

    /// Frees the memory of replies that have been sent.
    pub(super) fn release_replies(&mut self) {
        self.replies.resize(0);
        self.excess_replies = None;
    }

    /// Reserves memory for requests that are not executed yet, waiting for at most as long as a request may take to
    /// arrive. If no memory is available by then, writes an error reply and returns false.
    pub(super) async fn reserve_request_memory(
        &mut self,
        server: &Server,
        reply: &mut Reply,
        bytes: usize,
        transport: &mut Transport,
    ) -> bool {
        if self.requests.resize(bytes) {
            return true;
        }
        let timeout = server.node_server.limits.client_timeout;
        let deadline =
            transport.decoder.deadline(timeout).unwrap_or_else(|| Instant::now() + timeout);
        tokio::select! {
            () = self.requests.wait_to_grow(bytes) => return true,
            () = sleep_until(deadline) => {}
            () = wait_for_stop(&mut transport.stop) => {}
        }
        reply.error(NO_MEMORY_FOR_REQUEST);
        false
    }

    /// Counts a request. Returns true if it is over the rate limit. Commands that change the meaning of later ones are
    /// never refused; they are delayed instead.
    pub(super) async fn is_over_rate(&self, spec: Option<&CommandSpec>) -> bool {
        let Some(rate_limiter) = &self.rate_limiter else {
            return false;
        };
        if rate_limiter.try_acquire().is_ok() {
            return false;
        }
        let must_run = spec.is_some_and(|spec| !spec.runs_in_store() || spec.changes_connection());
        if must_run {
            rate_limiter.wait().await;
        }
        !must_run
    }

    /// Counts the replies to writes, which are kept even if there is no memory for them.
    pub(super) fn count_write_replies(&mut self, server: &Server, reply: &Reply) {
        let bytes = reply.bytes.len();
        // Shorter replies do not count as excess: they may be sent only after the client's next write, so that write
        // must not wait for them.
        let is_excess = !self.replies.resize(bytes) && bytes > REPLY_BUFFER_BYTES;
        self.excess_replies = is_excess.then(|| server.service.count_excess_reply(bytes));
    }

    /// Reserves memory for replies.
    ///
    /// # Errors
    /// If no memory is left. If the client cannot be told, it is disconnected, as in Redis.
    pub(super) fn reserve_reply_memory(&mut self, reply: &Reply) -> io::Result<()> {
        if self.replies.resize(reply.bytes.len()) {
            Ok(())
        } else {
            Err(io::Error::other("there is no memory left for replies to this client"))
        }
    }
}

/// Replies that the rest of a request took too long.
pub(super) fn reply_too_slow(reply: &mut Reply) {
    reply.error(TOO_SLOW);
}

/// The size limits for replies.
pub(super) fn reply_room(server: &Server) -> ReplyLimits {
    let most = server.node_server.limits.response_bytes_max;
    // The longest possible value must be readable on every node.
    let longest = usize::try_from(store::VALUE_BYTES_MAX).expect("a value fits in memory");
    let reply_bytes_max = most.map(|most| most.max(longest + 2 * REPLY_BUFFER_BYTES));
    ReplyLimits { stop_after_bytes: REPLY_BUFFER_BYTES, reply_bytes_max }
}

/// Replies that a request is over the rate limit. A transaction that lacks the refused request must not be executed.
pub(super) fn refuse_over_rate(transaction: &mut TransactionState, reply: &mut Reply) {
    transaction.mark_failed();
    reply.error(TOO_FAST);
}

/// The memory of a request in a transaction, in bytes.
pub(super) fn bytes_of_args(args: &[Bytes]) -> usize {
    args.iter().map(|arg| arg.len() + size_of::<Bytes>()).sum()
}
