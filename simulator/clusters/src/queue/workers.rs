//! [`Workers`]: the workload of the queue. Each client is a producer and a worker.

use engine::{
    CallCategory, CallResult, ClientAction, ClientSettings, FinalPhase, HistoryVerdict, Invoker,
    Settings, Tally, Violation, Workload,
};
use history_checker::{
    HistoryError,
    queue::{
        ConnectionId, Delivery, Event, Guarantees, QueueHistory, QueueInput, QueueOutput,
        RuleViolation, check_queue,
    },
};
use kernel::{ClusterTime, NodeId, Rng};
use queue::{TERM_GRACE_MS, TaskId};

use super::{
    generator::{LEASE_MS_MAX, WorkloadProfile},
    request::MILLISECOND,
    tally::count_operations,
};

/// How many former deliveries a worker remembers, so that it can use their stale tokens.
const STALE_DELIVERIES_MAX: usize = 4;

/// How many tasks are remembered for `kick` and `delete`.
const TASKS_REMEMBERED_MAX: usize = 8;

/// How many tasks are taken at once by the final calls.
const DRAIN_TASKS_MAX: u64 = 10;

/// The longest time until a task that has become ready can be taken. One entry fires a limited number of timers, and
/// the next tick fires the others.
const READY_DELAY_NS_MAX: u64 = 200 * MILLISECOND;

/// A call, with details that the history does not need.
#[derive(Clone, Debug)]
pub struct QueueCall {
    pub(super) input: QueueInput,
    /// The id of the task.
    pub(super) task: TaskId,
    /// The connection that holds the task. `None`: the caller sends a token.
    pub(super) holder: Option<ConnectionId>,
    pub(super) lease_ms: Option<u64>,
    pub(super) priority: Option<u32>,
    /// Padding for a payload, a result or an error message.
    pub(super) padding: Vec<u8>,
}

impl QueueCall {
    pub(super) fn of(input: QueueInput) -> Self {
        Self {
            input,
            task: TaskId(0),
            holder: None,
            lease_ms: None,
            priority: None,
            padding: Vec::new(),
        }
    }
}

/// A current or former delivery of a worker.
#[derive(Clone, Debug)]
pub(super) struct HeldDelivery {
    pub(super) delivery: Delivery,
    pub(super) task: TaskId,
    pub(super) holder: Option<ConnectionId>,
}

/// A client, which is both a producer and a worker.
#[derive(Clone, Debug, Default)]
pub(super) struct Worker {
    pub(super) deliveries: Vec<HeldDelivery>,
    pub(super) stale_deliveries: Vec<HeldDelivery>,
    pub(super) incarnation: u64,
    connections: u64,
}

impl Worker {
    /// The node to which this client is connected. No other client uses that node, so the client and the node have the
    /// same incarnation.
    pub(super) const fn node(&self, client: usize) -> u64 {
        1 + client as u64
    }

    pub(super) fn connect(&mut self, client: usize) -> ConnectionId {
        self.connections += 1;
        ConnectionId {
            node: self.node(client),
            incarnation: self.incarnation,
            connection: self.connections,
        }
    }

    pub(super) fn crash(&mut self) {
        self.incarnation += 1;
        for held_delivery in core::mem::take(&mut self.deliveries) {
            self.remember_stale(held_delivery);
        }
    }

    fn remember_stale(&mut self, held_delivery: HeldDelivery) {
        self.stale_deliveries.push(held_delivery);
        if self.stale_deliveries.len() > STALE_DELIVERIES_MAX {
            self.stale_deliveries.remove(0);
        }
    }

    fn drop_delivery(&mut self, delivery: &Delivery) {
        let is_match = |held_delivery: &HeldDelivery| held_delivery.delivery == *delivery;
        if let Some(index) = self.deliveries.iter().position(is_match) {
            let held_delivery = self.deliveries.remove(index);
            self.remember_stale(held_delivery);
        }
    }
}

