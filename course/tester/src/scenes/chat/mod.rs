//! The scenes for the course's chat. Each group belongs to one lab.

/// Lists scenes as `name, node count, function: English summary, French summary`.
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

mod broadcast;
mod causal_order;
mod cluster;
mod room;

use super::Group;

pub(super) const GROUPS: &[Group] = &[
    Group { name: "broadcast", scenes: broadcast::SCENES },
    Group { name: "causal-order", scenes: causal_order::SCENES },
    Group { name: "room", scenes: room::SCENES },
];
