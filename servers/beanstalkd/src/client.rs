//! [`Client`]: one connection of a beanstalkd client, from accept to close.

use std::{
    collections::{BTreeMap, VecDeque},
    io,
    net::IpAddr,
    sync::Arc,
};

use bytes::Bytes;
use event_loop::{Socket, sleep_until_deadline};
use queue::{
    Command, ConnectionId, LeaseOwner, Query, Response, TaskId,
    protocol::{Decoder, Reply, Request},
};
use queue_service::UnreportedTasks;
use tokio::{
    sync::watch,
    time::{Instant, timeout, timeout_at},
};

use super::{DEFAULT_TUBE, JOB_BYTES_MAX, Server, proposals::Pending};
use framework::{
    body::MemoryPermit, origin::is_http_line, rate_limiter::RateLimiter, server::wait_for_stop,
};

/// The bytes to read at a time.
const READ_BYTES: usize = 16 << 10;

/// The maximum number of bytes that are buffered from a client while it waits for a job. The rest waits in the network.
const BUFFERED_BYTES_MAX: usize = 64 << 10;

/// The maximum number of requests in flight per connection.
const IN_FLIGHT_MAX: usize = 512;

/// The maximum total size of the jobs in flight per connection, in bytes.
const IN_FLIGHT_BYTES_MAX: usize = 1 << 20;

/// Requests and replies up to this size need no memory permit, in bytes.
pub(super) const SMALL_BYTES_MAX: usize = 16 << 10;

/// Replies are sent once this many bytes of them are buffered.
const REPLIES_BYTES: usize = 64 << 10;

/// A connected client.
pub(super) struct Client {
    pub(super) server: Arc<Server>,
    pub(super) address: Option<IpAddr>,
    /// The owner of the jobs that this client reserves.
    pub(super) connection_id: ConnectionId,
    /// The tube that `put` writes to.
    pub(super) used_tube: Bytes,
    /// The tubes that `reserve` takes from, in the order in which they were watched.
    pub(super) watched_tubes: Vec<Bytes>,
    /// The jobs that this client has reserved, as far as this node knows, each with the time at which its time-to-run
    /// (TTR) expires.
    pub(super) reserved_jobs: BTreeMap<u64, Instant>,
    pub(super) decoder: Decoder,
    /// Requests without a reply yet, in order.
    pub(super) in_flight: VecDeque<Pending>,
    /// When the last command of this client got its response from the log.
    pub(super) last_response_at: Instant,
    pub(super) is_producer: bool,
    pub(super) is_worker: bool,
    /// The number of short requests in a row.
    pub(super) short_requests: u64,
    /// The rate limit of the client's address, if there is one. A client above it waits.
    rate_limiter: Option<Arc<RateLimiter>>,
    /// Finds jobs that were reserved for this client by a request whose response was lost.
    pub(super) unreported_jobs: UnreportedTasks,
    /// Memory for received requests.
    request_memory: MemoryPermit,
    /// Memory for replies that are not sent yet.
    reply_memory: MemoryPermit,
    /// When the first byte of an incomplete request arrived.
    request_started_at: Option<Instant>,
}

/// The result of a read from the connection.
enum ReadOutcome {
    Data,
    Eof,
}

impl Client {
    pub(super) fn new(
        server: Arc<Server>,
        address: Option<IpAddr>,
        rate_limiter: Option<Arc<RateLimiter>>,
    ) -> Self {
        let tube = Bytes::from_static(DEFAULT_TUBE);
        let mut totals = server.stats.totals();
        totals.connections += 1;
        totals.connections_total += 1;
        totals.change(&tube, |stats| {
            stats.using += 1;
            stats.watching += 1;
        });
        drop(totals);
        let connection_id = server.service.new_connection_id();
        Self {
            address,
            connection_id,
            used_tube: tube.clone(),
            watched_tubes: vec![tube],
            reserved_jobs: BTreeMap::new(),
            decoder: Decoder::new(JOB_BYTES_MAX),
            in_flight: VecDeque::new(),
            last_response_at: Instant::now(),
            is_producer: false,
            is_worker: false,
            short_requests: 0,
            rate_limiter,
            request_memory: server.node_server.request_memory_permit(SMALL_BYTES_MAX),
            reply_memory: server.node_server.response_memory_permit(SMALL_BYTES_MAX),
            request_started_at: None,
            unreported_jobs: UnreportedTasks::new(&server.service, connection_id),
            server,
        }
    }

