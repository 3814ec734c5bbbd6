//! Coordinates reads and changes. Any node can coordinate a read. A change is coordinated by a replica of its key,
//! because the new version must include all earlier versions from the same actor. A node that cannot reach any replica
//! coordinates the change itself, as a fallback.

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    vec,
    vec::Vec,
};

use kernel::{Effect, Effects, Instant, NodeId, PersistNumber, Refusal, Ticket, Wire};

use super::{
    Dynamo, Question,
    operation::{Operation, Purpose, Requester, TIMEOUT, WIDEN_AFTER},
    send,
};
use crate::{
    command::Command,
    context::Context,
    key::Key,
    message::{Message, OperationId},
    object::{OBJECT_BYTES_MAX, Object},
    query::Query,
    request::{Quorum, Request, Response},
    value::{Change, FORMAT_10, Kind, Rules},
};

/// A change that has not been applied yet.
#[derive(Clone, Debug)]
pub(super) struct PendingChange {
    pub(super) requester: Requester,
    pub(super) key: Key,
    pub(super) change: Change,
    pub(super) seen: Option<Context>,
    pub(super) quorum: Quorum,
    pub(super) wall_ms: u64,
    /// True once all members have been asked for the updates in the client's context.
    pub(super) asks_all: bool,
}

impl Dynamo {
    pub(super) fn handle_request(
        &mut self,
        now: Instant,
        ticket: Ticket,
        request: Request,
        wall_ms: u64,
        effects: &mut Effects<Message>,
    ) {
        let requester = Requester::Client(ticket);
        let (key, change, seen, quorum) = match request {
            Request::Read { key, quorum } => {
                self.start_read(now, requester, key, quorum, effects);
                return;
            }
            Request::Admin(request) => {
                self.handle_admin(now, ticket, request, effects);
                return;
            }
            Request::List(scan, needed) => {
                self.start_listing(now, ticket, scan, needed, effects);
                return;
            }
            Request::Query(query) => {
                self.handle_query(ticket, &query, effects);
                return;
            }
            Request::Change { key, change, seen, quorum } => (key, change, seen, quorum),
        };
        if seen.as_ref().is_some_and(|seen| !seen.is_plausible(wall_ms)) {
            let text = "the context contains updates that cannot exist: pass back the context of a response";
            let refusal = Refusal::InvalidChange(text.into());
            effects.push(Effect::Refused { ticket, refusal });
            return;
        }
        // An addition must not wait for the updates in its client's context, which may be on the other side of a
        // partition.
        let seen = if change.only_adds() { None } else { seen };
        let change =
            PendingChange { requester, key, change, seen, quorum, wall_ms, asks_all: false };
        self.route_change(now, change, effects);
    }

    fn start_read(
        &mut self,
        now: Instant,
        requester: Requester,
        key: Key,
        quorum: Quorum,
        effects: &mut Effects<Message>,
    ) {
        let id = self.start_operation(now, requester, Purpose::Read, key, quorum);
        self.ask_next_nodes(now, id, effects);
    }

    pub(super) fn ask_next_nodes(
        &mut self,
        now: Instant,
        id: OperationId,
        effects: &mut Effects<Message>,
    ) {
        for node in self.nodes_for(now, &self.operations[&id]) {
            self.ask_node(id, node, effects);
        }
    }

    /// Replaces a node that has declined to store a change by asking another node.
    pub(super) fn replace_node(
        &mut self,
        now: Instant,
        id: OperationId,
        node: NodeId,
        effects: &mut Effects<Message>,
    ) {
        let Some(operation) = self.operations.get_mut(&id) else { return };
        if !operation.has_participant(node) && operation.asked.remove(&node).is_some() {
            operation.declined.insert(node);
            self.ask_next_nodes(now, id, effects);
            self.check_operation(now, id, effects);
        }
    }

    pub(super) fn start_operation(
        &mut self,
        now: Instant,
        requester: Requester,
        purpose: Purpose,
        key: Key,
        quorum: Quorum,
    ) -> OperationId {
        let id = self.next_operation();
        let next_at = now.after(WIDEN_AFTER);
        self.timers.insert((next_at, id));
        let operation = Operation {
            requester,
            purpose,
            key,
            quorum,
            asked: BTreeMap::new(),
            declined: BTreeSet::new(),
            participants: Vec::new(),
            object: None,
            next_at,
            deadline: now.after(TIMEOUT),
            is_late: false,
            has_responded: false,
            deletion: None,
        };
        self.operations.insert(id, operation);
        id
    }

