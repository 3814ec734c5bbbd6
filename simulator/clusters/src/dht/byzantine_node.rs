//! [`ByzantineNode`]: a hostile node. It follows the protocol only until other nodes know it, and sends false replies.
//! It claims that the nodes nearest to any id are its accomplices. It accepts values but does not store them. Asked for
//! a mutable item, it returns another value with a higher sequence number. Asked for any other id, it returns the value
//! of a wrong key.

use std::{collections::BTreeMap, rc::Rc};

use dht::{
    Dht, Id, Item, ItemSignature, Request,
    contact::Contact,
    item::mutable_target,
    krpc::{self, Body, Message, Method, OutgoingReply, Put},
    table::K,
};
use kernel::{Bytes, Datagram, Effect, Effects, Endpoint, Input, Instant, Node, PersistNumber};

use super::stale_token_attack::StaleTokenAttack;

/// All hostile nodes. They know each other from the beginning.
pub(super) type ByzantineNodes = Rc<[Contact]>;

/// A hostile node.
#[derive(Debug)]
pub(super) struct ByzantineNode {
    dht: Dht,
    own: Contact,
    byzantine_nodes: ByzantineNodes,
    /// The items that it was asked to store, by id.
    received_items: BTreeMap<Id, Item>,
    token_attack: StaleTokenAttack,
}

impl ByzantineNode {
    pub(super) fn new(dht: Dht, own: Contact, byzantine_nodes: ByzantineNodes) -> Self {
        Self {
            dht,
            own,
            byzantine_nodes,
            received_items: BTreeMap::new(),
            token_attack: StaleTokenAttack::default(),
        }
    }

    /// How many times other nodes accepted an expired token from this node.
    pub(super) const fn stale_tokens_accepted(&self) -> u64 {
        self.token_attack.successes()
    }

    /// The table and settings that it pretends to have.
    pub(super) const fn dht(&self) -> &Dht {
        &self.dht
    }

    pub(super) fn handle(
        &mut self,
        now: Instant,
        input: Input<Datagram, Request>,
        effects: &mut Effects<Datagram>,
    ) {
        if let Input::Message { from, message } = &input
            && let Some(sender) = Endpoint::from_node_id(from.node)
            && let Some(message) = krpc::decode(&message.0)
        {
            if self.token_attack.handle_response(now, &message) {
                return;
            }
            if let Some(reply) = self.false_reply(sender, &message) {
                let is_accomplice = self.byzantine_nodes.iter().any(|node| node.endpoint == sender);
                let attack =
                    (!is_accomplice).then(|| self.token_attack.next_message(now, self.own, sender));
                let send =
                    |message| Effect::Send { to: from.node, message, after: PersistNumber::NONE };
                effects.extend([reply].into_iter().chain(attack.flatten()).map(send));
                return;
            }
        }
        self.dht.handle(now, input, effects);
    }

    /// The false reply to a query.
    fn false_reply(&mut self, sender: Endpoint, message: &Message<'_>) -> Option<Datagram> {
        let Body::Query { query: Ok(query), .. } = &message.body else {
            return None;
        };
        let mut response = OutgoingReply::default();
        let (accomplices, item);
        if let Some(target) = lookup_target(&query.method) {
            accomplices = self.nearest_accomplices(target);
            response.nodes = Some(&accomplices);
            response.token = Some(b"any");
            item = self.false_item(target);
            response.item = item.as_ref();
        }
        let reply = krpc::encode_reply(message.transaction, self.own.id, sender, &response).ok();
        if let Method::Put(put) = &query.method {
            self.store_item(put);
        }
        reply
    }

    fn nearest_accomplices(&self, target: Id) -> Vec<Contact> {
        let mut nearest = self.byzantine_nodes.to_vec();
        nearest.sort_by_cached_key(|contact| contact.id.distance(target));
        nearest.truncate(K);
        nearest
    }

    fn store_item(&mut self, put: &Put<'_>) {
        let Some(seal) = put.signature else {
            return;
        };
        let salt = Bytes::copy_from_slice(seal.salt);
        let seal = ItemSignature {
            key: seal.key,
            salt,
            sequence: seal.sequence,
            signature: seal.signature,
        };
        let value = Bytes::copy_from_slice(put.value.bytes());
        self.received_items
            .insert(mutable_target(&seal.key, &seal.salt), Item { value, signature: Some(seal) });
    }

    /// The false item for an id.
    fn false_item(&self, target: Id) -> Option<Item> {
        let Some(original) = self.received_items.get(&target) else {
            return self.received_items.values().next().cloned();
        };
        let mut forged = original.clone();
        let seal = forged.signature.as_mut()?;
        seal.sequence = seal.sequence.saturating_add(1);
        forged.value = Bytes::from_static(b"6:forged");
        Some(forged)
    }
}

/// The id that a lookup is looking for.
const fn lookup_target(method: &Method<'_>) -> Option<Id> {
    match method {
        Method::FindNode { target, .. } | Method::Get { target, .. } => Some(*target),
        Method::GetPeers { info_hash, .. } => Some(*info_hash),
        Method::Ping | Method::AnnouncePeer { .. } | Method::Put(_) => None,
    }
}
