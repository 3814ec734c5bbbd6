//! [`Recorder`]: sends requests without waiting for their responses, and keeps them in order as [`Operation`]s.

use std::{
    sync::{Arc, mpsc},
    thread,
    time::{Duration, Instant},
};

use serde_json::{Value, json};

use crate::{
    Config,
    clients::{Call, Client, Doubt, Response, wording},
    config::Protocol,
};

/// How much of a response is kept for people to read.
const TEXT_CHARACTERS_MAX: usize = 300;

/// How a request has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It was done, with this result. That has `refused` after a mismatch or a declined payment.
    Done(Value),
    /// It has had no effect, and never will.
    NotDone,
    /// It may take effect at any later time, or never.
    Unknown,
}

/// A request, and how it has ended.
#[derive(Clone, Debug)]
pub struct Operation {
    /// The client, which has one request at a time and stays with its node.
    pub client: u64,
    /// The index of the node that has responded, or else of the one that was asked.
    pub node: usize,
    /// The request, as the body of a lab's message.
    pub request: Value,
    /// It is unknown until the request ends.
    pub outcome: Outcome,
    /// The beginning of what the server has sent, or why it has not. It is not escaped.
    pub response: String,
    /// Why the response was not understood.
    pub(crate) doubt: Option<Doubt>,
    /// When it began, from the start of the scenario.
    pub began: Duration,
    /// When it ended.
    pub ended: Option<Duration>,
    /// The node that was asked first, and whether a node has reacted.
    pub(crate) asked: usize,
    pub(crate) is_answered: bool,
    /// The positions of its beginning and its end among those of all operations.
    pub(crate) positions: (usize, Option<usize>),
}

impl Operation {
    /// The type of the request.
    #[must_use]
    pub fn kind(&self) -> &str {
        self.text("type")
    }

    pub(crate) fn text(&self, field: &str) -> &str {
        self.request[field].as_str().unwrap_or_default()
    }

    pub(crate) const fn result(&self) -> Option<&Value> {
        if let Outcome::Done(result) = &self.outcome { Some(result) } else { None }
    }

    /// True if it asks the server to store something new.
    pub(crate) fn is_write(&self) -> bool {
        matches!(self.kind(), "write" | "cas" | "put" | "post" | "pay")
    }

    /// The value, task or message that a write tries to store. No other write has it.
    pub(crate) fn stored(&self) -> Option<&str> {
        let mut fields = ["value", "to", "task", "text"].into_iter().filter(|_| self.is_write());
        fields.find_map(|field| self.request[field].as_str())
    }

    /// The values, tasks or messages that it has returned.
    pub(crate) fn observed(&self) -> impl Iterator<Item = &str> {
        let result = self.result().unwrap_or(&Value::Null);
        let texts = result["messages"].as_array().into_iter().flatten().map(|it| &it["text"]);
        texts.chain([&result["value"], &result["task"]]).filter_map(Value::as_str)
    }

    /// True if the server has confirmed that it has stored something new.
    pub(crate) fn is_acknowledged_write(&self) -> bool {
        self.is_write() && self.result().is_some_and(|result| result["refused"] != true)
    }

    /// True if it had ended before the other one began.
    pub(crate) fn precedes(&self, other: &Self) -> bool {
        self.positions.1.is_some_and(|end| end < other.positions.0)
    }
}

/// The beginnings and ends of these operations in their order: an index, and true for an end.
pub(crate) fn events(
    operations: &[Operation],
    indexes: impl IntoIterator<Item = usize>,
) -> Vec<(usize, bool)> {
    let mut events = Vec::new();
    for index in indexes {
        let (beginning, end) = operations[index].positions;
        events.push((beginning, index, false));
        events.extend(end.map(|end| (end, index, true)));
    }
    events.sort_unstable();
    events.into_iter().map(|(_, index, is_end)| (index, is_end)).collect()
}

const LOST_ON_PURPOSE: &str = "the response was lost on purpose";

/// A response, with the index of its operation and the time of its arrival.
type Arrival = (usize, Response, Instant);

/// The requests of a scenario. Each one that is open has a thread.
pub(crate) struct Recorder {
    pub(crate) operations: Vec<Operation>,
    pub(crate) client: Arc<dyn Client>,
    began: Instant,
    timeout: Duration,
    is_http: bool,
    /// The index of each open operation, and the node that it was sent to.
    pub(crate) open: Vec<(usize, usize)>,
    /// The clients without a request, with their nodes.
    idle: Vec<(usize, u64)>,
    /// The clients that have a request, and that continue after it.
    busy: Vec<(usize, u64)>,
    /// Each kill of a node, with the number of operations before it.
    killed: Vec<(usize, usize)>,
    event_count: usize,
    arrivals: (mpsc::Sender<Arrival>, mpsc::Receiver<Arrival>),
    client_count: u64,
    last_number: usize,
    /// The wording of a response that was found to mean that a key has no value.
    missing: Option<Vec<String>>,
}

