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
use event_loop::{Socket, sleep_until_deadline};
use framework::level::ConsistencyLevel;
use framework::{ClientInfo, server::wait_for_stop};
use kernel::Index;
use store::{
    CommandArgs, ProtocolVersion, Reply, WatchedKey,
    commands::{CommandSpec, lookup_command},
};
use store_service::{ArrivedPop, ChannelFilter, Subscription};
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, timeout},
};

use super::{
    Server,
    arrivals::{Arrival, ArrivalWaker},
    backlog::Stall,
    clients::{ClientControl, ClientState, Mail},
    decoder::Decoder,
    disconnect::watch_disconnect,
    limits::{ResourceUsage, SMALL_BYTES_MAX},
    parts::{Pipeline, bytes_of},
    stats::{index_of, short_index_of},
    sync::SyncOptions,
    time_slice::TimeSlice,
    tracking::Tracking,
    transaction::Transaction,
};

/// How many bytes are read at a time.
const READ_BYTES: usize = 16 << 10;

/// Fewer bytes of requests cannot have filled a read, so nothing else had arrived.
const FULL_READ_BYTES_MIN: u64 = READ_BYTES as u64 / 4;

/// How long a pipeline waits in all for the rest of its last request.
const PIPELINE_WAIT_MAX: Duration = Duration::from_millis(10);

/// Replies are sent when the buffer has this many bytes.
pub(super) const REPLY_BUFFER_BYTES: usize = 256 << 10;

/// After this many requests for keys in a row, the task of a client moves to an event loop.
const REQUESTS_BEFORE_LOOP: u64 = 8;

/// A pop counts as so many of them. Only pops that the same executor reads have an exact order.
const REQUESTS_PER_POP: u64 = REQUESTS_BEFORE_LOOP / 2;

