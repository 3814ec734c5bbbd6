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

/// How much of a response is kept for display.
const TEXT_CHARACTERS_MAX: usize = 300;

/// The outcome of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The request was executed. The result contains `refused` after a failed comparison or a declined payment.
    Done(Value),
    /// A definite failure: the request had no effect, and never will.
    NotDone,
    /// The request may have taken effect, may take effect later, or may never take effect.
    Unknown,
}

/// A request and its outcome.
#[derive(Clone, Debug)]
pub struct Operation {
    /// The id of the logical client. A client sends one request at a time, always to the same node.
    pub client: u64,
    /// The index of the node that responded or, without a response, of the node that the request was sent to.
    pub node: usize,
    /// The request, in the format of a lab message body.
    pub request: Value,
    /// The outcome, which is `Unknown` while the request is in flight.
    pub outcome: Outcome,
    /// The beginning of the response, or the reason why there was no response. The text is not escaped.
    pub response: String,
    /// Why the response was not understood.
    pub(crate) doubt: Option<Doubt>,
    /// When the request was sent, relative to the start of the scenario.
    pub began: Duration,
    /// When the request completed or timed out.
    pub ended: Option<Duration>,
    /// The node that the request was first sent to, before any redirect.
    pub(crate) asked: usize,
    /// False while the request is in flight, and if the connection failed or the request timed out.
    pub(crate) is_answered: bool,
    /// True if the node executed the request, but `confirm` did not report enough copies.
    pub(crate) is_unconfirmed: bool,
    /// The position of the operation's start in the sequence of all start and end events.
    pub(crate) start_position: usize,
    /// The position of the operation's end in the sequence of all start and end events.
    pub(crate) end_position: Option<usize>,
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

    /// True if the request asks the server to store something new.
    pub(crate) fn is_write(&self) -> bool {
        matches!(self.kind(), "write" | "cas" | "put" | "post" | "pay")
    }

    /// The value, task or message that a write tries to store, which is unique to that write.
    pub(crate) fn stored(&self) -> Option<&str> {
        if !self.is_write() {
            return None;
        }
        ["value", "to", "task", "text"].into_iter().find_map(|field| self.request[field].as_str())
    }

    /// The values, tasks or messages that the operation returned.
    pub(crate) fn observed(&self) -> impl Iterator<Item = &str> {
        let result = self.result().unwrap_or(&Value::Null);
        let texts =
            result["messages"].as_array().into_iter().flatten().map(|message| &message["text"]);
        texts.chain([&result["value"], &result["task"]]).filter_map(Value::as_str)
    }

    /// True if the operation is a write that the server acknowledged and did not refuse.
    pub(crate) fn is_acknowledged_write(&self) -> bool {
        self.is_write() && self.result().is_some_and(|result| result["refused"] != true)
    }

    /// True if the operation is a write that the node executed, but that too few replicas confirmed.
    pub(crate) fn is_unconfirmed_write(&self) -> bool {
        self.is_write() && self.is_unconfirmed
    }

    /// True if this operation ended before `other` began.
    pub(crate) fn precedes(&self, other: &Self) -> bool {
        self.end_position.is_some_and(|end| end < other.start_position)
    }
}

/// The start or the end of an operation.
pub(crate) struct OperationEvent {
    position: usize,
    /// The index of the operation.
    pub(crate) index: usize,
    pub(crate) is_end: bool,
}

/// Returns the start and end events of the operations at `indexes`, in the order in which they were recorded.
pub(crate) fn events(
    operations: &[Operation],
    indexes: impl IntoIterator<Item = usize>,
) -> Vec<OperationEvent> {
    let mut events = Vec::new();
    for index in indexes {
        let operation = &operations[index];
        events.push(OperationEvent { position: operation.start_position, index, is_end: false });
        if let Some(position) = operation.end_position {
            events.push(OperationEvent { position, index, is_end: true });
        }
    }
    events.sort_unstable_by_key(|event| event.position);
    events
}

/// A response, as the thread of its request hands it to the recorder.
struct Arrival {
    /// The index of the operation.
    index: usize,
    response: Response,
    arrived: Instant,
    /// True if the fault `lose-response` withheld a successful response from the client.
    is_withheld: bool,
}

/// A request that is still in flight.
pub(crate) struct OpenRequest {
    /// The index of the operation.
    pub(crate) index: usize,
    pub(crate) node: usize,
}

/// A logical client, which sends all its requests to one node.
struct ClientSession {
    node: usize,
    client: u64,
}

struct NodeKill {
    node: usize,
    /// How many operations had begun when the node was killed.
    operation_count: usize,
}

/// Sends and records the requests of a scenario. Each request in flight runs on its own thread.
pub(crate) struct Recorder {
    pub(crate) operations: Vec<Operation>,
    pub(crate) client: Arc<dyn Client>,
    began: Instant,
    timeout: Duration,
    is_http: bool,
    pub(crate) open: Vec<OpenRequest>,
    /// The clients that can send another request.
    idle: Vec<ClientSession>,
    /// The clients that are waiting for a response, and may send another request afterwards.
    busy: Vec<ClientSession>,
    kills: Vec<NodeKill>,
    event_count: usize,
    lost_count: u64,
    arrival_sender: mpsc::Sender<Arrival>,
    arrivals: mpsc::Receiver<Arrival>,
    client_count: u64,
    last_number: usize,
    /// The words of this server's response for a missing key. `None` until they have been learned.
    missing: Option<Vec<String>>,
}

