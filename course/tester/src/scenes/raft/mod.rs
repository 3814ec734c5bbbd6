//! The scenes for Raft. The node under test is `n0`.
//!
//! Every scene is a run that a cluster of correct nodes can produce, so a node may assert Raft's invariants. A scene
//! has five nodes where three would not allow its story. It learns the node's log only as a peer could: from the node's
//! next `request_vote`, or by electing it.

mod clients;
mod cluster;
mod disk;
mod leaders;
mod log;
pub(crate) mod messages;
mod referee;
pub(crate) mod rules;
mod votes;

use super::Group;

pub(super) const GROUPS: &[Group] = &[
    Group { name: "votes", scenes: votes::SCENES },
    Group { name: "log", scenes: log::SCENES },
    Group { name: "leaders", scenes: leaders::SCENES },
    Group { name: "disk", scenes: disk::SCENES },
    Group { name: "clients", scenes: clients::SCENES },
];

/// Lists scenes as `name, node count, function: English, French`. Each function gets a [`cluster::Cluster`].
macro_rules! scenes {
    ($($name:literal, $node_count:literal, $script:ident: $english:literal, $french:literal;)*) => {
        pub(super) const SCENES: &[crate::scenes::Scene] = &[$(crate::scenes::Scene {
            name: $name,
            summary: [$english, $french],
            node_count: $node_count,
            script: |stage| $script(&mut super::cluster::Cluster::new(stage)),
        }),*];
    };
}
use scenes;