/// A pop with more arguments is too much work for an event loop, and so is watching more keys.
const LOOP_ARGS_MAX: usize = 32;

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
    pub(super) transaction: Option<Box<Transaction>>,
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
    /// Requests that have no reply yet.
    pub(super) pipeline: Pipeline,
    /// The present request if it is a pop that has its place, with the number of its arrival.
    pub(super) arrived_pop: Option<Box<(ArrivedPop, u64)>>,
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
    /// True if requests in the pipeline may have changed that state.
    pub(super) has_unpublished_state: bool,
    pub(super) sync: SyncOptions,
    /// True after `MONITOR`.
    pub(super) is_monitor: bool,
    /// True after `CLIENT NO-EVICT on`.
    pub(super) is_protected: bool,
    /// True while commands of a transaction or a pipeline run that must not wait.
    pub(super) is_executing: bool,
    /// True if such a command has ended the connection.
    pub(super) is_closing: bool,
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
            arrived_pop: None,
            reply: Reply::new(ProtocolVersion::Resp2),
            has_disconnected: Arc::default(),
            reply_mode: ReplyMode::On,
            control,
            mail,
            published: ClientState::default(),
            has_unpublished_state: false,
            sync: SyncOptions::default(),
            is_monitor: false,
            is_protected: false,
            is_executing: false,
            is_closing: false,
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
        let waker = ArrivalWaker::new(Arc::clone(&self.server.arrivals));
        let mut arrival = None;
        loop {
            let mut next_step = self.handle_requests(arrival.take(), decoder, socket, stop).await?;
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
            self.join_loop_if_due(decoder, socket).await;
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
                (read, arrived) = waker.read(socket.read(&mut decoder.received)) => {
                    arrival = arrived;
                    if read? == 0 {
                        return Ok(());
                    }
                    continue;
                }
                () = sleep_until_deadline(deadline) => break self.reply_too_slow(),
                () = wait_for_stop(stop) => return Ok(()),
            };
            if self.write_pushes(push) == NextStep::Close {
                break;
            }
        }
        self.send(decoder, socket).await
    }

    async fn join_loop_if_due(&mut self, decoder: &Decoder, socket: &Socket) {
        if event_loop::is_current() {
            self.key_requests = 0;
        } else if self.may_join_loop() && decoder.received.len() <= SMALL_BYTES_MAX {
            self.key_requests = 0;
            socket.enter_event_loop().await;
            self.control.register_task().await;
        }
    }

    /// Continues on tokio's threads until the client has sent only short requests for a while.
    pub(super) async fn leave_loop(&mut self) {
        self.key_requests = 0;
        event_loop::leave().await;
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
        self.usage.excess_replies = None;
        Ok(())
    }

    /// Executes the pipeline. Replies are sent when there are many, and after each command that takes long, which also
    /// shows whether the client is still connected.
    async fn drain_pipeline(&mut self, decoder: &mut Decoder, socket: &Socket) -> io::Result<()> {
        self.publish_request_count();
        let mut time_slice = TimeSlice::default();
        while !self.pipeline.is_empty() {
            // The applier has a budget of its own for the reads in an entry.
            let may_be_long = self.pipeline.is_long_running && !self.pipeline.has_writes;
            let has_disconnected = Arc::clone(&self.has_disconnected);
            watch_disconnect(pin!(self.execute_pipeline()), &has_disconnected, decoder, socket)
                .await?;
            if !self.pipeline.is_empty() || may_be_long && self.reply.bytes.len() > SMALL_BYTES_MAX
            {
                self.leave_loop().await;
            }
            if !event_loop::is_current() && (may_be_long || !self.pipeline.is_empty()) {
                self.send(decoder, socket).await?;
                time_slice.yield_if_used().await;
            }
        }
        if std::mem::take(&mut self.has_unpublished_state) {
            self.publish_state();
        }
        Ok(())
    }

    /// Handles all requests that have arrived. Only a short pipeline stays on an event loop.
    async fn handle_requests(
        &mut self,
        mut arrival: Option<Arrival>,
        decoder: &mut Decoder,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<NextStep> {
        let mut time_slice = TimeSlice::default();
        loop {
            if decoder.received.len() >= event_loop::READ_BYTES_MAX {
                event_loop::leave().await;
            }
            // Other clients may wait for the memory of a backlog.
            self.usage.requests.shrink(self.request_bytes(decoder));
            if self.reply.bytes.len() > REPLY_BUFFER_BYTES {
                arrival = None;
                self.send(decoder, socket).await?;
            }
            let args = match decoder.next(self.must_authenticate()) {
                Ok(Some(args)) => args,
                Ok(None) => {
                    arrival = None;
                    if self.may_extend_pipeline(decoder)
                        && !*stop.borrow()
                        && self.read_rest_of_pipeline(decoder, socket).await
                    {
                        continue;
                    }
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
                    drop(arrival);
                    self.drain_pipeline(decoder, socket).await?;
                    self.reply.error(format!("ERR Protocol error: {problem}").as_bytes());
                    return Ok(NextStep::Close);
                }
            };
            self.has_open_request = true;
            let spec = lookup_command(&args[0]);
            self.record_request(spec, &args);
            self.enqueue_at_once(spec, &args, arrival.take());
            let request = (spec, args, &mut time_slice);
            let next_step = self.dispatch(request, decoder, socket, stop).await?;
            self.has_open_request = false;
            self.arrived_pop = None;
            if next_step == NextStep::Close || self.is_closing {
                return Ok(NextStep::Close);
            }
        }
    }

    /// Adds a request to the pipeline, or handles it after the pipeline.
    async fn dispatch(
        &mut self,
        (spec, args, time_slice): (Option<&'static CommandSpec>, Vec<Bytes>, &mut TimeSlice),
        decoder: &mut Decoder,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<NextStep> {
        if self.server.supervision.is_active() {
            self.arrived_pop = None;
            if self.supervise((spec, &args), decoder, socket, stop).await? == NextStep::Close {
                return Ok(NextStep::Close);
            }
        }
        let is_over_rate = self.is_over_rate(spec).await;
        if let Some(spec) = spec
            && self.arrived_pop.is_some()
            && !is_over_rate
        {
            let next_step = self.handle_pop(spec, args, decoder, socket, stop).await?;
            if !event_loop::is_current() {
                time_slice.yield_if_used().await;
            }
            return Ok(next_step);
        }
        if !is_over_rate && self.is_short_watch(spec, &args) {
            self.drain_pipeline(decoder, socket).await?;
            self.key_requests += 1;
            return self.handle_request(spec, args, decoder, socket, stop).await;
        }
        let admission = self.admission(spec, &args).filter(|_| !is_over_rate);
        let bytes = admission.map_or(0, |admission| self.admitted_bytes(admission, &args));
        if admission.is_none() || !self.pipeline.has_room_for(bytes) {
            event_loop::leave().await;
            self.drain_pipeline(decoder, socket).await?;
        } else if bytes >= event_loop::READ_BYTES_MAX {
            event_loop::leave().await;
        }
        if is_over_rate {
            self.refuse_over_rate();
        } else if let Some(admission) = admission {
            self.admit(admission, args, bytes);
            self.key_requests += 1;
            self.has_open_request = false;
            if self.pipeline.is_closed {
                self.drain_pipeline(decoder, socket).await?;
            }
        } else {
            self.key_requests = 0;
            let next_step = self.handle_request(spec, args, decoder, socket, stop).await?;
            time_slice.yield_if_used().await;
            return Ok(next_step);
        }
        Ok(NextStep::Continue)
    }

    /// True for a `WATCH` that may stay on an event loop.
    fn is_short_watch(&self, spec: Option<&'static CommandSpec>, args: &[Bytes]) -> bool {
        spec.is_some_and(|spec| spec.name == "watch" && !self.needs_only_connection(spec, args))
            && is_short(args)
            && self.watched.len() <= LOOP_ARGS_MAX
    }

    /// Handles a pop that has its place. It may wait on the first event loop.
    async fn handle_pop(
        &mut self,
        spec: &'static CommandSpec,
        args: Vec<Bytes>,
        decoder: &mut Decoder,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<NextStep> {
        self.publish_request_count();
        self.control.is_consumer.store(true, Ordering::Relaxed);
        let is_short = is_short(&args);
        if !is_short || !matches!(event_loop::number_and_connections(), Some((0, _))) {
            event_loop::leave().await;
        }
        let next_step = self.handle_request(Some(spec), args, decoder, socket, stop).await?;
        self.arrived_pop = None;
        // The task moves before the reply, or the next pop could be overtaken meanwhile.
        if is_short && next_step == NextStep::Continue && self.reply.bytes.len() <= SMALL_BYTES_MAX
        {
            self.key_requests += REQUESTS_PER_POP;
            self.join_loop_if_due(decoder, socket).await;
        }
        Ok(next_step)
    }

    /// True if the last read may have ended within requests that were sent together, and the rest could join them.
    fn may_extend_pipeline(&self, decoder: &Decoder) -> bool {
        (!decoder.received.is_empty() || self.uncounted.bytes >= FULL_READ_BYTES_MIN)
            && !self.pipeline.is_empty()
            && self.pipeline.has_room_for(decoder.received.len() + decoder.missing_bytes())
            && self.reply.bytes.len() <= SMALL_BYTES_MAX
            && !self.control.is_killed()
    }

    /// Reads what else has arrived, and waits briefly for the rest of a request. False if there is nothing.
    async fn read_rest_of_pipeline(&mut self, decoder: &mut Decoder, socket: &Socket) -> bool {
        let is_coming = !decoder.received.is_empty() || socket.has_unread_bytes();
        if !is_coming && event_loop::is_current()
            || !self.usage.requests.resize(self.request_bytes(decoder))
        {
            return false;
        }
        let first_wait = *self.pipeline.waits_since.get_or_insert_with(std::time::Instant::now);
        decoder.received.reserve(READ_BYTES);
        tokio::select! {
            biased;
            read = socket.read(&mut decoder.received) => matches!(read, Ok(1..)),
            // That one attempt has found what TLS had buffered.
            () = std::future::ready(()), if !is_coming => false,
            () = event_loop::sleep_until(first_wait + PIPELINE_WAIT_MAX) => false,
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

    /// Handles a request that cannot join the pipeline.
    async fn handle_request(
        &mut self,
        spec: Option<&'static CommandSpec>,
        args: Vec<Bytes>,
        decoder: &mut Decoder,
        socket: &Socket,
        stop: &mut watch::Receiver<bool>,
    ) -> io::Result<NextStep> {
        if spec.is_some_and(|spec| self.lacks_format(spec, &args)) {
            self.wait_for_format(decoder, socket).await;
        }
        if self.sync.is_export()
            && spec.is_some_and(|spec| spec.name == "sync" && self.is_allowed(spec, &args))
        {
            return self.send_rdb(decoder, socket, stop).await;
        }
        let blocks = spec.is_some_and(|spec| self.blocks(spec, &args));
        if blocks {
            self.send(decoder, socket).await?;
        }
        let begin = self.reply.bytes.len();
        let started = Instant::now();
        let logged = Self::logged_args(spec, &args);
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
        self.record_server_command((spec, logged), started.elapsed(), begin);
        self.publish_state();
        // Confirmations of subscriptions are pushes, which are not suppressed.
        let is_push = |spec: &CommandSpec| spec.changes_subscriptions();
        if (!spec.is_some_and(is_push) || self.reply.bytes.get(begin) == Some(&b'-'))
            && self.mutes_next_reply()
        {
            self.reply.bytes.truncate(begin);
        }
        Ok(then)
    }

    /// The request if it is a command of the server that the slow log notes.
    pub(super) fn logged_args(spec: Option<&CommandSpec>, args: &[Bytes]) -> Option<CommandArgs> {
        let is_logged = |spec: &&CommandSpec| {
            !spec.runs_in_store() && !spec.waits_for_replicas() && !UNLOGGED.contains(&spec.name)
        };
        spec.filter(is_logged).map(|_| CommandArgs(args.to_vec()))
    }

    /// Counts a request if it is a command of the server. Its reply begins at `begin`.
    pub(super) fn record_server_command(
        &self,
        (spec, logged): (Option<&'static CommandSpec>, Option<CommandArgs>),
        took: Duration,
        begin: usize,
    ) {
        if let Some(spec) = spec.filter(|spec| !spec.runs_in_store()) {
            self.server.stats.record(&[short_index_of(spec)], took, &self.reply.bytes[begin..]);
            self.record_slowness(logged.as_slice(), took);
        }
    }
}

/// True if an event loop may look up all keys of a request.
fn is_short(args: &[Bytes]) -> bool {
    args.len() <= LOOP_ARGS_MAX && bytes_of(args) <= SMALL_BYTES_MAX
}

/// Closes this side of the connection, and reads on until the client has had time to receive the last reply.
async fn linger(socket: &Socket) -> io::Result<()> {
    socket.shutdown().await?;
    let drain = async {
        let mut buffer = BytesMut::with_capacity(READ_BYTES);
        let mut total = 0;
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
