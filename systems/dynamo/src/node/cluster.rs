//! What this node does when the members or the layout of the ring change.
//!
//! ```text
//!   admin request ─▶ own state ─▶ gossip ─▶ all members agree ─▶ the next layout ─▶ gossip ─▶ all members agree ─▶ ...
//! ```

use alloc::{format, string::String, vec::Vec};

use bytes::Bytes;
use kernel::{Effect, Effects, Instant, Member, NodeId, Refusal, Ticket, Wire};

use super::Dynamo;
use crate::{
    admin::AdminRequest,
    cluster_state::{BucketRow, ClusterState, MemberRow, MemberState},
    layout::Stage,
    message::{Heartbeat, Message},
    request::Response,
};

/// The longest name of a bucket with settings, in bytes, and the most of them. All are part of each gossip message.
const BUCKET_BYTES_MAX: usize = 255;
const BUCKETS_MAX: usize = 256;

impl Dynamo {
    /// Merges received cluster state into this node's state. If anything changed, stores the result and acts on it.
    pub(super) fn merge_state(
        &mut self,
        now: Instant,
        state: ClusterState,
        effects: &mut Effects<Message>,
    ) {
        let version = self.members.state().layout.version;
        if !self.members.merge(now, state) {
            return;
        }
        self.state_written = self.write_state(effects);
        effects.push(Effect::MembershipChanged(self.members.membership()));
        // Gossip the change at once, instead of waiting for the next round.
        self.gossip_at = now;
        if self.members.state().layout.version != version {
            self.hand_off = None;
            self.handed_off.clear();
            self.copied.clear();
            self.continue_operations(now, effects);
            self.serve_waiting_requests(now, effects);
        }
    }

    /// Sends gossip to a random member, and requests gossip from the members that this node still needs to hear from.
    pub(super) fn spread_gossip(&mut self, now: Instant, effects: &mut Effects<Message>) {
        for to in self.members_to_ask(now) {
            let mut own = self.members.beat(now, self.copied.len());
            own.retain(|heartbeat| heartbeat.node == self.me.node);
            self.send_state(to, own, effects);
        }
        if self.has_contact
            && let Some(to) = self.members.pick_other(&mut self.rng)
        {
            self.send_gossip(now, to, effects);
        }
    }

    /// Sends this node's whole cluster state, and all heartbeats.
    pub(super) fn send_gossip(&mut self, now: Instant, to: NodeId, effects: &mut Effects<Message>) {
        let heartbeats = self.members.beat(now, self.copied.len());
        self.send_state(to, heartbeats, effects);
    }

    /// Sends the state once it is on disk, so that a crash cannot undo a layout step that other nodes rely on.
    fn send_state(&self, to: NodeId, heartbeats: Vec<Heartbeat>, effects: &mut Effects<Message>) {
        let state = ClusterState { notes: self.notebook.to_send(), ..self.members.state().clone() };
        let message = Message::Gossip(state, heartbeats);
        effects.push(Effect::Send { to, message, after: self.state_written });
    }

    /// Takes the next step of the layout if it is due.
    pub(super) fn advance_layout(&mut self, now: Instant, effects: &mut Effects<Message>) {
        if let Some(layout) = self.members.next_layout(self.copied.len()) {
            self.merge_state(now, ClusterState { layout, ..ClusterState::default() }, effects);
        }
    }

    /// Removes this node from the members if it is leaving, is no longer in the ring, and has no requests in progress.
    pub(super) fn finish_leaving(&mut self, now: Instant, effects: &mut Effects<Message>) {
        let layout = &self.members.state().layout;
        let is_out = layout.stage == Stage::Stable && !layout.nodes.contains(&self.me.node);
        let is_idle =
            self.operations.is_empty() && self.changes.is_empty() && self.forwarded.is_empty();
        let is_leaving = self.members.state_of(self.me.node) == Some(MemberState::Leaving);
        // Wait until all members have the current layout. Until then, they may still store objects here.
        if is_leaving && is_out && is_idle && self.members.behind().next().is_none() {
            let row = self.next_row(self.me.node, MemberState::Removed, None);
            self.merge_state(now, with_members([row]), effects);
        }
    }

    /// Handles a message from or to a removed node. Such a node may hold old data that must not come back, so it is
    /// only notified of its removal.
    pub(super) fn handle_message_of_removed(
        &mut self,
        now: Instant,
        from: NodeId,
        message: Message,
        effects: &mut Effects<Message>,
    ) {
        let Message::Gossip(state, _) = message else { return };
        if self.members.is_removed(self.me.node) {
            let row = state.members.get(&self.me.node);
            self.has_left |= row.is_some_and(|row| row.state == MemberState::Removed);
        } else {
            if self.members.hear_from_removed(now, from) {
                effects.push(Effect::MembershipChanged(self.members.membership()));
            }
            self.send_gossip(now, from, effects);
        }
    }

