//! [`Network`]: the proxies between all nodes of a cluster. Nodes are identified by index.

use std::{collections::BTreeSet, fmt, io, net::TcpStream, sync::Arc, time::Duration};

use crate::{ConnectionLimit, Direction, Impact, Link, Routes, Tap, blackhole, can_drop_packets};

/// The connection limit of a network. Each connection uses two threads, and some Macs allow only 2,048 threads per
/// process.
const CONNECTIONS_MAX: usize = 900;
/// The limit for a large cluster is raised to this many connections per pair of sender and receiver.
const CONNECTIONS_PER_LINK: usize = 32;
/// A node is blamed for exhausting a connection limit only if it has at least this many open connections.
const EXCESS_MIN: usize = 100;

/// A node that keeps too many connections to other nodes open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExcessConnections {
    /// The node's index.
    pub node: usize,
    /// How many of the node's connections the proxies are carrying. More connections may be waiting.
    pub count: usize,
}

/// Returns the index of the node that opened a connection.
type FindSender = Arc<dyn Fn(&TcpStream) -> Option<usize> + Send + Sync>;

/// How proxies are assigned to the nodes' ports.
enum Layout {
    PerLink,
    PerNode(FindSender),
    /// Proxies are opened by [`Routes`] when a connection first needs them.
    OnDemand,
}

/// The links between all nodes.
pub struct Network {
    /// The directions, indexed by sender and then by receiver. The diagonal holds the connections from unknown senders.
    directions: Vec<Vec<Arc<Direction>>>,
    /// For each call of [`Self::add_proxies`], the port at which each sender reaches each receiver.
    ports: Vec<Vec<Vec<u16>>>,
    links: Vec<Link>,
    limit: Arc<ConnectionLimit>,
    layout: Layout,
    routes: Arc<Routes>,
}

impl fmt::Debug for Network {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Network").field("ports", &self.ports).finish_non_exhaustive()
    }
}

impl Network {
    fn new(ports: &[u16], layout: Layout) -> io::Result<Self> {
        let row = |_| ports.iter().map(|_| Arc::default()).collect();
        let directions: Vec<Vec<_>> = ports.iter().map(row).collect();
        let limit =
            ConnectionLimit::new(CONNECTIONS_MAX.max(CONNECTIONS_PER_LINK * ports.len().pow(2)));
        let routes = Arc::new(Routes::new(directions.clone(), Arc::clone(&limit)));
        let mut network =
            Self { directions, ports: Vec::new(), links: Vec::new(), limit, layout, routes };
        network.add_proxies(ports)?;
        Ok(network)
    }

    /// Opens a proxy for each pair of sender and receiver, for nodes whose peer ports are `ports`. Each peer therefore
    /// reaches a node at a different address.
    ///
    /// # Errors
    /// If there is no free port.
    pub fn per_link(ports: &[u16]) -> io::Result<Self> {
        Self::new(ports, Layout::PerLink)
    }

    /// Opens one proxy for each receiver, so all peers reach a node at the same address. `find_sender` identifies the
    /// node that opened a connection. Connections from unknown senders are blocked by every partition, and a node's
    /// connections to itself by none.
    ///
    /// # Errors
    /// If there is no free port.
    pub fn per_node(
        ports: &[u16],
        find_sender: impl Fn(&TcpStream) -> Option<usize> + Send + Sync + 'static,
    ) -> io::Result<Self> {
        Self::new(ports, Layout::PerNode(Arc::new(find_sender)))
    }

    /// Creates a network whose nodes use each other's real ports. The caller must redirect their connections to
    /// [`Self::routes`].
    #[must_use]
    pub fn on_demand(ports: &[u16]) -> Self {
        Self::new(ports, Layout::OnDemand).expect("no port is opened yet")
    }

    /// Returns the handle for opening proxies on demand. A link's faults also apply to these proxies.
    #[must_use]
    pub fn routes(&self) -> Arc<Routes> {
        Arc::clone(&self.routes)
    }

