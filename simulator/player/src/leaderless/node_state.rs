//! [`StoreNodeState`]: what a node of the leaderless store has at one moment.

use dynamo::{DynamoMachine, Key, Object, Query, QueryResult, Status, Value as StoredValue};
use kernel::{NodeId, ReadView, StateMachine, Wire};
use serde_json::{Value, json};

/// The state of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StoreNodeState {
    /// The position of the key that the picture shows.
    pub(crate) shown_key: usize,
    /// The node's state for each key of the run.
    pub(crate) keys: Vec<KeyState>,
    /// The members that the node suspects to be unreachable.
    pub(crate) suspects: Vec<NodeId>,
}

/// What a node stores for a key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeyState {
    pub(crate) name: String,
    /// The nodes that store the key.
    pub(crate) replicas: Vec<NodeId>,
    /// The values here: none, one, or several siblings.
    pub(crate) values: Vec<u64>,
    /// True if this node is not a replica, and keeps the values as a hint for unreachable replicas.
    pub(crate) is_hint: bool,
    /// The replicas that do not have these values yet.
    pub(crate) kept_for: Vec<NodeId>,
}

impl StoreNodeState {
    /// `has_values` tells whether another node stores all the given values for the key at a given index.
    pub(super) fn new(
        status: &Status,
        view: &ReadView,
        keys: &[Key],
        shown_key: usize,
        has_values: impl Fn(NodeId, usize, &[u64]) -> bool,
    ) -> Self {
        let suspects = status.members.iter().filter(|member| member.is_suspected);
        let suspects: Vec<NodeId> = suspects.map(|member| member.node).collect();
        let objects = read_objects(view, keys);
        let key_state = |(position, key): (usize, &Key)| {
            let mut replicas = status.ring.replicas(key.partition(), status.replicas).to_vec();
            replicas.sort_unstable();
            let object = objects.iter().find(|(found, _)| found == key).map(|(_, object)| object);
            let values = object.map(values_of).unwrap_or_default();
            let is_hint = !values.is_empty() && !replicas.contains(&status.me.node);
            let lacks_values = |node: &&NodeId| is_hint && !has_values(**node, position, &values);
            let kept_for = replicas.iter().filter(lacks_values).copied().collect();
            let name = String::from_utf8_lossy(&key.name).into_owned();
            KeyState { name, replicas, values, is_hint, kept_for }
        };
        Self { shown_key, keys: keys.iter().enumerate().map(key_state).collect(), suspects }
    }

    /// What the node stores for a key.
    pub(crate) fn key(&self, name: &[u8]) -> Option<&KeyState> {
        self.keys.iter().find(|key| key.name.as_bytes() == name)
    }

    pub(crate) fn to_json(&self) -> Value {
        let numbers = |nodes: &[NodeId]| nodes.iter().map(|node| node.0).collect::<Vec<_>>();
        let key = |key: &KeyState| {
            json!({
                "name": key.name,
                "replicas": numbers(&key.replicas),
                "values": key.values,
                "isHint": key.is_hint,
                "keptFor": numbers(&key.kept_for),
            })
        };
        json!({
            "shown": self.shown_key,
            "keys": self.keys.iter().map(key).collect::<Vec<_>>(),
            "suspects": numbers(&self.suspects),
        })
    }
}

fn read_objects(view: &ReadView, keys: &[Key]) -> Vec<(Key, Object)> {
    let query = Query::Objects(keys.to_vec()).to_bytes();
    let result = DynamoMachine::query(view, query).ok().map(QueryResult::from_bytes);
    match result {
        Some(Ok(QueryResult::Objects(objects))) => objects,
        other => panic!("the tables respond with {other:?}"),
    }
}

/// The values of a register. In a simulation, each begins with the number of the change that has written it.
fn values_of(object: &Object) -> Vec<u64> {
    let StoredValue::Register(siblings) = &object.value else { return Vec::new() };
    let number =
        |bytes: &kernel::Bytes| bytes.first_chunk().map(|number| u64::from_le_bytes(*number));
    let mut values: Vec<u64> = siblings.values().filter_map(number).collect();
    values.sort_unstable();
    values
}
