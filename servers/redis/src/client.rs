//! [`Client`]: a Redis connection.

use std::{
    collections::BTreeSet,
    io,
    net::IpAddr,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use event_loop::Socket;
use framework::level::ConsistencyLevel;
use framework::{
    ClientInfo,
    server::{sleep_until_deadline, wait_for_stop},
};
use kernel::Index;
use store::{
    CommandArgs, ProtocolVersion, Reply, WatchedKey,
    commands::{CommandSpec, lookup_command},
};
use store_service::{ChannelFilter, Subscription};
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, timeout},
};

use super::{
    Server,
    backlog::Stall,
    clients::{ClientControl, ClientState, Mail},
    decoder::Decoder,
    disconnect::watch_disconnect,
    info::is_about_node,
    limits::{ResourceUsage, SMALL_BYTES_MAX},
    pipeline::Pipeline,
    stats::index_of,
    sync::SyncOptions,
    time_slice::TimeSlice,
    tracking::Tracking,
    transaction::Transaction,
};

/// How many bytes are read at a time.
const READ_BYTES: usize = 16 << 10;

/// Replies are sent when the buffer has this many bytes.
pub(super) const REPLY_BUFFER_BYTES: usize = 256 << 10;

/// After this many requests for keys in a row, the task of a client moves to an event loop.
const REQUESTS_BEFORE_LOOP: u64 = 8;

/// Lingering close: how long, and how many bytes, are read from a client that is being disconnected. Otherwise it might
/// not receive the last reply.
const LINGER_TIME: Duration = Duration::from_secs(1);
const LINGER_BYTES_MAX: usize = 64 << 20;

/// Commands that the slow log leaves out: they contain passwords, or others that are noted themselves.
const UNLOGGED: [&str; 3] = ["auth", "exec", "hello"];

/// A Redis client.
pub(super) struct Client {
    pub(super) server: Arc<Server>,
    pub(super) number: u64,
    pub(super) database: u8,
    /// The user, if the store has users and the client is authenticated.
    pub(super) user: Option<String>,
    /// Changes when users or roles do.
    pub(super) user_changes: Option<watch::Receiver<()>>,
    /// The user name in the client's certificate.
    pub(super) certificate_user: Option<String>,
    pub(super) address: Option<IpAddr>,
    pub(super) transaction: Option<Transaction>,
    pub(super) watched: Vec<WatchedKey>,
    pub(super) subscription: Option<Subscription>,
    pub(super) filters: BTreeSet<ChannelFilter>,
    /// True if the other nodes may not see the client's last subscriptions yet.
    pub(super) has_unreported_channels: bool,
    pub(super) tracking: Option<Tracking>,
    /// The consistency level of the client's requests.
    pub(super) level: ConsistencyLevel,
    /// The last log entry that the client has seen at another node.
    pub(super) last_seen: Index,
    /// Requests for keys that are not executed yet.
    pub(super) pipeline: Pipeline,
    pub(super) reply: Reply,
    /// Becomes true when the client closes its side of the connection. It may have given up on its requests.
    pub(super) has_disconnected: Arc<AtomicBool>,
    /// Which replies the client wants (`CLIENT REPLY`).
    pub(super) reply_mode: ReplyMode,
    /// The memory and the requests per second that the client uses.
    pub(super) usage: ResourceUsage,
    /// How other clients reach this one, and what they have sent.
    pub(super) control: Arc<ClientControl>,
    pub(super) mail: mpsc::UnboundedReceiver<Mail>,
    /// The state that `CLIENT LIST` shows.
    pub(super) published: ClientState,
    pub(super) sync: SyncOptions,
    /// True after `MONITOR`.
    pub(super) is_monitor: bool,
    /// True after `CLIENT NO-EVICT on`.
    pub(super) is_protected: bool,
    /// True while `EXEC` runs commands that must not wait.
    pub(super) is_executing: bool,
    /// True while a request is decoded, but neither in the pipeline nor answered.
    pub(super) has_open_request: bool,
    /// The error for all further requests, if too many have waited.
    pub(super) backlog_error: Option<(String, Stall)>,
    /// The number of requests for keys in a row.
    key_requests: u64,
    uncounted: RequestCount,
}

