//! [`NodeReport`]: the status of a node, and the difference between its clock and ours.

use api::node::{KnownMember, NodeStatus};
use serde_json::Value;

/// The response of one node.
#[derive(Clone, Debug, Default)]
pub struct NodeReport {
    /// The address that was queried.
    pub address: String,
    /// The response to `GET /status`; null if there was none.
    pub json: Value,
    /// The same, as far as it has the fields of a replica's status.
    pub status: NodeStatus,
    /// How far the node's clock is ahead of ours, in milliseconds.
    pub ahead_ms: i64,
}

impl NodeReport {
    /// A report with this status, whose clock is ours.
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

    /// True if the node has lost its folder, and has met members of its earlier cluster.
    #[must_use]
    pub fn is_fenced(&self) -> bool {
        self.status.bootstrap.as_ref().is_some_and(|bootstrap| bootstrap.state == "fenced")
    }

    /// The members that the node knows.
    #[must_use]
    pub fn members(&self) -> &[KnownMember] {
        &self.status.members
    }
}
