//! Partitions UDP traffic without a proxy. While a link is cut, the sending system call is skipped and reports success.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
};

use fault_proxy::Direction;
use socket2::{Socket, Type};

use super::{
    Call, Response, Router,
    addresses::{self, local_destination},
};

/// A `mmsghdr` is a `msghdr`, followed by the number of bytes that were sent.
const HEADER_BYTES: u64 = 56;
const BATCH_ITEM_BYTES: u64 = 64;

/// A datagram from one node to another.
struct Datagram<'a> {
    direction: &'a Direction,
    bytes: u64,
}

impl Datagram<'_> {
    fn deliver_or_drop(self) -> Response {
        if self.direction.admit_datagram(self.bytes) {
            Response::Continue
        } else {
            Response::Return(self.bytes)
        }
    }
}

impl Router {
    pub(super) fn bind(&self, node: usize, call: &Call) -> io::Result<Response> {
        let [_, pointer, length, ..] = call.arguments();
        let Some(address) = addresses::read(call, pointer, length)? else {
            return Ok(Response::Continue);
        };
        let socket = call.socket()?;
        // Bind on the node's behalf, to learn the port even if the system chooses it. If binding fails, the node's own
        // call runs and reports the error.
        if socket.r#type()? != Type::DGRAM || socket.bind(&address.into()).is_err() {
            return Ok(Response::Continue);
        }
        self.record_owner(node, &socket)?;
        Ok(Response::Return(0))
    }

    pub(super) fn send_to(&self, node: usize, call: &Call) -> io::Result<Response> {
        let [_, _, bytes, flags, pointer, length] = call.arguments();
        if is_fast_open(flags) {
            return Ok(Response::Fail(libc::EOPNOTSUPP));
        }
        let direction = self.find_direction(node, call, pointer, length)?;
        let datagram = direction.map(|direction| Datagram { direction, bytes });
        Ok(datagram.map_or(Response::Continue, Datagram::deliver_or_drop))
    }

    pub(super) fn send_message(&self, node: usize, call: &Call) -> io::Result<Response> {
        let [_, header, flags, ..] = call.arguments();
        if is_fast_open(flags) {
            return Ok(Response::Fail(libc::EOPNOTSUPP));
        }
        let datagram = self.read_message(node, call, header)?;
        Ok(datagram.map_or(Response::Continue, Datagram::deliver_or_drop))
    }

    /// Handles `sendmmsg`. The call may send only the start of a batch, so the first datagram can be dropped by
    /// reporting that only it was sent. Later datagrams cannot be dropped.
    pub(super) fn send_messages(&self, node: usize, call: &Call) -> io::Result<Response> {
        let [_, batch, count, ..] = call.arguments();
        for index in 0..u64::from(count as u32).min(libc::UIO_MAXIOV as u64) {
            let header = batch + index * BATCH_ITEM_BYTES;
            let Some(datagram) = self.read_message(node, call, header)? else { continue };
            let Response::Return(bytes) = datagram.deliver_or_drop() else { continue };
            if index == 0 {
                call.write_memory(header + HEADER_BYTES, &(bytes as u32).to_le_bytes())?;
                return Ok(Response::Return(1));
            }
            let what = "sends UDP to several nodes in one sendmmsg, which cannot be partitioned";
            self.note_uncut_udp(node, what);
        }
        Ok(Response::Continue)
    }

    /// Detects connected UDP sockets between nodes, whose plain writes are not intercepted. The check cannot run during
    /// `connect`, because the receiver may bind its port later.
    pub(super) fn find_udp_connection(&self) {
        let tables = self.tables();
        for &(destination, from) in &tables.udp_connections {
            if tables.udp.of(destination).any(|to| to != from) {
                self.note_uncut_udp(
                    from,
                    "uses a connected UDP socket, which cannot be partitioned",
                );
            }
        }
    }

    /// Reads a `msghdr`. Its first four words are the address, the address length, the buffer array and the buffer
    /// count.
    fn read_message(
        &self,
        node: usize,
        call: &Call,
        header: u64,
    ) -> io::Result<Option<Datagram<'_>>> {
        let words = call.read_words(header, 4)?;
        let Some(direction) = self.find_direction(node, call, words[0], words[1])? else {
            return Ok(None);
        };
        Ok(Some(Datagram { direction, bytes: call.length_of_buffers(words[2], words[3])? }))
    }

    /// The link that a datagram to this address takes, if it leads to another node.
    fn find_direction(
        &self,
        from: usize,
        call: &Call,
        pointer: u64,
        length: u64,
    ) -> io::Result<Option<&Direction>> {
        let Some(named) = addresses::read(call, pointer, length)? else { return Ok(None) };
        let socket = call.socket()?;
        if socket.r#type()? != Type::DGRAM {
            return Ok(None);
        }
        if named.ip().to_canonical().is_multicast() || named.ip() == Ipv4Addr::BROADCAST {
            if self.tables().udp.of(named).any(|to| to != from) {
                self.note_uncut_udp(
                    from,
                    "uses UDP multicast or broadcast, which cannot be partitioned",
                );
            }
            return Ok(None);
        }
        let owner = |destination: SocketAddr| self.tables().udp.of(destination).next();
        let Some(to) = local_destination(named).and_then(owner).filter(|to| *to != from) else {
            return Ok(None);
        };
        self.record_owner(from, &socket)?;
        Ok(Some(self.routes.direction(from, to)))
    }

    fn record_owner(&self, node: usize, socket: &Socket) -> io::Result<()> {
        // An unbound socket would get its port only when it sends. Bind it now, so that replies can be attributed to
        // this node.
        let own = socket.local_addr()?;
        if own.as_socket().is_some_and(|address| address.port() == 0) {
            let _ = socket.bind(&own);
        }
        if let Some(address) = socket.local_addr()?.as_socket() {
            self.tables().udp.insert(address, node);
        }
        Ok(())
    }
}

/// Detects TCP Fast Open, which would bypass the interception of `connect` and is therefore refused.
const fn is_fast_open(flags: u64) -> bool {
    flags as i32 & libc::MSG_FASTOPEN != 0
}
