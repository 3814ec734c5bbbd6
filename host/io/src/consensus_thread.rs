//! The consensus thread runs the node and its connections. It passes everything that arrives to the node and executes
//! the resulting effects. It also applies short entries, and serves clients that need nothing else. While the node
//! serves, the thread never writes or flushes, never waits for another thread, and has a budget for each [`Turn`].

use std::{
    collections::VecDeque,
    io,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use bootstrap::Fence;
use bytes::Bytes;
use kernel::{
    Budget, Effect, Effects, FatalError, Generation, Growth, Input, Instant, LogDiskStatus, Node,
    NodeId, PersistNumber, Refusal, Role, Term, Ticket, Wire,
};
use mio::{Events, Poll};
use replica::{DurabilityGate, Envelope};

use crate::{
    applier_thread::{ApplierWork, bytes_of},
    blocking_tasks::BlockingTasks,
    busy_poll::BusyPoll,
    clock::wall_ms,
    inbox::{Arrivals, Event},
    last_inputs::FlightRecorder,
    log_thread::{LogWork, records_bytes},
    mailbox::lock,
    metrics::RoleInfo,
    reactor::ReactorTask,
    rollback::store_fence,
    shared::Shared,
    snapshot_thread::SnapshotWork,
    start::Hosted,
    transport::{Received, Transport, WAKER, group_payload},
    turn::Turn,
};

/// Shortest time between two updates of the published status.
const PUBLISH_EVERY: Duration = Duration::from_millis(20);

/// How long a node continues after its disk has failed, so that it can transfer leadership.
const TRANSFER_TIMEOUT: Duration = Duration::from_millis(100);

/// If more than this many bytes wait for the log or the applier, nothing is read from other nodes. The node's own
/// timeout is suspended as well, because it must not count their silence as a failure.
const BACKLOG_BYTES_MAX: u64 = 256 << 20;

/// How long a request waits for a node that does not serve. This is twice the time for which a new node listens for
/// earlier members.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(2);

const EVENTS_MAX: usize = 256;

/// The state of the consensus thread.
pub(crate) struct ConsensusThread<N: Node> {
    pub(crate) shared: Arc<Shared<N>>,
    pub(crate) node: N,
    /// Records the last inputs, in case one of them breaks an invariant. `None` if the node has no image.
    pub(crate) recorder: Option<FlightRecorder<N>>,
    pub(crate) poll: Poll,
    pub(crate) transport: Transport,
    pub(crate) blocking_tasks: BlockingTasks<N>,
    /// Delay added to every message from other nodes.
    pub(crate) added_latency: Duration,
    /// Messages that are still being delayed, in order of arrival.
    pub(crate) delayed: VecDeque<(Instant, Received)>,
    /// Serves clients on this thread.
    pub(crate) task: Option<ReactorTask>,
    /// [`StateMachine::growth`](kernel::StateMachine::growth) of the system.
    pub(crate) growth: fn(&Bytes) -> Growth,
    pub(crate) state: LoopState<N>,
}

/// Work collected during one iteration of the loop, and state that is kept between iterations.
pub(crate) struct LoopState<N: Node> {
    effects: Effects<N::Message>,
    log_work: Vec<LogWork>,
    applier_work: Vec<ApplierWork>,
    gate: DurabilityGate<(NodeId, N::Message)>,
    /// Number of the last write that was sent to the log.
    last_persist: PersistNumber,
    /// Installed generations, each with the write that must be durable before older generations are deleted.
    installed: Vec<(PersistNumber, Generation)>,
    /// When to publish the status, if it has changed.
    publish_at: Option<Instant>,
    last_publish: Instant,
    /// The last [`Input::WallClock`].
    wall_start_ns: Option<u64>,
    /// True once the node has served. Until then it gets no timeouts, so that it cannot elect itself.
    has_served: bool,
    /// Requests that wait until the node serves, each with the time at which it is refused.
    deferred: VecDeque<(Instant, Ticket, N::Request)>,
    end: Option<End>,
    /// If the node's disk has failed: the time at which the node stops, and the error.
    delayed_stop: Option<(Instant, FatalError)>,
}

/// Why the thread has ended.
#[derive(Clone, Debug)]
pub(crate) enum End {
    Stopped,
    /// Something that the node depends on failed.
    Failed(FatalError),
    /// The node or the host has broken an invariant.
    Broken(FatalError),
}

impl<N: Node> Default for LoopState<N> {
    fn default() -> Self {
        Self {
            effects: Vec::new(),
            log_work: Vec::new(),
            applier_work: Vec::new(),
            gate: DurabilityGate::new(),
            last_persist: PersistNumber::NONE,
            installed: Vec::new(),
            publish_at: Some(Instant(0)),
            last_publish: Instant(0),
            wall_start_ns: None,
            has_served: false,
            deferred: VecDeque::new(),
            end: None,
            delayed_stop: None,
        }
    }
}

impl<N: Hosted> ConsensusThread<N> {
    /// Runs the node until it stops.
    pub(crate) fn run(&mut self) -> End {
        let mut events = Events::with_capacity(EVENTS_MAX);
        let mut arrivals = Arrivals::default();
        let mut busy_poll = BusyPoll::default();
        let mut has_more = false;
        loop {
            self.state.has_served |= self.transport.is_serving();
            let loop_start = self.shared.clock.now();
            let earlier_deadline = self.node_deadline();
            let is_paused = self.is_paused();
            let wait = if has_more || !self.shared.inbox.try_sleep() {
                Some(Duration::ZERO)
            } else {
                self.wait_time(loop_start, is_paused)
            };
            if let Err(error) = busy_poll.wait(&mut self.poll, &mut events, wait, self.shared.clock)
                && error.kind() != io::ErrorKind::Interrupted
            {
                return End::Failed(FatalError::Storage(format!(
                    "cannot poll the sockets: {error}"
                )));
            }
            let turn = Turn::begin(self.shared.clock);
            let now = turn.start;
            self.report_wall_clock(now);
            // Poll the task first, so that its requests are among the arrivals taken below.
            self.poll_task(&turn, Some(&events));
            self.shared.inbox.take(&mut arrivals);
            for event in events.iter().filter(|event| event.token() != WAKER) {
                self.transport.ready(event, now);
            }
            for event in arrivals.events.drain(..) {
                self.handle_event(now, event);
            }
            has_more = !is_paused && self.receive_messages(now);
            self.handle_requests(&turn, &mut arrivals);
            self.copy_recording(&mut arrivals);
            self.report_unreachable(now);
            // A timer that expired during the poll fires only after another poll: it may be a timeout for silent nodes
            // whose messages have arrived in the meantime. Work that the node has just scheduled need not wait.
            let has_run_out = earlier_deadline.is_some_and(|at| loop_start < at && at <= now);
            let due_by = if has_run_out { loop_start } else { now };
            let is_due = self.node_deadline().is_some_and(|deadline| deadline <= due_by);
            if is_due && !has_more && !is_paused {
                self.handle_input(now, Input::Timeout);
            }
            if let Some(end) = self.finish_iteration(&turn) {
                return end;
            }
            self.poll_task(&turn, None);
            turn.end(self.shared.clock, &self.shared.metrics);
        }
    }

    fn node_deadline(&self) -> Option<Instant> {
        if self.state.has_served { self.node.deadline() } else { None }
    }

    fn report_wall_clock(&mut self, now: Instant) {
        if let Some(start_ns) = self.shared.clock.changed_start_ns(self.state.wall_start_ns) {
            self.state.wall_start_ns = Some(start_ns);
            self.handle_input(now, Input::WallClock { start_ns });
        }
    }

    /// Lets the task continue if it can, and drops it once it has ended.
    fn poll_task(&mut self, turn: &Turn, events: Option<&Events>) {
        match self.task.as_mut().map(|task| task.poll(turn, events, self.shared.inbox.awake())) {
            Some(Ok(true)) | None => return,
            Some(Ok(false)) => {}
            Some(Err(error)) => self.state.end = Some(End::Failed(error)),
        }
        self.task = None;
    }

    /// Drops everything except the recorded inputs.
    pub(crate) fn into_recorder(self) -> Option<FlightRecorder<N>> {
        self.recorder
    }

    /// Backpressure: true while too much waits for the log or the applier. Those threads wake this one when they make
    /// progress.
    fn is_paused(&self) -> bool {
        let waiting =
            self.shared.metrics.log_queue_bytes.get() + self.shared.metrics.apply_queue_bytes.get();
        waiting > BACKLOG_BYTES_MAX
    }

    /// How long the thread may sleep.
    fn wait_time(&self, now: Instant, is_paused: bool) -> Option<Duration> {
        let delayed_stop = self.state.delayed_stop.as_ref().map(|(stop_at, _)| *stop_at);
        let deadlines = [
            if is_paused { None } else { self.node_deadline() },
            self.state.deferred.front().map(|(at, ..)| *at),
            self.transport.deadline(),
            self.state.publish_at,
            delayed_stop,
            self.delayed.front().map(|(at, _)| *at),
            self.task.as_ref().and_then(|task| task.deadline),
        ];
        deadlines.into_iter().flatten().min().map(|deadline| deadline.since(now))
    }

    /// Handles an event from another thread.
    fn handle_event(&mut self, now: Instant, event: Event) {
        match event {
            Event::Durable(through) => self.handle_durable(now, through),
            Event::Applied { index, durable, next_deadline } => {
                self.handle_input(now, Input::Applied { index, durable, next_deadline });
            }
            Event::Storage(status, reason) => {
                if status == LogDiskStatus::Failed {
                    self.state.delayed_stop =
                        Some((now.after(TRANSFER_TIMEOUT), FatalError::Storage(reason)));
                }
                self.handle_input(now, Input::DiskStatus(status));
            }
            Event::Fetched { id, outcome } => {
                self.handle_input(now, Input::Fetched { id, outcome });
            }
            Event::Queried { id, result } => {
                self.handle_input(now, Input::Queried { id, result });
            }
            Event::SnapshotReady { meta, generation, lineage } => {
                self.handle_input(now, Input::SnapshotReady { meta, generation, lineage });
            }
            Event::SnapshotSent { to, delivered } => {
                self.handle_input(now, Input::SnapshotSent { to, delivered });
            }
            Event::SnapshotInstalled { index } => {
                self.handle_input(now, Input::SnapshotInstalled { index });
            }
            Event::SendSnapshot { to, message } => {
                self.transport.send(to, &Envelope::<N::Message>::Snapshot(message));
            }
            Event::Spawn(task) => self.task = Some(task),
            Event::Resolved { node, addresses } => self.transport.resolved(node, addresses, now),
            Event::Fail(error) => self.state.end = Some(End::Failed(error)),
            Event::Stop => self.state.end = Some(End::Stopped),
        }
    }

    fn handle_durable(&mut self, now: Instant, through: PersistNumber) {
        for (to, message) in self.state.gate.open(through) {
            self.transport.send(to, &Envelope::Node(message));
        }
        let applier_work = &mut self.state.applier_work;
        self.state.installed.retain(|(number, generation)| {
            let is_durable = *number <= through;
            if is_durable {
                applier_work.push(ApplierWork::GenerationDurable(*generation));
            }
            !is_durable
        });
        self.handle_input(now, Input::Durable { through });
    }

    /// Passes messages from other nodes to the node; true if the sockets have more.
    fn receive_messages(&mut self, now: Instant) -> bool {
        let has_more = self.transport.receive(now);
        while let Some(received) = self.transport.next_received() {
            if self.added_latency.is_zero() {
                self.handle_message(now, received);
            } else {
                self.delayed.push_back((now.after(self.added_latency), received));
            }
        }
        while let Some((_, received)) = self.delayed.pop_front_if(|(at, _)| *at <= now) {
            self.handle_message(now, received);
        }
        has_more
    }

    fn handle_message(&mut self, now: Instant, received: Received) {
        let Received { from, connection, payload } = received;
        let decode = |body: Bytes| {
            let (group, payload) = group_payload(body)?;
            let envelope = Envelope::<N::Message>::from_bytes(payload).ok()?;
            (group == crate::GROUP).then_some(envelope)
        };
        match decode(payload) {
            Some(Envelope::Node(message)) => {
                self.handle_input(now, Input::Message { from, message });
            }
            Some(Envelope::Snapshot(message)) => {
                self.shared.queues.snapshots.push(SnapshotWork::Message { from, message });
            }
            None => self.transport.reject(connection, "an invalid message"),
        }
    }

    /// Holds requests back while the node does not serve, and returns them to `arrivals` once it does.
    fn defer_requests(&mut self, now: Instant, arrivals: &mut Arrivals<N>) {
        let deferred = &mut self.state.deferred;
        if self.transport.is_serving() {
            let earlier = deferred.drain(..).map(|(_, ticket, request)| (ticket, request));
            arrivals.requests.splice(..0, earlier);
            return;
        }
        let refuse_at = now.after(ADMISSION_TIMEOUT);
        deferred.extend(
            arrivals.requests.drain(..).map(|(ticket, request)| (refuse_at, ticket, request)),
        );
        while let Some((_, ticket, _)) = deferred.pop_front_if(|(at, ..)| *at <= now) {
            self.shared.tickets.refused(ticket, Refusal::NoLeader);
        }
    }

    fn handle_requests(&mut self, turn: &Turn, arrivals: &mut Arrivals<N>) {
        self.defer_requests(turn.start, arrivals);
        if arrivals.requests.is_empty() {
            return;
        }
        let count = turn.admit::<N>(&arrivals.requests);
        if count < arrivals.requests.len() {
            self.shared.inbox.put_back(arrivals.requests.split_off(count));
        }
        let now = turn.start;
        let wall_ms = kernel::wall_clock::of_request(wall_ms());
        for (ticket, request) in arrivals.requests.drain(..) {
            match self.node.limited_command(&request) {
                Some((space, command)) if !space.admits((self.growth)(command)) => {
                    self.shared.tickets.refused(ticket, Refusal::DiskFull);
                }
                _ => self.handle_input(now, Input::Request { ticket, request, wall_ms }),
            }
        }
    }

    /// Copies the recording for each requester. Another thread encodes the copy.
    fn copy_recording(&self, arrivals: &mut Arrivals<N>) {
        for copy_to in arrivals.recording_requests.drain(..) {
            if let Some(recorder) = &self.recorder {
                // The requester may have stopped waiting.
                let _ = copy_to.send(recorder.copy());
            }
        }
    }

    fn report_unreachable(&mut self, now: Instant) {
        for peer in self.transport.take_unreachable() {
            self.handle_input(now, Input::Unreachable { peer });
        }
    }

    /// Passes one input to the node and executes its effects in order.
    fn handle_input(&mut self, now: Instant, input: Input<N::Message, N::Request>) {
        if self.state.end.is_some() {
            return;
        }
        let mut effects = std::mem::take(&mut self.state.effects);
        if let Some(recorder) = &mut self.recorder {
            recorder.record(&self.node, now, &input);
        }
        self.node.handle(now, input, &mut effects);
        for effect in effects.drain(..) {
            if self.state.end.is_some() {
                break;
            }
            self.execute(now, effect);
        }
        self.state.effects = effects;
        if self.state.publish_at.is_none() {
            self.state.publish_at = Some(self.state.last_publish.after(PUBLISH_EVERY));
        }
    }

    fn execute(&mut self, now: Instant, effect: Effect<N::Message>) {
        let state = &mut self.state;
        match effect {
            Effect::Persist { number, records } => {
                self.shared.metrics.log_queue_bytes.add(records_bytes(&records));
                state.last_persist = number;
                state.log_work.push(LogWork::Persist { number, records });
            }
            Effect::Send { to, message, after } => {
                if let Some((to, message)) = state.gate.hold(after, (to, message)) {
                    self.transport.send(to, &Envelope::Node(message));
                }
            }
            Effect::Apply { entries } => {
                self.shared.metrics.apply_queue_bytes.add(bytes_of(&entries));
                state.applier_work.push(ApplierWork::Apply(entries));
            }
            Effect::AllowFlush { through } => {
                state.applier_work.push(ApplierWork::MayFlush(through));
            }
            Effect::Response { ticket, response } => self.shared.tickets.respond(ticket, response),
            Effect::Refused { ticket, refusal } => self.shared.tickets.refused(ticket, refusal),
            Effect::Unknown { ticket } => self.shared.tickets.unknown(ticket),
            Effect::ReadReady { ticket, index } => {
                state.applier_work.push(ApplierWork::Read { ticket, index });
            }
            Effect::Fetch { id, first, last, bytes_max } => {
                state.log_work.push(LogWork::Fetch { id, first, last, bytes_max });
            }
            Effect::Query { id, query } => {
                state.applier_work.push(ApplierWork::Query { id, query });
            }
            Effect::SendSnapshot { to } => {
                state.applier_work.push(ApplierWork::SendSnapshot { to });
            }
            Effect::InstallSnapshot { meta, generation } => {
                state.installed.push((state.last_persist, generation));
                state.applier_work.push(ApplierWork::Install { meta, generation });
            }
            Effect::MembershipChanged(membership) => {
                self.transport.members(&membership, now);
                state.publish_at = Some(now);
            }
            Effect::Role { role, term, leader } => self.update_role(now, role, term, leader),
            Effect::Stop(error @ FatalError::Storage(_)) => state.end = Some(End::Failed(error)),
            Effect::Stop(error) => {
                if let Some(fence) = Fence::after(&error) {
                    store_fence(fence, &self.shared.layout, &self.shared.notices);
                }
                state.end = Some(End::Broken(error));
            }
        }
    }

    fn update_role(&mut self, now: Instant, role: Role, term: Term, leader: Option<NodeId>) {
        let mut role_info = lock(&self.shared.metrics.role_info);
        let is_new = |new_role: Role| role == new_role && role_info.role != new_role;
        self.shared.metrics.elections_started.add(u64::from(is_new(Role::Candidate)));
        self.shared.metrics.leaderships.add(u64::from(is_new(Role::Leader)));
        *role_info = RoleInfo { role, term: term.0, leader };
        self.state.publish_at = Some(now);
    }

    /// Permission to flush wakes the applier only if the applier is waiting for it. Otherwise the permission is sent
    /// with the next entries.
    fn send_to_applier(&mut self, budget: &Budget) {
        let work = &mut self.state.applier_work;
        self.shared.applier.perform_short(work, budget);
        let is_only_flush_permission =
            work.iter().all(|work| matches!(work, ApplierWork::MayFlush(_)));
        if is_only_flush_permission && !self.shared.has_held_flush.load(Ordering::Relaxed) {
            work.drain(..work.len().saturating_sub(1));
        } else {
            self.shared.queues.applier.push_all(work);
        }
    }

    /// Sends the collected work to the other threads and wakes each of them once.
    fn finish_iteration(&mut self, turn: &Turn) -> Option<End> {
        let now = turn.start;
        if let Some(fence) = self.transport.take_unwritten_fence() {
            // This blocking write is harmless: the node is fenced from now on, so it has no heartbeats to send.
            store_fence(fence, &self.shared.layout, &self.shared.notices);
        }
        if let Some(end) = self.state.end.take() {
            self.shared.queues.applier.push_all(&mut self.state.applier_work);
            return Some(end);
        }
        if let Some(text) = self.transport.take_unwritten_founders() {
            self.state.log_work.insert(0, LogWork::StoreFounders(text));
        }
        self.shared.queues.log.push_all(&mut self.state.log_work);
        self.transport.flush(now);
        self.send_to_applier(&turn.budget);
        if self.transport.deadline().is_some_and(|deadline| deadline <= now) {
            self.transport.tick(now);
        }
        for task in self.transport.take_tasks() {
            self.blocking_tasks.run(task);
        }
        if self.state.publish_at.is_some_and(|at| at <= now) {
            self.state.publish_at = None;
            self.state.last_publish = now;
            self.shared.published.publish(self.node.status());
        }
        match &self.state.delayed_stop {
            Some((stop_at, error)) if *stop_at <= now => Some(End::Failed(error.clone())),
            _ => None,
        }
    }
}
