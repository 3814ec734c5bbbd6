//! The links between the nodes of a cluster. Other nodes reach a node at a port of this process, which forwards their
//! connections. So it can cut a link without any help from the nodes.
//!
//! ```text
//!   node1 ──▶ port 4002 of `up` ── is node1 ─▶ node2 cut? ──▶ the port on which node2 listens
//! ```
//! Forwarding takes time, so the nodes connect directly until somebody wants to cut a link.
//!
//! A node opens the connections over which it sends, so each connection belongs to one direction of a link.

mod connection_owner;
mod forwarder;

use std::{
    sync::atomic::{AtomicU16, AtomicU32, Ordering},
    time::Duration,
};

use fault_proxy::Direction;

/// A node closes a connection whose data is not acknowledged for this long. So a connection that was cut for longer is
/// closed when its link is restored. Otherwise its old messages would arrive.
const SILENCE_MAX: Duration = Duration::from_secs(3);

/// A node, as the forwarder sees it.
#[derive(Debug, Default)]
struct Endpoint {
    /// The port on which the node listens for other nodes; 0 while they connect to it directly.
    port: AtomicU16,
    /// Its process; 0 if it is not running.
    process_id: AtomicU32,
}

/// The state of all links, which the controls change and the forwarder follows.
#[derive(Debug)]
pub(crate) struct Links {
    endpoints: Vec<Endpoint>,
    /// One row for each sender, with one direction for each receiver.
    directions: Vec<Vec<Direction>>,
}

impl Links {
    /// The links between `count` nodes. None of them is cut.
    pub(crate) fn new(count: usize) -> Self {
        let row = |_| (0..count).map(|_| Direction::lossy(SILENCE_MAX)).collect();
        Self {
            endpoints: (0..count).map(|_| Endpoint::default()).collect(),
            directions: (0..count).map(row).collect(),
        }
    }

    /// True if the connections to a node pass through this process.
    pub(crate) fn is_forwarding(&self, node: usize) -> bool {
        self.endpoints[node].port.load(Ordering::Relaxed) != 0
    }

    /// Stores where a node listens that is about to start.
    pub(crate) fn set_port(&self, node: usize, port: u16) {
        self.endpoints[node].port.store(port, Ordering::Relaxed);
    }

    /// Stores the process of a node, which tells its connections from those of others.
    pub(crate) fn set_process(&self, node: usize, process_id: Option<u32>) {
        self.endpoints[node].process_id.store(process_id.unwrap_or_default(), Ordering::Relaxed);
    }

    /// Cuts or restores one direction of a link.
    pub(crate) fn set_cut(&self, from: usize, to: usize, is_cut: bool) {
        self.directions[from][to].set_cut(is_cut);
    }

    /// Closes the connections of one direction, as a router does that loses its state.
    pub(crate) fn reset(&self, from: usize, to: usize) {
        self.directions[from][to].reset();
    }

    /// The directions that are cut, each with its sender and its receiver.
    pub(crate) fn cut(&self) -> Vec<(usize, usize)> {
        let nodes = 0..self.endpoints.len();
        let all = nodes.clone().flat_map(|from| nodes.clone().map(move |to| (from, to)));
        all.filter(|(from, to)| self.directions[*from][*to].is_cut()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Links;

    #[test]
    fn each_direction_is_cut_for_itself() {
        let links = Links::new(3);
        links.set_cut(0, 1, true);
        links.set_cut(2, 0, true);
        assert_eq!(links.cut(), [(0, 1), (2, 0)]);
        links.set_cut(0, 1, false);
        assert_eq!(links.cut(), [(2, 0)]);
    }
}
