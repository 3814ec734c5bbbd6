//! [`Peer`]: an entry of `--peers`.

use std::{net::Ipv6Addr, str::FromStr};

/// The difference between a node's port for other nodes and its port for clients.
pub const PEER_PORT_OFFSET: u16 = 1000;

/// One of the first members of a new cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// The member's name.
    pub name: String,
    /// The host at which it is reached.
    pub host: String,
    /// Its port for clients.
    pub client_port: u16,
    /// Its port for other nodes.
    pub peer_port: u16,
    /// True for the short form `name:port`, where the name is also the host.
    pub name_is_host: bool,
}

impl FromStr for Peer {
    type Err = String;

    /// Parses `name:port`, `name=host:port` or `name=host:port/peer-port`.
    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let error = |what: &str| format!("{what}; write name:port or name=host:port");
        let (explicit_name, address) = match text.split_once('=') {
            Some((explicit_name, address)) => (Some(explicit_name), address),
            None => (None, text),
        };
        let (host, ports) = address.rsplit_once(':').ok_or_else(|| error("the port is missing"))?;
        let port = |text: &str| {
            let port = text.parse::<u16>().ok().filter(|port| *port > 0);
            port.ok_or_else(|| error(&format!("{text:?} is not a port (1 to 65535)")))
        };
        let (client_port, peer_port) = match ports.split_once('/') {
            Some((client, peer)) => (port(client)?, port(peer)?),
            None => {
                let client = port(ports)?;
                let peer = client
                    .checked_add(PEER_PORT_OFFSET)
                    .ok_or_else(|| error("the peer port would be above 65535: add /peer-port"))?;
                (client, peer)
            }
        };
        let name = explicit_name.unwrap_or(host);
        if name.is_empty() || host.is_empty() {
            return Err(error("the name or the host is missing"));
        }
        Ok(Self {
            name: name.to_owned(),
            host: host_in_address(host),
            client_port,
            peer_port,
            name_is_host: explicit_name.is_none(),
        })
    }
}

/// Formats a host for use before a port: an IPv6 address gets brackets, as in `[::1]:3000`.
pub fn host_in_address(host: &str) -> String {
    if host.parse::<Ipv6Addr>().is_ok() { format!("[{host}]") } else { host.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::Peer;

    fn parts(text: &str) -> Option<(String, String, u16, u16)> {
        let peer: Peer = text.parse().ok()?;
        Some((peer.name, peer.host, peer.client_port, peer.peer_port))
    }

    #[test]
    fn a_peer_may_be_written_in_three_ways() {
        let expected = |name: &str, host: &str, client, peer| {
            Some((name.to_owned(), host.to_owned(), client, peer))
        };
        assert_eq!(parts("node2:3000"), expected("node2", "node2", 3000, 4000));
        assert_eq!(parts("node2=127.0.0.1:3002"), expected("node2", "127.0.0.1", 3002, 4002));
        assert_eq!(parts(" n2=[::1]:3002/9 "), expected("n2", "[::1]", 3002, 9));
        assert_eq!(parts("n2=::1:3002"), expected("n2", "[::1]", 3002, 4002));
    }

    #[test]
    fn a_malformed_peer_is_refused() {
        for wrong in
            ["", "node2", "node2:", "node2:0", ":3000", "a=:1", "=b:1", "a=b:65000", "a:1/x"]
        {
            assert_eq!(parts(wrong), None, "{wrong}");
        }
    }
}
