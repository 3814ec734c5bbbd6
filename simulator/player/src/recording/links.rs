//! [`LinkLosses`]: infers from lost messages which links are cut. No node records that itself.

use std::collections::BTreeMap;

use kernel::NodeId;

use crate::timeline::FaultyLink;

/// This many consecutive lost messages indicate a cut link. A single message can also be lost when a connection is
/// replaced.
const LOSSES_MIN: u32 = 2;

/// How long a link is shown as cut after its last loss, in nanoseconds. Followers send each other nothing, so their
/// link may heal without any message that shows it.
const SHOWN_NS: u64 = 1_000_000_000;

/// For each direction of a link: how many of its latest messages were lost, and when the last one was sent.
#[derive(Debug, Default)]
pub(super) struct LinkLosses(BTreeMap<(NodeId, NodeId), (u32, u64)>);

impl LinkLosses {
    /// Records a message that is sent.
    pub(super) fn record(&mut self, link: (NodeId, NodeId), sent_ns: u64, is_lost: bool) {
        let (losses, last_ns) = self.0.entry(link).or_default();
        *losses = if is_lost { losses.saturating_add(1) } else { 0 };
        *last_ns = sent_ns;
    }

    /// The links that are cut at this time.
    pub(super) fn cut_links(&self, now_ns: u64) -> Vec<FaultyLink> {
        let cut = self.0.iter().filter(|(_, (losses, last_ns))| {
            *losses >= LOSSES_MIN && now_ns < last_ns.saturating_add(SHOWN_NS)
        });
        cut.map(|((from, to), _)| (*from, *to, "cut")).collect()
    }
}
