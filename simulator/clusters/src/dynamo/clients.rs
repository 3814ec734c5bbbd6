//! [`Clients`]: they read keys and change them, and remember what they have seen.

use std::collections::{BTreeMap, BTreeSet};

use dynamo::{
    Change, Context, Field, Key, Kind, OBJECT_BYTES_MAX, Object, Participant, Partition, Quorum,
    Request, Response,
};
use engine::{ClientSettings, Counters, Finding, OperationResult, Tally, TraceEvent};
use kernel::{Bytes, Node, NodeId, Rng, Ticket, Wire};

use super::{
    SECOND, caption,
    history::{Acknowledgement, ChangeId, History, SentChange},
    operator::LAST_WRITE_WINS,
    trial::Trial,
};
use crate::caption::{CaptionListener, ClientCaption};

/// After this time, a client gives up a request: its node may have crashed.
const TIMEOUT_NS: u64 = 8 * SECOND;

/// The number of concurrent writes in an occasional burst to one key, and the length of each value. Together they far
/// exceed the size limit of an object.
const BURST: usize = 24;
const BURST_VALUE_BYTES: usize = 60_000;

/// How many keys are deleted at most while a node is away.
const DELETED_KEYS_MAX: usize = 20;

/// What a client wants to do with a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wish {
    Read,
    Change,
    /// Delete everything that the client has seen.
    Delete,
}

/// All clients, and what they did.
#[derive(Debug)]
pub(super) struct Clients {
    rng: Rng,
    /// Scripted requests have their own generator, so that the other requests stay the same.
    action_rng: Rng,
    clients: Vec<Client>,
    /// The probes that have no response yet.
    pub(super) probes: Vec<Pending>,
    /// True in a run meant for viewing, in which clients send only typical requests.
    is_fault_free: bool,
    /// True if clients only do what scripted actions say.
    are_idle: bool,
    pub(super) on_caption: Option<CaptionListener>,
    pub(super) history: History,
    pub(super) keys: Vec<Key>,
    think_ns: u64,
    /// The length of written values, in bytes. In some runs, values are so large that a few of them fill a message.
    value_bytes: usize,
    /// W for strict changes and R for strict reads, so that R + W > N.
    strict: (u8, u8),
    /// N: how many nodes store each key.
    replicas: u8,
    acknowledged: u64,
    siblings: u64,
    pub(super) failed: u64,
    refused: u64,
    /// How the requests of the clients have ended. Probes are not counted.
    pub(super) operations: Counters,
}

/// A client, which does one thing at a time.
#[derive(Debug, Default)]
struct Client {
    /// What the client has seen of each key: the context, and the changes that the context stands for.
    seen: BTreeMap<Key, (Context, BTreeSet<ChangeId>)>,
    pending: Option<Pending>,
    next_ns: u64,
}

/// A request that has no response yet.
#[derive(Debug)]
pub(super) struct Pending {
    pub(super) ticket: Ticket,
    pub(super) key: Key,
    pub(super) began_ns: u64,
    pub(super) quorum: Quorum,
    pub(super) change: Option<ChangeId>,
}

impl Clients {
    pub(super) fn new(
        mut rng: Rng,
        settings: &ClientSettings,
        replicas: u8,
        is_fault_free: bool,
    ) -> Self {
        let (keys, value_bytes) = match rng.below(12) {
            _ if is_fault_free => (fault_free_keys(settings.keys), 8),
            0 => (keys(8 * settings.keys, Some(Partition(7))), 60_000),
            1 | 2 => (keys(40 * settings.keys, None), 8),
            _ => (keys(settings.keys, None), 8),
        };

        let writes = u8::try_from(rng.between(1, u64::from(replicas))).expect("a small number");
        Self {
            action_rng: Rng::new(rng.clone().next()),
            rng,
            is_fault_free,
            are_idle: settings.are_idle,
            on_caption: None,
            clients: (0..settings.count).map(|_| Client::default()).collect(),
            probes: Vec::new(),
            history: History::default(),
            keys,
            value_bytes,
            think_ns: settings.think_ns,
            strict: (writes, replicas + 1 - writes),
            replicas,
            acknowledged: 0,
            siblings: 0,
            failed: 0,
            refused: 0,
            operations: Counters::default(),
        }
    }

    pub(super) fn tally(&self) -> Tally {
        let Self { acknowledged, siblings, failed, refused, .. } = self;
        vec![
            ("changes acknowledged", *acknowledged),
            ("reads with siblings", *siblings),
            ("requests without a quorum", *failed),
            ("changes of too large objects", *refused),
        ]
    }

