//! The master that Sentinel clients are told about: the current leader. All nodes name the same master, so that clients
//! which compare the answers of several Sentinels find them consistent. Any other node would accept the same commands.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use bytes::Bytes;
use framework::{NodeHandle, effective_status, server::wait_for_stop};
use kernel::NodeId;
use tokio::{sync::watch, time::sleep};

use super::{Server, stats::SAMPLE_INTERVAL};

/// The channel on which Sentinels announce a new master.
const SWITCH_CHANNEL: &str = "+switch-master";

/// The name of the master for clients that have not named it.
pub(super) const MASTER_NAME: &str = "mymaster";

/// The pause before the address of a leader is looked up again.
const ADDRESS_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The maximum number of names that clients may use for the master.
const NAMES_MAX: usize = 16;

/// A host and a port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HostAndPort {
    pub(super) host: String,
    pub(super) port: String,
}

impl HostAndPort {
    /// Splits `host:port`. An IPv6 address has brackets.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (host, port) = text.rsplit_once(':')?;
        let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
        Some(Self { host: host.to_owned(), port: port.to_owned() })
    }

    /// This address, as seen by a client that is connected to `local`. Nodes with a loopback address all run on this
    /// machine.
    pub(super) fn seen_from(mut self, local: Option<IpAddr>) -> Self {
        let ip = self.host.parse::<IpAddr>();
        if self.host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback()) {
            let local = local.map(|local| local.to_canonical().to_string());
            self.host = local.unwrap_or_else(|| "127.0.0.1".to_owned());
        }
        self
    }
}

/// The names that clients use for the master.
#[derive(Debug, Default)]
pub(super) struct MasterNames(Mutex<BTreeSet<String>>);

impl MasterNames {
    /// Records a name that a client uses for the master, so that a change of master is announced under that name.
    pub(super) fn add(&self, name: &str) {
        let mut names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if names.len() < NAMES_MAX && !names.contains(name) {
            names.insert(name.to_owned());
        }
    }

    fn all(&self) -> BTreeSet<String> {
        let mut names = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        names.insert(MASTER_NAME.to_owned());
        names
    }
}

/// The `host:port` for Redis clients: the host at which clients reach this node over HTTP, and the port for Redis.
fn default_address(node: &NodeHandle, port: u16) -> Option<String> {
    let status = node.status();
    let member = status.membership.members.get(&status.me.node)?;
    let (host, _) = member.client_address.rsplit_once(':')?;
    Some(format!("{host}:{port}"))
}

impl Server {
    /// The Redis addresses of all members that serve Redis clients.
    pub(super) async fn redis_addresses(&self) -> BTreeMap<NodeId, String> {
        let Ok(view) = self.service.local_view().await else {
            return BTreeMap::new();
        };
        let mut addresses = store::redis_addresses(&view).unwrap_or_default();
        addresses.retain(|node, _| view.meta().membership.members.contains_key(node));
        addresses
    }

    /// Announces this node's address, tells clients when the master has changed or this node is cut off, and takes
    /// samples for the statistics.
    pub(super) async fn observe(self: Arc<Self>, port: u16, mut stop: watch::Receiver<bool>) {
        let mut announced = None;
        let mut master = None;
        let mut known_leader = None;
        let mut checked_at = None::<Instant>;
        loop {
            tokio::select! {
                () = sleep(SAMPLE_INTERVAL) => {}
                () = wait_for_stop(&mut stop) => return,
            }
            self.stats.sample();
            self.check_contact();
            let address = self
                .node_server
                .advertised
                .clone()
                .or_else(|| default_address(&self.node_server.node, port));
            if address.is_some() && address != announced {
                announced.clone_from(&address);
                self.service.announce_redis_address(address.unwrap_or_default());
            }
            let Some(leader) = effective_status(&self.node_server.node).leader else {
                continue;
            };
            // A new member announces its address soon, unless it does not serve Redis clients.
            if known_leader == Some(leader)
                || checked_at.is_some_and(|at| at.elapsed() < ADDRESS_CHECK_INTERVAL)
            {
                continue;
            }
            let Some(address) = self.redis_addresses().await.remove(&leader) else {
                checked_at = Some(Instant::now());
                continue;
            };
            known_leader = Some(leader);
            checked_at = None;
            let previous = master.replace(address.clone());
            if let Some(previous) = previous.filter(|previous| *previous != address) {
                self.announce_master(&previous, &address);
            }
        }
    }

    fn announce_master(&self, previous: &str, new: &str) {
        let (Some(previous), Some(new)) = (HostAndPort::parse(previous), HostAndPort::parse(new))
        else {
            return;
        };
        let previous = previous.seen_from(None);
        let new = new.seen_from(None);
        for name in self.master_names.all() {
            let text =
                format!("{name} {} {} {} {}", previous.host, previous.port, new.host, new.port);
            self.service
                .send_local_message(Bytes::from_static(SWITCH_CHANNEL.as_bytes()), text.into());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::HostAndPort;

    #[test]
    fn a_local_address_is_replaced_by_the_one_that_the_client_has_reached() {
        let seen = |address: &str, local: &str| {
            let local: Option<IpAddr> = local.parse().ok();
            let HostAndPort { host, port } = HostAndPort::parse(address).unwrap().seen_from(local);
            format!("{host} {port}")
        };
        assert_eq!(seen("127.0.0.1:6379", "10.0.0.5"), "10.0.0.5 6379");
        assert_eq!(seen("localhost:6380", "::ffff:127.0.0.1"), "127.0.0.1 6380");
        assert_eq!(seen("db1.example.org:6379", "10.0.0.5"), "db1.example.org 6379");
        assert_eq!(seen("[2001:db8::1]:6379", "10.0.0.5"), "2001:db8::1 6379");
    }
}
