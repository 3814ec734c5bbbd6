//! Explains what a node of the hash table does: turns its input, the datagrams that it sends, and the changes of its
//! routing table and its lookups into sentences.

use clusters::dht::{HandledInput, Trial};
use dht::{
    Id, Outcome,
    contact::Contact,
    krpc::{self, Body, Message, Method, Query},
    lookup::ContactState,
    node::LookupKind,
};
use kernel::{Datagram, Effect, Endpoint, Input, NodeId, Wire};

use super::node_state::{DhtNodeState, LookupState, short_id, target_name};
use crate::{
    explanation::{Explanation, Sentence},
    sentences::hash_table as sentences,
};

/// An input that a node has handled, with the node's state before and after it.
struct Change<'a> {
    handled: &'a HandledInput,
    before: &'a DhtNodeState,
    after: &'a DhtNodeState,
    trial: &'a Trial,
}

/// Explains an input and its effects.
pub(super) fn explain(
    handled: &HandledInput,
    before: &DhtNodeState,
    after: &DhtNodeState,
    trial: &Trial,
) -> Vec<Explanation> {
    let change = Change { handled, before, after, trial };
    if trial.is_hostile(handled.node) {
        return change.explain_false_reply().into_iter().collect();
    }
    let mut explanations = Vec::new();
    match &handled.input {
        Input::Message { from, message } => {
            let from = Endpoint::from_node_id(from.node);
            if let (Some(from), Some(message)) = (from, krpc::decode(&message.0)) {
                explanations.extend(change.explain_message(from, &message));
            }
        }
        Input::Timeout => explanations.extend(change.explain_maintenance()),
        _ => {}
    }
    explanations.extend(change.explain_lookups());
    explanations.extend(change.explain_removals());
    explanations
}

/// `5, 7, 9`
fn join_nodes(nodes: impl IntoIterator<Item = NodeId>) -> String {
    nodes.into_iter().map(|node| node.to_string()).collect::<Vec<_>>().join(", ")
}