    /// When a client next sends a request, in nanoseconds.
    pub(super) fn next_ns(&self) -> Option<u64> {
        let next_ns = |client: &Client| match &client.pending {
            Some(pending) => Some(pending.began_ns + TIMEOUT_NS),
            None => (!self.are_idle).then_some(client.next_ns),
        };
        self.clients.iter().filter_map(next_ns).min()
    }

    /// A change that replaces what the client has seen of the key, and perhaps adds something.
    fn draw_change(
        &mut self,
        client: usize,
        key: &Key,
        sent_ns: u64,
        is_deletion: bool,
    ) -> (Change, ChangeId) {
        let seen = self.clients[client].seen.get(key).map(|(_, shown)| shown.clone());
        if is_deletion {
            let key = key.clone();
            let replaced = seen.unwrap_or_default();
            let sent = SentChange { key, replaced, adds: false, sent_ns, acknowledged: None };
            return (Change::Delete, self.history.send(sent));
        }
        let mut replaced = match key.kind {
            Kind::Register => seen.unwrap_or_default(),
            Kind::Set | Kind::Map => seen.into_iter().flatten().take(2).collect(),
            Kind::Counter => BTreeSet::new(),
        };
        // A client that has seen nothing has nothing to remove.
        let adds = replaced.is_empty() || self.is_fault_free || self.rng.ratio(3, 4);
        if adds && key.kind != Kind::Register {
            replaced.clear();
        }
        let removal = removal(key.kind, &replaced);
        let sent = SentChange { key: key.clone(), replaced, adds, sent_ns, acknowledged: None };
        let id = self.history.send(sent);
        (if adds { addition(key.kind, id, self.value_bytes) } else { removal }, id)
    }

    fn report(&self, make: impl FnOnce() -> ClientCaption) {
        if let Some(CaptionListener(on_caption)) = &self.on_caption {
            on_caption(make());
        }
    }

    fn draw_quorum(&mut self, is_read: bool) -> Quorum {
        if self.is_fault_free {
            return Quorum { nodes: 2, is_strict: false };
        }
        if self.rng.ratio(1, 2) {
            return self.strict_quorum(is_read);
        }
        let nodes =
            u8::try_from(self.rng.between(1, u64::from(self.replicas))).expect("a small number");
        Quorum { nodes, is_strict: false }
    }

    /// The strict quorum of this run for reads or for changes.
    pub(super) const fn strict_quorum(&self, is_read: bool) -> Quorum {
        Quorum { nodes: if is_read { self.strict.1 } else { self.strict.0 }, is_strict: true }
    }
}

impl Trial {
    /// Lets each client that has waited long enough send a request.
    pub(super) fn send_requests(&mut self) {
        let now_ns = self.network.now_ns();
        for number in 0..self.clients.clients.len() {
            let client = &mut self.clients.clients[number];
            if client.pending.take_if(|pending| pending.began_ns + TIMEOUT_NS <= now_ns).is_some() {
                self.clients.failed += 1;
                self.clients.operations.unknown += 1;
                self.report_end(number, OperationResult::Unknown, "no response".to_owned());
            }
            let client = &self.clients.clients[number];
            if client.pending.is_none() && client.next_ns <= now_ns && !self.clients.are_idle {
                self.send_request(number, now_ns);
            }
        }
    }

    fn send_request(&mut self, number: usize, now_ns: u64) {
        let clients = &mut self.clients;
        clients.clients[number].next_ns = now_ns + 1 + clients.rng.below(2 * clients.think_ns);
        let node = *clients.rng.pick(&self.nodes).expect("there are nodes");
        let Some(status) = self.network.node(node).map(Node::status) else { return };
        if self.is_steady && !status.is_ready {
            return;
        }
        let key = clients.rng.pick(&clients.keys).expect("there are keys").clone();
        let is_read = clients.rng.ratio(2, 5);
        if clients.value_bytes == BURST_VALUE_BYTES && clients.rng.ratio(1, 20) {
            self.send_burst(&key, now_ns);
        }
        self.start_request(number, node, key, if is_read { Wish::Read } else { Wish::Change });
    }

    /// Sends a request that a reader has scripted, unless its client waits for another response.
    pub(super) fn send_scripted_request(&mut self, client: usize, node: NodeId, is_read: bool) {
        let is_free =
            self.clients.clients.get(client).is_some_and(|client| client.pending.is_none());
        if is_free && self.network.is_running(node) {
            let key = self.clients.action_rng.pick(&self.clients.keys).expect("there are keys");
            let wish = if is_read { Wish::Read } else { Wish::Change };
            self.start_request(client, node, key.clone(), wish);
        }
    }

