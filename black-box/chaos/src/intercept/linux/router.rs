//! [`Router`]: sends each connection between two nodes through the proxy of their link.
//!
//! A port belongs to the node that listens on it, so nodes may compute their ports or let the system choose them. The
//! supervisor connects the node's own socket to the proxy, so the socket keeps its options and stays registered with
//! its event loop.

use std::{
    collections::BTreeSet,
    fs, io,
    net::SocketAddr,
    path::PathBuf,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use fault_proxy::{Network, Routes};
use libc::c_long;
use socket2::{Socket, Type};

use super::{
    Call, Condition, Response,
    addresses::{self, Owners, in_family_of, local_destination},
};
use crate::{node_name, socket_table};

pub(super) const CALLS: [(c_long, Condition); 7] = [
    (libc::SYS_listen, Condition::Always),
    (libc::SYS_connect, Condition::Always),
    (libc::SYS_getpeername, Condition::Always),
    (libc::SYS_bind, Condition::Always),
    // Report `sendto` only if it has an address. With an address length of 0, it is a plain `send`.
    (libc::SYS_sendto, Condition::Bits { argument: 5, any: !0, none: 0 }),
    (libc::SYS_sendmsg, Condition::Always),
    (libc::SYS_sendmmsg, Condition::Always),
];

#[derive(Default)]
pub(super) struct Tables {
    tcp: Owners,
    pub(super) udp: Owners,
    /// The destinations of connected UDP sockets, with their senders.
    pub(super) udp_connections: BTreeSet<(SocketAddr, usize)>,
}

pub(crate) struct Router {
    pub(super) routes: Arc<Routes>,
    network_namespace: Option<PathBuf>,
    tables: Mutex<Tables>,
    bypass: OnceLock<String>,
    has_uncut_udp: AtomicBool,
}

impl Router {
    /// Never fails on Linux. The `Result` matches the signature on systems without interception.
    pub(crate) fn new(network: &Network) -> io::Result<Self> {
        Ok(Self {
            routes: network.routes(),
            network_namespace: fs::read_link("/proc/self/ns/net").ok(),
            tables: Mutex::default(),
            bypass: OnceLock::new(),
            has_uncut_udp: AtomicBool::new(false),
        })
    }

    /// Describes any observed traffic between nodes that a partition cannot stop.
    pub(crate) fn bypass(&self) -> Option<&str> {
        self.find_udp_connection();
        self.bypass.get().map(String::as_str)
    }

    pub(crate) fn has_uncut_udp(&self) -> bool {
        self.find_udp_connection();
        self.has_uncut_udp.load(Ordering::Relaxed)
    }

    pub(super) fn note_uncut_udp(&self, node: usize, what: &str) {
        self.has_uncut_udp.store(true, Ordering::Relaxed);
        self.note_bypass(node, what);
    }

    fn note_bypass(&self, node: usize, what: &str) {
        self.bypass.get_or_init(|| format!("{} {what}", node_name(node)));
    }

    pub(super) fn tables(&self) -> MutexGuard<'_, Tables> {
        self.tables.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Handles a network call. Returns `None` if the call is not one of [`CALLS`].
    pub(super) fn handle(&self, node: usize, call: &Call) -> Option<Response> {
        let Some(number) = call.number() else {
            self.note_bypass(
                node,
                "runs a 32-bit program, whose connections cannot be intercepted",
            );
            return None;
        };
        let response = match number {
            libc::SYS_listen => self.listen(node, call),
            libc::SYS_connect => self.connect(node, call),
            libc::SYS_getpeername => self.name_peer(call),
            libc::SYS_bind => self.bind(node, call),
            libc::SYS_sendto => self.send_to(node, call),
            libc::SYS_sendmsg => self.send_message(node, call),
            libc::SYS_sendmmsg => self.send_messages(node, call),
            _ => return None,
        };
        Some(response.unwrap_or_else(|error| {
            // A bad descriptor or pointer is not a bypass, because the kernel will reject the call anyway.
            let is_invalid =
                matches!(error.raw_os_error(), Some(libc::EBADF | libc::ENOTSOCK | libc::EIO));
            let has_destination = matches!(number, libc::SYS_connect | libc::SYS_sendto);
            if has_destination && !is_invalid && call.will_run() {
                self.note_bypass(
                    node,
                    &format!("has a socket that cannot be intercepted: {error}"),
                );
            }
            Response::Continue
        }))
    }

    fn listen(&self, node: usize, call: &Call) -> io::Result<Response> {
        let socket = call.socket()?;
        if socket.local_addr()?.as_socket().is_none() {
            return Ok(Response::Continue);
        }
        // With the lock held, no node can connect to the port before its owner is recorded.
        let mut tables = self.tables();
        let result = socket.listen(call.arguments()[1] as i32);
        if result.is_ok()
            && let Some(address) = socket.local_addr()?.as_socket()
        {
            tables.tcp.insert(address, node);
        }
        Ok(result.into())
    }

    fn connect(&self, from: usize, call: &Call) -> io::Result<Response> {
        let [_, pointer, length, ..] = call.arguments();
        let Some(named) = addresses::read(call, pointer, length)? else {
            return Ok(Response::Continue);
        };
        let Some(destination) = local_destination(named) else { return Ok(Response::Continue) };
        let socket = call.socket()?;
        if socket.r#type()? != Type::STREAM {
            self.tables().udp_connections.insert((destination, from));
            return Ok(Response::Continue);
        }
        if fs::read_link(format!("/proc/{}/ns/net", call.thread())).ok() != self.network_namespace {
            return Err(io::Error::other("the socket is in another network namespace"));
        }

        // Connections to the node itself and to programs outside the cluster are not redirected.
        let tables = self.tables();
        let to = tables.tcp.of(destination).next().filter(|to| *to != from);

        // A refusal cannot cross a cut link, so such a connection goes to the proxy even if its receiver is down.
        let is_cut = to.is_some_and(|to| self.routes.direction(from, to).is_dropping_packets());
        if !is_cut && !socket_table::is_listening(destination)? {
            // Nothing listens there, so let the kernel refuse. Holding the lock stops any node from listening in the
            // meantime.
            return Ok(socket.connect(&named.into()).into());
        }
        drop(tables);

        let Some(to) = to else { return Ok(Response::Continue) };
        let proxy = self.routes.proxy(from, to, destination)?;
        begin_connecting(&socket, in_family_of(named, proxy))
    }

    /// Hides the proxy from `getpeername`. Otherwise a node could pass the proxy's address on to a third node.
    fn name_peer(&self, call: &Call) -> io::Result<Response> {
        let Some(peer) = call.socket()?.peer_addr()?.as_socket() else {
            return Ok(Response::Continue);
        };
        let proxy = SocketAddr::new(peer.ip().to_canonical(), peer.port());
        let Some(destination) = self.routes.destination_of(proxy) else {
            return Ok(Response::Continue);
        };
        let [_, buffer, size, ..] = call.arguments();
        addresses::write(call, in_family_of(peer, destination), buffer, size)?;
        Ok(Response::Return(0))
    }
}

/// Connects a node's socket without waiting. Over a cut link, waiting would hold up all other calls of the node.
fn begin_connecting(socket: &Socket, address: SocketAddr) -> io::Result<Response> {
    if socket.nonblocking()? {
        return Ok(socket.connect(&address.into()).into());
    }
    socket.set_nonblocking(true)?;
    let result = socket.connect(&address.into());
    socket.set_nonblocking(false)?;

    // On a socket that is connecting already, the node's own call ignores its address and waits for the result.
    let code = result.as_ref().err().and_then(io::Error::raw_os_error);
    let is_pending = matches!(code, Some(libc::EINPROGRESS | libc::EALREADY));
    Ok(if is_pending { Response::Continue } else { result.into() })
}
