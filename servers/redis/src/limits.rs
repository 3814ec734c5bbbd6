//! Limits of a client: memory for its requests and replies, and requests per second.
//!
//! Memory is reserved for bytes that have arrived, not for announced ones. If none becomes free in time, the client
//! gets an error and is disconnected, because the stream cannot be decoded after half a request.
//!
//! A long reply to a read is measured first, and built only when there is memory for it. The reply to a write exists
//! before its size is known here, so it can only hold back later writes.

use std::{
    io, mem,
    pin::pin,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use bytes::Bytes;
use framework::{ClientInfo, body::MemoryPermit, rate_limiter::RateLimiter, server::wait_for_stop};
use store::{Reply, ReplyLimits, commands::CommandSpec};
use store_service::ExcessGuard;
use system_access::store::StoreServer;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::{
    Server,
    client::REPLY_BUFFER_BYTES,
    placement::{self, Work},
    session::Session,
    transaction::TransactionState,
    transport::{Linger, Transport},
};

/// Requests and replies up to this size need no permit, in bytes.
pub(super) const SMALL_BYTES_MAX: usize = 16 << 10;

/// Every node must be able to return the longest possible value, which a larger node may have received.
const REPLY_LIMIT_BYTES_MIN: usize = (64 << 20) + 2 * REPLY_BUFFER_BYTES;
const _: () = assert!(REPLY_LIMIT_BYTES_MIN as u64 > store::VALUE_BYTES_MAX);

/// How long the copies of a request stay in memory after its execution: until a flush has freed the last one, and the
/// allocator has returned them a second later.
const COPIES_LIFETIME: Duration = Duration::from_secs(2);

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
    /// arrive. If no memory is available by then, or they can never fit, writes an error reply and returns false.
    pub(super) async fn reserve_request_memory(
        &mut self,
        server: &Server,
        reply: &mut Reply,
        bytes: usize,
        transport: &mut Transport,
    ) -> bool {
        if let Some(bytes_max) = request_bytes_max(server).filter(|bytes_max| bytes > *bytes_max) {
            let text = format!(
                "OOM This request or transaction is longer than the {} MiB that this node has memory for \
                 (--memory-mib), so it was not executed. Send less at a time.",
                bytes_max >> 20
            );
            reply.error(text.as_bytes());
            // Most clients send all of the request before they read.
            let time = server.node_server.limits.client_timeout;
            transport.linger = Linger { time, bytes_max: usize::MAX };
            return false;
        }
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

    /// Keeps the permit for executed requests of `bytes` for a while if they were near the size limit. The copies of
    /// two such requests would not fit into the memory together.
    pub(super) fn keep_permit_for_copies(&mut self, server: &Server, bytes: usize) {
        if request_bytes_max(server).is_none_or(|bytes_max| bytes <= bytes_max / 2) {
            return;
        }
        let empty = server.node_server.request_memory_permit(SMALL_BYTES_MAX);
        let permit = mem::replace(&mut self.requests, empty);
        server.service.node.spawn(async move {
            sleep(COPIES_LIFETIME).await;
            drop(permit);
        });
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

    /// Waits for memory for replies of `bytes` in total, and allocates it. Returns the size for which there is memory,
    /// or `None` if the client has gone. There is no time limit, because a client that holds memory and reads nothing
    /// is disconnected.
    pub(super) async fn wait_for_reply_memory(
        &mut self,
        session: &Session,
        reply: &mut Reply,
        bytes: usize,
    ) -> Option<usize> {
        placement::prepare_for(Work::Backpressure).await;
        reply.bytes.shrink_to(SMALL_BYTES_MAX);
        let node_server = &session.server.node_server;
        let mut waiting = pin!(self.replies.wait_to_repeat(bytes));
        let room_bytes = loop {
            // A client that has only closed its sending side still reads, so it is not given up at once.
            if let Ok(room_bytes) = timeout(node_server.limits.request_timeout, &mut waiting).await
            {
                break room_bytes;
            }
            if session.has_disconnected.load(Ordering::Relaxed) || session.control.is_killed() {
                return None;
            }
        };
        if room_bytes > REPLY_BUFFER_BYTES {
            node_server.node.make_room(room_bytes);
            reply.bytes.reserve_exact(room_bytes + SMALL_BYTES_MAX - reply.bytes.len());
        }
        Some(room_bytes)
    }

    /// Removes the replies from offset `begin` on, which the client does not want, and frees their memory.
    pub(super) fn discard_replies(&mut self, reply: &mut Reply, begin: usize) {
        reply.bytes.truncate(begin);
        reply.bytes.shrink_to(begin + REPLY_BUFFER_BYTES);
        self.replies.shrink(begin);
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

/// The size of the longest reply to a read that fits into the node's memory, in bytes.
fn reply_bytes_max(server: &Server) -> Option<usize> {
    Some(server.node_server.limits.response_bytes_max?.max(REPLY_LIMIT_BYTES_MIN))
}

/// The same for a request or a transaction. It is less, because the log and the tables need several copies of it.
fn request_bytes_max(server: &Server) -> Option<usize> {
    Some(server.node_server.limits.response_bytes_max? / 2 + REPLY_BUFFER_BYTES)
}

/// The size limits for the replies of a short read, whose budget of work also limits its memory.
pub(super) fn reply_limits(server: &Server) -> ReplyLimits {
    let reply_bytes_max = reply_bytes_max(server);
    ReplyLimits { stop_after_bytes: REPLY_BUFFER_BYTES, reply_bytes_max, ..ReplyLimits::NONE }
}

/// Appends the store's reply to a write. A long one keeps its buffer, so that it is not in memory twice.
pub(super) fn append_write_reply(reply: &mut Reply, bytes: Bytes) {
    if bytes.len() <= REPLY_BUFFER_BYTES.max(reply.bytes.len()) {
        reply.bytes.extend_from_slice(&bytes);
        return;
    }
    let earlier = mem::replace(&mut reply.bytes, Vec::from(bytes));
    reply.bytes.splice(..0, earlier);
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
