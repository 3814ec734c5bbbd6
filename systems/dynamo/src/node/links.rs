//! [`Links`]: what this node finds out about its own link to each member, by pings.
//!
//! A heartbeat shows that a member is running, but any node may have relayed it. Only a response shows that the link
//! works in both directions. So each member is pinged every [`PING_EVERY`], and a member that does not respond for
//! [`SUSPECT_AFTER`] is suspected too. The response also reveals the member's latency, and the nodes on which it can
//! store changes.

use alloc::{collections::BTreeMap, vec::Vec};
use core::time::Duration;

use kernel::{Effects, Incarnation, Instant, NodeId, PeerId};

use super::{Dynamo, SUSPECT_AFTER, WIDEN_AFTER, send};
use crate::{
    message::{Health, Message},
    value::FORMAT_10,
};

/// How often each member is pinged.
const PING_EVERY: Duration = Duration::from_secs(1);

/// The minimum interval between pings to a member. Pings are this frequent when a ping seems lost, and while changes
/// are forwarded to the member.
const PING_AGAIN_AFTER: Duration = Duration::from_millis(100);

/// The state of a node's connectivity to a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Contact {
    /// The member responds.
    Direct,
    /// The member's messages arrive, but it does not respond: the link to the member is cut.
    Incoming,
    /// The member's heartbeats arrive only through other nodes: the link from the member is cut.
    Relayed,
    /// There is no sign of life.
    Silent,
}

/// The link to one member.
#[derive(Clone, Debug, Default)]
struct Link {
    /// The newest incarnation that has sent a message.
    incarnation: Incarnation,
    /// When its last message came.
    heard_at: Option<Instant>,
    /// When its last response came.
    responded_at: Option<Instant>,
    pinged_at: Option<Instant>,
    /// When the first ping since the last response was sent.
    waits_since: Option<Instant>,
    /// When the connection broke, if no message has come since.
    broken_at: Option<Instant>,
    /// When the latest answered ping was sent, and its round-trip time.
    measured_at: Option<Instant>,
    round_trip: Duration,
    health: Health,
}

/// The links to the other members.
#[derive(Clone, Debug, Default)]
pub(super) struct Links(BTreeMap<NodeId, Link>);

impl Links {
    /// Keeps a link for each of these nodes, and for no other.
    pub(super) fn update(&mut self, nodes: &[NodeId]) {
        self.0.retain(|node, _| nodes.contains(node));
        for node in nodes {
            self.0.entry(*node).or_default();
        }
    }

    /// Records a message that came directly from a member.
    pub(super) fn hear(&mut self, now: Instant, from: PeerId, is_response: bool) {
        let Some(link) = self.0.get_mut(&from.node) else { return };
        if from.incarnation > link.incarnation {
            // The pings so far were missed by an earlier process, so they do not count against this one.
            *link = Link { incarnation: from.incarnation, ..Link::default() };
        }
        link.heard_at = Some(now);
        link.broken_at = None;
        if is_response {
            link.responded_at = Some(now);
            link.waits_since = None;
        }
    }

    /// Records that the connection to a member broke.
    pub(super) fn break_off(&mut self, now: Instant, node: NodeId) {
        // Mark the link as broken only if it is being pinged. Without pings, it could take a long time for a message to
        // arrive and end the suspicion.
        if let Some(link) = self.0.get_mut(&node).filter(|link| link.pinged_at.is_some()) {
            link.broken_at.get_or_insert(now);
        }
    }

    /// Records the response to the ping that was sent at `sent_at`.
    pub(super) fn measure(&mut self, now: Instant, node: NodeId, sent_at: Instant, health: Health) {
        let is_new =
            |link: &&mut Link| link.measured_at < Some(sent_at) && Some(sent_at) <= link.pinged_at;
        if let Some(link) = self.0.get_mut(&node).filter(is_new) {
            link.measured_at = Some(sent_at);
            link.round_trip = now.since(sent_at);
            link.health = health;
        }
    }

    /// Records that a member has declined a change. Its next response to a ping says whether that still holds.
    pub(super) fn mark_full(&mut self, node: NodeId) {
        if let Some(link) = self.0.get_mut(&node) {
            link.health.is_disk_full = true;
        }
    }