    /// Sends many concurrent writes to one key, without waiting for the responses. The key must stop growing before it
    /// becomes too large for a message.
    fn send_burst(&mut self, key: &Key, sent_ns: u64) {
        if key.kind != Kind::Register || keeps_last_write(key) {
            return;
        }
        for _ in 0..BURST {
            let node = *self.clients.rng.pick(&self.nodes).expect("there are nodes");
            let sent = SentChange {
                key: key.clone(),
                replaced: BTreeSet::new(),
                adds: true,
                sent_ns,
                acknowledged: None,
            };
            let id = self.clients.history.send(sent);
            let key = key.clone();
            let change = addition(key.kind, id, BURST_VALUE_BYTES);
            let quorum = Quorum { nodes: 1, is_strict: false };
            self.network.request(node, Request::Change { key, change, seen: None, quorum });
        }
    }

    /// Deletes keys during the absence of a node that may store their values. The keys must stay deleted when the node
    /// returns.
    pub(super) fn delete_keys(&mut self) -> Result<(), Finding> {
        let is_deletable = |key: &&Key| key.kind != Kind::Counter && !keeps_last_write(key);
        let keys = self.clients.keys.iter().filter(is_deletable).take(DELETED_KEYS_MAX);
        for key in keys.cloned().collect::<Vec<Key>>() {
            for wish in [Wish::Read, Wish::Delete] {
                let is_running = |node: &NodeId| self.network.is_running(*node);
                let Some(node) = self.nodes.iter().copied().find(is_running) else { return Ok(()) };
                // Skip the deletion if the read has failed, because the client then has no context to delete with.
                if wish == Wish::Delete && !self.clients.clients[0].seen.contains_key(&key) {
                    continue;
                }
                self.start_request(0, node, key.clone(), wish);
                let end_ns = self.network.now_ns() + TIMEOUT_NS;
                while self.clients.clients[0].pending.is_some() && self.network.now_ns() < end_ns {
                    self.run_until(end_ns)?;
                }
            }
        }
        Ok(())
    }

    fn start_request(&mut self, number: usize, node: NodeId, key: Key, wish: Wish) {
        let clients = &mut self.clients;
        let now_ns = self.network.now_ns();
        let is_read = wish == Wish::Read;
        let quorum = clients.draw_quorum(is_read);
        let (request, change) = if is_read {
            (Request::Read { key: key.clone(), quorum }, None)
        } else {
            let (change, id) = clients.draw_change(number, &key, now_ns, wish == Wish::Delete);
            let seen = clients.clients[number].seen.get(&key).map(|(seen, _)| seen.clone());
            (Request::Change { key: key.clone(), change, seen, quorum }, Some(id))
        };
        clients.report(|| ClientCaption::Call(caption::caption_call(&request, change)));
        self.network.report(|| {
            let text = match change {
                Some(id) => format!("change {id} of {}", name(&key)),
                None => format!("read {}", name(&key)),
            };
            TraceEvent::Invoked { client: number, operation: text.into() }
        });
        self.network.report(|| TraceEvent::RequestSent { client: number, node: Some(node) });
        let ticket = self.network.request(node, request).expect("the node runs");
        let pending = Pending { ticket, key, began_ns: now_ns, quorum, change };
        self.clients.clients[number].pending = Some(pending);
    }

    /// Gives a response to its client, and checks it.
    pub(super) fn take_response(
        &mut self,
        ticket: Ticket,
        response: Option<Bytes>,
    ) -> Result<(), Finding> {
        let response = response.map(|response| Response::from_bytes(response).expect("a response"));
        let clients = &mut self.clients;
        let is_asked = |client: &Client| {
            client.pending.as_ref().is_some_and(|pending| pending.ticket == ticket)
        };
        let Some(number) = clients.clients.iter().position(is_asked) else {
            return self.take_probe_response(ticket, response);
        };
        let pending = clients.clients[number].pending.take().expect("it waits for the response");
        if let Some(Response::TooLarge(limit)) = response {
            assert_eq!(limit, OBJECT_BYTES_MAX);
            clients.refused += 1;
            clients.operations.refused += 1;
            clients.history.refuse(pending.change.expect("only a change is too large"));
            self.report_end(number, OperationResult::Refused, "too large".to_owned());
            return Ok(());
        }
        let Some(Response::Done { object, nodes }) = response else {
            clients.failed += 1;
            clients.operations.unknown += 1;
            self.report_end(number, OperationResult::Unknown, "too few nodes".to_owned());
            return Ok(());
        };
        let object = object.unwrap_or_else(|| Object::new(pending.key.kind));
        let shown = History::seen(&object);
        self.check_response(&pending, &shown, &nodes)?;
        let clients = &mut self.clients;
        let is_change = pending.change.is_some();
        clients.operations.writes += u64::from(is_change);
        clients.operations.reads += u64::from(!is_change);
        clients.report(|| ClientCaption::Response(caption::caption_response(is_change, &shown)));
        let text = format!("{} shows {shown:?}", name(&pending.key));
        clients.clients[number].seen.insert(pending.key, (object.context(), shown));
        self.report_end(number, OperationResult::Done, text);
        Ok(())
    }

