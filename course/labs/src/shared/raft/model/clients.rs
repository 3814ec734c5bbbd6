//! [`Ledger`]: the requests and entries that a node has seen, and the results that they lead to.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::message::{Message, code};
use serde_json::{Value, json};

use super::log::Log;
use crate::shared::raft::messages::{Append, LogEnd, Op};

/// The `client` and the `msg_id`, which all copies of a request share.
pub(crate) type RequestId = (String, u64);

pub(crate) fn id_of(op: &Op) -> RequestId {
    (op.client.clone(), op.request["msg_id"].as_u64().unwrap_or(u64::MAX))
}

/// A request that a client has sent to this node. That client may be a peer.
pub(super) struct Request {
    pub body: Value,
    /// The event in which the request first arrived, and the `commit` that the node had announced by then.
    pub event: usize,
    pub commit: usize,
    /// True if the node has neither answered nor crashed since.
    pub is_waiting: bool,
    /// The events in which the node forwarded the request, and in which it promised that the request has no effect.
    pub forwarded: Option<usize>,
    pub refused: Option<usize>,
    /// True if the request has arrived twice. The node may then refuse one copy and accept the other.
    pub is_repeated: bool,
}

/// A request that the node has sent to a peer as its own, and the replies.
struct Relay {
    body: Value,
    event: usize,
    replies: Vec<Value>,
}

#[derive(Default)]
pub(super) struct Ledger {
    /// True in the lab `raft-snapshots`, where a store keeps only the last request of each client.
    pub has_snapshots: bool,
    pub requests: BTreeMap<RequestId, Request>,
    /// What peers have forwarded to this node.
    forwarded: BTreeMap<RequestId, Vec<Op>>,
    /// Keyed by peer and `msg_id`.
    relays: BTreeMap<RequestId, Relay>,
    /// The `op` of every entry in an `append` to or from this node, and the first event that carried the entry.
    ops: BTreeMap<LogEnd, (Option<Op>, usize)>,
    places: BTreeMap<RequestId, Vec<LogEnd>>,
    /// Keyed by index: an entry that the `commit` of an `append` covered although that `append` did not confirm the
    /// entry, and the event of that `append`.
    pub unconfirmed: BTreeMap<usize, (LogEnd, usize)>,
}

impl Ledger {
    pub(super) fn add_request(
        &mut self,
        message: &Message,
        event: usize,
        commit: usize,
    ) -> Option<RequestId> {
        let id = (message.src.clone(), message.body["msg_id"].as_u64()?);
        let request = Request {
            body: message.body.clone(),
            event,
            commit,
            is_waiting: true,
            forwarded: None,
            refused: None,
            is_repeated: false,
        };
        let known = self.requests.entry(id.clone());
        known
            .and_modify(|known| {
                known.is_waiting = true;
                known.is_repeated = true;
            })
            .or_insert(request);
        Some(id)
    }

    /// Records a request that the node sends to a peer. Returns the latest client request that it may be relaying.
    pub(super) fn add_relay(&mut self, message: &Message, event: usize) -> Option<RequestId> {
        let body = &message.body;
        let key = (message.dest.clone(), message.body["msg_id"].as_u64()?);
        self.relays.insert(key, Relay { body: body.clone(), event, replies: Vec::new() });
        let (id, request) = (self.requests.iter_mut())
            .filter(|(_, request)| {
                request.is_waiting
                    && request.forwarded.is_none()
                    && is_same_operation(&request.body, body)
            })
            .max_by_key(|(_, request)| request.event)?;
        request.forwarded = Some(event);
        Some(id.clone())
    }

    pub(super) fn add_relayed_reply(&mut self, message: &Message) {
        let key = message.in_reply_to().map(|msg_id| (message.src.clone(), msg_id));
        if let Some(relay) = key.and_then(|key| self.relays.get_mut(&key)) {
            relay.replies.push(message.body.clone());
        }
    }

    /// True if a peer gave this reply to the same operation, which the node relayed after the request arrived.
    pub(super) fn is_relayed(&self, request: &Request, reply: &Value) -> bool {
        let is_equal = |other: &Value| {
            ["type", "code", "value"].iter().all(|field| other[field] == reply[field])
        };
        self.relays.values().any(|relay| {
            relay.event > request.event
                && is_same_operation(&relay.body, &request.body)
                && relay.replies.iter().any(is_equal)
        })
    }

    /// The events that have shown entries of other terms at the index of this entry. The node may have kept one.
    pub(super) fn events_of_rivals(&self, entry: LogEnd) -> impl Iterator<Item = usize> {
        let rivals = self
            .ops
            .iter()
            .filter(move |(place, _)| place.index == entry.index && place.term != entry.term);
        rivals.map(|(_, (_, event))| *event)
    }

