//! [`Ports`]: the ports of one cluster.
//!
//! A node's ports must still be free when the node restarts. They therefore lie below the ephemeral port range, in a
//! block that is reserved against other runs by listening on its first port.

use std::{
    hash::{BuildHasher, RandomState},
    io,
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    thread,
    time::{Duration, Instant},
};

use socket2::{Domain, Socket, Type};

use crate::config::NODES_MAX;

const FIRST: u16 = 9_400;
const BLOCK_COUNT: u16 = 90;
const BLOCK_SIZE: u16 = 2 * NODES_MAX + 2;
/// A short timeout for probing a port, because Windows takes two seconds to refuse a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(100);

/// Indexes into a node's ports: the client port comes first, then the peer port, then the named ports.
pub(super) const FOR_CLIENTS: usize = 0;
pub(super) const FOR_PEERS: usize = 1;

/// A reserved range of ports, with two ports for each node.
#[derive(Debug)]
struct Block {
    first: u16,
    _reservation: TcpListener,
}

#[derive(Debug)]
pub(super) struct Ports {
    blocks: Vec<Block>,
    /// The number of ports per node.
    count: usize,
    /// Client ports for the first nodes, which override the ports in the blocks.
    preferred: Vec<u16>,
}

/// Tests whether a port can be bound. The test socket must not listen: a child process that another thread is spawning
/// inherits the socket briefly, and would steal the node's first connections.
fn is_free(port: u16) -> bool {
    let bind = |socket: Socket| {
        // Only Unix sets `SO_REUSEADDR`. On Windows, the option would allow binding a port that is in use.
        socket.set_reuse_address(cfg!(unix))?;
        socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, port)).into())
    };
    Socket::new(Domain::IPV4, Type::STREAM, None).and_then(bind).is_ok()
}

pub(super) fn is_listening(port: u16) -> bool {
    TcpStream::connect_timeout(&(Ipv4Addr::LOCALHOST, port).into(), CONNECT_TIMEOUT).is_ok()
}

impl Block {
    fn reserve() -> io::Result<Self> {
        // Start at a random block, so that concurrent runs rarely compete for the same ports.
        let start = (RandomState::new().hash_one(()) % u64::from(BLOCK_COUNT)) as u16;
        let bind = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok();
        let reserve = |block: u16| {
            let first = FIRST + (start + block) % BLOCK_COUNT * BLOCK_SIZE;
            let reservation = bind(first)?;
            let are_free = (first + 1..first + BLOCK_SIZE).all(is_free);
            are_free.then_some(Self { first, _reservation: reservation })
        };
        (0..BLOCK_COUNT).find_map(reserve).ok_or_else(|| {
            let last = FIRST + BLOCK_COUNT * BLOCK_SIZE - 1;
            io::Error::other(format!("too many ports from {FIRST} to {last} are in use"))
        })
    }
}

impl Ports {
    pub(super) fn reserve(named_count: usize, preferred: &[u16]) -> io::Result<Self> {
        let count = FOR_PEERS + 1 + named_count;
        let blocks = (0..count.div_ceil(2)).map(|_| Block::reserve()).collect::<io::Result<_>>()?;
        // Also try to connect, because on macOS and Windows a port can be bound on loopback while another program
        // listens on that port on all addresses.
        let are_free = preferred.iter().all(|port| is_free(*port) && !is_listening(*port));
        Ok(Self {
            blocks,
            count,
            preferred: if are_free { preferred.to_vec() } else { Vec::new() },
        })
    }

    /// Waits up to two seconds for a node's ports to be released. A killed server may briefly outlive its wrapper
    /// script.
    pub(super) fn wait_until_free(&self, node: usize) {
        let until = Instant::now() + Duration::from_secs(2);
        for port in self.all_of(node) {
            while !is_free(port) && Instant::now() < until {
                thread::sleep(Duration::from_millis(5));
            }
        }
    }

    pub(super) fn is_free(&self, node: usize) -> bool {
        self.all_of(node).all(is_free)
    }

    /// Returns one of a node's ports. The port's last digit is the node's number, unless it is a preferred port.
    pub(super) fn get(&self, kind: usize, node: usize) -> u16 {
        if let Some(port) = self.preferred.get(node)
            && kind == FOR_CLIENTS
        {
            return *port;
        }
        self.blocks[kind / 2].first + (kind % 2) as u16 * BLOCK_SIZE / 2 + 1 + node as u16
    }

    pub(super) fn all_of(&self, node: usize) -> impl Iterator<Item = u16> {
        (0..self.count).map(move |kind| self.get(kind, node))
    }
}
