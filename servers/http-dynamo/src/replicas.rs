//! N, the number of nodes that store each key. It is chosen when a cluster is created, and is part of the cluster's id.
//!
//! ```text
//!   N = 3    128 bits of a hash, as in clusters that are older than this choice
//!   others   64 bits of a hash, 56 bits of MARK, 8 bits of N
//! ```
//! Nodes with different N would disagree about the replicas of a key, and their quorums would not overlap. The cluster
//! id rules that out: each data folder stores the id, a joining node receives it, and a node refuses peers with a
//! different id.

use kernel::ClusterId;

/// The default replication factor N.
pub const REPLICAS_DEFAULT: u8 = 3;

/// The highest N.
pub const REPLICAS_MAX: u8 = 7;

/// The bytes before N in an id.
const MARK: [u8; 7] = *b"replica";

/// Encodes the replication factor `replicas` into the cluster id `cluster`.
#[must_use]
pub fn with_replicas(cluster: ClusterId, replicas: u8) -> ClusterId {
    if replicas == REPLICAS_DEFAULT {
        return cluster;
    }
    let mut bytes = cluster.0.to_be_bytes();
    bytes[8..15].copy_from_slice(&MARK);
    bytes[15] = replicas;
    ClusterId(u128::from_be_bytes(bytes))
}

/// On how many nodes a cluster stores each key.
#[must_use]
pub fn replicas_of(cluster: ClusterId) -> u8 {
    match cluster.0.to_be_bytes() {
        [head @ .., replicas @ 1..=REPLICAS_MAX] if head.ends_with(&MARK) => replicas,
        _ => REPLICAS_DEFAULT,
    }
}

#[cfg(test)]
mod tests {
    use kernel::ClusterId;

    use super::{REPLICAS_MAX, replicas_of, with_replicas};

    #[test]
    fn the_id_of_a_cluster_contains_its_number_of_replicas() {
        let old = ClusterId(0x5f0c_9ab3_0000_1111_2222_3333_4444_5505);
        assert_eq!((replicas_of(old), with_replicas(old, 3)), (3, old));
        for replicas in 1..=REPLICAS_MAX {
            assert_eq!(replicas_of(with_replicas(old, replicas)), replicas);
            assert_ne!(with_replicas(old, replicas), with_replicas(ClusterId(1), replicas));
        }
    }
}
