//! Drops packets without privileges. A TCP socket with a minimum TTL of 255 ignores every local segment, because those
//! are sent with a TTL of 64. That includes SYN, FIN and RST.

use std::{collections::BTreeSet, fs, io, os::fd::AsFd, time::Duration};

use nix::sys::socket::{getsockopt, setsockopt};
use rustix::net::{AddressFamily, sockopt};

use super::Endpoint;

pub(super) type Socket = dyn AsFd + Send + Sync;

/// The socket options that neither nix nor rustix has a name for.
mod options {
    use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET, c_int};
    use nix::{getsockopt_impl, setsockopt_impl, sockopt_impl};

    sockopt_impl!(MinTtl, SetOnly, IPPROTO_IP, libc::IP_MINTTL, c_int);
    sockopt_impl!(MinHopCount, SetOnly, IPPROTO_IPV6, libc::IPV6_MINHOPCOUNT, c_int);
    // The last word is `SK_MEMINFO_DROPS`.
    sockopt_impl!(MemoryInfo, GetOnly, SOL_SOCKET, libc::SO_MEMINFO, [u32; 9]);
    // The beginning of `tcp_info`, which ends with `tcpi_unacked`.
    sockopt_impl!(TcpInfo, GetOnly, IPPROTO_TCP, libc::TCP_INFO, [u32; 7]);
}

/// How long a connection may be idle before it is probed.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

pub(super) fn set_dropping(socket: &Socket, is_dropping: bool) -> io::Result<()> {
    let socket = socket.as_fd();
    let ttl_min = if is_dropping { 255 } else { 0 };
    if sockopt::socket_domain(socket)? == AddressFamily::INET6 {
        setsockopt(&socket, options::MinHopCount, &ttl_min)?;
    }
    Ok(setsockopt(&socket, options::MinTtl, &ttl_min)?)
}

/// How many packets the socket has dropped so far, for any reason.
pub(super) fn drop_count(socket: &Socket) -> io::Result<u32> {
    let [.., count] = getsockopt(&socket.as_fd(), options::MemoryInfo)?;
    Ok(count)
}

pub(super) fn has_unacknowledged_data(socket: &Socket) -> io::Result<bool> {
    let [.., count] = getsockopt(&socket.as_fd(), options::TcpInfo)?;
    Ok(count > 0)
}

/// Turns keepalive on or off. If the connection has been idle for a while, the first probe is sent at once.
pub(super) fn set_probing(socket: &Socket, is_probing: bool) -> io::Result<()> {
    sockopt::set_socket_keepalive(socket, is_probing)?;
    Ok(sockopt::set_tcp_keepidle(socket, PROBE_INTERVAL)?)
}

/// Returns the time until the last of the sockets that send to these endpoints retransmits what was dropped, or `None`
/// if none of them has to.
pub(crate) fn time_until_retransmission(endpoints: &BTreeSet<Endpoint>) -> Option<Duration> {
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(fs::read_to_string);
    let rows = tables.iter().flatten().flat_map(|table| table.lines());
    rows.filter_map(|row| read_retransmission_timer(row, endpoints)).max()
}

/// Reads a row of `/proc/net/tcp`, whose numbers are hexadecimal:
///
/// ```text
///   slot  local address  remote address  state  queues             timer:ticks  retries   user  probes  inode
///   3:    0100007F:E47C  0100007F:8E93   01     00000001:00000000  01:00000009  00000001  0     0       27256
/// ```
fn read_retransmission_timer(row: &str, endpoints: &BTreeSet<Endpoint>) -> Option<Duration> {
    const SYN_SENT: &str = "02";
    const RETRANSMISSION_TIMER: &str = "01:";
    const TICK: Duration = Duration::from_millis(10);

    let columns: Vec<&str> = row.split_whitespace().collect();
    let [_, local, remote, state, _, timer, retries, _, _, inode, ..] = columns[..] else {
        return None;
    };
    let ticks = u32::from_str_radix(timer.strip_prefix(RETRANSMISSION_TIMER)?, 16).ok()?;
    let port_of = |address: &str| u16::from_str_radix(address.rsplit_once(':')?.1, 16).ok();

    let is_connecting = state == SYN_SENT;
    let peer_port = if is_connecting { None } else { port_of(local) };
    let is_affected = endpoints.contains(&Endpoint { port: port_of(remote)?, peer_port });
    let has_lost_packets = is_connecting || u32::from_str_radix(retries, 16).ok()? > 0;
    // A socket without an inode was closed by its node, so nobody waits for it.
    (is_affected && has_lost_packets && inode != "0").then_some(TICK * ticks)
}
