//! Handles the messages of other nodes.

use alloc::vec;

use kernel::{Effect, Effects, Instant, NodeId, PeerId, Wire};

use super::{Dynamo, Question, coordinate::PendingChange, operation::Requester, send};
use crate::{
    cluster_state::{ClusterState, MemberState},
    command::Command,
    message::{Heartbeat, Message, OperationId},
    query::Query,
    request::{Request, Response},
};

impl Dynamo {
    pub(super) fn handle_message(
        &mut self,
        now: Instant,
        from: PeerId,
        message: Message,
        effects: &mut Effects<Message>,
    ) {
        if !self.is_ready {
            return;
        }
        if self.members.is_removed(from.node) || self.members.is_removed(self.me.node) {
            self.handle_message_of_removed(now, from.node, message, effects);
            return;
        }
        // Gossip may reveal that this node was removed, or runs on an old copy of its disk. Its data is then outdated,
        // so such gossip does not allow it to start serving.
        let is_confirmed = match &message {
            Message::Gossip(state, _) => {
                !says_removed(state, self.me.node)
                    && self.compare_checkpoint(from.node, state, effects)
            }
            _ => false,
        };
        if self.checkpoints.is_old_copy {
            return;
        }
        self.members.hear_from(now, from.node);
        self.members.links.hear(now, from, message.is_response());
        if self.members.links.is_cut(now, from.node) {
            // The link may work again.
            self.ping(now, from.node, effects);
        }
        if !self.has_contact && is_confirmed {
            self.has_contact = true;
            self.serve_waiting_requests(now, effects);
        }
        self.handle_message_of_member(now, from, message, effects);
    }

    fn handle_message_of_member(
        &mut self,
        now: Instant,
        from: PeerId,
        message: Message,
        effects: &mut Effects<Message>,
    ) {
        match message {
            Message::Fetch(id, key) => {
                self.ask(&Query::Objects(vec![key]), Question::Fetch(from, id), effects);
            }
            Message::Fetched(id, object) => self.take_part(now, id, from.node, object, effects),
            Message::Store(id, objects) if self.lacks_space_for(&objects) => {
                self.store_tombstones(from.node, id, objects, effects);
            }
            // The sender counts only durable copies, and a full disk can store nothing.
            Message::Store(id, _) if self.is_disk_full => self.decline(from.node, id, effects),
            Message::Store(id, objects) => {
                let after = self.join_objects(objects, effects);
                if id != OperationId::default() {
                    let message = Message::Stored(id);
                    effects.push(Effect::Send { to: from.node, message, after });
                }
            }
            Message::Stored(id) => {
                self.take_part(now, id, from.node, None, effects);
                self.take_hand_off(now, id, from.node, effects);
            }
            Message::Forward(id, request, wall_ms, receiver) => {
                let is_repeated = self.received.insert((from, id), now).is_some();
                if !is_repeated && receiver == self.me.incarnation {
                    self.take_forwarded(now, from, id, request, wall_ms, effects);
                }
            }
            Message::Reply(id, response) => self.pass_on(id, &response, effects),
            Message::Declined(id) => self.take_declined(now, id, from.node, effects),
            Message::Ping(sent_at) => {
                send(effects, from.node, Message::Pong(sent_at, self.health(now)));
            }
            Message::Pong(at, health) => self.members.links.measure(now, from.node, at, health),
            Message::Gossip(state, heartbeats) => {
                self.take_gossip(now, from, state, &heartbeats, effects);
            }
            Message::Partitions(..)
            | Message::Leaves(..)
            | Message::Keys(..)
            | Message::Want(..) => {
                self.handle_comparison(from.node, message, effects);
            }
            Message::Scan(id, scan) => {
                self.ask(&Query::Scan(scan), Question::Scan(from.node, id), effects);
            }
            Message::Scanned(id, page) => self.take_page(from.node, id, page, effects),
            Message::Offer(id, offered) => self.take_offer(from.node, id, offered, effects),
            Message::Keep(id, keys) => self.keep_overgrown(id, keys),
            Message::Lacking(id, keys) => self.send_lacking(now, id, from.node, &keys, effects),
            Message::Review(id, first, tombstones) => {
                self.review(from.node, id, first, tombstones, effects);
            }
            Message::Reviewed(id, keys) => self.take_review(now, from.node, id, &keys, effects),
            Message::OldCopy => {
                self.checkpoints.old_copies.insert(from.node);
                self.members.lose_contact(now, from.node);
            }
            Message::Purge(tombstones) => {
                self.log.append(&Command::Remove(tombstones), 0, effects);
            }
            Message::Part(id, part) => self.take_message_part(now, from, id, &part, effects),
            Message::NextPart(id, offset) => self.send_next_part(now, id, offset, effects),
        }
    }

