//! The settings of a node.

use alloc::vec::Vec;

use kernel::Endpoint;

use crate::id::Id;

/// The addresses with which a node communicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Only this machine. Any number of nodes can have the same IP address.
    Loopback,
    /// All machines except this one. The routing table accepts one node per /24 subnet, and only ids that are valid for
    /// their address (BEP 42).
    Public,
}

impl Scope {
    /// True if a node may communicate with this address.
    #[must_use]
    pub fn allows(self, endpoint: Endpoint) -> bool {
        let is_in_scope = match self {
            Self::Loopback => endpoint.is_loopback(),
            Self::Public => !endpoint.is_loopback() && (1..224).contains(&endpoint.ip[0]),
        };
        is_in_scope && endpoint.port != 0
    }
}

/// The settings of a node.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The id of the node.
    pub id: Id,
    /// The node's own address, as far as it knows. On the public network, other nodes report the external one.
    pub endpoint: Endpoint,
    /// The addresses with which the node communicates.
    pub scope: Scope,
    /// The addresses of nodes through which to join the network.
    pub bootstrap: Vec<Endpoint>,
    /// True if the node only sends queries and does not respond to any, so that others do not add it to their routing
    /// tables (BEP 43).
    pub is_read_only: bool,
    /// The number of disjoint paths of a lookup; the default is [`PATHS`](crate::lookup::PATHS).
    pub paths: usize,
}

impl Settings {
    /// True if the node may exchange datagrams with this address.
    #[must_use]
    pub fn may_talk_to(&self, endpoint: Endpoint) -> bool {
        self.scope.allows(endpoint) && endpoint != self.endpoint
    }

    /// True if a node at this address may have this id.
    #[must_use]
    pub fn may_be(&self, id: Id, endpoint: Endpoint) -> bool {
        id != self.id && self.is_valid_id(id, endpoint.ip)
    }

    /// True if the id is valid for the address.
    pub(super) fn is_valid_id(&self, id: Id, ip: [u8; 4]) -> bool {
        self.scope == Scope::Loopback || is_private(ip) || id.is_bound_to(ip)
    }
}

/// True for addresses of private networks, which BEP 42 exempts because many nodes can share them.
const fn is_private(ip: [u8; 4]) -> bool {
    matches!(ip, [10, ..] | [192, 168, ..] | [169, 254, ..] | [172, 16..=31, ..])
}