    /// The nodes to ask next: the replicas that are expected to respond, plus one fallback node for each silent
    /// replica.
    fn nodes_for(&self, now: Instant, operation: &Operation) -> Vec<NodeId> {
        let is_read = operation.purpose == Purpose::Read;
        let placement = self.members.placement();
        let (count, nodes) = placement.candidates(operation.key.partition(), is_read);
        let is_next = |node: &&NodeId| {
            let is_usable = if is_read {
                !self.members.is_suspected(now, **node)
            } else if operation.object.as_ref().is_some_and(Object::is_tombstone) {
                self.can_delete(now, **node)
            } else {
                self.can_store(now, **node)
            };
            is_usable && !operation.asked.contains_key(*node) && !operation.declined.contains(*node)
        };
        let (replicas, others) = nodes.split_at(count.min(nodes.len()));
        let mut next: Vec<NodeId> = replicas.iter().filter(is_next).copied().collect();
        let is_silent = |node: &&NodeId| {
            operation.asked.contains_key(*node) && !operation.has_participant(**node)
        };
        let in_flight = if operation.is_late { 0 } else { nodes.iter().filter(is_silent).count() };
        let asked = operation.participants.len() + in_flight + next.len();
        let needed = count.max(usize::from(operation.quorum.nodes));
        next.extend(others.iter().filter(is_next).take(needed.saturating_sub(asked)));
        next
    }

    /// Asks a node to take part.
    pub(super) fn ask_node(
        &mut self,
        id: OperationId,
        node: NodeId,
        effects: &mut Effects<Message>,
    ) {
        let operation = self.operations.get_mut(&id).expect("the operation has just begun");
        operation.asked.insert(node, None);
        let key = operation.key.clone();
        let message = match (operation.purpose, &operation.object) {
            (Purpose::Read, _) if node == self.me.node => {
                self.ask(&Query::Objects(vec![key]), Question::Part(id), effects);
                return;
            }
            (Purpose::Read, _) => Message::Fetch(id, key),
            (Purpose::Store(_), Some(object)) => Message::Store(id, vec![(key, object.clone())]),
            (Purpose::Store(_), None) => panic!("others are asked once the object is known"),
        };
        send(effects, node, message);
    }

    /// Begins a change for its client. This node first needs all updates in the client's context, because removing an
    /// element that has not arrived yet would do nothing. A register write need not wait: it replaces the updates in
    /// its context wherever they are stored.
    pub(super) fn start_change(
        &mut self,
        now: Instant,
        change: PendingChange,
        effects: &mut Effects<Message>,
    ) {
        if !self.has_space_for(&change) {
            self.refuse(change.requester, Refusal::DiskFull, effects);
        } else if change.is_blind_removal() {
            self.read_for_removal(now, change, effects);
        } else if change.seen.is_some() && change.key.kind != Kind::Register {
            let id = self.next_operation();
            let key = change.key.clone();
            self.changes.insert(id, change);
            self.ask(&Query::Objects(vec![key]), Question::Seen(id), effects);
        } else {
            self.make_change(now, change, effects);
        }
    }

    /// Applies the change if this node stores all updates in the client's context. Otherwise it fetches them from other
    /// nodes first.
    pub(super) fn check_seen(
        &mut self,
        now: Instant,
        id: OperationId,
        own: Option<(Key, Object)>,
        effects: &mut Effects<Message>,
    ) {
        let change = &self.changes[&id];
        if includes(own.as_ref().map(|(_, object)| object), change.seen.as_ref()) {
            let change = self.changes.remove(&id).expect("the change waits");
            self.make_change(now, change, effects);
        } else {
            self.fetch_seen(now, id, effects);
        }
    }

    /// Asks the replicas for the updates in the context of a change.
    fn fetch_seen(&mut self, now: Instant, id: OperationId, effects: &mut Effects<Message>) {
        let change = &self.changes[&id];
        let nodes = u8::try_from(self.replicas).unwrap_or(u8::MAX);
        let key = change.key.clone();
        let quorum = Quorum { nodes, is_strict: false };
        self.start_read(now, Requester::Change(id), key, quorum, effects);
    }

