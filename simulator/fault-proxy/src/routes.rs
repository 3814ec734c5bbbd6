//! [`Routes`]: proxies that are opened when a node first connects to an address of another node.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use crate::{ConnectionLimit, Direction, Link};

/// The maximum number of proxies. Each proxy occupies a thread and a port for as long as the network exists.
const PROXIES_MAX: usize = 1024;

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Route {
    from: usize,
    to: usize,
    destination: SocketAddr,
}

/// The on-demand proxies of a [`Network`](crate::Network), shared by the threads that redirect connections.
#[derive(Debug)]
pub struct Routes {
    directions: Vec<Vec<Arc<Direction>>>,
    limit: Arc<ConnectionLimit>,
    proxies: Mutex<BTreeMap<Route, Link>>,
}

impl Routes {
    pub(crate) fn new(directions: Vec<Vec<Arc<Direction>>>, limit: Arc<ConnectionLimit>) -> Self {
        Self { directions, limit, proxies: Mutex::default() }
    }

    /// The direction that carries traffic from the node `from` to the node `to`.
    pub fn direction(&self, from: usize, to: usize) -> &Direction {
        &self.directions[from][to]
    }

    /// Returns the proxy through which the node `from` reaches `destination` on the node `to`, and opens the proxy if
    /// necessary. The proxy uses the same IP version as `destination`.
    ///
    /// # Errors
    /// If there is no free port, or there are too many proxies.
    pub fn proxy(&self, from: usize, to: usize, destination: SocketAddr) -> io::Result<SocketAddr> {
        let mut proxies = self.proxies();
        let is_full = proxies.len() >= PROXIES_MAX;
        let entry = match proxies.entry(Route { from, to, destination }) {
            Entry::Occupied(entry) => return Ok(entry.get().address),
            Entry::Vacant(_) if is_full => {
                return Err(io::Error::other("the nodes use too many ports"));
            }
            Entry::Vacant(entry) => entry,
        };

        let loopback: IpAddr = match destination {
            SocketAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
            SocketAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
        };
        let direction = Arc::clone(&self.directions[from][to]);
        let limit = Some(Arc::clone(&self.limit));
        let link = Link::listen((loopback, 0).into(), destination, direction, limit, None)?;
        Ok(entry.insert(link).address)
    }

    /// Returns the destination of the proxy at this address, or `None` if the address is not a proxy.
    pub fn destination_of(&self, proxy: SocketAddr) -> Option<SocketAddr> {
        self.proxies()
            .iter()
            .find(|(_, link)| link.address == proxy)
            .map(|(route, _)| route.destination)
    }

    pub(crate) fn has_nearly_full_proxy(&self) -> bool {
        self.proxies().values().any(|link| link.limit.is_nearly_reached())
    }

    fn proxies(&self) -> MutexGuard<'_, BTreeMap<Route, Link>> {
        self.proxies.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
