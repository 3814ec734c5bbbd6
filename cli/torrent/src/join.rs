//! Starts a DHT node, and sets which addresses it may communicate with.

use std::{net::SocketAddrV4, time::Duration};

use clap::Args;
use command::exit::{CommandError, CommandResult, Exit};
use dht::{Dht, Id, Scope, Settings, lookup::PATHS};
use host_io::{DatagramHost, DatagramSocket, random_secret};
use kernel::Endpoint;

/// The usual port of BitTorrent's hash table.
pub const DEFAULT_PORT: u16 = 6881;

/// A lookup takes less time than this, even if many nodes are dead.
pub const LOOKUP_TIMEOUT: Duration = Duration::from_secs(60);

/// Which nodes to communicate with.
#[derive(Args, Clone, Debug)]
pub struct JoinOptions {
    /// The address of a running node; may be given several times. Commands that only send queries use 127.0.0.1:6881 by
    /// default.
    #[arg(long = "node", value_name = "ADDRESS:PORT")]
    pub nodes: Vec<SocketAddrV4>,
    /// Communicate with nodes on the internet, and only with them. If the given node is part of BitTorrent's hash
    /// table, this node joins that table too.
    #[arg(long, alias = "on-the-public-network")]
    pub public: bool,
}

impl JoinOptions {
    pub(crate) fn scope(&self) -> Scope {
        if self.public { Scope::Public } else { Scope::Loopback }
    }

    fn bootstrap(&self, is_read_only: bool) -> Vec<Endpoint> {
        if is_read_only && self.nodes.is_empty() && !self.public {
            return vec![Endpoint { ip: [127, 0, 0, 1], port: DEFAULT_PORT }];
        }
        self.nodes.iter().map(to_endpoint).collect()
    }
}

/// Binds a socket to `bind` and starts a node on it.
pub fn start_node(
    bind: Endpoint,
    join: &JoinOptions,
    is_read_only: bool,
) -> CommandResult<(DatagramHost<Dht>, Endpoint, Id)> {
    check_scope(bind, join)?;
    let socket = DatagramSocket::bind(bind).map_err(|error| {
        CommandError::usage(format!(
            "The address {bind} cannot be used: {error}. {}",
            host_io::listen_advice(&error)
        ))
    })?;
    let endpoint = socket.endpoint();
    let id = Id(random_secret());
    let id = if join.public { id.bound_to(endpoint.ip) } else { id };
    let settings = Settings {
        id,
        endpoint,
        scope: join.scope(),
        bootstrap: join.bootstrap(is_read_only),
        is_read_only,
        paths: PATHS,
    };
    let host =
        DatagramHost::start(Dht::new(settings, random_secret()), socket).map_err(|error| {
            CommandError::new(Exit::InternalError, format!("The node cannot be started: {error}."))
        })?;
    Ok((host, endpoint, id))
}

/// A free port on the loopback interface, or on all interfaces for the public network.
pub fn any_port(join: &JoinOptions) -> Endpoint {
    let ip = if join.public { [0; 4] } else { [127, 0, 0, 1] };
    Endpoint { ip, port: 0 }
}

/// Converts the address of a socket to that of a node.
pub(crate) fn to_endpoint(address: &SocketAddrV4) -> Endpoint {
    Endpoint { ip: address.ip().octets(), port: address.port() }
}

/// Ensures that nothing is sent to other machines by accident.
fn check_scope(bind: Endpoint, join: &JoinOptions) -> CommandResult<()> {
    let has_remote_node = join.nodes.iter().any(|node| !node.ip().is_loopback());
    if !join.public && (has_remote_node || !bind.is_loopback()) {
        return Err(CommandError::usage(
            "By default only addresses of this machine, 127.0.0.0/8, are allowed. For other addresses, add --public.",
        ));
    }
    if join.public && bind.is_loopback() {
        return Err(CommandError::usage(
            "127.0.0.1 cannot be reached from the public network. Use --listen 0.0.0.0, or another address of this \
             machine.",
        ));
    }
    Ok(())
}

/// The error if no node responded.
pub fn no_node_error() -> CommandError {
    let message =
        "No node responded. Start one with `archipel dht up`, and give its address with --node.";
    CommandError::new(Exit::Unavailable, message)
}
