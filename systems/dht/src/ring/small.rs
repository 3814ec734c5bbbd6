//! A ring with 256 positions, small enough to find the node of a key by looking at it.

use alloc::vec::Vec;

/// The 32-bit FNV-1a hash (Fowler, Noll, Vo).
#[must_use]
pub fn fnv1a_32(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

/// Nodes at positions from 0 to 255, at most one at each.
#[derive(Clone, Debug)]
pub struct SmallRing {
    nodes: Vec<u8>,
}

impl SmallRing {
    /// Creates a ring with nodes at these positions. Duplicates are ignored.
    ///
    /// # Panics
    /// If there is no node.
    #[must_use]
    pub fn new(positions: &[u8]) -> Self {
        assert!(!positions.is_empty(), "a ring has a node");
        let mut nodes = positions.to_vec();
        nodes.sort_unstable();
        nodes.dedup();
        Self { nodes }
    }

    /// The position of a key.
    #[must_use]
    pub fn position(key: &str) -> u8 {
        fnv1a_32(key.as_bytes()).to_be_bytes()[3]
    }

    /// The node that owns a position: the first node clockwise. The ring wraps around, so every position has an owner.
    #[must_use]
    pub fn owner(&self, position: u8) -> u8 {
        let first = self.nodes[0];
        self.nodes.iter().copied().find(|node| *node >= position).unwrap_or(first)
    }

    /// The nodes, sorted by position.
    #[must_use]
    pub fn nodes(&self) -> &[u8] {
        &self.nodes
    }
}

#[cfg(test)]
mod tests {
    use super::{SmallRing, fnv1a_32};

    #[test]
    fn the_hash_gives_the_published_values() {
        assert_eq!((fnv1a_32(b""), fnv1a_32(b"a")), (0x811c_9dc5, 0xe40c_292c));
        assert_eq!(fnv1a_32(b"foobar"), 0xbf9c_f968);
    }

    #[test]
    fn a_key_beyond_the_last_node_wraps_around_the_ring() {
        let ring = SmallRing::new(&[200, 100, 150]);
        let found = |key| (SmallRing::position(key), ring.owner(SmallRing::position(key)));
        assert_eq!(found("filename1"), (59, 100));
        assert_eq!(found("hello"), (171, 200));
        assert_eq!(found("filename2"), (206, 100));
        let wrapped = (0..=255).filter(|place| *place > 200 && ring.owner(*place) == 100);
        assert_eq!(wrapped.count(), 55);
    }
}