    /// Applies a change after other nodes were asked for the updates in its context: first N nodes, then all members.
    /// If no node stores these updates, the key was deleted and its tombstone removed, so nothing of it is left.
    fn continue_change(
        &mut self,
        now: Instant,
        id: OperationId,
        has_quorum: bool,
        found: Option<Object>,
        effects: &mut Effects<Message>,
    ) {
        let Some(change) = self.changes.get_mut(&id) else { return };
        let has_seen = includes(found.as_ref(), change.seen.as_ref());
        let has_asked_all = core::mem::replace(&mut change.asks_all, true);
        let members = u8::try_from(self.members.nodes().count());
        if let (true, false, false, Ok(nodes)) = (has_quorum, has_seen, has_asked_all, members) {
            let key = change.key.clone();
            let quorum = Quorum { nodes, is_strict: false };
            self.start_read(now, Requester::Change(id), key, quorum, effects);
            return;
        }
        let change = self.changes.remove(&id).expect("it was there");
        if has_seen || (has_quorum && has_asked_all) {
            let objects = found.map(|object| (change.key.clone(), object)).into_iter().collect();
            self.join_objects(objects, effects);
            self.make_change(now, change, effects);
        } else {
            let response = Response::TooFewNodes { needed: change.quorum.nodes, nodes: Vec::new() };
            self.respond(now, change.requester, response, None, effects);
        }
    }

    /// Merges objects into this node's objects. Returns the write that must be durable before anybody relies on the
    /// result.
    pub(super) fn join_objects(
        &mut self,
        objects: Vec<(Key, Object)>,
        effects: &mut Effects<Message>,
    ) -> PersistNumber {
        self.end_reviews_of(&objects);
        let (decided, others): (Vec<_>, Vec<_>) =
            objects.into_iter().partition(|(key, _)| self.decides_last_write(key));
        for (objects, is_last_write_wins) in [(others, false), (decided, true)] {
            if !objects.is_empty() {
                self.log.append(&Command::Join { objects, is_last_write_wins }, 0, effects);
            }
        }
        self.log.last_write()
    }

    /// True if the key is last-write-wins and this node is its first replica, which picks the winner. If every replica
    /// did so, each of them would count the same discarded writes.
    fn decides_last_write(&self, key: &Key) -> bool {
        self.members.is_last_write_wins(key)
            && self.members.placement().read_replicas(key.partition()).first()
                == Some(&self.me.node)
    }

    pub(super) fn make_change(
        &mut self,
        now: Instant,
        pending: PendingChange,
        effects: &mut Effects<Message>,
    ) {
        let may_lack_values = pending.key.kind == Kind::Register && !pending.asks_all;
        let deletion = (may_lack_values && pending.change == Change::Delete)
            .then(|| Box::new(pending.clone()));
        let PendingChange { requester, key, change, seen, quorum, wall_ms, .. } = pending;
        let actor = self.next_actor();
        let rules = Rules {
            is_last_write_wins: self.members.is_last_write_wins(&key),
            is_format_10: self.common_format() >= FORMAT_10,
        };
        let changed = key.clone();
        let object_bytes_max = OBJECT_BYTES_MAX;
        let command =
            Command::Change { key: key.clone(), change, seen, actor, rules, object_bytes_max };
        let number = self.log.append(&command, wall_ms, effects);
        let purpose = Purpose::Store(number);
        let id = self.start_operation(now, requester, purpose, key, quorum);
        let operation = self.operations.get_mut(&id).expect("it has begun");
        operation.deletion = deletion;
        operation.asked.insert(self.me.node, None);
        self.ask(&Query::Changed(changed, actor.row), Question::Part(id), effects);
    }

    /// Ends a change that was not made, because its object would be too large. A deletion gets a second attempt.
    pub(super) fn refuse_large(
        &mut self,
        now: Instant,
        id: OperationId,
        effects: &mut Effects<Message>,
    ) {
        let Some(operation) = self.operations.remove(&id) else { return };
        self.timers.remove(&(operation.next_at, id));
        if operation.has_responded {
            return;
        }
        if let Some(deletion) = operation.deletion {
            // The deletion covers values that have not arrived here, so it only grew the version vector. Fetch these
            // values and try again.
            self.changes.insert(id, *deletion);
            self.fetch_seen(now, id, effects);
        } else {
            let response = Response::TooLarge(OBJECT_BYTES_MAX);
            self.respond(now, operation.requester, response, None, effects);
        }
    }

