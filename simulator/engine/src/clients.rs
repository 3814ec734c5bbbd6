//! [`Clients`]: what they call, on which nodes, and how they retry. Their workload records everything.

use alloc::{
    format,
    string::{String, ToString},
    vec::Vec,
};

use history_checker::{HistoryError, Process};
use kernel::{Bytes, ClientId, NodeId, Rng, Session};

use crate::{
    event::Event,
    finding::Finding,
    node_process::PendingRequest,
    rng_streams::wait_ns,
    settings::{ClientSettings, Settings},
    simulated_system::SimulatedSystem,
    simulation::Simulation,
    trace_event::{InvokedOperation, OperationResult, TraceEvent},
    workload::{CallCategory, CallResult, ClientAction, Invoker, Workload},
};

/// The number of attempts under a session before an operation counts as unknown.
const ATTEMPTS_MAX: u32 = 6;

/// The longest think time between a client's operations, in nanoseconds. It is capped because all clients are needed at
/// the end of a run.
const THINK_NS_MAX: u64 = 2_000_000_000;

/// The mean time between the turns of an idle client, in nanoseconds. An idle client skips its turns until the end of
/// the run.
const IDLE_NS: u64 = 100_000_000_000;

/// The result of one attempt.
#[derive(Debug)]
pub(crate) enum AttemptResult {
    Answered(Bytes),
    Refused,
    /// The request exceeded the work limit. A retry with the same serial would always be refused.
    RolledBack,
    Unknown,
}

/// All clients, with their history.
#[derive(Debug)]
pub(crate) struct Clients<W: Workload> {
    list: Vec<Client<W>>,
    pub(crate) workload: W,
    processes: u64,
    /// In the last phase: the calls that are still to be made. When none is left, clients stop.
    pub(crate) final_calls: Option<Vec<AssignedFinalCall<W>>>,
}

/// A final call, and the node that must execute it.
pub(crate) type AssignedFinalCall<W> = (NodeId, <W as Workload>::FinalCall);

#[derive(Debug)]
struct Client<W: Workload> {
    process: u64,
    has_session: bool,
    /// The node that the client calls for as long as that node is running.
    home_node: Option<NodeId>,
    serial: u64,
    in_flight: Option<CallInFlight<W>>,
    /// True if the client's next turn is scheduled.
    is_planned: bool,
}

/// An operation in flight.
#[derive(Debug)]
struct CallInFlight<W: Workload> {
    call: W::Call,
    session: Option<Session>,
    attempts: u32,
    /// An earlier attempt may have taken effect.
    may_have_taken_effect: bool,
    /// Set if this operation is one of the final calls.
    final_call: Option<AssignedFinalCall<W>>,
    /// The node that a scripted action names.
    requested_node: Option<NodeId>,
}

impl<W: Workload> Clients<W> {
    pub(crate) fn new(workload: W, settings: &Settings, rng: &mut Rng) -> Self {
        let nodes = settings.nodes;
        let settings = &settings.clients;
        let home = |rng: &mut Rng| {
            rng.ratio(settings.homed_percent, 100).then(|| NodeId(rng.between(1, nodes)))
        };
        let list = (0..settings.count)
            .map(|process| Client {
                process,
                has_session: rng.ratio(settings.sessions_percent, 100),
                home_node: home(rng),
                serial: 0,
                in_flight: None,
                is_planned: false,
            })
            .collect();
        Self { list, workload, processes: settings.count, final_calls: None }
    }

    pub(crate) const fn len(&self) -> usize {
        self.list.len()
    }

    /// True if no operation is in flight and no final call is left.
    pub(crate) fn is_finished(&self) -> bool {
        self.final_calls.as_ref().is_some_and(Vec::is_empty)
            && self.list.iter().all(|client| client.in_flight.is_none())
    }

    /// True if the client has no operation in flight.
    pub(crate) fn is_free(&self, client: usize) -> bool {
        self.list[client].in_flight.is_none()
    }