    /// The event of the latest entry that is not in the log, but that would have set this key to this value.
    pub(super) fn event_of_stale_write(
        &self,
        log: &Log,
        key: &Value,
        value: &Value,
    ) -> Option<usize> {
        self.ops.iter().rev().find_map(|(place, (op, event))| {
            let request = &op.as_ref()?.request;
            let written = request.get("value").or_else(|| request.get("to"))?;
            let is_stale = log.at(place.index) != Some(*place);
            (is_stale && request["key"] == *key && written == value).then_some(*event)
        })
    }

    pub(super) fn add_forwarded(&mut self, op: Op) {
        self.forwarded.entry(id_of(&op)).or_default().push(op);
    }

    pub(super) fn add_entries(&mut self, append: &Append, event: usize) {
        for (place, op) in append.places() {
            self.ops.entry(place).or_insert_with(|| {
                op.iter().for_each(|op| self.places.entry(id_of(op)).or_default().push(place));
                (op.cloned(), event)
            });
        }
    }

    /// The event of the first message that carried this entry, if any.
    pub(super) fn event_of(&self, place: LogEnd) -> Option<usize> {
        self.ops.get(&place).map(|(_, event)| *event)
    }

    pub(super) fn op_of(&self, place: LogEnd) -> Option<&Op> {
        self.ops.get(&place)?.0.as_ref()
    }

    pub(super) fn op_at(&self, log: &Log, index: usize) -> Option<&Op> {
        self.op_of(log.at(index)?)
    }

    /// The entries that hold this request, in the log of any node.
    pub(super) fn places(&self, id: &RequestId) -> &[LogEnd] {
        self.places.get(id).map_or(&[], Vec::as_slice)
    }

    /// True if this is the `op` for a request that a client has sent to the node with this name.
    pub(super) fn is_own(&self, op: &Op, name: &str) -> bool {
        let request = self.requests.get(&id_of(op));
        op.node == name && request.is_some_and(|request| has_fields(&op.request, &request.body))
    }

    pub(super) fn was_forwarded(&self, op: &Op) -> bool {
        self.forwarded.get(&id_of(op)).is_some_and(|ops| ops.iter().any(|sent| is_same(op, sent)))
    }

    /// True if the entry at this index is skipped, because an earlier one holds a later request of the same client.
    pub(super) fn is_superseded(&self, log: &Log, index: usize) -> bool {
        if !self.has_snapshots {
            return false;
        }
        let Some(op) = self.op_at(log, index) else { return false };
        let mut earlier = log.through(index).filter_map(|entry| self.op_of(entry));
        earlier.any(|other| other.client == op.client && id_of(other) > id_of(op))
    }

    /// The result of a request after these entries have been applied in order.
    pub(super) fn result(
        &self,
        entries: impl Iterator<Item = LogEnd>,
        request: &Value,
        skips_copies: bool,
    ) -> Value {
        let mut value = None;
        let mut applied = BTreeSet::new();
        let mut sessions = BTreeMap::new();
        for op in entries.filter_map(|entry| self.op_of(entry)) {
            if self.has_snapshots && skips_copies {
                let last = sessions.entry(&op.client).or_default();
                let msg_id = op.request["msg_id"].as_u64();
                if msg_id < *last {
                    continue;
                }
                *last = msg_id;
            }
            if op.request["key"] == request["key"] && (applied.insert(id_of(op)) || !skips_copies) {
                match op.request["type"].as_str() {
                    Some("write") => value = Some(&op.request["value"]),
                    Some("cas") if value == Some(&op.request["from"]) => {
                        value = Some(&op.request["to"]);
                    }
                    _ => {}
                }
            }
        }
        match (request["type"].as_str(), value) {
            (Some("write"), _) => json!({ "type": "write_ok" }),
            (_, None) => json!({ "type": "error", "code": code::KEY_DOES_NOT_EXIST }),
            (Some("read"), Some(value)) => json!({ "type": "read_ok", "value": value }),
            (_, Some(value)) if *value == request["from"] => json!({ "type": "cas_ok" }),
            _ => json!({ "type": "error", "code": code::PRECONDITION_FAILED }),
        }
    }
}

/// True if `object` has all fields of `expected`, with the same values.
pub(super) fn has_fields(object: &Value, expected: &Value) -> bool {
    expected.as_object().into_iter().flatten().all(|(field, value)| object[field] == *value)
}

fn is_same_operation(one: &Value, other: &Value) -> bool {
    ["type", "key", "value", "from", "to"].iter().all(|field| one[field] == other[field])
}

/// Fields that a program has added may get lost in another program, so they are not compared.
fn is_same(op: &Op, original: &Op) -> bool {
    (id_of(op), &op.node) == (id_of(original), &original.node)
        && is_same_operation(&op.request, &original.request)
}
