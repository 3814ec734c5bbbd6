//! [`Conflict`]: why two nodes with the same cluster id must not exchange messages.

use core::fmt;

use kernel::NodeId;

use crate::{Hello, PEERS_MAX};

/// Part of the text of [`Conflict::AnotherDisk`]. Earlier versions send it too, so it must not change.
pub const ANOTHER_DISK: &str = "has another disk than before";

/// Part of the text of [`Conflict::TwoClusters`].
pub const TWO_CLUSTERS: &str = "began as a new, empty cluster";

/// Why two nodes must not exchange messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conflict {
    /// One of the two nodes has lost its disk.
    AnotherDisk(NodeId),
    /// They belong to different bootstraps.
    TwoClusters {
        /// The founder about whose disk they disagree.
        founder: NodeId,
        /// The node that has recorded the older of the founder's two disks.
        earlier: NodeId,
        /// The other node.
        later: NodeId,
    },
    /// It is unknown whether a founder starts for the first time, or has lost its disk.
    Unconfirmed {
        /// The founder in question.
        founder: NodeId,
        /// The node that was down, and so may have missed an earlier start of the founder.
        member: NodeId,
    },
    /// A founder has missed the bootstrap, and is too old to send a [`Hello`].
    NoHello(NodeId),
    /// Only a founder from before format 17 can tell whether a certain founder has lost its disk, and the two have not
    /// met.
    UnmetOldFounder {
        /// The founder with a new disk.
        founder: NodeId,
        /// The founder from before format 17.
        old: NodeId,
    },
    /// A node is unknown, and no more nodes can be stored.
    TooManyPeers(NodeId),
}

impl Conflict {
    /// The conflict between two nodes, if there is one. Both of them get the same result.
    #[must_use]
    pub fn between(one: &Hello, other: &Hello) -> Option<Self> {
        let (one, other) = if one.node < other.node { (one, other) } else { (other, one) };
        let both_ways = [(one, other), (other, one)];
        for (member, erased) in both_ways {
            if member.known.contradicts(erased.node, erased.disk) {
                return Some(match erased.is_empty {
                    true => Self::AnotherDisk(erased.node),
                    false => Self::two_clusters(erased.node, member, erased),
                });
            }
        }
        let have_met = one.known.contains(other.node) || other.known.contains(one.node);
        if let Some(founder) = disputed_founder(one, other, have_met) {
            return Some(Self::two_clusters(founder, one, other));
        }
        let (member, founder) = both_ways
            .into_iter()
            .find(|(member, founder)| member.may_be_outdated && founder.is_founder && !have_met)?;
        Some(Self::Unconfirmed { founder: founder.node, member: member.node })
    }

    fn two_clusters(founder: NodeId, one: &Hello, other: &Hello) -> Self {
        let created_ms =
            |hello: &Hello| hello.known.founders.get(&founder).map_or(0, |disk| disk.created_ms);
        let (earlier, later) =
            if created_ms(one) <= created_ms(other) { (one, other) } else { (other, one) };
        Self::TwoClusters { founder, earlier: earlier.node, later: later.node }
    }
}

/// A founder for which the two nodes have recorded different disk ids. Entries written by earlier versions count only
/// between nodes that have never met, so that an upgrade cannot split a cluster.
fn disputed_founder(one: &Hello, other: &Hello, have_met: bool) -> Option<NodeId> {
    let one = &one.known;
    let other = &other.known;
    let counts = |node: &NodeId| match have_met {
        true => one.founders.contains_key(node) && other.founders.contains_key(node),
        false => other.contains(*node),
    };
    let nodes = one.founders.keys().chain(one.peers.keys()).copied();
    nodes.filter(counts).find(|node| one.disk_of(*node) != other.disk_of(*node))
}

impl fmt::Display for Conflict {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AnotherDisk(node) => write!(
                formatter,
                "node {node} {ANOTHER_DISK}, so it may have lost acknowledged data. If most voters still have \
                 theirs, remove it from the cluster and add it with a new id."
            ),
            Self::TwoClusters { founder, earlier, later } => write!(
                formatter,
                "node {earlier} has the data from before node {founder} lost its disk, while the cluster of node \
                 {later} {TWO_CLUSTERS} or went on without that data, judging by the age of the disks. Keep all \
                 data folders, and follow \"Nodes have formed an empty cluster\" in `archipel docs disaster`."
            ),
            Self::Unconfirmed { founder, member } => write!(
                formatter,
                "node {member} has never met node {founder}, which may have run and lost its disk while node {member} \
                 was down. They connect as soon as half of the voters are back with their data."
            ),
            Self::NoHello(node) => write!(
                formatter,
                "node {node} was absent when this cluster was created, and its version cannot say whether its data \
                 belongs to another one. Upgrade it."
            ),
            Self::UnmetOldFounder { founder, old } => write!(
                formatter,
                "node {founder} has a new data folder and has never met node {old}, whose folder is of an earlier \
                 version and may belong to another cluster. Start node {old}, and let the two reach each other."
            ),
            Self::TooManyPeers(node) => {
                write!(
                    formatter,
                    "node {node} is unknown, and this node already knows {PEERS_MAX} others."
                )
            }
        }
    }
}

impl core::error::Error for Conflict {}
