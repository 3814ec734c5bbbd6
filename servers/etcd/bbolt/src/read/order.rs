//! Checks the order of keys: they ascend from the first leaf to the last, including those of the branches between.

use alloc::vec::Vec;

/// Checks that keys ascend.
#[derive(Debug, Default)]
pub(super) struct Order {
    last: Vec<u8>,
    /// The last key was that of a branch: its child page may start with the same key.
    may_repeat: bool,
}

impl Order {
    /// True if the key of a branch may come next. Its child page follows.
    #[must_use]
    pub(super) fn admits_branch(&mut self, key: &[u8]) -> bool {
        self.admits(key, true)
    }

    /// True if the key of a leaf may come next.
    #[must_use]
    pub(super) fn admits_leaf(&mut self, key: &[u8]) -> bool {
        self.admits(key, false)
    }

    fn admits(&mut self, key: &[u8], may_repeat: bool) -> bool {
        let is_in_order = key > &self.last || (self.may_repeat && key == self.last);
        self.last.clear();
        self.last.extend_from_slice(key);
        self.may_repeat = may_repeat;
        is_in_order
    }
}

#[cfg(test)]
mod tests {
    use super::Order;

    #[test]
    fn keys_ascend_and_a_leaf_may_begin_with_the_key_of_its_branch() {
        let mut order = Order::default();
        assert!(order.admits_branch(b"b"));
        assert!(order.admits_branch(b"b"));
        assert!(order.admits_leaf(b"b"));
        assert!(order.admits_leaf(b"c"));
        assert!(order.admits_branch(b"d"));
        assert!(order.admits_leaf(b"e"));
    }

    #[test]
    fn repeated_and_descending_keys_are_refused() {
        let mut order = Order::default();
        assert!(order.admits_leaf(b"b"));
        assert!(!order.admits_leaf(b"b"));
        assert!(!order.admits_branch(b"b"));
        assert!(!order.admits_leaf(b"a"));
    }
}
