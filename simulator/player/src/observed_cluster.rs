//! [`ObservedCluster`]: the cluster of a scenario with its production nodes, and an [`EventLog`] of the inputs of each
//! node, its effects, and the reasons for its decisions.

use std::{cell::RefCell, collections::BTreeMap, mem, rc::Rc};

use clusters::{Caption, ClientCaption, RaftCluster, RaftNode, System, trace::Lane};
use engine::{
    Boot, CallOf, ClientRequest, Freshness, InputOf, Observer, OperatorChange, ResponseOf,
    Settings, SimulatedSystem, TablesDisk, TraceEvent,
};
use kernel::{
    Bytes, DiskSpace, Effect, Effects, Entry, Index, Input, Instant, Node, NodeId, PeerId,
    PersistNumber, ReadView, Rng, Role, Session, Term,
};
use raft::{
    AppendOutcome, Message, MessageBody, PeerStatus, Request, Status, StepDownReason, VoteDecision,
};

use crate::{
    client_view::SentCall,
    explanation::Explanation,
    hash_table, leaderless,
    timeline::{MessageInFlight, ProcessState},
};

/// The events of a run since [`EventLog::take`] was last called, in order. A disabled log stores nothing.
#[derive(Clone, Debug)]
pub(crate) struct EventLog(Option<Rc<RefCell<Vec<LoggedEvent>>>>);

impl EventLog {
    pub(crate) fn enabled() -> Self {
        Self(Some(Rc::default()))
    }

    pub(crate) const fn disabled() -> Self {
        Self(None)
    }

    pub(crate) const fn is_enabled(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn push(&self, make_event: impl FnOnce() -> LoggedEvent) {
        if let Some(events) = &self.0 {
            events.borrow_mut().push(make_event());
        }
    }

    /// A function that logs the captions of a system without Raft.
    pub(crate) fn caption_listener(&self) -> Box<dyn Fn(ClientCaption)> {
        let event_log = self.clone();
        Box::new(move |caption| {
            event_log.push(|| match caption {
                ClientCaption::Call(call) => LoggedEvent::CallMade(SentCall { call, serial: None }),
                ClientCaption::Response(response) => LoggedEvent::ResponseDecoded(response),
            });
        })
    }

    /// Removes and returns all events.
    pub(crate) fn take(&self) -> Vec<LoggedEvent> {
        self.0.as_ref().map(|events| mem::take(&mut *events.borrow_mut())).unwrap_or_default()
    }
}

/// True if a message grants a vote or accepts entries, false if it rejects them; nothing for all other messages.
pub(crate) const fn answer(message: &Message) -> Option<bool> {
    match &message.body {
        MessageBody::PreVoteReply { granted, .. } | MessageBody::VoteReply { granted, .. } => {
            Some(*granted)
        }
        MessageBody::AppendReply { outcome, .. } => {
            Some(matches!(outcome, AppendOutcome::Accepted { .. }))
        }
        _ => None,
    }
}

/// An event of a run.
#[derive(Debug)]
pub(crate) enum LoggedEvent {
    /// The simulator reports an event, with its time in nanoseconds.
    Trace(u64, TraceEvent),
    /// A node is about to start in this state.
    #[cfg(test)]
    Booted(Box<RaftNode>),
    /// A node has started with these entries in its log.
    Started(ReplicaState, Vec<Entry>),
    /// A node has handled an input.
    Handled(Box<HandledInput>),
    /// A client is about to send this call.
    CallMade(SentCall),
    /// A client is about to get this response.
    ResponseDecoded(Caption),
    /// The detailed captions of the call and its response, from [`System::caption_details`].
    OperationDetailed([Caption; 2]),
    /// The next event of the trace is about a message with this [`answer`].
    MessageDescribed(Option<bool>),
    /// A node is now in this state. Recordings need it, because they contain no start and no end of a process.
    Process(NodeId, ProcessState),
    /// A message leaves its sender, and its fate is known already.
    Sent(MessageInFlight),
    /// Something happens that no input explains.
    Explained(Lane, Explanation),
    /// A node of the hash table has changed to this state, for these reasons.
    DhtNode(NodeId, Rc<hash_table::DhtNodeState>, Vec<Explanation>),
    /// A node of the leaderless store has changed to this state, for these reasons.
    StoreNode(NodeId, Rc<leaderless::StoreNodeState>, Vec<Explanation>),
}

/// The state of a replica at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReplicaState {
    pub(crate) me: PeerId,
    pub(crate) role: Role,
    pub(crate) term: Term,
    pub(crate) vote: Option<NodeId>,
    pub(crate) leader: Option<NodeId>,
    pub(crate) commit: Index,
    pub(crate) applied: Index,
    pub(crate) durable: Index,
    pub(crate) base: Index,
    pub(crate) last: Index,
    /// True if the end of its log is damaged, so that it may neither vote nor become a candidate.
    pub(crate) is_log_uncertain: bool,
    /// The last entry that a majority has but that cannot be committed, because it belongs to an earlier term.
    pub(crate) uncommitted_quorum_index: Option<Index>,
    /// What is left of its election timeout, in nanoseconds.
    pub(crate) election_timeout_ns: u64,
    /// How far the log of each other member is, as the leader knows it; empty if the node is not the leader.
    pub(crate) progress: BTreeMap<NodeId, PeerStatus>,
}