    pub(super) fn handle_admin(
        &mut self,
        now: Instant,
        ticket: Ticket,
        request: AdminRequest,
        effects: &mut Effects<Message>,
    ) {
        match self.decide(now, request) {
            Ok(state) => {
                self.merge_state(now, state, effects);
                self.unflushed_admin.push_back((self.state_written, ticket));
                self.confirm_admin(effects);
            }
            Err(reason) => {
                effects.push(Effect::Refused { ticket, refusal: Refusal::InvalidChange(reason) });
            }
        }
    }

    /// Responds to the administrators whose decisions are on the disk.
    pub(super) fn confirm_admin(&mut self, effects: &mut Effects<Message>) {
        while let Some((number, ticket)) = self.unflushed_admin.front().copied() {
            if !self.log.is_durable(number) {
                return;
            }
            self.unflushed_admin.pop_front();
            let response = Response::Done { object: None, nodes: Vec::new() }.to_bytes();
            effects.push(Effect::Response { ticket, response });
        }
    }

    /// The state change that an admin request causes, or the reason why the request is refused.
    fn decide(&self, now: Instant, request: AdminRequest) -> Result<ClusterState, String> {
        Ok(match request {
            AdminRequest::Join { node, member } => with_members(self.join(node, member)?),
            AdminRequest::Leave { node } => with_members(self.leave(node)?),
            AdminRequest::Remove { node } => {
                self.check_not_last(node)?;
                with_members(self.remove(now, node)?)
            }
            AdminRequest::Replace { node, by, member } => {
                with_members(self.join(by, member)?.into_iter().chain(self.remove(now, node)?))
            }
            AdminRequest::SetBucket { bucket, is_last_write_wins } => {
                self.set_bucket(bucket, is_last_write_wins)?
            }
        })
    }

    fn join(&self, node: NodeId, member: Member) -> Result<Option<MemberRow>, String> {
        match self.members.state().members.get(&node) {
            Some(row) if row.state == MemberState::Removed => Err(format!(
                "node {node} was removed, and its id is never used again: choose another"
            )),
            Some(row) if row.state == MemberState::Active && row.member == member => Ok(None),
            _ => Ok(Some(self.next_row(node, MemberState::Active, Some(member)))),
        }
    }

    fn leave(&self, node: NodeId) -> Result<Option<MemberRow>, String> {
        match self.members.state_of(node) {
            None => Err(format!("node {node} is not a member")),
            Some(MemberState::Leaving | MemberState::Removed) => Ok(None),
            Some(MemberState::Active) => {
                self.check_not_last(node)?;
                Ok(Some(self.next_row(node, MemberState::Leaving, None)))
            }
        }
    }

    fn remove(&self, now: Instant, node: NodeId) -> Result<Option<MemberRow>, String> {
        match self.members.state_of(node) {
            None => Err(format!("node {node} is not a member")),
            Some(MemberState::Removed) => Ok(None),
            Some(_) if !self.members.is_silent(now, node) => Err(format!(
                "{} still responds. Let it leave, so that nothing is lost, or stop it before you remove it",
                self.name_of(node)
            )),
            Some(_) => Ok(Some(self.next_row(node, MemberState::Removed, None))),
        }
    }

    fn check_not_last(&self, node: NodeId) -> Result<(), String> {
        let mut active = self.members.state().members_in(MemberState::Active);
        if active.any(|other| other != node) {
            return Ok(());
        }
        Err(format!("{} is the last member: add another node first", self.name_of(node)))
    }

    /// The display name of a member.
    pub(super) fn name_of(&self, node: NodeId) -> String {
        let row = self.members.state().members.get(&node);
        let name = row.map(|row| row.member.name.clone()).filter(|name| !name.is_empty());
        name.unwrap_or_else(|| format!("node {node}"))
    }

    fn set_bucket(&self, bucket: Bytes, is_last_write_wins: bool) -> Result<ClusterState, String> {
        let buckets = &self.members.state().buckets;
        if bucket.contains(&b'/') || bucket.len() > BUCKET_BYTES_MAX {
            let text = "the bucket name is invalid: it must not contain a slash or be longer than";
            return Err(format!("{text} {BUCKET_BYTES_MAX} bytes"));
        }
        let known = buckets.get(&bucket);
        if known.is_none() && buckets.len() >= BUCKETS_MAX {
            return Err(format!("at most {BUCKETS_MAX} buckets can have settings"));
        }
        let mut state = ClusterState::default();
        if known.is_some_and(|row| row.is_last_write_wins) != is_last_write_wins {
            let version = known.map_or(1, |row| row.version + 1);
            state.buckets.insert(bucket, BucketRow { version, is_last_write_wins });
        }
        Ok(state)
    }

    /// The next version of a member's row. If `member` is `None`, the row keeps its addresses.
    fn next_row(&self, node: NodeId, state: MemberState, member: Option<Member>) -> MemberRow {
        let known = self.members.state().members.get(&node);
        let version = known.map_or(1, |row| row.version + 1);
        let member = member.or_else(|| known.map(|row| row.member.clone())).unwrap_or_default();
        MemberRow { node, version, state, member }
    }
}

fn with_members(rows: impl IntoIterator<Item = MemberRow>) -> ClusterState {
    let members = rows.into_iter().map(|row| (row.node, row)).collect();
    ClusterState { members, ..ClusterState::default() }
}