/// A call that must succeed before a run can end.
#[derive(Clone, Debug)]
pub enum QueueFinalCall {
    /// Put a task into a queue.
    Put(Vec<u8>),
    /// Take from all queues.
    Take,
    /// Complete a task that was taken.
    Complete(Delivery, TaskId),
    /// Read how many tasks are left.
    ReadTotals,
    /// End the pause of a queue.
    Resume(Vec<u8>),
    /// Take and complete tasks until none are left.
    Drain,
    /// Read the dead letters of a queue.
    ReadDeadLetters(Vec<u8>),
}

/// The workload of the queue.
#[derive(Debug)]
pub struct Workers {
    pub(super) profile: WorkloadProfile,
    pub(super) queues: Vec<Vec<u8>>,
    pub(super) clients: Vec<Worker>,
    history: QueueHistory,
    /// The virtual time of each event in the history, in nanoseconds.
    times_ns: Vec<u64>,
    task_count: u64,
    /// The numbers of accepted and finished tasks, as far as clients know.
    accepted: u64,
    finished: u64,
    /// Dead letters, and recently put tasks.
    pub(super) dead_letters: Vec<(Vec<u8>, TaskId)>,
    pub(super) recent_tasks: Vec<(Vec<u8>, TaskId)>,
    pub(super) crashes: u64,
}

impl Workers {
    pub(super) fn new(profile: WorkloadProfile, settings: &Settings) -> Self {
        let queues = (0..settings.clients.keys).map(|queue| format!("q{queue}").into_bytes());
        let clients =
            (0..settings.clients.count).map(|_| Worker { incarnation: 1, ..Worker::default() });
        Self {
            profile,
            queues: queues.collect(),
            clients: clients.collect(),
            history: QueueHistory::default(),
            times_ns: Vec::new(),
            task_count: 0,
            accepted: 0,
            finished: 0,
            dead_letters: Vec::new(),
            recent_tasks: Vec::new(),
            crashes: 0,
        }
    }

    pub(super) fn new_name(&mut self) -> Vec<u8> {
        self.task_count += 1;
        format!("t{}", self.task_count).into_bytes()
    }

    /// The number of open tasks, as far as clients know.
    pub(super) const fn open_tasks(&self) -> u64 {
        self.accepted.saturating_sub(self.finished)
    }

    fn push(&mut self, invoker: Invoker, event: Event) -> Result<(), HistoryError> {
        self.history.push(invoker.process, event)?;
        self.times_ns.push(invoker.now_ns);
        Ok(())
    }

    /// Updates what a client knows after a response.
    fn apply_response(&mut self, client: usize, call: &QueueCall, response: &QueueOutput) {
        let worker = &mut self.clients[client];
        match (&call.input, response) {
            (QueueInput::Put(task), QueueOutput::Accepted { number, is_duplicate: false }) => {
                self.accepted += 1;
                remember_task(&mut self.recent_tasks, &task.name, TaskId(*number));
            }
            (QueueInput::Take { holder, .. }, QueueOutput::Taken { tasks, .. }) => {
                // Ignore tasks that were taken before the worker crashed: a former incarnation holds no tasks.
                let is_current_incarnation =
                    holder.is_none_or(|holder| holder.incarnation == worker.incarnation);
                for taken in tasks {
                    let delivery = taken.delivery.clone();
                    let task = TaskId(taken.number);
                    let held_delivery = HeldDelivery { delivery, task, holder: *holder };
                    if is_current_incarnation {
                        worker.deliveries.push(held_delivery);
                    } else {
                        worker.remember_stale(held_delivery);
                    }
                }
            }
            (input, QueueOutput::Completed { .. } | QueueOutput::Expired | QueueOutput::Buried) => {
                self.finished += 1;
                if let (QueueOutput::Buried, Some(delivery)) = (response, input.delivery()) {
                    remember_task(&mut self.dead_letters, &delivery.task, call.task);
                }
            }
            (QueueInput::Kick(_), QueueOutput::Count(count)) => {
                self.finished = self.finished.saturating_sub(*count);
            }
            (QueueInput::KickOne(_), QueueOutput::Done) => {
                self.finished = self.finished.saturating_sub(1);
            }
            (QueueInput::ReadStats, QueueOutput::Stats { open, .. }) => {
                self.finished = self.accepted.saturating_sub(*open);
            }
            _ => {}
        }
    }

