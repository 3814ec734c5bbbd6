//! The options of `archipel up`.

use std::{
    net::{Ipv4Addr, SocketAddrV4},
    path::PathBuf,
};

use clap::Args;
use node::{
    OriginOptions, replicas_parser,
    system::{self, System},
};

/// Start a cluster on this machine, and keep it running.
///
/// It prints the address of a page that shows the cluster. There, and with `archipel fault`, you can stop nodes and cut
/// the links between them. Ctrl-C stops all nodes. Their data stays, and the next start continues from there.
///
/// Each node runs as a separate process, and is restarted if it dies. Clients reach the nodes on the ports 3001, 3002,
/// ...; the nodes reach each other on the ports 4001, 4002, ....
///
/// The cluster runs the key/value store unless --system names another system. Existing clients can also connect:
/// beanstalkd clients to `queue` on the ports 11300, 11301, ..., Redis clients to `redis` on 6379, 6380, ..., and IRC
/// clients to `chat` on 6667, 6668, ....
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel up
  archipel up --nodes 5 --dir /tmp/five --port 3101
  archipel up --dir ./other --port 5001 --peer-port 5101
  archipel up --system queue --dir ./queue
  archipel up --system redis --dir ./redis
  archipel up --system chat --dir ./chat
  archipel up --system dynamo --nodes 5 --dir ./dynamo
  archipel up --tls
  archipel up -- --log json --heartbeat-interval 20ms")]
pub struct UpOptions {
    /// The system to run. Default: the system in --dir, or kv for a new cluster. With `dht`, this command is
    /// `archipel dht up`.
    #[arg(long, value_name = "SYSTEM", value_parser = system::parser())]
    pub system: Option<System>,

    /// The number of nodes: 1, 3 or 5. Default: as in --dir, or 3 for a new cluster.
    #[arg(long, alias = "node-count", value_name = "COUNT", value_parser = ["1", "3", "5"])]
    pub nodes: Option<String>,

    /// With --system dynamo: N, the number of nodes that store each key, from 1 to 7. Default: as in --dir, or 3 for a
    /// new cluster.
    #[arg(long, value_name = "COUNT", value_parser = replicas_parser())]
    pub replicas: Option<u8>,

    /// The folder for the data and the logs of all nodes.
    #[arg(long, value_name = "FOLDER", default_value = controls::DEFAULT_FOLDER)]
    pub dir: PathBuf,

    /// The first node's port for clients; the other nodes use the next ports. Default: as in --dir, or 3001 for a new
    /// cluster.
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=64_000))]
    pub port: Option<u16>,

    /// The first node's peer port; the other nodes use the next ports. Default: as in --dir, or 1000 above --port.
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65_000))]
    pub peer_port: Option<u16>,

    /// The first node's port for clients of beanstalkd, Redis or IRC, if the system has any; the other nodes use the
    /// next ports. Default: as in --dir, or --port plus 8299 for beanstalkd, 3378 for Redis, 3666 for IRC.
    #[arg(
        long = "protocol-port",
        alias = "native-port",
        value_name = "PORT",
        value_parser = clap::value_parser!(u16).range(1..=65_000)
    )]
    pub native_port: Option<u16>,

    /// Use TLS between the nodes and for clients. The certificates are created in the folder `certs` inside --dir.
    #[arg(long)]
    pub tls: bool,

    /// Proxy the connections between the nodes through this process from the start. Otherwise proxying begins when
    /// somebody cuts a link, and requires a rolling restart. The proxy makes writes slower.
    #[arg(long)]
    pub forward_links: bool,

    /// Where the API for fault injection listens: 127.0.0.1:PORT, or 0.0.0.0:PORT in a container. The container must
    /// publish this port under the same number. The API always requires the token from the address of the page.
    /// Default: a free port of 127.0.0.1.
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = parse_controls_address)]
    pub controls: Option<SocketAddrV4>,

    /// The host names and origins that the nodes accept.
    #[command(flatten)]
    pub origins: OriginOptions,

    /// Options for every node, after two dashes; see `archipel node --help`.
    #[arg(last = true, value_name = "NODE OPTIONS")]
    pub node_options: Vec<String>,
}

impl UpOptions {
    /// The arguments that all nodes have in common.
    pub(crate) fn common_node_args(&self) -> Vec<String> {
        self.origins.args().chain(self.node_options.iter().cloned()).collect()
    }
}

/// The page and `archipel fault` connect to 127.0.0.1, so the listen address must cover 127.0.0.1.
fn parse_controls_address(text: &str) -> Result<SocketAddrV4, String> {
    let is_reachable = |address: &SocketAddrV4| {
        [Ipv4Addr::LOCALHOST, Ipv4Addr::UNSPECIFIED].contains(address.ip())
    };
    let address = text.parse().ok().filter(is_reachable);
    address.ok_or_else(|| "write 127.0.0.1:PORT, or 0.0.0.0:PORT in a container".to_owned())
}

#[cfg(test)]
mod tests {
    use super::parse_controls_address;

    #[test]
    fn the_controls_may_listen_only_on_ipv4_loopback_or_on_all_addresses() {
        for address in ["127.0.0.1:3000", "0.0.0.0:3000"] {
            assert_eq!(parse_controls_address(address).unwrap().to_string(), address);
        }
        for address in ["3000", "0.0.0.0", "192.0.2.1:3000", "[::1]:3000"] {
            assert!(parse_controls_address(address).is_err(), "{address}");
        }
    }
}
