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

/// `None` unless it is an address of IPv4 or IPv6. An address that needs a scope is left alone too.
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

/// Stores an address as `getpeername` does: cut to the size of the buffer, which is replaced by the full size.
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

/// Where packets to this address arrive, if that is on this machine.
pub(super) fn local_destination(address: SocketAddr) -> Option<SocketAddr> {
    let ip = match address.ip().to_canonical() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    // A server may announce the address of the machine's host name. Another machine's address cannot be bound.
    let is_local = ip.is_loopback() || UdpSocket::bind((ip, 0)).is_ok();
    is_local.then(|| SocketAddr::new(ip, address.port()))
}

/// An IPv6 socket, such as any of Java's, names an IPv4 address as `::ffff:127.0.0.1`.
pub(super) fn in_family_of(model: SocketAddr, address: SocketAddr) -> SocketAddr {
    match address.ip() {
        IpAddr::V4(ip) if model.is_ipv6() => (ip.to_ipv6_mapped(), address.port()).into(),
        _ => address,
    }
}

/// For each port, the nodes that have bound it and their addresses. The latest comes last.
#[derive(Default)]
pub(super) struct Owners(BTreeMap<u16, Vec<(IpAddr, usize)>>);

impl Owners {
    pub(super) fn insert(&mut self, address: SocketAddr, node: usize) {
        let owner = (address.ip().to_canonical(), node);
        let owners = self.0.entry(address.port()).or_default();
        owners.retain(|earlier| *earlier != owner);
        owners.push(owner);
    }

    /// The nodes that may receive what is sent to this destination. The latest comes first.
    pub(super) fn of(&self, destination: SocketAddr) -> impl Iterator<Item = usize> {
        let owners = self.0.get(&destination.port()).into_iter().flatten().rev();
        owners
            .filter(move |(ip, _)| ip.is_unspecified() || *ip == destination.ip())
            .map(|(_, node)| *node)
    }
}