    /// Handles a message of anti-entropy.
    fn handle_comparison(
        &mut self,
        from: NodeId,
        message: Message,
        effects: &mut Effects<Message>,
    ) {
        match message {
            Message::Partitions(theirs) => {
                let question = Question::Partitions(from, Some(theirs));
                self.ask(&Query::Partitions, question, effects);
            }
            Message::Leaves(partition, theirs) => {
                let question = Question::Leaves(from, partition, Some(theirs));
                self.ask(&Query::Leaves(partition), question, effects);
            }
            Message::Keys(partition, leaves, theirs) => {
                let query = Query::Keys(partition, leaves.clone());
                let question = Question::Keys(from, partition, leaves, Some(theirs));
                self.ask(&query, question, effects);
            }
            Message::Want(keys) => {
                self.ask(&Query::Objects(keys), Question::Send(from), effects);
            }
            other => panic!("{} is no part of a comparison", other.name()),
        }
    }

    /// Tells a node that waits for a response that this disk is full.
    pub(super) fn decline(&self, to: NodeId, id: OperationId, effects: &mut Effects<Message>) {
        if id != OperationId::default() && self.has_pings() {
            send(effects, to, Message::Declined(id));
        }
    }

    /// Coordinates a change that was forwarded by the node that the client contacted.
    fn take_forwarded(
        &mut self,
        now: Instant,
        from: PeerId,
        id: OperationId,
        request: Request,
        wall_ms: u64,
        effects: &mut Effects<Message>,
    ) {
        let Request::Change { key, change, seen, quorum } = request else { return };
        let requester = Requester::Node(from, id);
        let change =
            PendingChange { requester, key, change, seen, quorum, wall_ms, asks_all: false };
        self.start_change(now, change, effects);
    }

    fn take_gossip(
        &mut self,
        now: Instant,
        from: PeerId,
        state: ClusterState,
        heartbeats: &[Heartbeat],
        effects: &mut Effects<Message>,
    ) {
        let has_just_started = self.members.is_new(from);
        self.notebook.latest.join(&state.notes);
        self.merge_state(now, state, effects);
        self.members.hear(now, heartbeats);
        self.raise_common_format();
        // This node was removed while it was away or cut off.
        self.has_left |= self.members.is_removed(self.me.node);
        let is_asked = matches!(heartbeats, [only] if only.node == from.node)
            && self.members.state_of(from.node).is_some();
        // Send gossip to a removed node too: a leaving node stops only once gossip shows that other nodes have recorded
        // its removal.
        if has_just_started || is_asked || self.members.is_removed(from.node) {
            self.send_gossip(now, from.node, effects);
        }
    }

    /// Passes the response to a forwarded change to its client.
    fn pass_on(&mut self, id: OperationId, response: &Response, effects: &mut Effects<Message>) {
        if let Some((ticket, _)) = self.forwarded.remove(&id) {
            let response = response.to_bytes();
            effects.push(Effect::Response { ticket, response });
        }
    }
}

/// True if the node is removed in this state.
fn says_removed(state: &ClusterState, node: NodeId) -> bool {
    state.members_in(MemberState::Removed).any(|removed| removed == node)
}