    /// Serves all requests until the client disconnects or `stop` becomes true.
    pub(super) async fn serve(
        &mut self,
        socket: &Socket,
        mut stop: watch::Receiver<bool>,
    ) -> io::Result<()> {
        socket.set_idle_timeouts(self.server.node_server.limits.client_timeout);
        let mut replies = Vec::new();
        loop {
            let is_open = self.reply_to_all(socket, &mut stop, &mut replies).await?;
            self.send(&mut replies, socket).await?;
            if !is_open {
                return Ok(());
            }
            let deadline = self.request_deadline();
            tokio::select! {
                biased;
                () = self.reserve_request_memory() => {}
                () = wait_for_stop(&mut stop) => return Ok(()),
            }
            self.join_loop_if_due(socket).await;
            let read = tokio::select! {
                () = wait_for_stop(&mut stop) => return Ok(()),
                () = sleep_until_deadline(deadline) => return Ok(()),
                read = read_more(&mut self.decoder, socket) => read?,
            };
            if matches!(read, ReadOutcome::Eof) {
                return Ok(());
            }
            // Start the request's timer now if it is not running yet. It runs until the request is complete, even if
            // the body is discarded.
            self.request_started_at.get_or_insert_with(Instant::now);
        }
    }

    /// Waits for a memory permit for an incomplete request, and discards the body if none is granted. The wait takes at
    /// most half of the request's time limit, so that the rest of the request can arrive and the client gets the error.
    async fn reserve_request_memory(&mut self) {
        let bytes = self.decoder.received.len();
        if self.request_memory.resize(bytes) {
            return;
        }
        let started_at = self.request_started_at.unwrap_or_else(Instant::now);
        let deadline = started_at + self.server.node_server.limits.client_timeout / 2;
        if timeout_at(deadline, self.request_memory.wait_to_grow(bytes)).await.is_err() {
            self.decoder.discard_body();
            self.request_memory.shrink(self.decoder.received.len());
        }
    }

    /// The time by which an incomplete request must be complete, counted from its first byte.
    fn request_deadline(&mut self) -> Option<Instant> {
        if self.decoder.has_partial_request() {
            self.request_started_at.get_or_insert_with(Instant::now);
        }
        self.request_started_at
            .map(|started_at| started_at + self.server.node_server.limits.client_timeout)
    }

    async fn send(&mut self, replies: &mut Vec<u8>, socket: &Socket) -> io::Result<()> {
        socket.write_all(replies, &mut 0).await?;
        replies.clear();
        replies.shrink_to(SMALL_BYTES_MAX);
        self.reply_memory.resize(0);
        Ok(())
    }

    /// Reserves memory for a reply, and waits for it if necessary. If there is none in time, it replies `OUT_OF_MEMORY`
    /// and releases the job that was reserved.
    async fn with_reply_memory(&mut self, request: Request, reply: Reply) -> Reply {
        let (Reply::Reserved(_, body) | Reply::Found(_, body)) = &reply else {
            return reply;
        };
        let length = body.len();
        if length > SMALL_BYTES_MAX {
            self.leave_loop().await;
        }
        if self.reply_memory.resize(length) {
            return reply;
        }
        let reserved = if let Reply::Reserved(job, _) = reply { Some(job) } else { None };
        drop(reply);
        let peek = reserved.map_or(request, Request::Peek);
        let time_limit = self.server.node_server.limits.request_timeout;
        match (timeout(time_limit, self.peek_with_memory(peek, length)).await, reserved) {
            (Ok(Reply::Found(job, body)), Some(_)) => return Reply::Reserved(job, body),
            (Ok(reply), None) => return reply,
            _ => {}
        }
        if let Some(job) = reserved {
            let task = TaskId(job);
            let claim = LeaseOwner::Connection(self.connection_id);
            let release = Command::Release { task, claim, priority: None, delay_ms: 0 };
            let submitted = self.submit_once(&release);
            // If the release fails, the job is released when the connection closes.
            if self.retry_until_deadline(&release, submitted).await.is_ok() {
                self.reserved_jobs.remove(&job);
            }
        }
        Reply::OutOfMemory
    }

    /// Waits for a memory permit for a job of `length` bytes, and then reads the job.
    async fn peek_with_memory(&mut self, peek: Request, mut length: usize) -> Reply {
        loop {
            self.reply_memory.wait_to_repeat(length).await;
            match self.run_read_only(peek.clone()).await.unwrap_or_else(|reply| reply) {
                Reply::Found(_, body) if !self.reply_memory.resize(body.len()) => {
                    length = body.len();
                }
                reply => return reply,
            }
        }
    }

