//! [`PeerMetrics`]: metrics for each other member.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use kernel::{Instant, NodeId};

use crate::{
    mailbox::lock,
    timing::{Times, Timing},
};

/// Metrics for each other member.
#[derive(Debug, Default)]
pub(crate) struct PeerMetrics(Mutex<BTreeMap<NodeId, PeerState>>);

#[derive(Debug, Default)]
struct PeerState {
    dropped: u64,
    round_trips: Arc<Timing>,
    /// When the last messages were sent and received.
    last_sent: Option<Instant>,
    last_received: Option<Instant>,
    /// Since when a response is expected.
    awaiting_since: Option<Instant>,
}

/// The metrics of one member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PeerCounts {
    /// Messages to it that were dropped.
    pub dropped: u64,
    /// Round-trip times, measured while this node was the leader.
    pub round_trips: Times,
}

impl PeerMetrics {
    pub(crate) fn record_dropped(&self, node: NodeId, count: u64) {
        lock(&self.0).entry(node).or_default().dropped += count;
    }

    /// Records that messages were sent. If nothing older awaits a response, the next received message counts as the
    /// response to these.
    pub(crate) fn record_sent(&self, node: NodeId, now: Instant) {
        let mut peers = lock(&self.0);
        let peer = peers.entry(node).or_default();
        if peer.awaiting_since.is_none() && peer.last_received >= peer.last_sent {
            peer.awaiting_since = Some(now);
        }
        peer.last_sent = Some(now);
    }

    /// Records that messages were received. Only a leader gets responses at once, so other nodes do not measure round
    /// trips.
    pub(crate) fn record_received(&self, node: NodeId, now: Instant, is_leader: bool) {
        let mut peers = lock(&self.0);
        let peer = peers.entry(node).or_default();
        peer.last_received = Some(now);
        if let Some(awaiting_since) = peer.awaiting_since.take()
            && is_leader
        {
            peer.round_trips.add(now.since(awaiting_since));
        }
    }

    /// Time since the last message from `node`; `None` if there was none.
    pub(crate) fn silent_for(&self, node: NodeId, now: Instant) -> Option<Duration> {
        let received_at = lock(&self.0).get(&node)?.last_received?;
        Some(now.since(received_at))
    }

    pub(crate) fn counts(&self) -> BTreeMap<NodeId, PeerCounts> {
        let counts = |peer: &PeerState| PeerCounts {
            dropped: peer.dropped,
            round_trips: peer.round_trips.times(),
        };
        lock(&self.0).iter().map(|(node, peer)| (*node, counts(peer))).collect()
    }
}
