//! Socket addresses: their layout in a node's memory, and which node has bound them.
//!
//! ```text
//!   sockaddr_in    family: 2 │ port: 2 │ address: 4 │ padding: 8
//!   sockaddr_in6   family: 2 │ port: 2 │ flow: 4    │ address: 16 │ scope: 4
//! ```

use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
    os::unix::fs::FileExt,
};

use super::Call;

/// Reads a socket address from the caller's memory. Returns `None` for non-IP addresses and link-local IPv6 addresses.
pub(super) fn read(call: &Call, pointer: u64, length: u64) -> io::Result<Option<SocketAddr>> {
    if pointer == 0 {
        return Ok(None);
    }
    let mut bytes = [0; 24];
    let length = bytes.len().min(length as u32 as usize);
    call.memory()?.read_exact_at(&mut bytes[..length], pointer)?;
    let [family_low, family_high, port_high, port_low, a, b, c, d, v6 @ ..] = bytes;
    let ip = match (u16::from_le_bytes([family_low, family_high]).into(), length) {
        (libc::AF_INET, 16..) => IpAddr::from([a, b, c, d]),
        (libc::AF_INET6, 24) if !Ipv6Addr::from(v6).is_unicast_link_local() => IpAddr::from(v6),
        _ => return Ok(None),
    };
    Ok(Some(SocketAddr::new(ip, u16::from_be_bytes([port_high, port_low]))))
}

/// Writes an address as `getpeername` does: truncates the address to fit `buffer`, and stores its full length at
/// `size`.
pub(super) fn write(call: &Call, address: SocketAddr, buffer: u64, size: u64) -> io::Result<()> {
    let (family, rest) = match address.ip() {
        IpAddr::V4(ip) => (libc::AF_INET, [&ip.octets()[..], &[0; 8]].concat()),
        IpAddr::V6(ip) => (libc::AF_INET6, [&[0; 4][..], &ip.octets(), &[0; 4]].concat()),
    };
    let bytes = [&(family as u16).to_le_bytes()[..], &address.port().to_be_bytes(), &rest].concat();
    let mut room = [0; 4];
    call.memory()?.read_exact_at(&mut room, size)?;
    call.write_memory(buffer, &bytes[..bytes.len().min(u32::from_le_bytes(room) as usize)])?;
    call.write_memory(size, &(bytes.len() as u32).to_le_bytes())
}

/// Returns the canonical form of a destination on this machine, or `None` for a remote destination.
pub(super) fn local_destination(address: SocketAddr) -> Option<SocketAddr> {
    let ip = match address.ip().to_canonical() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    // A server may advertise a non-loopback address of this machine. Binding succeeds only for local addresses.
    let is_local = ip.is_loopback() || UdpSocket::bind((ip, 0)).is_ok();
    is_local.then(|| SocketAddr::new(ip, address.port()))
}

/// Converts `address` to the address family of `model`. IPv6 sockets, which Java uses by default, need IPv4 addresses
/// in the form `::ffff:127.0.0.1`.
pub(super) fn in_family_of(model: SocketAddr, address: SocketAddr) -> SocketAddr {
    match address.ip() {
        IpAddr::V4(ip) if model.is_ipv6() => (ip.to_ipv6_mapped(), address.port()).into(),
        _ => address,
    }
}

/// For each port, the IP addresses and nodes that have bound it, oldest first.
#[derive(Default)]
pub(super) struct Owners(BTreeMap<u16, Vec<(IpAddr, usize)>>);

impl Owners {
    pub(super) fn insert(&mut self, address: SocketAddr, node: usize) {
        let owner = (address.ip().to_canonical(), node);
        let owners = self.0.entry(address.port()).or_default();
        owners.retain(|earlier| *earlier != owner);
        owners.push(owner);
    }

    /// Returns the nodes that have bound this destination, most recent first.
    pub(super) fn of(&self, destination: SocketAddr) -> impl Iterator<Item = usize> {
        let owners = self.0.get(&destination.port()).into_iter().flatten().rev();
        owners
            .filter(move |(ip, _)| ip.is_unspecified() || *ip == destination.ip())
            .map(|(_, node)| *node)
    }
}