impl ReplicaState {
    fn from_raft(raft: &RaftNode, now: Instant) -> Self {
        let Status {
            me,
            role,
            term,
            leader,
            commit,
            applied,
            last,
            durable,
            base,
            uncertain,
            peers: progress,
            ..
        } = raft.status();
        let vote = raft.vote();
        let uncommitted_quorum_index = raft.uncommitted_quorum_index();
        let is_log_uncertain = uncertain;
        let election_timeout = raft.election_timeout_at().since(now).as_nanos();
        let election_timeout_ns =
            u64::try_from(election_timeout).expect("an election timeout is far below 500 years");
        Self {
            me,
            role,
            term,
            vote,
            leader,
            commit,
            applied,
            durable,
            base,
            last,
            is_log_uncertain,
            uncommitted_quorum_index,
            election_timeout_ns,
            progress,
        }
    }
}

/// An input of a node, with its effects and the node's state before and after it.
#[derive(Debug)]
pub(crate) struct HandledInput {
    /// The time on the node's clock.
    #[cfg(test)]
    pub(crate) now: Instant,
    pub(crate) before: ReplicaState,
    pub(crate) after: ReplicaState,
    pub(crate) input: Input<Message, Request>,
    pub(crate) effects: Vec<Effect<Message>>,
    /// Whether the node grants its vote and why, if the input is a vote request.
    pub(crate) vote_decision: Option<VoteDecision>,
    /// Why a leader steps down by itself, if it does.
    pub(crate) step_down_reason: Option<StepDownReason>,
}

/// Writes the simulator's trace to an event log.
#[derive(Debug)]
pub(crate) struct EventLogObserver(pub(crate) EventLog);

impl Observer for EventLogObserver {
    fn observe(&mut self, at_ns: u64, event: &TraceEvent) {
        self.0.push(|| LoggedEvent::Trace(at_ns, event.clone()));
    }
}

/// A node that writes each input and its effects to an event log.
#[derive(Clone, Debug)]
pub(crate) struct ObservedNode {
    raft: RaftNode,
    state: ReplicaState,
    event_log: EventLog,
}

impl ObservedNode {
    pub(crate) fn new(raft: RaftNode, now: Instant, event_log: EventLog) -> Self {
        let state = ReplicaState::from_raft(&raft, now);
        Self { raft, state, event_log }
    }

    /// The state after the last input that was logged.
    pub(crate) const fn state(&self) -> &ReplicaState {
        &self.state
    }

    /// The last entries of the log that are in memory, at most `count`.
    pub(crate) fn last_entries(&self, count: usize) -> Vec<Entry> {
        self.raft.last_entries(count)
    }

    /// Writes to another event log from now on.
    pub(crate) fn log_to(&mut self, event_log: EventLog, now: Instant) {
        self.state = ReplicaState::from_raft(&self.raft, now);
        self.event_log = event_log;
    }
}

