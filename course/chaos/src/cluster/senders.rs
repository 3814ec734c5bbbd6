//! [`Senders`]: finds the node that has opened a connection, by its source port, and the connections that avoid
//! the proxies. Only Linux tells.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    net::{Ipv4Addr, TcpListener, TcpStream},
    sync::{Arc, Mutex, PoisonError},
};

use process_table::proc_fs;

/// True if this system tells whose a connection is.
pub(crate) fn can_find_senders() -> bool {
    let find_own = || {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).ok()?;
        let _sender = TcpStream::connect(listener.local_addr().ok()?).ok()?;
        inode_of_sender(&listener.accept().ok()?.0)
    };
    find_own().is_some()
}

/// A connection between two nodes that passes no proxy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct DirectConnection {
    pub(crate) from: usize,
    pub(crate) to: usize,
    pub(crate) port: u16,
}

/// The nodes, by their process groups.
#[derive(Clone, Debug, Default)]
pub(super) struct Senders(Arc<Mutex<BTreeMap<u32, usize>>>);

impl Senders {
    pub(super) fn add(&self, group: u32, node: usize) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(group, node);
    }

    /// `None` if the sender has closed its socket already, or is no node.
    pub(super) fn find(&self, accepted: &TcpStream) -> Option<usize> {
        let inode = inode_of_sender(accepted)?;
        let mut processes = self.processes().into_iter();
        processes.find(|(id, _)| proc_fs::sockets(*id).any(|it| it == inode)).map(|(_, node)| node)
    }

    /// The open connections that lead from one node straight to another.
    pub(super) fn direct_connections(&self) -> BTreeSet<DirectConnection> {
        let owners = |(id, node)| proc_fs::sockets(id).map(move |inode| (inode, node));
        let owners: BTreeMap<u32, usize> = self.processes().into_iter().flat_map(owners).collect();
        let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(fs::read_to_string);
        let mut sockets = BTreeMap::new();
        // The columns are those of proc_net(5). A socket that listens has the remote port 0.
        for row in tables.iter().flatten().flat_map(|table| table.lines()) {
            let columns: Vec<&str> = row.split_whitespace().collect();
            let port =
                |at: usize| u16::from_str_radix(columns.get(at)?.rsplit(':').next()?, 16).ok();
            let owner = columns.get(9).and_then(|inode| owners.get(&inode.parse().ok()?));
            sockets.extend(port(1).zip(port(2)).zip(owner.copied()));
        }
        let direct = |(&(own, port), &from): (&(u16, u16), &usize)| {
            let to = *sockets.get(&(port, own))?;
            (from != to && sockets.contains_key(&(port, 0))).then_some(DirectConnection {
                from,
                to,
                port,
            })
        };
        sockets.iter().filter_map(direct).collect()
    }

    /// The processes of the nodes: those in their groups, and the descendants of these.
    fn processes(&self) -> BTreeMap<u32, usize> {
        let groups = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let all = proc_fs::all();
        let mut processes = BTreeMap::new();
        loop {
            let count = processes.len();
            for process in &all {
                let node =
                    groups.get(&process.group).or_else(|| processes.get(&process.parent)).copied();
                processes.extend(node.map(|node| (process.id, node)));
            }
            if processes.len() == count {
                return processes;
            }
        }
    }
}

/// Asks for the socket at the other end, as sock_diag(7) describes. `/proc/net/tcp` has it too, but takes tens of
/// milliseconds to read after some thousand connections. All systems that archipel is built for are little-endian.
#[cfg(target_os = "linux")]
fn inode_of_sender(accepted: &TcpStream) -> Option<u32> {
    use std::net::SocketAddr::V4;

    use rustix::{
        io::{read, write},
        net::{AddressFamily, SocketFlags, SocketType, netlink, socket_with},
    };

    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    const NLM_F_REQUEST: u16 = 1;
    const AF_INET: u8 = 2;
    const IPPROTO_TCP: u8 = 6;
    const REQUEST_BYTES: u32 = 72;
    const INODE_OFFSET: usize = 84;

    let (V4(from), V4(to)) = (accepted.peer_addr().ok()?, accepted.local_addr().ok()?) else {
        return None;
    };
    let header = [
        &REQUEST_BYTES.to_le_bytes()[..],
        &SOCK_DIAG_BY_FAMILY.to_le_bytes(),
        &NLM_F_REQUEST.to_le_bytes(),
    ];
    let ports = [from.port().to_be_bytes(), to.port().to_be_bytes()];
    let addresses = [&from.ip().octets()[..], &[0; 12], &to.ip().octets(), &[0; 12]];
    // In any state, on any interface, and with any cookie.
    let (kind, rest) = ([AF_INET, IPPROTO_TCP, 0, 0, 255, 255, 255, 255], [&[0; 4][..], &[255; 8]]);
    let request = [
        &header.concat()[..],
        &[0; 8],
        &kind,
        &ports.concat(),
        &addresses.concat(),
        &rest.concat(),
    ];
    let (family, protocol) = (AddressFamily::NETLINK, Some(netlink::SOCK_DIAG));
    let socket = socket_with(family, SocketType::DGRAM, SocketFlags::CLOEXEC, protocol).ok()?;
    write(&socket, &request.concat()).ok()?;
    let mut reply = [0; 512];
    read(&socket, &mut reply).ok()?;
    let inode = u32::from_le_bytes(*reply[INODE_OFFSET..].first_chunk()?);
    (reply[4..6] == SOCK_DIAG_BY_FAMILY.to_le_bytes() && inode != 0).then_some(inode)
}

#[cfg(not(target_os = "linux"))]
const fn inode_of_sender(_: &TcpStream) -> Option<u32> {
    None
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::{Senders, TcpListener, TcpStream, proc_fs};

    #[test]
    fn a_connection_belongs_to_the_node_whose_process_has_its_socket() {
        let (senders, listener) = (Senders::default(), TcpListener::bind("127.0.0.1:0").unwrap());
        let _sender = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (accepted, _) = listener.accept().unwrap();
        assert_eq!(senders.find(&accepted), None);
        senders.add(proc_fs::find("self").unwrap().group, 2);
        assert_eq!(senders.find(&accepted), Some(2));
    }
}