    /// Replies to all complete requests. False if the client quits or speaks HTTP, or if the node stops.
    async fn reply_to_all(
        &mut self,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
        replies: &mut Vec<u8>,
    ) -> io::Result<bool> {
        let mut bytes = 0;
        self.leave_loop_if_loaded().await;
        while !is_http_line(self.decoder.partial_line())
            && let Some(request) = self.decoder.next_request()
        {
            self.request_started_at = None;
            self.place_request(request.as_ref().ok()).await;
            if let Some(rate_limiter) = &self.rate_limiter {
                rate_limiter.wait().await;
            }
            if let Ok(Request::Put(job)) = &request {
                bytes += job.body.len();
            }
            let exclusive = match request {
                Ok(request) => self.start_request(request).await,
                Err(error) => {
                    self.count_parse_error(error);
                    self.in_flight.push_back(Pending::Ready(Reply::ParseError(error)));
                    None
                }
            };
            let is_full = self.in_flight.len() >= IN_FLIGHT_MAX || bytes > IN_FLIGHT_BYTES_MAX;
            if exclusive.is_some() || is_full {
                self.finish_all(replies).await;
                bytes = 0;
            }
            if let Some(request) = exclusive {
                if request == Request::Quit {
                    return Ok(false);
                }
                // Earlier replies must be sent before the client waits for a job.
                if matches!(request, Request::Reserve { .. }) || replies.len() > REPLIES_BYTES {
                    self.send(replies, socket).await?;
                }
                let Some(reply) = self.reply_to_exclusive(request.clone(), socket, stop).await
                else {
                    return Ok(false);
                };
                self.with_reply_memory(request, reply).await.encode(replies);
            }
        }
        self.finish_all(replies).await;
        Ok(!is_http_line(self.decoder.partial_line()))
    }

    /// Replies to a request that runs alone, after all earlier ones. `None` if the client disconnects.
    async fn reply_to_exclusive(
        &mut self,
        request: Request,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> Option<Reply> {
        if let Request::Reserve { wait_s } = request {
            let mut reserving = Box::pin(async move { self.reserve(wait_s, socket).await });
            return tokio::select! {
                reply = &mut reserving => reply,
                () = wait_for_stop(stop) => None,
            };
        }
        let reply = match request {
            Request::ReserveJob(job) => self.reserve_job(job).await,
            Request::Kick(count) => self.kick(count).await,
            Request::PauseTube { tube, pause_s } => self.pause(tube, pause_s).await,
            other => self.run_read_only(other).await,
        };
        Some(reply.unwrap_or_else(|reply| reply))
    }

    /// Releases the jobs of the closed connection.
    pub(super) async fn disconnect(&mut self) {
        // Wait for the requests in flight first, because they may still reserve or release jobs.
        self.finish_all(&mut Vec::new()).await;
        let holder = self.connection_id;
        if !self.reserved_jobs.is_empty() || self.is_worker && self.may_hold_jobs().await {
            self.server.service.retry_until_done(&Command::ReleaseConnection { holder }).await;
        }
        // The statistics count a client until its jobs are released.
        self.remove_from_stats();
    }

    /// False only if it is certain that the client has reserved no job.
    async fn may_hold_jobs(&self) -> bool {
        let Ok(view) = self.server.service.local_view().await else {
            return true;
        };
        match (Query::Held { holder: self.connection_id }).respond(&view) {
            Ok(Response::Held { tasks, .. }) => !tasks.is_empty(),
            _ => true,
        }
    }

    fn remove_from_stats(&self) {
        let mut totals = self.server.stats.totals();
        totals.connections -= 1;
        totals.producers -= u64::from(self.is_producer);
        totals.workers -= u64::from(self.is_worker);
        totals.change(&self.used_tube, |stats| stats.using -= 1);
        drop(totals);
        // Take the lock separately for each tube, because an event loop may be waiting for it.
        for tube in &self.watched_tubes {
            self.server.stats.totals().change(tube, |stats| stats.watching -= 1);
        }
    }
}

/// Buffers what a waiting client sends, until the client closes its sending side.
pub(super) async fn read_until_eof(decoder: &mut Decoder, socket: &Socket) -> io::Result<()> {
    while decoder.received.len() <= BUFFERED_BYTES_MAX {
        if matches!(read_more(decoder, socket).await?, ReadOutcome::Eof) {
            return Ok(());
        }
    }
    socket.wait_for_read_closed().await;
    Ok(())
}

async fn read_more(decoder: &mut Decoder, socket: &Socket) -> io::Result<ReadOutcome> {
    let wanted = decoder.missing_bytes().clamp(READ_BYTES, BUFFERED_BYTES_MAX);
    decoder.received.reserve(wanted);
    let count = socket.read(&mut decoder.received).await?;
    Ok(if count > 0 { ReadOutcome::Data } else { ReadOutcome::Eof })
}
