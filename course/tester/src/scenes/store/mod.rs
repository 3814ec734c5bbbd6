//! The scenes for the course's stores. Each group belongs to one lab, and has its own messages between nodes.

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

mod basket;
mod cluster;
mod one_node;
mod primary_backup;
mod quorums;
mod replicas;
mod shards;

use super::Group;

pub(super) const GROUPS: &[Group] = &[
    Group { name: "one-node", scenes: one_node::SCENES },
    Group { name: "shards", scenes: shards::SCENES },
    Group { name: "primary-backup", scenes: primary_backup::SCENES },
    Group { name: "quorums", scenes: quorums::SCENES },
    Group { name: "basket", scenes: basket::SCENES },
];