/// Requests that the statistics do not have yet. They are added once for each pipeline.
#[derive(Default)]
struct RequestCount {
    requests: u64,
    bytes: u64,
    last_command: Option<&'static CommandSpec>,
}

/// Which replies a client wants (`CLIENT REPLY`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplyMode {
    On,
    /// All but the next one.
    SkipNext,
    /// All but the reply to `CLIENT REPLY SKIP` itself and the next one.
    SkipThisAndNext,
    Off,
}

/// Whether a client is served further after a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextStep {
    Continue,
    Close,
}

impl Client {
    pub(super) fn new(
        server: Arc<Server>,
        number: u64,
        client_info: &ClientInfo,
        (control, mail): (Arc<ClientControl>, mpsc::UnboundedReceiver<Mail>),
    ) -> Self {
        let mut client = Self {
            user_changes: server.user_changes(),
            usage: ResourceUsage::new(&server.node_server, client_info),
            server,
            number,
            database: 0,
            user: None,
            certificate_user: client_info.name().map(str::to_owned),
            address: client_info.address,
            transaction: None,
            watched: Vec::new(),
            subscription: None,
            filters: BTreeSet::new(),
            has_unreported_channels: false,
            tracking: None,
            level: ConsistencyLevel::default(),
            last_seen: Index(0),
            pipeline: Pipeline::default(),
            reply: Reply::new(ProtocolVersion::Resp2),
            has_disconnected: Arc::default(),
            reply_mode: ReplyMode::On,
            control,
            mail,
            published: ClientState::default(),
            sync: SyncOptions::default(),
            is_monitor: false,
            is_protected: false,
            is_executing: false,
            has_open_request: false,
            backlog_error: None,
            key_requests: 0,
            uncounted: RequestCount::default(),
        };
        client.user = client.initial_user();
        client.level = client.default_level();
        if let Some(user) = client.user.clone() {
            client.update_entry(|entry| entry.user = user);
        }
        client
    }

    /// Serves the client until it disconnects or has to be disconnected.
    pub(super) async fn run(
        mut self,
        socket: Socket,
        mut stop: watch::Receiver<bool>,
    ) -> io::Result<()> {
        socket.set_idle_timeouts(self.server.node_server.limits.client_timeout);
        let mut decoder = Decoder::default();
        let result = self.converse(&mut decoder, &socket, &mut stop).await;
        event_loop::leave().await;
        if let Err(error) = result {
            self.handle_failure(error, &mut decoder, &socket).await?;
        }
        // The client must not count as connected any more while it reads the last reply.
        drop((self, decoder));
        linger(&socket).await
    }

    /// Logs why a client that does not read is disconnected, and tells it if that is possible.
    async fn handle_failure(
        &mut self,
        error: io::Error,
        decoder: &mut Decoder,
        socket: &Socket,
    ) -> io::Result<()> {
        let address = self.address.map(|address| address.to_string()).unwrap_or_default();
        let Some((text, stall)) = self.backlog_error.take() else {
            if error.kind() == io::ErrorKind::TimedOut && !self.reply.bytes.is_empty() {
                tracing::warn!(
                    "The Redis client at {address} is disconnected: it has not read its replies within \
                     --client-timeout."
                );
            }
            return Err(error);
        };
        tracing::warn!(
            "The rest of a pipeline of the Redis client at {address} is refused: {text}"
        );
        self.refuse_backlog(&text, stall, decoder, socket).await
    }