    /// Adds proxies for one more port of each node. The faults of a link affect all its ports.
    ///
    /// # Errors
    /// If there is no free port.
    pub fn add_proxies(&mut self, ports: &[u16]) -> io::Result<()> {
        let mut reached = vec![ports.to_vec(); ports.len()];
        if matches!(self.layout, Layout::OnDemand) {
            self.ports.push(reached);
            return Ok(());
        }

        for (to, port) in ports.iter().enumerate() {
            let mut column: Vec<_> =
                self.directions.iter().map(|row| Arc::clone(&row[to])).collect();
            if let Layout::PerNode(find_sender) = &self.layout {
                let find_sender = Arc::clone(find_sender);

                // `take` leaves a fresh direction for the node's connections to itself, which no fault affects.
                let unknown = std::mem::take(&mut column[to]);
                let choose = move |stream: &TcpStream| column.get(find_sender(stream)?).cloned();
                let link =
                    Link::open_in_network(*port, unknown, &self.limit, Some(Arc::new(choose)))?;
                reached.iter_mut().for_each(|row| row[to] = link.port);
                self.links.push(link);
                continue;
            }
            for (from, direction) in column.into_iter().enumerate().filter(|(from, _)| *from != to)
            {
                let link = Link::open_in_network(*port, direction, &self.limit, None)?;
                reached[from][to] = link.port;
                self.links.push(link);
            }
        }
        self.ports.push(reached);
        Ok(())
    }

    /// The port at which the node `from` reaches the node `to`.
    #[must_use]
    pub fn port(&self, from: usize, to: usize) -> u16 {
        self.nth_port(0, from, to)
    }

    /// Like [`Self::port`], for the ports from [`Self::add_proxies`], which are numbered from 1.
    #[must_use]
    pub fn nth_port(&self, number: usize, from: usize, to: usize) -> u16 {
        self.ports[number][from][to]
    }

    /// The connections that the node `from` opens to the node `to`.
    #[must_use]
    pub fn direction(&self, from: usize, to: usize) -> &Direction {
        &self.directions[from][to]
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
        // `from == to` selects the connections from unknown senders, which might cross the partition.
        let crosses = |from, to| from == to || nodes.contains(&from) != nodes.contains(&to);
        self.between(crosses).for_each(|direction| direction.set_cut(true));
    }

    /// Isolates these nodes from all others, and restores all links within each side.
    pub fn partition(&self, nodes: &[usize]) {
        self.cut_off(nodes);
        let is_inside = |from, to| from != to && nodes.contains(&from) == nodes.contains(&to);
        self.between(is_inside).for_each(|direction| direction.set_cut(false));
    }

    /// Cuts the connections that one node opens to another.
    pub fn cut(&self, from: usize, to: usize) {
        self.directions[from][to].set_cut(true);
        // A connection from an unknown sender might come from `from`, so it must be cut too.
        self.directions[to][to].set_cut(true);
    }

    /// Makes the links that are cut drop packets until they are restored, if [`can_drop_packets`] is true. The nodes'
    /// keepalive and timeouts of TCP then fire. With one proxy for each node, new connections are still accepted.
    ///
    /// Call this repeatedly during a cut. A connection begins to drop packets only once its node has acknowledged what
    /// the proxy sent before the cut, and each call counts the dropped packets as [`Impact::Stopped`].
    pub fn drop_packets(&self) {
        if can_drop_packets() {
            self.between(|_, _| true).for_each(Direction::drop_packets);
        }
    }

    /// How long TCP's backoff still delays the packets that were dropped, or `None` if no node has to retransmit any.
    /// The backoff doubles with each attempt, so it can be about as long as the cut was, up to two minutes.
    #[must_use]
    pub fn time_until_retransmission(&self) -> Option<Duration> {
        let directions = self.between(|_, _| true);
        let endpoints: BTreeSet<_> =
            directions.flat_map(|direction| direction.blackhole.affected_endpoints()).collect();
        if endpoints.is_empty() {
            return None;
        }
        blackhole::time_until_retransmission(&endpoints)
    }

    /// Delays everything to and from a node.
    pub fn slow_down(&self, node: usize, delay: Duration) {
        self.between(|from, to| from == node || to == node)
            .for_each(|direction| direction.set_delay(delay));
    }

    /// Makes all links [lose responses](Direction::lose_responses).
    pub fn lose_responses(&self, interval: u64) {
        self.between(|_, _| true).for_each(|direction| direction.lose_responses(interval));
    }

    /// Gives each link the tap that `create` returns for its sender and receiver. A link keeps its first tap.
    pub fn tap(&self, create: impl Fn(usize, usize) -> Box<dyn Tap>) {
        for (from, row) in self.directions.iter().enumerate() {
            for (to, direction) in row.iter().enumerate() {
                direction.tap.get_or_init(|| create(from, to));
            }
        }
    }

