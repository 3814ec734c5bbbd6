//! [`Network`]: proxies between all nodes of a cluster. Nodes are named by their indexes.

use std::{io, net::TcpStream, sync::Arc, time::Duration};

use crate::{Direction, Link};

/// The links between all nodes.
#[derive(Debug)]
pub struct Network {
    /// One row for each sender. Where sender and receiver are the same, it has the connections of unknown senders.
    directions: Vec<Vec<Arc<Direction>>>,
    /// The port at which each sender reaches each receiver.
    ports: Vec<Vec<u16>>,
    links: Vec<Link>,
}

impl Network {
    fn without_proxies(ports: &[u16]) -> Self {
        let row = |_| ports.iter().map(|_| Arc::default()).collect();
        let directions = ports.iter().map(row).collect();
        Self { directions, ports: vec![ports.to_vec(); ports.len()], links: Vec::new() }
    }

    /// A proxy for each sender and receiver, for nodes that listen for each other on `ports`. So a node has another
    /// address for each of its peers.
    ///
    /// # Errors
    /// If there is no free port.
    pub fn per_link(ports: &[u16]) -> io::Result<Self> {
        let mut network = Self::without_proxies(ports);
        for from in 0..ports.len() {
            for (to, port) in ports.iter().enumerate().filter(|(to, _)| *to != from) {
                let link = Link::open_with(*port, Arc::clone(&network.directions[from][to]))?;
                network.ports[from][to] = link.port;
                network.links.push(link);
            }
        }
        Ok(network)
    }

    /// A proxy for each receiver, which so has one address for all. `find_sender` names the node that has opened a
    /// connection. If it cannot, every cut holds that connection back.
    ///
    /// # Errors
    /// If there is no free port.
    pub fn per_node(
        ports: &[u16],
        find_sender: impl Fn(&TcpStream) -> Option<usize> + Clone + Send + Sync + 'static,
    ) -> io::Result<Self> {
        let mut network = Self::without_proxies(ports);
        for (to, port) in ports.iter().enumerate() {
            let column: Vec<_> =
                network.directions.iter().map(|row| Arc::clone(&row[to])).collect();
            let (unknown, find_sender) = (Arc::clone(&column[to]), find_sender.clone());
            let choose = move |stream: &TcpStream| column.get(find_sender(stream)?).cloned();
            let link = Link::open_shared(*port, unknown, choose)?;
            network.ports.iter_mut().for_each(|row| row[to] = link.port);
            network.links.push(link);
        }
        Ok(network)
    }

    /// The port at which the node `from` reaches the node `to`.
    #[must_use]
    pub fn port(&self, from: usize, to: usize) -> u16 {
        self.ports[from][to]
    }

    fn between(
        &self,
        is_chosen: impl Fn(usize, usize) -> bool,
    ) -> impl Iterator<Item = &Direction> {
        let count = self.directions.len();
        let pairs = (0..count).flat_map(move |from| (0..count).map(move |to| (from, to)));
        pairs
            .filter(move |(from, to)| is_chosen(*from, *to))
            .map(|(from, to)| &*self.directions[from][to])
    }

    /// Isolates these nodes from all others, in both directions.
    pub fn cut_off(&self, nodes: &[usize]) {
        let crosses = |from, to| from == to || nodes.contains(&from) != nodes.contains(&to);
        self.between(crosses).for_each(|direction| direction.set_cut(true));
    }

    /// The same, and restores all other links.
    pub fn partition(&self, nodes: &[usize]) {
        self.cut_off(nodes);
        let is_inside = |from, to| from != to && nodes.contains(&from) == nodes.contains(&to);
        self.between(is_inside).for_each(|direction| direction.set_cut(false));
    }

    /// Cuts the connections that one node opens to another.
    pub fn cut(&self, from: usize, to: usize) {
        [from, to].into_iter().for_each(|sender| self.directions[sender][to].set_cut(true));
    }

    /// Delays everything to and from a node.
    pub fn slow_down(&self, node: usize, delay: Duration) {
        self.between(|from, to| from == node || to == node).for_each(|it| it.set_delay(delay));
    }

    /// Lets all links [lose responses](Direction::lose_responses).
    pub fn lose_responses(&self, interval: u64) {
        self.between(|_, _| true).for_each(|direction| direction.lose_responses(interval));
    }

    /// How much a node has sent and received so far.
    #[must_use]
    pub fn passed_bytes(&self, node: usize) -> u64 {
        self.between(|from, to| from == node || to == node).map(Direction::passed_bytes).sum()
    }

    /// Restores all links.
    pub fn heal(&self) {
        for direction in self.between(|_, _| true) {
            direction.set_delay(Duration::ZERO);
            direction.lose_responses(0);
            direction.set_cut(false);
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        self.between(|from, to| from != to).for_each(Direction::remove);
    }
}