    /// Handles this node's local result for an operation: for a read, the stored object; for a change, the changed
    /// object, which the other nodes must store.
    pub(super) fn take_own_part(
        &mut self,
        now: Instant,
        id: OperationId,
        found: Option<(Key, Object)>,
        effects: &mut Effects<Message>,
    ) {
        let Some(operation) = self.operations.get_mut(&id) else { return };
        let object = found.map(|(_, object)| object);
        let Purpose::Store(number) = operation.purpose else {
            self.take_part(now, id, self.me.node, object, effects);
            return;
        };
        operation.object = object;
        self.unflushed.push_back((number, id));
        self.ask_next_nodes(now, id, effects);
        self.take_durable_parts(now, effects);
    }

    /// Counts this node towards the quorum of every change that is now on its disk.
    pub(super) fn take_durable_parts(&mut self, now: Instant, effects: &mut Effects<Message>) {
        while let Some((number, id)) = self.unflushed.front().copied() {
            if !self.log.is_durable(number) {
                return;
            }
            self.unflushed.pop_front();
            self.take_part(now, id, self.me.node, None, effects);
        }
    }

    /// Records a node's response to an operation.
    pub(super) fn take_part(
        &mut self,
        now: Instant,
        id: OperationId,
        node: NodeId,
        object: Option<Object>,
        effects: &mut Effects<Message>,
    ) {
        let Some(operation) = self.operations.get_mut(&id) else { return };
        operation.add(node, object);
        self.check_operation(now, id, effects);
    }

    /// Responds once a quorum of nodes has answered, and ends the operation once all nodes have answered.
    fn check_operation(&mut self, now: Instant, id: OperationId, effects: &mut Effects<Message>) {
        let operation = &self.operations[&id];
        if !operation.has_responded && operation.can_respond(self.members.placement()) {
            self.respond_to_operation(now, id, effects);
        }
        if self.operations[&id].is_complete() {
            self.end_operation(now, id, effects);
        }
    }

    fn respond_to_operation(
        &mut self,
        now: Instant,
        id: OperationId,
        effects: &mut Effects<Message>,
    ) {
        let operation = self.operations.get_mut(&id).expect("it has not ended");
        operation.has_responded = true;
        let is_last_write_wins = self.members.is_last_write_wins(&operation.key);
        let response = operation.response(self.members.placement(), is_last_write_wins);
        let requester = operation.requester;
        let object = operation.object.clone();
        self.respond(now, requester, response, object, effects);
    }

    /// Continues all operations after a layout step. Reads restart, because they may have asked nodes that did not yet
    /// store all keys, or no longer do. Changes are also sent to the new replicas.
    pub(super) fn continue_operations(&mut self, now: Instant, effects: &mut Effects<Message>) {
        let ids: Vec<OperationId> = self.operations.keys().copied().collect();
        for id in ids {
            let operation = &self.operations[&id];
            match operation.purpose {
                Purpose::Read if operation.has_responded => {}
                Purpose::Read => self.restart_read(now, id, effects),
                Purpose::Store(_) if operation.object.is_none() => {}
                Purpose::Store(_) => {
                    for node in self.nodes_for(now, operation) {
                        self.ask_node(id, node, effects);
                    }
                    self.check_operation(now, id, effects);
                }
            }
        }
    }

    /// Restarts a read under a new id, so that earlier responses do not count.
    fn restart_read(&mut self, now: Instant, id: OperationId, effects: &mut Effects<Message>) {
        let mut operation = self.operations.remove(&id).expect("it has not ended");
        self.timers.remove(&(operation.next_at, id));
        let id = self.next_operation();
        operation.asked.clear();
        operation.participants.clear();
        operation.is_late = false;
        operation.object = None;
        operation.next_at = now.after(WIDEN_AFTER).min(operation.deadline);
        self.timers.insert((operation.next_at, id));
        let nodes = self.nodes_for(now, &operation);
        self.operations.insert(id, operation);
        for node in nodes {
            self.ask_node(id, node, effects);
        }
    }