impl Recorder {
    /// Creates a recorder whose request numbers start at `last_number + 1`.
    pub(crate) fn new(
        client: Arc<dyn Client>,
        began: Instant,
        config: &Config,
        last_number: usize,
    ) -> Self {
        let (arrival_sender, arrivals) = mpsc::channel();
        Self {
            operations: Vec::new(),
            client,
            began,
            timeout: config.timeout,
            is_http: config.client.protocol == Protocol::Http,
            open: Vec::new(),
            idle: Vec::new(),
            busy: Vec::new(),
            kills: Vec::new(),
            event_count: 0,
            lost_count: 0,
            arrival_sender,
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
    pub(crate) const fn lost_count(&self) -> u64 {
        self.lost_count
    }

    /// Records how the server reports a missing key: from now on, a read response with these words means that the key
    /// has no value.
    pub(crate) fn learn_missing(&mut self, words: Vec<String>) {
        let alike =
            self.operations.iter_mut().filter(|operation| wording(&operation.response) == words);
        alike.for_each(|operation| operation.doubt = None);
        self.missing = Some(words);
    }

    /// Takes an idle client of this node, or creates a client if there is none.
    fn take_client(&mut self, node: usize) -> u64 {
        if let Some(position) = self.idle.iter().rposition(|session| session.node == node) {
            return self.idle.remove(position).client;
        }
        self.client_count += 1;
        self.client_count
    }

    /// Sends a request. If `is_lost` is true, a successful response is discarded and the outcome is unknown.
    pub(crate) fn send(&mut self, node: usize, request: Value, is_lost: bool) {
        let client = self.take_client(node);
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
            is_unconfirmed: false,
            start_position: self.event_count,
            end_position: None,
        });
        self.event_count += 1;
        self.open.push(OpenRequest { index, node });
        self.busy.push(ClientSession { node, client });
        self.spawn_call(index, call, is_lost);
    }

    /// Makes the call on a new thread. Exactly one [`Arrival`] follows, even if the thread cannot be started.
    fn spawn_call(&self, index: usize, call: Call, is_lost: bool) {
        let node = call.node;
        let client = Arc::clone(&self.client);
        let arrivals = self.arrival_sender.clone();
        let spawned = thread::Builder::new().spawn(move || {
            let mut response = client.call(&call);
            drop(client);
            let is_withheld = is_lost && matches!(response.outcome, Outcome::Done(_));
            if is_withheld {
                response.outcome = Outcome::Unknown;
                response.text = "the response was lost on purpose".to_owned();
            }
            let _ =
                arrivals.send(Arrival { index, response, arrived: Instant::now(), is_withheld });
        });
        if let Err(error) = spawned {
            let response = Response {
                node,
                outcome: Outcome::NotDone,
                text: format!("not sent: {error}"),
                is_answered: false,
                is_unconfirmed: false,
                doubt: None,
            };
            let arrival = Arrival { index, response, arrived: Instant::now(), is_withheld: false };
            let _ = self.arrival_sender.send(arrival);
        }
    }

    /// Records the next response, and returns the index of its operation. Returns `None` if no response arrives before
    /// `until`.
    pub(crate) fn receive(&mut self, until: Instant) -> Option<usize> {
        let timeout = until.saturating_duration_since(Instant::now());
        let Arrival { index, mut response, arrived, is_withheld } =
            self.arrivals.recv_timeout(timeout).ok()?;
        self.open.retain(|open| open.index != index);
        self.lost_count += u64::from(is_withheld);
        let operation = &mut self.operations[index];
        response.text = response.text.chars().take(TEXT_CHARACTERS_MAX).collect();

        // A response that looks like an error may be this server's way of reporting a missing key.
        let is_doubtful_read = response.doubt.is_some() && operation.kind() == "read";
        if is_doubtful_read
            && self.missing.as_ref().is_some_and(|words| *words == wording(&response.text))
        {
            response.outcome = Outcome::Done(json!({ "value": null }));
            response.doubt = None;
        }

        let is_interrupted = self
            .kills
            .iter()
            .any(|kill| kill.node == response.node && index < kill.operation_count);
        // An HTTP response without a content length may have been truncated by the kill, so its data cannot be trusted.
        if self.is_http && is_interrupted && matches!(operation.kind(), "read" | "take") {
            response.outcome = Outcome::Unknown;
            response.doubt = None;
        }

        if let Some(position) =
            self.busy.iter().position(|session| session.client == operation.client)
        {
            let session = self.busy.remove(position);
            // A request with an unknown outcome could overlap the client's next request, so that client is retired.
            if response.outcome != Outcome::Unknown {
                self.idle.push(session);
            }
        }

        operation.node = response.node;
        operation.outcome = response.outcome;
        operation.is_answered = response.is_answered;
        operation.is_unconfirmed = response.is_unconfirmed;
        operation.response = response.text;
        operation.doubt = response.doubt;
        operation.ended = Some(arrived.duration_since(self.began));
        operation.end_position = Some(self.event_count);
        self.event_count += 1;
        Some(index)
    }

    /// Records that these nodes were killed. Their clients' sessions end, because the weaker consistency models
    /// guarantee nothing across a restart. HTTP reads in flight get an unknown outcome.
    pub(crate) fn interrupt(&mut self, nodes: &[usize]) {
        self.idle.retain(|session| !nodes.contains(&session.node));
        self.busy.retain(|session| !nodes.contains(&session.node));
        let operation_count = self.operations.len();
        self.kills.extend(nodes.iter().map(|&node| NodeKill { node, operation_count }));
    }
}
