//! `dht`: a linearizable store whose nodes join while clients use it.
//!
//! The first planned request at a node is its `join`. Each planned request is followed by a few others, so that there
//! are values to hand over, and requests under way, when the next node joins.

use std::collections::BTreeMap;

use kernel::Rng;
use node_tester::{
    history::Operation,
    message::{Message, node_name},
    options::Options,
    verdict::Verdict,
    workloads::{
        CustomWorkload, Workload, WorkloadKind, lin_kv,
        replies::{FieldType, ReplyFields},
    },
};
use serde_json::{Value, json};

use super::ring::{Contact, RING_SIZE};
use crate::shared::store::{check_final_requests, is_answered, timeout_ns};

pub(super) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "dht",
    create: |options| Ok(Box::new(Dht::new(options))),
    invariants: None,
    reply_fields: ReplyFields::Only(&[("find", "owner", FieldType::Any)]),
    has_refusals: true,
});

const KEY_COUNT: u64 = 8;
const KEY_SPACING: u64 = RING_SIZE / KEY_COUNT;
const FOLLOW_UPS: u64 = 4;

struct Dht {
    options: Options,
    /// The nodes that have been sent a `join`.
    contacts: BTreeMap<usize, Contact>,
    /// The first node, and those that have answered their `join`.
    members: Vec<usize>,
    /// The next requests of each client, in reverse order.
    planned: BTreeMap<usize, Vec<Value>>,
    final_read_counts: BTreeMap<usize, u64>,
}

fn draw_request(value: u64, rng: &mut Rng) -> Value {
    let key = rng.below(KEY_COUNT) * KEY_SPACING;
    match rng.below(6) {
        0 => json!({ "type": "find", "key": key }),
        1 | 2 => json!({ "type": "read", "key": key }),
        _ => json!({ "type": "write", "key": key, "value": value }),
    }
}

impl Dht {
    fn new(options: &Options) -> Self {
        Self {
            options: options.clone(),
            contacts: BTreeMap::new(),
            members: Vec::new(),
            planned: BTreeMap::new(),
            final_read_counts: BTreeMap::new(),
        }
    }

    fn join(&mut self, node: usize, rng: &mut Rng) -> Value {
        // A quarter of the nodes are positioned exactly on a key.
        let mut position = rng.below(4 * KEY_COUNT) * KEY_SPACING / 4;
        while self.contacts.values().any(|contact| contact.position == position) {
            position = (position + 1) % RING_SIZE;
        }
        let via = rng.pick(&self.members).map(|member| self.contacts[member].to_json());
        if via.is_none() {
            self.members.push(node);
        }
        self.contacts.insert(node, Contact::new(&node_name(node), position));
        json!({ "type": "join", "position": position, "via": via })
    }
}

impl Workload for Dht {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        let node = client % self.options.node_count;
        let value = number * (FOLLOW_UPS + 1);
        self.planned.insert(
            client,
            (1..=FOLLOW_UPS).rev().map(|offset| draw_request(value + offset, rng)).collect(),
        );
        if self.contacts.contains_key(&node) {
            draw_request(value, rng)
        } else {
            self.join(node, rng)
        }
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        if !is_answered(&self.options, operation) || operation.is_final {
            return None;
        }
        if operation.kind() == "join" && !self.members.contains(&operation.node) {
            self.members.push(operation.node);
        }
        self.planned.get_mut(&operation.client)?.pop()
    }

    /// Writes are never duplicated, because the protocol gives an owner no way to recognise a duplicate.
    fn may_copy(&self, message: &Message) -> bool {
        message.kind() != "write"
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    /// The first client of each node that was told to join reads all keys.
    fn final_request(&mut self, client: usize) -> Option<Value> {
        let count = self.final_read_counts.entry(client).or_default();
        *count += 1;
        (self.contacts.contains_key(&client) && *count <= KEY_COUNT)
            .then(|| json!({ "type": "read", "key": (*count - 1) * KEY_SPACING }))
    }

    fn timeout_ns(&self) -> u64 {
        timeout_ns(&self.options)
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let mut verdict = lin_kv::check(&self.options, history);
        verdict.violation =
            verdict.violation.or_else(|| check_final_requests(&self.options, history));
        verdict
    }
}