    fn guarantees(&self, terms: &[ClusterTime]) -> Guarantees {
        Guarantees {
            is_drained: true,
            term_starts_ns: Some(terms.iter().map(|cluster_time| cluster_time.0).collect()),
            renewed_lease_ns: TERM_GRACE_MS * MILLISECOND,
            ready_lag_ns: READY_DELAY_NS_MAX,
            // Simulated queues do not get the time of day.
            clock_rest_ns: 0,
        }
    }

    /// Describes a violation with the operations that show it. Its time is the last end of those operations.
    fn describe_violation(&self, violation: &RuleViolation) -> HistoryVerdict {
        let operations = self.history.operations();
        let mut shown = Vec::new();
        let mut last_end = None;
        for index in &violation.operations {
            let operation = &operations[*index];
            shown.push((*index, operation.clone()));
            if let history_checker::queue::OpEnd::Ok(at, _) = operation.end {
                last_end = last_end.max(Some(at));
            }
        }
        let task = String::from_utf8_lossy(&violation.task).into_owned();
        let violation = Violation::Queue(violation.rule, task, shown);
        HistoryVerdict::Violated { violation, at_ns: last_end.map(|at| self.times_ns[at]) }
    }
}

fn remember_task(tasks: &mut Vec<(Vec<u8>, TaskId)>, name: &[u8], task: TaskId) {
    tasks.push((name.to_vec(), task));
    if tasks.len() > TASKS_REMEMBERED_MAX {
        tasks.remove(0);
    }
}

impl Workload for Workers {
    type Call = QueueCall;
    type Response = QueueOutput;
    type FinalCall = QueueFinalCall;
    type History = QueueHistory;

    fn draw_call(&mut self, client: usize, settings: &ClientSettings, rng: &mut Rng) -> QueueCall {
        self.draw_call(client, settings, rng)
    }

    fn call_for_action(
        &mut self,
        client: usize,
        action: ClientAction,
        _: &ClientSettings,
        rng: &mut Rng,
    ) -> QueueCall {
        let final_call = match action {
            ClientAction::Write => {
                QueueFinalCall::Put(self.queues.first().cloned().unwrap_or_default())
            }
            ClientAction::Read => QueueFinalCall::Take,
            ClientAction::ReadLocal => QueueFinalCall::ReadTotals,
            ClientAction::Complete => match self.clients[client].deliveries.first() {
                Some(held_delivery) => {
                    QueueFinalCall::Complete(held_delivery.delivery.clone(), held_delivery.task)
                }
                None => QueueFinalCall::Take,
            },
        };
        self.call_for_final(client, &final_call, rng)
    }

    fn final_calls(&self, members: &[NodeId], phase: FinalPhase) -> Vec<(NodeId, QueueFinalCall)> {
        let queues = || self.queues.iter().cloned();
        match phase {
            FinalPhase::Service => {
                let mut calls = Vec::new();
                for node in members {
                    let put = queues().take(1).map(QueueFinalCall::Put);
                    let node_calls =
                        [QueueFinalCall::ReadTotals, QueueFinalCall::Take].into_iter().chain(put);
                    calls.extend(node_calls.map(|final_call| (*node, final_call)));
                }
                calls
            }
            FinalPhase::Drain => {
                let Some(node) = members.first() else {
                    return Vec::new();
                };
                let node_calls =
                    [QueueFinalCall::Drain].into_iter().chain(queues().map(QueueFinalCall::Resume));
                node_calls.map(|final_call| (*node, final_call)).collect()
            }
        }
    }

