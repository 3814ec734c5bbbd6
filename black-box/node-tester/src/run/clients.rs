//! [`Clients`]: when requests begin, which client sends them, and how they end. A client has at most one open request.

use std::collections::VecDeque;

use kernel::Rng;
use serde_json::Value;

use super::{EventKey, Phase, Planned, Run};
use crate::{
    MILLISECOND_NS, SECOND_NS,
    history::{Moment, Operation, Outcome},
    message::{Message, code},
    options::REQUESTS_PER_RACE,
    report::RequestOrigin,
    trace::{Event, Party},
};

/// How long the final requests may go on.
const FINAL_PHASE_NS: u64 = 10 * SECOND_NS;
/// In a run with bursts, one in this many requests is sent at the same time as the previous request.
const BURST_PERIOD: u64 = 4;

#[derive(Debug)]
pub(super) struct Clients {
    clients: Vec<Client>,
    rng: Rng,
    /// When requests began.
    pub(super) began_ns: u64,
    /// The number of the next planned request.
    next_number: u64,
    /// When the next planned request is due.
    next_ns: u64,
    /// True if the next planned request is sent at the same time as the previous request.
    continues_burst: bool,
    /// The preferred client of the last planned request.
    last_client: usize,
    /// Planned requests that wait for a free client, each with its number and its random number generator.
    backlog: VecDeque<(u64, Rng)>,
    /// The number of starts and ends of operations so far, which gives the next [`Moment::order`].
    order: u64,
    pub(super) history: Vec<Operation>,
    /// Where each operation of the history comes from.
    pub(super) origins: Vec<RequestOrigin>,
}

#[derive(Clone, Debug, Default)]
struct Client {
    msg_id: u64,
    open: Option<OpenOperation>,
    /// True while the client may still send final requests.
    is_finishing: bool,
}

/// An operation that is waiting for its reply.
#[derive(Clone, Copy, Debug)]
struct OpenOperation {
    /// The operation's index in the history.
    index: usize,
    timeout: EventKey,
}

impl Clients {
    pub(super) fn new(count: usize, rng: Rng) -> Self {
        Self {
            clients: vec![Client::default(); count],
            rng,
            began_ns: 0,
            next_number: 0,
            next_ns: 0,
            continues_burst: false,
            last_client: 0,
            backlog: VecDeque::new(),
            order: 0,
            history: Vec::new(),
            origins: Vec::new(),
        }
    }

    /// The indexes of the operations that have not ended.
    pub(super) fn open_operations(&self) -> impl Iterator<Item = usize> {
        self.clients.iter().filter_map(|client| Some(client.open?.index))
    }

    /// Marks the open operations at a node as interrupted, because the node has crashed or is paused.
    pub(super) fn interrupt(&mut self, node: usize) {
        for open in self.clients.iter().filter_map(|client| client.open) {
            let operation = &mut self.history[open.index];
            operation.is_interrupted |= operation.node == node;
        }
    }

    const fn moment(&mut self, ns: u64) -> Moment {
        self.order += 1;
        Moment { order: self.order - 1, ns }
    }
}

impl Run {
    pub(super) fn plan_first_request(&mut self) {
        self.clients.began_ns = self.now_ns;
        // The lowest numbers are reserved for the requests of races.
        self.clients.next_number = self.options.races * REQUESTS_PER_RACE;
        self.clients.next_ns = self.now_ns;
        if self.options.rate > 0.0 {
            self.plan_request();
        }
    }

    /// Begins a request of a race, if a client of that node is free.
    pub(super) fn begin_request_at(&mut self, node: usize, number: u64, rng: Rng) {
        let clients = &self.clients.clients;
        let mut own = (node..clients.len()).step_by(self.nodes.len());
        let free = own.find(|client| clients[*client].open.is_none());
        if let Some(client) = free
            && self.options.requests.contains(number)
        {
            self.begin_numbered_request(client, number, rng);
        }
    }

    /// True if some requests reach a node simultaneously, which is the only way for them to overlap in virtual time.
    /// Bursts need at least two clients on one node.
    pub(super) const fn has_bursts(&self) -> bool {
        self.options.has_bursts && self.options.concurrency > self.options.node_count
    }

    /// Plans the next request after a uniformly distributed interval, as Maelstrom does. The interval starts at the
    /// previous planned time, so processing delays do not lower the rate.
    fn plan_request(&mut self) {
        let mut rate = self.options.rate;
        if self.has_bursts() {
            self.clients.continues_burst = self.clients.rng.ratio(1, BURST_PERIOD);

            // Requests within a burst have no interval, so the other intervals must be longer.
            rate -= rate / BURST_PERIOD as f64;
        }
        if !self.clients.continues_burst {
            let interval_ns_max = (2.0 * SECOND_NS as f64 / rate) as u64;
            self.clients.next_ns += self.clients.rng.between(1, interval_ns_max.max(1));
        }
        self.plan(self.clients.next_ns, Planned::Request);
    }

    pub(super) fn begin_planned_request(&mut self) {
        if self.phase != Phase::Requests {
            return;
        }

        // The random draws also happen for a request that shrinking has removed, so that other requests stay the same.
        let number = self.clients.next_number;
        let mut rng = self.clients.rng.fork();
        self.clients.next_number += 1;
        let first = self.choose_preferred_client(&mut rng);
        self.plan_request();
        if !self.options.requests.contains(number) {
            return;
        }

        let clients = &self.clients.clients;
        let mut candidates = (first..clients.len()).chain(0..first);
        match candidates.find(|client| clients[*client].open.is_none()) {
            Some(client) => self.begin_numbered_request(client, number, rng),
            // All clients are busy. Queue only a few requests and drop the rest, because a long backlog would be sent
            // all at once after a timeout.
            None if (self.clients.backlog.len() as f64) < self.options.rate / 10.0 => {
                self.clients.backlog.push_back((number, rng));
            }
            None => {}
        }
    }