impl Node for ObservedNode {
    type Message = Message;
    type Request = Request;
    type Status = Status;

    fn handle(
        &mut self,
        now: Instant,
        input: Input<Message, Request>,
        effects: &mut Effects<Message>,
    ) {
        if !self.event_log.is_enabled() {
            return self.raft.handle(now, input, effects);
        }
        let vote_decision = match &input {
            Input::Message { from, message } => self.raft.vote_decision(now, *from, message),
            _ => None,
        };
        let step_down_reason =
            if matches!(input, Input::Timeout) { self.raft.step_down_reason(now) } else { None };
        let logged_input = input.clone();
        let first = effects.len();
        self.raft.handle(now, input, effects);
        let before = mem::replace(&mut self.state, ReplicaState::from_raft(&self.raft, now));
        let effects = effects[first..].to_vec();
        let after = self.state.clone();
        let handled = HandledInput {
            #[cfg(test)]
            now,
            before,
            after,
            input: logged_input,
            effects,
            vote_decision,
            step_down_reason,
        };
        self.event_log.push(|| LoggedEvent::Handled(Box::new(handled)));
    }

    fn deadline(&self) -> Option<Instant> {
        self.raft.deadline()
    }

    fn status(&self) -> Status {
        self.raft.status()
    }

    fn check(&self) {
        self.raft.check();
    }

    fn limited_command<'a>(&self, request: &'a Request) -> Option<(DiskSpace, &'a Bytes)> {
        self.raft.limited_command(request)
    }
}

/// The cluster of a scenario, whose nodes write to an event log.
pub(crate) struct ObservedCluster<S> {
    cluster: RaftCluster<S>,
    event_log: EventLog,
}

impl<S> ObservedCluster<S> {
    pub(crate) const fn new(cluster: RaftCluster<S>, event_log: EventLog) -> Self {
        Self { cluster, event_log }
    }
}

/// Every method forwards to the cluster, so that an observed run has the same events.
impl<S: System> SimulatedSystem for ObservedCluster<S> {
    type Node = ObservedNode;
    type Machine = S::Machine;
    type Workload = S::Workload;

    fn new_state_machine(&self) -> S::Machine {
        self.cluster.new_state_machine()
    }

    fn tables_disk(&self, seed: u64) -> Box<dyn TablesDisk> {
        self.cluster.tables_disk(seed)
    }

    fn boot(&self, boot: Boot) -> ObservedNode {
        let now = boot.now;
        let entries = boot.entries.clone();
        let raft = self.cluster.boot(boot);
        #[cfg(test)]
        self.event_log.push(|| LoggedEvent::Booted(Box::new(raft.clone())));
        let node = ObservedNode::new(raft, now, self.event_log.clone());
        self.event_log.push(|| LoggedEvent::Started(node.state.clone(), entries));
        node
    }

    fn new_workload(&self, settings: &Settings) -> S::Workload {
        self.cluster.new_workload(settings)
    }

    fn request_for(&self, call: &CallOf<Self>, session: Option<Session>) -> ClientRequest<Request> {
        let serial = session.map(|session| session.serial);
        self.event_log
            .push(|| LoggedEvent::CallMade(SentCall { call: S::caption_call(call), serial }));
        self.cluster.request_for(call, session)
    }

    fn freshness(&self, call: &CallOf<Self>) -> Freshness {
        self.cluster.freshness(call)
    }

    fn decode_response(
        &self,
        call: &CallOf<Self>,
        response: Bytes,
    ) -> Result<ResponseOf<Self>, String> {
        let response = self.cluster.decode_response(call, response)?;
        self.event_log.push(|| LoggedEvent::ResponseDecoded(S::caption_response(call, &response)));
        if self.event_log.is_enabled()
            && let Some(details) = S::caption_details(call, &response)
        {
            self.event_log.push(|| LoggedEvent::OperationDetailed(details));
        }
        Ok(response)
    }

