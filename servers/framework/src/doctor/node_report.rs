//! [`NodeReport`]: the status of a node, and the difference between its clock and ours.

use api::node::{KnownMember, NodeStatus};
use serde_json::Value;

use crate::Isolation;

/// The response of one node.
#[derive(Clone, Debug, Default)]
pub struct NodeReport {
    /// The address that was queried.
    pub address: String,
    /// The response to `GET /status`; null if there was none.
    pub json: Value,
    /// The same response, parsed as a replica's status as far as its fields match.
    pub status: NodeStatus,
    /// How far the node's clock is ahead of ours, in milliseconds.
    pub ahead_ms: i64,
}

impl NodeReport {
    /// A report with this status and no clock offset.
    #[must_use]
    pub fn of(json: Value) -> Self {
        Self { status: api::read(&json), json, ..Self::default() }
    }

    /// A report on the node at `address`. The request was sent and its response received at these times, in
    /// milliseconds since 1970.
    #[must_use]
    pub fn new(address: String, status: Value, sent_ms: u64, received_ms: u64) -> Self {
        let as_signed = |ms: u64| i64::try_from(ms).unwrap_or(i64::MAX);
        let midpoint_ms = as_signed(sent_ms.midpoint(received_ms));
        let report = Self::of(status);
        let wall_ms = report.status.machine.wall_ms;
        let ahead_ms = if wall_ms == 0 { 0 } else { as_signed(wall_ms) - midpoint_ms };
        Self { address, ahead_ms, ..report }
    }

    /// True if the node responded.
    #[must_use]
    pub fn responded(&self) -> bool {
        !self.json.is_null()
    }

    /// The node's name, or its address if it did not respond.
    #[must_use]
    pub fn name(&self) -> &str {
        if self.status.node.name.is_empty() { &self.address } else { &self.status.node.name }
    }

    /// True if other members have found that the node's folder was lost, or replaced with an old copy.
    #[must_use]
    pub fn is_fenced(&self) -> bool {
        self.status.bootstrap.as_ref().is_some_and(|bootstrap| bootstrap.state == "fenced")
    }

    /// Why the node is out of contact with its cluster. Earlier versions report only that they are fenced.
    #[must_use]
    pub fn isolation(&self) -> Option<Isolation> {
        if self.is_fenced() {
            return Some(Isolation::Fenced);
        }
        Isolation::of_name(self.status.isolation.as_deref()?)
    }

    /// True if the node was started to join the cluster of `reference`, but has stored the id of another cluster, and
    /// so has never received any data.
    #[must_use]
    pub fn has_joined_wrong_cluster(&self, reference: &Self) -> bool {
        if self.isolation() == Some(Isolation::WrongCluster) {
            return true;
        }
        let own = &self.status;
        let is_foreign = !own.cluster.is_empty() && own.cluster != reference.status.cluster;
        // Distinguish a joining node from an initial member of another cluster. An initial member starts with a member
        // list, and the reference cluster does not list its id.
        let is_listed = reference.members().iter().any(|member| member.id == own.node.id);
        let was_started_to_join = is_listed || own.members.is_empty();
        is_foreign && was_started_to_join && own.log.last == 0 && !reference.is_fenced()
    }

    /// True if the node is fenced or has joined the wrong cluster. That explains why its cluster id differs, and why
    /// other nodes refuse it, so neither is a finding of its own.
    #[must_use]
    pub fn is_outsider(&self, reference: &Self) -> bool {
        self.is_fenced() || self.has_joined_wrong_cluster(reference)
    }

    /// The members that the node knows.
    #[must_use]
    pub fn members(&self) -> &[KnownMember] {
        &self.status.members
    }
}