impl Recorder {
    /// The requests get the numbers after `last_number`.
    pub(crate) fn new(
        client: Arc<dyn Client>,
        began: Instant,
        config: &Config,
        last_number: usize,
    ) -> Self {
        let timeout = config.timeout;
        let is_http = config.client.protocol == Protocol::Http;
        let operations = Vec::new();
        let arrivals = mpsc::channel();
        let open = Vec::new();
        let idle = Vec::new();
        let busy = Vec::new();
        let killed = Vec::new();
        Self {
            operations,
            client,
            began,
            timeout,
            is_http,
            open,
            idle,
            busy,
            killed,
            event_count: 0,
            arrivals,
            client_count: 0,
            last_number,
            missing: None,
        }
    }

    pub(crate) const fn next_number(&mut self) -> usize {
        self.last_number += 1;
        self.last_number
    }

    /// How many responses were withheld from their clients.
    pub(crate) fn lost_count(&self) -> u64 {
        self.operations.iter().filter(|operation| operation.response == LOST_ON_PURPOSE).count()
            as u64
    }

    /// From now on, a response to a read with this wording means that the key has no value.
    pub(crate) fn learn_missing(&mut self, words: Vec<String>) {
        let alike = self.operations.iter_mut().filter(|it| wording(&it.response) == words);
        alike.for_each(|operation| operation.doubt = None);
        self.missing = Some(words);
    }

    /// Sends a request. If its response `is_lost`, the client does not look at it.
    pub(crate) fn send(&mut self, node: usize, request: Value, is_lost: bool) {
        let known =
            self.idle.iter().rposition(|(own, _)| *own == node).map(|at| self.idle.remove(at).1);
        self.client_count += u64::from(known.is_none());
        let client = known.unwrap_or(self.client_count);
        let index = self.operations.len();
        let call = Call {
            node,
            number: self.next_number(),
            request: request.clone(),
            deadline: Instant::now() + self.timeout,
        };
        self.operations.push(Operation {
            client,
            node,
            request,
            outcome: Outcome::Unknown,
            response: "no response yet".to_owned(),
            doubt: None,
            began: self.began.elapsed(),
            ended: None,
            asked: node,
            is_answered: false,
            positions: (self.event_count, None),
        });
        self.event_count += 1;
        self.open.push((index, node));
        self.busy.push((node, client));
        let client = Arc::clone(&self.client);
        let arrivals = self.arrivals.0.clone();
        let spawned = thread::Builder::new().spawn(move || {
            let mut response = client.call(&call);
            drop(client);
            if is_lost && matches!(response.outcome, Outcome::Done(_)) {
                response.outcome = Outcome::Unknown;
                response.text = LOST_ON_PURPOSE.to_owned();
            }
            let _ = arrivals.send((index, response, Instant::now()));
        });
        if let Err(error) = spawned {
            let response = Response {
                node,
                outcome: Outcome::NotDone,
                text: format!("not sent: {error}"),
                is_answered: false,
                doubt: None,
            };
            let _ = self.arrivals.0.send((index, response, Instant::now()));
        }
    }

    /// Records the next response, and returns the index of its operation. `None` if none comes until then.
    pub(crate) fn receive(&mut self, until: Instant) -> Option<usize> {
        let (index, mut response, arrived) =
            self.arrivals.1.recv_timeout(until.saturating_duration_since(Instant::now())).ok()?;
        self.open.retain(|(open, _)| *open != index);
        let operation = &mut self.operations[index];
        response.text = response.text.chars().take(TEXT_CHARACTERS_MAX).collect();
        let is_doubtful_read = response.doubt.is_some() && operation.kind() == "read";
        if is_doubtful_read
            && self.missing.as_ref().is_some_and(|it| *it == wording(&response.text))
        {
            response.outcome = Outcome::Done(json!({ "value": null }));
            response.doubt = None;
        }
        let is_interrupted =
            self.killed.iter().any(|(node, count)| *node == response.node && index < *count);
        // A body that ends with its connection may have been cut short by the kill, or even its headers.
        if self.is_http && is_interrupted && matches!(operation.kind(), "read" | "take") {
            response.outcome = Outcome::Unknown;
            response.doubt = None;
        }
        let continues = self.busy.iter().position(|(_, client)| *client == operation.client);
        let continues = continues.map(|at| self.busy.remove(at));
        // After an unknown outcome, the next request of that client could overlap this one.
        self.idle.extend(continues.filter(|_| response.outcome != Outcome::Unknown));
        operation.node = response.node;
        operation.outcome = response.outcome;
        operation.is_answered = response.is_answered;
        operation.response = response.text;
        operation.doubt = response.doubt;
        operation.ended = Some(arrived.duration_since(self.began));
        operation.positions.1 = Some(self.event_count);
        self.event_count += 1;
        Some(index)
    }

    /// Notes that these nodes were killed. The sessions of their clients end, since the weaker models promise nothing
    /// across a restart. Their open reads get an unknown outcome.
    pub(crate) fn interrupt(&mut self, nodes: &[usize]) {
        self.idle.retain(|(own, _)| !nodes.contains(own));
        self.busy.retain(|(own, _)| !nodes.contains(own));
        self.killed.extend(nodes.iter().map(|node| (*node, self.operations.len())));
    }
}
