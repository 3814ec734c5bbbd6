//! Memory use of the process that listens at an address, from Linux' `/proc`.

use std::{fs, net::SocketAddr};

use process_table::proc_fs;

/// Returns the bytes in use; `None` if the process runs on another machine or belongs to another user.
pub(super) fn of_listener(address: SocketAddr) -> Option<u64> {
    if !address.ip().is_loopback() {
        return None;
    }
    let table = fs::read_to_string("/proc/net/tcp").ok()?;
    let socket: u32 = find_listening_socket(&table, address.port())?.parse().ok()?;
    proc_fs::resident_bytes(
        proc_fs::ids().find(|id| proc_fs::sockets(*id).any(|inode| inode == socket))?,
    )
}

/// Finds the inode of the socket that listens at a port: `0: 0100007F:1A0B 00000000:0000 0A ... inode`.
fn find_listening_socket(table: &str, port: u16) -> Option<&str> {
    let port = format!(":{port:04X}");
    table.lines().find_map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let listens = fields.get(3) == Some(&"0A") && fields.get(1)?.ends_with(&port);
        listens.then(|| fields.get(9).copied()).flatten()
    })
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::{find_listening_socket, of_listener};

    #[test]
    fn the_process_that_listens_at_a_port_is_found() {
        let table = "  sl  local_address rem_address   st ...\n   \
                     0: 0100007F:1A0B 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 4711 1\n";
        assert_eq!(
            (find_listening_socket(table, 6667), find_listening_socket(table, 6668)),
            (Some("4711"), None)
        );
        let listener = TcpListener::bind("127.0.0.1:0").expect("there are free ports");
        let address = listener.local_addr().expect("it has one");
        assert!(of_listener(address).is_some_and(|bytes| bytes > 1 << 20));
    }
}