    /// Reads requests and sends replies until the connection is to be closed.
    async fn converse(
        &mut self,
        decoder: &mut Decoder,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<()> {
        loop {
            let mut next_step = self.handle_requests(decoder, socket, stop).await?;
            if next_step == NextStep::Continue {
                next_step = self.write_queued_invalidations();
            }
            let received_before = decoder.received.len();
            self.send(decoder, socket).await?;
            if let Some(invalidations) = self.invalidations() {
                invalidations.confirm_sent();
            }
            if next_step == NextStep::Close {
                return Ok(());
            }
            if decoder.received.len() > received_before {
                continue;
            }
            if !self.reserve_request_memory(decoder, stop).await {
                break;
            }
            if event_loop::is_current() {
                self.key_requests = 0;
            } else if self.may_join_loop() && decoder.received.len() <= SMALL_BYTES_MAX {
                self.key_requests = 0;
                socket.enter_event_loop().await;
                self.control.register_task().await;
            }
            decoder.received.reserve(decoder.missing_bytes().clamp(READ_BYTES, 1 << 20));
            let deadline = decoder.deadline(self.server.node_server.limits.client_timeout);
            match self
                .control
                .unless_interrupted(socket.read(&mut decoder.received), deadline)
                .await
            {
                Some(Ok(1..)) => continue,
                Some(end) => return end.map(drop),
                None => event_loop::leave().await,
            }
            if self.control.is_killed() {
                return Ok(());
            }
            let push = tokio::select! {
                push = self.next_push() => push,
                read = socket.read(&mut decoder.received) => match read? {
                    0 => return Ok(()),
                    _ => continue,
                },
                () = sleep_until_deadline(deadline) => break self.reply_too_slow(),
                () = wait_for_stop(stop) => return Ok(()),
            };
            if self.write_pushes(push) == NextStep::Close {
                break;
            }
        }
        self.send(decoder, socket).await
    }

    /// True if the client has only used keys for a while, at the default consistency level, and expects no pushes.
    fn may_join_loop(&self) -> bool {
        self.key_requests >= REQUESTS_BEFORE_LOOP
            && self.subscription.is_none()
            && self.tracking.is_none()
            && self.level == ConsistencyLevel::default()
            && !self.is_monitor
            && !self.server.supervision.is_active()
    }

    /// Sends the replies. Reads ahead meanwhile: a client that sends many requests before it reads replies would
    /// otherwise block, and so would this node.
    pub(super) async fn send(&mut self, decoder: &mut Decoder, socket: &Socket) -> io::Result<()> {
        if self.reply.bytes.is_empty() {
            return Ok(());
        }
        // A subscriber may publish at another node as soon as it has the confirmation, and count the receivers.
        if std::mem::take(&mut self.has_unreported_channels) {
            self.server.service.wait_until_reported().await;
        }
        self.write_replies(decoder, socket).await?;
        self.reply.bytes.clear();
        self.reply.bytes.shrink_to(SMALL_BYTES_MAX);
        self.usage.replies.resize(0);
        Ok(())
    }

    /// Executes the pipeline. Replies are sent when there are many, and after each command that takes long, which also
    /// shows whether the client is still connected.
    async fn drain_pipeline(&mut self, decoder: &mut Decoder, socket: &Socket) -> io::Result<()> {
        self.publish_request_count();
        let mut time_slice = TimeSlice::default();
        while !self.pipeline.calls.is_empty() {
            let is_long = self.pipeline.is_long_running;
            if is_long {
                self.key_requests = 0;
                event_loop::leave().await;
            }
            let has_disconnected = Arc::clone(&self.has_disconnected);
            watch_disconnect(pin!(self.execute_pipeline()), &has_disconnected, decoder, socket)
                .await?;
            if is_long || !self.pipeline.calls.is_empty() {
                event_loop::leave().await;
                self.send(decoder, socket).await?;
                time_slice.yield_if_used().await;
            }
        }
        Ok(())
    }

    /// Handles all requests that have arrived. Only a short pipeline for keys stays on an event loop.
    async fn handle_requests(
        &mut self,
        decoder: &mut Decoder,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<NextStep> {
        let mut time_slice = TimeSlice::default();
        loop {
            self.has_open_request = false;
            if decoder.received.len() >= event_loop::READ_BYTES_MAX {
                event_loop::leave().await;
            }
            // Other clients may wait for the memory of a backlog.
            self.usage.requests.shrink(self.request_bytes(decoder));
            if self.reply.bytes.len() > REPLY_BUFFER_BYTES {
                self.send(decoder, socket).await?;
            }
            let args = match decoder.next(self.must_authenticate()) {
                Ok(Some(args)) => args,
                Ok(None) => {
                    let received_before = decoder.received.len();
                    self.drain_pipeline(decoder, socket).await?;
                    // More requests may have arrived meanwhile.
                    if decoder.received.len() == received_before {
                        return Ok(NextStep::Continue);
                    }
                    // A client that never pauses must get its replies too.
                    self.send(decoder, socket).await?;
                    if self.control.is_killed() || *stop.borrow() {
                        return Ok(NextStep::Close);
                    }
                    continue;
                }
                Err(problem) => {
                    self.drain_pipeline(decoder, socket).await?;
                    self.reply.error(format!("ERR Protocol error: {problem}").as_bytes());
                    return Ok(NextStep::Close);
                }
            };
            self.has_open_request = true;
            let spec = lookup_command(&args[0]);
            self.record_request(spec, &args);
            if self.server.supervision.is_active()
                && self.supervise((spec, &args), decoder, socket, stop).await? == NextStep::Close
            {
                return Ok(NextStep::Close);
            }
            let pipelined = spec.filter(|spec| self.can_pipeline(spec, &args));
            let fits = pipelined.is_some_and(|spec| self.pipeline.has_room_for(spec, &args));
            let is_over_rate = self.is_over_rate(spec).await;
            if is_over_rate || !fits {
                event_loop::leave().await;
                self.drain_pipeline(decoder, socket).await?;
            }
            if is_over_rate {
                self.refuse_over_rate();
                continue;
            }
            if let Some(spec) = pipelined {
                self.pipeline.add(spec, args);
                (self.key_requests, self.has_open_request) = (self.key_requests + 1, false);
                if self.tracking.as_ref().is_some_and(|tracking| tracking.is_next_read_flipped) {
                    self.drain_pipeline(decoder, socket).await?;
                }
                continue;
            }
            if self.handle_request(spec, args, decoder, socket, stop).await? == NextStep::Close {
                self.has_open_request = false;
                return Ok(NextStep::Close);
            }
            time_slice.yield_if_used().await;
        }
    }

    /// Holds a request back while clients are paused, and shows it to monitors.
    async fn supervise(
        &mut self,
        (spec, args): (Option<&'static CommandSpec>, &[Bytes]),
        decoder: &mut Decoder,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<NextStep> {
        event_loop::leave().await;
        if self.is_paused(spec) {
            self.drain_pipeline(decoder, socket).await?;
            self.send(decoder, socket).await?;
            if self.wait_while_paused(spec, decoder, socket, stop).await == NextStep::Close {
                return Ok(NextStep::Close);
            }
        }
        self.show_to_monitors(spec, args);
        Ok(NextStep::Continue)
    }

    pub(super) fn record_request(&mut self, spec: Option<&'static CommandSpec>, args: &[Bytes]) {
        if let Some(invalidations) = self.invalidations() {
            invalidations.set_idle(false);
        }
        self.uncounted.requests += 1;
        // Each argument has a length and two line ends around it.
        self.uncounted.bytes += args.iter().map(|arg| arg.len() as u64 + 6).sum::<u64>();
        self.uncounted.last_command = spec.or(self.uncounted.last_command);
    }

    fn publish_request_count(&mut self) {
        let RequestCount { requests, bytes, last_command } = std::mem::take(&mut self.uncounted);
        self.server.stats.command_count.fetch_add(requests, Ordering::Relaxed);
        self.server.node_server.traffic.batched_commands.fetch_add(requests, Ordering::Relaxed);
        self.server.stats.input_bytes.fetch_add(bytes, Ordering::Relaxed);
        if let Some(spec) = last_command {
            self.control.record_command(index_of(spec));
        }
    }

    /// Handles a request that cannot be pipelined.
    async fn handle_request(
        &mut self,
        spec: Option<&'static CommandSpec>,
        args: Vec<Bytes>,
        decoder: &mut Decoder,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<NextStep> {
        self.key_requests = 0;
        if spec.is_some_and(|spec| self.lacks_format(spec, &args)) {
            self.wait_for_format(decoder, socket).await;
        }
        if self.sync.is_export()
            && spec.is_some_and(|spec| spec.name == "sync" && self.is_allowed(spec, &args))
        {
            return self.send_rdb(decoder, socket, stop).await;
        }
        let blocks = spec.is_some_and(|spec| {
            spec.has(CommandSpec::BLOCKING)
                && spec.runs_in_store()
                && self.is_allowed(spec, &args)
                && self.subscriber_error(spec, &args).is_none()
        });
        if blocks {
            self.send(decoder, socket).await?;
        }
        let (begin, started) = (self.reply.bytes.len(), Instant::now());
        let is_logged = |spec: &&CommandSpec| {
            !spec.runs_in_store() && !spec.waits_for_replicas() && !UNLOGGED.contains(&spec.name)
        };
        let logged = spec.filter(is_logged).map(|_| CommandArgs(args.clone()));
        let then = match spec {
            Some(spec) if blocks => self.run_blocking(spec, args, decoder, socket, stop).await?,
            // `WAIT` and `WAITAOF` may wait for disks forever.
            Some(spec) if spec.waits_for_replicas() => {
                self.respond_while_connected(Some(spec), args, decoder, socket, stop).await?
            }
            _ => {
                let has_disconnected = Arc::clone(&self.has_disconnected);
                watch_disconnect(self.respond(spec, args), &has_disconnected, decoder, socket)
                    .await?
            }
        };
        if let Some(spec) = spec.filter(|spec| !spec.runs_in_store()) {
            let index = u16::try_from(index_of(spec)).expect("there are some hundred commands");
            self.server.stats.record(&[index], started.elapsed(), &self.reply.bytes[begin..]);
            self.record_slowness(logged.as_slice(), started.elapsed());
        }
        self.publish_state();
        // Confirmations of subscriptions are pushes, which are not suppressed.
        let is_push = |spec: &CommandSpec| spec.changes_subscriptions();
        if !spec.is_some_and(is_push) || self.reply.bytes.get(begin) == Some(&b'-') {
            self.apply_reply_mode(begin);
        }
        Ok(then)
    }

    /// True if a request can be executed together with others: it only needs keys and does not block.
    pub(super) fn can_pipeline(&self, spec: &CommandSpec, args: &[Bytes]) -> bool {
        spec.runs_in_store()
            && !spec.changes_connection()
            && !is_about_node(spec, args)
            && self.transaction.is_none()
            && !spec.has(CommandSpec::BLOCKING | CommandSpec::PUBSUB)
            && self.reply_mode == ReplyMode::On
            && (self.subscription.is_none() || self.reply.version == ProtocolVersion::Resp3)
            && spec.accepts_arg_count(args.len())
            && self.permission_error(spec, args).is_none()
    }

    /// Removes replies that the client does not want.
    fn apply_reply_mode(&mut self, begin: usize) {
        match self.reply_mode {
            ReplyMode::On => {}
            ReplyMode::Off => self.reply.bytes.truncate(begin),
            ReplyMode::SkipNext => {
                self.reply.bytes.truncate(begin);
                self.reply_mode = ReplyMode::On;
            }
            ReplyMode::SkipThisAndNext => {
                self.reply.bytes.truncate(begin);
                self.reply_mode = ReplyMode::SkipNext;
            }
        }
    }
}

/// Closes this side of the connection, and reads on until the client has had time to receive the last reply.
async fn linger(socket: &Socket) -> io::Result<()> {
    socket.shutdown().await?;
    let drain = async {
        let (mut buffer, mut total) = (BytesMut::with_capacity(READ_BYTES), 0);
        while total < LINGER_BYTES_MAX
            && let Ok(count @ 1..) = socket.read(&mut buffer).await
        {
            total += count;
            buffer.clear();
        }
    };
    // The client had enough time.
    let _ = timeout(LINGER_TIME, drain).await;
    Ok(())
}
