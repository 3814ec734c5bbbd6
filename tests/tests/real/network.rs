//! A network with real partitions: a proxy stands in each link between two nodes.
//!
//! Each link has one direction, from the sender to the receiver. A cut link forwards nothing and refuses nothing, like
//! an unplugged cable: data is delivered when the link is restored, or is lost with the connection.

use std::{collections::BTreeMap, time::Duration};

use fault_proxy::Link;

/// The links between all nodes of a cluster, by the indexes of sender and receiver.
#[derive(Debug)]
pub(crate) struct Network {
    links: BTreeMap<(usize, usize), Link>,
}

impl Network {
    /// Creates links between nodes that listen for each other on `ports`.
    pub(crate) fn new(ports: &[u16]) -> Self {
        let mut links = BTreeMap::new();
        for from in 0..ports.len() {
            for (to, port) in ports.iter().enumerate().filter(|(to, _)| *to != from) {
                links.insert((from, to), Link::open(*port).expect("the system gives a port"));
            }
        }
        Self { links }
    }

    /// The port at which the node `from` reaches the node `to`.
    pub(crate) fn port(&self, from: usize, to: usize) -> u16 {
        self.links[&(from, to)].port
    }

    /// Isolates these nodes from all others, in both directions.
    pub(crate) fn cut_off(&self, indexes: &[usize]) {
        for ((from, to), link) in &self.links {
            if indexes.contains(from) != indexes.contains(to) {
                link.direction.set_cut(true);
            }
        }
    }

    /// Cuts one link, in one direction.
    pub(crate) fn cut(&self, from: usize, to: usize) {
        self.links[&(from, to)].direction.set_cut(true);
    }

    /// Delays all messages to and from this node.
    pub(crate) fn slow_down(&self, index: usize, delay: Duration) {
        for ((from, to), link) in &self.links {
            if *from == index || *to == index {
                link.direction.set_delay(delay);
            }
        }
    }

    /// Restores all links.
    pub(crate) fn heal(&self) {
        for link in self.links.values() {
            link.direction.set_delay(Duration::ZERO);
            link.direction.set_cut(false);
        }
    }
}
