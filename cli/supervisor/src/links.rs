//! The links between the nodes of a cluster. This process proxies each direction of a link: the sender connects to a
//! proxy port instead of the receiver's port. So this process can cut a link without parsing its traffic.
//!
//! ```text
//!   node1 ──▶ the port for node1 ─▶ node2 ── is it cut? ──▶ port 4002, on which node2 listens
//! ```
//! Forwarding adds latency, so the nodes connect directly until somebody wants to cut a link. Members that this process
//! did not start always connect directly.
//!
//! A node opens the connections over which it sends, so each connection belongs to one direction of a link.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    io,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use fault_proxy::{Direction, Link};

/// A node closes a connection whose data is not acknowledged for this long. The proxy imitates that: when a link is
/// restored after a longer cut, it closes the link's connections instead of delivering their old messages.
const SILENCE_MAX: Duration = Duration::from_secs(3);

/// The state of all links, which the controls change.
#[derive(Debug)]
pub(crate) struct Links {
    /// One row for each sender, with one direction for each receiver.
    directions: Vec<Vec<Arc<Direction>>>,
    /// The open ports, by sender and receiver.
    proxies: Mutex<BTreeMap<(usize, usize), Link>>,
}

impl Links {
    /// The links between `count` nodes. None of them is cut.
    pub(crate) fn new(count: usize) -> Self {
        let row = |_| (0..count).map(|_| Arc::new(Direction::lossy(SILENCE_MAX))).collect();
        Self { directions: (0..count).map(row).collect(), proxies: Mutex::default() }
    }

    /// Returns the port through which one node reaches another, which listens on `port`. The first call opens it.
    ///
    /// # Errors
    /// If there is no free port.
    pub(crate) fn forward(&self, from: usize, to: usize, port: u16) -> io::Result<u16> {
        Ok(match self.proxies().entry((from, to)) {
            Entry::Occupied(entry) => entry.get().port,
            Entry::Vacant(entry) => {
                entry.insert(Link::open_with(port, Arc::clone(&self.directions[from][to]))?).port
            }
        })
    }

    /// True if the connections of a node pass through this process.
    pub(crate) fn is_forwarding(&self, node: usize) -> bool {
        self.proxies().keys().any(|(from, _)| *from == node)
    }

    /// Cuts or restores one direction of a link.
    pub(crate) fn set_cut(&self, from: usize, to: usize, is_cut: bool) {
        self.directions[from][to].set_cut(is_cut);
    }

    /// Closes the connections of one direction, like a router that has lost its state.
    pub(crate) fn reset(&self, from: usize, to: usize) {
        self.directions[from][to].reset();
    }

    /// The directions that are cut, each with its sender and its receiver.
    pub(crate) fn cut(&self) -> Vec<(usize, usize)> {
        let nodes = 0..self.directions.len();
        let all = nodes.clone().flat_map(|from| nodes.clone().map(move |to| (from, to)));
        all.filter(|(from, to)| self.directions[*from][*to].is_cut()).collect()
    }

    fn proxies(&self) -> MutexGuard<'_, BTreeMap<(usize, usize), Link>> {
        self.proxies.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::Links;

    #[test]
    fn each_direction_is_cut_independently() {
        let links = Links::new(3);
        links.set_cut(0, 1, true);
        links.set_cut(2, 0, true);
        assert_eq!(links.cut(), [(0, 1), (2, 0)]);
        links.set_cut(0, 1, false);
        assert_eq!(links.cut(), [(2, 0)]);
    }
}