    /// Describes the operations in flight as human-readable text.
    pub(crate) fn describe_calls(&self) -> impl Iterator<Item = String> {
        self.list.iter().filter_map(|client| {
            let in_flight = client.in_flight.as_ref()?;
            let at = in_flight.final_call.as_ref().map(|(node, _)| format!(" at node {node}"));
            let process = client.process;
            let call = self.workload.describe_call(&in_flight.call);
            Some(format!("client {process} calls {call}{}", at.unwrap_or_default()))
        })
    }

    /// Describes the operation of a client as human-readable text.
    fn describe_operation(&self, client: usize) -> InvokedOperation {
        let in_flight = self.list[client].in_flight.as_ref().expect("it has just begun");
        InvokedOperation {
            text: self.workload.describe_call(&in_flight.call),
            session: in_flight.session,
        }
    }

    fn invoker(&self, client: usize, now_ns: u64) -> Invoker {
        Invoker { client, process: Process(self.list[client].process), now_ns }
    }

    /// Gives the operation in flight a new serial, so that it counts as another request.
    fn renew_serial(&mut self, client: usize) {
        let state = &mut self.list[client];
        state.serial += 1;
        if let Some(session) =
            state.in_flight.as_mut().and_then(|in_flight| in_flight.session.as_mut())
        {
            session.serial = state.serial;
        }
    }

    fn begin(&mut self, client: usize, call: W::Call, final_call: Option<AssignedFinalCall<W>>) {
        let state = &mut self.list[client];
        state.serial += 1;
        let session = state.has_session && W::fits_session(&call);
        let session = session.then_some(Session::new(ClientId(1 + client as u128), state.serial));
        let in_flight = CallInFlight {
            call,
            session,
            attempts: 0,
            may_have_taken_effect: false,
            final_call,
            requested_node: None,
        };
        state.in_flight = Some(in_flight);
    }
}

fn malformed_history(error: HistoryError) -> Finding {
    Finding::Simulator(format!("the recorded history is malformed: {error}"))
}

impl<C: SimulatedSystem> Simulation<C> {
    /// A client makes the next attempt of its operation, or begins a new one.
    pub(crate) fn run_client(&mut self, client: usize) -> Result<(), Finding> {
        // Do nothing if a scripted action has already used this turn.
        if !core::mem::replace(&mut self.clients.list[client].is_planned, false) {
            return Ok(());
        }
        let is_free = self.clients.list[client].in_flight.is_none();
        if is_free && self.settings.clients.are_idle && self.clients.final_calls.is_none() {
            self.plan_client(client);
            return Ok(());
        }
        self.send_unrecorded_request()?;
        if is_free && !self.choose_call(client)? {
            return Ok(());
        }
        self.send_attempt(client)
    }

    /// Lets a client call a node now, as a scripted action says. A client with an operation in flight ignores it.
    pub(crate) fn run_client_action(
        &mut self,
        client: usize,
        action: ClientAction,
        node: NodeId,
    ) -> Result<(), Finding> {
        if client >= self.clients.len()
            || !self.clients.is_free(client)
            || self.clients.final_calls.is_some()
        {
            return Ok(());
        }
        let settings = &self.settings.clients;
        let call =
            self.clients.workload.call_for_action(client, action, settings, &mut self.rngs.clients);
        let computers = &mut self.computers;
        let view = || computers.get_mut(node)?.process_mut()?.applier.read_view().ok();
        if let Some(request) = self.system.request_before(&call, view) {
            self.send_request(node, request, PendingRequest::Unrecorded)?;
        }
        self.clients.begin(client, call, None);
        self.clients.list[client].is_planned = false;
        self.clients.list[client].in_flight.as_mut().expect("just begun").requested_node =
            Some(node);
        self.record_invocation(client)?;
        self.send_attempt(client)
    }

