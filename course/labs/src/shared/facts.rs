//! [`Facts`]: what invariants remember of the messages that they have seen, in bounded memory.

use std::collections::BTreeMap;

use node_tester::rulebook::{Moment, Setting};

/// A served node runs indefinitely, so it keeps at most this many facts of each kind.
const SERVED_FACTS_MAX: usize = 4096;

/// The first value that was seen for each key, with the event that has shown it.
#[derive(Debug)]
pub(crate) struct Facts<K, V>(pub(crate) BTreeMap<K, (V, usize)>);

impl<K, V> Default for Facts<K, V> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<K: Ord, V: Clone> Facts<K, V> {
    /// The first value of this key, which is `value` if the key is new. A served node forgets the lowest keys.
    pub(crate) fn first(&mut self, at: &Moment, key: K, value: V) -> (V, usize) {
        let first = self.0.entry(key).or_insert((value, at.event)).clone();
        if at.setting == Setting::Served && self.0.len() > SERVED_FACTS_MAX {
            self.0.pop_first();
        }
        first
    }
}
