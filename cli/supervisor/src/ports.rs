//! Checks that all ports of a cluster are free before any node is started.

use std::{
    fs,
    io::{self, ErrorKind},
    net::{Ipv4Addr, TcpListener},
    ops::RangeInclusive,
    sync::Once,
    time::{Duration, Instant},
};

use command::exit::{CommandError, CommandResult};
use tokio::time::sleep;

use crate::folder::ClusterFolder;

/// How long to wait until a process that is ending releases its port.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The ephemeral port range on a system that does not report it: the range of RFC 6335, which macOS uses.
const DYNAMIC_PORTS: RangeInclusive<u16> = 49_152..=65_535;

/// Ensures that the warning about outgoing ports is printed only once, although `archipel shop` starts several clusters
/// with neighbouring ports.
static WARNING: Once = Once::new();

/// Waits until the port is free. A killed process keeps its ports until the system has freed its memory, which takes a
/// moment under load.
async fn wait_until_free(port: u16) -> io::Result<()> {
    let deadline = Instant::now() + RELEASE_TIMEOUT;
    loop {
        match TcpListener::bind((Ipv4Addr::LOCALHOST, port)) {
            Err(error) if error.kind() == ErrorKind::AddrInUse && Instant::now() < deadline => {
                sleep(POLL_INTERVAL).await;
            }
            bound => return bound.map(drop),
        }
    }
}

/// Parses two numbers, the first and the last port.
fn parse_range(text: &str) -> Option<RangeInclusive<u16>> {
    let mut ports = text.split_whitespace().map(str::parse);
    Some(ports.next()?.ok()?..=ports.next()?.ok()?)
}

/// Checks all ports of a cluster.
pub(crate) async fn check(folder: &ClusterFolder) -> CommandResult<()> {
    let ports = || (0..folder.nodes()).flat_map(|node| folder.ports().of_node(node).with_users());
    let range = fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    let outgoing = parse_range(&range).unwrap_or(DYNAMIC_PORTS);
    if let Some((port, _)) = ports().find(|(port, _)| outgoing.contains(port)) {
        WARNING.call_once(|| {
            eprintln!(
                "archipel: This machine uses the ports from {} to {} for outgoing connections, and port {port} is one \
                 of them. If such a connection takes the port of a node that restarts, the node must wait for it. \
                 Choose ports below {}.",
                outgoing.start(),
                outgoing.end(),
                outgoing.start()
            );
        });
    }
    for (port, user) in ports() {
        wait_until_free(port).await.map_err(|error| {
            CommandError::usage(format!(
                "Port {port} on 127.0.0.1, for {user}, cannot be used: {error}. {} If the port belongs to another \
                 cluster, start this cluster with other ports and another folder: archipel up --port 3101 --dir \
                 ./archipel-other. The ports for other nodes and for other protocols can be chosen with --peer-port \
                 and --protocol-port.",
                host_io::listen_advice(&error)
            ))
        })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::parse_range;

    #[test]
    fn the_range_of_outgoing_ports_is_read() {
        assert_eq!(parse_range("32768\t60999\n"), Some(32_768..=60_999));
        assert_eq!(parse_range(""), None);
    }
}
