//! Finds the process that has opened a connection to this one. Connections between nodes may use TLS, so their content
//! does not tell who has opened them.

use std::{fs, net::SocketAddrV4, path::Path};

/// The position of the process among `process_ids` that has opened a connection from `from` to `to`.
pub(super) fn find(process_ids: &[u32], from: SocketAddrV4, to: SocketAddrV4) -> Option<usize> {
    let table = fs::read_to_string("/proc/net/tcp").ok()?;
    let socket = format!("socket:[{}]", find_inode(&table, from, to)?);
    process_ids.iter().position(|id| *id != 0 && has_open(*id, &socket))
}

/// True if the process has this file open.
fn has_open(process_id: u32, file: &str) -> bool {
    let files = fs::read_dir(format!("/proc/{process_id}/fd")).into_iter().flatten().flatten();
    files.filter_map(|entry| fs::read_link(entry.path()).ok()).any(|open| open == Path::new(file))
}

/// The number of a socket in the system's table of TCP connections.
fn find_inode(table: &str, from: SocketAddrV4, to: SocketAddrV4) -> Option<&str> {
    let (from, to) = (encode(from), encode(to));
    table.lines().find_map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        (fields.get(1..3)? == [from.as_str(), to.as_str()]).then(|| fields.get(9).copied())?
    })
}

/// An address as in the table: the bytes of the IP address in the machine's order, and the port. All machines for which
/// this program is built are little-endian.
fn encode(address: SocketAddrV4) -> String {
    format!("{:08X}:{:04X}", u32::from_le_bytes(address.ip().octets()), address.port())
}

#[cfg(test)]
mod tests {
    use std::{
        net::{Ipv4Addr, SocketAddr, SocketAddrV4, TcpListener, TcpStream},
        process,
    };

    use super::find;

    fn v4(address: SocketAddr) -> SocketAddrV4 {
        SocketAddrV4::new(Ipv4Addr::LOCALHOST, address.port())
    }

    #[test]
    fn the_process_that_has_opened_a_connection_is_found() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (from, to) = (v4(stream.local_addr().unwrap()), v4(stream.peer_addr().unwrap()));
        assert_eq!(find(&[0, process::id()], from, to), Some(1));
        assert_eq!(find(&[0], from, to), None);
        drop(stream);
        assert_eq!(find(&[process::id()], from, to), None, "it is closed");
    }
}
