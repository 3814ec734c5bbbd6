//! Decides whether a client's task runs on an event loop or on tokio's threads. No other module moves the task.
//!
//! The first event loop shares the consensus thread, so long work on it delays heartbeats. The task therefore announces
//! its next [`Work`], and stays on its loop only if [`Work::fits_on_loop`] allows that work. Command handlers announce
//! nothing: `Client::respond` moves the task before it calls them, so a new command is safe by default.

use bytes::Bytes;
use framework::level::ConsistencyLevel;

use super::{
    client::REPLY_BUFFER_BYTES, limits::SMALL_BYTES_MAX, parts::bytes_of, session::Session,
    transport::Transport,
};

/// After this many requests for keys in a row, the task of a client moves to an event loop.
const REQUESTS_BEFORE_LOOP: u64 = 8;

/// A pop counts as this many requests, so that consumers move to an event loop sooner. Pops keep their exact order of
/// arrival only if one executor reads them all.
const REQUESTS_PER_POP: u64 = REQUESTS_BEFORE_LOOP / 2;

/// A pop with more arguments than this is too much work for an event loop, and so is watching more keys than this.
const LOOP_ARGS_MAX: usize = 32;

/// What a client's task is about to do.
#[derive(Clone, Copy)]
pub(super) enum Work<'a> {
    /// Decoding received bytes, or adding a request to a pipeline that has room for it.
    Requests { bytes: usize },
    /// Copying the store's replies to the client's buffer.
    Replies { bytes: usize },
    /// Continuing after one step of a pipeline.
    RestOfPipeline { has_requests: bool, had_long_reads: bool, reply_bytes: usize },
    /// `WATCH`, by a client that already watches `watched_keys` keys.
    Watch { args: &'a [Bytes], watched_keys: usize },
    /// A blocking pop that is already queued in the service.
    Pop { args: &'a [Bytes] },
    /// Any other request that is handled outside the pipeline.
    Command,
    /// Executing a pipeline that is full, or too large for one log entry.
    LargePipeline,
    /// A read that has exceeded the budget of a turn.
    LongRead,
    /// Waiting for pushes or writing them.
    Pushes,
    /// Serving monitors, pauses, script traces or `keymiss` events.
    Observers,
    /// Waiting for memory, or for a client that does not read its replies.
    Backpressure,
    /// Freeing the client's state and closing the connection.
    Disconnect,
}

impl Work<'_> {
    /// True if the work is short enough for an event loop. Work that is not listed here never runs on a loop.
    #[inline]
    pub(super) fn fits_on_loop(self) -> bool {
        match self {
            Self::Requests { bytes } => bytes < event_loop::READ_BYTES_MAX,
            Self::Replies { bytes } => bytes <= REPLY_BUFFER_BYTES,
            Self::RestOfPipeline { has_requests, had_long_reads, reply_bytes } => {
                !has_requests && (!had_long_reads || reply_bytes <= SMALL_BYTES_MAX)
            }
            Self::Watch { args, watched_keys } => is_short(args) && watched_keys <= LOOP_ARGS_MAX,
            // Pops wait only on the first loop, which reads them in the order of their arrival.
            Self::Pop { args } => {
                is_short(args) && matches!(event_loop::number_and_connections(), Some((0, _)))
            }
            _ => false,
        }
    }
}

/// Continues on tokio's threads, unless `work` fits on an event loop.
#[inline]
pub(super) async fn prepare_for(work: Work<'_>) {
    if !work.fits_on_loop() {
        event_loop::leave().await;
    }
}

/// True if an event loop may look up all keys of a request.
pub(super) fn is_short(args: &[Bytes]) -> bool {
    args.len() <= LOOP_ARGS_MAX && bytes_of(args) <= SMALL_BYTES_MAX
}

/// Counts a client's short requests, to decide when its task joins an event loop.
#[derive(Debug, Default)]
pub(super) struct Placement {
    /// The number of requests for keys in a row.
    key_requests: u64,
}

impl Placement {
    pub(super) const fn count_key_request(&mut self) {
        self.key_requests += 1;
    }

    pub(super) const fn count_pop(&mut self) {
        self.key_requests += REQUESTS_PER_POP;
    }

    pub(super) const fn restart_count(&mut self) {
        self.key_requests = 0;
    }

    /// Like [`prepare_for`], for work that tends to recur: a task that leaves stays away until the client has again
    /// sent several short requests.
    pub(super) async fn prepare_for_recurring(&mut self, work: Work<'_>) {
        if !work.fits_on_loop() {
            self.restart_count();
        }
        prepare_for(work).await;
    }

    /// Joins an event loop if the client has only used keys for a while, at the default consistency level.
    pub(super) async fn join_loop_if_due(
        &mut self,
        session: &Session,
        transport: &Transport,
        expects_pushes: bool,
    ) {
        if event_loop::is_current() {
            return self.restart_count();
        }
        let is_due = self.key_requests >= REQUESTS_BEFORE_LOOP
            && !expects_pushes
            && session.level == ConsistencyLevel::default()
            && !session.server.supervision.is_active()
            && transport.decoder.received.len() <= SMALL_BYTES_MAX;
        if is_due {
            self.restart_count();
            transport.socket.enter_event_loop().await;
            session.control.register_task().await;
        }
    }
}