    fn call_for_final(
        &mut self,
        _: usize,
        final_call: &QueueFinalCall,
        rng: &mut Rng,
    ) -> QueueCall {
        match final_call {
            QueueFinalCall::Put(queue) => self.draw_put(queue.clone(), 0, rng),
            QueueFinalCall::Take => {
                let queues = self.queues.clone();
                let count = DRAIN_TASKS_MAX;
                let input = QueueInput::Take { queues, count, holder: None };
                QueueCall { lease_ms: Some(LEASE_MS_MAX), ..QueueCall::of(input) }
            }
            QueueFinalCall::Complete(delivery, task) => {
                QueueCall { task: *task, ..QueueCall::of(QueueInput::Complete(delivery.clone())) }
            }
            QueueFinalCall::ReadTotals | QueueFinalCall::Drain => {
                QueueCall::of(QueueInput::ReadStats)
            }
            QueueFinalCall::Resume(queue) => QueueCall::of(QueueInput::Resume(queue.clone())),
            QueueFinalCall::ReadDeadLetters(queue) => {
                QueueCall::of(QueueInput::ListDeadLetters(queue.clone()))
            }
        }
    }

    fn follow_up(
        &self,
        final_call: &QueueFinalCall,
        response: &QueueOutput,
    ) -> Vec<QueueFinalCall> {
        match (final_call, response) {
            (QueueFinalCall::Take, QueueOutput::Taken { tasks, .. }) => {
                let complete = tasks.iter().map(|taken| {
                    QueueFinalCall::Complete(taken.delivery.clone(), TaskId(taken.number))
                });
                complete.collect()
            }
            (QueueFinalCall::Drain, QueueOutput::Stats { open: 0, .. }) => {
                self.queues.iter().cloned().map(QueueFinalCall::ReadDeadLetters).collect()
            }
            (QueueFinalCall::Drain, QueueOutput::Stats { ready: 0, .. }) => {
                vec![QueueFinalCall::Drain]
            }
            (QueueFinalCall::Drain, _) => vec![QueueFinalCall::Drain, QueueFinalCall::Take],
            _ => Vec::new(),
        }
    }

    fn is_read(call: &QueueCall) -> bool {
        call.input.is_read()
    }

    /// A response with several payloads is too long to be stored in a session.
    fn fits_session(call: &QueueCall) -> bool {
        !call.input.is_read() && !matches!(call.input, QueueInput::Take { count: 2.., .. })
    }

    fn category_of(call: &QueueCall, response: &QueueOutput) -> CallCategory {
        match response {
            QueueOutput::Refused => CallCategory::Mismatch,
            _ if call.input.is_read() => CallCategory::Read,
            _ => CallCategory::Written,
        }
    }

    fn record_invocation(
        &mut self,
        invoker: Invoker,
        call: &QueueCall,
    ) -> Result<(), HistoryError> {
        self.push(invoker, Event::Invoke(call.input.clone()))
    }

    fn record_end(
        &mut self,
        invoker: Invoker,
        call: &QueueCall,
        result: CallResult<QueueOutput>,
    ) -> Result<(), HistoryError> {
        // The worker drops a delivery once it has asked to end it, even if the outcome of the request is unknown.
        let keeps_delivery = matches!(
            result,
            CallResult::Answered(QueueOutput::Extended { .. }) | CallResult::Refused
        );
        if let Some(delivery) = call.input.delivery()
            && !keeps_delivery
        {
            self.clients[invoker.client].drop_delivery(delivery);
        }
        let event = match result {
            CallResult::Answered(response) => {
                self.apply_response(invoker.client, call, &response);
                Event::Ok(response)
            }
            CallResult::Refused => Event::Fail,
            CallResult::Unknown => Event::Info,
        };
        self.push(invoker, event)
    }

    fn history(&self) -> &QueueHistory {
        &self.history
    }

    fn event_count(&self) -> u64 {
        self.history.events() as u64
    }

    fn check_history(&self, terms: &[ClusterTime], is_drained: bool) -> HistoryVerdict {
        let guarantees = Guarantees { is_drained, ..self.guarantees(terms) };
        let violation = check_queue(&self.history, &guarantees);
        violation.map_or(HistoryVerdict::Valid, |violation| self.describe_violation(&violation))
    }

    fn tally(&self) -> Tally {
        count_operations(&self.history, self.crashes)
    }

    fn describe_call(&self, call: &QueueCall) -> String {
        let by = if call.holder.is_some() { " by its connection" } else { "" };
        format!("{}{by}", call.input)
    }
}