    /// Records that a change was acknowledged, or checks what a read shows.
    pub(super) fn check_response(
        &mut self,
        pending: &Pending,
        shown: &BTreeSet<ChangeId>,
        nodes: &[Participant],
    ) -> Result<(), Finding> {
        let clients = &mut self.clients;
        let now_ns = self.network.now_ns();
        assert!(nodes.len() >= usize::from(pending.quorum.nodes), "a quorum took part");
        clients.siblings += u64::from(pending.key.kind == Kind::Register && shown.len() > 1);
        let is_strict = pending.quorum.is_strict;
        if let Some(change) = pending.change {
            clients.acknowledged += 1;
            let needed = usize::from(pending.quorum.nodes);
            let nodes = nodes.iter().map(|participant| participant.node).collect();
            let acknowledgement = Acknowledgement { at_ns: now_ns, is_strict, needed, nodes };
            clients.history.acknowledge(change, acknowledgement);
        } else if is_strict && pending.key.kind != Kind::Counter && !keeps_last_write(&pending.key)
        {
            let key = &pending.key;
            let lost = &self.operator.lost;
            clients.history.check_strict_read(key, pending.began_ns, shown, lost)?;
        }
        Ok(())
    }

    fn report_end(&mut self, client: usize, outcome: OperationResult, text: String) {
        self.network.report(|| TraceEvent::OperationEnded { client, outcome, text });
    }
}

/// The change that adds its own number to a value. A register gets `value_bytes` bytes that begin with the number.
pub(super) fn addition(kind: Kind, id: ChangeId, value_bytes: usize) -> Change {
    match kind {
        Kind::Register => {
            let mut bytes = id.to_le_bytes().to_vec();
            bytes.resize(value_bytes, 0);
            Change::Write(bytes.into())
        }
        Kind::Counter => Change::Add(id.cast_signed()),
        Kind::Set => Change::Insert(vec![element(id)]),
        Kind::Map => Change::Fields(vec![(field(id), Change::Insert(vec![element(id)]))]),
    }
}

/// The change that removes what these changes added. For a register, it removes everything that the client has seen.
fn removal(kind: Kind, ids: &BTreeSet<ChangeId>) -> Change {
    let of_field = |id: &ChangeId| (field(*id), Change::Remove(vec![element(*id)]));
    match kind {
        Kind::Register | Kind::Counter => Change::Delete,
        Kind::Set => Change::Remove(ids.iter().copied().map(element).collect()),
        Kind::Map => Change::Fields(ids.iter().map(of_field).collect()),
    }
}

fn element(id: ChangeId) -> Bytes {
    Bytes::copy_from_slice(&id.to_le_bytes())
}

/// The field of a map to which a change adds its number: one of three sets.
fn field(id: ChangeId) -> Field {
    Field { name: element(id % 3), kind: Kind::Set }
}

/// The keys for a fault-free run meant for viewing.
fn fault_free_keys(count: u64) -> Vec<Key> {
    let key = |number| Key { kind: Kind::Register, name: Bytes::from(format!("key{number}")) };
    (0..count).map(key).collect()
}

/// `count` keys of each kind. If `partition` is given, all keys are in that partition.
fn keys(count: u64, partition: Option<Partition>) -> Vec<Key> {
    let kinds = [Kind::Register, Kind::Register, Kind::Set, Kind::Counter, Kind::Map];
    let mut keys = Vec::new();
    for (at, kind) in kinds.into_iter().enumerate() {
        let bucket = if at == 0 { format!("{LAST_WRITE_WINS}/") } else { String::new() };
        let names = (1..).map(|number| format!("{bucket}{kind}{number}"));
        let all = names.map(|name| Key { kind, name: Bytes::from(name) });
        let all = all.filter(|key| partition.is_none_or(|partition| key.partition() == partition));
        keys.extend(all.take(usize::try_from(count).expect("few keys")));
    }
    keys
}

/// True if the last write to the key wins.
pub(super) fn keeps_last_write(key: &Key) -> bool {
    key.bucket() == LAST_WRITE_WINS.as_bytes()
}

/// The display name of a key.
pub(super) fn name(key: &Key) -> String {
    String::from_utf8_lossy(&key.name).into_owned()
}