    /// Handles the timeout of an operation or a forwarded change.
    pub(super) fn handle_late(
        &mut self,
        now: Instant,
        id: OperationId,
        effects: &mut Effects<Message>,
    ) {
        if let Some((ticket, _)) = self.forwarded.remove(&id) {
            effects.push(Effect::Unknown { ticket });
        }
        let Some(operation) = self.operations.get_mut(&id) else { return };
        operation.is_late = true;
        // A search for a coordinator ends as soon as it is late, because no replica has responded in time.
        let is_forward = matches!(operation.requester, Requester::Forward(_));
        if operation.deadline <= now || (is_forward && !operation.has_responded) {
            self.end_operation(now, id, effects);
            return;
        }
        if !operation.has_responded && operation.can_respond(self.members.placement()) {
            self.respond_to_operation(now, id, effects);
        }
        let operation = &self.operations[&id];
        // A read that has been answered needs no further nodes. A change needs N copies.
        let is_store = operation.purpose != Purpose::Read;
        let needs_more =
            if is_store { operation.object.is_some() } else { !operation.has_responded };
        let others = if needs_more { self.nodes_for(now, operation) } else { Vec::new() };
        for node in others {
            self.ask_node(id, node, effects);
        }
        let operation = self.operations.get_mut(&id).expect("it was there");
        operation.next_at = operation.deadline;
        self.timers.insert((operation.next_at, id));
    }

    /// Ends an operation: responds if that has not happened yet, and repairs the nodes with an older version.
    fn end_operation(&mut self, now: Instant, id: OperationId, effects: &mut Effects<Message>) {
        if !self.operations[&id].has_responded {
            self.respond_to_operation(now, id, effects);
        }
        let operation = self.operations.remove(&id).expect("it has not ended");
        self.timers.remove(&(operation.next_at, id));
        let (Purpose::Read, Some(object)) = (operation.purpose, &operation.object) else { return };
        // A process that was paused must not send what it read long ago: the key may be deleted, and its tombstone
        // removed.
        if now.since(operation.deadline) > TIMEOUT {
            return;
        }
        let mut nodes = operation.outdated();
        // Read repair skips fallback nodes, because they do not need the object.
        nodes.retain(|node| self.is_replica(*node, operation.key.partition()));
        if self.members.is_last_write_wins(&operation.key) && object.clone().keep_last_write() > 0 {
            // The first replica has not picked the winning write yet, perhaps because another node used to be the first
            // replica.
            let first = self.members.placement().read_replicas(operation.key.partition()).first();
            nodes.extend(first.filter(|first| !nodes.contains(first)));
        }
        self.repairs.read_repairs += nodes.len() as u64;
        for node in nodes {
            let objects = vec![(operation.key.clone(), object.clone())];
            if node == self.me.node {
                self.join_objects(objects, effects);
            } else {
                send(effects, node, Message::Store(OperationId::default(), objects));
            }
        }
    }

    pub(super) fn respond(
        &mut self,
        now: Instant,
        requester: Requester,
        response: Response,
        object: Option<Object>,
        effects: &mut Effects<Message>,
    ) {
        match requester {
            Requester::Client(ticket) => {
                effects.push(Effect::Response { ticket, response: response.to_bytes() });
            }
            Requester::Node(peer, id) => send(effects, peer.node, Message::Reply(id, response)),
            Requester::Change(id) => {
                let has_quorum = matches!(response, Response::Done { .. });
                self.continue_change(now, id, has_quorum, object, effects);
            }
            Requester::Forward(id) => self.continue_forward(now, id, effects),
            Requester::Removal(id) => self.continue_removal(now, id, response, object, effects),
        }
    }

    fn refuse(&self, requester: Requester, refusal: Refusal, effects: &mut Effects<Message>) {
        match requester {
            Requester::Client(ticket) => effects.push(Effect::Refused { ticket, refusal }),
            Requester::Node(peer, id) if self.has_pings() => {
                send(effects, peer.node, Message::Declined(id));
            }
            Requester::Node(peer, id) => {
                let response = Response::TooFewNodes { needed: 1, nodes: Vec::new() };
                send(effects, peer.node, Message::Reply(id, response));
            }
            Requester::Change(_) | Requester::Forward(_) | Requester::Removal(_) => {
                panic!("a change does not wait for another change")
            }
        }
    }
}

/// True if the object includes all that a client has seen.
fn includes(object: Option<&Object>, seen: Option<&Context>) -> bool {
    let seen = seen.map(|seen| &seen.updates).filter(|seen| !seen.is_empty());
    seen.is_none_or(|seen| object.is_some_and(|object| object.included.includes(seen)))
}
