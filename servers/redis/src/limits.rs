//! Limits of a client: memory for its requests and replies, and requests per second.
//!
//! Memory is reserved for bytes that have arrived, not for announced ones. If none becomes free in time, the client
//! gets an error and is disconnected, because the stream cannot be decoded after half a request.

use std::{io, sync::Arc};

use bytes::Bytes;
use framework::{ClientInfo, body::MemoryPermit, rate_limiter::RateLimiter, server::wait_for_stop};
use store::{ReplyLimits, commands::CommandSpec};
use store_service::{ChannelFilter, ExcessGuard};
use system_access::store::StoreServer;
use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};

use super::{
    client::{Client, REPLY_BUFFER_BYTES},
    decoder::Decoder,
};

/// Requests and replies up to this size need no permit, in bytes.
pub(super) const SMALL_BYTES_MAX: usize = 16 << 10;

/// The memory of a subscription besides the channel's name, in bytes.
const CHANNEL_BYTES: usize = 128;

const NO_MEMORY_FOR_REQUEST: &[u8] =
    b"OOM This node has no memory left for requests (--memory-mib), so this one was not executed. Try again soon.";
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
    /// Set while the replies to writes exceed it.
    pub(super) excess_replies: Option<ExcessGuard>,
    /// Memory for subscriptions, in bytes.
    channel_bytes: usize,
    /// The rate limit of the client's address, if there is one.
    rate_limiter: Option<Arc<RateLimiter>>,
}

impl ResourceUsage {
    pub(super) fn new(node_server: &StoreServer, client_info: &ClientInfo) -> Self {
        Self {
            requests: node_server.request_memory_permit(SMALL_BYTES_MAX),
            replies: node_server.response_memory_permit(SMALL_BYTES_MAX),
            excess_replies: None,
            channel_bytes: 0,
            rate_limiter: client_info.rate_limiter.clone(),
        }
    }
}

impl Client {
    /// The memory of requests that are not executed yet, and of subscriptions, in bytes.
    pub(super) fn request_bytes(&self, decoder: &Decoder) -> usize {
        let queued = self.transaction.as_ref().map_or(0, |transaction| transaction.bytes);
        decoder.received.len() + self.pipeline.bytes + queued + self.usage.channel_bytes
    }

    /// Reserves memory for requests that are not executed yet, and waits for it as long as a request may take to
    /// arrive. Returns false after an error reply if there is none by then.
    pub(super) async fn reserve_request_memory(
        &mut self,
        decoder: &mut Decoder,
        stop: &mut watch::Receiver<bool>,
    ) -> bool {
        let bytes = self.request_bytes(decoder);
        if self.usage.requests.resize(bytes) {
            return true;
        }
        let timeout = self.server.node_server.limits.client_timeout;
        let deadline = decoder.deadline(timeout).unwrap_or_else(|| Instant::now() + timeout);
        tokio::select! {
            () = self.usage.requests.wait_to_grow(bytes) => return true,
            () = sleep_until(deadline) => {}
            () = wait_for_stop(stop) => {}
        }
        self.reply.error(NO_MEMORY_FOR_REQUEST);
        false
    }

    /// Replies that the rest of a request took too long.
    pub(super) fn reply_too_slow(&mut self) {
        self.reply.error(TOO_SLOW);
    }

    /// Counts the memory of the client's subscriptions.
    pub(super) fn count_channels(&mut self) {
        let bytes = |interest: &ChannelFilter| interest.name().len() + CHANNEL_BYTES;
        self.usage.channel_bytes = self.filters.iter().map(bytes).sum();
    }

    /// How long replies may become.
    pub(super) fn reply_room(&self) -> ReplyLimits {
        let most = self.server.node_server.limits.response_bytes_max;
        // The longest possible value must be readable on every node.
        let longest = usize::try_from(store::VALUE_BYTES_MAX).expect("a value fits in memory");
        let reply_bytes_max = most.map(|most| most.max(longest + 2 * REPLY_BUFFER_BYTES));
        ReplyLimits { stop_after_bytes: REPLY_BUFFER_BYTES, reply_bytes_max }
    }

    /// Counts a request. Returns true if it is over the rate limit. Commands that change the meaning of later ones are
    /// never refused; they are delayed instead.
    pub(super) async fn is_over_rate(&mut self, spec: Option<&CommandSpec>) -> bool {
        let Some(rate_limiter) = &self.usage.rate_limiter else {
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

    /// Replies that a request is over the rate limit. A transaction without it must not be executed.
    pub(super) fn refuse_over_rate(&mut self) {
        if let Some(transaction) = &mut self.transaction {
            transaction.has_errors = true;
        }
        self.reply.error(TOO_FAST);
    }

    /// Counts the replies to writes, which are kept even if there is no memory for them.
    pub(super) fn count_write_replies(&mut self) {
        let bytes = self.reply.bytes.len();
        // Shorter ones may be sent only after the client's next write, which must not wait for them.
        let is_excess = !self.usage.replies.resize(bytes) && bytes > REPLY_BUFFER_BYTES;
        self.usage.excess_replies =
            is_excess.then(|| self.server.service.count_excess_reply(bytes));
    }

    /// Reserves memory for replies.
    ///
    /// # Errors
    /// If there is none left. If the client cannot be told, it is disconnected, as in Redis.
    pub(super) fn reserve_reply_memory(&mut self) -> io::Result<()> {
        if self.usage.replies.resize(self.reply.bytes.len()) {
            Ok(())
        } else {
            Err(io::Error::other("there is no memory left for replies to this client"))
        }
    }
}

/// The memory of a request in a transaction, in bytes.
pub(super) fn bytes_of_args(args: &[Bytes]) -> usize {
    args.iter().map(|arg| arg.len() + size_of::<Bytes>()).sum()
}