impl Change<'_> {
    /// A sentence about this node, whose number is the first value.
    fn explanation(&self, sentence: &'static Sentence, values: &[&dyn ToString]) -> Explanation {
        let node: &dyn ToString = &self.handled.node;
        Explanation::new(sentence, &[&[node], values].concat())
    }

    fn node_name(&self, endpoint: Endpoint) -> String {
        self.trial
            .node_number(endpoint)
            .map_or_else(|| endpoint.to_string(), |node| node.to_string())
    }

    /// The messages that the node sends, decoded.
    fn sent_messages(&self) -> impl Iterator<Item = (Endpoint, Message<'_>)> {
        self.handled.effects.iter().filter_map(|effect| match effect {
            Effect::Send { to, message, .. } => {
                Some((Endpoint::from_node_id(*to)?, krpc::decode(&message.0)?))
            }
            _ => None,
        })
    }

    /// The nodes to which it sends a query of this kind.
    fn queried_nodes(&self, is_wanted: impl Fn(&Method<'_>) -> bool) -> Vec<NodeId> {
        let queries = self.sent_messages().filter(|(_, message)| {
            matches!(&message.body, Body::Query { query: Ok(query), .. } if is_wanted(&query.method))
        });
        queries.filter_map(|(to, _)| self.trial.node_number(to)).collect()
    }

    /// Explains the reply of a hostile node.
    fn explain_false_reply(&self) -> Option<Explanation> {
        let Input::Message { from, message: Datagram(bytes) } = &self.handled.input else {
            return None;
        };
        let from = Endpoint::from_node_id(from.node)?;
        let is_query = matches!(krpc::decode(bytes)?.body, Body::Query { .. });
        is_query.then(|| self.explanation(&sentences::SENDS_FALSE_REPLY, &[&self.node_name(from)]))
    }

    fn explain_message(&self, from: Endpoint, message: &Message<'_>) -> Vec<Explanation> {
        match &message.body {
            Body::Query { query: Ok(query), .. } => {
                self.explain_query(from, message.transaction, query)
            }
            Body::Reply(_) => self.explain_reply(from),
            Body::Error { text, .. } => {
                let error = String::from_utf8_lossy(text);
                vec![self.explanation(&sentences::GETS_ERROR, &[&self.node_name(from), &error])]
            }
            Body::Query { .. } => Vec::new(),
        }
    }

    /// Explains how the node responds to a query.
    fn explain_query(
        &self,
        from: Endpoint,
        transaction: &[u8],
        query: &Query<'_>,
    ) -> Vec<Explanation> {
        let sender = self.node_name(from);
        let response = self.sent_messages().find(|(to, message)| {
            *to == from
                && message.transaction == transaction
                && !matches!(message.body, Body::Query { .. })
        });
        let mut explanations = Vec::new();
        match response.map(|(_, response)| response.body) {
            Some(Body::Reply(reply)) => {
                let nodes = Contact::parse_list(reply.nodes);
                let nodes: Vec<NodeId> =
                    nodes.filter_map(|node| self.trial.node_number(node.endpoint)).collect();
                explanations.push(match &query.method {
                    Method::Put(put) => {
                        let key = self.target_name(put.target());
                        self.explanation(&sentences::STORES_VALUE, &[&key, &sender])
                    }
                    Method::Get { target, .. } if reply.value.is_some() => {
                        let key = self.target_name(*target);
                        self.explanation(&sentences::SENDS_VALUE, &[&key, &sender])
                    }
                    Method::FindNode { target, .. }
                    | Method::Get { target, .. }
                    | Method::GetPeers { info_hash: target, .. }
                        if !nodes.is_empty() =>
                    {
                        let target = self.target_name(*target);
                        let nodes = join_nodes(nodes);
                        self.explanation(&sentences::SENDS_NODES, &[&sender, &target, &nodes])
                    }
                    _ => self.explanation(&sentences::RESPONDS_TO_PING, &[&sender]),
                });
            }
            Some(Body::Error { text, .. }) => {
                let error = String::from_utf8_lossy(text).into_owned();
                explanations.push(self.explanation(&sentences::REJECTS_QUERY, &[&sender, &error]));
            }
            _ => {}
        }
        if !self.queried_nodes(|method| matches!(method, Method::Ping)).is_empty() {
            explanations.push(self.explanation(&sentences::PINGS_BACK, &[&sender]));
        }
        explanations
    }

    /// Explains what the node does after a reply, apart from its lookups.
    fn explain_reply(&self, from: Endpoint) -> Vec<Explanation> {
        let sender = self.node_name(from);
        let number = self.trial.node_number(from);
        let is_new = number.is_some_and(|node| !self.before.contacts.contains(&node));
        let mut explanations = Vec::new();
        if is_new && number.is_some_and(|node| self.after.contacts.contains(&node)) {
            explanations.push(self.explanation(&sentences::ADDS_CONTACT, &[&sender]));
        }
        let is_offer = |method: &Method<'_>| matches!(method, Method::Get { want, .. } if !want.n4);
        if !self.queried_nodes(is_offer).is_empty() {
            explanations.push(self.explanation(&sentences::OFFERS_VALUE, &[&sender]));
        }
        let is_copy = self.after.lookups.iter().all(|lookup| !lookup.is_storing);
        if is_copy && !self.queried_nodes(|method| matches!(method, Method::Put(_))).is_empty() {
            explanations.push(self.explanation(&sentences::COPIES_VALUE, &[&sender]));
        }
        if explanations.is_empty() {
            explanations.push(self.explanation(&sentences::RECEIVES_RESPONSE, &[&sender]));
        }
        explanations
    }

    /// Explains what the node does when its timer fires, apart from its lookups.
    fn explain_maintenance(&self) -> Vec<Explanation> {
        let mut explanations = Vec::new();
        let mut bootstrap_nodes =
            self.queried_nodes(|method| matches!(method, Method::FindNode { .. }));
        // The node may have been given the same address several times.
        bootstrap_nodes.sort_unstable();
        bootstrap_nodes.dedup();
        if self.after.contacts.is_empty()
            && self.after.lookups.is_empty()
            && !bootstrap_nodes.is_empty()
        {
            let nodes = join_nodes(bootstrap_nodes);
            explanations.push(self.explanation(&sentences::JOINS_NETWORK, &[&nodes]));
        }
        let pinged_nodes = self.queried_nodes(|method| matches!(method, Method::Ping));
        if !pinged_nodes.is_empty() {
            let nodes = join_nodes(pinged_nodes);
            explanations.push(self.explanation(&sentences::PINGS_SILENT_NODES, &[&nodes]));
        }
        explanations
    }

    /// Explains which lookups have started, continued or ended.
    fn explain_lookups(&self) -> Vec<Explanation> {
        let mut explanations = Vec::new();
        for lookup in &self.after.lookups {
            match self.before.lookups.iter().find(|before| before.number == lookup.number) {
                Some(before) => explanations.extend(self.explain_progress(before, lookup)),
                None => explanations.push(self.explain_start(lookup)),
            }
        }
        let has_ended = |lookup: &&LookupState| {
            self.after.lookups.iter().all(|after| after.number != lookup.number)
        };
        let ended = self.before.lookups.iter().filter(has_ended);
        explanations.extend(ended.filter_map(|lookup| self.explain_end(lookup)));
        explanations
    }

    fn explain_start(&self, lookup: &LookupState) -> Explanation {
        let queried = join_nodes(lookup.nodes_in(ContactState::Queried));
        let name = &lookup.target_name;
        let id = short_id(lookup.target);
        match lookup.kind {
            LookupKind::Nodes if lookup.target == self.after.id => {
                self.explanation(&sentences::LOOKS_UP_NEIGHBOURS, &[&queried])
            }
            LookupKind::Nodes => self.explanation(&sentences::REFRESHES_BUCKET, &[&id, &queried]),
            LookupKind::Store if !lookup.is_requested => {
                self.explanation(&sentences::REPUBLISHES_VALUE, &[name, &queried])
            }
            LookupKind::Store | LookupKind::Announce => {
                self.explanation(&sentences::STARTS_TO_STORE, &[name, &id, &queried])
            }
            LookupKind::Value | LookupKind::Peers => {
                self.explanation(&sentences::STARTS_LOOKUP, &[name, &id, &queried])
            }
        }
    }

    fn explain_progress(&self, before: &LookupState, lookup: &LookupState) -> Vec<Explanation> {
        let newly_in = |state| {
            let earlier: Vec<NodeId> = before.nodes_in(state).collect();
            join_nodes(lookup.nodes_in(state).filter(|node| !earlier.contains(node)))
        };
        let silent = newly_in(ContactState::Failed);
        let queried = newly_in(ContactState::Queried);
        let mut explanations = Vec::new();
        if !silent.is_empty() {
            explanations.push(self.explanation(&sentences::QUERY_TIMES_OUT, &[&silent]));
        }
        if !queried.is_empty() {
            let name = &lookup.target_name;
            explanations.push(self.explanation(&sentences::CONTINUES_LOOKUP, &[name, &queried]));
        }
        if lookup.is_storing && !before.is_storing {
            let name = &lookup.target_name;
            let receivers =
                join_nodes(self.queried_nodes(|method| matches!(method, Method::Put(_))));
            explanations.push(self.explanation(&sentences::SENDS_PUTS, &[name, &receivers]));
            if self.after.values != self.before.values {
                explanations.push(self.explanation(&sentences::STORES_VALUE_ITSELF, &[name]));
            }
        }
        explanations
    }

    fn explain_end(&self, lookup: &LookupState) -> Option<Explanation> {
        let outcome = self.handled.effects.iter().find_map(|effect| match effect {
            Effect::Response { response, .. } if lookup.is_requested => {
                Outcome::from_bytes(response.clone()).ok()
            }
            _ => None,
        });
        let name = &lookup.target_name;
        Some(match outcome {
            Some(Outcome::Found(Some(_))) => self.explanation(&sentences::FINDS_VALUE, &[name]),
            Some(Outcome::Found(None)) => self.explanation(&sentences::FINDS_NOTHING, &[name]),
            Some(Outcome::Stored { copies, .. }) => {
                self.explanation(&sentences::HAS_STORED_VALUE, &[name, &copies])
            }
            _ if lookup.kind == LookupKind::Nodes && lookup.target == self.after.id => {
                self.explanation(&sentences::FINDS_NEIGHBOURS, &[&self.after.contacts.len()])
            }
            _ => return None,
        })
    }

    /// Explains which contacts the node no longer shares with other nodes.
    fn explain_removals(&self) -> Option<Explanation> {
        let is_removed = |node: &NodeId| !self.after.contacts.contains(node);
        let removed: Vec<NodeId> =
            self.before.contacts.iter().copied().filter(is_removed).collect();
        (!removed.is_empty())
            .then(|| self.explanation(&sentences::REMOVES_CONTACTS, &[&join_nodes(removed)]))
    }

    fn target_name(&self, target: Id) -> String {
        target_name(target, self.trial)
    }
}
