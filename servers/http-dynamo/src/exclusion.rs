//! Why a running node has stopped serving clients for good: it was removed, or started from an old copy of its folder.

use std::{fs, path::Path};

use framework::Exclusion;
use host_io::{Handle, LinkState, LinkStatus};
use kernel::NodeId;

use super::node::StoreNode;

/// An operator creates this file in a data folder to let the node serve from it although it is an old copy.
const ACCEPT_FILE: &str = "accept-old-copy";

/// Why the node is excluded, if it is.
pub(super) fn exclusion(node: &Handle<StoreNode>) -> Option<Exclusion> {
    let status = node.status();
    if status.is_removed {
        return Some(Exclusion::Removed);
    }
    let is_refused = || !status.is_ready && is_refused_as_old(status.me.node, &node.links());
    (status.is_old_copy || is_refused()).then_some(Exclusion::OldCopy)
}

/// True if a connection is refused because a later incarnation of `node` has run before. Such a node receives no
/// gossip, so it cannot compare its checkpoint.
pub(super) fn is_refused_as_old(node: NodeId, links: &[LinkStatus]) -> bool {
    let text = format!("an earlier incarnation of node {node}.");
    links.iter().any(|link| matches!(&link.state, LinkState::Refused(it) if it.contains(&text)))
}

/// True if the operator has accepted the folder as it is. The acceptance is valid for one start only, or every later
/// copy of the folder would be accepted too.
pub(super) fn take_acceptance(folder: &Path) -> bool {
    fs::remove_file(folder.join(ACCEPT_FILE)).is_ok()
}
