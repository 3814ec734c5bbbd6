//! A key that grows by merging, until it is larger than any entry of a log.
//!
//! ```text
//!   all links are cut ─▶ each node accepts two large values ─▶ links heal, stand-ins hand them over ─▶ again
//!   then: one value is deleted ─▶ a read shows all others ─▶ a change with its context replaces them
//! ```
//! A replica refuses values when the key is full. A fallback node does not store the key, so it accepts more values in
//! each round, until the key is oversized.

use std::collections::BTreeSet;

use dynamo::{
    Change, Dynamo, DynamoMachine, Key, Kind, OVERGROWN_BYTES, Object, Query, QueryResult, Quorum,
    Request, Response, Ring, node::SUSPECT_AFTER,
};
use engine::{Finding, LeaderlessNetwork, LinkAction};
use kernel::{Bytes, NodeId, StateMachine, Wire};

use super::{SECOND, clients, history::History};

/// A size that does not fit into a log entry.
pub(super) const BEYOND_AN_ENTRY_BYTES: usize = 4_500_000;

const VALUE_BYTES: usize = 250_000;

/// How long a request or a handoff may take when there are no faults.
const WAIT_NS: u64 = 60 * SECOND;

const KEY: Key = Key { kind: Kind::Register, name: Bytes::from_static(b"growing") };

/// A cluster without faults, in which all nodes run and no keys move.
pub(super) struct HealthyCluster<'a> {
    pub(super) network: &'a mut LeaderlessNetwork<Dynamo, DynamoMachine>,
    pub(super) nodes: &'a [NodeId],
    /// N: how many nodes store each key.
    pub(super) replicas: u8,
}

impl HealthyCluster<'_> {
    /// Grows a key to `bytes` bytes, or until all nodes refuse further writes. Checks that the key can be read, and
    /// that `repair` replaces all its values. Returns the size that the key reached. There must be more nodes than
    /// replicas.
    pub(super) fn check_growth(&mut self, bytes: usize, repair: Change) -> Result<usize, Finding> {
        let mut written = BTreeSet::new();
        let mut ids = 1..;
        let mut first = None;
        while written.len() * VALUE_BYTES < bytes {
            let before = written.len();
            self.act_on_all_links(LinkAction::Cut);
            self.run_for(SUSPECT_AFTER.as_secs() * SECOND + SECOND);
            for (node, id) in self.nodes.repeat(2).into_iter().zip(&mut ids) {
                let change = clients::addition(KEY.kind, id, VALUE_BYTES);
                let quorum = Quorum { nodes: 1, is_strict: false };
                let request = Request::Change { key: KEY, change, seen: None, quorum };
                if let Ok(object) = self.ask(node, request) {
                    written.insert(id);
                    first.get_or_insert_with(|| (id, object.context()));
                }
            }
            self.act_on_all_links(LinkAction::Heal);
            if written.len() * VALUE_BYTES < OVERGROWN_BYTES {
                self.wait_for_hand_off()?;
            } else {
                self.run_for(5 * SECOND);
            }
            if written.len() == before {
                break;
            }
        }
        let quorum = Quorum { nodes: self.replicas, is_strict: true };
        let node = self.stand_ins()[0];
        let grown_bytes = written.len() * VALUE_BYTES;
        // Delete one value. All remaining values are then sent to each replica at once, and must be written to its log.
        let (deleted, seen) = first.expect("a node that is cut off accepts a write");
        written.remove(&deleted);
        let change = Change::Delete;
        let seen = Some(seen);
        self.ask(node, Request::Change { key: KEY, change, seen, quorum })?;
        let object = self.ask(node, Request::Read { key: KEY, quorum })?;
        expect_values(&object, &written)?;
        let remaining = if repair == Change::Delete { 0 } else { 1 };
        let seen = Some(object.context());
        self.ask(node, Request::Change { key: KEY, change: repair, seen, quorum })?;
        let object = self.ask(node, Request::Read { key: KEY, quorum })?;
        expect_values(&object, &(0..remaining).collect())?;
        self.wait_for_hand_off()?;
        Ok(grown_bytes)
    }

    /// Sends a request, and returns its object.
    pub(super) fn ask(&mut self, node: NodeId, request: Request) -> Result<Object, Finding> {
        let kind = request.key().expect("the request has a key").kind;
        let ticket = self.network.request(node, request).expect("the node runs");
        let end_ns = self.network.now_ns() + WAIT_NS;
        let mut ended = std::iter::from_fn(|| self.network.run_until(end_ns));
        let response = ended.find(|(ended, _)| *ended == ticket).and_then(|(_, response)| response);
        match response.map(Response::from_bytes) {
            Some(Ok(Response::Done { object, .. })) => {
                Ok(object.unwrap_or_else(|| Object::new(kind)))
            }
            other => Err(Finding::liveness(format!("a request to {node} ends with {other:?}"))),
        }
    }

    pub(super) fn run_for(&mut self, time_ns: u64) {
        let end_ns = self.network.now_ns() + time_ns;
        while self.network.run_until(end_ns).is_some() {}
    }

    pub(super) fn act_on_all_links(&mut self, action: LinkAction) {
        let from = |one: NodeId| self.nodes.iter().map(move |other| (one, *other));
        let links = self.nodes.iter().copied().flat_map(from).filter(|(one, other)| one != other);
        self.network.act_on_links(action, &links.collect::<Vec<_>>());
    }

    fn stand_ins(&self) -> Vec<NodeId> {
        let ring = Ring::new(self.nodes.iter().copied());
        let replicas = ring.replicas(KEY.partition(), usize::from(self.replicas));
        self.nodes.iter().copied().filter(|node| !replicas.contains(node)).collect()
    }

    fn wait_for_hand_off(&mut self) -> Result<(), Finding> {
        let end_ns = self.network.now_ns() + WAIT_NS;
        for node in self.stand_ins() {
            while self.has_key(node) {
                if self.network.now_ns() >= end_ns {
                    return Err(Finding::liveness(format!("a large key remains on node {node}")));
                }
                self.run_for(SECOND);
            }
        }
        Ok(())
    }

    fn has_key(&mut self, node: NodeId) -> bool {
        let view = self.network.tables(node).expect("the node runs");
        let result = DynamoMachine::query(&view, Query::Hashes(vec![KEY]).to_bytes());
        result.expect("a map can be read") != QueryResult::Keys(Vec::new()).to_bytes()
    }
}

fn expect_values(object: &Object, expected: &BTreeSet<u64>) -> Result<(), Finding> {
    let shown = History::seen(object);
    if shown == *expected {
        return Ok(());
    }
    Err(Finding::safety(format!("a key that has grown by merging has {shown:?}, not {expected:?}")))
}

/// A write that replaces all values with a single value numbered 0.
pub(super) fn small_write() -> Change {
    clients::addition(KEY.kind, 0, size_of::<u64>())
}
