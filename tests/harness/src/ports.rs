//! Free ports. A killed node must find its port free when it restarts, so a port is reserved for as long as the test's
//! process lives, and is below the range that systems use for outgoing connections.
//!
//! All test processes of a user share one file of reservations, which they lock:
//!
//! ```text
//! | the port where the next search begins | process that has port 1 | process that has port 2 | ...    u32 each
//! ```

use std::{
    env,
    fs::File,
    net::{Ipv4Addr, SocketAddrV4},
    os::unix::fs::FileExt,
    process,
};

use rustix::{
    net::{AddressFamily, SocketType, bind, socket, sockopt::set_socket_reuseaddr},
    process::{Pid, getuid, test_kill_process},
};

use crate::os::without_starts;

/// The default ports of all systems, which the documentation's commands use, are below this one.
const FIRST_PORT: u16 = 12_000;
const END_PORT: u16 = 32_700;
/// The ports of a node, relative to its HTTP port: HTTP, other nodes, Redis, IRC and beanstalkd.
const NODE_PORT_OFFSETS: [u16; 5] = [0, 1000, 3378, 3666, 8299];
/// `archipel shop` spreads its page and its clusters over this many consecutive ports.
const SHOP_PORT_COUNT: u16 = 32;
/// The nodes of `archipel shop` listen only for HTTP and for other nodes.
const SHOP_PORT_OFFSETS: [u16; 2] = [0, 1000];
/// The slot of the port where the next search begins.
const CURSOR: u16 = 0;

/// Reserves a port.
#[must_use]
pub fn free_port() -> u16 {
    Reservations::lock().reserve(1, &[0])
}

/// Reserves all ports of `count` nodes of any system with consecutive HTTP ports, and returns the first of these.
#[must_use]
pub fn free_ports(count: u16) -> u16 {
    Reservations::lock().reserve(count, &NODE_PORT_OFFSETS)
}

/// Reserves all ports of `archipel shop`, and returns the value for its `--port`. With [`free_ports`], a range this
/// long would have to be free at five offsets, and few such ranges remain once many tests have run.
#[must_use]
pub fn free_shop_ports() -> u16 {
    Reservations::lock().reserve(SHOP_PORT_COUNT, &SHOP_PORT_OFFSETS)
}

/// Waits until no other test is starting a cluster at `port`, and keeps others waiting until the result is dropped. Two
/// clusters that start together could each get some of the ports, and wait for the rest forever.
pub(crate) fn lock_fixed_port(port: u16) -> File {
    open_locked(&format!("archipel-test-port-{port}"))
}

/// Opens and locks a file that all test processes of this user share.
fn open_locked(name: &str) -> File {
    let path = env::temp_dir().join(format!("{name}-{}", getuid().as_raw()));
    let file = File::options().read(true).write(true).create(true).truncate(false).open(path);
    let file = file.expect("there is room for temporary files");
    file.lock().expect("a temporary file can be locked");
    file
}

/// The locked file of reservations.
struct Reservations(File);

impl Reservations {
    fn lock() -> Self {
        Self(open_locked("archipel-test-ports"))
    }

    fn reserve(&self, count: u16, offsets: &[u16]) -> u16 {
        let end = END_PORT - count - offsets.iter().max().expect("a node listens somewhere");
        let cursor = u16::try_from(self.read(CURSOR)).unwrap_or_default().clamp(FIRST_PORT, end);
        let ports = |first: u16| {
            offsets.iter().flat_map(move |offset| first + offset..first + offset + count)
        };
        let is_available =
            |port| !is_for_stored_data(port) && !self.is_reserved(port) && can_bind(port);
        let mut candidates = (cursor..end).chain(FIRST_PORT..cursor);
        let first = candidates.find(|first| ports(*first).all(is_available));
        let first = first.unwrap_or_else(|| panic!("no {count} consecutive ports are free"));
        ports(first).for_each(|port| self.write(port, process::id()));
        self.write(CURSOR, (first + count).into());
        first
    }

    fn is_reserved(&self, port: u16) -> bool {
        let owner = Pid::from_raw(self.read(port).cast_signed());
        owner.is_some_and(|owner| test_kill_process(owner).is_ok())
    }

    /// Slots beyond the end of the file are zero.
    fn read(&self, slot: u16) -> u32 {
        let mut bytes = [0; 4];
        let read = self.0.read_exact_at(&mut bytes, u64::from(slot) * 4);
        read.map_or(0, |()| u32::from_le_bytes(bytes))
    }

    fn write(&self, slot: u16, value: u32) {
        let written = self.0.write_all_at(&value.to_le_bytes(), u64::from(slot) * 4);
        written.expect("there is room for temporary files");
    }
}

/// The clusters in `tests/promises/stored` have fixed ports recorded in their data. Each has up to three nodes, whose
/// HTTP ports end in 001 to 003.
fn is_for_stored_data(port: u16) -> bool {
    NODE_PORT_OFFSETS.iter().any(|offset| (1..=3).contains(&((port - offset) % 1000)))
}

/// The probe socket is bound but never listens. If another thread starts a child process at this moment, the child
/// holds a copy of the socket until `exec`, and a port with a listening socket cannot be bound again.
fn can_bind(port: u16) -> bool {
    let bound = without_starts(|| {
        let socket = socket(AddressFamily::INET, SocketType::STREAM, None)?;
        set_socket_reuseaddr(&socket, true)?;
        bind(&socket, &SocketAddrV4::new(Ipv4Addr::LOCALHOST, port))
    });
    bound.is_ok()
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, thread};

    use super::{NODE_PORT_OFFSETS, free_port, free_ports};

    /// The file lock works between threads as it does between processes, because each thread opens the file itself.
    #[test]
    fn no_port_is_given_twice() {
        let reserve = || {
            let first = free_ports(3);
            let of_nodes = NODE_PORT_OFFSETS.map(|offset| first + offset..first + offset + 3);
            of_nodes.into_iter().flatten().chain([free_port()]).collect::<Vec<u16>>()
        };
        // Reserves enough HTTP ports to run into the range of the peer ports.
        let many = move || (0..32).flat_map(|_| reserve()).collect::<Vec<u16>>();
        let threads: Vec<_> = (0..8).map(|_| thread::spawn(many)).collect();
        let ports = threads.into_iter().flat_map(|thread| thread.join().expect("it ends well"));
        assert_eq!(ports.collect::<BTreeSet<u16>>().len(), 8 * 32 * 16);
    }
}