    /// Sends the operation of a client to a node.
    fn send_attempt(&mut self, client: usize) -> Result<(), Finding> {
        let in_flight = self.clients.list[client].in_flight.as_mut().expect("just chosen");
        in_flight.attempts += 1;
        let client_request = self.system.request_for(&in_flight.call, in_flight.session);
        let freshness = self.system.freshness(&in_flight.call);
        let at = in_flight.final_call.as_ref().map(|(node, _)| *node).or(in_flight.requested_node);
        // In the last phase only members are called: others cannot be expected to have the data.
        let reachable =
            if self.clients.final_calls.is_some() { self.members() } else { self.alive() };
        let home = self.clients.list[client].home_node;
        let node = at
            .or(home)
            .filter(|node| reachable.contains(node))
            .or_else(|| self.rngs.clients.pick(&reachable).copied());
        let local_read =
            node.and_then(|node| Some((node, self.local_read_index(node, freshness)?)));
        let committed = self.oracle.committed_len();
        let query = client_request.query;
        self.trace(|_| TraceEvent::RequestSent { client, node });
        if let Some((node, index)) = local_read {
            let pending = PendingRequest::Client { client, query, committed: 0, asked_at: None };
            return self.read_local_tables(node, index, pending);
        }
        let asked_at = node.map(|node| self.local_now(node));
        let pending = PendingRequest::Client { client, query, committed, asked_at };
        match node {
            Some(node) => self.send_request(node, client_request.request, pending),
            None => self.attempt_ended(client, AttemptResult::Refused),
        }
    }

    /// Sends a request that is not part of the history, if the system has such requests.
    fn send_unrecorded_request(&mut self) -> Result<(), Finding> {
        if self.clients.final_calls.is_some() {
            return Ok(());
        }
        let Some(request) = self.system.unrecorded_request(&mut self.rngs.clients) else {
            return Ok(());
        };
        match self.rngs.clients.pick(&self.alive()).copied() {
            Some(node) => self.send_request(node, request, PendingRequest::Unrecorded),
            None => Ok(()),
        }
    }

    /// Begins a new operation. False if there is none.
    fn choose_call(&mut self, client: usize) -> Result<bool, Finding> {
        let rng = &mut self.rngs.clients;
        let clients = &mut self.clients;
        match &mut clients.final_calls {
            None => {
                let call = clients.workload.draw_call(client, &self.settings.clients, rng);
                clients.begin(client, call, None);
            }
            Some(final_calls) => {
                let Some(final_call) = final_calls.pop() else {
                    return Ok(false);
                };
                let call = clients.workload.call_for_final(client, &final_call.1, rng);
                clients.begin(client, call, Some(final_call));
            }
        }
        self.record_invocation(client)?;
        Ok(true)
    }

    /// Records the invocation of an operation.
    fn record_invocation(&mut self, client: usize) -> Result<(), Finding> {
        let clients = &mut self.clients;
        let invoker = clients.invoker(client, self.now_ns);
        let in_flight = clients.list[client].in_flight.as_ref().expect("just begun");
        clients.workload.record_invocation(invoker, &in_flight.call).map_err(malformed_history)?;
        if self.observer_feed.is_some() {
            let operation = self.clients.describe_operation(client);
            self.trace(|_| TraceEvent::Invoked { client, operation });
        }
        Ok(())
    }

    /// The node that was called has crashed, so the outcome is unknown.
    pub(crate) fn client_lost(&mut self, client: usize) {
        // A request belongs to a client with an operation in flight.
        self.attempt_ended(client, AttemptResult::Unknown)
            .expect("an unknown outcome fits every call");
    }