    fn unrecorded_request(&self, rng: &mut Rng) -> Option<Request> {
        self.cluster.unrecorded_request(rng)
    }

    fn growing_request(&self, bytes: u64) -> Option<Request> {
        self.cluster.growing_request(bytes)
    }

    fn request_before(
        &self,
        call: &CallOf<Self>,
        view: impl FnOnce() -> Option<ReadView>,
    ) -> Option<Request> {
        self.cluster.request_before(call, view)
    }

    fn check_watch(&mut self, node: NodeId, view: &ReadView) -> Result<(), String> {
        self.cluster.check_watch(node, view)
    }

    fn change_request(&self, change: &OperatorChange) -> Request {
        self.cluster.change_request(change)
    }

    fn transfer_request(&self, to: Option<NodeId>) -> Request {
        self.cluster.transfer_request(to)
    }

    fn message_kind(&self, message: &Message) -> &'static str {
        self.cluster.message_kind(message)
    }

    fn describe_message(&self, message: &Message) -> String {
        self.event_log.push(|| LoggedEvent::MessageDescribed(answer(message)));
        self.cluster.describe_message(message)
    }

    fn describe_input(&self, node: NodeId, input: &InputOf<Self::Node>) -> String {
        self.cluster.describe_input(node, input)
    }

    fn describe_effect(&self, effect: &Effect<Message>, finished: PersistNumber) -> String {
        self.cluster.describe_effect(effect, finished)
    }
}

#[cfg(test)]
mod tests {
    use super::{EventLog, EventLogObserver, HandledInput, LoggedEvent, ObservedCluster};
    use clusters::{Kv, Scenario};
    use engine::Simulation;
    use kernel::{Effect, Input, Role};
    use raft::{MessageBody, VoteDecision};

    /// Whether the node granted its vote; nothing if it did not respond.
    fn is_vote_granted(handled: &HandledInput) -> Option<bool> {
        handled.effects.iter().find_map(|effect| match effect {
            Effect::Send { message, .. } => match message.body {
                MessageBody::PreVoteReply { granted, .. }
                | MessageBody::VoteReply { granted, .. } => Some(granted),
                _ => None,
            },
            _ => None,
        })
    }

    /// Compares the reasons with the effects. True if the input was a vote request.
    fn check_reasons(handled: &HandledInput) -> bool {
        if let Some(decision) = handled.vote_decision {
            match is_vote_granted(handled) {
                Some(granted) => {
                    assert_eq!(granted, decision == VoteDecision::Granted, "{handled:?}");
                }
                None if decision == VoteDecision::EarlierTerm => assert!(
                    matches!(&handled.input, Input::Message { from, .. } if handled.before.vote == Some(from.node)),
                    "only the node that has the vote gets no rejection: {handled:?}"
                ),
                None => assert_eq!(decision, VoteDecision::LeaderActive, "{handled:?}"),
            }
        }
        let has_stepped_down =
            handled.before.role == Role::Leader && handled.after.role != Role::Leader;
        if matches!(handled.input, Input::Timeout) {
            assert_eq!(handled.step_down_reason.is_some(), has_stepped_down, "{handled:?}");
        }
        handled.vote_decision.is_some()
    }

    /// The runs contain faults of all kinds.
    #[test]
    #[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
    fn the_reasons_shown_to_readers_match_the_decisions_of_the_nodes() {
        let mut decisions = 0;
        for seed in 0..60 {
            let scenario = Scenario::from_seed(seed);
            let event_log = EventLog::enabled();
            let cluster = ObservedCluster::<Kv>::new(scenario.cluster(), event_log.clone());
            let mut simulation = Simulation::new(
                cluster,
                scenario.settings(),
                Some(Box::new(EventLogObserver(event_log.clone()))),
            );
            for _ in 0..4_000 {
                simulation.step().unwrap_or_else(|finding| panic!("seed {seed}: {finding}"));
                for event in event_log.take() {
                    if let LoggedEvent::Handled(handled) = event {
                        decisions += u64::from(check_reasons(&handled));
                    }
                }
            }
        }
        assert!(decisions > 1_000, "{decisions}");
    }
}
