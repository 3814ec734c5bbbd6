//! [`DhtNodeState`]: the state of a node of the hash table at one moment, with the numbers of nodes and the names of
//! keys.

use clusters::dht::Trial;
use dht::{
    Dht, Id,
    lookup::ContactState,
    node::{LookupKind, LookupView},
};
use kernel::NodeId;
use serde_json::{Value, json};

/// The state of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DhtNodeState {
    pub(crate) id: Id,
    is_hostile: bool,
    /// The contacts in the node's routing table that it shares with other nodes.
    pub(crate) contacts: Vec<NodeId>,
    /// The values that it stores, each as `key=sequence number`.
    pub(crate) values: Vec<String>,
    pub(crate) lookups: Vec<LookupState>,
}

/// The state of a lookup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LookupState {
    pub(crate) number: u64,
    pub(crate) kind: LookupKind,
    /// True if a client has requested it; false for maintenance.
    pub(crate) is_requested: bool,
    pub(crate) is_storing: bool,
    pub(crate) target: Id,
    /// The name of the key, or the beginning of the id.
    pub(crate) target_name: String,
    /// The nodes that the lookup has discovered, nearest first, with the number of leading bits that each id shares
    /// with the target.
    pub(crate) nodes: Vec<(NodeId, ContactState, u32)>,
}

impl DhtNodeState {
    /// The state of a node that has just started.
    pub(super) const fn initial(id: Id) -> Self {
        Self {
            id,
            is_hostile: false,
            contacts: Vec::new(),
            values: Vec::new(),
            lookups: Vec::new(),
        }
    }

    pub(super) fn from_node(number: NodeId, node: &Dht, trial: &Trial) -> Self {
        let contacts =
            node.contacts().into_iter().filter_map(|contact| trial.node_number(contact.endpoint));
        let values = node.values().map(|(target, item)| {
            let sequence = item.signature.as_ref().map_or(0, |seal| seal.sequence);
            format!("{}={sequence}", target_name(target, trial))
        });
        Self {
            id: node.id(),
            is_hostile: trial.is_hostile(number),
            contacts: contacts.collect(),
            values: values.collect(),
            lookups: node.lookups().map(|view| LookupState::from_view(view, trial)).collect(),
        }
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({
            "id": short_id(self.id),
            "place": id_prefix(self.id),
            "isHostile": self.is_hostile,
            "knows": self.contacts.iter().map(|node| node.0).collect::<Vec<_>>(),
            "keeps": self.values,
            "quests": self.lookups.iter().map(LookupState::to_json).collect::<Vec<_>>(),
        })
    }
}

impl LookupState {
    fn from_view(view: LookupView<'_>, trial: &Trial) -> Self {
        let LookupView { number, kind, is_requested, is_storing, lookup } = view;
        let target = lookup.target();
        let nodes = lookup.candidates().filter_map(|(node, state)| {
            let shared_bits = node.id.shared_bits(target);
            Some((trial.node_number(node.endpoint)?, state, shared_bits))
        });
        let target_name = target_name(target, trial);
        let nodes = nodes.collect();
        Self { number, kind, is_requested, is_storing, target, target_name, nodes }
    }

    /// The nodes in this state.
    pub(super) fn nodes_in(&self, wanted: ContactState) -> impl Iterator<Item = NodeId> {
        let is_wanted = move |(_, state, _): &&(NodeId, ContactState, u32)| *state == wanted;
        self.nodes.iter().filter(is_wanted).map(|(node, ..)| *node)
    }

    fn to_json(&self) -> Value {
        let node = |(node, state, shared_bits): &(NodeId, ContactState, u32)| {
            let state = match state {
                ContactState::New => "heard",
                ContactState::Queried => "asked",
                ContactState::Replied => "answered",
                ContactState::Failed => "silent",
            };
            json!({ "id": node.0, "state": state, "sharedBits": shared_bits })
        };
        json!({
            "number": self.number,
            "wanted": self.target_name,
            "id": short_id(self.target),
            "place": id_prefix(self.target),
            "isUpkeep": !self.is_requested,
            "isStoring": self.is_storing,
            "nodes": self.nodes.iter().map(node).collect::<Vec<_>>(),
        })
    }
}

/// The name of the key that is stored under an id, or the beginning of the id.
pub(super) fn target_name(target: Id, trial: &Trial) -> String {
    trial.key_name(target).unwrap_or_else(|| short_id(target))
}

/// The first bits of an id in binary, which makes distances visible: `01101001`.
pub(super) fn short_id(id: Id) -> String {
    format!("{:08b}", id.0[0])
}

/// The first 32 bits of an id: its position on the ring of all ids.
fn id_prefix(id: Id) -> u32 {
    u32::from_be_bytes(*id.0.first_chunk().expect("an id has 160 bits"))
}