    /// Handles the result of an attempt: retries, or ends the operation.
    pub(crate) fn attempt_ended(
        &mut self,
        client: usize,
        end: AttemptResult,
    ) -> Result<(), Finding> {
        let in_flight = self.clients.list[client]
            .in_flight
            .as_mut()
            .expect("a request belongs to an operation");
        let is_read = C::Workload::is_read(&in_flight.call);
        in_flight.may_have_taken_effect |= matches!(end, AttemptResult::Unknown) && !is_read;
        let is_refused = matches!(end, AttemptResult::Refused | AttemptResult::RolledBack);
        if let (AttemptResult::RolledBack, Some(_)) = (&end, in_flight.session) {
            // A rollback is the outcome of every attempt with this serial, so no earlier attempt has taken effect.
            in_flight.may_have_taken_effect = false;
            self.clients.renew_serial(client);
        }
        let in_flight = self.clients.list[client]
            .in_flight
            .as_mut()
            .expect("a request belongs to an operation");
        if let AttemptResult::Answered(response) = end {
            return self.call_answered(client, response);
        }
        // In the last phase every call must succeed, so even a refused call is retried.
        let is_final_phase = self.clients.final_calls.is_some();
        let may_retry = if in_flight.may_have_taken_effect {
            in_flight.session.is_some()
        } else {
            is_final_phase
        };
        if may_retry && (is_final_phase || in_flight.attempts < ATTEMPTS_MAX) {
            self.counters.repeats += u64::from(in_flight.session.is_some());
            self.trace(|_| TraceEvent::RetryPlanned { client });
            self.plan_client(client);
            return Ok(());
        }
        let was_refused = !in_flight.may_have_taken_effect;
        self.counters.refused += u64::from(is_refused);
        self.counters.unknown += u64::from(!was_refused);
        self.trace(|_| {
            let (outcome, text) = if was_refused {
                (OperationResult::Refused, "refused")
            } else {
                (OperationResult::Unknown, "unknown")
            };
            TraceEvent::OperationEnded { client, outcome, text: text.into() }
        });
        let invoker = self.clients.invoker(client, self.now_ns);
        let in_flight = self.clients.list[client].in_flight.take().expect("still there");
        let ended = if was_refused { CallResult::Refused } else { CallResult::Unknown };
        self.clients
            .workload
            .record_end(invoker, &in_flight.call, ended)
            .map_err(malformed_history)?;
        if !was_refused {
            self.clients.list[client].process = self.clients.processes;
            self.clients.processes += 1;
        }
        if let (Some(final_calls), Some(final_call)) =
            (&mut self.clients.final_calls, in_flight.final_call)
        {
            // Without a session the call cannot be retried, so a new call of the same kind replaces it.
            final_calls.push(final_call);
        }
        self.plan_client(client);
        Ok(())
    }

    fn call_answered(&mut self, client: usize, response: Bytes) -> Result<(), Finding> {
        self.hash.mix_bytes(&response);
        let invoker = self.clients.invoker(client, self.now_ns);
        let in_flight =
            self.clients.list[client].in_flight.take().expect("a request belongs to an operation");
        let response =
            self.system.decode_response(&in_flight.call, response).map_err(|reason| {
                Finding::safety(format!(
                    "the response to {:?} is invalid: {reason}",
                    in_flight.call
                ))
            })?;
        match C::Workload::category_of(&in_flight.call, &response) {
            CallCategory::Read => self.counters.reads += 1,
            CallCategory::Written => self.counters.writes += 1,
            CallCategory::Mismatch => self.counters.mismatches += 1,
        }
        self.trace(|_| TraceEvent::OperationEnded {
            client,
            outcome: OperationResult::Done,
            text: response.to_string(),
        });
        let workload = &mut self.clients.workload;
        if let (Some(final_calls), Some((node, final_call))) =
            (&mut self.clients.final_calls, &in_flight.final_call)
        {
            let more = workload.follow_up(final_call, &response);
            final_calls.extend(more.into_iter().map(|final_call| (*node, final_call)));
        }
        workload
            .record_end(invoker, &in_flight.call, CallResult::Answered(response))
            .map_err(malformed_history)?;
        self.plan_client(client);
        Ok(())
    }

    /// Plans the next turn of a client, unless it is planned already.
    pub(crate) fn plan_client(&mut self, client: usize) {
        if core::mem::replace(&mut self.clients.list[client].is_planned, true) {
            return;
        }
        let is_final_phase = self.clients.final_calls.is_some();
        let ClientSettings { think_ns, are_idle, .. } = self.settings.clients;
        let mean_ns = match are_idle {
            _ if is_final_phase => 1_000_000,
            true => IDLE_NS,
            false => think_ns,
        };
        let wait = wait_ns(&mut self.rngs.clients, 1_000_000, mean_ns).min(THINK_NS_MAX);
        self.events.plan(self.now_ns + wait, Event::Client { client });
    }
}
