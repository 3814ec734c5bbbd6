//! [`Senders`]: finds the node that has opened a connection, by its source port. Only Linux tells.

use std::{
    collections::BTreeMap,
    fs,
    net::{Ipv4Addr, TcpListener, TcpStream},
    path::Path,
    sync::{Arc, Mutex, PoisonError},
};

/// True if this system tells whose a connection is.
pub(crate) fn can_find_senders() -> bool {
    let find_own = || {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).ok()?;
        let _sender = TcpStream::connect(listener.local_addr().ok()?).ok()?;
        inode_of_sender(&listener.accept().ok()?.0)
    };
    find_own().is_some()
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
        let socket = format!("socket:[{}]", inode_of_sender(accepted)?);
        let groups = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        fs::read_dir("/proc").ok()?.flatten().find_map(|process| {
            let node = groups.get(&group_of(&process.path())?)?;
            let mut files = fs::read_dir(process.path().join("fd")).ok()?.flatten();
            files
                .any(|file| fs::read_link(file.path()).is_ok_and(|to| to == Path::new(&socket)))
                .then_some(*node)
        })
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

fn group_of(process: &Path) -> Option<u32> {
    let stat = fs::read_to_string(process.join("stat")).ok()?;
    stat.rsplit_once(") ")?.1.split(' ').nth(2)?.parse().ok()
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::{Path, Senders, TcpListener, TcpStream, group_of};

    #[test]
    fn a_connection_belongs_to_the_node_whose_process_has_its_socket() {
        let (senders, listener) = (Senders::default(), TcpListener::bind("127.0.0.1:0").unwrap());
        let _sender = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (accepted, _) = listener.accept().unwrap();
        assert_eq!(senders.find(&accepted), None);
        senders.add(group_of(Path::new("/proc/self")).unwrap(), 2);
        assert_eq!(senders.find(&accepted), Some(2));
    }
}