    /// Chooses the preferred client for a request: a random client, or within a burst the next client of the same node.
    fn choose_preferred_client(&mut self, rng: &mut Rng) -> usize {
        let clients = &mut self.clients;
        let node_count = self.nodes.len();
        let any = rng.below(clients.clients.len() as u64) as usize;
        let next = clients.last_client + node_count;
        clients.last_client = match clients.continues_burst {
            true if next < clients.clients.len() => next,
            true => next % node_count,
            false => any,
        };
        clients.last_client
    }

    fn begin_numbered_request(&mut self, client: usize, number: u64, mut rng: Rng) {
        let request = self.workload.request(number, client, &mut rng);
        self.begin_operation(client, request, Some(number));
    }

    fn begin_operation(&mut self, client: usize, request: Value, number: Option<u64>) {
        let index = self.clients.history.len();
        let node = client % self.nodes.len();
        let timeout_ns = self.now_ns + self.workload.timeout_ns();
        let timeout =
            self.plan_cancellable(timeout_ns, Planned::RequestTimeout { operation: index });
        let state = &mut self.clients.clients[client];
        state.msg_id += 1;
        state.open = Some(OpenOperation { index, timeout });

        let from = Party::Client(client + 1);
        let message =
            Self::numbered(&from.to_string(), &self.names[node], request.clone(), state.msg_id);
        let start = self.clients.moment(self.now_ns);
        let is_final = self.phase > Phase::Draining;

        // The outcome and the end are placeholders until the operation ends.
        let outcome = Outcome::Timeout;
        self.clients.history.push(Operation {
            client,
            node,
            request,
            outcome,
            start,
            end: start,
            is_final,
            is_interrupted: self.nodes[node].is_stopped(),
        });
        self.clients.origins.push(RequestOrigin { number, message: self.trace.messages.len() });

        self.trace.add_step(self.now_ns, Event::Request(index));
        self.send(from, Party::Node(node), message, None);
    }

    /// Handles a message to a client, which ignores everything except the reply to its open request.
    pub(super) fn handle_reply(&mut self, client: usize, reply: Message) {
        let Some(Client { msg_id, open: Some(_), .. }) = self.clients.clients.get(client) else {
            return;
        };
        if reply.in_reply_to() != Some(*msg_id) {
            return;
        }

        let outcome = if reply.kind() == "error" {
            let text = reply.body["text"].as_str().unwrap_or_default().to_owned();
            // An invalid error code is treated as a crash, which leaves the outcome unknown.
            Outcome::Error { code: code::of(&reply.body).unwrap_or(code::CRASH), text }
        } else {
            let mut body = reply.body;
            if let Some(fields) = body.as_object_mut() {
                fields.retain(|name, _| name != "msg_id" && name != "in_reply_to");
            }
            Outcome::Reply(body)
        };
        self.end_operation(client, outcome);
    }

    pub(super) fn time_out(&mut self, operation: usize) {
        self.end_operation(self.clients.history[operation].client, Outcome::Timeout);
    }

    fn end_operation(&mut self, client: usize, outcome: Outcome) {
        let OpenOperation { index, timeout } =
            self.clients.clients[client].open.take().expect("an operation ends once");
        self.events.remove(&timeout);
        let end = self.clients.moment(self.now_ns);
        let operation = &mut self.clients.history[index];
        operation.outcome = outcome;
        operation.end = end;
        self.trace.add_step(self.now_ns, Event::Response(index));

        if let Some(request) = self.workload.follow_up(operation) {
            return self.begin_operation(client, request, self.clients.origins[index].number);
        }
        self.note_response(index);
        match self.phase {
            Phase::Requests => {
                if let Some((number, rng)) = self.clients.backlog.pop_front() {
                    self.begin_numbered_request(client, number, rng);
                }
            }
            // Requests and replies take no virtual time, so without this pause the final phase might never end.
            Phase::FinalRequests { .. } => {
                self.plan(self.now_ns + MILLISECOND_NS, Planned::FinalRequest { client });
            }
            _ => self.end_phase_if_idle(),
        }
    }

    pub(super) fn end_phase_if_idle(&mut self) {
        if self.clients.clients.iter().any(|client| client.open.is_some() || client.is_finishing) {
            return;
        }
        if self.phase == Phase::Draining && self.workload.has_final_phase() {
            self.phase = Phase::Settling;
            self.plan(self.now_ns + self.workload.settling_ns(), Planned::FinalPhase);
        } else {
            self.phase = Phase::Ended;
        }
    }

    pub(super) fn begin_final_phase(&mut self) {
        self.referee.begin_final_phase();
        self.phase = Phase::FinalRequests { until_ns: self.now_ns + FINAL_PHASE_NS };
        for client in 0..self.clients.clients.len() {
            self.clients.clients[client].is_finishing = true;
            self.plan(self.now_ns, Planned::FinalRequest { client });
        }
        self.check_growth_at_rest();
    }

    pub(super) fn begin_final_request(&mut self, client: usize) {
        let has_time =
            matches!(self.phase, Phase::FinalRequests { until_ns } if self.now_ns < until_ns);
        let request = if has_time { self.workload.final_request(client) } else { None };
        match request {
            Some(request) => self.begin_operation(client, request, None),
            None => {
                self.clients.clients[client].is_finishing = false;
                self.end_phase_if_idle();
            }
        }
    }
}