    /// True if the member does not respond to pings, or its connection is broken.
    pub(super) fn is_cut(&self, now: Instant, node: NodeId) -> bool {
        self.0.get(&node).is_some_and(|link| {
            link.broken_at.is_some()
                || link.waits_since.is_some_and(|since| now.since(since) > SUSPECT_AFTER)
        })
    }

    /// This node's connectivity to a member whose last sign of life, direct or relayed, arrived at `alive_at`.
    pub(super) fn contact(&self, now: Instant, node: NodeId, alive_at: Instant) -> Contact {
        let Some(link) = self.0.get(&node) else { return Contact::Silent };
        let is_recent = |at: Instant| now.since(at) <= SUSPECT_AFTER;
        if !is_recent(alive_at) || link.broken_at.is_some_and(|at| alive_at <= at) {
            Contact::Silent
        } else if !self.is_cut(now, node) {
            Contact::Direct
        } else if link.broken_at.is_none() && link.heard_at.is_some_and(is_recent) {
            Contact::Incoming
        } else {
            Contact::Relayed
        }
    }

    /// True if the member has responded within the last [`WIDEN_AFTER`].
    pub(super) fn has_just_responded(&self, now: Instant, node: NodeId) -> bool {
        let responded_at = self.0.get(&node).and_then(|link| link.responded_at);
        responded_at.is_some_and(|at| now.since(at) <= WIDEN_AFTER)
    }

    /// The member's estimated latency: the last round-trip time, or the time that the current ping has been outstanding
    /// if that is longer.
    pub(super) fn distance(&self, now: Instant, node: NodeId) -> Duration {
        let Some(link) = self.0.get(&node) else { return Duration::MAX };
        link.round_trip.max(link.waits_since.map_or(Duration::ZERO, |since| now.since(since)))
    }

    /// The health that the member last reported.
    pub(super) fn health(&self, node: NodeId) -> Option<&Health> {
        self.0.get(&node).map(|link| &link.health)
    }
}

impl Dynamo {
    /// Pings the members that are due for a ping.
    pub(super) fn ping_members(&mut self, now: Instant, effects: &mut Effects<Message>) {
        let others: Vec<NodeId> =
            self.members.nodes().filter(|node| *node != self.me.node).collect();
        for node in others {
            let links = &self.members.links;
            // One lost ping must not lead to suspicion.
            let seems_lost = links.0[&node].waits_since.is_some() && !links.is_cut(now, node);
            let pause = if seems_lost { PING_AGAIN_AFTER } else { PING_EVERY };
            self.ping_after(now, node, pause, effects);
        }
    }

    /// Pings a member ahead of schedule, unless it was just pinged.
    pub(super) fn ping(&mut self, now: Instant, node: NodeId, effects: &mut Effects<Message>) {
        self.ping_after(now, node, PING_AGAIN_AFTER, effects);
    }

    fn ping_after(
        &mut self,
        now: Instant,
        node: NodeId,
        pause: Duration,
        effects: &mut Effects<Message>,
    ) {
        if !self.has_pings() {
            return;
        }
        let Some(link) = self.members.links.0.get_mut(&node) else { return };
        if link.pinged_at.is_none_or(|at| now.since(at) >= pause) {
            link.pinged_at = Some(now);
            link.waits_since.get_or_insert(now);
            send(effects, node, Message::Ping(now));
        }
    }

    /// True if all members read [`Message::Ping`] and [`Message::Declined`].
    pub(super) fn has_pings(&self) -> bool {
        self.common_format() >= FORMAT_10
    }

    /// True if a change is expected to reach the disk of `node`.
    pub(super) fn can_store(&self, now: Instant, node: NodeId) -> bool {
        if node == self.me.node {
            return !self.refuses_growth();
        }
        let is_full = self.members.links.health(node).is_some_and(|health| health.is_disk_full);
        !is_full && !self.members.is_suspected(now, node)
    }

    /// The health that this node reports in response to a ping.
    pub(super) fn health(&self, now: Instant) -> Health {
        let unusable = self.members.nodes().filter(|node| !self.can_store(now, *node));
        Health { is_disk_full: self.refuses_growth(), unusable: unusable.collect() }
    }
}