    /// The number of bytes that a node has sent and received so far.
    #[must_use]
    pub fn passed_bytes(&self, node: usize) -> u64 {
        self.between(|from, to| from == node || to == node).map(Direction::passed_bytes).sum()
    }

    /// How often the faults have had this impact so far, on all links.
    #[must_use]
    pub fn impact_count(&self, impact: Impact) -> u64 {
        self.between(|_, _| true).map(|direction| direction.impact_count(impact)).sum()
    }

    /// Returns the node with the most open connections, if a port or the whole network is near its connection limit.
    ///
    /// The result is only a snapshot. Even a correct node can reach a limit briefly, with a burst of requests.
    #[must_use]
    pub fn excess_connections(&self) -> Option<ExcessConnections> {
        let mut limits = self.links.iter().map(|link| &link.limit).chain([&self.limit]);
        if !limits.any(|limit| limit.is_nearly_reached()) && !self.routes.has_nearly_full_proxy() {
            return None;
        }
        let senders = (0..self.directions.len()).map(|node| {
            let outgoing = self.between(|from, to| from == node && to != node);
            ExcessConnections { node, count: outgoing.map(Direction::open_count).sum() }
        });
        senders.max_by_key(|sender| sender.count).filter(|sender| sender.count >= EXCESS_MIN)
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

#[cfg(test)]
mod tests {
    use std::{
        io::{Write, read_to_string},
        net::{TcpListener, TcpStream},
        thread,
        time::{Duration, Instant},
    };

    use super::{ExcessConnections, Network};
    use crate::PORT_CONNECTIONS_MAX;

    fn wait_for_excess(network: &Network, expected: Option<ExcessConnections>) {
        let deadline = Instant::now() + Duration::from_secs(60);
        while network.excess_connections() != expected {
            assert!(Instant::now() < deadline, "{:?}", network.excess_connections());
            thread::yield_now();
        }
    }

    #[test]
    #[ignore = "needs 2,000 open files: `cargo xtask ci --only models` runs it"]
    fn connections_beyond_the_limit_wait_and_their_sender_is_reported() {
        #[cfg(unix)]
        {
            use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
            let limit = Rlimit { current: Some(2000), ..getrlimit(Resource::Nofile) };
            setrlimit(Resource::Nofile, limit).unwrap();
        }
        let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let ports = listeners.each_ref().map(|listener| listener.local_addr().unwrap().port());
        let network = Network::per_link(&ports).unwrap();
        let connect = |from, to| TcpStream::connect(("127.0.0.1", network.port(from, to))).unwrap();
        let accept = |node: usize| listeners[node].accept().unwrap().0;
        let (senders, receivers): (Vec<_>, Vec<_>) =
            (0..PORT_CONNECTIONS_MAX).map(|_| (connect(1, 0), accept(0))).unzip();
        connect(1, 0).write_all(b"late").unwrap();
        wait_for_excess(&network, Some(ExcessConnections { node: 1, count: PORT_CONNECTIONS_MAX }));

        connect(0, 1).write_all(b"other link").unwrap();
        assert_eq!(read_to_string(accept(1)).unwrap(), "other link");

        // The link stays full, but only because the receiver keeps its ends open, so the sender is no longer blamed.
        drop(senders);
        wait_for_excess(&network, None);
        listeners[0].set_nonblocking(true).unwrap();
        assert!(listeners[0].accept().is_err(), "the last connection still waits");
        listeners[0].set_nonblocking(false).unwrap();

        drop(receivers);
        assert_eq!(read_to_string(accept(0)).unwrap(), "late");
    }

    #[test]
    fn a_node_reaches_its_own_ports_through_their_proxies_during_a_partition() {
        let listeners = [(); 4].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let ports = listeners.each_ref().map(|listener| listener.local_addr().unwrap().port());
        let mut network = Network::per_node(&ports[..2], |_| Some(1)).unwrap();
        network.add_proxies(&ports[2..]).unwrap();
        network.partition(&[0]);
        for (number, listener) in [(0, &listeners[1]), (1, &listeners[3])] {
            let proxy = ("127.0.0.1", network.nth_port(number, 1, 1));
            TcpStream::connect(proxy).unwrap().write_all(b"ping").unwrap();
            assert_eq!(read_to_string(listener.accept().unwrap().0).unwrap(), "ping");
        }
    }
}
