//! Looks up a TCP socket in the kernel with sock_diag(7), which exists only on Linux.
//!
//! `/proc/net/tcp` holds the same information, but takes tens of milliseconds to read after a few thousand connections.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr, TcpListener},
    sync::LazyLock,
};

pub(crate) fn is_available() -> bool {
    static IS_AVAILABLE: LazyLock<bool> = LazyLock::new(|| {
        let find_own = |listener: TcpListener| is_listening(listener.local_addr()?);
        TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(find_own).unwrap_or(false)
    });
    *IS_AVAILABLE
}

/// True if a socket is listening on this address. Unlike a test connection, the lookup is invisible to the server.
pub(crate) fn is_listening(address: SocketAddr) -> io::Result<bool> {
    Ok(find_inode(address, SocketAddr::new(address.ip(), 0))?.is_some())
}

/// Returns the inode of the socket at `local` that receives from `remote`. Netlink uses native byte order, which is
/// little-endian on all supported systems.
#[cfg(target_os = "linux")]
pub(crate) fn find_inode(local: SocketAddr, remote: SocketAddr) -> io::Result<Option<u32>> {
    use rustix::{
        io::{read, write},
        net::{AddressFamily, SocketFlags, SocketType, netlink, socket_with},
    };

    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    const NLM_F_REQUEST: u16 = 1;
    const IPPROTO_TCP: u8 = 6;
    const REQUEST_BYTES: u32 = 72;
    const INODE_OFFSET: usize = 84;

    let family = if local.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let octets = |address: SocketAddr| match address {
        SocketAddr::V4(address) => [&address.ip().octets()[..], &[0; 12]].concat(),
        SocketAddr::V6(address) => address.ip().octets().to_vec(),
    };
    let request = [
        &REQUEST_BYTES.to_le_bytes()[..],
        &SOCK_DIAG_BY_FAMILY.to_le_bytes(),
        &NLM_F_REQUEST.to_le_bytes(),
        &[0; 8],
        &[family.as_raw() as u8, IPPROTO_TCP, 0, 0],
        // Match sockets in any TCP state.
        &[255; 4],
        &local.port().to_be_bytes(),
        &remote.port().to_be_bytes(),
        &octets(local),
        &octets(remote),
        // Match any interface and any socket cookie.
        &[0; 4],
        &[255; 8],
    ]
    .concat();

    let protocol = Some(netlink::SOCK_DIAG);
    let socket =
        socket_with(AddressFamily::NETLINK, SocketType::DGRAM, SocketFlags::CLOEXEC, protocol)?;
    write(&socket, &request)?;
    let mut reply = [0; 512];
    read(&socket, &mut reply)?;

    // If there is no such socket, the kernel replies with an error message, which has a different type.
    if reply[4..6] != SOCK_DIAG_BY_FAMILY.to_le_bytes() {
        return Ok(None);
    }
    Ok(reply[INODE_OFFSET..].first_chunk().copied().map(u32::from_le_bytes))
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn find_inode(_: SocketAddr, _: SocketAddr) -> io::Result<Option<u32>> {
    Err(io::ErrorKind::Unsupported.into())
}
